/* SPDX-License-Identifier: Apache-2.0 */

#include <stdio.h>

#include "lib/base/collections/foreach.h"
#include "lib/base/system/file.h"
#include "lib/pki/key.h"
#include "lib/pki/sign.h"
#include "lib/store-server/serve.h"
#include "machine/address.h"
#include "machine/state/runtime.h"
#include "machine/state/witness.h"
#include "programs/admin/join/etcd.h"
#include "programs/admin/pki/machine.h"
#include "programs/admin/restore/peers.h"
#include "programs/admin/restore/private.h"

enum { URLS_MAX_BYTES = 64 * 1024 };

void former_done(Former *former) {
        store_place_close(&former->place);
        if (*former->directory)
                (void)file_remove_tree(former->directory);
        *former->directory = '\0';
}

/* ---- where the old store may be */

static void add_url(Peers *peers, const char *url) {
        char host[CLUSTER_HOST_BYTES];
        uint16_t port;

        if (!cluster_url_parse(url, host, &port))
                return;
        peers_add(peers, host, port);
        peers_add(peers, host, PKI_PORT);
}

static void list_peers(Peers *peers, const Setup *setup, const Contents *contents,
                       const ClusterRecord *known) {
        _cleanup_(freep) char *port = edit_get(contents->files[FILE_JOIN_CONF], "store_port");

        for (size_t i = 0; i < setup->config.etcd_servers.n_items; i++)
                add_url(peers, setup->config.etcd_servers.items[i]);
        for (size_t i = 0; i < known->n_members; i++)
                add_url(peers, known->members[i].url);
        for (size_t i = 0; i < contents->cluster.n_members; i++)
                add_url(peers, contents->cluster.members[i].url);
        FOREACH_IN_ARRAY (const FormerMachine, machine, contents->machines, contents->n_machines)
                if (machine->has_store && !streq(machine->id, setup->identity.machine))
                        peers_add(peers, machine->address,
                                  port ? (uint16_t)strtoul(port, NULL, 10) : SETUP_STORE_PORT);
        for (size_t i = 0; i < contents->n_machines; i++)
                if (contents_awaits(&contents->machines[i], setup->identity.machine))
                        peers_add(peers, contents->machines[i].address, PKI_PORT);
}

static int list_open(const Peers *peers, Buf *urls) {
        int r = 0;

        for (size_t i = 0; r == 0 && i < peers->n_items; i++) {
                const Peer *peer = &peers->items[i];

                if (peer->port != PKI_PORT && peer->answer == PEER_OPEN)
                        r = buf_printf(urls, "%s%s", urls->n_bytes > 0 ? "," : "",
                                       etcd_url(peer->host, peer->port).text);
        }
        return r;
}

/* ---- asking the old store */

static int make_certificate(Former *former, const Setup *setup, const char *authority, Diag *diag) {
        _cleanup_(freep) char *certificate = NULL, *ca = NULL;
        _cleanup_(pki_secret_freep) char *key = NULL;
        PkiSubject subject = { PKI_MACHINE, setup->identity.machine, .lifetime_s = PKI_BACKDATE_S };
        char *folder = former->directory;
        int r;

        (void)snprintf(folder, sizeof(former->directory), "/run/fleet-restore.XXXXXX");
        if (!mkdtemp(folder))
                return diag_set(diag, -EIO, "cannot make a folder in /run: %s", strerror(errno));
        r = pki_file_key(folder, state_name(STATE_MACHINE_KEY), &key, diag);
        subject.holder = key;
        r = r ?: pki_sign(authority, &subject, env_system_wall_s(), &certificate);
        r = r ?: pki_authority_certificate(authority, &ca);
        if (r == 0)
                r = pki_file_write(folder, state_name(STATE_MACHINE_CERTIFICATE), certificate, 0600,
                                   diag);
        return r ?: pki_file_write(folder, state_name(STATE_MACHINES_CA), ca, 0600, diag);
}

static int note_epoch(const Record *record, void *userdata) {
        *(uint64_t *)userdata = record->cluster.epoch;
        return 0;
}

int former_read(BlockingStore *store, uint64_t *ret_epoch, Diag *diag) {
        *ret_epoch = 0;
        return blocking_read(store, RECORD_CLUSTER, note_epoch, ret_epoch, diag)
                       ?: blocking_read_closed(store, diag);
}

static int note_member(const Record *record, void *userdata) {
        if (record->is_bad)
                return 0;
        return contents_add_member(userdata, record->key.machine, &record->machine)
                       ?: contents_add_later(userdata, record->key.machine,
                                             record->machine.hostname);
}

/* Disconnects unless the store is in use: it has a quorum, is not closed, and has the latest epoch. */
static int ask_store(Former *former, Contents *contents) {
        BlockingStore *store = &former->place.blocking;
        uint64_t epoch;
        int r = former_read(store, &epoch, NULL);

        r = r ?: blocking_read(store, RECORD_MACHINE, note_member, contents, NULL);
        if (r < 0 || store->closed_at > 0 || epoch < former->epoch) {
                store_place_close(&former->place);
                return r == -ENOMEM ? r : 0;
        }
        former->epoch = epoch;
        return 0;
}

