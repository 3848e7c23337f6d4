/* SPDX-License-Identifier: Apache-2.0 */

/* The agent: units that need others (lib/unit/needs.h).
 *
 * systemd refuses to start a unit if the file of one that it needs is missing. If that one is
 * scheduled to this machine too, its file may still be on its way: it waits for its old machine, or
 * for its lock. So the start waits for the file; not for the other unit to run, because systemd
 * orders that, and units may need each other. If the other one is scheduled here only after the start
 * has failed because it was missing, the unit is started again. Only its file says that a unit has an
 * alias, so a start that lacks an unknown name waits for all units that are being loaded.
 *
 * A socket, path or timer needs its service, and all that this needs: without these, it fails for good
 * when it is triggered.
 *
 * What a unit needs is read from its file when it is started; an alias stands for its unit. The units
 * that an earlier run of the daemon started are read when a unit is first started, moved or unloaded.
 */

#include <stdio.h>

#include "agent/core/step.h"
#include "agent/units/units.h"
#include "lib/base/text.h"
#include "lib/unit/activation.h"
#include "lib/unit/needs.h"
#include "lib/unit/options/requirements.h"
#include "lib/unit/quadlet.h"
#include "lib/unit/unit-file.h"

constexpr uint64_t NEEDS_RETRY_US = 500 * US_PER_MS; /* retry delay when out of memory */

/* A unit that needs others. */
typedef struct AgentNeeds {
        ListNode node; /* Dependencies.needing */
        AgentUnit *unit;
        UnitNeeds names;
        StrList indirect; /* what the units in `names` need in turn; a trigger has these in `names` */
        const char *awaited; /* borrowed from these: the unit that the start waits for; or NULL */
        const char *missing; /* borrowed from these: a unit that the last start lacked */
        bool lacks_alias;    /* its start waits for the units that are being loaded */
        bool is_visited;     /* scratch of a search */
        char text[AGENT_WAIT_TEXT_BYTES];
        AgentObject object;
} AgentNeeds;

typedef struct Dependencies {
        List needing;          /* AgentNeeds.node */
        bool knows_needs;      /* the needs of units that an earlier run started have been read */
        bool has_linked_stops; /* no unit has been read since link_stops() */
} Dependencies;

DEFINE_AGENT_STATE(dependencies_of, Dependencies, dependencies_feature)
/* The host reads no relations of a unit that is down: HOST_NEEDS as an earlier run has reported it. */
DEFINE_UNIT_STATE(reported_of, char *, dependencies_feature)
DEFINE_UNIT_OBJECT(needs, AgentNeeds, dependencies_feature)

static void needs_free(AgentUnit *unit) {
        AgentNeeds *needs = needs_detach(unit);

        if (!needs)
                return;
        list_remove(&needs->node);
        unit_needs_done(&needs->names);
        strlist_done(&needs->indirect);
        free(needs);
}

/* Only systemd knows the needs that come from mounts, drop-ins and units which are not fleet's. */
static const char *related_of(const AgentUnit *unit) {
        return host_unit_related(agent_host_unit(unit), HOST_NEEDS) ?: *reported_of(unit);
}

static void resolve_aliases(const Host *host, StrList *names) {
        for (size_t i = 0; i < names->n_items; i++) {
                char *name = host_resolve_alias(host, names->items[i]);

                if (name) {
                        free(names->items[i]);
                        names->items[i] = name;
                }
        }
}

/* Adds the new names that the unit of this name needs, if fleet has its file here. */
static void add_needs_of(const AgentNeeds *needs, const char *name, StrList *list) {
        _cleanup_(unit_needs_done) UnitNeeds more = { 0 };
        _cleanup_(unit_file_freep) UnitFile *file = NULL;
        const AgentUnit *other = agent_find_meant(needs->unit->agent, name);

        if (!other || agent_unit_read(other, &file) < 0 || unit_needs(file, other->name, &more) < 0)
                return;
        resolve_aliases(other->agent->host, &more.to_start);
        FOREACH_IN_ARRAY (char *, next, more.to_start.items, more.to_start.n_items)
                if (!quadlet_is_same_service(*next, needs->unit->name) &&
                    !strlist_has(&needs->names.to_start, *next) && !strlist_has(list, *next))
                        (void)strlist_add(list, *next);
}

