/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The text that begins the error message when a client is refused because its key is revoked. etcd's
 * protocol has no code for this case, and the machines of 2.4.0 send and match only this text. */

#include "lib/base/macro.h"

/* The text for a machine's key, and for a person's key. */
#define REVOKED_MACHINE_WORDS "this machine's key has been revoked: "
#define REVOKED_PERSON_WORDS  "this key has been revoked: "

/* Does this error message, exactly as the peer sent it, say that our key is revoked? */
static inline bool refusal_is_revocation(const char *message) {
        return begins_with(message, REVOKED_MACHINE_WORDS) ||
               begins_with(message, REVOKED_PERSON_WORDS);
}
