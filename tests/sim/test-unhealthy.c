/* SPDX-License-Identifier: Apache-2.0 */

/* Clusters in which machine 0 is unhealthy. Units begin there, before the others join. */

#include <errno.h>
#include <stdio.h>

#include "lib/host/backend.h"
#include "tests/sim/cluster.h"
#include "tests/unit/fault.h"

#define RECORD    "machine/00000000000000000000000000000000"
#define STATE     "state/00000000000000000000000000000000/"
#define DRAIN     "/11111111111111111111111111111111/drain"
#define PLAIN     "[Service]\nExecStart=/bin/a\n"
#define EXCLUSIVE PLAIN "[X-Fleet]\nExclusive=true\n"
#define WITH(x)   PLAIN "[X-Fleet]\nMachineOf=" x ".service\n"

enum { CHECK_MS = SIM_TTL_S * 1000 / 3, NOTICE_S = 2 * SIM_TTL_S };

/* The fake service manager, made to hang and to have a disk. */
static struct {
        const HostVtable *fake;
        HostVtable vtable;
        bool hangs;
        int write_error;
} sick;

static void sick_begin(Host *host, HostOp *op) {
        if (!sick.hangs)
                sick.fake->begin(host, op);
}

static void sick_watch(Host *host) {
        if (sick.hangs)
                host->pinged_us = loop_now_us(host->loop);
}

static int sick_check_writable(Host *) {
        return sick.write_error;
}

static void set_up(Sim *sim) {
        sim_init(sim, 1, 1, false);
        sick = (typeof(sick)){ .fake = sim->machines[0].host->vtable };
        sick.vtable = *sick.fake;
        sick.vtable.begin = sick_begin;
        sick.vtable.ping = sick_watch;
        sick.vtable.check_writable = sick_check_writable;
        sim->machines[0].host->vtable = &sick.vtable;
}

static void run_s(Sim *sim, unsigned n_s) {
        for (unsigned ms = 0; ms < n_s * 1000; ms += CHECK_MS) {
                rig_run_ms(&sim->rig, CHECK_MS);
                sim_check_health(sim, 0);
        }
}

static void fill_disk(Sim *sim, bool is_full) {
        fake_machine_set_full(sim->machines[0].fake, is_full);
        sick.write_error = is_full ? -ENOSPC : 0;
}

/* The calls that hung time out. */
static void recover(Sim *sim) {
        sick.hangs = false;
        sim->machines[0].host->pinged_us = 0;
        host_end_all(sim->machines[0].host, -ETIMEDOUT, "no answer");
        run_s(sim, 10);
}

static void join(Sim *sim) {
        sim_start(sim, sim_add_machine(sim));
        run_s(sim, 10);
}

static bool says(Sim *sim, const char *key, const char *text) {
        return strstr(rig_get(&sim->rig, key) ?: "", text);
}

static unsigned long generation_of(Sim *sim, const char *key) {
        static const char member[] = "\"generation\":";

        ck_assert(says(sim, key, member));
        return strtoul(strstr(rig_get(&sim->rig, key), member) + strlen(member), NULL, 10);
}

static const char *name_of(char letter) {
        static char name[] = "a.service";

        name[0] = letter;
        return name;
}

static void submit(Sim *sim, char letter, const char *text, JobState desired) {
        sim_submit(sim, name_of(letter), text, desired);
}

/* For a.service, b.service and so on: the machine that runs it, '-' for none, or '+' for several. */
static void expect_places(Sim *sim, const char *expected) {
        char places[8] = "";

        for (size_t u = 0; expected[u]; u++) {
                places[u] = '-';
                for (size_t i = 0; i < sim->n_machines; i++)
                        if (fake_machine_unit_is_running(sim->machines[i].fake,
                                                         name_of((char)('a' + u))))
                                places[u] = places[u] == '-' ? (char)('0' + i) : '+';
        }
        ck_assert_str_eq(places, expected);
}

static void expect_unstarted(Sim *sim, const char *expected) {
        char letters[8] = "";

        rig_run_ms(&sim->rig, 1000);
        for (int letter = 'a'; letter < 'h'; letter++)
                if (says(sim, RECORD, name_of(letter)))
                        letters[strlen(letters)] = letter;
        ck_assert_str_eq(letters, expected);
}

/* Only what systemd cannot start any more may start elsewhere. */
START_TEST(test_units_whose_start_was_never_sent) {
        Sim sim;

        set_up(&sim);
        submit(&sim, 'a', PLAIN, JOB_STATE_LAUNCHED);
        submit(&sim, 'b', PLAIN, JOB_STATE_LOADED);
        submit(&sim, 'c', PLAIN, JOB_STATE_LOADED);
        submit(&sim, 'd', EXCLUSIVE, JOB_STATE_LOADED);
        submit(&sim, 'g', PLAIN, JOB_STATE_LOADED);
        run_s(&sim, 10);

        sick.hangs = true;
        submit(&sim, 'b', PLAIN, JOB_STATE_LAUNCHED);
        submit(&sim, 'e', PLAIN, JOB_STATE_LAUNCHED);
        submit(&sim, 'f', EXCLUSIVE, JOB_STATE_LAUNCHED);
        run_s(&sim, NOTICE_S);
        ck_assert(says(&sim, RECORD, "its systemd does not answer"));
        submit(&sim, 'c', PLAIN, JOB_STATE_LAUNCHED);
        submit(&sim, 'd', EXCLUSIVE, JOB_STATE_LAUNCHED);
        run_s(&sim, 10);
        expect_unstarted(&sim, "cef");

        join(&sim);
        expect_places(&sim, "0-1-11-");
        expect_unstarted(&sim, "");

        recover(&sim);
        ck_assert(!says(&sim, RECORD, "unhealthy"));
        expect_places(&sim, "001011-");
        ck_assert_ptr_null(host_find(sim.machines[0].host, "c.service"));
        sim_done(&sim);
}
END_TEST

