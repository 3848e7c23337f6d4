/* SPDX-License-Identifier: Apache-2.0 */

/* Wanted assignments and placements, next to the stored ones.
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
#include "lib/base/log.h"

static const ClusterSchedule no_schedule = { .file = "" };

/* Queues the unit for the next commit, which compares its wanted records with the stored ones. */
static void cluster_mark_uncommitted(Cluster *cluster, ClusterUnit *unit) {
        list_append_once(&cluster->uncommitted, &unit->commit_node);
}

/* Assignments */

/* Adds an assignment that is neither wanted nor stored. Returns NULL if out of memory. */
static ClusterAssignment *cluster_assignment_new(ClusterUnit *unit, ClusterMachine *machine) {
        ClusterAssignment *assignment = calloc(1, sizeof(*assignment));

        if (!assignment)
                return NULL;

        assignment->unit = unit;
        assignment->machine = machine;
        assignment->wanted = no_schedule;
        assignment->stored = &no_schedule;
        list_append(&unit->assignments, &assignment->unit_node);
        list_append(&machine->assignments, &assignment->machine_node);
        unit->n_assignments++;
        machine->n_assignments++;
        return assignment;
}

/* Frees a separate `stored`, and points it to `wanted` if `is_stored`, else to an empty schedule. */
static void cluster_assignment_share(ClusterAssignment *assignment, bool is_stored) {
        if (assignment->stored != &assignment->wanted && assignment->stored != &no_schedule) {
                ClusterSchedule *own = (ClusterSchedule *)assignment->stored;

                cluster_schedule_done(own);
                free(own);
        }
        assignment->stored = is_stored ? &assignment->wanted : &no_schedule;
        assignment->is_stored = is_stored;
}

void cluster_assignment_free(ClusterAssignment *assignment) {
        list_remove(&assignment->unit_node);
        list_remove(&assignment->machine_node);
        list_remove(&assignment->family_node);
        assignment->unit->n_assignments--;
        assignment->machine->n_assignments--;
        cluster_assignment_share(assignment, false);
        cluster_schedule_done(&assignment->wanted);
        free(assignment);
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

bool cluster_has_machine(const Cluster *cluster, const char *id) {
        const ClusterMachine *machine = cluster_find_machine(cluster, id);

        return machine && (machine->is_present || machine->is_leaving);
}

/* Adds a machine to those that a unit comes from, unless it is listed already or the list is full. A
 * machine that is gone is left out: its states were deleted with its lease, so there is no copy to wait
 * for. */
static int add_origin(const Cluster *cluster, StrList *origins, const char *id) {
        if (origins->n_items >= SCHEDULE_AFTER_MAX || strlist_has(origins, id) ||
            !cluster_has_machine(cluster, id))
                return 0;
        return strlist_add(origins, id);
}

static int add_origins(const Cluster *cluster, StrList *origins, const StrList *more,
                       const ClusterMachine *except) {
        int r = 0;

        for (size_t i = 0; r == 0 && i < more->n_items; i++)
                if (!except || !streq(more->items[i], except->id))
                        r = add_origin(cluster, origins, more->items[i]);
        return r;
}

/* Adds the machines on which the unit may still run, as far as its agent on the assignment's machine
 * knows: that machine, and those that the unit was coming from. `except` is the machine that the
 * unit goes to, or NULL if none. When the unit goes somewhere, a leaving machine is left out: it
 * keeps its own copy until the new one runs (agent/moves/handover.c), unless that stops first. */
static int add_assignment_origins(const Cluster *cluster, StrList *origins,
                                  const ClusterAssignment *assignment,
                                  const ClusterMachine *except) {
        _cleanup_(strlist_done) StrList after = { 0 };
        const bool hands_over = except && assignment->machine->is_leaving &&
                                !affinity_stops_first(assignment->unit);
        int r = shared_text_split(assignment->wanted.after, &after);

        if (r == 0 && assignment->is_stored && !hands_over)
                r = add_origin(cluster, origins, assignment->machine->id);
        return r == 0 ? add_origins(cluster, origins, &after, except) : r;
}

/* Adds all leaving machines. Each may still have a copy that was waiting for the unit to run elsewhere,
 * and now stops instead. The unit's assignments do not name these machines. */
static void add_leaving(const Cluster *cluster, StrList *origins) {
        FOREACH_IN_LIST (ClusterMachine, machine, &cluster->leaving_machines, leaving_node)
                if (add_origin(cluster, origins, machine->id) < 0)
                        return;
}

/* The machines that the unit comes from when it is placed on `machine`: those it has assignments on,
 * and those it left while it was on none. */
static int cluster_origins(Cluster *cluster, const ClusterUnit *unit, const ClusterMachine *machine,
                           const char **ret_origins) {
        _cleanup_(strlist_done) StrList origins = { 0 };
        int r = 0;

        FOREACH_IN_LIST (const ClusterAssignment, assignment, &unit->assignments, unit_node)
                if (r == 0 && assignment->machine != machine)
                        r = add_assignment_origins(cluster, &origins, assignment, machine);
        if (r == 0)
                r = add_origins(cluster, &origins, &unit->extra->left, machine);
        return r < 0 ? r : shared_text_join(&cluster->texts, &origins, ret_origins);
}

static void clear_left(ClusterUnit *unit) {
        if (unit->extra->left.items)
                strlist_done(&unit->extra->left);
}

/* Sets how long the new copy of a moving unit must be healthy before the old copy stops: as long as its
 * file says. If an update has set a time, that stays, since the update's client measures it. */
static void assignment_watch_successor(ClusterAssignment *assignment, bool is_update) {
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
                assignment_watch_successor(assignment, known->former);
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
            cluster_origins(cluster, unit, machine, &origins) < 0)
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
                clear_left(unit);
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
                    add_assignment_origins(cluster, &unit->extra->left, assignment, NULL) == 0)
                        add_leaving(cluster, &unit->extra->left);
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

