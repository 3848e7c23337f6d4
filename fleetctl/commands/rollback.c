/* SPDX-License-Identifier: Apache-2.0 */

/* rollback: gives units a former content again. A former content is wanted as if a folder had it, so
 * it is rolled out as apply does. */

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

#include "fleetctl/apply/carry-out.h"
#include "fleetctl/apply/intent.h"
#include "fleetctl/apply/versions.h"
#include "fleetctl/units/found.h"
#include "fleetctl/units/rollout.h"

static const Flag rows[] = {
        TO_FLAG("Return to this version of 'fleetctl history'"),
        HOW_FLAGS,
};
static const FlagTable flags = { rows, ELEMENTSOF(rows) };

/* Adds the former content of a unit to those that are wanted. */
static int want_former(const Cli *cli, const Unit *unit, Folder *folder, Diag *diag) {
        _cleanup_(unit_versions_done) UnitVersions versions = { 0 };
        FolderUnit *wanted = &folder->units[folder->n_units];
        const char *desired = unit->desired_state ? unit->desired_state : "inactive";
        UnitFile *former;
        int r = client_get_versions(cli->client, unit->name, &versions, diag);

        if (r < 0)
                return r;
        former = versions_get(&versions, cli->options.to.value, diag);
        if (!former)
                return -ENOENT;

        folder->n_units++;
        versions.versions[cli->options.to.value].options = NULL;
        *wanted = (FolderUnit){ .name = strdup(unit->name),
                                .path = strdup(unit->name),
                                .file = former,
                                .desired = job_state_from_string(desired) };
        return wanted->name && wanted->path ? 0 : -ENOMEM;
}

static int find_changes(const Cli *cli, const Found *found, Intent *intent, Diag *diag) {
        _cleanup_(strlist_done) StrList faults = { 0 }, names = { 0 };
        Folder *folder = &intent->folder;
        int r = 0;

        folder->units = calloc(found->n_units, sizeof(*folder->units));
        if (!folder->units)
                return -ENOMEM;
        for (size_t i = 0; r == 0 && i < found->n_units; i++)
                r = want_former(cli, &found->units[i], folder, diag);
        for (size_t i = 0; r == 0 && i < found->n_units; i++)
                r = strlist_add(&names, found->units[i].name);
        if (r == 0)
                r = intent_read_cluster(cli->client, &names, &intent->cluster, diag);
        if (r < 0)
                return r;

        folder_sort(folder);
        r = changes_find(folder, &intent->cluster, &(ChangesOptions){ 0 }, &intent->changes,
                         &faults);
        return r == CHANGES_E_FAULTS ? diag_set(diag, -EINVAL, "%s", faults.items[0]) : r;
}

static int run(Cli *cli) {
        _cleanup_(found_done) Found found = { 0 };
        _cleanup_(intent_done) Intent intent = { 0 };
        Diag diag = { 0 };
        How how;
        int r;

        r = rollout_check(cli, &diag);
        if (r < 0)
                return cli_fail_usage(cli, r, &diag);
        if (found_look_up(cli, &found) < 0)
                return EXIT_FAILED;
        if (found.n_units == 0)
                return cli_fail("The cluster has no such unit");

        r = find_changes(cli, &found, &intent, &diag);
        if (r == 0)
                r = intent_print(cli, &intent);
        if (r < 0)
                return cli_fail_because("Nothing was changed", r, &diag);
        if (intent.changes.n_unchanged == intent.changes.n_items)
                return EXIT_OK;
        how = how_make(&cli->options, &intent.changes, NULL, NULL);
        return carry_out(cli, &intent.changes, &how);
}

const Command cmd_rollback = {
        .name = "rollback",
        .usage = "[--to=N] [--parallel=N] [--healthy-for=SECONDS] [--no-revert] [--by=WHO] UNIT...",
        .summary = "Give units a former content again",
        .description = "Returns to the content that each unit had before, or to another one of\n"
                       "'fleetctl history'. Units keep their desired states. Name those that\n"
                       "need each other together: they are replaced as 'fleetctl apply' does\n"
                       "it, instances of one template one after the other, and in the order of\n"
                       "their After= and Requires=.\n"
                       "\n"
                       "A folder that is applied again brings its own contents back.\n",
        .flags = &flags,
        .args = COMMAND_ARGS_UNITS,
        .min_args = 1,
        .max_args = COMMAND_ARGS_ANY,
        .args_message = "No units given",
        .args_exit = EXIT_FAILED,
        .run = run,
};
