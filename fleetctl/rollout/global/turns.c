/* SPDX-License-Identifier: Apache-2.0 */

/* Decides how many machines a turn may have while updates have left copies down (left-down.h). */

#include <sys/param.h>

#include "fleetctl/rollout/global/private.h"

bool global_is_running(const Step *step, size_t i_machine) {
        return health_is_up(step_copy(step, i_machine)->health) &&
               !left_down_has(step, global_machine_id(step, i_machine));
}

static size_t count_running(const Step *step, size_t begin, size_t end) {
        size_t n = 0;

        for (size_t i = begin; i < end; i++)
                n += global_is_running(step, i);
        return n;
}

size_t global_least_parallel(const Step *step, size_t begin, size_t end) {
        LeftStop stop = { .n_stopped = count_running(step, begin, end),
                          .n_copies = step_count_machines(step) };

        stop.n_running = stop.n_stopped;
        for (size_t i = 0; i < stop.n_copies; i++)
                stop.n_running += (i < begin || i >= end) && global_is_running(step, i) &&
                                  left_down_can_rely_on(step, global_machine_id(step, i));
        return left_down_least_parallel(step, stop);
}

static bool has_wanted_content(const Step *step, size_t i_machine) {
        const Global *global = &step->global;

        return streq(i_machine < global->n_reached ? global->content : global->former,
                     step->change->becomes);
}

/* Nobody has asked for a deployment's way back. So it risks no running copy while one that is down
 * can show whether the content starts. */
static bool has_other_evidence(const Step *step) {
        for (size_t i = 0; step->global.is_way_back && i < step_count_machines(step); i++)
                if (left_down_has(step, global_machine_id(step, i)) && has_wanted_content(step, i))
                        return true;
        return false;
}

/* A listed copy that is up may have recovered, or have been started a moment ago. */
static bool is_in_doubt(const Step *step, size_t i_machine) {
        return step_copy(step, i_machine)->health == HEALTH_UP &&
               left_down_get(step, global_machine_id(step, i_machine)) == LEFT_UNTRIED;
}

static bool has_doubts(const Step *step) {
        for (size_t i = 0; i < step_count_machines(step); i++)
                if (is_in_doubt(step, i))
                        return true;
        return false;
}

static bool may_replace(const Step *step, size_t begin, size_t end) {
        const size_t n_least = global_least_parallel(step, begin, end);

        return n_least == 0 ||
               (n_least <= step->n_parallel && !has_other_evidence(step) && !has_doubts(step));
}

static size_t own_turn_end(const Step *step, size_t begin, size_t limit) {
        const size_t whole = MIN(begin + step->n_parallel, limit);
        size_t end = begin;

        if (left_down_count(step) == 0)
                return whole;
        while (end < whole && !global_is_running(step, end))
                end++;
        return end + (end == begin && end < whole && may_replace(step, end, end + 1));
}

static size_t own_turn_begin(const Step *step, size_t n_kept) {
        const size_t whole = global_last_turn(step, n_kept), end = step->global.n_reached;
        size_t begin = end;

        if (left_down_count(step) == 0)
                return whole;
        while (begin > whole && !global_is_running(step, begin - 1))
                begin--;
        return begin - (begin == end && end > whole && may_replace(step, end - 1, end));
}

TurnRoom global_find_room(Step *step, size_t begin, size_t end) {
        return turn_find_room(step, (MachineRange){ global_machine_id(step, begin),
                                                    global_machine_id(step, end - 1) });
}

bool global_may_replace(Step *step, size_t begin, size_t end) {
        return may_replace(step, begin, end) && global_find_room(step, begin, end) == ROOM_FREE;
}

size_t global_turn_end(Step *step, size_t begin, size_t limit) {
        size_t end = own_turn_end(step, begin, limit);

        while (end > begin && global_find_room(step, begin, end) != ROOM_FREE)
                end -= (end - begin + 1) / 2;
        return end;
}

size_t global_turn_begin(Step *step, size_t n_kept) {
        const size_t end = step->global.n_reached;
        size_t begin = own_turn_begin(step, n_kept);

        while (begin < end && global_find_room(step, begin, end) != ROOM_FREE)
                begin += (end - begin + 1) / 2;
        return begin;
}

static void retry(Step *step, const RolloutPolicy *policy, size_t i_machine, Requests *requests) {
        const char *machine = global_machine_id(step, i_machine);
        Copy *copy = step_copy(step, i_machine);

        /* A socket's service is started even if it is idle by now. */
        if (!health_is_up(copy->health))
                copy->health = HEALTH_FAILED;
        copy->was_deferred = true;
        step_await(step, policy, i_machine, i_machine + 1);
        if (is_in_doubt(step, i_machine))
                left_down_set(step, machine, LEFT_AWAITED);
        else
                global_restart_copy(step, policy, i_machine, requests);
}

bool global_retry_left_down(Step *step, const RolloutPolicy *policy, Requests *requests) {
        const bool needs_content = has_other_evidence(step);

        for (size_t i = 0; i < step_count_machines(step); i++) {
                const LeftState state = left_down_get(step, global_machine_id(step, i));

                if ((state == LEFT_UNTRIED || state == LEFT_AWAITED) &&
                    (!needs_content || has_wanted_content(step, i))) {
                        retry(step, policy, i, requests);
                        return true;
                }
        }
        return turn_revisit(step);
}
