/* SPDX-License-Identifier: Apache-2.0 */

/* POST wait (docs/api.md): reports to a client how its request has turned out, one line per unit.
 *
 *       request -> [read the placements] -> watching -> all units reported, timeout, or client gone
 *
 * Watches mark units (watch.c). In the next turn the marked units are evaluated (judge.c) and reported
 * (report.c), a limited number at a time, so that the lines can be sent in between. Two more things are
 * read (read.c): the files of units that may be global, and the addresses of machines. An address is
 * read as soon as a placement names the machine, so that it is known when the unit gets there. The
 * reply begins before anything is read, so a failed read is retried later, like everything else: the
 * wait continues when the store is back.
 */

#include "api/wait/wait.h"

#include <errno.h>

#include "api/gate.h"
#include "lib/unit/options/update.h"
#include "lib/unit/unit-name.h"

enum {
        WAIT_RETRY_US = 500 * US_PER_MS,
        WAIT_REPORTS_PER_TURN = 256,
};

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
        for (HashNode *node = hash_map_first(&wait->machines), *next; node; node = next) {
                WaitMachine *machine = container_of(node, WaitMachine, node);

                next = hash_map_next(&wait->machines, node);
                free(machine->address);
                free(machine->hostname);
                free(machine);
        }
        for (size_t i = 0; i < wait->n_units; i++) {
                free_text(wait->units[i].name);
                free_text(wait->units[i].hint);
                free(wait->units[i].reported);
                unit_record_done(&wait->units[i].record);
        }
        hash_map_done(&wait->machines);
        hash_map_done(&wait->by_name);
        free(wait->kinds);
        free(wait->units);
        call->api->n_spare -= wait->n_spare;
        call->api->n_waits--;
}

static void wait_start(WaitCall *wait);

static void wait_fail(ApiCall *call, int status) {
        WaitCall *wait = container_of(call, WaitCall, call);

        for (size_t i = 0; i < wait->n_kinds && call->fetch.n_pending == 0; i++) {
                if (wait->kinds[i]->kind == WAIT_KIND_READING)
                        wait->kinds[i]->kind = WAIT_KIND_UNKNOWN;
        }
        if (status == -ENOMEM)
                wait_abort(wait, status);
        else
                timer_set_in(wait_loop(wait), &wait->retry,
                             registry_retry_us(call->api->registry, WAIT_RETRY_US));
        if (!wait->has_started)
                wait_start(wait);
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

        for (size_t i = 0; i < wait->n_units; i++) {
                WaitUnit *unit = &wait->units[i];

                if (!unit->is_done && unit->up_since_us == 0)
                        wait_time_out(unit);
        }
        wait->is_overdue = true;
        if (wait->n_open == 0)
                wait_finish(wait);
}

static void on_heartbeat(LoopTimer *timer) {
        WaitCall *wait = container_of(timer, WaitCall, heartbeat);

        wait_report_if_full(wait);
        wait_send(wait, "\n", 1);
}

static void on_retry(LoopTimer *timer) {
        WaitCall *wait = container_of(timer, WaitCall, retry);

        wait_mark_all(wait);
        loop_defer(wait_loop(wait), &wait->evaluate);
}

/* Starting */

static void wait_start(WaitCall *wait) {
        bool must_be_wide = wait->n_units > API_WAIT_NARROW_MAX && wait->n_spare == 0;
        int r;

        /* Without a hint, a leaving unit may be on any machine. Templates have no states. */
        for (size_t i = 0; i < wait->n_units && !must_be_wide; i++)
                must_be_wide = (wait->target == WAIT_INACTIVE || wait->target == WAIT_GONE) &&
                               !wait->units[i].hint && !unit_name_is_template(wait->units[i].name);

        wait->is_wide = must_be_wide;
        wait->has_started = true;
        r = wait_watch_start(wait);
        if (r < 0)
                wait_abort(wait, r);
}

static void on_places(ApiCall *call) {
        wait_start(container_of(call, WaitCall, call));
}

static void place_range(ApiCall *call, size_t i, RegistryRange *range) {
        range->key = (RecordKey){ .kind = RECORD_PLACEMENT,
                                  .unit = container_of(call, WaitCall, call)->units[i].name };
}

static int place_take(ApiCall *call, size_t i, const RegistryPage *page) {
        WaitUnit *unit = &container_of(call, WaitCall, call)->units[i];

        const PlacementRecord *placement;
        const char *machine;

        if (unit->hint || page->n_records == 0 || page->records->is_bad)
                return 0;
        placement = &page->records->placement;
        machine = placement->machine            ? placement->machine
                  : placement->left.n_items > 0 ? placement->left.items[0]
                                                : NULL;
        return text_copy(machine, &unit->hint);
}

