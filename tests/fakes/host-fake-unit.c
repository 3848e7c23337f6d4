/* SPDX-License-Identifier: Apache-2.0 */

/* The units of a fake machine and their jobs, see host-fake.c. */

#include <errno.h>

#include "lib/base/collections/foreach.h"
#include "lib/host/facts.h"
#include "lib/host/files/origin.h"
#include "lib/unit/active-state.h"
#include "tests/fakes/host-fake-private.h"

enum {
        FAKE_RELOAD_US = 200 * US_PER_MS,
        FAKE_LIFE_US = 20 * US_PER_MS,   /* how long a program runs that fails at once... */
        FAKE_AGAIN_US = 100 * US_PER_MS, /* ...time to its next start, as of RestartSec=... */
        FAKE_STARTS = 5, /* ...and how often it is started, as of StartLimitBurst= */
};

/* Units of the machine */

FakeUnit *fake_machine_find(const FakeMachine *machine, const char *name) {
        HashNode *node = hash_map_get(&machine->units, name);

        return node ? container_of(node, FakeUnit, node) : NULL;
}

bool host_fake_unit_is_active(const FakeUnit *unit) {
        return active_state_is_up(unit->active);
}

bool host_fake_unit_is_dead(const FakeUnit *unit) {
        return streq(unit->active, "inactive") || streq(unit->active, "failed");
}

static HostCheck unit_check(const FakeUnit *unit) {
        if (unit->check != HOST_CHECK_NONE || !unit->habits.has_check)
                return unit->check;
        if (!host_fake_unit_is_active(unit))
                return HOST_CHECK_UNKNOWN;
        return unit->program.course == FAKE_FAILS_CHECK ? HOST_CHECK_FAILING : HOST_CHECK_PASSING;
}

/* Of the relations, only those are reported along which a restart is propagated. */
static void publish_needs(const FakeUnit *unit, Host *host, HostEntry *entry) {
        _cleanup_(strlist_done) StrList names = { 0 };
        HostRelations relations = { 0 };

        if (unit_needs_nothing(&unit->needs) && !entry->unit.relations)
                return;
        FOREACH_IN_MAP (const FakeUnit, other, &unit->machine->units, node) {
                const HostOrigin *origin = host_origin_of(host, other->name);

                if (unit->habits.period_us == 0 && host_fake_unit_service(unit) != other &&
                    unit_needs_stop_with(&unit->needs, other->name))
                        (void)strlist_add(&names, origin ? origin->unit.name : other->name);
        }
        strlist_sort(&names);
        if (names.n_items > 0)
                relations.names[HOST_NEEDS] = strlist_join(&names, " ");
        host_entry_set_relations(host, entry, &relations);
}

void fake_machine_publish(FakeMachine *machine, FakeUnit *unit) {
        HostEntry *entry;

        if (!machine->host || !machine->host->has_started || !machine->is_connected ||
            !unit->has_file)
                return;

        entry = host_entry_find(&machine->host->base, unit->name);
        if (!entry)
                return;
        if (!streq(entry->unit.hash, unit->hash)) {
                memcpy(entry->unit.hash, unit->hash, UNIT_HASH_BYTES);
                host_entry_changed(&machine->host->base, entry);
        }
        if (entry->unit.check != unit_check(unit) || entry->unit.is_hopeless != unit->is_hopeless) {
                entry->unit.is_hopeless = unit->is_hopeless;
                entry->unit.check = unit_check(unit);
                host_entry_changed(&machine->host->base, entry);
        }
        publish_needs(unit, &machine->host->base, entry);
        entry->unit.is_reload_open = unit->is_reload_open;
        host_entry_set_states(&machine->host->base, entry, unit->load, unit->active, unit->sub);
        /* Only a run time tells such an end from a start that a condition has skipped. */
        if (unit->has_exited)
                host_facts_set_end(&machine->host->base, entry,
                                   &(UnitFacts){ .result = UNIT_RESULT_SUCCESS, .run_ms = 1 });
        entry->unit.has_timed_out = unit->started.times_out && streq(unit->active, "failed");
}

