/* SPDX-License-Identifier: Apache-2.0 */

/* The facts count from the last time that a request has started the unit, which is how systemd counts
 * NRestarts. A request that finds the unit running changes nothing. */

#include "lib/host/facts.h"

#include "lib/base/text.h"
#include "lib/host/backend.h"
#include "lib/host/files/origin.h"
#include "lib/unit/quadlet.h"

struct HostFacts {
        UnitFacts facts;    /* without `since_s`, which every unit has */
        char *failure;      /* owned; see host_unit_failure() */
        bool is_check_stop; /* the run is being stopped because its health check fails */
};

UnitFacts host_unit_facts(const HostUnit *unit) {
        UnitFacts facts = unit->facts ? unit->facts->facts : (UnitFacts){ 0 };

        facts.since_s = unit->since_s;
        return facts;
}

const char *host_unit_failure(const HostUnit *unit) {
        return unit->facts && unit->facts->facts.result != UNIT_RESULT_NONE ? unit->facts->failure
                                                                            : NULL;
}

void host_facts_done(HostUnit *unit) {
        if (unit->facts)
                free(unit->facts->failure);
        free(TAKE(unit->facts));
}

/* Stores all facts but `since_s`, and reports the unit if they have changed. */
static void facts_store(Host *host, HostEntry *entry, UnitFacts facts) {
        HostUnit *unit = &entry->unit;
        char text[UNIT_FACTS_TEXT_BYTES];

        facts.since_s = 0;
        if (memcmp(&facts, unit->facts ? &unit->facts->facts : &(UnitFacts){ 0 }, sizeof(facts)) ==
            0)
                return;
        if (!unit->facts && !(unit->facts = calloc(1, sizeof(*unit->facts))))
                return;

        unit->facts->facts = facts;
        free(unit->facts->failure);
        unit->facts->failure = *unit_facts_describe(&facts, text) ? text_format("it %s", text)
                                                                  : NULL;
        /* A new unit is reported once its states are known. */
        if (*unit->load)
                host_entry_changed(host, entry);
}

static uint32_t now_s(const Host *host) {
        return (uint32_t)(env_wall_us(loop_env(host->loop)) / US_PER_S);
}

static void replace_end(UnitFacts *facts, const UnitFacts *end) {
        facts->result = end->result;
        facts->exit_status = end->exit_status;
        facts->signal = end->signal;
        facts->ended_s = end->ended_s;
        facts->run_ms = end->run_ms;
}

static void add_restarts(UnitFacts *facts, uint32_t n) {
        if (facts->n_restarts == 0)
                facts->restarts_since_s = facts->ended_s;
        facts->n_restarts += n;
}

/* Following the states of units */

HostPhase host_unit_phase(const HostUnit *unit) {
        if (!*unit->active)
                return HOST_PHASE_UNKNOWN;
        if (host_unit_is_restarting(unit))
                return HOST_PHASE_RESTARTING;
        if (streq(unit->active, "failed"))
                return HOST_PHASE_FAILED;
        return streq(unit->active, "inactive") ? HOST_PHASE_DOWN : HOST_PHASE_RUNNING;
}

bool host_run_has_ended(const HostUnit *unit, HostPhase former) {
        const HostPhase phase = host_unit_phase(unit);

        return (former == HOST_PHASE_RUNNING && phase != former) ||
               (former == HOST_PHASE_DOWN && phase == HOST_PHASE_FAILED);
}

static bool is_stopping(const HostOp *op) {
        return op && op->verb == HOST_VERB_STOP;
}

static bool is_about_to_start(const HostOp *op) {
        return op && (op->verb == HOST_VERB_START || op->verb == HOST_VERB_RESTART) && !op->has_run;
}

void host_facts_follow(Host *host, HostEntry *entry, HostPhase former) {
        HostOp *op = host_op_find(host, entry->unit.name);
        const HostPhase phase = host_unit_phase(&entry->unit);
        UnitFacts facts = host_unit_facts(&entry->unit);

        /* A change seen while not ready may be old: keep `since_s`, so host_check_facts() asks. */
        entry->unit.awaits_facts |= !host->is_ready && host->vtable->check_facts;
        if (host->is_ready && !entry->unit.awaits_facts)
                entry->unit.since_s = now_s(host);

        if (phase == former)
                return;
        if (phase == HOST_PHASE_RUNNING && is_about_to_start(op)) {
                op->has_run = true;
                host_facts_done(&entry->unit);
        } else if (former == HOST_PHASE_RESTARTING && !is_stopping(op) && !is_about_to_start(op)) {
                add_restarts(&facts, 1);
                facts_store(host, entry, facts);
        }
}

