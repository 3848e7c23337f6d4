/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The record of a unit that systemd has given up. Its JSON is described in docs/records.md. */

#include <stdint.h>

#include "lib/base/diag.h"
#include "lib/base/strlist.h"

enum { TRIES_ELSEWHERE = 3 }; /* how often one request is tried on another machine */

/* tries/<unit>: where a unit with TryElsewhere=true has failed (agent/tries.c). Not on a lease.
 * Written by the agents of these machines; deleted with the unit. */
typedef struct TriesRecord {
        StrList machines;    /* their IDs, in order; at most TRIES_ELSEWHERE + 1 */
        uint64_t generation; /* of the request */
} TriesRecord;

/* Free the members and zero them; to JSON; from JSON. As described in record.h. */
void tries_record_done(TriesRecord *record);
int tries_record_encode(const TriesRecord *record, char **ret_json);
int tries_record_decode(const char *json, size_t n_bytes, TriesRecord *ret_record, Diag *diag);
