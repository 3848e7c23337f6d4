/* SPDX-License-Identifier: Apache-2.0 */

/* Finds the steps that each step of a rollout waits for. This decides only when a request is sent.
 * systemd orders the requests that have reached one machine. */

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/rollout/graph.h"
#include "fleetctl/rollout/heirs.h"
#include "fleetctl/rollout/rollout.h"
#include "lib/base/collections/foreach.h"
#include "lib/unit/activation.h"
#include "lib/unit/needs.h"
#include "lib/unit/oneshot.h"
#include "lib/unit/options/endpoint.h"
#include "lib/unit/options/secret.h"
#include "lib/unit/options/wait-for.h"
#include "lib/unit/quadlet.h"
#include "lib/unit/unit-name.h"

Step *rollout_find_step(const Rollout *rollout, const char *name) {
        return container_of_optional(unit_find_meant(&rollout->steps_by_name, name), Step, node);
}

/* Adds a dependency, unless either step is NULL or both are the same. */
static void add(Step *step, Dependency dependency) {
        if (step && dependency.step && dependency.step != step)
                *XARRAY_APPEND(step->dependencies, step->n_dependencies) = dependency;
}

static bool search(Step *step, const Step *goal) {
        if (step == goal)
                return true;
        if (step->is_visited)
                return false;
        step->is_visited = true;
        FOREACH_IN_ARRAY (const Dependency, dependency, step->dependencies, step->n_dependencies)
                if (search(dependency->step, goal))
                        return true;
        return false;
}

bool rollout_leads_to(const Rollout *rollout, Step *step, const Step *goal) {
        FOREACH_STEP (other, rollout)
                other->is_visited = false;
        return search(step, goal);
}

bool rollout_is_in_cycle(const Rollout *rollout, const Step *step) {
        FOREACH_IN_ARRAY (const Dependency, dependency, step->dependencies, step->n_dependencies)
                if (dependency->step->state == STEP_WAITING &&
                    rollout_leads_to(rollout, dependency->step, step))
                        return true;
        return false;
}

/* --- order --- */

static void add_dependencies(const Rollout *rollout, Step *step, const StrList *names,
                             bool must_succeed) {
        for (size_t i = 0; i < names->n_items; i++) {
                Step *other = rollout_find_step(rollout, names->items[i]);

                if (other)
                        add(step,
                            (Dependency){ other,
                                          must_succeed || step_is_gate(other, rollout->policy) });
        }
}

static void add_awaited(Step *step, Step *other) {
        add(step, (Dependency){ other, .must_succeed = true, .is_awaited = true });
}

/* Adds dependencies for WaitFor=; a timer or socket also gets those of its service. For a template, the
 * rollout waits for all instances, not just one, since a failure of any reverts them all. */
static void find_awaited(const Rollout *rollout, Step *step) {
        _cleanup_(strlist_done) StrList names = { 0 };
        _cleanup_(freep) char *activated = NULL;
        const Step *service;

        must(unit_activates(step->change->file, step->change->name, &activated));
        service = activated ? rollout_find_step(rollout, activated) : NULL;
        must(wait_for_read(step->change->file, step->change->name, &names));
        if (service && service->change->file)
                must(wait_for_read(service->change->file, service->change->name, &names));
        for (size_t i = 0; i < names.n_items; i++) {
                if (!unit_name_is_template(names.items[i])) {
                        add_awaited(step, rollout_find_step(rollout, names.items[i]));
                        continue;
                }
                FOREACH_STEP (other, rollout)
                        if (wait_for_means(names.items[i], other->change->name))
                                add_awaited(step, other);
        }
}

static void find_dependencies(const Rollout *rollout, Step *step) {
        _cleanup_(unit_needs_done) UnitNeeds needs = { 0 };
        _cleanup_(strlist_done) StrList after = { 0 }, before = { 0 };
        const Change *change = step->change;

        must(unit_needs_after(change->file, change->name, &after));
        must(unit_needs(change->file, change->name, &needs));
        must(unit_needs_templates(change->file, change->name, &after));
        check_oom(quadlet_named(change->file, change->name, &needs.to_start));

        add_dependencies(rollout, step, &needs.to_start, true);
        add_dependencies(rollout, step, &after, false);
        find_awaited(rollout, step);

        must(unit_needs_before(change->file, change->name, &before));
        for (size_t i = 0; i < before.n_items; i++)
                add(rollout_find_step(rollout, before.items[i]),
                    (Dependency){ step, step_is_gate(step, rollout->policy) });
}

