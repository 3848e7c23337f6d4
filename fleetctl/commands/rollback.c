/* SPDX-License-Identifier: Apache-2.0 */

/* rollback: returns units to an earlier content. That content is put into a Folder, and rolled out as
 * apply would. */

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

#include "fleetctl/apply/intent.h"
#include "fleetctl/apply/scaled.h"
#include "fleetctl/apply/versions.h"
#include "fleetctl/client/secrets.h"
#include "fleetctl/client/sets.h"
#include "fleetctl/folder/set.h"
#include "fleetctl/rollout/run.h"
#include "fleetctl/units/found.h"
#include "lib/unit/quadlet.h"
#include "lib/unit/unit-name.h"

static const Flag rows[] = {
        TO_FLAG("Return to this version of 'fleetctl history', even if it has failed"),
        { .name = "set",
          .metavar = "NAME",
          .help = "Instead of naming units: undo the last apply that changed this set",
          FLAG_SETS(set) },
        UPDATE_FLAGS,
};
static const FlagTable flags = { rows, ELEMENTSOF(rows) };

/* Units keep their desired states. */
static int want(Folder *folder, const Unit *unit, const UnitFile *file) {
        return folder_add(folder, unit->name, unit->name, file, unit_desired(unit));
}

/* --- named units --- */

/* A unit that was named, or that a pattern selects. */
typedef struct Candidate {
        const Unit *unit; /* borrowed */
        UnitVersions versions;
        const UnitVersion *former; /* borrowed from these, or a sibling's; NULL = there is none */
        char *template;            /* owned; of an instance, or the unit's own name */
        Diag why_not;
        bool is_canary;
} Candidate;

static int candidate_read(const Cli *cli, const Unit *unit, Candidate *ret_candidate, Diag *diag) {
        UnitVersions *versions = &ret_candidate->versions;
        size_t number = cli->options.to.value;
        int r = client_get_versions(cli->client, unit->name, versions, diag);

        ret_candidate->unit = unit;
        if (r < 0)
                return r;

        while (!cli->options.to.is_given && number < versions->n_versions &&
               versions->versions[number].has_failed)
                number++;
        if (number > cli->options.to.value && number == versions->n_versions)
                (void)diag_set(&ret_candidate->why_not, 0,
                               "all former versions of %s have failed; see: fleetctl history %s",
                               unit->name, unit->name);
        else if (versions_get(versions, number, &ret_candidate->why_not))
                ret_candidate->former = &versions->versions[number];
        return service_name(unit->name, &ret_candidate->template);
}

/* A canary is ahead of its template: it had the template's content, and has another. It returns to the
 * template's, even past earlier canary versions, unless it was named alone. */
static void find_canary(Candidate *candidate, const Unit *template, bool is_alone) {
        const UnitVersions *versions = &candidate->versions;

        if (!unit_name_is_instance(candidate->unit->name) || !candidate->former || !template ||
            !template->options)
                return;
        for (const UnitVersion *version = candidate->former;
             version < versions->versions + versions->n_versions; version++) {
                candidate->is_canary = unit_file_equals(version->options, template->options);
                if (candidate->is_canary)
                        candidate->former = version;
                if (candidate->is_canary || is_alone)
                        return;
        }
}

/* An instance that was added after the last update has no history, and follows its siblings. */
static void follow_sibling(Candidate *candidate, const Candidate *candidates, size_t n) {
        for (const Candidate *other = candidates; !candidate->former && other < candidates + n;
             other++)
                if (other->former && streq(other->template, candidate->template) &&
                    candidate->unit->options && other->unit->options &&
                    unit_file_equals(other->unit->options, candidate->unit->options)) {
                        candidate->former = other->former;
                        candidate->is_canary = other->is_canary;
                }
}

/* Are there canaries of the service whose content this unit has never had? */
static bool is_behind(const Candidate *candidate, const Candidate *candidates, size_t n) {
        for (const Candidate *other = candidates; !candidate->is_canary && other < candidates + n;
             other++)
                if (other->is_canary && streq(other->template, candidate->template) &&
                    !unit_file_equals(other->unit->options, candidate->unit->options))
                        return true;
        return false;
}

static int want_candidates(const Cli *cli, Candidate *candidates, size_t n, Intent *intent,
                           Diag *diag) {
        int r = 0;

        for (size_t i = 0; !cli->options.to.is_given && i < n; i++)
                find_canary(&candidates[i], snapshot_unit(&intent->cluster, candidates[i].template),
                            n == 1);
        for (size_t i = 0; !cli->options.to.is_given && i < n; i++)
                follow_sibling(&candidates[i], candidates, n);
        for (const Candidate *candidate = candidates; r == 0 && candidate < candidates + n;
             candidate++) {
                if (is_behind(candidate, candidates, n))
                        r = want(&intent->folder, candidate->unit, candidate->unit->options);
                else if (candidate->former)
                        r = want(&intent->folder, candidate->unit, candidate->former->options);
                else
                        r = diag_set(diag, -ENOENT, "%s", candidate->why_not.message);
        }
        return r;
}

