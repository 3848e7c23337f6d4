/* SPDX-License-Identifier: Apache-2.0 */

/* POST wait (docs/reference/api.md): reports to a client how its request has turned out, one line per
 * unit.
 *
 *       request -> [read the placements] -> watching -> all units reported, timeout, or client gone
 *
 * Watches mark units (watch.c). In the next turn the marked units are evaluated (judge.c) and reported,
 * a limited number at a time, so that the lines can be sent in between. Two more things are
 * read (read.c): the files of units that may be global, and the addresses of machines. An address is
 * read as soon as a placement names the machine, so that it is known when the unit gets there. The
 * reply begins before anything is read, so a failed read is retried later, like everything else: the
 * wait continues when the store is back.
 */

#include "api/wait/wait.h"

#include <assert.h>
#include <stdio.h>

#include "api/api-private.h"
#include "api/list.h"
#include "api/scope.h"
#include "lib/base/collections/foreach.h"
#include "lib/model/machine-name.h"
#include "lib/store/space.h"
#include "lib/unit/options/update.h"
#include "lib/unit/unit-name.h"

enum {
        WAIT_REPORTS_PER_TURN = 256,
        WAIT_LINE_MAX_BYTES = 512 * 1024,
};
constexpr uint64_t WAIT_RETRY_US = 500 * US_PER_MS;

/* Reports: one line of JSON for each outcome */

/* Send bytes, unless the client is gone. */
static void wait_send(WaitCall *wait, const void *bytes, size_t n_bytes) {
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

/* The machine's name for messages, stored in `room`. Returns NULL if no host name is known. */
static const char *name_of(const WaitUnit *unit, const char *id, MachineName *room) {
        const WaitMachine *machine = wait_machine(unit->wait, id);
        const bool is_placed = id && streq_optional(unit->placement.machine, id);
        const char *hostname = machine ? machine->hostname : NULL;
        bool is_shared = is_placed && unit->placement.shares_hostname;

        if (!hostname && is_placed)
                hostname = unit->placement.hostname;
        if (!id || !hostname)
                return NULL;
        FOREACH_IN_ARRAY (const WaitAssignment, assignment, unit->assignments, unit->n_assignments)
                is_shared |= assignment->shares_hostname && streq(assignment->machine, id);
        *room = machine_name(id, hostname, is_shared);
        return room->text;
}

/* Sends a line about the unit on machine `id`. Both `id` and `why` may be NULL. */
static void wait_report(WaitUnit *unit, const char *id, const char *outcome, const char *why) {
        WaitCall *wait = unit->wait;
        const WaitMachine *machine = wait_machine(wait, id);
        const StateRecord *state = wait_unit_state(unit);
        _cleanup_(buf_done) Buf line = buf_make(WAIT_LINE_MAX_BYTES);
        MachineName name;
        WaitResult result = {
                .name = unit->name,
                .outcome = outcome,
                .state = unit_state_word(unit),
                .machine_id = id,
                .primary_ip = machine ? machine->address : NULL,
                .machine_name = why ? name_of(unit, id, &name) : NULL,
                .why = why == unit->placement.why ? api_call_hide_placement(&wait->call, why) : why,
                .wait_cause = state && why == state->waits ? state_record_wait_cause(state)
                                                           : WAIT_CAUSE_NONE,
                .is_silent = wait_why_is_silence(why),
        };
        int r;

        r = api_call_encode(&wait->call, &wait_result_schema, &result, &line);
        if (r == 0)
                r = buf_append_string(&line, "\n");
        if (r == 0)
                wait_send(wait, line.data, line.n_bytes);
        else
                wait_abort(wait, r);
}

static void unit_close(WaitUnit *unit, const char *outcome, const char *why) {
        assert(!unit->is_done);

        wait_report(unit, wait_unit_machine(unit), outcome, why);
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
                wait_report(unit, wait_unit_machine(unit), outcome, why);
        else
                wait_abort(unit->wait, -ENOMEM);
}

/* The reason that holds for every unit while the store is full; otherwise NULL. Static. */
static const char *why_full(const WaitCall *wait) {
        if (!store_space(registry_store(wait->call.api->registry)).is_full)
                return NULL;
        return "cannot be placed or reported: the store is full; see: fleetctl doctor";
}

/* The last known reason why the unit has not reached its target; borrowed, or NULL. The `why` of a
 * state that answers an earlier request is ignored, unless the unit cannot be stopped. */
static const char *unit_last_reason(const WaitUnit *unit) {
        const StateRecord *state = wait_unit_state(unit);

        if (state && state->why && (state->is_stuck || state->generation >= unit->generation))
                return state->why;
        return state && state->waits ? state->waits : unit->placement.why;
}

/* Report that the unit has not reached the target in time. */
static void wait_time_out(WaitUnit *unit) {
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
        return wait_is_for_arrival(unit->wait) && unit->exists && !unit->is_bad &&
               !unit->placement.machine && unit->kind == WAIT_KIND_UNKNOWN;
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
                        wait_report(unit, machine->node.key, "scheduled", NULL);
        }
        return is_known;
}

