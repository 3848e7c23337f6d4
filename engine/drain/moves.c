/* SPDX-License-Identifier: Apache-2.0 */

/* A group's moves end together: until then, each of its units may return to a drained machine. Such a
 * move back is never undone. If the group no longer fits where it came from, it stays as it is until
 * somebody repairs the new copy. */

#include "engine/drain/moves.h"

#include <stdio.h>

#include "engine/schedule/fit.h"
#include "engine/schedule/group.h"
#include "engine/schedule/start-first.h"
#include "engine/view/cluster-wanted.h"
#include "engine/view/data-affinity.h"
#include "lib/base/log.h"

/* Watching */

static void note_change(const Move *move) {
        move->moves->has_changes = true;
}

static void copy_clear(MoveCopy *copy) {
        *copy = (MoveCopy){ .machine = copy->machine, .was_up = copy->was_up };
}

/* What the new copy must do. One that is only loaded is either started once (trial.h), or left to
 * systemd: then it may stay idle, but must not fail if another unit pulls it in. */
static Expectation expectation_of(const Move *move) {
        const ClusterUnit *unit = cluster_find_unit(move->moves->cluster, move->unit);
        const ClusterAssignment *successor = unit ? cluster_find_assignment(unit, move->to.machine)
                                                  : NULL;

        if (!successor || successor->wanted.desired == JOB_STATE_LAUNCHED)
                return EXPECT_RUNNING;
        return successor->wanted.starts_once ? EXPECT_ACTIVATION : EXPECT_STABLE;
}

static void copy_take(MoveCopy *copy, const StateRecord *state, Expectation expectation) {
        const HealthVerdict started = health_judge(state, EXPECT_START),
                            running = health_judge(state, expectation);
        const char *why = started.health == HEALTH_FAILED ? started.why
                                                          : state_record_reason(state);

        copy->health = started.health;
        copy->running = running.health;
        copy->was_up |= health_is_up(started.health);
        copy->is_held_up = state->waits && !state->is_stale;
        copy->generation = state->generation;
        (void)snprintf(copy->why, sizeof(copy->why), "%s", why ?: "");
        (void)snprintf(copy->why_down, sizeof(copy->why_down), "%s", running.why ?: "");
}

static void on_record(RegistryFollow *follow, const Record *record) {
        Move *move = container_of(follow, Move, follow);
        const bool is_old = streq(record->key.machine, move->from.machine->id);
        MoveCopy *copy = is_old ? &move->from : &move->to;

        copy_clear(copy);
        copy->has_state = !record->is_deleted;
        if (!record->is_deleted && !record->is_bad) {
                StateRecord state = record->state;

                /* Judge the old copy by whether it runs, not by the outcome of its last request. */
                copy->is_stuck = state.is_stuck;
                if (is_old && !state.is_stuck)
                        state.why = state.waits = NULL;
                copy_take(copy, &state, expectation_of(move));
        }
        note_change(move);
}

static void on_reset(RegistryFollow *follow) {
        Move *move = container_of(follow, Move, follow);

        copy_clear(&move->from);
        copy_clear(&move->to);
}

/* An Exclusive copy, or one on shared data, stops as soon as its move is stored. A later first read, as
 * by a new leader, cannot tell whether it was up. A needless way back does less harm than an outage. */
static bool may_have_been_up(const Move *move) {
        const ClusterUnit *unit = cluster_find_unit(move->moves->cluster, move->unit);
        const ClusterAssignment *successor = unit ? cluster_find_assignment(unit, move->to.machine)
                                                  : NULL;

        return successor && successor->is_stored &&
               (move->is_exclusive || affinity_stops_first(unit)) &&
               expectation_of(move) != EXPECT_STABLE;
}

static void on_synced(RegistryFollow *follow) {
        Move *move = container_of(follow, Move, follow);

        move->from.was_up |= !move->was_read && may_have_been_up(move);
        move->was_read = true;
        timer_clear(&move->first_read);
        note_change(move);
}

static void on_read_overdue(LoopTimer *timer) {
        note_change(container_of(timer, Move, first_read));
}

static void on_move_deadline(LoopTimer *timer) {
        note_change(container_of(timer, Move, deadline));
}

