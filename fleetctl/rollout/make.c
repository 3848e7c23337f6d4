/* SPDX-License-Identifier: Apache-2.0 */

/* Makes the steps of a rollout, groups them into services, and sets their time limits. */

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/rollout/rollout.h"
#include "lib/base/collections/foreach.h"
#include "lib/model/entity/service.h"
#include "lib/unit/unit-name.h"

enum { MS_PER_S = 1000 };

void rollout_done(Rollout *rollout) {
        for (size_t i = 0; i < rollout->n_steps; i++) {
                step_done(&rollout->steps[i]);
                left_down_done(&rollout->lists[i]);
        }
        for (size_t i = 0; i < rollout->n_services; i++)
                free(rollout->services[i].name);
        dependents_done(&rollout->dependents);
        hash_map_done(&rollout->steps_by_name);
        hash_map_done(&rollout->services_by_name);
        free(rollout->steps);
        free(rollout->services);
        free(rollout->later);
        free(rollout->lists);
        *rollout = (Rollout){ 0 };
}

/* --- services --- */

/* Finds the service of a unit, or adds it. */
static Service *find_service(Rollout *rollout, const char *unit) {
        const UpdateRecord *update = rollout->policy->update;
        const ServiceName name = service_name(unit);
        HashNode *node = hash_map_get(&rollout->services_by_name, name.text);
        Service *service;

        if (node)
                return container_of(node, Service, node);

        service = &rollout->services[rollout->n_services++];
        *service = (Service){ .name = xstrdup(name.text), .group = service };
        if (update && !rollout->policy->is_take_back &&
            strlist_has(&update->progress.failed, name.text)) {
                service->has_failed = service->had_failed = true;
                service->is_blameless = strlist_has(&update->progress.blameless, name.text);
        }
        must(hash_map_put(&rollout->services_by_name, &service->node, service->name));
        return service;
}

static Step step_make(const Change *change, const RolloutPolicy *policy) {
        Step step = { .change = change, .health = change->health, .presence = change->presence };

        if (policy->runs != RUNS_MAY_END || change->workload == WORKLOAD_ON_DEMAND)
                step.keeps_running = change_keeps_running(change, policy->runs == RUNS_GATE);
        memcpy(step.former_hash, change->replaces, UNIT_HASH_BYTES);
        return step;
}

/* --- steps --- */

/* Does the change put a running unit at risk? If so, all started units get a healthy period. */
static bool raises_stakes(const Change *change) {
        if (change->is_begun && change->kind == CHANGE_CONTENT)
                return true;
        if (change->kind == CHANGE_PRUNE)
                return unit_desired(change->current) != JOB_STATE_INACTIVE ||
                       change_is_swapped_out(change);
        if ((change->kind == CHANGE_CONTENT && (change->runs || change->is_stopped)) ||
            change->differs || change->is_tried)
                return true;
        /* A unit that failed before gets a healthy period, or a retry would pass unchecked. */
        return change_is_due(change) &&
               (change->is_marked || change->is_unconfirmed ||
                (change_has_failed(change) && (change_expectation(change) != EXPECT_NOTHING ||
                                               change->workload == WORKLOAD_ON_DEMAND)));
}

UpdatePace rollout_pace(const RolloutPolicy *policy, const UpdateOptions *options,
                        bool has_stakes) {
        const uint64_t healthy_s = policy->healthy_for.value;
        UpdatePace pace = { 0 };

        if (policy->healthy_for.is_given)
                pace.healthy_ms = healthy_s < UPDATE_HEALTHY_MAX_MS / MS_PER_S
                                          ? (uint32_t)healthy_s * MS_PER_S
                                          : UPDATE_HEALTHY_MAX_MS;
        else if (options->has_healthy || has_stakes)
                pace.healthy_ms = options->healthy_ms;
        if (pace.healthy_ms == 0 && options->needs_period && has_stakes)
                pace.healthy_ms = 1;

        if (policy->block_attempts.is_given)
                pace.timeout_ms = policy->block_attempts.value * WAIT_ATTEMPT_MS;
        else if (policy->is_update)
                pace.timeout_ms = options->timeout_ms;
        pace.n_parallel = policy->parallel.is_given ? policy->parallel.value : options->n_parallel;
        return pace;
}

