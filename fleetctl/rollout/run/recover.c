/* SPDX-License-Identifier: Apache-2.0 */

/* Brings back the copies that dependents.c and excluded.c have listed. Each is awaited, and started
 * once more if it is down. It leaves the list only when it has passed, or when somebody has stopped it.
 * One may need another, so this goes in rounds. */

#include <sys/param.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/rollout/run/private.h"
#include "fleetctl/units/expand.h"
#include "fleetctl/units/found.h"
#include "lib/base/collections/foreach.h"
#include "lib/base/env.h"
#include "lib/model/entity/service.h"

enum { REPORT_MS = 1000 }; /* an agent reports a unit in a crash loop this often */

/* How far the recovery of a copy has got. */
typedef enum Attempt {
        ATTEMPT_BY_SYSTEMD,
        ATTEMPT_DUE,       /* the start by systemd has failed */
        ATTEMPT_RESTARTED, /* it has had its one restart */
        ATTEMPT_GIVEN_UP,
        ATTEMPT_LOST, /* the copy of a global unit has gone with its machine, and fails nothing */
} Attempt;

typedef struct Tried {
        HashNode node; /* first; by its entry in UpdateProgress.dependents */
        Attempt attempt;
        uint32_t crash_ms; /* user_crash_ms() before its restart */
} Tried;

typedef struct Recovery {
        Run *run;
        RecoveryScope scope;
        HashMap tried;
        StrList down;     /* the entries in the scope that have not passed */
        StrList passed;   /* the services of which a copy has passed */
        bool is_outdated; /* the round has waited since its read, so the next one must decide */
} Recovery;

/* A listed copy in one round. The pointers borrow from the round. */
typedef struct Dependent {
        const char *entry;
        Tried *tried; /* borrowed from the recovery */
        const Unit *unit;
        const UnitState *state;
        UpdatePace pace;
        bool is_over;
        WaitItem wait; /* has a name if it is awaited */
} Dependent;

typedef struct Round {
        StrList entries;
        Snapshot services;
        uint64_t read_us;
        Dependent *copies; /* owned array, one for each entry */
} Round;

static void recovery_done(Recovery *recovery) {
        hash_map_free_all(&recovery->tried);
        strlist_done(&recovery->passed);
        strlist_done(&recovery->down);
}

static void round_done(Round *round) {
        FOREACH_IN_ARRAY (Dependent, copy, round->copies, round->entries.n_items)
                free(copy->wait.printed);
        free(round->copies);
        strlist_done(&round->entries);
        snapshot_done(&round->services);
}

/* --- decisions --- */

/* A unit that has moved is judged on its new machine. */
static Dependent find_copy(Recovery *recovery, const Round *round, const char *entry) {
        const DependentName name = dependent_name(entry);
        HashNode *node = hash_map_get(&recovery->tried, entry)
                                 ?: must_have(hash_map_put_new(&recovery->tried, entry,
                                                               sizeof(Tried)));
        Dependent copy = { entry, container_of(node, Tried, node),
                           snapshot_unit(&round->services, name.unit) };
        UpdateOptions options;

        if (!copy.unit || !copy.unit->options)
                return (Dependent){ entry, copy.tried };
        copy.state = states_find(&round->services.states, name.unit,
                                 copy.unit->machine_id ?: name.machine);
        (void)update_options_read(copy.unit->options, &options, NULL);
        copy.pace = rollout_pace(recovery->run->rollout.policy, &options, true);
        return copy;
}

static const char *machine_of(const Dependent *copy) {
        return copy->state && found_is_global(copy->unit) ? copy->state->machine_id : NULL;
}

/* A wait would take a crash from before, however long ago, for a failure of this start. A stopped
 * copy of a global unit is awaited first, since a restart would cut short a start by systemd. */
static bool needs_restart(const Dependent *copy) {
        const Health health = user_health(copy->state);

        if (copy->tried->attempt != ATTEMPT_BY_SYSTEMD)
                return copy->tried->attempt == ATTEMPT_DUE;
        return copy->state->stop_cause == STOP_CAUSE_CONFLICT || health_is_failing(health) ||
               health == HEALTH_RECOVERED || (health == HEALTH_ENDED && !machine_of(copy));
}

