/* SPDX-License-Identifier: Apache-2.0 */

/* PUT network changes the stage (docs/reference/api.md). The API checks what the records tell. Whether
 * the tunnels work is for the client to find out, between the trial and `on`. */

#include "api/network/network.h"
#include "lib/base/address.h"
#include "lib/model/machine-name.h"

typedef struct ChangeCall {
        ApiCall call;
        NetworkRecord wanted;
        uint64_t since_s; /* of the stored record */
        int64_t revision; /* of that record; 0 = there is none */
        size_t n_machines;
        MachineName by_family[2]; /* a machine with IPv4, and one with IPv6; or empty */
        Diag fault;               /* of the first machine that has one */
} ChangeCall;

static ChangeCall *change_of(ApiCall *call) {
        return container_of(call, ChangeCall, call);
}

static void change_done(ApiCall *call) {
        network_record_done(&change_of(call)->wanted);
}

int api_network_remove_peer(ApiCall *call, const Record *record, const char *machine) {
        if (record->is_bad || record->peer.is_removed || !streq(record->peer.machine, machine))
                return 0;
        registry_write_if_modified_at(&call->write, record->key, record->mod_revision);
        registry_write_put(&call->write,
                           &(Record){ record->key, .peer = peer_record_removed(
                                                           &record->peer, api_call_wall_s(call)) });
        return 0;
}

static void put_network(ApiCall *call) {
        const ChangeCall *self = change_of(call);
        const RecordKey key = { RECORD_NETWORK };
        NetworkRecord next = self->wanted;

        if (!network_is_on(&next))
                next.since_s = network_next_serial(self->since_s, api_call_wall_s(call));
        registry_write_if_modified_at(&call->write, key, self->revision);
        registry_write_put(&call->write, &(Record){ key, .network = next });
}

/* ---- trial and on */

static int take_machine(ApiCall *call, const Record *record) {
        const char *address = record->machine.address;
        const MachineName name = machine_name(record->key.machine, record->machine.hostname, false);
        ChangeCall *self = change_of(call);
        uint32_t range;

        self->n_machines++;
        if (record->is_bad || *self->fault.message)
                return 0;
        if (!address || !address_is_reachable(address))
                return diag_set(
                        &self->fault, 0,
                        "machine %s has no address that the others can reach; set public_ip",
                        name.text);
        if (self->wanted.range && network_range_parse(self->wanted.range, &range) &&
            network_range_has(range, address))
                return diag_set(&self->fault, 0, "the range has the address %s of machine %s",
                                address, name.text);
        self->by_family[strchr(address, ':') != NULL] = name;
        return 0;
}

static int on_machines(ApiCall *call) {
        const DoctorRecord survey = { call->api->options.machine, .notify = NETWORK_SURVEY };
        const ChangeCall *self = change_of(call);

        if (self->n_machines > NETWORK_MACHINES_MAX)
                return api_call_error(call, 409,
                                      "the cluster has %zu machines, and the network takes %d",
                                      self->n_machines, NETWORK_MACHINES_MAX);
        if (*self->fault.message)
                return api_call_error(call, 409, "%s", self->fault.message);
        if (*self->by_family[0].text && *self->by_family[1].text)
                return api_call_error(
                        call, 409,
                        "machine %s has an IPv4 address, and machine %s an IPv6 address; set public_ip to addresses of one family",
                        self->by_family[0].text, self->by_family[1].text);

        /* No daemon watches the network's records before it is told to. */
        if (self->wanted.stage == NETWORK_TRIAL)
                registry_write_put(&call->write, &(Record){ { RECORD_DOCTOR }, .doctor = survey });
        put_network(call);
        return api_call_commit(call);
}

static int read_machines(ApiCall *call) {
        const RegistryRange range = { .key.kind = RECORD_MACHINE, .limit = STORE_PAGE_KEYS };
        ChangeCall *self = change_of(call);

        self->n_machines = 0;
        *self->by_family[0].text = *self->by_family[1].text = *self->fault.message = '\0';
        return api_call_scan(call, (ApiScan){ range, take_machine, on_machines });
}

/* ---- off */

static int delete_peer(ApiCall *call, const Record *record) {
        registry_write_delete(&call->write, record->key);
        return 0;
}

static int turn_off(ApiCall *call) {
        const RegistryRange range = { .key.kind = RECORD_PEER, .keys_only = true };

        put_network(call);
        return api_call_scan(call, (ApiScan){ range, delete_peer, api_call_commit });
}

static int on_spans(ApiCall *call, const RegistryPage *page) {
        if (page->n_records > 0)
                return api_call_error(
                        call, 409,
                        "%s has Span=true, and needs the network between machines: if it is imported, repeat the import with --force --spread=false, and apply; otherwise destroy it and its containers",
                        page->records->key.unit);
        registry_write_if_unchanged_since(&call->write, (RecordKey){ RECORD_SPAN }, "", "\xff",
                                          page->revision);
        return turn_off(call);
}

/* Refuses to turn off a network that is on and needed. Its steps may add comparisons to call->write. */
static int check_off(ApiCall *call) {
        return api_call_read(
                call, &(RegistryRange){ { RECORD_SPAN }, .limit = 1, .keys_only = true }, on_spans);
}

/* ---- the request */

static int on_network(ApiCall *call, const Record *record) {
        const NetworkRecord *stored = record ? &record->network : &(NetworkRecord){ 0 };
        ChangeCall *self = change_of(call);
        const NetworkRecord *wanted = &self->wanted;
        const bool is_that_trial = stored->stage == NETWORK_TRIAL &&
                                   stored->since_s == wanted->since_s;

        self->since_s = stored->since_s;
        self->revision = record ? record->mod_revision : 0;
        api_call_begin_write(call);
        if (wanted->stage == NETWORK_TRIAL && stored->stage == NETWORK_OFF)
                return api_call_require_level(call, (LevelNeed){ FEATURE_NETWORK, LEVEL_OF_ALL },
                                              read_machines);
        if (network_is_on(wanted) && is_that_trial)
                return read_machines(call);
        if (network_is_on(wanted) && !network_record_equals(wanted, stored))
                return api_call_error(call, 409, "somebody else has just turned the network %s",
                                      network_is_on(stored) ? "on" : "off");
        if (wanted->stage != NETWORK_OFF || (wanted->since_s > 0 && !is_that_trial) ||
            (stored->stage == NETWORK_OFF && !(record && record->is_bad)))
                return api_call_reply(call, 204, NULL);
        return network_is_on(stored) ? check_off(call) : turn_off(call);
}

static int change_attempt(ApiCall *call) {
        return api_call_get(call, (RecordKey){ RECORD_NETWORK }, on_network);
}

static int change_start(ApiCall *call) {
        static const char actions[][sizeof("network-trial")] = {
                [NETWORK_OFF] = "network-off",
                [NETWORK_TRIAL] = "network-trial",
                [NETWORK_ON] = "network-on",
        };
        NetworkRecord *wanted = &change_of(call)->wanted;

        if (!api_call_decode_json(call, &network_record_schema, wanted))
                return 0;
        call->logged = (LogSubject){ .action = actions[wanted->stage] };
        return api_call_attempt(call);
}

const ApiHandler api_network_put = { change_start, sizeof(ChangeCall), .attempt = change_attempt,
                                     .done = change_done };
