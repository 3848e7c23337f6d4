/* SPDX-License-Identifier: Apache-2.0 */

/* An agent keeps a unit's newer content if the restored assignment has a lower revision than the one
 * that it has carried out (agent/units/differing.c). A copy with an earlier origin has the revisions
 * of another store, which may be higher. So its records are written to a new file, the assignments
 * first. Keys on a lease are left out: no machine holds a lease of that store any more. */

#include "programs/store/prepare.h"

#include <limits.h>
#include <stdio.h>
#include <sys/param.h>
#include <unistd.h>

#include "lib/base/collections/foreach.h"
#include "lib/base/env.h"
#include "lib/base/text.h"
#include "lib/builtin-store/maintenance.h"
#include "lib/unit/data/data.h"
#include "programs/store/place.h"

typedef struct Rewrite {
        BlockingStore *to;
        const char *schedule; /* what the keys of assignments begin with */
        bool takes_schedule;  /* this pass takes the assignments; otherwise all other keys */
} Rewrite;

static int take_key(const StoreKv *kv, void *userdata) {
        const Rewrite *rewrite = userdata;
        const size_t n_bytes = strlen(rewrite->schedule);
        const bool is_schedule = kv->key.n_bytes >= n_bytes &&
                                 memcmp(kv->key.data, rewrite->schedule, n_bytes) == 0;

        if (kv->lease != 0 || is_schedule != rewrite->takes_schedule)
                return 0;
        return blocking_queue(rewrite->to, kv->key, kv->value, 0);
}

static int flush_page(void *userdata, Diag *diag) {
        return blocking_flush(((Rewrite *)userdata)->to, diag);
}

static int rewrite_records(BlockingStore *from, BlockingStore *to, Diag *diag) {
        _cleanup_(freep) char *schedule = text_format("%s%s", from->first.data,
                                                      record_format(RECORD_SCHEDULE)->word);
        Rewrite assignments = { to, schedule, true }, others = { to, schedule, false };
        int r = schedule ? 0 : -ENOMEM;

        r = r ?: blocking_list(from, 0, false, take_key, NULL, &assignments, diag);
        r = r ?: blocking_flush(to, diag);
        return r ?: blocking_list(from, 0, false, take_key, flush_page, &others, diag);
}

static int note_origin(const Record *record, void *userdata) {
        *(uint64_t *)userdata = record->is_bad ? 0 : record->origin.revision;
        return 0;
}

/* Replaces the file at `options->where` by one with new revisions, if its origin is below `base`. A
 * closed store stays as it is, since nothing can be written after its record `closed`. */
static int renumber(const StorePlaceOptions *options, int64_t base, Diag *diag) {
        _cleanup_(freep) char *path = text_format("%s.renumbered", options->where);
        _cleanup_(store_place_close) StorePlace from = { 0 };
        _cleanup_(store_place_close) StorePlace to = { 0 };
        StorePlaceOptions to_options = *options;
        uint64_t origin = 0;
        int r = path ? store_place_open(&from, options, diag) : -ENOMEM;

        r = r ?: blocking_read_closed(&from.blocking, diag);
        r = r ?: blocking_read(&from.blocking, RECORD_ORIGIN, note_origin, &origin, diag);
        if (r < 0 || origin >= (uint64_t)base || from.blocking.closed_at > 0)
                return r;

        (void)unlink(path);
        to_options.where = path;
        to_options.loop = from.blocking.loop;
        r = store_place_open(&to, &to_options, diag);
        r = r ?: rewrite_records(&from.blocking, &to.blocking, diag);
        store_place_close(&to);
        store_place_close(&from);
        r = r
                    ?: builtin_file_backup(NULL, path, NULL, options->where, true,
                                           &(SqliteSummary){ 0 }, diag);
        (void)unlink(path);
        return r;
}

/* The first two lists have "MACHINE/UNIT" of units with local data. */
typedef struct Homes {
        BlockingStore *store;
        StrList in_backup;
        StrList confirmed; /* by the file that is replaced */
        DataList later;    /* that file's records; `has_unit` if the backup has one, too */
        StrList restored;  /* the units that have records of data in the backup */
        uint64_t revision; /* of the backup, plus its origin */
} Homes;

static void homes_done(Homes *homes) {
        strlist_done(&homes->in_backup);
        strlist_done(&homes->confirmed);
        strlist_done(&homes->restored);
        data_list_done(&homes->later);
}

static int note_home(const Record *record, void *userdata) {
        if (record->is_bad || !record->placement.home)
                return 0;
        return strlist_addf(userdata, "%s/%s", record->placement.home, record->key.unit);
}