/* The lists grow while they are read. */
static void read_indirect(AgentNeeds *needs, const UnitFile *file) {
        StrList *list = agent_unit_is_trigger(needs->unit) ? &needs->names.to_start
                                                           : &needs->indirect;
        _cleanup_(freep) char *activated = NULL;

        /* The template of a socket with Accept=yes is not among the names. */
        if (unit_activates(file, needs->unit->name, &activated) == 0 && activated)
                add_needs_of(needs, activated, list);
        for (size_t i = 0; i < needs->names.to_start.n_items; i++)
                add_needs_of(needs, needs->names.to_start.items[i], list);
        for (size_t i = 0; i < needs->indirect.n_items; i++)
                add_needs_of(needs, needs->indirect.items[i], list);
}

/* Finds out whether the file describes a job, and of which kind. Returns 0 or -ENOMEM. */
static int read_job_kind(const UnitFile *file, AgentJobKind *ret_kind) {
        _cleanup_(requirements_freep) Requirements *requirements = NULL;
        int r = 0;

        *ret_kind = AGENT_JOB_NONE;
        if (unit_runs_once(file))
                r = requirements_new(&requirements, file, NULL);
        if (requirements)
                *ret_kind = requirements->global ? AGENT_JOB_GLOBAL : AGENT_JOB_SINGLE;
        return r;
}

/* If the agent cannot read the file, or has no memory for the names, it leaves the checks to
 * systemd. */
bool agent_needs_read(AgentUnit *unit) {
        _cleanup_(unit_file_freep) UnitFile *file = NULL;
        const bool lacks_alias = needs_of(unit) && needs_of(unit)->lacks_alias;
        AgentJobKind job_kind = unit->job_kind;
        AgentNeeds *needs = NULL;
        UnitNeeds names = { 0 };
        int r = agent_unit_read(unit, &file);

        needs_free(unit);
        dependencies_of(unit->agent)->has_linked_stops = false;
        if (r == 0)
                r = read_job_kind(file, &job_kind);
        if (r == -ENOMEM) {
                timer_set_in(unit->agent->loop, &unit->retry, NEEDS_RETRY_US);
                return false;
        }

        unit->job_kind = job_kind;
        if (file && unit_needs(file, unit->name, &names) == 0 &&
            (agent_unit_is_trigger(unit) || !unit_needs_nothing(&names) || related_of(unit)))
                needs = malloc(sizeof(*needs));
        if (!needs) {
                unit_needs_done(&names);
                return true;
        }

        resolve_aliases(unit->agent->host, &names.to_start);
        resolve_aliases(unit->agent->host, &names.part_of);
        resolve_aliases(unit->agent->host, &names.stops);
        *needs = (AgentNeeds){ .unit = unit, .names = names, .lacks_alias = lacks_alias };
        read_indirect(needs, file);
        list_append(&dependencies_of(unit->agent)->needing, &needs->node);
        needs_attach(unit, needs);
        return true;
}

/* Waiting for a file */

static bool has_file(const AgentUnit *unit) {
        const HostUnit *host_unit = agent_host_unit(unit);

        return host_unit && host_unit->hash[0] != '\0';
}

/* Is the unit scheduled here, and its file or a template of it still to come? Not if it could not be
 * loaded. */
static bool is_on_its_way(const AgentUnit *unit) {
        bool has_failed = unit->why && unit->failure != AGENT_FAILURE_LACK &&
                          agent_unit_is_done(unit);

        return agent_assignment(unit) && (!has_file(unit) || agent_templates_awaited(unit)) &&
               !has_failed;
}

/* Is any unit being loaded or prepared? Retries after a failure do not count. */
static bool is_any_loading(const Agent *agent) {
        FOREACH_IN_MAP (AgentUnit, unit, &agent->units, node)
                if (unit->op && !unit->why &&
                    (unit->op->step == AGENT_STEP_LOAD || unit->op->step == AGENT_STEP_PREPARE))
                        return true;
        return false;
}

/* systemd has refused the unit's start. Returns true if it may lack an alias of a unit that is being
 * loaded; the next start then waits for that. */
static bool await_alias(AgentUnit *unit) {
        AgentNeeds *needs = needs_of(unit);

        if (!needs)
                return false;
        needs->lacks_alias = needs->missing && !agent_find_meant(unit->agent, needs->missing) &&
                             is_any_loading(unit->agent);
        return needs->lacks_alias;
}

static void check_names(AgentNeeds *needs, const StrList *names) {
        for (size_t i = 0; i < names->n_items; i++) {
                const char *name = names->items[i];
                const AgentUnit *other = agent_find_meant(needs->unit->agent, name);

                if (other ? is_on_its_way(other)
                          : needs->lacks_alias && is_any_loading(needs->unit->agent))
                        needs->awaited = name;
                else if (!other || !has_file(other))
                        needs->missing = name;
        }
}

