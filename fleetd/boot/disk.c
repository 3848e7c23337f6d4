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

#include "lib/loop/child.h"

static const char file_name[] = "schedule", next_name[] = "schedule.next";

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
        char directory[];
} ScheduleDisk;

/* In the child */

static int write_all(int fd, const void *bytes, size_t n_bytes) {
        for (size_t i = 0; i < n_bytes;) {
                const ssize_t n = write(fd, (const char *)bytes + i, n_bytes - i);

                if (n < 0 && errno != EINTR)
                        return -errno;
                i += n > 0 ? (size_t)n : 0;
        }
        return 0;
}

static int open_directory(AgentDisk *base) {
        return open(container_of(base, ScheduleDisk, base)->directory,
                    O_RDONLY | O_DIRECTORY | O_CLOEXEC);
}

static int disk_read(AgentDisk *base, Buf *out) {
        const int directory_fd = open_directory(base);
        int fd, r;

        if (directory_fd < 0)
                return -errno;
        fd = openat(directory_fd, file_name, O_RDONLY | O_CLOEXEC | O_NOCTTY);
        r = fd < 0 ? -errno : buf_append_fd(out, fd);
        if (fd >= 0)
                (void)close(fd);
        (void)close(directory_fd);
        return r;
}

static int replace(int directory_fd, const char *bytes, size_t n_bytes) {
        const int fd = openat(directory_fd, next_name, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC,
                              0600);
        int r;

        if (fd < 0)
                return -errno;
        r = write_all(fd, bytes, n_bytes);
        if (r == 0 &&
            (fsync(fd) < 0 || renameat(directory_fd, next_name, directory_fd, file_name) < 0))
                r = -errno;
        (void)close(fd);
        if (r < 0)
                (void)unlinkat(directory_fd, next_name, 0);
        return r;
}

static int disk_write(AgentDisk *base, const char *bytes, size_t n_bytes) {
        const int directory_fd = open_directory(base);
        int r = 0;

        if (directory_fd < 0)
                return -errno;
        /* A child that was killed may still be writing to its file. */
        (void)unlinkat(directory_fd, next_name, 0);
        if (bytes)
                r = replace(directory_fd, bytes, n_bytes);
        else if (unlinkat(directory_fd, file_name, 0) < 0 && errno != ENOENT)
                r = -errno;
        if (r == 0 && fsync(directory_fd) < 0)
                r = -errno;
        (void)close(directory_fd);
        return r;
}

static void child_run(int fd, void *userdata) {
        ScheduleDisk *disk = userdata;
        _cleanup_(buf_done) Buf answer = buf_make(disk->task->max_answer_bytes);
        Outcome outcome = { disk->task->run(disk->task, &disk->base, &answer) };

        outcome.n_bytes = answer.n_bytes;
        if (write_all(fd, &outcome, sizeof(outcome)) == 0)
                (void)write_all(fd, answer.data, answer.n_bytes);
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

AgentDisk *schedule_disk_new(Loop *loop, const char *directory) {
        ScheduleDisk *disk = calloc(1, sizeof(*disk) + strlen(directory) + 1);

        if (!disk)
                return NULL;
        disk->base = (AgentDisk){ disk_begin, disk_cancel, disk_read, disk_write };
        disk->loop = loop;
        memcpy(disk->directory, directory, strlen(directory) + 1);
        return &disk->base;
}

AgentDisk *schedule_disk_free(AgentDisk *disk) {
        if (disk) {
                disk_cancel(disk);
                free(container_of(disk, ScheduleDisk, base));
        }
        return NULL;
}

void schedule_disk_remove(const char *directory) {
        char path[PATH_MAX];

        if (snprintf(path, sizeof(path), "%s/%s", directory, file_name) < PATH_MAX)
                (void)unlink(path);
}
