/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* What a command wants of each unit, and what is known of that unit in the cluster. Every command that
 * brings units up makes such a list, and hands it to the rollout (run.h). */

#include "fleetctl/rollout/snapshot.h"
#include "lib/unit/change.h"
#include "lib/unit/options/update.h"

/* What happens to a unit. */
typedef enum ChangeKind {
        CHANGE_NONE,    /* it is up to date */
        CHANGE_LATER,   /* it differs, but is not a canary, so this command leaves it */
        CHANGE_SET,     /* only the set that it belongs to changes */
        CHANGE_AWAIT,   /* already requested, but not reached yet */
        CHANGE_STATE,   /* it gets another desired state, or is started again after a failure */
        CHANGE_RESTART, /* it is restarted with the content that it has */
        CHANGE_CONTENT, /* its content changes, and perhaps its set or desired state */
        CHANGE_CREATE,  /* the cluster does not have it */
        CHANGE_PRUNE,   /* it is destroyed once everything else has succeeded */
} ChangeKind;

/* How a unit runs. */
typedef enum Workload {
        WORKLOAD_SERVICE,   /* it keeps running once it is launched */
        WORKLOAD_JOB,       /* it is launched, and runs once for each request */
        WORKLOAD_TRIGGERED, /* it is loaded, and runs at times: a timer's service, or a oneshot */
        WORKLOAD_ON_DEMAND, /* it is loaded, and a socket or path starts it to keep running */
} Workload;

/* What the machines report of a unit. */
typedef enum Presence {
        PRESENCE_NONE,
        PRESENCE_REPORTED,
        PRESENCE_EXCLUDED, /* an update has stopped it by Conflicts=, so it only seems idle */
} Presence;

/* Whether copies of a unit are failing. The highest value counts. */
typedef enum Trouble {
        TROUBLE_NONE,
        TROUBLE_DOWN,
        TROUBLE_MAY_END, /* systemd runs or retries such a copy */
} Trouble;

/* How a running copy is replaced. */
typedef enum Replacement {
        REPLACEMENT_STOPS_FIRST,
        REPLACEMENT_INTERRUPTS_DOMAIN, /* likewise, and it is the only copy of a Domain= */
        REPLACEMENT_STARTS_FIRST,
} Replacement;

/* Whether a job counts as run without being started. */
typedef enum JobRun {
        JOB_RUN_AS_USUAL,
        JOB_RUN_WAIVED,
        JOB_RUN_LIMITED, /* likewise; a run in progress is ended after its UpdateTimeout= */
        JOB_RUN_ENDED,   /* likewise; a run in progress has had its time, and is ended */
} JobRun;

