/* SPDX-License-Identifier: Apache-2.0 */

/* Wanted assignments, next to the stored ones.
 *
 * Changing what is wanted changes only the view. It marks other units that are affected, to be
 * planned again, and marks this unit as uncommitted if the store must follow (engine/view/commit.c).
 */

#include <assert.h>
#include <sys/param.h>

#include "engine/view/cluster-private.h"
#include "engine/view/cluster-wanted.h"
#include "engine/view/data-affinity.h"
#include "engine/view/data-record.h"
#include "engine/view/data-rename.h"
#include "engine/view/memory.h"
#include "engine/view/origins.h"
#include "lib/base/log.h"

void cluster_mark_uncommitted(Cluster *cluster, ClusterUnit *unit) {
        list_append_once(&cluster->uncommitted, &unit->commit_node);
}

/* Adds an assignment that is neither wanted nor stored. Returns NULL if out of memory. */
static ClusterAssignment *cluster_assignment_new(ClusterUnit *unit, ClusterMachine *machine) {
        ClusterAssignment *assignment = calloc(1, sizeof(*assignment));

        if (!assignment)
                return NULL;

        assignment->unit = unit;
        assignment->machine = machine;
        assignment->wanted = cluster_no_schedule;
        assignment->stored = &cluster_no_schedule;
        list_append(&unit->assignments, &assignment->unit_node);
        list_append(&machine->assignments, &assignment->machine_node);
        unit->n_assignments++;
        machine->n_assignments++;
        return assignment;
}

void cluster_count_rules(ClusterMachine *machine, const Requirements *requirements, bool is_in) {
        if (!requirements)
                return;
        if (requirements->conflicts.n_items > 0)
                machine->n_conflicts += is_in ? 1 : (size_t)-1;
        if (requirements->replaces.n_items > 0)
                machine->n_replaces += is_in ? 1 : (size_t)-1;
        machine->asked_mib += is_in ? requirements->memory_hint_mib
                                    : -(uint64_t)requirements->memory_hint_mib;
}

/* Sets whether an assignment is wanted, and updates its machine's load. */
static void cluster_count_assignment(Cluster *cluster, ClusterAssignment *assignment,
                                     bool is_wanted) {
        ClusterMachine *machine = assignment->machine;

        assignment->is_wanted = is_wanted;
        list_remove(&assignment->family_node);
        if (is_wanted && assignment->unit->family)
                list_append(&assignment->unit->family->assignments, &assignment->family_node);
        machine->n_wanted += is_wanted ? 1 : (size_t)-1;
        machine->set_aside_mib += is_wanted ? assignment->wanted.memory_mib
                                            : -(uint64_t)assignment->wanted.memory_mib;
        cluster_count_rules(machine, assignment->unit->requirements, is_wanted);
        cluster->n_released += machine->is_present && !is_wanted;
}

void cluster_shift_assignment(Cluster *cluster, ClusterAssignment *assignment,
                              ClusterMachine *machine) {
        assert(assignment->is_wanted && assignment->machine != machine);

        cluster_count_assignment(cluster, assignment, false);
        list_remove(&assignment->machine_node);
        assignment->machine->n_assignments--;
        assignment->machine = machine;
        list_append(&machine->assignments, &assignment->machine_node);
        machine->n_assignments++;
        cluster_count_assignment(cluster, assignment, true);
}

void cluster_watch_successor(ClusterAssignment *assignment, bool is_update) {
        const ClusterFile *file = assignment->unit->file;

        assignment->wanted.is_on_trial = is_update;
        if (is_update && assignment->wanted.healthy_ms > 0)
                return;
        if (assignment->wanted.desired == JOB_STATE_LAUNCHED && !file->runs_once &&
            file->healthy_ms > assignment->wanted.healthy_ms)
                assignment->wanted.healthy_ms = file->healthy_ms;
}

/* Computes ScheduleRecord.keeps: the generation of the last request for this machine that did more than
 * change the content; 0 if that is the assignment's own request. */
static uint64_t assignment_keeps(const ClusterAssignment *assignment, uint64_t generation_before) {
        const ClusterSchedule *wanted = &assignment->wanted;
        uint64_t keeps = assignment->unit->record.keeps;

        if (keeps == 0)
                return 0;
        /* After a request for another machine, only the assignment still has this machine's value. */
        if (keeps == generation_before && wanted->keeps > 0)
                keeps = wanted->keeps;
        keeps = MAX(keeps, wanted->restart);
        return keeps < wanted->generation ? keeps : 0;
}

