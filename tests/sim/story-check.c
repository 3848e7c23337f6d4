/* SPDX-License-Identifier: Apache-2.0 */

/* Checks the promises (tests/sim/README.md) by what is visible from outside: commits, and the
 * start and end of units. Daemons learn of events with a delay, so an event counts as a cause for a
 * while after it is over. */

#include <string.h>

#include "engine/failure/eviction-rule.h"
#include "tests/sim/story.h"

enum {
        IN_TOUCH_US = 10 * US_PER_S, /* by then a daemon that is well has heard of everything */
        WELL_US = 8 * US_PER_S,      /* by then a daemon that is well has renewed its lease */
        /* how long an event may cause a stop: the longest back-off, and a little more */
        CAUSE_US = 50 * US_PER_S,
        /* by then a lease that a command ended early would have expired, and its units been
         * stopped */
        EARLY_US = (SIM_TTL_S + 5) * US_PER_S,
};

static uint64_t now_us(const Story *story) {
        return story->sim.rig.env.now_us;
}

/* May the machine have learnt only recently of what happened at that time? */
static bool is_news(const Story *story, uint64_t at_us, int machine) {
        if (machine >= 0 && story->machines[machine].fault != STORY_FINE)
                return true;
        if (machine >= 0 && story->machines[machine].fine_us > at_us)
                at_us = story->machines[machine].fine_us;
        if (story->quorum_us > at_us)
                at_us = story->quorum_us;
        return at_us + CAUSE_US >= now_us(story);
}

static bool is_plain(const StoryUnit *unit) {
        return unit->kind == STORY_PLAIN || unit->kind == STORY_SLOW_STOP ||
               unit->kind == STORY_SLOW_START || unit->kind == STORY_HEAVY;
}

/* Does the engine have a reason to take the unit from the machine? */
static bool may_be_taken(const Story *story, const MirrorUnit *unit, const StoryUnit *role,
                         size_t machine) {
        const MirrorMachine *host = &story->mirror.machines[machine];
        const int leader = mirror_machine(&story->mirror, story->mirror.leader,
                                          strlen(story->mirror.leader));

        if (!unit->exists || unit->desired == JOB_STATE_INACTIVE ||
            is_news(story, unit->changed_us, leader))
                return true;
        if (!host->is_present || is_news(story, host->absent_us, leader))
                return true;
        if (story->machines[machine].is_out ||
            is_news(story, story->machines[machine].left_us, leader))
                return true;
        if (story_is_own(story, role, machine, now_us(story) - CAUSE_US))
                return true;
        /* It has failed there during its move from a machine that leaves. */
        if (unit->is_moving && streq(unit->active[machine], "failed"))
                return true;
        if (story->operations.is_on &&
            is_news(story, story_orders_cause_us(story, role, machine), leader))
                return true;
        /* If it no longer fits there, it stays while its machine is missing, and moves
         * afterwards. */
        if (role->kind == STORY_ZONED &&
            (!story_fits(story, role, machine) || is_news(story, host->metadata_us, leader)))
                return true;
        for (size_t i = 0; i < story->mirror.n_machines; i++)
                if (i != machine && unit->rows[i].exists)
                        return true;
        return !is_plain(role) && role->kind != STORY_ZONED;
}

/* May the leader not know yet that the machine is back? The machine has been in trouble since. */
static bool is_behind(const Story *story, size_t machine) {
        const int leader = mirror_machine(&story->mirror, story->mirror.leader,
                                          strlen(story->mirror.leader));
        const StoryMachine *m = leader >= 0 ? &story->machines[leader] : NULL;

        return m && (m->fault != STORY_FINE ||
                     (m->fine_us >= story->mirror.machines[machine].present_us &&
                      m->fine_us + IN_TOUCH_US >= now_us(story)));
}

