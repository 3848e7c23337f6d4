/* SPDX-License-Identifier: Apache-2.0 */

/* Finds the machines that are assigned a global unit, for a client that wants to wait for each.
 *
 * The engine writes an assignment for each of these machines, with the generation of the request, in
 * one transaction unless there are more than a hundred. So once an assignment has the awaited
 * generation and none has an older one, the assignments say where the unit belongs. Assignments of lost
 * machines stay; nobody can wait for these. If there is no assignment, the placement says why no
 * machine fits.
 *
 * During a rollout only the assignments up to `upto` change, and the engine writes these last. An
 * outgoing assignment does not count: the machine keeps the former content until the rollout ends. */

#include <errno.h>

#include "api/wait/wait.h"
#include "lib/base/collections/array.h"

size_t wait_assignment_keys(const WaitUnit *unit, RegistryFollowKey *ret_keys) {
        const WaitTarget target = unit->wait->target;

        if (target != WAIT_LOADED && target != WAIT_LAUNCHED)
                return 0;
        if (unit->hint) {
                ret_keys[0].key = (RecordKey){ .kind = RECORD_MACHINE, .machine = unit->hint };
                ret_keys[1].key = (RecordKey){ .kind = RECORD_SCHEDULE,
                                               .machine = unit->hint,
                                               .unit = unit->name };
                return 2;
        }
        /* Assignments cannot be selected by unit. */
        ret_keys[0].key = (RecordKey){ .kind = RECORD_SCHEDULE };
        return unit->wait->wants_machines;
}

void wait_clear_assignments(WaitUnit *unit) {
        for (size_t i = 0; i < unit->n_assignments; i++)
                free(unit->assignments[i].machine);
        free(TAKE(unit->assignments));
        unit->n_assignments = 0;
        unit->is_hint_present = false;
}

static void drop_assignment(WaitUnit *unit, const char *machine) {
        for (size_t i = 0; i < unit->n_assignments; i++) {
                if (!streq(unit->assignments[i].machine, machine))
                        continue;
                free(unit->assignments[i].machine);
                unit->assignments[i] = unit->assignments[--unit->n_assignments];
                return;
        }
}

int wait_take_assignment(WaitUnit *unit, const Record *record) {
        WaitAssignment assignment = { .generation = record->schedule.generation,
                                      .desired = record->schedule.desired,
                                      .is_outgoing = record->schedule.is_outgoing,
                                      .shares_hostname = record->schedule.shares_hostname };

        drop_assignment(unit, record->key.machine);
        if (record->is_deleted || record->is_bad)
                return 0;

        if (ARRAY_RESERVE(unit->assignments, unit->n_assignments + 1) < 0)
                return -ENOMEM;
        assignment.machine = strdup(record->key.machine);
        if (!assignment.machine)
                return -ENOMEM;
        unit->assignments[unit->n_assignments++] = assignment;
        return 0;
}

bool wait_expects_copy(const WaitUnit *unit) {
        return unit->is_hint_present && unit->n_assignments > 0;
}

const char *wait_why_left_out(const WaitUnit *unit) {
        for (size_t i = 0; unit->record.rollout && i < unit->n_assignments; i++) {
                const WaitAssignment *assignment = &unit->assignments[i];

                if (!streq(assignment->machine, unit->hint))
                        continue;
                if (assignment->is_outgoing && assignment->generation < unit->hint_generation)
                        return "the new content does not fit the machine";
                if (unit->wait->target == WAIT_LAUNCHED &&
                    assignment->desired < unit->record.desired &&
                    assignment->generation >= unit_record_generation_on(&unit->record, unit->hint))
                        return "the former content does not fit the machine";
        }
        return NULL;
}

static bool is_current(const WaitUnit *unit, const WaitAssignment *assignment) {
        if (assignment->is_outgoing)
                return unit->record.rollout;
        return assignment->generation >=
               unit_record_generation_on(&unit->record, assignment->machine);
}

bool wait_assignments_are_complete(const WaitUnit *unit) {
        bool has_assignments = false;

        for (size_t i = 0; i < unit->n_assignments; i++) {
                if (!is_current(unit, &unit->assignments[i]))
                        return false;
                has_assignments |= !unit->assignments[i].is_outgoing;
        }
        return has_assignments ||
               (unit->placement.why && unit->placement.generation >= unit->generation);
}

const char *wait_why_no_assignments(const WaitUnit *unit) {
        return unit->n_assignments == 0 || unit->record.rollout ? unit->placement.why : NULL;
}
