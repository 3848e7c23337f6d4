/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The leader removes from the store what is no longer needed. */

#include "engine/term.h"
#include "engine/view/cluster.h"
#include "engine/view/long-list.h"

/* unused-files.c: the files that no unit uses. A file stays for UNUSED_FILE_GRACE_US, because a client
 * may have written it ahead of its unit. */

enum { UNUSED_FILE_GRACE_US = 60 * US_PER_S /* far longer than a request takes */ };

/* Put the files that have been unused for long enough into Cluster.unused. Call it while the view is
 * complete; `now_us` is the leader's clock. */
void unused_files_scan(Cluster *cluster, uint64_t now_us);

/* Take as many files from Cluster.unused as fit, and add their removal to a transaction that has one
 * comparison so far. It is refused if one of them was written again meanwhile; the next scan finds the
 * others again. */
void unused_files_fill(Cluster *cluster, RegistryWrite *write);

/* unused-blobs.c: contents under kept/ that no version of a unit refers to: former unit files, and
 * attached files. The leader scans for them once an hour, since nothing waits for the space. */

/* Embed it; call unused_blobs_init() once. */
typedef struct UnusedBlobs {
        const Term *term; /* borrowed */
        LongList *list;   /* borrowed */
        RegistryRead read;
        RegistryWrite write;
        LoopTimer timer;
        LoopTimer resume;   /* set while versions/ waits for another list */
        HashMap unused;     /* Blob.node, by hash: what no version was found to refer to */
        int64_t scanned_at; /* revision of the previous scan, even in an earlier term; 0 = none */
        int64_t revision;   /* of this scan */
        /* A scan has seen SECRET_NOTICE_HASH, which it leaves to unused-secrets.c. The owner clears
         * this. */
        bool has_secret_notice;
} UnusedBlobs;

/* Set up. It borrows `term` and `list`. */
void unused_blobs_init(UnusedBlobs *blobs, const Term *term, LongList *list);

/* A term has begun. */
void unused_blobs_begin(UnusedBlobs *blobs);

/* The term is over: cancel what is in flight. */
void unused_blobs_end(UnusedBlobs *blobs);

/* Free everything. No request may be in flight. */
void unused_blobs_done(UnusedBlobs *blobs);

/* unused-secrets.c: removes the versions of secrets that are not current, and that no unit file
 * pins. A unit's former contents do not keep a version, because a password that was replaced should
 * disappear. */

/* Embed it; call unused_secrets_init() once. */
typedef struct UnusedSecrets {
        const Term *term; /* borrowed */
        RegistryRead read;
        RegistryWrite write;
        StrList unused; /* "NAME VERSION" of what the last scan found unused */
        /* Of the scan that is under way: */
        Term scan_term;         /* in which it began: a read may end too late to be cancelled */
        int64_t files_revision; /* of the newest file in the view */
        StrList pinned;         /* "NAME VERSION", sorted */
        StrList current;        /* likewise; only the name if its record is damaged */
} UnusedSecrets;

/* Set up. It borrows `term`. */
void unused_secrets_init(UnusedSecrets *secrets, const Term *term);

/* Begin a scan, unless one is under way; it removes what the one before found unused, too. Call it
 * while the view is complete. */
void unused_secrets_scan(UnusedSecrets *secrets, const Cluster *cluster);

/* This machine leads no longer: cancel what is in flight. */
void unused_secrets_end(UnusedSecrets *secrets);

/* Free everything. No request may be in flight. */
void unused_secrets_done(UnusedSecrets *secrets);

/* compact.c: compacts etcd's history while this machine leads (etcd_compact_after). Once a period it
 * notes the store's revision and compacts up to the one noted before, so one to two periods of history
 * remain. */

/* Embed it; call compactor_init() once. It owns no memory. */
typedef struct Compactor {
        const Term *term; /* borrowed */
        RegistryRead read;
        StoreRequest request;
        LoopTimer timer;
        uint64_t period_us; /* 0 = off */
        int64_t noted;      /* the revision a period ago; 0 = none */
        int64_t compacted;  /* by the last compaction; 0 = none */
} Compactor;

/* Set up, with compaction off. It borrows `term`. */
void compactor_init(Compactor *compactor, const Term *term);

/* Set the period; 0 = off. Less than a second counts as one. */
void compactor_set_period(Compactor *compactor, uint64_t period_us);

/* Call it when a term has begun or ended. Cancels what is in flight. */
void compactor_restart(Compactor *compactor);

/* stopped-copies.c: A unit that was taken from its machine and has no new one may still be ending on
 * the old one. PlacementRecord.left names those machines. The leader does not watch unit states; it
 * polls these, one at a time, since a watch for each would not scale to stopping thousands of units,
 * and removes a machine from the list once the unit has no state there. A unit that gets a new machine
 * before that waits there by itself (ScheduleRecord.after). */

/* Embed it; call stopped_copies_init() once. */
typedef struct StoppedCopies {
        const Term *term; /* borrowed */
        Cluster *cluster; /* borrowed; may be rebuilt at any time */
        RegistryRead read;
        LoopTimer timer; /* runs between two polls, a second apart */
        List due;        /* ClusterUnitExtra.left_due_node: units to read */
        char *unit;      /* owned: the unit being read, or NULL */
        char *machine;   /* owned: the machine it is read on, or NULL */
} StoppedCopies;

/* Set up. It borrows both. */
void stopped_copies_init(StoppedCopies *copies, const Term *term, Cluster *cluster);

/* Call it in every turn in which the view is complete and matches the store, i.e. no commit is in
 * flight. */
void stopped_copies_turn(StoppedCopies *copies);

/* Stop reading: the view is no longer valid, or this machine no longer leads. */
void stopped_copies_stop(StoppedCopies *copies);
