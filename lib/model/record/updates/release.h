/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The numbered releases of a set (docs/guides/updates.md), and queries on their list. Does no I/O. */

#include "lib/model/record/updates/variables.h"
#include "lib/model/record/updates/versions.h"

/* The limits of a ReleasesRecord. */
enum {
        RELEASES_KEPT = 10,
        RELEASES_MAX = RELEASES_KEPT + 2, /* plus one in progress and an older complete one */
        RELEASES_HOMES_MAX = 256,
        /* The record is written at least this often during an update. After three times as long,
         * the update counts as interrupted. */
        RELEASES_HEARTBEAT_S = 4,
};

/* How far an update has come. */
typedef enum ReleaseOutcome {
        RELEASE_IN_PROGRESS,
        RELEASE_CANARY,
        RELEASE_INTERRUPTED,
        RELEASE_FAILED,
        RELEASE_COMPLETE,
        RELEASE_ROLLED_BACK, /* a rollback went from this release to an earlier one */
        _RELEASE_OUTCOME_MAX,
} ReleaseOutcome;

/* Returns a static string: "in progress", "canary" and so on. */
const char *release_outcome_to_string(ReleaseOutcome outcome);

/* Would running the same apply or rollback again resume this update? */
static inline bool release_is_unfinished(ReleaseOutcome outcome) {
        return outcome <= RELEASE_INTERRUPTED;
}

/* One apply that has changed the set. */
typedef struct Release {
        uint64_t number;    /* starts at 1 */
        uint64_t at_s;      /* when the apply began, in seconds since the epoch */
        const char *by;     /* who applied it, or NULL */
        const char *commit; /* the folder's git commit, plus "-dirty" if modified; or NULL */
        ReleaseOutcome outcome;
        bool is_rollback; /* `deploy --rollback` has made it */
        Variables variables;
} Release;

/* Append the release's git commit in short form: "3f2a1c9", "3f2a1c9-dirty", or nothing if it has none.
 * Errors as buf_append(). */
[[nodiscard]] int release_append_commit(const Release *release, Buf *out);

/* The units of a release that share the same content. The content has no secret versions in it. */
typedef struct ReleaseContent {
        char file[UNIT_HASH_BYTES]; /* hash of the content; its text is under kept/ */
        StrList files;              /* hashes of the files attached to it */
        StrList units;              /* the units' names, all valid */
        const char *desired; /* their desired state; NULL if an older fleet made the release */
        UnitFile *options;   /* only in the API; NULL if the store has lost the text */
} ReleaseContent;

/* The record release/<set>/<number>: the units of one release. Written by the API. */
typedef struct ReleaseRecord {
        ReleaseContent *contents; /* owned array */
        size_t n_contents;
} ReleaseRecord;
DECLARE_RECORD(ReleaseRecord, release_record)

/* The record releases/<set>: the set's releases, and the progress of its latest apply or rollback.
 * Written by the API for fleetctl. */
typedef struct ReleasesRecord {
        uint64_t serial;   /* counts the writes; 0 = there is no record */
        uint64_t at_s;     /* time of the last write, in seconds since the epoch */
        Release *releases; /* owned array, newest first */
        size_t n_releases; /* <= RELEASES_MAX */

        /* The latest update. */
        uint64_t to; /* number of the release that the update rolls out */
        ReleaseOutcome outcome;
        uint32_t update; /* the stored update whose writes set `outcome`; 0 = fleetctl sets it */
        const char *command; /* the command line that repeats an apply; NULL for a rollback */
        StrList services;    /* the services that are not updated yet, or have failed */

        StrList homes; /* "UNIT MACHINE": where each unit's local data last was; newest last */
        /* "SERVICE NAME=VALUE": values of failed deployments that services could not give up. */
        StrList kept;

        ReleaseRecord of_one; /* only in the API: the contents of one release */
} ReleasesRecord;
DECLARE_RECORD(ReleasesRecord, releases_record)

/* A unit whose content was replaced. */
typedef struct SetChange {
        const char *unit;
        char former[UNIT_HASH_BYTES]; /* hash of the content that it had before */
} SetChange;

/* set/<name>: what the last apply that changed the set did, for rollbacks without releases. Written by
 * the API for fleetctl. All units have valid names. */
