/* SPDX-License-Identifier: Apache-2.0 */

/* The daemon's part in a restore: it checks the store's epoch, and puts a restored file in place.
 *
 * A machine that runs the store must also find out whether the store was restored on another machine.
 * Nobody will tell it, because machines that know of the restore no longer connect to it. So the daemon
 * runs `fleet-admin succession` when it has joined the cluster, and when the number of machines
 * changes. Until the first answer, this machine takes no Exclusive unit. */

#include <unistd.h>

#include "agent/queries.h"
#include "fleetd/daemon-private.h"
#include "lib/base/system/file.h"
#include "lib/loop/periodic.h"
#include "programs/admin/commands.h"

enum {
        RETRY_MAX_S = 600,
        RETRIES_MAX = 150, /* about a day */
};

struct Succession {
        Daemon *daemon; /* borrowed */
        Periodic periodic;
        size_t n_machines; /* at the last run; SIZE_MAX before the first */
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
        /* The previous fleetd may have written the witness file again, for the old store. */
        r = state_remove(STATE_WITNESS, NULL) ?: state_set_aside(STATE_STORE, &aside, NULL)
                    ?: durable_rename(staged.text, path.text, false);
        if (r < 0)
                log_line(LOG_ERR, "Cannot put %s in place: %s", staged.text, strerror(-r));
        else
                log_line(LOG_NOTICE, "Using the restored store%s%s",
                         *aside.text ? "; the former one is kept as " : "", aside.text);
        return r;
}

/* ---- a store that has taken the place of this one */

static void log_said(int priority, const char *text) {
        const size_t n = strlen(text);

        if (n > 0)
                log_line(priority, "%.*s", (int)n - (text[n - 1] == '\n'), text);
}

static AgentSuccession succession_of_exit(int code) {
        if (code == SUCCESSION_EXIT_CLOSED)
                return SUCCESSION_FOUND;
        return code == SUCCESSION_EXIT_UNSURE ? SUCCESSION_UNKNOWN : SUCCESSION_NONE;
}

static void on_end(Periodic *periodic, const PeriodicResult *result) {
        Succession *succession = container_of(periodic, Succession, periodic);
        const unsigned n = ++succession->n_retries;
        const int code = result->code;

        log_said(LOG_ERR, result->output);
        log_said(LOG_INFO, result->errors);
        succession->is_found = code == SUCCESSION_EXIT_CLOSED;
        agent_set_succession(succession->daemon->agent, succession_of_exit(code));
        if (code == SUCCESSION_EXIT_UNSURE)
                periodic_run_in(periodic, 2 * (uint64_t)US_PER_S);
        else if (code != SUCCESSION_EXIT_NONE && !succession->is_found && n <= RETRIES_MAX)
                periodic_run_in(periodic, (uint64_t)(n < 10 ? 1U << n : RETRY_MAX_S) * US_PER_S);
}

static int add_words(Periodic *, StrList *words) {
        return strlist_add(words, FLEET_ADMIN) ?: strlist_add(words, "succession");
}

void daemon_check_succession(Daemon *daemon) {
        Succession *succession = daemon->succession;

        if (!succession || succession->is_found || succession->periodic.run ||
            succession->n_machines == engine_n_machines(daemon->engine))
                return;
        succession->n_machines = engine_n_machines(daemon->engine);
        succession->n_retries = 0;
        periodic_run_in(&succession->periodic, 0);
}

int daemon_start_epoch(Daemon *daemon) {
        static const PeriodicKind kind = { add_words, on_end, .limit_s = 300 };

        if (!daemon_has_joined(daemon->config))
                return 0;
        registry_check_epoch(daemon->registry, daemon->backend.cluster.epoch);
        if (!daemon_has_authority(daemon) ||
            !(daemon->serve || config_names_fleet_store(daemon->config)))
                return 0;

        daemon->succession = malloc(sizeof(*daemon->succession));
        if (!daemon->succession)
                return -ENOMEM;
        *daemon->succession =
                (Succession){ daemon, { daemon->loop, &kind }, .n_machines = SIZE_MAX };
        agent_set_succession(daemon->agent, SUCCESSION_UNKNOWN);
        return 0;
}

void daemon_stop_succession(Daemon *daemon) {
        if (daemon->succession)
                periodic_stop(&daemon->succession->periodic);
        free(TAKE(daemon->succession));
}
