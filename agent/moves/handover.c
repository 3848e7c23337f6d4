/* SPDX-License-Identifier: Apache-2.0 */

/* The agent: handing over. A unit that runs here but is no longer scheduled here stops once its
 * successor runs, so that there is no moment without it. That happens when this machine was cut off
 * and its units were moved, or when it leaves the cluster.
 *
 *   placement/<unit> --> names no machine                let go, but see below
 *                    --> is unreadable                   keep running
 *                    --> names machine N; its records of the unit are watched:
 *        schedule/N/<unit>   not to run there, or Exclusive, or N waits for us   let go
 *        state/N/<unit>      as far up as our copy, or ran and ended             let go
 *                            anything else                                       keep running
 *
 * A successor that fails does not end a healthy unit here. Ours keeps running until the user,
 * systemd (Restart=) or the leader has fixed the successor; these records show any of that. If the
 * successor's machine is lost, the leader places the unit on another machine, or on this one again,
 * which then gets an assignment. While the store is unreachable, the unit keeps running.
 *
 * A successor in a crash loop is up now and then, so its run must last a while: steady_from_us().
 *
 * In a drain, a rebalance or while this machine leaves, a copy that is up waits until its successor has
 * answered and has been up for its healthy period. If the leader watches the move
 * (ScheduleRecord.healthy_ms), the successor of a service must also keep running.
 *
 * A unit also waits for the successors of the units that it works with (keeper.h), and in such a move
 * until the units that start after it have stopped (stop-order.c). It does not wait if its own
 * successor is waiting for it.
 *
 * A persistent timer is let go as soon as N has loaded it. The service of any timer may first finish a
 * run (agent/units/timer.c), and so may any other oneshot whose run no request has begun.
 *
 * A global unit has no placement. While the machine was away for long, its assignment here may have
 * been removed (engine/failure/failover.h); the leader writes it again when it sees the machine
 * return. So a machine that has just returned also reads the unit's own record, and keeps a unit that
 * is to run for a while. The same holds for a unit that fitted on no other machine meanwhile.
 *
 * An assignment may also have been removed by hand (orphan.h).
 *
 * Assignment and placement change in one transaction, so whatever is read after the assignment was
 * deleted is at least as new as that deletion. But after a cut, each record's watch replays its past
 * separately. So the records are read again, at one revision, before the unit is let go.
 */

#include <stdio.h>
#include <sys/param.h>

#include "agent/moves/keeper.h"
#include "agent/moves/moves.h"
#include "agent/moves/orphan.h"
#include "agent/moves/triggers.h"
#include "agent/queries.h"
#include "agent/restore/restore.h"
#include "agent/units/units.h"
#include "lib/base/log.h"
#include "lib/model/health.h"
#include "lib/store/load.h"
#include "lib/unit/options/update.h"
#include "lib/unit/quadlet.h"

enum {
        STEADY_AFTER_RESTART_MS = 10 * 1000,
        STEADY_MAX_MS = 300 * 1000, /* two copies run meanwhile */
};
/* A slower read may have waited for the store to come back. */
constexpr uint64_t CONFIRM_US = US_PER_S;

/* Where the leader has placed the unit. */
typedef enum HandoverPlace {
        PLACE_UNDECIDED, /* there is no record */
        PLACE_UNREADABLE,
        PLACE_NOWHERE,
        PLACE_WANTED, /* nowhere, but the leader has not taken it off this machine, and seeks one */
        PLACE_MACHINE, /* on base.machine */
} HandoverPlace;

/* Which records are watched. Most units that lose their assignment were stopped by their user, so at
 * first the placement is only read. */
typedef enum HandoverWatch {
        WATCH_NOTHING,
        WATCH_PLACEMENT, /* the placement, and the UnitRecords if they matter */
        WATCH_MACHINE,   /* the placement, and the schedule and state of the unit on base.machine */
} HandoverWatch;

/* What the successor's assignment asks for. */
typedef enum SuccessorGoal {
        GOAL_RUN,       /* it is launched, or its assignment is not known */
        GOAL_TRIAL,     /* it is loaded, and started once to see whether it works */
        GOAL_ON_DEMAND, /* it is loaded, by the same request as the copy here */
        GOAL_STOP,      /* it is loaded, by a later request */
        GOAL_OWN_DATA,  /* it uses the unit's data, as after a restore, so writes here are lost */
        GOAL_AWAIT_US,  /* it starts when the copy here has stopped */
} SuccessorGoal;

