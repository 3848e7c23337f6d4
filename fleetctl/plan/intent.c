/* SPDX-License-Identifier: Apache-2.0 */

/* Reads a folder and the units that it depends on. Prints all problems with the folder at once. */

#include "fleetctl/plan/intent.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <sys/stat.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/client/access.h"
#include "fleetctl/client/secrets.h"
#include "fleetctl/folder/folder.h"
#include "fleetctl/folder/images.h"
#include "fleetctl/folder/project-id.h"
#include "fleetctl/folder/source.h"
#include "fleetctl/plan/changes.h"
#include "fleetctl/plan/contents.h"
#include "fleetctl/plan/data/data.h"
#include "fleetctl/plan/values.h"
#include "fleetctl/print/text.h"
#include "fleetctl/rollout/checks/newer.h"
#include "fleetctl/rollout/rollout.h"
#include "fleetctl/units/check.h"
#include "fleetctl/units/expand.h"
#include "lib/base/collections/foreach.h"
#include "lib/base/env.h"
#include "lib/unit/unit-name.h"

void intent_done(Intent *intent) {
        changes_done(&intent->changes);
        snapshot_done(&intent->cluster);
        data_list_done(&intent->data);
        FOREACH_IN_ARRAY (DataLoss, loss, intent->losses, intent->n_losses) {
                free(loss->why);
                free(loss->machine);
                strlist_done(&loss->names);
                strlist_done(&loss->former);
        }
        free(intent->losses);
        folder_done(&intent->folder);
        page_done(&intent->saved);
        strlist_done(&intent->resets);
        strlist_done(&intent->gone);
        strlist_done(&intent->lost);
        strlist_done(&intent->kept_by_units);
        free_text(intent->commit);
        update_list_done(&intent->updates);
        *intent = (Intent){ 0 };
}

void intent_read_updates(Client *client, Intent *intent) {
        (void)updates_list(client, &intent->updates, &(Diag){ 0 });
}

static int report_faults(const StrList *faults) {
        for (size_t i = 0; i < faults->n_items; i++)
                (void)cli_fail("%s", faults->items[i]);
        (void)cli_fail("Nothing was changed.");
        return -EINVAL;
}

static int read_folder(Cli *cli, Intent *intent) {
        _cleanup_(strlist_done) StrList faults = { 0 };
        int r = folder_read_with(intent->name, &cli->options.var_files, &cli->options.vars,
                                 &intent->folder, &faults);

        if (r == 0)
                lock_apply(intent->name, &intent->folder, &faults);
        if (r == 0)
                values_reset(intent, &cli->options.reset_vars, &faults);
        for (size_t i = 0; i < intent->folder.warnings.n_items; i++)
                cli_warn("%s", intent->folder.warnings.items[i]);
        if (r == 0 && intent->folder.n_units == 0 && !streq_optional(cli->options.prune, "all"))
                xstrlist_addf(&faults, "There are no unit files in %s", intent->name);
        intent->set = cli->options.set ?: intent->folder.set ?: "";
        return faults.n_items > 0 ? report_faults(&faults) : 0;
}

static int finish_variables(Intent *intent, const ReleasesRecord *releases) {
        _cleanup_(strlist_done) StrList faults = { 0 };
        const size_t n_printed = intent->folder.warnings.n_items;

        values_finish(intent, releases, &faults);
        for (size_t i = n_printed; i < intent->folder.warnings.n_items; i++)
                cli_warn("%s", intent->folder.warnings.items[i]);
        return faults.n_items > 0 ? report_faults(&faults) : 0;
}

/* Judges the new contents, once for each file. */
static void check_contents(Client *client, const Changes *changes, StrList *ret_faults) {
        _cleanup_(pins_done) Pins pins = { .client = client };
        const char *path = "";

        FOREACH_IN_ARRAY (const Change, change, changes->items, changes->n_items) {
                _cleanup_(strlist_done) StrList refusals = { 0 }, warnings = { 0 };

                if (!change_brings_content(change) || !change->file || streq(change->path, path))
                        continue;
                path = change->path;
                unit_check_submitted(&pins, change->name, change->file, &refusals, &warnings);
                for (size_t i = 0; i < refusals.n_items; i++)
                        faults_add(ret_faults, path, "%s", refusals.items[i]);
                for (size_t i = 0; i < warnings.n_items; i++)
                        cli_warn("%s: %s", path, warnings.items[i]);
        }
}

