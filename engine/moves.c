/* SPDX-License-Identifier: Apache-2.0 */

/* A group's moves end together: until then, each of its units may return to a drained machine. A
 * return is not taken back. If the group no longer fits where it came from, it stays as it is
 * until somebody repairs the successor. */

#include "engine/moves.h"

#include <errno.h>
#include <stdio.h>
#include <syslog.h>

#include "engine/cluster-wishes.h"
#include "engine/fit.h"
#include "engine/movable.h"
#include "lib/base/log.h"
#include "lib/unit/active-state.h"

/* Watching */

static CopyState copy_state(const StateRecord *state) {
        if (state->is_stuck)
                return COPY_UNSTOPPABLE;
        if (active_state_is_up(state->active))
                return COPY_ACTIVE;
        if (state->why || streq(state->active, "failed"))
                return COPY_FAILED;
        return streq(state->active, "activating") ? COPY_STARTING : COPY_IDLE;
}

static void on_record(RegistryFollow *follow, const Record *record) {
        Move *move = container_of(follow, Move, follow);
        MoveCopy *copy = streq(record->key.machine, move->from.machine->id) ? &move->from
                                                                            : &move->to;

        *copy = (MoveCopy){ .machine = copy->machine,
                            .state = record->is_deleted ? COPY_ABSENT : COPY_IDLE,
                            .was_active = copy->was_active };
        if (!record->is_deleted && !record->is_bad) {
                const char *why = state_record_reason(&record->state);

                copy->state = copy_state(&record->state);
                copy->was_active |= copy->state == COPY_ACTIVE;
                copy->generation = record->state.generation;
                if (why || copy->state == COPY_FAILED)
                        (void)snprintf(copy->why, sizeof(copy->why), "%s",
                                       why ? why : "it has failed");
        }
        move->moves->changed(move->moves);
}

static void on_reset(RegistryFollow *follow) {
        Move *move = container_of(follow, Move, follow);

        move->from = (MoveCopy){ .machine = move->from.machine };
        move->to = (MoveCopy){ .machine = move->to.machine };
}

static void on_synced(RegistryFollow *follow, int64_t revision) {
        Moves *moves = container_of(follow, Move, follow)->moves;

        (void)revision;
        moves->changed(moves);
}

static void on_patience_over(LoopTimer *timer) {
        Moves *moves = container_of(timer, Move, patience)->moves;

        moves->changed(moves);
}

static void move_free(Move *move) {
        registry_follow_stop(&move->follow);
        timer_clear(&move->patience);
        list_remove(&move->node);
        move->moves->n_moves--;
        free(move);
}

static int move_new(Moves *moves, const ClusterUnit *unit) {
        static const RegistryFollowFns fns = { .on_reset = on_reset,
                                               .on_record = on_record,
                                               .on_synced = on_synced };
        const RegistryFollowKey keys[] = {
                { .key = { RECORD_STATE, unit->wanted.from, unit->name } },
                { .key = { RECORD_STATE, unit->wanted.machine, unit->name } },
        };
        Move *move = calloc(1, sizeof(*move) + strlen(unit->name) + 1);
        int r;

        if (!move)
                return -ENOMEM;

        *move = (Move){
                .moves = moves,
                .patience.fn = on_patience_over,
                .from.machine = cluster_find_machine(moves->cluster, unit->wanted.from),
                .to.machine = cluster_find_machine(moves->cluster, unit->wanted.machine),
                .stage = MOVE_OPEN,
                .is_return = unit->wanted.is_return,
                .is_exclusive = unit->requirements && unit->requirements->exclusive,
        };
        memcpy(move->unit, unit->name, strlen(unit->name) + 1);
        list_append(&moves->all, &move->node);
        moves->n_moves++;
        r = registry_follow_start(moves->registry, &move->follow, keys, ELEMENTSOF(keys), &fns);
        if (r < 0)
                move_free(move);
        return r;
}

static Move *moves_find(const Moves *moves, const ClusterUnit *unit) {
        for (ListNode *node = list_first(&moves->all); node; node = list_next(&moves->all, node))
                if (streq(container_of(node, Move, node)->unit, unit->name))
                        return container_of(node, Move, node);
        return NULL;
}

static bool is_current(const Move *move) {
        const ClusterUnit *unit = cluster_find_unit(move->moves->cluster, move->unit);

        return unit && streq_optional(unit->wanted.from, move->from.machine->id) &&
               streq_optional(unit->wanted.machine, move->to.machine->id);
}

int moves_watch(Moves *moves) {
        const List *moving = &moves->cluster->moving;
        ListNode *node, *next;
        int r = 0;

        for (node = list_first(&moves->all); node; node = next) {
                next = list_next(&moves->all, node);
                if (!is_current(container_of(node, Move, node)))
                        move_free(container_of(node, Move, node));
        }
        for (node = list_first(moving); r == 0 && node; node = next) {
                ClusterUnit *unit = container_of(node, ClusterUnit, moving_node);

                next = list_next(moving, node);
                /* The old machine was lost before this view was read. */
                if (!cluster_find_machine(moves->cluster, unit->wanted.from))
                        cluster_end_move(moves->cluster, unit);
                else if (!moves_find(moves, unit))
                        r = move_new(moves, unit);
        }
        return r;
}

