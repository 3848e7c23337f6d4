/* SPDX-License-Identifier: Apache-2.0 */

/* Reports the outcomes of a wait to its client, one line of JSON each (docs/api.md). */

#include <assert.h>
#include <errno.h>
#include <stdio.h>

#include "api/wait/wait.h"
#include "lib/model/machine-name.h"
#include "lib/store/space.h"

enum { WAIT_LINE_MAX_BYTES = 512 * 1024 };

void wait_send(WaitCall *wait, const void *bytes, size_t n_bytes) {
        int r;

        if (!wait->call.exchange || wait->error < 0)
                return;
        r = http_reply_piece(wait->call.exchange, bytes, n_bytes);
        if (r < 0)
                wait_abort(wait, r);
        else
                timer_set_in(wait_loop(wait), &wait->heartbeat, WAIT_HEARTBEAT_US);
}

static const char *unit_state_word(const WaitUnit *unit) {
        const StateRecord *state = wait_unit_state(unit);

        if (!unit->exists || (unit->kind == WAIT_KIND_GLOBAL && !unit->hint) ||
            !wait_watch_is_synced(unit))
                return NULL;
        return job_state_to_string(state ? state->state : JOB_STATE_INACTIVE);
}

/* Returns NULL if no host name is known. `room` holds the text. */
static const char *name_of(const WaitUnit *unit, const char *id, MachineName *room) {
        const WaitMachine *machine = wait_machine(unit->wait, id);
        const bool is_placed = id && streq_optional(unit->placement.machine, id);
        const char *hostname = machine ? machine->hostname : NULL;
        bool is_shared = is_placed && unit->placement.shares_hostname;

        if (!hostname && is_placed)
                hostname = unit->placement.hostname;
        if (!id || !hostname)
                return NULL;
        for (size_t i = 0; i < unit->n_assignments; i++)
                is_shared |= unit->assignments[i].shares_hostname &&
                             streq(unit->assignments[i].machine, id);
        *room = machine_name(id, hostname, is_shared);
        return room->text;
}

/* Sends a line about the unit on machine `id`; that and `why` may be NULL. */
static void wait_report(WaitUnit *unit, const char *id, const char *outcome, const char *why) {
        WaitCall *wait = unit->wait;
        const WaitMachine *machine = wait_machine(wait, id);
        Buf line = buf_make(WAIT_LINE_MAX_BYTES);
        MachineName name;
        WaitResult result = {
                .name = unit->name,
                .outcome = outcome,
                .state = unit_state_word(unit),
                .machine_id = id,
                .primary_ip = machine ? machine->address : NULL,
                .machine_name = why ? name_of(unit, id, &name) : NULL,
                .why = why,
                .is_silent = wait_why_is_silence(why),
        };
        int r;

        r = wait_result_encode(&result, &line);
        if (r == 0)
                r = buf_append_string(&line, "\n");
        if (r == 0)
                wait_send(wait, line.data, line.n_bytes);
        else
                wait_abort(wait, r);
        buf_done(&line);
}

static void unit_report(WaitUnit *unit, const char *outcome, const char *why) {
        wait_report(unit, wait_unit_machine(unit), outcome, why);
}

static void unit_close(WaitUnit *unit, const char *outcome, const char *why) {
        assert(!unit->is_done);

        unit_report(unit, outcome, why);
        unit->is_done = true;
        list_remove(&unit->dirty);
        unit->wait->n_open--;
}

/* Reports an outcome that is not final: once, and again if the reason changes. */
static void unit_report_interim(WaitUnit *unit, const char *outcome, const char *why) {
        if (unit->reported && streq(unit->reported, why))
                return;

        free(unit->reported);
        unit->reported = strdup(why);
        if (unit->reported)
                unit_report(unit, outcome, why);
        else
                wait_abort(unit->wait, -ENOMEM);
}

/* The reason that holds for every unit while the store is full; otherwise NULL. Static. */
static const char *why_full(const WaitCall *wait) {
        if (!store_space(registry_store(wait->call.api->registry)).is_full)
                return NULL;
        return "cannot be placed or reported: the store is full; see: fleetctl doctor";
}

void wait_report_if_full(WaitCall *wait) {
        const char *why = why_full(wait);

        for (size_t i = 0; why && i < wait->n_units; i++)
                if (!wait->units[i].is_done)
                        unit_report_interim(&wait->units[i], "waiting", why);
}