/* A watch is also silent if the store is away, so only a new read shows that a run has lasted. */
typedef enum RunProof { PROOF_NONE, PROOF_ASKED, PROOF_GIVEN } RunProof;

/* The successor's present run. Zeroed if it is not up. */
typedef struct SuccessorRun {
        uint64_t seen_us; /* when this machine learned of it */
        uint64_t age_ms;  /* at that time, if the two clocks agree */
        uint32_t n_restarts;
        uint32_t former_ms; /* how long the run before it took */
        RunProof proof;
        uint64_t proof_us; /* when it was asked for; with PROOF_NONE, the earliest time for that */
} SuccessorRun;

typedef struct Handover {
        AgentWait base;
        HandoverPlace place;
        HandoverWatch watch;
        SuccessorGoal goal;
        Orphan orphan;
        bool is_planned;      /* the leader moves it: PlacementRecord.from */
        bool is_update;       /* that move is one of an update: PlacementRecord.former */
        bool is_listed;       /* no watch has changed the records since they were read together */
        bool is_over;         /* the wait for a new assignment here has ended */
        bool is_loaded;       /* base.machine has the unit's file */
        bool is_watched;      /* the assignment on base.machine has a healthy period */
        bool is_superseded;   /* that assignment is for a later request, such as an update */
        bool shares_hostname; /* another machine has the host name of base.machine */
        char hostname[MACHINE_HOSTNAME_MAX + 1]; /* of base.machine, or empty */
        unsigned progress;                       /* agent_progress() of the copy on base.machine */
        Health health[_EXPECT_MAX];              /* of that copy, for each Expectation */
        uint64_t generation;                     /* of the placement */
        uint64_t successor_generation; /* the generation that the state of that copy reports */
        SuccessorRun run;
        /* If that copy is inactive, then because it was stopped, or is being restarted. */
        bool is_cut_short;
} Handover;

/* Agent.member_revision as of the last turn. */
DEFINE_AGENT_STATE(known_revision_of, int64_t, handover_feature)

static int handover_follow(Handover *handover, HandoverWatch watch);

static Handover *handover_of(RegistryFollow *follow) {
        return container_of(follow, Handover, base.follow);
}

static bool is_here(const Handover *handover) {
        return streq(handover->base.machine, handover->base.unit->agent->machine);
}

static unsigned own_progress(const Handover *handover) {
        return old_copy_progress(&handover->base.copy, handover->base.unit);
}

/* A state of an earlier generation may be that of a former copy there, which is still stopping. */
static bool has_started(const Handover *handover) {
        return handover->progress > 0 && handover->successor_generation >= handover->generation;
}

static void handover_let_go(Handover *handover) {
        AgentUnit *unit = handover->base.unit;

        /* If this run had an assignment for the unit, the user has usually stopped it. */
        if (handover->place != PLACE_UNDECIDED || unit->assignment_revision > 0)
                log_unit(LOG_DEBUG, unit->name, "%s is not needed here any more", unit->name);
        else
                log_unit(LOG_NOTICE, unit->name,
                         "%s runs here, and the cluster has it on no machine: stopping it",
                         unit->name);
        unit->is_replaced = handover->place == PLACE_MACHINE &&
                            (handover->goal != GOAL_AWAIT_US || has_started(handover));
        agent_wait_is_over(unit);
}

/* Another unit for whose sake this one must stay here, or NULL. */
static const AgentUnit *handover_keeper(const Handover *handover) {
        const SuccessorGoal goal = handover->goal;
        AgentUnit *unit = handover->base.unit;
        const AgentUnit *keeper = NULL;

        if (handover->place != PLACE_MACHINE || goal == GOAL_AWAIT_US ||
            agent_timer_is_persistent(unit))
                return NULL;
        if (goal != GOAL_OWN_DATA && !agent_unit_is_running(unit) && own_progress(handover) == 0)
                return trigger_await(unit);
        if (goal == GOAL_STOP)
                return NULL;
        if (!handover->is_planned && goal == GOAL_RUN && handover->is_superseded &&
            !agent_unit_has_type(unit, ".socket"))
                keeper = keeper_await_user(unit);
        else if (handover->is_planned || goal != GOAL_OWN_DATA)
                keeper = keeper_await_dependency(unit);
        if (!keeper && goal == GOAL_ON_DEMAND && handover->progress == 0)
                keeper = keeper_await_fellow(unit);
        if (!keeper && handover->is_planned)
                keeper = agent_await_later_stop(unit);
        return keeper;
}

