/* SPDX-License-Identifier: Apache-2.0 */

/* The agent: templates that systemd instantiates by itself (unit_needs_templates()).
 *
 * A template is on the machine while the file of a unit here needs it, directly or through other
 * templates. It has no schedule assignment and no state: the agent watches its unit record, and keeps
 * the hash in AgentUnit.assignment for the usual steps. So no leader takes part, and a change
 * restarts nothing. After a restart of the daemon, all of this follows from the files again.
 *
 * A unit's request waits until each of its templates is installed, or known not to come: the cluster
 * does not have it, or the machine has one of its own.
 */

#include <stdio.h>

#include "agent/core/step.h"
#include "agent/units/units.h"
#include "lib/unit/needs.h"
#include "lib/unit/unit-name.h"

/* A template, while it is needed here. */
typedef struct AgentTemplate {
        AgentUnit *unit;
        RegistryFollow follow;
        char installed[UNIT_HASH_BYTES]; /* HostUnit.hash after the last step */
        bool was_synced;
        bool is_taken;  /* HOST_E_TAKEN: the machine has its own unit of this name */
        bool is_needed; /* scratch of find_needed() */
} AgentTemplate;

typedef struct UnitTemplates {
        AgentTemplate *template; /* owned: if the unit is a template that is needed; or NULL */
        StrList names;           /* the templates that the unit's installed file needs */
        bool is_known;           /* `names` was read since the file last changed */
} UnitTemplates;

typedef struct Templates {
        uint64_t n_changes; /* counter that gives each new content a generation */
        bool has_new_names; /* UnitTemplates.names of some unit has changed */
} Templates;

DEFINE_UNIT_STATE(state_of, UnitTemplates, templates_feature)
DEFINE_AGENT_STATE(templates_of, Templates, templates_feature)

bool agent_is_needed_template(const AgentUnit *unit) {
        return state_of(unit)->template;
}

/* The template's record in the store */

/* Sets the hash of the content that the template must have; "" = the cluster has no such template. */
static void set_content(AgentTemplate *template, const char *hash) {
        AgentUnit *unit = template->unit;

        if (unit->assignment.generation > 0 && streq(unit->assignment.file, hash))
                return;
        memcpy(unit->assignment.file, hash, strlen(hash) + 1);
        unit->assignment.generation = ++templates_of(unit->agent)->n_changes;
        template->is_taken = false;
        timer_clear(&unit->retry);
        agent_mark_all(unit->agent);
}

static void on_record(RegistryFollow *follow, const Record *record) {
        AgentTemplate *template = container_of(follow, AgentTemplate, follow);

        if (record->is_deleted || !record->is_bad)
                set_content(template, record->is_deleted ? "" : record->unit.file);
}

static void on_synced(RegistryFollow *follow) {
        AgentTemplate *template = container_of(follow, AgentTemplate, follow);

        if (registry_follow_is_empty(follow))
                set_content(template, "");
        if (!template->was_synced)
                agent_mark_all(template->unit->agent);
        template->was_synced = true;
}

static void template_free(AgentUnit *unit) {
        if (!state_of(unit)->template)
                return;
        registry_follow_stop(&state_of(unit)->template->follow);
        free(TAKE(state_of(unit)->template));
        unit->assignment.generation = 0;
}

static void template_recall(AgentTemplate *template) {
        const Agent *agent = template->unit->agent;
        Record record;

        if (!agent->recall || agent->recall(agent, RECORD_UNIT, template->unit->name, &record) < 0)
                return;
        set_content(template, record.unit.file);
        template->was_synced = true;
}

static int template_new(AgentUnit *unit) {
        static const RegistryFollowFns fns = { .on_record = on_record, .on_synced = on_synced };
        const RegistryFollowKey key = { .key = { .kind = RECORD_UNIT, .unit = unit->name } };
        AgentTemplate *template = calloc(1, sizeof(*template));
        int r;

        if (!template)
                return -ENOMEM;
        template->unit = unit;
        r = registry_follow_start(unit->agent->registry, &template->follow, &key, 1, &fns);
        if (r < 0)
                free(TAKE(template));
        else
                template_recall(template);
        state_of(unit)->template = template;
        return r;
}

static void templates_free(AgentUnit *unit) {
        templates_of(unit->agent)->has_new_names |= state_of(unit)->names.n_items > 0;
        strlist_done(&state_of(unit)->names);
        template_free(unit);
}

/* Finding the templates that are needed */

/* Reads which templates the unit needs; none if its file is unreadable, which systemd deals with. */
static void read_names(AgentUnit *unit) {
        _cleanup_(unit_file_freep) UnitFile *file = NULL;
        _cleanup_(strlist_done) StrList names = { 0 };
        int r = agent_unit_read(unit, &file);

        if (r == 0)
                r = unit_needs_templates(file, unit->name, &names);
        state_of(unit)->is_known = r != -ENOMEM;
        if (r == -ENOMEM) {
                agent_retry_later(unit);
        } else if (!strlist_equals(&names, &state_of(unit)->names)) {
                strlist_done(&state_of(unit)->names);
                state_of(unit)->names = names;
                names = (StrList){ 0 };
                templates_of(unit->agent)->has_new_names = true;
        }
}

static int need_templates_of(const AgentUnit *unit) {
        int r = 0;

        for (size_t i = 0; r == 0 && i < state_of(unit)->names.n_items; i++) {
                AgentUnit *other = agent_unit(unit->agent, state_of(unit)->names.items[i]);

                if (!other)
                        return -ENOMEM;
                r = state_of(other)->template ? 0 : template_new(other);
                if (r < 0 || state_of(other)->template->is_needed)
                        continue;
                state_of(other)->template->is_needed = true;
                r = need_templates_of(other);
        }
        return r;
}

