/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Shared by the files that do a rollout's I/O: run.c has the loop, send.c the requests, await.c the
 * waits. */

#include "fleetctl/client/deadline.h"
#include "fleetctl/rollout/rollout.h"
#include "fleetctl/rollout/run.h"
#include "fleetctl/units/lost.h"

enum {
        RUN_FAILURES_MAX = 3, /* most services whose last journal lines are shown */
        RUN_READ_RETRY_MS = 10 *
                            1000, /* how long a read is retried while the cluster does not answer */
};

/* The first copy of a service that has failed. The strings are owned. */
typedef struct Failure {
        char *unit, *machine_id;
} Failure;

/* How far a unit is taken down. */
typedef enum DownGoal { DOWN_LOADED, DOWN_INACTIVE, DOWN_GONE, _DOWN_GOAL_MAX } DownGoal;

/* The state of one call of rollout_run(). */
typedef struct Run {
        const Cli *cli;           /* borrowed */
        const Snapshot *snapshot; /* borrowed */
        Rollout rollout;
        RolloutResult result;
        WaitTally tally;         /* outcomes of the latest steps, for the messages of fleet 1.0 */
        JobState tally_goal;     /* the state that a unit in `tally` has failed to reach */
        bool is_tally_final;     /* a unit failed outside a wait, and `tally` must name that one */
        uint64_t next_poll_us;   /* when a wait next polls the states */
        uint64_t next_report_us; /* when a wait next prints "Waiting for ..." */
        uint64_t began_us;
        Failure failures[RUN_FAILURES_MAX];
        size_t n_failures, n_failures_shown;
        LostWatch watches[_DOWN_GOAL_MAX];
        UpdateProgress unstored; /* if there is no stored update: only its lists of dependents */
        StrList stopped; /* its own units that have been stopped, and are started at the end */
        bool has_brought_back; /* it has requested the start of a unit that went down with others */
        bool has_unsaved;      /* the progress must be stored before the next request */
        bool has_dependents;   /* at the beginning, a copy needed a unit that is to be restarted */
} Run;

/* The progress of the run's update. */
static inline UpdateProgress *run_progress(Run *run) {
        UpdateRecord *update = run->rollout.policy->update;

        return update ? &update->progress : &run->unstored;
}

/* send.c: send the requests in order, and print the accepted changes. `ret_n_sent` is how many were
 * accepted. Returns 0, or a negative errno with a message. */
[[nodiscard]] int run_send(Run *run, const Requests *requests, size_t *ret_n_sent, Diag *diag);

/* Add to one of the lists of that progress, and set Run.has_unsaved if the item is new. */
void run_add_progress(Run *run, StrList *list, const char *item);

/* Store the update if Run.has_unsaved says so. The only error is -ECANCELED: the update was lost. */
[[nodiscard]] int run_save_progress(Run *run, Diag *diag);

/* Record in the cluster which contents have failed; with `is_final` also which have passed. An error is
 * only a warning. */
void run_send_verdicts(Run *run, bool is_final);

/* Before replacing them, mark as failed the contents of interrupted updates that have since failed, or
 * that reached only some machines of a global unit. */
void run_mark_bad_versions(Run *run);

/* await.c: wait until an awaited copy has an outcome. Returns as run_send(). */
[[nodiscard]] int run_await(Run *run, Diag *diag);

/* Note a unit whose journal will be shown: one per template, since instances tend to fail alike. */
void run_note_failure(Run *run, const char *unit, const char *machine_id);

/* Read the states of the units with these prefixes, once. Returns as run_send(). */
[[nodiscard]] int run_read_states(const Run *run, Selection selection, Page *ret_states,
                                  Diag *diag);

/* Read the states that matter to the rollout. Returns as run_send(). */
[[nodiscard]] int run_observe(Run *run, Diag *diag);

/* Find the instances that may be in a crash loop. After an error, the usual order applies. */
void run_find_unsteady(Run *run);

/* Ask which machines are to run the step's global unit. Returns as run_send(). */
[[nodiscard]] int run_locate(Run *run, Step *step, Diag *diag);

/* room.c: call this before a step gets its former content back. It sets Step.gave_way_to for
 * the units that this rollout has started and that are in that content's way, so that they are
 * unloaded. If the cluster cannot be read, it sets none. */
void run_make_room(Run *run, const Step *step);

/* --- trace.c: exports a command as an OpenTelemetry trace: OTLP as JSON over HTTP
 * (docs/guides/traces.md). The times are those of the cluster's history. A failure is only a warning,
 * so it changes no exit code. */

/* Call before the first request of a rollout. Does nothing without --trace. */
void trace_begin(const Cli *cli);

/* Call when the rollout is over: adds its units to the command's trace. */
void trace_add(const Cli *cli, const Rollout *rollout);

/* warnings.c: print the machines' warnings about the data of the units that were brought up. */
void run_warn_of_data(const Run *run);

/* Name the old copies that still run beside the units that were restarted or replaced. */
void run_warn_of_old_copies(const Run *run);

/* left-down.c: for the steps that are under way, and for their users, call left_down_adopt(); and set
 * LeftDown.unproven. Errors are ignored. */
void run_read_left_down(const Run *run);

