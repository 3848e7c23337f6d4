/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* A unit file as fleet sees it: a list of options, each in a section. Parsing, the canonical form, and
 * the hash that identifies the content in the cluster (section 5 of tests/compatibility.md). */

#include "lib/base/buf.h"
#include "lib/base/diag.h"
#include "lib/base/macro.h"

enum {
        UNIT_HASH_BYTES = 41,              /* a hash as hex text, with its NUL */
        UNIT_HASH_SHORT = 7,               /* characters of the short form that tables show */
        UNIT_FILE_MAX_BYTES = 1024 * 1024, /* a file must fit one store request of 1.5 MiB */
};

/* One option, in file order. The strings are owned by the UnitFile. */
typedef struct UnitOption {
        char *section; /* name of the section, without brackets */
        char *name;    /* trimmed; empty if the line begins with '=' */
        char *value;   /* trimmed; a continued line keeps its backslash and newline; may be empty */
        char *source;  /* only in fleetctl: local path of the file that File= names; or NULL */
        unsigned line; /* its first line in the parsed text; 0 if it was not parsed from text */
} UnitOption;

typedef struct UnitFile UnitFile;

/* The options of a unit file. */
struct UnitFile {
        UnitOption *options;   /* owned array, with room for the next power of two; unit_file_add()
                                appends */
        size_t n_options;      /* 0 for a file without options, which the API refuses */
        unsigned ignored_line; /* the first line that is neither a section nor an option in one,
                                  and has no effect; 0 if there is none */
};

/* Make a file without options. Returns 0 or -ENOMEM. */
[[nodiscard]] int unit_file_new(UnitFile **ret_file);

/* Free the file, which may be NULL. Returns NULL. */
UnitFile *unit_file_free(UnitFile *file);
DEFINE_CLEANUP(UnitFile, unit_file_free)

/* Append an option; the strings are copied. Returns 0 or -ENOMEM. */
[[nodiscard]] int unit_file_add(UnitFile *file, const char *section, const char *name,
                                const char *value);

/* Append a copy of an option, including `source` but not `line`. Returns 0 or -ENOMEM. */
[[nodiscard]] int unit_file_add_option(UnitFile *file, const UnitOption *option);

/* Copy a file, including the line numbers of its options. Returns 0 or -ENOMEM. */
[[nodiscard]] int unit_file_copy(const UnitFile *file, UnitFile **ret_copy);

/* The length of all names and values, for limits. */
size_t unit_file_bytes(const UnitFile *file);

/* Remove all options of this name in this section. A NULL `name` removes the whole section. */
void unit_file_remove(UnitFile *file, const char *section, const char *name);

/* Parse text as systemd does (rule 5.1 of tests/compatibility.md). Returns 0, -ENOMEM, -EFBIG (over
 * UNIT_FILE_MAX_BYTES) or -EBADMSG, for which `diag` (may be NULL) names the line and the fault: "line
 * 3: ...". -EBADMSG is for files that systemd also refuses, and for an [X-Fleet] line without '='. */
[[nodiscard]] int unit_file_parse(const char *text, size_t n_bytes, UnitFile **ret_file,
                                  Diag *diag);

/* Append the canonical form (tests/compatibility.md, 5.4) to `out`. Errors as buf_append(). */
[[nodiscard]] int unit_file_print(const UnitFile *file, Buf *out);

/* The SHA-1 of the canonical form, as 40 lower-case hex digits (rule 5.4 of tests/compatibility.md).
 * Returns 0 or -ENOMEM. */
[[nodiscard]] int unit_file_hash(const UnitFile *file, char ret_hash[UNIT_HASH_BYTES]);

/* The SHA-1 of any bytes, as hex; over a canonical form it is unit_file_hash(). */
void unit_text_hash(const void *bytes, size_t n_bytes, char ret_hash[UNIT_HASH_BYTES]);

/* Is this 40 lower-case hex digits? */
bool unit_hash_is_valid(const char *hash);

/* Does the option have this section and this name? NULL matches any. */
static inline bool unit_option_is(const UnitOption *option, const char *section, const char *name) {
        return (!name || streq(option->name, name)) &&
               (!section || streq(option->section, section));
}

/* The next option with this section and name after `option` (NULL = from the start), or NULL. */
const UnitOption *unit_file_next(const UnitFile *file, const UnitOption *option,
                                 const char *section, const char *name);

/* Like unit_file_next(), but skips assignments that are not in force for systemd (assignment.c): those
 * that are empty, that systemd cannot parse, or that another one resets or overrides. Neither `section`
 * nor `name` may be NULL. */
const UnitOption *unit_file_next_in_force(const UnitFile *file, const UnitOption *previous,
                                          const char *section, const char *name);

/* Would unit_file_next_in_force() return this option of the file? Reads the whole file. */
bool unit_option_is_in_force(const UnitFile *file, const UnitOption *option);

/* Loop over all options with this section and name, or only over those that are in force. */
#define FOREACH_OPTION(option, file, section, name) \
        for (const UnitOption *option = NULL;       \
             (option = unit_file_next(file, option, section, name));)
#define FOREACH_OPTION_IN_FORCE(option, file, section, name) \
        for (const UnitOption *option = NULL;                \
             (option = unit_file_next_in_force(file, option, section, name));)

/* The value of the first option of this name in this section, or NULL. Borrowed. This only shows that
 * the file mentions the option; unit_file_get_last() returns the value that takes effect. */
const char *unit_file_get(const UnitFile *file, const char *section, const char *name);

/* The value of the last assignment that is in force, borrowed. NULL means the option's default. */
const char *unit_file_get_last(const UnitFile *file, const char *section, const char *name);

/* Is an assignment in force for any of the options that follow `section`? NULL ends their names. */
bool unit_file_has_any(const UnitFile *file, const char *section, ...) __attribute__((sentinel));

/* Is the value that unit_file_get_last() returns a true boolean? */
bool unit_file_is_true(const UnitFile *file, const char *section, const char *name);

/* Does the file have an option in this section? systemd enables a unit that has [Install]. */
bool unit_file_has_section(const UnitFile *file, const char *section);

/* Do two files have the same content (equal canonical forms)? If the options come in different
 * orders, both files are sorted first; without memory for that, they count as different. */
bool unit_file_equals(const UnitFile *a, const UnitFile *b);

/* The following tell units that do something once from those that keep running or stay active. */

/* Is it a service with RemainAfterExit=yes? */
bool unit_remains_after_exit(const UnitFile *file);

/* Is it a service with Type=oneshot and without RemainAfterExit=yes? After it has succeeded,
 * nothing of it is left on the machine. */
bool unit_runs_once(const UnitFile *file);

/* Is it a timer with OnCalendar= and Persistent=true, for which systemd catches up on a missed run? */
bool unit_is_persistent_timer(const UnitFile *file);
