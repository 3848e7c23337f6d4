/* SPDX-License-Identifier: Apache-2.0 */

#include "agent/boot/copy.h"

#include <inttypes.h>
#include <stdio.h>

#include "lib/base/collections/array.h"
#include "lib/base/number.h"
#include "lib/unit/options/attached.h"
#include "lib/unit/options/secret.h"

static const char first_line[] = "fleet schedule 1\n";

void copy_done(Copy *copy) {
        free(copy->entries);
        *copy = (Copy){ 0 };
}

/* Writing */

int copy_append(Buf *out, const char *word, const char *name, uint64_t number, const char *value,
                size_t n_bytes) {
        const size_t n_before = out->n_bytes;
        int r = buf_printf(out, "%s%s%c%" PRIu64 "%c%zu%c", word, name, '\0', number, '\0', n_bytes,
                           '\0');

        if (r == 0 && n_bytes > 0)
                r = buf_append(out, value, n_bytes);
        if (r == 0)
                r = buf_append(out, "", 1);
        if (r < 0 && out->data)
                out->data[out->n_bytes = n_before] = '\0';
        return r;
}

int copy_begin(Buf *out) {
        return buf_append_string(out, first_line);
}

int copy_end(Buf *out) {
        char hash[UNIT_HASH_BYTES];

        unit_text_hash(out->data, out->n_bytes, hash);
        return buf_printf(out, "%s\n", hash);
}

/* Reading */

/* Returns the text up to the next NUL, and moves past that; NULL if there is none. */
static const char *take_field(const char **text, const char *end) {
        const char *field = *text, *nul = memchr(field, '\0', (size_t)(end - field));

        if (!nul)
                return NULL;
        *text = nul + 1;
        return field;
}

static bool take_number(const char **text, const char *end, uint64_t *ret_number) {
        const char *field = take_field(text, end);

        return field && number_parse_within(field, 0, INT64_MAX, ret_number) == 0;
}

static bool take_entry(const char **text, const char *end, CopyEntry *ret_entry) {
        const char *key = take_field(text, end);
        uint64_t number, n_bytes;

        if (!key || strlen(key) >= COPY_KEY_BYTES || !take_number(text, end, &number) ||
            !take_number(text, end, &n_bytes) || n_bytes >= (uint64_t)(end - *text) ||
            (*text)[n_bytes] != '\0')
                return false;
        *ret_entry = (CopyEntry){ key, number, *text, n_bytes };
        *text += n_bytes + 1;
        return true;
}

static int compare_keys(const void *a, const void *b) {
        return strcmp(((const CopyEntry *)a)->key, ((const CopyEntry *)b)->key);
}

int copy_add_entries(Copy *copy, const char *text, size_t n_bytes) {
        const char *end = n_bytes > 0 ? text + n_bytes : text;

        while (text != end) {
                if (ARRAY_RESERVE(copy->entries, copy->n_entries + 1) < 0)
                        return -ENOMEM;
                if (!take_entry(&text, end, &copy->entries[copy->n_entries]))
                        return -EBADMSG;
                copy->n_entries++;
        }
        ARRAY_SORT(copy->entries, copy->n_entries, compare_keys);
        return 0;
}

int copy_parse(Copy *copy, const char *text, size_t n_bytes) {
        const size_t n_first = strlen(first_line);
        char hash[UNIT_HASH_BYTES];

        if (n_bytes < n_first + sizeof(hash) || memcmp(text, first_line, n_first) != 0)
                return -EBADMSG;
        n_bytes -= sizeof(hash);
        unit_text_hash(text, n_bytes, hash);
        hash[sizeof(hash) - 1] = '\n';
        if (memcmp(text + n_bytes, hash, sizeof(hash)) != 0)
                return -EBADMSG;
        return copy_add_entries(copy, text + n_first, n_bytes - n_first);
}

CopyEntry *copy_find(const Copy *copy, const char *word, const char *name) {
        char key[COPY_KEY_BYTES];

        if (snprintf(key, sizeof(key), "%s%s", word, name) >= COPY_KEY_BYTES)
                return NULL;
        return ARRAY_SEARCH(&(CopyEntry){ .key = key }, copy->entries, copy->n_entries,
                            compare_keys);
}

const char *copy_entry_name(const CopyEntry *entry, const char *word) {
        return begins_with(entry->key, word) ? entry->key + strlen(word) : NULL;
}

/* Malformed options are skipped: they fail the unit's load, with or without a store. */
int copy_list_contents(const UnitFile *file, StrList *ret_keys) {
        int r = 0;

        for (size_t i = 0; r == 0 && i < file->n_options; i++) {
                const UnitOption *option = &file->options[i];
                AttachedFile attached;
                SecretPin pin;

                if (attached_read(option, &attached, NULL) == 0)
                        r = strlist_addf(ret_keys, "kept/%s", attached.hash);
                else if (secret_pin_read(option, &pin))
                        r = strlist_addf(ret_keys, "secret/%s/%" PRIu64, pin.name, pin.version);
        }
        return r;
}

/* Whether it may be used */

static bool has_word(const char *words, const char *word, size_t n_bytes) {
        for (size_t n; *words; words += n + (words[n] == ' ')) {
                n = strcspn(words, " ");
                if (n == n_bytes && memcmp(words, word, n) == 0)
                        return true;
        }
        return false;
}

static bool share_a_word(const char *a, const char *b) {
        for (size_t n; *a; a += n + (a[n] == ' ')) {
                n = strcspn(a, " ");
                if (n > 0 && has_word(b, a, n))
                        return true;
        }
        return false;
}

bool copy_is_of(const Copy *copy, const CopyOwner *owner) {
        const CopyEntry *machine = copy_find(copy, "machine", ""),
                        *prefix = copy_find(copy, "prefix", ""),
                        *cluster = copy_find(copy, "cluster", "");

        return machine && prefix && cluster && streq(machine->value, owner->machine) &&
               streq(prefix->value, owner->prefix) && share_a_word(cluster->value, owner->cluster);
}

uint64_t copy_age_s(const Copy *copy, uint64_t now_s) {
        const CopyEntry *contact = copy_find(copy, "contact", "");
        const uint64_t contact_s = contact ? contact->number : 0;

        return now_s > contact_s ? now_s - contact_s : 0;
}