/* On a single machine, nothing is apart. */
static bool has_several_machines(Client *client) {
        _cleanup_(page_done) Page page = { 0 };

        return client_list(client, LIST_MACHINES, (ListScope){ 0 }, &page, &(Diag){ 0 }) < 0 ||
               page.n_machines > 1;
}

/* Checks the relations between units. Unchanged units get warnings, because the related unit may be
 * new, or may have moved. */
static void check_relations(Client *client, Intent *intent, StrList *ret_faults) {
        _cleanup_(strlist_done) StrList splits = { 0 }, warnings = { 0 };
        bool may_split;

        apart_find(&intent->folder, &intent->cluster, &intent->changes, &splits, &warnings);
        may_split = splits.n_items > 0 && has_several_machines(client);
        for (size_t i = 0; i < splits.n_items; i++)
                xstrlist_add(may_split ? ret_faults : &warnings, splits.items[i]);
        misspelt_find(&intent->folder, &intent->cluster, &intent->changes, ret_faults);
        linked_find_shared(intent, ret_faults);
        entry_ports_check(client, intent, ret_faults, &warnings);
        wait_for_find_hints(&intent->changes, &intent->cluster, &warnings);
        faults_sort(ret_faults);
        faults_sort(&warnings);
        for (size_t i = 0; i < warnings.n_items; i++)
                cli_warn("%s", warnings.items[i]);
}

/* `value` is that of --prune: NULL without the flag, and "" if it has no value. */
static Prune prune_of(const char *value) {
        if (!value)
                return PRUNE_NONE;
        return *value ? PRUNE_ALL : PRUNE_SET;
}

static void warn_without_entry(Client *client, const Changes *changes) {
        static const char name[] = "entry.service";
        _cleanup_(unit_done) Unit entry = { 0 };
        _cleanup_(whoami_done) Whoami whoami = { 0 };

        if (changes_search(changes, name) ||
            client_get_unit(client, name, &entry, &(Diag){ 0 }) < 0)
                return;
        /* The entry is in a set of its own, which a limited role does not see. */
        if (!entry.name && client_whoami(client, &whoami, &(Diag){ 0 }) == 0 &&
            role_is_limited(whoami.role))
                return;
        if (!entry.name)
                cli_warn(
                        "nothing serves Domain=, since the cluster has no entry; run: fleetctl apply --var EMAIL=ADDRESS /usr/share/fleet/entry");
        else if (unit_desired(&entry) != JOB_STATE_LAUNCHED)
                cli_warn(
                        "nothing serves Domain=, since the entry is stopped; run: fleetctl start %s",
                        name);
}

/* A failure to read the cluster's domains is ignored: the API refuses a duplicate domain anyway. */
static void check_domains(Client *client, const Intent *intent, StrList *ret_faults) {
        _cleanup_(domains_record_done) DomainsRecord cluster = { 0 };
        bool is_used = false;

        for (size_t i = 0; i < intent->folder.n_units; i++)
                is_used |= domain_is_used(intent->folder.units[i].file);
        if (!is_used)
                return;
        (void)client_domains(client, &cluster, &(Diag){ 0 });
        domains_find_rivals(&intent->folder, &cluster.claims, &intent->changes, ret_faults);
        if (ret_faults->n_items == 0)
                warn_without_entry(client, &intent->changes);
}

