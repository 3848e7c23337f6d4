/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetctl/rollout/run.h"

#include <signal.h>
#include <stdio.h>
#include <unistd.h>

#include "lib/base/macro.h"

enum { GRACE_S = 2 };

static const int signals[] = { SIGINT, SIGTERM, SIGHUP, SIGALRM };
static struct sigaction saved_actions[ELEMENTSOF(signals)];
static volatile sig_atomic_t caught;
static bool is_catching;
static bool has_terminal;
static char partings[2][2048]; /* messages, indexed by interrupt_is_by_user() */

static void restore(void) {
        for (size_t i = 0; i < ELEMENTSOF(signals); i++)
                (void)sigaction(signals[i], &saved_actions[i], NULL);
        if (caught != 0)
                (void)raise(caught);
}

/* A second signal, from the user or the alarm, ends the process at once. */
static void on_signal(int number) {
        const char *parting;

        if (caught != 0) {
                restore();
                return;
        }
        caught = number;
        parting = partings[interrupt_is_by_user()];
        (void)!write(STDERR_FILENO, parting, strlen(parting));
        (void)alarm(GRACE_S);
}

void interrupt_catch(const char *by_user, const char *otherwise) {
        const struct sigaction action = { .sa_handler = on_signal, .sa_flags = SA_RESTART };

        has_terminal = isatty(STDIN_FILENO) || isatty(STDERR_FILENO);
        (void)snprintf(partings[true], sizeof(*partings), "\n%s\n", by_user);
        (void)snprintf(partings[false], sizeof(*partings), "\n%s\n", otherwise);
        for (size_t i = 0; !is_catching && i < ELEMENTSOF(signals); i++)
                if (sigaction(signals[i], NULL, &saved_actions[i]) == 0 &&
                    saved_actions[i].sa_handler != SIG_IGN)
                        (void)sigaction(signals[i], &action, NULL);
        is_catching = true;
}

bool interrupt_is_pending(void) {
        return caught != 0;
}

bool interrupt_is_by_user(void) {
        return caught == SIGINT && has_terminal;
}

void interrupt_release(void) {
        (void)fflush(stdout);
        if (is_catching)
                restore();
        is_catching = false;
}