/* The last known state answers no request. a.service ends before systemd says anything again. */
START_TEST(test_requests_that_seem_fulfilled) {
        static const char *const keys[] = { STATE "a.service", STATE "b.service",
                                            STATE "c.service" };
        unsigned long answered[ELEMENTSOF(keys)] = { 0 };
        Sim sim;

        set_up(&sim);
        for (unsigned i = 0; i < 2; i++) {
                submit(&sim, 'a', PLAIN, JOB_STATE_LAUNCHED);
                submit(&sim, 'b', PLAIN, JOB_STATE_LAUNCHED);
                submit(&sim, 'c', PLAIN, JOB_STATE_LOADED);
                run_s(&sim, NOTICE_S);
                for (size_t k = 0; k < ELEMENTSOF(keys); k++) {
                        if (!sick.hangs)
                                answered[k] = generation_of(&sim, keys[k]);
                        ck_assert_uint_eq(generation_of(&sim, keys[k]), answered[k]);
                        ck_assert(says(&sim, keys[k], "stale") == sick.hangs);
                }
                sick.hangs = true;
        }

        fake_machine_unit_exit(sim.machines[0].fake, "a.service", false);
        rig_run_ms(&sim.rig, 100);
        recover(&sim);
        expect_places(&sim, "00-");
        for (size_t k = 0; k < ELEMENTSOF(keys); k++) {
                ck_assert_uint_gt(generation_of(&sim, keys[k]), answered[k]);
                ck_assert(!says(&sim, keys[k], "stale"));
        }
        sim_done(&sim);
}
END_TEST

START_TEST(test_a_unit_whose_new_content_cannot_be_written) {
        Sim sim;

        set_up(&sim);
        submit(&sim, 'a', PLAIN, JOB_STATE_LAUNCHED);
        run_s(&sim, 10);
        join(&sim);
        fill_disk(&sim, true);
        submit(&sim, 'a', "[Service]\nExecStart=/bin/b\n", JOB_STATE_LAUNCHED);
        run_s(&sim, NOTICE_S);
        expect_places(&sim, "1");
        sim_done(&sim);
}
END_TEST

/* Pairs go together, unless that would take along a unit that runs. */
START_TEST(test_pairs) {
        Sim sim;

        set_up(&sim);
        submit(&sim, 'e', PLAIN, JOB_STATE_LOADED);
        submit(&sim, 'f', WITH("e"), JOB_STATE_LAUNCHED);
        submit(&sim, 'c', PLAIN, JOB_STATE_LOADED);
        run_s(&sim, 10);

        fill_disk(&sim, true);
        submit(&sim, 'a', WITH("b"), JOB_STATE_LAUNCHED);
        submit(&sim, 'b', WITH("a"), JOB_STATE_LAUNCHED);
        submit(&sim, 'd', WITH("c"), JOB_STATE_LAUNCHED);
        submit(&sim, 'e', "[Service]\nExecStart=/bin/b\n", JOB_STATE_LAUNCHED);
        run_s(&sim, 10);
        expect_unstarted(&sim, "abde");

        join(&sim);
        expect_places(&sim, "11-1-0");
        fill_disk(&sim, false);
        run_s(&sim, 60);
        expect_places(&sim, "11-100");
        sim_done(&sim);
}
END_TEST

START_TEST(test_a_drain_avoids_it) {
        Sim sim;

        set_up(&sim);
        sick.hangs = true;
        run_s(&sim, NOTICE_S);
        join(&sim);
        submit(&sim, 'a', PLAIN, JOB_STATE_LAUNCHED);
        submit(&sim, 'b', EXCLUSIVE, JOB_STATE_LAUNCHED);
        run_s(&sim, 10);

        rig_set(&sim.rig, "order" DRAIN, "{}");
        run_s(&sim, 60);
        expect_places(&sim, "11");
        ck_assert(says(&sim, "progress" DRAIN, "is unhealthy"));

        join(&sim);
        run_s(&sim, 60);
        expect_places(&sim, "22");
        sim_done(&sim);
}
END_TEST

/* The machine is not yet known to be unhealthy when the drain chooses it. */
START_TEST(test_a_drain_that_has_chosen_it) {
        Sim sim;

        set_up(&sim);
        fill_disk(&sim, true);
        run_s(&sim, 10);
        join(&sim);
        submit(&sim, 'a', PLAIN, JOB_STATE_LAUNCHED);
        run_s(&sim, 10);
        fill_disk(&sim, false);
        run_s(&sim, 10);

        sick.hangs = true;
        rig_set(&sim.rig, "order" DRAIN, "{}");
        run_s(&sim, NOTICE_S);
        expect_places(&sim, "1");
        join(&sim);
        run_s(&sim, 60);
        expect_places(&sim, "2");
        ck_assert(says(&sim, "progress" DRAIN, "done"));
        recover(&sim);
        expect_places(&sim, "2");
        sim_done(&sim);
}
END_TEST

int main(void) {
        const TTest *const tests[] = {
                test_units_whose_start_was_never_sent,
                test_a_unit_whose_new_content_cannot_be_written,
                test_requests_that_seem_fulfilled,
                test_pairs,
                test_a_drain_avoids_it,
                test_a_drain_that_has_chosen_it,
        };

        return tests_run("sim unhealthy", tests, ELEMENTSOF(tests));
}
