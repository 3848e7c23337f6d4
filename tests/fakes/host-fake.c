/* SPDX-License-Identifier: Apache-2.0 */

/* A service manager in memory.
 *
 * The machine (FakeMachine) holds what a real one holds: units with their files and states, and the
 * jobs that run on them. It survives the host, which is one run of the daemon. The host is a
 * backend like any other: its operations change the machine's units, and end when the machine's job
 * has ended. A job belongs to the unit, so it continues if the operation that asked for it is
 * cancelled, as with systemd.
 *
 *   inactive ── start ──> activating ── StartDelayMs ──> active | inactive (Oneshot)
 *                                                        | failed (Fail) | stays (Hang)
 *                                                        | active ──> failed (Dies)
 *   active ── stop ──> deactivating ── StopDelayMs ──> inactive
 *
 * A restart is a stop that ends in a start; it is one job, as with systemd.
 *
 * Everything is on the loop's clock and nothing is random: the same calls at the same times give
 * the same result.
 */

#include <assert.h>
#include <errno.h>
#include <stdio.h>

#include "lib/base/collections/foreach.h"
#include "lib/host/files/origin.h"
#include "lib/unit/quadlet.h"
#include "tests/fakes/host-fake-private.h"

enum {
        FAKE_CALL_US = 1 * US_PER_MS,   /* how long the service manager takes to answer */
        FAKE_RETRY_US = 50 * US_PER_MS, /* time to the next attempt when out of memory */
};

/* Operations: what the service manager does when it answers. */

static FakeMachine *op_machine(FakeOp *op) {
        return container_of(op->base.request->host, FakeHost, base)->machine;
}

/* Gives the unit a file. Takes over the text. */
static void unit_take_text(FakeUnit *unit, char *text, size_t n_bytes) {
        free(unit->text);
        unit->text = text;
        unit->n_bytes = n_bytes;
        unit->has_file = true;
        unit->is_reload_open = false;
        unit->load = unit->habits.is_bad ? "bad-setting" : "loaded";
        unit_text_hash(text, n_bytes, unit->hash);
}

static int load_unit(FakeOp *op, FakeUnit **ret_unit) {
        FakeMachine *machine = op_machine(op);
        Host *host = op->base.request->host;
        const char *name = host_op_name(&op->base);
        UnitNeeds needs = { 0 };
        FakeHabits habits;
        HostEntry *entry;
        FakeUnit *unit;
        int r;

        r = host_fake_habits_read(op->base.origin ?: name, op->base.text, op->base.n_bytes, &habits,
                                  &needs);
        if (r >= 0)
                r = fake_machine_add(machine, name, &unit);
        if (r < 0) {
                unit_needs_done(&needs);
                return r;
        }

        r = host_entry_add(host, name, &entry);
        if (r < 0 && r != -EEXIST) {
                unit_needs_done(&needs);
                if (!unit->has_file)
                        fake_machine_remove(machine, unit);
                return r;
        }

        unit->habits = habits;
        unit_needs_done(&unit->needs);
        unit->needs = needs;
        unit_take_text(unit, TAKE(op->base.text), op->base.n_bytes);
        *ret_unit = unit;
        return 0;
}

static const char no_reload[] = "the service manager has no room to reload";

static void do_load(FakeOp *op) {
        FakeUnit *unit;
        int r;

        if (op_machine(op)->taken && streq(op_machine(op)->taken, host_op_name(&op->base))) {
                host_op_end(&op->base, HOST_E_TAKEN, "the machine runs its own");
                return;
        }
        if (op_machine(op)->is_full) {
                host_op_end(&op->base, HOST_E_LACK, "cannot write the unit file: it is full");
                return;
        }
        if (op_machine(op)->refuses_reloads) {
                host_op_end(&op->base, HOST_E_LACK, "%s", no_reload);
                return;
        }
        r = load_unit(op, &unit);
        if (r < 0) {
                host_op_end(&op->base, r, "out of memory");
                return;
        }

        fake_machine_publish(unit->machine, unit);
        if (unit->habits.is_bad)
                host_op_end(&op->base, HOST_E_LOAD,
                            "the service manager cannot use the unit file (bad-setting)");
        else
                host_op_end(&op->base, 0, NULL);
}

