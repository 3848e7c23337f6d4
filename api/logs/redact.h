/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Keeps the arguments of processes, which may be secrets, and the environment and memory of one that
 * dumped core (systemd-coredump(8)) from readers who are not admins. journalctl cannot leave out
 * fields, only list those to show, and systemctl cannot leave out processes, so their output is
 * filtered as it passes. Pure. */

#include "lib/model/entity/logs.h"

enum { REDACT_HELD_BYTES = 96 }; /* a field's name has at most 64, and some punctuation before it */

/* Where in the output the next byte is. */
typedef enum RedactState {
        REDACT_OFF, /* no filtering: the reader is an admin, or the format adds no fields */
        REDACT_VERBOSE_NAME,
        REDACT_VERBOSE_VALUE,
        REDACT_JSON_OUTSIDE, /* between entries */
        REDACT_JSON_NAME,
        REDACT_JSON_VALUE,
        REDACT_JSON_STRING,
        REDACT_JSON_ESCAPE,
        REDACT_STATUS_LINE, /* at its beginning */
        REDACT_STATUS_INDENT,
        REDACT_STATUS_BRANCH,
        REDACT_STATUS_PID,
        REDACT_STATUS_PROGRAM,
        REDACT_STATUS_REST,
} RedactState;

/* Zeroed, it lets everything pass. */
typedef struct Redactor {
        RedactState state;
        bool is_omitted; /* the current field, or the rest of the line, is being left out */
        bool has_member; /* JSON: a field of this entry has been written */
        size_t depth;    /* JSON: the number of open arrays */
        size_t n_held;   /* bytes held back until the field's name is complete */
        char held[REDACT_HELD_BYTES];
} Redactor;

/* Remove the sensitive fields from logs->fields, which `logs` must own, and prepare the redactor for
 * the kind and format of the output. Returns 0 or -ENOMEM. */
[[nodiscard]] int redact_request(LogsRequest *logs, Redactor *ret_redactor);

/* Filter the next piece of output into `out`, which has room for n_bytes + REDACT_HELD_BYTES. Returns
 * the number of bytes written. */
size_t redact(Redactor *redactor, const char *bytes, size_t n_bytes, char *out);
