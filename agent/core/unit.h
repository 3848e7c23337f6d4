/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The agent and its units: the data that the core and all features share. What concerns a single
 * feature is not here (feature.h). */

#include "agent/agent.h"
#include "agent/core/pace.h"
#include "agent/core/plan.h"
#include "lib/base/collections/foreach.h"
#include "lib/loop/cipher.h"
#include "lib/model/machine-name.h"
#include "lib/registry/follow.h"
#include "lib/registry/own-writes.h"
#include "lib/registry/write.h"
#include "lib/store/load.h"
#include "lib/store/scope.h"

typedef struct AgentUnit AgentUnit;
typedef struct AgentObject AgentObject;
typedef struct AgentOp AgentOp;
typedef struct AgentFeature AgentFeature;

enum { AGENT_WAIT_TEXT_BYTES = 224 }; /* size of a text that says what a unit waits for */

/* What the schedule says of a unit on this machine. */
typedef enum AgentAssignmentState {
        AGENT_ASSIGNMENT_NONE, /* it is not scheduled here */
        AGENT_ASSIGNMENT_KNOWN,
        AGENT_ASSIGNMENT_BAD, /* its assignment cannot be read: leave the unit alone */
} AgentAssignmentState;

/* The progress of a move. Either the unit comes here from other machines, or it goes to another machine
 * because it has no assignment here any more. */
typedef enum AgentMove {
        AGENT_MOVE_OPEN,  /* the old machine may have it, or the new one does not run it yet */
        AGENT_MOVE_OVER,  /* the old machine has released it, or our copy is no longer needed */
        AGENT_MOVE_STUCK, /* it has failed on the new machine, so our copy keeps running */
} AgentMove;

/* What remains to be done with a unit that is barred from this machine, such as an Exclusive one
 * without a valid lock. */
typedef enum AgentBar {
        AGENT_BAR_NONE,
        AGENT_BAR_STOP,   /* it must be stopped, whatever state the host shows */
        AGENT_BAR_UNLOAD, /* it is stopped, and must leave the host */
} AgentBar;

/* Is the unit a job, which runs once per request? Known when it is about to start. */
typedef enum AgentJobKind {
        AGENT_JOB_NONE,   /* no, or not known yet */
        AGENT_JOB_SINGLE, /* on one machine */
        AGENT_JOB_GLOBAL, /* on each machine */
} AgentJobKind;

/* What AgentUnit.why is about. */
typedef enum AgentFailure {
        AGENT_FAILURE_REQUEST, /* the request as a whole; also if nothing has failed */
        AGENT_FAILURE_LACK,    /* the machine lacks a resource; the load is retried */
        AGENT_FAILURE_CONTENT, /* only installing the new content failed (see `is_kept`) */
} AgentFailure;

/* Where the daemon's first knowledge of a unit came from, besides the store's schedule. Only one can
 * apply: the schedule on disk is used only if no earlier run had a lease since the boot. */
typedef enum AgentOrigin {
        AGENT_ORIGIN_NONE,
        /* Set until the first decision: done_generation, reached and why are from an earlier run. */
        AGENT_ORIGIN_EARLIER_RUN,
        AGENT_ORIGIN_DISK, /* it was brought up from the schedule on disk */
} AgentOrigin;

/* The progress of a unit's state report. */
typedef enum AgentReport {
        AGENT_REPORT_IDLE,
        AGENT_REPORT_SENT,  /* in Agent.states_sent */
        AGENT_REPORT_STALE, /* being written, and the unit has changed since */
} AgentReport;

/* A unit that is scheduled here, present on the host, or has a state in the store. The state of the
 * features and the name follow it in the same allocation. */
struct AgentUnit {
        HashNode node; /* Agent.units, by name */
        Agent *agent;  /* back pointer */
        char *name;
        AgentObject *objects; /* of the features (feature.h) */

        /* What the schedule asks for */
        ScheduleRecord assignment;   /* the last readable assignment; all zero if there is none */
        int64_t assignment_revision; /* revision of that record */
        int64_t put_revision;        /* revision of its last write, kept after it is deleted */

