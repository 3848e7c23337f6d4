/* SPDX-License-Identifier: Apache-2.0 */

/* `rollback --set`: returns to a release. If the last apply has recorded no release, it returns to
 * the contents in the record set/. */

#include <inttypes.h>
#include <stdio.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/client/access.h"
#include "fleetctl/folder/instances.h"
#include "fleetctl/plan/changes.h"
#include "fleetctl/print/text.h"
#include "fleetctl/release/release.h"
#include "fleetctl/release/rollback.h"
#include "fleetctl/units/expand.h"
#include "lib/base/collections/foreach.h"
#include "lib/model/entity/service.h"
#include "lib/unit/data/data.h"
#include "lib/unit/options/requirements.h"
#include "lib/unit/options/secret.h"

/* "Back to WHAT, commit 3f2a1c9, yesterday 14:02, by anna." */
static void print_destination(const char *what, const Release *release) {
        _cleanup_(buf_done) Buf line = xbuf_make();
        char when[DATE_BYTES];

        xbuf_printf(&line, "Back to %s", what);
        if (release->commit)
                xbuf_append_string(&line, ", commit ");
        must(release_append_commit(release, &line));
        if (release->at_s > 0)
                xbuf_printf(&line, ", %s", date_format_near(release->at_s, when));
        if (release->by)
                xbuf_printf(&line, ", by %s", release->by);
        text_print_line(stdout, "%s.", line.data);
}

void rollback_warn_of_restore(Client *client, uint64_t made_s) {
        _cleanup_(cluster_record_done) ClusterRecord cluster = { 0 };
        char when[DATE_BYTES];

        if (client_get_cluster(client, &cluster, &(Diag){ 0 }) == 0 && made_s < cluster.epoch)
                cli_warn(
                        "that is from a backup, which was restored %s. This rollback skips whatever was applied between the backup and the restore",
                        date_format_near(cluster.epoch, when));
}

/* --- a release --- */

/* Is the unit rolled back with the set? Members are, and instances that follow its templates. */
static bool follows(const Unit *unit, const Folder *contents, const StrList *scaled,
                    const char *set, const Intent *intent) {
        const Unit *template = snapshot_unit(&intent->cluster, service_name(unit->name).text);

        if (unit->set && *unit->set)
                return streq(unit->set, set);
        return (unit_name_is_instance(unit->name) && folder_find(contents, unit->name)) ||
               strlist_has(scaled, unit->name) ||
               (template && template->options && unit->options &&
                instances_number(template->name, unit->name) > 0 &&
                secret_equals_unpinned(template->options, unit->options));
}

static void print_names(const StrList *names, const char *text) {
        _cleanup_(buf_done) Buf line = xbuf_make();

        if (names->n_items == 0)
                return;
        names_print((const char **)names->items, names->n_items, &line);
        (void)printf("%s %s\n", text, line.data);
}

static void want_contents(const Folder *contents, const StrList *scaled, const char *set,
                          Intent *intent) {
        _cleanup_(strlist_done) StrList created = { 0 }, foreign = { 0 };
        const Snapshot *cluster = &intent->cluster;

        FOREACH_IN_ARRAY (const Unit, unit, cluster->units.units, cluster->units.n_units) {
                const UnitFile *file = contents_get(contents, unit->name);

                if (file && follows(unit, contents, scaled, set, intent))
                        rollback_want(intent, unit, file);
                else if (file)
                        xstrlist_add(&foreign, unit->name);
                else if (streq_optional(unit->set, set))
                        xstrlist_add(&created, unit->name);
        }
        /* A missing instance does not count as lost while its template exists: it was scaled away. */
        for (size_t i = 0; i < contents->n_units; i++)
                if (!snapshot_unit(cluster, contents->units[i].name) &&
                    !snapshot_unit(cluster, service_name(contents->units[i].name).text))
                        xstrlist_add(&intent->lost, contents->units[i].name);
        print_names(&created, "Created since, and left alone ('fleetctl destroy' removes them):");
        print_names(&foreign, "Not in the set, and left alone:");
        print_names(&intent->lost, "Destroyed since, and not brought back:");
}

/* Does the release record all units and their desired states? Older versions of fleet did not. */
static bool is_whole(const Folder *contents) {
        return contents->n_units > 0 && contents->units->is_state_given;
}

/* Is the unit in the set, or an instance that `scale` has made of one of the set's templates? */
static bool belongs(const Unit *unit, const StrList *scaled, const char *set,
                    const Intent *intent) {
        const Unit *template = snapshot_unit(&intent->cluster, service_name(unit->name).text);

        return streq_optional(unit->set, set) ||
               (template && streq_optional(template->set, set) &&
                follows(unit, &(Folder){ 0 }, scaled, set, intent));
}

/* Would --exact do more than a rollback of the contents? */
static bool differs_in_more(const Folder *contents, const StrList *scaled, const char *set,
                            const Intent *intent) {
        const Page *units = &intent->cluster.units;

        FOREACH_IN_ARRAY (const FolderUnit, wanted, contents->units, contents->n_units) {
                const Unit *unit = snapshot_unit(&intent->cluster, wanted->name);

                if (!unit || unit_desired(unit) != wanted->desired)
                        return true;
        }
        FOREACH_IN_ARRAY (const Unit, unit, units->units, units->n_units)
                if (belongs(unit, scaled, set, intent) && !folder_find(contents, unit->name))
                        return true;
        return false;
}

