/* SPDX-License-Identifier: Apache-2.0 */

#include "lib/loop/periodic.h"

#include <stdio.h>

#include "lib/base/diag.h"

typedef struct PeriodicRun {
        Program *program; /* owned */
        Diag said[_PROGRAM_OUTPUT_MAX];
} PeriodicRun;

static void finish(Periodic *periodic, int code, const char *errors) {
        _cleanup_(freep) PeriodicRun *run = TAKE(periodic->run);
        const PeriodicResult result = { code, run ? run->said[PROGRAM_STDOUT].message : "",
                                        errors };

        if (run)
                (void)program_free(run->program);
        timer_clear(&periodic->timer);
        if (periodic->next_us > 0)
                timer_set_at(periodic->loop, &periodic->timer, periodic->next_us);
        periodic->kind->on_end(periodic, &result);
}

static void on_end(int code, void *userdata) {
        Periodic *periodic = userdata;

        finish(periodic, code, periodic->run->said[PROGRAM_STDERR].message);
}

static void on_output(ProgramOutput output, const char *bytes, size_t n_bytes, void *userdata) {
        Periodic *periodic = userdata;
        Diag *said = &periodic->run->said[output];
        const size_t n = strlen(said->message);
        const int r = program_read(periodic->run->program);

        (void)snprintf(said->message + n, sizeof(said->message) - n, "%.*s", (int)n_bytes, bytes);
        if (r < 0)
                finish(periodic, PERIODIC_FAILED, strerror(-r));
}

static int begin(Periodic *periodic) {
        const ProgramListener listener = { on_output, on_end, periodic };
        _cleanup_(strlist_done) StrList words = { 0 };
        int r;

        periodic->next_us = 0;
        periodic->run = calloc(1, sizeof(*periodic->run));
        r = periodic->run ? periodic->kind->words(periodic, &words) : -ENOMEM;
        r = r ?: program_new(&periodic->run->program, periodic->loop, &words, &listener);
        return r ?: program_read(periodic->run->program);
}

static void on_timer(LoopTimer *timer) {
        Periodic *periodic = container_of(timer, Periodic, timer);
        const unsigned limit_s = periodic->kind->limit_s;
        Diag why;
        int r = periodic->run ? diag_set(&why, -ETIME, "it has not ended within %u s", limit_s) : 0;

        if (r == 0 && (r = begin(periodic)) < 0)
                diag_set(&why, r, "cannot start a program: %s", strerror(-r));
        if (r < 0)
                finish(periodic, PERIODIC_FAILED, why.message);
        else
                timer_set_in(periodic->loop, timer, (uint64_t)limit_s * US_PER_S);
}

void periodic_run_in(Periodic *periodic, uint64_t delay_us) {
        const uint64_t at_us = loop_now_us(periodic->loop) + delay_us ?: 1;

        if (periodic->next_us > 0 && periodic->next_us <= at_us)
                return;
        periodic->next_us = at_us;
        periodic->timer.fn = on_timer;
        if (!periodic->run)
                timer_set_at(periodic->loop, &periodic->timer, at_us);
}

void periodic_stop(Periodic *periodic) {
        if (periodic->run)
                (void)program_free(periodic->run->program);
        free(TAKE(periodic->run));
        timer_clear(&periodic->timer);
        periodic->next_us = 0;
}