static int note_doubt(const Record *record, void *userdata) {
        if (!record->is_bad && !record->schedule.is_unconfirmed)
                return 0;
        return strlist_addf(userdata, "%s/%s", record->key.machine, record->key.unit);
}

static int note_later_data(const Record *record, void *userdata) {
        DataRecord data = record->data;

        data.unit = record->key.unit;
        return record->is_bad ? 0 : data_list_add(userdata, &data);
}

/* Reads the homes from a copy of the replaced file, which fleetd may still have open. A file that is
 * unreadable, or has a revision below `revision`, confirms none. */
static void read_confirmed(StorePlaceOptions options, const char *replaced, int64_t revision,
                           Homes *known) {
        _cleanup_(freep) char *path = text_format("%s.replaced", options.where);
        _cleanup_(strlist_done) StrList homes = { 0 }, doubts = { 0 };
        SqliteSummary summary = { 0 };
        StorePlace place = { 0 };
        Diag diag = { 0 };
        int r;

        if (!path || builtin_file_backup(NULL, replaced, NULL, path, true, &summary, &diag) < 0)
                return;
        options.where = path;
        r = summary.revision < revision ? -ESTALE : store_place_open(&place, &options, &diag);
        r = r ?: blocking_read(&place.blocking, RECORD_PLACEMENT, note_home, &homes, &diag);
        r = r ?: blocking_read(&place.blocking, RECORD_SCHEDULE, note_doubt, &doubts, &diag);
        r = r ?: blocking_read(&place.blocking, RECORD_DATA, note_later_data, &known->later, &diag);
        for (size_t i = 0; r == 0 && i < homes.n_items; i++)
                if (!strlist_has(&doubts, homes.items[i]))
                        r = strlist_add(&known->confirmed, homes.items[i]);
        store_place_close(&place);
        (void)unlink(path);
}

static int mark_assignment(const Record *record, void *userdata) {
        _cleanup_(freep) char *key = text_format("%s/%s", record->key.machine, record->key.unit);
        const Homes *homes = userdata;
        ScheduleRecord assignment;

        if (!key)
                return -ENOMEM;
        if (record->is_bad || !strlist_has(&homes->in_backup, key) ||
            strlist_has(&homes->confirmed, key))
                return 0;
        assignment = record->schedule;
        assignment.is_unconfirmed = true;
        return blocking_queue_record(homes->store, RECORD_SCHEDULE, key, &assignment);
}

/* A unit that has been given other folders since the backup is not confirmed. */
static int note_restored_data(const Record *record, void *userdata) {
        Homes *homes = userdata;
        DataRecord *later = (DataRecord *)data_list_find(&homes->later, record->key.unit);
        char home[PATH_MAX];

        if (strlist_add(&homes->restored, record->key.unit) < 0)
                return -ENOMEM;
        if (!later)
                return 0;
        later->has_unit = true;
        (void)snprintf(home, sizeof(home), "%s/%s", later->machine, later->unit);
        if (!record->is_bad && streq(later->machine, record->data.machine) &&
            unit_data_differs(&later->names, &record->data.names))
                strlist_remove(&homes->confirmed, home);
        return 0;
}

/* Tells a machine that comes later whether the backup knew of its copy (agent/restore/copy-age.h). */
static int mark_data(const Record *record, void *userdata) {
        const Homes *homes = userdata;
        DataRecord data = record->data;

        if (record->is_bad || data.claimed > 0)
                return 0;
        data.claimed = homes->revision;
        return blocking_queue_record(homes->store, RECORD_DATA, record->key.unit, &data);
}

/* Data that the backup does not know stays on its disk. Without its record, a unit that is applied
 * again would begin empty anywhere. A renamed unit finds its data by the backup's record of its former
 * name. */
static int keep_later_data(const Homes *homes) {
        int r = 0;

        for (size_t i = 0; r == 0 && i < homes->later.n_items; i++) {
                DataRecord data = homes->later.items[i];
                const char *unit = TAKE(data.unit);

                data.is_switched = data_record_is_certain(&data);
                if (!data.has_unit && !(data.from && strlist_has(&homes->restored, data.from)))
                        r = blocking_queue_record(homes->store, RECORD_DATA, unit, &data);
        }
        return r;
}

/* Only its machine tells the restored store of such a move (agent/restore/record-data.c), and that may
 * be away. With --wait, the user can still cancel the restore. */
