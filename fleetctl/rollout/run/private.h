/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Shared by the files that do a rollout's I/O: run.c has the loop, send.c the requests, await.c the
 * waits. */

#include "fleetctl/client/deadline.h"
#include "fleetctl/rollout/rollout.h"
#include "fleetctl/rollout/run.h"
#include "fleetctl/units/lost.h"
#include "lib/base/env.h"

enum {
        RUN_FAILURES_MAX = 3, /* most services whose last journal lines are shown */
        RUN_READ_RETRY_MS = 10 *
                            1000, /* how long a read is retried while the cluster does not answer */
};

/* When "Waiting for ..." is printed first, and how often it is repeated. */
constexpr uint64_t RUN_FIRST_REPORT_US = 10 * US_PER_S;
constexpr uint64_t RUN_REPORT_US = 60 * US_PER_S;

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
        bool has_waited;         /* the last run_await() had a copy to wait for */
        uint64_t next_poll_us;   /* when a wait next polls the states */
        uint64_t next_report_us; /* when a wait next prints "Waiting for ..." */
        uint64_t began_us;
        Failure failures[RUN_FAILURES_MAX];
        size_t n_failures, n_failures_shown;
        LostWatch watches[_DOWN_GOAL_MAX];
} Run;

/* send.c: send the requests in order, and print the accepted changes. `ret_n_sent` is how many were
 * accepted. Returns 0, or a negative errno with a message. */
[[nodiscard]] int run_send(Run *run, const Requests *requests, size_t *ret_n_sent, Diag *diag);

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

/* left-down.c: for the steps that are under way, call left_down_adopt(); and set
 * LeftDown.unproven. Errors are ignored. */
void run_read_left_down(const Run *run);

/* neighbours.c: before the first request, find the dependents of the steps. Returns as run_send(). */
[[nodiscard]] int run_find_dependents(Run *run, Diag *diag);

/* Read them once. Returns 1 if the rollout must act, 0, or a negative errno with a message. */
[[nodiscard]] int run_read_dependents(Run *run, Diag *diag);

/* Read all states of these machines, or of all if that is NULL. Returns as run_send(). */
[[nodiscard]] int run_read_machines(const Run *run, const StrList *machines, Page *ret_states,
                                    Diag *diag);

/* check.c: add the copies that are due because of the command's units. Returns as run_send(). */
[[nodiscard]] int run_find_due(Run *run, Diag *diag);

/* Fail the steps whose units keep a dependent down by Conflicts=. Returns whether there were any. */
bool run_fail_conflicting(Run *run);

/* Wait for the new units among those, once they have been asked to unload. */
void run_await_unloads(Run *run);

/* Is one of the dependents on its way? */
bool run_awaits_dependents(const Run *run);

/* Which dependents are down. */
typedef enum Debt {
        DEBT_NONE,
        DEBT_OTHER,
        DEBT_OWN, /* one is a unit of the command */
} Debt;

/* Name them, and warn of those that somebody else keeps down. */
Debt run_report_dependents(Run *run);

/* Start the command's services that have stopped with a pruned unit. Returns as wait_for_units(). */
[[nodiscard]] int run_start_parts(Run *run, Diag *diag);

/* serving.c: in an apply, await the started services until they serve, and fail the steps of those that
 * do not. Returns as run_send(). */
[[nodiscard]] int run_await_serving(Run *run, Diag *diag);

/* taken-down.c: before the first request, fill Run.watches. */
void run_watch_taken_down(Run *run);

/* After a success, make sure that no copy is left of the units taken down. Returns the exit code. */
[[nodiscard]] int run_confirm_taken_down(Run *run);
