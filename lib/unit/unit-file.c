/* SPDX-License-Identifier: Apache-2.0 */

/* Unit files as lists of options: building, the canonical form, the hash, and look-ups. The parser
 * is in unit-file-parse.c.
 *
 * The options stay in the order of the file, because the API shows them so. The canonical form
 * (rule 5.4 of tests/compatibility.md) groups them by section, in order of first appearance. That
 * order is made by sorting when it is needed, so that a file of 100,000 one-line sections costs n
 * log n and not n squared.
 *
 * Consecutive options of one section share the string with its name, which may be half of the file.
 *
 * Invariant: the array of options has room for the next power of two at or above n_options, so it
 * needs no field for the capacity. Nothing here checks what an option says: a value that contains a
 * newline prints as it is, so code that takes options from a peer must parse the printed form again
 * before relying on them (section 4.6 of tests/compatibility.md).
 */

#include "lib/unit/unit-file.h"

#include <assert.h>
#include <stdint.h>

#include "lib/base/collections/array.h"
#include "lib/base/text.h"
#include "lib/unit/hash/sha1.h"

/* One option's place in the canonical form. */
typedef struct CanonicalEntry {
        uint32_t option; /* index in the file */
        uint32_t first;  /* index of the first option of the same section, once it is known */
} CanonicalEntry;

int unit_file_new(UnitFile **ret_file) {
        *ret_file = calloc(1, sizeof(**ret_file));
        return *ret_file ? 0 : -ENOMEM;
}

static void unit_option_done(UnitOption *option, bool is_section_shared) {
        if (!is_section_shared)
                free(option->section);
        free(option->name);
        free(option->value);
        free(option->source);
}

UnitFile *unit_file_free(UnitFile *file) {
        if (!file)
                return NULL;

        unit_file_remove(file, NULL, NULL);
        free(file->options);
        free(file);
        return NULL;
}

int unit_file_add(UnitFile *file, const char *section, const char *name, const char *value) {
        UnitOption option;
        bool is_shared;
        char *last;
        int r;

        assert(file);

        r = ARRAY_RESERVE(file->options, file->n_options + 1);
        if (r < 0)
                return r;

        last = file->n_options > 0 ? file->options[file->n_options - 1].section : NULL;
        is_shared = last && (last == section || streq(last, section));
        option = (UnitOption){
                .section = is_shared ? last : strdup(section),
                .name = strdup(name),
                .value = strdup(value),
        };
        if (!option.section || !option.name || !option.value) {
                unit_option_done(&option, is_shared);
                return -ENOMEM;
        }

        file->options[file->n_options++] = option;
        return 0;
}

int unit_file_add_option(UnitFile *file, const UnitOption *option) {
        _cleanup_(freep) char *source = option->source ? strdup(option->source) : NULL;
        int r;

        if (option->source && !source)
                return -ENOMEM;
        r = unit_file_add(file, option->section, option->name, option->value);
        if (r == 0)
                file->options[file->n_options - 1].source = TAKE(source);
        return r;
}

int unit_file_copy(const UnitFile *file, UnitFile **ret_copy) {
        _cleanup_(unit_file_freep) UnitFile *copy = NULL;
        int r;

        r = unit_file_new(&copy);
        for (size_t i = 0; r == 0 && i < file->n_options; i++) {
                const UnitOption *option = &file->options[i];

                r = unit_file_add_option(copy, option);
                if (r == 0)
                        copy->options[i].line = option->line;
        }
        if (r < 0)
                return r;

        copy->ignored_line = file->ignored_line;
        *ret_copy = TAKE(copy);
        return 0;
}

size_t unit_file_bytes(const UnitFile *file) {
        size_t n_bytes = 0;

        for (size_t i = 0; i < file->n_options; i++)
                n_bytes += strlen(file->options[i].name) + strlen(file->options[i].value);
        return n_bytes;
}

void unit_file_remove(UnitFile *file, const char *section, const char *name) {
        const char *kept_section = NULL;
        size_t n_kept = 0;

        for (size_t i = 0; i < file->n_options; i++) {
                UnitOption *option = &file->options[i];
                const char *next_section = i + 1 < file->n_options ? option[1].section : NULL;

                if (unit_option_is(option, section, name)) {
                        unit_option_done(option, option->section == kept_section ||
                                                         option->section == next_section);
                        continue;
                }
                kept_section = option->section;
                file->options[n_kept++] = *option;
        }
        file->n_options = n_kept;
}

static int compare_indexes(uint32_t a, uint32_t b) {
        return (a > b) - (a < b);
}

static int compare_by_section(const void *a, const void *b, void *userdata) {
        const CanonicalEntry *x = a, *y = b;
        const UnitOption *options = userdata;
        int c = strcmp(options[x->option].section, options[y->option].section);

        return c != 0 ? c : compare_indexes(x->option, y->option);
}

static int compare_by_appearance(const void *a, const void *b) {
        const CanonicalEntry *x = a, *y = b;
        int c = compare_indexes(x->first, y->first);

        return c != 0 ? c : compare_indexes(x->option, y->option);
}

