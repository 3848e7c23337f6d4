/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetd/jobs/renewal.h"

#include <stdio.h>

#include "lib/base/address.h"
#include "lib/base/diag.h"
#include "lib/base/log.h"
#include "lib/loop/periodic.h"

enum {
        MINUTE_S = 60,
        HOUR_S = 60 * MINUTE_S,
        DAY_S = 24 * HOUR_S,
        FAILURES_REPORTED = 4, /* failures in a row before a report; about 15 s */
};

struct Renewal {
        Periodic periodic;
        const char *path; /* borrowed */
        char address[ADDRESS_BYTES];
        unsigned n_failures; /* in a row */
        Diag failure;        /* message of the last failure */
        Diag fault;          /* scratch of renewal_fault() */
};

uint64_t renewal_delay_s(unsigned n_failures, uint64_t lifetime_s, uint64_t due_s) {
        uint64_t max_s = lifetime_s == 0 || lifetime_s / 24 > HOUR_S ? HOUR_S : lifetime_s / 24 + 1;

        if (n_failures > 0)
                return n_failures < 12 && 1U << n_failures < max_s ? 1U << n_failures : max_s;
        /* Never return 0: if our clock is far ahead of the authority's, a new certificate is due at
         * once. */
        return due_s > 0 ? due_s : max_s;
}

static void note_failure(Renewal *renewal, const char *why) {
        Diag failure;

        diag_set(&failure, 0, "%.*s", (int)strcspn(why, "\n"), *why ? why : "fleet-admin failed");
        if (renewal->n_failures++ == 0 || !streq(failure.message, renewal->failure.message))
                log_line(LOG_WARNING,
                         "Cannot renew the certificate of this machine, and will try again: %s",
                         failure.message);
        renewal->failure = failure;
}

static void on_end(Periodic *periodic, const PeriodicResult *result) {
        Renewal *renewal = container_of(periodic, Renewal, periodic);
        char *rest;
        uint64_t lifetime_s = strtoull(result->output, &rest, 10);
        uint64_t due_s = strtoull(rest, &rest, 10);

        if (result->code != 0)
                note_failure(renewal, result->errors);
        else
                renewal->n_failures = 0;
        if (strtoull(rest, NULL, 10) > 0)
                log_line(LOG_INFO, "Renewed the certificate of this machine");
        periodic_run_in(periodic,
                        renewal_delay_s(renewal->n_failures, lifetime_s, due_s) * US_PER_S);
}

static int add_words(Periodic *periodic, StrList *words) {
        const Renewal *renewal = container_of(periodic, Renewal, periodic);
        int r = strlist_add(words, renewal->path) ?: strlist_add(words, "renew");

        return r ?: strlist_add(words, renewal->address);
}

void renewal_run_soon(Renewal *renewal) {
        periodic_run_in(&renewal->periodic, 0);
}

int renewal_new(Renewal **ret_renewal, Loop *loop, const char *program) {
        static const PeriodicKind kind = { add_words, on_end, .limit_s = 10 * MINUTE_S };
        Renewal *renewal = malloc(sizeof(*renewal));

        if (!renewal)
                return -ENOMEM;
        *renewal = (Renewal){ .periodic = { loop, &kind }, .path = program };
        renewal_run_soon(renewal);
        *ret_renewal = renewal;
        return 0;
}

Renewal *renewal_free(Renewal *renewal) {
        if (renewal)
                periodic_stop(&renewal->periodic);
        free(renewal);
        return NULL;
}

void renewal_set_address(Renewal *renewal, const char *address) {
        if (streq(address, renewal->address))
                return;
        (void)snprintf(renewal->address, sizeof(renewal->address), "%s", address);
        renewal_run_soon(renewal);
}

void renewal_retry(Renewal *renewal) {
        if (renewal->n_failures > 0)
                renewal_run_soon(renewal);
}

const char *renewal_fault(Renewal *renewal, uint64_t expires_s) {
        uint64_t now_s = env_wall_us(loop_env(renewal->periodic.loop)) / US_PER_S,
                 left_s = expires_s - now_s;
        char when[64] = "has expired";

        if (renewal->n_failures < (expires_s > now_s ? FAILURES_REPORTED : 1))
                return NULL;
        if (expires_s > now_s && left_s > UINT64_C(2) * DAY_S)
                (void)snprintf(when, sizeof(when), "expires in %u days",
                               (unsigned)(left_s / DAY_S));
        else if (expires_s > now_s)
                (void)snprintf(when, sizeof(when), "expires in %u min",
                               (unsigned)((left_s + MINUTE_S - 1) / MINUTE_S));
        diag_set(&renewal->fault, 0, "its certificate %s, and cannot be renewed: %s", when,
                 renewal->failure.message);
        return renewal->fault.message;
}
