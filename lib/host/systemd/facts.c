/* SPDX-License-Identifier: Apache-2.0 */

/* Reads the facts of units (lib/host/facts.h) from systemd's properties.
 *
 * With each change of a unit, systemd signals the properties of its type, then those that all units
 * have. So the cause of a failure arrives with the failure: it takes no call, and it is not lost when
 * systemd starts the unit again and resets Result.
 *
 * Only what has happened without a connection must be asked for, one unit after the other:
 *
 *   Get StateChangeTimestamp ─┬─> as it was reported: nothing to do
 *                             └─> later ─> GetAll, which costs systemd many times as much
 */

#include <signal.h>

#include "lib/base/collections/foreach.h"
#include "lib/host/systemd/state.h"

static uint32_t to_seconds(uint64_t wall_us) {
        return wall_us / US_PER_S < UINT32_MAX ? (uint32_t)(wall_us / US_PER_S) : 0;
}

/* Times of a unit; all but the first are on the monotonic clock. */
typedef struct Times {
        uint64_t changed_wall_us, changed_us;
        uint64_t began_us; /* when it last left the state inactive or failed */
} Times;

static Times read_times(sd_bus_message *common) {
        Times times = { 0 };
        const SystemdProperty wanted[] = {
                { "StateChangeTimestamp", "t", &times.changed_wall_us },
                { "StateChangeTimestampMonotonic", "t", &times.changed_us },
                { "InactiveExitTimestampMonotonic", "t", &times.began_us },
        };

        (void)systemd_read_properties(common, wanted, ELEMENTSOF(wanted));
        return times;
}

static uint32_t span_ms(uint64_t from_us, uint64_t to_us) {
        const uint64_t ms = (to_us - from_us + US_PER_MS - 1) / US_PER_MS;

        return from_us > 0 && to_us > from_us && ms < UINT32_MAX ? (uint32_t)ms : 0;
}

static UnitResult result_of(HostSystemd *host, const HostUnit *unit, const char *word) {
        _cleanup_(freep) char *check = NULL;

        if (streq(word, "exec-condition"))
                return UNIT_RESULT_SUCCESS;
        /* A start waits for the health check, so a timeout may be due to a failing check. */
        if (streq(word, "timeout") && !unit->was_active)
                check = systemd_checks_last_failure(&host->base, unit->name);
        return check ? UNIT_RESULT_HEALTH_CHECK : unit_result_from_string(word);
}

static void read_end(HostSystemd *host, HostEntry *entry, const Times *times, sd_bus_message *own,
                     bool has_run) {
        const UnitFacts former = host_unit_facts(&entry->unit);
        uint64_t forked_us = 0, exited_us = 0;
        int32_t code = 0, status = 0;
        const char *word = "";
        const SystemdProperty wanted[] = {
                { "Result", "s", &word },
                { "ExecMainStartTimestampMonotonic", "t", &forked_us },
                { "ExecMainExitTimestampMonotonic", "t", &exited_us },
                { "ExecMainCode", "i", &code },
                { "ExecMainStatus", "i", &status },
        };
        UnitFacts end = { .ended_s = to_seconds(times->changed_wall_us) };

        (void)systemd_read_properties(own, wanted, ELEMENTSOF(wanted));
        end.result = result_of(host, &entry->unit, word);
        /* If the start limit refused this start, Result is still that of the previous run. */
        if (!has_run && end.result == former.result)
                return;
        if (end.result == UNIT_RESULT_SUCCESS &&
            !streq_optional(strrchr(entry->unit.name, '.'), ".service"))
                return;

        /* Result describes the first process that failed; systemd may then have killed the main one. */
        if (code == CLD_EXITED && status > 0 && end.result != UNIT_RESULT_SIGNAL &&
            end.result != UNIT_RESULT_CORE_DUMP)
                end.exit_status = (uint32_t)status;
        else if ((code == CLD_KILLED || code == CLD_DUMPED) && status > 0 &&
                 end.result != UNIT_RESULT_EXIT_CODE)
                end.signal = (uint32_t)status;

        /* The unit's own times include the pause before a restart, so use the process's times then. */
        end.run_ms = former.n_restarts > 0 || host_unit_is_restarting(&entry->unit) || !has_run
                             ? span_ms(forked_us, exited_us)
                             : span_ms(times->began_us, times->changed_us);
        /* A start that was skipped is no run. */
        if (streq(word, "exec-condition"))
                end.run_ms = 0;
        host_facts_set_end(&host->base, entry, &end);
}