/* After its restart, it must outlast the run that has failed, as far as its deadline allows. */
static uint32_t healthy_period_ms(const Dependent *copy) {
        uint64_t outlasts_ms = copy->tried->crash_ms > 0 ? copy->tried->crash_ms + REPORT_MS : 0;

        if (copy->pace.timeout_ms > 0)
                outlasts_ms = MIN(outlasts_ms, copy->pace.timeout_ms / 2);
        return MAX(copy->pace.healthy_ms, (uint32_t)outlasts_ms);
}

/* A loaded unit may end. Without a socket it may be a batch job, so nobody retries it later. */
static bool is_idle(const Recovery *recovery, const Dependent *copy) {
        const bool has_ended = user_health(copy->state) == HEALTH_ENDED;

        if (unit_desired(copy->unit) == JOB_STATE_LOADED)
                return has_ended ||
                       (recovery->scope == RECOVER_ALL && !copy_has_socket(copy->state));
        return has_ended && copy->state->is_stopped && copy->tried->attempt >= ATTEMPT_RESTARTED &&
               unit_file_is_true(copy->unit->options, "Unit", "StopWhenUnneeded");
}

static bool is_stopped(Run *run, const Dependent *copy) {
        return copy_is_stopped(copy->unit, copy->state) &&
               !(run_is_after_stop(run, copy->unit) &&
                 strlist_has(&run_progress(run)->awaited, copy->entry));
}

static bool is_kept_down(const Dependent *copy) {
        return copy_is_kept_down(copy->unit, copy->state);
}

/* Does it stay up for its healthy period? Its age is no proof, since clocks may differ. */
static bool stays_up(const Recovery *recovery, const Round *round, const UnitState *state,
                     uint32_t healthy_ms) {
        const Deadline until = { round->read_us, healthy_ms + REPORT_MS };

        return run_watch_copy(recovery->run->cli->client, state, until, &(Diag){ 0 }) ==
               RUN_END_NONE;
}

/* Does it run, or need it not? A machine that reports nothing of a global unit has time to return
 * until the next deployment. The leader's retries can wait for a minute without a crash. */
static bool is_over(const Recovery *recovery, const Round *round, const Dependent *copy) {
        if (!copy->unit || !unit_keeps_running(copy->unit, copy->state))
                return true;
        if (!copy->state)
                return found_is_global(copy->unit) && recovery->scope == RECOVER_MISSING;
        if (is_stopped(recovery->run, copy) || is_idle(recovery, copy) || is_kept_down(copy))
                return true;
        if (copy->state->stop_cause == STOP_CAUSE_CONFLICT)
                return false;
        return (unit_state_has_lasted(copy->state, copy->pace.healthy_ms, env_system_wall_s()) ||
                (health_is_up(user_health(copy->state)) && needs_restart(copy) &&
                 recovery->scope != RECOVER_ALL)) &&
               stays_up(recovery, round, copy->state, copy->pace.healthy_ms);
}

/* Besides one that is kept down, this is a oneshot that has nothing to undo when it stops. */
static bool is_left_stopped(const Dependent *copy) {
        return is_kept_down(copy) || (copy->state && copy->state->is_stopped &&
                                      copy->state->stop_cause == STOP_CAUSE_CONFLICT);
}

/* Has another copy of its service lasted, or passed in this rollout? */
static bool runs_elsewhere(const Recovery *recovery, const Round *round, const Dependent *copy) {
        const ServiceName service = service_name(copy->unit->name);
        const Page *states = &round->services.states;

        FOREACH_USER (user, &recovery->run->rollout.users.copies)
                if (user_has_passed(user) && streq(user->unit->service->node.key, service.text))
                        return true;
        FOREACH_IN_ARRAY (const UnitState, state, states->states, states->n_states)
                if (state->name && streq(service_name(state->name).text, service.text) &&
                    unit_state_has_lasted(state, copy->pace.healthy_ms, env_system_wall_s()) &&
                    stays_up(recovery, round, state, copy->pace.healthy_ms))
                        return true;
        return strlist_has(&recovery->passed, service.text);
}