/* Copies the options of the request, such as `healthy_ms`. The unit record has them only for its last
 * request, and only until the update ends. So an assignment copies them when its generation changes,
 * and keeps them afterwards. */
static void assignment_set_options(ClusterAssignment *assignment, uint64_t generation_before) {
        const ClusterRequest *record = &assignment->unit->record;
        const ClusterPlacement *known = cluster_placement(assignment->unit);
        ClusterSchedule *wanted = &assignment->wanted;
        bool is_concerned;

        if (assignment->is_stored && assignment->stored->generation == wanted->generation) {
                wanted->healthy_ms = assignment->stored->healthy_ms;
                wanted->keeps = assignment->stored->keeps;
                /* Keep a trial that pair_try_idle() has added to this request. */
                wanted->starts_once = assignment->stored->starts_once ||
                                      (wanted->starts_once &&
                                       generation_before == wanted->generation);
                wanted->follows_job = assignment->stored->follows_job;
                wanted->skips_jobs = assignment->stored->skips_jobs;
                wanted->has_returned = assignment->stored->has_returned;
                wanted->is_proven = assignment->stored->is_proven;
                wanted->awaits_runs = assignment->stored->awaits_runs;
                wanted->update = assignment->stored->update;
                wanted->has_run = assignment->stored->has_run;
                wanted->is_on_trial = assignment->stored->is_on_trial;
                return;
        }
        if (generation_before == wanted->generation)
                return;

        /* A machine that joins during a rollout gets the old content, without the update's options. */
        is_concerned = generation_before > 0 || streq(wanted->file, record->file);
        wanted->healthy_ms = is_concerned ? record->healthy_ms : 0;
        wanted->starts_once = is_concerned && record->starts_once;
        wanted->follows_job = generation_before > 0 && record->follows_job;
        /* A new machine skips no job, but must know that the content is a former one. */
        wanted->skips_jobs = record->skips_jobs || (generation_before == 0 && record->has_run &&
                                                    cluster_unit_is_global(assignment->unit));
        wanted->has_returned = record->has_returned;
        wanted->is_proven = record->is_proven;
        wanted->awaits_runs = record->awaits_runs;
        wanted->update = record->update;
        /* A global job must still run on a machine that joins, even if it is marked as having run. */
        wanted->has_run = record->has_run &&
                          (generation_before > 0 || !cluster_unit_is_global(assignment->unit));
        wanted->keeps = assignment_keeps(assignment, generation_before);
        wanted->is_on_trial = false;
        if (known->from && !known->is_return && !streq(known->from, assignment->machine->id))
                cluster_watch_successor(assignment, known->former);
}

/* The agent needs these flags before it stops the old copy, and reads the content only afterwards. */
static void assignment_set_content_flags(const Cluster *cluster, ClusterAssignment *assignment) {
        const ClusterFile *file = cluster_find_file(cluster, assignment->wanted.file);

        if (!file || !file->fleet)
                return;
        assignment->wanted.has_wait_for = file->has_wait_for;
        assignment->wanted.has_secrets = file->has_secrets;
}

static void assignment_set_data(ClusterAssignment *assignment) {
        DataIdentity identity;

        if (!assignment->unit->requirements)
                return;
        identity = data_identity_on(assignment->unit, assignment->machine->id);
        assignment->wanted.data_id = identity.id;
        assignment->wanted.data_use = identity.use;
}

/* The hash of the content that the unit is to have on the machine. Borrowed. */
static const char *file_on(const ClusterUnit *unit, const ClusterMachine *machine,
                           AssignmentRole role) {
        return role == ASSIGNMENT_OUTGOING ||
                               !unit_rollout_reaches(unit->extra->rollout, machine->id)
                       ? unit->extra->former
                       : unit->record.file;
}

/* A request ends the wait for data that may have moved, unless it is an update that names no machine:
 * whoever applies a new version has not chosen the data. */
static bool stays_unconfirmed(const ClusterAssignment *assignment) {
        const ClusterSchedule *stored = assignment->stored, *wanted = &assignment->wanted;
        const Requirements *requirements = assignment->unit->requirements;

        if (!stored->is_unconfirmed ||
            refusals_get(&assignment->machine->found, assignment->unit->name, 0))
                return false;
        return stored->generation == wanted->generation ||
               (!streq(stored->file, wanted->file) && !(requirements && requirements->machine_id));
}

/* Copies what the unit's record says for this machine. A full list of restarts on single machines drops
 * its oldest entries, which would lower the numbers here and look like a new request. So the assignment
 * then keeps its higher numbers, unless the machine gets other content. */
