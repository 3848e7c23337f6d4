/* SPDX-License-Identifier: Apache-2.0 */

/* Decides whether a step may stop the users on further machines. It counts machines, since all copies
 * on one machine stop together. */

#include <sys/param.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/rollout/users/users.h"

/* The machines of one service that is a user. */
typedef struct Tally {
        StrList stopped; /* the step would stop running copies there */
        StrList busy;    /* copies there are being restarted or replaced */
        StrList down;    /* updates have left copies down there */
        size_t n_others; /* copies that keep running */
} Tally;

static void tally_done(Tally *tally) {
        strlist_done(&tally->stopped);
        strlist_done(&tally->busy);
        strlist_done(&tally->down);
}

static bool is_in(const User *user, MachineRange range) {
        return !range.first ||
               (strcmp(user->machine, range.first) >= 0 && strcmp(user->machine, range.last) <= 0);
}

static bool is_busy(const User *user) {
        return user->by || (user->own && user->own->global.phase == GLOBAL_NONE &&
                            step_is_under_way(user->own) && step_is_requested(user->own));
}

/* A listed copy that is up may have recovered. It counts as down only where it is not stopped. */
static bool is_running(const User *user) {
        return health_is_up(user->health) && user->unit->desired != JOB_STATE_INACTIVE &&
               !is_busy(user) && (!user_is_left_down(user) || user->is_steady);
}

/* Instances on one machine may each have a user of their own. */
static bool is_with_sibling(const User *user, const Step *step) {
        return user->by && user->by != step && user->by->service == step->service;
}

static void count(const Step *step, const UserService *service, Tally *tally) {
        FOREACH_USER (user, &service->copies) {
                /* A step that follows cannot wait for the one that waits for it. */
                const bool is_lost = user->by ? user->by != step && step_is_following(step)
                                              : !is_busy(user) && user_is_left_down(user);

                if (user->unit->desired == JOB_STATE_INACTIVE)
                        continue;
                if (is_lost && !(is_running(user) && strlist_has(&tally->stopped, user->machine)))
                        xstrlist_add_once(&tally->down, user->machine);
                else if (strlist_has(&tally->stopped, user->machine) &&
                         !is_with_sibling(user, step))
                        continue;
                else if (is_busy(user))
                        xstrlist_add_once(&tally->busy, user->machine);
                else
                        tally->n_others += is_running(user) && user->is_steady;
        }
}

/* Another command may be stopping copies at the same time. While some are left down, those that are
 * starting may well follow. */
static void count_starting(const UserService *service, Tally *tally) {
        FOREACH_USER (user, &service->copies)
                if (tally->down.n_items > 0 && !is_busy(user) && !user->has_failed &&
                    !user->is_excused &&
                    (user->health == HEALTH_STARTING || user->health == HEALTH_STOPPING))
                        xstrlist_add_once(&tally->down, user->machine);
}

/* Only a global unit tries them out of turn. The steps of instances do so first (RANK_UNSTEADY). */
static bool has_untried(const Step *step, const UserService *service) {
        FOREACH_USER (user, &step->users)
                if (user->unit->service == service && !user->by && !user->was_tried &&
                    user_is_left_down(user))
                        return step->global.phase != GLOBAL_NONE;
        return false;
}

static UsersRoom find_room_in(Step *step, const UserUnit *unit, MachineRange range) {
        const size_t n_own = update_count_parallel(unit->pace.n_parallel,
                                                   unit->service->copies.n_items);
        _cleanup_(tally_done) Tally tally = { 0 };
        size_t n_stopped, n_least, n_allowed = step->n_parallel;

        FOREACH_USER (user, &step->users)
                if (user->unit->service == unit->service && is_in(user, range) && is_running(user))
                        xstrlist_add_once(&tally.stopped, user->machine);
        count(step, unit->service, &tally);
        count_starting(unit->service, &tally);

        n_stopped = tally.stopped.n_items + tally.busy.n_items;
        n_least = left_down_least_for(tally.down.n_items,
                                      (LeftStop){ .n_stopped = n_stopped,
                                                  .n_running = n_stopped + tally.n_others,
                                                  .n_copies = unit->service->copies.n_items });
        /* Only the user itself can allow that all its copies stop at once. Nor does a quarter of the
         * step's service say anything about it. */
        if (tally.n_others == 0 || step->change->options.n_parallel == 0)
                n_allowed = MIN(n_allowed, n_own);
        if (n_least <= n_allowed && !has_untried(step, unit->service))
                return USERS_FIT;
        if (tally.busy.n_items > 0)
                return USERS_BUSY;
        if (!step->spared.is_final)
                step->spared = (Spared){ unit->service->node.key,
                                         MAX(n_least, unit->left_down->n_needed) };
        return tally.down.n_items > 0 ? USERS_DOWN : USERS_BUSY;
}

static bool has_room_as_user(const Step *step, MachineRange range) {
        const UserUnit *unit = step->as_user;
        size_t n_restarted = 0, n_busy = 0;

        if (!unit)
                return true;
        /* The new content may work only where the unit that it needs has its own. */
        if (range.first && !streq(range.first, range.last) && step_is_following(step) &&
            !global_is_making_way(step))
                FOREACH_USER (user, &unit->copies)
                        if (is_in(user, range) && user->stage != USER_UPDATING)
                                return false;
        if (unit->is_global || !is_running(unit->copies.items[0]))
                return true;
        FOREACH_USER (user, &unit->service->copies) {
                n_restarted += user->by != NULL;
                n_busy += is_busy(user);
        }
        return n_restarted == 0 || n_busy < step->n_parallel;
}

UsersRoom users_find_room(Step *step, MachineRange range) {
        const UserService *last = NULL; /* the copies of a service are adjacent */

        FOREACH_USER (user, &step->users) {
                UsersRoom room;

                if (user->unit->service == last || !step_restarts(step) || !is_in(user, range) ||
                    !is_running(user))
                        continue;
                last = user->unit->service;
                room = find_room_in(step, user->unit, range);
                if (room != USERS_FIT)
                        return room;
        }
        if (!step->spared.is_final)
                step->spared = (Spared){ 0 };
        return has_room_as_user(step, range) ? USERS_FIT : USERS_BUSY;
}

bool users_run_on(const Step *step, const char *machine) {
        FOREACH_USER (user, &step->users)
                if (streq(user->machine, machine) && is_running(user))
                        return true;
        return false;
}

bool users_are_left_down(const Step *step) {
        const UserUnit *unit = step->as_user;

        FOREACH_USER (user, &step->users)
                if (user_is_left_down(user))
                        return true;
        return unit && !unit->is_global && user_is_left_down(unit->copies.items[0]);
}
