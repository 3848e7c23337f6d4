/* SPDX-License-Identifier: Apache-2.0 */

/* GET network joins the records of the network with those of the machines. POST network begins a
 * survey (docs/reference/api.md). */

#include "api/api-private.h"
#include "lib/base/collections/array.h"

typedef struct ShowCall {
        ApiCall call;
        NetworkView view;
        NetworkPlan links; /* the peers, for their MTU */
} ShowCall;

static ShowCall *show_of(ApiCall *call) {
        return container_of(call, ShowCall, call);
}

static void show_done(ApiCall *call) {
        network_view_done(&show_of(call)->view);
        network_plan_done(&show_of(call)->links);
}

/* Returns NULL if out of memory. */
static NetworkMachine *machine_of(NetworkView *view, const char *id) {
        NetworkMachine *machine = network_view_find(view, id);
        _cleanup_(freep) char *copy = machine ? NULL : strdup(id);

        if (copy && (machine = ARRAY_APPEND(view->machines, view->n_machines)))
                *machine = (NetworkMachine){ .id = TAKE(copy), .is_away = true };
        return machine;
}

static int set_text(const char **slot, const char *text) {
        free_text(*slot);
        return text_copy(text, slot);
}

static int reply(ApiCall *call) {
        ShowCall *self = show_of(call);

        if (self->view.network.stage != NETWORK_OFF)
                self->view.mtu = network_plan_mtu(&self->links);
        return api_call_reply_value(call, &network_view_schema, &self->view);
}

static int take_machine(ApiCall *call, const Record *record) {
        NetworkView *view = &show_of(call)->view;
        NetworkMachine *machine;

        if (record->is_bad ||
            (view->network.stage == NETWORK_OFF && !network_view_find(view, record->key.machine)))
                return 0;
        machine = machine_of(view, record->key.machine);
        if (!machine)
                return -ENOMEM;
        machine->is_away = false;
        machine->level = record->machine.level;
        return set_text(&machine->hostname, record->machine.hostname)
                       ?: set_text(&machine->address, record->machine.address);
}

static int read_machines(ApiCall *call) {
        const RegistryRange range = { .key.kind = RECORD_MACHINE, .limit = STORE_PAGE_KEYS };

        return api_call_scan(call, (ApiScan){ range, take_machine, reply });
}

static int take_peer(ApiCall *call, const Record *record) {
        const PeerRecord *peer = &record->peer;
        ShowCall *self = show_of(call);
        NetworkMachine *machine;
        PeerRecord *link;

        if (record->is_bad || peer->is_removed || peer->since_s != self->view.network.since_s)
                return 0;
        machine = machine_of(&self->view, peer->machine);
        link = ARRAY_APPEND(self->links.peers, self->links.n_peers);
        if (!machine || !link)
                return -ENOMEM;
        machine->number = peer->number;
        return peer_record_copy(peer, link) ?: set_text(&machine->hostname, peer->hostname)
                       ?: set_text(&machine->address, peer->address)
                       ?: set_text(&machine->key, peer->key);
}

static int read_peers(ApiCall *call) {
        const RegistryRange range = { .key.kind = RECORD_PEER, .limit = STORE_PAGE_KEYS };
        const NetworkView *view = &show_of(call)->view;

        if (view->network.stage == NETWORK_OFF && view->n_machines == 0)
                return reply(call);
        return api_call_scan(call, (ApiScan){ range, take_peer, read_machines });
}

static int take_report(ApiCall *call, const Record *record) {
        TunnelRecord shown = record->tunnel;
        NetworkMachine *machine;

        if (record->is_bad)
                return 0;
        machine = machine_of(&show_of(call)->view, record->key.machine);
        shown.key = NULL;
        shown.ports = (ClearPorts){ 0 };
        return machine ? tunnel_record_copy(&shown, &machine->report) : -ENOMEM;
}

static int on_network(ApiCall *call, const Record *record) {
        const RegistryRange range = { .key.kind = RECORD_TUNNEL, .limit = STORE_PAGE_KEYS };

        if (record && record->is_bad)
                return api_call_error(call, 500, "the record network cannot be read: %s",
                                      record->why_bad);
        if (record && network_record_copy(&record->network, &show_of(call)->view.network) < 0)
                return -ENOMEM;
        return api_call_scan(call, (ApiScan){ range, take_report, read_peers });
}

static int show_start(ApiCall *call) {
        return api_call_get(call, (RecordKey){ RECORD_NETWORK }, on_network);
}

const ApiHandler api_network_get = { show_start, sizeof(ShowCall), .done = show_done,
                                     .is_consistent = true };

/* ---- POST */

static int on_asked(ApiCall *call) {
        return api_call_reply_value(call, &network_survey_schema,
                                    &(NetworkSurvey){ (uint64_t)call->written });
}

static int ask(ApiCall *call, const Record *record) {
        const DoctorRecord survey = { call->api->options.machine, .notify = NETWORK_SURVEY };

        if (!record || record->network.stage == NETWORK_OFF)
                return api_call_error(call, 409, "the network is off");
        api_call_begin_write(call);
        registry_write_put(&call->write, &(Record){ { RECORD_DOCTOR }, .doctor = survey });
        return api_call_save(call, on_asked);
}

static int survey_attempt(ApiCall *call) {
        return api_call_get(call, (RecordKey){ RECORD_NETWORK }, ask);
}

const ApiHandler api_network_survey = { api_call_attempt, .attempt = survey_attempt };
