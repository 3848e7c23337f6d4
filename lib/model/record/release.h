/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The numbered releases of a set (docs/updates.md), and what follows from them. Pure. */

#include "lib/model/record/variables.h"
#include "lib/model/record/versions.h"

/* The limits of the record. */
enum {
        RELEASES_KEPT = 10,
        RELEASES_MAX = RELEASES_KEPT + 2, /* with one in progress, and an older complete one */
        RELEASES_HOMES_MAX = 256,
        /* fleetctl writes the record at least this often while it updates. After three times as long,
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
        RELEASE_ROLLED_BACK, /* a rollback has left it for an earlier release */
        _RELEASE_OUTCOME_MAX,
} ReleaseOutcome;

/* "in progress", "canary" and so on. Static. */
const char *release_outcome_to_string(ReleaseOutcome outcome);

/* Would running the same apply or rollback again resume this update? */
static inline bool release_is_unfinished(ReleaseOutcome outcome) {
        return outcome <= RELEASE_INTERRUPTED;
}

/* One apply that has changed the set. */
typedef struct Release {
        uint64_t number;    /* from 1 */
        uint64_t at_s;      /* when it began, since the epoch */
        const char *by;     /* or NULL */
        const char *commit; /* of the folder, with "-dirty" if that had other changes; or NULL */
        ReleaseOutcome outcome;
        Variables variables;
} Release;

/* Append its commit as people write it: "3f2a1c9", "3f2a1c9-dirty", or nothing. Errors as
 * buf_append(). */
int release_append_commit(const Release *release, Buf *out);

/* The units of a release that have one content. That pins no secrets. */
typedef struct ReleaseContent {
        char file[UNIT_HASH_BYTES]; /* its hash; the text is under kept/ */
        StrList files;              /* hashes of the files attached to it */
        StrList units;              /* valid names */
        const char *desired; /* their desired state; NULL in the releases of older versions */
        UnitFile *options;   /* only in the API; NULL if the store has lost the text */
} ReleaseContent;

/* release/<set>/<number>. Written by the API. */
typedef struct ReleaseRecord {
        ReleaseContent *contents; /* owned array */
        size_t n_contents;
} ReleaseRecord;
DECLARE_RECORD(ReleaseRecord, release_record)

/* releases/<set>: the list, and the latest apply or rollback. Written by the API for fleetctl. */
typedef struct ReleasesRecord {
        uint64_t serial;   /* counts the writes; 0 = there is no record */
        uint64_t at_s;     /* of the last write */
        Release *releases; /* owned array, newest first */
        size_t n_releases; /* <= RELEASES_MAX */

        /* The latest update. */
        uint64_t to; /* the number of the release that it brings */
        ReleaseOutcome outcome;
        const char *command; /* of an apply: what repeats it; NULL for a rollback */
        StrList services;    /* those that it has yet to finish, or that have failed */

        StrList homes; /* "UNIT MACHINE": where its units with local data last were, the latest last */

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
        const char *by;               /* who applied it, at most VERSION_BY_MAX_BYTES; or NULL */
        uint64_t at_s;                /* when, in seconds since the epoch; 0 = not known */
        char folder[UNIT_HASH_BYTES]; /* digest of what was applied, made by fleetctl; or empty */
        SetChange *changed;           /* owned array */
        size_t n_changed;
        StrList created, pruned; /* names of units */
        uint64_t release;        /* the newest one then; 0 = the apply has recorded none */
} SetRecord;
DECLARE_RECORD(SetRecord, set_record)

/* The outcome of the latest update as of `now_s`. */
ReleaseOutcome releases_outcome(const ReleasesRecord *record, uint64_t now_s);

/* Turn "in progress" into "interrupted" wherever nobody is at work at `now_s`. */
void releases_settle(ReleasesRecord *record, uint64_t now_s);

/* The release with this number, or NULL. */
Release *releases_find(const ReleasesRecord *record, uint64_t number);

/* Returns the newest complete release at index `first` or later, or NULL. With `first` = 1, that is
 * the destination of a rollback. */
const Release *releases_complete(const ReleasesRecord *record, size_t first);

/* The release whose variables are in force: that of the latest update or, if that has failed, the
 * newest complete one. NULL if there is none. */
const Release *releases_present(const ReleasesRecord *record);

/* Put a copy in front, with the next number. Returns 0 or -ENOMEM. */
int releases_add(ReleasesRecord *record, const Release *release);

/* Remove one of the list. */
void releases_remove(ReleasesRecord *record, Release *release);

/* Remove all but the last RELEASES_KEPT, and the newest complete one from position `first` on. */
void releases_trim(ReleasesRecord *record, size_t first);

/* The machine on which the unit last had its local data; borrowed, or NULL. */
const char *releases_home(const ReleasesRecord *record, const char *unit);

/* Note that. Beyond RELEASES_HOMES_MAX units, the earliest is forgotten. Returns 0 or -ENOMEM. */
int releases_note_home(ReleasesRecord *record, const char *unit, const char *machine);

/* An unfinished update, in words. They have text of users. */
typedef struct UpdateAdvice {
        char what[UNIT_SET_MAX_BYTES + 128]; /* "release 7 of the set shop was interrupted" */
        char how[1024];                      /* the commands that finish it, and take it back */
} UpdateAdvice;

/* Returns false unless the latest update was interrupted, or waits as a canary. */
bool releases_advise(const ReleasesRecord *record, const char *set, UpdateAdvice *ret_advice);