static bool is_in_scope(const Recovery *recovery, const Round *round, const Dependent *copy) {
        const bool is_awaited = strlist_has(&run_progress(recovery->run)->awaited, copy->entry);

        /* It may be following another unit to a new machine. */
        if (!copy->state)
                return is_awaited && !found_is_global(copy->unit) && recovery->scope != RECOVER_ALL;
        return recovery->scope == RECOVER_ALL || is_awaited ||
               copy->state->stop_cause == STOP_CAUSE_CONFLICT ||
               (recovery->scope == RECOVER_MISSING && !runs_elsewhere(recovery, round, copy));
}

/* Has another update given it a content that has not passed? */
static bool has_other_content(const Dependent *copy) {
        return (copy->unit->has_failed || copy->unit->healthy_ms > 0) &&
               !streq_optional(copy->state->hash, dependent_name(copy->entry).hash);
}

static bool may_restart(const Recovery *recovery, const Dependent *copy) {
        const UpdateRecord *update = recovery->run->rollout.policy->update;
        const Health health = user_health(copy->state);

        /* It may be serving again, and the next retry can see that without stopping it. */
        if (recovery->scope == RECOVER_ALL &&
            (health == HEALTH_RECOVERED || health == HEALTH_RESTARTING))
                return false;
        if (has_other_content(copy) || copy_is_stopped(copy->unit, copy->state))
                return false;
        /* The way back has not finished with it. */
        return !copy->unit->has_failed || !update ||
               !strlist_has(&update->services, service_name(copy->unit->name).text);
}

/* --- restarts --- */

/* The restart takes other copies along, too. Returns 0, or a negative errno with a message. */
static int send_restart(Run *run, const Dependent *copy, const Page *beside, Diag *diag) {
        const Unit *unit = copy->unit;
        const Health health = user_health(copy->state);
        Unit request = user_restart_request(unit->name, machine_of(copy), unit_desired(unit));

        request.healthy_ms = unit->healthy_ms;
        request.left_down = unit->left_down;
        request.replaces_generation = unit->generation;
        /* A start resets the count of its crashes, too. And it leaves the process alone, which systemd
         * may have started since this state. */
        if ((health == HEALTH_RECOVERED || health == HEALTH_ENDED ||
             (health == HEALTH_FAILED && copy->state->stop_cause == STOP_CAUSE_CONFLICT)) &&
            request.restart && !request.machine_id) {
                request.restart = false;
                request.desired_state = unit->desired_state;
        } else
                run_await_dependents_of(run, beside, &(StrList){ (char **)&unit->name, 1 });
        return run_save_progress(run, diag)
                       ?: client_set_units(run->cli->client, &request, 1, diag);
}

/* A copy that somebody else keeps down fails only the update that has taken it down. */
static void leave_alone(Recovery *recovery, const Dependent *copy, Obstacle obstacle) {
        UpdateProgress *progress = run_progress(recovery->run);

        if (obstacle == OBSTACLE_STOPPED && copy->state->is_stopped) {
                run_take_stop(recovery->run, copy->state);
                dependent_forget(progress, copy->entry);
        } else if ((obstacle == OBSTACLE_STOPPED || has_other_content(copy)) &&
                   !strlist_has(&progress->awaited, copy->entry))
                strlist_remove(&recovery->down, copy->entry);
}

