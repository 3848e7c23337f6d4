/* SPDX-License-Identifier: Apache-2.0 */

/* The checks of calm weather: everything is as requested and as recorded, and nothing is left to
 * do. */

#include <string.h>

#include "tests/sim/story.h"

enum {
        REST_WATCHES = 5, /* of a daemon: leader, schedule, states, its own record, closed */
        REST_WATCHES_LEADER =
                16,       /* a leader watches everything that it plans by; see engine/follow.c */
        KEPT_WATCHES = 3, /* of each copy that waits for its successor: placement, row, state */
};

/* Returns how the unit still differs from what it should be, or NULL. */
static const char *unit_differs(const Story *story, const StoryUnit *unit, const MirrorUnit *record,
                                unsigned n_rows, unsigned n_copies, unsigned n_fit) {
        const bool is_wanted = record->exists && record->desired != JOB_STATE_INACTIVE;
        const unsigned n_expected = !is_wanted ? 0 : unit->kind == STORY_GLOBAL ? n_fit : n_fit > 0;

        /* A unit that fits nowhere stays placed on its last machine, even if that is gone for
         * ever. */
        const bool is_placed = record->is_placed && mirror_machine(&story->mirror, record->machine,
                                                                   strlen(record->machine)) >= 0;

        if (n_rows != n_expected)
                return "is not scheduled as it should be";
        if (unit->kind != STORY_GLOBAL && is_placed != (n_expected > 0))
                return "has a placement that is not true";
        if (!is_wanted && record->has_placement)
                return "has a placement, and should be nowhere";
        if (!is_wanted || record->desired == JOB_STATE_LOADED || !story_stays_up(unit))
                return n_copies > 0 ? "runs, and should not" : NULL;
        return NULL;
}

/* Does the machine run a surplus copy whose successor has failed, lacks another unit, or is scheduled
 * to a machine whose ID is abandoned because no other machine fits? */
static bool lacks_successor(const Story *story, size_t unit, size_t machine) {
        const MirrorUnit *record = &story->mirror.units[unit];
        const int successor = record->is_placed ? mirror_machine(&story->mirror, record->machine,
                                                                 strlen(record->machine))
                                                : -1;

        return !record->rows[machine].exists && record->is_placed && successor != (int)machine &&
               (successor < 0 || streq(record->active[successor], "failed") ||
                story_lacks(story, &story->units[unit], (size_t)successor)) &&
               fake_machine_unit_is_active(story->sim.machines[machine].fake,
                                           story->units[unit].name);
}

/* Does a copy rightly keep running on a machine to which the unit is no longer scheduled? */
static bool is_kept(const Story *story, size_t unit, size_t machine) {
        const StoryUnit *role = &story->units[unit];

        if (!story_is_tied(role))
                return lacks_successor(story, unit, machine);
        if (story->mirror.units[unit].rows[machine].exists ||
            !fake_machine_unit_is_active(story->sim.machines[machine].fake, role->name))
                return false;
        for (size_t u = 0; u < story->options.n_units; u++)
                if (story_is_tied(&story->units[u]) && lacks_successor(story, u, machine))
                        return true;
        return false;
}

/* The same for a unit on one machine. */
static const char *copy_differs(const Story *story, const StoryUnit *unit, const MirrorUnit *record,
                                size_t machine) {
        const MirrorRow *row = &record->rows[machine];
        const bool is_active = fake_machine_unit_is_active(story->sim.machines[machine].fake,
                                                           unit->name);

        if (!row->exists && is_active)
                return is_kept(story, (size_t)(unit - story->units), machine)
                               ? NULL
                               : "runs where it is not scheduled";
        if (row->exists && !record->has_state[machine])
                return "is not reported";
        if (row->exists && is_active && record->state_generation[machine] < row->restart)
                return "has a restart that is not answered";
        if (!row->exists && record->has_state[machine])
                return "is reported where it is not scheduled";
        if (row->exists && !streq(row->file, record->file))
                return "is scheduled with other content";
        if (row->exists && !story_fits(story, unit, machine))
                return "is scheduled where it does not fit";
        if (record->has_state[machine] && streq(record->active[machine], "active") != is_active)
                return "is reported otherwise than it is";
        if (row->exists && row->desired == JOB_STATE_LAUNCHED && story_stays_up(unit) &&
            !is_active && !unit->has_exited[machine] && !story_lacks(story, unit, machine))
                return "does not run where it should";
        /* A daemon that sees its rows for the first time treats a unit without a report as
         * restarted, so only later requests count. systemd restarts no unit that lacks one it needs. */
        if (is_active && row->desired == JOB_STATE_LAUNCHED && !story_lacks(story, unit, machine) &&
            unit->started_us[machine] < unit->restart_us &&
            story->mirror.machines[machine].present_us < unit->restart_us &&
            story_was_in_touch(story, machine, unit->restart_us))
                return "was to be restarted, and was not";
        return NULL;
}

