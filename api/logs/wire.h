/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The pure parts of GET journal and GET status: the query, and the text of the reply. */

#include "lib/model/entity/logs.h"

/* A parsed query. It owns the strings of its logs request, and must not be moved. */
typedef struct LogsQuery {
        LogsRequest logs;
        StrList units;
        const char *machine; /* the machine that the client means to ask, or NULL */
        bool is_previous;    /* previous=true: logs.c limits the times to the unit's stay */
} LogsQuery;

/* Free the members. */
void logs_query_done(LogsQuery *query);

/* Parse the text after '?', or NULL, into a zeroed query. The caller calls logs_query_done(),
 * even after an error. Returns 0, -ENOMEM, or -EINVAL with a message. */
[[nodiscard]] int logs_query_parse(LogsQuery *query, const char *text, Diag *diag);

/* The first bytes of a UTF-8 character whose rest has not been read yet. Zeroed, it is empty. */
typedef struct LogsCarry {
        char bytes[3];
        uint8_t n_bytes;
} LogsCarry;

/* Make a string of the carry and the next bytes of a program's output; an unfinished character at
 * their end becomes the new carry. The caller frees the string; NULL = out of memory. */
char *logs_text(LogsCarry *carry, const char *bytes, size_t n_bytes);
