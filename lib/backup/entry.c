/* SPDX-License-Identifier: Apache-2.0 */

#include "lib/backup/entry.h"

static const char types[_BACKUP_TYPE_MAX][12] = {
        [BACKUP_HEAD] = "head ",           [BACKUP_RECORD] = "record ", [BACKUP_MEMBER] = "member ",
        [BACKUP_ENCRYPTED] = "encrypted ", [BACKUP_END] = "end ",
};

bool backup_entry_is(const BackupEntry *entry, BackupType type, const char *name) {
        return entry->type == type && entry->n_name_bytes == strlen(name) &&
               memcmp(entry->name, name, entry->n_name_bytes) == 0;
}

int backup_entry_encode(const BackupEntry *entry, Buf *out) {
        int r;

        if (entry->n_name_bytes > BACKUP_NAME_MAX_BYTES ||
            entry->n_value_bytes > BACKUP_VALUE_MAX_BYTES)
                return -EFBIG;
        r = buf_printf(out, "%s%zu %zu\n", types[entry->type], entry->n_name_bytes,
                       entry->n_value_bytes);
        r = r ?: buf_append(out, entry->name ?: "", entry->n_name_bytes);
        r = r ?: buf_append(out, "\n", 1);
        r = r ?: buf_append(out, entry->value ?: "", entry->n_value_bytes);
        return r ?: buf_append(out, "\n", 1);
}

/* Parses a number up to `max`, without leading zeros and followed by `after`, and skips both. */
static bool take_size(const char **text, char after, size_t max, size_t *ret_size) {
        size_t n_digits = strspn(*text, "0123456789");

        if (n_digits == 0 || n_digits > 9 || (**text == '0' && n_digits > 1) ||
            (*text)[n_digits] != after)
                return false;
        *ret_size = strtoul(*text, NULL, 10);
        *text += n_digits + 1;
        return *ret_size <= max;
}

int backup_entry_decode(const char *bytes, size_t n_bytes, BackupEntry *ret_entry,
                        size_t *ret_n_bytes) {
        const size_t n_seen = n_bytes < BACKUP_LINE_MAX_BYTES ? n_bytes : BACKUP_LINE_MAX_BYTES;
        const char *end = n_seen > 0 ? memchr(bytes, '\n', n_seen) : NULL, *rest;
        char line[BACKUP_LINE_MAX_BYTES + 1] = "";
        BackupEntry entry = { 0 };
        size_t n_line_bytes;

        *ret_n_bytes = n_bytes + 1;
        if (!end)
                return n_seen < BACKUP_LINE_MAX_BYTES ? -EAGAIN : -EBADMSG;
        n_line_bytes = (size_t)(end - bytes) + 1;
        memcpy(line, bytes, n_line_bytes);

        while (entry.type < _BACKUP_TYPE_MAX && !begins_with(line, types[entry.type]))
                entry.type++;
        if (entry.type == _BACKUP_TYPE_MAX)
                return -EBADMSG;
        rest = line + strlen(types[entry.type]);
        if (!take_size(&rest, ' ', BACKUP_NAME_MAX_BYTES, &entry.n_name_bytes) ||
            !take_size(&rest, '\n', BACKUP_VALUE_MAX_BYTES, &entry.n_value_bytes))
                return -EBADMSG;

        *ret_n_bytes = n_line_bytes + entry.n_name_bytes + entry.n_value_bytes + 2;
        if (n_bytes < *ret_n_bytes)
                return -EAGAIN;
        entry.name = end + 1;
        entry.value = entry.name + entry.n_name_bytes + 1;
        if (entry.name[entry.n_name_bytes] != '\n' || entry.value[entry.n_value_bytes] != '\n')
                return -EBADMSG;
        *ret_entry = entry;
        return 0;
}