static void check_row(Story *story, const MirrorKey *key, bool is_deletion) {
        StoryUnit *role = &story->units[key->unit - story->mirror.units];

        if (!is_deletion)
                story_check_spread(story, key);
        role->was_behind[key->machine] = is_deletion && is_behind(story, (size_t)key->machine);
        if (is_deletion && key->unit->rows[key->machine].exists &&
            !may_be_taken(story, key->unit, role, (size_t)key->machine))
                story_violate(story, "%s is taken from machine %d without a cause", role->name,
                              key->machine);
}

void story_note_rows(Story *story) {
        story->mass_us = now_us(story);
        for (size_t u = 0; u < story->options.n_units; u++) {
                story->units[u].mass_machine = -1;
                for (size_t i = 0; i < story->options.n_machines; i++)
                        if (story->mirror.units[u].rows[i].exists)
                                story->units[u].mass_machine = (int)i;
        }
}

/* Was the unit on a machine that has been missing since the mass failure, and has no user asked for
 * the unit since? */
static bool is_missed(const Story *story, size_t u) {
        const MirrorUnit *unit = &story->mirror.units[u];
        const int machine = story->units[u].mass_machine;

        return machine >= 0 && !story->mirror.machines[machine].is_present &&
               is_plain(&story->units[u]) && mirror_unit_is_wanted(unit) &&
               unit->changed_us < story->mass_us;
}

/* Counts the machines that miss such units. A leader that took over since does not know of the
 * others. */
static size_t count_missing(const Story *story) {
        bool is_counted[SIM_MACHINES_MAX] = { false };
        size_t n = 0;

        for (size_t u = 0; u < story->options.n_units; u++)
                if (is_missed(story, u) && !is_counted[story->units[u].mass_machine]) {
                        is_counted[story->units[u].mass_machine] = true;
                        n++;
                }
        return n;
}

void story_check_rows_kept(Story *story) {
        const size_t limit = evict_limit((EvictRule){ .percent = SIM_EVICTION_PERCENT },
                                         story->options.n_machines);
        const size_t n_missing = count_missing(story);

        for (size_t u = 0; n_missing > limit && u < story->options.n_units; u++) {
                const MirrorUnit *unit = &story->mirror.units[u];
                const int machine = story->units[u].mass_machine;

                if (is_missed(story, u) && !unit->rows[machine].exists)
                        story_violate(story, "%s was taken from machine %d, and %zu were missing",
                                      unit->name, machine, n_missing);
        }
}

/* A file record was removed: checks that nothing refers to it. */
static void check_file(Story *story, const char *file) {
        for (size_t u = 0; u < story->options.n_units; u++) {
                const MirrorUnit *unit = &story->mirror.units[u];
                bool is_used = unit->exists && streq(unit->file, file);

                for (size_t i = 0; i < story->options.n_machines; i++)
                        is_used |= unit->rows[i].exists && streq(unit->rows[i].file, file);
                if (is_used)
                        story_violate(story, "the file of %s is removed", unit->name);
        }
}

/* A machine's record was removed. If its daemon has had no trouble since it started, and the store
 * has answered for a while, the record should have stayed. */
static void check_machine(Story *story, int machine) {
        const StoryMachine *m = &story->machines[machine];

        /* The last write of an earlier run, which was leaving, has arrived late. This run takes it
         * for another machine's, and waits until its lease has ended. */
        if (story->strain.is_on && story->mirror.machines[machine].is_leaving)
                return;
        if (m->fault == STORY_FINE && m->has_begun_anew && !m->is_expiring &&
            !story_is_doubted(story, (size_t)machine) && !story->no_quorum_until_us &&
            !story->is_full_until_us && now_us(story) > story->quorum_us + WELL_US &&
            now_us(story) > m->fine_us + WELL_US)
                story_violate(story, "machine %d is well, and leaves the cluster", machine);
}

/* Records that a machine has registered. */
static void note_member(const Story *story, StoryMachine *machine) {
        if (machine->fault == STORY_LEAVES || !machine->is_out)
                return;
        machine->is_out = false;
        machine->left_us = now_us(story);
}

