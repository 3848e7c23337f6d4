/* SPDX-License-Identifier: Apache-2.0 */

/* The agent: decides what happens to a "found" unit, which is on this machine from before a
 * restore, but has no assignment here in the restored store. It was created, started or moved here
 * after the backup. The agent watches the unit's record:
 *
 *   ASKING --> missing, or inactive as in the backup   LACKING: it keeps running, and differs
 *          --> to be loaded or launched                CLAIMED: the leader is asked to place it here
 *          --> anything else                           released: it is handed over, or stopped
 *
 *   CLAIMED --30 s--> DECLINED if the request is the backup's: it keeps running, and differs
 *                 --> released otherwise
 *
 * A claim asks the leader to prefer this machine to the one that has the unit in the backup,
 * although the unit may just have been started there. So the agent makes no claim if
 *
 *   - this copy was itself started after the restore, as on a machine that boots late;
 *   - this copy is older than the backup, as when it came from an old schedule on disk; or
 *   - a user has made a new request for the unit before this machine followed the restore.
 *
 * The leader may ignore a claim without saying so, for example for a global unit. So a claim
 * expires after 30 s.
 *
 * A unit with local data is found after any kind of restore, and even if it has stopped. The age of its
 * copy of the data decides first (copy-age.h): a newer one is claimed, and a stale one is released. If
 * the unit has had a new request with older data, only a user can choose, so this copy keeps running.
 * What the store must know of the data itself is left to record-data.c.
 */

#include <sys/param.h>

#include "agent/copies/wait.h"
#include "agent/queries.h"
#include "agent/restore/copy-age.h"
#include "agent/restore/restore.h"
#include "agent/units/units.h"
#include "lib/base/log.h"

/* How long the agent asks the leader to place a unit here: enough even if the leader changes. */
constexpr uint64_t CLAIM_US = 30 * US_PER_S;

typedef enum FoundState {
        FOUND_ASKING,
        FOUND_LACKING,
        FOUND_CLAIMED,
        FOUND_DECLINED,
        FOUND_RELEASED,
} FoundState;

typedef struct Found {
        AgentUnit *unit; /* back pointer */
        RegistryFollow follow;
        LoopTimer timer; /* ends a claim */
        FoundState state;
        uint64_t generation; /* of the unit's record; 0 = there is no record */
        uint64_t request;    /* the record's last generation that changed more than the content */
        bool is_wanted;      /* the record's desired state is loaded or launched */
        bool is_listed;      /* the last list has the record */
        bool was_destroyed;
        LocalCopy copy;
        StoredHome home; /* only if there is such a copy */
        AgentObject object;
} Found;

/* The found units that this machine reports to the leader, in MachineRecord.found. */
typedef struct FoundList {
        Refusals units;
        bool is_outdated;
} FoundList;

DEFINE_UNIT_OBJECT(found, Found, found_feature)
DEFINE_AGENT_STATE(list_of, FoundList, found_feature)

const Refusals *agent_found(const Agent *agent) {
        return &list_of(agent)->units;
}

void agent_found_free(Agent *agent) {
        refusals_done(&list_of(agent)->units);
}

void agent_found_outdated(Agent *agent) {
        list_of(agent)->is_outdated = true;
}

/* The reason to report in this state; NULL if the unit does not differ from the restored store. */
static const char *why_differs(FoundState state) {
        if (state == FOUND_LACKING)
                return "it keeps running, although the restored store lacks it or has it as inactive";
        if (state == FOUND_DECLINED)
                return "it keeps running, although the restored store does not have it on this machine";
        return NULL;
}

bool agent_is_found_differing(const AgentUnit *unit) {
        return found_of(unit) && why_differs(found_of(unit)->state);
}

static uint64_t epoch_base(const Found *found) {
        return (uint64_t)registry_epoch_base(found->unit->agent->registry);
}

bool agent_may_claim_data(const AgentUnit *unit) {
        const Found *found = found_of(unit);

        return agent_unassigned_copy(unit).id != 0 &&
               (!found || found->state == FOUND_ASKING || found->state == FOUND_CLAIMED);
}

/* ---- watching the unit's record */

static CopyAge age_of(const Found *found) {
        return copy_age(&found->copy, &found->home, epoch_base(found));
}

static void found_set(Found *found, FoundState state) {
        AgentUnit *unit = found->unit;

        if (state == FOUND_DECLINED && found->state != state && age_of(found) == COPY_FORKED)
                log_unit(
                        LOG_WARNING, unit->name,
                        "%s has local data here that the restored store does not know; to use it, give the unit MachineID=%s",
                        unit->name, unit->agent->machine);
        else if (why_differs(state) && found->state != state)
                log_unit(LOG_WARNING, unit->name, "%s: %s", unit->name, why_differs(state));
        if (state != FOUND_CLAIMED)
                timer_clear(&found->timer);
        else if (found->state != state)
                timer_set_in(unit->agent->loop, &found->timer, CLAIM_US);
        found->state = state;
        list_of(unit->agent)->is_outdated = true;
        agent_mark(unit);
}

