/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* How the commands differ in carrying out their changes. */

#include "fleetctl/options/flags.h"
#include "fleetctl/options/options.h"
#include "lib/base/diag.h"
#include "lib/model/record/updates/update.h"

/* Which units wait for each other. */
typedef enum RolloutOrder {
        /* Instances of one template are updated in turn, and a unit waits for the units that it needs
         * or is After=. Each request names the content that it replaces. */
        ROLLOUT_BY_DEPENDENCIES,
        /* Instances are updated in turn. All other changes go into the first request, so that all
         * are made or none. */
        ROLLOUT_BY_TEMPLATE,
        ROLLOUT_BY_COMMAND_LINE, /* likewise, but all units go in turn, in the list's order */
} RolloutOrder;

/* The scope of a failure. step_fallback() has the exceptions. */
typedef enum OnFailure {
        FAILURE_STOPS_ALL,       /* no further step begins */
        FAILURE_STOPS_SERVICE,   /* its other instances and dependent units are left alone */
        FAILURE_REVERTS_SERVICE, /* likewise, and its instances are reverted */
        /* No further step begins, and those under way are reverted. The way back takes the rest. */
        FAILURE_REVERTS_ALL,
} OnFailure;

/* What happens to jobs, and to the runs of timers' services. */
typedef enum RunPolicy {
        RUNS_MAY_END,  /* a run in progress may be ended: the user asked for that */
        RUNS_ARE_LEFT, /* new content takes effect with the next run */
        /* Like RUNS_ARE_LEFT, but a changed job is run, and units that are After= it wait for it. */
        RUNS_GATE,
} RunPolicy;

/* The messages of fleet 1.0 (section 2.7 of tests/compatibility.md). Static. */
typedef struct RolloutWords {
        const char *verb;       /* in "Triggered unit X <verb>" */
        const char *done;       /* word for finished units in the progress line; NULL = the state */
        const char *undone;     /* in "Not <undone>, because of that: X" */
        const char *ask_error;  /* prefix of the error message if a request fails */
        const char *wait_error; /* prefix of the error message if a unit fails */
} RolloutWords;

/* How one command carries out its changes. Strings are borrowed. */
typedef struct RolloutPolicy {
        RolloutOrder order;
        OnFailure on_failure;
        RunPolicy runs;
        bool is_update;      /* false for a plain start, load or submit: no deadline, no verdict */
        bool watches_always; /* units must show that they keep running, even if none ran before */
        bool keeps_secrets;  /* never change a secret's value, not even in a revert */
        /* The contents once passed as a complete release, so a lost machine is not blamed on them. */
        bool is_proven;
        bool is_rollback;    /* the contents are earlier ones, so no start repeats a job */
        bool is_deployment;  /* it has a trial (trial.c) */
        bool is_take_back;   /* it follows the failure of `update`, and undoes what that has left */
        bool names_machines; /* the user has chosen the copies of global units */
        bool no_block;       /* request everything, and wait for nothing */
        Count parallel, healthy_for, block_attempts; /* if given, they override the unit files */
        size_t n_canaries;         /* machines of a global unit that get new content; 0 = all */
        size_t n_pruned_at_once;   /* units to destroy at a time, highest name first; 0 = all */
        const RolloutWords *words; /* NULL = end with a summary instead */
        const char *source;        /* the folder, as the user calls it; NULL = there is none */
        const char *set;           /* the new set of units with `changes_set` */
        const char *by;            /* author of new content; NULL = the user */
        /* The stored update that this client owns, or NULL. The rollout continues from its progress,
         * and adds to it. */
        UpdateRecord *update;
        /* Returns an owned name for a content in the summary, or NULL for its hash. May be NULL. */
        char *(*name_version)(void *userdata, const char *unit, const UnitFile *file);
        void *userdata;
} RolloutPolicy;

/* Does a service that fails get its former content back? */
static inline bool policy_reverts(const RolloutPolicy *policy) {
        return policy->on_failure >= FAILURE_REVERTS_SERVICE;
}

/* The policy of apply for these flags. Other commands adjust the result. */
RolloutPolicy rollout_policy(const Options *options);

/* Check --parallel. Returns 0, or -EINVAL with a message. */
[[nodiscard]] int rollout_check_flags(const Options *options, Diag *diag);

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

/* The row of --parallel. */
#define UPDATE_PARALLEL_FLAG                                                                  \
        PARALLEL_FLAG(NULL, "Replace N running copies of each service at a time; by default " \
                            "UpdateParallel=, or one copy and then a quarter")

/* The rows that apply and rollback share. */
#define UPDATE_FLAGS                                                                               \
        UPDATE_PARALLEL_FLAG,                                                                      \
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
