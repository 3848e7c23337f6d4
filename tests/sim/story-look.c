/* SPDX-License-Identifier: Apache-2.0 */

/* The checks of every look, that is, between any two events. Records must be right at once, running
 * units after a while. */

#include <string.h>

#include "lib/model/health.h"
#include "lib/unit/options/update.h"
#include "tests/sim/story.h"

enum {
        /* by then a healthy machine runs exactly what it should */
        WELL_US = 40 * US_PER_S,
};

static uint64_t now_us(const Story *story) {
        return story->sim.rig.env.now_us;
}

/* Rows and placement are written in one transaction, so they always agree. */
static void check_records(Story *story, const StoryUnit *unit, const MirrorUnit *record) {
        const int placed = record->is_placed ? mirror_machine(&story->mirror, record->machine,
                                                              strlen(record->machine))
                                             : -1;
        unsigned n_rows = 0;

        for (size_t i = 0; i < story->options.n_machines; i++) {
                n_rows += record->rows[i].exists;
                if (record->rows[i].exists && placed != (int)i)
                        story_violate(story, "%s has a row on machine %zu, and is placed on %d",
                                      unit->name, i, placed);
        }
        if (n_rows > 1)
                story_violate(story, "%s has %u rows", unit->name, n_rows);
        if (placed >= 0 && n_rows == 0)
                story_violate(story, "%s is placed on machine %d, and has no row there", unit->name,
                              placed);
}

/* Have the machine and the store been well for long, and the machine a member? */
static bool is_settled(const Story *story, size_t machine) {
        const StoryMachine *m = &story->machines[machine];
        const MirrorMachine *record = &story->mirror.machines[machine];
        const uint64_t long_ago_us = now_us(story) - WELL_US;

        return m->fault == STORY_FINE && m->fine_us < long_ago_us && record->is_present &&
               record->absent_us < long_ago_us && story->quorum_us < long_ago_us &&
               !story->no_quorum_until_us && !story->is_full_until_us;
}

/* No unit of a story has a period of its own. Outside a planned move, the old machine times it. */
static bool is_provisional(const Story *story, const MirrorUnit *record, size_t machine) {
        const uint64_t late_ms = record->is_provisional[machine] ? HEALTH_OVERDUE_MS : 100;

        return now_us(story) - record->state_us[machine] <
               (UPDATE_HEALTHY_DEFAULT_MS + late_ms) * US_PER_MS;
}

/* Is the unit scheduled to a machine that does not run it, for example because it failed there, or
 * because the machine has another ID or is lost; or is it in its healthy period there? Then leftover
 * copies keep running (docs/internals/records.md, "Surplus copies"). */
static bool is_awaited(const Story *story, const StoryUnit *unit) {
        const MirrorUnit *record = &story->mirror.units[unit - story->units];

        for (size_t i = 0; unit->kind != STORY_GLOBAL && i < story->options.n_machines; i++)
                if (record->rows[i].exists &&
                    (!fake_machine_unit_is_active(story->sim.machines[i].fake, unit->name) ||
                     !story->mirror.machines[i].is_present || is_provisional(story, record, i)))
                        return true;
        return record->is_placed &&
               mirror_machine(&story->mirror, record->machine, strlen(record->machine)) < 0;
}

/* Of units that MachineOf= ties together, all surplus copies stay until all successors are healthy. */
static bool is_kept_by_another(const Story *story, const StoryUnit *unit, size_t machine) {
        if (!story_is_tied(unit) || story->mirror.units[unit - story->units].rows[machine].exists)
                return false;
        for (size_t u = 0; u < story->options.n_units; u++) {
                const StoryUnit *other = &story->units[u];

                if (story_is_tied(other) && !story->mirror.units[u].rows[machine].exists &&
                    fake_machine_unit_is_active(story->sim.machines[machine].fake, other->name) &&
                    is_awaited(story, other))
                        return true;
        }
        return false;
}

static void check_copies(Story *story, const StoryUnit *unit) {
        unsigned n = 0;

        for (size_t i = 0; i < story->options.n_machines; i++)
                n += is_settled(story, i) && !story_is_withdrawn(story, unit, i) &&
                     fake_machine_unit_is_active(story->sim.machines[i].fake, unit->name) &&
                     !is_kept_by_another(story, unit, i);
        if (n > 1 && !is_awaited(story, unit))
                story_violate(story, "%u copies of %s on machines that have long been well", n,
                              unit->name);
}

/* A unit whose machine no longer meets its requirements must be moved or stopped, if there is a
 * healthy leader to do it, and the machine is healthy. */
static void check_fit(Story *story, StoryUnit *unit, size_t machine) {
        const int leader = mirror_machine(&story->mirror, story->mirror.leader,
                                          strlen(story->mirror.leader));
        const bool fits = story_fits(story, unit, machine) ||
                          !fake_machine_unit_is_active(story->sim.machines[machine].fake,
                                                       unit->name);

        if (fits || leader < 0 || !is_settled(story, (size_t)leader) ||
            !is_settled(story, machine) || is_awaited(story, unit) || unit->misfit_us[machine] == 0)
                unit->misfit_us[machine] = fits ? 0 : now_us(story);
        else if (unit->misfit_us[machine] + WELL_US < now_us(story))
                story_violate(story, "%s runs on machine %zu, where it has long not fitted",
                              unit->name, machine);
}

void story_look(Story *story) {
        if (story->changes.are_on)
                story_look_around(story);
        if (story->strain.is_on)
                story_strain_look(story);
        if (story->life.is_on)
                story_life_look(story);
        if (story->operations.is_on)
                story_orders_look(story);
        for (size_t u = 0; u < story->options.n_units; u++) {
                StoryUnit *unit = &story->units[u];

                for (size_t i = 0; i < story->options.n_machines; i++)
                        check_fit(story, unit, i);
                if (unit->kind == STORY_GLOBAL)
                        continue;
                if (story_is_exclusive(unit))
                        story_check_exclusive(story, unit);
                check_records(story, unit, &story->mirror.units[u]);
                check_copies(story, unit);
        }
}