static void wait_begin_narrow(WaitCall *wait) {
        bool is_leaving = wait->target == WAIT_INACTIVE || wait->target == WAIT_GONE;

        api_call_fetch(&wait->call, is_leaving ? wait->n_units : 0, place_range, place_take,
                       on_places);
}

static bool may_be_narrow(const WaitCall *wait) {
        return !wait->wants_machines &&
               wait->call.api->n_spare + wait->n_units <= API_WAIT_SPARE_MAX;
}

/* If there are more machines than awaited units, a wide wait would mostly receive irrelevant
 * records. */
static void on_machines(ApiCall *call, const RegistryPage *page) {
        WaitCall *wait = container_of(call, WaitCall, call);

        if (!page->more || !may_be_narrow(wait)) {
                wait_start(wait);
                return;
        }
        wait->n_spare = wait->n_units;
        call->api->n_spare += wait->n_spare;
        wait_begin_narrow(wait);
}

static void wait_begin(WaitCall *wait, uint64_t timeout_ms) {
        uint64_t timeout_us = timeout_ms > UINT64_MAX / US_PER_MS ? UINT64_MAX
                                                                  : timeout_ms * US_PER_MS;
        const RegistryRange machines = { .key = { .kind = RECORD_MACHINE },
                                         .limit = (int64_t)wait->n_units,
                                         .keys_only = true };
        ApiCall *call = &wait->call;

        api_count_reply(call->api, call->exchange, 200);
        http_reply_begin(call->exchange, 200, "application/x-ndjson");
        timer_set_in(wait_loop(wait), &wait->heartbeat, WAIT_HEARTBEAT_US);
        if (timeout_ms > 0)
                timer_set_in(wait_loop(wait), &wait->timeout, timeout_us);

        if (wait->n_units == 0)
                loop_defer(wait_loop(wait), &wait->evaluate);
        else if (wait->n_units <= API_WAIT_NARROW_MAX)
                wait_begin_narrow(wait);
        else if (may_be_narrow(wait))
                api_call_read(call, &machines, on_machines);
        else
                wait_start(wait);
}

static WaitTarget target_from_string(const char *state) {
        if (streq(state, "gone"))
                return WAIT_GONE;
        if (streq(state, "launched"))
                return WAIT_LAUNCHED;
        return streq(state, "loaded") ? WAIT_LOADED : WAIT_INACTIVE;
}

/* Check the units, and take their names from the request. Returns 0, -EINVAL or -ENOMEM. */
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
                if (unit_name_check(unit->name, diag) < 0)
                        return diag_wrap(diag, -EINVAL, "%s", unit->name);
                if (unit->hint && !record_machine_id_is_valid(unit->hint))
                        return diag_set(diag, -EINVAL, "%s: invalid machineID", unit->name);
                r = hash_map_put(&wait->by_name, &unit->node, unit->name);
                if (r == -EEXIST)
                        return diag_set(diag, -EINVAL, "%s: given more than once", unit->name);
                if (r < 0)
                        return r;
        }
        wait->n_open = wait->n_units;
        return 0;
}

/* Decode the body. If it is invalid or over a limit, answers, ends the call and returns false. */
static bool wait_admit(ApiCall *call, WaitRequest *ret_request) {
        const unsigned n_others = call->api->n_waits++; /* until wait_done() */

        if (!api_call_check_type(call) || !api_call_decode(call, &wait_request_schema, ret_request))
                return false;

        if (ret_request->n_units > API_WAIT_UNITS_MAX)
                api_call_error(call, 413, "more than %d units in one request", API_WAIT_UNITS_MAX);
        else if (n_others >= api_share(call->exchange, API_WAITS_MAX))
                api_call_error(call, 503, "%u clients are waiting already: try again later",
                               n_others);
        else
                return true;
        return false;
}

static void wait_on_request(ApiCall *call) {
        _cleanup_(wait_request_done) WaitRequest request = { 0 };
        WaitCall *wait = container_of(call, WaitCall, call);
        Diag diag = { 0 };
        int r;

        if (!wait_admit(call, &request))
                return;

        wait->target = target_from_string(request.state);
        wait->wants_machines = request.wants_machines;
        wait->evaluate.fn = on_evaluate;
        wait->timeout.fn = on_timeout;
        wait->heartbeat.fn = on_heartbeat;
        wait->retry.fn = on_retry;
        r = wait_take_units(wait, &request, &diag);
        if (r == -EINVAL)
                api_call_error(call, 400, "%s", diag.message);
        else if (r < 0)
                api_call_error(call, 500, "out of memory");
        else
                wait_begin(wait, request.timeout_ms);
}

const ApiHandler api_wait = { wait_on_request, sizeof(WaitCall), .cancel = wait_stop,
                              .done = wait_done, .fail = wait_fail };