/* --- jobs that stop other units --- */

/* With Conflicts=, After= only has the stop come before the start. */
static void drop_order(Step *step, const Step *other) {
        for (size_t i = step->n_dependencies; i-- > 0;)
                if (step->dependencies[i].step == other && !step->dependencies[i].must_succeed)
                        ARRAY_REMOVE(step->dependencies, step->n_dependencies, i);
}

/* The job goes first, since its run would stop the other unit again. */
static void put_job_first(const Rollout *rollout, Step *job, Step *other) {
        if (!step_is_gate(job, rollout->policy))
                return;
        /* A backup may need the data that the first start makes. */
        if (other->change->kind != CHANGE_CREATE)
                drop_order(job, other);
        if (!rollout_leads_to(rollout, job, other))
                add(other, (Dependency){ job, !step_is_gate(other, rollout->policy) });
}

static void find_conflicts(const Rollout *rollout, Step *step) {
        _cleanup_(strlist_done) StrList names = { 0 };

        must(unit_read_named(step->change->file, DIRECTIVE_EXCLUDES, step->change->name, &names));
        FOREACH_IN_ARRAY (char *, name, names.items, names.n_items) {
                Step *other = rollout_find_step(rollout, *name);

                if (other) {
                        put_job_first(rollout, step, other);
                        put_job_first(rollout, other, step);
                }
        }
}

static bool names_conflict(const UnitFile *file, const char *unit, const char *other) {
        _cleanup_(strlist_done) StrList names = { 0 };

        if (file)
                must(unit_read_named(file, DIRECTIVE_EXCLUDES, unit, &names));
        return unit_is_among(&names, other);
}

/* The content that the unit will have, if it is a job. */
static const UnitFile *find_job(const Rollout *rollout, const char *name) {
        const Step *step = rollout_find_step(rollout, name);
        const Page *units = rollout->changes->units;
        const Unit *unit = units ? page_find_unit(units, name) : NULL;
        const UnitFile *file = unit ? unit->options : NULL;

        if (step)
                file = step->change->file;
        return file && unit_runs_once(file) ? file : NULL;
}

/* The same holds for a service that pulls such a job in, even if systemd then skips the run. */
static void find_pulled_conflicts(const Rollout *rollout, Step *step) {
        _cleanup_(strlist_done) StrList names = { 0 };

        must(unit_read_named(step->change->file, DIRECTIVE_PULLS, step->change->name, &names));
        FOREACH_IN_ARRAY (char *, name, names.items, names.n_items) {
                const UnitFile *job = find_job(rollout, *name);

                if (!job)
                        continue;
                FOREACH_STEP (other, rollout)
                        if (other->service != step->service &&
                            (names_conflict(job, *name, other->change->name) ||
                             names_conflict(other->change->file, other->change->name, *name)) &&
                            !rollout_leads_to(rollout, step, other))
                                add(other, (Dependency){ step, .is_stopped = true });
        }
}

/* --- domains that change hands --- */

/* If the step waits for `other`, it now waits only for what that one waits for, such as a migration. */
static void bypass(Step *step, const Step *other) {
        size_t n_kept = 0;

        FOREACH_IN_ARRAY (const Dependency, dependency, step->dependencies, step->n_dependencies)
                if (dependency->step != other)
                        step->dependencies[n_kept++] = *dependency;
        if (n_kept == step->n_dependencies)
                return;
        step->n_dependencies = n_kept;
        FOREACH_IN_ARRAY (const Dependency, dependency, other->dependencies, other->n_dependencies)
                if (dependency->step->service != step->service)
                        add(step, *dependency);
}

