/* SPDX-License-Identifier: Apache-2.0 */

/* Wanted placements, next to the stored ones, and the moves that they record. As for assignments
 * (cluster-wanted.c), a change concerns only the view until it is committed. */

#include <assert.h>
#include <sys/param.h>

#include "engine/view/cluster-private.h"
#include "engine/view/cluster-wanted.h"
#include "engine/view/data-affinity.h"
#include "engine/view/data-record.h"
#include "engine/view/data-rename.h"
#include "engine/view/origins.h"
#include "lib/base/log.h"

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
        origins_clear_left(unit);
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
                origins_clear_left(unit);
        if (unit->extra->left.n_items == 0) {
                list_remove(&unit->extra->leaving_node);
                list_remove(&unit->extra->left_due_node);
        } else if (!list_node_is_linked(&unit->extra->leaving_node)) {
                unit->extra->n_left_polls = 0;
                list_append(&cluster->leaving_units, &unit->extra->leaving_node);
        }
}

/* A placement with any other reason was written after the machine was lost, for a later request or
 * because the machine left cleanly. Such a unit does not wait. */
bool cluster_awaits_update(const ClusterAssignment *assignment) {
        const ClusterUnit *unit = assignment->unit;
        const ClusterPlacement *known = cluster_placement(unit);

        return assignment->machine->is_just_lost && unit->record.healthy_ms > 0 &&
               known->generation == unit->record.generation &&
               (!known->why || known->awaits_update);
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
        cluster_watch_successor(cluster_find_assignment(unit, to), false);
}

/* Copies the unit's current move and the time of its last one into `next`. If `next` has no machine,
 * the old copy that was waiting for the new one stops too, so its machine is added to `left`. */
static int carry_move(Cluster *cluster, ClusterUnit *unit, PlacementRecord *next) {
        const ClusterPlacement *known = cluster_placement(unit);
        bool is_move;

        if (!next->machine && known->from)
                return cluster_extend_unit(unit)
                               ?: origins_add(cluster, &unit->extra->left, known->from);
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

static int place(Cluster *cluster, ClusterUnit *unit, const char *machine, const char *why,
                 bool awaits_update) {
        PlacementRecord record = {
                .machine = machine,
                .why = why,
                .awaits_update = awaits_update,
                .home = affinity_to_keep(cluster, unit, machine),
                .generation = unit->record.generation,
        };

        if (cluster_stays_where_found(unit) &&
            (record.home || streq_optional(machine, cluster_placement(unit)->machine)))
                record.found = cluster_found_mark(unit);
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

int cluster_want_placement(Cluster *cluster, ClusterUnit *unit, const char *machine,
                           const char *why) {
        return place(cluster, unit, machine, why, false);
}

int cluster_want_awaiting_update(Cluster *cluster, ClusterUnit *unit, const char *machine) {
        return place(
                cluster, unit, machine,
                "its machine was lost during an update; it moves when the update has ended, in 10 s at the latest",
                true);
}

int cluster_want_found(Cluster *cluster, ClusterUnit *unit, const ClusterMachine *machine) {
        PlacementRecord record;
        int r = cluster_placement_to_record(cluster_placement(unit), &record);

        record.found = machine ? cluster_found_mark(unit) : 0;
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
                cluster_watch_successor(successor, former);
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
