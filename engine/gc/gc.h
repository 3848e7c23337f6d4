/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The leader removes from the store what is no longer needed. */

#include "engine/term.h"
#include "engine/view/cluster.h"
#include "engine/view/long-list.h"

/* unused-files.c: the files that no unit uses. A file stays for UNUSED_FILE_GRACE_US, because a client
 * may have written it ahead of its unit. */

constexpr uint64_t UNUSED_FILE_GRACE_US = 60 * US_PER_S; /* far longer than a request takes */

/* Put the files that have been unused for long enough into Cluster.unused. Call it while the view is
 * complete; `now_us` is the leader's clock. */
void unused_files_scan(Cluster *cluster, uint64_t now_us);

/* Take as many files from Cluster.unused as fit, and add their removal to a transaction that has one
 * comparison so far. The store refuses the transaction if one of the files was written again meanwhile;
 * the next scan then finds the others again. */
void unused_files_fill(Cluster *cluster, RegistryWrite *write);

/* unused-blobs.c: contents under kept/ that no version of a unit refers to: former unit files, and
 * attached files. The leader scans for them once an hour, since nothing waits for the space. */

/* State of the scan for unused contents. Embed it; call unused_blobs_init() once. */
typedef struct UnusedBlobs {
        const Term *term; /* borrowed */
        LongList *list;   /* borrowed */
        RegistryRead read;
        RegistryWrite write;
        LoopTimer timer;
        LoopTimer resume;   /* set while the scan waits for `list` to become free */
        HashMap unused;     /* Blob.node, by hash: contents with no reference found so far */
        int64_t scanned_at; /* revision of the previous scan, even in an earlier term; 0 = none */
        int64_t revision;   /* of this scan */
        /* A scan has seen the record SECRET_NOTICE_HASH, so some secrets have old versions. The engine
         * then calls unused_secrets_scan() and clears this flag. */
        bool has_secret_notice;
} UnusedBlobs;

/* Set up. It borrows `term` and `list`. */
void unused_blobs_init(UnusedBlobs *blobs, const Term *term, LongList *list);

/* This machine has become the leader: schedule the first scan. */
void unused_blobs_begin(UnusedBlobs *blobs);

/* This machine no longer leads: cancel the requests in flight. */
void unused_blobs_end(UnusedBlobs *blobs);

/* Free everything. No request may be in flight. */
void unused_blobs_done(UnusedBlobs *blobs);

/* unused-secrets.c: removes the versions of secrets that are not current, and that no unit file
 * pins. A unit's former contents do not keep a version, because a password that was replaced should
 * disappear. */

/* State of the scan for unused versions of secrets. Embed it; call unused_secrets_init() once. */
typedef struct UnusedSecrets {
        const Term *term; /* borrowed */
        RegistryRead read;
        RegistryWrite write;
        StrList unused; /* "NAME VERSION" of each version that the last scan found unused */
        /* The remaining members belong to the scan that is under way. */
        Term scan_term;         /* the term it began in; a read may end too late to be cancelled */
        int64_t files_revision; /* of the newest file in the view */
        StrList pinned;         /* "NAME VERSION" of the versions that unit files pin, sorted */
        StrList current; /* the current versions, likewise; only "NAME" if the record is damaged */
} UnusedSecrets;

/* Set up. It borrows `term`. */
void unused_secrets_init(UnusedSecrets *secrets, const Term *term);

/* Begin a scan, unless one is under way. It removes the versions that the previous scan also found
 * unused. Call it while the view is complete. */
void unused_secrets_scan(UnusedSecrets *secrets, const Cluster *cluster);

/* This machine no longer leads: cancel the requests in flight. */
void unused_secrets_end(UnusedSecrets *secrets);

/* Free everything. No request may be in flight. */
void unused_secrets_done(UnusedSecrets *secrets);

/* compact.c: compacts etcd's history while this machine leads (etcd_compact_after). Once a period it
 * notes the store's revision and compacts up to the one noted before, so one to two periods of history
 * remain. */

/* State of the periodic compaction. Embed it; call compactor_init() once. It owns no memory. */
typedef struct Compactor {
        const Term *term; /* borrowed */
        RegistryRead read;
        StoreRequest request;
        LoopTimer timer;
        uint64_t period_us; /* 0 = off */
        int64_t noted;      /* the revision a period ago; 0 = none */
        int64_t compacted;  /* the revision last compacted to; 0 = none */
} Compactor;

/* Set up, with compaction off. It borrows `term`. */
void compactor_init(Compactor *compactor, const Term *term);

/* Set the period; 0 = off. Less than a second counts as one. */
void compactor_set_period(Compactor *compactor, uint64_t period_us);

/* Call it when a term has begun or ended. Cancels what is in flight. */
void compactor_restart(Compactor *compactor);

/* stopped-copies.c: A unit that was taken from its machine and has no new one may still be stopping on
 * the old one. PlacementRecord.left names those machines. The leader polls the unit's state on them,
 * one read at a time, since a watch for each would not scale to stopping thousands of units. It removes
 * a machine from the list once the unit has no state there. If the unit gets a new machine before that,
 * the new machine's agent does the waiting (ScheduleRecord.after). */

/* State of the polling. Embed it; call stopped_copies_init() once. */
typedef struct StoppedCopies {
        const Term *term; /* borrowed */
        Cluster *cluster; /* borrowed; may be rebuilt at any time */
        RegistryRead read;
        LoopTimer timer; /* runs between two polls, a second apart */
        List due;        /* ClusterUnitExtra.left_due_node: units to read */
        char *unit;      /* owned: the unit whose state is being read, or NULL */
        char *machine;   /* owned: the machine of that state, or NULL */
} StoppedCopies;

/* Set up. It borrows `term` and `cluster`. */
void stopped_copies_init(StoppedCopies *copies, const Term *term, Cluster *cluster);

/* Poll if a second has passed. Call it in every turn of the loop in which the view is complete and
 * matches the store, i.e. no commit is in flight. */
void stopped_copies_turn(StoppedCopies *copies);

/* Stop reading: the view is no longer valid, or this machine no longer leads. */
void stopped_copies_stop(StoppedCopies *copies);
