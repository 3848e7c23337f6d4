/* SPDX-License-Identifier: Apache-2.0 */

/* destroy --set: an apply that prunes everything, so it stops a running update of the set like any
 * other. The set's records go last, so that the same command can finish what has been left. */

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/folder/instances.h"
#include "fleetctl/units/found.h"
#include "fleetctl/update/update.h"
#include "lib/base/collections/foreach.h"
#include "lib/model/entity/service.h"

/* Instances that `scale` has added are in no set, and go with their template. */
static bool is_part(const Intent *intent, const Unit *unit) {
        const Unit *template = snapshot_unit(&intent->cluster, service_name(unit->name).text);

        if (unit->set && *unit->set)
                return streq(unit->set, intent->set);
        return template && streq_optional(template->set, intent->set) &&
               instances_number(template->name, unit->name) > 0;
}

/* Reads the cluster, and lists the set's units in `gone`. */
static int read_units(Client *client, Intent *intent, Diag *diag) {
        const Page *units = &intent->cluster.units;
        const int r = scope_read(client, &intent->folder, &intent->gone, intent->set,
                                 &intent->cluster, diag);

        strlist_done(&intent->gone);
        FOREACH_IN_ARRAY (const Unit, unit, units->units, units->n_units)
                if (is_part(intent, unit))
                        xstrlist_add(&intent->gone, unit->name);
        return r;
}

static int plan(Client *client, Intent *intent, Diag *diag) {
        int r;

        intent_read_updates(client, intent);
        r = read_units(client, intent, diag);
        /* Of a large cluster, instances are read only once their template is known. */
        if (r == 0 && intent->cluster.is_part) {
                snapshot_done(&intent->cluster);
                r = read_units(client, intent, diag);
        }
        return r ?: intent_find_changes(intent, (ChangesOptions){ .gone = &intent->gone }, diag);
}

static int remove_once(Update *update) {
        Cli *cli = update->cli;
        _cleanup_(intent_done) Intent intent = { .name = "the removal", .set = cli->options.set };
        _cleanup_(strlist_done) StrList faults = { 0 };
        Diag diag = { 0 };
        const int r = plan(cli->client, &intent, &diag);
        int code;

        if (r < 0)
                return cli_fail_because("Error reading the cluster", r, &diag);
        if (intent.gone.n_items == 0 && !update->has_stopped_other &&
            !service_name_is_set(cli->client, intent.set)) {
                (void)cli_fail("The set %s does not exist.", intent.set);
                if (cli->options.strict)
                        return EXIT_FAILED;
        }
        resources_check_pruned(cli->client, &intent.changes, &faults);
        FOREACH_IN_ARRAY (char *, fault, faults.items, faults.n_items)
                (void)cli_fail("%s", *fault);
        if (faults.n_items > 0)
                return cli_fail("Nothing was destroyed.");
        update_name_removal(update, intent.set);
        code = update_begin(update, &intent);
        return code != EXIT_OK ? code : carry_out_apply(update, &intent);
}

static int delete_records(Client *client, const char *set, Diag *diag) {
        _cleanup_(releases_record_done) ReleasesRecord releases = { 0 };
        int r;

        client->owner = (ClientOwner){ 0 }; /* the update has ended */
        r = releases_get(client, set, 0, &releases, diag);
        if (r == 0 && releases.outcome == RELEASE_IN_PROGRESS)
                return diag_set(diag, -EBUSY, "another update of it has begun");
        if (r == 0 && releases.n_releases > 0)
                r = releases_put(client, set, &(ReleasesRecord){ .serial = releases.serial + 1 },
                                 diag);
        return r ?: sets_delete(client, set, diag);
}

int set_remove(Cli *cli) {
        const char *set = cli->options.set;
        Diag diag = { 0 };
        int r = set_name_check(set, &diag);

        if (r < 0)
                return cli_fail("--set: %s", diag.message);
        if (cli->args.n_items > 0 || cli->options.no_block)
                return cli_fail(
                        "--set destroys all units of the set, and waits for that: leave out %s",
                        cli->options.no_block ? "--no-block" : "the units");
        if (cli_connect(cli) < 0 ||
            update_run(&(Update){ cli, .record.kind = UPDATE_APPLY }, remove_once) != EXIT_OK)
                return EXIT_FAILED;
        r = delete_records(cli->client, set, &diag);
        return r < 0 ? cli_fail_because("Cannot delete the releases of the set", r, &diag)
                     : EXIT_OK;
}
