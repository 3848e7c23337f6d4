/* SPDX-License-Identifier: Apache-2.0 */

/* The daemon's part in a restore: it checks the epoch, and takes over a restored file.
 *
 * A machine that runs the store must also find out whether that was restored elsewhere, since no machine
 * that knows it will connect to tell it. So it runs `fleet-pki succession` when it has become a member,
 * and when the number of members changes. Until the first answer, no Exclusive unit comes here. */

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <unistd.h>

#include "agent/restore/followers.h"
#include "fleetd/daemon-private.h"
#include "fleetd/restore/restore.h"
#include "lib/base/durable.h"
#include "lib/base/log.h"
#include "lib/loop/program.h"

enum {
        RETRY_MAX_S = 600,
        RETRIES_MAX = 150, /* about a day */
};

struct Succession {
        Daemon *daemon;    /* borrowed */
        Program *program;  /* owned; NULL between runs */
        LoopTimer timer;   /* the next run */
        size_t n_machines; /* at the last one; SIZE_MAX before the first */
        unsigned n_retries;
        bool is_found;
};

/* ---- the file */

int daemon_take_restored_store(void) {
        const StatePath staged = state_path(STATE_STORE_STAGED), path = state_path(STATE_STORE);
        StatePath aside;
        int r;

        if (access(staged.text, F_OK) < 0)
                return 0;
        r = state_set_aside(STATE_STORE, &aside, NULL)
                    ?: durable_rename(staged.text, path.text, false);
        if (r < 0)
                log_line(LOG_ERR, "Cannot put %s in place: %s", staged.text, strerror(-r));
        else
                log_line(LOG_NOTICE, "Using the restored store%s%s",
                         *aside.text ? "; the former one is kept as " : "", aside.text);
        return r;
}

/* ---- a store that has taken the place of this one */

static void on_end(int code, void *userdata) {
        Succession *succession = userdata;
        Daemon *daemon = succession->daemon;
        unsigned n = ++succession->n_retries;

        succession->program = program_free(succession->program);
        succession->is_found = code == SUCCESSION_EXIT_CLOSED;
        agent_set_succession(daemon->agent, succession->is_found             ? SUCCESSION_FOUND
                                            : code == SUCCESSION_EXIT_UNSURE ? SUCCESSION_UNKNOWN
                                                                             : SUCCESSION_NONE);
        if (code == SUCCESSION_EXIT_UNSURE)
                timer_set_in(daemon->loop, &succession->timer, 2 * (uint64_t)US_PER_S);
        else if (code != SUCCESSION_EXIT_NONE && !succession->is_found && n <= RETRIES_MAX)
                timer_set_in(daemon->loop, &succession->timer,
                             (uint64_t)(n < 10 ? 1U << n : RETRY_MAX_S) * US_PER_S);
}

static void on_output(ProgramOutput output, const char *bytes, size_t n_bytes, void *userdata) {
        Succession *succession = userdata;

        log_line(output == PROGRAM_STDOUT ? LOG_ERR : LOG_INFO, "%.*s",
                 (int)n_bytes - (bytes[n_bytes - 1] == '\n'), bytes);
        if (program_read(succession->program) < 0)
                on_end(EXIT_FAILURE, succession);
}

static void on_timer(LoopTimer *timer) {
        Succession *succession = container_of(timer, Succession, timer);
        const ProgramListener listener = { on_output, on_end, succession };
        char *words[] = { (char *)FLEET_PKI, (char *)"succession" };

        if (program_new(&succession->program, succession->daemon->loop,
                        &(StrList){ words, ELEMENTSOF(words) }, &listener) < 0 ||
            program_read(succession->program) < 0)
                on_end(EXIT_FAILURE, succession);
}

void daemon_check_succession(Daemon *daemon) {
        Succession *succession = daemon->succession;

        if (!succession || succession->is_found || succession->program ||
            succession->n_machines == engine_n_machines(daemon->engine))
                return;
        succession->n_machines = engine_n_machines(daemon->engine);
        succession->n_retries = 0;
        timer_set_in(daemon->loop, &succession->timer, 0);
}

int daemon_start_epoch(Daemon *daemon) {
        if (!daemon_has_joined(daemon->config))
                return 0;
        registry_check_epoch(daemon->registry, daemon->cluster.epoch);
        if (!daemon_has_authority(daemon) ||
            !(daemon->serve || daemon_is_own_certificate(daemon->config->etcd_certfile)))
                return 0;

        daemon->succession = malloc(sizeof(*daemon->succession));
        if (!daemon->succession)
                return -ENOMEM;
        *daemon->succession =
                (Succession){ .daemon = daemon, .timer.fn = on_timer, .n_machines = SIZE_MAX };
        agent_set_succession(daemon->agent, SUCCESSION_UNKNOWN);
        return 0;
}

void daemon_stop_succession(Daemon *daemon) {
        if (!daemon->succession)
                return;
        timer_clear(&daemon->succession->timer);
        (void)program_free(daemon->succession->program);
        free(TAKE(daemon->succession));
}

void daemon_on_restored(void *userdata) {
        daemon_close(userdata, DAEMON_EXIT_AGAIN);
}