static void needs_check(AgentNeeds *needs) {
        check_names(needs, &needs->indirect);
        check_names(needs, &needs->names.to_start);
}

static AgentStep dependencies_filter(AgentUnit *unit, AgentStep step) {
        AgentNeeds *needs;

        if (step == AGENT_STEP_START && !agent_needs_read(unit))
                return AGENT_STEP_DEFER;
        needs = needs_of(unit);
        if (!needs)
                return step;

        needs->awaited = NULL;
        if (step == AGENT_STEP_START)
                needs_check(needs);
        if (!needs->awaited) {
                needs->lacks_alias = false;
                return step;
        }

        (void)snprintf(needs->text, sizeof(needs->text), "waits for %s, which it needs",
                       needs->awaited);
        agent_mark_state(unit);
        return AGENT_STEP_DEFER;
}

/* If an earlier run's start of the unit failed, finds out whether a unit that it needs is still
 * missing. */
static void dependencies_adopt(AgentUnit *unit) {
        if (!unit->why || !agent_needs_read(unit) || !needs_of(unit))
                return;

        needs_check(needs_of(unit));
        if (needs_of(unit)->awaited)
                needs_of(unit)->missing = TAKE(needs_of(unit)->awaited);
}

static void needs_begin_again(AgentNeeds *needs) {
        needs->missing = NULL;
        needs->unit->done_generation = 0;
        agent_mark(needs->unit);
}

static bool means(const char *name, const AgentUnit *unit) {
        return name && quadlet_is_same_service(name, unit->name);
}

/* Like means(), for a name that may have become an alias since it was read. */
static bool means_now(const char *name, const AgentUnit *unit) {
        _cleanup_(freep) char *resolved = name ? host_resolve_alias(unit->agent->host, name) : NULL;

        return means(resolved ?: name, unit);
}

/* `other` was loaded, could not be, or has a new assignment: marks the units that wait for it. */
static void needs_loaded(const AgentUnit *other) {
        FOREACH_IN_LIST (AgentNeeds, needs, &dependencies_of(other->agent)->needing, node) {
                if (means(needs->awaited, other) || needs->lacks_alias)
                        agent_mark_work(needs->unit);
                else if (needs->unit->why && has_file(other) && means_now(needs->missing, other))
                        needs_begin_again(needs);
        }
}

/* Stopping together */

/* Has systemd stopped the unit, or has it failed? */
static bool has_gone_down(const AgentUnit *unit) {
        const HostUnit *host_unit = agent_host_unit(unit);

        return host_unit && !unit->op && agent_unit_is_done(unit) &&
               (unit->why || streq(host_unit->active, "failed") || host_unit->was_stopped);
}

static void read_adopted(Agent *agent) {
        if (dependencies_of(agent)->knows_needs)
                return;

        dependencies_of(agent)->knows_needs = true;
        FOREACH_IN_MAP (AgentUnit, unit, &agent->units, node) {
                if (!needs_of(unit) &&
                    (agent_unit_is_to_run(unit) ||
                     unit->assignment_state == AGENT_ASSIGNMENT_NONE) &&
                    (agent_unit_is_up(unit) || has_gone_down(unit) ||
                     unit->assignment.exclusive_s > 0))
                        (void)agent_needs_read(unit);
        }
}

/* Without memory, the unit is not started again. */
static void add_stopper(AgentUnit *unit, const AgentUnit *stopper) {
        AgentNeeds *needs = needs_of(unit) ?: calloc(1, sizeof(*needs));

        if (!needs)
                return;
        if (!needs->unit) {
                needs->unit = unit;
                list_append(&dependencies_of(unit->agent)->needing, &needs->node);
                needs_attach(unit, needs);
        }
        (void)strlist_add_once(&needs->names.part_of, stopper->name);
}

/* Turns each PropagatesStopTo= into a StopPropagatedFrom= of the other unit. */
static void link_stops(Agent *agent) {
        dependencies_of(agent)->has_linked_stops = true;
        FOREACH_IN_LIST (const AgentNeeds, needs, &dependencies_of(agent)->needing, node)
                for (size_t i = 0; i < needs->names.stops.n_items; i++) {
                        AgentUnit *other = agent_find_meant(agent, needs->names.stops.items[i]);

                        if (other)
                                add_stopper(other, needs->unit);
                }
}

