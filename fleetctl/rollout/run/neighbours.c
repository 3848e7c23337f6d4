/* SPDX-License-Identifier: Apache-2.0 */

/* The reads for a rollout's dependents (../turn/dependents.h). The store cannot be searched for the
 * units that need a given one, so the states of whole machines are read. */

#include <stdio.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/rollout/run/private.h"
#include "fleetctl/units/expand.h"
#include "lib/base/collections/foreach.h"
#include "lib/base/env.h"

int run_read_machines(const Run *run, const StrList *machines, Page *ret_states, Diag *diag) {
        const Deadline deadline = deadline_begin(RUN_READ_RETRY_MS);
        int r;

        do {
                page_done(ret_states);
                r = client_list(run->cli->client, LIST_STATES, (ListScope){ .machines = machines },
                                ret_states, diag);
        } while (deadline_retries(&deadline, r));
        return r;
}

static int read_services(const Run *run, Snapshot *ret_services, Diag *diag) {
        _cleanup_(strlist_done) StrList prefixes = { 0 };
        Client *client = run->cli->client;
        int r = SELECTION_E_WHOLE;

        FOREACH_DEPENDENT (copy, &run->rollout.dependents.copies)
                name_add_family(copy->name, &prefixes);
        client_want_facts(client);
        if (run->snapshot->is_part)
                r = client_select(client, (Selection){ &prefixes, .wants_globals = true },
                                  &ret_services->units, &ret_services->states, diag);
        if (r <= 0)
                return r;
        snapshot_done(ret_services);
        return snapshot_read(client, &prefixes, ret_services, diag);
}

/* Names the first copy that has been awaited for long. */
static void report(Run *run) {
        const uint64_t now_us = env_system_us();

        FOREACH_DEPENDENT (copy, &run->rollout.dependents.copies) {
                if (!copy->is_reached || copy->state != DEPENDENT_RETURNING || copy->away_us == 0 ||
                    now_us - copy->away_us < RUN_FIRST_REPORT_US || now_us < run->next_report_us)
                        continue;
                (void)fprintf(stderr, "Waiting for %s to return\n", copy->name);
                run->next_report_us = now_us + RUN_REPORT_US;
        }
}

int run_read_dependents(Run *run, Diag *diag) {
        _cleanup_(snapshot_done) Snapshot services = { 0 };

        if (run->rollout.dependents.copies.n_items == 0)
                return 0;
        report(run);
        return read_services(run, &services, diag)
                       ?: rollout_observe_dependents(&run->rollout, &services);
}

/* An update of 2.4.0 has stored the copies that it has restarted, as "UNIT MACHINE HASH". */
static void add_stored(Rollout *rollout, const StrList *entries) {
        FOREACH_IN_ARRAY (char *, entry, entries->items, entries->n_items) {
                _cleanup_(freep) char *words = xstrdup(*entry);
                char *rest = words;
                const char *name = strsep(&rest, " "), *machine = strsep(&rest, " ");
                Dependent *copy = machine ? rollout_add_dependent(rollout, name, machine) : NULL;

                if (copy)
                        copy->is_reached = copy->was_up = true;
        }
}

int run_find_dependents(Run *run, Diag *diag) {
        _cleanup_(strlist_done) StrList machines = { 0 };
        _cleanup_(page_done) Page states = { 0 };
        const UpdateRecord *update = run->rollout.policy->update;
        const Deadline deadline = deadline_begin(RUN_READ_RETRY_MS);
        bool needs_all = false;
        int r = 0;

        FOREACH_STEP (step, &run->rollout) {
                const Change *change = step->change;

                if (step->reach == REACH_NONE)
                        continue;
                if (change->machine || change->current->machine_id)
                        xstrlist_add_once(&machines,
                                          change->machine ?: change->current->machine_id);
                else
                        needs_all |= change_has_state(change);
        }
        if (!run->snapshot->is_whole && (needs_all || machines.n_items > 0))
                r = run_read_machines(run, needs_all ? NULL : &machines, &states, diag);
        if (r < 0)
                return r;
        rollout_find_dependents(&run->rollout,
                                run->snapshot->is_whole ? &run->snapshot->states : &states);
        if (update)
                add_stored(&run->rollout, &update->progress.dependents);
        do
                r = run_read_dependents(run, diag);
        while (deadline_retries(&deadline, r));
        return r < 0 ? r : 0;
}
