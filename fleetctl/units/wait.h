/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Waits for units and reports their progress to the user (section 2.7 of tests/compatibility.md,
 * docs/reference/api.md). */

#include "fleetctl/cli.h"
#include "fleetctl/options/flags.h"
#include "fleetctl/print/progress.h"
#include "lib/base/diag.h"

enum {
        WAIT_MAX_UNITS =
                4096, /* per request (docs/reference/api.md); more are waited for in turn */
        WAIT_ATTEMPT_MS = 2000, /* time for each of --block-attempts (tests/compatibility.md 2.7) */
        WAIT_UNPLACED_MS = 2000, /* how long to keep waiting if no machine takes a unit */
};

enum {
        _WAIT_E_OK,
        WAIT_E_UNITS, /* some units did not reach the state; each has been reported */
};

/* The outcome for one unit. */
typedef enum WaitEnd {
        WAIT_END_NONE, /* it is still pending */
        WAIT_END_REACHED,
        WAIT_END_FAILED,
        WAIT_END_SILENT, /* its machine has stopped answering */
        WAIT_END_UNPLACED,
        WAIT_END_TIMEOUT,
        WAIT_END_WAITING, /* its machine still waits because of WaitFor= or a run */
} WaitEnd;

/* Which final outcomes of a unit are printed. */
typedef enum WaitVoice {
        WAIT_SAYS_ALL,
        WAIT_SAYS_FAILURES,
        WAIT_SAYS_TIMEOUTS,
} WaitVoice;

/* A unit that may be awaited several times. */
typedef struct WaitItem {
        Unit unit; /* only name, machine_id, healthy_ms and must_run are used */
        WaitVoice voice;
        bool ends_unplaced; /* give up at once if no machine takes it */
        bool outlasts_wait; /* the item's deadline is later than this wait's timeout */
        bool has_waited;    /* it has waited for its WaitFor= units since its deadline was set */
        bool has_more_time; /* set by the wait: it timed out only because of WaitFor= */
        bool awaits_run;    /* with WAIT_END_WAITING: the cause is a run, and not WaitFor= */
        char *printed;      /* owned by the caller: the last reason printed, to avoid repeats */
        WaitEnd end;
} WaitItem;

/* When wait_for_items() returns. It always does once all units have an outcome. */
typedef enum WaitUntil {
        WAIT_UNTIL_ALL,    /* only when all units have an outcome */
        WAIT_UNTIL_MISSED, /* once a unit has missed the state */
        WAIT_UNTIL_ANY,    /* once a unit has an outcome */
} WaitUntil;

/* The state to wait for, and for how long. */
typedef struct WaitSpec {
        const char *state; /* "inactive", "loaded", "launched" or "gone" */
        const char *done;  /* word for finished units in the progress line: "launched", "stopped" */
        uint64_t timeout_ms;   /* if not 0, overrides `block_attempts` */
        StrList *ret_machines; /* see wait_find_machines(); else NULL */
        WaitVoice voice;       /* for wait_for_units() */
        WaitUntil until;       /* for wait_for_items() */
        uint64_t gather_ms;    /* with WAIT_UNTIL_ANY: how long to wait for more after the first */
        size_t n_before; /* units of earlier waits, which the progress line counts as finished */
        size_t n_after;  /* units of later waits, which it counts as unfinished */
        bool unplaced_is_done; /* a unit that no machine takes counts as finished */
        Count block_attempts; /* how long to wait; if not given, give up units that no machine takes
                                 after WAIT_UNPLACED_MS */

        /* Called several times a second, or NULL. It may use the client, and must call `progress_clear`
         * before it prints. Returns whether to end the wait. */
        bool (*on_tick)(Progress *progress, void *userdata);
        /* Called for a unit that has failed or timed out on a machine that still answers. It must
         * not use the client. May be NULL. */
        void (*on_failed)(const char *unit, const char *machine_id, void *userdata);
        void *userdata;
} WaitSpec;

/* The rows of --no-block and --block-attempts with their help texts, for commands that wait. */
#define NO_BLOCK_FLAG(help_text) \
        { .name = "no-block", .help = (help_text), FLAG_SETS(no_block) }
#define BLOCK_ATTEMPTS_FLAG(help_text) \
        { .name = "block-attempts", .metavar = "N", .help = (help_text), FLAG_SETS(block_attempts) }
#define NO_BLOCK_HELP "Return at once, without waiting for the outcome"

/* --no-block and --block-attempts with the usual help texts. */
extern const FlagTable wait_flags;

/* The same two flags and --strict, for commands that stop, unload or destroy units. */
extern const FlagTable down_flags;

/* Those and --set. */
extern const FlagTable destroy_flags;

/* Wait for `units` and print each outcome as it arrives: successes on stdout, everything else on
 * stderr, where a terminal also shows progress. Each unit needs its name, and for "gone" or a copy of a
 * global unit also its machine ID; copies of one unit must be adjacent. Returns 0 if all reached the
 * state, WAIT_E_UNITS with a summary in `diag`, or a negative errno with a message. */
[[nodiscard]] int wait_for_units(Client *client, const WaitSpec *spec, const Unit *units,
                                 size_t n_units, Diag *diag);

/* Wait for at most WAIT_MAX_UNITS items with distinct names, printing as wait_for_units() does. Sets
 * `end` in each item that has an outcome. Returns 0, or a negative errno with a message. */
[[nodiscard]] int wait_for_items(Client *client, const WaitSpec *spec, WaitItem *const *items,
                                 size_t n_items, Diag *diag);

/* The combined outcome of the waits for some units. */
typedef struct WaitTally {
        size_t n_units;
        size_t n_missed;
        size_t n_unplaced;  /* missed units that no machine takes */
        size_t n_waiting;   /* missed units that wait for their WaitFor= units */
        const char *missed; /* borrowed; the name of a unit that missed the state */
} WaitTally;

/* Add an item to the tally, after its `end` has been set. */
void wait_tally_add(WaitTally *tally, const WaitItem *item);

/* Returns 0 if all have reached `state`; else WAIT_E_UNITS with a summary in `diag`, after printing
 * advice. */
[[nodiscard]] int wait_tally_summarise(const WaitTally *tally, const char *state, Diag *diag);

/* Print that a unit has failed, where, and why. */
void wait_print_failed(const WaitResult *result);

/* Wait until it is known which machines will run a global unit, and add their IDs. If there are none,
 * the reason is printed, but the call succeeds: machines that fit may join. Returns as
 * wait_for_units(). */
[[nodiscard]] int wait_find_machines(Client *client, const WaitSpec *spec, const char *name,
                                     StrList *ret_machines, Diag *diag);

/* Stop the units and remove them, for destroy and apply. Unless --no-block is given, wait for them
 * to end: as long as --block-attempts says, or else for `timeout_ms` (0 = no limit). Each unit
 * needs its name; its `machine_id` says where to wait. Set `replaces` in all units or in none; with
 * it, a unit that has other content is left alone. Prints what happens. Returns the exit code. */
[[nodiscard]] int remove_units(const Cli *cli, const Unit *units, size_t n_units,
                               uint64_t timeout_ms);

/* Finish the wait of an earlier remove_units(): wait for the copies in `states` of those of `names`
 * that the cluster no longer has. Prints what happens. Returns the exit code. */
[[nodiscard]] int remove_await_earlier(const Cli *cli, const Page *states, const StrList *names);
