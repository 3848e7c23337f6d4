/* SPDX-License-Identifier: Apache-2.0 */

/* The agent: TryElsewhere=true. When systemd has given up on a unit, or restarts do not make it pass
 * its health check, this machine refuses the unit. The leader then finds it another machine, as for any
 * refused unit (docs/internals/records.md).
 *
 *   it stays failed --> read tries/<unit> --this machine is the last, or it is full--> report why;
 *                          ^         |                                     refuse, unless it is full
 *                          +-- add this machine
 *
 * Refusals are lost when the daemon exits, so the record keeps count of the machines tried. Each write
 * compares the revision that was read, and the record is read again whatever the outcome. A record that
 * is unreadable, or belongs to another request, is overwritten. */

#include "agent/moves/moves.h"
#include "lib/unit/data/data.h"
#include "lib/unit/options/health-check.h"
#include "lib/unit/options/requirements.h"

enum { FAILURES_MAX_BYTES = 2 * HOST_WHY_MAX_BYTES };
/* A unit is also "failed" for a moment before each restart. */
constexpr uint64_t TRIES_FAILED_US = US_PER_S;

static const char given_up[] = "systemd gave it up on ";

/* A unit that has failed and may go elsewhere. */
typedef struct AgentTries {
        AgentUnit *unit; /* back pointer */
        LoopTimer timer; /* the record is read on expiry */
        RegistryRead read;
        RegistryWrite write;
        int64_t assignment_revision; /* the unit's assignment_revision when it failed */
        AgentObject object;
} AgentTries;

DEFINE_UNIT_OBJECT(tries, AgentTries, tries_feature)

static void tries_free(AgentUnit *unit) {
        AgentTries *tries = tries_detach(unit);

        if (!tries)
                return;
        timer_clear(&tries->timer);
        registry_write_clear(&tries->write);
        free(tries);
}

static bool has_failed(const AgentUnit *unit) {
        const HostUnit *host_unit = agent_host_unit(unit);

        return host_unit &&
               (streq(host_unit->active, "failed") ||
                (host_unit->is_hopeless && agent_unit_is_running(unit))) &&
               agent_unit_is_to_run(unit) && agent_unit_is_done(unit) &&
               unit->failure != AGENT_FAILURE_LACK;
}

static bool is_current(const AgentTries *tries) {
        return has_failed(tries->unit) &&
               tries->assignment_revision == tries->unit->assignment_revision;
}

/* Returns 1 if the unit asks for other machines and can go there, 0 if not, or a negative errno. */
static int unit_may_go(const AgentUnit *unit) {
        _cleanup_(requirements_freep) Requirements *requirements = NULL;
        _cleanup_(unit_file_freep) UnitFile *file = NULL;
        const char *restart;
        int r = agent_unit_read(unit, &file);

        if (r == 0)
                r = requirements_new(&requirements, file, unit->name);
        if (r != 0)
                return r;
        restart = unit_file_get_last(file, "Service", "Restart");
        return requirements->try_elsewhere &&
               ((restart && !streq(restart, "no")) || health_check_restarts(file)) &&
               !requirements->global && !requirements->machine_id && !unit_data_is_local(file);
}

static MachineName name_at(const TriesRecord *record, size_t i) {
        return machine_name_stored(record->machines.items[i],
                                   i < record->names.n_items ? record->names.items[i] : NULL);
}

static int history_print(const TriesRecord *record, const char *cause, Buf *out) {
        const StrList *machines = &record->machines;
        int r = 0;

        /* `cause` already is such a history, reported by an earlier run of the daemon. */
        if (cause && begins_with(cause, given_up))
                return buf_printf(out, "%.*s", FAILURES_MAX_BYTES - 1, cause);

        for (size_t i = 0; r == 0 && i < machines->n_items; i++)
                r = buf_printf(out, "%s%s", i == 0 ? given_up : ", then ", name_at(record, i).text);
        if (r == 0 && machines->n_items > TRIES_ELSEWHERE)
                r = buf_append_string(out, "; it stays here until it is started again");
        if (r < 0)
                return r;
        return buf_printf(out, " (%.*s)", HOST_WHY_MAX_BYTES,
                          cause ?: "fleetctl journal --previous says why");
}

static int tries_conclude(AgentUnit *unit, const TriesRecord *record) {
        const StrList *machines = &record->machines;
        _cleanup_(buf_done) Buf history = buf_make(FAILURES_MAX_BYTES);
        Agent *agent = unit->agent;
        int r = history_print(record, unit->why ?: host_check_reason(agent->host, unit->name),
                              &history);

        if (r < 0)
                return r;
        agent_set_done(unit, unit->assignment.generation, history.data);
        if (machines->n_items > TRIES_ELSEWHERE || !agent->on_refused)
                return 0;

        r = refusals_set(&agent->refused, unit->name, unit->assignment.generation, history.data);
        if (r == 0)
                agent->on_refused(agent->userdata);
        if (r != -ENOSPC)
                return r;

        buf_clear(&history);
        r = buf_printf(
                &history,
                "systemd gave it up, and it is not tried elsewhere, since this machine has refused %d units already; run 'systemctl restart fleet' there, and start it again",
                REFUSALS_MAX);
        if (r == 0)
                agent_set_done(unit, unit->assignment.generation, history.data);
        return r;
}