static void warn_of_moves(const Homes *homes) {
        FOREACH_IN_ARRAY (char *const, former, homes->in_backup.items, homes->in_backup.n_items) {
                const char *unit = strchr(*former, '/') + 1;

                FOREACH_IN_ARRAY (const DataRecord, data, homes->later.items,
                                  homes->later.n_items) {
                        char home[PATH_MAX];

                        if (!streq(data->unit, unit) &&
                            (data->has_unit || !streq_optional(data->from, unit)))
                                continue;
                        (void)snprintf(home, sizeof(home), "%s/%s", data->machine, data->unit);
                        if (strncmp(home, *former, (size_t)(unit - *former)) != 0 &&
                            strlist_has(&homes->confirmed, home))
                                (void)fprintf(
                                        stderr,
                                        "warning: %s has moved since the backup. If it does not stay on the machine with its newest data, give it MachineID=%s\n",
                                        unit, data->machine);
                }
        }
}

/* Unless the replaced file shows that a unit's data has not moved since the backup, only its machine
 * knows (agent/restore/local-data.c). This must be the first change of the copy, so that the
 * assignments stay older than later ones. */
static int mark_local_data(const StorePlaceOptions *options, const StoreReplaced *replaced,
                           int64_t revision, Diag *diag) {
        _cleanup_(store_place_close) StorePlace place = { 0 };
        _cleanup_(homes_done) Homes homes = { &place.blocking };
        int r;

        read_confirmed(*options, replaced->path, MAX(replaced->seen, revision), &homes);
        r = store_place_open(&place, options, diag) ?: blocking_read_closed(homes.store, diag);
        if (r < 0 || homes.store->closed_at > 0)
                return r;
        r = blocking_read(homes.store, RECORD_ORIGIN, note_origin, &homes.revision, diag);
        homes.revision += (uint64_t)revision;
        r = r ?: blocking_read(homes.store, RECORD_PLACEMENT, note_home, &homes.in_backup, diag);
        r = r ?: blocking_read(homes.store, RECORD_DATA, note_restored_data, &homes, diag);
        r = r ?: blocking_read(homes.store, RECORD_SCHEDULE, mark_assignment, &homes, diag);
        r = r ?: blocking_read(homes.store, RECORD_DATA, mark_data, &homes, diag);
        r = r ?: keep_later_data(&homes);
        warn_of_moves(&homes);
        return r ?: blocking_flush(homes.store, diag);
}

static int note_cluster(const Record *record, void *userdata) {
        return record->is_bad ? 0 : cluster_record_copy(&record->cluster, userdata);
}

/* This machine's copy of the record has the epoch, which the backup may lack. */
static int queue_cluster(BlockingStore *store, const ClusterRecord *own, bool is_restored,
                         Diag *diag) {
        _cleanup_(cluster_record_done) ClusterRecord stored = { 0 };
        ClusterRecord cluster;
        const int r = blocking_read(store, RECORD_CLUSTER, note_cluster, &stored, diag);

        if (r < 0 || (own->epoch == 0 && !is_restored))
                return r;
        cluster = own->epoch > 0 ? *own : stored;
        if (is_restored)
                cluster.restored_s = env_system_wall_s();
        return blocking_queue_record(store, RECORD_CLUSTER, "", &cluster);
}

int store_prepare(const char *path, const char *from, const StoreReplaced *replaced,
                  SqliteSummary *ret_summary, Diag *diag) {
        const ClusterRecord *cluster = replaced->cluster;
        int64_t base = replaced->base;
        _cleanup_(store_place_close) StorePlace place = { 0 };
        _cleanup_(config_done) Config config = { 0 };
        int r = config_load(&config, NULL, environ, NULL, diag);
        const StorePlaceOptions options = { path, config.etcd_key_prefix, &config,
                                            .creates = true };

        /* The witness, from which the caller has `base`, is missing for a moment after each restore. */
        base = MAX(base, (int64_t)(cluster->epoch * REGISTRY_EPOCH_REVISIONS));
        if (r == 0 && from) {
                r = builtin_file_backup(NULL, from, NULL, path, true, ret_summary, diag);
                r = r ?: mark_local_data(&options, replaced, ret_summary->revision, diag);
                r = r ?: renumber(&options, base, diag);
        }
        r = r ?: store_place_open(&place, &options, diag);
        r = r ?: blocking_read_closed(&place.blocking, diag);
        r = r
                    ?: queue_cluster(&place.blocking, cluster,
                                     from && place.blocking.closed_at == 0, diag);
        if (r == 0 && base > 0)
                r = blocking_queue_record(&place.blocking, RECORD_ORIGIN, "",
                                          &(OriginRecord){ (uint64_t)base });
        return r ?: blocking_flush(&place.blocking, diag);
}