typedef struct SetRecord {
        const char *by; /* who applied the set, at most VERSION_BY_MAX_BYTES; or NULL */
        uint64_t at_s;  /* when, in seconds since the epoch; 0 = not known */
        char folder[UNIT_HASH_BYTES]; /* digest of what was applied, made by fleetctl; or empty */
        SetChange *changed;           /* owned array */
        size_t n_changed;
        StrList created, pruned; /* names of units */
        uint64_t release;        /* the newest release at that time; 0 = the apply recorded none */
} SetRecord;
DECLARE_RECORD(SetRecord, set_record)

/* The outcome of the latest update as of `now_s`. */
ReleaseOutcome releases_outcome(const ReleasesRecord *record, uint64_t now_s);

/* Change "in progress" to "interrupted", except for an update whose fleetctl still writes the record at
 * `now_s`, and for the release that this update rolls out. */
void releases_settle(ReleasesRecord *record, uint64_t now_s);

/* The release with this number, or NULL. */
Release *releases_find(const ReleasesRecord *record, uint64_t number);

/* Returns the newest complete release at index `first` or later, or NULL. With `first` = 1, that is
 * the destination of a rollback. */
const Release *releases_complete(const ReleasesRecord *record, size_t first);

/* Returns the release whose variables apply now: the latest update's release or, if that has failed,
 * the newest complete release. NULL if there is none. */
const Release *releases_present(const ReleasesRecord *record);

/* Returns the release whose deployable values `deploy --rollback` brings back, or NULL if there is
 * none. That is the newest complete one if the last change of these values was taken back already. */
const Release *releases_previous(const ReleasesRecord *record);

/* How the API begins the `command` of a deployment. Clients of all versions preserve it. */
#define DEPLOYMENT_COMMAND "fleetctl deploy "

/* Is the latest update a deployment? */
bool releases_is_deployed(const ReleasesRecord *record);

/* What an update says about itself. */
typedef struct ReleaseNews {
        uint64_t number;   /* of the release that it rolls out */
        bool is_rollback;  /* it returns to that release, and has not added it */
        bool is_reverting; /* the release has failed, although the update continues */
        ReleaseOutcome outcome;
        const StrList *unfinished; /* as ReleasesRecord.services; NULL until the update has ended */
} ReleaseNews;

/* Is the record's latest update unfinished, and the one that brings this release? */
bool releases_is_latest(const ReleasesRecord *record, uint64_t number, bool is_rollback);

/* Record the news. If a later update has taken the set over, only the release's own outcome changes.
 * Returns 1 if the record must be written, 0 or -ENOMEM. */
[[nodiscard]] int releases_note(ReleasesRecord *record, const ReleaseNews *news);

/* Record that the units match this release. Later ones count as rolled back, so rollbacks skip them. */
void releases_arrive(ReleasesRecord *record, uint64_t number);

/* Insert a copy of `release` as the newest, with the next number. Returns 0 or -ENOMEM. */
[[nodiscard]] int releases_add(ReleasesRecord *record, const Release *release);

/* Remove and free `release`, which must point into `record->releases`. */
void releases_remove(ReleasesRecord *record, Release *release);

/* Keep only the newest RELEASES_KEPT releases, and releases_complete(record, first). */
void releases_trim(ReleasesRecord *record, size_t first);

/* The machine on which the unit last had its local data; borrowed, or NULL. */
const char *releases_home(const ReleasesRecord *record, const char *unit);

/* Record that the unit's local data is on `machine`. If the list already has RELEASES_HOMES_MAX other
 * units, its oldest entry is dropped. Returns 0 or -ENOMEM. */
[[nodiscard]] int releases_note_home(ReleasesRecord *record, const char *unit, const char *machine);

/* Two messages about an unfinished update. They may contain text that users supplied. */
typedef struct UpdateAdvice {
        char what[UNIT_SET_MAX_BYTES + 128]; /* "release 7 of the set shop was interrupted" */
        char how[1024]; /* the commands that finish the update, and that undo it */
} UpdateAdvice;

enum { ADVICE_COMMAND_MAX_BYTES = 600 }; /* the longest command that advice quotes */

/* The command, or if it is too long for advice, words in its place: a part of it would lack values. */
const char *advice_command(const char *command);

/* Fill in `ret_advice` and return true if the latest update was interrupted or waits as a canary. */
bool releases_advise(const ReleasesRecord *record, const char *set, UpdateAdvice *ret_advice);
