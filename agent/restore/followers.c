/* SPDX-License-Identifier: Apache-2.0 */

/* The agent: Exclusive units after a restore.
 *
 * The locks of the former store mean nothing in the restored one. So the restore writes
 * awaited/<machine> for each machine, and no Exclusive unit is loaded anywhere while such a record
 * exists. A machine stops the Exclusive units that it had, and only then deletes its record;
 * `fleetctl remove` deletes the record of a lost machine. No such record is added later, so the
 * watch ends when the last one is deleted.
 */

#include <stdio.h>

#include "agent/queries.h"
#include "agent/restore/restore.h"
#include "agent/units/units.h"
#include "lib/base/collections/array.h"
#include "lib/base/log.h"

enum { NAMES_MAX = 5 };
constexpr uint64_t RETRY_US = US_PER_S;

typedef struct Followers {
        Agent *agent; /* back pointer */
        RegistryFollow follow;
        RegistryWrite write; /* deletes this machine's record */
        LoopTimer retry;
        StrList ids, names; /* of the awaited machines, in the same order */
        char text[NAMES_MAX * 34 + 160];
} Followers;

typedef struct Gate {
        Followers *followers; /* owned; NULL unless the records are being watched */
        AgentSuccession succession;
        bool is_over; /* no machine is awaited */
} Gate;

DEFINE_AGENT_STATE(gate_of, Gate, followers_feature)

static const char *followers_why_no_exclusive(const Agent *agent) {
        const Gate *gate = gate_of(agent);

        if (gate->succession == SUCCESSION_FOUND)
                return "is Exclusive, and the store was restored on another machine";
        if (gate->succession == SUCCESSION_UNKNOWN)
                return "is Exclusive, and waits until this machine has asked whether the store was restored on another one";
        if (gate->is_over || registry_epoch(agent->registry) == 0)
                return NULL;
        return gate->followers && *gate->followers->text
                       ? gate->followers->text
                       : "is Exclusive, and waits until all machines are known to have followed the restore";
}

void agent_set_succession(Agent *agent, AgentSuccession succession) {
        if (gate_of(agent)->succession == succession)
                return;
        gate_of(agent)->succession = succession;
        agent_mark_all(agent);
}

/* ---- the records */

static void followers_free(Followers *followers) {
        registry_write_clear(&followers->write);
        strlist_done(&followers->ids);
        strlist_done(&followers->names);
        free(followers);
}

void agent_followers_close(Agent *agent) {
        Followers *followers = TAKE(gate_of(agent)->followers);

        if (!followers)
                return;
        registry_follow_stop(&followers->follow);
        timer_clear(&followers->retry);
        if (!registry_write_is_pending(&followers->write))
                followers_free(followers);
}

static void followers_explain(Followers *followers) {
        const StrList *names = &followers->names;
        char list[NAMES_MAX * 34 + 32] = "";
        size_t n = 0;

        for (size_t i = 0; i < names->n_items && i < NAMES_MAX; i++)
                n += (size_t)snprintf(list + n, sizeof(list) - n, "%s%.32s", i > 0 ? ", " : "",
                                      names->items[i]);
        if (names->n_items > NAMES_MAX)
                (void)snprintf(list + n, sizeof(list) - n, " and %zu more",
                               names->n_items - NAMES_MAX);
        (void)snprintf(
                followers->text, sizeof(followers->text),
                "is Exclusive, and waits for %s to follow the restore (fleetd follow) or to be removed (fleetctl remove)",
                list);
}

static void on_synced(RegistryFollow *follow) {
        Followers *followers = container_of(follow, Followers, follow);
        Agent *agent = followers->agent;

        agent_mark_all(agent);
        gate_of(agent)->is_over = followers->ids.n_items == 0;
        if (gate_of(agent)->is_over)
                agent_followers_close(agent);
        else
                followers_explain(followers);
}

static void on_reset(RegistryFollow *follow) {
        Followers *followers = container_of(follow, Followers, follow);

        strlist_done(&followers->ids);
        strlist_done(&followers->names);
}

