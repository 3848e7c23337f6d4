/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The leader removes from the store what nothing refers to any more. */

#include "engine/term.h"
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
        uint64_t n_removed; /* in total */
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

/* unused-secrets.c: the versions of secrets that are not current, and that no unit file pins. The former
 * contents in a unit's history keep none: a password that was replaced is meant to go. */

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