/* Placements */

bool cluster_placement_differs(const ClusterUnit *unit) {
        return unit->has_wanted != unit->has_stored ||
               (unit->has_wanted && !cluster_placement_equals(unit->wanted, &unit->stored));
}

static void store_placement(ClusterUnit *unit, const ClusterPlacement *placement) {
        const ClusterPlacement copy = placement ? cluster_placement_copy(placement)
                                                : (ClusterPlacement){ 0 };

        cluster_placement_done(&unit->stored);
        unit->stored = copy;
        unit->has_stored = placement;
}

void cluster_placement_stored(ClusterUnit *unit) {
        store_placement(unit, unit->has_wanted ? unit->wanted : NULL);
        if (!unit->wanted->from)
                cluster_placement_share(unit, unit->has_wanted);
}

static void unwant_placement(Cluster *cluster, ClusterUnit *unit) {
        cluster->n_explained -= !!unit->wanted->why;
        cluster_placement_share(unit, false);
        list_remove(&unit->extra->moving_node);
}

int cluster_load_placement(Cluster *cluster, ClusterUnit *unit, const ClusterPlacement *placement) {
        cluster_mark_dirty(cluster, unit);
        unwant_placement(cluster, unit);
        store_placement(unit, placement);
        clear_left(unit);
        if (unit->stored.from || !unit->stored.left)
                return 0;
        return cluster_extend_unit(unit)
                       ?: shared_text_split(unit->stored.left, &unit->extra->left);
}

/* Sets the wanted placement. That of a moving unit is always a separate allocation, so that
 * cluster_end_move() can edit it without failing. Returns 0 or -ENOMEM. */
static int want_placement(Cluster *cluster, ClusterUnit *unit, const PlacementRecord *record) {
        _cleanup_(cluster_placement_done) ClusterPlacement next = { 0 };
        ClusterPlacement *own = NULL;

        if (cluster_placement_from_record(&cluster->texts, record, &next) < 0 ||
            (next.from && cluster_extend_unit(unit) < 0))
                return -ENOMEM;
        if (next.from || !unit->has_stored || !cluster_placement_equals(&next, &unit->stored)) {
                own = malloc(sizeof(*own));
                if (!own)
                        return -ENOMEM;
                *own = cluster_placement_copy(&next);
        }

        cluster->n_explained += (size_t) !!next.why - !!unit->wanted->why;
        cluster_placement_share(unit, true);
        if (own)
                unit->wanted = own;
        return 0;
}

/* Clears `left` if the unit gets a machine, whose assignment names the old machines, or is global, and
 * so waits for none. An inactive global unit keeps it: a client may be waiting for the unit to end, and
 * the unit may have turned out to be global only after its assignments were removed. */
static void forget_left(Cluster *cluster, ClusterUnit *unit, bool is_somewhere) {
        if (is_somewhere ||
            (cluster_unit_is_global(unit) && unit->record.desired != JOB_STATE_INACTIVE))
                clear_left(unit);
        if (unit->extra->left.n_items == 0) {
                list_remove(&unit->extra->leaving_node);
                list_remove(&unit->extra->left_due_node);
        } else if (!list_node_is_linked(&unit->extra->leaving_node)) {
                unit->extra->n_left_polls = 0;
                list_append(&cluster->leaving_units, &unit->extra->leaving_node);
        }
}

const ClusterPlacement *cluster_placement(const ClusterUnit *unit) {
        return unit->has_wanted ? unit->wanted : &unit->stored;
}

const char cluster_why_awaits_update[] =
        "its machine was lost during an update; it moves when the update has ended, in 10 s at the latest";

