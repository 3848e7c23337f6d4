/* SPDX-License-Identifier: Apache-2.0 */

/* The agent: after a restore, a unit may run newer content than the store assigns to it. The agent
 * leaves such a unit running until the next request, and reports it as "differing". Otherwise all
 * its replicas would restart together, since they learn of the restore at the same moment.
 *
 * For each unit, a note records the request that its content came from, and the revision of that
 * assignment (request-note.c). If an assignment has other content, an older request and an older
 * revision, it comes from a backup. The agent then writes the assignment's request into the note,
 * because a restored etcd reuses the lost generations, and the unit differs until a later request.
 * After `fleetd restore` all revisions are higher, so there the agent goes by the note's lower epoch.
 *
 * The next run of the daemon cannot learn any of this from the store. Without the note, it replaces the
 * unit.
 */

#include "agent/units/units.h"
#include "lib/base/log.h"
#include "lib/model/health.h"

typedef struct Differing {
        bool is_superseded;
        bool is_from_disk; /* it got its assignment before the epoch of any store was known */
} Differing;

DEFINE_UNIT_STATE(differing_of, Differing, differing_feature)
DEFINE_AGENT_STATE(base_on_disk, int64_t, differing_feature)

bool agent_is_superseded(const AgentUnit *unit) {
        return differing_of(unit)->is_superseded;
}

static bool is_differing(const AgentUnit *unit) {
        return agent_note(unit).mark == NOTE_DIFFERS;
}

static void differing_on_assignment(AgentUnit *unit, const ScheduleRecord *former) {
        const Registry *registry = unit->agent->registry;

        differing_of(unit)->is_from_disk = registry_awaits_epoch(registry);
        if (registry_awaits_epoch(registry))
                *base_on_disk(unit->agent) = registry_base(registry);
        /* A unit placed where it already ran does not repeat a restart from before the backup. */
        if (former->generation == 0 && unit->restarted < unit->assignment.restart &&
            unit->assignment.restart < (uint64_t)registry_epoch_base(registry))
                unit->restarted = unit->assignment.restart;
}

/* Does the assignment come from a backup? An older generation alone does not prove that: a global unit
 * that is reverted gets its old generation back. One with local data is not global. */
static bool assignment_is_restored(AgentUnit *unit, uint64_t request, uint64_t written) {
        const RequestNote note = agent_note(unit);

        if (note.mark == NOTE_DIFFERS)
                return request <= note.request;
        return request < note.request && (written < note.written || unit->assignment.data_id != 0 ||
                                          agent_note_predates_restore(unit));
}

/* Does the unit run differently from what the restored store says: with other content, or because it
 * was started after the backup? After `fleetd restore`, the service of a timer or socket also keeps its
 * content between its runs. */
static bool runs_otherwise(AgentUnit *unit) {
        const bool is_only_loaded = registry_epoch(unit->agent->registry) > 0 &&
                                    !agent_assignment_starts(&unit->assignment);

        if (unit->bar != AGENT_BAR_NONE || agent_lacks_lock(unit))
                return false;
        if (!agent_unit_has_content(unit))
                return agent_unit_is_running(unit) || is_only_loaded;
        return agent_unit_is_running(unit) && is_only_loaded &&
               agent_note(unit).mark != NOTE_LOADED;
}

static void update_note(AgentUnit *unit) {
        const ScheduleRecord *assignment = agent_assignment(unit);
        const RequestNote note = agent_note(unit),
                          plain = { note.request, note.written, NOTE_PLAIN };
        const bool predates = agent_note_predates_restore(unit);
        Differing *differing = differing_of(unit);
        uint64_t request, written;
        bool is_restored;

        if (!agent_unit_is_present(unit)) {
                differing->is_superseded = false;
                agent_note_write(unit, (RequestNote){ 0 });
                return;
        }
        if (!assignment) {
                /* After a second restore, the same request may come again. The content is later. */
                if (note.mark == NOTE_DIFFERS)
                        agent_note_write(unit, (RequestNote){ note.request + 1, note.written });
                else if (note.mark == NOTE_RAN && !predates)
                        agent_note_write(unit, plain);
                return;
        }

        request = assignment->restart > assignment->generation ? assignment->restart
                                                               : assignment->generation;
        written = (uint64_t)((differing->is_from_disk ? *base_on_disk(unit->agent)
                                                      : registry_base(unit->agent->registry)) +
                             unit->assignment_revision);
        is_restored = assignment_is_restored(unit, request, written);
        if (request != note.request || written != note.written)
                differing->is_superseded = (is_restored ||
                                            (note.mark == NOTE_RAN && note.request == request)) &&
                                           streq(agent_unit_active(unit), "inactive");
        if (is_restored && runs_otherwise(unit)) {
                agent_note_write(unit, (RequestNote){ request, written, NOTE_DIFFERS });
                return;
        }
        if (!agent_unit_has_content(unit)) {
                agent_note_write(unit, plain);
                return;
        }

        /* A socket or timer has started the unit. It is loaded as assigned, so do not stop it. */
        if (predates && note.mark == NOTE_LOADED && request <= note.request &&
            !agent_assignment_starts(assignment) && unit->done_generation == 0) {
                unit->reached = JOB_STATE_LOADED;
                agent_set_done(unit, assignment->generation, NULL);
        }
        agent_note_content(unit, request, written);
}

/* If the unit differs, its assignment's request counts as done. */
static bool differing_update(AgentUnit *unit) {
        const bool was_differing = is_differing(unit);

        agent_note_recall(unit);
        update_note(unit);
        if (!is_differing(unit) || (was_differing && agent_unit_is_done(unit)))
                return true;

        log_unit(LOG_WARNING, unit->name, "%s: %s", unit->name, health_why_differs);
        unit->reached = unit->assignment.desired;
        agent_set_done(unit, unit->assignment.generation, NULL);
        return true;
}

static void differing_describe(const AgentUnit *unit, AgentSituation *situation) {
        situation->is_differing = is_differing(unit);
}

/* There may be no further decision after the request has ended, so update the note now. */
static bool differing_ended(AgentUnit *unit, AgentStep step, AgentOutcome) {
        if (step == AGENT_STEP_DONE)
                (void)differing_update(unit);
        return false;
}

/* This overrides any other reason to wait: nothing happens to the unit until the next request. */
static void differing_report(const AgentUnit *unit, StateRecord *state) {
        state->is_differing = is_differing(unit);
        if (!state->is_differing)
                return;
        state->waits = health_why_differs;
        state->wait_cause = WAIT_CAUSE_NONE;
}

const AgentFeature differing_feature = {
        .phase = AGENT_PHASE_FINISH,
        .unit_bytes = sizeof(Differing),
        .agent_bytes = sizeof(int64_t),
        .on_assignment = differing_on_assignment,
        .update = differing_update,
        .describe = differing_describe,
        .ended = differing_ended,
        .report = differing_report,
};