/* Returns 1 if it was restarted, 0 if that is not possible now, or a negative errno with a message. */
static int restart(Recovery *recovery, const Dependent *copy, Diag *diag) {
        _cleanup_(page_done) Page beside = { 0 };
        Run *run = recovery->run;
        int r = run_find_obstacle(run->cli->client, copy->state, &beside, diag);

        recovery->is_outdated = r == OBSTACLE_PENDING;
        if (r < 0 || recovery->is_outdated)
                return MIN(r, 0);
        if (r != OBSTACLE_NONE || !may_restart(recovery, copy)) {
                leave_alone(recovery, copy, (Obstacle)r);
                return 0;
        }
        copy->tried->attempt = ATTEMPT_RESTARTED;
        copy->tried->crash_ms = user_crash_ms(copy->state);
        r = send_restart(run, copy, &beside, diag);
        if (is_transient(r) || r == -ECANCELED)
                return r;
        /* Somebody else may have started or stopped it. The wait finds out. */
        if (r < 0)
                cli_warn("cannot restart %s: %s", copy->unit->name, diag_cause(diag, r));
        *diag = (Diag){ 0 };
        return 1;
}

/* Then a failed wait only means that no start by systemd has followed, and its restart is next. */
static bool may_be_only_stopped(const Dependent *copy) {
        return copy->state && copy->state->is_stopped && copy->tried->attempt == ATTEMPT_BY_SYSTEMD;
}

/* A job has only interrupted its crash loop, which is not the update's fault. */
static bool is_only_started(const Recovery *recovery, const Dependent *copy) {
        return copy->state && copy->state->stop_cause == STOP_CAUSE_CONFLICT &&
               user_was_looping(copy->state) &&
               !strlist_has(&run_progress(recovery->run)->awaited, copy->entry);
}

/* Sets `wait` if the copy is to be awaited. Returns 0, or a negative errno with a message. */
static int prepare(Recovery *recovery, const Round *round, Dependent *copy, Diag *diag) {
        const Unit *unit = copy->unit;
        int r;

        if (copy->is_over || copy->tried->attempt == ATTEMPT_LOST ||
            !is_in_scope(recovery, round, copy))
                return 0;
        xstrlist_add(&recovery->down, copy->entry);
        if (copy->tried->attempt == ATTEMPT_GIVEN_UP)
                return 0;
        r = copy->state && needs_restart(copy) ? restart(recovery, copy, diag) : 1;
        if (r >= 0 && !recovery->is_outdated && is_only_started(recovery, copy)) {
                dependent_forget(run_progress(recovery->run), copy->entry);
                return 0;
        }
        if (r <= 0)
                return r;
        copy->wait.voice = may_be_only_stopped(copy) ? WAIT_SAYS_TIMEOUTS : WAIT_SAYS_FAILURES;
        copy->wait.unit = (Unit){
                .name = unit->name,
                .machine_id = machine_of(copy),
                .healthy_ms = healthy_period_ms(copy),
                .must_run = true,
        };
        return 0;
}

/* --- waits --- */

static void on_failed(const char *unit, const char *machine_id, void *userdata) {
        run_note_failure(userdata, unit, machine_id);
}

static void take_end(Recovery *recovery, const Dependent *copy) {
        const WaitEnd end = copy->wait.end;

        if (end == WAIT_END_REACHED) {
                xstrlist_add_once(&recovery->passed, service_name(copy->unit->name).text);
                dependent_forget(run_progress(recovery->run), copy->entry);
        } else if ((end == WAIT_END_SILENT || end == WAIT_END_UNPLACED) && machine_of(copy))
                copy->tried->attempt = ATTEMPT_LOST;
        /* systemd decides how long a start may take, so a slow one is not repeated. */
        else if (end == WAIT_END_FAILED && copy->tried->attempt == ATTEMPT_BY_SYSTEMD)
                copy->tried->attempt = ATTEMPT_DUE;
        else
                copy->tried->attempt = ATTEMPT_GIVEN_UP;
}

/* A wait has one desired state, and names each unit once. The other copies are left to the next round.
 * Returns 1 if there was something to wait for, 0, or a negative errno with a message. */
