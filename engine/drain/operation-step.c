/* SPDX-License-Identifier: Apache-2.0 */

/* A drain keeps no plan: each time it goes through the units that are still on its machine. Rebalancing
 * makes a plan, checks each move again just before it begins, and makes the next plan when all moves
 * have ended. It is finished when a plan is empty. */

#include "engine/drain/operation-step.h"

#include "engine/schedule/placement.h"
#include "lib/unit/options/update.h"

enum { MOVED_LISTED = 2 * OPERATION_PARALLEL_MAX };

/* One call of operation_advance(). */
typedef struct Advance {
        Operation *operation;   /* borrowed */
        Candidates *candidates; /* borrowed */
        ProgressList moving;
        ProgressList pinned;
        size_t n_elsewhere; /* moves that do not count against this operation's limit */
        bool moves_exclusive;
        const ClusterFamily *families[MOVES_MAX]; /* one for each moving instance in the cluster */
        size_t n_families;
} Advance;

static void advance_done(Advance *advance) {
        progress_list_done(&advance->moving);
        progress_list_done(&advance->pinned);
}

void operation_forget(Operation *operation) {
        balance_done(&operation->balance);
        progress_list_done(&operation->moved);
        progress_list_done(&operation->stuck);
        progress_list_done(&operation->progress.units);
        operation->progress = (ProgressRecord){ .operation = operation->progress.operation };
}

bool operation_owns(const Operation *operation, const Move *move) {
        const MoveCopy *home = move->is_return ? &move->to : &move->from;

        if (operation->verb == OPERATION_DRAIN)
                return streq(move->from.machine->id, operation->machine) ||
                       streq(move->to.machine->id, operation->machine);
        return operation->verb != OPERATION_PREVIEW && operation->phase == OPERATION_RUNNING &&
               !home->machine->is_drained && !home->machine->is_leaving && !move->is_update;
}

static ProgressUnit entry_of(const Move *move, ProgressState state) {
        return (ProgressUnit){ .unit = move->unit,
                               .from = move->from.machine->id,
                               .to = move->to.machine->id,
                               .why = *move->why ? move->why : NULL,
                               .state = state };
}

int operation_note(Operation *operation, const Move *move) {
        /* Ignore a move to the drained machine: it began before the drain was requested. */
        if (streq(move->to.machine->id, operation->machine))
                return 0;
        if (move->stage != MOVE_OVER)
                return progress_list_add(&operation->stuck, entry_of(move, PROGRESS_STUCK));

        operation->progress.n_moved++;
        if (operation->moved.n_items == MOVED_LISTED)
                progress_list_remove(&operation->moved, 0);
        return progress_list_add(&operation->moved, entry_of(move, PROGRESS_MOVED));
}

static void note_moving(Advance *advance, const ClusterUnit *unit) {
        if (unit && unit->family && advance->n_families < ELEMENTSOF(advance->families))
                advance->families[advance->n_families++] = unit->family;
}

static int list_moves(Advance *advance, const Moves *moves) {
        int r = 0;

        FOREACH_IN_LIST (const Move, move, &moves->all, node) {
                /* One Exclusive unit moves at a time in the cluster: two may form one quorum. */
                advance->moves_exclusive |= move->is_exclusive && move->stage == MOVE_OPEN;
                if (move->stage == MOVE_OPEN)
                        note_moving(advance,
                                    cluster_find_unit(advance->candidates->cluster, move->unit));
                if (r < 0 || !operation_owns(advance->operation, move))
                        continue;
                if (move->stage == MOVE_OPEN)
                        r = progress_list_add(&advance->moving, entry_of(move, PROGRESS_MOVING));
                else
                        r = progress_list_add(&advance->operation->progress.units,
                                              entry_of(move, PROGRESS_STUCK));
        }
        advance->n_elsewhere = moves->n_moves - advance->moving.n_items;
        return r;
}

static bool has_turn(const Advance *advance) {
        return advance->moving.n_items <
                       (advance->operation->n_parallel ?: OPERATION_PARALLEL_MAX) &&
               advance->moving.n_items + advance->n_elsewhere < MOVES_MAX;
}

/* May one more copy of the unit's service move? Its copies are counted only as far as needed. */
static bool service_has_turn(const Advance *advance, const ClusterUnit *unit) {
        const size_t n_parallel = unit->file->n_parallel;
        size_t n_moving = 0, n_copies = 0;

        for (size_t i = 0; i < advance->n_families; i++)
                n_moving += advance->families[i] == unit->family;
        if (n_moving == 0 || n_parallel > 0)
                return n_moving < update_count_parallel(n_parallel, 0);
        FOREACH_IN_LIST (const ClusterAssignment, copy, &unit->family->assignments, family_node) {
                n_copies += copy->wanted.desired == unit->record.desired;
                if (n_moving < update_count_parallel(0, n_copies))
                        return true;
        }
        return false;
}