void story_check_commit(Story *story, unsigned client, const MirrorKey *key, StoreBytes value,
                        bool is_deletion) {
        int from = client < MIRROR_CLIENTS_MAX ? story->owner[client] - 1 : -1;
        bool is_engine = key->kind == MIRROR_SCHEDULE || key->kind == MIRROR_PLACEMENT;

        if (key->kind == MIRROR_UNIT && key->unit)
                story_check_step(story, from, &story->units[key->unit - story->mirror.units], value,
                                 is_deletion);
        if (is_engine && (from < 0 || story->mirror.leader[0] != '0' + from))
                story_violate(story, "machine %d writes schedule or placement, and %.1s leads",
                              from, story->mirror.leader[0] ? story->mirror.leader : "nobody");
        if ((key->kind == MIRROR_STATE || key->kind == MIRROR_MACHINE) && client != 0 &&
            key->machine >= 0 && from != key->machine &&
            !(is_deletion && story_was_clone(story, from, key->machine)))
                story_violate(story, "machine %d writes what machine %d reports", from,
                              key->machine);
        if (key->kind == MIRROR_FILE && is_deletion)
                check_file(story, key->file);
        if (key->kind == MIRROR_MACHINE && key->machine >= 0 && is_deletion)
                check_machine(story, key->machine);
        else if (key->kind == MIRROR_MACHINE && key->machine >= 0)
                note_member(story, &story->machines[key->machine]);
        if (key->kind == MIRROR_SCHEDULE && key->unit && key->machine >= 0)
                check_row(story, key, is_deletion);
}

bool story_was_in_touch(const Story *story, size_t machine, uint64_t then_us) {
        const MirrorMachine *record = &story->mirror.machines[machine];
        const StoryMachine *m = &story->machines[machine];

        then_us -= IN_TOUCH_US;
        return m->fault == STORY_FINE && m->fine_us < then_us && record->is_present &&
               record->absent_us < then_us && story->quorum_us < then_us &&
               !story->no_quorum_until_us && !story->is_full_until_us;
}

static bool is_in_touch(const Story *story, size_t machine) {
        return story_was_in_touch(story, machine, now_us(story));
}

/* Did the leader rightly find no report of a copy there? A healthy agent reports a start within
 * half a second, and after one second without a report the leader assumes that there is no copy.
 * With a bad connection, an agent can start a unit and report it later. */
static bool is_unheard_of(const Story *story, const MirrorRow *row, size_t machine) {
        return row->was_unseen && !story_was_in_touch(story, machine, row->same_since_us);
}

/* Did the leader consider the machine lost when the copy there lost its row, or has the machine
 * been lost since? Then it may have been cut off from that moment, and no successor waits for its
 * copy. */
static bool was_lost(const Story *story, const StoryUnit *unit, size_t machine) {
        const MirrorRow *row = &story->mirror.units[unit - story->units].rows[machine];

        return row->was_lost || unit->was_behind[machine] ||
               story->mirror.machines[machine].absent_us >= row->same_since_us;
}

/* A copy has started: checks that every other copy on a healthy member has ended. One copy is
 * excused: it has lost its row, its machine was lost by then or later, or could not report it, and
 * it ends now that this copy runs. */
static void check_start(Story *story, size_t machine, const StoryUnit *unit) {
        const MirrorUnit *record = &story->mirror.units[unit - story->units];

        if (unit->kind == STORY_GLOBAL || !is_in_touch(story, machine))
                return;
        /* An order has moved it while it was starting here: its successor does not wait. */
        if (story->operations.from[unit - story->units] == '0' + (int)machine)
                return;
        for (size_t i = 0; i < story->options.n_machines; i++) {
                const MirrorRow *row = &record->rows[i];

                if (i != machine && is_in_touch(story, i) && !was_lost(story, unit, i) &&
                    !is_unheard_of(story, row, i) &&
                    fake_machine_unit_is_running(story->sim.machines[i].fake, unit->name))
                        story_violate(story,
                                      "%s starts on machine %zu, and still runs on machine %zu",
                                      unit->name, machine, i);
        }
}