/* A placement with any other reason was written after the machine was lost, for a later request or
 * because the machine left cleanly. Such a unit does not wait. */
bool cluster_awaits_update(const ClusterAssignment *assignment) {
        const ClusterUnit *unit = assignment->unit;
        const ClusterPlacement *known = cluster_placement(unit);

        return assignment->machine->is_just_lost && unit->record.healthy_ms > 0 &&
               known->generation == unit->record.generation &&
               (!known->why || streq(known->why, cluster_why_awaits_update));
}

const char *cluster_why_held(const ClusterAssignment *assignment) {
        const ClusterPlacement *known = cluster_placement(assignment->unit);

        return known->generation > assignment->wanted.generation ? known->why : NULL;
}

/* Does the next commit take the unit from another machine to this one? */
static bool goes_to(const Cluster *cluster, const ClusterUnit *unit, const char *id) {
        const ClusterAssignment *assignment;

        if (!unit->stored.machine || streq(unit->stored.machine, id))
                return false;
        assignment = cluster_find_assignment(unit, cluster_find_machine(cluster, id));
        return assignment && !assignment->is_stored;
}

static bool has_room_for_move(const Cluster *cluster) {
        size_t n = 0;

        FOREACH_IN_LIST (const ClusterUnitExtra, moving, &cluster->moving, moving_node)
                if (++n == MOVES_MAX)
                        return false;
        return true;
}

/* A unit that is taken off a leaving machine moves as in a drain, so that its successor is watched. */
static void begin_move_if_leaving(Cluster *cluster, ClusterUnit *unit, PlacementRecord *next) {
        const ClusterMachine *from = cluster_find_machine(cluster, unit->stored.machine);
        const ClusterMachine *to = cluster_find_machine(cluster, next->machine);

        if (!from || !from->is_leaving)
                return;
        if (!has_room_for_move(cluster)) {
                log_unit(
                        LOG_WARNING, unit->name,
                        "Only machine %s is tried for %s, since %d units are moving already; check that it runs there",
                        cluster_machine_name(to).text, unit->name, MOVES_MAX);
                return;
        }
        next->from = from->id;
        assignment_watch_successor(cluster_find_assignment(unit, to), false);
}

/* Copies the unit's current move and the time of its last one into `next`. If `next` has no machine,
 * the old copy that was waiting for the new one stops too, so its machine is added to `left`. */
static int carry_move(Cluster *cluster, ClusterUnit *unit, PlacementRecord *next) {
        const ClusterPlacement *known = cluster_placement(unit);
        bool is_move;

        if (!next->machine && known->from)
                return cluster_extend_unit(unit)
                               ?: add_origin(cluster, &unit->extra->left, known->from);
        if (!next->machine)
                return 0;

        is_move = goes_to(cluster, unit, next->machine);
        next->moved_s = is_move ? cluster->wall_s : unit->stored.moved_s;
        if (known->from && !streq(known->from, next->machine)) {
                next->from = known->from;
                next->former = known->former;
                next->is_return = known->is_return;
                next->is_restart_due = known->is_restart_due;
        } else if (!known->from && is_move)
                begin_move_if_leaving(cluster, unit, next);
        return 0;
}

static void note_placement(Cluster *cluster, ClusterUnit *unit) {
        /* Another unit may be waiting for the room of the old copy. */
        if (cluster_placement_former(&unit->stored) && !cluster_placement_former(unit->wanted))
                cluster_mark_waiting_dirty(cluster);
        if (!unit->wanted->from)
                list_remove(&unit->extra->moving_node);
        else
                list_append_once(&cluster->moving, &unit->extra->moving_node);
        if (cluster_placement_differs(unit))
                cluster_mark_uncommitted(cluster, unit);
}

/* The record of the unit's data may need a commit even if the placement does not. */
static int note_data(Cluster *cluster, ClusterUnit *unit) {
        _cleanup_(data_change_done) DataChange change = { 0 };
        const int r = data_change_find(unit, &change);

        if (r < 0 || !change.record.machine)
                return r;
        cluster_mark_uncommitted(cluster, unit);
        return rename_claim(unit);
}

/* PlacementRecord.found: 7 digits of the content's hash. The whole would cost each unit a pointer. */
static uint32_t found_mark(const ClusterUnit *unit) {
        char digits[8] = "";

        memcpy(digits, unit->record.file, strnlen(unit->record.file, sizeof(digits) - 1));
        return (uint32_t)strtoul(digits, NULL, 16) ?: 1;
}