static bool group_has_turn(const Advance *advance, const Group *group) {
        if (!has_turn(advance) || (advance->moves_exclusive && group_is_exclusive(group)))
                return false;
        for (size_t i = 0; advance->operation->n_parallel == 0 && i < group->n_units; i++)
                if (!service_has_turn(advance, group->units[i]))
                        return false;
        return true;
}

static int begin_move(Advance *advance, const Group *group, ClusterMachine *to) {
        const ProgressUnit entry = { .from = group->machine->id,
                                     .to = to->id,
                                     .state = PROGRESS_MOVING };
        int r = group_list(group, &advance->moving, entry);

        advance->moves_exclusive |= group_is_exclusive(group);
        for (size_t i = 0; i < group->n_units; i++)
                note_moving(advance, group->units[i]);
        return r < 0 ? r : group_move(group, advance->candidates->cluster, to);
}

/* Draining */

static int list_misfit(Advance *advance, const Group *group, const char *why) {
        return group_list(
                group, &advance->operation->progress.units,
                (ProgressUnit){ .from = group->machine->id, .why = why, .state = PROGRESS_MISFIT });
}

static int list_pinned(Advance *advance, const Group *group) {
        _cleanup_(buf_done) Buf with = buf_make(REASON_BYTES_MAX);
        int r = buf_printf(&with, "it goes with %s", group_pinned_unit(group)->name);

        for (size_t i = 0; r == 0 && i < group->n_units; i++)
                r = progress_list_add(
                        &advance->pinned,
                        (ProgressUnit){ .unit = group->units[i]->name,
                                        .from = group->machine->id,
                                        .why = group_why_pinned(group->units[i]) ?: with.data,
                                        .state = PROGRESS_PINNED });
        return r;
}

static int list_stuck(Advance *advance, const Group *group) {
        Operation *operation = advance->operation;
        int r = 0;

        for (size_t i = 0; r == 0 && i < group->n_units; i++) {
                const ProgressUnit *entry = progress_list_find(&operation->stuck,
                                                               group->units[i]->name);
                const ProgressUnit untried = { .unit = group->units[i]->name,
                                               .from = group->machine->id,
                                               .why = "not tried, since other moves have failed",
                                               .state = PROGRESS_STUCK };

                r = progress_list_add(&operation->progress.units, entry ? *entry : untried);
        }
        return r;
}

/* Lists the machines to which this operation has tried, and failed, to move the group. */
static int list_tried(const Operation *operation, const Group *group, StrList *tried) {
        int r = 0;

        for (size_t i = 0; r == 0 && i < operation->stuck.n_items; i++)
                if (streq(operation->stuck.items[i].unit, group->units[0]->name))
                        r = strlist_add(tried, operation->stuck.items[i].to);
        return r;
}

static int move_away(Advance *advance, const Group *group, const StrList *tried) {
        _cleanup_(buf_done) Buf why = buf_make(REASON_BYTES_MAX);
        ClusterMachine *to;
        int r;

        if (!group_has_turn(advance, group)) {
                advance->operation->progress.n_left += group->n_units;
                return 0;
        }

        r = target_find_away(advance->candidates, group, tried, &to);
        if (r == 0 && to)
                return begin_move(advance, group, to);
        if (r == 0 && tried->n_items > 0)
                return list_stuck(advance, group);
        if (r == 0)
                r = reason_write_staying(advance->candidates, group, &why);
        return r < 0 ? r : list_misfit(advance, group, why.data);
}

static int drain_group(Advance *advance, const Group *group) {
        _cleanup_(strlist_done) StrList tried = { 0 };
        int r;

        if (group->why_broken)
                return list_misfit(advance, group, group->why_broken);
        if (group_why_held(group))
                return list_misfit(advance, group, group_why_held(group));
        if (group_pinned_unit(group))
                return list_pinned(advance, group);
        if (!group->machine->is_present)
                return list_misfit(
                        advance, group,
                        group->units[0]->wanted->why
                                ?: "its machine is missing, and keeps its units (fleetctl evict)");
        r = list_tried(advance->operation, group, &tried);
        if (r < 0)
                return r;
        if (advance->operation->stuck.n_more > 0 || tried.n_items >= MOVE_TRIES_MAX)
                return list_stuck(advance, group);
        return move_away(advance, group, &tried);
}

static uint64_t asked_mib(const ClusterUnit *unit) {
        return unit->requirements ? unit->requirements->memory_hint_mib : 0;
}

/* Sorts the largest units first, so that they move while other machines have the most room. */
static int compare_by_size(const void *a, const void *b) {
        const ClusterUnit *x = *(ClusterUnit *const *)a, *y = *(ClusterUnit *const *)b;

        if (asked_mib(x) != asked_mib(y))
                return asked_mib(x) > asked_mib(y) ? -1 : 1;
        return strcmp(x->name, y->name);
}