static int await_some(Recovery *recovery, const Round *round, Diag *diag) {
        _cleanup_(freep) WaitItem **items = xcalloc(round->entries.n_items, sizeof(WaitItem *));
        _cleanup_(strlist_done) StrList names = { 0 };
        WaitSpec spec = { .on_failed = on_failed, .userdata = recovery->run };
        int r;

        FOREACH_IN_ARRAY (Dependent, copy, round->copies, round->entries.n_items) {
                if (!copy->wait.unit.name || names.n_items == WAIT_MAX_UNITS ||
                    strlist_has(&names, copy->unit->name) ||
                    (spec.state && !streq(spec.state, copy->unit->desired_state)))
                        continue;
                spec.state = spec.done = copy->unit->desired_state;
                spec.timeout_ms = MAX(spec.timeout_ms, copy->pace.timeout_ms);
                items[names.n_items] = &copy->wait;
                xstrlist_add(&names, copy->unit->name);
        }
        if (names.n_items == 0)
                return 0;
        r = wait_for_items(recovery->run->cli->client, &spec, items, names.n_items, diag);
        for (size_t i = 0; r == 0 && i < names.n_items; i++)
                take_end(recovery, container_of(items[i], Dependent, wait));
        return r < 0 ? r : 1;
}

/* --- rounds --- */

static int round_read(Round *round, Recovery *recovery, Diag *diag) {
        _cleanup_(strlist_done) StrList prefixes = { 0 };
        const ListScope scope = { .units = &prefixes };
        Client *client = recovery->run->cli->client;
        int r;

        must(strlist_copy(&run_progress(recovery->run)->dependents, &round->entries));
        round->copies = xcalloc(round->entries.n_items, sizeof(Dependent));
        FOREACH_IN_ARRAY (char *, entry, round->entries.items, round->entries.n_items)
                name_add_family(dependent_name(*entry).unit, &prefixes);
        client_want_facts(client);
        r = run_list(client, LIST_UNITS_TO_CHANGE, scope, &round->services.units, diag)
                    ?: run_list(client, LIST_STATES, scope, &round->services.states, diag);
        round->read_us = env_system_us();
        for (size_t i = 0; r == 0 && i < round->entries.n_items; i++)
                round->copies[i] = find_copy(recovery, round, round->entries.items[i]);
        return r;
}

/* Returns as await_some(). */
static int recover_once(Recovery *recovery, Diag *diag) {
        _cleanup_(round_done) Round round = { 0 };
        int r = round_read(&round, recovery, diag);

        if (r < 0)
                return r;
        strlist_done(&recovery->down);
        recovery->is_outdated = false;
        /* First, since a restart may list them again. */
        FOREACH_IN_ARRAY (Dependent, copy, round.copies, round.entries.n_items) {
                copy->is_over = is_over(recovery, &round, copy);
                if (copy->is_over && is_left_stopped(copy))
                        run_take_stop(recovery->run, copy->state);
                if (copy->is_over)
                        dependent_forget(run_progress(recovery->run), copy->entry);
        }
        FOREACH_IN_ARRAY (Dependent, copy, round.copies, round.entries.n_items) {
                r = r ?: client_waits(recovery->run->cli->client, diag);
                r = r ?: prepare(recovery, &round, copy, diag);
                if (recovery->is_outdated)
                        return 1;
        }
        return r ?: await_some(recovery, &round, diag);
}

int run_recover(Run *run, RecoveryScope scope, Diag *diag) {
        _cleanup_(recovery_done) Recovery recovery = { run, scope };
        const StrList *listed = &run_progress(run)->dependents;

        for (int r = 1; r > 0 && listed->n_items > 0;) {
                r = recover_once(&recovery, diag);
                if (r < 0)
                        return r;
        }
        FOREACH_IN_ARRAY (char *, entry, recovery.down.items, recovery.down.n_items) {
                const DependentName name = dependent_name(*entry);

                if (!strlist_has(listed, *entry))
                        continue;
                diag_set(
                        diag, 0,
                        "%s is down since an update has stopped or restarted it. Remove the cause and start it, or stop it; see: fleetctl why %s",
                        name.unit, name.unit);
                return RECOVERY_E_DOWN;
        }
        return 0;
}
