/* SPDX-License-Identifier: Apache-2.0 */

/* The daemon's part of the automatic backups. `fleet-pki backups` decides and does the work (command.c);
 * this runs it when it has asked to be run, when the record `cluster` or the keys change, and again after a
 * failure. In between it is one timer, and only on a machine with a part in the backups. */

#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <systemd/sd-daemon.h>
#include <unistd.h>

#include "fleetd/backup/command.h"
#include "fleetd/daemon-private.h"
#include "lib/base/log.h"
#include "lib/base/spawn.h"
#include "lib/loop/program.h"

enum {
        FIRST_S = 60,          /* so that the first backup has the units of a new cluster */
        RUN_MAX_S = 60 * 60,   /* then it hangs */
        FAILURES_REPORTED = 4, /* after about 15 s */
        FAILURES_PROMPT = 20, /* these are retried within RETRY_S, further ones after RETRY_MAX_S */
        RETRY_S = 16,
        RETRY_MAX_S = 600,
        SOCKETS_MAX = 16,
};

struct Backups {
        Daemon *daemon;   /* borrowed */
        LoopTimer timer;  /* the next run, or the end of this one */
        uint64_t next_us; /* when it is due, between runs */
        Program *program; /* owned; NULL between runs */
        bool is_stale;    /* something has changed during this run */
        bool is_removed;  /* this machine's key was revoked */
        BackupRole role;
        uint64_t at_s;       /* of the newest backup here */
        unsigned n_failures; /* in a row */
        char *failure;       /* owned: the last one, or NULL */
        Diag *said;          /* owned during a run: one for each output */
};

/* The first unix socket that systemd has passed. */
static bool find_socket(struct sockaddr_un *ret_address) {
        for (int fd = SD_LISTEN_FDS_START; fd < SD_LISTEN_FDS_START + SOCKETS_MAX; fd++) {
                socklen_t size = sizeof(*ret_address) - 1;

                *ret_address = (struct sockaddr_un){ 0 };
                if (sd_is_socket(fd, AF_UNIX, SOCK_STREAM, true) > 0 &&
                    getsockname(fd, (struct sockaddr *)ret_address, &size) == 0 &&
                    *ret_address->sun_path)
                        return true;
        }
        return false;
}

static void run_in(Backups *backups, uint64_t delay_s) {
        Loop *loop = backups->daemon->loop;
        const uint64_t at_us = loop_now_us(loop) + delay_s * US_PER_S;

        if (backups->program)
                backups->is_stale = true;
        else if (!timer_is_set(&backups->timer) || at_us < backups->next_us) {
                backups->next_us = at_us;
                timer_set_in(loop, &backups->timer, delay_s * US_PER_S);
        }
}

static void end_run(Backups *backups) {
        backups->program = program_free(backups->program);
        free(TAKE(backups->said));
        timer_clear(&backups->timer);
}

static void fail_run(Backups *backups, const char *why) {
        const unsigned n = ++backups->n_failures;

        free(backups->failure);
        backups->failure = strndup(why, strcspn(why, "\n"));
        if (n == FAILURES_REPORTED)
                log_line(LOG_WARNING, "The automatic backup fails, and is tried again: %s",
                         backups->failure ?: "out of memory");
        end_run(backups);
        run_in(backups, n < FAILURES_REPORTED ? 1U << n
                        : n < FAILURES_PROMPT ? RETRY_S
                                              : RETRY_MAX_S);
}

static void on_end(int code, void *userdata) {
        Backups *backups = userdata;
        const char *why = backups->said[PROGRAM_STDERR].message;
        char *rest = backups->said[PROGRAM_STDOUT].message;
        const uint64_t delay_s = strtoull(rest, &rest, 10);

        backups->role = (BackupRole)strtoul(rest, &rest, 10);
        backups->at_s = strtoull(rest, NULL, 10);
        if (code != 0) {
                fail_run(backups, *why ? why : "fleet-pki failed");
                return;
        }
        backups->n_failures = 0;
        free(TAKE(backups->failure));
        end_run(backups);
        if (backups->is_stale || delay_s > 0)
                run_in(backups, backups->is_stale ? 1 : delay_s);
}

