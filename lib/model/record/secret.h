/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The records of a secret. */

#include <stdint.h>

#include "lib/base/collections/strlist.h"
#include "lib/model/json/schema.h"

/* secret/<name>/<version>: one value of a secret, encrypted (lib/loop/cipher.h). Written by the
 * API. In its RecordKey, `machine` is the name and `unit` the version (lib/unit/options/secret.h).
 * The value of a version never changes. */
typedef struct SecretRecord {
        const char *key;  /* ID of the key that has encrypted it; never NULL */
        const char *data; /* nonce, ciphertext and tag, in hexadecimal; never NULL */
        const char *by;   /* who set it, or NULL */
        uint64_t at_s;    /* when, in seconds since the epoch; 0 = not known */
} SecretRecord;
DECLARE_RECORD(SecretRecord, secret_record)

/* Is this the version in such a key? */
bool secret_record_version_is_valid(const char *text);

/* current/<name>: the version of a secret that new content pins. Written by the API. */
typedef struct CurrentRecord {
        uint64_t version;
        uint64_t former; /* the one before, to which a failed rollout returns; or 0 */
} CurrentRecord;
DECLARE_RECORD(CurrentRecord, current_record)

/* The secrets of a copy whose content the store lacks, as its state reports them. Zeroed is none. */
typedef struct HeldSecrets {
        StrList pins;  /* the values of its SecretVersion= */
        uint64_t at_s; /* when the copy got that content, in seconds since the epoch */
} HeldSecrets;

/* The content of a record in kept/ that exists while some versions are not current. The leader lists
 * kept/ anyway, so it need not look for unused versions in a cluster that has none. */
#define SECRET_NOTICE_TEXT "Some secrets have former versions.\n"
#define SECRET_NOTICE_HASH "9bc33c94b09533fab2c353faa7643d9bebdc72ba"
