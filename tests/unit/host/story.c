/* SPDX-License-Identifier: Apache-2.0 */

/* The course of a story: rounds of trouble, each followed by a calm in which everything is checked
 * and every unit must be usable again. A step is one turn of the loop and a millisecond of the
 * virtual clock. sd-bus keeps its own, real time, so its timeouts never occur: the manager answers
 * with the errors that sd-bus would make. */

#include "tests/unit/host/story.h"

#include <check.h>
#include <stdarg.h>
#include <stdio.h>
#include <unistd.h>

#include "lib/host/systemd/systemd.h"
#include "tests/unit/host/harness.h"

enum {
        ROUNDS = 3,
        TROUBLE_STEPS = 600,
        CALM_STEPS_MAX = 20000,
        JOB_TIMEOUT_STEPS = 500,
        QUIET_STEPS = 30, /* so many without a request or a call mean that nothing follows */
};

unsigned story_draw(Story *story, unsigned bound) {
        return (unsigned)env_random_below(&story->env.env, bound);
}

static void print(const Story *story, const char *line) {
        (void)printf("%10.3f s  %s\n", (double)story->env.now_us / US_PER_S, line);
}

void story_tell(Story *story, const char *format, ...) {
        char line[1500];
        va_list values;

        va_start(values, format);
        (void)vsnprintf(line, sizeof(line), format, values);
        va_end(values);
        /* FNV-1a (Fowler, Noll and Vo) */
        for (const char *c = line; *c; c++)
                story->digest = (story->digest ^ (unsigned char)*c) * UINT64_C(0x100000001b3);
        if (story->options.is_traced)
                print(story, line);
}

void story_break(Story *story, const char *format, ...) {
        char line[1500];
        va_list values;

        va_start(values, format);
        (void)vsnprintf(line, sizeof(line), format, values);
        va_end(values);
        if (!story->is_broken)
                (void)printf("seed %llu:\n", (unsigned long long)story->options.seed);
        print(story, line);
        story->is_broken = true;
}

/* The host */

void story_host_start(Story *story) {
        HostListener listener = { .on_unit = story_on_unit,
                                  .on_ready = story_on_ready,
                                  .userdata = story };
        char units[96];
        HostSystemdOptions options = { .units_directory = units,
                                       .use_user_manager = true,
                                       .bus_fd = -1 };

        story_tell(story, "the daemon starts");
        (void)snprintf(units, sizeof(units), "%s/deep/units", story->directory);
        story->is_closed = story->is_ready_told = false;
        for (size_t i = 0; i < STORY_UNITS; i++)
                story->units[i].is_told = false;
        ck_assert_int_eq(host_systemd_new(&story->host, story->loop, &options), 0);
        ck_assert_int_eq(host_start(story->host, &listener), 0);
}

static void on_closed(void *userdata) {
        ((Story *)userdata)->is_closed = true;
}

static void turn(Story *story) {
        ck_assert_int_eq(loop_turn(story->loop, 0), 0);
        story->env.now_us += US_PER_MS;
}

void story_host_stop(Story *story) {
        story_tell(story, "the daemon ends");
        story->n_losses++;
        story->is_inside_call = true;
        host_close(story->host, on_closed, story);
        story->is_inside_call = false;
        while (!story->is_closed)
                turn(story);
        for (size_t i = 0; i < STORY_UNITS; i++)
                if (story->units[i].n_asks > 0)
                        story_break(story, "the host has closed, but a request has not ended");
        story->host = host_free(story->host);
}

/* The course */

static bool is_busy(const Story *story) {
        unsigned n_asks = 0;

        for (size_t i = 0; i < STORY_UNITS; i++)
                n_asks += story->units[i].n_asks;
        return n_asks > 0 || !host_is_ready(story->host) || !list_is_empty(&story->systemd->queue);
}

