/* SPDX-License-Identifier: Apache-2.0 */

/* A pruned unit has no record while it stops, so a repeated command does not find it among its changes.
 * The set's releases still name it. A release that prunes is complete only once such units have
 * stopped, so they are looked for only after an update that was not complete. */

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/release/release.h"
#include "fleetctl/units/wait.h"
#include "lib/base/collections/foreach.h"
#include "lib/model/entity/service.h"

/* Adds the units of all releases that the cluster keeps, and sorts the list. */
static int list_released(const ReleaseLog *log, StrList *ret_names, Diag *diag) {
        FOREACH_IN_ARRAY (const Release, release, log->before.releases, log->before.n_releases) {
                _cleanup_(releases_record_done) ReleasesRecord record = { 0 };
                const int r = releases_get(log->cli->client, log->set, release->number, &record,
                                           diag);

                if (r < 0 && r != -ENOENT)
                        return r;
                FOREACH_IN_ARRAY (const ReleaseContent, content, record.of_one.contents,
                                  record.of_one.n_contents)
                        FOREACH_IN_ARRAY (char *, name, content->units.items,
                                          content->units.n_items)
                                xstrlist_add(ret_names, *name);
        }
        strlist_sort(ret_names);
        return 0;
}

static bool is_unknown(const Intent *intent, const char *name) {
        return name && !snapshot_unit(&intent->cluster, name) &&
               !folder_find(&intent->folder, name);
}

static bool reports_unknown(const Intent *intent, const Page *states) {
        FOREACH_IN_ARRAY (const UnitState, state, states->states, states->n_states)
                if (is_unknown(intent, state->name))
                        return true;
        return false;
}

int release_await_pruned(const ReleaseLog *log) {
        _cleanup_(strlist_done) StrList released = { 0 }, names = { 0 };
        _cleanup_(page_done) Page states = { 0 };
        const Intent *intent = log->intent;
        Diag diag = { 0 };
        int r;

        if (log->before.n_releases == 0 || log->before.outcome == RELEASE_COMPLETE ||
            (intent->cluster.is_whole && !reports_unknown(intent, &intent->cluster.states)))
                return EXIT_OK;
        /* Only the list of all states has the copies of a destroyed global unit. */
        r = list_released(log, &released, &diag)
                    ?: client_list(log->cli->client, LIST_STATES, (ListScope){ 0 }, &states, &diag);
        if (r < 0)
                return cli_fail_because("Cannot check that the pruned units have stopped", r,
                                        &diag);

        FOREACH_IN_ARRAY (const UnitState, state, states.states, states.n_states)
                if (is_unknown(intent, state->name) &&
                    (strlist_has_sorted(&released, state->name) ||
                     strlist_has_sorted(&released, service_name(state->name).text)))
                        xstrlist_add_once(&names, state->name);
        return remove_await_earlier(log->cli, &states, &names);
}
