/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetctl/release/release.h"

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/client/client.h"
#include "lib/base/collections/foreach.h"

void set_log_done(SetLog *log) {
        set_record_done(&log->record);
        set_record_done(&log->former);
}

/* The digest is the same for each apply of one folder, however far earlier applies got. */
static void digest_folder(const Changes *changes, char ret_digest[UNIT_HASH_BYTES]) {
        _cleanup_(buf_done) Buf text = xbuf_make();

        xbuf_append_string(&text, "\n");
        FOREACH_IN_ARRAY (const Change, change, changes->items, changes->n_items)
                if (change->file)
                        xbuf_printf(&text, "%s %s\n", change->name, change->becomes);
        unit_text_hash(text.data, text.n_bytes, ret_digest);
}

static void add_changed(SetRecord *record, const char *unit, const char *former) {
        SetChange *changed = XARRAY_APPEND(record->changed, record->n_changed);

        memcpy(changed->former, former, UNIT_HASH_BYTES);
        changed->unit = xstrdup(unit);
}

static void add_change(SetRecord *record, const Change *change) {
        const Unit *current = change->current;

        if (change->kind == CHANGE_CREATE)
                xstrlist_add(&record->created, change->name);
        else if (change->kind == CHANGE_PRUNE)
                xstrlist_add(&record->pruned, change->name);
        /* For a global unit with two contents, record the older one, which all machines had. */
        else if (change->kind == CHANGE_CONTENT && current->options)
                add_changed(record, change->name,
                            current->former && unit_hash_is_valid(current->former)
                                    ? current->former
                                    : change->replaces);
}

static void add_unfinished(SetRecord *record, const SetRecord *unfinished, const Changes *changes) {
        for (size_t i = 0; i < unfinished->created.n_items; i++)
                xstrlist_add_once(&record->created, unfinished->created.items[i]);
        for (size_t i = 0; i < unfinished->pruned.n_items; i++)
                xstrlist_add_once(&record->pruned, unfinished->pruned.items[i]);
        FOREACH_IN_ARRAY (const SetChange, earlier, unfinished->changed, unfinished->n_changed) {
                const Change *change = changes_get(changes, earlier->unit);

                if (change && change->kind != CHANGE_CONTENT)
                        add_changed(record, earlier->unit, earlier->former);
        }
}

static void warn(const char *set, int error, const Diag *diag) {
        if (error < 0 && error != -EOPNOTSUPP)
                (void)cli_fail("Cannot record this apply for 'fleetctl rollback --set=%s': %s", set,
                               diag_cause(diag, error));
}

void set_log_read(SetLog *log, const Cli *cli, const char *set, const Changes *changes) {
        const size_t n_changed = changes_count(changes, CHANGE_CONTENT) +
                                 changes_count(changes, CHANGE_CREATE) +
                                 changes_count(changes, CHANGE_PRUNE) +
                                 changes_count(changes, CHANGE_SET);
        Diag diag = { 0 };
        int r;

        if (!set || !set[0] || n_changed == 0)
                return;

        log->client = cli->client;
        r = sets_get(log->client, set, &log->former, &diag);
        log->has_former = r == 0;
        if (r < 0 && r != -ENOENT) {
                warn(set, r, &diag);
                return;
        }

        log->set = set;
        /* Without a release, the record would pass for that of an older fleetctl. */
        log->record.release = release_is_needed(changes) ? 0 : log->former.release;
        digest_folder(changes, log->record.folder);
        log->record.by = xstrdup_optional(cli->options.by);
        for (size_t i = 0; i < changes->n_items; i++)
                add_change(&log->record, &changes->items[i]);
        if (streq(log->former.folder, log->record.folder))
                add_unfinished(&log->record, &log->former, changes);
}

void set_log_begin(SetLog *log, uint64_t release) {
        const SetRecord *record = &log->record;
        Diag diag = { 0 };
        int r;

        if (release == 0 &&
            record->n_changed + record->created.n_items + record->pruned.n_items == 0)
                log->set = NULL;
        if (!log->set)
                return;
        log->record.release = release ?: log->record.release;
        r = sets_put(log->client, log->set, record, &diag);
        warn(log->set, r, &diag);
        log->set = r == 0 ? log->set : NULL;
}

void set_log_end(SetLog *log, const RolloutResult *result, bool is_complete) {
        Diag diag = { 0 };
        int r = 0;

        if (!log->set)
                return;
        /* Even if the previous record is restored below, the failed release remains the last one. */
        if (result->has_asked && log->record.release > 0)
                log->former.release = log->record.release;
        if (!result->has_changed)
                r = log->has_former ? sets_put(log->client, log->set, &log->former, &diag)
                                    : sets_delete(log->client, log->set, &diag);
        else if (is_complete) {
                /* Clear the digest, so that no later apply adds to this record. */
                log->record.folder[0] = '\0';
                r = sets_put(log->client, log->set, &log->record, &diag);
        }
        warn(log->set, r, &diag);
}

static int add_former(Client *client, const Unit *unit, const char *hash, Folder *formers,
                      Diag *diag) {
        _cleanup_(unit_versions_done) UnitVersions versions = { 0 };
        const int r = client_get_versions(client, unit->name, &versions, diag);

        for (size_t i = 0; r == 0 && i < versions.n_versions; i++)
                if (streq(versions.versions[i].hash, hash) && versions.versions[i].options) {
                        folder_add(formers, unit->name, unit->name, versions.versions[i].options,
                                   unit_desired(unit));
                        return 0;
                }
        return r
                       ?: diag_set(
                                  diag, -ENOENT,
                                  "the cluster no longer keeps version %.*s of %s; see: fleetctl history %s",
                                  UNIT_HASH_SHORT, hash, unit->name, unit->name);
}

int set_log_formers(Client *client, const SetRecord *record, const Snapshot *cluster,
                    Folder *ret_formers, Diag *diag) {
        int r = 0;

        for (size_t i = 0; r == 0 && i < record->n_changed; i++) {
                const Unit *unit = snapshot_unit(cluster, record->changed[i].unit);

                if (unit)
                        r = add_former(client, unit, record->changed[i].former, ret_formers, diag);
        }
        folder_sort(ret_formers);
        return r;
}

int contents_before(Client *client, const Intent *intent, const SetRecord *last,
                    Folder *ret_contents, Diag *diag) {
        _cleanup_(folder_done) Folder formers = { 0 };
        const Page *units = &intent->cluster.units;
        int r = *last->folder ? set_log_formers(client, last, &intent->cluster, &formers, diag) : 0;

        if (r < 0)
                return r;
        FOREACH_IN_ARRAY (const FolderUnit, unit, formers.units, formers.n_units)
                contents_add(ret_contents, unit->name, unit->file, NULL);
        FOREACH_IN_ARRAY (const Unit, unit, units->units, units->n_units)
                if (unit->options && !folder_find(&formers, unit->name) &&
                    (streq_optional(unit->set, intent->set) ||
                     changes_get(&intent->changes, unit->name)))
                        contents_add(ret_contents, unit->name, unit->options, NULL);
        folder_sort(ret_contents);
        return r;
}
