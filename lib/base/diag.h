/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* An error message for people. Functions whose failures people read (unit files, configuration, request
 * bodies, fleetctl) set a message besides returning an error code; others only return a code. */

#include <stdarg.h>

/* The message; zeroed is "none". Longer text is truncated. */
typedef struct Diag {
        char message[512]; /* NUL-terminated */
} Diag;

/* Set the message and return `code`, so that `return diag_set(diag, -EINVAL, "...")` is one
 * statement. `diag` may be NULL. */
int diag_set(Diag *diag, int code, const char *format, ...) __attribute__((format(printf, 3, 4)));

/* Prefix the message, to give "<context>: <message>". Returns `code`. `diag` may be NULL. */
int diag_wrap(Diag *diag, int code, const char *format, ...) __attribute__((format(printf, 3, 4)));

/* The message, or if there is none, the text of the negative errno. `diag` may be NULL. */
const char *diag_cause(const Diag *diag, int error);
