/* SPDX-License-Identifier: Apache-2.0 */

/* Timers of a fake machine. As with Persistent=true, the stamp is read at the start and written
 * when a run begins, and the timer is "running" until its service has ended. */

#include <assert.h>
#include <stdio.h>

#include "tests/fakes/host-fake-private.h"

static FakeStamp *stamp_of(FakeMachine *machine, const char *name) {
        FakeStamp *stamp = machine->stamps;

        while (stamp->name[0] != '\0' && !streq(stamp->name, name)) {
                stamp++;
                assert(stamp < machine->stamps + ELEMENTSOF(machine->stamps));
        }
        (void)snprintf(stamp->name, sizeof(stamp->name), "%s", name);
        return stamp;
}

uint64_t host_fake_stamp_us(const Host *base, const char *name) {
        return stamp_of(container_of(base, const FakeHost, base)->machine, name)->wall_us;
}

int host_fake_set_stamp(Host *base, const char *name, uint64_t wall_us) {
        stamp_of(container_of(base, FakeHost, base)->machine, name)->wall_us = wall_us;
        return 0;
}

static FakeUnit *service_of(const FakeUnit *unit) {
        return fake_machine_find(unit->machine, unit->needs.to_start.items[0]);
}

static void unit_wait(FakeUnit *unit);

static void on_elapse(LoopTimer *timer) {
        FakeUnit *unit = container_of(timer, FakeUnit, elapse), *service = service_of(unit);

        if (!service) {
                host_fake_unit_set_state(unit, "failed", "failed");
                return;
        }
        unit->fired_us = env_wall_us(loop_env(unit->machine->loop));
        stamp_of(unit->machine, unit->name)->wall_us = unit->fired_us;
        if (service->habits.is_exclusive && !timer_is_set(&unit->machine->guard)) {
                unit_wait(unit);
                return;
        }
        host_fake_unit_set_state(unit, "active", "running");
        if (host_fake_unit_is_dead(service))
                host_fake_unit_begin_job(service, FAKE_JOB_START);
}

static void unit_wait(FakeUnit *unit) {
        const uint64_t wall_us = env_wall_us(loop_env(unit->machine->loop));
        const uint64_t due_us = (unit->fired_us / unit->habits.period_us + 1) *
                                unit->habits.period_us;

        host_fake_unit_set_state(unit, "active", "waiting");
        unit->elapse.fn = on_elapse;
        timer_set_in(unit->machine->loop, &unit->elapse, due_us > wall_us ? due_us - wall_us : 0);
}

void host_fake_timer_start(FakeUnit *unit) {
        const uint64_t wall_us = env_wall_us(loop_env(unit->machine->loop));
        FakeStamp *stamp = stamp_of(unit->machine, unit->name);

        if (stamp->wall_us == 0)
                stamp->wall_us = wall_us;
        unit->fired_us = stamp->wall_us < wall_us ? stamp->wall_us : wall_us;
        unit_wait(unit);
}

void host_fake_timers_go_on(const FakeUnit *service) {
        const HashMap *units = &service->machine->units;

        if (service->machine->stamps[0].name[0] == '\0')
                return;
        for (HashNode *node = hash_map_first(units); node; node = hash_map_next(units, node)) {
                FakeUnit *unit = container_of(node, FakeUnit, node);

                if (unit->habits.period_us > 0 && streq(unit->sub, "running") &&
                    service_of(unit) == service)
                        unit_wait(unit);
        }
}