        /* What the steps have achieved (work.c, step.c) */
        ListNode work_node;       /* Agent.to_work */
        AgentOp *op;              /* owned: the step in progress, or NULL */
        char *why;                /* owned: why the last request failed, or NULL */
        uint64_t done_generation; /* last request that was completed, successfully or not */
        uint64_t restarted;       /* restarts up to this generation are done */
        LoopTimer retry;          /* while set, the next step waits */
        uint64_t retried_us;      /* when the last retry delay began */

        /* What the store knows (state.c) */
        ListNode state_node;      /* Agent.states_due, or Agent.states_sent while being written */
        uint64_t digest;          /* of the state in the store */
        uint64_t sent_digest;     /* of the state being written */
        uint64_t state_since_us;  /* when a change was first noticed; 0 = none pending */
        uint64_t sent_since_us;   /* state_since_us of the report in flight */
        uint64_t generation;      /* of the state in the store */
        uint64_t sent_generation; /* of the state being written */
        Pace pace;                /* limits the reports of changes that no request caused */
        int64_t state_revision;   /* of the state record in the store; 0 = none */
        int64_t state_lease;      /* lease of the state record */

        /* Small members, packed: a machine may have thousands of units. */
        uint32_t n_retries;       /* consecutive retries, for the back-off */
        uint32_t n_auto_restarts; /* HostUnit.n_auto_restarts at the last step */
        uint32_t falls_before;    /* HostUnit.n_auto_restarts when seems_healthy was set */
        uint32_t reloaded_from;   /* a global unit: agent_hash_mark() of its file before a reload */
        uint32_t installed;      /* agent_hash_mark() of the file that fleetd has installed; or 0 */
        unsigned reached : 2;    /* the JobState that our steps brought it to */
        AgentStep last_step : 5; /* to back off when a step changes nothing */
        AgentAssignmentState assignment_state : 2;
        AgentMove move : 2;
        AgentBar bar : 2;
        AgentReport report : 2;
        AgentJobKind job_kind : 2;
        AgentFailure failure : 2;
        AgentOrigin origin : 2;

        /* About the assignment. Several can be true at once: an update may be prepared, then found to
         * need a restart, and then stop the unit. */
        bool is_listed : 1;         /* the current listing contains it */
        bool is_kept : 1;           /* it only changes content, and the request before it is done */
        bool is_unsteady : 1;       /* the unit was crash-looping before: restart, do not reload */
        bool is_prepared : 1;       /* AGENT_STEP_PREPARE has succeeded for its generation */
        bool is_unprepared : 1;     /* AGENT_STEP_PREPARE has failed, and `why` has the reason */
        bool must_restart : 1;      /* its content needs a restart: a reload is not enough */
        bool was_stopped : 1;       /* the unit was stopped for its generation */
        bool is_restarted_here : 1; /* its restart was requested while it was down on this machine */

        /* About the unit on the host */
        bool knows_runs : 1;    /* no earlier run of the daemon can have started it unnoticed */
        bool seems_healthy : 1; /* it is up although its start failed; checked again soon */
        bool is_stuck : 1;      /* it must leave the machine, and cannot be stopped */
        bool is_replaced : 1; /* it was let go for a copy elsewhere that does not wait for its stop */
        bool may_start : 1;   /* we gave up waiting for a start that may still happen */
        bool owes_period : 1; /* it has yet to be up for ScheduleRecord.healthy_ms */
        bool is_gathered : 1; /* its start is in the batch that is being gathered or sent */
        bool is_due : 1;      /* it is down, and is to start although its request is done */
        bool skips_jobs : 1;  /* its next start repeats no job, whatever its request says */
        bool may_run_old : 1; /* a socket may have started it just before its file changed */
        bool repeats_run : 1; /* the job's run repeats one that failed, or that began elsewhere */

        /* About its reports */
        bool is_hurried : 1;      /* see agent_hurry_state() */
        bool is_announced : 1;    /* the store may have the endpoint */
        bool sent_announced : 1;  /* the report in flight writes the endpoint */
        uint32_t successor_group; /* ScheduleRecord.trial_group of the copy that replaces it */
};

