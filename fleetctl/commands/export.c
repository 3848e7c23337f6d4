/* SPDX-License-Identifier: Apache-2.0 */

/* export: writes the cluster as a folder. It is put together in a hidden directory and moved into place
 * as a whole, so that a failure leaves no partial folder for --prune to act on. */

#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/cli.h"
#include "fleetctl/client/secrets.h"
#include "fleetctl/export/disk.h"
#include "fleetctl/export/set.h"
#include "fleetctl/folder/folder.h"
#include "fleetctl/folder/instances.h"
#include "fleetctl/plan/changes.h"
#include "lib/base/collections/foreach.h"
#include "lib/base/system/file.h"
#include "lib/unit/options/secret.h"
#include "lib/unit/unit-name.h"

static const Flag rows[] = {
        SET_NAME_FLAG("Write only the units of this set; with an empty name, those of no set"),
};

/* The units of one set, or of none. */
typedef struct Part {
        const char *set; /* borrowed; empty = none */
        size_t n_units;  /* counted in the cluster; after writing, in the folder */
} Part;

typedef struct Run {
        const char *folder; /* borrowed */
        Snapshot cluster;
        Export export;
        Part *parts; /* owned array; the first goes into the folder itself */
        size_t n_parts;
} Run;

static void run_done(Run *run) {
        snapshot_done(&run->cluster);
        export_done(&run->export);
        free(run->parts);
}

/* The units of no set come first, since they have no folder yet; then the larger sets. */
static int compare_parts(const void *a, const void *b) {
        const Part *x = a, *y = b;

        if (x->set[0] && y->set[0] && x->n_units != y->n_units)
                return x->n_units > y->n_units ? -1 : 1;
        return strcmp(x->set, y->set);
}

static int find_parts(Run *run, const char *only, Diag *diag) {
        for (size_t i = 0; i < run->cluster.units.n_units; i++) {
                const char *set = export_set_of(&run->cluster, &run->cluster.units.units[i]);
                size_t k = 0;

                if (!set || (only && !streq(set, only)))
                        continue;
                if (set[0] && set_name_check(set, diag) < 0) /* it becomes part of a path */
                        return -EBADMSG;
                while (k < run->n_parts && !streq(run->parts[k].set, set))
                        k++;
                if (k == run->n_parts)
                        (void)XARRAY_APPEND(run->parts, run->n_parts);
                run->parts[k].set = set;
                run->parts[k].n_units++;
        }
        if (run->n_parts == 0 && only && only[0])
                return diag_set(diag, -ENOENT, "the cluster has no units of the set %s", only);
        if (run->n_parts == 0)
                return diag_set(diag, -ENOENT, "the cluster has no units%s",
                                only ? " outside of sets" : "");
        ARRAY_SORT(run->parts, run->n_parts, compare_parts);
        return 0;
}

/* A folder holds one set, so further sets go into a hidden subfolder, which apply does not read. */
static char *path_of(const Run *run, const char *top, size_t i) {
        return i == 0 ? xstrdup(top) : xformat("%s/.sets/%s", top, run->parts[i].set);
}

/* Refuses a folder that already has units or a fleet.set, since they would mix with the export. */
static int check_target(const char *path, Diag *diag) {
        _cleanup_(strlist_done) StrList faults = { 0 };
        _cleanup_(folder_done) Folder folder = { 0 };
        struct stat status;
        int r;

        if (stat(path, &status) < 0)
                return errno == ENOENT ? 0 : -errno;
        if (!S_ISDIR(status.st_mode))
                return diag_set(diag, -ENOTDIR, "it is not a folder");
        r = folder_read(path, &folder, &faults);
        if (r == FOLDER_E_FAULTS)
                return diag_set(diag, -EEXIST, "it is in use (%.300s): name a new folder",
                                faults.items[0]);
        if (r == 0 && (folder.n_units > 0 || folder.set))
                return diag_set(diag, -EEXIST, "it has %s already: name a new folder",
                                folder.set ? "fleet.set" : folder.units[0].name);
        return r;
}

