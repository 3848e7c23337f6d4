/* SPDX-License-Identifier: Apache-2.0 */

/* The memory of a machine and its units, from files like the kernel's. */

#include <stdio.h>
#include <unistd.h>

#include "agent/queries.h"
#include "tests/unit/agent/fixture.h"
#include "tests/unit/fault.h"
#include "tests/unit/fleetctl/scratch-tree.h"

#define SLICE "sys/fs/cgroup/system.slice/"

static const char plain[] = "[Service]\nExecStart=/bin/true\n";

static uint64_t used_mib(const Usages *usages, const char *unit) {
        const Usages found = usages_find(usages, unit, NULL);

        ck_assert_uint_eq(found.n_items, 1);
        return found.items->used_mib;
}

START_TEST(test_usage_by_control_groups) {
        static char many[2 * 20000 + 1];
        static const ScratchEntry files[] = {
                { "proc/meminfo", "MemTotal:  8192 kB\nMemFree:  1 kB\nMemAvailable:  3072 kB\n" },
                { "proc/stat", "cpu  100 200 300 7000 9000 40 60 5 0 0\ncpu0 1\ncpu1 1\nintr 3\n" },
                { "proc/uptime", "12.05 99.99\n" },
                { SLICE "_cpu.service/cpu.stat", "usage_usec 41001\nuser_usec 7\n" },
                { "proc/7/statm", "9999 1024 5\n" },
                { SLICE "system-a.slice/a@1.service/memory.current", "2097153\n" },
                { SLICE "system-a.slice/a@1.service/cgroup.procs", "7\n" },
                { SLICE "_cpu.service/cgroup.procs", "6\n7\n" },
                { SLICE "_cpu.service/inner/cgroup.procs", "7\n" },
                { SLICE "guest.service/dead.service/memory.current", "1\n" },
                { SLICE "many.service/cgroup.procs", many },
                { NULL, NULL },
        };
        _cleanup_(usages_done) Usages usages = { 0 }, later = { 0 };
        Sim sim;

        for (size_t i = 0; i + 1 < sizeof(many); i++)
                many[i] = "7\n"[i % 2];
        set_up(&sim);
        set_row(&sim, "a@1.service", plain, JOB_STATE_LAUNCHED, 1);
        set_row(&sim, "cpu.service", plain, JOB_STATE_LAUNCHED, 1);
        set_row(&sim, "dead.service", plain, JOB_STATE_LOADED, 1);
        scratch_enter(files);
        ck_assert_int_eq(agent_usages(sim.machines[0].agent, ".", false, &usages), 0);
        ck_assert_uint_eq(usages.n_items, 4);
        ck_assert_uint_eq(used_mib(&usages, NULL), 5);
        ck_assert_uint_eq(used_mib(&usages, "a@1.service"), 3);
        ck_assert_uint_eq(used_mib(&usages, "cpu.service"), 2 * sysconf(_SC_PAGESIZE) / 1024);
        ck_assert_uint_eq(used_mib(&usages, "dead.service"), 0);
        ck_assert_uint_eq(usages.items[0].total_mib, 8);
        ck_assert_uint_eq(usages.items[0].n_cpus, 2);
        ck_assert_uint_eq(usages.items[0].uptime_ms, 12050);
        ck_assert_uint_eq(usages.items[0].cpu_ms, 700 * 1000 / sysconf(_SC_CLK_TCK));
        ck_assert_uint_eq(usages_find(&usages, "cpu.service", NULL).items->cpu_ms, 42);

        set_row(&sim, "many.service", plain, JOB_STATE_LAUNCHED, 1);
        ck_assert_int_eq(agent_usages(sim.machines[0].agent, ".", false, &later), 0);
        ck_assert_uint_eq(used_mib(&later, "many.service"), 0);
        scratch_leave();
        sim_done(&sim);
}
END_TEST

START_TEST(test_usage_of_too_many_units) {
        _cleanup_(report_record_done) ReportRecord report = { 0 };
        _cleanup_(freep) char *json = NULL;
        char name[256];
        Sim sim;

        set_up(&sim);
        for (unsigned i = 0; i <= AGENT_USAGES_MAX; i++) {
                (void)snprintf(name, sizeof(name), "%0240u.service", i);
                sim_set_row(&sim, 0, name, plain, JOB_STATE_LOADED, 1);
        }
        rig_run_ms(&sim.rig, STEP_MS);
        ck_assert_int_eq(agent_usages(sim.machines[0].agent, "missing", false, &report.memory), 0);
        ck_assert_uint_eq(report.memory.n_items, AGENT_USAGES_MAX + 1);
        for (size_t i = 0; i < report.memory.n_items; i++)
                report.memory.items[i].cpu_ms = UINT64_C(1) << 45;
        ck_assert_int_eq(report_record_encode(&report, &json), 0);
        sim_done(&sim);
}
END_TEST

int main(void) {
        const TTest *const tests[] = { test_usage_by_control_groups, test_usage_of_too_many_units };

        return tests_run("agent usage", tests, ELEMENTSOF(tests));
}
