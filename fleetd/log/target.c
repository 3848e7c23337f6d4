/* SPDX-License-Identifier: Apache-2.0 */

/* A process has one log target, as it has one log sink (lib/base/log.c). */

#include "fleetd/log/target.h"

#include <errno.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "fleetd/log/flow.h"
#include "fleetd/log/journal.h"
#include "fleetd/log/nonblock.h"
#include "lib/base/env.h"
#include "lib/base/log.h"

static struct {
        const char *journal; /* borrowed; NULL = log to stderr */
        Nonblock stderr_way;
        LogFlow flow;
} target = { .stderr_way.fd = STDERR_FILENO };

static bool stderr_write(const char *line, size_t n_bytes, uint64_t until_us) {
        while (n_bytes > 0) {
                ssize_t n;

                if (!nonblock_wait(target.stderr_way.fd, until_us))
                        return false;
                n = nonblock_write(&target.stderr_way, line, n_bytes);
                if (n < 0 && errno != EINTR)
                        return false;
                line += n > 0 ? n : 0;
                n_bytes -= n > 0 ? (size_t)n : 0;
        }
        return true;
}

/* A service with its own root directory may not reach the journal's socket. It still has the stream
 * that systemd opened as stderr, with the priority as a prefix (sd-daemon(3)). */
static bool journal_write(int priority, const LogSubject *subject, const char *text,
                          uint64_t until_us) {
        char line[LOG_LINE_BYTES];
        int r = journal_send(target.journal, priority, subject, text, until_us), n;

        if (r == 0 || r == -EAGAIN)
                return r == 0;

        n = snprintf(line, sizeof(line), "<%d>%s\n", priority & LOG_PRIMASK, text);
        return n > 0 && stderr_write(line, (size_t)n, until_us);
}

static bool target_write(int priority, const LogSubject *subject, const char *text,
                         uint64_t until_us, void *userdata) {
        char line[LOG_LINE_BYTES];

        (void)userdata;
        if (target.journal)
                return journal_write(priority, subject, text, until_us);
        return stderr_write(line, log_format(line, sizeof(line), priority, subject, text),
                            until_us);
}

void log_target_report_lost(void) {
        log_flow_report_lost(&target.flow);
}

static void sink(int priority, const LogSubject *subject, const char *text) {
        log_flow_write(&target.flow, priority, subject, text);
}

static bool stderr_is_journal(void) {
        const char *stream = getenv("JOURNAL_STREAM");
        uintmax_t device, inode;
        struct stat st;

        return stream && sscanf(stream, "%ju:%ju", &device, &inode) == 2 &&
               fstat(STDERR_FILENO, &st) == 0 && st.st_dev == device && st.st_ino == inode;
}

void log_target_set(const char *path) {
        nonblock_close(&target.stderr_way);
        target.journal = path;
        target.flow = (LogFlow){ .env = env_system(),
                                 .target = path ? "the journal" : "standard error",
                                 .write = target_write };
        /* A descriptor that cannot be reopened is still polled for room before each write. */
        if (nonblock_open(&target.stderr_way, STDERR_FILENO) < 0)
                target.stderr_way = (Nonblock){ .fd = STDERR_FILENO };
        log_set_sink(sink);
}

void log_target_start(void) {
        log_target_set(stderr_is_journal() ? JOURNAL_PATH : NULL);
}
