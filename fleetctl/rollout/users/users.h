/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The users of a service with several copies: the services that systemd restarts with each copy, as for
 * Requires=. They may belong to any set. Pure.
 *
 * A rollout that watched only the service itself would take its users down on one machine after the
 * other. So a step awaits them before its next turn, and those that stay down count as in left-down.h.
 * The old version of a user may be unable to start, as after a migration. Its own step then begins
 * early, and follows from machine to machine. */

#include "fleetctl/rollout/left-down.h"

/* What a copy of a user waits for.
 *
 *     idle -> stopped -> down -> updating or restarted -> idle */
typedef enum UserStage {
        USER_IDLE,
        USER_STOPPED,   /* systemd is expected to start it again */
        USER_DOWN,      /* that start has failed, or an update had left it down before */
        USER_UPDATING,  /* its own step gives it another content */
        USER_RESTARTED, /* the last try */
} UserStage;

/* The copies of a template's instances, or of one unit. */
typedef struct UserService {
        HashNode node; /* first; by name */
        UserList copies;
        uint64_t proven_at; /* `started_at` of the latest copy that has passed, or 0 */
        bool is_early;      /* one of its steps has begun early */
} UserService;

/* A unit that is a user. */
struct UserUnit {
        HashNode node; /* first; by name */
        UserService *service;
        UserList copies;
        Dependency *needed; /* owned array: the steps that replace what it needs */
        size_t n_needed;
        LeftDown *left_down; /* that of its step, or `own_list` */
        LeftDown own_list;
        StrList stored; /* owned: that list as the cluster has it */
        UpdatePace pace;
        JobState desired;           /* inactive once another command has changed it */
        uint32_t watched_ms;        /* Unit.healthy_ms of its record, which a restart must keep */
        char hash[UNIT_HASH_BYTES]; /* of its stored content */
        JobState found_desired;     /* `desired` at the beginning */
        bool is_global;
};

/* A user on one machine. */
struct User {
        UserUnit *unit;
        char *machine;    /* owned */
        Step *own;        /* the step of this copy, or NULL */
        Step *by;         /* the step that waits for it; NULL in USER_IDLE */
        Step *passed_for; /* the step whose restart it has passed a short while ago, or NULL */
        char hash[UNIT_HASH_BYTES]; /* of its content, as last seen while it was idle */
        UserStage stage;
        Health health;       /* as last seen while it was idle */
        uint64_t started_at; /* Users.clock when a request last started it, or 0 */
        uint64_t lost_at;    /* likewise, when it failed after it had been running */
        uint64_t ran_at;    /* likewise, when a copy last passed while this one was not left down */
        UnitFacts facts;    /* as last seen while it was idle */
        uint32_t changed_s; /* when its state was seen to change, by our clock; or 0 */
        bool is_stopped;    /* UnitState.is_stopped, as last seen while it was idle */
        bool is_expected;   /* users_expect(), as last seen while it was idle */
        bool is_steady;     /* it is up, and not merely between two crashes */
        bool has_failed;    /* it was seen failing, and has neither passed nor lasted since */
        bool must_return;   /* `by` fails if it stays down */
        bool was_running;   /* when `by` stopped it */
        bool was_tried;     /* by this rollout */
        bool is_excused;    /* it was still down when another copy passed */
};

/* The users of a rollout's steps. A zeroed struct is empty. */
struct Users {
        HashMap services, units;
        HashMap down;    /* see users_note_down(); also for the users of single units */
        StrList failing; /* the services of those that had failed */
        UserList copies; /* owns them */
        uint64_t clock;  /* counts the changes of their stages */
};