/* The unit itself need not run here any more, but other units may still need it. */
static void handover_relieve(Handover *handover, bool was_relieved) {
        AgentUnit *unit = handover->base.unit;
        const AgentUnit *keeper;

        handover->base.is_relieved = true;
        keeper = handover_keeper(handover);
        if (!keeper) {
                handover_let_go(handover);
                return;
        }
        agent_wait_say(&handover->base, "runs on: %s still needs it here", keeper->name);
        /* Wake the units that stayed only for this one: it may now wait for them (PartOf=). */
        if (!was_relieved)
                keeper_release(unit);
}

/* Is it a service that is not a oneshot? */
static bool unit_keeps_running(const AgentUnit *unit) {
        _cleanup_(unit_file_freep) UnitFile *file = NULL;
        const QuadletKind kind = quadlet_kind(unit->name);

        if (kind == QUADLET_NONE ? !agent_unit_has_type(unit, ".service")
                                 : quadlet_is_resource(kind))
                return false;
        return agent_unit_read(unit, &file) < 0 ||
               !streq_optional(unit_file_get_last(file, "Service", "Type"), "oneshot");
}

static Expectation expectation_of(const Handover *handover) {
        if (!handover->is_watched)
                return EXPECT_START;
        if (handover->goal == GOAL_TRIAL)
                return EXPECT_ACTIVATION;
        return unit_keeps_running(handover->base.unit) ? EXPECT_RUNNING : EXPECT_STABLE;
}

/* The progress of the new copy in a drain or rebalance, while the copy here is up. */
static AgentMove planned_progress(const Handover *handover) {
        const Health health = handover->health[expectation_of(handover)];

        if (handover->successor_generation < handover->generation)
                return AGENT_MOVE_OPEN;
        if (health == HEALTH_FAILED)
                return AGENT_MOVE_STUCK;
        return health == HEALTH_UP || health == HEALTH_RECOVERED || health == HEALTH_ENDED
                       ? AGENT_MOVE_OVER
                       : AGENT_MOVE_OPEN;
}

/* When has the successor's run lasted long enough? That is after its healthy period, and after a
 * restart also twice as long as its last run. */
static uint64_t steady_from_us(const Handover *handover) {
        _cleanup_(unit_file_freep) UnitFile *file = NULL;
        UpdateOptions options = { .healthy_ms = UPDATE_HEALTHY_DEFAULT_MS };
        const SuccessorRun *run = &handover->run;
        uint64_t left_ms;

        if (agent_unit_read(handover->base.unit, &file) >= 0)
                (void)update_options_read(file, &options, NULL);
        left_ms = MAX(options.healthy_ms, 2 * (uint64_t)run->former_ms);
        left_ms = MIN(left_ms, STEADY_MAX_MS);
        left_ms -= MIN(left_ms, run->age_ms);
        if (handover->health[EXPECT_START] == HEALTH_RECOVERED)
                left_ms = MAX(left_ms, STEADY_AFTER_RESTART_MS);
        return run->seen_us + left_ms * US_PER_MS;
}

/* Is the copy here a healthy service, which can keep running for as long as it takes? */
static bool can_stand_in(const Handover *handover) {
        const AgentUnit *unit = handover->base.unit;

        return (unit->agent->stay == AGENT_STAYS || handover->is_planned) &&
               own_progress(handover) == 2 && !host_check_reason(unit->agent->host, unit->name) &&
               unit_keeps_running(unit);
}