/* Reads the units with their templates; or all, if any unit may activate or join one of them. */
static int read_cluster(const Cli *cli, const Found *found, Snapshot *ret_cluster, Diag *diag) {
        _cleanup_(strlist_done) StrList prefixes = { 0 };
        int r = 0;

        for (const Unit *unit = found->units; r == 0 && unit < found->units + found->n_units;
             unit++) {
                if (unit_desired(unit) == JOB_STATE_LOADED ||
                    quadlet_kind(unit->name) == QUADLET_POD)
                        return snapshot_read(cli->client, NULL, ret_cluster, diag);
                r = strlist_add_bytes(&prefixes, unit->name,
                                      strchr(unit->name, '@') ? strcspn(unit->name, "@") + 1
                                                              : strlen(unit->name));
        }
        return r < 0 ? r : snapshot_read(cli->client, &prefixes, ret_cluster, diag);
}

static int want_named(const Cli *cli, const Found *found, Intent *intent, Diag *diag) {
        _cleanup_(freep) Candidate *candidates = calloc(found->n_units, sizeof(*candidates));
        int r = 0;

        if (!candidates)
                return -ENOMEM;
        for (size_t i = 0; r == 0 && i < found->n_units; i++)
                r = candidate_read(cli, &found->units[i], &candidates[i], diag);
        if (r == 0)
                r = read_cluster(cli, found, &intent->cluster, diag);
        if (r == 0)
                r = want_candidates(cli, candidates, found->n_units, intent, diag);

        for (size_t i = 0; i < found->n_units; i++) {
                unit_versions_done(&candidates[i].versions);
                free(candidates[i].template);
        }
        return r;
}

/* --- a set --- */

static int want_version(Client *client, const SetChange *change, Intent *intent, Diag *diag) {
        const Unit *unit = snapshot_unit(&intent->cluster, change->unit);
        _cleanup_(unit_versions_done) UnitVersions versions = { 0 };
        int r;

        if (!unit) {
                (void)printf("%s has been destroyed since, and is not brought back.\n",
                             change->unit);
                return 0;
        }

        r = client_get_versions(client, unit->name, &versions, diag);
        if (r < 0)
                return r;
        for (size_t i = 0; i < versions.n_versions; i++)
                if (streq(versions.versions[i].hash, change->former) &&
                    versions.versions[i].options)
                        return want(&intent->folder, unit, versions.versions[i].options);
        return diag_set(diag, -ENOENT,
                        "the cluster no longer keeps version %.*s of %s; see: fleetctl history %s",
                        UNIT_HASH_SHORT, change->former, unit->name, unit->name);
}

static void print_untouched(const SetRecord *record, const Snapshot *cluster) {
        for (size_t i = 0; i < record->created.n_items; i++)
                if (snapshot_unit(cluster, record->created.items[i]))
                        (void)printf("%s was created by that apply, and stays; 'fleetctl destroy' "
                                     "removes it.\n",
                                     record->created.items[i]);
        for (size_t i = 0; i < record->pruned.n_items; i++)
                if (!snapshot_unit(cluster, record->pruned.items[i]))
                        (void)printf("%s was pruned by that apply; only a folder that has it "
                                     "brings it back.\n",
                                     record->pruned.items[i]);
}

static bool has_sibling(const Folder *folder, size_t n_units, const char *name) {
        for (size_t i = 0; i < n_units; i++)
                if (strncmp(folder->units[i].name, name, strcspn(name, "@") + 1) == 0 &&
                    streq(strrchr(folder->units[i].name, '.'), strrchr(name, '.')))
                        return true;
        return false;
}

/* The other instances keep their content, but must be up before a running one is stopped. */
static int want_siblings(Intent *intent) {
        const Snapshot *cluster = &intent->cluster;
        const size_t n_listed = intent->folder.n_units;
        int r = 0;

        for (size_t i = 0; r == 0 && i < cluster->units.n_units; i++) {
                const Unit *unit = &cluster->units.units[i];
                const UnitState *state = states_find(&cluster->states, unit->name, NULL);
                const Folder listed = { .units = intent->folder.units, .n_units = n_listed };

                if (state && unit->options && unit_name_is_instance(unit->name) &&
                    unit_desired(unit) == JOB_STATE_LAUNCHED && !folder_find(&listed, unit->name) &&
                    has_sibling(&listed, n_listed, unit->name))
                        r = want(&intent->folder, unit, unit->options);
        }
        return r;
}