static int compare(const Cli *cli, Intent *intent) {
        _cleanup_(strlist_done) StrList faults = { 0 };
        const ChangesOptions options = {
                .set = intent->set,
                .take_from = cli->options.take_from,
                .takes_all = intent->saved.n_units > 0,
                .prune = prune_of(cli->options.prune),
                .gone = &intent->gone,
                .has_gates = true,
        };
        const char *project_id = project_id_of_folder(&intent->folder);
        Diag diag = { 0 };

        if (project_id && !options.takes_all && *intent->set) {
                project_id_check(project_id, intent->set, options.take_from, &intent->cluster.units,
                                 &faults);
                imported_find_replaced(intent);
        }
        if (faults.n_items == 0)
                (void)changes_find(&intent->folder, &intent->cluster, &options, &intent->changes,
                                   &faults);
        if (faults.n_items == 0)
                data_check_image_volumes(cli->client, intent, &faults);
        if (faults.n_items == 0)
                check_domains(cli->client, intent, &faults);
        if (faults.n_items == 0 && contents_spare_jobs(cli->client, intent, &diag) < 0)
                faults_add(&faults, "Error reading the cluster", "%s", diag.message);
        if (faults.n_items == 0)
                entry_rules_check(cli->client, intent, &faults);
        if (faults.n_items == 0)
                entry_links_check(cli->client, intent, &faults);
        if (faults.n_items == 0)
                check_contents(cli->client, &intent->changes, &faults);
        if (faults.n_items == 0)
                resources_check(cli->client, intent, &faults);
        if (faults.n_items == 0)
                check_relations(cli->client, intent, &faults);
        return faults.n_items > 0 ? report_faults(&faults) : 0;
}

/* Returns the exit code. */
static int check_flags(const Options *options, bool is_saved) {
        Diag diag = { 0 };

        if (options->prune && options->prune[0] && !streq(options->prune, "all"))
                return cli_fail("--prune takes no value but all");
        if (options->set && options->set[0] && set_name_check(options->set, &diag) < 0)
                return cli_fail("--set: %s", diag.message);
        if (is_saved &&
            options->vars.n_items + options->var_files.n_items + options->reset_vars.n_items > 0)
                return cli_fail(
                        "A saved plan already has its values: leave out --var, --var-file and --reset-var");
        if (is_saved && (options->prune || options->set || options->take_from))
                return cli_fail(
                        "A saved plan already says what is pruned, and which set its units belong to: leave out --prune, --set and --take-from");
        return EXIT_OK;
}

/* Pins the current versions of secrets. Fails if a saved plan pins other versions, because it would
 * bring back a value that has been replaced since. */
static int pin_secrets(Client *client, Folder *folder, bool is_saved, Diag *diag) {
        _cleanup_(pins_done) Pins pins = { .client = client };
        int r = 0;

        for (size_t i = 0; r == 0 && i < folder->n_units; i++) {
                _cleanup_(unit_file_freep) UnitFile *saved = NULL;
                const FolderUnit *unit = &folder->units[i];

                if (is_saved)
                        must(unit_file_copy(unit->file, &saved));
                r = pins_set(&pins, unit->file, diag);
                if (r == 0 && saved && !unit_file_equals(saved, unit->file))
                        r = diag_set(
                                diag, -ESTALE,
                                "a secret of %s has changed since the plan was made: plan again",
                                unit->name);
        }
        return r;
}

/* If the path looks like a unit file, as kubectl users may pass, prints advice and returns true. */
static bool report_unit_file(const char *path) {
        const char *dot = strrchr(path, '.');

        if (!dot || !unit_suffix_is_valid(dot + 1))
                return false;
        (void)cli_fail(
                "%s is a unit file: name the folder that it is in. For this file alone: fleetctl %s --replace %s",
                path, dot > path && dot[-1] == '@' ? "submit" : "start", path);
        return true;
}

static int complete_folder(Client *client, Intent *intent, bool is_saved, Diag *diag) {
        _cleanup_(strlist_done) StrList scaled = { 0 };
        int r = pin_secrets(client, &intent->folder, is_saved, diag);

        if (r != 0 || is_saved)
                return r;

        r = contents_find_scaled(client, intent->set, &intent->cluster, &scaled, diag);
        if (r == 0)
                scaled_adopt(&intent->folder, &intent->cluster, intent->set, &scaled);
        return r;
}

/* Reads the cluster, and completes the folder from it. Prints any error. The releases come first: units
 * that are older than those would look as if they had been rolled back. */