static int find_store(Former *former, const Setup *setup, Contents *contents, const Peers *peers,
                      Diag *diag) {
        const char *authority = contents->files[FILE_MACHINES];
        StorePlaceOptions options = { .prefix = contents->head.prefix, .is_probe = true };
        _cleanup_(buf_done) Buf urls = buf_make(URLS_MAX_BYTES);
        _cleanup_(freep) char *configured = NULL;
        const Config *config = &setup->config;
        int r = list_open(peers, &urls);

        if (r == 0 && urls.data && authority)
                r = make_certificate(former, setup, authority, diag);
        if (r < 0)
                return r;
        if (config->etcd_servers.n_items > 0 && contents->has_own_key == !!contents->own_key &&
            !config_names_fleet_store(config)) {
                /* The user's own etcd: connect with the certificates or password in fleet.conf. */
                options.where = configured = strlist_join(&config->etcd_servers, ",");
                options.config = config;
        } else if (authority || contents->own_key) {
                options.where = urls.data;
                options.directory = authority ? former->directory : NULL;
        }
        if (!options.where || store_place_open(&former->place, &options, &(Diag){ 0 }) < 0)
                return 0;
        return ask_store(former, contents);
}

/* A built-in store without units does not count: it belongs to a fresh machine, or was emptied. */
bool former_answers_here(const Setup *setup) {
        _cleanup_(page_done) Page page = { 0 };

        return service_get("units", &page_schema, &page, &(Diag){ 0 }) == 0 &&
               (page.n_units > 0 || !configure_uses_builtin(setup));
}

/* Has fleetd lost the file that it still reads, and does the backup have all its changes? */
static bool is_saved_in_time(const Contents *contents) {
        Witness witness;

        return service_has_lost_store() &&
               witness_read_latest(RUNTIME_DEFAULT_LOCK, &witness) == 0 && witness.file != 0 &&
               contents->head.revision >= (uint64_t)(witness.base + witness.revision);
}

const char *former_find_original(const Setup *setup, const Contents *contents) {
        _cleanup_(peers_done) Peers peers = { 0 };
        const char *address = NULL;
        ServeAddress api;

        FOREACH_IN_ARRAY (const FormerMachine, machine, contents->machines, contents->n_machines)
                if (streq(machine->id, setup->identity.machine))
                        address = machine->address;
        /* Behind NAT, this machine itself may answer at its public_ip. */
        if (!address || !address_is_elsewhere(address) || streq(address, setup->config.public_ip) ||
            serve_address_parse(setup->config.api_listen, &api, NULL) < 0)
                return NULL;
        peers_add(&peers, address, api.port);
        (void)peers_ask(&peers, NULL);
        return peers.n_items > 0 && peers.items[0].answer == PEER_OPEN ? address : NULL;
}

int former_find(Former *former, const Setup *setup, Contents *contents, const char *pin,
                const char *own_pin, Diag *diag) {
        _cleanup_(cluster_record_done) ClusterRecord known = { 0 };
        const bool is_forced = setup->options.is_forced;
        const BlockingStore *store = &former->place.blocking;
        _cleanup_(peers_done) Peers peers = { 0 };
        const Peer *latest;
        int r;

        (void)cluster_record_load(&known, NULL);
        former->epoch = known.epoch > contents->cluster.epoch ? known.epoch
                                                              : contents->cluster.epoch;
        for (size_t i = 0; streq(pin, own_pin) && i < known.n_members; i++)
                if (!strlist_has(&known.removed, known.members[i].machine) &&
                    contents_add_later(contents, known.members[i].machine,
                                       known.members[i].hostname) < 0)
                        return -ENOMEM;
        list_peers(&peers, setup, contents, &known);
        r = peers_ask(&peers, *pin ? pin : NULL);
        r = r ?: find_store(former, setup, contents, &peers, diag);
        if (r < 0)
                return r;

        latest = peers_latest(&peers);
        if (latest && latest->epoch > former->epoch && !is_forced)
                return diag_set(
                        diag, -EALREADY,
                        "the store has been restored on %s already: run 'fleetd follow %s' here. --force restores it once more",
                        latest->host, latest->host);
        if (latest && latest->epoch > former->epoch)
                former->epoch = latest->epoch;
        if (is_forced ||
            !(store->store || (!is_saved_in_time(contents) && former_answers_here(setup))))
                return 0;
        return diag_set(
                diag, -EALREADY,
                "the store still answers%s%s. --force replaces it by the backup, and discards all changes since",
                store->name ? " at " : "", store->name ?: "");
}

int former_replace(BlockingStore *store, const char *host, Diag *diag) {
        char why[256];

        (void)snprintf(why, sizeof(why),
                       "a restore on %s has replaced it: run 'fleetd follow %s' on this machine",
                       host, host);
        return blocking_close(store, why, diag);
}

int former_close(Former *former, Setup *setup, Diag *diag) {
        char address[ADDRESS_BYTES];
        int r;

        if (!former->place.blocking.store)
                return 0;
        r = setup_own_address(setup, setup->options.address, address, diag);
        if (r == 0)
                r = former_replace(&former->place.blocking, *address ? address : "ADDRESS", diag);
        if (r < 0)
                return diag_wrap(diag, r, "cannot close the former store");
        setup_report(setup, "closed the former store at %s", former->place.blocking.name);
        return 0;
}
