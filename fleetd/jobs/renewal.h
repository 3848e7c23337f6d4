/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Renews the certificate of a machine that has joined by token. `fleet-admin renew` decides and
 * does the work. The daemon runs it at the start; at the time that its last run has named; when the
 * address or the clock changes; and again after a failure. Between runs this costs one timer. */

#include "lib/loop/loop.h"

typedef struct Renewal Renewal;

/* Create the object, and schedule the first run. `program` is the path of fleet-admin, and is
 * borrowed. Returns 0 or -ENOMEM. */
[[nodiscard]] int renewal_new(Renewal **ret_renewal, Loop *loop, const char *program);

/* Free it, and end a run. Takes NULL; returns NULL. */
Renewal *renewal_free(Renewal *renewal);

/* Set the machine's address, or "". A change starts a run. */
void renewal_set_address(Renewal *renewal, const char *address);

/* Check now whether a renewal is due, for example after a step of the wall clock. */
void renewal_run_soon(Renewal *renewal);

/* If the last run has failed, try again now. */
void renewal_retry(Renewal *renewal);

/* Returns a borrowed sentence with the cause of the failure and the certificate's remaining time,
 * if several renewals have failed, or if one has failed and the certificate has expired. Otherwise
 * returns NULL. */
const char *renewal_fault(Renewal *renewal, uint64_t expires_s);

/* Returns the time until the next run, after `n_failures` failures in a row, for a certificate
 * whose renewal is due in `due_s`. `lifetime_s` is 0 if it is not known. */
uint64_t renewal_delay_s(unsigned n_failures, uint64_t lifetime_s, uint64_t due_s);
