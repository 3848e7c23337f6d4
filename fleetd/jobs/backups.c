/* SPDX-License-Identifier: Apache-2.0 */

/* The daemon's part of the automatic backups. `fleet-admin backups` decides and does the work. The
 * daemon runs it at the time that its last run has named; when the record `cluster`, the keys or
 * the clock change; and again after a failure. Between runs this costs one timer, and only on a
 * machine that makes or keeps backups. */

#include <sys/wait.h>
#include <unistd.h>

#include "fleetd/daemon-private.h"
#include "lib/base/system/spawn.h"
#include "lib/loop/periodic.h"
#include "programs/admin/commands.h"

enum {
        FIRST_S = 60,          /* delay of the first run, so that it finds a new cluster's units */
        RUN_MAX_S = 60 * 60,   /* a longer run counts as hung */
        FAILURES_REPORTED = 4, /* failures in a row before a warning; about 15 s */
        FAILURES_PROMPT = 20, /* until this many failures, retry within RETRY_S; then RETRY_MAX_S */
        RETRY_S = 16,
        RETRY_MAX_S = 600,
};

struct Backups {
        Daemon *daemon; /* borrowed */
        Periodic periodic;
        BackupRole role;
        uint64_t at_s;       /* time of the newest backup on this machine */
        unsigned n_failures; /* in a row */
        char *failure;       /* owned: message of the last failure, or NULL */
};

static void run_in(Backups *backups, uint64_t delay_s) {
        periodic_run_in(&backups->periodic, delay_s * US_PER_S);
}

static void fail_run(Backups *backups, const char *why) {
        const unsigned n = ++backups->n_failures;

        backups->failure = strndup(why, strcspn(why, "\n"));
        if (n == FAILURES_REPORTED)
                log_line(LOG_WARNING, "The automatic backup fails, and is tried again: %s",
                         backups->failure ?: "out of memory");
        if (n < FAILURES_REPORTED)
                run_in(backups, 1U << n);
        else
                run_in(backups, n < FAILURES_PROMPT ? RETRY_S : RETRY_MAX_S);
}

static void on_end(Periodic *periodic, const PeriodicResult *result) {
        Backups *backups = container_of(periodic, Backups, periodic);
        const char *why = *result->errors ? result->errors : "fleet-admin failed";
        char *rest;
        const uint64_t delay_s = strtoull(result->output, &rest, 10);

        /* A run that has failed without output leaves the known role and time as they are. */
        if (*result->output || result->code == 0) {
                backups->role = (BackupRole)strtoul(rest, &rest, 10);
                backups->at_s = strtoull(rest, NULL, 10);
        }
        free(TAKE(backups->failure));
        if (result->code != 0) {
                fail_run(backups, access(backups->daemon->runtime->socket_path, F_OK) == 0
                                          ? why
                                          : "fleet.socket has no unix socket");
                return;
        }
        backups->n_failures = 0;
        if (delay_s > 0)
                run_in(backups, delay_s);
}

static int add_words(Periodic *periodic, StrList *words) {
        const Daemon *daemon = container_of(periodic, Backups, periodic)->daemon;
        const char *role = daemon->sqlite ? "store" : "client";
        int r = strlist_add(words, FLEET_ADMIN) ?: strlist_add(words, "backups");

        if (daemon->is_removed && daemon->renewal)
                return r ?: strlist_add(words, "delete");
        r = r ?: strlist_add(words, daemon->runtime->socket_path);
        r = r ?: strlist_add(words, daemon->identity->machine);
        r = r ?: strlist_addf(words, "%u", daemon->config->backup_generations);
        return r ?: strlist_add(words, role);
}

static Backups *backups_get(Daemon *daemon) {
        static const PeriodicKind kind = { add_words, on_end, RUN_MAX_S };

        if (!daemon->backups && !daemon->is_closing) {
                daemon->backups = malloc(sizeof(Backups));
                if (daemon->backups)
                        *daemon->backups = (Backups){ daemon, { daemon->loop, &kind } };
        }
        return daemon->backups;
}

void daemon_check_backups(Daemon *daemon) {
        const ClusterBackup *backup = &daemon->backend.cluster.backup;
        const char *machine = daemon->identity->machine;
        const bool may_make = daemon->config->backup_generations > 0 &&
                              (daemon->sqlite ||
                               cluster_record_member(&daemon->backend.cluster, machine));
        const bool is_prompt = strlist_has(&backup->copies, machine) || state_has(STATE_BACKUPS) ||
                               state_has(STATE_BACKUP_DUE);
        Backups *backups = may_make || is_prompt ? backups_get(daemon) : daemon->backups;

        if (backups)
                run_in(backups, is_prompt ? 1 : FIRST_S);
}

void daemon_note_backup_keys(Daemon *daemon) {
        Backups *backups = daemon->backups;

        /* Wait: a new machine's key appears before the machine has joined the cluster. */
        if (backups && backups->role == BACKUP_ROLE_SHARES)
                run_in(backups, FIRST_S);
}

void daemon_on_backup(void *userdata) {
        Daemon *daemon = userdata;

        if (daemon->backups && !daemon->backups->periodic.run)
                run_in(daemon->backups, 2);
}

void daemon_report_backups(const Daemon *daemon, ReportRecord *report) {
        const Backups *backups = daemon->backups;

        if (!backups)
                return;
        report->backup_s = backups->at_s;
        report->makes_backups = backups->role >= BACKUP_ROLE_MAKES;
        report->shares_backups = backups->role == BACKUP_ROLE_SHARES;
        if (backups->n_failures >= FAILURES_REPORTED)
                report->backup_fault = backups->failure;
}

void daemon_stop_backups(Daemon *daemon) {
        if (!daemon->backups)
                return;
        periodic_stop(&daemon->backups->periodic);
        free(daemon->backups->failure);
        free(TAKE(daemon->backups));
}

void daemon_delete_backups(const Daemon *daemon) {
        char *words[] = { (char *)FLEET_ADMIN, (char *)"backups", (char *)"delete", NULL };
        pid_t pid;

        if (daemon->sqlite || !daemon_has_joined(daemon->config) || daemon_has_authority(daemon) ||
            !state_has(STATE_BACKUPS))
                return;
        pid = spawn_program(&(Spawn){ { -1, -1, -1 } }, words, NULL);
        if (pid > 0)
                (void)waitpid(pid, NULL, 0);
}