int cluster_want_placement(Cluster *cluster, ClusterUnit *unit, const char *machine,
                           const char *why) {
        PlacementRecord record = {
                .machine = machine,
                .why = why,
                .home = affinity_to_keep(cluster, unit, machine),
                .generation = unit->record.generation,
        };

        if (cluster_stays_where_found(unit) &&
            (record.home || streq_optional(machine, cluster_placement(unit)->machine)))
                record.found = found_mark(unit);
        if (carry_move(cluster, unit, &record) < 0)
                return -ENOMEM;
        forget_left(cluster, unit, machine);
        record.left = unit->extra->left;
        if (!machine && !why && !record.home && record.left.n_items == 0)
                unwant_placement(cluster, unit);
        else if (want_placement(cluster, unit, &record) < 0)
                return -ENOMEM;

        note_placement(cluster, unit);
        return unit->extra->data ? note_data(cluster, unit) : 0;
}

bool cluster_stays_where_found(const ClusterUnit *unit) {
        const ClusterPlacement *known = cluster_placement(unit);

        return known->found != 0 && known->found == found_mark(unit) &&
               (known->home || known->generation == unit->record.generation);
}

int cluster_want_found(Cluster *cluster, ClusterUnit *unit, const ClusterMachine *machine) {
        PlacementRecord record;
        int r = cluster_placement_to_record(cluster_placement(unit), &record);

        record.found = machine ? found_mark(unit) : 0;
        if (machine)
                record.home = affinity_to_keep(cluster, unit, machine->id);
        r = r ?: want_placement(cluster, unit, &record);
        if (r == 0)
                note_placement(cluster, unit);
        strlist_done(&record.left);
        return r;
}

/* Moves */

/* Removes `from` from the new copy's `after`: the old copy waits instead (agent/moves/handover.c). */
static int successor_skip_origin(Cluster *cluster, ClusterAssignment *successor, const char *from) {
        _cleanup_(strlist_done) StrList origins = { 0 };
        const char *before = successor->wanted.after, *after;

        if (cluster_edit_assignment(successor) < 0 || shared_text_split(before, &origins) < 0)
                return -ENOMEM;
        strlist_remove(&origins, from);
        if (shared_text_join(&cluster->texts, &origins, &after) < 0)
                return -ENOMEM;
        successor->wanted.after = after;
        shared_text_unref(before);
        return 0;
}

void cluster_try_successor(ClusterAssignment *successor) {
        assert(successor->is_wanted && !successor->is_stored);

        successor->wanted.starts_once = true;
        successor->wanted.healthy_ms = successor->unit->file->healthy_ms;
}

int cluster_begin_move(Cluster *cluster, ClusterAssignment *assignment, ClusterMachine *to,
                       const char *former) {
        ClusterUnit *unit = assignment->unit;
        const char *from = assignment->machine->id;
        const bool is_return = !former && streq_optional(cluster_placement(unit)->from, to->id);
        ClusterAssignment *successor;
        PlacementRecord record;
        int r;

        assert(assignment->is_wanted);

        if (cluster_want_assignment(cluster, unit, to, cluster_find_assignment(unit, to)) < 0)
                return -ENOMEM;
        successor = cluster_find_assignment(unit, to);
        if (!affinity_stops_first(unit) && successor_skip_origin(cluster, successor, from) < 0)
                return -ENOMEM;
        if (!is_return)
                assignment_watch_successor(successor, former);
        else /* An Exclusive service has stopped for its trial, and the next move must find it up. */
                successor->wanted.starts_once = assignment->wanted.starts_once;
        cluster_unwant_assignment(cluster, assignment);
        if (cluster_want_placement(cluster, unit, to->id, NULL) < 0)
                return -ENOMEM;

        /* A placement on a machine has no `left`, so this allocates nothing and cannot fail. */
        (void)cluster_placement_to_record(unit->wanted, &record);
        record.from = from;
        record.former = former;
        record.is_return = is_return;
        record.is_restart_due = false;
        r = want_placement(cluster, unit, &record);
        note_placement(cluster, unit);
        return r;
}

int cluster_note_former(Cluster *cluster, ClusterUnit *unit, const char *former,
                        bool is_restart_due) {
        PlacementRecord record;
        int r;

        assert(cluster_placement(unit)->from);

        (void)cluster_placement_to_record(cluster_placement(unit), &record); /* as above */
        record.former = former;
        record.is_restart_due = is_restart_due;
        r = want_placement(cluster, unit, &record);
        note_placement(cluster, unit);
        return r;
}

void cluster_end_move(Cluster *cluster, ClusterUnit *unit) {
        ClusterPlacement *own = (ClusterPlacement *)unit->wanted;

        if (!own->from)
                return;

        if (own->former)
                cluster_mark_dirty(cluster, unit); /* its assignment leaves its trial group */
        shared_text_unref(TAKE(own->from));
        shared_text_unref(TAKE(own->former));
        own->is_return = own->is_restart_due = false;
        note_placement(cluster, unit);
}