/* Finds the needed templates by mark and sweep: they can form cycles, so counting users would fail. */
static int find_needed(Agent *agent) {
        _cleanup_(freep) HashNode **nodes = NULL;
        const size_t n_nodes = agent->units.n_nodes;
        int r = hash_map_sorted(&agent->units, &nodes); /* a copy: the map grows below */

        FOREACH_IN_MAP (AgentUnit, unit, &agent->units, node)
                if (state_of(unit)->template)
                        state_of(unit)->template->is_needed = false;
        for (size_t i = 0; r == 0 && i < n_nodes; i++)
                if (!unit_name_is_template(container_of(nodes[i], AgentUnit, node)->name))
                        r = need_templates_of(container_of(nodes[i], AgentUnit, node));
        for (size_t i = 0; r == 0 && i < n_nodes; i++) {
                AgentUnit *unit = container_of(nodes[i], AgentUnit, node);

                if (!unit_name_is_template(unit->name) ||
                    (state_of(unit)->template && state_of(unit)->template->is_needed))
                        continue;
                template_free(unit);
                agent_mark(unit);
        }
        return r;
}

static void templates_turn(Agent *agent) {
        if (!agent_can_decide(agent))
                return;
        FOREACH_IN_LIST (AgentUnit, unit, &agent->to_work, work_node)
                if (!state_of(unit)->is_known && !unit->op)
                        read_names(unit);
        if (templates_of(agent)->has_new_names)
                templates_of(agent)->has_new_names = find_needed(agent) < 0;
}

/* Steps */

static AgentStep next_step(const AgentUnit *unit) {
        const HostUnit *host_unit = agent_host_unit(unit);
        const AgentTemplate *template = state_of(unit)->template;

        /* Wait while the record is unknown or unreadable, or until find_needed() has run again. */
        if (template ? unit->assignment.generation == 0 : templates_of(unit->agent)->has_new_names)
                return AGENT_STEP_NONE;
        if (!template || template->is_taken || unit->assignment.file[0] == '\0')
                return host_unit ? AGENT_STEP_UNLOAD : AGENT_STEP_NONE;
        if (!agent_unit_is_done(unit) || unit->failure == AGENT_FAILURE_LACK ||
            !streq(host_unit ? host_unit->hash : "", template->installed))
                return AGENT_STEP_INSTALL;
        return AGENT_STEP_NONE;
}

/* A template has no assignment, so its steps are decided here and not by agent_plan(). */
static bool templates_update(AgentUnit *unit) {
        AgentStep step;

        if (!unit_name_is_template(unit->name))
                return true;
        step = next_step(unit);
        if (step != AGENT_STEP_NONE)
                agent_begin(unit, step);
        return false;
}

/* Does the unit wait for a template, directly or not? `depth` ends cycles among templates. */
static bool awaits(const AgentUnit *unit, unsigned depth) {
        for (size_t i = 0; depth > 0 && i < state_of(unit)->names.n_items; i++) {
                const AgentUnit *other = agent_find(unit->agent, state_of(unit)->names.items[i]);

                if (!other || !state_of(other)->template ||
                    !state_of(other)->template->was_synced ||
                    next_step(other) == AGENT_STEP_INSTALL || awaits(other, depth - 1))
                        return true;
        }
        return false;
}

bool agent_templates_awaited(const AgentUnit *unit) {
        return awaits(unit, 3);
}

static AgentStep templates_filter(AgentUnit *unit, AgentStep step) {
        return (agent_step_starts(step) || step == AGENT_STEP_DONE) && agent_templates_awaited(unit)
                       ? AGENT_STEP_DEFER
                       : step;
}

static bool templates_ended(AgentUnit *unit, AgentStep step, AgentOutcome outcome) {
        AgentTemplate *template = state_of(unit)->template;
        const HostUnit *host_unit = agent_host_unit(unit);

        if (step == AGENT_STEP_UNLOAD || (unit->op && unit->op->text))
                state_of(unit)->is_known = false;
        if (!template || step != AGENT_STEP_INSTALL || outcome == AGENT_UNSETTLED)
                return false;

        if (outcome == AGENT_SUCCEEDED)
                agent_set_done(unit, unit->op->generation, NULL);
        if (unit->op->generation != unit->assignment.generation)
                return false;
        template->is_taken |= unit->op->status == HOST_E_TAKEN;
        (void)snprintf(template->installed, UNIT_HASH_BYTES, "%s",
                       host_unit ? host_unit->hash : "");
        agent_socket_resume(unit);
        agent_mark_all(unit->agent);
        return false;
}

static bool request_waits(const AgentUnit *unit) {
        return !agent_unit_is_done(unit) && agent_templates_awaited(unit);
}

static void templates_report(const AgentUnit *unit, StateRecord *state) {
        if (!state->waits && request_waits(unit))
                state->waits = "waits for a template that it needs";
}

static unsigned templates_uses(const AgentUnit *unit) {
        if (unit_name_is_template(unit->name) &&
            (state_of(unit)->template || agent_host_unit(unit)))
                return AGENT_USES_OBJECT;
        return request_waits(unit) ? AGENT_USES_TIME : 0;
}

const AgentFeature templates_feature = {
        .phase = AGENT_PHASE_DEFER,
        .unit_bytes = sizeof(UnitTemplates),
        .agent_bytes = sizeof(Templates),
        .turn = templates_turn,
        .update = templates_update,
        .filter = templates_filter,
        .ended = templates_ended,
        .report = templates_report,
        .uses = templates_uses,
        .close = templates_free,
        .free = templates_free,
};