/* Whether this machine stays in the cluster, or how far it has got with leaving. */
typedef enum AgentStay {
        AGENT_STAYS,
        AGENT_HANDS_OVER, /* each unit is stopped once it runs on another machine */
        AGENT_EMPTIES,    /* every unit is stopped */
} AgentStay;

/* Where a feature's state lies, in bytes from the start of an AgentUnit and of the Agent. */
typedef struct AgentOffsets {
        uint16_t in_unit, in_agent;
} AgentOffsets;

/* The agent. The state of the features follows it in the same allocation. */
struct Agent {
        Registry *registry;                  /* borrowed */
        Host *host;                          /* borrowed */
        Loop *loop;                          /* borrowed */
        char *machine;                       /* owned */
        const char *boot_id;                 /* owned; or NULL */
        const char *requests_path;           /* owned; or NULL */
        const char *job_path;                /* owned; or NULL */
        const AgentFeature *const *features; /* static; ends with NULL */
        size_t unit_bytes;                   /* of an AgentUnit with the state of all features */
        AgentStats stats;

        /* Units and their steps */
        HashMap units;
        HashMap files; /* contents being fetched (content.c) */
        Cipher cipher; /* decrypts secrets (content.c) */
        List to_work;  /* units that need a decision */
        LoopHook hook;
        Refusals refused;                         /* units that this machine cannot run */
        void (*on_refused)(void *userdata);       /* or NULL */
        void (*on_units_changed)(void *userdata); /* or NULL */
        bool (*is_elsewhere)(const char *awaited, void *userdata); /* or NULL */
        void *userdata;                                            /* for both callbacks */

        /* The schedule, and membership */
        RegistryFollow follow;
        int64_t first_revision;   /* revision of the first complete list of the schedule */
        int64_t view_revision;    /* revision of the last complete list */
        int64_t member_revision;  /* revision at which the machine became a member */
        int64_t lease;            /* 0 = none */
        int64_t earlier_lease;    /* lease of an earlier run since boot; 0 = none */
        uint64_t member_since_us; /* since when we are a member on this lease */
        bool was_synced;          /* the schedule was complete at least once */
        bool was_member;          /* there was a lease at least once, so the machine ID is ours */
        /* Set while the schedule on disk replaces the store. Looks up a FILE, BLOB, UNIT or SECRET
         * ("NAME/VERSION"). The record's strings are valid until control returns to the loop. Returns
         * 0, or -ENOENT if the file lacks the entry. */
        int (*recall)(const Agent *agent, RecordKind kind, const char *key, Record *ret_record);

        /* Reports (state.c) */
        List states_due;       /* units whose state may differ from the store */
        List states_sent;      /* units whose state is being written */
        RegistryWrite write;   /* writes the states */
        int64_t sent_lease;    /* lease of the states being written */
        OwnWrites own;         /* our state writes, to notice changes made by others */
        LoopTimer repair;      /* when set, the states are listed again on expiry */
        LoopTimer state_timer; /* when set, reports wait for it */
        StorePace store_pace;  /* delays reports after the store was slow to answer */
        Pace pace;             /* limits the rate of reports */
        bool is_rest_checked;  /* cache of states_due_us(): no marked unit ends the pause early */
        bool is_report_full;   /* the last report had no room for another state */
        LoopTimer grace;       /* limits how long closing waits for the last report */
        void (*flushed)(Agent *agent);

        /* Leaving the cluster, and closing */
        AgentStay stay;
        bool is_shutdown; /* the machine is shutting down */
        bool is_closing;
        void (*left)(Agent *agent, void *userdata);
        void *left_userdata;
        LoopDeferred leaving; /* calls `left` */
        StoreScope scope;     /* all store requests and steps; closing waits for them */
        void (*closed)(void *userdata);
        void *closed_userdata;

        AgentOffsets offsets[]; /* one for each feature */
};

/* Returns the unit of this name, creating it if needed; NULL if out of memory. */
AgentUnit *agent_unit(Agent *agent, const char *name);

