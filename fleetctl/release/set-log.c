/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetctl/release/release.h"

#include "fleetctl/client/client.h"
#include "lib/base/collections/foreach.h"

bool set_log_is_latest(const SetRecord *record, const ReleasesRecord *releases) {
        return releases->n_releases == 0 ||
               (record->release == 0 && record->at_s > releases->releases->at_s);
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

int contents_before(Client *client, const char *set, const Intent *intent, const SetRecord *undone,
                    Folder *ret_contents, Diag *diag) {
        _cleanup_(folder_done) Folder formers = { 0 };
        const Page *units = &intent->cluster.units;

        for (size_t i = 0; i < undone->n_changed; i++) {
                const Unit *unit = snapshot_unit(&intent->cluster, undone->changed[i].unit);
                const int r = unit ? add_former(client, unit, undone->changed[i].former, &formers,
                                                diag)
                                   : 0;

                if (r < 0)
                        return r;
        }
        folder_sort(&formers);
        FOREACH_IN_ARRAY (const FolderUnit, unit, formers.units, formers.n_units)
                contents_add(ret_contents, unit->name, unit->file, NULL);
        FOREACH_IN_ARRAY (const Unit, unit, units->units, units->n_units)
                if (unit->options && !folder_find(&formers, unit->name) &&
                    !strlist_has(&undone->created, unit->name) &&
                    (streq_optional(unit->set, set) || changes_get(&intent->changes, unit->name)))
                        contents_add(ret_contents, unit->name, unit->options, NULL);
        folder_sort(ret_contents);
        return 0;
}

void set_log_migrate(ReleaseLog *log) {
        _cleanup_(releases_record_done) ReleasesRecord releases = { 0 };
        _cleanup_(set_record_done) SetRecord last = { 0 };
        Client *client = log->cli->client;
        Diag diag = { 0 };
        int r;

        if (!log->set || !*log->set || !release_is_needed(&log->intent->changes))
                return;
        r = sets_get(client, log->set, &last, &diag)
                    ?: releases_get(client, log->set, 0, &releases, &diag);
        if (r == 0 && set_log_is_latest(&last, &releases)) {
                if (!release_log_inherit(log, &last))
                        return;
                /* An apply has cleared `folder` when it was finished. */
                if (!*last.folder &&
                    !release_log_inherit(log, &(SetRecord){ .at_s = last.at_s, .by = last.by }))
                        return;
        }
        r = r ?: sets_delete(client, log->set, &diag);
        if (r < 0 && r != -ENOENT)
                (void)cli_fail(
                        "Cannot record the former apply for 'fleetctl rollback --set=%s': %s",
                        log->set, diag_cause(&diag, r));
}
