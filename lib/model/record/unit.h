/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* unit/<name>: what the user wants for a unit (docs/internals/records.md). Written by the API. */

#include <stdint.h>

#include "lib/base/collections/strlist.h"
#include "lib/model/job-state.h"
#include "lib/model/json/schema.h"
#include "lib/unit/unit-file.h"

/* Whether a unit runs on one machine or on many. */
typedef enum UnitScope {
        UNIT_SCOPE_UNKNOWN, /* written by the 2.0.0 preview: look at the unit's content */
        UNIT_SCOPE_SINGLE,
        UNIT_SCOPE_GLOBAL,
} UnitScope;

/* What the last request did to a unit, for the history. */
typedef enum UnitEdit {
        UNIT_EDIT_NONE,
        UNIT_EDIT_CREATED,
        UNIT_EDIT_UPDATED,
        UNIT_EDIT_REVERTED, /* the unit got back the content that it had before the last update */
        UNIT_EDIT_STOPPED,
        UNIT_EDIT_UNLOADED,
        _UNIT_EDIT_MAX,
} UnitEdit;

/* Returns a static string such as "created", or NULL for UNIT_EDIT_NONE. */
const char *unit_edit_to_string(UnitEdit edit);

/* A rollout of new content to the machines of a global unit, in byte order of their IDs. */
typedef struct UnitRollout {
        /* Generation of the last request that concerns the machines that still have the old content. It
         * is smaller than UnitRecord.generation. */
        uint64_t generation;
        char former[UNIT_HASH_BYTES]; /* hash of the old content */
        char upto[]; /* ID of the last machine with the new content; empty if there is none */
} UnitRollout;

/* Allocate a rollout; `upto` may be NULL. Returns NULL if out of memory. The caller calls free(). */
UnitRollout *unit_rollout_new(const char *former, const char *upto, uint64_t generation);

/* Does this machine have the new content? Every machine has it if `rollout` is NULL. */
bool unit_rollout_reaches(const UnitRollout *rollout, const char *machine);

enum { RESTARTS_MAX = 64 }; /* most entries in a Restarts list */

/* A restart on one machine. */
typedef struct Restart {
        const char *machine; /* the machine's ID; owned */
        uint64_t generation;
} Restart;

/* For each machine, the last restart requested there, in byte order of the machines; zeroed is empty.
 * A rolling restart waits for each machine before it requests the next, so only the newest few entries
 * matter, and the list is short. */
typedef struct Restarts {
        Restart *entries; /* owned array */
        size_t n_entries; /* at most RESTARTS_MAX */
} Restarts;

/* Free everything; the list is empty afterwards. */
void restarts_done(Restarts *restarts);

/* Record a restart with this generation on the machine. If the list is full, the entry with the
 * smallest generation is dropped, which may be this one. Returns 0 or -ENOMEM. */
[[nodiscard]] int restarts_set(Restarts *restarts, const char *machine, uint64_t generation);

/* Returns the generation of the last restart on the machine; 0 = none. */
uint64_t restarts_get(const Restarts *restarts, const char *machine);

/* Make a deep copy of the list. Returns 0 or -ENOMEM. */
[[nodiscard]] int restarts_copy(const Restarts *restarts, Restarts *ret_copy);

enum { LEFT_DOWN_MAX = 16 }; /* most machines in UnitRecord.left_down */

/* The record unit/<name>. A verdict is a client's report on whether the last request succeeded. */
typedef struct UnitRecord {
        char file[UNIT_HASH_BYTES]; /* hash of its content, and key of the file record */
        UnitScope scope : 3;
        UnitEdit edit : 4;
        bool is_claimed : 1; /* `by` comes from the client and is not verified */
        bool follows_job;    /* the command that made the last request has run a job before it */
        bool has_returned;   /* an earlier request was a way back, and only starts have followed */
        bool skips_jobs;     /* the last request is a way back: its start repeats no job */
        bool awaits_runs;    /* the last request ends no other unit's run, as in a stored update */
        bool is_proven;   /* the content has had its jobs, so it does not wait for a rejected one */
        bool is_rejected; /* the update that made the last request has failed at this unit */
        bool has_domains; /* the unit has a record under domains/ */
        bool checks_domain; /* Version.checks_domain of `file` */
        bool has_run;       /* a job: record the last request as run, without starting the job */
        bool starts_once; /* start the unit once, although it is only `loaded`; until the verdict */
        bool starts_first;   /* the last request starts the new copy before the old one stops */
        bool is_judged;      /* the last write was a verdict, not a request */
        bool is_taken_back;  /* the content is from the revert of a failed update */
        bool was_stopped;    /* somebody has stopped it, although `edit` does not say so */
        JobState desired;    /* what the user asked for */
        uint32_t healthy_ms; /* time the unit must stay up after the last request; 0 = no wait */
        uint32_t at_s;       /* time of the last request, since the epoch; 0 = not known */
        uint32_t update;     /* number of the stored update that made the last request, or 0 */
        /* If the last request only changed the content: the generation of the latest request that did
         * more. Otherwise 0. */
        uint64_t keeps;
        uint64_t generation;  /* increases with every user request, even if it repeats a start */
        uint64_t restart;     /* generation of the last restart on all machines; 0 = never */
        Restarts restarts;    /* restarts of a global unit on single machines; these do not change
                                `generation`, so other machines are not affected */
        UnitRollout *rollout; /* owned; NULL = all machines have `file` */
        const char *home; /* owned: machine with the local data, used if the leader knows of none */
        const char *by;   /* owned: who made the last request; NULL = not known */
        StrList data_of;  /* after a rename: the units whose local data this one takes over */
        StrList left_down; /* as in Unit; only clients use it */
} UnitRecord;
DECLARE_RECORD(UnitRecord, unit_record)

/* Is the unit loaded because somebody has stopped it, and not just for others to start? */
static inline bool unit_record_is_stopped(const UnitRecord *record) {
        return record->was_stopped || record->edit == UNIT_EDIT_STOPPED;
}

/* Returns the hash of the content that the unit has on this machine. Borrowed. */
const char *unit_record_file_on(const UnitRecord *record, const char *machine);

/* Returns the generation of the last request that concerns this machine. */
uint64_t unit_record_generation_on(const UnitRecord *record, const char *machine);

/* Returns the generation of the last restart that concerns this machine; 0 = never. */
uint64_t unit_record_restart_on(const UnitRecord *record, const char *machine);

/* Returns the largest generation of any request for this unit. */
uint64_t unit_record_last_generation(const UnitRecord *record);

/* Are the two records equal, apart from who wrote them, when and why (`by`, `is_claimed`, `at_s`,
 * `edit`, `is_judged`)? */
bool unit_record_same_request(const UnitRecord *a, const UnitRecord *b);

/* Copy the record without `by`, which is only for display. This saves memory in the leader, which keeps
 * a copy of every record. Returns 0 or -ENOMEM. */
[[nodiscard]] int unit_record_copy_request(const UnitRecord *record, UnitRecord *ret_copy);

/* removed/<slot>: the last removal of a unit whose name hashes to this slot. Written in the transaction
 * that removes the unit. */
typedef struct RemovedRecord {
        const char *by; /* who destroyed the unit, or NULL */
        uint64_t at_s;  /* when, since the epoch; 0 = not known */
} RemovedRecord;
DECLARE_RECORD(RemovedRecord, removed_record)