static void followers_forget(Followers *followers, const char *id) {
        for (size_t i = 0; i < followers->ids.n_items; i++)
                if (streq(followers->ids.items[i], id)) {
                        /* Remove the name by index: two machines may have the same host name. */
                        strlist_remove(&followers->ids, id);
                        free(followers->names.items[i]);
                        ARRAY_REMOVE(followers->names.items, followers->names.n_items, i);
                        return;
                }
}

static void on_record(RegistryFollow *follow, const Record *record) {
        Followers *followers = container_of(follow, Followers, follow);
        const char *id = record->key.machine;

        if (registry_follow_is_synced(follow))
                followers_forget(followers, id);
        if (!record->is_deleted &&
            (strlist_add(&followers->names, record->awaited.hostname ?: id) < 0 ||
             strlist_add(&followers->ids, id) < 0)) {
                /* An incomplete list must not be taken for an empty one. The next turn begins again. */
                agent_followers_close(followers->agent);
                return;
        }
        if (registry_follow_is_synced(follow))
                on_synced(follow);
}

static void followers_begin(Agent *agent) {
        static const RegistryFollowFns fns = { .on_reset = on_reset,
                                               .on_record = on_record,
                                               .on_synced = on_synced };
        static const RegistryFollowKey all = { .key.kind = RECORD_AWAITED };
        Followers *followers = calloc(1, sizeof(*followers));

        if (!followers)
                return;
        followers->agent = agent;
        followers->retry.fn = agent_wake;
        if (registry_follow_start(agent->registry, &followers->follow, &all, 1, &fns) < 0)
                free(followers);
        else
                gate_of(agent)->followers = followers;
}

/* ---- this machine's record */

static void on_written(RegistryWrite *write, int status, int64_t) {
        Followers *followers = container_of(write, Followers, write);

        if (status == 0)
                log_line(LOG_NOTICE, "This machine has followed the restore of the store");
        if (gate_of(followers->agent)->followers != followers)
                followers_free(followers);
        else
                timer_set_in(followers->agent->loop, &followers->retry,
                             registry_retry_us(followers->agent->registry, RETRY_US));
}

/* Not while an Exclusive unit from before is here. Nor while the store may yet learn of data here: a
 * unit must not start on older data, or on none. */
static bool has_followed(const Agent *agent) {
        FOREACH_IN_MAP (AgentUnit, unit, &agent->units, node)
                if (unit->bar == AGENT_BAR_STOP ||
                    (unit->bar == AGENT_BAR_NONE && agent_is_exclusive_here(unit)) ||
                    (!agent_unit_is_running(unit) && agent_may_claim_data(unit)))
                        return false;
        return !agent_is_comparing_data(agent);
}

static void followers_turn(Agent *agent) {
        Followers *followers = gate_of(agent)->followers;

        if (!followers && !gate_of(agent)->is_over && agent->lease != 0 &&
            registry_epoch(agent->registry) > 0)
                followers_begin(agent);
        if (!followers || !registry_follow_is_synced(&followers->follow) ||
            timer_is_set(&followers->retry) || registry_write_is_pending(&followers->write) ||
            !agent_can_decide(agent) || !agent_view_is_current(agent) ||
            !strlist_has(&followers->ids, agent->machine))
                return;

        timer_set_in(agent->loop, &followers->retry, RETRY_US);
        if (!has_followed(agent))
                return;
        store_scope_bind(&agent->scope, &followers->write.request);
        registry_write_begin(&followers->write, agent->registry);
        registry_write_if_open(&followers->write);
        registry_write_delete(&followers->write, (RecordKey){ RECORD_AWAITED, agent->machine });
        (void)registry_write_commit(&followers->write, on_written);
}

static bool followers_update(AgentUnit *unit) {
        const Gate *gate = gate_of(unit->agent);

        if (unit->bar == AGENT_BAR_NONE &&
            (gate->succession == SUCCESSION_FOUND ||
             (gate->followers && gate->followers->ids.n_items > 0) ||
             agent_note_predates_restore(unit)) &&
            agent_is_exclusive_here(unit))
                agent_bar(unit);
        return true;
}

const AgentFeature followers_feature = {
        .phase = AGENT_PHASE_GATE,
        .agent_bytes = sizeof(Gate),
        .why_no_exclusive = followers_why_no_exclusive,
        .turn = followers_turn,
        .update = followers_update,
};
