/* SPDX-License-Identifier: Apache-2.0 */

/* Persistent timers in a story. The first is due so seldom that another machine makes up for a run
 * before the next one; the second runs nearly all the time. The first follows its service, the
 * second is followed by it. */

#include <check.h>

#include "lib/host/backend.h"
#include "tests/sim/story.h"

enum {
        PERIOD_MS = 60000,
        SHORT_PERIOD_MS = 4200,
        RUN_MS = 4000,
        ROUNDS = 12,
        LEAD_MS = 3000,   /* a round begins this long before the timer is due */
        ABSENT_MS = 8000, /* a daemon that is away for no longer keeps its lease */
        OFF_MS = 30000,
        LOOK_MS = 250,
        RECORD_US = 300 * US_PER_MS, /* to record the end of a run */
};

static const char *const timers[STORY_TIMERS] = { "seldom.timer", "often.timer" };
static const char *const services[STORY_TIMERS] = { "seldom.service", "often.service" };

bool story_has_timers(const Story *story) {
        return story->options.seed >= STORY_TIMERS_FROM && !story_has_boots(story);
}

static uint64_t wall_us(const Story *story) {
        return env_wall_us(loop_env(story->sim.rig.loop));
}

static void on_run(const char *name, bool has_ended, void *userdata) {
        const StoryMachine *machine = userdata;
        Story *story = machine->story;
        const size_t i = (size_t)(machine - story->machines);
        const Host *host = story->sim.machines[i].host;

        for (size_t t = 0; t < STORY_TIMERS; t++) {
                StoryTimer *timer = &story->timers[t];

                /* Time passes while the simulator takes down a machine that has no power. */
                if (!streq(name, services[t]) || machine->is_dying)
                        continue;
                story_tell(story, "  machine %zu: a run of %s %s", i, name,
                           has_ended ? "ends" : "begins");
                if (has_ended) {
                        timer->ended_us[timer->n_ended++ % STORY_RUNS_KEPT] = timer->begun_us[i];
                        timer->last_end_us = wall_us(story);
                        timer->n_overtaken += host && host_op_find(host, name);
                } else
                        timer->begun_us[i] = wall_us(story);
        }
}

void story_timers_begin(Story *story) {
        char text[160];

        for (size_t i = 0; i < story->options.n_machines; i++)
                fake_machine_set_run_observer(story->sim.machines[i].fake, on_run,
                                              &story->machines[i]);
        for (size_t t = 0; t < STORY_TIMERS; t++) {
                (void)snprintf(text, sizeof(text),
                               "[Service]\nType=oneshot\n[X-Fake]\nStartDelayMs=%d\n%s", RUN_MS,
                               t == 0 ? "" : "[X-Fleet]\nMachineOf=often.timer\n");
                sim_submit(&story->sim, services[t], text, JOB_STATE_LOADED);
                (void)snprintf(
                        text, sizeof(text),
                        "[Timer]\nOnCalendar=daily\nPersistent=true\n[X-Fake]\nPeriodMs=%d\n",
                        t == 0 ? PERIOD_MS : SHORT_PERIOD_MS);
                sim_submit(&story->sim, timers[t], text, JOB_STATE_LAUNCHED);
        }
}

static bool has_row(const Story *story, size_t machine, const char *name) {
        StoreBytes value;
        char key[128];

        (void)snprintf(key, sizeof(key), "/fleet/schedule/%s/%s", story->sim.machines[machine].id,
                       name);
        return memory_store_read(story->sim.rig.memory, key, &value);
}

size_t story_timers_count_rows(const Story *story, size_t machine) {
        size_t n = 0;

        for (size_t t = 0; t < STORY_TIMERS; t++)
                n += (size_t)has_row(story, machine, timers[t]) +
                     has_row(story, machine, services[t]);
        return n;
}

static bool is_ended_run(const StoryTimer *timer, uint64_t begun_us) {
        for (size_t i = 0; i < timer->n_ended && i < STORY_RUNS_KEPT; i++)
                if (timer->ended_us[i] == begun_us)
                        return true;
        return begun_us == timer->first_us;
}

void story_timers_check_commit(Story *story, const StoreKv *kv) {
        for (size_t t = 0; t < STORY_TIMERS; t++) {
                _cleanup_(job_record_done) JobRecord record = { 0 };
                StoryTimer *timer = &story->timers[t];
                char key[64];

                (void)snprintf(key, sizeof(key), "/fleet/job/%s", timers[t]);
                if (kv->key.n_bytes != strlen(key) || memcmp(kv->key.data, key, strlen(key)) != 0)
                        continue;
                ck_assert_int_eq(
                        job_record_decode(kv->value.data, kv->value.n_bytes, &record, NULL), 0);
                if (timer->first_us == 0)
                        timer->first_us = record.last_us;
                if (!is_ended_run(timer, record.last_us))
                        story_violate(story, "a run of %s is recorded that has not ended",
                                      timers[t]);
        }
}

static void run_to_next_round(Story *story) {
        uint64_t left_ms = PERIOD_MS - (wall_us(story) / US_PER_MS + LEAD_MS) % PERIOD_MS;

        for (; left_ms > LOOK_MS; left_ms -= LOOK_MS) {
                rig_run_ms(&story->sim.rig, LOOK_MS);
                story_end_trouble(story, false);
        }
        rig_run_ms(&story->sim.rig, left_ms);
        story_look(story);
}

static void play_round(Story *story) {
        static const StoryFault faults[] = { STORY_OFF,    STORY_OFF,     STORY_LEAVES,
                                             STORY_LEAVES, STORY_CRASHED, STORY_NO_SYSTEMD };
        const StoryFault fault = faults[story_draw(story, ELEMENTSOF(faults))];
        const uint64_t for_ms = 1 + story_draw(story, fault == STORY_OFF ? OFF_MS : ABSENT_MS);
        StoryTimer *timer = &story->timers[0];
        const size_t n_before = timer->n_ended;
        size_t i = 0, n_most, n;

        timer->n_overtaken = 0;
        rig_run_ms(&story->sim.rig, story_draw(story, LEAD_MS + 2 * RUN_MS));
        while (i + 1 < story->options.n_machines && !has_row(story, i, timers[0]))
                i++;
        n_most = fault == STORY_OFF && wall_us(story) < timer->last_end_us + RECORD_US ? 2 : 1;
        story_begin_fault(story, i, fault, for_ms * US_PER_MS);
        run_to_next_round(story);

        n = timer->n_ended - n_before;
        if (n == 0 || n > n_most + timer->n_overtaken)
                story_violate(story, "%s was due once, and %zu runs have ended", timers[0], n);
        if (wall_us(story) > story->timers[1].last_end_us + SHORT_PERIOD_MS * US_PER_MS)
                story_violate(story, "%s fires no more", timers[1]);
}

void story_timers_in_calm(Story *story) {
        story->is_calm = false;
        run_to_next_round(story);
        for (unsigned i = 0; !story->is_violated && i < ROUNDS; i++)
                play_round(story);
}