static void read_runs(HostSystemd *host, HostEntry *entry, const Times *times,
                      sd_bus_message *own) {
        uint64_t next_wall_us = 0, next_us = 0, last_wall_us = 0;
        const SystemdProperty wanted[] = {
                { "NextElapseUSecRealtime", "t", &next_wall_us },
                { "NextElapseUSecMonotonic", "t", &next_us },
                { "LastTriggerUSec", "t", &last_wall_us },
        };
        uint32_t next_s, other_s = 0;

        (void)systemd_read_properties(own, wanted, ELEMENTSOF(wanted));
        next_s = to_seconds(next_wall_us);
        if (next_us > 0 && next_us < INT64_MAX && times->changed_wall_us > 0)
                other_s = to_seconds(times->changed_wall_us + next_us - times->changed_us);
        if (next_s == 0 || (other_s > 0 && other_s < next_s))
                next_s = other_s;
        /* While the timer's service runs, the "next" properties still have the time of that run. */
        host_facts_set_runs(&host->base, entry, streq(entry->unit.sub, "waiting") ? next_s : 0,
                            to_seconds(last_wall_us));
}

static void set_since(HostSystemd *host, HostEntry *entry, uint32_t since_s) {
        if (entry->unit.since_s == since_s)
                return;
        entry->unit.since_s = since_s;
        host_entry_changed(&host->base, entry);
}

void systemd_facts_read(HostSystemd *host, HostEntry *entry, const SystemdBefore *before,
                        sd_bus_message *common, sd_bus_message *own) {
        const bool is_changed = *before->active && (entry->unit.active != before->active ||
                                                    entry->unit.sub != before->sub);
        const bool is_timer = own && systemd_name_is_timer(entry->unit.name);
        Times times;

        /* Skip unchanged units: a reload sets the timestamp of one that never ran to the present. */
        if (!is_changed && !is_timer)
                return;

        times = read_times(common);
        if (is_changed && times.changed_wall_us > 0 && !entry->unit.awaits_facts)
                set_since(host, entry, to_seconds(times.changed_wall_us));
        if (own && host_run_has_ended(&entry->unit, before->phase))
                read_end(host, entry, &times, own, before->phase == HOST_PHASE_RUNNING);
        if (is_timer)
                read_runs(host, entry, &times, own);
}

/* Catching up on what happened without a connection */

static void check_next(HostSystemd *host);

static HostEntry *entry_in_check(const HostSystemd *host) {
        return host_entry_find(&host->base, host->unchecked.items[host->unchecked.n_items - 1]);
}

static void check_end(HostSystemd *host) {
        HostEntry *entry = entry_in_check(host);

        if (entry)
                entry->unit.awaits_facts = false;
        free(host->unchecked.items[--host->unchecked.n_items]);
}

static void catch_up(HostSystemd *host, HostEntry *entry, sd_bus_message *reply) {
        const HostPhase phase = host_unit_phase(&entry->unit);
        const Times times = read_times(reply);
        const uint32_t changed_s = to_seconds(times.changed_wall_us);
        const bool is_new = changed_s > entry->unit.since_s;
        uint32_t n_restarts = 0;

        /* The unit has never run, so its timestamp is only that of a reload. */
        if (phase == HOST_PHASE_DOWN && times.began_us == 0)
                return;
        if (changed_s > 0)
                set_since(host, entry, changed_s);
        (void)systemd_read_properties(reply, &(SystemdProperty){ "NRestarts", "u", &n_restarts },
                                      1);
        if (is_new)
                host_facts_raise_restarts(
                        &host->base, entry,
                        n_restarts + systemd_checks_count_restarts(host, entry->unit.name));
        if (phase != HOST_PHASE_RUNNING)
                read_end(host, entry, &times, reply, times.began_us > 0);
        if (systemd_name_is_timer(entry->unit.name))
                read_runs(host, entry, &times, reply);
}