/* Both copies are up, and the other machine times no healthy period. May set the timer. */
static AgentMove await_steady(Handover *handover) {
        const Agent *agent = handover->base.unit->agent;
        SuccessorRun *run = &handover->run;
        uint64_t from_us;

        if (handover->health[EXPECT_START] == HEALTH_FAILED)
                return AGENT_MOVE_STUCK;
        if (run->proof != PROOF_NONE)
                return run->proof == PROOF_GIVEN ? AGENT_MOVE_OVER : AGENT_MOVE_OPEN;

        from_us = steady_from_us(handover);
        from_us = MAX(from_us, run->proof_us);
        if (loop_now_us(agent->loop) < from_us)
                timer_set_at(agent->loop, &handover->base.timer, from_us);
        else {
                run->proof = PROOF_ASKED;
                run->proof_us = loop_now_us(agent->loop);
                registry_follow_refresh(&handover->base.follow);
        }
        return AGENT_MOVE_OPEN;
}

/* A list is complete. After an outage, the other machine first gets time to report. */
static void take_proof(Handover *handover) {
        const Agent *agent = handover->base.unit->agent;
        const uint64_t now_us = loop_now_us(agent->loop);
        SuccessorRun *run = &handover->run;

        if (handover->progress < 2)
                *run = (SuccessorRun){ 0 };
        if (run->proof != PROOF_ASKED)
                return;
        run->proof = now_us - run->proof_us <= CONFIRM_US + store_allowance_us(
                                                                    registry_store(agent->registry))
                             ? PROOF_GIVEN
                             : PROOF_NONE;
        run->proof_us = now_us + (uint64_t)STEADY_AFTER_RESTART_MS * US_PER_MS;
}

/* Until when may the leader still write assignments for this machine after its return? */
static uint64_t comeback_until_us(const Agent *agent) {
        uint64_t since_us = agent->lease ? agent->member_since_us : loop_now_us(agent->loop);

        return since_us + ASSIGNMENT_WAIT_US;
}

/* Is the successor inactive without having run? A condition may have skipped its start. */
static bool is_untried(const Handover *handover) {
        return handover->health[EXPECT_NOTHING] == HEALTH_IDLE &&
               handover->health[EXPECT_ACTIVATION] != HEALTH_ENDED;
}

static bool is_open_socket(const AgentUnit *unit) {
        return agent_unit_has_type(unit, ".socket") && agent_unit_is_running(unit);
}

/* After a failover, no connection may have started a socket's service on its new machine yet. So a
 * machine that returns with a running copy lists it in MachineRecord.found, and the leader has the
 * successor tried. The request expires. May set the timer. */
static void ask_for_trial(Handover *handover) {
        const AgentUnit *unit = handover->base.unit;
        Agent *agent = unit->agent;
        const bool wants_trial = handover->goal == GOAL_ON_DEMAND && !handover->is_planned &&
                                 loop_now_us(agent->loop) < comeback_until_us(agent) &&
                                 !is_here(handover) && is_untried(handover) &&
                                 can_stand_in(handover) &&
                                 agent_needs_find_trigger(unit, is_open_socket);

        if (wants_trial)
                timer_set_at(agent->loop, &handover->base.timer, comeback_until_us(agent));
        if (wants_trial != handover->base.wants_trial)
                agent_found_outdated(agent);
        handover->base.wants_trial = wants_trial;
}

/* The progress of the copy on the new machine. Outside a drain or rebalance, that copy need only
 * complete its request, or get as far as the copy here (agent_progress()). */
static AgentMove successor_progress(Handover *handover) {
        const AgentUnit *unit = handover->base.unit;
        const unsigned progress = own_progress(handover);

        if (handover->is_planned && handover->goal != GOAL_ON_DEMAND &&
            !agent_timer_is_persistent(unit) && progress == 2)
                return planned_progress(handover);
        if (handover->progress == 0 && handover->health[EXPECT_START] == HEALTH_FAILED)
                return AGENT_MOVE_STUCK;
        if (agent_timer_is_persistent(unit))
                return handover->is_loaded && handover->health[EXPECT_START] != HEALTH_FAILED
                               ? AGENT_MOVE_OVER
                               : AGENT_MOVE_OPEN;
        if (handover->base.wants_trial ||
            (handover->goal != GOAL_ON_DEMAND && is_untried(handover) && can_stand_in(handover)))
                return AGENT_MOVE_OPEN;
        if (handover->progress == 2 && can_stand_in(handover))
                return await_steady(handover);
        if (handover->progress == 0 && handover->is_cut_short && can_stand_in(handover))
                return AGENT_MOVE_OPEN;
        if (handover->progress > 0)
                return handover->progress >= progress ? AGENT_MOVE_OVER : AGENT_MOVE_OPEN;
        return handover->successor_generation >= handover->generation ? AGENT_MOVE_OVER
                                                                      : AGENT_MOVE_OPEN;
}

