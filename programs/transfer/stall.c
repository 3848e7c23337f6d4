/* SPDX-License-Identifier: Apache-2.0 */

#include "programs/transfer/stall.h"

#include <unistd.h>

#include "lib/base/env.h"
#include "lib/base/macro.h"
#include "lib/base/system/file.h"

enum {
        LOOK_PAUSE_US = 2 * US_PER_S,
        BUSY_US = 20 *
                  US_PER_S, /* after such a gap between looks, this process itself has worked */
        PROGRESS_TICKS = 3, /* of 10 ms each; timers and keepalives take less */
        /* The fields of /proc/PID/stat, counted from the end of the program's name. */
        FIELD_USER_TICKS = 12,
        FIELD_SYSTEM_TICKS = 13,
};

static uint64_t field_of(const char *stat, unsigned number) {
        const char *at = strrchr(stat, ')');

        for (unsigned i = 0; at && i < number; i++)
                at = strchr(at + 1, ' ');
        return at ? strtoull(at, NULL, 10) : 0;
}

static uint64_t count_ticks(void) {
        _cleanup_(directory_closep) DIR *stream = opendir("/proc");
        const struct dirent *item;
        uint64_t ticks = 0;

        while (stream && (item = readdir(stream))) {
                const pid_t pid = (pid_t)strtol(item->d_name, NULL, 10);
                _cleanup_(freep) char *stat = NULL;
                char path[PATH_MAX];

                if (pid > 0 && pid != getpid() && getpgid(pid) == getpgrp() &&
                    path_format(path, "/proc/%d/stat", (int)pid) == 0 &&
                    file_read(path, PATH_MAX, &stat, NULL) == 0)
                        ticks += field_of(stat, FIELD_USER_TICKS) +
                                 field_of(stat, FIELD_SYSTEM_TICKS);
        }
        return ticks;
}

void stall_look(Stall *stall, uint64_t news, uint64_t now_us) {
        uint64_t ticks;

        if (now_us < stall->looked_us + LOOK_PAUSE_US)
                return;
        ticks = count_ticks();
        /* The sum falls when a program ends. */
        if (stall->begin_us == 0 || now_us > stall->looked_us + BUSY_US || news != stall->news ||
            ticks < stall->ticks || ticks >= stall->ticks + PROGRESS_TICKS)
                *stall = (Stall){ stall->begin_us ?: now_us, .progress_us = now_us, .ticks = ticks,
                                  .news = news };
        stall->looked_us = now_us;
}

bool stall_is_final(const Stall *stall) {
        return stall->looked_us - stall->progress_us >
               (uint64_t)STALL_LIMIT_S * US_PER_S + (stall->progress_us - stall->begin_us);
}