/* Evaluate a unit, and report it if there is something to report. */
static void wait_evaluate(WaitUnit *unit) {
        static const char words[][16] = {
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

        outcome = wait_judge(unit, &why);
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

/* Life cycle */

static void wait_stop(ApiCall *call) {
        WaitCall *wait = container_of(call, WaitCall, call);

        wait_watch_stop(wait);
        loop_defer_cancel(&wait->evaluate);
        timer_clear(&wait->healthy);
        timer_clear(&wait->timeout);
        timer_clear(&wait->heartbeat);
        timer_clear(&wait->retry);
}

static void wait_done(ApiCall *call) {
        WaitCall *wait = container_of(call, WaitCall, call);

        wait_stop(call);
        FOREACH_IN_MAP (WaitMachine, machine, &wait->machines, node) {
                free(machine->address);
                free(machine->hostname);
        }
        for (size_t i = 0; i < wait->n_units; i++) {
                free_text(wait->units[i].name);
                free_text(wait->units[i].hint);
                free(wait->units[i].reported);
                unit_record_done(&wait->units[i].record);
        }
        hash_map_free_all(&wait->machines);
        hash_map_done(&wait->by_name);
        free(wait->kinds);
        free(wait->units);
        call->api->n_spare -= wait->n_spare;
        call->api->n_waits--;
}

/* A step: start the watches. */
static int wait_start(ApiCall *call) {
        WaitCall *wait = container_of(call, WaitCall, call);
        int r;

        wait->is_wide = wait->n_units > API_WAIT_NARROW_MAX && wait->n_spare == 0;
        /* Without a hint, a leaving unit may be on any machine. Templates have no states. */
        for (size_t i = 0; i < wait->n_units && !wait->is_wide; i++)
                wait->is_wide = !wait_is_for_arrival(wait) && !wait->units[i].hint &&
                                !unit_name_is_template(wait->units[i].name);

        wait->has_started = true;
        r = wait_watch_start(wait);
        if (r < 0)
                wait_abort(wait, r);
        return 0;
}

static int wait_fail(ApiCall *call, int status) {
        WaitCall *wait = container_of(call, WaitCall, call);

        for (size_t i = 0; i < wait->n_kinds && call->fetch.n_pending == 0; i++)
                if (wait->kinds[i]->kind == WAIT_KIND_READING)
                        wait->kinds[i]->kind = WAIT_KIND_UNKNOWN;
        if (status == -ENOMEM)
                wait_abort(wait, status);
        else
                timer_set_in(wait_loop(wait), &wait->retry,
                             registry_retry_us(call->api->registry, WAIT_RETRY_US));
        return wait->has_started ? 0 : wait_start(call);
}

static void wait_finish(WaitCall *wait) {
        HttpExchange *exchange = TAKE(wait->call.exchange);

        if (exchange)
                http_reply_end(exchange);
        api_call_cancel(&wait->call);
}

static void on_evaluate(LoopDeferred *deferred) {
        WaitCall *wait = container_of(deferred, WaitCall, evaluate);
        ListNode *node;

        for (unsigned n = 0;
             n < WAIT_REPORTS_PER_TURN && wait->error == 0 && (node = list_pop(&wait->dirty)); n++)
                wait_evaluate(container_of(node, WaitUnit, dirty));

        if (wait->error < 0 || wait->n_open == 0) {
                wait_finish(wait);
                return;
        }
        if (!list_is_empty(&wait->dirty))
                loop_defer(wait_loop(wait), deferred);
        wait_read(wait);
}

/* Timers */

static void on_timeout(LoopTimer *timer) {
        WaitCall *wait = container_of(timer, WaitCall, timeout);

        FOREACH_IN_ARRAY (WaitUnit, unit, wait->units, wait->n_units)
                if (!unit->is_done && unit->up_since_us == 0)
                        wait_time_out(unit);
        wait->is_overdue = true;
        if (wait->n_open == 0)
                wait_finish(wait);
}

static void on_heartbeat(LoopTimer *timer) {
        WaitCall *wait = container_of(timer, WaitCall, heartbeat);
        const char *why = why_full(wait);

        /* If the store is full, that is reported once for each open unit. */
        for (size_t i = 0; why && i < wait->n_units; i++)
                if (!wait->units[i].is_done)
                        unit_report_interim(&wait->units[i], "waiting", why);
        wait_send(wait, "\n", 1);
}

static void on_retry(LoopTimer *timer) {
        WaitCall *wait = container_of(timer, WaitCall, retry);

        wait_mark_all(wait);
        loop_defer(wait_loop(wait), &wait->evaluate);
}

/* Starting */

static void place_range(ApiCall *call, size_t i, RegistryRange *range) {
        range->key = (RecordKey){ .kind = RECORD_PLACEMENT,
                                  .unit = container_of(call, WaitCall, call)->units[i].name };
}

static int place_take(ApiCall *call, size_t i, const RegistryPage *page) {
        WaitUnit *unit = &container_of(call, WaitCall, call)->units[i];

        if (unit->hint || page->n_records == 0 || page->records->is_bad)
                return 0;
        return text_copy(list_machine_of(&page->records->placement), &unit->hint);
}

static int wait_begin_narrow(WaitCall *wait) {
        return api_call_fetch(&wait->call, wait_is_for_arrival(wait) ? 0 : wait->n_units,
                              place_range, place_take, wait_start);
}

static bool may_be_narrow(const WaitCall *wait) {
        return !wait->wants_machines &&
               wait->call.api->n_spare + wait->n_units <= API_WAIT_SPARE_MAX;
}

/* If there are more machines than awaited units, watch each unit separately: a wide wait would mostly
 * receive irrelevant records. */
static int on_machines(ApiCall *call, const RegistryPage *page) {
        WaitCall *wait = container_of(call, WaitCall, call);

        if (!page->more || !may_be_narrow(wait))
                return wait_start(call);
        wait->n_spare = wait->n_units;
        call->api->n_spare += wait->n_spare;
        return wait_begin_narrow(wait);
}

static int wait_begin(WaitCall *wait, uint64_t timeout_ms) {
        uint64_t timeout_us = timeout_ms > UINT64_MAX / US_PER_MS ? UINT64_MAX
                                                                  : timeout_ms * US_PER_MS;
        const RegistryRange machines = { .key = { .kind = RECORD_MACHINE },
                                         .limit = (int64_t)wait->n_units,
                                         .keys_only = true };
        ApiCall *call = &wait->call;

        api_call_begin_lines(call);
        timer_set_in(wait_loop(wait), &wait->heartbeat, WAIT_HEARTBEAT_US);
        if (timeout_ms > 0)
                timer_set_in(wait_loop(wait), &wait->timeout, timeout_us);

        if (wait->n_units == 0) {
                loop_defer(wait_loop(wait), &wait->evaluate);
                return 0;
        }
        if (wait->n_units <= API_WAIT_NARROW_MAX)
                return wait_begin_narrow(wait);
        if (may_be_narrow(wait))
                return api_call_read(call, &machines, on_machines);
        return wait_start(call);
}

/* Returns 0, or -EINVAL with a message. */
static int check_units(const WaitRequest *request, Diag *diag) {
        for (size_t i = 0; i < request->n_units; i++) {
                const Unit *unit = &request->units[i];

                if (unit_name_check(unit->name, diag) < 0)
                        return diag_wrap(diag, -EINVAL, "%s", unit->name);
                if (unit->machine_id && !record_machine_id_is_valid(unit->machine_id))
                        return diag_set(diag, -EINVAL, "%s: invalid machineID", unit->name);
        }
        return 0;
}

/* Take the names of the units from the request. Returns 0, -EINVAL or -ENOMEM. */
static int wait_take_units(WaitCall *wait, WaitRequest *request, Diag *diag) {
        const uint32_t healthy_ms = request->healthy_ms < UPDATE_HEALTHY_MAX_MS
                                            ? (uint32_t)request->healthy_ms
                                            : UPDATE_HEALTHY_MAX_MS;

        wait->units = calloc(request->n_units + 1, sizeof(WaitUnit));
        wait->kinds = calloc(request->n_units + 1, sizeof(WaitUnit *));
        if (!wait->units || !wait->kinds)
                return -ENOMEM;

        for (size_t i = 0; i < request->n_units; i++) {
                WaitUnit *unit = &wait->units[wait->n_units++];
                int r;

                unit->wait = wait;
                unit->name = TAKE(request->units[i].name);
                unit->hint = TAKE(request->units[i].machine_id);
                unit->must_run = request->units[i].must_run;
                unit->healthy_ms = request->units[i].healthy_ms ?: healthy_ms;
                r = hash_map_put(&wait->by_name, &unit->node, unit->name);
                if (r == -EEXIST)
                        return diag_set(diag, -EINVAL, "%s: given more than once", unit->name);
                if (r < 0)
                        return r;
        }
        wait->n_open = wait->n_units;
        return 0;
}

static int wait_on_request(ApiCall *call) {
        _cleanup_(wait_request_done) WaitRequest request = { 0 };
        WaitCall *wait = container_of(call, WaitCall, call);
        const unsigned n_others = call->api->n_waits++; /* wait_done() decrements it */
        Diag diag = { 0 };
        int r;

        if (!api_call_decode_json(call, &wait_request_schema, &request))
                return 0;
        if (request.n_units > API_WAIT_UNITS_MAX)
                return api_call_error(call, 413, "more than %d units in one request",
                                      API_WAIT_UNITS_MAX);
        if (n_others >= api_share(call->exchange, API_WAITS_MAX))
                return api_call_error(call, 503, "%u clients are waiting already: try again later",
                                      n_others);

        FOREACH_IN_ARRAY (const Unit, unit, request.units, request.n_units)
                if (!api_call_sees_unit(call, unit->name))
                        return api_call_refuse_scope(call, unit->name);

        wait->wants_gone = streq(request.state, "gone");
        wait->target = wait->wants_gone ? JOB_STATE_INACTIVE : job_state_from_string(request.state);
        wait->wants_machines = request.wants_machines;
        wait->evaluate.fn = on_evaluate;
        wait->timeout.fn = on_timeout;
        wait->heartbeat.fn = on_heartbeat;
        wait->retry.fn = on_retry;
        r = check_units(&request, &diag) ?: wait_take_units(wait, &request, &diag);
        if (r == -EINVAL)
                return api_call_error(call, 400, "%s", diag.message);
        if (r < 0)
                return api_call_error(call, 500, "out of memory");
        return wait_begin(wait, request.timeout_ms);
}

const ApiHandler api_wait = { wait_on_request, sizeof(WaitCall), .cancel = wait_stop,
                              .done = wait_done, .fail = wait_fail };
