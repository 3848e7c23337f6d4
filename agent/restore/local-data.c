/* SPDX-License-Identifier: Apache-2.0 */

/* The agent: a unit with local data, whose assignment comes from a backup.
 *
 * The unit may have moved after the backup, and left older data here. So a restore marks its
 * assignment as unconfirmed. If this machine still has the unit, it says so in its record
 * (found.c), and the leader removes the mark. Otherwise the unit is not loaded here: it waits until
 * another machine reports it, or until the user makes a new request. Nor is it confirmed if it has been
 * given other folders since the backup, so that no boot starts it on its former ones. An outdated
 * assignment (record-data.c) makes the unit wait in the same way.
 *
 * Some units belong here without being on the host: an Exclusive one leaves it while the store is away,
 * and a boot without the store does not load jobs. A symbolic link in the folder of requests tells the
 * next run of the daemon about these. Every unit with local data has one, too. Its target is a
 * LocalCopy ("4711 17 950"), by which found.c tells a newer copy of the data from a stale one.
 */

#include <inttypes.h>
#include <stdio.h>

#include "agent/restore/restore.h"
#include "agent/units/units.h"
#include "lib/base/log.h"
#include "lib/base/system/file.h"
#include "lib/model/health.h"

static const char assigned_prefix[] = "="; /* of the names of those symbolic links */

typedef enum DataVerdict {
        DATA_UNDECIDED, /* also if the assignment is neither unconfirmed nor outdated */
        DATA_COMPARING, /* with the names that this machine has saved */
        DATA_CONFIRMED,
        DATA_IN_DOUBT,
} DataVerdict;

DEFINE_UNIT_STATE(verdict_of, uint8_t /* DataVerdict */, local_data_feature)
DEFINE_AGENT_STATE(has_read_links, bool, local_data_feature)

bool agent_confirms_data(const AgentUnit *unit) {
        return *verdict_of(unit) == DATA_CONFIRMED;
}

LocalCopy agent_unassigned_copy(const AgentUnit *unit) {
        char target[NOTE_LINK_BYTES], *rest;
        LocalCopy copy = { 0 };

        if (unit->assignment_state != AGENT_ASSIGNMENT_NONE ||
            !agent_link_read(unit, assigned_prefix, target))
                return copy;
        copy.id = (uint32_t)strtoul(target, &rest, 10);
        copy.generation = strtoull(rest, &rest, 10);
        copy.written = strtoull(rest, &rest, 10);
        return copy;
}

void agent_forget_copy(const AgentUnit *unit) {
        agent_link_write(unit, assigned_prefix, NULL);
}

LocalCopy agent_assigned_copy(const AgentUnit *unit) {
        return (LocalCopy){ unit->assignment.data_id, unit->assignment.generation,
                            (uint64_t)(registry_base(unit->agent->registry) +
                                       unit->assignment_revision) };
}

static void note_copy(const AgentUnit *unit, LocalCopy copy) {
        char target[NOTE_LINK_BYTES];

        (void)snprintf(target, sizeof(target), "%" PRIu32 " %" PRIu64 " %" PRIu64, copy.id,
                       copy.generation, copy.written);
        agent_link_write(unit, assigned_prefix, target);
}

void agent_recall_copy(AgentUnit *unit, const LocalCopy *copy) {
        note_copy(unit, *copy);
        agent_mark(unit);
}

/* Neither the host nor a restored store may know a unit whose link an earlier run has left. */
static void data_turn(Agent *agent) {
        _cleanup_(directory_closep) DIR *folder = NULL;

        if (*has_read_links(agent) || !agent->requests_path)
                return;
        *has_read_links(agent) = true;
        folder = opendir(agent->requests_path);
        for (const struct dirent *entry; folder && (entry = readdir(folder));) {
                AgentUnit *unit;

                if (entry->d_name[0] != *assigned_prefix)
                        continue;
                unit = agent_unit(agent, entry->d_name + 1);
                if (unit)
                        agent_mark(unit);
                else
                        *has_read_links(agent) = false;
        }
}

static void data_on_assignment(AgentUnit *unit, const ScheduleRecord *former) {
        const ScheduleRecord *assignment = agent_assignment(unit);
        const bool is_from_disk = registry_awaits_epoch(unit->agent->registry);

        if (unit->assignment.is_unconfirmed)
                return;
        if (agent_confirms_data(unit))
                agent_found_outdated(unit->agent);
        *verdict_of(unit) = DATA_UNDECIDED;

        /* An assignment that is only missing from a list may be missing because of a restore. */
        if (former->data_id != 0 && unit->assignment_revision == 0 && !assignment)
                return;
        /* After the data has left, the link waits until record-data.c accepts the assignment. */
        if (assignment && !agent_data_has_left(unit) &&
            (assignment->data_id != 0 || assignment->exclusive_s > 0 || is_from_disk))
                note_copy(unit, agent_assigned_copy(unit));
        else
                agent_forget_copy(unit);
}

static DataVerdict judge(const AgentUnit *unit) {
        char target[NOTE_LINK_BYTES];

        if (!unit->assignment.is_unconfirmed && !agent_has_outdated_assignment(unit))
                return DATA_UNDECIDED;
        if (unit->assignment.is_unconfirmed && !agent_unit_is_present(unit) &&
            !agent_link_read(unit, assigned_prefix, target))
                return DATA_IN_DOUBT;
        if (agent_data_names(unit) == DATA_NAMES_UNREAD)
                return *verdict_of(unit) == DATA_IN_DOUBT ? DATA_IN_DOUBT : DATA_COMPARING;
        return agent_data_names(unit) == DATA_NAMES_FIT ? DATA_CONFIRMED : DATA_IN_DOUBT;
}

static bool data_update(AgentUnit *unit) {
        DataVerdict verdict;

        /* Remove the link: after this machine has left, the unit may move without our knowing. */
        if (unit->agent->stay != AGENT_STAYS)
                agent_forget_copy(unit);
        if (agent_confirms_data(unit))
                return true;

        verdict = judge(unit);
        if (verdict == *verdict_of(unit))
                return true;
        *verdict_of(unit) = verdict;
        if (verdict == DATA_CONFIRMED)
                agent_found_outdated(unit->agent);
        if (verdict == DATA_IN_DOUBT && !agent_unit_is_present(unit))
                log_unit(LOG_WARNING, unit->name, "%s %s", unit->name, health_why_data_in_doubt);
        agent_mark_state(unit);
        return true;
}

static void data_describe(const AgentUnit *unit, AgentSituation *situation) {
        situation->is_differing |= *verdict_of(unit) == DATA_IN_DOUBT ||
                                   *verdict_of(unit) == DATA_COMPARING;
}

static void data_report(const AgentUnit *unit, StateRecord *state) {
        if (*verdict_of(unit) != DATA_IN_DOUBT)
                return;
        state->is_differing = true;
        state->waits = agent_unit_is_present(unit) ? health_why_differs : health_why_data_in_doubt;
        state->wait_cause = WAIT_CAUSE_NONE;
}

const AgentFeature local_data_feature = {
        .phase = AGENT_PHASE_FINISH,
        .unit_bytes = sizeof(uint8_t),
        .agent_bytes = sizeof(bool),
        .on_assignment = data_on_assignment,
        .turn = data_turn,
        .update = data_update,
        .describe = data_describe,
        .report = data_report,
};