static bool has_request_of_backup(const Found *found) {
        return found->generation < epoch_base(found);
}

/* Has the unit been running or loaded here since before a `fleetd restore`? */
static bool outlasts_restore(AgentUnit *unit) {
        return unit->bar == AGENT_BAR_NONE && agent_unit_is_present(unit) &&
               agent_note_predates_restore(unit) &&
               (agent_unit_is_running(unit) || agent_note(unit).mark == NOTE_LOADED);
}

static FoundState found_judge(const Found *found) {
        const Registry *registry = found->unit->agent->registry;
        const bool is_from_backup = has_request_of_backup(found);

        if (found->state == FOUND_RELEASED || found->was_destroyed || age_of(found) == COPY_STALE)
                return FOUND_RELEASED;
        if (age_of(found) == COPY_NEWER)
                return found->state == FOUND_DECLINED ? FOUND_DECLINED : FOUND_CLAIMED;
        if (age_of(found) == COPY_FORKED && found->is_wanted)
                return FOUND_DECLINED;
        if (copy_is_unrecorded(&found->copy, &found->home, epoch_base(found))) {
                if (!outlasts_restore(found->unit))
                        return FOUND_RELEASED;
                if (found->home.id != 0 && found->is_wanted)
                        return FOUND_DECLINED;
        }
        /* The records may show that a claim was granted before the assignment arrives. */
        if (!outlasts_restore(found->unit) && (found->state == FOUND_ASKING || !found->is_wanted))
                return FOUND_RELEASED;
        if (!found->is_wanted)
                return is_from_backup ? FOUND_LACKING : FOUND_RELEASED;
        if (found->state == FOUND_DECLINED && is_from_backup)
                return FOUND_DECLINED;
        if (found->state != FOUND_ASKING)
                return FOUND_CLAIMED;
        if (agent_note(found->unit).request < found->request)
                return FOUND_RELEASED;
        return is_from_backup && agent_note_written_s(found->unit) <= registry_epoch(registry)
                       ? FOUND_CLAIMED
                       : FOUND_RELEASED;
}

static void take_request(Found *found, const Record *record) {
        found->was_destroyed |= record->is_deleted;
        found->is_listed = true;
        if (record->is_deleted || record->is_bad)
                return;
        found->generation = record->unit.generation;
        found->request = record->unit.keeps ?: record->unit.generation;
        found->is_wanted = record->unit.desired != JOB_STATE_INACTIVE;
}

static void on_reset(RegistryFollow *follow) {
        Found *found = container_of(follow, Found, follow);

        found->is_listed = false;
}

static void on_record(RegistryFollow *follow, const Record *record) {
        Found *found = container_of(follow, Found, follow);
        const Agent *agent = found->unit->agent;

        if (record->key.kind == RECORD_UNIT)
                take_request(found, record);
        if (found->copy.id != 0)
                stored_home_take(&found->home, record, &found->copy,
                                 agent_saved_details(found->unit), agent->machine,
                                 registry_base(agent->registry));
        if (registry_follow_is_synced(follow))
                found_set(found, found_judge(found));
}

static void on_synced(RegistryFollow *follow) {
        Found *found = container_of(follow, Found, follow);

        found->was_destroyed |= found->generation > 0 && !found->is_listed;
        found_set(found, found_judge(found));
}

static void on_claim_over(LoopTimer *timer) {
        Found *found = container_of(timer, Found, timer);
        const bool is_kept = age_of(found) == COPY_NEWER ||
                             (has_request_of_backup(found) && outlasts_restore(found->unit));

        found_set(found, is_kept ? FOUND_DECLINED : FOUND_RELEASED);
}

/* ---- the unit */

static void found_close(AgentUnit *unit) {
        if (!found_of(unit))
                return;
        registry_follow_stop(&found_of(unit)->follow);
        timer_clear(&found_of(unit)->timer);
        free(found_detach(unit));
        refusals_done(&list_of(unit->agent)->units);
        list_of(unit->agent)->is_outdated = true;
}

static void found_begin(AgentUnit *unit) {
        static const RegistryFollowFns fns = { .on_reset = on_reset,
                                               .on_record = on_record,
                                               .on_synced = on_synced };
        const RegistryFollowKey keys[] = {
                { .key = { .kind = RECORD_UNIT, .unit = unit->name } },
                { .key = { .kind = RECORD_DATA, .unit = unit->name } },
                { .key = { .kind = RECORD_PLACEMENT, .unit = unit->name } },
        };
        Found *found = calloc(1, sizeof(*found));

        if (!found)
                return;
        *found = (Found){ .unit = unit,
                          .timer.fn = on_claim_over,
                          .copy = agent_unassigned_copy(unit) };
        agent_save_found_copy(unit, &found->copy);
        if (registry_follow_start(unit->agent->registry, &found->follow, keys,
                                  found->copy.id != 0 ? ELEMENTSOF(keys) : 1, &fns) < 0)
                free(found);
        else
                found_attach(unit, found);
}