/* The old service keeps its domain until the new one is healthy. If the new one depends on the old one,
 * as a front end on its back end, it starts with the version that runs. In a swap, or with a unit in
 * between, the old one has to come first. Then the API keeps its route until the verdict, and it is
 * reverted if the new one fails. */
static void await_heir(const Rollout *rollout, Step *step, Step *heir) {
        FOREACH_STEP (other, rollout)
                if (other->service == step->service && health_is_up(other->change->health))
                        bypass(heir, other);
        if (!rollout_leads_to(rollout, heir, step))
                add_awaited(step, heir);
}

/* `pair` is as in heirs_find(). */
static void link_heir(const Rollout *rollout, const char *pair) {
        _cleanup_(freep) char *taker = xstrdup(pair);
        char *giver = taker;
        Step *heir = rollout_find_step(rollout, strsep(&giver, " "));
        Step *step = giver ? rollout_find_step(rollout, giver) : NULL;

        if (!step || !heir)
                return;
        *XARRAY_APPEND(step->heirs, step->n_heirs) = (Dependency){ heir };
        if (step->change->kind == CHANGE_CONTENT && !step->change->is_begun)
                await_heir(rollout, step, heir);
}

/* A stored update also knows the domains that were given up before this process took it over. */
static void find_domain_moves(const Rollout *rollout) {
        const RolloutPolicy *policy = rollout->policy;
        _cleanup_(strlist_done) StrList pairs = { 0 };

        if (policy->update && !policy->is_take_back)
                must(strlist_copy(&policy->update->progress.heirs, &pairs));
        heirs_find(rollout->changes, &pairs);
        for (size_t i = 0; i < pairs.n_items; i++)
                link_heir(rollout, pairs.items[i]);
}

/* --- units that start together --- */

/* Is it a service that is started or restarted on the machine where it is? */
static bool starts_in_place(const Step *step) {
        const Change *change = step->change;

        if (change->kind != CHANGE_RESTART && change->kind != CHANGE_STATE &&
            (change->kind != CHANGE_CONTENT || change->difference != UNIT_CHANGE_RESTART))
                return false;
        return change->current->machine_id && !change->may_move &&
               change->workload == WORKLOAD_SERVICE && change->desired == JOB_STATE_LAUNCHED &&
               change->predecessors.n_items == 0;
}

static bool start_on_one_machine(const Step *step, const Step *other) {
        return other && other != step && starts_in_place(step) && starts_in_place(other) &&
               streq(step->change->current->machine_id, other->change->current->machine_id);
}

/* Might the agent delay the unit's start job, for example to pull an image? */
static bool may_be_delayed(const Change *change) {
        return !change->file || quadlet_kind(change->name) != QUADLET_NONE ||
               secret_is_used(change->file) || wait_for_is_used(change->file) ||
               (change->current->options && endpoint_has_ports(change->current->options));
}

/* The agent replaces a socket or timer in several steps, and only its own service waits for these. */
static bool activates_other(const Rollout *rollout, const Step *trigger, const Step *step) {
        _cleanup_(freep) char *activated = NULL;

        must(unit_activates(trigger->change->file, trigger->change->name, &activated));
        return activated && rollout_find_step(rollout, activated) != step;
}

/* Will systemd keep the order of the two steps if they are sent together? It orders only queued jobs,
 * so the earlier unit's job must not arrive late. If that unit is down and gets new content, its job is
 * queued only after the load, and the stop of a running `step` does not wait long for that. */
static bool keeps_order(const Rollout *rollout, const Step *step, const Step *earlier) {
        const bool is_late = !health_is_up(earlier->health) && earlier->health != HEALTH_STARTING &&
                             earlier->change->kind == CHANGE_CONTENT;

        return start_on_one_machine(step, earlier) && !may_be_delayed(earlier->change) &&
               !activates_other(rollout, earlier, step) &&
               (!is_late || !health_is_up(step->health));
}

/* Adds a dependency that systemd reports. It comes from the old content, so a mere ordering is dropped
 * if it would form a cycle with the dependencies of the new contents. */