bool story_is_tied(const StoryUnit *unit) {
        return unit == unit->story->units || unit->kind == STORY_COMPANION ||
               unit->kind == STORY_NEEDY;
}

bool story_is_exclusive(const StoryUnit *unit) {
        return unit->kind == STORY_EXCLUSIVE || unit->kind == STORY_EXCLUSIVE_SLOW;
}

/* Did the store end the machine's lease early, possibly without the machine's knowledge? The
 * machine can only rely on what leases promise. If its trouble ended at the same moment or shortly
 * before, it learns of this with the next renewal: earlier requests are still under way, and its
 * watch may not be back yet. */
static bool is_betrayed(const Story *story, size_t machine) {
        const StoryMachine *m = &story->machines[machine];

        return m->expired_us > 0 && m->expired_us + EARLY_US > now_us(story) &&
               (m->fault != STORY_FINE || m->fine_us + WELL_US > m->expired_us ||
                story->no_quorum_until_us || story->quorum_us + WELL_US > m->expired_us);
}

void story_check_exclusive(Story *story, const StoryUnit *unit) {
        size_t n = 0, machines[2] = { 0 };

        /* Includes machines that share an ID with another one. */
        for (size_t i = 0; i < story->sim.n_machines; i++)
                if (fake_machine_unit_is_running(story->sim.machines[i].fake, unit->name) &&
                    !is_betrayed(story, i) && n < 2)
                        machines[n++] = i;
        if (n > 1)
                story_violate(story, "%s is Exclusive, and on machines %zu and %zu", unit->name,
                              machines[0], machines[1]);
}

/* While the machine was in trouble, did the unit lose its row shortly before it ended by itself,
 * and get it back? Then it was being stopped, and the new row starts it again. */
static bool was_being_stopped(const Story *story, size_t machine, const StoryUnit *unit,
                              const MirrorRow *row) {
        const StoryMachine *m = &story->machines[machine];

        return row->same_since_us + IN_TOUCH_US > unit->exited_us[machine] &&
               (m->fault != STORY_FINE || m->fine_us > row->same_since_us);
}

/* A unit that ended by itself has started again: checks that the store has a request for that. */
static void check_return(Story *story, size_t machine, const StoryUnit *unit) {
        const MirrorUnit *record = &story->mirror.units[unit - story->units];
        const MirrorRow *row = &record->rows[machine];

        /* A unit that its machine could not keep, or gave away because it was about to leave, is
         * started again, as on any machine that receives it. */
        if (story_is_exclusive(unit) || story->machines[machine].is_out ||
            (story->machines[machine].left_us > 0 &&
             story->machines[machine].left_us + CAUSE_US >= unit->exited_us[machine]))
                return;
        /* There has been no report of it since its row was written, or since the machine booted or
         * had to move its reports to another lease, or the report came from a clone. */
        if (record->state_us[machine] < row->same_since_us ||
            story->changes.cloned_us[machine] > unit->exited_us[machine] ||
            record->state_us[machine] <= story->machines[machine].off_us ||
            record->state_us[machine] <= story->strain.moved_us[machine])
                return;
        /* It has waited for the unit that it needs since somebody asked for it. */
        if (unit->needs && record->changed_us > unit->exited_us[machine])
                return;
        if (unit->has_exited[machine] && row->exists && record->has_state[machine] &&
            row->same_since_us < unit->exited_us[machine] && row->generation > 0 &&
            record->state_generation[machine] == row->generation &&
            !was_being_stopped(story, machine, unit, row))
                story_violate(story, "%s had ended on machine %zu, and nobody asked for it again",
                              unit->name, machine);
}

