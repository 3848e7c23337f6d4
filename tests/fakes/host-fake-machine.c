/* SPDX-License-Identifier: Apache-2.0 */

/* A fake machine, and what tests do to it from outside. */

#include <assert.h>
#include <errno.h>

#include "tests/fakes/host-fake-private.h"

/* The guard's time is up: stops the units that are bound to it. */
static void machine_end_exclusive(FakeMachine *machine) {
        for (HashNode *node = hash_map_first(&machine->units); node;
             node = hash_map_next(&machine->units, node)) {
                FakeUnit *unit = container_of(node, FakeUnit, node);

                if (unit->habits.is_exclusive && unit->job != FAKE_JOB_STOP &&
                    (host_fake_unit_is_active(unit) || unit->job != FAKE_JOB_NONE))
                        (void)host_fake_unit_begin_job(unit, FAKE_JOB_STOP);
        }
}

static void on_guard(LoopTimer *timer) {
        machine_end_exclusive(container_of(timer, FakeMachine, guard));
}

int fake_machine_new(FakeMachine **ret_machine, Loop *loop) {
        FakeMachine *machine = calloc(1, sizeof(FakeMachine));

        if (!machine)
                return -ENOMEM;

        machine->loop = loop;
        machine->is_connected = true;
        machine->guard.fn = on_guard;
        *ret_machine = machine;
        return 0;
}

static void machine_clear(FakeMachine *machine) {
        HashNode *node;

        while ((node = hash_map_first(&machine->units)))
                fake_machine_remove(machine, container_of(node, FakeUnit, node));
}

FakeMachine *fake_machine_free(FakeMachine *machine) {
        if (!machine)
                return NULL;

        assert(!machine->host);
        timer_clear(&machine->guard);
        machine_clear(machine);
        hash_map_done(&machine->units);
        free(machine);
        return NULL;
}

void fake_machine_reboot(FakeMachine *machine) {
        FakeHost *host = machine->host;
        HashNode *node = hash_map_first(&machine->units);

        if (host && host->has_started) {
                host_set_ready(&host->base, false, "the machine lost power");
                host_end_all(&host->base, -ENOTCONN, "the machine lost power");
        }

        for (; node; node = hash_map_next(&machine->units, node)) {
                FakeUnit *unit = container_of(node, FakeUnit, node);

                if (!host_fake_unit_is_dead(unit))
                        host_fake_process_tell(unit, FAKE_LOST);
                if (host_fake_unit_is_active(unit) && machine->observer)
                        machine->observer(unit->name, false, machine->observer_userdata);
        }
        machine_clear(machine);
        timer_clear(&machine->guard);
        machine->guarded_until_us = 0;

        if (!host || !host->has_started)
                return;
        while ((node = hash_map_first(&host->base.units)))
                host_entry_remove(&host->base, container_of(node, HostEntry, unit.node));
        timer_set_in(host->base.loop, &host->connect, 0);
}

unsigned fake_machine_n_attached(const FakeMachine *machine) {
        return machine->n_attached;
}

void fake_machine_refuse_reloads(FakeMachine *machine, bool is_refused) {
        machine->refuses_reloads = is_refused;
}

bool fake_machine_take_name(FakeMachine *machine, const char *name) {
        if (name && fake_machine_find(machine, name))
                return false;
        machine->taken = name;
        return true;
}

void fake_machine_unit_stop(FakeMachine *machine, const char *name) {
        FakeUnit *unit = fake_machine_find(machine, name);

        if (unit && !host_fake_unit_is_dead(unit))
                host_fake_unit_begin_job(unit, FAKE_JOB_STOP);
}

void fake_machine_unit_spoil(FakeMachine *machine, const char *name) {
        FakeUnit *unit = fake_machine_find(machine, name);

        unit->hash[0] = unit->hash[0] == '0' ? '1' : '0';
        fake_machine_publish(machine, unit);
}

void fake_machine_lose_image(FakeMachine *machine, const char *image) {
        machine->lost_image = image;
}

void fake_machine_set_check(FakeMachine *machine, const char *name, HostCheck check) {
        FakeUnit *unit = fake_machine_find(machine, name);

        unit->check = check;
        unit->is_hopeless = false;
        fake_machine_publish(machine, unit);
}