static int write_parts(Run *run, Diag *diag) {
        _cleanup_(freep) char *hidden = xformat("%s/.export-XXXXXX", run->folder);
        int r = 0;

        if (!mkdtemp(hidden))
                return -errno;
        for (size_t i = 0; r == 0 && i < run->n_parts; i++) {
                _cleanup_(freep) char *path = path_of(run, hidden, i);

                r = export_set(&run->export, &run->cluster, run->parts[i].set, path,
                               &run->parts[i].n_units, diag);
                if (r == 0)
                        *diag = (Diag){ 0 }; /* clear the reason why a unit was left out */
        }
        if (r == 0)
                r = disk_move_all(hidden, run->folder, diag);
        (void)file_remove_tree(hidden);
        return r;
}

static int write_folder(Run *run, Diag *diag) {
        const bool is_new = mkdir(run->folder, 0777) == 0;
        int r = is_new || errno == EEXIST ? write_parts(run, diag) : -errno;

        if (r < 0 && is_new)
                (void)rmdir(run->folder);
        return r;
}

/* --- what the folder does not say --- */

static void note_scaled(Run *run, const Unit *template) {
        const Page *units = &run->cluster.units;
        size_t n_all = 0, n_left = 0;

        FOREACH_IN_ARRAY (const Unit, unit, units->units, units->n_units)
                if (instances_number(template->name, unit->name) > 0) {
                        n_all++;
                        n_left += !export_set_of(&run->cluster, unit);
                }
        if (n_left > 0)
                xstrlist_addf(
                        &run->export.notes,
                        "%zu of the %zu numbered instances of %s belong%s to no set and %s left to scale; in another cluster, run: fleetctl scale %s=%zu",
                        n_left, n_all, template->name, n_left == 1 ? "s" : "",
                        n_left == 1 ? "is" : "are", template->name, n_all);
}

/* Adds a note for each running unit that a restored store lacks, or has in an earlier version. This
 * ignores --set, since the sets of such units are unknown. */
static void note_lacking(Run *run) {
        const Page *states = &run->cluster.states;
        const char *last = NULL;

        FOREACH_IN_ARRAY (const UnitState, state, states->states, states->n_states) {
                const Unit *unit = state->name ? snapshot_unit(&run->cluster, state->name) : NULL;

                if (!state->name || !state->is_differing || streq_optional(last, state->name))
                        continue;
                last = state->name;
                xstrlist_addf(
                        &run->export.notes,
                        "%s runs, but the restored store %s; to keep what runs, start it from its file, and export again",
                        state->name,
                        unit ? "has an earlier content or state of it"
                             : "lacks it, so it is not exported");
        }
}

static void add_notes(Run *run, const char *only) {
        _cleanup_(strlist_done) StrList secrets = { 0 };
        const Page *units = &run->cluster.units;

        note_lacking(run);
        FOREACH_IN_ARRAY (const Unit, unit, units->units, units->n_units) {
                if (!unit->options || (only && !streq(unit->set ? unit->set : "", only)))
                        continue;
                if (unit_name_is_template(unit->name))
                        note_scaled(run, unit);
                for (size_t i = 0; i < unit->options->n_options; i++) {
                        SecretPin pin;

                        if (secret_pin_read(&unit->options->options[i], &pin))
                                xstrlist_add_once(&secrets, pin.name);
                }
        }
        for (size_t i = 0; i < secrets.n_items; i++)
                xstrlist_addf(
                        &run->export.notes,
                        "the value of the secret %s is not exported; in another cluster, run: fleetctl secret set %s",
                        secrets.items[i], secrets.items[i]);
        if (run->export.has_files)
                xstrlist_add(
                        &run->export.notes,
                        "attached files are written as they are: look for passwords in them before you commit the folder");
}

