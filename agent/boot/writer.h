/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Keeps the schedule on disk up to date, in rounds that no step of a unit waits for.
 *
 *   IDLE --outdated--> DUE --a second later--> WRITING --the file is written--> IDLE
 *                                               |   ^
 *                         the merge lacks these v   |
 *                                              FETCHING
 *
 * Between rounds it holds no memory. A disk that hangs keeps it in WRITING, with one task. */

#include "agent/boot/copy.h"
#include "agent/boot/disk.h"
#include "agent/core/unit.h"

/* The stages above. */
typedef enum WriterPhase {
        WRITER_IDLE,
        WRITER_DUE,
        WRITER_WRITING,
        WRITER_FETCHING,
        WRITER_CLOSED,
} WriterPhase;

/* What the next round does. */
typedef enum WriterNeed {
        WRITER_NOTHING,
        WRITER_COMPLETE, /* fetch what the last round could not, once the store is back */
        WRITER_WRITE,
        WRITER_DELETE,
} WriterNeed;

/* The writer's state. Set the members above "Private", and zero the rest. */
typedef struct Writer {
        Agent *agent;    /* borrowed */
        AgentDisk *disk; /* borrowed */
        int (*pack_extra)(Buf *out, void *userdata);
        char *cluster; /* owned */
        uint64_t max_age_us;

        /* Private */
        WriterPhase phase;
        WriterNeed need;
        WriterNeed doing; /* what the round in progress does */
        LoopTimer timer;  /* ends DUE; in WRITING, reports a disk that hangs */
        LoopTimer grace;  /* set while the agent's close waits for the last round */
        AgentDiskTask task;
        RegistryRead read;
        Buf head;          /* the assignments of this round */
        Buf fetched;       /* the contents fetched for those assignments */
        StrList missing;   /* keys still to fetch, taken from the end */
        unsigned n_merges; /* of this round */
        bool is_last;      /* the next merge writes the file even if contents are missing */
        bool keeps_extra;
        bool knows_host; /* the host has been ready at least once */
        bool is_deleted; /* nothing is written any more */
        uint64_t begun_us, delay_us;
        uint64_t contact_s, noted_s; /* last store contact; its value when the last round began */
        unsigned n_failures;
        int error; /* the last error that was logged, or 0 */
} Writer;

/* The machine and cluster that the file is written for. The strings are borrowed. */
CopyOwner writer_owner(const Writer *writer);

/* Note that the schedule has changed, so that the file is written again. */
void writer_outdate(Writer *writer);

/* Delete the file, and write none from now on. */
void writer_delete(Writer *writer);

/* Call every turn in which the disk has no other task. */
void writer_turn(Writer *writer);

/* Write pending changes because the agent closes. Agent.scope waits for that, but only briefly. */
void writer_close(Writer *writer);

/* Free the members. */
void writer_done(Writer *writer);
