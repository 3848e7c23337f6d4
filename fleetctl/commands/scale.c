/* SPDX-License-Identifier: Apache-2.0 */

/* scale: gives templates the instances 1 to N. They are put into a Folder, and brought up as apply
 * would. Only when all are healthy are the instances beyond N destroyed, highest first. */

#include <stdio.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/client/access.h"
#include "fleetctl/client/client.h"
#include "fleetctl/folder/instances.h"
#include "fleetctl/release/gates.h"
#include "fleetctl/rollout/checks/newer.h"
#include "fleetctl/rollout/run.h"
#include "fleetctl/units/found.h"
#include "fleetctl/units/lost.h"
#include "fleetctl/units/wait.h"
#include "fleetctl/update/update.h"
#include "lib/base/collections/foreach.h"
#include "lib/base/number.h"
#include "lib/unit/needs.h"
#include "lib/unit/unit-name.h"

static const Flag rows[] = {
        PARALLEL_FLAG("1", "Destroy N instances at a time"),
        HEALTHY_FOR_FLAG(
                "2", "An instance that fails within SECONDS after its start has failed to start"),
        DEADLINE_FLAG,
        TRACE_FLAG,
};

typedef struct Scale {
        StrList templates;
        StrList prefixes; /* for each template, how its instances' names begin: "web@" */
        size_t *counts;   /* owned array; the wanted number of instances of each template */
        Intent intent;
} Scale;

static void scale_done(Scale *scale) {
        strlist_done(&scale->templates);
        strlist_done(&scale->prefixes);
        free(scale->counts);
        intent_done(&scale->intent);
}

static int read_word(Scale *scale, const char *word, Diag *diag) {
        _cleanup_(freep) char *left = NULL, *name = NULL;
        const char *sign = strchr(word, '=');
        uint64_t count = 0;
        const int r = sign ? number_parse_within(sign + 1, 0, INSTANCES_MAX, &count) : -EINVAL;

        if (!sign || r == -EINVAL)
                return diag_set(diag, -EINVAL,
                                "%.300s: expected TEMPLATE=NUMBER, as in web@.service=5", word);
        if (r < 0)
                return diag_set(diag, -EINVAL, "%.300s: the maximum is %d", word, INSTANCES_MAX);

        left = xstrndup(word, (size_t)(sign - word));
        must(unit_name_mangle(service_name_drop_star(left), &name));
        if (unit_name_check(name, NULL) < 0 || !unit_name_is_template(name))
                return diag_set(diag, -EINVAL,
                                "%.300s: only a template can be scaled, as in web@.service=5",
                                word);
        if (strlist_has(&scale->templates, name))
                return diag_set(diag, -EINVAL, "%s is named twice", name);

        scale->counts[scale->templates.n_items] = count;
        xstrlist_add(&scale->templates, name);
        xstrlist_add_bytes(&scale->prefixes, name, unit_name_family_bytes(name));
        return 0;
}

/* Adds the instances 1 to `count` (existing ones keep their content), and lists higher ones as gone. */
static int want_instances(Intent *intent, const char *name, size_t count, Diag *diag) {
        const Unit *template = snapshot_unit(&intent->cluster, name);
        _cleanup_(strlist_done) StrList names = { 0 };
        int r;

        if (!template || !template->options)
                return diag_set(diag, -ENOENT, "the cluster has no template %s: submit it first",
                                name);

        r = instances_up_to(name, count, &names, diag);
        if (r < 0)
                return r;
        for (size_t i = 0; i < names.n_items; i++) {
                const Unit *unit = snapshot_unit(&intent->cluster, names.items[i]);

                folder_add(&intent->folder, names.items[i], name,
                           unit && unit->options ? unit->options : template->options,
                           JOB_STATE_LAUNCHED);
        }
        for (size_t i = 0; i < intent->cluster.units.n_units; i++)
                if (instances_number(name, intent->cluster.units.units[i].name) > count)
                        xstrlist_add(&intent->gone, intent->cluster.units.units[i].name);
        return 0;
}