void host_facts_set_end(Host *host, HostEntry *entry, const UnitFacts *end) {
        HostFacts *former = entry->unit.facts;
        UnitFacts facts = host_unit_facts(&entry->unit);

        if (is_stopping(host_op_find(host, entry->unit.name)) && end->result != UNIT_RESULT_TIMEOUT)
                return;

        if (former && former->is_check_stop) {
                former->is_check_stop = false;
                facts.run_ms = end->run_ms;
        } else
                replace_end(&facts, end);
        facts_store(host, entry, facts);
}

/* fleet-health reports a restart only after requesting it, so the unit may be down already. */
void host_facts_add_check_restarts(Host *host, HostEntry *entry, uint32_t n) {
        HostUnit *unit = &entry->unit;
        UnitFacts facts = host_unit_facts(unit);

        replace_end(&facts,
                    &(UnitFacts){ .result = UNIT_RESULT_HEALTH_CHECK, .ended_s = now_s(host) });
        add_restarts(&facts, n);
        facts_store(host, entry, facts);
        if (unit->facts)
                unit->facts->is_check_stop = streq(unit->active, "deactivating") ||
                                             (streq(unit->active, "active") &&
                                              unit->check == HOST_CHECK_FAILING);
}

void host_facts_set_runs(Host *host, HostEntry *entry, uint32_t next_run_s, uint32_t last_run_s) {
        UnitFacts facts = host_unit_facts(&entry->unit);

        facts.next_run_s = next_run_s;
        facts.last_run_s = last_run_s;
        facts_store(host, entry, facts);
}

/* Time spent preparing Quadlet units, which includes pulling their images */

uint32_t host_pull_ms(const Host *host, const char *name) {
        const HostOrigin *origin = host_origin_find(host, name);

        return origin ? origin->pull_ms : 0;
}

void host_reset_pull(Host *host, const char *name) {
        HostOrigin *origin = host_origin_find(host, name);

        if (origin)
                origin->pull_ms = 0;
}

void host_facts_add_pull(Host *host, const char *name, uint64_t began_us) {
        HostOrigin *origin = host_origin_find(host, name);

        if (origin)
                origin->pull_ms += (uint32_t)((loop_now_us(host->loop) - began_us) / US_PER_MS)
                                           ?: 1;
}

/* Catching up on what happened while the host was not connected */

void host_facts_raise_restarts(Host *host, HostEntry *entry, uint32_t n) {
        UnitFacts facts = host_unit_facts(&entry->unit);

        if (n <= facts.n_restarts)
                return;
        replace_end(&facts, &(UnitFacts){ .ended_s = facts.since_s });
        facts.n_restarts = n;
        facts_store(host, entry, facts);
}

void host_adopt_facts(Host *host, const char *name, const UnitFacts *facts, const char *active) {
        QuadletName room;
        HostEntry *entry = host_entry_find(host, quadlet_service(name, &room));
        HostOrigin *origin = host_origin_find(host, name);
        UnitFacts seen, merged = *facts;

        if (origin && origin->pull_ms == 0)
                origin->pull_ms = facts->pull_ms;
        merged.pull_ms = 0;
        if (!entry)
                return;

        /* Facts that this daemon has seen since it connected are newer than the adopted ones. */
        seen = host_unit_facts(&entry->unit);
        if (seen.result != UNIT_RESULT_NONE)
                replace_end(&merged, &seen);
        if (seen.n_restarts > merged.n_restarts)
                merged.n_restarts = seen.n_restarts;
        if (seen.since_s == 0)
                entry->unit.since_s = facts->since_s;
        entry->unit.was_reported_inactive = streq(active, "inactive");
        facts_store(host, entry, merged);
}

void host_check_facts(Host *host) {
        if (host_is_ready(host) && host->vtable->check_facts)
                host->vtable->check_facts(host);
}
