/* SPDX-License-Identifier: Apache-2.0 */

/* scale: gives templates the instances 1 to N. These are wanted as if a folder had them, so they are
 * brought up as apply does. Only when all are well, those beyond N are destroyed, from the last. */

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

#include "fleetctl/apply/carry-out.h"
#include "fleetctl/apply/intent.h"
#include "fleetctl/folder/instances.h"
#include "fleetctl/units/remove.h"
#include "fleetctl/units/rollout.h"
#include "lib/unit/unit-name.h"

static const Flag rows[] = {
        { .name = "parallel",
          .metavar = "N",
          .fallback = "1",
          .help = "Destroy N instances at a time",
          .offset = offsetof(Options, parallel),
          .kind = FLAG_COUNT },
        HEALTHY_FOR_FLAG(
                "2", "An instance that fails within SECONDS after its start has failed to start"),
};
static const FlagTable flags = { rows, ELEMENTSOF(rows) };

/* One invocation. */
typedef struct Scale {
        StrList templates;
        StrList prefixes; /* of their instances' names */
        size_t *counts;   /* owned array, parallel to the templates */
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
        unsigned long count;

        if (!sign || !sign[1] || sign[1 + strspn(sign + 1, "0123456789")] != '\0')
                return diag_set(diag, -EINVAL,
                                "%.300s: expected TEMPLATE=NUMBER, as in web@.service=5", word);
        count = strtoul(sign + 1, NULL, 10);
        if (count > INSTANCES_MAX)
                return diag_set(diag, -EINVAL, "%.300s: the maximum is %d", word, INSTANCES_MAX);

        left = strndup(word, (size_t)(sign - word));
        if (!left || unit_name_mangle(left, &name) == -ENOMEM)
                return -ENOMEM;
        if (!name || unit_name_check(name, NULL) < 0 || !unit_name_is_template(name))
                return diag_set(diag, -EINVAL,
                                "%.300s: only a template can be scaled, as in web@.service=5",
                                word);
        if (strlist_has(&scale->templates, name))
                return diag_set(diag, -EINVAL, "%s is named twice", name);

        scale->counts[scale->templates.n_items] = count;
        if (strlist_add(&scale->templates, name) < 0)
                return -ENOMEM;
        return strlist_add_bytes(&scale->prefixes, name, strcspn(name, "@") + 1);
}

/* An instance that exists keeps its content. */
static int want_instances(Intent *intent, const char *name, size_t count, Diag *diag) {
        const Unit *template = snapshot_unit(&intent->cluster, name);
        _cleanup_(strlist_done) StrList names = { 0 };
        int r;

        if (!template || !template->options)
                return diag_set(diag, -ENOENT, "the cluster has no template %s: submit it first",
                                name);

        r = instances_up_to(name, count, &names, diag);
        for (size_t i = 0; r == 0 && i < names.n_items; i++) {
                const Unit *unit = snapshot_unit(&intent->cluster, names.items[i]);

                r = folder_add(&intent->folder, names.items[i], name,
                               unit && unit->options ? unit->options : template->options,
                               JOB_STATE_LAUNCHED);
        }
        return r;
}

static int find_changes(Client *client, Scale *scale, Diag *diag) {
        _cleanup_(strlist_done) StrList faults = { 0 };
        Intent *intent = &scale->intent;
        int r = intent_read_cluster(client, &scale->prefixes, &intent->cluster, diag);

        for (size_t i = 0; r == 0 && i < scale->templates.n_items; i++)
                r = want_instances(intent, scale->templates.items[i], scale->counts[i], diag);
        if (r < 0)
                return r;

        folder_sort(&intent->folder);
        r = changes_find(&intent->folder, &intent->cluster, &(ChangesOptions){ 0 },
                         &intent->changes, &faults);
        return r == CHANGES_E_FAULTS ? diag_set(diag, -EINVAL, "%s", faults.items[0]) : r;
}

static int compare_last_first(const void *a, const void *b) {
        return strverscmp(((const Unit *)b)->name, ((const Unit *)a)->name);
}

/* Returns the exit code. */
static int destroy_beyond(const Cli *cli, const Page *page, const char *template, size_t count) {
        _cleanup_(freep) Unit *units = calloc(page->n_units, sizeof(*units));
        const size_t n_parallel = cli->options.parallel.value;
        size_t n = 0;

        if (!units)
                return cli_fail("Out of memory");
        for (const Unit *unit = page->units; unit < page->units + page->n_units; unit++)
                if (instances_number(template, unit->name) > count)
                        units[n++] = (Unit){ .name = unit->name, .machine_id = unit->machine_id };
        qsort(units, n, sizeof(*units), compare_last_first);

        for (size_t i = 0; i < n; i += n_parallel)
                if (remove_units(cli, units + i, n - i < n_parallel ? n - i : n_parallel) !=
                    EXIT_OK)
                        return EXIT_FAILED;
        (void)printf("%s is scaled to %zu.\n", template, count);
        return EXIT_OK;
}

static int scale_carry_out(const Cli *cli, const Scale *scale) {
        const Changes *changes = &scale->intent.changes;
        const How how = { .n_parallel = 1,
                          .healthy_ms = (uint64_t)cli->options.healthy_for.value * 1000 };
        int code = changes->n_unchanged < changes->n_items ? carry_out(cli, changes, &how)
                                                           : EXIT_OK;

        for (size_t i = 0; code == EXIT_OK && i < scale->templates.n_items; i++)
                code = destroy_beyond(cli, &scale->intent.cluster.units, scale->templates.items[i],
                                      scale->counts[i]);
        return code;
}

static int run(Cli *cli) {
        _cleanup_(scale_done) Scale scale = { .counts = calloc(cli->args.n_items, sizeof(size_t)) };
        Diag diag = { 0 };
        Client *client;
        int r = scale.counts ? rollout_check(cli, &diag) : -ENOMEM;

        for (size_t i = 0; r == 0 && i < cli->args.n_items; i++)
                r = read_word(&scale, cli->args.items[i], &diag);
        if (r < 0)
                return cli_fail_usage(cli, r, &diag);
        if (cli_client(cli, &client) < 0)
                return EXIT_FAILED;

        r = find_changes(client, &scale, &diag);
        return r < 0 ? cli_fail_because("Nothing was changed", r, &diag)
                     : scale_carry_out(cli, &scale);
}

const Command cmd_scale = {
        .name = "scale",
        .usage = "[--parallel=N] [--healthy-for=SECONDS] TEMPLATE=NUMBER...",
        .summary = "Set the number of a template's instances",
        .description = "'fleetctl scale web@.service=5' makes web@1.service to web@5.service\n"
                       "run. Missing ones get the content of the cluster's template; those\n"
                       "that have failed or were stopped are started again. If all are well,\n"
                       "instances with higher numbers, up to 4096, are then destroyed one\n"
                       "after the other, the last one first. Others, such as web@blue.service,\n"
                       "are left alone.\n"
                       "\n"
                       "Templates whose instances need each other can be named together.\n",
        .flags = &flags,
        .args = COMMAND_ARGS_UNITS,
        .min_args = 1,
        .max_args = COMMAND_ARGS_ANY,
        .args_message = "Name a template and a number: fleetctl scale web@.service=5",
        .args_exit = EXIT_USAGE,
        .run = run,
};
