/* SPDX-License-Identifier: Apache-2.0 */

/* The units of a story that a machine must not start from the schedule on disk: jobs, a persistent timer,
 * an Exclusive unit, and services that require one of these. The checks look at the processes. */

#include <check.h>

#include "tests/sim/story.h"

enum { RUN_MAX_MS = 6000, GLOBAL_JOB = STORY_JOBS, ONLY_LOADED, FIRST_STAYING };

static const struct {
        const char *name, *text;
} units[] = {
        { "job0.service", "" },
        { "job1.service", "" },
        { "job2.service", "TimeoutStopSec=1\n[X-Fleet]\nExclusive=true\n" },
        [GLOBAL_JOB] = { "everywhere.service",
                         "[Service]\nType=oneshot\n[X-Fleet]\nGlobal=true\n" },
        [ONLY_LOADED] = { "nightly.service", "[Service]\nType=oneshot\n" },
        [FIRST_STAYING] = { "nightly.timer", "[Timer]\nOnCalendar=daily\nPersistent=true\n[X-Fake]"
                                             "\nPeriodMs=60000\n" },
        { "vault.service", "[Service]\nTimeoutStopSec=1\n[X-Fleet]\nExclusive=true\n" },
        { "teller.service",
          "[Unit]\nRequires=vault.service\n[X-Fleet]\nMachineOf=vault.service\n" },
};

static void check_run(Story *story, size_t machine, size_t j, unsigned version) {
        StoryJob *job = &story->boot.jobs[j];

        /* A machine that was paused or cut off after its claim still begins that run. */
        if (job->is_recorded[version] && job->claims[machine] != job->generations[version])
                story_violate(story,
                              "version %u of %s has succeeded, and runs again on machine %zu",
                              version, units[j].name, machine);
        job->claims[machine] = 0;
}

static void on_process(const char *name, FakeEvent event, unsigned version, void *userdata) {
        const StoryMachine *machine = userdata;
        Story *story = machine->story;
        const size_t i = (size_t)(machine - story->machines);
        size_t j = 0;

        while (j < ELEMENTSOF(units) && !streq(name, units[j].name))
                j++;
        if (j == ELEMENTSOF(units) || event != FAKE_BEGAN || story->is_over || machine->is_dying)
                return;

        story_tell(story, "  machine %zu: %s begins, version %u", i, name, version);
        if (j < STORY_JOBS)
                check_run(story, i, j, version);
        story->boot.n_global_runs[i] += j == GLOBAL_JOB;
        if (story->boot.is_alone[i])
                story_violate(story, "%s starts on machine %zu, which has booted without the store",
                              name, i);
}

void story_jobs_note_commit(Story *story, const StoreKv *kv) {
        for (size_t j = 0; j < STORY_JOBS; j++) {
                _cleanup_(job_record_done) JobRecord record = { 0 };
                StoryJob *job = &story->boot.jobs[j];
                char key[64];
                int machine;

                (void)snprintf(key, sizeof(key), "/fleet/job/%s", units[j].name);
                if (kv->key.n_bytes != strlen(key) || memcmp(kv->key.data, key, strlen(key)) != 0)
                        continue;
                ck_assert_int_eq(
                        job_record_decode(kv->value.data, kv->value.n_bytes, &record, NULL), 0);
                machine = mirror_machine(&story->mirror, record.machine, strlen(record.machine));
                ck_assert_int_ge(machine, 0);
                for (unsigned version = 1; version <= job->version; version++) {
                        if (job->generations[version] != record.generation)
                                continue;
                        if (!record.has_ended && !job->is_recorded[version])
                                job->claims[machine] = record.generation;
                        job->is_recorded[version] |= record.has_ended;
                }
        }
}

static void submit_job(Story *story, size_t j) {
        StoryJob *job = &story->boot.jobs[j];
        char text[200];

        job->generations[++job->version] = (uint64_t)rig_revision(&story->sim.rig) + 1;
        story_tell(story, "a user submits version %u of %s", job->version, units[j].name);
        (void)snprintf(text, sizeof(text), "[Service]\nType=oneshot\n%s[X-Fake]\nProgram=%u\n",
                       units[j].text, job->version);
        story->is_by_hand = true;
        rig_set_unit(&story->sim.rig, units[j].name, text, JOB_STATE_LAUNCHED,
                     job->generations[job->version]);
        story->is_by_hand = false;
}

void story_jobs_ask(Story *story) {
        const size_t j = story_draw(story, STORY_JOBS);

        if (story->boot.jobs[j].version + 1 < STORY_JOB_VERSIONS)
                submit_job(story, j);
}

void story_jobs_begin(Story *story) {
        for (size_t version = 1; version < STORY_JOB_VERSIONS; version++)
                story->boot.programs[version].after_ms = (unsigned)story_draw(story, RUN_MAX_MS);
        for (size_t i = 0; i < story->options.n_machines; i++) {
                FakeMachine *fake = story->sim.machines[i].fake;

                fake_machine_set_programs(fake, story->boot.programs, STORY_JOB_VERSIONS);
                fake_machine_set_process_observer(fake, on_process, &story->machines[i]);
        }
        for (size_t j = 0; j < ELEMENTSOF(units); j++)
                if (j < STORY_JOBS)
                        submit_job(story, j);
                else
                        sim_submit(&story->sim, units[j].name, units[j].text,
                                   j == ONLY_LOADED ? JOB_STATE_LOADED : JOB_STATE_LAUNCHED);
}

void story_jobs_start_dependent(Story *story) {
        const size_t last = ELEMENTSOF(units) - 1;

        sim_submit(&story->sim, units[last].name, units[last].text, JOB_STATE_LAUNCHED);
}

size_t story_jobs_count_rows(const Story *story, size_t machine) {
        size_t n = 0;

        for (size_t j = 0; story_has_boots(story) && j < ELEMENTSOF(units); j++) {
                StoreBytes value;
                char key[128];

                (void)snprintf(key, sizeof(key), "/fleet/schedule/%s/%s",
                               story->sim.machines[machine].id, units[j].name);
                n += memory_store_read(story->sim.rig.memory, key, &value);
        }
        return n;
}

void story_jobs_check_end(Story *story) {
        for (size_t j = 0; j < STORY_JOBS; j++)
                if (!story->boot.jobs[j].is_recorded[story->boot.jobs[j].version])
                        story_violate(story, "%s has not succeeded", units[j].name);
        for (size_t j = FIRST_STAYING; j < ELEMENTSOF(units); j++)
                if (sim_copies(&story->sim, units[j].name) != 1)
                        story_violate(story, "%s does not run once", units[j].name);
}
