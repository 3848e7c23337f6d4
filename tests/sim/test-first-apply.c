/* SPDX-License-Identifier: Apache-2.0 */

/* apply exits with 0 only if the services with Port= that it has started serve. */

#include <check.h>

#include "tests/sim/site.h"
#include "tests/unit/fault.h"

enum { PORT = 8600, SOON_MS = 5000, LIMIT_MS = 300 * 1000 };

#define SERVICE "[Service]\nExecStart=/bin/a\n"
#define LISTENS "[X-Fleet]\nPort=8600\n"

static Site site; /* large */

static void set_listening(HostListening where) {
        for (size_t i = 0; i < SITE_MACHINES; i++)
                fake_machine_set_listening(site.sim.machines[i].fake, PORT, where);
}

static void begin(const char *unit, const char *text) {
        site_init(&site, 0, false);
        set_listening(HOST_LISTENING_NOWHERE);
        site_write_file(&site, unit, text);
}

static void start_apply(Ctl *ctl) {
        char line[256];

        (void)snprintf(line, sizeof(line), "apply %s", site.folder);
        site_start(&site, ctl, "*", line);
}

static void expect_end(Ctl *ctl, uint64_t limit_ms, int exit_code, const char *words) {
        const bool has_ended = ctl_wait(ctl, limit_ms);

        ck_assert_msg(has_ended && ctl->exit_code == exit_code && strstr(ctl->output.data, words),
                      "exit code %d after: %s", ctl->exit_code, ctl->output.data);
        ctl_done(ctl);
}

static void expect_apply(uint64_t limit_ms, int exit_code, const char *words) {
        Ctl ctl = { 0 };

        start_apply(&ctl);
        expect_end(&ctl, limit_ms, exit_code, words);
}

START_TEST(test_apply_fails_while_a_service_never_listens) {
        static const char *const texts[] = { SERVICE LISTENS, SERVICE LISTENS "Global=true\n" };

        for (size_t i = 0; i < ELEMENTSOF(texts); i++) {
                begin("a.service", texts[i]);
                expect_apply(LIMIT_MS, 1, "Unit a.service does not serve");
                expect_apply(4 * SOON_MS, 1, "Unit a.service does not serve");
                set_listening(HOST_LISTENING_OUTSIDE);
                rig_run_ms(&site.sim.rig, LIMIT_MS);
                expect_apply(SOON_MS, 0, "says.");
                site_done(&site);
        }
}
END_TEST

START_TEST(test_apply_fails_while_others_cannot_reach_a_port) {
        begin("a.service", SERVICE LISTENS);
        set_listening(HOST_LISTENING_LOOPBACK);
        expect_apply(LIMIT_MS, 1, "port 8600 is open on the loopback only");
        expect_apply(LIMIT_MS, 1, "Unit a.service does not serve");
        site_done(&site);

        begin("a.service", SERVICE LISTENS "Port=web:8601\n");
        for (size_t i = 0; i < SITE_MACHINES; i++)
                fake_machine_set_listening(site.sim.machines[i].fake, PORT + 1,
                                           HOST_LISTENING_OUTSIDE);
        expect_apply(LIMIT_MS, 1, "listen on port 8600");
        set_listening(HOST_LISTENING_OUTSIDE);
        rig_run_ms(&site.sim.rig, LIMIT_MS);
        expect_apply(SOON_MS, 0, "says.");
        site_done(&site);
}
END_TEST

START_TEST(test_apply_fails_if_a_new_service_ends_before_it_listens) {
        for (FakeCourse course = FAKE_EXITS_0; course <= FAKE_EXITS_1; course++) {
                begin("a.service", "[X-Fake]\nProgram=1\n" SERVICE LISTENS);
                site.programs[1] = (FakeProgram){ .course = course, .after_ms = 1000 };
                expect_apply(SOON_MS, 1, "Unit a.service does not serve");
                expect_apply(LIMIT_MS, 1, "a.service");
                site_done(&site);
        }
}
END_TEST

START_TEST(test_only_apply_awaits_a_started_service) {
        begin("a.service", SERVICE LISTENS);
        site_run(&site, "start %s/a.service", site.folder);
        expect_apply(LIMIT_MS, 1, "Unit a.service does not serve");
        site_done(&site);

        begin("a.service", SERVICE LISTENS "PortCheck=false\n");
        expect_apply(SOON_MS, 0, "1 of 1 units");
        site_done(&site);
}
END_TEST

/* The job b is started only when a has been. */
START_TEST(test_a_new_service_may_listen_after_later_units) {
        Ctl ctl = { 0 };

        begin("a.service", SERVICE LISTENS);
        site_write_file(&site, "b.service", "[Unit]\nAfter=a.service\n" SERVICE "Type=oneshot\n");
        site_write_file(&site, "c.service", "[Unit]\nAfter=b.service\n" SERVICE);
        start_apply(&ctl);
        ck_assert(!ctl_wait(&ctl, SOON_MS));
        ck_assert_uint_eq(sim_running(&site.sim, "c.service"), 1);
        set_listening(HOST_LISTENING_OUTSIDE);
        expect_end(&ctl, SOON_MS, 0, "3 of 3 units");
        site_done(&site);
}
END_TEST

START_TEST(test_a_new_pod_is_awaited_with_its_containers) {
        Ctl ctl = { 0 };

        begin("a.pod", "[Pod]\nPublishPort=8600:8600\n" LISTENS);
        site_write_file(&site, "b.container", "[Container]\nImage=example.org/a:1\nPod=a.pod\n");
        start_apply(&ctl);
        ck_assert_msg(!ctl_wait(&ctl, SOON_MS), "%s", ctl.output.data);
        set_listening(HOST_LISTENING_OUTSIDE);
        expect_end(&ctl, SOON_MS, 0, "2 of 2 units");
        site_done(&site);
}
END_TEST

int main(void) {
        const TTest *const tests[] = { test_apply_fails_while_a_service_never_listens,
                                       test_apply_fails_while_others_cannot_reach_a_port,
                                       test_apply_fails_if_a_new_service_ends_before_it_listens,
                                       test_only_apply_awaits_a_started_service,
                                       test_a_new_service_may_listen_after_later_units,
                                       test_a_new_pod_is_awaited_with_its_containers };

        return tests_run("sim first apply", tests, ELEMENTSOF(tests));
}