static void on_written(RegistryWrite *write, int status, int64_t) {
        AgentTries *tries = container_of(write, AgentTries, write);

        if (tries->unit->agent->is_closing)
                return;
        agent_mark_work(tries->unit);
        if (status == 0)
                timer_set_in(tries->unit->agent->loop, &tries->timer, 0);
        else
                agent_retry_request(tries->unit->agent, &tries->timer);
}

static int tries_add(AgentTries *tries, const TriesRecord *former, int64_t revision) {
        const AgentUnit *unit = tries->unit;
        _cleanup_(tries_record_done)
                TriesRecord record = { .generation = unit->assignment.generation };
        RegistryWrite *write = &tries->write;
        MachineName room;
        const char *name = agent_own_name(unit, &room);

        if (strlist_copy(&former->machines, &record.machines) < 0 ||
            strlist_add(&record.machines, unit->agent->machine) < 0)
                return -ENOMEM;
        for (size_t i = 0; name && i < former->machines.n_items; i++)
                if (strlist_add(&record.names, name_at(former, i).text) < 0)
                        return -ENOMEM;
        if (name && strlist_add(&record.names, name) < 0)
                return -ENOMEM;

        agent_begin_swap(unit, write, RECORD_TRIES, revision, true);
        registry_write_if_present(write, (RecordKey){ RECORD_UNIT, NULL, unit->name });
        registry_write_put(write,
                           &(Record){ { RECORD_TRIES, .unit = unit->name }, .tries = record });
        return registry_write_commit(write, on_written);
}

/* Adds this machine to tries/<unit> (`record`, NULL if missing), or else reports the outcome. */
static int tries_decide(AgentTries *tries, const Record *record) {
        AgentUnit *unit = tries->unit;
        const bool counts = record && record->tries.generation == unit->assignment.generation;
        const TriesRecord former = counts ? record->tries : (TriesRecord){ 0 };
        const size_t n = former.machines.n_items;

        if (n > TRIES_ELSEWHERE ||
            (n > 0 && streq(former.machines.items[n - 1], unit->agent->machine)))
                return tries_conclude(unit, &former);
        return tries_add(tries, &former, record ? record->mod_revision : 0);
}

static void on_read(RegistryRead *read, int status, const RegistryPage *page) {
        AgentTries *tries = container_of(read, AgentTries, read);

        if (tries->unit->agent->is_closing)
                return;
        agent_mark_work(tries->unit);
        if (status != 0 || !is_current(tries) ||
            tries_decide(tries, page->n_records > 0 ? page->records : NULL) < 0)
                agent_retry_request(tries->unit->agent, &tries->timer);
}

static void on_timer(LoopTimer *timer) {
        AgentTries *tries = container_of(timer, AgentTries, timer);
        const RegistryRange range = { .key = { .kind = RECORD_TRIES, .unit = tries->unit->name } };
        Agent *agent = tries->unit->agent;

        if (!is_current(tries))
                tries_free(tries->unit);
        else if (registry_read(agent->registry, &tries->read, &range, on_read) < 0)
                agent_retry_request(agent, &tries->timer);
}

static bool tries_update(AgentUnit *unit) {
        AgentTries *tries = tries_of(unit);
        int r;

        if (tries && !is_current(tries) && !registry_read_is_pending(&tries->read) &&
            !registry_write_is_pending(&tries->write))
                tries_free(unit);
        if (tries_of(unit) || !has_failed(unit))
                return true;

        r = unit_may_go(unit);
        if (r <= 0 && r != -ENOMEM)
                return true;
        tries = r > 0 ? malloc(sizeof(*tries)) : NULL;
        if (!tries) {
                agent_retry_later(unit);
                return false;
        }
        *tries = (AgentTries){ .unit = unit,
                               .timer.fn = on_timer,
                               .assignment_revision = unit->assignment_revision };
        store_scope_bind(&unit->agent->scope, &tries->read.request);
        tries_attach(unit, tries);
        timer_set_in(unit->agent->loop, &tries->timer, TRIES_FAILED_US);
        return true;
}

static void tries_close(AgentUnit *unit) {
        if (tries_of(unit))
                timer_clear(&tries_of(unit)->timer);
}

const AgentFeature tries_feature = {
        .phase = AGENT_PHASE_FINISH,
        .object_uses = AGENT_USES_OBJECT,
        .update = tries_update,
        .close = tries_close,
        .free = tries_free,
};
