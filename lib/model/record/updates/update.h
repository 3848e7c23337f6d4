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
 * A deployment may leave a service down. For its clients it has ended, but the leader takes it over
 * again after a pause, until the service runs.
 *
 * An update has at most one owner: the fleetctl that carries it out. Each change of the owner begins a
 * new term, and the API refuses the requests of earlier terms. */

#include "lib/model/entity/entity.h"
#include "lib/model/record/updates/release.h"

/* The intervals and limits of updates. */
enum {
        UPDATE_HEARTBEAT_S = 3,    /* the owner writes the record this often */
        UPDATE_SILENCE_S = 9,      /* after this time without a write, the leader takes over */
        UPDATE_TRIES_MAX = 5,      /* most takeovers before the leader gives up */
        UPDATE_RETRY_FIRST_S = 10, /* UpdateRecord.retry_s doubles from this */
        UPDATE_RETRY_MAX_S = 120,
        UPDATES_ACTIVE_MAX = 32,
        UPDATE_LOG_LINES = 100,
        UPDATES_KEPT = 16,       /* how many of the latest finished updates are kept */
        UPDATES_LAST_KEPT = 256, /* and how many older ones that nothing has outdated */
};

/* The command that has begun an update. */
typedef enum UpdateKind {
        UPDATE_APPLY,
        UPDATE_ROLLBACK,
        UPDATE_SECRET,
        UPDATE_DEPLOY, /* run by the leader from the start; needs no UpdateDescription */
        _UPDATE_KIND_MAX,
} UpdateKind;

/* How far an update has come. */
typedef enum UpdateState {
        UPDATE_RUNNING,
        UPDATE_PAUSING, /* replacements under way are finished; no new ones begin */
        UPDATE_PAUSED,
        UPDATE_CANARY,
        UPDATE_COMPLETE,
        UPDATE_FAILED,
        UPDATE_SUPERSEDED, /* a later request has stopped it */
        UPDATE_ABANDONED,  /* the leader has given up */
        _UPDATE_STATE_MAX,
} UpdateState;

/* What happens to an active update. update_next() has the state that follows each. */
typedef enum UpdateEvent {
        UPDATE_EVENT_NONE,
        UPDATE_EVENT_PAUSE,    /* its user has pressed Ctrl-C */
        UPDATE_EVENT_OVERRULE, /* a later request has taken some of its units */
        UPDATE_EVENT_REVERT,   /* it has failed, and all of it is taken back now */

        /* Its rollout has ended. "Excused" means that copies are down which were down before. */
        UPDATE_EVENT_PASS,
        UPDATE_EVENT_PASS_EXCUSED,
        UPDATE_EVENT_CANARY,
        UPDATE_EVENT_CANARY_EXCUSED,
        UPDATE_EVENT_FAIL,  /* a unit has failed */
        UPDATE_EVENT_ERROR, /* a request has failed */
        UPDATE_EVENT_HALT,  /* nothing has failed, but units are left */

        UPDATE_EVENT_SUPERSEDE, /* a later update has taken all of its units */
        UPDATE_EVENT_ABANDON,
        UPDATE_EVENT_RESTORE, /* the record comes from a backup */
        _UPDATE_EVENT_MAX,
} UpdateEvent;

/* Progress that a new owner of the update could not work out from the units, so it is stored. */
typedef struct UpdateProgress {
        StrList failed;    /* services that have failed; written before they are reverted */
        StrList blameless; /* the failed services whose new version is not the cause */
        StrList placed;    /* units that had no machine before the update, and get one */
        StrList swaps;     /* "NEW OLD": the unit NEW fits only once the pruned unit OLD has gone */
        StrList heirs; /* "NEW OLD": NEW takes a domain from OLD, which is reverted if NEW fails */
        bool has_created;       /* the new units exist, except for those of `swaps` */
        uint64_t release;       /* number of the release being rolled out; 0 = none is recorded */
        uint64_t secret_before; /* the secret's last version that passed; 0 = a new secret */
        uint64_t secret_failed; /* the secret's version that is being reverted, or 0 */
        bool is_reverting;      /* UPDATE_EVENT_REVERT has happened */

        /* Where a deployment returns to if it fails. */
        uint64_t base; /* the complete release that it builds on; 0 = it has not begun */
        /* The units that return to other values: "UNIT HASH" for a content from before the deployment,
         * and "UNIT NAME=VALUE", which takes precedence, for one of `newer`. */
        StrList formers;
        /* "SERVICE NAME=VALUE": versions that were taken back or replaced, but have not failed by
         * themselves. A service gets them again if its former version fails. */
        StrList newer;
        StrList pending; /* services that an earlier way back has not finished: retries take these */

        /* Only 2.4.0 writes these. "UNIT MACHINE HASH": copies that systemd has restarted with the
         * update's units, and that have not passed since. */
        StrList dependents;
        StrList awaited; /* some of those */
} UpdateProgress;

/* update/<number>. Written by the API for the owner, and by the leader when it takes over. Strings may
 * be NULL. */
