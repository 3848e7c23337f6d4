/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetd/boot/disk.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "lib/base/system/durable.h"
#include "lib/base/system/file.h"
#include "lib/base/system/state.h"
#include "lib/loop/child.h"

/* What precedes the answer of a task. */
typedef struct Outcome {
        int64_t status;
        uint64_t n_bytes;
} Outcome;

typedef struct ScheduleDisk {
        AgentDisk base;
        Loop *loop;          /* borrowed */
        AgentDiskTask *task; /* borrowed; or NULL */
        Child *child;        /* owned; or NULL */
        /* Owned; a mapping, since few of its pages are used, and none is to stay in the heap. */
        Outcome *outcome;
        size_t n_mapped_bytes;

} ScheduleDisk;

/* In the child */

static int disk_read(AgentDisk *base, Buf *out) {
        const int fd = open(state_path(STATE_SCHEDULE).text, O_RDONLY | O_CLOEXEC | O_NOCTTY);
        const int r = fd < 0 ? -errno : buf_append_fd(out, fd);

        (void)base;
        if (fd >= 0)
                (void)close(fd);
        return r;
}

static int disk_write(AgentDisk *base, const char *bytes, size_t n_bytes) {
        (void)base;
        return bytes ? durable_write(state_path(STATE_SCHEDULE).text, bytes, n_bytes, 0600)
                     : state_remove(STATE_SCHEDULE, NULL);
}

static void child_run(int fd, void *userdata) {
        ScheduleDisk *disk = userdata;
        _cleanup_(buf_done) Buf answer = buf_make(disk->task->max_answer_bytes);
        Outcome outcome = { disk->task->run(disk->task, &disk->base, &answer) };

        outcome.n_bytes = answer.n_bytes;
        if (file_write_all(fd, &outcome, sizeof(outcome)) == 0)
                (void)file_write_all(fd, answer.data, answer.n_bytes);
}

/* In the daemon */

static void disk_cancel(AgentDisk *base) {
        ScheduleDisk *disk = container_of(base, ScheduleDisk, base);

        disk->child = child_free(disk->child);
        disk->task = NULL;
        if (disk->outcome)
                (void)munmap(TAKE(disk->outcome), disk->n_mapped_bytes);
}

static void on_child_end(size_t n_bytes, void *userdata) {
        ScheduleDisk *disk = userdata;
        AgentDiskTask *task = disk->task;
        Outcome *outcome = TAKE(disk->outcome);
        const size_t n_mapped_bytes = disk->n_mapped_bytes;

        disk_cancel(&disk->base);
        if (n_bytes == sizeof(Outcome) + outcome->n_bytes)
                task->done(task, (int)outcome->status, (char *)(outcome + 1), outcome->n_bytes);
        else
                task->done(task, -EIO, "", 0);
        (void)munmap(outcome, n_mapped_bytes);
}

static int disk_begin(AgentDisk *base, AgentDiskTask *task) {
        ScheduleDisk *disk = container_of(base, ScheduleDisk, base);
        const size_t n_bytes = sizeof(Outcome) + task->max_answer_bytes;
        void *room = mmap(NULL, n_bytes, PROT_READ | PROT_WRITE,
                          MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
        int r;

        assert(!disk->task);

        if (room == MAP_FAILED)
                return -ENOMEM;
        disk->task = task;
        disk->outcome = room;
        disk->n_mapped_bytes = n_bytes;
        r = child_new(&disk->child, disk->loop,
                      &(ChildWork){ child_run, on_child_end, disk, room, n_bytes });
        if (r < 0)
                disk_cancel(base);
        return r;
}

AgentDisk *schedule_disk_new(Loop *loop) {
        ScheduleDisk *disk = calloc(1, sizeof(*disk));

        if (!disk)
                return NULL;
        disk->base = (AgentDisk){ disk_begin, disk_cancel, disk_read, disk_write };
        disk->loop = loop;
        return &disk->base;
}

AgentDisk *schedule_disk_free(AgentDisk *disk) {
        if (disk) {
                disk_cancel(disk);
                free(container_of(disk, ScheduleDisk, base));
        }
        return NULL;
}
