/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The log: one line per event, with the unit and the machine concerned as fields. main() decides once
 * where the lines go: to the journal (fleetd under systemd) or to stderr as plain text. Levels are
 * those of syslog(3). With few exceptions, code in lib/ logs only at debug level, and leaves the rest
 * to the loop's callbacks in agent, engine, api and fleetd. */

#include <stddef.h>
#include <stdint.h>
#include <syslog.h>

/* What a line is about; each may be NULL. They become FLEET_UNIT=, FLEET_MACHINE=, FLEET_USER= and
 * FLEET_ACTION= in the journal. */
typedef struct LogSubject {
        const char *unit;         /* unit name */
        const char *machine;      /* machine ID */
        const char *user;         /* the client of the API */
        const char *action;       /* what that client has done */
        const char *const *units; /* further units, LOG_UNITS_MAX at most */
        size_t n_units;
} LogSubject;

enum {
        LOG_UNITS_MAX = 32,                    /* most entries in LogSubject.units */
        LOG_TEXT_BYTES = 2048,                 /* longer text is truncated */
        LOG_LINE_BYTES = LOG_TEXT_BYTES + 512, /* a whole line: level, unit and text */
};

/* Writes a line of the log, given its priority, its subject (never NULL) and its text without a
 * newline. It is called from the event loop, so the daemon's sink must not block. */
typedef void (*LogSink)(int priority, const LogSubject *subject, const char *text);

/* Send all further lines to `sink`; NULL restores the default, plain lines on stderr. */
void log_set_sink(LogSink sink);

/* Format a line for people, "LEVEL text" or "LEVEL unit: text", with its newline, truncated to
 * `n_bytes`. Returns its length. */
size_t log_format(char *ret_line, size_t n_bytes, int priority, const LogSubject *subject,
                  const char *text);

/* The default sink: writes the lines of log_format() to stderr, and blocks until they are written.
 * Other sinks may call it. */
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

/* Counts the events of one minute, which starts at the first event. Zeroed means no events yet. */
typedef struct RateLimit {
        uint64_t since_us;
        unsigned n_events; /* including the events that were over the limit */
} RateLimit;

/* Count an event. Returns true if it is among the first `n_max` of its minute. In that case
 * `ret_n_dropped` is the number of events dropped since the last one that passed; otherwise it is 0. */
bool rate_limit_pass(RateLimit *limit, unsigned n_max, uint64_t now_us, unsigned *ret_n_dropped);
