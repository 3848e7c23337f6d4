/* SPDX-License-Identifier: Apache-2.0 */

/* A pruned unit has no record while it stops, so a repeated command does not find it among its changes.
 * But its machine still reports it, and the set's releases still name it. */

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/release/release.h"
#include "fleetctl/units/lost.h"
#include "fleetctl/units/wait.h"
#include "lib/base/collections/foreach.h"
#include "lib/model/entity/service.h"

static int add_units(Client *client, const char *set, uint64_t number, StrList *ret_names,
                     Diag *diag) {
        _cleanup_(releases_record_done) ReleasesRecord record = { 0 };
        const int r = releases_get(client, set, number, &record, diag);

        FOREACH_IN_ARRAY (const ReleaseContent, content, record.of_one.contents,
                          record.of_one.n_contents)
                FOREACH_IN_ARRAY (char *, name, content->units.items, content->units.n_items)
                        xstrlist_add(ret_names, *name);
        return r == -ENOENT ? 0 : r;
}

/* Adds the units of all releases that the cluster keeps, and sorts the list. */
static int list_released(Client *client, const char *set, StrList *ret_names, Diag *diag) {
        _cleanup_(releases_record_done) ReleasesRecord record = { 0 };
        int r = releases_get(client, set, 0, &record, diag);

        for (size_t i = 0; r == 0 && i < record.n_releases; i++)
                r = add_units(client, set, record.releases[i].number, ret_names, diag);
        strlist_sort(ret_names);
        return r;
}

static bool is_unknown(const Intent *intent, const char *name) {
        return name && !snapshot_unit(&intent->cluster, name) &&
               !folder_find(&intent->folder, name);
}

static bool reports_unknown(const Intent *intent) {
        const Page *states = &intent->cluster.states;

        FOREACH_IN_ARRAY (const UnitState, state, states->states, states->n_states)
                if (is_unknown(intent, state->name))
                        return true;
        return false;
}

static bool has_unknown(const Intent *intent, const StrList *names) {
        FOREACH_IN_ARRAY (char *, name, names->items, names->n_items)
                if (is_unknown(intent, *name))
                        return true;
        return false;
}

static bool is_released(const StrList *released, const char *name) {
        return strlist_has_sorted(released, name) ||
               strlist_has_sorted(released, service_name(name).text);
}

/* The names of a set's releases, which are read when they are first needed. */
typedef struct Released {
        Client *client;
        const char *set;
        const Intent *intent;
        StrList names;
        bool is_read;
        int error;
        Diag diag;
} Released;

static bool was_pruned(const char *name, void *userdata) {
        Released *released = userdata;

        if (!is_unknown(released->intent, name))
                return false;
        if (!released->is_read)
                released->error = list_released(released->client, released->set, &released->names,
                                                &released->diag);
        released->is_read = true;
        return is_released(&released->names, name);
}

int release_confirm_pruned(const Cli *cli, const char *set, const Intent *intent) {
        Released released = { cli->client, set, intent };
        const int code = set && *set ? lost_confirm_earlier(cli->client, was_pruned, &released)
                                     : EXIT_OK;

        strlist_done(&released.names);
        return released.error < 0
                       ? cli_fail_because("Cannot check that the pruned units have stopped",
                                          released.error, &released.diag)
                       : code;
}

int release_await_pruned(const Cli *cli, const char *set, const Intent *intent) {
        _cleanup_(strlist_done) StrList released = { 0 }, names = { 0 };
        _cleanup_(page_done) Page states = { 0 };
        const bool is_whole = intent->cluster.is_whole;
        Diag diag = { 0 };
        int r;

        if (!set || !*set || (is_whole && !reports_unknown(intent)))
                return EXIT_OK;
        r = list_released(cli->client, set, &released, &diag);
        /* Only the list of all states has the copies of a destroyed global unit. */
        if (r == 0 && (is_whole || has_unknown(intent, &released)))
                r = client_list(cli->client, LIST_STATES, (ListScope){ 0 }, &states, &diag);
        if (r < 0)
                return cli_fail_because("Cannot check that the pruned units have stopped", r,
                                        &diag);

        FOREACH_IN_ARRAY (const UnitState, state, states.states, states.n_states)
                if (is_unknown(intent, state->name) && is_released(&released, state->name))
                        xstrlist_add_once(&names, state->name);
        return remove_await_earlier(cli, &states, &names);
}
