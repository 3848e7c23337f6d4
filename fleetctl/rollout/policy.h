/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* How the commands differ in carrying out their changes. */

#include "fleetctl/options/flags.h"
#include "fleetctl/options/options.h"
#include "lib/base/diag.h"
#include "lib/model/record/update.h"

/* Which units wait for each other. */
typedef enum RolloutOrder {
        /* Instances of one template take turns, and units follow those that they need or are After=.
         * Each request names the content that it replaces. */
        ROLLOUT_BY_DEPENDENCIES,
        /* Instances take turns. All other changes go into the first request: all are made, or none. A
         * turn begins when the one before has ended. */
        ROLLOUT_BY_TEMPLATE,
        ROLLOUT_BY_COMMAND_LINE, /* the same, but all units take turns, in the order of the list */
} RolloutOrder;

/* What follows when a unit fails. Its former content is always restored if its machine has gone
 * silent, unless the new one is proven. */
typedef enum OnFailure {
        FAILURE_STOPS_ALL, /* of a global unit, the machines of that turn get the former content back */
        FAILURE_STOPS_SERVICE, /* its other instances, and what needs it, are left alone */
        FAILURE_REVERTS,       /* the same, and the instances get their former content back */
} OnFailure;

/* What happens to jobs, and to the runs of timers' services. */
typedef enum RunPolicy {
        RUNS_MAY_END,  /* the user has asked for it */
        RUNS_ARE_LEFT, /* new content is for the next run */
        /* The same, but a job runs if it has changed, and what is After= it waits for that. */
        RUNS_GATE,
} RunPolicy;

/* The messages of fleet 1.0 (section 2.7 of tests/compatibility.md). Static. */
typedef struct RolloutWords {
        const char *verb;       /* in "Triggered unit X <verb>" */
        const char *done;       /* word for finished units in the progress line; NULL = the state */
        const char *undone;     /* in "Not <undone>, because of that: X" */
        const char *ask_error;  /* in front of the reason if a request fails... */
        const char *wait_error; /* ...or if a unit does */
} RolloutWords;

/* Strings are borrowed. */
typedef struct RolloutPolicy {
        RolloutOrder order;
        OnFailure on_failure;
        RunPolicy runs;
        bool is_update;      /* false for a plain start, load or submit: no deadline, no result */
        bool watches_always; /* units must show that they keep running, even if none ran before */
        bool keeps_secrets;  /* not even a revert changes the value of one */
        bool is_proven; /* the contents were once a complete release, so a lost machine is not their
                           fault */
        bool no_block;  /* request everything, and wait for nothing */
        Count parallel, healthy_for, block_attempts; /* if given, they override the unit files */
        size_t n_canaries;         /* machines of a global unit that get new content; 0 = all */
        size_t n_pruned_at_once;   /* the last one first; 0 = all */
        const RolloutWords *words; /* NULL = end with a summary instead */
        const char *source;        /* the folder, as the user calls it; NULL = there is none */
        const char *set;           /* for units that change their set */
        const char *by;            /* author of new content; NULL = the user */
        /* The stored update that this client owns, or NULL. The rollout continues from its progress,
         * and adds to it. */
        UpdateRecord *update;
} RolloutPolicy;

/* The policy of apply for these flags; other commands change members of it. */
RolloutPolicy rollout_policy(const Options *options);

/* Check --parallel. Returns 0, or -EINVAL with a message. */
int rollout_check_flags(const Options *options, Diag *diag);

/* The row of --healthy-for. */
#define HEALTHY_FOR_FLAG(fallback_text, help_text)                                        \
        {                                                                                 \
                .name = "healthy-for", .metavar = "SECONDS", .fallback = (fallback_text), \
                .help = (help_text), FLAG_SETS(healthy_for)                               \
        }

/* The row of --block-attempts, for commands that have a deadline without it. */
#define DEADLINE_FLAG                                                                              \
        {                                                                                          \
                .name = "block-attempts", .metavar = "N",                                          \
                .help = "Wait at most N times 2 seconds for each unit, instead of UpdateTimeout= " \
                        "or 10 minutes; 0 waits forever",                                          \
                FLAG_SETS(block_attempts)                                                          \
        }

/* The row of --trace. */
#define TRACE_FLAG                                                                           \
        {                                                                                    \
                .name = "trace",                                                             \
                .help = "Export the rollout as an OpenTelemetry trace, to where the OTEL_* " \
                        "variables say",                                                     \
                FLAG_SETS(trace)                                                             \
        }

/* The rows that apply and rollback share. */
#define UPDATE_FLAGS                                                                               \
        PARALLEL_FLAG("1", "Replace N running instances of a template at a time; overrides "       \
                           "UpdateParallel="),                                                     \
                HEALTHY_FOR_FLAG(NULL,                                                             \
                                 "A unit that fails within SECONDS after its start has failed to " \
                                 "start; by default HealthyFor=, or 2 if running units are at "    \
                                 "stake, otherwise 0"),                                            \
                DEADLINE_FLAG, TRACE_FLAG,                                                         \
                { .name = "no-revert",                                                             \
                  .help = "Leave a unit that fails as it is, for inspection",                      \
                  FLAG_SETS(no_revert) },                                                          \
        {                                                                                          \
                .name = "by", .metavar = "WHO",                                                    \
                .help = "Author of the change, for 'fleetctl history'; by default USER@HOST",      \
                FLAG_SETS(by)                                                                      \
        }
