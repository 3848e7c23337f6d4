/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The parts of a rollout (rollout.h). A step changes one unit, a copy is that unit on one machine, and
 * a service groups the steps of one template's instances. Pure. */

#include "fleetctl/rollout/change.h"
#include "fleetctl/rollout/policy.h"
#include "fleetctl/units/wait.h"
#include "lib/base/collections/hash-map.h"
#include "lib/model/entity/versions.h"

typedef struct Dependent Dependent;
typedef struct Dependents Dependents;
typedef struct LeftDown LeftDown;
typedef struct Service Service;
typedef struct Step Step;

/* The progress of a copy. */
typedef enum CopyStage {
        STAGE_UNTOUCHED,
        STAGE_AWAITED,
        STAGE_POLLED, /* its state is polled until the run in progress ends */
        /* It is up. Its healthy period is checked once the copies started with it are up, too. */
        STAGE_ARRIVED,
        STAGE_QUEUED,   /* a container, which is awaited once its pod has passed */
        STAGE_DEFERRED, /* it was down before, and is awaited last */
        STAGE_PASSED,
        STAGE_EXCUSED, /* it is still down, which says nothing about the new content */
        STAGE_FAILED,
} CopyStage;

/* A unit on one machine, or wherever it is placed. */
typedef struct Copy {
        /* The wait for this copy, and its outcome; owns `unit.machine_id` and `printed`. */
        WaitItem wait;
        JobState goal;
        CopyStage stage;
        Health health;       /* as last seen before the change; up once the copy has passed */
        uint32_t healthy_ms; /* how long it must stay healthy after its start */
        bool was_seen;       /* a machine has reported it */
        bool is_started;     /* the step's request starts it, if it is not running */
        bool was_deferred;
        bool is_proven;       /* its content passed before, so a lost machine is no failure */
        uint64_t since_us;    /* for await.c: when the wait for it began; 0 = not yet */
        uint64_t up_us;       /* since when that wait has seen it up; or 0 */
        Dependent *dependent; /* borrowed, if the step has restarted it as one; else NULL */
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
        STEP_PREPARING, /* waits for a run to end, or for pruned units to make room */
        STEP_UNDER_WAY,
        STEP_TO_REVERT,
        STEP_REVERTING,
        STEP_RESTORING, /* the pruned units that made room for it are being restored */
        STEP_DEFERRED,  /* it has the new content but no machine, and is checked last */
        STEP_DONE,      /* it is watched until the rollout ends */
        STEP_EXCUSED,   /* it has the new content, and is down where it was down before */
        STEP_REVERTED,
        STEP_FAILED,
        STEP_INTERRUPTED, /* cut short by a stop of the rollout, or held up by WaitFor= */
        STEP_LEFT,        /* it was left unchanged, because of another step */
} StepState;

/* How far the request for a step's change, or to load its staged unit, has come. */
typedef enum StepRequest {
        STEP_REQUEST_NONE,
        STEP_REQUEST_OTHER,   /* not made; the cluster has accepted another one, as to make room */
        STEP_REQUEST_PENDING, /* made; the cluster has accepted nothing of this step yet */
        STEP_REQUEST_ACCEPTED,
} StepRequest;

/* What a step has tried to revert. */
typedef enum StepRevert {
        REVERT_NONE,
        REVERT_ALL,     /* its content and its desired state */
        REVERT_CONTENT, /* only its content: another command has changed its desired state */
} StepRevert;

/* What a step has to know before it can continue. */
typedef enum StepQuestion {
        QUESTION_NONE,
        QUESTION_MACHINES, /* where the global unit is to run: step_take_machines() */
        QUESTION_FORMER,   /* its former content: step_take_former() */
} StepQuestion;

/* What has been told of a step. */
typedef enum StepReport {
        REPORT_NOTHING,
        REPORT_START,   /* its start has been printed */
        REPORT_VERDICT, /* its result has been recorded in the cluster */
} StepReport;

/* Another step that a step waits for. */
typedef struct Dependency {
        Step *step;
        bool must_succeed;
        bool is_awaited; /* the waiting unit names this one in WaitFor= */
        bool is_stopped; /* the other step's start would stop the waiting unit */
        bool is_pulled;  /* starting the waiting unit would start this one too early */
        bool is_tied;    /* both start on one machine, so they may share a request */
        bool leads;      /* the waiting step takes its turns as part of this one's (turn/) */
} Dependency;

/* The progress of a global unit's replacement (global/). */
typedef enum GlobalPhase {
        GLOBAL_NONE, /* the unit is not updated machine by machine */
        GLOBAL_NEW,
        GLOBAL_TAKING_BACK, /* undoing an earlier, unfinished update to other content */
        GLOBAL_COMPLETING,  /* completing that update instead, since its old content failed */
        GLOBAL_BEGUN,
        GLOBAL_ADVANCING,
        GLOBAL_ENDING, /* the machines are listed once more */
        GLOBAL_PAUSED, /* the canaries have the new content */
        GLOBAL_ENDED,  /* all machines have the new content */
        GLOBAL_GIVING_BACK,
} GlobalPhase;

