/* SPDX-License-Identifier: Apache-2.0 */

/* When a machine obeys an order to reboot. The host here only counts the requests. */

#include <unistd.h>

#include "agent/requests/reboot.h"
#include "lib/host/backend.h"
#include "tests/sim/rig.h"
#include "tests/unit/fault.h"

#define ORDER(boot, stage) "{\"bootID\":\"" boot "\",\"stage\":\"" stage "\"}"

typedef struct Case {
        const char *operation;
        const char *answer; /* part of the record afterwards; NULL = it is unchanged */
        unsigned n_reboots;
        bool is_undrained, is_of_user, is_needed;
        bool is_fresh;     /* it has not answered since it booted */
        bool is_withdrawn; /* just after the machine has read it */
} Case;

static unsigned n_reboots;

static int count_reboot(Host *) {
        n_reboots++;
        return 0;
}

static void check_case(const Case *c) {
        static const HostVtable vtable = { .reboot = count_reboot };
        Host host = { &vtable, .owns_machine = !c->is_of_user, .is_ready = true,
                      .is_ready_reported = true };
        char path[] = "/tmp/fleet-ready-XXXXXX";
        RebootOptions options = { NULL, &host, "m1", "b1", c->is_needed ? "/" : "", path };
        Reboot *reboot;
        Rig rig;

        n_reboots = 0;
        ck_assert_int_eq(close(mkstemp(path)), 0);
        if (c->is_fresh)
                (void)unlink(path);
        rig_init(&rig, 1);
        options.registry = rig.registries[rig_connect(&rig)];
        rig_set(&rig, "reboot/m1", c->operation);
        rig_set(&rig, c->is_undrained ? "order/m2/drain" : "order/m1/drain", "{}");
        store_memory_set_faults(rig.stores[0], &(StoreFaults){ .latency_us = 10000 });
        ck_assert_int_eq(reboot_new(&reboot, &options), 0);
        reboot_check(reboot);
        rig_run_ms(&rig, 15);
        if (c->is_withdrawn)
                rig_remove(&rig, "reboot/m1");
        rig_run_ms(&rig, 1000);

        ck_assert_msg(n_reboots == c->n_reboots, "%s", c->operation);
        if (c->is_withdrawn)
                ck_assert(!rig_has(&rig, "reboot/m1"));
        else
                ck_assert_ptr_nonnull(
                        strstr(rig_get(&rig, "reboot/m1"), c->answer ?: c->operation));
        reboot_stop(reboot);
        rig_close(&rig, 0);
        reboot_free(reboot);
        rig_done(&rig);
        (void)unlink(path);
}

START_TEST(test_when_a_machine_reboots) {
        static const Case cases[] = {
                { ORDER("b1", "due"), .n_reboots = 1 },
                { ORDER("b1", "due"), .is_undrained = true },
                { ORDER("b1", "due"), .is_withdrawn = true },
                { ORDER("b1", "due"), .is_of_user = true },
                { ORDER("b1", "due"), ORDER("b1", "back"), .is_fresh = true },
                { ORDER("b0", "due") },
                { ORDER("", "due") },
                { ORDER("b1", "ready") },
                { ORDER("b1", "soon") },
                { ORDER("b1", "asked"), ORDER("b1", "ready") },
                { ORDER("b1", "asked"), "\"needed\":true", .is_needed = true },
                { ORDER("b1", "asked"), "\"refused\"", .is_of_user = true },
                { ORDER("b1", "asked"), .is_withdrawn = true },
        };

        for (size_t i = 0; i < ELEMENTSOF(cases); i++)
                check_case(&cases[i]);
}
END_TEST

int main(void) {
        const TTest *const tests[] = {
                test_when_a_machine_reboots,
        };

        return tests_run("agent reboot", tests, ELEMENTSOF(tests));
}