/* Must the copy here stay until successor_progress() says that the other one works? */
static bool needs_successor(const Handover *handover) {
        switch (handover->goal) {
        case GOAL_RUN:
                /* Its next run would not know of the successor's. */
                return !agent_job_awaits_retry(handover->base.unit);
        case GOAL_TRIAL:
                return own_progress(handover) == 2;
        case GOAL_ON_DEMAND:
                return can_stand_in(handover);
        default:
                return false;
        }
}

/* Is it a oneshot at work for a path, a socket, another unit or an admin? It may be a job whose request
 * is done. No successor would repeat this run. */
static bool is_in_run(const Handover *handover) {
        const AgentUnit *unit = handover->base.unit;
        const bool is_extra = handover->goal == GOAL_RUN && handover->is_planned &&
                              !agent_has_job(unit) && unit->job_kind == AGENT_JOB_SINGLE;

        return (handover->goal == GOAL_ON_DEMAND || is_extra) &&
               agent_progress(agent_unit_active(unit)) == 1 &&
               !host_unit_is_restarting(agent_host_unit(unit)) && !unit_keeps_running(unit);
}

static void handover_follow_again(Handover *handover, HandoverWatch watch) {
        AgentUnit *unit = handover->base.unit;

        registry_follow_stop(&handover->base.follow);
        handover->run = (SuccessorRun){ 0 };
        if (handover_follow(handover, watch) < 0) {
                agent_wait_end(unit);
                agent_mark_work(unit);
        }
}

/* May the leader still assign the unit to this machine? Not if it has written the assignment since the
 * machine's return: then it knew of the return, and removed the assignment on purpose. */
static bool may_get_its_assignment(const Handover *handover) {
        const AgentUnit *unit = handover->base.unit;

        if (unit->agent->lease && unit->put_revision > unit->agent->member_revision)
                return false;
        return (handover->place == PLACE_UNDECIDED || handover->place == PLACE_WANTED) &&
               handover->orphan.records.is_to_run && !handover->is_over &&
               handover->watch != WATCH_MACHINE &&
               loop_now_us(unit->agent->loop) < comeback_until_us(unit->agent);
}

static void handover_await_repair(Handover *handover) {
        /* A machine that leaves need not wait for a successor. */
        handover->base.unit->move = AGENT_MOVE_STUCK;
        agent_wait_say(&handover->base, "runs on: it has no machine after damage to its records");
}

static void handover_await_assignment(Handover *handover) {
        const Agent *agent = handover->base.unit->agent;

        timer_set_at(agent->loop, &handover->base.timer, comeback_until_us(agent));
        agent_wait_say(&handover->base, "runs on: whether it stays here is not decided yet");
}

static void handover_explain(Handover *handover, AgentMove move) {
        const char *what = "does not run it yet";

        if (is_here(handover))
                what = "is to have it again";
        else if (move == AGENT_MOVE_STUCK)
                what = "cannot run it";
        else if (handover->health[EXPECT_START] == HEALTH_PROVISIONAL ||
                 (!handover->is_planned && handover->progress == 2))
                what = "has not run it for its healthy period yet";

        agent_wait_say(
                &handover->base, "runs on: machine %s %s",
                machine_name(handover->base.machine, handover->hostname, handover->shares_hostname)
                        .text,
                what);
}

static void handover_await_successor(Handover *handover, AgentMove move) {
        /* While the move lasts, the leader may still find another successor. */
        const bool is_stuck = move == AGENT_MOVE_STUCK && !handover->is_planned;
        AgentUnit *unit = handover->base.unit;

        unit->move = is_stuck ? AGENT_MOVE_STUCK : AGENT_MOVE_OPEN;
        handover_explain(handover, move);
}

