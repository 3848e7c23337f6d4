/* SPDX-License-Identifier: Apache-2.0 */

/* Templates that systemd instantiates go to the machine with the units that need them. */

#include <string.h>

#include "tests/fakes/host-fake-private.h"
#include "tests/unit/agent/fixture.h"
#include "tests/unit/fault.h"

static const char alert[] = "alert@.service", user[] = "[Unit]\nOnFailure=alert@%n.service\n";
static const char old_text[] = "[Service]\nUser=old\n", new_text[] = "[Service]\nUser=new\n";

/* The file on the machine; "" if there is none. */
static const char *text_of(const Sim *sim, const char *name) {
        const FakeUnit *unit = fake_machine_find(sim->machines[0].fake, name);

        return unit && unit->has_file ? unit->text : "";
}

static void submit(Sim *sim, const char *name, const char *text) {
        rig_set_unit(&sim->rig, name, text, JOB_STATE_INACTIVE, 1);
        rig_run_ms(&sim->rig, STEP_MS);
}

static void unschedule(Sim *sim, const char *name) {
        sim_remove_row(sim, 0, name);
        rig_run_ms(&sim->rig, STEP_MS);
}

static void expect_alert(const char *, bool, void *userdata) {
        ck_assert_str_eq(text_of(userdata, alert), old_text);
}

START_TEST(test_comes_first_and_goes_last) {
        static const char *const users[][2] = {
                { "a.service", user },
                { "a@1.service", "[Unit]\nOnSuccess=x.service alert@%i.service\n" },
                { "alert.socket", "[Socket]\nListenStream=1\nAccept=yes\n" },
        };

        for (size_t i = 0; i < ELEMENTSOF(users); i++) {
                Sim sim;

                set_up(&sim);
                submit(&sim, alert, old_text);
                ck_assert_str_eq(text_of(&sim, alert), "");
                store_memory_set_faults(sim.rig.stores[0],
                                        &(StoreFaults){ .latency_us = 10 * US_PER_MS });
                fake_machine_set_observer(sim.machines[0].fake, expect_alert, &sim);
                set_row(&sim, users[i][0], users[i][1], JOB_STATE_LAUNCHED, 1);
                ck_assert(is_active(&sim, users[i][0]));
                ck_assert_str_eq(sim_state(&sim, 0, alert), "");

                set_row(&sim, "b.service", user, JOB_STATE_LOADED, 1);
                unschedule(&sim, users[i][0]);
                ck_assert_str_eq(text_of(&sim, alert), old_text);
                unschedule(&sim, "b.service");
                ck_assert_str_eq(text_of(&sim, alert), "");
                sim_done(&sim);
        }
}
END_TEST

START_TEST(test_follows_the_cluster) {
        Sim sim;

        set_up(&sim);
        set_row(&sim, "a.service", user, JOB_STATE_LAUNCHED, 1);
        ck_assert(is_active(&sim, "a.service"));
        submit(&sim, alert, old_text);
        ck_assert_str_eq(text_of(&sim, alert), old_text);
        fake_machine_unit_spoil(sim.machines[0].fake, alert);
        rig_run_ms(&sim.rig, STEP_MS);
        ck_assert_str_eq(text_of(&sim, alert), old_text);

        sim_crash(&sim, 0);
        submit(&sim, alert, new_text);
        sim_start(&sim, 0);
        sim_cut(&sim, 0, true);
        rig_run_ms(&sim.rig, STEP_MS);
        ck_assert_str_eq(text_of(&sim, alert), old_text);
        sim_cut(&sim, 0, false);
        rig_run_ms(&sim.rig, 30000);
        ck_assert_str_eq(text_of(&sim, alert), new_text);

        rig_remove(&sim.rig, "unit/alert@.service");
        rig_run_ms(&sim.rig, STEP_MS);
        ck_assert_str_eq(text_of(&sim, alert), "");
        ck_assert_uint_eq(n_starts(&sim, "a.service"), 1);
        sim_done(&sim);
}
END_TEST

START_TEST(test_templates_name_each_other) {
        Sim sim;

        set_up(&sim);
        submit(&sim, alert, "[Unit]\nOnFailure=page@%n.service\n");
        submit(&sim, "page@.service", user);
        set_row(&sim, "a.service", user, JOB_STATE_LAUNCHED, 1);
        ck_assert_str_eq(text_of(&sim, "page@.service"), user);
        set_row(&sim, "a.service", old_text, JOB_STATE_LAUNCHED, 2);
        ck_assert_str_eq(text_of(&sim, alert), "");
        ck_assert_str_eq(text_of(&sim, "page@.service"), "");
        sim_done(&sim);
}
END_TEST

/* The machine has its own, the template is Exclusive, or its record is damaged. */
START_TEST(test_unit_starts_without_it) {
        for (int i = 0; i < 3; i++) {
                Sim sim;

                set_up(&sim);
                if (i == 0)
                        fake_machine_take_name(sim.machines[0].fake, alert);
                submit(&sim, alert, i == 1 ? "[X-Fleet]\nExclusive=true\n" : old_text);
                if (i == 2)
                        rig_set(&sim.rig, "unit/alert@.service", "{");
                set_row(&sim, "a.service", user, JOB_STATE_LAUNCHED, 1);
                ck_assert(is_active(&sim, "a.service"));
                ck_assert_str_eq(text_of(&sim, alert), "");
                sim_done(&sim);
        }
}
END_TEST

START_TEST(test_failed_socket_returns) {
        Sim sim;

        set_up(&sim);
        set_row(&sim, "alert.socket", "[Socket]\nAccept=yes\n", JOB_STATE_LAUNCHED, 1);
        fake_machine_unit_exit(sim.machines[0].fake, "alert.socket", false);
        submit(&sim, alert, old_text);
        ck_assert(is_active(&sim, "alert.socket"));
        sim_done(&sim);
}
END_TEST

START_TEST(test_global_unit_and_leaving) {
        Sim sim;

        sim_init(&sim, 1, 2, false);
        sim_submit(&sim, alert, old_text, JOB_STATE_INACTIVE);
        sim_submit(&sim, "a.service",
                   "[Unit]\nOnFailure=alert@%n.service\n[X-Fleet]\nGlobal=true\n",
                   JOB_STATE_LAUNCHED);
        sim_wait_copies(&sim, "a.service", 2, 10000);
        ck_assert_str_eq(text_of(&sim, alert), old_text);
        sim_leave(&sim, 0);
        rig_run_ms(&sim.rig, 10000);
        ck_assert_str_eq(text_of(&sim, alert), "");
        ck_assert_ptr_nonnull(fake_machine_find(sim.machines[1].fake, alert));
        sim_done(&sim);
}
END_TEST

int main(void) {
        const TTest *const tests[] = {
                test_comes_first_and_goes_last, test_follows_the_cluster,
                test_templates_name_each_other, test_unit_starts_without_it,
                test_failed_socket_returns,     test_global_unit_and_leaving,
        };

        return tests_run("agent templates", tests, ELEMENTSOF(tests));
}