/* The change to one unit. Unless noted, pointers are borrowed from the command and the snapshot. */
typedef struct Change {
        const char *name;
        const char *path;    /* path of the unit file, for messages */
        const char *machine; /* for CHANGE_RESTART: only this copy of a global unit; or NULL */
        const char *news;    /* printed after the name once the request is accepted, or NULL */
        UnitFile *file;      /* the new content; NULL if the unit is pruned or damaged */
        const Unit *current; /* NULL for CHANGE_CREATE */
        JobState desired;
        ChangeKind kind;
        UpdateOptions options;          /* the update options read from `file` */
        bool is_triggered;              /* print "Triggered unit X" when it begins */
        bool is_global;                 /* the unit is global after the change */
        bool is_state_given;            /* `desired` comes from the file fleet.states */
        bool changes_set;               /* the unit joins a set, or moves to another set */
        char replaces[UNIT_HASH_BYTES]; /* hash of the present content, or "none" */
        char becomes[UNIT_HASH_BYTES];  /* hash of the content afterwards, or "none" */

        /* Found by changes_examine(). */
        const char *held_at; /* the hash of a copy that is up, and waits to start first; or NULL */
        Workload workload, former_workload;
        uint32_t since_s; /* for canaries_choose(): its start, if it has not lasted; else 0 */
        Health health;    /* of the best copy; HEALTH_WAITING if it should run but has no state */
        UnitChange difference; /* what the new content requires, such as a restart */
        bool may_move;         /* the new content may not fit its machine */
        Presence presence;
        bool is_stranded; /* it is no job, and waits for its machine: snapshot_is_stranded() */
        bool has_needs;   /* systemd restarts it with another unit of fleet */
        Trouble trouble;
        bool is_stopped;   /* systemd has stopped a launched copy on some machine */
        bool is_kept_down; /* likewise, and that copy is not due: somebody has asked for the stop */
        bool is_skipped;   /* a copy is a oneshot whose former content has failed */
        bool is_marked;    /* the last update to its present content has failed */
        bool is_unconfirmed; /* the last update ended without recording its result */
        bool differs;        /* a copy runs neither the restored store's content nor `file` */
        bool is_stale;       /* systemd does not answer on the machine of a copy */
        bool runs;           /* it is running; for a job, it has not failed */
        bool is_by_machine;  /* it runs as a global unit, and is replaced machine by machine */
        Replacement replacement;
        const char *why_in_place; /* static; why UpdateOrder= cannot be obeyed, or NULL */
        const Unit *activator;    /* the socket or path of the cluster that starts it, or NULL */
        StrList containers;       /* owned; for a pod, the containers that must be up */
        StrList left_down;        /* owned; as in Unit, with due copies, without lost machines */
        const Unit *listed;       /* the snapshot's record, which has those too; or NULL */

        /* Found by apply. */
        const char *unfinished_job; /* an unfinished job in its After= that has no change */
        const char *repeated_job;   /* a finished job that the unit's start would rerun, or NULL */
        char *why_unplaced;         /* owned; why it will fit on no machine, or NULL */
        char *why_waits;            /* owned; why its WaitFor= will not be satisfied, or NULL */
        StrList predecessors;       /* owned; pruned units that must make room for this unit */
        bool stays_with_data;       /* it stays on its machine, although MachineID= names another */
        StrList data_of;            /* owned; the units whose local data it takes over */
        StrList data_notes;         /* owned; what happens to its data, in words */

        /* Set for a stored update. */
        uint64_t seen_generation; /* the unit's generation when the update began */
        bool is_begun;  /* the change or its revert was sent before we took the update over */
        bool is_placed; /* it had no machine before the update, and gets one */
        JobRun run;
        bool is_tried;    /* an on-demand service is started and watched even if it is idle */
        bool is_proven;   /* as in Unit */
        const char *home; /* a new unit's local data is on this machine; or NULL */
} Change;

/* A list of changes. A zeroed one is empty. */
typedef struct Changes {
        Change *items; /* owned array */
        size_t n_items;
        const Page *states; /* borrowed, or NULL; the dependencies that systemd reports */
        const Page *units;  /* borrowed, or NULL; also those that do not change */
        bool are_named; /* the user has named the units that are to be started, loaded or restarted */
} Changes;

/* Free everything and zero the struct. */
void changes_done(Changes *changes);

/* Append a copy of `change`, and compute its hashes and options. `name`, `kind`, `current`, `file` and
 * `desired` must be set. */
void changes_add(Changes *changes, const Change *change);

/* Determine each unit's health and workload. The snapshot must outlive the changes. */
void changes_examine(Changes *changes, const Snapshot *snapshot);

/* Is the copy a oneshot that has failed, and that its machine skips so that its users can run? */
bool unit_state_is_skipped(const UnitState *state);

/* Read what changes_examine() needs, including the units that activate a changed unit or join a changed
 * pod. Returns as snapshot_read(). */
[[nodiscard]] int changes_read_snapshot(Client *client, const Changes *changes,
                                        Snapshot *ret_snapshot, Diag *diag);

/* How many changes are of this kind? */
size_t changes_count(const Changes *changes, ChangeKind kind);

/* Find the change for a unit by linear search. Returns NULL if there is none. */
const Change *changes_search(const Changes *changes, const char *name);

/* The presence of a copy with this state, which may be NULL. */
Presence presence_of(const UnitState *state);

/* Does a machine report the unit? */
static inline bool change_has_state(const Change *change) {
        return change->presence != PRESENCE_NONE;
}

/* Has a copy failed on some machine? */
static inline bool change_has_failed(const Change *change) {
        return change->trouble != TROUBLE_NONE;
}

