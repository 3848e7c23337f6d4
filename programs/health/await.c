/* SPDX-License-Identifier: Apache-2.0 */

/* fleet-await holds up the start of a service that has a health check (lib/host/files/check.h):
 *
 *   fleet-await pause FILE          wait as long as FILE says, or until FILE is gone
 *   fleet-await pass FILE           wait until FILE names this invocation
 *   fleet-await pass-or-exit FILE   the same, but fail when the main process has ended, since
 *                                   systemd would wait for this command regardless
 *
 * It runs in the unit's sandbox, so it only reads and polls, which every sandbox allows. It has a name
 * of its own so that killing fleet-health by name does not make a start fail. */

#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <unistd.h>

#include "lib/base/env.h"
#include "lib/base/macro.h"
#include "lib/base/system/file.h"
#include "lib/host/files/check.h"

enum { POLL_MIN_MS = 10, POLL_MAX_MS = 100, FILE_MAX_BYTES = 64 };

/* A stop by systemd (the parent) must not fail the unit; any other signal must not count as a pass. */
static void on_terminate(int, siginfo_t *info, void *) {
        _exit(info->si_pid == getppid() ? EXIT_SUCCESS : EXIT_FAILURE);
}

static bool pause_is_over(const char *path, uint64_t began_us) {
        const uint64_t now_us = env_system_us();
        _cleanup_(freep) char *text = NULL;
        char *rest;

        return file_read(path, FILE_MAX_BYTES, &text, NULL) < 0 ||
               now_us >= strtoull(text, &rest, 10) || now_us - began_us >= strtoull(rest, NULL, 10);
}

/* Does the file name this invocation, followed by `suffix`? */
static bool file_says(const char *path, const char *suffix) {
        const char *invocation = getenv("INVOCATION_ID");
        _cleanup_(freep) char *text = NULL;

        return invocation && file_read(path, FILE_MAX_BYTES, &text, NULL) == 0 &&
               begins_with(text, invocation) && streq(text + strlen(invocation), suffix);
}

/* systemd sets no MAINPID if the main process has already ended, and with PrivatePIDs= this process
 * sees no other. In those cases only fleet-health knows, and says so in the file. */
static bool main_has_ended(const char *path) {
        const long pid = strtol(getenv("MAINPID") ?: "0", NULL, 10);

        return (pid > 0 && getpid() != 1 && kill((pid_t)pid, 0) < 0 && errno == ESRCH) ||
               file_says(path, check_ended_suffix);
}

static int await(const char *what, const char *path) {
        const uint64_t began_us = env_system_us();

        for (int ms = POLL_MIN_MS;; ms += ms < POLL_MAX_MS) {
                if (streq(what, "pause") ? pause_is_over(path, began_us) : file_says(path, ""))
                        return EXIT_SUCCESS;
                if (streq(what, "pass-or-exit") && main_has_ended(path)) {
                        (void)fputs("The main process has ended before its health check passed\n",
                                    stderr);
                        return EXIT_FAILURE;
                }
                (void)poll(NULL, 0, ms);
        }
}

int main(int argc, char *argv[]) {
        const struct sigaction action = { .sa_sigaction = on_terminate, .sa_flags = SA_SIGINFO };

        if (argc != 3) {
                (void)fprintf(stderr, "usage: %s pause|pass|pass-or-exit FILE\n", argv[0]);
                return EXIT_FAILURE;
        }
        /* The usual values of KillSignal=. */
        (void)sigaction(SIGTERM, &action, NULL);
        (void)sigaction(SIGINT, &action, NULL);
        (void)sigaction(SIGQUIT, &action, NULL);
        /* Skips the leak check of a sanitized build, which a sandbox may forbid. */
        _exit(await(argv[1], argv[2]));
}
