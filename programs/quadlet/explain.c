/* SPDX-License-Identifier: Apache-2.0 */

/* Finds podman's error line in the journal of the unit, or of a network, volume or image that it uses.
 * Quoting the unit's journal in its reason reveals nothing: the role "view" may read both. */

#include <inttypes.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/host/files/generated.h"
#include "machine/podman.h"
#include "programs/quadlet/task.h"

enum { LINE_MAX_BYTES = 400 };

static uint64_t written_at_us(const char *path) {
        struct stat status;

        if (stat(path, &status) < 0)
                return 0;
        return (uint64_t)status.st_mtim.tv_sec * 1000000 + (uint64_t)status.st_mtim.tv_nsec / 1000;
}

/* Reads the journal since the service was last prepared or loaded, which happens before its start. The
 * invocation ID cannot be used: with Restart=, the service has the next one by now. */
static int read_journal(const Task *task, Buf *out) {
        char path[PATH_MAX], since[48];
        /* Only podman's own output: the container's output has another _TRANSPORT. */
        const char *argv[7 + 2 * ELEMENTSOF(task->sources)] = {
                "journalctl", "--quiet", "--output=cat", "--lines=200", since, "_TRANSPORT=stdout"
        };
        const char *service = task->sources->service.text, **next = argv + 6;
        const bool is_system = streq(task->manager, "--system");
        const uint64_t prepared_us = written_at_us(
                task_join(task->quadlet_directory, task->name, generated_service, path));
        const uint64_t loaded_us = written_at_us(
                task_join(task->units_directory, ".", service, path));

        if (prepared_us == 0)
                return -ENOENT;
        (void)snprintf(since, sizeof(since), "--since=@%" PRIu64 "us",
                       loaded_us > prepared_us ? loaded_us : prepared_us);
        for (size_t i = 0; i < task->n_sources; i++)
                if (i == 0 || task->sources[i].is_installed_here) {
                        *next++ = is_system ? "--unit" : "--user-unit";
                        *next++ = task->sources[i].service.text;
                }

        /* journald may not have read the line yet. Only root can wait for it with --sync. */
        if (is_system)
                (void)podman_run((const char *[]){ "journalctl", "--sync", NULL }, STDOUT_FILENO,
                                 out);
        return podman_run(argv, STDOUT_FILENO, out);
}

/* Cuts off the line that podman quotes when it cannot parse an environment file. The line may be a
 * secret, and a reason spreads further than the journal: into the store, and the logs of CI. */
static void drop_file_content(char *line) {
        static const char prefix[] = "Error: parsing file \"";
        char *name_end = begins_with(line, prefix) ? strchr(line + strlen(prefix), '"') : NULL;

        if (name_end && strchr(name_end + 1, '"'))
                name_end[1] = '\0';
}

int task_explain(const Task *task, Diag *line) {
        _cleanup_(buf_done) Buf journal = buf_make(PODMAN_OUTPUT_MAX_BYTES);
        int r = read_journal(task, &journal);

        /* Take the first error; later ones come from cleaning up. */
        for (char *rest = journal.data, *text; r == 0 && (text = strsep(&rest, "\n"));)
                if (begins_with(text, "Error: ")) {
                        drop_file_content(text);
                        task_mask(task, text, LINE_MAX_BYTES);
                        return diag_set(line, 0, "%s", text);
                }
        return r > 0 ? -EIO : r;
}
