/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* A request to the authority, or its reply: fields "NAME=VALUE", each ended by NUL, and then one more
 * NUL. A name may be repeated; unknown ones are ignored. docs/guides/authority.md lists the fields. */

#include "lib/base/buf.h"
#include "lib/base/collections/strlist.h"

enum { PKI_MESSAGE_MAX_BYTES = 64 * 1024 }; /* limit for a whole message */

/* The limit for a reply that carries a part of a backup. The sender limits its buffer to one byte
 * less. */
enum { PKI_BACKUP_REPLY_MAX_BYTES = 320 * 1024 };

/* A message; zeroed is empty. */
typedef struct PkiMessage {
        Buf bytes;     /* the fields so far */
        bool is_short; /* a field could not be added */
} PkiMessage;

/* Overwrite and free the bytes. */
void pki_message_done(PkiMessage *message);

/* Add a field, unless `value` is NULL. A failure sets `message->is_short`. */
void pki_message_add(PkiMessage *message, const char *name, const char *value);
void pki_message_add_number(PkiMessage *message, const char *name, uint64_t number);

/* Add a field for each value. */
void pki_message_add_all(PkiMessage *message, const char *name, const StrList *values);

/* Add received bytes to the message. Returns 1 once the message is complete, 0 if more must follow,
 * -ENOMEM, or -EMSGSIZE if it exceeds `max_bytes`. */
[[nodiscard]] int pki_message_feed(PkiMessage *message, const void *bytes, size_t n_bytes,
                                   size_t max_bytes);

/* The first value of that name, borrowed; or NULL. */
const char *pki_message_get(const PkiMessage *message, const char *name);

/* Append all values of that name. Returns 0 or -ENOMEM. */
[[nodiscard]] int pki_message_get_all(const PkiMessage *message, const char *name, StrList *values);
