/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The schedule on disk: its format, and whether it may be used. Pure.
 *
 * The file is a line with the version, entries, and the SHA-1 of all that. An entry is a key, a number,
 * the length of its value and the value, each followed by a NUL:
 *
 *   key                    number                    value
 *   machine, prefix        0                         the machine's ID; the cluster's key prefix
 *   cluster                0                         AgentBootRules.cluster
 *   contact                seconds since the epoch   empty
 *   extra                  0                         AgentOptions.pack_extra
 *   schedule/UNIT          revision plus base        the record
 *   started/UNIT           0                         the hash of content that has passed its WaitFor=
 *   unit/NAME              0                         the hash of a template or Quadlet file; or empty
 *   span/NAME              0                         the record
 *   file/HASH, kept/HASH   0                         the content
 *   secret/NAME/VERSION    0                         the key's ID, NUL, the ciphertext */

#include "agent/agent.h"
#include "lib/base/collections/strlist.h"

/* Limits. */
enum {
        COPY_MAX_BYTES = 64 * 1024 * 1024, /* of the file */
        COPY_KEY_BYTES = 320,              /* a prefix such as "schedule/", and a unit name */
};

/* An entry. It borrows from the text. */
typedef struct CopyEntry {
        const char *key;
        uint64_t number;
        const char *value; /* a NUL follows it */
        size_t n_bytes;
        bool is_used; /* set by copy_merge(): the entry goes into the next file */
} CopyEntry;

/* The parsed entries of a schedule on disk. Zeroed is empty. */
typedef struct Copy {
        CopyEntry *entries; /* owned; sorted by key */
        size_t n_entries;
} Copy;

/* The machine and cluster that a schedule on disk must belong to. */
typedef struct CopyOwner {
        const char *machine;
        const char *prefix;
        const char *cluster;
} CopyOwner;

/* Free and zero. */
void copy_done(Copy *copy);

/* Append an entry whose key is `word` followed by `name`. Returns as buf_append(); `out` is unchanged
 * after an error. */
[[nodiscard]] int copy_append(Buf *out, const char *word, const char *name, uint64_t number,
                              const char *value, size_t n_bytes);

/* Append the file's first line, and its closing checksum. Both return as buf_append(). */
[[nodiscard]] int copy_begin(Buf *out);
[[nodiscard]] int copy_end(Buf *out);

/* Parse entries without a first line or checksum, and add them. Returns 0, -ENOMEM or -EBADMSG. */
[[nodiscard]] int copy_add_entries(Copy *copy, const char *text, size_t n_bytes);

/* Check a whole file's first line and checksum, and add its entries. Returns as above. */
[[nodiscard]] int copy_parse(Copy *copy, const char *text, size_t n_bytes);

/* The entry whose key is `word` followed by `name`, or NULL. */
CopyEntry *copy_find(const Copy *copy, const char *word, const char *name);

/* The rest of the entry's key if that begins with `word`, else NULL. */
const char *copy_entry_name(const CopyEntry *entry, const char *word);

/* Append the keys of the attached files and secrets of a unit file. Returns 0 or -ENOMEM. */
[[nodiscard]] int copy_list_contents(const UnitFile *file, StrList *ret_keys);

/* Is it the schedule of this machine, in this cluster? */
bool copy_is_of(const Copy *copy, const CopyOwner *owner);

/* Seconds since the last contact with the store that the file records. 0 if that time is in the future,
 * as when a machine without a clock battery has just booted. */
uint64_t copy_age_s(const Copy *copy, uint64_t now_s);

/* merge.c: builds the next schedule on disk from the previous file and the new entries. Pure.
 *
 * The daemon keeps nothing of the file in memory. It passes in its assignments; the merge looks up all
 * content that they need, and lists what is missing. The daemon fetches that and tries again. Entries
 * that no assignment needs are dropped. */

enum {
        MERGE_ABSENT = 1,        /* CopyEntry.number of a new entry whose record the store lacks */
        MERGE_MISSING_MAX = 512, /* most missing keys that one merge lists */
};

/* `news` has the entries from `machine` to `started/` in the table above, and the contents fetched so
 * far. An empty assignment or a missing `extra` keeps the entry of `former`, the previous file. Files
 * are reused from `former`; secrets and unit/ may have changed, and are asked for each time.
 *
 * Appends either keys to `ret_missing`, or the file to `out`. With `is_last` nothing is asked for: a
 * unit whose new content is incomplete keeps its previous assignment. Attached files that do not fit
 * into `out` are left out. Returns 0, -ENOMEM or -ENOBUFS. */
[[nodiscard]] int copy_merge(Copy *news, Copy *former, bool is_last, StrList *ret_missing,
                             Buf *out);