static void do_job(FakeOp *op, FakeUnit *unit, FakeJob job) {
        if (unit->job != job)
                host_fake_unit_begin_job(unit, job);
        op->is_waiting_for_job = true;
}

static const char *unit_find_missing(const FakeUnit *unit) {
        for (size_t i = 0; i < unit->needs.to_start.n_items; i++) {
                QuadletName room;
                const FakeUnit *other = fake_machine_find(
                        unit->machine, quadlet_service(unit->needs.to_start.items[i], &room));

                if (!other || !other->has_file)
                        return unit->needs.to_start.items[i];
        }
        return NULL;
}

/* The start of a unit that is up is done, unless its program is about to fail. */
static void do_start_active(FakeOp *op, FakeUnit *unit) {
        op->is_waiting_for_job = unit->started.dies && timer_is_set(&unit->timer);
        if (op->is_waiting_for_job)
                unit->job = FAKE_JOB_START;
        else
                host_op_end(&op->base, 0, NULL);
}

/* Of Conflicts=, only that of a running unit which names the starting one is modelled. */
static void stop_conflicting(FakeOp *op, const FakeUnit *unit) {
        HostRequest *request = op->base.request;
        _cleanup_(strlist_done) StrList stopped = { 0 };
        char lines[320];

        (void)snprintf(lines, sizeof(lines), "[Unit]\nConflicts=%s\n", unit->name);
        FOREACH_IN_MAP (FakeUnit, other, &unit->machine->units, node)
                if (host_fake_unit_is_active(other) && other->text &&
                    memmem(other->text, other->n_bytes, lines, strlen(lines)))
                        (void)strlist_add(&stopped, other->name);
        if (stopped.n_items > 0 && request->on_conflict)
                request->on_conflict(request, &stopped);
        FOREACH_IN_ARRAY (char *, name, stopped.items, stopped.n_items)
                host_fake_unit_begin_job(fake_machine_find(unit->machine, *name), FAKE_JOB_STOP);
}

static void do_start_or_restart(FakeOp *op, bool is_restart) {
        FakeUnit *unit = fake_machine_find(op_machine(op), host_op_name(&op->base));

        if (!unit || !unit->has_file)
                host_op_end(&op->base, HOST_E_NO_UNIT, "the unit is not loaded on this machine");
        else if (unit->habits.is_bad)
                host_op_end(&op->base, HOST_E_LOAD,
                            "the service manager cannot use the unit file (bad-setting)");
        else if (unit_find_missing(unit))
                host_op_end(&op->base, HOST_E_LOAD,
                            "the service manager does not start the unit: unit %s not found",
                            unit_find_missing(unit));
        else if (unit->habits.is_exclusive && !timer_is_set(&unit->machine->guard))
                host_op_end(&op->base, HOST_E_JOB,
                            "the start job failed: the guard does not let it start");
        else if (!is_restart && host_fake_unit_is_active(unit) && unit->job == FAKE_JOB_NONE)
                do_start_active(op, unit);
        else if (unit->machine->refuses_reloads)
                host_op_end(&op->base, HOST_E_LACK, "%s", no_reload);
        else {
                stop_conflicting(op, unit);
                do_job(op, unit, is_restart ? FAKE_JOB_RESTART : FAKE_JOB_START);
        }
}

static void do_start(FakeOp *op) {
        do_start_or_restart(op, false);
}

static void do_restart(FakeOp *op) {
        do_start_or_restart(op, true);
}

static void do_reload(FakeOp *op) {
        FakeUnit *unit = fake_machine_find(op_machine(op), host_op_name(&op->base));

        if (!unit || !unit->has_file || !host_fake_unit_is_active(unit)) {
                host_op_end(&op->base, -EAGAIN, "it is no longer up");
                return;
        }
        host_fake_unit_begin_reload(unit);
        op->is_waiting_for_job = true;
}

static void do_stop(FakeOp *op) {
        FakeUnit *unit = fake_machine_find(op_machine(op), host_op_name(&op->base));

        if (!unit || (host_fake_unit_is_dead(unit) && unit->job == FAKE_JOB_NONE))
                host_op_end(&op->base, 0, NULL);
        else if (unit->habits.stays)
                host_op_end(&op->base, HOST_E_JOB, "the stop job failed: the unit is busy");
        else
                do_job(op, unit, FAKE_JOB_STOP);
}