/* Which records are to be watched, by what is known now? */
static HandoverWatch handover_wanted_watch(const Handover *handover) {
        bool is_open = handover->place == PLACE_UNREADABLE ||
                       handover->orphan.damage != DAMAGE_NONE || may_get_its_assignment(handover);

        if (handover->place == PLACE_MACHINE)
                return WATCH_MACHINE;
        return is_open && handover->watch == WATCH_NOTHING ? WATCH_PLACEMENT : handover->watch;
}

static void handover_check(Handover *handover) {
        const bool was_relieved = handover->base.is_relieved;
        AgentMove move;

        handover->base.copy.is_needed = handover->is_update ||
                                        (!handover->is_planned &&
                                         handover->health[EXPECT_START] == HEALTH_FAILED);
        ask_for_trial(handover);
        move = successor_progress(handover);
        handover->base.is_relieved = false;
        if (!orphan_judge(&handover->orphan, loop_now_us(handover->base.unit->agent->loop)) ||
            handover_wanted_watch(handover) != handover->watch)
                handover_follow_again(handover, handover_wanted_watch(handover));
        else if (handover->place == PLACE_UNREADABLE)
                return;
        else if (orphan_stays(&handover->orphan, &handover->base))
                handover_await_repair(handover);
        else if (may_get_its_assignment(handover))
                handover_await_assignment(handover);
        else if (handover->place == PLACE_MACHINE && handover->goal != GOAL_AWAIT_US &&
                 agent_timer_keeps(handover->base.unit))
                agent_wait_say(&handover->base,
                               "runs on: the run that the timer began has not ended");
        else if (handover->place == PLACE_MACHINE && is_in_run(handover))
                agent_wait_say(&handover->base, "runs on: its run has not ended");
        else if (handover->place == PLACE_MACHINE && needs_successor(handover) &&
                 (is_here(handover) || move != AGENT_MOVE_OVER))
                handover_await_successor(handover, move);
        else if (handover->is_listed || was_relieved)
                handover_relieve(handover, was_relieved);
        else
                registry_follow_refresh(&handover->base.follow);
}

static void on_timer(LoopTimer *timer) {
        Handover *handover = container_of(timer, Handover, base.timer);
        const Agent *agent = handover->base.unit->agent;

        /* If the machine has not rejoined yet, or did so again, the wait starts over. */
        handover->is_over = loop_now_us(agent->loop) >= comeback_until_us(agent);
        if (registry_follow_is_synced(&handover->base.follow))
                handover_check(handover);
}

static bool may_be_placed_here(const Agent *agent, const PlacementRecord *placement) {
        return agent->stay == AGENT_STAYS && placement->why && !placement->home &&
               !strlist_has(&placement->left, agent->machine);
}

static void on_placement(Handover *handover, const Record *record) {
        const char *machine = record->is_deleted ? NULL : record->placement.machine;
        char *copy;

        if (record->is_bad)
                handover->place = PLACE_UNREADABLE;
        else if (record->is_deleted)
                handover->place = PLACE_UNDECIDED;
        else if (!machine && may_be_placed_here(handover->base.unit->agent, &record->placement))
                handover->place = PLACE_WANTED;
        else
                handover->place = machine ? PLACE_MACHINE : PLACE_NOWHERE;
        handover->generation = record->is_deleted ? 0 : record->placement.generation;
        handover->is_planned = machine && record->placement.from;
        handover->is_update = machine && record->placement.former;
        handover->shares_hostname = machine && record->placement.shares_hostname;
        if (machine)
                (void)snprintf(handover->hostname, sizeof(handover->hostname), "%s",
                               record->placement.hostname ?: "");
        if (!machine || streq_optional(handover->base.machine, machine))
                return;

        copy = strdup(machine);
        if (!copy) {
                handover->place = PLACE_UNREADABLE;
                registry_follow_restart(&handover->base.follow);
                return;
        }
        free(handover->base.machine);
        handover->base.machine = copy;
        /* The unit's schedule and state on the new machine are not watched yet. */
        if (handover->watch == WATCH_MACHINE)
                handover->watch = WATCH_PLACEMENT;
}

static bool is_later_request(const AgentUnit *unit, const ScheduleRecord *assignment) {
        return agent_request(assignment) > agent_note(unit).request;
}