static void add_reported(const Rollout *rollout, Step *step, const char *name, bool is_needed) {
        Step *other = rollout_find_step(rollout, name);

        if (is_needed && other && health_is_up(step->health))
                other->has_running_users = true;
        if (is_needed && start_on_one_machine(step, other))
                add(step, (Dependency){ other, .must_succeed = true });
        else if (other && !other->change->is_global && !rollout_leads_to(rollout, other, step))
                add(step, (Dependency){ other });
}

/* A job that stops a unit also stops those that need it, so it goes before their changes, too. */
static void find_stopping_jobs(const Rollout *rollout, Step *step, const StrList *needed) {
        FOREACH_STEP (job, rollout)
                for (size_t i = 0; step_is_gate(job, rollout->policy) && i < needed->n_items; i++)
                        if (names_conflict(job->change->file, job->change->name, needed->items[i]))
                                put_job_first(rollout, job, step);
}

/* Requirements are added first, so that an ordering that contradicts them is dropped. */
static void find_reported(const Rollout *rollout) {
        _cleanup_(graph_done) Graph graph = { 0 };

        graph_make(rollout->changes->states, &graph);
        for (GraphEdges edges = GRAPH_NEEDS; edges <= GRAPH_ALL; edges++)
                FOREACH_STEP (step, rollout) {
                        _cleanup_(strlist_done) StrList names = { 0 };
                        const Change *change = step->change;

                        if (change->current && change->current->machine_id)
                                graph_list_earlier(&graph, change->current->machine_id,
                                                   change->name, edges, &names);
                        for (size_t i = 0; i < names.n_items; i++)
                                add_reported(rollout, step, names.items[i], edges == GRAPH_NEEDS);
                        if (edges == GRAPH_NEEDS && names.n_items > 0)
                                find_stopping_jobs(rollout, step, &names);
                }
}

/* Ties dependencies that can share a request. A restart drops the rest, and goes by its arguments. */
static void find_ties(const Rollout *rollout, Step *step) {
        size_t n_kept = 0;

        FOREACH_IN_ARRAY (Dependency, dependency, step->dependencies, step->n_dependencies) {
                dependency->is_tied = !dependency->is_awaited && !dependency->is_stopped &&
                                      keeps_order(rollout, step, dependency->step);
                dependency->step->has_ties |= dependency->is_tied;
                if (dependency->is_tied || rollout->policy->order == ROLLOUT_BY_DEPENDENCIES)
                        step->dependencies[n_kept++] = *dependency;
        }
        step->n_dependencies = n_kept;
}

/* --- steps that share their turns --- */

/* Is it something that the step waits for, and that has no part in the leader's turns? */
static bool is_apart(const Dependency *dependency, const Step *step, const Step *leader) {
        const Step *other = dependency->step;

        FOREACH_DEPENDENT (copy, &other->dependents)
                if (copy->own == step)
                        return false;
        return other->service != leader->service && other->service != step->service;
}

/* The leader then waits for all that the step waits for, such as a migration. */
void rollout_link_follower(const Rollout *rollout, Step *leader, Step *step) {
        Dependency *known = NULL;

        /* Instances are not replaced in the order of their machines. */
        if (step_follows(step, leader) || step->service->group == leader->service->group ||
            (step->change->is_global && leader->global.phase == GLOBAL_NONE) ||
            rollout_leads_to(rollout, leader, step))
                return;
        FOREACH_IN_ARRAY (const Dependency, dependency, step->dependencies, step->n_dependencies)
                if (is_apart(dependency, step, leader) &&
                    rollout_leads_to(rollout, dependency->step, leader))
                        return;
        FOREACH_IN_ARRAY (Dependency, dependency, step->dependencies, step->n_dependencies)
                if (dependency->step == leader)
                        known = dependency;
                else if (is_apart(dependency, step, leader))
                        add(leader, (Dependency){ dependency->step, dependency->must_succeed });
        if (known)
                known->leads = known->must_succeed = true;
        else
                add(step, (Dependency){ leader, .must_succeed = true, .leads = true });
        step->n_leaders++;
}