static void do_unload(FakeOp *op) {
        Host *host = op->base.request->host;
        FakeMachine *machine = op_machine(op);
        FakeUnit *unit = fake_machine_find(machine, host_op_name(&op->base));
        HostEntry *entry = host_entry_find(host, host_op_name(&op->base));

        if (entry)
                host_entry_remove(host, entry);
        if (unit) {
                unit->has_file = false;
                /* A unit that still runs stays in the service manager's memory, as with systemd. */
                if (!host_fake_unit_is_active(unit) && unit->job == FAKE_JOB_NONE)
                        fake_machine_remove(machine, unit);
        }
        if (op->base.origin)
                host_origin_remove(host, host_origin_find(host, op->base.origin));
        host_op_end(&op->base, 0, NULL);
}

static bool sources_have(const FakeOp *op, const char *line) {
        return memmem(op->base.text, op->base.n_bytes, line, strlen(line));
}

static void do_prepare(FakeOp *op) {
        HostOrigin *origin = host_origin_get(op->base.request->host, op->base.origin);

        if (!origin) {
                host_op_end(&op->base, -ENOMEM, "out of memory");
                return;
        }
        origin->has_service = true;
        if (sources_have(op, op_machine(op)->lost_image ?: "Image=missing\n"))
                host_op_end(&op->base, HOST_E_LACK, "cannot pull missing");
        else if (!sources_have(op, "Image=endless\n"))
                host_op_end(&op->base, 0, NULL);
}

static void op_on_timer(LoopTimer *timer) {
        static void (*const actions[])(FakeOp * op) = {
                [HOST_VERB_LOAD] = do_load,       [HOST_VERB_START] = do_start,
                [HOST_VERB_RESTART] = do_restart, [HOST_VERB_STOP] = do_stop,
                [HOST_VERB_UNLOAD] = do_unload,   [HOST_VERB_PREPARE] = do_prepare,
                [HOST_VERB_RELOAD] = do_reload,
        };
        FakeOp *op = container_of(timer, FakeOp, timer);

        actions[op->base.verb](op);
}

/* The backend */

static void host_fake_begin(Host *base, HostOp *base_op) {
        FakeHost *host = container_of(base, FakeHost, base);
        FakeOp *op = container_of(base_op, FakeOp, base);

        op->timer.fn = op_on_timer;
        if (!host->machine->is_connected)
                host_op_end(base_op, -ENOTCONN, "the service manager is not connected");
        else
                timer_set_in(base->loop, &op->timer, FAKE_CALL_US);
}

static void host_fake_abandon(Host *base, HostOp *base_op) {
        FakeOp *op = container_of(base_op, FakeOp, base);

        (void)base;
        timer_clear(&op->timer);
        op->is_waiting_for_job = false;
}

static void host_fake_release(Host *, HostOp *) {
}

static void host_fake_forget(Host *, HostEntry *) {
}

/* Brings the host's view up to date with the machine. */
static int host_fake_sync(FakeHost *host) {
        _cleanup_(freep) HashNode **nodes = NULL;
        size_t n_units = host->machine->units.n_nodes;
        int r;

        r = hash_map_sorted(&host->machine->units, &nodes);
        if (r < 0)
                return r;

        for (size_t i = 0; i < n_units; i++) {
                FakeUnit *unit = container_of(nodes[i], FakeUnit, node);
                HostEntry *entry;

                if (!unit->has_file)
                        continue;
                r = host_entry_add(&host->base, unit->name, &entry);
                if (r < 0 && r != -EEXIST)
                        return r;
                fake_machine_publish(host->machine, unit);
        }
        return 0;
}

static void host_fake_on_connect(LoopTimer *timer) {
        FakeHost *host = container_of(timer, FakeHost, connect);

        if (!host->machine->is_connected)
                return;
        if (host_fake_sync(host) < 0)
                timer_set_in(host->base.loop, &host->connect, FAKE_RETRY_US);
        else
                host_set_ready(&host->base, true, NULL);
}

static int host_fake_start(Host *base) {
        FakeHost *host = container_of(base, FakeHost, base);

        host->has_started = true;
        timer_set_in(base->loop, &host->connect, 0);
        return 0;
}

