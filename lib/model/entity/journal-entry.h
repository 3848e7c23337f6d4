/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* An entry of systemd's journal, as `journalctl --output=json` prints it. */

#include <stdint.h>

#include "lib/base/collections/strlist.h"
#include "lib/base/diag.h"

/* The fields that the decoder needs, for --output-fields. */
extern const char journal_entry_fields[];

/* One entry. Strings are owned, except `unit`. All but `cursor` may be NULL, and may hold any byte. */
typedef struct JournalEntry {
        uint64_t wall_us; /* when the journal received it */
        const char *cursor;
        const char *unit; /* the unit that wrote the entry, or that the entry is about */
        const char *hostname;
        const char *program;
        const char *pid;
        const char *message;
        bool is_of_supervisor; /* written by systemd, podman or fleet, not by the unit's program */
        bool is_podman_event;  /* such as "container start", with all its labels */
} JournalEntry;

/* Free the members and zero them. */
void journal_entry_done(JournalEntry *entry);

/* Read an entry from the journal of `units`. JournalEntry.unit is borrowed from that list. Returns 0,
 * -ENOMEM, or -EBADMSG with a message. */
[[nodiscard]] int journal_entry_decode(const char *json, size_t n_bytes, const StrList *units,
                                       JournalEntry *ret_entry, Diag *diag);