/* The last known reason why the unit has not reached its target; borrowed, or NULL. The `why` of a
 * state that answers an earlier request is not one, unless the unit cannot be stopped. */
static const char *unit_last_reason(const WaitUnit *unit) {
        const StateRecord *state = wait_unit_state(unit);

        if (state && state->why && (state->is_stuck || state->generation >= unit->generation))
                return state->why;
        return state && state->waits ? state->waits : unit->placement.why;
}

void wait_time_out(WaitUnit *unit) {
        const StateRecord *state = wait_unit_state(unit);
        const char *why = why_full(unit->wait) ?: unit_last_reason(unit);
        char doing[192];

        if (!why && state && state->active && *state->active) {
                (void)snprintf(doing, sizeof(doing), "systemd reports it as %.40s (%.40s)%s",
                               state->active, state->sub ?: "",
                               state->is_provisional ? ", and its healthy period is not over" : "");
                why = doing;
        } else if (!why && !state && unit->placement.machine && wait_watch_is_synced(unit))
                why = "its machine has not reported it";
        unit_close(unit, "timeout", why);
}

/* Is it unknown, and does it matter, whether the unit is global? Then its file must be read. */
static bool unit_needs_kind(const WaitUnit *unit) {
        WaitTarget target = unit->wait->target;

        return (target == WAIT_LOADED || target == WAIT_LAUNCHED) && unit->exists &&
               !unit->is_bad && !unit->placement.machine && unit->kind == WAIT_KIND_UNKNOWN;
}

/* Is the address of the unit's machine known, if it has one? If not, it is being read, and all units
 * are evaluated again once it is known. */
static bool unit_has_address(const WaitUnit *unit) {
        const char *id = wait_unit_machine(unit);
        const WaitMachine *machine;

        if (id)
                wait_want_machine(unit->wait, id);
        machine = wait_machine(unit->wait, id);
        return !machine || machine->is_known;
}

/* Reports each machine that is present and is assigned the unit. Returns false if it is not known yet
 * which are present; the unit is evaluated again once it is. */
static bool wait_report_assignments(WaitUnit *unit) {
        const WaitMachine *machine;
        bool is_known = true;

        for (size_t i = 0; i < unit->n_assignments; i++) {
                wait_want_machine(unit->wait, unit->assignments[i].machine);
                machine = wait_machine(unit->wait, unit->assignments[i].machine);
                is_known = is_known && machine && machine->is_known;
        }

        for (size_t i = 0; is_known && i < unit->n_assignments; i++) {
                machine = wait_machine(unit->wait, unit->assignments[i].machine);
                if (machine->is_present && !unit->assignments[i].is_outgoing)
                        wait_report(unit, machine->id, "scheduled", NULL);
        }
        return is_known;
}

void wait_evaluate(WaitUnit *unit) {
        static const char *const words[] = {
                [WAIT_UNPLACED] = "unplaced",         [WAIT_HELD_UP] = "waiting",
                [WAIT_REACHED] = "reached",           [WAIT_FAILED] = "failed",
                [WAIT_UNKNOWN_UNIT] = "unknown-unit",
        };
        WaitCall *wait = unit->wait;
        WaitOutcome outcome;
        const char *why;

        wait_watch_follow_machines(unit);
        if (!wait_watch_is_synced(unit))
                return;
        if (unit_needs_kind(unit))
                wait->needs_kinds = true;

        if (wait_misses_machine(unit))
                wait_poll_machine(wait, wait_unit_machine(unit));

        outcome = wait_time_health(unit, wait_judge(unit, wait->target, &why), &why);
        if (outcome == WAIT_PENDING && unit->up_since_us > 0)
                return;
        if (wait->is_overdue && outcome < WAIT_REACHED) {
                wait_time_out(unit);
                return;
        }
        if (outcome == WAIT_PENDING || !unit_has_address(unit))
                return;
        if (wait->wants_machines && outcome == WAIT_REACHED && !wait_report_assignments(unit))
                return;
        if (outcome == WAIT_UNPLACED || outcome == WAIT_HELD_UP)
                unit_report_interim(unit, words[outcome], why);
        else
                unit_close(unit, words[outcome], why);
}