/* Compares as plan does. Returns 0, a negative errno, or a positive value if plan would refuse. */
static int show_plan(const Run *run, const char *set, const char *path, Diag *diag) {
        _cleanup_(pins_done) Pins pins = { .client = run->export.client };
        _cleanup_(buf_done) Buf text = xbuf_make();
        _cleanup_(strlist_done) StrList faults = { 0 };
        _cleanup_(folder_done) Folder folder = { 0 };
        _cleanup_(changes_done) Changes changes = { 0 };
        int r = folder_read(path, &folder, &faults);

        for (size_t i = 0; r == 0 && i < folder.n_units; i++)
                r = pins_set(&pins, folder.units[i].file, diag);
        if (r == 0) {
                scaled_adopt(&folder, &run->cluster, set, &(StrList){ 0 });
                r = changes_find(&folder, &run->cluster,
                                 &(ChangesOptions){ .set = set, .has_gates = true }, &changes,
                                 &faults);
        }
        for (size_t i = 0; i < faults.n_items; i++)
                (void)cli_fail("plan refuses %s: %s", path, faults.items[i]);
        if (r != 0 || changes_are_none(&changes))
                return r;

        show_changes(&changes, &(ShowOptions){ .folder = path, .set = set, .runs_jobs = true },
                     &text);
        (void)printf("A folder cannot say all about these units, and apply would act on them:\n%s",
                     text.data);
        return 0;
}

static int report_part(const Run *run, size_t i) {
        _cleanup_(freep) char *path = path_of(run, run->folder, i);
        const Part *part = &run->parts[i];
        Diag diag = { 0 };
        int r;

        if (part->n_units == 0)
                return EXIT_OK;
        (void)printf("Wrote %zu unit%s%s%s to %s%s\n", part->n_units, part->n_units == 1 ? "" : "s",
                     part->set[0] ? " of the set " : "", part->set, path,
                     i > 0 ? ", a folder of its own" : "");
        (void)fflush(stdout);
        r = show_plan(run, part->set, path, &diag);
        (void)fflush(stdout);
        if (r < 0)
                return cli_fail_because("Error comparing the folder with the cluster", r, &diag);
        return r > 0 ? EXIT_FAILED : EXIT_OK;
}

static int report(const Run *run) {
        const Export *export = &run->export;
        int code = EXIT_OK;

        for (size_t i = 0; i < run->n_parts; i++)
                if (report_part(run, i) != EXIT_OK)
                        code = EXIT_FAILED;
        for (size_t i = 0; i < export->notes.n_items; i++)
                cli_warn("%s", export->notes.items[i]);
        for (size_t i = 0; i < export->losses.n_items; i++)
                code = cli_fail("%s", export->losses.items[i]);
        if (export->losses.n_items > 0)
                (void)cli_fail(
                        "The folder has all other units. 'fleetctl cat UNIT' prints one that is left out.");
        return code;
}

static int run_export(Cli *cli) {
        _cleanup_(run_done) Run run = { .folder = cli->args.items[0] };
        const char *only = cli->options.set;
        char context[320];
        Diag diag = { 0 };
        int r;

        if (only && only[0] && set_name_check(only, &diag) < 0)
                return cli_fail("--set: %s", diag.message);
        (void)snprintf(context, sizeof(context), "Nothing was written to %.280s", run.folder);
        r = check_target(run.folder, &diag);
        if (r < 0)
                return cli_fail_because(context, r, &diag);
        if (cli_connect(cli) < 0)
                return EXIT_FAILED;

        run.export.client = cli->client;
        r = snapshot_read(cli->client, NULL, &run.cluster, &diag);
        if (r == 0)
                r = find_parts(&run, only, &diag);
        if (r == 0)
                r = write_folder(&run, &diag);
        if (r < 0)
                return cli_fail_because(context, r, &diag);
        add_notes(&run, only);
        return report(&run);
}

const Command cmd_export = {
        .name = "export",
        .usage = "[--set=NAME] FOLDER",
        .summary = "Write the units of the cluster as a folder",
        .description = "Writes the units, their attached files and their desired states to\n"
                       "FOLDER, so that 'fleetctl plan FOLDER' finds nothing to do. FOLDER must\n"
                       "be new or have no units; no file is replaced. Changes nothing in the\n"
                       "cluster.\n"
                       "\n"
                       "A folder has one set. If the cluster has more, the others go to\n"
                       "FOLDER/.sets/NAME. Only admins get the attached files, and nobody the\n"
                       "values of secrets. Exits with 1 if a unit had to be left out.\n",
        .examples = { { "Write the cluster's units to the new folder site", "site" } },
        .flags = FLAG_TABLE(rows),
        TAKES_ONE(COMMAND_ARGS_PATHS, "Name one folder: fleetctl export FOLDER", EXIT_FAILED),
        .run = run_export,
};