/* Must the unit return to the machine that has its local data? Not if MachineID= already names one. */
static bool needs_home(const FolderUnit *wanted) {
        _cleanup_(requirements_freep) Requirements *requirements = NULL;

        must(requirements_new(&requirements, wanted->file, wanted->name));
        return wanted->desired != JOB_STATE_INACTIVE && unit_data_is_local(wanted->file) &&
               !requirements->global && !requirements->machine_id;
}

static int want_exactly(const ReleasesRecord *record, const Folder *contents, const StrList *scaled,
                        Intent *intent, Diag *diag) {
        const Page *units = &intent->cluster.units;

        if (!is_whole(contents))
                return diag_set(
                        diag, -ENOENT,
                        "an older version of fleet has recorded that release, without its instances and desired states: leave out --exact, or apply its folder with --prune");
        FOREACH_IN_ARRAY (const FolderUnit, wanted, contents->units, contents->n_units) {
                const Unit *unit = snapshot_unit(&intent->cluster, wanted->name);

                if (!unit && needs_home(wanted) && !releases_home(record, wanted->name))
                        return diag_set(
                                diag, -ENOENT,
                                "%s has local data, and the cluster no longer knows on which machine: apply the earlier folder, with that machine in MachineID=",
                                wanted->name);
                folder_add(&intent->folder, wanted->name, wanted->name, wanted->file,
                           wanted->desired);
                /* Keep an instance that `scale` has added out of the set, or it would be pruned. */
                intent->folder.units[intent->folder.n_units - 1].keeps_set = unit && !(unit->set &&
                                                                                       *unit->set);
        }
        FOREACH_IN_ARRAY (const Unit, unit, units->units, units->n_units)
                if (belongs(unit, scaled, intent->set, intent) &&
                    !folder_find(contents, unit->name))
                        xstrlist_add(&intent->gone, unit->name);
        return 0;
}

static int want_release(const Cli *cli, const ReleasesRecord *record, const Release *release,
                        Intent *intent, Diag *diag) {
        const char *set = cli->options.set;
        Client *client = cli->client;
        _cleanup_(folder_done) Folder contents = { 0 };
        _cleanup_(strlist_done) StrList scaled = { 0 };
        _cleanup_(freep) char *what = xformat("release %" PRIu64 " of %s", release->number, set);
        int r = contents_read(client, set, release->number, &contents, diag);

        if (r == 0)
                r = scope_read(client, &contents, &intent->gone, set, &intent->cluster, diag);
        if (r == 0)
                r = contents_find_scaled(client, set, &intent->cluster, &scaled, diag);
        if (r != 0)
                return r;
        print_destination(what, release);
        rollback_warn_of_restore(client, release->at_s);
        if (cli->options.exact) {
                intent->set = set;
                return want_exactly(record, &contents, &scaled, intent, diag);
        }

        want_contents(&contents, &scaled, set, intent);
        intent->needs_exact = is_whole(&contents) &&
                              differs_in_more(&contents, &scaled, set, intent);
        if (intent->needs_exact)
                (void)printf(
                        "For the units, instances and states of that release, run: fleetctl rollback --set=%s --release=%" PRIu64
                        " --exact\n",
                        set, release->number);
        if (intent->folder.n_units == 0)
                return diag_set(diag, -ENOENT, "the cluster has none of its units any more: %s",
                                intent->needs_exact ? "add --exact" : "apply its folder");
        return 0;
}

static int fail_without_release(const ReleasesRecord *record, const Options *options, Diag *diag) {
        if (options->release.is_given)
                return diag_set(diag, -ENOENT,
                                "the cluster keeps no release %" PRIu64
                                " of the set %s; see: fleetctl history --set=%s",
                                options->release.value, options->set, options->set);
        return diag_set(diag, -ENOENT,
                        "the set %s has no complete release before release %" PRIu64
                        "; see: fleetctl history --set=%s",
                        options->set, record->releases->number, options->set);
}

/* --- the last apply, without releases --- */

static int want_formers(Client *client, const char *set, const SetRecord *record, Intent *intent,
                        Diag *diag) {
        _cleanup_(folder_done) Folder contents = { 0 };
        int r = snapshot_read(client, NULL, &intent->cluster, diag);

        r = r ?: contents_before(client, set, intent, record, &contents, diag);
        if (r < 0)
                return r;
        print_destination("before the last apply",
                          &(Release){ .at_s = record->at_s, .by = record->by });
        want_contents(&contents, &(StrList){ 0 }, set, intent);
        print_names(&record->pruned, "Pruned by that apply, and not brought back:");
        return 0;
}

int rollback_find_set(const Cli *cli, Intent *intent, Diag *diag) {
        const Options *options = &cli->options;
        _cleanup_(releases_record_done) ReleasesRecord record = { 0 };
        _cleanup_(set_record_done) SetRecord last = { 0 };
        const Release *release;
        bool has_no_release;
        int r = releases_get(cli->client, options->set, 0, &record, diag);

        if (r < 0)
                return r;
        if (!options->release.is_given) {
                r = sets_get(cli->client, options->set, &last, diag);
                has_no_release = r == 0 && set_log_is_latest(&last, &record);
                if (has_no_release && options->exact)
                        return diag_set(
                                diag, -ENOENT,
                                "the last apply of the set has recorded no release: leave out --exact, or name one with --release=N");
                if (has_no_release)
                        return want_formers(cli->client, options->set, &last, intent, diag);
                if (r < 0 && (r != -ENOENT || record.n_releases == 0))
                        return r;
                *diag = (Diag){ 0 };
        }
        release = options->release.is_given ? releases_find(&record, options->release.value)
                                            : releases_complete(&record, 1);
        if (!release)
                return fail_without_release(&record, options, diag);
        intent->release = release->number;
        return want_release(cli, &record, release, intent, diag);
}
