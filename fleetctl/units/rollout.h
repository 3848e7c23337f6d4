/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Changes units turn by turn: requests the changes of one turn, waits for their outcomes, and goes
 * on only if all are well. So a fault that would break every replica breaks those of one turn.
 * Shared by submit, load, start and restart. */

#include <stdbool.h>
#include <stddef.h>

#include "fleetctl/cli.h"
#include "lib/model/entity.h"

/* One unit to change, or one copy of a global unit. All strings are borrowed. */
typedef struct RolloutTask {
        Unit request;        /* what to send, only encoded; without a name, nothing is sent */
        const char *name;    /* the unit */
        const char *machine; /* of this copy of a global unit; NULL = the whole unit */
        const char *state;   /* to wait for, "loaded" or "launched"; NULL = do not wait */
        const char *news;    /* printed after the name once the request is accepted, or NULL */
        size_t turn;
        bool is_global;
        bool is_replaced;  /* it runs with other content until then */
        bool is_triggered; /* print "Triggered unit X <verb>" once the request is accepted */
} RolloutTask;

/* How the commands differ. */
typedef struct RolloutHow {
        const char *verb;       /* in "Triggered unit X <verb>" */
        const char *done;       /* word for finished units in the progress line; NULL = the state */
        const char *undone;     /* in "Not <undone>, because of that: X" */
        const char *ask_error;  /* in front of the reason if a request fails... */
        const char *wait_error; /* ...or if a unit does */
        uint64_t healthy_s;     /* how long each unit must keep running once it is launched */
} RolloutHow;

/* The row of --healthy-for, for commands that start units. */
#define HEALTHY_FOR_FLAG(fallback_text, help_text)                                                \
        {                                                                                         \
                .name = "healthy-for", .metavar = "SECONDS", .fallback = (fallback_text),         \
                .help = (help_text), .offset = offsetof(Options, healthy_for), .kind = FLAG_COUNT \
        }

/* Check --parallel. Returns 0, or -EINVAL with a message. */
int rollout_check(const Cli *cli, Diag *diag);

/* Set the turn of each task, and sort the tasks by it; within a turn they keep their order. Instances
 * take turns as turns.h says; everything else is in the first turn. Returns 0 or -ENOMEM. */
int rollout_arrange(RolloutTask *tasks, size_t n_tasks, size_t n_parallel);

/* Carry out the tasks, ordered by turn, with --no-block and --block-attempts of the command line.
 * `ret_n_asked` is the number of tasks whose request was accepted. Returns the exit code. */
int rollout(const Cli *cli, const RolloutHow *how, const RolloutTask *tasks, size_t n_tasks,
            size_t *ret_n_asked);