/* The same for a unit's lock: only the machine to which the unit is scheduled may have it. */
static const char *hold_differs(const Story *story, const StoryUnit *unit,
                                const MirrorUnit *record) {
        const char *owner = NULL;
        StoreBytes value;
        char key[128];

        for (size_t i = 0; i < story->options.n_machines; i++)
                if (record->rows[i].exists && story_is_exclusive(unit))
                        owner = story->sim.machines[i].id;
        (void)snprintf(key, sizeof(key), "/fleet/hold/%s", unit->name);
        if (!memory_store_read(story->sim.rig.memory, key, &value))
                return owner ? "is Exclusive, and no machine holds it" : NULL;
        if (!owner)
                return "is held, and scheduled nowhere";
        return memmem(value.data, value.n_bytes, owner, strlen(owner))
                       ? NULL
                       : "is held by a machine that it is not scheduled to";
}

/* The same for a machine as a whole. */
static const char *machine_differs(const Story *story, size_t machine) {
        unsigned n_loners = 0;

        if (!story->mirror.machines[machine].is_present)
                return "is not in the cluster";
        for (size_t u = 0; u < story->options.n_units; u++)
                n_loners += story->units[u].kind == STORY_LONER &&
                            story->mirror.units[u].rows[machine].exists;
        return n_loners > 1 ? "has units that conflict" : NULL;
}

const char *story_check_end(Story *story) {
        static char text[128];

        for (size_t i = 0; i < story->options.n_machines; i++) {
                const char *what = machine_differs(story, i);

                if (what) {
                        (void)snprintf(text, sizeof(text), "machine %zu %s", i, what);
                        return text;
                }
        }
        for (size_t u = 0; u < story->options.n_units; u++) {
                const StoryUnit *unit = &story->units[u];
                const MirrorUnit *record = &story->mirror.units[u];
                unsigned n_rows = 0, n_copies = 0, n_fit = 0;
                const char *what = NULL;

                for (size_t i = 0; !what && i < story->options.n_machines; i++) {
                        n_rows += record->rows[i].exists;
                        n_copies += fake_machine_unit_is_active(story->sim.machines[i].fake,
                                                                unit->name);
                        n_fit += story_fits(story, unit, i);
                        what = copy_differs(story, unit, record, i);
                        if (!what && story_has_endpoints(story))
                                what = story_endpoint_differs(story, unit, i);
                }
                if (!what)
                        what = hold_differs(story, unit, record);
                if (!what)
                        what = unit_differs(story, unit, record, n_rows, n_copies, n_fit);
                if (what) {
                        (void)snprintf(text, sizeof(text), "%s %s", unit->name, what);
                        return text;
                }
        }
        return NULL;
}

/* Returns what a daemon still has in progress although there is nothing to do, or NULL. */
static const char *daemon_keeps(const Story *story, size_t machine) {
        const SimMachine *daemon = &story->sim.machines[machine];
        const bool leads = engine_is_leading(daemon->engine);
        const StoreStats store = store_stats(story->sim.rig.stores[daemon->client]);
        const AgentStats agent = agent_stats(daemon->agent);
        uint64_t n_rows = story_timers_count_rows(story, machine) +
                          story_wait_for_count_rows(story, machine) +
                          story_jobs_count_rows(story, machine),
                 n_kept = 0, n_moves = 0;

        for (size_t u = 0; u < story->options.n_units; u++) {
                n_rows += story->mirror.units[u].rows[machine].exists;
                n_kept += is_kept(story, u, machine);
                n_moves += story->mirror.units[u].is_moving;
        }
        if (agent.n_units != n_rows + n_kept)
                return "knows units that are not its own";
        if (store.n_pending > 0)
                return "has requests to the store under way";
        if (store.n_watches != (leads ? REST_WATCHES_LEADER + 2 * n_moves
                                : engine_stats(daemon->engine).is_standby ? REST_WATCHES_LEADER
                                                                          : REST_WATCHES) +
                                       n_kept * KEPT_WATCHES +
                                       (leads && story->options.keeps_history))
                return "watches more, or less, than it needs";
        return NULL;
}

static const char *unit_is_restarted(const Story *story, const StoryUnit *unit) {
        for (size_t i = 0; i < story->options.n_machines; i++) {
                unsigned n = fake_machine_unit_starts(story->sim.machines[i].fake, unit->name);

                if (unit->n_starts[i] > 0 && n != unit->n_starts[i])
                        return n < unit->n_starts[i] ? "was not restarted as asked"
                                                     : "was restarted more often than asked";
        }
        return NULL;
}

const char *story_check_rest(const Story *story) {
        static char text[128];

        if (story_count_open(story) > 0)
                return "there is a request without an answer";
        for (size_t i = 0; i < story->options.n_machines; i++) {
                const char *what = daemon_keeps(story, i);

                if (what) {
                        (void)snprintf(text, sizeof(text), "machine %zu %s", i, what);
                        return text;
                }
        }
        for (size_t u = 0; u < story->options.n_units; u++) {
                const char *what = unit_is_restarted(story, &story->units[u]);

                if (what) {
                        (void)snprintf(text, sizeof(text), "%s %s", story->units[u].name, what);
                        return text;
                }
        }
        return NULL;
}
