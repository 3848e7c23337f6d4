/* SPDX-License-Identifier: Apache-2.0 */

/* rollback: returns units to an earlier content. That content is put into a Folder, and rolled out
 * as apply would. */

#include <stdio.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/client/access.h"
#include "fleetctl/client/client.h"
#include "fleetctl/client/machines.h"
#include "fleetctl/client/secrets.h"
#include "fleetctl/folder/folder.h"
#include "fleetctl/plan/data/data.h"
#include "fleetctl/release/rollback.h"
#include "fleetctl/rollout/checks/newer.h"
#include "fleetctl/update/update.h"
#include "lib/base/collections/foreach.h"
#include "lib/unit/needs.h"
#include "lib/unit/options/requirements.h"
#include "lib/unit/options/secret.h"

static const Flag rows[] = {
        { .name = "to",
          .metavar = "N",
          .help = "Return to this version of 'fleetctl history UNIT', with its secrets, even if it has failed",
          FLAG_SETS(to) },
        SET_NAME_FLAG(
                "Instead of naming units: return this set to the newest complete release before its last one"),
        { .name = "release",
          .metavar = "N",
          .help = "With --set: return to this release of 'fleetctl history --set=NAME'",
          FLAG_SETS(release) },
        { .name = "exact",
          .help = "With --set: also create, destroy, start and stop units, as the release had them",
          FLAG_SETS(exact) },
        { .name = "dry-run",
          .help = "Only show where it goes, and what would change",
          FLAG_SETS(dry_run) },
        LEAVE_DATA_FLAG,
        UPDATE_FLAGS,
};

static int check_flags(const Cli *cli, Diag *diag) {
        const Options *options = &cli->options;

        if (options->set && (cli->args.n_items > 0 || options->to.is_given))
                return diag_set(
                        diag, -EINVAL,
                        "--set already determines which units return to which version: leave out --to and the units");
        if (options->release.is_given && !options->set)
                return diag_set(diag, -EINVAL, "--release needs --set=NAME; units have --to=N");
        if (options->exact && !options->set)
                return diag_set(diag, -EINVAL, "--exact needs --set=NAME");
        if (options->set && set_name_check(options->set, diag) < 0)
                return diag_wrap(diag, -EINVAL, "--set");
        return rollout_check_flags(options, diag);
}

/* Chooses the versions of the secrets. Each unit keeps its current versions, except with --to=N, which
 * brings back the earlier ones if the cluster still has them. */
static int pin_secrets(const Cli *cli, Intent *intent, Diag *diag) {
        _cleanup_(pins_done) Pins pins = { .client = cli->client };
        _cleanup_(strlist_done) StrList gone = { 0 };
        bool has_former_values = false;
        int r = 0;

        for (size_t i = 0; r == 0 && i < intent->folder.n_units; i++) {
                const FolderUnit *wanted = &intent->folder.units[i];
                const Unit *unit = snapshot_unit(&intent->cluster, wanted->name);
                const UnitFile *present = unit ? unit->options : NULL;

                r = cli->options.to.is_given ? pins_repair(&pins, wanted->file, &gone, diag)
                                             : pins_keep(&pins, wanted->file, present, diag);
                has_former_values |= present && secret_pins_differ(wanted->file, present);
        }
        for (size_t i = 0; r == 0 && i < gone.n_items; i++)
                (void)printf("The cluster no longer has the former value of the secret %s%s.\n",
                             gone.items[i],
                             secret_list_find(&pins.list, gone.items[i])
                                     ? "; the current one is used"
                                     : "");
        if (r == 0 && has_former_values)
                (void)puts("That version has another value of a secret, which comes back with it.");
        return r;
}

/* Refuses a rollback without --to or --release if a unit is newer than a restored store. Such a store
 * lacks the releases and versions that were made after its backup. */
static int check_newer(const Cli *cli, const Intent *intent, Diag *diag) {
        const Page *states = &intent->cluster.states;
        const bool is_named = cli->options.to.is_given || cli->options.release.is_given;

        for (size_t i = 0; !is_named && i < states->n_states; i++) {
                const UnitState *state = &states->states[i];

                if (state->is_differing && state->name &&
                    changes_get(&intent->changes, state->name))
                        return diag_set(
                                diag, -ESTALE,
                                "%s is newer than the restored store, so a rollback would skip the backup's version. Apply what runs first, or say where to go: %s",
                                state->name, cli->options.set ? "--release=N" : "--to=N");
        }
        return newer_check(cli->client, &intent->changes, &intent->cluster, diag);
}

/* Returns 1 if the machine lacks metadata that the content asks for, 0, or a negative errno. */
static int lacks_metadata(Client *client, const Requirements *wanted, const char *id, Diag *diag) {
        _cleanup_(page_done) Page machines = { 0 };
        _cleanup_(metadata_done) Metadata merged = { 0 };
        const int r = machines_read_all(client, &machines, diag);
        const Machine *machine = r < 0 ? NULL : page_find_machine(&machines, id);

        if (!machine)
                return r;
        must(metadata_merge(&machine->facts, &machine->metadata, &merged));
        return metadata_unmet_key(&merged, wanted) != NULL;
}