/* Puts the options in canonical order; the caller frees the array of n_options. */
static int unit_file_order(const UnitFile *file, CanonicalEntry **ret_entries) {
        CanonicalEntry *entries = calloc(file->n_options + 1, sizeof(*entries));

        if (!entries)
                return -ENOMEM;

        for (size_t i = 0; i < file->n_options; i++)
                entries[i].option = (uint32_t)i;
        qsort_r(entries, file->n_options, sizeof(*entries), compare_by_section, file->options);

        for (size_t i = 0; i < file->n_options; i++) {
                bool is_first = i == 0 || !streq(file->options[entries[i].option].section,
                                                 file->options[entries[i - 1].option].section);

                entries[i].first = is_first ? entries[i].option : entries[i - 1].first;
        }
        ARRAY_SORT(entries, file->n_options, compare_by_appearance);

        *ret_entries = entries;
        return 0;
}

static int print_entry(const UnitFile *file, const CanonicalEntry *entry, Buf *out) {
        const UnitOption *option = &file->options[entry->option];
        const char *const parts[] = { option->name, "=", option->value, "\n" };
        int r = 0;

        if (entry->option == entry->first)
                r = buf_printf(out, "%s[%s]\n", entry->option == 0 ? "" : "\n", option->section);

        for (size_t i = 0; r == 0 && i < ELEMENTSOF(parts); i++)
                r = buf_append_string(out, parts[i]);
        return r;
}

int unit_file_print(const UnitFile *file, Buf *out) {
        _cleanup_(freep) CanonicalEntry *entries = NULL;
        size_t n_before = out->n_bytes;
        int r;

        assert(file);

        r = unit_file_order(file, &entries);
        for (size_t i = 0; r == 0 && i < file->n_options; i++)
                r = print_entry(file, &entries[i], out);

        if (r < 0 && out->data) {
                out->n_bytes = n_before;
                out->data[n_before] = '\0';
        }
        return r;
}

void unit_text_hash(const void *bytes, size_t n_bytes, char ret_hash[UNIT_HASH_BYTES]) {
        static const char digits[] = "0123456789abcdef";
        uint8_t digest[SHA1_DIGEST_BYTES];

        sha1_digest(bytes, n_bytes, digest);
        for (size_t i = 0; i < SHA1_DIGEST_BYTES; i++) {
                ret_hash[2 * i] = digits[digest[i] >> 4];
                ret_hash[2 * i + 1] = digits[digest[i] & 15];
        }
        ret_hash[UNIT_HASH_BYTES - 1] = '\0';
}

int unit_file_hash(const UnitFile *file, char ret_hash[UNIT_HASH_BYTES]) {
        _cleanup_(buf_done) Buf text = buf_make(SIZE_MAX / 4);
        int r;

        r = unit_file_print(file, &text);
        if (r < 0)
                return r;

        unit_text_hash(text.data, text.n_bytes, ret_hash);
        return 0;
}

bool unit_hash_is_valid(const char *hash) {
        return strlen(hash) == UNIT_HASH_BYTES - 1 &&
               strspn(hash, "0123456789abcdef") == UNIT_HASH_BYTES - 1;
}

const UnitOption *unit_file_next(const UnitFile *file, const UnitOption *option,
                                 const char *section, const char *name) {
        for (size_t i = option ? (size_t)(option - file->options) + 1 : 0; i < file->n_options; i++)
                if (unit_option_is(&file->options[i], section, name))
                        return &file->options[i];
        return NULL;
}

const char *unit_file_get(const UnitFile *file, const char *section, const char *name) {
        const UnitOption *option = unit_file_next(file, NULL, section, name);

        return option ? option->value : NULL;
}

bool unit_file_is_true(const UnitFile *file, const char *section, const char *name) {
        return boolean_parse(unit_file_get_last(file, section, name) ?: "") > 0;
}

bool unit_file_has_section(const UnitFile *file, const char *section) {
        return unit_file_next(file, NULL, section, NULL);
}

static bool options_equal(const UnitOption *a, const UnitOption *b) {
        return unit_option_is(a, b->section, b->name) && streq(a->value, b->value);
}

bool unit_file_equals(const UnitFile *a, const UnitFile *b) {
        _cleanup_(freep) CanonicalEntry *ordered_a = NULL, *ordered_b = NULL;
        size_t i = 0;

        if (a->n_options != b->n_options)
                return false;

        /* Usually the options are in the same order, too, and nothing needs sorting. */
        while (i < a->n_options && options_equal(&a->options[i], &b->options[i]))
                i++;
        if (i == a->n_options)
                return true;

        if (unit_file_order(a, &ordered_a) < 0 || unit_file_order(b, &ordered_b) < 0)
                return false;

        for (i = 0; i < a->n_options; i++)
                if (!options_equal(&a->options[ordered_a[i].option],
                                   &b->options[ordered_b[i].option]))
                        return false;
        return true;
}

bool unit_remains_after_exit(const UnitFile *file) {
        return unit_file_is_true(file, "Service", "RemainAfterExit");
}

bool unit_runs_once(const UnitFile *file) {
        return streq_optional(unit_file_get_last(file, "Service", "Type"), "oneshot") &&
               !unit_remains_after_exit(file);
}

bool unit_is_persistent_timer(const UnitFile *file) {
        return unit_file_get_last(file, "Timer", "OnCalendar") &&
               unit_file_is_true(file, "Timer", "Persistent");
}
