/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The journals of several units or machines as one, in chronological order. */

#include <stdint.h>

#include "fleetctl/remote/place.h"
#include "lib/base/buf.h"
#include "lib/base/collections/list.h"
#include "lib/model/entity/journal-entry.h"
#include "lib/model/entity/logs.h"

/* Print the journals of these units and of `places->formers`, and any errors; call places_read() first.
 * Units without a name or a machine are left out. A machine that fails does not stop the others. A
 * single unit on a single machine gets no headings. Returns the first nonzero exit code, or 0. */
[[nodiscard]] int journals_print(Cli *cli, const LogsRequest *logs, const Unit *units,
                                 size_t n_units, Places *places);

/* Does podman log events for this unit that are to be left out? Only journals_print() can do that. */
bool journals_skip_events(const Cli *cli, const char *unit);

/* --- entry-format.c: how an entry is printed: as journalctl would, after a heading. */

/* One of journalctl's formats. */
typedef struct EntryFormat {
        const char *name;
        bool is_json;    /* the entry is passed on as it came, without a heading */
        bool has_origin; /* time, host and program come before the message */
        bool is_iso;     /* the time has year and zone */
        bool is_precise; /* the time has microseconds */
} EntryFormat;

/* The names of the formats, for messages. */
extern const char entry_format_names[];

/* Find a format by name. Returns NULL if journals cannot be merged in it. */
const EntryFormat *entry_format_find(const char *name);

/* Append the entry as plain text in local time, with `heading` before each of its lines, and no
 * final newline. Errors as buf_append(). */
[[nodiscard]] int entry_format_append(const EntryFormat *format, const JournalEntry *entry,
                                      const char *heading, Buf *out);

/* Like entry_format_append(), for a single journal, as journalctl prints it: no heading or colours, and
 * further lines indented. The format `cat` is left unchanged unless stdout is a terminal. */
[[nodiscard]] int entry_format_append_alone(const EntryFormat *format, const JournalEntry *entry,
                                            Buf *out);

/* --- Merges queues of lines by the time at which they were written. Each queue keeps its own
 * order, whatever its clock does. Pure: the time is an input. */

/* A line in a queue. */
typedef struct MergeLine {
        ListNode node;
        uint64_t written_us; /* on its machine's clock */
        uint64_t due_us;     /* on our clock: when to stop waiting for earlier lines */
        char text[];
} MergeLine;

/* The lines of one source. Zeroed is empty; it must not be moved while it has lines. */
typedef struct MergeQueue {
        List lines;
        size_t n_bytes; /* memory used by the lines */
        bool is_open;   /* more lines may come; set by the owner */
} MergeQueue;

/* Append a copy of `text`. */
void merge_queue_add(MergeQueue *queue, const char *text, uint64_t written_us, uint64_t due_us);

/* Remove and return the earliest line, if no earlier line can still arrive or any line has reached its
 * `due_us`. Otherwise returns NULL. The caller frees the line. */
MergeLine *merge_take(MergeQueue *queues, size_t n_queues, uint64_t now_us);
