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
        const char *key;  /* ID of the encryption key; never NULL */
        const char *data; /* nonce, ciphertext and tag, in hexadecimal; never NULL */
        const char *by;   /* who set it, or NULL */
        uint64_t at_s;    /* when, in seconds since the epoch; 0 = not known */
} SecretRecord;
DECLARE_RECORD(SecretRecord, secret_record)

/* Is `text` a valid version number for the key secret/<name>/<version>? */
bool secret_record_version_is_valid(const char *text);

/* current/<name>: the version of a secret that newly submitted units get. Written by the API. */
typedef struct CurrentRecord {
        uint64_t version;
        uint64_t former; /* the previous version, to which a failed rollout returns; or 0 */
} CurrentRecord;
DECLARE_RECORD(CurrentRecord, current_record)

/* The secret versions used by a unit on one machine whose content is missing from the store. The unit's
 * state record reports them. All zero means none. */
typedef struct HeldSecrets {
        StrList pins;  /* the values of SecretVersion= in that content */
        uint64_t at_s; /* when the machine got that content, in seconds since the epoch */
} HeldSecrets;

/* Text and hash of a record in kept/ that exists while some secret has old versions. The leader lists
 * kept/ anyway, so without this record it can skip the search for unused versions. */
#define SECRET_NOTICE_TEXT "Some secrets have former versions.\n"
#define SECRET_NOTICE_HASH "9bc33c94b09533fab2c353faa7643d9bebdc72ba"
