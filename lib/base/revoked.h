/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The words with which a refusal begins if the client's key is revoked. etcd's protocol, the API and
 * older authorities have no error code for that, so clients of all versions match these words. */

#include "lib/base/macro.h"

/* For the key of a machine, and of a person. */
#define REVOKED_MACHINE_WORDS "this machine's key has been revoked: "
#define REVOKED_PERSON_WORDS  "this key has been revoked: "

/* Does this message, as the peer has sent it, say so? */
static inline bool refusal_is_revocation(const char *message) {
        return begins_with(message, REVOKED_MACHINE_WORDS) ||
               begins_with(message, REVOKED_PERSON_WORDS);
}
