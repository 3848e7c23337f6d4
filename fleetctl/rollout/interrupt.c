/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetctl/rollout/run.h"

#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/macro.h"

enum { GRACE_S = 2 };

static const int signals[] = { SIGINT, SIGTERM, SIGHUP, SIGALRM };
static struct sigaction saved_actions[ELEMENTSOF(signals)];
static volatile sig_atomic_t caught;
static bool is_catching;
static char parting[2048];

static void restore(void) {
        for (size_t i = 0; i < ELEMENTSOF(signals); i++)
                (void)sigaction(signals[i], &saved_actions[i], NULL);
        if (caught != 0)
                (void)raise(caught);
}

/* A second signal, from the user or the alarm, ends the process at once. */
static void on_signal(int number) {
        if (caught != 0) {
                restore();
                return;
        }
        caught = number;
        (void)!write(STDERR_FILENO, parting, strlen(parting));
        (void)alarm(GRACE_S);
}

void interrupt_catch(const char *message) {
        const struct sigaction action = { .sa_handler = on_signal, .sa_flags = SA_RESTART };

        (void)snprintf(parting, sizeof(parting), "\n%s\n", message);
        for (size_t i = 0; !is_catching && i < ELEMENTSOF(signals); i++)
                if (sigaction(signals[i], NULL, &saved_actions[i]) == 0 &&
                    saved_actions[i].sa_handler != SIG_IGN)
                        (void)sigaction(signals[i], &action, NULL);
        is_catching = true;
}

bool interrupt_is_pending(void) {
        return caught != 0;
}

void interrupt_release(void) {
        (void)fflush(stdout);
        if (is_catching)
                restore();
        is_catching = false;
}
