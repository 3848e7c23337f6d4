/* SPDX-License-Identifier: Apache-2.0 */

/* Jobs in whole clusters, while machines fail, leave and return at random: a job that ended well
 * never runs again for the same request, and in the end every request is done.
 *
 * Two checks together say that. A job starts only while the store says that its run is under way
 * there, and never again for a request that once was recorded as ended. And a good end is recorded
 * within seconds if its machine is well.
 *
 * The last job is global: once it has ended well on a machine, it runs there for another request
 * only, or after a boot. */

#include <inttypes.h>
#include <stdio.h>
#include <unistd.h>

#include "agent/units/job-file.h"
#include "tests/sim/cluster.h"
#include "tests/unit/fault.h"

enum {
        MACHINES = 4,
        JOBS = 4,
        GLOBAL_JOB = JOBS - 1,
        DISTURBED_MAX =
                2, /* machines at a time, so that the eviction pause lets their units move */
        EVENTS = 60,
        SEEDS = 150,
        ENDED_MAX = 2 * EVENTS,
        RECORD_US = 3 * US_PER_S, /* to record an end */
        WELL_US = 20 * US_PER_S,  /* a machine is well again this long after a trouble */
        CALM_MS = 120 * 1000,     /* until everything is done */
};

/* What is wrong with a machine. */
typedef enum Trouble {
        TROUBLE_NONE,
        TROUBLE_OFF,    /* no power */
        TROUBLE_CRASH,  /* no daemon */
        TROUBLE_CUT,    /* no store */
        TROUBLE_FAULTS, /* requests to the store are slow or lost, or arrive late */
        TROUBLE_LEAVES,
        _TROUBLE_MAX,
} Trouble;

typedef struct Job {
        char name[16];
        JobRecord record;          /* in the store; its machine is in `machine` */
        size_t machine;            /* MACHINES = there is no record */
        uint64_t ended[ENDED_MAX]; /* requests that were recorded as ended */
        size_t n_ended;
        uint64_t run_generation; /* request of the latest run */
        uint64_t end_us;         /* of a good end that may still have to be recorded; 0 = none */
        size_t end_machine;
        uint64_t end_generation;
} Job;

typedef struct Play Play;

typedef struct Place {
        Play *play; /* back pointer */
        Trouble trouble;
        uint64_t troubled_us; /* when it last began or ended */
        /* Requests of the global job: that it last ran for, and that ended well in this boot. */
        uint64_t run_generation;
        uint64_t ended_generation;
} Place;

struct Play {
        Sim sim;
        Place places[MACHINES];
        Job jobs[JOBS];
        uint64_t random;
        unsigned n_runs;
        unsigned n_ends;
        unsigned n_global_ends;
        char violation[160]; /* the first one; "" = none */
};

static Play play; /* large */

static uint64_t draw(uint64_t bound) {
        play.random = play.random * UINT64_C(6364136223846793005) + UINT64_C(1442695040888963407);
        return (play.random >> 33) % bound;
}

static uint64_t now_us(void) {
        return play.sim.rig.env.now_us;
}

/* The checks */

static Job *job_find(const char *name) {
        for (size_t i = 0; i < JOBS; i++)
                if (streq(play.jobs[i].name, name))
                        return &play.jobs[i];
        return NULL;
}

static bool has_ended(const Job *job, uint64_t generation) {
        for (size_t i = 0; i < job->n_ended; i++)
                if (job->ended[i] == generation)
                        return true;
        return false;
}

static void violate(const Job *job, size_t machine, const char *what) {
        if (play.violation[0] == '\0')
                (void)snprintf(play.violation, sizeof(play.violation),
                               "%s on machine %zu, request %" PRIu64 ", at %" PRIu64 " ms: %s",
                               job->name, machine, job->record.generation, now_us() / US_PER_MS,
                               what);
}