static SuccessorGoal goal_of(const AgentUnit *unit, const ScheduleRecord *assignment) {
        if (assignment->exclusive_s > 0 || strlist_has(&assignment->after, unit->agent->machine))
                return GOAL_AWAIT_US;
        if (assignment->data_use == DATA_USED)
                return GOAL_OWN_DATA;
        if (assignment->desired == JOB_STATE_LAUNCHED)
                return GOAL_RUN;
        if (assignment->starts_once)
                return GOAL_TRIAL;
        return is_later_request(unit, assignment) ? GOAL_STOP : GOAL_ON_DEMAND;
}

static void on_assignment(Handover *handover, const Record *record) {
        const ScheduleRecord *assignment = &record->schedule;
        bool is_there = !record->is_deleted && !record->is_bad;

        handover->goal = is_there ? goal_of(handover->base.unit, assignment) : GOAL_RUN;
        handover->base.unit->successor_group = is_there ? assignment->trial_group : 0;
        handover->is_watched = is_there && assignment->healthy_ms > 0;
        handover->is_superseded = is_there && is_later_request(handover->base.unit, assignment);
}

static void note_run(Handover *handover, const UnitFacts *facts) {
        Loop *loop = handover->base.unit->agent->loop;
        const uint64_t now_ms = env_wall_us(loop_env(loop)) / US_PER_MS;
        const uint64_t since_ms = ((uint64_t)facts->since_s + 1) * 1000; /* rounded up */
        SuccessorRun *run = &handover->run;

        if (handover->progress < 2)
                *run = (SuccessorRun){ 0 };
        else if (run->seen_us == 0 || run->n_restarts != facts->n_restarts)
                *run = (SuccessorRun){ loop_now_us(loop), now_ms - MIN(now_ms, since_ms),
                                       facts->n_restarts, facts->run_ms };
}

static void on_state(Handover *handover, const Record *record) {
        const StateRecord *state = &record->state;
        bool is_there = !record->is_deleted && !record->is_bad;

        handover->progress = is_there ? agent_progress(state->active) : 0;
        handover->is_loaded = is_there && state->hash[0] != '\0';
        handover->successor_generation = is_there ? state->generation : 0;
        for (Expectation i = 0; i < _EXPECT_MAX; i++)
                handover->health[i] = is_there ? health_judge(state, i).health : HEALTH_IDLE;
        handover->is_cut_short = is_there && (state->fell || state->is_stopped);
        note_run(handover, &state->facts);
}

static void on_reset(RegistryFollow *follow) {
        Handover *handover = handover_of(follow);

        handover->place = PLACE_UNDECIDED;
        handover->goal = GOAL_RUN;
        handover->is_superseded = false;
        orphan_reset(&handover->orphan);
        handover->is_watched = handover->is_loaded = handover->is_planned = false;
        handover->progress = 0;
        if (handover->run.proof != PROOF_ASKED)
                handover->run = (SuccessorRun){ 0 };
        memset(handover->health, 0, sizeof(handover->health));
        handover->generation = handover->successor_generation = 0;
}

static void on_record(RegistryFollow *follow, const Record *record) {
        Handover *handover = handover_of(follow);

        handover->is_listed = false;
        orphan_note(&handover->orphan, handover->base.unit, record);
        if (record->key.kind == RECORD_PLACEMENT)
                on_placement(handover, record);
        else if (record->key.kind == RECORD_SCHEDULE)
                on_assignment(handover, record);
        else if (record->key.kind == RECORD_STATE)
                on_state(handover, record);
        if (registry_follow_is_synced(follow))
                handover_check(handover);
}

static void on_synced(RegistryFollow *follow) {
        handover_of(follow)->is_listed = true;
        take_proof(handover_of(follow));
        handover_check(handover_of(follow));
}

