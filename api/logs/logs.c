/* SPDX-License-Identifier: Apache-2.0 */

/* GET journal and GET status: run this machine's journalctl or systemctl for units that are
 * scheduled here, for as long as the client reads. Of a unit that was here, the journal of that time can
 * be read.
 *
 * The next piece of output is read when the client has taken the last one. So a reader costs the daemon
 * one piece of memory, and one piece of work per turn, however much the program prints.
 */

#include <errno.h>

#include "api/api-private.h"
#include "api/gate.h"
#include "api/logs/previous.h"
#include "api/logs/redact.h"
#include "api/logs/wire.h"
#include "api/state/local.h"
#include "lib/loop/program.h"

enum {
        KEEP_ALIVE_US = 15 * US_PER_S,
        LINE_MAX_BYTES = 7 * PROGRAM_PIECE_MAX_BYTES, /* JSON takes up to six bytes for one */
        /* The history is up to a second behind. Clients give up after three. */
        HISTORY_PAUSE_US = 300 * US_PER_MS,
        HISTORY_PAUSES_MAX = 5,
};

typedef struct LogsCall {
        PreviousCall base;
        LogsQuery query;
        const char *unscheduled; /* borrowed: a unit that is not scheduled here, or NULL */
        Program *program;        /* owned; NULL until the reply begins */
        Redactor redactor;       /* of standard output */
        LogsCarry carries[_PROGRAM_OUTPUT_MAX];
        LoopDeferred taken;
        LoopTimer keep_alive;
        LoopTimer pause; /* before the history is read again */
        unsigned n_pauses;
} LogsCall;

static void logs_done(ApiCall *call) {
        LogsCall *logs = container_of(call, LogsCall, base.call);

        if (logs->program)
                call->api->n_logs_requests--;
        (void)program_free(logs->program);
        loop_defer_cancel(&logs->taken);
        timer_clear(&logs->keep_alive);
        timer_clear(&logs->pause);
        previous_done(&logs->base);
        logs_query_done(&logs->query);
}

/* The reply */

/* If no exit code was sent before, the client knows that the output is incomplete. */
static void reply_end(LogsCall *logs) {
        http_reply_end(TAKE(logs->base.call.exchange));
        api_call_end(&logs->base.call);
}

static int reply_piece(LogsCall *logs, const LogsPiece *piece) {
        _cleanup_(buf_done) Buf line = buf_make(LINE_MAX_BYTES);
        int r;

        r = logs_piece_encode(piece, &line);
        if (r == 0)
                r = buf_append_string(&line, "\n");
        if (r < 0)
                return r;
        timer_set_in(api_call_loop(&logs->base.call), &logs->keep_alive, KEEP_ALIVE_US);
        return http_reply_piece(logs->base.call.exchange, line.data, line.n_bytes);
}

static void on_keep_alive(LoopTimer *timer) {
        LogsCall *logs = container_of(timer, LogsCall, keep_alive);

        if (reply_piece(logs, &(LogsPiece){ 0 }) < 0)
                reply_end(logs);
}

static void on_taken(LoopDeferred *deferred) {
        LogsCall *logs = container_of(deferred, LogsCall, taken);

        if (program_read(logs->program) < 0)
                reply_end(logs);
}

static void on_output(ProgramOutput output, const char *bytes, size_t n_bytes, void *userdata) {
        LogsCall *logs = userdata;
        char kept[PROGRAM_PIECE_MAX_BYTES + REDACT_HELD_BYTES];
        _cleanup_(freep) char *text = NULL;
        LogsPiece piece = { 0 };

        if (output == PROGRAM_STDOUT) {
                n_bytes = redact(&logs->redactor, bytes, n_bytes, kept);
                piece.out = text = logs_text(&logs->carries[output], kept, n_bytes);
        } else
                piece.err = text = logs_text(&logs->carries[output], bytes, n_bytes);
        if (!text || reply_piece(logs, &piece) < 0)
                reply_end(logs);
}

static void on_end(int code, void *userdata) {
        (void)reply_piece(userdata, &(LogsPiece){ .is_end = true, .exit_code = (uint8_t)code });
        reply_end(userdata);
}

static void reply_begin(LogsCall *logs) {
        const ProgramListener listener = { on_output, on_end, logs };
        _cleanup_(strlist_done) StrList words = { 0 };
        ApiCall *call = &logs->base.call;
        Loop *loop = api_call_loop(call);
        int r;

        r = logs_words(&logs->query.logs, &words);
        if (r == 0)
                r = program_new(&logs->program, loop, &words, &listener);
        if (r < 0) {
                api_call_fail(call, r);
                return;
        }

        call->api->n_logs_requests++;
        logs->taken.fn = on_taken;
        logs->keep_alive.fn = on_keep_alive;
        timer_set_in(loop, &logs->keep_alive, KEEP_ALIVE_US);
        api_count_reply(call->api, call->exchange, 200);
        http_reply_when_taken(call->exchange, &logs->taken);
        http_reply_begin(call->exchange, 200, "application/x-ndjson");
}

/* The request */

