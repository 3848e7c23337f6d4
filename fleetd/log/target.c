/* SPDX-License-Identifier: Apache-2.0 */

/* A process has one log target, as it has one log sink (lib/base/log.c). */

#include "fleetd/log/target.h"

#include <endian.h>
#include <stdio.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <unistd.h>

#include "fleetd/log/flow.h"
#include "fleetd/log/output.h"
#include "lib/base/macro.h"
#include "lib/base/system/datagram.h"

/* ---- the journal
 *
 * Each line becomes an entry with PRIORITY=, MESSAGE=, and, if it is about a unit or machine,
 * FLEET_UNIT= and FLEET_MACHINE= (systemd.journal-fields(7)), so that `journalctl
 * FLEET_UNIT=web.service` shows what fleet did with that unit.
 *
 * This speaks journald's native protocol (systemd.io/JOURNAL_NATIVE_PROTOCOL), because
 * sd_journal_sendv(3) waits without limit for a journald that hangs. Every field uses the form
 * whose value may hold anything, including newlines: name, newline, length as 64-bit little endian,
 * value, newline. Each entry gets a socket of its own: so no descriptor stays open, and entries
 * that journald has not read yet do not count against the buffer limit of one socket.
 */

/* The socket on which journald receives entries. */
#define JOURNAL_PATH "/run/systemd/journal/socket"

enum {
        FIELDS_MAX = 7 + LOG_UNITS_MAX,
        FIELD_PARTS = 4,
};

typedef struct Entry {
        struct iovec parts[FIELDS_MAX * FIELD_PARTS];
        uint64_t lengths[FIELDS_MAX];
        size_t n_fields;
} Entry;

/* `name` ends with a newline; a NULL `value` adds no field. Both are borrowed. */
static void entry_add(Entry *entry, const char *name, const char *value) {
        struct iovec *parts = entry->parts + entry->n_fields * FIELD_PARTS;
        uint64_t *length = entry->lengths + entry->n_fields;

        if (!value)
                return;

        *length = htole64(strlen(value));
        parts[0] = (struct iovec){ (void *)name, strlen(name) };
        parts[1] = (struct iovec){ (void *)length, sizeof(*length) };
        parts[2] = (struct iovec){ (void *)value, strlen(value) };
        parts[3] = (struct iovec){ (void *)"\n", 1 };
        entry->n_fields++;
}

/* If the journal's queue is full, waits for room until `until_us`. Returns 0, -EAGAIN if it stayed
 * full, or another negative errno. */
static int journal_send(const char *path, int priority, const LogSubject *subject, const char *text,
                        uint64_t until_us) {
        const char level[] = { (char)('0' + (priority & LOG_PRIMASK)), '\0' };
        Entry entry = { .n_fields = 0 };
        struct msghdr message = { .msg_iov = entry.parts };
        int fd, r;

        entry_add(&entry, "MESSAGE\n", text);
        entry_add(&entry, "PRIORITY\n", level);
        entry_add(&entry, "SYSLOG_IDENTIFIER\n", program_invocation_short_name);
        entry_add(&entry, "FLEET_UNIT\n", subject->unit);
        entry_add(&entry, "FLEET_MACHINE\n", subject->machine);
        entry_add(&entry, "FLEET_USER\n", subject->user);
        entry_add(&entry, "FLEET_ACTION\n", subject->action);
        for (size_t i = 0; i < subject->n_units && i < LOG_UNITS_MAX; i++)
                entry_add(&entry, "FLEET_UNIT\n", subject->units[i]);
        message.msg_iovlen = entry.n_fields * FIELD_PARTS;

        fd = datagram_open(path);
        if (fd < 0)
                return fd;
        do /* another sender may fill the queue first */
                r = sendmsg(fd, &message, MSG_NOSIGNAL) < 0 ? -errno : 0;
        while (r == -EAGAIN && nonblock_wait(fd, until_us));
        (void)close(fd);
        return r;
}

/* ---- the target */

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

static bool target_write(int priority, const LogSubject *subject, const char *text,
                         uint64_t until_us, void *) {
        char line[LOG_LINE_BYTES];
        int r, n;

        if (!target.journal)
                return stderr_write(line, log_format(line, sizeof(line), priority, subject, text),
                                    until_us);
        r = journal_send(target.journal, priority, subject, text, until_us);
        if (r == 0 || r == -EAGAIN)
                return r == 0;

        /* A service with its own root directory may not reach the journal's socket. It still has the
         * stream that systemd opened as stderr, with the priority as a prefix (sd-daemon(3)). */
        n = snprintf(line, sizeof(line), "<%d>%s\n", priority & LOG_PRIMASK, text);
        return n > 0 && stderr_write(line, (size_t)n, until_us);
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
