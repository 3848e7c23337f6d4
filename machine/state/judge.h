/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Judges the state on disk: is it complete, and does it belong to this cluster, machine and address,
 * and to the store's epoch (which each restore raises)? The daemon, the commands and doctor all take
 * the cause and the remedy from here. Pure. */

#include "lib/base/system/state.h"
#include "machine/state/hardware.h"
#include "machine/state/witness.h"

/* What is wrong with the state. If several causes apply, the first is reported. */
typedef enum StateVerdict {
        VERDICT_NOT_JOINED,        /* the machine has no certificate of `fleetd init` or `join` */
        VERDICT_OTHER_CLUSTER,     /* its certificate is of another cluster than the expected one */
        VERDICT_AUTHORITY_DAMAGED, /* a file of the authorities is missing, damaged or foreign */
        VERDICT_DAMAGED,           /* its own key or a certificate is missing, damaged or foreign */
        VERDICT_OTHER_MACHINE,     /* its key and certificate are another machine's: a clone */
        VERDICT_SHARED_KEY,        /* a clone, but an older version has let it become a member */
        VERDICT_EXPIRED,           /* its certificate has expired, by this machine's clock */
        VERDICT_CLOCK_BEHIND,      /* by this machine's clock, its certificate is not valid yet */
        VERDICT_REMOVED,
        VERDICT_REPLACED,   /* its store has a lower epoch: a restore has replaced that store */
        VERDICT_STORE_LOST, /* the store lacks what this machine has seen there */
        VERDICT_ETCD_LOST,  /* likewise, but a restart of fleetd accepts this etcd as it is */
        VERDICT_MEMBER_LOST,
        VERDICT_OTHER_ADDRESS,
        VERDICT_SECRETS_KEY_DAMAGED,
        VERDICT_JOIN_UNFINISHED, /* from here on: a command was interrupted, or needs another */
        VERDICT_FORMER_MEMBER,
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
        const char *machine; /* this machine's ID */
        Witness witness;
        bool is_witness_damaged;
        HardwareChange hardware;
        bool serves_store; /* the built-in one, or as a member of the replicated one */
        uint64_t epoch;    /* from the local copy of the record `cluster`; a restore raises it */

        /* The keys and certificates. */
        bool has_none;
        bool has_authority;
        bool is_foreign;    /* they belong to another cluster than the expected one */
        StateFiles damaged; /* files that are missing, unreadable, or do not match the others */
        const char *holder; /* the machine ID in this machine's certificate */
        bool has_schedule;  /* a schedule is saved on disk for the ID `machine` */
        bool has_original;  /* a clone: another machine was found with its ID */
        bool has_expired, is_premature;

        /* The built-in store on this machine. */
        bool has_builtin;
        bool is_still_open; /* its file is gone, but the daemon can still read it */
        bool has_backups;
        bool has_joined_other; /* the machine has joined another store, which its configuration does
                                  not name */
        int64_t file, revision; /* as in Witness; 0 if the store is missing or empty */

        /* The member of the replicated store on this machine. */
        bool is_member_empty;
        bool is_member_elsewhere; /* no interface has the member's address */

        /* Commands that have not finished. */
        bool is_joining;   /* it has a store member's keys, but is not listed as a member */
        bool was_restored; /* the cluster has had a restore */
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
        StateFile file; /* the damaged file, or the one that shows a clone, if there is one */
        bool has_authority;
        bool lacks_config;  /* with VERDICT_STORE_LOST: fleet.conf no longer names the store */
        bool is_still_open; /* with VERDICT_STORE_LOST: as in StateFacts */
} StateJudgement;

enum { STATE_WHY_BYTES = 256 /* for state_explain() */ };

/* Find the first thing that is wrong; VERDICT_SOUND if nothing is. */
StateJudgement state_judge(const StateFacts *facts);

/* Is the verdict that this machine is a clone, which still has the ID of its original? */
bool state_is_same_id(StateJudgement judgement);

/* Must this machine stay out, and its store closed, because of `hardware` and `serves_store`? A new ID
 * is not enough for a copy of the store, which would still run the units of its original. */
bool state_is_on_other_hardware(const StateFacts *facts);

/* Is there a witness (witness.h) that this machine wrote, in the present epoch or a later one? */
bool state_has_witness(const StateFacts *facts);

/* Write the cause to `ret_why`, and return the remedy, which is static. Both are in lower case,
 * without a full stop. If nothing is wrong, the cause is "" and the remedy is NULL. */
const char *state_explain(StateJudgement judgement, char ret_why[static STATE_WHY_BYTES]);