typedef struct UpdateRecord {
        uint32_t number; /* starts at 1; in the order of the requests */
        UpdateKind kind;
        char request[UNIT_HASH_BYTES]; /* a digest that is the same if the command is repeated */
        char description[UNIT_HASH_BYTES]; /* hash of its UpdateDescription, under kept/ */
        StrList files;                     /* hashes of the attached files of the new contents */
        const char *set;                   /* the set that is being updated */
        const char *command;               /* the command line that repeats the update */
        const char *by;
        StrList services; /* the services that the update changes */

        const char *owner; /* who carries the update out, for display; NULL = no owner */
        uint32_t nonce;    /* lets the API recognise its own write if the answer was lost */
        uint64_t term;
        uint32_t n_tries; /* takeovers by a leader since a user last ran the command */
        uint64_t at_s;    /* time of the last write, in seconds since the epoch */

        UpdateState state; /* only update_next() changes it */
        uint32_t retry_s;  /* of a deployment that has ended: the pause before a retry; or 0 */
        const char *error; /* the last error */
        StrList taken;     /* those of `services` that later updates have taken over */
        bool is_overruled; /* a later request stopped the update; `error` says which request */
        bool is_outdated;  /* after the update ended, a later one covered one of its services */
        UpdateProgress progress;

        /* For the client of a deployment. */
        StrList values;      /* "NAME=VALUE" */
        bool is_rollback;    /* the API has chosen `values`: the previous ones, or none */
        uint32_t n_parallel; /* --parallel, or 0 */
        StrList log;         /* the last lines that the update's owners have printed */
        uint64_t n_lines;    /* lines printed in all, including those dropped from `log` */
        StrList ran;         /* the jobs that it has run with success */
        StrList failures;    /* "UNIT MACHINE": the copies whose journals explain the failure */

        /* Only in the API, when an update begins. */
        StrList covers;         /* all services that the command covers, changed or not */
        bool has_stopped_other; /* this update stopped another fleetctl that was changing them */

        /* Only in the API, when the owner writes the record. */
        UpdateEvent event;  /* what has happened since its last write */
        StrList unfinished; /* at the end: the services that are not as they should be */
} UpdateRecord;
DECLARE_RECORD(UpdateRecord, update_record)

/* The body of POST deployments/SET: an UpdateRecord with only `by`, `values`, `is_rollback` and
 * `n_parallel`. */
extern const Schema deployment_schema;

/* The answer of GET updates. */
typedef struct UpdateList {
        UpdateRecord *items; /* owned array, the oldest first */
        size_t n_items;
} UpdateList;
DECLARE_ENTITY(UpdateList, update_list)

/* The changes that an update makes. Holds no secret's value, and only the hashes of attached files. */
typedef struct UpdateDescription {
        /* Sorted by name. `options` and `desired_state` are the new values; `replaces` and `generation`
         * are the old content's hash and the old generation. Without `options`, a unit has the same
         * content as the previous array element. Without `desired_state`, it is pruned. */
        Unit *units;
        size_t n_units;
        StrList flags;      /* the command's flags, as on a command line */
        const char *source; /* the folder, as the user named it; or NULL */
        const char *commit; /* as in Release */
        const char *secret; /* with UPDATE_SECRET: the secret's name */
        Variables variables;
} UpdateDescription;
DECLARE_ENTITY(UpdateDescription, update_description)

/* Is the update running or pausing? */
static inline bool update_is_active(const UpdateRecord *record) {
        return record->state <= UPDATE_PAUSING;
}

/* Is it a deployment that has ended, but whose units the leader keeps trying to start? */
static inline bool update_is_retried(const UpdateRecord *record) {
        return !update_is_active(record) && record->retry_s > 0;
}

/* Only such an update has an owner, or is taken over. */
static inline bool update_has_work(const UpdateRecord *record) {
        return update_is_active(record) || update_is_retried(record);
}

/* Has the service failed in this update, with its new version as the cause? */
bool update_blames(const UpdateRecord *record, const char *service);

/* Give a new deployment the way back that `last`, the set's previous one, has not finished. Returns 0
 * or -ENOMEM. */
[[nodiscard]] int update_inherit(UpdateRecord *record, const UpdateRecord *last,
                                 const ReleasesRecord *releases);

/* Does the update `later` have the same set as `record`, or cover one of its services? */
bool update_overlaps(const UpdateRecord *record, const UpdateRecord *later);

/* Give the update the state that follows the event; nothing else changes a state. An update that has
 * ended keeps its state, but ABANDON and RESTORE end its retries. The caller changes the owner and
 * the term. */
void update_next(UpdateRecord *record, UpdateEvent event);

/* The outcome of an update's release after the event. */
ReleaseOutcome update_event_outcome(UpdateEvent event);

/* Bring the releases of the update's set in line with the update and its `event`. Returns as
 * releases_note(). */
[[nodiscard]] int update_note_in_releases(const UpdateRecord *update, ReleasesRecord *releases);

/* Stop `record`, which has work, in favour of `later`, and remove its owner. It becomes superseded, or
 * pausing if `later` covers only some of its services. A deployment never pauses: it continues after a
 * secret's rollout, and else takes back what `later` leaves to it. Only a deployment ends the retries
 * of another. Returns 0 or -ENOMEM. */
[[nodiscard]] int update_overrule(UpdateRecord *record, const UpdateRecord *later);

/* Set the owner to a copy of `owner`, which may be NULL, and increment `term`. Returns 0 or -ENOMEM. */
[[nodiscard]] int update_set_owner(UpdateRecord *record, const char *owner);

/* Set the update's error to a copy of `error`, which may be NULL. Returns 0 or -ENOMEM. */
[[nodiscard]] int update_set_error(UpdateRecord *record, const char *error);

/* Set the error to say that `later` has stopped the update. Returns 0 or -ENOMEM. */
[[nodiscard]] int update_blame(UpdateRecord *record, const UpdateRecord *later);

/* Pause an active update that was restored from a backup. Returns 0 or -ENOMEM. */
[[nodiscard]] int update_pause_restored(UpdateRecord *record);

/* Has the update work, or did it fail or get abandoned after a takeover, and is not outdated? */
bool update_is_notable(const UpdateRecord *record);

/* Append a sentence that says who runs the update or how it ended, and its last error. The sentence may
 * contain text that users supplied. Errors as buf_append(). */
[[nodiscard]] int update_append_status(const UpdateRecord *record, Buf *out);