void moves_stop(Moves *moves) {
        ListNode *node;

        while ((node = list_pop(&moves->all)))
                move_free(container_of(node, Move, node));
}

/* Judging */

static bool has_patience(Move *move) {
        Loop *loop = registry_loop(move->moves->registry);

        if (move->alone_since_us == 0) {
                move->alone_since_us = loop_now_us(loop);
                timer_set_in(loop, &move->patience, MOVE_PATIENCE_US);
        }
        return timer_is_set(&move->patience);
}

/* The old copy is gone and the successor has answered. Why is the unit down that was up before? NULL if
 * it is not, or has nowhere to return to. */
static const char *why_down(const Move *move, const ClusterUnit *unit) {
        if (!move->from.was_active || !move->from.machine->is_present || move->is_return ||
            !fit_is_placeable(unit) || unit->record.desired != JOB_STATE_LAUNCHED ||
            unit->file->runs_once)
                return NULL;
        if (move->to.state == COPY_IDLE && !move->to.was_active)
                return "it ended at once, or a Condition...= does not hold there";
        return move->to.state == COPY_FAILED ? move->to.why : NULL;
}

static MoveStage judge(Move *move, const ClusterUnit *unit, const char **ret_why) {
        const bool is_answered = move->to.generation >= unit->wanted.generation;

        *ret_why = move->from.state == COPY_UNSTOPPABLE ? move->from.why : move->to.why;
        if (!move->follow.is_synced)
                return MOVE_OPEN;

        switch (move->from.state) {
        case COPY_ABSENT:
                if (is_answered && why_down(move, unit)) {
                        *ret_why = why_down(move, unit);
                        return MOVE_FAILED;
                }
                return (is_answered && move->to.state != COPY_STARTING) || !has_patience(move)
                               ? MOVE_OVER
                               : MOVE_OPEN;
        case COPY_UNSTOPPABLE:
                return MOVE_UNSTOPPABLE;
        case COPY_ACTIVE:
        case COPY_STARTING:
                return is_answered && move->to.state == COPY_FAILED ? MOVE_FAILED : MOVE_OPEN;
        default:
                return MOVE_OPEN;
        }
}

/* Gives the move the stage of its group. */
static void judge_group(Move *move, const Group *group) {
        const char *why;

        move->stage = judge(move, cluster_find_unit(move->moves->cluster, move->unit), &why);
        (void)snprintf(move->why, sizeof(move->why), "%s", why);
        for (size_t i = 0; i < group->n_units; i++) {
                Move *other = moves_find(move->moves, group->units[i]);
                MoveStage stage = other ? judge(other, group->units[i], &why) : MOVE_OVER;

                if (stage <= move->stage)
                        continue;
                move->stage = stage;
                (void)snprintf(move->why, sizeof(move->why), "it goes with %s", other->unit);
        }
}

static int tell_ended(Moves *moves, const Move *move) {
        if (move->is_return)
                return 0;

        if (move->stage == MOVE_FAILED)
                log_unit(LOG_WARNING, move->unit,
                         "%s stays on machine %.8s, since it does not run on %.8s: %s", move->unit,
                         move->from.machine->id, move->to.machine->id, move->why);
        else
                log_unit(LOG_INFO, move->unit, "%s has moved from machine %.8s to %.8s", move->unit,
                         move->from.machine->id, move->to.machine->id);
        return moves->ended(moves, move);
}

static int take_back(Moves *moves, const Move *move) {
        ClusterMachine *home = cluster_find_machine(moves->cluster, move->from.machine->id);
        Group group;
        int r = 0;

        if (!group_find(&group, moves->cluster, move->unit) || group.why_broken ||
            !group_fits(&group, moves->cluster, home))
                return 0;

        for (size_t i = 0; r == 0 && i < group.n_units; i++) {
                const Move *member = moves_find(moves, group.units[i]);

                r = member ? tell_ended(moves, member) : 0;
        }
        return r < 0 ? r : group_move(&group, moves->cluster, home);
}

int moves_turn(Moves *moves) {
        const List *all = &moves->all;
        int r = moves_watch(moves);
        Group group;

        for (ListNode *node = list_first(all); node; node = list_next(all, node)) {
                Move *move = container_of(node, Move, node);

                if (group_find(&group, moves->cluster, move->unit))
                        judge_group(move, &group);
        }
        for (ListNode *node = list_first(all); r == 0 && node; node = list_next(all, node)) {
                const Move *move = container_of(node, Move, node);

                if (move->stage == MOVE_OVER) {
                        cluster_end_move(moves->cluster,
                                         cluster_find_unit(moves->cluster, move->unit));
                        r = tell_ended(moves, move);
                } else if (move->stage == MOVE_FAILED && !move->is_return && is_current(move))
                        r = take_back(moves, move);
        }
        return r < 0 ? r : moves_watch(moves);
}