static void on_confirmation_overdue(LoopTimer *timer) {
        note_change(container_of(timer, Move, confirmation));
}

static void move_free(Move *move) {
        registry_follow_stop(&move->follow);
        timer_clear(&move->first_read);
        timer_clear(&move->deadline);
        timer_clear(&move->confirmation);
        list_remove(&move->node);
        move->moves->n_moves--;
        strlist_done(&move->tried);
        free(move);
}

/* `before` is the move whose successor this one replaces, or NULL. It loses its list of tries. */
static int move_new(Moves *moves, const ClusterUnit *unit, Move *before) {
        static const RegistryFollowFns fns = { .on_reset = on_reset,
                                               .on_record = on_record,
                                               .on_synced = on_synced };
        const RegistryFollowKey keys[] = {
                { .key = { RECORD_STATE, unit->wanted->from, unit->name } },
                { .key = { RECORD_STATE, unit->wanted->machine, unit->name } },
        };
        Move *move = calloc(1, sizeof(*move) + strlen(unit->name) + 1);
        int r;

        if (!move)
                return -ENOMEM;

        *move = (Move){
                .moves = moves,
                .first_read.fn = on_read_overdue,
                .deadline.fn = on_move_deadline,
                .confirmation.fn = on_confirmation_overdue,
                .from.machine = cluster_find_machine(moves->cluster, unit->wanted->from),
                .to.machine = cluster_find_machine(moves->cluster, unit->wanted->machine),
                .generation = unit->record.generation,
                .stage = MOVE_OPEN,
                .is_return = unit->wanted->is_return,
                .is_update = unit->wanted->former,
                .is_exclusive = unit->requirements && unit->requirements->exclusive,
        };
        if (before) {
                move->from.was_up = before->from.was_up;
                move->was_read = before->was_read;
                move->tried = before->tried;
                before->tried = (StrList){ 0 };
        }
        memcpy(move->unit, unit->name, strlen(unit->name) + 1);
        list_append(&moves->all, &move->node);
        moves->n_moves++;
        timer_set_in(registry_loop(moves->registry), &move->first_read, MOVE_READ_US);
        r = registry_follow_start(moves->registry, &move->follow, keys, ELEMENTSOF(keys), &fns);
        if (r < 0)
                move_free(move);
        return r;
}

static Move *moves_find(const Moves *moves, const ClusterUnit *unit) {
        FOREACH_IN_LIST (Move, move, &moves->all, node)
                if (streq(move->unit, unit->name))
                        return move;
        return NULL;
}

static bool is_current(const Move *move) {
        const ClusterUnit *unit = cluster_find_unit(move->moves->cluster, move->unit);

        return unit && streq_optional(unit->wanted->from, move->from.machine->id) &&
               streq_optional(unit->wanted->machine, move->to.machine->id) &&
               move->is_update == (unit->wanted->former != NULL);
}

/* Frees a move that is not current. If the unit only has another successor, watches that one. */
static int move_replace(Move *move) {
        const ClusterUnit *unit = cluster_find_unit(move->moves->cluster, move->unit);
        int r = 0;

        if (unit && streq_optional(unit->wanted->from, move->from.machine->id))
                r = move_new(move->moves, unit, move);
        move_free(move);
        return r;
}

int moves_watch(Moves *moves) {
        int r = 0;

        FOREACH_IN_LIST_SAFE (Move, move, &moves->all, node)
                if (r == 0 && !is_current(move))
                        r = move_replace(move);
        if (r < 0)
                return r;
        FOREACH_IN_LIST_SAFE (ClusterUnitExtra, moving, &moves->cluster->moving, moving_node) {
                ClusterUnit *unit = moving->unit;

                /* The old machine was lost before this view was read. */
                if (!cluster_find_machine(moves->cluster, unit->wanted->from))
                        cluster_end_move(moves->cluster, unit);
                else if (!moves_find(moves, unit))
                        r = move_new(moves, unit, NULL);
                if (r < 0)
                        break;
        }
        return r;
}

void moves_stop(Moves *moves) {
        FOREACH_IN_LIST_SAFE (Move, move, &moves->all, node)
                move_free(move);
}

