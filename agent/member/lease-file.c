/* SPDX-License-Identifier: Apache-2.0 */

/* The lease file: the lease ID in hexadecimal, the machine ID and the key prefix, one per line.
 *
 * The lease ID also identifies the store: stores draw IDs at random from 2^63, so no other store
 * knows this one, except a store that the records were moved to, which keeps the ID on purpose.
 */

#include "agent/member/lease-file.h"

#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "lib/base/macro.h"
#include "lib/base/system/file.h"

enum { TEXT_BYTES = 1024 /* a lease ID, a machine ID, and a prefix of at most 256 bytes */ };

/* Replaces the lease in the file; an epoch other than 0 follows. */
static const char set_back_note[] = "set back\n";

/* Removes the first line from the text and returns it. */
static const char *next_line(char **text) {
        return strsep(text, "\n") ?: "";
}

EarlierRun lease_file_read(const char *path, const char *machine, const char *prefix) {
        _cleanup_(fd_closep) const int fd = open(path, O_RDONLY | O_CLOEXEC);
        char text[TEXT_BYTES] = "", *rest = text;
        EarlierRun run = { 0 };
        const char *line;

        if (fd < 0 || read(fd, text, sizeof(text) - 1) <= 0)
                return run;
        if (strncmp(text, set_back_note, strlen(set_back_note)) == 0)
                return (EarlierRun){ .was_set_back = true,
                                     .epoch = strtoull(text + strlen(set_back_note), NULL, 10) };
        if (sscanf(next_line(&rest), "%" SCNx64, (uint64_t *)&run.lease) != 1 || run.lease <= 0)
                return (EarlierRun){ 0 };

        line = next_line(&rest);
        if (*line == '\0')
                return run;

        (void)snprintf(run.machine, sizeof(run.machine), "%s", line);
        run.is_other_cluster = !streq(next_line(&rest), prefix);
        run.is_foreign = run.is_other_cluster || !streq(line, machine);
        return run;
}

void lease_file_note_set_back(const char *path, uint64_t epoch) {
        char text[TEXT_BYTES];

        (void)snprintf(text, sizeof(text), "%s%" PRIu64 "\n", set_back_note, epoch);
        if (file_write(path, text, strlen(epoch > 0 ? text : set_back_note), 0600) < 0)
                (void)unlink(path);
}

int lease_file_write(const char *path, int64_t lease, const char *machine, const char *prefix) {
        char text[TEXT_BYTES];
        int n = snprintf(text, sizeof(text), "%" PRIx64 "\n%s\n%s\n", (uint64_t)lease, machine,
                         prefix);

        if (n < 0 || (size_t)n >= sizeof(text))
                return -ENAMETOOLONG;
        return file_write(path, text, (size_t)n, 0600);
}