static void pod_lead_containers(const FakeUnit *pod);

void host_fake_unit_set_state(FakeUnit *unit, const char *active, const char *sub) {
        FakeMachine *machine = unit->machine;
        bool was_active = host_fake_unit_is_active(unit), is_active = streq(active, "active");

        host_fake_process_follow(unit, active);
        unit->has_exited = was_active && streq(active, "inactive");
        unit->active = active;
        unit->sub = sub;
        if (is_active && !was_active) {
                unit->check = HOST_CHECK_NONE;
                unit->is_hopeless = false;
        }
        if (was_active != is_active && machine->observer)
                machine->observer(unit->name, is_active, machine->observer_userdata);
        fake_machine_publish(machine, unit);
        if (!is_active)
                timer_clear(&unit->elapse);
        if (host_fake_unit_is_dead(unit))
                host_fake_timers_go_on(unit);
        if (unit->habits.role == FAKE_ROLE_POD)
                pod_lead_containers(unit);
}

static void unit_end_job(FakeUnit *unit, int status, const char *why) {
        FakeHost *host = unit->machine->host;
        HostOp *base_op = host ? host_op_find(&host->base, unit->name) : NULL;
        FakeOp *op = base_op ? container_of(base_op, FakeOp, base) : NULL;

        unit->job = FAKE_JOB_NONE;
        unit->is_queued = unit->awaits_pod = false;
        timer_clear(&unit->timer);
        if (!op || !op->is_waiting_for_job)
                return;

        op->is_waiting_for_job = false;
        if (status == 0)
                host_op_end(&op->base, 0, NULL);
        else
                host_op_end(&op->base, status, "%s", why);
}

static void unit_tell_run(const FakeUnit *unit, bool has_ended) {
        const FakeMachine *machine = unit->machine;

        if (machine->run_observer)
                machine->run_observer(unit->name, has_ended, machine->run_observer_userdata);
}

static void unit_run_start(FakeUnit *unit) {
        FakeUnit *pod = host_fake_unit_pod(unit);

        unit->job = FAKE_JOB_START;
        unit->awaits_pod = pod && !host_fake_unit_is_active(pod);
        if (unit->awaits_pod) {
                if (pod->job == FAKE_JOB_NONE)
                        host_fake_unit_begin_job(pod, FAKE_JOB_START);
                return;
        }

        unit_tell_run(unit, false);
        host_fake_process_begin(unit);
        unit->n_starts++;
        unit->n_deaths = 0;
        host_fake_unit_set_state(unit, "activating", "start");
        if (!unit->started.hangs)
                timer_set_in(unit->machine->loop, &unit->timer, unit->started.start_us);
}

/* Containers have BindsTo= and After= for their pod. */
static void pod_lead_containers(const FakeUnit *pod) {
        const bool has_ended = host_fake_unit_is_dead(pod) && pod->job != FAKE_JOB_RESTART;

        for (HashNode *node = hash_map_first(&pod->machine->units); node;
             node = hash_map_next(&pod->machine->units, node)) {
                FakeUnit *unit = container_of(node, FakeUnit, node);

                if (host_fake_unit_pod(unit) != pod)
                        continue;
                if (unit->awaits_pod && host_fake_unit_is_active(pod))
                        unit_run_start(unit);
                else if (unit->awaits_pod && has_ended)
                        unit_end_job(unit, HOST_E_JOB, "the start job failed: dependency");
                else if (has_ended && !host_fake_unit_is_dead(unit) && unit->job != FAKE_JOB_STOP)
                        host_fake_unit_begin_job(unit, FAKE_JOB_STOP);
        }
}

/* The unit does not change until the service manager starts the job. */
static void unit_queue_start(FakeUnit *unit) {
        if (unit->habits.queue_us == 0) {
                unit_run_start(unit);
                return;
        }
        unit->job = FAKE_JOB_START;
        unit->is_queued = true;
        timer_set_in(unit->machine->loop, &unit->timer, unit->habits.queue_us);
}

