/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* A stored update: an apply, a rollback, a deployment or the rollout of a secret, which the cluster
 * can finish without its client (docs/reference/updates.md). Pure.
 *
 *     running ─┬──────────────> complete, failed, canary
 *       │ ^    └─> pausing ───> paused, superseded, failed
 *       v │
 *     no owner ──> abandoned, after UPDATE_TRIES_MAX takeovers
 *
 * An update has at most one owner: the fleetctl that carries it out. Each change of the owner begins a
 * new term, and the API refuses the requests of earlier terms. */

#include "lib/model/entity/entity.h"
#include "lib/model/record/variables.h"

/* The limits of updates. */
enum {
        UPDATE_HEARTBEAT_S = 3, /* the owner writes the record this often */
        UPDATE_SILENCE_S = 9,   /* after this time without a write, the leader takes over */
        UPDATE_TRIES_MAX = 5,   /* how often it does so */
        UPDATES_ACTIVE_MAX = 32,
        UPDATE_LOG_LINES = 100,
        UPDATES_KEPT = 16, /* of those that have ended */
};

/* The command that has begun an update. */
typedef enum UpdateKind {
        UPDATE_APPLY,
        UPDATE_ROLLBACK,
        UPDATE_SECRET,
        UPDATE_DEPLOY, /* the leader runs it from the start, and it needs no description */
        _UPDATE_KIND_MAX,
} UpdateKind;

/* How far an update has come. */
typedef enum UpdateState {
        UPDATE_RUNNING,
        UPDATE_PAUSING, /* the copies that were being replaced are seen through; no others follow */
        UPDATE_PAUSED,
        UPDATE_CANARY,
        UPDATE_COMPLETE,
        UPDATE_FAILED,
        UPDATE_SUPERSEDED, /* a later request has stopped it */
        UPDATE_ABANDONED,  /* the leader has given up */
        _UPDATE_STATE_MAX,
} UpdateState;

/* What the next owner cannot tell from the units. Each owner inherits it. */
typedef struct UpdateProgress {
        StrList failed;    /* services that have failed; written before their revert */
        StrList blameless; /* those of them whose new version is not the cause */
        StrList placed;    /* units that had no machine before the update, and get one */
        StrList swaps;     /* "NEW OLD": the unit NEW fits only once the pruned unit OLD has gone */
        bool has_created;  /* the new units exist, except for those of `swaps` */
        uint64_t release;  /* that it brings; 0 = none is recorded */
        uint64_t secret_before; /* the secret's version before the update; 0 = it is new */
        uint64_t secret_failed; /* the version that is being taken back, or 0 */
} UpdateProgress;

/* update/<number>. Written by the API for the owner, and by the leader when it takes over. Strings may
 * be NULL. */
typedef struct UpdateRecord {
        uint32_t number; /* from 1, in the order of the requests */
        UpdateKind kind;
        char request[UNIT_HASH_BYTES]; /* a digest that is the same if the command is repeated */
        char description[UNIT_HASH_BYTES]; /* hash of its UpdateDescription, under kept/ */
        StrList files;                     /* hashes of the attached files that it brings */
        const char *set;                   /* whose release it brings */
        const char *command;               /* what repeats it */
        const char *by;
        StrList services; /* those that it changes */

        const char *owner; /* for people; NULL = it has none */
        uint32_t nonce;    /* by which the API recognises a write whose answer was lost */
        uint64_t term;
        uint32_t n_tries; /* takeovers by a leader since the last command */
        uint64_t at_s;    /* of the last write */

        UpdateState state; /* only an active one has an owner, or is taken over */
        const char *error; /* the last one */
        StrList taken;     /* its services that later updates cover */
        bool is_overruled; /* a later request has stopped it; `error` says which */
        bool is_outdated;  /* it had ended when a later update covered one of its services */
        UpdateProgress progress;

        /* For the client of a deployment. */
        StrList values;   /* "NAME=VALUE" */
        StrList log;      /* the last lines that its owners have printed... */
        uint64_t n_lines; /* ...of this many */
        StrList failures; /* "UNIT MACHINE": the copies whose journals tell why it has failed */

        /* Only in the API, when an update begins. */
        StrList covers;         /* all of its services, changed or not */
        bool has_stopped_other; /* another fleetctl was changing some of them until now */
} UpdateRecord;
DECLARE_RECORD(UpdateRecord, update_record)

/* The body of POST deployments/SET: an UpdateRecord with only `by` and `values`. */
extern const Schema deployment_schema;

/* The answer of GET updates. */
typedef struct UpdateList {
        UpdateRecord *items; /* owned array, the oldest first */
        size_t n_items;
} UpdateList;
DECLARE_ENTITY(UpdateList, update_list)

/* What an update is to do. It holds no value of a secret, and attached files by their hashes. */
typedef struct UpdateDescription {
        /* Sorted by name. `options` and `desired_state` are the new values; `replaces` and `generation`
         * are the old content's hash and the old generation. Without `options`, a unit has the same
         * content as the previous array element. Without `desired_state`, it is pruned. */
        Unit *units;
        size_t n_units;
        StrList flags;      /* of the command, as on a command line */
        const char *source; /* the folder, as the user has called it; or NULL */
        const char *commit; /* as in Release */
        const char *secret; /* of UPDATE_SECRET: its name */
        Variables variables;
} UpdateDescription;
DECLARE_ENTITY(UpdateDescription, update_description)

/* Does it have an owner, or need one? */
static inline bool update_is_active(const UpdateRecord *record) {
        return record->state <= UPDATE_PAUSING;
}

/* Would the update `later`, with its `set` and `covers`, get in the way of this one? */
bool update_overlaps(const UpdateRecord *record, const UpdateRecord *later);

/* Stop an active update for the update `later`. It loses its owner. If `later` covers only some of its
 * services, it is left pausing. Returns 0 or -ENOMEM. */
int update_overrule(UpdateRecord *record, const UpdateRecord *later);

/* Give it a copy of this owner, which may be NULL, and begin a new term. Returns 0 or -ENOMEM. */
int update_set_owner(UpdateRecord *record, const char *owner);

/* Replace its error by a copy of this one, which may be NULL. Returns 0 or -ENOMEM. */
int update_set_error(UpdateRecord *record, const char *error);

/* Pause an active update that has come out of a backup. Returns 0 or -ENOMEM. */
int update_pause_restored(UpdateRecord *record);

/* Is it under way, or is it the last update of its services and has ended badly without its client? */
bool update_is_notable(const UpdateRecord *record);

/* Append a sentence that says who runs it or how it has ended, and its last error. It has text of
 * users. Errors as buf_append(). */
int update_append_status(const UpdateRecord *record, Buf *out);
