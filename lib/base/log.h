/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The log: one line per event, with the unit and the machine concerned as fields. main decides once
 * where the lines go: to the journal (fleetd under systemd) or to stderr as plain text. Levels are
 * those of syslog(3). Code in lib/ logs at debug at most; the loop's entry points in agent, engine,
 * api and fleetd are the logging layer.
 */

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <syslog.h>

/* What a line is about; each may be NULL. They become FLEET_UNIT=, FLEET_MACHINE=, FLEET_USER= and
 * FLEET_ACTION= in the journal. */
typedef struct LogSubject {
        const char *unit;         /* unit name */
        const char *machine;      /* machine ID */
        const char *user;         /* the client of the API... */
        const char *action;       /* ...and what it has done */
        const char *const *units; /* further units, LOG_UNITS_MAX at most */
        size_t n_units;
} LogSubject;

enum {
        LOG_UNITS_MAX = 32,                    /* of LogSubject.units */
        LOG_TEXT_BYTES = 2048,                 /* longer text is truncated */
        LOG_LINE_BYTES = LOG_TEXT_BYTES + 512, /* with level and unit */
};

/* Writes a line. It gets the priority, the subject (never NULL) and the text without a newline. The
 * loop calls it, so the daemon's sink must not block. */
typedef void (*LogSink)(int priority, const LogSubject *subject, const char *text);

/* Send all further lines to `sink`; NULL restores the default, plain lines on stderr. */
void log_set_sink(LogSink sink);

/* Format a line for people, "LEVEL text" or "LEVEL unit: text", with its newline, truncated to
 * `n_bytes`. Returns its length. */
size_t log_format(char *ret_line, size_t n_bytes, int priority, const LogSubject *subject,
                  const char *text);

/* The default sink: writes such lines to stderr and blocks until they are written. Other sinks may
 * call it. */
void log_to_stderr(int priority, const LogSubject *subject, const char *text);

/* Drop lines less important than `priority` (default LOG_INFO). */
void log_set_max_priority(int priority);

/* Are lines of this priority logged? Ask before computing much just for the log. */
bool log_is_shown(int priority);

/* Log one line. `subject` may be NULL. Text over 2 kB is truncated. */
void log_about(int priority, const LogSubject *subject, const char *format, ...)
        __attribute__((format(printf, 3, 4)));

/* Log one line that is not about a unit or a machine. */
void log_line(int priority, const char *format, ...) __attribute__((format(printf, 2, 3)));

/* Log one line about a unit. */
void log_unit(int priority, const char *unit, const char *format, ...)
        __attribute__((format(printf, 3, 4)));

/* Limits how many lines a peer can cause in the log. */

/* The events of the current minute, which begins with the first of them; zeroed is none. */
typedef struct RateLimit {
        uint64_t since_us;
        unsigned n_events; /* passed or not */
} RateLimit;

/* Count an event. Returns whether it is among the first `n_max` of its minute. `ret_n_dropped` is how
 * many did not pass since the last one that did; 0 unless this one passes. */
bool rate_limit_pass(RateLimit *limit, unsigned n_max, uint64_t now_us, unsigned *ret_n_dropped);
