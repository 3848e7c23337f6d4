/* SPDX-License-Identifier: Apache-2.0 */

/* The sink and the level are process-wide state, which lib/ otherwise avoids: a process has only one
 * log, so passing a handle through every function would gain nothing. */

#include "lib/base/log.h"

#include <assert.h>
#include <stdarg.h>
#include <stdio.h>

#include "lib/base/env.h"

size_t log_format(char *ret_line, size_t n_bytes, int priority, const LogSubject *subject,
                  const char *text) {
        static const char names[][8] = {
                "EMERG", "ALERT", "CRIT", "ERROR", "WARN", "NOTICE", "INFO", "DEBUG",
        };
        int n = snprintf(ret_line, n_bytes, "%s %s%s%s\n", names[priority & LOG_PRIMASK],
                         subject->unit ? subject->unit : "", subject->unit ? ": " : "", text);

        assert(n_bytes >= sizeof("\n"));

        if (n < 0)
                return 0;
        if ((size_t)n < n_bytes)
                return (size_t)n;
        ret_line[n_bytes - 2] = '\n';
        return n_bytes - 1;
}

void log_to_stderr(int priority, const LogSubject *subject, const char *text) {
        char line[LOG_LINE_BYTES];

        (void)log_format(line, sizeof(line), priority, subject, text);
        (void)fputs(line, stderr);
}

static LogSink log_sink = log_to_stderr;
static int log_max_priority = LOG_INFO;

void log_set_sink(LogSink sink) {
        log_sink = sink ? sink : log_to_stderr;
}

void log_set_max_priority(int priority) {
        log_max_priority = priority;
}

bool log_is_shown(int priority) {
        return priority <= log_max_priority;
}

__attribute__((format(printf, 3, 0))) static void log_va(int priority, const LogSubject *subject,
                                                         const char *format, va_list args) {
        static const LogSubject nothing;
        char text[LOG_TEXT_BYTES];

        if (!log_is_shown(priority))
                return;
        (void)vsnprintf(text, sizeof(text), format, args);
        log_sink(priority, subject ? subject : &nothing, text);
}

void log_about(int priority, const LogSubject *subject, const char *format, ...) {
        va_list args;

        va_start(args, format);
        log_va(priority, subject, format, args);
        va_end(args);
}

void log_line(int priority, const char *format, ...) {
        va_list args;

        va_start(args, format);
        log_va(priority, NULL, format, args);
        va_end(args);
}

void log_unit(int priority, const char *unit, const char *format, ...) {
        LogSubject subject = { .unit = unit };
        va_list args;

        va_start(args, format);
        log_va(priority, &subject, format, args);
        va_end(args);
}

constexpr uint64_t RATE_PERIOD_US = 60 * US_PER_S;

bool rate_limit_pass(RateLimit *limit, unsigned n_max, uint64_t now_us, unsigned *ret_n_dropped) {
        *ret_n_dropped = 0;
        if (limit->n_events == 0 || now_us - limit->since_us >= RATE_PERIOD_US) {
                if (limit->n_events > n_max)
                        *ret_n_dropped = limit->n_events - n_max;
                *limit = (RateLimit){ .since_us = now_us };
        }
        return ++limit->n_events <= n_max;
}
