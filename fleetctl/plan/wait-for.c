/* SPDX-License-Identifier: Apache-2.0 */

#include "lib/unit/options/wait-for.h"

#include <sys/param.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/folder/folder.h"
#include "fleetctl/plan/changes.h"
#include "lib/base/collections/foreach.h"
#include "lib/model/readiness.h"
#include "lib/unit/needs.h"
#include "lib/unit/unit-name.h"

void wait_for_find_circle(const Folder *folder, const Snapshot *cluster, const Changes *changes,
                          StrList *ret_faults) {
        _cleanup_(start_order_done) StartOrder order = { 0 };
        const char *name = NULL;
        Diag diag = { 0 };
        int r;

        for (size_t i = 0; i < folder->n_units; i++)
                must(start_order_add(&order, folder->units[i].name, folder->units[i].file, true));
        FOREACH_IN_ARRAY (const Unit, unit, cluster->units.units, cluster->units.n_units)
                if (!changes_get(changes, unit->name))
                        must(start_order_add(&order, unit->name, unit->options, false));
        r = start_order_check(&order, &name, &diag);
        check_oom(r);
        if (r == -ELOOP)
                faults_add(ret_faults, folder_find(folder, name)->path, "%s", diag.message);
}

/* Judges a unit that is not in the folder. Unless it is a job, its machine may yet restart it. */
static Readiness judge_other(const Snapshot *cluster, const Unit *unit) {
        const UnitState *state = states_find(&cluster->states, unit->name, NULL);

        if (state && health_is_up(unit_state_health(state, EXPECT_START).health))
                return READINESS_READY;
        if (unit_desired(unit) != JOB_STATE_LAUNCHED)
                return READINESS_STOPPED;
        if (snapshot_is_stranded(cluster, unit))
                return READINESS_ABSENT;
        return state && streq_optional(state->active, "failed") ? READINESS_FAILED
                                                                : READINESS_STARTING;
}

/* The best readiness that the awaited unit can reach once the changes are made. */
static Readiness foresee(const Changes *changes, const Snapshot *cluster, const char *awaited) {
        Readiness best = unit_name_is_template(awaited) ? READINESS_NO_INSTANCE : READINESS_MISSING;

        FOREACH_IN_ARRAY (const Change, change, changes->items, changes->n_items) {
                if (change->kind == CHANGE_PRUNE || !wait_for_means(awaited, change->name))
                        continue;
                if (change->desired != JOB_STATE_LAUNCHED && !health_is_up(change->health))
                        best = MAX(best, READINESS_STOPPED);
                else if (change->is_stranded && !change->may_move)
                        best = READINESS_ABSENT;
                else
                        return READINESS_STARTING;
        }
        FOREACH_IN_ARRAY (const Unit, unit, cluster->units.units, cluster->units.n_units)
                if (wait_for_means(awaited, unit->name) && !changes_get(changes, unit->name) &&
                    judge_other(cluster, unit) > best)
                        best = judge_other(cluster, unit);
        return best;
}

static void find_hint(const Changes *changes, const Snapshot *cluster, Change *change,
                      StrList *ret_warnings) {
        _cleanup_(strlist_done) StrList names = { 0 };

        must(wait_for_read(change->file, change->name, &names));
        for (size_t i = 0; i < names.n_items; i++) {
                const Readiness readiness = foresee(changes, cluster, names.items[i]);
                char text[WAIT_FOR_TEXT_BYTES];

                if (readiness > READINESS_BLOCKED && readiness != READINESS_ABSENT)
                        continue;
                wait_for_format(WAIT_FOR_UNLIMITED, names.items[i], readiness, text);
                if (!change_is_due(change))
                        faults_add(ret_warnings, change->path, "its next start %s", text);
                else
                        change->why_waits = xstrdup(text);
                return;
        }
}

void wait_for_find_hints(Changes *changes, const Snapshot *cluster, StrList *ret_warnings) {
        FOREACH_IN_ARRAY (Change, change, changes->items, changes->n_items)
                if (change->file && change->desired != JOB_STATE_INACTIVE)
                        find_hint(changes, cluster, change, ret_warnings);
}