static size_t read_parallel(const Changes *changes, const char *name) {
        const Unit *unit = changes->units ? page_find_unit(changes->units, name) : NULL;
        UpdateOptions options = { 0 };

        if (unit && unit->options)
                (void)update_options_read(unit->options, &options, NULL);
        return options.n_parallel;
}

/* A pod stops its containers, and a socket its service. Returns their least `n_parallel`, or 0. */
static size_t find_parallel_of_others(const Change *change, const Changes *changes) {
        _cleanup_(freep) char *activated = change_find_service_of_socket(change);
        size_t n_least = activated ? read_parallel(changes, activated) : 0;

        FOREACH_IN_ARRAY (char *, name, change->containers.items, change->containers.n_items) {
                const size_t n = read_parallel(changes, *name);

                if (n > 0 && (n_least == 0 || n < n_least))
                        n_least = n;
        }
        return n_least;
}

static void set_pace(Step *step, const RolloutPolicy *policy, const Changes *changes,
                     bool has_stakes) {
        const UpdatePace pace = rollout_pace(policy, &step->change->options, has_stakes);

        step->healthy_ms = step->change->workload == WORKLOAD_JOB ? 0 : pace.healthy_ms;
        step->timeout_ms = pace.timeout_ms;
        step->n_parallel = update_count_parallel(
                pace.n_parallel ?: find_parallel_of_others(step->change, changes),
                step->service->n_serving);
}

/* Restarts of a global unit's copies are adjacent steps, which share one list. */
static void find_left_down(const Rollout *rollout, Step *step) {
        const Unit *listed = step->change->listed;

        if (!left_down_applies(step->change) || !step_restarts_by_machine(step) ||
            rollout->policy->no_block || !rollout->policy->is_update)
                return;
        if (step > rollout->steps && streq(step[-1].change->name, step->change->name)) {
                step->left_down = step[-1].left_down;
                return;
        }
        step->left_down = &rollout->lists[step - rollout->steps];
        left_down_init(step->left_down, &step->change->left_down);
        for (size_t i = 0; listed && i < listed->left_down.n_items; i++)
                xstrlist_add_once(&step->left_down->known, listed->left_down.items[i]);
}

static bool takes_turns(const Step *step) {
        const Change *change = step->change;

        if (change->predecessors.n_items > 0 || change->workload != change->former_workload ||
            (change->workload != WORKLOAD_ON_DEMAND && !step_restarts_job(step) &&
             (change->workload != WORKLOAD_SERVICE || change->desired != JOB_STATE_LAUNCHED)))
                return false;
        if (change->is_global)
                return step_restarts_by_machine(step);
        return unit_name_is_instance(change->name) && change->current->machine_id &&
               step->service->is_replaced;
}

static Reach reach_of(const Step *step, const RolloutPolicy *policy) {
        if (!policy->is_update || policy->no_block ||
            unit_desired(step->change->current) == JOB_STATE_INACTIVE)
                return REACH_NONE;
        /* The goal is a stop, which stands with all that systemd stops along. */
        if (unit_desired(step->change->current) == JOB_STATE_LAUNCHED &&
            step->change->desired != JOB_STATE_LAUNCHED &&
            step->change->workload != WORKLOAD_ON_DEMAND)
                return REACH_NONE;
        if (takes_turns(step))
                return REACH_TURNS;
        /* A job's run restarts nothing, but its stop or restart does. */
        if (step->change->workload == WORKLOAD_JOB && policy->runs != RUNS_MAY_END)
                return step->change->run == JOB_RUN_ENDED ? REACH_ONCE : REACH_NONE;
        return step_restarts(step) && !step->keeps_running ? REACH_ONCE : REACH_NONE;
}