static void on_output(ProgramOutput output, const char *bytes, size_t n_bytes, void *userdata) {
        Backups *backups = userdata;
        char *text = backups->said[output].message;
        size_t n = strlen(text);
        int r;

        (void)snprintf(text + n, sizeof(backups->said->message) - n, "%.*s", (int)n_bytes, bytes);
        r = program_read(backups->program);
        if (r < 0)
                fail_run(backups, strerror(-r));
}

static void on_timer(LoopTimer *timer) {
        Backups *backups = container_of(timer, Backups, timer);
        const Daemon *daemon = backups->daemon;
        struct sockaddr_un address;
        char generations[8];
        char *words[] = { (char *)FLEET_PKI,
                          (char *)"backups",
                          backups->is_removed ? (char *)"delete" : address.sun_path,
                          (char *)daemon->identity->machine,
                          generations,
                          (char *)(daemon->sqlite ? "store" : "client") };
        int r;

        if (backups->program || !find_socket(&address)) {
                fail_run(backups, backups->program ? "it has not ended within an hour"
                                                   : "fleet.socket has no unix socket");
                return;
        }
        (void)snprintf(generations, sizeof(generations), "%u", daemon->config->backup_generations);
        backups->is_stale = false;
        backups->said = calloc(_PROGRAM_OUTPUT_MAX, sizeof(Diag));
        r = backups->said ? 0 : -ENOMEM;
        r = r
                    ?: program_new(&backups->program, daemon->loop,
                                   &(StrList){ words, backups->is_removed ? 3 : ELEMENTSOF(words) },
                                   &(ProgramListener){ on_output, on_end, backups });
        r = r ?: program_read(backups->program);
        if (r < 0)
                fail_run(backups, strerror(-r));
        else
                timer_set_in(daemon->loop, timer, (uint64_t)RUN_MAX_S * US_PER_S);
}

static Backups *backups_get(Daemon *daemon) {
        if (!daemon->backups && !daemon->is_closing) {
                daemon->backups = malloc(sizeof(Backups));
                if (daemon->backups)
                        *daemon->backups = (Backups){ .daemon = daemon, .timer.fn = on_timer };
        }
        return daemon->backups;
}

void daemon_check_backups(Daemon *daemon) {
        const ClusterBackup *backup = &daemon->cluster.backup;
        const char *machine = daemon->identity->machine;
        const bool may_make = daemon->config->backup_generations > 0 &&
                              (daemon->sqlite || cluster_record_member(&daemon->cluster, machine));
        const bool is_prompt = strlist_has(&backup->copies, machine) || state_has(STATE_BACKUPS);
        Backups *backups = may_make || is_prompt ? backups_get(daemon) : daemon->backups;

        if (!backups)
                return;
        backups->is_removed = false;
        run_in(backups, is_prompt ? 1 : FIRST_S);
}

void daemon_note_backup_keys(Daemon *daemon) {
        Backups *backups = daemon->backups;

        /* A machine has its key before it is in the cluster. */
        if (backups && backups->role == BACKUP_ROLE_SHARES)
                run_in(backups, FIRST_S);
}

void daemon_on_backup(void *userdata) {
        Daemon *daemon = userdata;

        if (daemon->backups && !daemon->backups->program)
                run_in(daemon->backups, 2);
}

void daemon_note_backup_removal(Daemon *daemon) {
        Backups *backups = daemon->backups;

        if (!backups || backups->is_removed || daemon->sqlite || !daemon->renewal)
                return;
        backups->is_removed = true;
        run_in(backups, 0);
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
        end_run(daemon->backups);
        free(daemon->backups->failure);
        free(TAKE(daemon->backups));
}

void daemon_delete_backups(const Daemon *daemon) {
        char *words[] = { (char *)FLEET_PKI, (char *)"backups", (char *)"delete", NULL };
        pid_t pid;

        if (daemon->sqlite || !daemon_has_joined(daemon->config) || daemon_has_authority(daemon) ||
            !state_has(STATE_BACKUPS))
                return;
        pid = spawn_program(&(Spawn){ { -1, -1, -1 } }, words, NULL);
        if (pid > 0)
                (void)waitpid(pid, NULL, 0);
}
