/* SPDX-License-Identifier: Apache-2.0 */

#include "lib/pki/message.h"

#include <stdio.h>

void pki_message_done(PkiMessage *message) {
        if (message->bytes.data)
                explicit_bzero(message->bytes.data, message->bytes.n_bytes);
        buf_done(&message->bytes);
        message->is_short = false;
}

void pki_message_add(PkiMessage *message, const char *name, const char *value) {
        if (message->bytes.max_bytes != PKI_BACKUP_REPLY_MAX_BYTES - 1)
                message->bytes.max_bytes = PKI_MESSAGE_MAX_BYTES - 1;
        if (value && (buf_printf(&message->bytes, "%s=%s", name, value) < 0 ||
                      buf_append(&message->bytes, "", 1) < 0))
                message->is_short = true;
}

void pki_message_add_number(PkiMessage *message, const char *name, uint64_t number) {
        char text[24];

        (void)snprintf(text, sizeof(text), "%llu", (unsigned long long)number);
        pki_message_add(message, name, text);
}

void pki_message_add_all(PkiMessage *message, const char *name, const StrList *values) {
        for (size_t i = 0; values && i < values->n_items; i++)
                pki_message_add(message, name, values->items[i]);
}

int pki_message_feed(PkiMessage *message, const void *bytes, size_t n_bytes, size_t max_bytes) {
        size_t from = message->bytes.n_bytes > 0 ? message->bytes.n_bytes - 1 : 0;
        int r;

        if (n_bytes == 0)
                return 0;
        message->bytes.max_bytes = max_bytes;
        r = buf_append(&message->bytes, bytes, n_bytes);
        if (r < 0)
                return r == -ENOBUFS ? -EMSGSIZE : r;
        return !message->bytes.data[0] ||
               memmem(message->bytes.data + from, message->bytes.n_bytes - from, "\0", 2);
}

/* Returns the next value of the field `name` from offset `*at` on, or NULL. A Buf ends in a NUL. */
static const char *next(const PkiMessage *message, const char *name, size_t *at) {
        while (*at < message->bytes.n_bytes && message->bytes.data[*at]) {
                const char *field = message->bytes.data + *at;

                *at += strlen(field) + 1;
                if (begins_with(field, name) && field[strlen(name)] == '=')
                        return field + strlen(name) + 1;
        }
        return NULL;
}

const char *pki_message_get(const PkiMessage *message, const char *name) {
        size_t at = 0;

        return next(message, name, &at);
}

int pki_message_get_all(const PkiMessage *message, const char *name, StrList *values) {
        const char *value;
        size_t at = 0;
        int r = 0;

        while (r == 0 && (value = next(message, name, &at)))
                r = strlist_add(values, value);
        return r;
}