static int add_step(Rollout *rollout, const Change *change, bool has_stakes) {
        const RolloutPolicy *policy = rollout->policy;
        Step *step = &rollout->steps[rollout->n_steps];
        Service *service = find_service(rollout, change->name);
        int r = 0;

        if (change->kind == CHANGE_LATER && !change->is_global &&
            change_expectation(change) == EXPECT_START)
                rollout->later[rollout->n_later++] = (Later){ change, service,
                                                              health_is_failing(change->health) };
        if (change->kind == CHANGE_PRUNE || change->kind == CHANGE_LATER ||
            (change->kind == CHANGE_NONE && !service->is_replaced && !change->is_marked))
                return 0;
        /* An unchanged unit that once failed is checked again only if it is up now. */
        if (change->kind == CHANGE_NONE && !service->is_replaced && !health_is_up(change->health))
                return 0;

        *step = step_make(change, policy);
        step->service = service;
        rollout->n_steps++;
        set_pace(step, policy, rollout->changes, has_stakes);
        if (change->is_by_machine && policy->is_update && !policy->no_block &&
            !step->keeps_running && change->predecessors.n_items == 0)
                r = global_init(step, policy);
        find_left_down(rollout, step);
        step->reach = reach_of(step, policy);
        /* Skip restarts of single copies of a global unit, which all have the same name. */
        if (r == 0 && !change->machine)
                r = hash_map_put(&rollout->steps_by_name, &step->node, change->name);
        return r;
}

/* --- groups --- */

static void join_group(const Rollout *rollout, const Step *step, const char *name) {
        const Step *other = rollout_find_step(rollout, name);
        Service *old = other ? other->service->group : NULL;

        for (size_t i = 0; old && old != step->service->group && i < rollout->n_services; i++)
                if (rollout->services[i].group == old)
                        rollout->services[i].group = step->service->group;
}

/* Groups services that stop together: a pod with its containers, a socket with its service. */
static void find_group(const Rollout *rollout, const Step *step) {
        const Change *change = step->change;
        _cleanup_(freep) char *activated = change_find_service_of_socket(change);

        if (!step->service->is_replaced)
                return;
        for (size_t i = 0; i < change->containers.n_items; i++)
                join_group(rollout, step, change->containers.items[i]);
        if (activated)
                join_group(rollout, step, activated);
}

/* Was a running copy replaced before this process took the update over? */
static bool was_replaced(const Step *step) {
        const Change *change = step->change;

        return change->is_begun && change->is_unconfirmed && !change->is_placed;
}

int rollout_make(const Changes *changes, const RolloutPolicy *policy, Rollout *rollout) {
        bool has_stakes = policy->watches_always;
        int r = 0;

        *rollout = (Rollout){ .policy = policy,
                              .changes = changes,
                              .steps = xcalloc(changes->n_items + 1, sizeof(Step)),
                              .services = xcalloc(changes->n_items + 1, sizeof(Service)),
                              .lists = xcalloc(changes->n_items + 1, sizeof(LeftDown)),
                              .later = xcalloc(changes->n_items + 1, sizeof(Later)) };

        for (size_t i = 0; i < changes->n_items; i++) {
                const Step step = step_make(&changes->items[i], policy);
                Service *service = find_service(rollout, step.change->name);

                service->is_replaced |= step_is_at_stake(&step, policy) || was_replaced(&step);
                service->had_replicas |= health_is_up(step.health);
                service->n_serving += health_is_up(step.health) &&
                                      step.change->kind != CHANGE_PRUNE &&
                                      step.change->workload != WORKLOAD_JOB;
                /* It may go down again with the unit that it needs. */
                has_stakes |= raises_stakes(step.change) ||
                              (policy->is_update && step.change->is_stopped &&
                               change_expectation(step.change) == EXPECT_START);
        }
        for (size_t i = 0; r == 0 && i < changes->n_items; i++)
                r = add_step(rollout, &changes->items[i], has_stakes);
        if (r < 0)
                return r;

        FOREACH_STEP (step, rollout)
                if (step->change->file)
                        find_group(rollout, step);
        rollout_find_dependencies(rollout);
        rollout_plan_trial(rollout);
        return 0;
}
