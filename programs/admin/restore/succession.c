/* SPDX-License-Identifier: Apache-2.0 */

/* fleet-admin succession, which fleetd/jobs/succession.c runs: asks the known machines whether one
 * of them has restored the store. The store forgets the cluster's machines within agent_ttl of a
 * boot, so their addresses are kept in a file. */

#include <stdio.h>
#include <unistd.h>

#include "lib/base/system/file.h"
#include "programs/admin/backup/folder.h"
#include "programs/admin/commands.h"
#include "programs/admin/join/etcd.h"
#include "programs/admin/pki/machine.h"
#include "programs/admin/restore/peers.h"
#include "programs/admin/restore/private.h"

enum { PAUSE_MS = 500 };
/* How long to retry while no machine answers, as after a boot. */
constexpr uint64_t NETWORK_US = 5 * US_PER_S;

typedef struct Search {
        StrList own; /* addresses of this machine */
        Peers peers;
        size_t n_members; /* how many peers, at the start of the list, are current members */
} Search;

static void search_add(Search *search, const char *host) {
        if (host && !strlist_has(&search->own, host))
                peers_add(&search->peers, host, PKI_PORT);
}

static int add_members(Search *search, Diag *diag) {
        _cleanup_(machine_walk_done) MachineWalk walk = { 0 };

        for (const Machine *machine; (machine = machine_walk_next(&walk, diag));)
                search_add(search, machine->primary_ip);
        search->n_members = search->peers.n_items;
        return walk.error;
}

/* Adds the machines in the newest backup and in STATE_PEERS, and saves the list there. The backup is
 * needed because only the leader runs this command for each new member. */
static void add_former(Search *search) {
        _cleanup_(strlist_done) StrList hosts = { 0 };
        _cleanup_(contents_done) Contents contents = { 0 };
        char path[PATH_MAX];
        int r = 0;

        if (backup_folder_newest(path, &contents.head, NULL) == 0)
                (void)contents_read(&contents, path, NULL);
        for (size_t i = 0; i < contents.n_machines; i++)
                search_add(search, contents.machines[i].address);
        (void)state_read_lines(STATE_PEERS, &hosts, NULL);
        for (size_t i = 0; i < hosts.n_items; i++)
                search_add(search, hosts.items[i]);

        strlist_done(&hosts);
        for (size_t i = 0; r == 0 && i < search->peers.n_items; i++)
                r = strlist_add(&hosts, search->peers.items[i].host);
        if (r == 0 && hosts.n_items > 0)
                (void)state_write_lines(STATE_PEERS, &hosts, NULL);
}

static size_t count_silent(const Peers *peers, size_t from) {
        size_t n = 0;

        for (size_t i = from; i < peers->n_items; i++)
                n += peers->items[i].answer == PEER_SILENT;
        return n;
}

static int ask(Peers *peers, Diag *diag) {
        const Retry retry = retry_for(NETWORK_US, PAUSE_MS);
        _cleanup_(freep) char *pin = NULL;
        int r = state_read(STATE_PIN, &pin, diag);

        while (r == 0) {
                r = peers_ask(peers, text_trim(pin));
                if (peers->n_items == 0 || count_silent(peers, 0) < peers->n_items ||
                    !retry_pause(&retry))
                        break;
        }
        return r;
}

/* Closes this machine's store if its epoch is below `epoch`. Returns 1 if it did, 0, or an error. */
static int close_store(const char *host, uint64_t epoch, Diag *diag) {
        _cleanup_(store_place_close) StorePlace place = { 0 };
        _cleanup_(config_done) Config config = { 0 };
        EtcdUrl url;
        uint64_t own = 0;
        int r = config_load(&config, NULL, environ, NULL, diag);
        const StorePlaceOptions options = { url.text, config.etcd_key_prefix, .is_probe = true };

        r = r ?: etcd_own_url(&config, &url, diag);
        r = r ?: store_place_open(&place, &options, diag);
        r = r ?: former_read(&place.blocking, &own, diag);
        if (r < 0 || own >= epoch)
                return r;
        r = former_replace(&place.blocking, host, diag);
        if (r < 0)
                return r;
        (void)printf(
                "The store was restored on %s, so the one here is closed. Run 'fleetd follow %s' here\n",
                host, host);
        return 1;
}

/* If the store was restored on another member, fleetd may have found the new store by itself. The old
 * etcd member on this machine must still be closed, so that it serves no other machine. Returns false
 * if that member cannot be asked. */
static bool close_former_member(const Search *search, const ClusterRecord *cluster, Diag *diag) {
        char host[CLUSTER_HOST_BYTES], first[CLUSTER_HOST_BYTES] = "";

        for (size_t i = cluster->n_members; i-- > 0;) {
                if (!cluster_url_parse(cluster->members[i].url, host, NULL))
                        continue;
                if (strlist_has(&search->own, host))
                        return true;
                memcpy(first, host, sizeof(first));
        }
        return cluster->epoch == 0 || !*first || !peer_is_here() ||
               close_store(first, cluster->epoch, diag) >= 0;
}

static int conclude(const Search *search, const ClusterRecord *cluster, Diag *diag) {
        const Peer *latest = peers_latest(&search->peers);
        int r;

        if (!latest || latest->epoch <= cluster->epoch)
                return close_former_member(search, cluster, diag) &&
                                       count_silent(&search->peers, search->n_members) == 0
                               ? SUCCESSION_EXIT_NONE
                               : SUCCESSION_EXIT_SILENT;
        r = close_store(latest->host, latest->epoch, diag);
        if (r < 0)
                (void)printf(
                        "The store was restored on %s, but the one here cannot be closed: %s\n",
                        latest->host, diag->message);
        return r > 0 ? SUCCESSION_EXIT_CLOSED : SUCCESSION_EXIT_UNSURE;
}

int command_succession(int argc, char **, Diag *diag) {
        _cleanup_(cluster_record_done) ClusterRecord cluster = { 0 };
        Search search = { 0 };
        int r;

        if (argc > 1)
                return diag_set(diag, -EINVAL, "Usage: fleet-admin succession");

        /* Read the epoch from the store: a new member of the restored store has none on disk yet. */
        r = machine_addresses(NULL, SIZE_MAX, &search.own, diag);
        r = r ?: cluster_get(&cluster, diag);
        r = r ?: add_members(&search, diag);
        if (r == 0) {
                add_former(&search);
                r = ask(&search.peers, diag) ?: conclude(&search, &cluster, diag);
        }
        strlist_done(&search.own);
        peers_done(&search.peers);
        return r == -EAGAIN ? SUCCESSION_EXIT_UNSURE : r;
}