static int read_cluster(Client *client, Intent *intent, bool is_saved) {
        _cleanup_(releases_record_done) ReleasesRecord releases = { 0 };
        Diag diag = { 0 };
        int r = 0;

        if (!is_saved && intent->folder.variables.values.n_items > 0 && *intent->set)
                r = releases_get(client, intent->set, 0, &releases, &diag);
        if (r == 0)
                r = scope_read(client, &intent->folder, &intent->gone, intent->set,
                               &intent->cluster, &diag);
        if (r == 0 && !is_saved && finish_variables(intent, &releases) < 0)
                return -EINVAL;
        r = r ?: complete_folder(client, intent, is_saved, &diag);
        if (r < 0)
                (void)cli_fail_because("Error reading the cluster", r, &diag);
        else if (intent->folder.variables.uses.n_items > 0)
                values_finish_scaled(intent, &releases);
        return r;
}

static int check_data(Client *client, const Intent *intent) {
        _cleanup_(strlist_done) StrList faults = { 0 };
        Diag diag = { 0 };

        if (data_find_rivals(client, intent, &faults, &diag) < 0)
                faults_add(&faults, "Error reading the cluster", "%s", diag.message);
        return faults.n_items > 0 ? report_faults(&faults) : 0;
}

/* A saved plan has shown its values. */
static int check_restored(Client *client, const Intent *intent, bool is_saved, Diag *diag) {
        const int r = is_saved ? 0 : values_check_restored(intent, &intent->folder.given, diag);

        return r ?: newer_check(client, &intent->changes, &intent->cluster, diag);
}

int intent_read(Cli *cli, bool may_be_saved, Intent *ret_intent) {
        struct stat status;
        Diag diag = { 0 };
        bool is_file, is_saved;
        int r;

        assert(cli->args.n_items == 1);

        ret_intent->name = cli->args.items[0];
        is_file = stat(ret_intent->name, &status) == 0 && S_ISREG(status.st_mode);
        is_saved = may_be_saved && is_file;
        if ((is_file && !is_saved && report_unit_file(ret_intent->name)) ||
            check_flags(&cli->options, is_saved) != EXIT_OK)
                return -EINVAL;

        r = is_saved ? plan_file_read(ret_intent, &diag) : read_folder(cli, ret_intent);
        if (r < 0 && is_saved && !report_unit_file(ret_intent->name))
                (void)cli_fail_because(ret_intent->name, r, &diag);
        if (r == 0)
                r = cli_connect(cli);
        if (r < 0)
                return r;

        ret_intent->has_old_states = !client_await_reports(cli->client);
        if (may_be_saved)
                intent_read_updates(cli->client, ret_intent);
        r = read_cluster(cli->client, ret_intent, is_saved);
        if (r < 0)
                return r;
        r = compare(cli, ret_intent);
        if (r == 0 && check_restored(cli->client, ret_intent, is_saved, &diag) < 0) {
                (void)cli_fail_because("Nothing was changed", -ESTALE, &diag);
                return -ESTALE;
        }
        if (r == 0 && !is_saved && *ret_intent->set && !changes_are_none(&ret_intent->changes))
                ret_intent->commit = checkout_commit(ret_intent->name);
        if (r == 0)
                forecast_placement(cli->client, ret_intent);
        r = r ?: check_data(cli->client, ret_intent);
        return r == 0 && is_saved ? plan_file_check(ret_intent) : r;
}

int intent_find_changes(Intent *intent, ChangesOptions options, Diag *diag) {
        _cleanup_(strlist_done) StrList faults = { 0 };
        int r = changes_find(&intent->folder, &intent->cluster, &options, &intent->changes,
                             &faults);

        return r == CHANGES_E_FAULTS ? diag_set(diag, -EINVAL, "%s", faults.items[0]) : r;
}