/* The update of a global unit, machine by machine. Machines are in byte order of their IDs. */
typedef struct Global {
        GlobalPhase phase;
        char former[UNIT_HASH_BYTES];  /* hash of the content on machines not yet updated */
        char content[UNIT_HASH_BYTES]; /* hash of the content on updated machines */
        char *upto;                /* owned: ID of the last updated machine in the first request */
        const char *stored_upto;   /* borrowed: the last updated machine in the record, or NULL */
        size_t n_reached;          /* number of updated machines */
        size_t n_kept;             /* how many machines keep the new content after a failure */
        size_t i_turn;             /* index of the first machine that is being updated now */
        size_t i_failed, n_failed; /* the range of machines where the update failed */
        size_t n_touched;          /* `n_reached` at the time of the failure */
        bool is_way_back;          /* the step takes an update back */
        bool is_held;              /* its next turn waits for the step that it follows (turn/) */
} Global;

/* The update options of a unit, after the flags. `n_parallel` is as in UpdateOptions, and the other
 * members are as in Step. */
typedef struct UpdatePace {
        uint32_t healthy_ms;
        uint64_t timeout_ms;
        size_t n_parallel;
} UpdatePace;

/* An owned array of borrowed copies (turn/dependents.h). */
typedef struct DependentList {
        Dependent **items;
        size_t n_items;
} DependentList;

/* What the step's requests do to the units that need its unit. */
typedef enum Reach {
        REACH_NONE,
        REACH_ONCE,  /* they restart them, and may be followed by steps that repair them */
        REACH_TURNS, /* they restart them copy by copy, so each turn awaits them */
} Reach;

/* A dependent service whose running copies a step may not stop. */
typedef struct Spared {
        const Dependent *copy; /* one of them; NULL if there is none */
        size_t n_needed;       /* the --parallel that would allow it */
        bool is_final;         /* the step has failed for this, so its revert does not reset it */
} Spared;

/* The rollout of one unit's change. */
struct Step {
        HashNode node;        /* by name */
        const Change *change; /* borrowed */
        Service *service;
        Dependency *dependencies; /* owned array */
        size_t n_dependencies;
        Dependency *heirs; /* owned array: the steps that take over a domain of this unit */
        size_t n_heirs;
        StepState state;
        StepRequest request;
        StepRevert revert;
        StepQuestion question;
        StepReport report;
        Copies copies; /* for each machine: the unit, then its containers */
        Copies others; /* the copies awaited in STEP_PREPARING and STEP_RESTORING, or dependents */
        Reach reach;
        DependentList dependents;   /* with REACH_TURNS */
        DependentList as_dependent; /* the copies of its own unit */
        size_t n_leaders;           /* how many steps it follows */
        const char *lost_dependent; /* borrowed: the unit that has made it fail, or NULL */
        Spared spared;
        Global global;
        LeftDown
                *left_down; /* borrowed; NULL unless the step restarts copies of a global service */
        Health health;      /* the unit's health as last seen before the change */
        WaitEnd failure;    /* how this unit itself failed; WAIT_END_NONE = it has not */
        UnitFile *former;   /* borrowed: the content to revert to */
        /* If this unit is unloaded to make room for another step's revert, that step. If it is unloaded
 * for a unit that it conflicts with, its own. Else NULL. */
        const Step *gave_way_to;
        UnitVersions versions;             /* owned: read to find content to revert to, if needed */
        char former_hash[UNIT_HASH_BYTES]; /* hash of the old content, or "none" */
        uint32_t healthy_ms;
        uint64_t timeout_ms; /* 0 = none */
        size_t n_parallel;   /* at least 1 */
        Presence presence;   /* when `health` was last read */
        bool is_down;        /* it was down when the states were last read, with whatever content */
        bool is_unsteady;    /* it has RANK_UNSTEADY if it is at stake */
        bool keeps_running;  /* change_keeps_running(), if the policy allows */
        bool is_staged;      /* the unit is new, and is only loaded until the step begins */
        bool is_beginning;   /* its change goes into the request that is being built */
        bool has_ties; /* later steps on its machine may share its request (Dependency.is_tied) */
        bool has_running_users; /* running units of other steps need this unit */
        bool went_along;        /* it began in one request with a step that it depends on */
        bool is_trial;          /* it has the deployment's best kind of check (trial.c) */
        bool is_visited;        /* scratch of a search */
};