/* The store has changed: keeps what it says of the jobs. */
static void on_commit(unsigned, const StoreKv *kv, bool is_deletion, void *) {
        _cleanup_(job_record_done) JobRecord record = { 0 };
        const char *word = memmem(kv->key.data, kv->key.n_bytes, "/job/", 5);
        char name[16] = "";
        Job *job;

        if (word)
                (void)snprintf(name, sizeof(name), "%.*s",
                               (int)((const char *)kv->key.data + kv->key.n_bytes - word - 5),
                               word + 5);
        job = job_find(name);
        if (!job)
                return;

        job->machine = MACHINES;
        if (is_deletion)
                return;
        ck_assert_int_eq(job_record_decode(kv->value.data, kv->value.n_bytes, &record, NULL), 0);
        job->machine = (size_t)(record.machine[0] - '0');
        job->record = (JobRecord){ .generation = record.generation, .has_ended = record.has_ended };
        if (record.has_ended && !has_ended(job, record.generation)) {
                ck_assert_uint_lt(job->n_ended, ENDED_MAX);
                job->ended[job->n_ended++] = record.generation;
        }
}

/* The global job begins on this machine or has ended well. */
static void on_global_run(const Job *job, Place *place, bool is_over) {
        size_t machine = (size_t)(place - play.places);
        const SimMachine *sim_machine = &play.sim.machines[machine];
        const JobFile file = { .path = sim_machine->job_path,
                               .machine = sim_machine->id,
                               .prefix = "/fleet/" };
        JobRun run;

        if (is_over) {
                play.n_global_ends++;
                place->ended_generation = place->run_generation;
                return;
        }
        run = job_file_read(&file, job->name);
        place->run_generation = run.generation;
        if (run.generation == 0 || run.has_ended)
                violate(job, machine, "it runs, and the machine's file does not say so");
        else if (run.generation <= place->ended_generation)
                violate(job, machine, "it runs again, and had ended well");
}

/* A job begins or has ended well. */
static void on_run(const char *name, bool is_over, void *userdata) {
        Place *place = userdata;
        size_t machine = (size_t)(place - play.places);
        Job *job = job_find(name);

        if (job == &play.jobs[GLOBAL_JOB]) {
                on_global_run(job, place, is_over);
                return;
        }
        if (is_over) {
                play.n_ends++;
                job->end_us = now_us();
                job->end_machine = machine;
                job->end_generation = job->run_generation;
                return;
        }
        job->run_generation = job->record.generation;
        play.n_runs++;
        if (has_ended(job, job->record.generation))
                violate(job, machine, "it runs again, and had ended well");
        else if (job->machine != machine)
                violate(job, machine, "it runs, and the store does not say so");
}

/* The generation of the user's latest request; 0 = there is no such unit. */
static uint64_t latest_request(const Job *job) {
        _cleanup_(unit_record_done) UnitRecord unit = { 0 };
        const char *text;
        char key[32];

        (void)snprintf(key, sizeof(key), "unit/%s", job->name);
        text = rig_get(&play.sim.rig, key);
        if (text)
                ck_assert_int_eq(unit_record_decode(text, strlen(text), &unit, NULL), 0);
        return unit.generation;
}

/* Reports an end that is not recorded in time. An end at the moment of the next request is none: the
 * agent was about to stop the job. */
static void check_ends(void) {
        for (size_t i = 0; i < JOBS; i++) {
                Job *job = &play.jobs[i];
                const Place *place = &play.places[job->end_machine];
                bool is_known = has_ended(job, job->end_generation);

                if (job->end_us == 0 || now_us() < job->end_us + RECORD_US)
                        continue;
                if (!is_known && place->trouble == TROUBLE_NONE &&
                    place->troubled_us + WELL_US < job->end_us &&
                    job->machine == job->end_machine && latest_request(job) == job->end_generation)
                        violate(job, job->end_machine, "it ended well, and that is not recorded");
                job->end_us = 0;
        }
}

static void run_ms(uint64_t ms) {
        for (uint64_t i = 0; i < ms; i += 500) {
                rig_run_ms(&play.sim.rig, 500);
                check_ends();
        }
}

/* What happens */