void intent_print(const Cli *cli, const Intent *intent) {
        _cleanup_(buf_done) Buf text = xbuf_make();
        _cleanup_(freep) char *values = must_have(
                strlist_join(&intent->folder.variables.values, " "));
        /* A saved plan and a deployment lack the units that they leave alone. */
        const char *complete_set = intent->saved.n_units > 0 || intent->is_partial ? NULL
                                                                                   : intent->set;
        const ShowOptions options = { .folder = intent->name,
                                      .set = intent->set,
                                      .runs_jobs = intent->name,
                                      .n_strays = changes_count_strays(
                                              &intent->changes, &intent->cluster, complete_set),
                                      .with_values = cli->options.show_values };

        if (*values)
                text_print_line(stdout, "Variables: %s", values);
        if (intent->kept_from > 0)
                (void)printf("The deployable variables keep their values of release %" PRIu64
                             "; --var gives them others.\n",
                             intent->kept_from);
        FOREACH_IN_ARRAY (char *, kept, intent->kept_by_units.items, intent->kept_by_units.n_items)
                text_print_line(stdout,
                                "%s, which it was rolled back to; --var gives it another value.",
                                *kept);
        show_changes(&intent->changes, &options, &text);
        scaled_print(&intent->folder, &intent->cluster, intent->name, &text);
        imported_print_interruption(intent, &text);
        (void)fwrite(text.data, 1, text.n_bytes, stdout);
        (void)fflush(stdout);
}

/* A plan reads the states without their times. After an error, they stay 0. */
static void read_times(Client *client, const StrList *prefixes, const Page *states) {
        _cleanup_(page_done) Page now = { 0 };

        client_want_facts(client);
        if (client_list(client, LIST_STATES, (ListScope){ .units = prefixes }, &now, &(Diag){ 0 }) <
            0)
                return;
        FOREACH_IN_ARRAY (UnitState, state, states->states, states->n_states) {
                const UnitState *read = state->name
                                                ? states_find(&now, state->name, state->machine_id)
                                                : NULL;

                if (read)
                        state->facts = read->facts;
        }
}

/* Does the instance's record or state give a reason to ask whether it has lasted? */
static const UnitState *find_doubtful(const Intent *intent, const Change *change) {
        if (change->kind != CHANGE_CONTENT || !unit_name_is_instance(change->name) ||
            change->is_global || !health_is_up(change->health) ||
            (change->health == HEALTH_UP && !change->is_marked && !change->is_unconfirmed &&
             change->left_down.n_items == 0))
                return NULL;
        return states_find(&intent->cluster.states, change->name, NULL);
}

void intent_choose_canaries(const Cli *cli, Intent *intent) {
        _cleanup_(strlist_done) StrList prefixes = { 0 };
        const RolloutPolicy policy = rollout_policy(&cli->options);
        Changes *changes = &intent->changes;
        Snapshot *cluster = &intent->cluster;

        FOREACH_IN_ARRAY (const Change, change, changes->items, changes->n_items)
                if (cluster->dated_s == 0 && find_doubtful(intent, change))
                        name_add_family(change->name, &prefixes);
        if (prefixes.n_items > 0) {
                read_times(cli->client, &prefixes, &cluster->states);
                cluster->dated_s = env_system_wall_s();
        }
        FOREACH_IN_ARRAY (Change, change, changes->items, changes->n_items) {
                const UnitState *state = find_doubtful(intent, change);
                const uint32_t healthy_ms =
                        rollout_pace(&policy, &change->options, true).healthy_ms;

                if (state && !unit_state_has_lasted(state, healthy_ms, cluster->dated_s))
                        change->since_s = state->facts.since_s ?: 1;
        }
        canaries_choose(changes, cli->options.canary.value);
}

int intent_confirm_states(const Cli *cli, const Intent *intent) {
        const bool is_unchanged = changes_are_none(&intent->changes);
        Diag diag = { 0 };
        int r = is_unchanged || intent->has_old_states ? client_check_writable(cli->client, &diag)
                                                       : 0;

        if (r == 0 && intent->has_old_states)
                r = diag_set(
                        &diag, -ENOSPC,
                        "the store has just refused writes or been away, so the states of units may be out of date; try again");
        if (r == 0)
                return EXIT_OK;
        return cli_fail_because(is_unchanged ? "Cannot confirm that there is nothing to do"
                                             : "Nothing was changed",
                                r, &diag);
}