static void on_all(HostSystemd *host, sd_bus_message *reply) {
        HostEntry *entry = entry_in_check(host);

        if (entry && !sd_bus_message_is_method_error(reply, NULL))
                catch_up(host, entry, reply);
        check_end(host);
        check_next(host);
}

/* Asks for one property, or for all if it is NULL. */
static int ask(HostSystemd *host, const HostEntry *entry, const char *property,
               SystemdOnAnswer on_answer) {
        _cleanup_(sd_bus_message_unrefp) sd_bus_message *call = NULL;
        int r = systemd_unit_call(host, &call, entry->unit.name,
                                  property ? systemd_unit_interface : "", property);

        return r < 0 ? r : systemd_call_send(host, &host->facts_call, call, 0, on_answer);
}

/* Has the unit failed without a recorded cause? Times in whole seconds can hide such a change. */
static bool lacks_cause(const HostUnit *unit) {
        const UnitResult result = host_unit_facts(unit).result;

        if (host_unit_phase(unit) == HOST_PHASE_FAILED)
                return !unit_result_is_failure(result);
        return host_unit_is_restarting(unit) && result == UNIT_RESULT_NONE;
}

static void on_time(HostSystemd *host, sd_bus_message *reply) {
        HostEntry *entry = entry_in_check(host);
        uint64_t changed_us = 0;

        if (entry && systemd_read_value(reply, "t", &changed_us)) {
                if ((to_seconds(changed_us) > entry->unit.since_s || lacks_cause(&entry->unit)) &&
                    ask(host, entry, NULL, on_all) >= 0)
                        return;
                /* systemd forgets a unit that has ended successfully, so the time is unknown. */
                if (changed_us == 0 && !entry->unit.was_reported_inactive)
                        set_since(host, entry, 0);
        }
        check_end(host);
        check_next(host);
}

static void check_next(HostSystemd *host) {
        while (host->unchecked.n_items > 0) {
                const HostEntry *entry = entry_in_check(host);

                if (entry && systemd_name_can_be_loaded(entry->unit.name) &&
                    ask(host, entry, "StateChangeTimestamp", on_time) >= 0)
                        return;
                check_end(host);
        }
        strlist_done(&host->unchecked);
}

void systemd_facts_check(Host *base) {
        HostSystemd *host = systemd_of(base);

        if (host->are_facts_checked || host->facts_call.slot)
                return;

        host->are_facts_checked = true;
        FOREACH_IN_MAP (HostEntry, entry, &base->units, unit.node)
                if (entry->unit.awaits_facts && strlist_add(&host->unchecked, entry->unit.name) < 0)
                        entry->unit.awaits_facts = false;
        check_next(host);
}

/* The answer to a call can report the end of a run before the signal with its facts arrives. */
void systemd_facts_miss(HostSystemd *host, HostEntry *entry, HostPhase former) {
        if (!host_run_has_ended(&entry->unit, former) || entry->unit.awaits_facts)
                return;
        entry->unit.awaits_facts = true;
        entry->unit.since_s = 0;
        host->are_facts_checked = false;
}

void systemd_facts_drop(HostSystemd *host) {
        systemd_call_drop(&host->facts_call);
        host->own_signal = sd_bus_message_unref(host->own_signal);
        host->are_facts_checked = false;
        strlist_done(&host->unchecked);
        FOREACH_IN_MAP (HostEntry, entry, &host->base.units, unit.node) {
                entry->unit.awaits_facts = true;
                if (*entry->unit.active)
                        entry->unit.was_reported_inactive = streq(entry->unit.active, "inactive");
        }
}