static int drain(Advance *advance) {
        Cluster *cluster = advance->candidates->cluster;
        const ClusterMachine *machine = cluster_find_machine(cluster, advance->operation->machine);
        _cleanup_(freep)
                ClusterUnit **units = calloc(machine->n_assignments + 1, sizeof(ClusterUnit *));
        size_t n = 0;
        Group group;
        int r = 0;

        if (!units)
                return -ENOMEM;

        FOREACH_IN_LIST (ClusterAssignment, assignment, &machine->assignments, machine_node)
                units[n++] = assignment->unit;
        qsort(units, n, sizeof(ClusterUnit *), compare_by_size);
        for (size_t i = 0; r == 0 && i < n; i++) {
                const ClusterAssignment *assignment = cluster_find_assignment(units[i], machine);

                if (!assignment || !group_can_contain(assignment))
                        continue;
                group_gather(&group, cluster, assignment);
                if (group.units[0] == units[i] && !group_is_moving(&group))
                        r = drain_group(advance, &group);
        }
        return r;
}

/* Rebalancing */

/* The cooldown keeps a machine that comes and goes from moving units all the time. A person who asks
 * wants an even cluster now. That ends, too, since each move is a gain. */
static bool has_cooldown(const Operation *operation) {
        return operation->verb == OPERATION_AUTO;
}

/* Returns 1 if the unit has to wait for other moves, 0, or -ENOMEM. */
static int move_if_better(Advance *advance, const char *unit) {
        Cluster *cluster = advance->candidates->cluster;
        ClusterMachine *to;
        Group group;
        int r;

        if (!group_find(&group, cluster, unit) || !balance_may_move(&group) ||
            (has_cooldown(advance->operation) && group_cooldown_s(&group, cluster->wall_s) > 0))
                return 0;
        if (!group_has_turn(advance, &group))
                return 1;
        r = target_find(advance->candidates, &group, AIM_NUMBER, (TargetFloor){ 0 }, &to);
        return r < 0 || !to ? r : begin_move(advance, &group, to);
}

static int rebalance(Advance *advance) {
        Operation *operation = advance->operation;
        ProgressList *planned = &operation->balance.planned;
        int r = 0;

        if (planned->n_items == 0 && advance->moving.n_items == 0) {
                r = balance_plan(&operation->balance, advance->candidates->cluster,
                                 &operation->stuck, has_cooldown(operation));
                if (r == 0 && (planned->n_items > 0 ? operation->verb == OPERATION_PREVIEW
                                                    : operation->balance.is_complete))
                        operation->phase = OPERATION_FINISHED;
        }
        for (size_t i = 0; r == 0 && operation->phase == OPERATION_RUNNING &&
                           i < planned->n_items && has_turn(advance);) {
                r = move_if_better(advance, planned->items[i].unit);
                if (r > 0) {
                        r = 0;
                        i++;
                } else
                        progress_list_remove(planned, i);
        }
        operation->progress.is_partial = operation->phase == OPERATION_FINISHED &&
                                         !operation->balance.is_complete;
        return r;
}

/* Completes the progress: so far, it lists only the units that could not be moved. */
static int complete_progress(Advance *advance) {
        static const ProgressList none;
        Operation *operation = advance->operation;
        ProgressRecord *progress = &operation->progress;
        const ProgressList *lists[] = {
                operation->verb == OPERATION_DRAIN ? &none : &operation->stuck,
                &advance->pinned,
                &advance->moving,
                &operation->moved,
                &operation->balance.planned,
                operation->phase == OPERATION_RUNNING ? &none : &operation->balance.resting,
        };
        int r = 0;

        for (size_t i = 0; r == 0 && i < ELEMENTSOF(lists); i++)
                r = progress_list_add_all(&progress->units, lists[i]);
        progress->n_left += advance->moving.n_items + operation->balance.planned.n_items;
        progress->is_done = operation->verb == OPERATION_DRAIN
                                    ? progress->n_left == 0
                                    : operation->phase != OPERATION_RUNNING;
        return r;
}

int operation_advance(Operation *operation, Candidates *candidates, const Moves *moves) {
        _cleanup_(advance_done)
                Advance advance = { .operation = operation, .candidates = candidates };
        int r;

        progress_list_done(&operation->progress.units);
        operation->progress.n_left = 0;
        r = list_moves(&advance, moves);
        if (r == 0 && operation->phase == OPERATION_RUNNING)
                r = operation->verb == OPERATION_DRAIN ? drain(&advance) : rebalance(&advance);
        if (r == 0)
                r = complete_progress(&advance);
        return r < 0 ? r : !operation->progress.is_done && operation->progress.n_left == 0;
}
