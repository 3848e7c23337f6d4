/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The record of a set's last apply. Its JSON is described in docs/records.md. Encoder and decoder
 * behave as those of record.h. */

#include <stddef.h>
#include <stdint.h>

#include "lib/base/diag.h"
#include "lib/base/strlist.h"
#include "lib/unit/unit-file.h"

enum { SET_RECORD_MAX_BYTES = 1024 * 1024 /* of the JSON that the API accepts */ };

/* A unit whose content was replaced. */
typedef struct SetChange {
        const char *unit;
        char former[UNIT_HASH_BYTES]; /* hash of the content that it had before */
} SetChange;

/* set/<name>: what the last apply that changed the set did, so that it can be rolled back. Written by
 * the API for fleetctl. All units have valid names. */
typedef struct SetRecord {
        const char *by;               /* who applied it, at most VERSION_BY_MAX_BYTES; or NULL */
        uint64_t at_s;                /* when, in seconds since the epoch; 0 = not known */
        char folder[UNIT_HASH_BYTES]; /* digest of what was applied, made by fleetctl; or empty */
        SetChange *changed;           /* owned array */
        size_t n_changed;
        StrList created, pruned; /* names of units */
} SetRecord;

/* Free the members and zero them; to JSON; from JSON. As described in record.h. */
void set_record_done(SetRecord *record);
int set_record_encode(const SetRecord *record, char **ret_json);
int set_record_decode(const char *json, size_t n_bytes, SetRecord *ret_record, Diag *diag);