/* As with apply, a unit that a timer, socket or path unit activates is loaded but not started. */
static void load_activated(Intent *intent) {
        Folder *folder = &intent->folder;

        for (size_t i = 0; i < folder->n_units; i++)
                folder_load_activated(folder, folder->units[i].name, folder->units[i].file);
        FOREACH_IN_ARRAY (const Unit, unit, intent->cluster.units.units,
                          intent->cluster.units.n_units)
                if (unit->options && unit_desired(unit) == JOB_STATE_LAUNCHED)
                        folder_load_activated(folder, unit->name, unit->options);
}

/* Reads the templates, their instances, and the units in their After=, which may be jobs. */
static int read_cluster(Client *client, Scale *scale, Diag *diag) {
        Snapshot *cluster = &scale->intent.cluster;
        _cleanup_(strlist_done) StrList after = { 0 };
        int r = snapshot_read(client, &scale->prefixes, cluster, diag);

        if (r < 0)
                return r;
        FOREACH_IN_ARRAY (const Unit, unit, cluster->units.units, cluster->units.n_units)
                if (unit->options)
                        must(unit_needs_after(unit->options, unit->name, &after));
        if (after.n_items == 0)
                return 0;

        for (size_t i = 0; i < after.n_items; i++) {
                /* Drop the suffix: After=db.service may refer to the unit db.container. */
                after.items[i][strcspn(after.items[i], "@.")] = '\0';
                if (after.items[i][0])
                        xstrlist_add_once(&scale->prefixes, after.items[i]);
        }
        snapshot_done(cluster);
        return snapshot_read(client, &scale->prefixes, cluster, diag);
}

static int find_changes(Client *client, Scale *scale, Diag *diag) {
        Intent *intent = &scale->intent;
        int r = read_cluster(client, scale, diag);

        for (size_t i = 0; r == 0 && i < scale->templates.n_items; i++)
                r = want_instances(intent, scale->templates.items[i], scale->counts[i], diag);
        if (r < 0)
                return r;

        folder_sort(&intent->folder);
        load_activated(intent);
        r = intent_find_changes(
                intent,
                (ChangesOptions){ .gone = &intent->gone, .has_gates = true, .starts_ended = true },
                diag);
        /* Skip instances newer than a restored store: they would restart with older content. */
        FOREACH_IN_ARRAY (Change, change, intent->changes.items, intent->changes.n_items)
                if (change->differs && change->kind != CHANGE_PRUNE)
                        change->kind = CHANGE_NONE;
        for (size_t i = 0; r == 0 && i < scale->templates.n_items; i++)
                r = gates_follow_releases(
                        client, snapshot_unit(&intent->cluster, scale->templates.items[i]), intent,
                        diag);
        return r ?: newer_check(client, &intent->changes, &intent->cluster, diag);
}

/* Warns if the template is being updated: that update misses instances created after it began. */
static void note_update(Client *client, const Unit *template) {
        _cleanup_(releases_record_done) ReleasesRecord record = { 0 };

        if (template->set && releases_get(client, template->set, 0, &record, &(Diag){ 0 }) == 0 &&
            record.outcome == RELEASE_IN_PROGRESS && strlist_has(&record.services, template->name))
                (void)cli_fail(
                        "Note: %s is being updated, and new instances get the former version. Repeat that update when it has ended.",
                        template->name);
}

/* Waits for the surplus instances that an earlier command has destroyed, but has not seen stop. */
static int await_surplus(const Cli *cli, const Scale *scale, size_t i) {
        const Snapshot *cluster = &scale->intent.cluster;
        const char *template = scale->templates.items[i];
        const bool is_global = found_is_global(snapshot_unit(cluster, template));
        _cleanup_(strlist_done) StrList names = { 0 };
        _cleanup_(page_done) Page all = { 0 };
        const Page *states = is_global ? &all : &cluster->states;
        Diag diag = { 0 };
        /* Only the list of all states has the copies of a destroyed global unit. */
        const int r = is_global
                              ? client_list(cli->client, LIST_STATES, (ListScope){ 0 }, &all, &diag)
                              : 0;

        if (r < 0)
                return cli_fail_because("Cannot check that the other instances have stopped", r,
                                        &diag);
        FOREACH_IN_ARRAY (const UnitState, state, states->states, states->n_states)
                if (state->name && instances_number(template, state->name) > scale->counts[i] &&
                    !snapshot_unit(cluster, state->name))
                        xstrlist_add_once(&names, state->name);
        return remove_await_earlier(cli, states, &names);
}

