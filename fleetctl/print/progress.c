/* SPDX-License-Identifier: Apache-2.0 */

/* Redraws the progress line in place with a carriage return and "erase in line" (ECMA-48, EL). The
 * line appears after a short delay, so that quick commands do not flicker. */

#include "fleetctl/print/progress.h"

#include <stdio.h>
#include <unistd.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/print/text.h"
#include "lib/base/env.h"

enum {
        PROGRESS_DELAY_MS = 300, /* shorter waits need no progress line */
        PROGRESS_REPORT_S = 10,  /* without a terminal, only longer waits are mentioned */
};

Progress progress_begin(const char *done, size_t n_total) {
        return (Progress){
                .done = done,
                .n_total = n_total,
                .begin_us = env_system_us(),
                .is_terminal = isatty(STDERR_FILENO),
        };
}

/* A log keeps every line, so write just one, and only if the wait is long. */
static void report_once(Progress *progress, size_t n_done, uint64_t waited_us) {
        if (progress->has_reported || waited_us < PROGRESS_REPORT_S * (uint64_t)US_PER_S)
                return;
        (void)fprintf(stderr, "Waiting: %zu/%zu unit%s %s\n", n_done, progress->n_total,
                      progress->n_total == 1 ? "" : "s", progress->done);
        progress->has_reported = true;
}

void progress_show(Progress *progress, size_t n_done) {
        uint64_t waited_us = env_system_us() - progress->begin_us;

        if (!progress->is_terminal) {
                report_once(progress, n_done, waited_us);
                return;
        }
        if (waited_us < PROGRESS_DELAY_MS * (uint64_t)US_PER_MS)
                return;
        if (progress->is_visible && progress->n_shown == n_done)
                return;

        (void)fprintf(stderr, "\r\033[K%zu/%zu unit%s %s", n_done, progress->n_total,
                      progress->n_total == 1 ? "" : "s", progress->done);
        (void)fflush(stderr);
        progress->n_shown = n_done;
        progress->is_visible = true;
}

void progress_show_text(Progress *progress, const char *text) {
        _cleanup_(buf_done) Buf plain = xbuf_make();
        const uint64_t now_us = env_system_us();

        text_append_flat(&plain, text);
        if (progress->is_terminal) {
                (void)fprintf(stderr, "\r\033[K%s", plain.data ?: "");
                progress->is_visible = true;
        } else if (now_us - progress->begin_us >= PROGRESS_REPORT_S * (uint64_t)US_PER_S) {
                (void)fprintf(stderr, "Waiting: %s\n", plain.data ?: "");
                progress->begin_us = now_us;
        }
}

void progress_clear(Progress *progress) {
        if (!progress->is_visible)
                return;

        (void)fputs("\r\033[K", stderr);
        (void)fflush(stderr);
        progress->is_visible = false;
}
