/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* What drain, undrain, rebalance and reboot share: finding and naming the machines in the arguments. */

#include <stdio.h>

#include "fleetctl/cli.h"
#include "fleetctl/client/deadline.h"
#include "fleetctl/client/operations.h"
#include "fleetctl/print/text.h"
#include "lib/model/machine-name.h"

/* The entry for --parallel in a table of flags. */
#define MAINTENANCE_PARALLEL_FLAG \
        PARALLEL_FLAG(            \
                NULL,             \
                "Move N units at a time, from 1 to 64, whatever their services; by default 64, and of each service as many as an update replaces")

/* One invocation; start from a zeroed one. */
typedef struct Maintenance {
        const Options *options; /* borrowed */
        OperationsClient operations;
        uint64_t answer_ms; /* how long the leader or another daemon may take to answer a request */
        uint64_t lookup_ms; /* further time for the store in maintenance_begin(); set before that */
        Page machines;      /* all machines that an argument can name */
        StrList recorded;   /* the IDs in `machines` whose names may be out of date */
        StrList chosen;     /* IDs of the machines that the arguments select */
        StrList named;      /* the IDs in `chosen` that were named, not matched by a pattern */
        Deadline next_probe; /* the next check for a full store */
        bool is_store_full;  /* result of the last check */
        Diag diag;           /* the message of the last error */
} Maintenance;

/* Free the members. */
void maintenance_done(Maintenance *maintenance);

/* Check the flags, connect, and look up the arguments among the cluster's machines and those listed
 * under `route` ("drains" or "reboots"). Returns an exit code, after printing any error. */
[[nodiscard]] int maintenance_begin(Maintenance *maintenance, Cli *cli, const char *route);

/* As client_list(), with retries. Frees what `page` held before. */
[[nodiscard]] int maintenance_list(Maintenance *maintenance, ListKind kind, ListScope scope,
                                   Page *page);

/* Returns -ESTALE with a message if a unit is newer than a restored store, on the chosen machines or,
 * if none, on any; else 0. */
[[nodiscard]] int maintenance_check_newer(Maintenance *maintenance);

/* data.c: warn of units there that can move and have data that their files do not declare. */
void maintenance_warn_of_data(Maintenance *maintenance);

/* Add a machine that only a record names, such as its drain or its key, unless it is listed already.
 * Takes the contents of `machine` if it does. */
void maintenance_add_recorded(Maintenance *maintenance, Machine *machine);

/* Find the machine that the word means. A record keeps the host name from when it was written, which
 * may be another machine's by now, so the history decides. Errors as machines_find_one(), and the
 * transient ones of client_history(). */
[[nodiscard]] int maintenance_find(Maintenance *maintenance, const char *word,
                                   const Machine **ret_machine);

/* What messages call the machine. */
MachineName maintenance_name(const Maintenance *maintenance, const char *id);

/* As deadline_pause(), but also reports on stderr when the store becomes full. Use it in all waits. */
bool maintenance_pause(Maintenance *maintenance, const Deadline *deadline);

/* Set the message for an unanswered request: a full store, or else `guess`. Returns -ENOMSG. */
[[nodiscard]] int maintenance_unanswered(Maintenance *maintenance, const char *guess);

/* Print "Error <doing> <machine>: <cause>"; `id` may be NULL. Returns EXIT_FAILED. */
[[nodiscard]] int maintenance_fail(const Maintenance *maintenance, const char *doing,
                                   const char *id, int error);

/* --- healthy.c: checks a machine by the states that it reports. After a reboot it is healthy when
 * the units that were active before are active again, so a unit that was already broken does not
 * block the reboot. The functions return 0, or a negative errno with a message. */

/* Append the names of the units that are active on the machine. */
[[nodiscard]] int healthy_list_active(Maintenance *maintenance, const char *machine,
                                      StrList *names);

/* Wait until these units have been active there for --healthy-for, except those that are no longer
 * meant to run there. One that systemd had to restart since the boot does not count, even while it is
 * up. -ETIMEDOUT if one is not healthy after --timeout. */