/* Does UpdateOrder= start the new copy before the old one stops? */
static inline bool change_starts_first(const Change *change) {
        return change->replacement == REPLACEMENT_STARTS_FIRST;
}

/* Is it a job that counts as run without being started? */
static inline bool change_has_run(const Change *change) {
        return change->run != JOB_RUN_AS_USUAL;
}

/* Set whether it does. */
static inline void change_set_has_run(Change *change, bool has_run) {
        change->run = has_run ? JOB_RUN_WAIVED : JOB_RUN_AS_USUAL;
}

/* Does the unit get another state or content, or a restart, or is it destroyed? */
static inline bool change_needs_request(const Change *change) {
        return change->kind >= CHANGE_STATE;
}

/* Is that so, or is an earlier request still to be awaited? */
static inline bool change_is_due(const Change *change) {
        return change->kind == CHANGE_AWAIT || change_needs_request(change);
}

/* Is the unit created, or does its content change? */
static inline bool change_brings_content(const Change *change) {
        return change->kind == CHANGE_CREATE || change->kind == CHANGE_CONTENT;
}

/* Will the unit be placed on a machine, having none now? */
static inline bool change_places(const Change *change) {
        return unit_desired(change->current) == JOB_STATE_INACTIVE &&
               change->desired != JOB_STATE_INACTIVE;
}

/* Is the unit's only problem that a copy runs other content than the restored store has? */
static inline bool change_only_differs(const Change *change) {
        return change->kind == CHANGE_STATE && change->differs && !change_has_failed(change) &&
               unit_desired(change->current) == change->desired;
}

/* Is the unit restarted with its stored content? That includes a socket- or path-activated service that
 * runs other content than a restored store has, since its desired state stays loaded. */
static inline bool change_is_restart(const Change *change) {
        return change->kind == CHANGE_RESTART ||
               (change_only_differs(change) && change->workload == WORKLOAD_ON_DEMAND);
}

/* Did an interrupted update unload this pruned unit to make room for another (a swap)? Only a swap
 * leaves a unit both inactive and unconfirmed; see request_predecessors(). */
static inline bool change_is_swapped_out(const Change *change) {
        return change->kind == CHANGE_PRUNE && change->is_unconfirmed &&
               unit_desired(change->current) == JOB_STATE_INACTIVE;
}

/* Does the change replace content that has failed, and has never passed an update? */
static inline bool change_leaves_bad_version(const Change *change) {
        return change->kind == CHANGE_CONTENT && change_has_failed(change) && !change->is_global &&
               (change->is_marked || change->is_unconfirmed);
}

/* The disruption that the new content causes: none, unless the unit is running. */
static inline UnitChange change_cost(const Change *change) {
        return change->runs ? change->difference : UNIT_CHANGE_NOTHING;
}

/* What is expected of the unit with its present content. */
Expectation change_expectation(const Change *change);

/* The unit's health with its present content, according to one of its states. */
Health change_health(const Change *change, const UnitState *state);

/* A pod's health, given that it is up only while one of its containers is. `own` is the health of the
 * pod unit itself, and is returned unchanged for units that are not pods. */
Health change_pod_health(const Change *change, Health own, const Page *states);

/* Can the unit take the new content without ending, beginning or repeating a run? With `runs_jobs`, a
 * job that has failed or needs a restart must run again, so the answer for it is false. */
bool change_keeps_running(const Change *change, bool runs_jobs);

/* Is it to run as a service whose ports, or whose container's check, say when it serves? */
static inline bool change_must_serve(const Change *change) {
        return change->file && change->options.needs_period &&
               change->workload == WORKLOAD_SERVICE && change->desired == JOB_STATE_LAUNCHED;
}

/* Does it replace a version that has only waited to start first? */
static inline bool change_skips_version(const Change *change) {
        return change->held_at && !streq(change->held_at, change->replaces);
}

/* Is the unit loaded or started with `file`, by a new request? */
bool change_is_requested(const Change *change);

/* The owned name of the service that a socket activates; NULL for other units. */
char *change_find_service_of_socket(const Change *change);

/* Does `file`, which must not be NULL, have MachineID=? */
bool change_names_machine(const Change *change);
