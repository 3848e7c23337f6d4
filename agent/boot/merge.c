/* SPDX-License-Identifier: Apache-2.0 */

#include <stdio.h>

#include "agent/boot/copy.h"
#include "lib/base/collections/foreach.h"
#include "lib/unit/needs.h"
#include "lib/unit/quadlet.h"
#include "lib/unit/span.h"
#include "lib/unit/unit-name.h"

enum { NAMED_MAX = 4096 /* templates and Quadlet files of one machine */ };

typedef struct Merge {
        Copy *news, *former;
        bool is_last;
        StrList *missing;
        StrList named; /* templates and Quadlet files to visit; grows during the visit */
        int error;
} Merge;

static void note(Merge *merge, int r) {
        if (r == -ENOMEM)
                merge->error = r;
}

/* The new entry, else the one of the former file, or NULL. */
static CopyEntry *find(const Merge *merge, const char *word, const char *name) {
        CopyEntry *entry = copy_find(merge->news, word, name);

        return entry && entry->number != MERGE_ABSENT ? entry
                                                      : copy_find(merge->former, word, name);
}

/* Marks the entry for the next file, or lists it as missing. */
static const CopyEntry *need(Merge *merge, const char *word, const char *name) {
        CopyEntry *entry = find(merge, word, name);
        char key[COPY_KEY_BYTES];

        (void)snprintf(key, sizeof(key), "%s%s", word, name);
        if (!merge->is_last && !copy_find(merge->news, key, "") &&
            (!entry || (!begins_with(key, "file/") && !begins_with(key, "kept/"))) &&
            merge->missing->n_items < MERGE_MISSING_MAX)
                note(merge, strlist_add_once(merge->missing, key));
        if (entry)
                entry->is_used = true;
        return entry;
}

static UnitFile *parse(Merge *merge, const CopyEntry *entry) {
        UnitFile *file = NULL;

        if (entry)
                note(merge, unit_file_parse(entry->value, entry->n_bytes, &file, NULL));
        return file;
}

static void visit_file(Merge *merge, const char *name, const char *hash) {
        _cleanup_(unit_file_freep) UnitFile *file = parse(merge, need(merge, "file/", hash));
        _cleanup_(strlist_done) StrList keys = { 0 }, named = { 0 };

        if (!file)
                return;
        note(merge, copy_list_contents(file, &keys));
        for (size_t i = 0; i < keys.n_items; i++)
                (void)need(merge, keys.items[i], "");

        if (span_is_set(file))
                (void)need(merge, "span/", name);
        note(merge, quadlet_named(file, name, &named));
        note(merge, unit_needs_templates(file, name, &named));
        for (size_t i = 0; i < named.n_items && merge->named.n_items < NAMED_MAX; i++)
                if (unit_name_check(named.items[i], NULL) == 0)
                        note(merge, strlist_add_once(&merge->named, named.items[i]));
}

/* Adds a file that a unit names. If the cluster lacks it, uses its template (as core/content.c). */
static void visit_named(Merge *merge, const char *name) {
        const CopyEntry *entry = need(merge, "unit/", name);
        _cleanup_(freep) char *template = NULL;

        if (entry && entry->n_bytes == 0) {
                note(merge, unit_name_template(name, &template));
                entry = template ? need(merge, "unit/", template) : NULL;
        }
        if (entry && entry->n_bytes == UNIT_HASH_BYTES - 1)
                visit_file(merge, name, entry->value);
}

static bool is_complete(Merge *merge, const char *hash) {
        _cleanup_(unit_file_freep) UnitFile *file = parse(merge, find(merge, "file/", hash));
        _cleanup_(strlist_done) StrList keys = { 0 };

        if (file)
                note(merge, copy_list_contents(file, &keys));
        for (size_t i = 0; i < keys.n_items; i++)
                if (!find(merge, keys.items[i], ""))
                        return false;
        return file;
}

static bool decode(Merge *merge, const CopyEntry *entry, ScheduleRecord *ret_assignment) {
        int r = entry ? schedule_record_decode(entry->value, entry->n_bytes, ret_assignment, NULL)
                      : -ENOENT;

        note(merge, r);
        return r == 0;
}

/* Should the previous assignment be kept, because the content of the new one is incomplete? Never if
 * the new one stops the unit or is Exclusive. */
static bool falls_back(Merge *merge, const ScheduleRecord *assignment) {
        return merge->is_last && assignment->desired == JOB_STATE_LAUNCHED &&
               assignment->exclusive_s == 0 && !is_complete(merge, assignment->file);
}

static void visit_assignment(Merge *merge, CopyEntry *entry, const char *name) {
        _cleanup_(schedule_record_done) ScheduleRecord assignment = { 0 };
        CopyEntry *former = copy_find(merge->former, "schedule/", name);
        CopyEntry *started = find(merge, "started/", name);

        if (!decode(merge, entry, &assignment) || (former && falls_back(merge, &assignment))) {
                schedule_record_done(&assignment);
                entry = former;
                if (!decode(merge, entry, &assignment))
                        return;
        }
        entry->is_used = true;
        if (started && streq(started->value, assignment.file))
                started->is_used = true;
        visit_file(merge, name, assignment.file);
}

/* Appends the used entries: either the attached files, as far as they fit, or all the others. */
static int append_used(const Copy *copy, bool is_attached, Buf *out) {
        FOREACH_IN_ARRAY (const CopyEntry, entry, copy->entries, copy->n_entries) {
                int r;

                if (!entry->is_used || begins_with(entry->key, "kept/") != is_attached)
                        continue;
                if (is_attached &&
                    out->n_bytes + entry->n_bytes + 2 * COPY_KEY_BYTES > out->max_bytes)
                        continue;
                r = copy_append(out, entry->key, "", entry->number, entry->value, entry->n_bytes);
                if (r < 0)
                        return r;
        }
        return 0;
}

int copy_merge(Copy *news, Copy *former, bool is_last, StrList *ret_missing, Buf *out) {
        Merge merge = { news, former, is_last, ret_missing };
        CopyEntry *extra = find(&merge, "extra", "");
        int r;

        if (extra)
                extra->is_used = true;
        FOREACH_IN_ARRAY (CopyEntry, entry, news->entries, news->n_entries) {
                const char *name = copy_entry_name(entry, "schedule/");

                if (name)
                        visit_assignment(&merge, entry, name);
                else if (!strchr(entry->key, '/'))
                        entry->is_used = true;
        }
        for (size_t i = 0; i < merge.named.n_items; i++)
                visit_named(&merge, merge.named.items[i]);
        strlist_done(&merge.named);
        if (merge.error < 0 || ret_missing->n_items > 0)
                return merge.error;

        r = copy_begin(out);
        r = r ?: append_used(news, false, out);
        r = r ?: append_used(former, false, out);
        r = r ?: append_used(former, true, out);
        r = r ?: append_used(news, true, out);
        return r ?: copy_end(out);
}