static void unit_end_stop(FakeUnit *unit) {
        host_fake_unit_set_state(unit, "inactive", "dead");
        if (unit->job == FAKE_JOB_STOP)
                unit_end_job(unit, 0, NULL);
        else
                unit_run_start(unit);
}

static const char why_failed[] = "the start job failed: its main process exited with status 1";

/* The program of a service fails as soon as it runs. By then, the service was active; the host does
 * not end the start before it knows (lib/host/systemd/proof.c). */
static void unit_live_and_die(FakeUnit *unit) {
        bool returns;

        if (!host_fake_unit_is_active(unit)) {
                host_fake_unit_set_state(unit, "active", "running");
                timer_set_in(unit->machine->loop, &unit->timer, FAKE_LIFE_US);
                return;
        }

        returns = unit->started.returns && ++unit->n_deaths < FAKE_STARTS;
        host_fake_unit_set_state(unit, returns ? "activating" : "failed",
                                 returns ? "auto-restart" : "failed");
        unit_end_job(unit, HOST_E_JOB, why_failed);
        if (returns)
                timer_set_in(unit->machine->loop, &unit->timer, FAKE_AGAIN_US);
}

/* "Socket service already active, refusing." */
static bool unit_is_refused(const FakeUnit *unit) {
        const FakeUnit *service = host_fake_unit_service(unit);

        return unit->habits.role == FAKE_ROLE_SOCKET && service &&
               host_fake_unit_is_active(service);
}

/* The process is the same, so its observers learn nothing. */
static void unit_set_reloading(FakeUnit *unit, bool is_reloading) {
        unit->active = is_reloading ? "reloading" : "active";
        unit->sub = is_reloading ? "reload" : "running";
        fake_machine_publish(unit->machine, unit);
}

void host_fake_unit_begin_reload(FakeUnit *unit) {
        unit->job = FAKE_JOB_RELOAD;
        unit->reload = unit->machine->unit_reloads;
        unit->is_reload_open = true;
        unit->n_reloads++;
        unit_set_reloading(unit, true);
        timer_clear(&unit->timer);
        if (unit->reload != FAKE_RELOAD_HANGS)
                timer_set_in(unit->machine->loop, &unit->timer, FAKE_RELOAD_US);
}

static void unit_end_reload(FakeUnit *unit) {
        FakeHost *host = unit->machine->host;
        HostOp *base_op = host ? host_op_find(&host->base, unit->name) : NULL;
        FakeOp *op = base_op ? container_of(base_op, FakeOp, base) : NULL;
        const bool is_awaited = op && op->is_waiting_for_job;

        if (is_awaited && unit->reload == FAKE_RELOAD_WORKS && host_fake_unit_is_active(unit)) {
                op->is_waiting_for_job = false;
                op->base.verb = HOST_VERB_LOAD;
                timer_set_in(unit->machine->loop, &op->timer, 0);
        } else if (is_awaited)
                unit->is_reload_open = false;

        if (unit->reload == FAKE_RELOAD_KILLS)
                host_fake_unit_set_state(unit, "failed", "failed");
        else if (host_fake_unit_is_active(unit))
                unit_set_reloading(unit, false);
        fake_machine_publish(unit->machine, unit);
        unit_end_job(unit, HOST_E_JOB, "the reload failed; its former files are back");
}

/* With a late result, this runs twice. */
static void unit_end_oneshot(FakeUnit *unit) {
        const bool is_late = unit->started.has_late_result;

        if (is_late && streq(unit->active, "inactive")) {
                unit_end_job(unit, 0, NULL);
                return;
        }
        unit_tell_run(unit, true);
        host_fake_unit_set_state(unit, "inactive", "dead");
        if (is_late)
                timer_set_in(unit->machine->loop, &unit->timer, US_PER_MS);
        else
                unit_end_job(unit, 0, NULL);
}

