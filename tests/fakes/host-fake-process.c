/* SPDX-License-Identifier: Apache-2.0 */

/* The processes of a fake machine: which program a start runs, what it does later, and what makes
 * systemd start one by itself. */

#include <assert.h>

#include "lib/unit/quadlet.h"
#include "tests/fakes/host-fake-private.h"

/* unit_needs() lists the activated service last. */
FakeUnit *host_fake_unit_service(const FakeUnit *unit) {
        const StrList *names = &unit->needs.to_start;

        if ((unit->habits.role != FAKE_ROLE_SOCKET && unit->habits.role != FAKE_ROLE_TIMER) ||
            names->n_items == 0)
                return NULL;
        return fake_machine_find(unit->machine, names->items[names->n_items - 1]);
}

FakeUnit *host_fake_unit_pod(const FakeUnit *unit) {
        const StrList *names = &unit->needs.to_start;
        QuadletName room;

        for (size_t i = 0; i < names->n_items; i++)
                if (quadlet_kind(names->items[i]) == QUADLET_POD)
                        return fake_machine_find(unit->machine,
                                                 quadlet_service(names->items[i], &room));
        return NULL;
}

void host_fake_process_tell(const FakeUnit *unit, FakeEvent event) {
        const FakeMachine *machine = unit->machine;

        if (machine->process_observer)
                machine->process_observer(unit->name, event, unit->started.program,
                                          machine->process_observer_userdata);
}

static void on_course(LoopTimer *timer) {
        FakeUnit *unit = container_of(timer, FakeUnit, course);

        if (unit->program.course == FAKE_CUTS_OFF)
                host_fake_process_tell(unit, FAKE_CUT);
        else
                fake_machine_unit_exit(unit->machine, unit->name,
                                       unit->program.course == FAKE_EXITS_0);
}

static void process_follow_program(FakeUnit *unit) {
        const FakeProgram *program = &unit->program;
        const FakeCourse course = program->course;
        const bool exits = course == FAKE_EXITS_0 || course == FAKE_EXITS_1;
        FakeHabits *habits = &unit->started;
        uint64_t course_us = (uint64_t)program->after_ms * US_PER_MS;

        habits->hangs = course == FAKE_NEVER_READY;
        if (habits->is_oneshot) {
                habits->fails = course == FAKE_IS_MISSING || course == FAKE_EXITS_1;
                habits->start_us += course == FAKE_IS_MISSING ? 0 : course_us;
        } else if (exits && course_us == 0) {
                /* The host sees that before it ends the start (lib/host/systemd/proof.c). */
                habits->dies = course == FAKE_EXITS_1;
                habits->is_oneshot = course == FAKE_EXITS_0;
        } else if (course == FAKE_IS_MISSING) {
                habits->dies = true;
        } else {
                habits->start_us += (uint64_t)program->ready_ms * US_PER_MS;
                course_us += habits->start_us;
        }

        unit->course.fn = on_course;
        if (course == FAKE_CUTS_OFF || (exits && !habits->is_oneshot && !habits->dies))
                timer_set_in(unit->machine->loop, &unit->course, course_us);
}

void host_fake_process_begin(FakeUnit *unit) {
        const FakeUnit *pod = host_fake_unit_pod(unit);

        unit->started = unit->habits;
        if (pod && pod->started.program > 0)
                unit->started.program = pod->started.program;
        if (unit->started.program > 0 && unit->habits.role != FAKE_ROLE_POD) {
                assert(unit->started.program < unit->machine->n_programs);
                unit->program = unit->machine->programs[unit->started.program];
                process_follow_program(unit);
        }
        host_fake_process_tell(unit, FAKE_BEGAN);
}

void host_fake_process_follow(FakeUnit *unit, const char *active) {
        const bool was_alive = host_fake_unit_is_active(unit) || streq(unit->active, "activating");

        if (streq(active, unit->active) || (!was_alive && streq(active, "activating")))
                return;
        if (streq(active, "active")) {
                host_fake_process_tell(unit, FAKE_READY);
                return;
        }

        timer_clear(&unit->course);
        if (was_alive && streq(active, "deactivating"))
                host_fake_process_tell(unit, FAKE_STOPPED);
        else if (was_alive)
                host_fake_process_tell(unit,
                                       streq(active, "inactive") ? FAKE_FINISHED : FAKE_FAILED);
}

void fake_machine_set_programs(FakeMachine *machine, const FakeProgram *programs,
                               size_t n_programs) {
        machine->programs = programs;
        machine->n_programs = n_programs;
}

void fake_machine_set_process_observer(FakeMachine *machine, FakeProcessObserver fn,
                                       void *userdata) {
        machine->process_observer = fn;
        machine->process_observer_userdata = userdata;
}

unsigned fake_machine_unit_program(const FakeMachine *machine, const char *name) {
        const FakeUnit *unit = fake_machine_find(machine, name);

        return unit && unit->has_file ? unit->habits.program : 0;
}

uint64_t fake_machine_unit_secret(const FakeMachine *machine, const char *name) {
        const FakeUnit *unit = fake_machine_find(machine, name);

        return unit ? unit->started.secret : 0;
}

bool fake_machine_trigger(FakeMachine *machine, const char *name) {
        const FakeUnit *unit = fake_machine_find(machine, name);
        FakeUnit *service = unit && host_fake_unit_is_active(unit) ? host_fake_unit_service(unit)
                                                                   : NULL;

        if (!service || !service->has_file || !host_fake_unit_is_dead(service) ||
            service->job != FAKE_JOB_NONE)
                return false;
        host_fake_unit_begin_job(service, FAKE_JOB_START);
        return true;
}