static void assignment_set_wanted(ClusterAssignment *assignment, AssignmentRole role,
                                  const char *file) {
        const UnitRecord whole = cluster_unit_record(assignment->unit), *record = &whole;
        ClusterSchedule *wanted = &assignment->wanted;
        uint64_t generation = unit_record_generation_on(record, assignment->machine->id);
        uint64_t restart = unit_record_restart_on(record, assignment->machine->id);
        uint64_t generation_before = wanted->generation;
        bool may_have_dropped = record->restarts.n_entries == RESTARTS_MAX &&
                                streq(wanted->file, file);

        if (role == ASSIGNMENT_OUTGOING)
                generation = MAX(restart, record->rollout->generation);
        if (!may_have_dropped || generation > wanted->generation)
                wanted->generation = generation;
        if (!may_have_dropped || restart > wanted->restart)
                wanted->restart = restart;
        wanted->desired = role == ASSIGNMENT_INCOMING ? JOB_STATE_LOADED : record->desired;
        wanted->is_outgoing = role == ASSIGNMENT_OUTGOING;
        wanted->is_leaving = assignment->machine->is_leaving;
        wanted->checks_domain = wanted->checks_domain && streq(wanted->file, file);
        shared_text_ref(file);
        shared_text_unref(wanted->file);
        wanted->file = file;
        /* In a global unit's rollout, a machine with the former content keeps its check. */
        if (wanted->checks_domain != assignment->unit->record.checks_domain &&
            streq(file, record->file))
                wanted->checks_domain = assignment->unit->record.checks_domain;
        if (wanted->has_trial_group &&
            !cluster_placement_former(cluster_placement(assignment->unit)))
                wanted->has_trial_group = false;
        assignment_set_options(assignment, generation_before);
        wanted->is_unconfirmed = stays_unconfirmed(assignment);
        if (assignment->unit->requirements)
                wanted->exclusive_s = assignment->unit->requirements->exclusive
                                              ? assignment->unit->file->stop_s
                                              : 0;
}

static bool may_gain_ports(const ClusterAssignment *assignment) {
        const ClusterUnit *unit = assignment->unit;

        return unit->requirements->ports.n_ranges > 0 &&
               (assignment->wanted.is_short || assignment->wanted.desired < unit->record.desired ||
                !streq(assignment->wanted.file,
                       file_on(unit, assignment->machine, ASSIGNMENT_REGULAR)));
}

/* Reserves the unit's Memory=. If the machine is away and the unit needs more memory or new ports, only
 * sets `is_short`, to decide when it is back. Call it before the assignment gets the new content. */
static void assignment_set_aside(Cluster *cluster, ClusterAssignment *assignment) {
        const ClusterUnit *unit = assignment->unit;
        ClusterSchedule *wanted = &assignment->wanted;

        wanted->is_short = !assignment->machine->is_present &&
                           (!memory_is_granted(assignment) || may_gain_ports(assignment));
        if (wanted->is_short)
                return;
        if (unit->requirements->memory_mib < wanted->memory_mib) {
                cluster->n_released++;
                cluster_mark_waiting_dirty(cluster);
        }
        assignment->machine->set_aside_mib += (uint64_t)unit->requirements->memory_mib -
                                              wanted->memory_mib;
        wanted->memory_mib = unit->requirements->memory_mib;
}

int cluster_edit_assignment(ClusterAssignment *assignment) {
        ClusterSchedule *stored;

        if (assignment->stored != &assignment->wanted)
                return 0;

        stored = malloc(sizeof(*stored));
        if (!stored)
                return -ENOMEM;
        *stored = cluster_schedule_copy(&assignment->wanted);
        assignment->stored = stored;
        return 0;
}