/* Runs until nothing is left to do. Jobs that hang are ended, as by JobTimeoutSec=. */
static void settle(Story *story) {
        unsigned n_quiet = 0;

        for (unsigned i = 1; i < CALM_STEPS_MAX && n_quiet < QUIET_STEPS; i++) {
                turn(story);
                n_quiet = is_busy(story) ? 0 : n_quiet + 1;
                if (i % JOB_TIMEOUT_STEPS == 0)
                        fake_systemd_end_jobs(story->systemd, "timeout");
        }
        if (n_quiet < QUIET_STEPS)
                story_break(story, "%s after all trouble ended",
                            host_is_ready(story->host) ? "a request has not ended long"
                                                       : "the host is not ready long");
        else
                story_check_calm(story);
}

/* Whatever happened before, a unit can be loaded, started, stopped and unloaded. */
static void check_usable(Story *story) {
        for (size_t i = 0; i < STORY_UNITS; i++) {
                StoryUnit *unit = &story->units[i];

                if (story_draw(story, 2) == 0)
                        continue;
                story_ask(unit, STORY_LOAD, story_good_text(unit));
                story_ask(unit, story_draw(story, 2) ? STORY_START : STORY_RESTART, NULL);
                if (story_draw(story, 2) == 0)
                        story_ask(unit, STORY_STOP, NULL);
        }
        settle(story);
        for (size_t i = 0; i < STORY_UNITS && !story->is_broken; i++)
                if (story->units[i].is_stopped && story_draw(story, 2) == 0)
                        story_ask(&story->units[i], STORY_UNLOAD, NULL);
        settle(story);
}

static void play_round(Story *story) {
        story->is_calm = story->is_strict = false;
        fake_systemd_set_jobs_first(story->systemd, story_draw(story, 2) == 0);
        for (unsigned i = 0; i < TROUBLE_STEPS && !story->is_broken; i++) {
                if (story_draw(story, 8) == 0)
                        story_hand_act(story);
                if (story_draw(story, 40) == 0)
                        story_trouble_act(story);
                turn(story);
        }

        story_tell(story, "all trouble ends");
        story_trouble_end(story);
        settle(story);
        story->is_strict = true;
        if (!story->is_broken)
                check_usable(story);
        fake_systemd_forget_calls(story->systemd);
}

static void begin(Story *story, const StoryOptions *options) {
        *story = (Story){ .options = *options, .digest = UINT64_C(0xcbf29ce484222325) };
        virtual_env_init(&story->env, options->seed);
        ck_assert_int_eq(loop_new(&story->loop, &story->env.env), 0);
        /* In memory, as in /run: a disk would take most of the time. */
        (void)snprintf(story->directory, sizeof(story->directory), "%s/fleet-host-XXXXXX",
                       access("/dev/shm", W_OK) >= 0 ? "/dev/shm" : "/tmp");
        ck_assert_ptr_nonnull(mkdtemp(story->directory));
        ck_assert_int_eq(setenv("XDG_RUNTIME_DIR", story->directory, 1), 0);
        ck_assert_int_eq(unsetenv("DBUS_SESSION_BUS_ADDRESS"), 0);

        for (size_t i = 0; i < STORY_UNITS; i++) {
                story->units[i].story = story;
                (void)snprintf(story->units[i].name, STORY_NAME_BYTES, "u%zu.service", i);
        }
        story->systemd = fake_systemd_new(story->loop);
        fake_systemd_set_judge(story->systemd, story_judge, story);
        fake_systemd_listen(story->systemd, story->directory);
        story->is_reachable = true;
        story_host_start(story);
}

bool story_play(Story *story, const StoryOptions *options) {
        begin(story, options);
        for (unsigned i = 0; i < ROUNDS && !story->is_broken; i++)
                play_round(story);

        story_host_stop(story);
        (void)fake_systemd_free(story->systemd);
        (void)loop_free(story->loop);
        harness_remove_directory(story->directory);
        return !story->is_broken;
}