/* The report of a machine that then loses power remains until its lease expires. */
static bool has_ended_by_itself(const Story *story, const StoryUnit *unit, size_t machine) {
        uint64_t exited_us = unit->exited_us[machine], off_us = story->machines[machine].off_us;

        return unit->has_exited[machine] || (exited_us > 0 && exited_us <= off_us &&
                                             now_us(story) <= off_us + (SIM_TTL_S + 1) * US_PER_S);
}

/* Did the machine's last row for the unit ask for another file than is there? The machine stops the
 * unit to replace it, and may lose the row meanwhile. */
static bool was_to_be_replaced(const MirrorUnit *unit, size_t machine) {
        const char *file = unit->rows[machine].file;

        return unit->has_state[machine] && *file != '\0' && !streq(unit->hash[machine], file);
}

/* A copy has ended on a machine that was lost: checks that, according to the store, another copy
 * runs, or waits for this one to end, or that there is another cause. A unit that its user withdrew
 * also ends there, however late the machine learns of it, even if the user wants it again by
 * then. */
static void check_last_copy(Story *story, size_t machine, const StoryUnit *unit) {
        const MirrorUnit *record = &story->mirror.units[unit - story->units];

        /* In the end a leaving machine stops the units that have no other place. */
        if (story->machines[machine].fault == STORY_LEAVES)
                return;
        if (!is_plain(unit) || !record->exists || record->desired != JOB_STATE_LAUNCHED ||
            !record->rows[machine].was_lost || record->rows[machine].was_unwanted ||
            was_to_be_replaced(record, machine) || record->changed_us + CAUSE_US >= now_us(story))
                return;
        for (size_t i = 0; i < story->options.n_machines; i++)
                if (fake_machine_unit_is_active(story->sim.machines[i].fake, unit->name) ||
                    (record->rows[i].exists && (record->rows[i].after & 1U << machine)) ||
                    has_ended_by_itself(story, unit, i) ||
                    (i != machine && streq(record->active[i], "active")))
                        return;
        if (!story_has_former_word(story, unit))
                story_violate(story, "the last copy of %s is stopped, on machine %zu", unit->name,
                              machine);
}

static bool runs_elsewhere(const Story *story, size_t machine, const StoryUnit *unit) {
        for (size_t i = 0; i < story->options.n_machines; i++)
                if (i != machine &&
                    fake_machine_unit_is_running(story->sim.machines[i].fake, unit->name))
                        return true;
        return false;
}

void story_check_activity(Story *story, size_t machine, StoryUnit *unit, bool is_active) {
        const MirrorUnit *record = &story->mirror.units[unit - story->units];
        const MirrorRow *row = &record->rows[machine];

        if (is_active) {
                check_return(story, machine, unit);
                unit->has_exited[machine] = unit->stays_down[machine] = false;
                unit->started_us[machine] = unit->active_us = now_us(story);
                check_start(story, machine, unit);
                if (story_is_exclusive(unit))
                        story_check_exclusive(story, unit);
                return;
        }
        unit->active_us = now_us(story);
        if (!runs_elsewhere(story, machine, unit))
                unit->ended_us = now_us(story);
        if (story->machines[machine].is_dying || unit->has_exited[machine] ||
            story_ends_along(story, unit, machine) || !story_stays_up(unit))
                return;
        check_last_copy(story, machine, unit);
        if (story_has_endpoints(story))
                story_check_withdrawn(story, machine, unit);
        if (story_is_exclusive(unit) &&
            is_news(story, story->machines[machine].expired_us, (int)machine))
                return;
        if (row->exists && row->desired == JOB_STATE_LAUNCHED &&
            !is_news(story, row->same_since_us, (int)machine))
                story_violate(story,
                              "%s is stopped on machine %zu, where it shall run as it has for long",
                              unit->name, machine);
}

bool story_must_fail(const StoryUnit *unit) {
        return unit->kind == STORY_FAILS || unit->kind == STORY_DIES || unit->kind == STORY_RETURNS;
}

bool story_stays_up(const StoryUnit *unit) {
        return !story_must_fail(unit) && unit->kind != STORY_ONESHOT && unit->kind != STORY_HANGS;
}