/* Loop over a UserList. */
#define FOREACH_USER(user, list)                                                                \
        for (User * user, **user##_at = (list)->items;                                          \
             user##_at && user##_at < (list)->items + (list)->n_items && ((user) = *user##_at); \
             user##_at++)

/* The health of a copy that is meant to run. */
static inline Health user_health(const UnitState *state) {
        return unit_state_health(state, EXPECT_START).health;
}

/* Is the copy in its unit's list, and not merely being restarted? */
static inline bool user_is_left_down(const User *user) {
        return left_down_list_get(user->unit->left_down, user->machine) > LEFT_REPLACED;
}

/* Has this rollout restarted the copy, and does it run? */
static inline bool user_has_passed(const User *user) {
        return user->was_tried && user->is_steady && !user->by && !user_is_left_down(user);
}

/* --- find.c */

/* Does the rollout look after the step's users? */
bool users_matter(const Step *step, const RolloutPolicy *policy);

/* Is something missing once the unit has ended? Not for a oneshot, which may be a migration, nor for
 * what a timer or a path starts. `unit` may be NULL; `state` is that of any of its copies, or NULL. */
bool unit_keeps_running(const Unit *unit, const UnitState *state);

/* Does a socket start the copy when it is needed? */
bool copy_has_socket(const UnitState *state);

/* Make the copy a user of the step, unless it is one. Returns false if it cannot be one. */
bool users_link(Users *users, User *user, Step *step);

/* Free everything. */
void users_done(Users *users);

/* The unit's copy on this machine, or NULL if that is no user. */
User *users_find(const Users *users, const char *name, const char *machine);

/* Note the records of the users in `names`. */
void users_take_records(const Users *users, const StrList *names, const Page *units);

/* --- expect.c. The states must have facts. `now_s` is in seconds since the epoch. */

/* Was the copy in a crash loop when it was stopped? */
bool user_was_looping(const UnitState *state);

/* Is its start so long ago that a crash is not blamed on it any more? */
bool user_has_settled(const UnitState *state, uint64_t now_s);

/* If the copy is up after a short run, the seconds until it has outlasted that run. Otherwise 0. */
uint32_t user_doubt_s(const UnitState *state, uint64_t now_s);

/* If the copy has ended by itself after a short run, how long that run took. Otherwise 0. */
uint32_t user_crash_ms(const UnitState *state);

/* Note that the copy was down or in a crash loop before the update has restarted it. The state needs
 * only its name, machine, facts and `is_stopped`. */
void users_note_down(Users *users, const UnitState *state, Health health);

/* Does such a note explain this state? Not if the copy was only stopped, and has run since. */
bool users_was_down(const Users *users, const UnitState *state);

/* Was any copy of the unit's service noted as failing? */
bool users_was_failing(const Users *users, const char *name);

/* Must the copy run again if it is restarted now? */
bool users_expect(const Users *users, const UnitState *state, uint64_t now_s);

/* --- limit.c */

/* Whether a step may stop the running users on some machines. */
typedef enum UsersRoom {
        USERS_FIT,
        USERS_BUSY, /* not while other copies are being replaced, or not so many at once */
        USERS_DOWN, /* updates have left too many down; sets Step.spared */
} UsersRoom;

/* A range of machine IDs, with both ends. Zeroed, it has all. */
typedef struct MachineRange {
        const char *first, *last;
} MachineRange;

/* Decide for the step's copies in the range. For an instance, this also considers the other instances
 * that are being restarted as users. */
UsersRoom users_find_room(Step *step, MachineRange range);

/* Does a user of the step run on this machine? */
bool users_run_on(const Step *step, const char *machine);

/* Has an update left down a user of the step, or its unit as a user? */
bool users_are_left_down(const Step *step);

/* --- return.c */

/* Note a request for the step's copy on `machine` (NULL = its only one). */
void users_note_request(Step *step, const char *machine);

/* Bring the users back, once the step's own copies have passed. With COPIES_FAILED, it has failed the
 * step's copy on that machine. */
CopiesOutcome users_advance(Step *step, const RolloutPolicy *policy, Requests *requests);

/* Let users_advance() try the users that earlier commands have left down. Returns false if all have
 * been tried. */
bool users_retry(Step *step);

/* The request that restarts a user and runs no job. `machine` is NULL unless it is global. */
Unit user_restart_request(const char *name, const char *machine, JobState desired);

/* Fail the step's copies beside which a user that follows it is down. Returns true if any. */
bool users_require_followers(Step *step);

/* List the users that have failed after they had passed, or whose steps have ended without them. */
void users_settle(Users *users);

/* --- early.c */

/* Can the copy's own step give it another content now? */
bool user_can_be_updated(const User *user, const RolloutPolicy *policy);

/* Is the copy's own step at work, so that `waiter` has to wait for it? */
bool user_is_being_updated(const User *user, const Step *waiter);

/* Does another step wait for this one to update a copy that is down? */
bool users_ask_for(const Step *step, const RolloutPolicy *policy);

/* For a step that has begun early: is a step that it follows unfinished? Does `is` hold for one? */
bool step_is_following(const Step *step);
bool step_follows(const Step *step, bool (*is)(const Step *other));
