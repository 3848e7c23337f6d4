/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* A logs request asks for the output of journalctl or systemctl for units on one machine (GET journal
 * and GET status in docs/api.md). Its command line is the same whether fleetd runs it or SSH does. */

#include <stdint.h>

#include "lib/base/collections/strlist.h"
#include "lib/model/json/schema.h"

enum { LOGS_UNITS_MAX = 64 }; /* of one logs request */

/* Which program runs. */
typedef enum LogsKind {
        LOGS_JOURNAL,
        LOGS_STATUS,
} LogsKind;

/* What to read. Everything is borrowed. The members below the gap apply to journals only; each
 * string may be NULL, for journalctl's default. */
typedef struct LogsRequest {
        LogsKind kind;
        const StrList *units; /* 1 to LOGS_UNITS_MAX names */
        bool is_of_user;      /* they belong to the user's systemd */
        /* Of a status: instead, the result of the last health check of the first unit. */
        bool is_health;

        const char *lines;  /* how many of the last entries: a number, or "all" */
        const char *since;  /* a time, see systemd.time(7) */
        const char *after;  /* the cursor of an entry */
        const char *output; /* a format of journalctl */
        const char *fields; /* for formats that show fields: only these, however long */
        bool follows;
        /* Unless `to_ms` is 0, show only this part of a stay (lib/model/stays.h). It is not
         * combined with `since`, `after` or `follows`. Both times are inclusive, and count from the
         * epoch. */
        uint64_t from_ms, to_ms;
        /* The machine's ID, to follow its journal whatever the boot. In a container, a sandboxed
         * service may see the boot ID of the host, which no entry has. */
        const char *any_boot_of;
} LogsRequest;

/* Append the command line. No value can become a flag. Returns 0 or -ENOMEM. */
int logs_words(const LogsRequest *logs, StrList *words);

/* Do the entries come newest first? They do for the last lines of a stay, because given --since,
 * journalctl of systemd 252 would print the first ones. */
bool logs_is_reversed(const LogsRequest *logs);

/* Can the API carry this output? It carries text only. */
bool logs_is_text(const LogsRequest *logs);

/* One line of the API's reply: some output, or the end. */
typedef struct LogsPiece {
        const char *out; /* of standard output, or NULL */
        const char *err; /* of standard error, or NULL */
        bool is_end;
        uint8_t exit_code; /* at the end */
} LogsPiece;
DECLARE_ENTITY(LogsPiece, logs_piece)
