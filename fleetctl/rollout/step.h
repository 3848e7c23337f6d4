/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The parts of a rollout (rollout.h): a step for each unit, its copies, and the service that it is a
 * replica of. Pure. */

#include "fleetctl/rollout/change.h"
#include "fleetctl/rollout/policy.h"
#include "fleetctl/units/wait.h"
#include "lib/base/collections/hash-map.h"
#include "lib/model/entity/versions.h"

typedef struct Service Service;
typedef struct Step Step;

/* The progress of a copy. */
typedef enum CopyStage {
        STAGE_UNTOUCHED,
        STAGE_AWAITED,
        STAGE_POLLED, /* the end of its run is awaited, which only its state shows */
        /* It is up; its healthy period is watched once the others of its turn are, too. */
        STAGE_ARRIVED,
        STAGE_QUEUED,   /* a container, which is awaited once its pod has passed */
        STAGE_DEFERRED, /* it was down before, and is awaited last */
        STAGE_PASSED,
        STAGE_EXCUSED, /* it is still down, which says nothing about the new content */
        STAGE_FAILED,
} CopyStage;

/* A unit on one machine, or wherever it is placed. */
typedef struct Copy {
        /* What is awaited, and how that has ended; owns `unit.machine_id` and `printed`. */
        WaitItem wait;
        JobState goal;
        CopyStage stage;
        Health health;       /* when it was last seen untouched; up once it has passed */
        uint32_t healthy_ms; /* its period */
        bool was_seen;       /* a machine has reported it */
        bool is_started;     /* the step's request starts it, if it is not running */
        bool was_deferred;
        bool is_proven;    /* as in RolloutPolicy */
        uint64_t since_us; /* for await.c: when the wait for it began; 0 = not yet */
} Copy;

/* An owned array. */
typedef struct Copies {
        Copy *items;
        size_t n_items;
} Copies;

/* The progress of a unit:
 *
 *     waiting -> [preparing] -> under way <-> done
 *        |           |             |  |        |
 *        v           v             |  +--> deferred --> excused
 *       left        left           v           |
 *                               to revert <----+
 *                                  |
 *                                  v
 *                              reverting -> [restoring] -> reverted
 *
 * A step that fails and cannot be reverted, or whose former content fails too, ends as failed. */
typedef enum StepState {
        STEP_WAITING,
        STEP_PREPARING, /* a run in progress is to end, or its predecessors are to go */
        STEP_UNDER_WAY,
        STEP_TO_REVERT,
        STEP_REVERTING,
        STEP_RESTORING, /* its predecessors come back */
        STEP_DEFERRED,  /* it has the new content but no machine, and is checked last */
        STEP_DONE,      /* it is watched until the rollout ends */
        STEP_EXCUSED,   /* it has the new content, and is down where it was down before */
        STEP_REVERTED,
        STEP_FAILED,
        STEP_INTERRUPTED, /* the rollout has stopped in the middle of it, or it still waits */
        STEP_LEFT,        /* it was not touched, because of another one */
} StepState;

/* What a step has to know before it can continue. */
typedef enum StepQuestion {
        QUESTION_NONE,
        QUESTION_MACHINES, /* where the global unit is to run: step_take_machines() */
        QUESTION_FORMER,   /* its former content: step_take_former() */
        QUESTION_RECORD,   /* whether the daemon keeps two contents: global_take_record() */
} StepQuestion;

/* A step that another one waits for. */
typedef struct Dependency {
        Step *step;
        bool must_succeed;
        bool is_awaited; /* by WaitFor= */
        bool is_pulled;  /* starting the step's unit would start this one, which has to wait */
        bool is_tied;    /* both start on one machine, so they may be sent together */
} Dependency;

/* The progress of a global unit's replacement (global.c). */
typedef enum GlobalPhase {
        GLOBAL_NONE, /* it is changed as a whole */
        GLOBAL_NEW,
        GLOBAL_TAKING_BACK, /* the other content of an unfinished replacement */
        GLOBAL_COMPLETING,  /* that replacement, because its former content has failed */
        GLOBAL_BEGUN,
        GLOBAL_ADVANCING,
        GLOBAL_ENDING, /* the machines are listed once more */
        GLOBAL_PAUSED, /* the canaries have it */
        GLOBAL_ENDED,  /* all machines have it */
        GLOBAL_GIVING_BACK,
} GlobalPhase;