/* Returns 1 if the earlier content would not fit the machine that has the unit's local data, otherwise
 * 0, or a negative errno. */
static int leaves_data(Client *client, const Change *change, Diag *diag) {
        _cleanup_(requirements_freep) Requirements *present = NULL, *earlier = NULL;
        const char *machine = change->current->machine_id;

        must(requirements_new(&present, change->current->options, change->name));
        must(requirements_new(&earlier, change->file, change->name));
        if (newer_leaves_data(change, change->file, machine))
                return 1;
        if (machine && change->may_move && earlier->n_metadata > 0)
                return lacks_metadata(client, earlier, machine, diag);
        if (machine || !earlier->machine_id || change->desired != JOB_STATE_INACTIVE)
                return 0;

        /* The API does not say where an inactive unit's data is, so compare the MachineID= of both
         * versions. Compare both ways, because either ID may be abbreviated. */
        if (present->machine_id)
                return !requirements_allow_machine(earlier, present->machine_id) &&
                       !requirements_allow_machine(present, earlier->machine_id);
        cli_warn("%s is inactive and has local data; check that the data is on machine %s",
                 change->name, earlier->machine_id);
        return 0;
}

/* Refuses a rollback that would separate a unit from its local data, which cannot move with it. */
static int check_data(Client *client, const Changes *changes, Diag *diag) {
        FOREACH_IN_ARRAY (const Change, change, changes->items, changes->n_items) {
                const int r = newer_has_data(change) ? leaves_data(client, change, diag) : 0;

                if (r < 0)
                        return r;
                if (r > 0)
                        return diag_set(
                                diag, -EBUSY,
                                "the earlier version of %s does not fit the machine that has its local data. To go back all the same, apply the earlier unit file; or roll back the other units by name",
                                change->name);
        }
        return 0;
}

/* Returns a unit that the earlier content needs but that has been destroyed since, or NULL. */
static const char *find_lost_need(const Intent *intent, const Change *change) {
        _cleanup_(strlist_done) StrList needed = { 0 };

        changes_list_needed(folder_find(&intent->folder, change->name), &needed);
        for (size_t i = 0; i < intent->lost.n_items; i++)
                if (unit_is_among(&needed, intent->lost.items[i]))
                        return intent->lost.items[i];
        return NULL;
}

static const char *remedy(const Intent *intent) {
        return intent->needs_exact ? "add --exact" : "apply the earlier folder with --prune";
}

/* Returns the socket of the set that the unit has gained since the release, if it stays; or NULL. */
static const char *find_later_socket(const Intent *intent, const Change *change) {
        const Unit *socket = change->activator;

        if (!socket || !intent->needs_exact || !streq_optional(socket->set, change->current->set) ||
            change->kind != CHANGE_CONTENT || change->difference != UNIT_CHANGE_RESTART ||
            !streq(strrchr(socket->name, '.'), ".socket") ||
            folder_find(&intent->folder, socket->name))
                return NULL;
        return socket->name;
}

/* Refuses a rollback that would stop a running unit whose earlier version then could not start. */
static int check_starts(Client *client, Intent *intent, Diag *diag) {
        forecast_placement(client, intent);
        FOREACH_IN_ARRAY (const Change, change, intent->changes.items, intent->changes.n_items) {
                const char *socket = find_later_socket(intent, change), *lost;

                if (socket)
                        return diag_set(
                                diag, -EADDRINUSE,
                                "the earlier version of %s ran without %s, which would keep its address: %s",
                                change->name, socket, remedy(intent));
                if (change->kind != CHANGE_CONTENT || !health_is_up(change->health))
                        continue;
                if (change->why_unplaced)
                        return diag_set(
                                diag, -EBUSY,
                                "the earlier version of %s would find no machine: %s. Make room for it first, or %s",
                                change->name, change->why_unplaced, remedy(intent));
                lost = find_lost_need(intent, change);
                if (lost)
                        return diag_set(
                                diag, -ENOENT,
                                "the earlier version of %s needs %s, which has been destroyed since: %s",
                                change->name, lost, remedy(intent));
        }
        return 0;
}

/* Fails if the rollback would change nothing although units of the release are missing. That
 * happens if a later release has replaced a service by one with another name. */
static int check_reached(const Cli *cli, const Intent *intent, Diag *diag) {
        const StrList *lost = &intent->lost;

        if (lost->n_items == 0 || changes_count(&intent->changes, CHANGE_CONTENT) > 0)
                return 0;
        return diag_set(
                diag, -ENOENT,
                "the set %s lacks %s%s of that release, and a rollback changes only contents: %s",
                cli->options.set, lost->items[0], lost->n_items > 1 ? " and other units" : "",
                remedy(intent));
}