static void needs_read_all(Agent *agent) {
        read_adopted(agent);
        if (!dependencies_of(agent)->has_linked_stops)
                link_stops(agent);
}

static bool stops_with(const AgentNeeds *needs, const AgentUnit *other) {
        return unit_needs_stop_with(&needs->names, other->name) ||
               text_has_word(related_of(needs->unit), other->name);
}

static void begin_search(Agent *agent) {
        needs_read_all(agent);
        FOREACH_IN_LIST (AgentNeeds, needs, &dependencies_of(agent)->needing, node)
                needs->is_visited = false;
}

static bool visit_from(const AgentUnit *other, bool (*visit)(AgentUnit *unit, AgentUnit *data),
                       AgentUnit *data) {
        bool is_any = false;

        FOREACH_IN_LIST (AgentNeeds, needs, &dependencies_of(other->agent)->needing, node) {
                if (needs->is_visited || !stops_with(needs, other) ||
                    !agent_unit_is_up(needs->unit))
                        continue;
                needs->is_visited = true;
                is_any |= visit(needs->unit, data);
                is_any |= visit_from(needs->unit, visit, data);
        }
        return is_any;
}

bool agent_needs_visit(const AgentUnit *other, bool (*visit)(AgentUnit *unit, AgentUnit *data),
                       AgentUnit *data) {
        begin_search(other->agent);
        return visit_from(other, visit, data);
}

/* The units that one needs */

static void add_units(const Agent *agent, const StrList *names, StrList *found) {
        FOREACH_IN_ARRAY (char *, name, names->items, names->n_items) {
                _cleanup_(freep) char *resolved = host_resolve_alias(agent->host, *name);
                const AgentUnit *other = agent_find_meant(agent, resolved ?: *name);

                if (other)
                        (void)strlist_add_once(found, other->name);
        }
}

/* Reads the files, because the needs of units that are down may not be known. */
static void list_needed(const AgentUnit *unit, bool follows_triggers, StrList *ret_names) {
        if (unit->agent->stats.n_locks > 0)
                needs_read_all(unit->agent);
        (void)strlist_add(ret_names, unit->name);
        for (size_t i = 0; i < ret_names->n_items; i++) {
                const AgentUnit *next = agent_find(unit->agent, ret_names->items[i]);
                _cleanup_(unit_needs_done) UnitNeeds names = { 0 };
                _cleanup_(unit_file_freep) UnitFile *file = NULL;

                if (agent_unit_read(next, &file) < 0 || unit_needs(file, next->name, &names) < 0)
                        continue;
                if (follows_triggers || !agent_unit_is_trigger(next))
                        add_units(unit->agent, &names.to_start, ret_names);
                add_units(unit->agent, &(agent_needs_names(next) ?: &names)->part_of, ret_names);
                if (related_of(next))
                        FOREACH_IN_MAP (const AgentUnit, other, &unit->agent->units, node)
                                if (text_has_word(related_of(next), other->name))
                                        (void)strlist_add_once(ret_names, other->name);
        }
}

void agent_list_needed(const AgentUnit *unit, StrList *ret_names) {
        list_needed(unit, true, ret_names);
}

void agent_list_stopping(const AgentUnit *unit, StrList *ret_names) {
        list_needed(unit, false, ret_names);
}

bool agent_needs(const AgentUnit *unit, const AgentUnit *other) {
        _cleanup_(strlist_done) StrList names = { 0 };

        agent_list_needed(unit, &names);
        return unit != other && strlist_has(&names, other->name);
}

AgentUnit *agent_find_needed(const AgentUnit *unit, bool (*counts)(const AgentUnit *other)) {
        _cleanup_(strlist_done) StrList names = { 0 };

        agent_list_needed(unit, &names);
        for (size_t i = 1; i < names.n_items; i++)
                if (counts(agent_find(unit->agent, names.items[i])))
                        return agent_find(unit->agent, names.items[i]);
        return NULL;
}

/* Pods. podman's generator adds no Wants= for a pod's containers here: it never sees them together. */

bool agent_is_in_pod(const AgentUnit *unit, const AgentUnit *pod) {
        return quadlet_kind(pod->name) == QUADLET_POD &&
               quadlet_kind(unit->name) == QUADLET_CONTAINER && needs_of(unit) &&
               unit_is_among(&needs_of(unit)->names.to_start, pod->name);
}

