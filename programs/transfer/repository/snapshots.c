/* SPDX-License-Identifier: Apache-2.0 */

/* Lists the snapshots of units. Those that were made under a former name count, too. */

#include "lib/base/collections/array.h"
#include "programs/transfer/repository/restic.h"

/* What follows the prefix in one of the snapshot's tags, or NULL. */
static const char *tag_of(const json_t *snapshot, const char *prefix) {
        json_t *tag;
        size_t i;

        json_array_foreach (json_object_get(snapshot, "tags"), i, tag)
                if (json_is_string(tag) && begins_with(json_string_value(tag), prefix))
                        return json_string_value(tag) + strlen(prefix);
        return NULL;
}

static bool is_ours(const json_t *snapshot) {
        return tag_of(snapshot, "fleet") && tag_of(snapshot, "data=");
}

static void add_snapshot(Job *job, const json_t *item, const char *unit) {
        const DataSnapshot snapshot = {
                .id = json_string_value(json_object_get(item, "id")),
                .unit = unit,
                .origin = tag_of(item, "data="),
                .hostname = json_string_value(json_object_get(item, "hostname")),
                .at_s = restic_time_of(item),
                .is_dump = tag_of(item, "dump"),
                .is_incomplete = tag_of(item, "incomplete"),
                .is_restored = tag_of(item, "restored"),
        };

        if (snapshot.id && unit && is_ours(item))
                need(transfer_add_snapshot(&job->news, &snapshot));
}

static void add_snapshots(Job *job, const json_t *all, const char *unit) {
        const DataRecord *data = data_list_find(&job->data, unit);
        const char *former = data && data->from ? data->from : unit;
        _cleanup_(strlist_done) StrList origins = { 0 };
        json_t *item;
        size_t i;

        json_array_foreach (all, i, item)
                if (STREQ_ANY(tag_of(item, "unit="), unit, former) && is_ours(item))
                        need(strlist_add_once(&origins, tag_of(item, "data=")));
        json_array_foreach (all, i, item)
                if (strlist_has(&origins, tag_of(item, "data=") ?: ""))
                        add_snapshot(job, item, unit);
}

static int compare_times(const void *a, const void *b) {
        const DataSnapshot *x = a, *y = b;

        return (x->at_s > y->at_s) - (x->at_s < y->at_s);
}

/* The time until the next snapshot of the same data; UINT64_MAX if there is none. */
static uint64_t gap_after(const TransferRecord *list, size_t i) {
        for (size_t k = i + 1; k < list->n_snapshots; k++)
                if (streq(list->snapshots[k].origin, list->snapshots[i].origin) &&
                    streq(list->snapshots[k].unit, list->snapshots[i].unit))
                        return list->snapshots[k].at_s - list->snapshots[i].at_s;
        return UINT64_MAX;
}

/* Leaves out those that another follows most closely, so that the list reaches as far back as before.
 * The last snapshot of each data stays, so that a restore still sees that there is a choice. */
static void shorten(Job *job) {
        TransferRecord *list = &job->news;

        if (list->n_snapshots > TRANSFER_SNAPSHOTS_MAX)
                job_note(job, "Only %d of %zu snapshots are listed; restic lists all",
                         TRANSFER_SNAPSHOTS_MAX, list->n_snapshots);
        while (list->n_snapshots > TRANSFER_SNAPSHOTS_MAX) {
                uint64_t least_s = UINT64_MAX;
                size_t i = 0;

                for (size_t k = 0; k < list->n_snapshots; k++) {
                        const uint64_t gap_s = gap_after(list, k);

                        if (gap_s < least_s) {
                                least_s = gap_s;
                                i = k;
                        }
                }
                data_snapshot_done(&list->snapshots[i]);
                array_remove(list->snapshots, &list->n_snapshots, i, sizeof(DataSnapshot));
        }
}

/* restic leaves out a snapshot that it cannot read, and exits with 0. `ids` were there before `all`
 * was read; a prune may have removed some since. */
static int check_complete(const Restic *restic, StrList *ids, const json_t *all, Diag *diag) {
        _cleanup_(strlist_done) StrList now = { 0 };
        json_t *item;
        size_t i;
        int r;

        json_array_foreach (all, i, item)
                strlist_remove(ids, json_string_value(json_object_get(item, "id")) ?: "");
        r = ids->n_items > 0 ? restic_list(restic, "snapshots", &now, diag) : 0;
        FOREACH_IN_ARRAY (char *, id, ids->items, ids->n_items)
                if (strlist_has(&now, *id))
                        return diag_set(
                                diag, -EBADMSG,
                                "a snapshot cannot be read, and may be of any unit; if that lasts, repair or delete the file snapshots/%s in the repository",
                                *id);
        return r;
}

int snapshots_run(Job *job, Diag *diag) {
        _cleanup_(restic_close) Restic restic = { 0 };
        _cleanup_(strlist_done) StrList ids = { 0 };
        int r = restic_open(&restic, job, false, diag)
                        ?: restic_list(&restic, "snapshots", &ids, diag);
        _cleanup_(run_done) Run run = restic_command(&restic, "snapshots");
        json_auto_t *all = NULL;

        words_add(&run.words, "--no-lock", "--json", NULL);
        r = r ?: restic_explain(&restic, &run, run_program(&run, diag), diag);
        if (r < 0)
                return r;
        all = json_loads(run.output, JSON_DECODE_ANY, NULL);
        if (!all)
                return diag_set(diag, -EBADMSG, "cannot read restic's list of snapshots");
        FOREACH_IN_ARRAY (const TransferPart, part, job->record.parts, job->record.n_parts)
                add_snapshots(job, all, transfer_part_source(part));
        for (size_t i = 0; job->record.n_parts == 0 && i < json_array_size(all); i++)
                add_snapshot(job, json_array_get(all, i), tag_of(json_array_get(all, i), "unit="));
        array_sort(job->news.snapshots, job->news.n_snapshots, sizeof(DataSnapshot), compare_times);
        shorten(job);
        return check_complete(&restic, &ids, all, diag);
}