static void unit_on_timer(LoopTimer *timer) {
        FakeUnit *unit = container_of(timer, FakeUnit, timer);

        if (unit->is_queued) {
                unit->is_queued = false;
                unit_run_start(unit);
        } else if (unit->job == FAKE_JOB_RELOAD) {
                unit_end_reload(unit);
        } else if (unit->job == FAKE_JOB_STOP || unit->job == FAKE_JOB_RESTART) {
                unit_end_stop(unit);
        } else if (unit->habits.period_us > 0) {
                host_fake_timer_start(unit);
                unit_end_job(unit, 0, NULL);
        } else if (unit_is_refused(unit)) {
                host_fake_unit_set_state(unit, "inactive", "dead");
                unit_end_job(unit, HOST_E_JOB,
                             "the start job failed: its service is already active");
        } else if (unit->started.dies) {
                unit_live_and_die(unit);
        } else if (unit->started.fails || unit->machine->fails_starts) {
                host_fake_unit_set_state(unit, "failed", "failed");
                unit_end_job(unit, HOST_E_JOB, why_failed);
        } else if (unit->started.is_oneshot) {
                unit_end_oneshot(unit);
        } else {
                const bool is_timer = streq_optional(strrchr(unit->name, '.'), ".timer");

                host_fake_unit_set_state(unit, "active", is_timer ? "waiting" : "running");
                unit_end_job(unit, 0, NULL);
        }
}

/* Whoever needs the unit is stopped or restarted with it. */
static void unit_take_along(const FakeUnit *unit, FakeJob job) {
        for (HashNode *node = hash_map_first(&unit->machine->units); node;
             node = hash_map_next(&unit->machine->units, node)) {
                FakeUnit *other = container_of(node, FakeUnit, node);
                const bool is_running = host_fake_unit_is_active(other) &&
                                        other->job == FAKE_JOB_NONE;
                const bool is_starting = other->job == FAKE_JOB_START &&
                                         streq(other->active, "activating");

                if ((is_running || is_starting) && host_fake_unit_service(other) != unit &&
                    unit_needs_stop_with(&other->needs, unit->name))
                        host_fake_unit_begin_job(other, job);
        }
}

void host_fake_unit_begin_job(FakeUnit *unit, FakeJob job) {
        if (unit->job == FAKE_JOB_START && unit->machine->host && unit->machine->is_connected)
                host_note_cancelled_job(&unit->machine->host->base, unit->name);
        unit_end_job(unit, HOST_E_JOB, "the job was cancelled: another request took its place");
        if (job == FAKE_JOB_START || (job == FAKE_JOB_RESTART && host_fake_unit_is_dead(unit))) {
                unit_queue_start(unit);
                return;
        }

        unit->job = job;
        host_fake_unit_set_state(unit, "deactivating", "stop-sigterm");
        timer_set_in(unit->machine->loop, &unit->timer, unit->habits.stop_us);
        unit_take_along(unit, job);
}

static FakeUnit *unit_free(FakeUnit *unit) {
        if (unit) {
                timer_clear(&unit->timer);
                timer_clear(&unit->elapse);
                timer_clear(&unit->course);
                unit_needs_done(&unit->needs);
                free(unit->text);
                free(unit->name);
                free(unit);
        }
        return NULL;
}
DEFINE_CLEANUP(FakeUnit, unit_free)

int fake_machine_add(FakeMachine *machine, const char *name, FakeUnit **ret_unit) {
        _cleanup_(unit_freep) FakeUnit *unit = NULL;
        FakeUnit *found = fake_machine_find(machine, name);
        int r;

        if (found) {
                *ret_unit = found;
                return 0;
        }

        unit = calloc(1, sizeof(FakeUnit));
        if (!unit)
                return -ENOMEM;
        unit->name = strdup(name);
        if (!unit->name)
                return -ENOMEM;

        unit->machine = machine;
        unit->timer.fn = unit_on_timer;
        unit->load = "loaded";
        unit->active = "inactive";
        unit->sub = "dead";
        r = hash_map_put(&machine->units, &unit->node, unit->name);
        if (r < 0)
                return r;

        *ret_unit = TAKE(unit);
        return 0;
}

void fake_machine_remove(FakeMachine *machine, FakeUnit *unit) {
        hash_map_remove(&machine->units, &unit->node);
        unit_free(unit);
}