static bool is_surplus(const char *name, void *userdata) {
        const Scale *scale = userdata;

        for (size_t i = 0; i < scale->templates.n_items; i++)
                if (instances_number(scale->templates.items[i], name) > scale->counts[i])
                        return true;
        return false;
}

static int scale_carry_out(const Cli *cli, const Scale *scale) {
        RolloutPolicy policy = rollout_policy(&cli->options);
        Diag diag = { 0 };
        int r = 0, code;

        policy.runs = RUNS_ARE_LEFT;
        policy.watches_always = true;
        policy.n_pruned_at_once = policy.parallel.value;
        for (size_t i = 0; changes_count(&scale->intent.changes, CHANGE_CREATE) > 0 &&
                           i < scale->templates.n_items;
             i++)
                note_update(cli->client,
                            snapshot_unit(&scale->intent.cluster, scale->templates.items[i]));
        for (size_t i = 0;
             r == 0 && !changes_are_none(&scale->intent.changes) && i < scale->templates.n_items;
             i++)
                r = update_stop_all(cli->client, scale->templates.items[i], "fleetctl scale",
                                    &diag);
        if (r < 0)
                return cli_fail_because(
                        "Nothing was changed: cannot stop the update that is in progress", r,
                        &diag);
        code = intent_confirm_states(cli, &scale->intent)
                       ?: rollout_run(cli, &scale->intent.changes, &scale->intent.cluster, &policy,
                                      NULL);
        for (size_t i = 0; code == EXIT_OK && i < scale->templates.n_items; i++)
                code = await_surplus(cli, scale, i);
        code = code ?: lost_confirm_earlier(cli->client, is_surplus, (void *)scale);
        for (size_t i = 0; code == EXIT_OK && i < scale->templates.n_items; i++)
                (void)printf("%s is scaled to %zu.\n", scale->templates.items[i], scale->counts[i]);
        return code;
}

static int run(Cli *cli) {
        _cleanup_(scale_done)
                Scale scale = { .counts = xcalloc(cli->args.n_items, sizeof(size_t)) };
        Diag diag = { 0 };
        int r = 0;

        for (size_t i = 0; r == 0 && i < cli->args.n_items; i++)
                r = read_word(&scale, cli->args.items[i], &diag);
        if (r < 0)
                return cli_fail_usage(cli, r, &diag);
        if (cli_connect(cli) < 0)
                return EXIT_FAILED;

        scale.intent.has_old_states = !client_await_reports(cli->client);
        r = update_await_deployments(cli->client, &scale.templates, &diag);
        if (r >= 0)
                r = find_changes(cli->client, &scale, &diag);
        return r < 0 ? cli_fail_because("Nothing was changed", r, &diag)
                     : scale_carry_out(cli, &scale);
}

const Command cmd_scale = {
        .name = "scale",
        .usage = "[--parallel=N] [--healthy-for=SECONDS] [--block-attempts=N] TEMPLATE=NUMBER...",
        .summary = "Set the number of a template's instances",
        .description = "'fleetctl scale web@.service=5' makes web@1.service to web@5.service\n"
                       "run. Missing ones get the content of the cluster's template; those\n"
                       "that have failed or were stopped are started again. If all are healthy,\n"
                       "instances with higher numbers, up to 4096, are then destroyed one\n"
                       "after the other, the last one first. Others, such as web@blue.service,\n"
                       "are left alone.\n"
                       "\n"
                       "Templates whose instances need each other can be named together.\n",
        .examples = { { "Run five instances of web@.service", "web@.service=5" } },
        .flags = FLAG_TABLE(rows),
        TAKES_ONE_OR_MORE(COMMAND_ARGS_UNITS,
                          "Name a template and a number: fleetctl scale web@.service=5",
                          EXIT_USAGE),
        .check = rollout_check_flags,
        .run = run,
};