static void assignment_range(ApiCall *call, size_t i, RegistryRange *range) {
        LogsCall *logs = container_of(call, LogsCall, base.call);

        range->key = (RecordKey){ .kind = RECORD_SCHEDULE,
                                  .machine = call->api->options.machine,
                                  .unit = logs->query.units.items[i] };
}

static int assignment_take(ApiCall *call, size_t i, const RegistryPage *page) {
        LogsCall *logs = container_of(call, LogsCall, base.call);

        if (page->n_records == 0)
                logs->unscheduled = logs->query.units.items[i];
        return 0;
}

static void admit(LogsCall *logs) {
        ApiCall *call = &logs->base.call;
        unsigned n_max = api_share(call->exchange, call->api->options.max_logs_requests);

        if (call->api->n_logs_requests >= n_max)
                api_call_error(call, 503,
                               "this machine serves %u readers of journals at a time: try again",
                               n_max);
        else
                reply_begin(logs);
}

/* The latest stay within the time that was asked for, or NULL. */
static const Stay *choose_stay(const LogsCall *logs) {
        const LogsRequest *asked = &logs->query.logs;

        for (size_t i = logs->base.stays.n_items; i-- > 0;) {
                const Stay *stay = &logs->base.stays.items[i];

                if (stay->from_ms <= asked->to_ms)
                        return stay;
        }
        return NULL;
}

/* A unit that has gone from here although its stay is open is readable only up to its last event, lest
 * a history that has stopped open the journal of a local unit with the same name. */
static void on_stays(ApiCall *call) {
        LogsCall *logs = container_of(call, LogsCall, base.call);
        LogsRequest *asked = &logs->query.logs;
        const Stay *stay = choose_stay(logs);
        uint64_t to_ms = stay ? stay->to_ms : 0;

        if (stay && stay->is_open && !logs->unscheduled)
                to_ms = api_call_wall_us(call) / US_PER_MS;
        else if (stay && stay->is_open && logs->n_pauses++ < HISTORY_PAUSES_MAX) {
                timer_set_in(api_call_loop(call), &logs->pause, HISTORY_PAUSE_US);
                return;
        }

        if (stay && asked->from_ms < stay->from_ms)
                asked->from_ms = stay->from_ms;
        if (asked->to_ms > to_ms)
                asked->to_ms = to_ms;
        if (stay && asked->from_ms <= asked->to_ms)
                admit(logs);
        else
                api_call_error(call, 404,
                               "the history does not show unit %s on this machine at that time",
                               logs->query.units.items[0]);
}

static void on_pause(LoopTimer *timer) {
        LogsCall *logs = container_of(timer, LogsCall, pause);

        previous_read(&logs->base, logs->query.units.items[0], on_stays);
}

static void on_assignments(ApiCall *call) {
        LogsCall *logs = container_of(call, LogsCall, base.call);

        logs->pause.fn = on_pause;
        if (logs->query.is_previous)
                on_pause(&logs->pause);
        else if (logs->unscheduled)
                api_call_error(call, 404, "unit %s is not scheduled on this machine",
                               logs->unscheduled);
        else
                admit(logs);
}

static void ask_agent(LogsCall *logs) {
        const int r = api_local_find_foreign(logs->base.call.api, &logs->query.units,
                                             &logs->unscheduled);

        if (r < 0)
                api_local_fail(&logs->base.call, r);
        else
                on_assignments(&logs->base.call);
}

static void logs_start(ApiCall *call) {
        const LogsKind kind = call->handler == &api_journal ? LOGS_JOURNAL : LOGS_STATUS;
        LogsCall *logs = container_of(call, LogsCall, base.call);
        const HttpExchange *exchange = call->exchange;
        const Api *api = call->api;
        const char *here = api->options.machine;
        LogsQuery *query = &logs->query;
        Diag diag = { 0 };
        int r;

        r = logs_query_parse(query, http_exchange_query(exchange), &diag);
        if (r == 0 && query->is_previous && (kind != LOGS_JOURNAL || api_local_is_asked(exchange)))
                r = diag_set(&diag, -EINVAL, "previous=true is for journals, and needs the store");
        if (r == 0 && kind == LOGS_JOURNAL && api_role(api, exchange) < ROLE_ADMIN)
                r = redact_request(&query->logs, &logs->redactor);
        query->logs.kind = kind;
        query->logs.any_boot_of = query->logs.follows ? here : NULL;
        query->logs.is_of_user = api->options.has_user_manager;
        if (r == -EINVAL)
                api_call_error(call, 400, "%s", diag.message);
        else if (r < 0)
                api_call_fail(call, r);
        else if (!here || (query->machine && !streq(query->machine, here)))
                api_call_error(call, 421, "another machine answers at this address");
        else if (api_local_is_asked(exchange))
                ask_agent(logs);
        else
                api_call_fetch(call, query->units.n_items, assignment_range, assignment_take,
                               on_assignments);
}

const ApiHandler api_journal = { logs_start, sizeof(LogsCall), .done = logs_done };
const ApiHandler api_status = { logs_start, sizeof(LogsCall), .done = logs_done };
