/* SPDX-License-Identifier: Apache-2.0 */

/* Follows the move of another machine's built-in store to a replicated one (`fleetd init --replicated`).
 *
 * While that store is away, `fleet-pki locate` asks the authority. This also works for a machine that
 * was off during the move. The revisions of the new store have nothing to do with those that this
 * daemon knows, so it then exits, and systemd starts it again. That touches no unit. */

#include "fleetd/daemon-private.h"
#include "lib/base/backoff.h"
#include "lib/base/log.h"
#include "lib/loop/program.h"

enum {
        /* A store is closed for a move, and Exclusive units have little time. */
        CLOSED_FIRST_US = 500 * US_PER_MS,
        OPEN_FIRST_US = 4 * US_PER_S, /* longer than a restart of the store */
        PAUSE_MAX_US = 60 * US_PER_S,
        TRIES_PER_STEP = 8, /* before the pause doubles */
};

typedef struct StoreSearch {
        Daemon *daemon; /* borrowed */
        LoopTimer timer;
        Program *program; /* owned; NULL between tries */
        size_t n_tries;
} StoreSearch;

static void try_later(StoreSearch *search) {
        const Daemon *daemon = search->daemon;
        const bool is_closed = daemon->membership && membership_why_closed(daemon->membership);

        search->program = program_free(search->program);
        timer_set_in(daemon->loop, &search->timer,
                     backoff_us(search->n_tries++ / TRIES_PER_STEP,
                                is_closed ? CLOSED_FIRST_US : OPEN_FIRST_US, PAUSE_MAX_US));
}

static void on_output(ProgramOutput output, const char *bytes, size_t n_bytes, void *userdata) {
        StoreSearch *search = userdata;

        (void)output;
        (void)bytes;
        (void)n_bytes;
        if (program_read(search->program) < 0)
                try_later(search);
}

static void on_end(int code, void *userdata) {
        StoreSearch *search = userdata;
        Daemon *daemon = search->daemon;

        if (code != 0) {
                try_later(search);
                return;
        }
        log_line(LOG_NOTICE, "The store has moved, and is replicated now. Restarting to use it; "
                             "units keep running");
        daemon->is_cluster_current = false; /* or the new copy might be overwritten */
        daemon_stop_search(daemon);
        if (daemon->leave == LEAVE_NOT)
                daemon_close(daemon, EXIT_SUCCESS);
}

static void on_timer(LoopTimer *timer) {
        StoreSearch *search = container_of(timer, StoreSearch, timer);
        const ProgramListener listener = { on_output, on_end, search };
        char *words[] = { (char *)FLEET_PKI, (char *)"locate" };

        if (program_new(&search->program, search->daemon->loop,
                        &(StrList){ words, ELEMENTSOF(words) }, &listener) < 0 ||
            program_read(search->program) < 0)
                try_later(search);
}

void daemon_start_search(Daemon *daemon) {
        if (daemon->search || daemon->sqlite || daemon->cluster.n_members > 0 ||
            !daemon_is_own_certificate(daemon->config->etcd_certfile))
                return;

        daemon->search = malloc(sizeof(*daemon->search));
        if (!daemon->search)
                return;
        *daemon->search = (StoreSearch){ .daemon = daemon, .timer.fn = on_timer };
        try_later(daemon->search);
}

void daemon_stop_search(Daemon *daemon) {
        if (!daemon->search)
                return;
        timer_clear(&daemon->search->timer);
        (void)program_free(daemon->search->program);
        free(TAKE(daemon->search));
}