int cluster_want_assignment_as(Cluster *cluster, ClusterUnit *unit, ClusterMachine *machine,
                               ClusterAssignment *assignment, AssignmentRole role) {
        _cleanup_(shared_text_unrefp) const char *origins = NULL;
        _cleanup_(shared_text_unrefp) const char *file = NULL;
        bool is_new = !assignment || !assignment->is_wanted;

        assert(!assignment || (assignment->unit == unit && assignment->machine == machine));
        assert(role != ASSIGNMENT_OUTGOING || unit->extra->rollout);

        if (is_new && !cluster_unit_is_global(unit) &&
            origins_join(cluster, unit, machine, &origins) < 0)
                return -ENOMEM;
        if (shared_text_get(&cluster->texts, file_on(unit, machine, role), &file) < 0)
                return -ENOMEM;
        if (!assignment)
                assignment = cluster_assignment_new(unit, machine);
        if (!assignment || cluster_edit_assignment(assignment) < 0)
                return -ENOMEM;

        if (is_new) {
                cluster_schedule_done(&assignment->wanted);
                assignment->wanted.after = TAKE(origins);
                origins_clear_left(unit);
                cluster_count_assignment(cluster, assignment, true);
                cluster_mark_companions_dirty(cluster, unit);
        }
        if (unit->requirements && role != ASSIGNMENT_OUTGOING)
                assignment_set_aside(cluster, assignment);
        assignment_set_wanted(assignment, role, file);
        assignment_set_content_flags(cluster, assignment);
        assignment_set_data(assignment);
        if (cluster_assignment_differs(assignment))
                cluster_mark_uncommitted(cluster, unit);
        else
                cluster_assignment_share(assignment, true);
        return 0;
}

int cluster_want_assignment(Cluster *cluster, ClusterUnit *unit, ClusterMachine *machine,
                            ClusterAssignment *assignment) {
        return cluster_want_assignment_as(cluster, unit, machine, assignment, ASSIGNMENT_REGULAR);
}

AssignmentRole cluster_assignment_role(const ClusterAssignment *assignment) {
        const UnitRecord whole = cluster_unit_record(assignment->unit), *record = &whole;

        if (!record->rollout)
                return ASSIGNMENT_REGULAR;
        if (assignment->wanted.is_outgoing)
                return ASSIGNMENT_OUTGOING;
        return assignment->wanted.desired < record->desired &&
                               assignment->wanted.generation ==
                                       unit_record_generation_on(record, assignment->machine->id)
                       ? ASSIGNMENT_INCOMING
                       : ASSIGNMENT_REGULAR;
}

bool cluster_assignment_differs(const ClusterAssignment *assignment) {
        return assignment->is_wanted != assignment->is_stored ||
               (assignment->is_wanted &&
                !cluster_schedule_equals(&assignment->wanted, assignment->stored));
}

/* Might the unit's copy still be stopping after this assignment is removed? If its machine is lost,
 * the answer is usually no, which saves allocating a ClusterUnitExtra for the unit. */
static bool may_be_ending(const Cluster *cluster, const ClusterAssignment *assignment) {
        return assignment->machine->has_record || assignment->wanted.after ||
               !list_is_empty(&cluster->leaving_machines);
}

void cluster_unwant_assignment(Cluster *cluster, ClusterAssignment *assignment) {
        ClusterUnit *unit = assignment->unit;

        if (assignment->is_wanted) {
                /* If this fails for lack of memory, the unit may start elsewhere a moment too
                 * early: better than not at all. */
                if (!cluster_unit_is_global(unit) && may_be_ending(cluster, assignment) &&
                    cluster_extend_unit(unit) == 0 &&
                    origins_add_assignment(cluster, &unit->extra->left, assignment, NULL) == 0)
                        origins_add_leaving(cluster, &unit->extra->left);
                cluster_count_assignment(cluster, assignment, false);
                cluster_mark_companions_dirty(cluster, unit);
                cluster_mark_waiting_dirty(cluster);
        }

        if (assignment->is_stored)
                cluster_mark_uncommitted(cluster, unit);
        else
                cluster_assignment_free(assignment);
}

void cluster_assignment_stored(ClusterAssignment *assignment) {
        if (assignment->is_wanted)
                cluster_assignment_share(assignment, true);
        else
                cluster_assignment_free(assignment);
}

int cluster_load_assignment(Cluster *cluster, ClusterUnit *unit, ClusterMachine *machine,
                            const ClusterSchedule *schedule) {
        ClusterAssignment *assignment = cluster_find_assignment(unit, machine);
        ClusterSchedule copy;

        cluster_mark_dirty(cluster, unit);
        if (assignment && assignment->is_wanted)
                cluster_count_assignment(cluster, assignment, false);
        if (!schedule) {
                if (assignment)
                        cluster_assignment_free(assignment);
                return 0;
        }

        assignment = assignment ?: cluster_assignment_new(unit, machine);
        if (!assignment)
                return -ENOMEM;
        copy = cluster_schedule_copy(schedule);
        cluster_assignment_share(assignment, true);
        cluster_schedule_done(&assignment->wanted);
        assignment->wanted = copy;
        cluster_count_assignment(cluster, assignment, true);
        return 0;
}