/* Evaluating */

static bool is_answered(const Move *move, const ClusterUnit *unit) {
        return move->to.has_state && move->to.generation >= unit->wanted->generation;
}

/* Starts and stops the two timers. */
static void update_timers(Move *move, const ClusterUnit *unit) {
        const bool is_alone = !move->from.has_state || !move->to.machine->has_record;
        const ClusterAssignment *assignment = cluster_find_assignment(unit, move->to.machine);
        Loop *loop = registry_loop(move->moves->registry);

        if (is_alone && !move->is_alone)
                timer_set_in(loop, &move->deadline, MOVE_TIMEOUT_US);
        move->is_alone = is_alone;

        /* A missing state does not end the healthy period: the new machine may be lost. */
        if (!move->to.has_state || !assignment)
                return;
        /* A machine that says what it waits for is not silent. */
        if (!is_answered(move, unit) || expectation_of(move) == EXPECT_STABLE ||
            (move->to.running == HEALTH_PROVISIONAL && move->to.is_held_up))
                move->period = PERIOD_AHEAD;
        else if (move->to.running == HEALTH_UP || move->to.running == HEALTH_ENDED)
                move->period = PERIOD_PASSED;
        else if (move->to.running == HEALTH_PROVISIONAL && move->period != PERIOD_RUNNING) {
                move->period = PERIOD_RUNNING;
                timer_set_in(loop, &move->confirmation,
                             ((uint64_t)assignment->wanted.healthy_ms + HEALTH_OVERDUE_MS) *
                                     US_PER_MS);
        }
}

static bool is_past_deadline(const Move *move) {
        return move->is_alone && !timer_is_set(&move->deadline);
}

/* Should the unit return to its old machine if the move fails? */
static bool may_return(const Move *move) {
        return !move->is_return && !move->is_update;
}

/* Should it move to a third machine instead, since the old one is leaving or gone? */
static bool must_try_next(const Move *move) {
        return may_return(move) && !move->from.machine->is_present;
}

/* Should an update's failed copy go elsewhere? Its machine may be the cause, and is to be emptied. */
static bool must_leave_drained(const Move *move) {
        return move->is_update && move->to.machine->is_drained;
}

static bool is_meant_to_run(const Move *move, const ClusterUnit *unit) {
        return fit_is_placeable(unit) &&
               (expectation_of(move) != EXPECT_STABLE || move->from.was_up) &&
               !unit->file->runs_once;
}

/* Does the new copy replace a copy that ran, and was meant to keep running? */
static bool must_run(const Move *move, const ClusterUnit *unit) {
        return move->from.was_up && may_return(move) && is_meant_to_run(move, unit);
}

/* Why the new copy cannot replace the old one, or NULL. */
static const char *why_failed(const Move *move, const ClusterUnit *unit) {
        const MoveCopy *to = &move->to;

        if (is_answered(move, unit) && to->health == HEALTH_FAILED)
                return to->why;
        /* Fail even after the healthy period if the old copy is still up: its agent may have missed the
         * end of the period, and would wait for ever. */
        if (is_answered(move, unit) && to->running == HEALTH_FAILED && must_run(move, unit) &&
            (move->period != PERIOD_PASSED || health_is_up(move->from.health)))
                return to->why_down;
        if (move->period == PERIOD_RUNNING && !timer_is_set(&move->confirmation))
                return to->running == HEALTH_FAILED ? to->why_down : health_why_silent;
        return !to->machine->has_record && is_past_deadline(move) ? "that machine is lost" : NULL;
}

/* Is it still unknown whether the new copy will work? */
static bool is_unsettled(const Move *move, const ClusterUnit *unit) {
        const Health health = move->to.health;

        if (move->period == PERIOD_RUNNING && timer_is_set(&move->confirmation) &&
            health != HEALTH_FAILED && health != HEALTH_ENDED)
                return true;
        /* The runs of a loaded oneshot are not part of the move, and may have no pause. */
        if (is_answered(move, unit) && expectation_of(move) == EXPECT_STABLE && !move->from.was_up)
                return false;
        return !is_past_deadline(move) &&
               (!is_answered(move, unit) || health == HEALTH_STARTING ||
                health == HEALTH_RESTARTING || health == HEALTH_STOPPING);
}