/* Lists the records; unless `watch` is WATCH_NOTHING, watches them, too. */
static int handover_follow(Handover *handover, HandoverWatch watch) {
        static const RegistryFollowFns fns = { .on_reset = on_reset,
                                               .on_record = on_record,
                                               .on_synced = on_synced };
        const AgentUnit *unit = handover->base.unit;
        const char *machine = handover->base.machine;
        const bool is_just_back = loop_now_us(unit->agent->loop) < comeback_until_us(unit->agent);
        RegistryFollowKey keys[3 + ORPHAN_KEYS_MAX] = {
                { .key = { .kind = RECORD_PLACEMENT, .unit = unit->name } },
        };
        size_t n_keys = 1;

        if (watch == WATCH_MACHINE) {
                keys[n_keys++].key = (RecordKey){ RECORD_SCHEDULE, machine, unit->name };
                keys[n_keys++].key = (RecordKey){ RECORD_STATE, machine, unit->name };
        }
        n_keys += orphan_choose_keys(&handover->orphan, unit,
                                     is_just_back && watch != WATCH_MACHINE, keys + n_keys);
        for (size_t i = 0; i < n_keys; i++)
                keys[i].is_list_only = watch == WATCH_NOTHING;

        handover->watch = watch;
        return registry_follow_start(unit->agent->registry, &handover->base.follow, keys, n_keys,
                                     &fns);
}

static void on_ended(const AgentUnit *unit) {
        keeper_release(unit);
        if (refusals_get(agent_found(unit->agent), unit->name, 0))
                agent_found_outdated(unit->agent);
}

static int handover_begin(AgentUnit *unit) {
        AgentWait *wait = agent_wait(unit);
        Handover *handover;
        int r;

        if (wait) {
                /* The copy here has changed: compare again. */
                if (registry_follow_is_synced(&wait->follow))
                        handover_check(container_of(wait, Handover, base));
                return 0;
        }

        /* If systemd has started the unit, its needs have not been read yet. */
        handover = agent_needs_read(unit) ? calloc(1, sizeof(*handover)) : NULL;
        if (!handover)
                return -ENOMEM;

        handover->base.unit = unit;
        handover->base.timer.fn = on_timer;
        handover->base.ended = on_ended;
        handover->base.copy.is_service = unit_keeps_running(unit);
        old_copy_update(&handover->base.copy, unit);
        r = handover_follow(handover, WATCH_NOTHING);
        if (r < 0) {
                free(handover);
                return r;
        }

        agent_wait_begin(&handover->base);
        return 0;
}

/* Is it a service that does not run, but that a socket or path may still need here? */
static bool is_on_call(AgentUnit *unit, AgentStep step) {
        return step == AGENT_STEP_UNLOAD && !agent_assignment(unit) &&
               unit->bar == AGENT_BAR_NONE && !agent_unit_is_let_go(unit) && trigger_await(unit);
}

static bool handover_update(AgentUnit *unit) {
        if (agent_wait(unit) && !agent_assignment(unit))
                old_copy_update(&agent_wait(unit)->copy, unit);
        return true;
}

static void handover_describe(const AgentUnit *unit, AgentSituation *situation) {
        if (situation->kept == AGENT_KEPT_RUNNING && agent_wait(unit) &&
            agent_wait(unit)->copy.state != OLD_COPY_DOWN)
                situation->kept = AGENT_KEPT_RESTARTING;
}

static AgentStep handover_filter(AgentUnit *unit, AgentStep step) {
        if (step != AGENT_STEP_KEEP && !is_on_call(unit, step))
                return step;
        if (handover_begin(unit) < 0)
                agent_retry_later(unit);
        return AGENT_STEP_DEFER;
}

/* On the successor's machine: the leader has added the trial to a request that is done already. */
static void handover_on_assignment(AgentUnit *unit, const ScheduleRecord *former) {
        if (unit->assignment.starts_once && !former->starts_once &&
            unit->assignment.generation == former->generation && !agent_unit_is_running(unit))
                unit->done_generation = 0;
}

/* The successor of a copy that could not be stopped waits only until this machine is lost. So after a
 * return, such a copy is handed over like any other. */
static void handover_turn(Agent *agent) {
        if (*known_revision_of(agent) == agent->member_revision)
                return;
        *known_revision_of(agent) = agent->member_revision;
        FOREACH_IN_MAP (AgentUnit, unit, &agent->units, node)
                if (unit->is_stuck && !agent_assignment(unit)) {
                        unit->move = AGENT_MOVE_OPEN;
                        agent_mark_work(unit);
                }
}

const AgentFeature handover_feature = { .phase = AGENT_PHASE_DEFER,
                                        .agent_bytes = sizeof(int64_t),
                                        .on_assignment = handover_on_assignment,
                                        .turn = handover_turn,
                                        .update = handover_update,
                                        .describe = handover_describe,
                                        .filter = handover_filter };
