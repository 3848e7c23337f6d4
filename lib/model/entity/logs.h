/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* A logs request asks for the output of journalctl or systemctl for units on one machine (GET journal
 * and GET status in docs/reference/api.md). Its command line is the same whether fleetd runs it or SSH
 * does. */

#include <stdint.h>

#include "lib/base/collections/strlist.h"
#include "lib/model/json/schema.h"

enum { LOGS_UNITS_MAX = 64 }; /* most units in one logs request */

/* Which program runs. */
typedef enum LogsKind {
        LOGS_JOURNAL,
        LOGS_STATUS,
} LogsKind;

/* What to read. Everything is borrowed. The members from `lines` on apply to journals only; each string
 * may be NULL, for journalctl's default. */
typedef struct LogsRequest {
        LogsKind kind;
        const StrList *units; /* 1 to LOGS_UNITS_MAX names */
        bool is_of_user;      /* the units belong to the user's systemd */
        /* With LOGS_STATUS: show the first unit's last health check result instead. */
        bool is_health;

        const char *lines;  /* how many of the last entries: a number, or "all" */
        const char *since;  /* a time, see systemd.time(7) */
        const char *after;  /* the cursor of an entry */
        const char *output; /* a format of journalctl */
        const char *fields; /* for formats that show fields: only these, at full length */
        const char *grep;   /* only entries whose message matches this pattern */
        bool follows;
        /* Unless `to_ms` is 0, show only this time range, which is part of a stay (stays.h).
         * Not combined with `since`, `after` or `follows`. Both times are inclusive, and since the
         * epoch. */
        uint64_t from_ms, to_ms;
        /* If set, follow the journal of this machine ID across all boots. In a container, a sandboxed
         * service may see the host's boot ID, which no entry has. */
        const char *any_boot_of;
} LogsRequest;

/* Append the command line. No value can become a flag. Returns 0 or -ENOMEM. */
[[nodiscard]] int logs_words(const LogsRequest *logs, StrList *words);

/* Do the entries come newest first? They do for the last lines of a time range, or of the matches:
 * without --reverse, systemd 252 would print the first lines, or search only the last ones. */
bool logs_is_reversed(const LogsRequest *logs);

/* Is the requested output format text? The API cannot carry any other. */
bool logs_is_text(const LogsRequest *logs);

/* One line of the API's reply: some output, or the end. */
typedef struct LogsPiece {
        const char *out; /* a piece of standard output, or NULL */
        const char *err; /* a piece of standard error, or NULL */
        bool is_end;
        uint8_t exit_code; /* valid if `is_end` */
} LogsPiece;
DECLARE_ENTITY(LogsPiece, logs_piece)
