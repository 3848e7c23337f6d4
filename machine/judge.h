/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Judges the state on disk: is it complete, and does it belong to this cluster, epoch, machine and
 * address? The daemon, the commands and doctor all take the cause and the remedy from here. Pure. */

#include "lib/base/system/state.h"
#include "machine/witness.h"

/* The answer. Of several causes, the first counts. */
typedef enum StateVerdict {
        VERDICT_NOT_JOINED,        /* the machine has no certificate of `fleetd init` or `join` */
        VERDICT_OTHER_CLUSTER,     /* it has one of another cluster than the expected */
        VERDICT_AUTHORITY_DAMAGED, /* a file of the authorities is missing, damaged or foreign */
        VERDICT_DAMAGED,           /* one of its own key and certificates is */
        VERDICT_OTHER_MACHINE,     /* they are another machine's: it is a clone */
        VERDICT_SHARED_KEY,        /* likewise, but an older version has let it become a member */
        VERDICT_EXPIRED,           /* by this machine's clock */
        VERDICT_CLOCK_BEHIND,      /* by that, its certificate is not valid yet */
        VERDICT_REMOVED,
        VERDICT_REPLACED,   /* its store is of an earlier epoch */
        VERDICT_STORE_LOST, /* the store lacks what this machine has seen there */
        VERDICT_ETCD_LOST,  /* likewise, and it is one that a restart of fleetd accepts as it is */
        VERDICT_MEMBER_LOST,
        VERDICT_OTHER_ADDRESS,
        VERDICT_SECRETS_KEY_DAMAGED,
        VERDICT_JOIN_UNFINISHED, /* from here on: a command was interrupted, or needs another */
        VERDICT_RESTORE_UNFINISHED,
        VERDICT_REPLACEMENT_UNFINISHED,
        VERDICT_SOUND,
} StateVerdict;

/* A set of files, as bits. */
typedef uint64_t StateFiles;
#define STATE_FILES(file) (UINT64_C(1) << (file))

/* The keys of the authorities. */
#define STATE_AUTHORITY_KEYS                                                           \
        (STATE_FILES(STATE_AUTHORITY_MACHINES) | STATE_FILES(STATE_AUTHORITY_PEOPLE) | \
         STATE_FILES(STATE_AUTHORITY_PEERS))

/* The facts to judge. Members that the caller has not looked at stay zero, which counts as sound.
 * All pointers are borrowed. */
typedef struct StateFacts {
        const char *machine; /* this one's ID */
        Witness witness;
        bool is_witness_damaged;
        uint64_t epoch; /* in the copy of the record `cluster` */

        /* The keys and certificates. */
        bool has_none;
        bool has_authority;
        bool is_foreign;    /* they are not those of the expected cluster */
        StateFiles damaged; /* missing, unreadable, or not matching the others */
        const char *holder; /* the machine ID in its certificate */
        bool has_schedule;  /* on disk, under `machine` */
        bool has_original; /* another machine with its ID and key was found at its former address */
        bool has_expired, is_premature;

        /* The built-in store on this machine. */
        bool has_builtin;
        bool has_backups;
        bool has_joined_other; /* the machine has joined another store, which its configuration does
                                  not name */
        int64_t file, revision; /* as in Witness; 0 if it is missing or empty */

        /* The member of the replicated store on this machine. */
        bool is_member_empty;
        bool is_member_elsewhere; /* no interface has its address */

        /* What commands have left. */
        bool is_joining; /* it has the keys of a member, and the store has not listed it */
        bool is_restoring, is_replacing;

        /* What the store and the authority have said. */
        bool is_revoked;
        bool is_store_replaced;
        bool is_store_behind;
        bool accepts_on_restart;
} StateFacts;

/* A verdict, and what it is about. */
typedef struct StateJudgement {
        StateVerdict verdict;
        StateFile file; /* the damaged one */
        bool has_authority;
        bool lacks_config; /* with VERDICT_STORE_LOST: it looks for the store in the wrong place */
} StateJudgement;

enum { STATE_WHY_BYTES = 256 /* for state_explain() */ };

/* Judge. */
StateJudgement state_judge(const StateFacts *facts);

/* Is the witness this machine's, of this epoch? */
bool state_has_witness(const StateFacts *facts);

/* Write the cause to `ret_why`, and return the remedy, which is static. Both are in lower case,
 * without a full stop. If nothing is wrong, the cause is "" and the remedy is NULL. */
const char *state_explain(StateJudgement judgement, char ret_why[static STATE_WHY_BYTES]);