static void host_fake_close(Host *base) {
        FakeHost *host = container_of(base, FakeHost, base);

        timer_clear(&host->connect);
        host->has_started = false;
}

static void host_fake_free(Host *base) {
        FakeHost *host = container_of(base, FakeHost, base);

        timer_clear(&host->connect);
        host->machine->host = NULL;
        free(host);
}

static int host_fake_read(const Host *base, const char *name, char **ret_text,
                          size_t *ret_n_bytes) {
        const FakeUnit *unit = fake_machine_find(container_of(base, const FakeHost, base)->machine,
                                                 name);

        if (!unit || !unit->has_file)
                return -ENOENT;
        *ret_text = strndup(unit->text, unit->n_bytes);
        *ret_n_bytes = unit->n_bytes;
        return *ret_text ? 0 : -ENOMEM;
}

static int host_fake_guard_until(Host *base, uint64_t until_us) {
        FakeMachine *machine = container_of(base, FakeHost, base)->machine;

        machine->guarded_until_us = until_us;
        timer_set_at(machine->loop, &machine->guard, until_us);
        return 0;
}

static uint64_t host_fake_guarded_until_us(const Host *base) {
        return container_of(base, const FakeHost, base)->machine->guarded_until_us;
}

static void host_fake_ask_end(Host *base) {
        host_end_is(base, container_of(base, FakeHost, base)->machine->end);
}

static int host_fake_attach(Host *base, const char *, const char *, const void *, size_t) {
        FakeMachine *machine = container_of(base, FakeHost, base)->machine;

        if (machine->is_full)
                return -ENOSPC;
        machine->n_attached++;
        return 0;
}

static const char *host_fake_check_reason(const Host *, const char *) {
        return "its health check fails: connection refused";
}

static int host_fake_address(const Host *base, const char *name,
                             char ret_address[INET6_ADDRSTRLEN]) {
        const FakeMachine *machine = container_of(base, const FakeHost, base)->machine;
        const unsigned n_starts = fake_machine_unit_starts(machine, name);

        if (quadlet_kind(name) == QUADLET_NONE || !fake_machine_unit_is_running(machine, name))
                return -ENOENT;
        (void)snprintf(ret_address, INET6_ADDRSTRLEN, "10.88.0.%u", 1 + n_starts % 250);
        return 0;
}

static HostListening host_fake_inner_listener(const Host *base, const char *, uint16_t port) {
        const FakeMachine *machine = container_of(base, const FakeHost, base)->machine;

        for (size_t i = 0; i < ELEMENTSOF(machine->ports); i++)
                if (machine->ports[i].number == port)
                        return machine->ports[i].where;
        return HOST_LISTENING_UNKNOWN;
}

static HostListening host_fake_listener(const Host *base, int, uint16_t port, bool) {
        return host_fake_inner_listener(base, NULL, port);
}

static const HostVtable host_fake_vtable = {
        .op_bytes = sizeof(FakeOp),
        .entry_bytes = sizeof(HostEntry),
        .start = host_fake_start,
        .begin = host_fake_begin,
        .abandon = host_fake_abandon,
        .release = host_fake_release,
        .forget = host_fake_forget,
        .read = host_fake_read,
        .attach = host_fake_attach,
        .guard_until = host_fake_guard_until,
        .guarded_until_us = host_fake_guarded_until_us,
        .check_reason = host_fake_check_reason,
        .address = host_fake_address,
        .find_listener = host_fake_listener,
        .find_inner_listener = host_fake_inner_listener,
        .stamp_us = host_fake_stamp_us,
        .set_stamp = host_fake_set_stamp,
        .ask_end = host_fake_ask_end,
        .close = host_fake_close,
        .free = host_fake_free,
};

int host_fake_new(Host **ret_host, FakeMachine *machine, Loop *loop) {
        FakeHost *host;

        assert(!machine->host);

        host = calloc(1, sizeof(FakeHost));
        if (!host)
                return -ENOMEM;

        host_init(&host->base, loop, &host_fake_vtable);
        host->machine = machine;
        host->connect.fn = host_fake_on_connect;
        machine->host = host;
        *ret_host = &host->base;
        return 0;
}