static void begin(uint64_t seed) {
        play = (Play){ .random = seed };
        sim_init(&play.sim, seed, MACHINES, false);
        memory_store_set_observer(play.sim.rig.memory, on_commit, NULL);
        for (size_t i = 0; i < MACHINES; i++) {
                play.places[i] = (Place){ .play = &play };
                fake_machine_set_run_observer(play.sim.machines[i].fake, on_run, &play.places[i]);
        }
        for (size_t i = 0; i < JOBS; i++) {
                play.jobs[i].machine = MACHINES;
                (void)snprintf(play.jobs[i].name, sizeof(play.jobs[i].name), "j%zu.service", i);
        }
        run_ms(3000);
}

static void submit(const Job *job) {
        static const unsigned delays_ms[] = { 5, 300, 4000, 12000, 30000 };
        char text[128];

        (void)snprintf(text, sizeof(text),
                       "[Service]\nType=oneshot\n[X-Fake]\nStartDelayMs=%u\n%s%s",
                       delays_ms[draw(ELEMENTSOF(delays_ms))], draw(8) == 0 ? "Fail=yes\n" : "",
                       job == &play.jobs[GLOBAL_JOB] ? "[X-Fleet]\nGlobal=true\n" : "");
        sim_submit(&play.sim, job->name, text, JOB_STATE_LAUNCHED);
}

static void ask(void) {
        const Job *job = &play.jobs[draw(JOBS)];

        if (latest_request(job) == 0 || draw(3) == 0)
                submit(job);
        else if (draw(3) > 0)
                sim_restart(&play.sim, job->name, NULL);
        else
                /* As an earlier version does: what is known of its last run stays. */
                sim_destroy(&play.sim, job->name);
}

static void set_faults(size_t i, const StoreFaults *faults) {
        store_memory_set_faults(play.sim.rig.stores[play.sim.machines[i].client], faults);
}

static void end_trouble(size_t i) {
        SimMachine *machine = &play.sim.machines[i];

        switch (play.places[i].trouble) {
        case TROUBLE_CUT:
                sim_cut(&play.sim, i, false);
                break;
        case TROUBLE_FAULTS:
                set_faults(i, &(StoreFaults){ 0 });
                break;
        case TROUBLE_LEAVES:
                if (!machine->has_left && draw(2) == 0) {
                        agent_leave_now(machine->agent);
                        run_ms(1000);
                }
                sim_stop(&play.sim, i);
                [[fallthrough]];
        default:
                sim_start(&play.sim, i);
        }
        play.places[i].trouble = TROUBLE_NONE;
        play.places[i].troubled_us = now_us();
}

static void begin_trouble(size_t i, Trouble trouble) {
        static const StoreFaults faults = { .latency_us = 20 * US_PER_MS,
                                            .latency_jitter_us = 200 * US_PER_MS,
                                            .lose_request_ppm = 200000,
                                            .lose_reply_ppm = 200000,
                                            .late_apply_ppm = 500000,
                                            .late_apply_us = 7 * US_PER_S };

        if (trouble == TROUBLE_OFF) {
                sim_power_off(&play.sim, i);
                play.places[i].ended_generation = 0;
        } else if (trouble == TROUBLE_CRASH)
                sim_crash(&play.sim, i);
        else if (trouble == TROUBLE_CUT)
                sim_cut(&play.sim, i, true);
        else if (trouble == TROUBLE_FAULTS)
                set_faults(i, &faults);
        else
                sim_leave(&play.sim, i);
        play.places[i].trouble = trouble;
        play.places[i].troubled_us = now_us();
}

static void disturb(void) {
        size_t i = draw(MACHINES), n = 0;

        for (size_t j = 0; j < MACHINES; j++)
                n += play.places[j].trouble != TROUBLE_NONE;
        if (play.places[i].trouble != TROUBLE_NONE)
                end_trouble(i);
        else if (n < DISTURBED_MAX)
                begin_trouble(i, 1 + (Trouble)draw(_TROUBLE_MAX - 1));
}

