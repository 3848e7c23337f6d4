/* SPDX-License-Identifier: Apache-2.0 */

/* While the store is on another machine and does not answer, `fleet-admin locate` asks the
 * authority why.
 *
 * A built-in store may have been moved to a replicated one (`fleetd init --replicated`), also while
 * this machine was off. The revisions of the new store have nothing to do with those that this
 * daemon knows, so the daemon then exits, and systemd starts it again. No unit is affected.
 *
 * Or this machine was removed: etcd gives no reason when its CRL refuses a key. */

#include "fleetd/daemon-private.h"
#include "lib/base/backoff.h"
#include "lib/loop/periodic.h"
#include "programs/admin/commands.h"

enum { TRIES_PER_STEP = 8 }; /* tries before the pause doubles */
/* First pause if the store was closed for a move: Exclusive units cannot wait long. */
constexpr uint64_t CLOSED_FIRST_US = 500 * US_PER_MS;
constexpr uint64_t OPEN_FIRST_US = 4 * US_PER_S; /* otherwise; longer than a restart of the store */
constexpr uint64_t PAUSE_MAX_US = 60 * US_PER_S;
constexpr uint64_t REPLICATED_PAUSE_MAX_US = 600 * US_PER_S;

typedef struct StoreSearch {
        Daemon *daemon; /* borrowed */
        Periodic periodic;
        unsigned n_tries;
} StoreSearch;

/* When a replicated store is down, all machines ask at once. So their tries are spread over a part
 * of the TTL, which grows with the cluster. The first answer still comes before the machine would
 * boot from the schedule on disk. */
static uint64_t pause_us(const Daemon *daemon, unsigned n_tries) {
        const bool is_closed = daemon_why_closed(daemon);

        if (daemon->backend.cluster.n_members > 0)
                return backoff_next_us(&n_tries, loop_env(daemon->loop), daemon_ttl_us(daemon) / 4,
                                       REPLICATED_PAUSE_MAX_US);
        return backoff_us(n_tries / TRIES_PER_STEP, is_closed ? CLOSED_FIRST_US : OPEN_FIRST_US,
                          PAUSE_MAX_US);
}

static int add_words(Periodic *periodic, StrList *words) {
        const Daemon *daemon = container_of(periodic, StoreSearch, periodic)->daemon;
        int r = strlist_add(words, FLEET_ADMIN) ?: strlist_add(words, "locate");

        return r < 0 || daemon->backend.cluster.n_members == 0 ? r
                                                               : strlist_add(words, "--replicated");
}

static void on_end(Periodic *periodic, const PeriodicResult *result) {
        StoreSearch *search = container_of(periodic, StoreSearch, periodic);
        Daemon *daemon = search->daemon;

        if (result->code == LOCATE_EXIT_REVOKED) {
                daemon_note_removal(daemon);
                return;
        }
        if (result->code != 0) {
                periodic_run_in(periodic, pause_us(daemon, ++search->n_tries));
                return;
        }
        log_line(
                LOG_NOTICE,
                "The store has moved, and is replicated now. Restarting to use it; units keep running");
        /* Keep access/keys.c from saving the old record `cluster` over the new one on disk. */
        daemon->backend.is_cluster_current = false;
        daemon_stop_search(daemon);
        if (daemon->leave.stage == LEAVE_NOT)
                daemon_close(daemon, EXIT_SUCCESS);
}

void daemon_start_search(Daemon *daemon) {
        static const PeriodicKind kind = { add_words, on_end, .limit_s = 120 };

        if (daemon->is_removed || daemon->sqlite || store_is_connected(daemon->store) ||
            !config_names_fleet_store(daemon->config))
                return;

        if (!daemon->search && (daemon->search = malloc(sizeof(*daemon->search))))
                *daemon->search = (StoreSearch){ daemon, { daemon->loop, &kind } };
        if (daemon->search)
                periodic_run_in(&daemon->search->periodic, pause_us(daemon, 0));
}

void daemon_stop_search(Daemon *daemon) {
        if (daemon->search)
                periodic_stop(&daemon->search->periodic);
        free(TAKE(daemon->search));
}
