/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Keeps the certificate of a machine that has joined by token up to date. `fleet-admin renew` decides and does the
 * work; this runs it at the start, when it has said that a renewal is due, when the address or the clock changes,
 * and again after a failure. In between it is one timer. */

#include "lib/loop/loop.h"

typedef struct Renewal Renewal;

/* Make it; the first run follows. `program` is the path of fleet-admin, and stays borrowed. Returns 0 or -ENOMEM. */
int renewal_new(Renewal **ret_renewal, Loop *loop, const char *program);

/* Free it, and end a run. Takes NULL; returns NULL. */
Renewal *renewal_free(Renewal *renewal);

/* Tell it the machine's address, or "". */
void renewal_set_address(Renewal *renewal, const char *address);

/* Have it look now whether a renewal is due, as after a step of the clock. */
void renewal_run_soon(Renewal *renewal);

/* If the last run has failed, try again now. */
void renewal_retry(Renewal *renewal);

/* If renewals keep failing, or one has failed and it is too late, a sentence that says why and how long the
 * certificate is valid; else NULL. Borrowed. */
const char *renewal_fault(Renewal *renewal, uint64_t expires_s);

/* How long to wait after a run: `n_failures` in a row, for a certificate that is due in `due_s`. `lifetime_s` is 0
 * if it is not known. */
uint64_t renewal_delay_s(unsigned n_failures, uint64_t lifetime_s, uint64_t due_s);