/* --- units that must not start yet --- */

/* Makes `step` wait for a staged unit that it would pull in, unless that forms a cycle. */
static void add_pulled(const Rollout *rollout, Step *step, Step *pulled) {
        if (step && pulled && pulled->is_staged && !rollout_leads_to(rollout, pulled, step))
                add(step, (Dependency){ pulled, .is_pulled = true });
}

/* Adds a dependency on `staged` to each step whose start would pull it in, as by Wants=. */
static void find_pulling(const Rollout *rollout, Step *staged, const StrList *wanted) {
        _cleanup_(strlist_done) StrList names = { 0 };
        const Change *change = staged->change;

        must(unit_read_installed(change->file, DIRECTIVE_PULLS, change->name, &names));
        for (size_t i = 0; i < names.n_items; i++)
                add_pulled(rollout, rollout_find_step(rollout, names.items[i]), staged);
        FOREACH_STEP (step, rollout)
                if (unit_is_among(&wanted[step - rollout->steps], change->name))
                        add_pulled(rollout, step, staged);
}

/* Must the new unit be staged: created as loaded, and started later? New units are all created
 * together, so that they may name each other. But a job must run after the units that it names, and a
 * unit must not start yet if it waits for a job, has WaitFor=, or follows or pulls in a staged unit. */
static bool must_be_staged(const Rollout *rollout, const Step *step) {
        if (step->change->kind != CHANGE_CREATE || step->change->desired == JOB_STATE_INACTIVE ||
            step->change->predecessors.n_items > 0)
                return false;
        if (step->change->unfinished_job)
                return true;
        FOREACH_IN_ARRAY (const Dependency, dependency, step->dependencies, step->n_dependencies)
                if (dependency->is_awaited || step_is_gate(step, rollout->policy) ||
                    step_is_gate(dependency->step, rollout->policy) ||
                    dependency->step->is_staged ||
                    (dependency->must_succeed &&
                     dependency->step->change->predecessors.n_items > 0))
                        return true;
        return false;
}

static void read_wanted(const Change *change, StrList *ret_names) {
        if (!change->file || change->desired != JOB_STATE_LAUNCHED)
                return;
        FOREACH_DIRECTIVE (directive, DIRECTIVE_PULLS)
                if (!(directive->effects & DIRECTIVE_NEEDS))
                        must(unit_read_words(change->file, "Unit", directive->name, change->name,
                                             ret_names));
}

static void find_staged(Rollout *rollout) {
        _cleanup_(freep) StrList *wanted = xcalloc(rollout->n_steps + 1, sizeof(*wanted));

        FOREACH_STEP (step, rollout)
                read_wanted(step->change, &wanted[step - rollout->steps]);
        for (bool any = true; any;) {
                any = false;
                FOREACH_STEP (step, rollout) {
                        if (step->is_staged || !must_be_staged(rollout, step))
                                continue;
                        any = step->is_staged = true;
                        if (step->change->file)
                                find_pulling(rollout, step, wanted);
                }
        }
        for (size_t i = 0; i < rollout->n_steps; i++)
                strlist_done(&wanted[i]);
}

void rollout_find_dependencies(Rollout *rollout) {
        if (rollout->policy->order == ROLLOUT_BY_TEMPLATE)
                return;
        FOREACH_STEP (step, rollout)
                if (step->change->file)
                        find_dependencies(rollout, step);
        FOREACH_STEP (step, rollout)
                if (step->change->file)
                        find_conflicts(rollout, step);
        FOREACH_STEP (step, rollout)
                if (step->change->file)
                        find_pulled_conflicts(rollout, step);
        if (rollout->changes->states)
                find_reported(rollout);
        /* The units that such a run needs wait for its end, so its time limit cannot wait for them. */
        FOREACH_STEP (step, rollout)
                if (step->change->run >= JOB_RUN_LIMITED && step->change->health == HEALTH_STARTING)
                        step->n_dependencies = 0;
        find_domain_moves(rollout);
        FOREACH_STEP (step, rollout)
                find_ties(rollout, step);
        find_staged(rollout);
}
