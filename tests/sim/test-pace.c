/* SPDX-License-Identifier: Apache-2.0 */

/* How many copies an update replaces at a time, which go first, and how long that takes. */

#include <check.h>
#include <sys/param.h>

#include "tests/sim/site.h"
#include "tests/unit/fault.h"

enum { TAGS = 10, COPIES_MAX = 32, LIMIT_MS = 3600 * 1000 };

/* The program of a part has the number `part * TAGS + tag`. */
typedef enum Part { WEB, WORKER, AGENT, _PART_MAX } Part;

/* What the machines have seen of a part during the last command. */
typedef struct Seen {
        unsigned n_down, n_down_most;
        unsigned n_begun[TAGS];
        uint64_t first_us, last_us; /* when its first and its last process began */
} Seen;

static Site site;
static Seen seen[_PART_MAX];
static bool is_down[_PART_MAX][COPIES_MAX];
static uint64_t began_us;

static void on_process(const char *name, FakeEvent event, unsigned program, void *userdata) {
        const char *at = strchr(name, '@');
        const size_t copy = at ? strtoul(at + 1, NULL, 10)
                               : (size_t)((SimMachine *)userdata - site.sim.machines);
        Seen *part = &seen[program / TAGS];
        bool *was_down = &is_down[program / TAGS][copy];

        if (program == 0)
                return;
        part->n_down += (unsigned)(event != FAKE_READY) - *was_down;
        *was_down = event != FAKE_READY;
        part->n_down_most = MAX(part->n_down_most, part->n_down);
        if (event != FAKE_BEGAN)
                return;
        part->n_begun[program % TAGS]++;
        part->last_us = site_now_us(&site) - began_us;
        part->first_us = part->first_us ?: part->last_us;
}

/* Returns how long the command has taken, in ms. */
static uint64_t run(int code, const char *line) {
        Ctl ctl = { 0 };

        memset(seen, 0, sizeof(seen));
        memset(is_down, 0, sizeof(is_down));
        began_us = site_now_us(&site);
        site_start(&site, &ctl, "*", line);
        (void)ctl_wait(&ctl, LIMIT_MS);
        ck_assert_msg(ctl.exit_code == code, "%s: %.3000s", line, ctl.output.data);
        ctl_done(&ctl);
        return (site_now_us(&site) - began_us) / US_PER_MS;
}

static uint64_t apply(int code, unsigned tag) {
        char line[128];

        (void)snprintf(line, sizeof(line), "apply --var TAG=%u %s", tag, site.folder);
        return run(code, line);
}

static void write_part(Part part, const char *name, const char *lines) {
        FILE *file = site_open_file(&site, name);

        (void)fprintf(file,
                      "[Container]\nImage=builds.example/a:{{TAG}}\n[X-Fake]\nProgram=%d\n"
                      "[X-Fleet]\nMachineMetadata=role=worker\n%s",
                      (int)part * TAGS, lines);
        ck_assert_int_eq(fclose(file), 0);
}

static void set_up(const char *web_lines) {
        site_init(&site, 1, false);
        for (size_t i = 0; i < SITE_MACHINES; i++)
                fake_machine_set_process_observer(site.sim.machines[i].fake, on_process,
                                                  &site.sim.machines[i]);
        for (size_t i = 1; i < (size_t)_PART_MAX * TAGS; i++)
                site.programs[i] = (FakeProgram){ FAKE_RUNS, 1000 };
        site_write_file(&site, "fleet.set", "shop\nTAG=1\nDeploy=TAG\n");
        write_part(WEB, "web@.container", web_lines);
}

START_TEST(test_one_copy_goes_first_and_then_a_quarter) {
        uint64_t turn_ms;

        set_up("Instances=1\n");
        apply(0, 1);
        turn_ms = apply(0, 2);
        write_part(WEB, "web@.container", "Instances=23\n");
        apply(0, 2);
        ck_assert_uint_le(apply(0, 3), 7 * turn_ms);
        ck_assert_uint_eq(seen[WEB].n_down_most, 5);

        site.programs[4] = (FakeProgram){ FAKE_EXITS_1, 1000, 1500 };
        apply(1, 4);
        ck_assert_uint_eq(seen[WEB].n_begun[4], 1);
        run(0, "deploy --parallel=8 --set=shop TAG=5");
        ck_assert_uint_eq(seen[WEB].n_down_most, 8);
        run(0, "restart web@*");
        ck_assert_uint_eq(seen[WEB].n_down_most, 5);
        site_done(&site);
}
END_TEST

START_TEST(test_a_user_with_local_data_keeps_its_own_pace) {
        set_up("Instances=8\n");
        write_part(WORKER, "db@.container",
                   "Instances=8\nData=local\nMachineOf=web@%i.container\n"
                   "[Unit]\nRequires=web@%i.service\nAfter=web@%i.service\n");
        apply(0, 1);
        write_part(WEB, "web@.container", "Instances=8\n[Container]\nEnvironment=A=1\n");
        apply(0, 1);
        ck_assert_uint_eq(seen[WORKER].n_begun[1], 8);
        ck_assert_uint_eq(seen[WORKER].n_down_most, 1);
        site_done(&site);
}
END_TEST

START_TEST(test_no_service_waits_for_others) {
        uint64_t alone_us;

        set_up("Instances=4\n");
        apply(0, 1);
        apply(0, 2);
        alone_us = seen[WEB].last_us;
        write_part(WORKER, "worker@.container", "Instances=20\nHealthyFor=1300ms\n");
        write_part(AGENT, "agent.container", "Global=true\n");
        apply(0, 2);
        apply(0, 3);
        ck_assert_uint_le(seen[WEB].last_us, alone_us + alone_us / 10);
        ck_assert_uint_le(seen[AGENT].last_us, alone_us + alone_us / 10);
        ck_assert_uint_eq(seen[AGENT].n_down_most, 1);
        site_done(&site);
}
END_TEST

START_TEST(test_a_deployment_tries_its_version_where_a_failure_shows) {
        static const char checked[] = "Instances=2\nPort=http:808%i\nHealthCheck=http /\n";
        char lines[128];

        set_up(checked);
        write_part(WORKER, "worker@.container", "Instances=2\nPort=909%i\n");
        write_part(AGENT, "agent.container", "Global=true\n");
        apply(0, 1);
        site.programs[2] = (FakeProgram){ FAKE_EXITS_1, 1000, 1500 };
        run(1, "deploy --set=shop TAG=2");
        ck_assert_uint_eq(seen[WEB].n_begun[2], 1);
        ck_assert_uint_eq(seen[WORKER].n_begun[2] + seen[AGENT].n_begun[2], 0);
        run(0, "deploy --set=shop TAG=3");
        ck_assert_uint_lt(seen[WORKER].first_us, seen[WEB].last_us + US_PER_S);

        (void)snprintf(lines, sizeof(lines), "%s[Unit]\nAfter=worker@2.service\n", checked);
        write_part(WEB, "web@.container", lines);
        apply(0, 3);
        run(0, "deploy --set=shop TAG=4");
        ck_assert_uint_lt(seen[WORKER].last_us, seen[WEB].first_us);
        ck_assert_uint_lt(seen[WEB].first_us, seen[AGENT].first_us);
        site_done(&site);
}
END_TEST

int main(void) {
        const TTest *const tests[] = { test_one_copy_goes_first_and_then_a_quarter,
                                       test_a_user_with_local_data_keeps_its_own_pace,
                                       test_no_service_waits_for_others,
                                       test_a_deployment_tries_its_version_where_a_failure_shows };

        return tests_run("pace", tests, ELEMENTSOF(tests));
}