/* The order of the steps within a service: each waits until all of earlier ranks have ended. */
typedef enum Rank {
        RANK_FIRST,    /* no running copy is at risk: all begin at once */
        RANK_UNSTEADY, /* as the next, but the copy may be in a crash loop */
        RANK_AT_STAKE, /* `n_parallel` at a time */
        RANK_TEMPLATE,
        _RANK_MAX,
} Rank;

/* How far the replacement of a service's first running copy has come. */
typedef enum FirstCopy {
        FIRST_AHEAD,
        FIRST_UNDER_WAY,
        FIRST_PASSED,
} FirstCopy;

/* A template and its instances, or a unit by itself. */
struct Service {
        HashNode node;     /* by `name` */
        char *name;        /* owned; the template's or the unit's */
        Service *group;    /* shared by services that stop together; may point to itself */
        bool is_replaced;  /* running instances get other content, or are restarted */
        bool had_replicas; /* an instance was up when the rollout began */
        size_t n_serving;  /* the instances that were up then, are no jobs, and are not pruned */
        bool has_failed;
        bool had_failed;   /* it failed before this process took the update over */
        bool is_blameless; /* it failed only because systemd stopped it or a dependency failed */
        bool has_lost_dependent; /* it has failed because a dependent has not come back */
        bool awaits_trial;       /* in `group`: it waits until a step with `is_trial` has passed */
        const Step *unsteady; /* the running instance that is most likely to be failing, or NULL */

        /* Recomputed by each rollout_decide(). */
        size_t n_open[_RANK_MAX]; /* steps that wait or are under way */
        size_t n_up;
        FirstCopy first;
        size_t n_down;    /* in `group`: replicas that are down, and that no step will bring up */
        const char *down; /* name of one such replica; never reset, for the summary */
        size_t n_busy;    /* in `group`: steps that are under way, or have left their unit down */
        bool is_broken;   /* in `group`: one of its services has failed */
};

/* Why a request is sent. */
typedef enum RequestKind {
        REQUEST_CHANGE, /* the step's own change */
        REQUEST_REVERT,
        REQUEST_DEPENDENT, /* the restart of one of its dependents */
        REQUEST_OTHER,
} RequestKind;

/* One unit of a request to the cluster. Its members are borrowed. */
typedef struct Request {
        Unit unit;
        Step *step;
        RequestKind kind;
} Request;

/* The requests to send, in order. A name may occur more than once. A zeroed list is empty. */
typedef struct Requests {
        Request *items; /* owned array */
        size_t n_items;
} Requests;

/* Append a request. */
void requests_add(Requests *requests, Step *step, RequestKind kind, const Unit *unit);

/* Is the step finished? A later failure may still reopen it. */
static inline bool step_has_ended(const Step *step) {
        return step->state >= STEP_DEFERRED;
}

/* Has it begun, and not ended? */
static inline bool step_is_under_way(const Step *step) {
        return step->state != STEP_WAITING && !step_has_ended(step);
}

/* Does neither the command nor the unit say how many copies are replaced at a time? */
static inline bool step_has_default_pace(const Step *step, const RolloutPolicy *policy) {
        return !policy->parallel.is_given && step->change->options.n_parallel == 0;
}

/* Must it wait until the deployment's version has passed elsewhere? */
static inline bool step_awaits_trial(const Step *step) {
        return step->service->group->awaits_trial;
}

/* Has its service failed, or is it reverted because of another? */
static inline bool step_goes_back(const Step *step) {
        return step->service->has_failed || step->revert != REVERT_NONE;
}

/* Does it restart the copies of a global unit in turns? */
static inline bool step_restarts_by_machine(const Step *step) {
        const Change *change = step->change;

        return change->machine || (step->global.phase != GLOBAL_NONE &&
                                   (change->difference == UNIT_CHANGE_RESTART ||
                                    change->current->former || change->kind == CHANGE_STATE));
}

/* Unlike a job's start, its restart reaches the units that require it. */
static inline bool step_restarts_job(const Step *step) {
        return step->change->workload == WORKLOAD_JOB && step->change->kind == CHANGE_RESTART;
}

/* May its requests restart or move a copy that runs? */
static inline bool step_restarts(const Step *step) {
        const Change *change = step->change;

        return step_restarts_by_machine(step) || change->kind == CHANGE_RESTART ||
               (change->kind == CHANGE_CONTENT &&
                (change->difference == UNIT_CHANGE_RESTART || change->may_move));
}

/* Could the step take its turns as part of those of a unit that it needs? Does it, with this one? */
bool step_may_follow(const Step *step);
bool step_follows(const Step *step, const Step *leader);

/* Has the request for the step's change, or to load its unit, been made? */
static inline bool step_is_requested(const Step *step) {
        return step->request == STEP_REQUEST_PENDING || step->request == STEP_REQUEST_ACCEPTED;
}

