/* SPDX-License-Identifier: Apache-2.0 */

#include "tests/sim/disk.h"

#include <check.h>
#include <errno.h>

#include "lib/base/macro.h"

enum { FILE_MAX_BYTES = 64 * 1024 * 1024 };

static SimDisk *disk_of(AgentDisk *agent) {
        return container_of(agent, SimDisk, agent);
}

static void on_timer(LoopTimer *timer) {
        SimDisk *disk = container_of(timer, SimDisk, timer);
        const uint64_t now_us = loop_now_us(disk->loop);
        _cleanup_(buf_done) Buf answer = buf_make(disk->task->max_answer_bytes);
        AgentDiskTask *task;
        int status;

        if (now_us < disk->hangs_until_us) {
                timer_set_in(disk->loop, timer, disk->hangs_until_us - now_us);
                return;
        }
        task = TAKE(disk->task);
        status = task->run(task, &disk->agent, &answer);
        task->done(task, status, answer.data, answer.n_bytes);
}

static int disk_begin(AgentDisk *agent, AgentDiskTask *task) {
        SimDisk *disk = disk_of(agent);

        ck_assert_ptr_null(disk->task);
        disk->task = task;
        timer_set_in(disk->loop, &disk->timer, disk->delay_us);
        return 0;
}

static void disk_cancel(AgentDisk *agent) {
        timer_clear(&disk_of(agent)->timer);
        disk_of(agent)->task = NULL;
}

static int disk_read(AgentDisk *agent, Buf *out) {
        const SimDisk *disk = disk_of(agent);

        return disk->has_file ? buf_append(out, disk->file.data, disk->file.n_bytes) : -ENOENT;
}

static int disk_write(AgentDisk *agent, const char *bytes, size_t n_bytes) {
        SimDisk *disk = disk_of(agent);
        Buf file = buf_make(FILE_MAX_BYTES);

        if (disk->is_off)
                return -EIO;
        if (bytes && loop_now_us(disk->loop) < disk->full_until_us)
                return -ENOSPC;
        ck_assert_uint_lt(n_bytes, FILE_MAX_BYTES);
        if (bytes && buf_append(&file, bytes, n_bytes) < 0)
                return -ENOMEM;
        buf_done(&disk->file);
        disk->file = file;
        disk->has_file = bytes != NULL;
        return 0;
}

void sim_disk_init(SimDisk *disk, Loop *loop) {
        *disk = (SimDisk){ .agent = { disk_begin, disk_cancel, disk_read, disk_write },
                           .loop = loop,
                           .timer.fn = on_timer,
                           .delay_us = 5 * US_PER_MS };
}

void sim_disk_done(SimDisk *disk) {
        ck_assert_ptr_null(disk->task);
        buf_done(&disk->file);
}