/* Free a unit that has no step and no report in progress. */
void agent_unit_free(AgentUnit *unit);

/* Return the unit of this name, or the one that systemd knows by it (unit_find_meant()); or NULL. */
AgentUnit *agent_find(const Agent *agent, const char *name);
AgentUnit *agent_find_meant(const Agent *agent, const char *name);

/* Queue the unit for a decision, which is made before the loop next waits. */
void agent_mark_work(AgentUnit *unit);

/* Include the unit's state in the next report if it differs from the store. */
void agent_mark_state(AgentUnit *unit);

/* The same, and the store gets it no later than any state that changes afterwards. */
void agent_hurry_state(AgentUnit *unit);

/* agent_mark_work() and agent_mark_state(), for one unit or for all. */
void agent_mark(AgentUnit *unit);
void agent_mark_all(Agent *agent);

/* Decide on the unit again after a delay, which grows each time. */
void agent_retry_later(AgentUnit *unit);

/* Set the timer for the next try of a read or write that has failed. */
void agent_retry_request(const Agent *agent, LoopTimer *timer);

/* A timer callback that does nothing: the timer only wakes the loop, so that the hooks run. */
void agent_wake(LoopTimer *timer);

/* The request of this generation has ended. `why` says why it failed (it may be unit->why), or is
 * NULL. */
void agent_set_done(AgentUnit *unit, uint64_t generation, const char *why);

/* May decisions be made? Only once the schedule and the host's units are known, and the machine has
 * been a member, runs from the schedule on disk, or gives up all its units. */
bool agent_can_decide(const Agent *agent);

/* Is the machine a member, and is its schedule known at the revision at which it became one, or
 * later? */
bool agent_view_is_current(const Agent *agent);

/* The unit's assignment, or NULL if it has none or this machine is stopping all its units. */
const ScheduleRecord *agent_assignment(const AgentUnit *unit);

/* Does it have an assignment whose desired state is `launched`? */
bool agent_unit_is_to_run(const AgentUnit *unit);

/* Has the request of its last known assignment ended, successfully or not? */
bool agent_unit_is_done(const AgentUnit *unit);

/* Does the host have the unit file that this assignment names? */
bool agent_unit_has_content(const AgentUnit *unit);

/* Does its name end with this type, such as ".socket"? */
bool agent_unit_has_type(const AgentUnit *unit, const char *type);

/* host_find() and host_read() for the unit. */
const HostUnit *agent_host_unit(const AgentUnit *unit);
[[nodiscard]] int agent_unit_read(const AgentUnit *unit, UnitFile **ret_file);

/* A 32-bit digest of a content hash, for uses where a rare collision does little harm. Never 0. */
uint32_t agent_hash_mark(const char *hash);

/* Its ActiveState, or "" if that is unknown. */
const char *agent_unit_active(const AgentUnit *unit);

/* Is it starting or up (agent_progress())? */
bool agent_unit_is_up(const AgentUnit *unit);

/* Is the unit up, with its healthy period still to be completed? */
bool agent_is_provisional(const AgentUnit *unit);

/* Is it a socket, path or timer? */
bool agent_unit_is_trigger(const AgentUnit *unit);

/* May it have processes (agent_is_running())? */
bool agent_unit_is_running(const AgentUnit *unit);

/* Is it to leave this machine, without waiting for another one any longer? */
bool agent_unit_is_let_go(const AgentUnit *unit);

/* Is the unit on this machine? Also true while it runs after its file was removed by hand. */
bool agent_unit_is_present(const AgentUnit *unit);

/* The name of this machine, for records that other agents will quote; NULL if it has no host name.
 * `room` holds the text. */
const char *agent_own_name(const AgentUnit *unit, MachineName *room);

/* Begin a compare-and-swap of the unit's record of this kind, in the agent's scope. It succeeds only
 * if the record still has this revision (0 = none) and, with `is_claim`, the unit's assignment is
 * unchanged; so a delayed copy changes nothing. The caller adds the change, and commits. */
void agent_begin_swap(const AgentUnit *unit, RegistryWrite *write, RecordKind kind,
                      int64_t revision, bool is_claim);
