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
        CHANGE_LATER,   /* it differs, and is left for after the canaries */
        CHANGE_SET,     /* only the set that it belongs to changes */
        CHANGE_AWAIT,   /* already requested, but not reached yet */
        CHANGE_STATE,   /* it gets another desired state, or is started again after a failure */
        CHANGE_RESTART, /* it is restarted with the content that it has */
        CHANGE_CONTENT, /* its content changes, and perhaps the rest */
        CHANGE_CREATE,  /* the cluster does not have it */
        CHANGE_PRUNE,   /* it is destroyed once everything else has succeeded */
} ChangeKind;

/* How a unit runs. */
typedef enum Workload {
        WORKLOAD_SERVICE,   /* it keeps running once it is launched */
        WORKLOAD_JOB,       /* it is launched, and runs once for each request */
        WORKLOAD_TRIGGERED, /* it is loaded, and has runs: a timer's service, or a oneshot */
        WORKLOAD_ON_DEMAND, /* it is loaded, and a socket or path starts it to keep running */
} Workload;

/* One unit. Unless noted, what it points to is borrowed from the command and the snapshot. */
typedef struct Change {
        const char *name;
        const char *path;    /* of its file, for messages */
        const char *machine; /* for CHANGE_RESTART: only this copy of a global unit; or NULL */
        const char *news;    /* printed after the name once the request is accepted, or NULL */
        UnitFile *file;      /* its content afterwards; NULL if it is pruned, or damaged */
        const Unit *current; /* NULL for CHANGE_CREATE */
        JobState desired;
        ChangeKind kind;
        UpdateOptions options;          /* of `file` */
        bool is_triggered;              /* print "Triggered unit X" when it begins */
        bool is_global;                 /* afterwards */
        bool is_state_given;            /* `desired` comes from the file fleet.states */
        bool changes_set;               /* it belongs to another set afterwards, or to one at all */
        char replaces[UNIT_HASH_BYTES]; /* hash of the present content, or "none" */
        char becomes[UNIT_HASH_BYTES];  /* hash of the content afterwards, or "none" */

        /* Found by changes_examine(). */
        Workload workload, former_workload;
        Health health; /* of its best copy; HEALTH_WAITING if it should run and has no state */
        UnitChange difference;  /* between the two contents */
        bool may_move;          /* the new content may not fit its machine */
        bool has_state;         /* a machine reports it */
        bool has_failed;        /* on any machine */
        bool is_stopped;        /* on any machine, as in StateRecord */
        bool is_marked;         /* the last update to its present content has failed... */
        bool is_unconfirmed;    /* ...or was interrupted before its result was recorded */
        bool differs;           /* a copy runs neither the restored store's content nor `file` */
        bool is_stale;          /* systemd does not answer on the machine of a copy */
        bool runs;              /* it is running; for a job, it has not failed */
        bool is_by_machine;     /* it runs as a global unit, and is replaced machine by machine */
        bool starts_first;      /* a running copy is replaced, and UpdateOrder= says so */
        bool interrupts_domain; /* it is replaced without that, and is the only copy of a domain */
        const char *why_in_place; /* static; why it cannot start first after all, or NULL */
        const Unit *activator;    /* the socket or path of the cluster that starts it, or NULL */
        StrList containers;       /* owned; for a pod, the containers that must be up */

        /* Found by apply. */
        const char *unfinished_job; /* a job that it is After=, and that is not among the changes */
        const char
                *repeated_job; /* a finished job that systemd runs again for its start, or NULL */
        char *why_unplaced;    /* owned; why it will fit on no machine, or NULL */
        char *why_waits;       /* owned; what its WaitFor= will wait for in vain, or NULL */
        StrList predecessors;  /* owned; pruned units that must go before it fits */

        /* Set for a stored update. */
        uint64_t seen_generation; /* as in Unit */
        bool is_begun;            /* an earlier owner has requested it, or its revert */
        bool is_placed;           /* it had no machine before the update, and gets one */
        bool has_run;             /* a job counts as run without being started */
        const char *home;         /* a new unit's local data is on this machine; or NULL */
} Change;

/* A list. A zeroed one is empty. */
typedef struct Changes {
        Change *items; /* owned array */
        size_t n_items;
        const Page *states; /* borrowed, or NULL; they say how units depend on each other */
} Changes;

/* Free everything and zero the struct. */
void changes_done(Changes *changes);

/* Append a change of which `name`, `kind`, `current`, `file` and `desired` are set, and work out its
 * hashes and options. */
void changes_add(Changes *changes, const Change *change);

/* Determine each unit's health and workload. The snapshot must outlive the changes. */
void changes_examine(Changes *changes, const Snapshot *snapshot);

/* Read what changes_examine() needs, which includes the units that activate or join
 * those that change. Returns as snapshot_read(). */
int changes_read_snapshot(Client *client, const Changes *changes, Snapshot *ret_snapshot,
                          Diag *diag);

/* How many changes are of this kind? */
size_t changes_count(const Changes *changes, ChangeKind kind);

/* Find a change in a list of any order. Returns NULL if there is none. */
const Change *changes_search(const Changes *changes, const char *name);

/* Does the unit get other content, or its first? */
static inline bool change_brings_content(const Change *change) {
        return change->kind == CHANGE_CREATE || change->kind == CHANGE_CONTENT;
}

/* Does it get a machine, and have none now? */
static inline bool change_places(const Change *change) {
        return unit_desired(change->current) == JOB_STATE_INACTIVE &&
               change->desired != JOB_STATE_INACTIVE;
}

/* Is its only problem that it runs content that differs from the restored store's? */
static inline bool change_only_differs(const Change *change) {
        return change->kind == CHANGE_STATE && change->differs && !change->has_failed &&
               unit_desired(change->current) == change->desired;
}

/* Is it restarted with the content that the cluster has? An activated service that differs stays
 * loaded. */
static inline bool change_is_restart(const Change *change) {
        return change->kind == CHANGE_RESTART ||
               (change_only_differs(change) && change->workload == WORKLOAD_ON_DEMAND);
}

/* Has an interrupted swap stopped it? Only a swap unloads a unit with a request that awaits a
 * verdict. */
static inline bool change_is_swapped_out(const Change *change) {
        return change->kind == CHANGE_PRUNE && change->is_unconfirmed &&
               unit_desired(change->current) == JOB_STATE_INACTIVE;
}

/* Has its present content failed without ever having passed? */
static inline bool change_leaves_bad_version(const Change *change) {
        return change->kind == CHANGE_CONTENT && change->has_failed && !change->is_global &&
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

/* A pod is up only while one of its containers is. `own` is its own health; for other units it is
 * returned unchanged. */
Health change_pod_health(const Change *change, Health own, const Page *states);

/* Can the unit take the new content without a run being ended, begun or repeated? A job is run if it
 * has failed or needs a restart, but only with `runs_jobs`. */
bool change_keeps_running(const Change *change, bool runs_jobs);
