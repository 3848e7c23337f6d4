/* SPDX-License-Identifier: Apache-2.0 */

/* Each line becomes an entry with PRIORITY=, MESSAGE=, and, if it is about a unit or machine,
 * FLEET_UNIT= and FLEET_MACHINE= (systemd.journal-fields(7)), so that `journalctl
 * FLEET_UNIT=web.service` shows what fleet did with that unit.
 *
 * This speaks journald's native protocol (systemd.io/JOURNAL_NATIVE_PROTOCOL), because
 * sd_journal_sendv(3) waits without limit for a journald that hangs. Every field uses the form
 * whose value may hold anything, including newlines: name, newline, length as 64-bit little endian,
 * value, newline. Each entry gets a socket of its own: so no descriptor stays open, and entries
 * that journald has not read yet do not count against the buffer limit of one socket.
 */

#include "fleetd/log/journal.h"

#include <endian.h>
#include <errno.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/uio.h>
#include <unistd.h>

#include "fleetd/log/nonblock.h"
#include "lib/base/system/datagram.h"

enum {
        FIELDS_MAX = 7 + LOG_UNITS_MAX,
        FIELD_PARTS = 4,
};

typedef struct Entry {
        struct iovec parts[FIELDS_MAX * FIELD_PARTS];
        uint64_t lengths[FIELDS_MAX];
        size_t n_fields;
} Entry;

static struct iovec part_make(const void *data, size_t n_bytes) {
        return (struct iovec){ .iov_base = (void *)data, .iov_len = n_bytes };
}

/* `name` ends with a newline; a NULL `value` adds no field. Both are borrowed. */
static void entry_add(Entry *entry, const char *name, const char *value) {
        struct iovec *parts = entry->parts + entry->n_fields * FIELD_PARTS;
        uint64_t *length = entry->lengths + entry->n_fields;

        if (!value)
                return;

        *length = htole64(strlen(value));
        parts[0] = part_make(name, strlen(name));
        parts[1] = part_make(length, sizeof(*length));
        parts[2] = part_make(value, strlen(value));
        parts[3] = part_make("\n", 1);
        entry->n_fields++;
}

int journal_send(const char *path, int priority, const LogSubject *subject, const char *text,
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