static int find_changes(const Cli *cli, Intent *intent, Diag *diag) {
        const ChangesOptions options = { .set = intent->set,
                                         .gone = &intent->gone,
                                         .leaves_jobs = true };
        int r;

        folder_sort(&intent->folder);
        r = pin_secrets(cli, intent, diag) ?: intent_find_changes(intent, options, diag);
        /* For the printed plan. carry_out_rollback() decides again, by the release. */
        FOREACH_IN_ARRAY (Change, change, intent->changes.items, intent->changes.n_items)
                change_set_has_run(change, rollback_counts_as_run(change, false));
        way_back_spare_jobs(&intent->changes);
        r = r ?: check_newer(cli, intent, diag);
        r = r ?: check_data(cli->client, &intent->changes, diag);
        r = r ?: check_starts(cli->client, intent, diag);
        return r ?: check_reached(cli, intent, diag);
}

/* Reports an unknown unit. Suggests --set if the word names a set, which is a likely mistake. */
static int fail_unknown(const Cli *cli) {
        const char *word = cli->args.items[0];

        if (service_name_is_set(cli->client, word))
                return cli_fail(
                        "The cluster has no such unit; for the set, run: fleetctl rollback --set=%s",
                        word);
        return cli_fail("The cluster has no such unit");
}

static int find_destination(Update *update, Intent *intent, Diag *diag) {
        Cli *cli = update->cli;
        _cleanup_(found_done) Found found = { 0 };
        int r;

        intent->has_old_states = !client_await_reports(cli->client);
        intent_read_updates(cli->client, intent);
        if (cli->options.set) {
                r = rollback_find_set(cli, intent, diag);
                update_name_rollback(update, intent->release, NULL);
                return r;
        }
        if (found_look_up(cli, &found) < 0)
                return EXIT_FAILED;
        if (found.n_units == 0)
                return fail_unknown(cli);
        update_name_rollback(update, 0, &found);
        r = update_find_earlier(update, intent, diag);
        return r == -ENOENT ? rollback_find_units(cli, &found, intent, diag) : r;
}

static int roll_back_once(Update *update) {
        Cli *cli = update->cli;
        _cleanup_(intent_done) Intent intent = { 0 };
        Diag diag = { 0 };
        int r = find_destination(update, &intent, &diag) ?: find_changes(cli, &intent, &diag);

        if (r < 0)
                return cli_fail_because("Nothing was changed", r, &diag);
        if (r == 0 && !cli->options.dry_run && intent.n_losses > 0)
                r = data_refuse_folder(cli, &intent);
        if (r == 0 && !cli->options.dry_run)
                r = intent_confirm_states(cli, &intent) ?: update_begin(update, &intent);
        if (r != 0)
                return r;

        if (changes_are_none(&intent.changes))
                (void)puts("The units are there already.");
        intent_print(cli, &intent);
        if (!cli->options.dry_run)
                return update_adopt_description(update, &intent)
                               ?: carry_out_rollback(update, &intent);
        (void)puts("Nothing was changed, because of --dry-run.");
        return EXIT_OK;
}

static int run(Cli *cli) {
        Diag diag = { 0 };
        int r;

        if (!cli->options.set && cli->args.n_items == 0)
                return cli_fail(
                        "No units given: name the units to roll back, or their set with --set=NAME");
        r = check_flags(cli, &diag);
        if (r < 0)
                return cli_fail_usage(cli, r, &diag);
        if (cli_connect(cli) < 0)
                return EXIT_FAILED;
        return update_run(&(Update){ cli, .record.kind = UPDATE_ROLLBACK }, roll_back_once);
}

const Command cmd_rollback = {
        .name = "rollback",
        .usage =
                "[--dry-run] [--parallel=N] [--healthy-for=SECONDS] [--block-attempts=N] [--no-revert] [--leave-data=UNIT] [--by=WHO] [--to=N] UNIT...|--set=NAME [--release=N] [--exact]",
        .summary = "Return units, or a set, to an earlier version",
        .description = "With --set, returns all units of a set to the newest complete release\n"
                       "before the last one. If they are there already, as after an apply that\n"
                       "has reverted itself, nothing changes.\n"
                       "\n"
                       "Otherwise returns each unit to the last content before its present one\n"
                       "that has not failed. Of a service with canaries, only these return.\n"
                       "Name units that need each other together.\n"
                       "\n"
                       "Units are replaced as 'fleetctl apply' does it. They keep their desired\n"
                       "states and their secrets, and none is created or destroyed. With --exact,\n"
                       "the set gets the units, instances and desired states of the release. No\n"
                       "job is run. A folder that is applied again brings its own contents back.\n"
                       "See docs/guides/updates.md.\n",
        .examples = { { "Return the set shop to its previous release", "--set=shop" },
                      { "Also bring back what was pruned, and destroy what was added",
                        "--set=shop --exact" },
                      { "Return only the instances of web to their previous version", "'web@*'" } },
        .flags = FLAG_TABLE(rows),
        TAKES_ANY(COMMAND_ARGS_UNITS),
        .run = run,
};
