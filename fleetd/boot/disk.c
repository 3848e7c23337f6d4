/* SPDX-License-Identifier: Apache-2.0 */

/* Implements the agent's disks (agent/boot/disk.h): a file, and a child process for each task.
 * Also tells the agent what only the daemon knows: which cluster this is. */

#include <assert.h>
#include <fcntl.h>
#include <sys/mman.h>

#include "agent/boot/disk.h"
#include "fleetd/daemon-private.h"
#include "lib/base/system/file.h"
#include "lib/model/cluster-ttl.h"

enum { WORDS_MAX_BYTES = 64 * 1024 };

/* The header that the child writes before a task's answer. */
typedef struct Outcome {
        int64_t status;
        uint64_t n_bytes;
} Outcome;

typedef struct FileDisk {
        AgentDisk base;
        Loop *loop; /* borrowed */
        StateFile file;
        AgentDiskTask *task; /* borrowed; or NULL */
        Child *child;        /* owned; or NULL */
        /* Owned. From mmap(), since few of its pages are used, and none should stay in the heap. */
        Outcome *outcome;
        size_t n_mapped_bytes;
} FileDisk;

/* --- in the child */

static StateFile file_of(AgentDisk *base) {
        return container_of(base, FileDisk, base)->file;
}

static int disk_read(AgentDisk *base, Buf *out) {
        _cleanup_(fd_closep) int fd = open(state_path(file_of(base)).text,
                                           O_RDONLY | O_CLOEXEC | O_NOCTTY);

        return fd < 0 ? -errno : buf_append_fd(out, fd);
}

static int disk_write(AgentDisk *base, const char *bytes, size_t n_bytes) {
        return bytes ? durable_write(state_path(file_of(base)).text, bytes, n_bytes, 0600)
                     : state_remove(file_of(base), NULL);
}

static void child_run(int fd, void *userdata) {
        FileDisk *disk = userdata;
        _cleanup_(buf_done) Buf answer = buf_make(disk->task->max_answer_bytes);
        Outcome outcome = { disk->task->run(disk->task, &disk->base, &answer) };

        outcome.n_bytes = answer.n_bytes;
        if (file_write_all(fd, &outcome, sizeof(outcome)) == 0)
                (void)file_write_all(fd, answer.data, answer.n_bytes);
}

/* --- in the daemon */

static void disk_cancel(AgentDisk *base) {
        FileDisk *disk = container_of(base, FileDisk, base);

        disk->child = child_free(disk->child);
        disk->task = NULL;
        if (disk->outcome)
                (void)munmap(TAKE(disk->outcome), disk->n_mapped_bytes);
}

static void on_child_end(size_t n_bytes, void *userdata) {
        FileDisk *disk = userdata;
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
        FileDisk *disk = container_of(base, FileDisk, base);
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

static AgentDisk *disk_new(Loop *loop, StateFile file) {
        FileDisk *disk = malloc(sizeof(*disk));

        if (!disk)
                return NULL;
        *disk = (FileDisk){ { disk_begin, disk_cancel, disk_read, disk_write }, loop, file };
        return &disk->base;
}

static void disk_free(AgentDisk *base) {
        if (!base)
                return;
        disk_cancel(base);
        free(container_of(base, FileDisk, base));
}

void daemon_free_disks(Daemon *daemon) {
        disk_free(TAKE(daemon->disk));
        disk_free(TAKE(daemon->data_disk));
}

int daemon_make_data_disk(Daemon *daemon, AgentOptions *options, char **ret_text) {
        const int r = file_read(state_path(STATE_DATA_RECORDS).text, AGENT_SAVED_DATA_MAX_BYTES,
                                ret_text, NULL);

        if (r < 0 && r != -ENOENT)
                log_line(LOG_WARNING, "Cannot read %s: %s", state_path(STATE_DATA_RECORDS).text,
                         strerror(-r));
        options->saved_data = *ret_text;
        options->data_disk = daemon->data_disk = disk_new(daemon->loop, STATE_DATA_RECORDS);
        return daemon->data_disk ? 0 : -ENOMEM;
}

/* --- the rules for the agent */

/* How long a boot waits for the store. With agent_ttl=auto, the cluster's TTL is not known yet. */
static uint64_t boot_wait_us(const Daemon *daemon) {
        return daemon->config->agent_ttl_us ?: (uint64_t)CLUSTER_TTL_MIN_S * US_PER_S;
}

int daemon_make_disk(Daemon *daemon, AgentOptions *options) {
        _cleanup_(strlist_done) StrList addresses = { 0 };

        /* The file would be out of date if keep_schedule were set again later. */
        if (!daemon->config->keep_schedule) {
                (void)state_remove(STATE_SCHEDULE, NULL);
                return 0;
        }
        if (daemon->hardware.has_changed)
                return 0;

        options->disk = daemon->disk = disk_new(daemon->loop, STATE_SCHEDULE);
        if (!daemon->disk)
                return -ENOMEM;
        daemon_keep_answers(options);
        options->boot = (AgentBootRules){ .cluster = "", .wait_us = boot_wait_us(daemon) };
        return daemon_read_authority(daemon->pin, &addresses, daemon);
}

/* Names the cluster by its authority's fingerprint, which survives a move or restore of the store. A
 * cluster that was set up by hand has only the addresses of its store. */
static int name_cluster(const Daemon *daemon, Buf *out) {
        const StrList *servers = daemon_servers(daemon);
        int r = 0;

        if (*daemon->pin || daemon->sqlite)
                return buf_append_string(out, *daemon->pin ? daemon->pin : "builtin");
        for (size_t i = 0; r == 0 && i < servers->n_items; i++)
                r = buf_printf(out, "%s ", servers->items[i]);
        return r;
}

int daemon_name_cluster(Daemon *daemon, Buf *out) {
        _cleanup_(strlist_done) StrList addresses = { 0 };
        const int r = *daemon->pin ? 0 : daemon_read_authority(daemon->pin, &addresses, daemon);

        return r ?: name_cluster(daemon, out);
}

void daemon_apply_boot_rules(Daemon *daemon) {
        _cleanup_(buf_done) Buf cluster = buf_make(WORDS_MAX_BYTES);
        AgentBootRules rules = { .wait_us = boot_wait_us(daemon),
                                 .max_age_us = daemon->config->schedule_max_age_us };
        int r;

        if (!daemon->disk)
                return;
        r = name_cluster(daemon, &cluster);
        rules.cluster = cluster.data ?: "";
        r = r ?: agent_set_boot_rules(daemon->agent, &rules);
        if (r < 0)
                log_line(LOG_ERR, "Cannot configure the schedule on disk: %s", strerror(-r));
}