static bool is_alive(const MoveCopy *copy) {
        return health_is_up(copy->health) || copy->health == HEALTH_STARTING ||
               copy->health == HEALTH_RESTARTING;
}

static MoveStage evaluate(Move *move, const ClusterUnit *unit, const char **ret_why) {
        const MoveCopy *from = &move->from;
        const char *why;

        *ret_why = from->is_stuck ? from->why : move->to.why;
        if (!registry_follow_is_synced(&move->follow))
                return MOVE_OPEN;
        if (from->is_stuck)
                return MOVE_UNSTOPPABLE;

        update_timers(move, unit);
        why = why_failed(move, unit);
        if (why)
                *ret_why = why;
        /* A shutdown may have stopped the old copy before it was seen to be up. */
        if (why && must_try_next(move) && is_meant_to_run(move, unit))
                return MOVE_FAILED;
        if (!from->has_state && why && must_run(move, unit))
                return MOVE_FAILED;
        if (!from->has_state)
                return is_unsettled(move, unit) ? MOVE_OPEN : MOVE_OVER;
        return why && is_alive(from) ? MOVE_FAILED : MOVE_OPEN;
}

/* The move of a unit of the group that a user has stopped since that move began, or NULL. */
static const Move *find_stopped(const Moves *moves, const Group *group) {
        for (size_t i = 0; i < group->n_units; i++) {
                const ClusterRequest *record = &group->units[i]->record;
                const Move *move = moves_find(moves, group->units[i]);

                if (move && expectation_of(move) == EXPECT_STABLE &&
                    (record->keeps ?: record->generation) > move->generation)
                        return move;
        }
        return NULL;
}

/* On both machines, systemd stops the units that need a stopped one. That is no failure: another try
 * would start them again, and they would pull that unit in. */
static MoveStage evaluate_beside(Move *move, const Move *stopped, const char **ret_why) {
        const MoveStage stage = evaluate(move, cluster_find_unit(move->moves->cluster, move->unit),
                                         ret_why);

        if (stage != MOVE_FAILED || !stopped ||
            (!health_is_up(stopped->from.health) && health_is_up(move->from.health)))
                return stage;
        return move->from.has_state ? MOVE_OPEN : MOVE_OVER;
}

/* Gives the move the stage of its group. */
static void evaluate_group(Move *move, const Group *group) {
        const Move *stopped = find_stopped(move->moves, group);
        const char *why;

        move->stage = evaluate_beside(move, stopped, &why);
        (void)snprintf(move->why, sizeof(move->why), "%s", why);
        /* With no copy left to spare, this unit may fail over to its old machine. */
        if (move->is_update && !move->to.machine->is_present && !move->from.has_state &&
            registry_follow_is_synced(&move->follow)) {
                move->stage = MOVE_OVER;
                return;
        }
        for (size_t i = 0; i < group->n_units; i++) {
                Move *other = moves_find(move->moves, group->units[i]);
                MoveStage stage = other ? evaluate_beside(other, stopped, &why) : MOVE_OVER;

                if (stage <= move->stage)
                        continue;
                move->stage = stage;
                (void)snprintf(move->why, sizeof(move->why), "it goes with %s", other->unit);
        }
}

static int report_ended(Moves *moves, const Move *move) {
        const MachineName from = cluster_machine_name(move->from.machine),
                          to = cluster_machine_name(move->to.machine);

        if (move->is_return)
                return 0;
        if (move->stage == MOVE_FAILED)
                log_unit(LOG_WARNING, move->unit,
                         "%s stays on machine %s, since it does not run on %s: %s", move->unit,
                         from.text, to.text, move->why);
        else
                log_unit(LOG_INFO, move->unit, "%s has moved from machine %s to %s", move->unit,
                         from.text, to.text);
        return moves->ended(moves, move);
}

/* Would the way back replace an old copy by content that has not passed? */
static bool has_open_update(const Moves *moves, const Group *group) {
        for (size_t i = 0; i < group->n_units; i++) {
                const Move *move = moves_find(moves, group->units[i]);

                if (move && move->is_update && move->period != PERIOD_PASSED &&
                    health_is_up(move->from.health))
                        return true;
        }
        return group_why_held(group);
}