void fake_machine_set_listening(FakeMachine *machine, uint16_t port, HostListening where) {
        size_t i = 0;

        while (machine->ports[i].number != 0 && machine->ports[i].number != port)
                if (++i == ELEMENTSOF(machine->ports))
                        abort();
        machine->ports[i] = (FakePort){ port, where };
}

void fake_machine_give_up_check(FakeMachine *machine, const char *name) {
        FakeUnit *unit = fake_machine_find(machine, name);

        unit->check = HOST_CHECK_FAILING;
        unit->is_hopeless = true;
        fake_machine_publish(machine, unit);
}

void fake_machine_fail_starts(FakeMachine *machine, bool fails) {
        machine->fails_starts = fails;
}

void fake_machine_set_full(FakeMachine *machine, bool is_full) {
        machine->is_full = is_full;
}

void fake_machine_set_connected(FakeMachine *machine, bool is_connected) {
        FakeHost *host = machine->host;

        if (machine->is_connected == is_connected)
                return;

        machine->is_connected = is_connected;
        if (!host || !host->has_started)
                return;
        if (is_connected) {
                timer_set_in(host->base.loop, &host->connect, 0);
                return;
        }
        host_set_ready(&host->base, false, "the service manager went away");
        host_end_all(&host->base, -ENOTCONN, "the service manager went away");
}

void fake_machine_unit_exit(FakeMachine *machine, const char *name, bool is_clean) {
        FakeUnit *unit = fake_machine_find(machine, name);

        if (!unit || !host_fake_unit_is_active(unit))
                return;
        if (is_clean)
                host_fake_unit_set_state(unit, "inactive", "dead");
        else
                host_fake_unit_set_state(unit, "failed", "failed");
}

void fake_machine_unit_fall(FakeMachine *machine, const char *name) {
        FakeUnit *unit = fake_machine_find(machine, name);

        if (unit && host_fake_unit_is_active(unit))
                host_fake_unit_set_state(unit, "activating", "auto-restart");
}

void fake_machine_unit_start(FakeMachine *machine, const char *name) {
        FakeUnit *unit = fake_machine_find(machine, name);

        if (unit && host_fake_unit_is_dead(unit))
                host_fake_unit_begin_job(unit, FAKE_JOB_START);
}

void fake_machine_unit_revive(FakeMachine *machine, const char *name) {
        FakeUnit *unit = fake_machine_find(machine, name);

        if (unit && !host_fake_unit_is_active(unit))
                host_fake_unit_set_state(unit, "active", "running");
}

unsigned fake_machine_unit_starts(const FakeMachine *machine, const char *name) {
        const FakeUnit *unit = fake_machine_find(machine, name);

        return unit ? unit->n_starts : 0;
}

void fake_machine_set_unit_reloads(FakeMachine *machine, FakeReload outcome) {
        machine->unit_reloads = outcome;
}

unsigned fake_machine_unit_reloads(const FakeMachine *machine, const char *name) {
        const FakeUnit *unit = fake_machine_find(machine, name);

        return unit ? unit->n_reloads : 0;
}

bool fake_machine_unit_is_active(const FakeMachine *machine, const char *name) {
        const FakeUnit *unit = fake_machine_find(machine, name);

        return unit && host_fake_unit_is_active(unit);
}

bool fake_machine_unit_is_running(const FakeMachine *machine, const char *name) {
        const FakeUnit *unit = fake_machine_find(machine, name);

        return unit && !host_fake_unit_is_dead(unit);
}

void fake_machine_set_run_observer(FakeMachine *machine,
                                   void (*fn)(const char *name, bool has_ended, void *userdata),
                                   void *userdata) {
        machine->run_observer = fn;
        machine->run_observer_userdata = userdata;
}

void fake_machine_set_observer(FakeMachine *machine,
                               void (*fn)(const char *name, bool is_active, void *userdata),
                               void *userdata) {
        machine->observer = fn;
        machine->observer_userdata = userdata;
}

void fake_machine_set_end(FakeMachine *machine, HostEnd end) {
        machine->end = end;
}
