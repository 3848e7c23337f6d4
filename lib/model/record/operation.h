/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Operations, which an operator asks the leader to carry out, and their progress
 * (docs/internals/records.md). */

#include <stdint.h>

#include "lib/base/collections/strlist.h"
#include "lib/model/json/schema.h"

/* Limits. */
enum {
        OPERATION_PARALLEL_MAX = 64,
        PROGRESS_UNITS_MAX = 256, /* most units that one progress record names */
};

/* Replaces the machine ID in the keys of cluster-wide operations. */
#define OPERATION_CLUSTER "cluster"

/* The last part of an operation's key. */
typedef enum OperationVerb {
        OPERATION_DRAIN,     /* for a machine; lasts until the API removes it */
        OPERATION_REBALANCE, /* the leader removes it when it is done */
        OPERATION_PREVIEW,   /* like a rebalance, but the moves are only listed */
        OPERATION_AUTO,      /* rebalance when a machine joins; lasts until the API removes it */
        _OPERATION_VERB_MAX,
        _OPERATION_VERB_INVALID = -1,
} OperationVerb;

/* Convert between a verb and its static name. An unknown name is _OPERATION_VERB_INVALID. */
const char *operation_verb_to_string(OperationVerb verb);
OperationVerb operation_verb_from_string(const char *string);

/* order/<machine>/<verb>. Written by the API; each write is a new request. */
typedef struct OperationRecord {
        uint64_t asked_s; /* when it was requested, since 1970; for display only */
        const char *by;   /* who asked, or NULL */
        /* How many units move at a time, up to OPERATION_PARALLEL_MAX. With 0, that many do, but of
         * each service only as many as update_count_parallel() allows. */
        uint64_t n_parallel;
        const char *hostname; /* identifies a drained machine while it is down; or NULL */
        bool is_for_reboot;   /* the drain ends when the machine is back */
} OperationRecord;
DECLARE_RECORD(OperationRecord, operation_record)

/* What an operation means for one unit. */
typedef enum ProgressState {
        PROGRESS_PLANNED,
        PROGRESS_MOVING,  /* `why` may say what it waits for */
        PROGRESS_MOVED,   /* `why` is set if it does not run on its new machine */
        PROGRESS_STUCK,   /* its new copy failed, or it cannot be stopped: it stays on `from` */
        PROGRESS_PINNED,  /* it is tied to its machine, and cannot move */
        PROGRESS_MISFIT,  /* it fits nowhere else */
        PROGRESS_RESTING, /* it would move, but has moved within the last hour */
        _PROGRESS_STATE_MAX,
} ProgressState;

/* The name of a state. Static. */
const char *progress_state_to_string(ProgressState state);

/* One unit of a progress record. */
typedef struct ProgressUnit {
        const char *unit;
        const char *from; /* machine ID */
        const char *to;   /* machine ID, or NULL */
        const char *why;  /* or NULL */
        ProgressState state;
} ProgressUnit;

/* A list of up to PROGRESS_UNITS_MAX units. Zeroed, it is empty. */
typedef struct ProgressList {
        ProgressUnit *items; /* owned, with their strings */
        size_t n_items;
        uint64_t n_more; /* further units for which there was no room */
} ProgressList;

/* Append a copy, or count it if the list is full. Returns 0 or -ENOMEM. */
[[nodiscard]] int progress_list_add(ProgressList *list, ProgressUnit unit);

/* Do progress_list_add() for each entry of `more`, and add its `n_more`. */
[[nodiscard]] int progress_list_add_all(ProgressList *list, const ProgressList *more);

/* The entry of this unit, or NULL. Borrowed. */
const ProgressUnit *progress_list_find(const ProgressList *list, const char *unit);

/* Remove an entry, which must exist; remove all and zero the list. */
void progress_list_remove(ProgressList *list, size_t i);
void progress_list_done(ProgressList *list);

/* progress/<machine>/<verb>: the leader's answer to the operation with the same key. The API removes
 * both together. */
typedef struct ProgressRecord {
        uint64_t operation; /* modification revision of the operation that it answers */
        uint64_t n_left;    /* units that are moving, or are known to be waiting to move */
        uint64_t n_moved;   /* units moved under this leader; `units` names only the latest */
        ProgressList units; /* those that cannot be moved come first */
        bool is_done;       /* the leader can do no more for now */
        bool is_partial;    /* of a preview: more moves may follow those listed */
} ProgressRecord;
DECLARE_RECORD(ProgressRecord, progress_record)

/* The stage of a reboot. The API infers DOWN, and usually BACK, from the machine's record.
 *
 *          daemon          API
 *   ASKED --------> READY -----> DUE ....> DOWN ....> BACK
 *     |                           |
 *     +-------> REFUSED <---------+ daemon
 */
typedef enum RebootStage {
        REBOOT_NONE,    /* no reboot was requested */
        REBOOT_ASKED,   /* the daemon must report whether it can reboot */
        REBOOT_READY,   /* the daemon can reboot */
        REBOOT_REFUSED, /* the daemon cannot reboot, for the reason in `why` */
        REBOOT_DUE,     /* the daemon must reboot now */
        REBOOT_DOWN,    /* the machine is not in the cluster, or is leaving it */
        REBOOT_BACK,    /* it has rejoined with a new boot ID */
        _REBOOT_STAGE_MAX,
} RebootStage;

/* reboot/<machine>: a request to end one particular boot of a machine. The API returns and accepts the
 * same JSON. Strings may be NULL. */
typedef struct RebootRecord {
        RebootStage stage;
        const char *boot_id;  /* the boot to end */
        const char *hostname; /* identifies the machine to users while it is down */
        const char *by;       /* who asked */
        const char *why;
        uint64_t asked_s; /* when it was requested, since the epoch; for display only */
        StrList units;    /* from DUE on: the units that were still active on the machine */
        bool is_needed;   /* from READY on: its operating system says that it needs a reboot */
        bool has_store;   /* from READY on: it has the built-in store */
} RebootRecord;
DECLARE_RECORD(RebootRecord, reboot_record)