/* Has the cluster accepted a request of this step, of whatever kind? */
static inline bool step_is_accepted(const Step *step) {
        return step->request == STEP_REQUEST_OTHER || step->request == STEP_REQUEST_ACCEPTED;
}

/* Note that the step's request is made; that it was not sent after all; that the cluster has accepted
 * any request of the step. */
void step_note_requested(Step *step);
void step_note_unsent(Step *step);
void step_note_accepted(Step *step);

/* The array that holds the copies for which the step waits in its current state. */
const Copies *step_awaited(const Step *step);

/* Is the step a job that must finish before the units that are After= it begin? */
bool step_is_gate(const Step *step, const RolloutPolicy *policy);

/* Would the step interrupt a unit that works? */
bool step_is_at_stake(const Step *step, const RolloutPolicy *policy);

/* The request for the step's change. `health` is that of the copy concerned. Members are borrowed. */
Unit step_request(const Step *step, const RolloutPolicy *policy, Health health);

/* step_begin() begins a waiting step. step_stage() creates its unit as loaded, to start it later. */
void step_begin(Step *step, const RolloutPolicy *policy, const Changes *changes,
                Requests *requests);
void step_stage(Step *step, const RolloutPolicy *policy, Requests *requests);

/* Advance the step according to the outcomes of its copies. */
void step_advance(Step *step, const RolloutPolicy *policy, const Changes *changes,
                  Requests *requests);

/* What gets its former content back after a failure. */
typedef enum Fallback {
        FALLBACK_NONE,
        FALLBACK_COPY, /* the copies that have failed */
        FALLBACK_SERVICE,
} Fallback;

/* failure.c: where the failure of the step, or of its service, leads. Then, for a step that does not
 * go machine by machine, whether that includes its unit. */
Fallback step_fallback(const Step *step, const RolloutPolicy *policy);
bool step_can_revert(const Step *step, const RolloutPolicy *policy);

/* Begin the revert. */
void step_revert(Step *step);

/* Await the rest of a revert that began before this process took the update over. */
void step_continue_revert(Step *step);

/* Await a deferred step again. */
void step_resume(Step *step);

/* Answer QUESTION_MACHINES with IDs in any order, or with NULL if the unit is gone. `states` has the
 * earlier health of the copies. */
void step_take_machines(Step *step, const RolloutPolicy *policy, const StrList *machines,
                        const Page *states);

/* Answer QUESTION_FORMER. `former` is borrowed, and NULL if it is not known. `desired` is the unit's
 * current desired state in the cluster. */
void step_take_former(Step *step, UnitFile *former, JobState desired);

/* Free what the step owns. */
void step_done(Step *step);

/* --- copies.c: which copies of a step are awaited, how strictly, and their combined outcome. */

/* The combined outcome of a step's copies. */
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

/* Likewise, but excuse those that have failed. */
CopiesOutcome copies_excuse(Copies *copies);

/* Await a copy, which must stay up for `healthy_ms`. With `is_quiet`, success is not printed. */
void copy_await(Copy *copy, uint32_t healthy_ms, bool is_quiet);

/* Set the copy's stage from `wait.end`, the outcome of its wait. */
void copy_conclude(Copy *copy);

/* Append a copy for the step's unit and each of its containers, on `machine` (NULL = any). */
void step_add_machine(Step *step, const char *machine, Health health);

/* Put the machine that was added last at this position. */
void step_move_last_machine(Step *step, size_t i_machine);

/* The number of the step's machines, and the copy of its own unit on one of them. */
size_t step_count_machines(const Step *step);
Copy *step_copy(const Step *step, size_t i_machine);

/* The copy of the step's own unit on this machine, or NULL. `step` may be NULL. */
Copy *step_find_copy(const Step *step, const char *machine);

/* Fail that copy, whatever its wait has said. Returns false if there is none. */
bool step_fail_copy(const Step *step, const char *machine);

/* Does `file` have a condition that `other` lacks? Both may be NULL. */
bool file_has_other_condition(const UnitFile *file, const UnitFile *other);

/* Is it a oneshot with RemainAfterExit=yes that keeps its content, and is inactive although launched?
 * The agent leaves it so if that content has failed on a way back (agent/units/job-former.c). */
bool change_is_skipped_oneshot(const Change *change);

/* Await the copies on the machines from `begin` up to `end`: with the new content, or with the former
 * content after a revert. */
void step_await(Step *step, const RolloutPolicy *policy, size_t begin, size_t end);
void step_await_former(Step *step, size_t begin, size_t end, uint32_t healthy_ms);

/* Set the stage of the copies on these machines without awaiting them: untouched, or passed earlier. */
void step_set_stage(Step *step, size_t begin, size_t end, CopyStage stage);