static bool is_found(AgentUnit *unit) {
        return unit->assignment_state == AGENT_ASSIGNMENT_NONE &&
               unit->agent->stay == AGENT_STAYS &&
               (outlasts_restore(unit) || agent_unassigned_copy(unit).id != 0);
}

/* Can this idle unit, which the restored store does not have here, be released? Not while any other
 * found unit runs: that may be a timer or socket which starts this one. */
static bool is_of_no_use(const AgentUnit *idle) {
        if (!agent_is_found_differing(idle) || agent_unit_is_running(idle))
                return false;
        FOREACH_IN_MAP (AgentUnit, unit, &idle->agent->units, node)
                if (found_of(unit) && agent_unit_is_running(unit))
                        return false;
        return true;
}

/* Removes what makes the unit a found one, as far as its state has no more use for that. */
static void found_settle(Found *found) {
        AgentUnit *unit = found->unit;
        const bool is_released = found->state == FOUND_RELEASED || is_of_no_use(unit);

        if (unit->assignment_state != AGENT_ASSIGNMENT_NONE)
                return;
        if (is_released && agent_note_predates_restore(unit))
                agent_note_adopt_epoch(unit);
        if (found->state == FOUND_RELEASED ||
            (why_differs(found->state) && !agent_unit_is_running(unit)))
                agent_forget_copy(unit);
}

static bool found_update(AgentUnit *unit) {
        const bool was_found = found_of(unit);

        if (was_found)
                found_settle(found_of(unit));
        if (is_found(unit)) {
                if (!was_found)
                        found_begin(unit);
                if (!found_of(unit))
                        agent_retry_later(unit);
                return found_of(unit);
        }
        if (!was_found)
                return true;

        found_close(unit);
        agent_compare_data(unit);
        agent_mark_state(unit);
        FOREACH_IN_MAP (AgentUnit, other, &unit->agent->units, node)
                if (found_of(other) && !agent_unit_is_running(other))
                        agent_mark_work(other);
        return true;
}

static void found_describe(const AgentUnit *unit, AgentSituation *situation) {
        situation->is_differing |= found_of(unit) != NULL;
}

static void found_report(const AgentUnit *unit, StateRecord *state) {
        if (!found_of(unit))
                return;
        state->is_differing = agent_is_found_differing(unit);
        state->waits = why_differs(found_of(unit)->state)
                               ?: "runs on: whether it stays here is not decided yet";
        state->wait_cause = state->is_differing ? WAIT_CAUSE_NONE : WAIT_CAUSE_SUCCESSOR;
}

/* ---- the list for the machine's record */

static Refusal entry_of(const Found *found) {
        const bool claims = found->state == FOUND_CLAIMED || found->state == FOUND_DECLINED;

        return (Refusal){ found->unit->name, "", claims ? found->generation : 0,
                          age_of(found) == COPY_NEWER
                                  ? MAX(found->copy.written, found->home.to_exceed + 1)
                                  : 0 };
}

/* Adds the found units that are in this state. If the list is full or memory runs out, the rest are
 * left out until a unit leaves the list and it is built again. */
static void list_add(Agent *agent, FoundState state) {
        FOREACH_IN_MAP (AgentUnit, unit, &agent->units, node) {
                Refusal entry;

                if (!found_of(unit) || found_of(unit)->state != state ||
                    age_of(found_of(unit)) == COPY_FORKED)
                        continue;
                entry = entry_of(found_of(unit));
                if (refusals_put(&list_of(agent)->units, &entry) < 0)
                        return;
        }
}

/* These entries claim no unit: they only say that it is here. */
static void list_add_confirmed(Agent *agent) {
        FOREACH_IN_MAP (AgentUnit, unit, &agent->units, node)
                if ((agent_confirms_data(unit) ||
                     (agent_wait(unit) && agent_wait(unit)->wants_trial)) &&
                    refusals_set(&list_of(agent)->units, unit->name, 0, "") < 0)
                        return;
}

static void found_turn(Agent *agent) {
        FoundList *list = list_of(agent);

        if (!list->is_outdated)
                return;
        list->is_outdated = false;
        refusals_done(&list->units);
        list_add(agent, FOUND_CLAIMED);
        list_add_confirmed(agent);
        list_add(agent, FOUND_DECLINED);
        list_add(agent, FOUND_LACKING);
        if (agent->on_refused)
                agent->on_refused(agent->userdata);
}

const AgentFeature found_feature = {
        .phase = AGENT_PHASE_FINISH,
        .agent_bytes = sizeof(FoundList),
        .object_uses = AGENT_USES_OBJECT,
        .turn = found_turn,
        .update = found_update,
        .describe = found_describe,
        .report = found_report,
        .close = found_close,
        .free = found_close,
};