/* Machines are counted in byte order of their IDs. */
typedef struct Global {
        GlobalPhase phase;
        char former[UNIT_HASH_BYTES];  /* content of the machines whose turn is yet to come */
        char content[UNIT_HASH_BYTES]; /* of the others */
        char *upto;                    /* owned: the last of these in the first request */
        const char *stored_upto; /* borrowed: the last of these in the cluster's record, or NULL */
        size_t n_reached;        /* their number */
        size_t n_kept;           /* how many of them keep it after a failure */
        size_t i_turn;           /* the first machine of the present turn */
        size_t i_failed, n_failed; /* where it has failed */
        size_t n_touched;          /* n_reached at that moment */
} Global;

/* One unit. */
struct Step {
        HashNode node;        /* by name */
        const Change *change; /* borrowed */
        Service *service;
        Dependency *dependencies; /* owned array */
        size_t n_dependencies;
        StepState state;
        StepQuestion question;
        Copies copies; /* for each machine: the unit, then its containers */
        Copies others; /* what it awaits while preparing or restoring */
        Global global;
        Health health;    /* when it was last seen untouched */
        WaitEnd failure;  /* how it has failed by itself; WAIT_END_NONE = it has not */
        UnitFile *former; /* borrowed: the content to revert to */
        /* The step for whose former content this one is unloaded, or NULL. */
        const Step *gave_way_to;
        UnitVersions versions; /* owned: read if it had the new content before this command */
        char former_hash[UNIT_HASH_BYTES]; /* or "none" */
        uint32_t healthy_ms;
        uint64_t timeout_ms; /* 0 = none */
        size_t n_parallel;
        bool has_state;     /* a machine reported it when it was last seen untouched */
        bool is_down;       /* it was down when the states were last read, with whatever content */
        bool keeps_running; /* change_keeps_running(), if the policy allows */
        bool is_staged;     /* it is new, and only loaded until its turn comes */
        bool is_beginning;  /* its change is to go into the request that is being made */
        bool has_ties; /* later steps on its machine may share its request (Dependency.is_tied) */
        bool has_running_users; /* units of other steps need it, and are up */
        bool went_along;        /* it began together with a step that it is tied to */
        bool is_visited;        /* scratch of a search */
        bool is_requested;      /* the cluster has been asked for its change, or for its loading */
        bool is_accepted;  /* it has accepted one of its requests, even one for a predecessor */
        bool was_reverted; /* a revert has been tried */
        bool is_overruled; /* another command has changed its desired state */
        bool is_announced; /* its start has been printed */
        bool has_verdict;  /* its result has been recorded in the cluster */
};

/* A unit waits until those of earlier ranks in its service have ended. */
typedef enum Rank {
        RANK_FIRST,    /* nothing that runs is at stake: all at once */
        RANK_AT_STAKE, /* `n_parallel` at a time */
        RANK_TEMPLATE,
        _RANK_MAX,
} Rank;

/* A template and its instances, or a unit by itself. */
struct Service {
        HashNode node;  /* by `name` */
        char *name;     /* owned; the template's or the unit's */
        Service *group; /* itself, or the one that it stops with: they count their turns together */
        bool is_replaced;  /* running instances get other content, or are restarted */
        bool had_replicas; /* an instance was up when the rollout began */
        bool has_failed;
        bool had_failed;   /* under an earlier owner of the update */
        bool is_blameless; /* it has failed only because systemd stopped it, or a tied unit failed */

        /* Counted again for each decision. */
        size_t n_open[_RANK_MAX]; /* steps that wait or are under way */
        size_t n_up;
        size_t n_down; /* of a group: replicas that are down, and that no step will bring up... */
        const char *down; /* ...and the name of one; it stays, for the summary */
        size_t n_busy;    /* of a group: steps that are under way, or have left their unit down */
        bool is_broken;   /* a group with a service that has failed */
};

/* Why a request is sent. */
typedef enum RequestKind {
        REQUEST_CHANGE, /* the step's own change */
        REQUEST_REVERT,
        REQUEST_OTHER,
} RequestKind;

/* One unit of a request to the cluster. Its members are borrowed. */
typedef struct Request {
        Unit unit;
        Step *step;
        RequestKind kind;
} Request;

/* What is to be sent, in this order. A name may occur more than once. A zeroed one is empty. */
typedef struct Requests {
        Request *items; /* owned array */
        size_t n_items;
} Requests;

/* Append a request. */
void requests_add(Requests *requests, Step *step, RequestKind kind, const Unit *unit);

/* Is the step finished, unless something fails? */
static inline bool step_has_ended(const Step *step) {
        return step->state >= STEP_DEFERRED;
}

/* The copies that the step waits for are among these. */
static inline const Copies *step_awaited(const Step *step) {
        return step->state == STEP_PREPARING || step->state == STEP_RESTORING ? &step->others
                                                                              : &step->copies;
}

/* Is it a job that the units After= it wait for? */
bool step_is_gate(const Step *step, const RolloutPolicy *policy);