/* users.c: find the users of the steps. Read the records of those that may be restarted next, since
 * somebody may have stopped them. Both return as run_send(). */
[[nodiscard]] int run_find_users(Run *run, Diag *diag);
[[nodiscard]] int run_read_users(const Run *run, Diag *diag);

/* Read these units or their states, with all instances of their templates. Returns as run_send(). */
[[nodiscard]] int run_read_services(const Run *run, ListKind kind, const StrList *names,
                                    Page *ret_page, Diag *diag);

/* Read all states of the machines on which the steps may restart other units. Returns as run_send(). */
[[nodiscard]] int run_read_neighbours(const Run *run, Page *ret_states, Diag *diag);

/* Store the users' lists of copies that are left down. A server that keeps none is no error. */
void run_store_users(const Run *run);

/* Send a REQUEST_USER. If that is not possible or safe, the wait for the user ends, but not the
 * rollout. */
void run_restart_user(const Run *run, const Request *request);

/* As client_list(), with retries while the cluster does not answer. */
[[nodiscard]] int run_list(Client *client, ListKind kind, ListScope scope, Page *ret_page,
                           Diag *diag);

/* Has somebody stopped the unit, and has nothing started this copy since? The state must have facts. */
bool copy_is_stopped(const Unit *unit, const UnitState *state);

/* Has something outside fleet stopped the copy after its healthy period? Its start might spoil a
 * backup. Takes NULL. The state must have facts. */
bool copy_is_kept_down(const Unit *unit, const UnitState *state);

/* Was the unit's last stop before this rollout? Then it does not explain a new failure. */
bool run_is_after_stop(const Run *run, const Unit *unit);

/* A unit that the start of a copy would pull in, and must not. */
typedef enum Obstacle {
        OBSTACLE_NONE,
        OBSTACLE_PENDING, /* somebody is stopping or restarting it */
        OBSTACLE_UNSAFE,  /* its own request or its version has failed, or it is a stopped job */
        OBSTACLE_STOPPED, /* somebody has stopped it, so the copy is not meant to run */
} Obstacle;

enum { RUN_POLL_MS = 250 }; /* between two reads of a state that is awaited */

/* Returns an Obstacle, or a negative errno with a message. OBSTACLE_PENDING means that it has waited
 * for one to clear, for up to ten minutes, so the caller must read the copy again. `ret_beside` gets
 * the states of the copy's machine; the caller calls page_done(). */
[[nodiscard]] int run_find_obstacle(Client *client, const UnitState *state, Page *ret_beside,
                                    Diag *diag);

/* How the run of a watched copy has ended. */
typedef enum RunEnd {
        RUN_END_NONE, /* it still runs */
        RUN_END_CRASH,
        RUN_END_OTHER,
} RunEnd;

/* watch.c: watch a copy that is up, at most `until` then. The state must have facts. Returns a RunEnd,
 * or a negative errno with a message. */
[[nodiscard]] int run_watch_copy(Client *client, const UnitState *state, Deadline until,
                                 Diag *diag);

/* dependents.c: does the rollout look after the copies that systemd restarts with the step's unit? */
bool step_has_dependents(const Step *step, const RolloutPolicy *policy);

/* Before the first request: note which of those copies are down already. `states` has all units of
 * the steps' machines. Returns as run_send(). */
[[nodiscard]] int run_find_down_dependents(Run *run, const Page *states, Diag *diag);

/* After the last request: list the copies that it has missed. Returns as run_send(). */
[[nodiscard]] int run_find_late_dependents(Run *run, Diag *diag);

/* List the copies that these requests restart. Returns as run_send(). */
[[nodiscard]] int run_note_dependents(Run *run, const Requests *requests, Diag *diag);

/* Add a copy to UpdateProgress.dependents. It needs only its name, machine and hash. */
void run_add_dependent(Run *run, const UnitState *copy);

/* Add a copy, or its entry, to that list and to `awaited`. */
void run_await_copy(Run *run, const UnitState *copy);
void run_await_dependent(Run *run, const char *entry);

/* Likewise for the copies that need one of the units, unless they are down. The states must have
 * facts. */
void run_await_dependents_of(Run *run, const Page *states, const StrList *names);

/* Is the copy in UpdateProgress.awaited? */
bool run_is_awaited(Run *run, const UnitState *copy);

/* After the rollout: remove the copies that it has watched itself, or will prune. */
void run_forget_settled(Run *run);

/* excluded.c: list the copies that the update has stopped by Conflicts=. Returns as run_send(). */
[[nodiscard]] int run_find_excluded(Run *run, Diag *diag);

/* The copy has been stopped. Add it to `stopped` if it is the command's own, or else warn. */
void run_take_stop(Run *run, const UnitState *state);

/* recover.c: as rollout_recover(). */
[[nodiscard]] int run_recover(Run *run, RecoveryScope scope, Diag *diag);

/* serving.c: in an apply, await the started services until they serve, and fail the steps of those that
 * do not. Returns as run_send(). */
[[nodiscard]] int run_await_serving(Run *run, Diag *diag);

/* taken-down.c: before the first request, fill Run.watches. */
void run_watch_taken_down(Run *run);

/* After a success, make sure that no copy is left of the units taken down. Returns the exit code. */
[[nodiscard]] int run_confirm_taken_down(Run *run);