static int want_set(const Cli *cli, Intent *intent, Diag *diag) {
        _cleanup_(set_record_done) SetRecord record = { 0 };
        int r = sets_get(cli->client, cli->options.set, &record, diag);

        if (r == 0)
                r = snapshot_read(cli->client, NULL, &intent->cluster, diag);
        for (size_t i = 0; r == 0 && i < record.n_changed; i++)
                r = want_version(cli->client, &record.changed[i], intent, diag);
        if (r < 0)
                return r;

        print_untouched(&record, &intent->cluster);
        folder_sort(&intent->folder);
        r = scaled_adopt(&intent->folder, &intent->cluster, "");
        return r < 0 ? r : want_siblings(intent);
}

/* --- the command --- */

static int check_flags(const Cli *cli, Diag *diag) {
        const Options *options = &cli->options;

        if (options->set && (cli->args.n_items > 0 || options->to.is_given))
                return diag_set(
                        diag, -EINVAL,
                        "--set already determines which units return to which version: leave "
                        "out --to and the units");
        if (options->set && set_name_check(options->set, diag) < 0)
                return diag_wrap(diag, -EINVAL, "--set");
        return rollout_check_flags(options, diag);
}

/* The history keeps no secret from being removed. */
static int repair_pins(Client *client, Folder *folder, Diag *diag) {
        _cleanup_(pins_done) Pins pins = { .client = client };
        _cleanup_(strlist_done) StrList gone = { 0 };
        int r = 0;

        for (size_t i = 0; r == 0 && i < folder->n_units; i++)
                r = pins_repair(&pins, folder->units[i].file, &gone, diag);
        for (size_t i = 0; r == 0 && i < gone.n_items; i++)
                (void)printf("The cluster no longer has the former value of the secret %s%s.\n",
                             gone.items[i],
                             secret_list_find(&pins.list, gone.items[i])
                                     ? "; the current one is used"
                                     : "");
        return r;
}

static int carry_out(const Cli *cli, Intent *intent, Diag *diag) {
        _cleanup_(strlist_done) StrList faults = { 0 };
        RolloutPolicy policy = rollout_policy(&cli->options);
        int r;

        folder_sort(&intent->folder);
        r = repair_pins(cli->client, &intent->folder, diag);
        if (r == 0)
                r = changes_find(&intent->folder, &intent->cluster,
                                 &(ChangesOptions){ .leaves_jobs = true }, &intent->changes,
                                 &faults);
        if (r == CHANGES_E_FAULTS)
                r = diag_set(diag, -EINVAL, "%s", faults.items[0]);
        if (r == 0)
                r = intent_print(cli, intent);
        if (r < 0)
                return cli_fail_because("Nothing was changed", r, diag);
        if (changes_are_none(&intent->changes))
                return EXIT_OK;

        policy.runs = RUNS_ARE_LEFT;
        return rollout_run(cli, &intent->changes, &intent->cluster, &policy, NULL);
}

static int run(Cli *cli) {
        _cleanup_(found_done) Found found = { 0 };
        _cleanup_(intent_done) Intent intent = { 0 };
        Diag diag = { 0 };
        int r;

        if (!cli->options.set && cli->args.n_items == 0)
                return cli_fail("No units given: name the units to roll back, or their set with "
                                "--set=NAME");
        r = check_flags(cli, &diag);
        if (r < 0)
                return cli_fail_usage(cli, r, &diag);
        if ((cli->options.set ? cli_connect(cli) : found_look_up(cli, &found)) < 0)
                return EXIT_FAILED;
        if (!cli->options.set && found.n_units == 0)
                return cli_fail("The cluster has no such unit");

        r = cli->options.set ? want_set(cli, &intent, &diag)
                             : want_named(cli, &found, &intent, &diag);
        return r < 0 ? cli_fail_because("Nothing was changed", r, &diag)
                     : carry_out(cli, &intent, &diag);
}

const Command cmd_rollback = {
        .name = "rollback",
        .usage = "[--to=N] [--parallel=N] [--healthy-for=SECONDS] [--block-attempts=N] "
                 "[--no-revert] [--by=WHO] UNIT...|--set=NAME",
        .summary = "Return units to an earlier version",
        .description = "Returns each unit to the last content before its present one that has\n"
                       "not failed, or to another one of 'fleetctl history'. Of a service with\n"
                       "canaries, only these return. Units keep their desired states, and no\n"
                       "job is run. Name those that need each other together: they are replaced\n"
                       "as 'fleetctl apply' does it. See docs/updates.md.\n"
                       "\n"
                       "A folder that is applied again brings its own contents back.\n",
        .flags = &flags,
        .args = COMMAND_ARGS_UNITS,
        .max_args = COMMAND_ARGS_ANY,
        .run = run,
};