/* Is the unit's latest request done somewhere, or everywhere if it is global; or the unit not to be
 * there? */
static bool is_done(const Job *job) {
        const size_t n_wanted = job == &play.jobs[GLOBAL_JOB] ? MACHINES : 1;
        const uint64_t latest = latest_request(job);
        char generation[48];
        size_t n = 0;

        (void)snprintf(generation, sizeof(generation), "\"generation\":%" PRIu64 ",", latest);
        for (size_t i = 0; i < MACHINES; i++)
                n += strstr(sim_state(&play.sim, i, job->name), generation) != NULL;
        return latest == 0 || n >= n_wanted;
}

static void play_seed(uint64_t seed) {
        begin(seed);
        for (size_t i = 0; i < EVENTS && play.violation[0] == '\0'; i++) {
                if (draw(3) == 0)
                        ask();
                else
                        disturb();
                run_ms(draw(4) == 0 ? 20000 : 500 + draw(4000));
        }
        for (size_t i = 0; i < MACHINES; i++)
                if (play.places[i].trouble != TROUBLE_NONE)
                        end_trouble(i);
        run_ms(CALM_MS);
        ck_assert_msg(play.violation[0] == '\0', "seed %" PRIu64 ": %s", seed, play.violation);
        for (size_t i = 0; i < JOBS; i++)
                ck_assert_msg(is_done(&play.jobs[i]), "seed %" PRIu64 ": %s is not done", seed,
                              play.jobs[i].name);
}

START_TEST(test_job_stories) {
        unsigned n_stories = 0, n_runs = 0, n_ends = 0, n_global_ends = 0;

        for (uint64_t seed = 1; seed <= SEEDS; seed += CASE_STRIDE) {
                play_seed(seed);
                n_stories++;
                n_runs += play.n_runs;
                n_ends += play.n_ends;
                n_global_ends += play.n_global_ends;
                sim_done(&play.sim);
        }
        printf("%u stories, %u runs of jobs, %u of them ended well, and %u of global jobs\n",
               n_stories, n_runs, n_ends, n_global_ends);
        ck_assert_uint_gt(n_runs, n_ends);
        ck_assert_uint_gt(n_ends, n_stories);
        ck_assert_uint_gt(n_global_ends, n_stories);
}
END_TEST

/* The check finds a second run: somebody removes the record of the first one. */
START_TEST(test_second_run_is_found) {
        begin(1);
        sim_submit(&play.sim, "j0.service", "[Service]\nType=oneshot\n", JOB_STATE_LAUNCHED);
        run_ms(2000);
        ck_assert_uint_eq(play.n_ends, 1);
        rig_remove(&play.sim.rig, "job/j0.service");
        for (size_t i = 0; i < MACHINES; i++) {
                sim_power_off(&play.sim, i);
                sim_start(&play.sim, i);
        }
        run_ms(30000);
        ck_assert_uint_eq(play.n_runs, 2);
        ck_assert_msg(strstr(play.violation, "it runs again"), "%s", play.violation);
        sim_done(&play.sim);
}
END_TEST

/* The same for the file of a global job. */
START_TEST(test_second_global_run_is_found) {
        begin(1);
        submit(&play.jobs[GLOBAL_JOB]);
        run_ms(40000);
        ck_assert_uint_eq(play.n_global_ends, MACHINES);
        sim_crash(&play.sim, 0);
        ck_assert_int_eq(unlink(play.sim.machines[0].job_path), 0);
        run_ms(60000);
        sim_start(&play.sim, 0);
        run_ms(40000);
        ck_assert_uint_eq(play.n_global_ends, MACHINES + 1);
        ck_assert_msg(strstr(play.violation, "it runs again"), "%s", play.violation);
        sim_done(&play.sim);
}
END_TEST

int main(void) {
        const TTest *const tests[] = { test_job_stories, test_second_run_is_found,
                                       test_second_global_run_is_found };

        return tests_run("sim jobs", tests, ELEMENTSOF(tests));
}