[[nodiscard]] int healthy_await(Maintenance *maintenance, const char *machine,
                                const StrList *names);

/* Units that still run on a machine although they are no longer assigned to it. Zeroed is empty. */
typedef struct Remnants {
        StrList stopping; /* systemd is stopping them */
        StrList surplus;  /* they are placed elsewhere */
        StrList unwanted; /* they were unloaded or destroyed, or have no machine */
} Remnants;

/* Free the members and zero them. */
void remnants_done(Remnants *remnants);

/* Wait until the machine has no remnants: for as long as one is stopping, otherwise for `answer_ms`,
 * and never beyond `end`. `remnants` is set to those that are left. */
[[nodiscard]] int healthy_await_remnants(Maintenance *maintenance, const char *machine,
                                         Deadline end, Remnants *remnants);

/* Wait until no oneshot runs on the machine, nor a service that a timer or path has started.
 * -ETIMEDOUT at `end`. */
[[nodiscard]] int healthy_await_runs(Maintenance *maintenance, const char *machine, Deadline end);

/* --- moves.c: follows the leader's progress with an operation, and prints each unit's moves. */

/* The outcome of moves_follow(). */
typedef struct MoveTally {
        size_t n_printed;  /* lines that were printed */
        size_t n_pinned;   /* units that stay because they belong to their machine */
        size_t n_troubled; /* units that fit nowhere else, or do not run on their new machine */
} MoveTally;

/* The deadline for a wait that begins now: after --timeout, or never if that is 0. */
Deadline moves_deadline(const Maintenance *maintenance);

/* Wait until the leader can do no more. Returns 0, or a negative errno with a message: -ENOMSG if no
 * leader answers, -ECANCELED if the operation was cancelled, -ETIMEDOUT at the deadline, or an error of
 * the client. */
[[nodiscard]] int moves_follow(Maintenance *maintenance, const OperationSpec *operation,
                               Deadline deadline, MoveTally *ret_moves);

/* Only wait until the leader has answered, and print nothing. Returns as moves_follow(). */
[[nodiscard]] int moves_await_answer(Maintenance *maintenance, const OperationSpec *operation);

/* --- quorum.c: how reboot and remove wait for the members of a replicated store. The API applies the
 * same rule to the request (lib/model/quorum.h), but checking first avoids a useless drain. The
 * functions return 0, or a negative errno with a message. */

/* Wait until the action is safe: up to --timeout for members that are expected back, and briefly
 * for one that is down. Fails at once with -EDOM if there are too few members. Returns 1 instead of
 * 0 if the machine is a member. */
[[nodiscard]] int quorum_await_safe(Maintenance *maintenance, const char *id, QuorumAction action);

/* Wait up to --timeout until the member on this machine, if there is one, has caught up. */
[[nodiscard]] int quorum_await_caught_up(Maintenance *maintenance, const char *id);

/* --- reboot.c: takes one machine through its reboot. Its progress is in the store
 * (lib/model/record/record.h), so any later call can resume from there. The functions return 0, or a
 * negative errno with a message. */

/* One of the machines to reboot. `id` is borrowed. */
typedef struct RebootTurn {
        const char *id;
        MachineName name;    /* what messages call the machine */
        RebootRecord record; /* owned; as last read */
        bool is_here;        /* this program runs on that machine */
} RebootTurn;

/* Create the reboot request unless one is in progress, and wait until the machine confirms it. */
[[nodiscard]] int reboot_ask(Maintenance *maintenance, RebootTurn *turn);

/* Drain the machine, reboot it, wait until it is back and healthy, and undrain it; or report why it is
 * skipped. The request stays in the store, as proof that this was done. */
[[nodiscard]] int reboot_carry_out(Maintenance *maintenance, RebootTurn *turn);

/* End the machine's drain, if that was for a reboot, and remove its reboot request. */
[[nodiscard]] int reboot_forget(Maintenance *maintenance, const char *id);
