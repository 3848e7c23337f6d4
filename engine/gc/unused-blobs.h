/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Removes contents under kept/ that no version of a unit refers to: former unit files, and attached
 * files. The leader scans for them once an hour, since nothing waits for the space. */

#include "engine/term.h"
#include "engine/view/long-list.h"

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
        /* A scan has seen SECRET_NOTICE_HASH, which it leaves to unused-secrets.h. The owner clears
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
