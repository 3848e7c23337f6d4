/* SPDX-License-Identifier: Apache-2.0 */

/* An application in a story:   db <-- migrate <-- web@1, web@2 <-- balancer
 *                                ^----------------/
 *
 * Each version changes the job and the instances at once, and only WaitFor= orders them. The checks
 * look at the processes, not at the store. */

#include "tests/sim/story.h"

enum {
        VERSION_EVERY = 60, /* events */
        ROUNDS = 3,
        OFF_MS = 20000,    /* longest time until the first machine boots */
        BOOTS_MS = 119000, /* and from then until the last one does */
        UP_MS = 120000,    /* until everything runs again */
};

typedef enum Part { DB, MIGRATE, WEB_1, WEB_2, BALANCER, PARTS } Part;

static const char *const names[PARTS] = { "db.service", "migrate.service", "web@1.service",
                                          "web@2.service", "balancer.service" };

bool story_has_wait_for(const Story *story) {
        return story->options.seed >= STORY_WAIT_FOR_FROM &&
               story->options.seed < STORY_TIMERS_FROM;
}

static void check_start(Story *story, Part part, unsigned version) {
        const StoryApp *app = &story->app;
        const bool is_web = part == WEB_1 || part == WEB_2;

        if (is_web && version > app->migrated)
                story_violate(story, "version %u of %s starts before its job has succeeded",
                              version, names[part]);
        if (app->is_cold && part == MIGRATE)
                story_violate(story, "%s runs again after a power cut", names[part]);
        if (app->is_cold && ((is_web && !(app->ready & 1U << DB)) ||
                             (part == BALANCER && !(app->ready & (1U << WEB_1 | 1U << WEB_2)))))
                story_violate(story, "after a power cut, %s starts before what it waits for",
                              names[part]);
}

static void on_process(const char *name, FakeEvent event, unsigned version, void *userdata) {
        const StoryMachine *machine = userdata;
        Story *story = machine->story;
        Part part = 0;

        while (part < PARTS && !streq(name, names[part]))
                part++;
        if (part == PARTS || story->is_over || machine->is_dying)
                return;

        if (event == FAKE_BEGAN) {
                story_tell(story, "  machine %td: %s begins", machine - story->machines, name);
                check_start(story, part, version);
        } else if (event == FAKE_READY)
                story->app.ready |= 1U << part;
        else if (event == FAKE_FINISHED && part == MIGRATE && version > story->app.migrated)
                story->app.migrated = version;
}

static void submit(Story *story, Part part, const char *type, const char *awaited) {
        char text[200];

        (void)snprintf(text, sizeof(text),
                       "[Service]\nType=%s\n[X-Fleet]\nWaitFor=%s\n[X-Fake]\nProgram=%u\n", type,
                       awaited, story->app.version);
        story->is_by_hand = true;
        sim_submit(&story->sim, names[part], text, JOB_STATE_LAUNCHED);
        story->is_by_hand = false;
}

static void submit_version(Story *story) {
        StoryApp *app = &story->app;

        app->programs[++app->version] =
                (FakeProgram){ .ready_ms = (unsigned)story_draw(story, 3000),
                               .after_ms = (unsigned)story_draw(story, 3000) };
        story_tell(story, "a user submits version %u of the application", app->version);
        submit(story, MIGRATE, "oneshot", "db.service");
        submit(story, WEB_1, "notify", "db.service migrate.service");
        submit(story, WEB_2, "notify", "db.service migrate.service");
}

void story_wait_for_begin(Story *story) {
        char text[64];

        for (size_t i = 0; i < story->options.n_machines; i++) {
                FakeMachine *fake = story->sim.machines[i].fake;

                fake_machine_set_programs(fake, story->app.programs, STORY_APP_VERSIONS);
                fake_machine_set_process_observer(fake, on_process, &story->machines[i]);
        }
        submit_version(story);
        submit(story, BALANCER, "notify", "web@.service");
        (void)snprintf(text, sizeof(text), "[X-Fake]\nStartDelayMs=%u\n",
                       (unsigned)story_draw(story, 10000));
        sim_submit(&story->sim, names[DB], text, JOB_STATE_LAUNCHED);
}

void story_wait_for_comes(Story *story) {
        if (story_draw(story, VERSION_EVERY) == 0 && story->app.version + 1 < STORY_APP_VERSIONS)
                submit_version(story);
}

size_t story_wait_for_count_rows(const Story *story, size_t machine) {
        size_t n = 0;

        for (Part part = 0; story_has_wait_for(story) && part < PARTS; part++) {
                StoreBytes value;
                char key[128];

                (void)snprintf(key, sizeof(key), "/fleet/schedule/%s/%s",
                               story->sim.machines[machine].id, names[part]);
                n += memory_store_read(story->sim.rig.memory, key, &value);
        }
        return n;
}

static void run_for_ms(Story *story, uint64_t ms) {
        for (; ms >= 100; ms -= 100) {
                rig_run_ms(&story->sim.rig, 100);
                story_end_trouble(story, false);
        }
}

static void check_all_run(Story *story) {
        for (Part part = 0; !story->is_violated && part < PARTS; part++)
                if (part != MIGRATE && sim_copies(&story->sim, names[part]) != 1)
                        story_violate(story, "%s does not run once", names[part]);
}

/* If the store loses power too, it keeps the old states for as long as the machines are off. */
static void play_round(Story *story) {
        const bool with_store = story_draw(story, 2);
        const uint64_t off_ms = 100 + story_draw(story, OFF_MS);
        const uint64_t boots_ms = story_draw(story, 2) ? BOOTS_MS : BOOTS_MS / 10;

        story_tell(story, "all machines lose power%s", with_store ? ", and so does the store" : "");
        for (size_t i = 0; i < story->options.n_machines; i++)
                story_begin_fault(story, i, STORY_OFF,
                                  (off_ms + 500 + story_draw(story, boots_ms)) * US_PER_MS);
        story->app.ready = 0;
        story->app.is_cold = true;
        if (with_store)
                memory_store_set_quorum(story->sim.rig.memory, false);
        rig_run_ms(&story->sim.rig, off_ms);
        if (with_store)
                memory_store_set_quorum(story->sim.rig.memory, true);
        run_for_ms(story, boots_ms + UP_MS);
        check_all_run(story);
}

void story_wait_for_in_calm(Story *story) {
        story->is_calm = false;
        check_all_run(story);
        for (unsigned i = 0; !story->is_violated && i < ROUNDS; i++)
                play_round(story);
}