/* Does carrying it out interrupt something that works? */
bool step_is_at_stake(const Step *step, const RolloutPolicy *policy);

/* The request for its change. `health` is that of the copy concerned. Members are borrowed. */
Unit step_request(const Step *step, const RolloutPolicy *policy, Health health);

/* Begin a waiting step; create a new unit as loaded, for its turn to come later. */
void step_begin(Step *step, const RolloutPolicy *policy, const Changes *changes,
                Requests *requests);
void step_stage(Step *step, const RolloutPolicy *policy, Requests *requests);

/* Advance it according to the outcomes of its copies. */
void step_advance(Step *step, const RolloutPolicy *policy, const Changes *changes,
                  Requests *requests);

/* May it be given its former content back, because it or another instance has failed? Then do so. */
bool step_can_revert(const Step *step, const RolloutPolicy *policy);
void step_revert(Step *step);

/* An earlier owner of the update has begun to revert the waiting step: await the rest. */
void step_continue_revert(Step *step);

/* Await a deferred step again. */
void step_resume(Step *step);

/* Answer QUESTION_MACHINES with IDs in any order, or with NULL if the unit is gone. `states` has the
 * earlier health of the copies. */
void step_take_machines(Step *step, const RolloutPolicy *policy, const StrList *machines,
                        const Page *states);

/* Answer QUESTION_FORMER. `former` is borrowed, and NULL if it is not known. `desired` is the unit's
 * desired state by now. */
void step_take_former(Step *step, UnitFile *former, JobState desired);

/* Free what it owns. */
void step_done(Step *step);

/* --- copies.c: which copies of a step are awaited, how strictly, and what their outcomes add up to. */

/* What the copies of a step add up to. */
typedef enum CopiesOutcome {
        COPIES_OPEN,
        COPIES_PASSED, /* none has failed; some may be deferred or excused */
        COPIES_FAILED,
} CopiesOutcome;

/* Free the array and zero the struct. */
void copies_done(Copies *copies);

/* Append an untouched copy. `name` is borrowed; `machine` is copied, and may be NULL. Pointers to
 * the others become invalid. Returns the copy. */
Copy *copies_add(Copies *copies, const char *name, const char *machine, JobState goal);

/* The first copy at this stage, or NULL. */
Copy *copies_find(const Copies *copies, CopyStage stage);

/* Evaluate the copies, and begin to await those that are next. */
CopiesOutcome copies_advance(Copies *copies);

/* Await a copy, with this period. A quiet one's success is not printed. */
void copy_await(Copy *copy, uint32_t healthy_ms, bool is_quiet);

/* The wait for a copy has ended as `wait.end` says. */
void copy_conclude(Copy *copy);

/* Append the copies of the step's unit and its containers on one machine, or with NULL anywhere. */
void step_add_machine(Step *step, const char *machine, Health health);

/* Put the machine that was added last at this position. */
void step_move_last_machine(Step *step, size_t i_machine);

/* The number of the step's machines, and the copy of its own unit on one of them. */
size_t step_count_machines(const Step *step);
Copy *step_copy(const Step *step, size_t i_machine);

/* Does `file` have a condition that `other` lacks? Both may be NULL. */
bool file_has_other_condition(const UnitFile *file, const UnitFile *other);

/* Await the copies on the machines from `begin` to `end`, which have been given the new content; or the
 * former one. */
void step_await(Step *step, const RolloutPolicy *policy, size_t begin, size_t end);
void step_await_former(Step *step, size_t begin, size_t end, uint32_t healthy_ms);

/* Set the stage of the copies on these machines without awaiting them: untouched, or passed earlier. */
void step_set_stage(Step *step, size_t begin, size_t end, CopyStage stage);

/* --- global.c: the step of a running global unit, which gets its new content machine by machine. */

/* Turn the step into one that proceeds machine by machine. Returns 0, or -EBADMSG if the cluster names
 * no valid former content. */
int global_init(Step *step);

/* As step_advance() and step_take_machines(). */
void global_advance(Step *step, const RolloutPolicy *policy, Requests *requests);
void global_take_machines(Step *step, const RolloutPolicy *policy, const StrList *machines,
                          const Page *states);

/* Is the step on its way to a content that is neither of the two in the cluster? */
bool global_is_making_way(const Step *step);

/* Does it have copies whose turn is yet to come? If so, record their current health. */
bool global_is_observed(const Step *step);
void global_observe(Step *step, const Page *states);

/* Answer QUESTION_RECORD with the unit as the cluster has it after the first request. */
void global_take_record(Step *step, const RolloutPolicy *policy, const Unit *unit);