static void return_to_pod(AgentUnit *unit, const AgentUnit *pod) {
        if (quadlet_kind(unit->name) != QUADLET_CONTAINER || !agent_unit_is_to_run(unit) ||
            agent_unit_is_up(unit) || unit->op || !agent_unit_is_done(unit))
                return;
        if (!needs_of(unit))
                (void)agent_needs_read(unit);
        if (unit->job_kind == AGENT_JOB_NONE && agent_is_in_pod(unit, pod))
                needs_begin_again(needs_of(unit));
}

DEFINE_UNIT_STATE(is_down_of, bool, pod_feature)

static void pod_on_host_unit(AgentUnit *pod, const HostUnit *host_unit) {
        bool *is_down = is_down_of(pod);
        const bool was_down = *is_down;

        if (quadlet_kind(pod->name) != QUADLET_POD || !*host_unit->active)
                return;
        *is_down = agent_progress(host_unit->active) < 2;
        if (!was_down || *is_down)
                return;
        FOREACH_IN_MAP (AgentUnit, unit, &pod->agent->units, node)
                return_to_pod(unit, pod);
}

const AgentFeature pod_feature = { .phase = AGENT_PHASE_OBSERVE,
                                   .unit_bytes = sizeof(bool),
                                   .on_host_unit = pod_on_host_unit };

/* Queries */

const UnitNeeds *agent_needs_names(const AgentUnit *unit) {
        return needs_of(unit) ? &needs_of(unit)->names : NULL;
}

const AgentUnit *agent_needs_next(Agent *agent, const AgentUnit *unit) {
        const List *needing = &dependencies_of(agent)->needing;
        const ListNode *node;

        needs_read_all(agent);
        node = unit ? list_next(needing, &needs_of(unit)->node) : list_first(needing);
        return node ? container_of(node, AgentNeeds, node)->unit : NULL;
}

bool agent_needs_is_trigger(const AgentUnit *trigger, const AgentUnit *service) {
        needs_read_all(trigger->agent);
        return agent_unit_is_trigger(trigger) && needs_of(trigger) &&
               unit_is_among(&needs_of(trigger)->names.to_start, service->name);
}

AgentUnit *agent_needs_find_trigger(const AgentUnit *service,
                                    bool (*counts)(const AgentUnit *trigger)) {
        needs_read_all(service->agent);
        FOREACH_IN_LIST (const AgentNeeds, needs, &dependencies_of(service->agent)->needing, node)
                if (agent_needs_is_trigger(needs->unit, service) && counts(needs->unit))
                        return needs->unit;
        return NULL;
}

/* Hooks */

static void dependencies_on_assignment(AgentUnit *unit, const ScheduleRecord *) {
        needs_loaded(unit);
}

void agent_needs_adopt(AgentUnit *unit, const StateRecord *state) {
        if (state->relations.needs && !*reported_of(unit))
                *reported_of(unit) = strdup(state->relations.needs);
}

static bool dependencies_update(AgentUnit *unit) {
        if (!agent_unit_is_up(unit))
                return true;
        free(TAKE(*reported_of(unit)));
        return needs_of(unit) || !related_of(unit) || agent_needs_read(unit);
}

static bool dependencies_ended(AgentUnit *unit, AgentStep step, AgentOutcome) {
        if (step == AGENT_STEP_LOAD || step == AGENT_STEP_INSTALL || step == AGENT_STEP_PREPARE)
                needs_loaded(unit);
        else if (step == AGENT_STEP_FORGET)
                needs_free(unit);
        return step == AGENT_STEP_START && unit->op->status == HOST_E_LOAD && await_alias(unit);
}

static void dependencies_report(const AgentUnit *unit, StateRecord *state) {
        const AgentNeeds *needs = needs_of(unit);

        if (needs && needs->awaited && !state->waits)
                state->waits = needs->text;
        state->relations.needs = state->relations.needs ?: *reported_of(unit);
}

static void dependencies_free(AgentUnit *unit) {
        needs_free(unit);
        free(TAKE(*reported_of(unit)));
}

static unsigned dependencies_uses(const AgentUnit *unit) {
        return needs_of(unit) && needs_of(unit)->awaited ? AGENT_USES_TIME : 0;
}

const AgentFeature dependencies_feature = {
        .phase = AGENT_PHASE_DEFER,
        .unit_bytes = sizeof(char *),
        .agent_bytes = sizeof(Dependencies),
        .on_assignment = dependencies_on_assignment,
        .adopt = dependencies_adopt,
        .update = dependencies_update,
        .filter = dependencies_filter,
        .ended = dependencies_ended,
        .report = dependencies_report,
        .uses = dependencies_uses,
        .free = dependencies_free,
};