static int take_back(Moves *moves, const Move *move) {
        ClusterMachine *home = cluster_find_machine(moves->cluster, move->from.machine->id);
        Group group;
        int r = 0;

        if (!group_find(&group, moves->cluster, move->unit) || group.why_broken ||
            !group_fits(&group, moves->cluster, home) || has_open_update(moves, &group))
                return 0;

        for (size_t i = 0; r == 0 && i < group.n_units; i++) {
                const Move *other = moves_find(moves, group.units[i]);

                r = other ? report_ended(moves, other) : 0;
        }
        return r < 0 ? r : group_move(&group, moves->cluster, home);
}

/* Finds the machine for the next try; or NULL. An update's tries end because each needs a drain. */
static int find_next(const Move *move, const Group *group, ClusterMachine **ret_machine) {
        Candidates candidates;
        int r = 0;

        *ret_machine = NULL;
        if (group->why_broken || !group->machine->is_present || group_pinned_unit(group))
                return 0;

        candidates_init(&candidates, move->moves->cluster);
        if (move->is_update)
                r = start_first_find_retry(&candidates, group, ret_machine);
        else if (move->tried.n_items + 1 < MOVE_TRIES_MAX)
                r = target_find_away(&candidates, group, &move->tried, ret_machine);
        candidates_done(&candidates);
        return r;
}

/* The placement keeps its `from`, and the next successor waits until the failed one is gone. */
static int replace_successor(Moves *moves, ClusterUnit *unit, const ClusterMachine *failed,
                             ClusterMachine *next) {
        ClusterAssignment *before = cluster_find_assignment(unit, failed);
        Move *move = moves_find(moves, unit);
        Cluster *cluster = moves->cluster;

        if (move && strlist_add_once(&move->tried, failed->id) < 0)
                return -ENOMEM;
        if (cluster_want_assignment(cluster, unit, next, cluster_find_assignment(unit, next)) < 0)
                return -ENOMEM;
        if (before->wanted.starts_once)
                cluster_try_successor(cluster_find_assignment(unit, next));
        if (before->wanted.has_trial_group)
                start_first_join_trial(cluster_find_assignment(unit, next));
        cluster_unwant_assignment(cluster, before);
        return cluster_want_placement(cluster, unit, next->id, NULL);
}

static int try_next(Moves *moves, const Move *move) {
        ClusterMachine *next;
        Group group;
        int r;

        if (!group_find(&group, moves->cluster, move->unit))
                return 0;
        r = find_next(move, &group, &next);
        /* The old copy of an update must keep its move, or the failover could replace it. */
        if (r < 0 || (!next && move->is_update))
                return r;

        log_unit(LOG_WARNING, move->unit, "%s does not run on machine %s, and %s: %s", move->unit,
                 cluster_machine_name(group.machine).text,
                 next ? "is tried on another" : "no other is left to try", move->why);
        for (size_t i = 0; r == 0 && i < group.n_units; i++)
                if (next)
                        r = replace_successor(moves, group.units[i], group.machine, next);
                else
                        cluster_end_move(moves->cluster, group.units[i]);
        return r;
}

static int handle_failure(Moves *moves, const Move *move) {
        if (must_try_next(move) || must_leave_drained(move))
                return try_next(moves, move);
        return may_return(move) ? take_back(moves, move) : 0;
}

int moves_turn(Moves *moves) {
        int r = moves_watch(moves);
        Group group;

        FOREACH_IN_LIST (Move, move, &moves->all, node)
                if (group_find(&group, moves->cluster, move->unit))
                        evaluate_group(move, &group);
        FOREACH_IN_LIST (const Move, move, &moves->all, node) {
                if (r < 0)
                        break;
                if (move->stage == MOVE_OVER) {
                        cluster_end_move(moves->cluster,
                                         cluster_find_unit(moves->cluster, move->unit));
                        r = report_ended(moves, move);
                } else if (move->stage == MOVE_FAILED && is_current(move))
                        r = handle_failure(moves, move);
        }
        return r < 0 ? r : moves_watch(moves);
}
