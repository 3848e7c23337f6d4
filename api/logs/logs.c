/* SPDX-License-Identifier: Apache-2.0 */

/* GET journal and GET status: run this machine's journalctl or systemctl for units that are
 * scheduled here, for as long as the client reads. For a unit that has left, the client can read
 * the journal of the time when it was here.
 *
 * A client with the role operate could schedule a unit that is named like one of the machine's own
 * services, in order to read that service's journal. The agent refuses to load such a unit. So for
 * roles below admin, fleet must also have loaded the unit.
 *
 * The next piece of output is read when the client has taken the last one. So a reader costs the daemon
 * one piece of memory, and one piece of work per turn, however much the program prints.
 */

#include "api/api-private.h"
#include "api/logs/redact.h"
#include "api/logs/wire.h"
#include "api/scope.h"
#include "lib/base/collections/foreach.h"
#include "lib/loop/program.h"
#include "lib/model/entity/stays.h"
#include "lib/model/record/history.h"

enum {
        LINE_MAX_BYTES = 7 * PROGRAM_PIECE_MAX_BYTES, /* JSON escapes a byte in up to six */
        HISTORY_PAUSES_MAX = 5,
};
constexpr uint64_t KEEP_ALIVE_US = 15 * US_PER_S;
/* Retries while the history catches up: it lags by up to 1 s, and clients give up after 3 s. */
constexpr uint64_t HISTORY_PAUSE_US = 300 * US_PER_MS;

typedef struct LogsCall {
        ApiCall call;
        LogsQuery query;
        bool is_admin;
        const char *unscheduled; /* borrowed: a unit that is not scheduled here, or NULL */
        Program *program;        /* owned; NULL until the reply begins */
        Redactor redactor;       /* filters the program's standard output */
        LogsCarry carries[_PROGRAM_OUTPUT_MAX];
        LoopDeferred taken;
        LoopTimer keep_alive;
        /* For previous=true, from the history: */
        int64_t revision;
        uint64_t first_ms; /* the time at which the history begins */
        StrList batches;   /* the numbers of the batches that may mention the unit */
        Stays stays;
        LoopTimer pause; /* delays the next read of the history */
        unsigned n_pauses;
} LogsCall;

static void logs_done(ApiCall *call) {
        LogsCall *logs = container_of(call, LogsCall, call);

        if (logs->program)
                call->api->n_logs_requests--;
        (void)program_free(logs->program);
        loop_defer_cancel(&logs->taken);
        timer_clear(&logs->keep_alive);
        timer_clear(&logs->pause);
        strlist_done(&logs->batches);
        stays_done(&logs->stays);
        logs_query_done(&logs->query);
}

/* The reply */

/* If no exit code was sent before, the client knows that the output is incomplete. */
static void reply_end(LogsCall *logs) {
        http_reply_end(TAKE(logs->call.exchange));
        api_call_end(&logs->call);
}

static int reply_piece(LogsCall *logs, const LogsPiece *piece) {
        _cleanup_(buf_done) Buf line = buf_make(LINE_MAX_BYTES);
        int r;

        r = logs_piece_encode(piece, &line);
        if (r == 0)
                r = buf_append_string(&line, "\n");
        if (r < 0)
                return r;
        timer_set_in(api_call_loop(&logs->call), &logs->keep_alive, KEEP_ALIVE_US);
        return http_reply_piece(logs->call.exchange, line.data, line.n_bytes);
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

static int reply_begin(LogsCall *logs) {
        const ProgramListener listener = { on_output, on_end, logs };
        _cleanup_(strlist_done) StrList words = { 0 };
        ApiCall *call = &logs->call;
        const unsigned n_max = api_share(call->exchange, call->api->options.max_logs_requests);
        Loop *loop = api_call_loop(call);
        int r;

        if (call->api->n_logs_requests >= n_max)
                return api_call_error(
                        call, 503,
                        "this machine serves %u readers of journals at a time: try again", n_max);

        r = logs_words(&logs->query.logs, &words);
        if (r == 0)
                r = program_new(&logs->program, loop, &words, &listener);
        if (r < 0)
                return r;

        call->api->n_logs_requests++;
        logs->taken.fn = on_taken;
        logs->keep_alive.fn = on_keep_alive;
        timer_set_in(loop, &logs->keep_alive, KEEP_ALIVE_US);
        http_reply_when_taken(call->exchange, &logs->taken);
        api_call_begin_lines(call);
        return 0;
}

/* The request */

static void assignment_range(ApiCall *call, size_t i, RegistryRange *range) {
        LogsCall *logs = container_of(call, LogsCall, call);

        range->key = (RecordKey){ .kind = RECORD_SCHEDULE,
                                  .machine = call->api->options.machine,
                                  .unit = logs->query.units.items[i] };
}

static int assignment_take(ApiCall *call, size_t i, const RegistryPage *page) {
        LogsCall *logs = container_of(call, LogsCall, call);

        if (page->n_records == 0)
                logs->unscheduled = logs->query.units.items[i];
        return 0;
}

/* The unit's latest stay on this machine that began by the end of the requested time; or NULL. */
static const Stay *choose_stay(const LogsCall *logs) {
        const LogsRequest *asked = &logs->query.logs;

        for (size_t i = logs->stays.n_items; i-- > 0;) {
                const Stay *stay = &logs->stays.items[i];

                if (stay->from_ms <= asked->to_ms)
                        return stay;
        }
        return NULL;
}

/* Limits the request to the unit's stay on this machine. If the unit has gone but the history does not
 * say so yet, the stay ends at its last event. Otherwise a history that has stopped would expose the
 * journal of a later local unit with the same name. */
static int on_stays(ApiCall *call) {
        LogsCall *logs = container_of(call, LogsCall, call);
        LogsRequest *asked = &logs->query.logs;
        const Stay *stay;
        uint64_t to_ms;

        if (stays_find(&logs->stays, logs->first_ms) < 0)
                return -ENOMEM;
        stay = choose_stay(logs);
        if (stay && !logs->is_admin && asked->from_ms < stay->loaded_ms)
                asked->from_ms = stay->loaded_ms;
        to_ms = stay ? stay->to_ms : 0;
        if (stay && stay->is_open && !logs->unscheduled)
                to_ms = api_call_wall_us(call) / US_PER_MS;
        else if (stay && stay->is_open && logs->n_pauses++ < HISTORY_PAUSES_MAX) {
                timer_set_in(api_call_loop(call), &logs->pause, HISTORY_PAUSE_US);
                return 0;
        }

        if (stay && asked->from_ms < stay->from_ms)
                asked->from_ms = stay->from_ms;
        if (asked->to_ms > to_ms)
                asked->to_ms = to_ms;
        if (stay && asked->from_ms <= asked->to_ms)
                return reply_begin(logs);
        return api_call_error(call, 404,
                              "the history does not show unit %s on this machine at that time",
                              logs->query.units.items[0]);
}

static int on_event(Event *event, void *userdata) {
        LogsCall *logs = userdata;

        if (event->kind != EVENT_GAP && !streq_optional(event->unit, logs->query.units.items[0]))
                return 0;
        return stays_note(&logs->stays, event, logs->call.api->options.machine);
}

static void batch_range(ApiCall *call, size_t i, RegistryRange *range) {
        LogsCall *logs = container_of(call, LogsCall, call);

        range->key = (RecordKey){ .kind = RECORD_BATCH, .unit = logs->batches.items[i] };
        range->revision = logs->revision;
}

static int batch_take(ApiCall *call, size_t, const RegistryPage *page) {
        LogsCall *logs = container_of(call, LogsCall, call);
        const Record *record = page->records;

        if (page->n_records == 0 || record->is_bad)
                return 0;
        return history_batch_read(record->text, record->n_text_bytes, logs->query.units.items[0],
                                  on_event, logs);
}

static int on_indexes(ApiCall *call, const RegistryPage *page) {
        LogsCall *logs = container_of(call, LogsCall, call);

        logs->revision = page->revision;
        FOREACH_IN_ARRAY (const Record, record, page->records, page->n_records)
                if (!record->is_bad &&
                    history_index_may_have(&record->index, logs->query.units.items[0]) &&
                    strlist_add(&logs->batches, record->key.unit) < 0)
                        return -ENOMEM;
        return api_call_fetch(call, logs->batches.n_items, batch_range, batch_take, on_stays);
}

static int on_head(ApiCall *call, const Record *record) {
        LogsCall *logs = container_of(call, LogsCall, call);

        if (record && !record->is_bad)
                logs->first_ms = record->head.since_ms;
        return api_call_read(call, &(RegistryRange){ .key = { .kind = RECORD_INDEX } }, on_indexes);
}

/* Reads the history to find the times (stays) during which the unit was on this machine. */
static int read_stays(LogsCall *logs) {
        strlist_done(&logs->batches);
        stays_done(&logs->stays);
        return api_call_get(&logs->call, (RecordKey){ RECORD_HEAD }, on_head);
}

static void on_pause(LoopTimer *timer) {
        LogsCall *logs = container_of(timer, LogsCall, pause);

        api_call_proceed(&logs->call, read_stays(logs));
}

static int on_assignments(ApiCall *call) {
        LogsCall *logs = container_of(call, LogsCall, call);
        const char *foreign = NULL;
        int r = 0;

        logs->pause.fn = on_pause;
        if (logs->query.is_previous)
                return read_stays(logs);
        if (logs->unscheduled)
                return api_call_error(call, 404, "unit %s is not scheduled on this machine",
                                      logs->unscheduled);
        if (!logs->is_admin)
                r = api_local_find_foreign(call->api, &logs->query.units, true, &foreign);
        if (r < 0)
                return api_local_fail(call, r);
        if (foreign)
                return api_call_error(
                        call, 404,
                        "fleet has not loaded unit %s on this machine; see: fleetctl why %s",
                        foreign, foreign);
        return reply_begin(logs);
}

static int logs_start(ApiCall *call, LogsKind kind) {
        LogsCall *logs = container_of(call, LogsCall, call);
        const HttpExchange *exchange = call->exchange;
        const Api *api = call->api;
        const char *here = api->options.machine;
        LogsQuery *query = &logs->query;
        Diag diag = { 0 };
        int r;

        logs->is_admin = api_role(api, exchange) == ROLE_ADMIN;
        r = logs_query_parse(query, http_exchange_query(exchange), &diag);
        if (r == 0 && query->is_previous && (kind != LOGS_JOURNAL || api_local_is_asked(exchange)))
                r = diag_set(&diag, -EINVAL, "previous=true is for journals, and needs the store");
        query->logs.kind = kind;
        if (r == 0 && !logs->is_admin)
                r = redact_request(&query->logs, &logs->redactor);
        query->logs.any_boot_of = query->logs.follows ? here : NULL;
        query->logs.is_of_user = api->options.has_user_manager;
        if (r == -EINVAL)
                return api_call_error(call, 400, "%s", diag.message);
        if (r < 0)
                return r;
        for (size_t i = 0; i < query->units.n_items; i++)
                if (!api_call_sees_unit(call, query->units.items[i]))
                        return api_call_refuse_scope(call, query->units.items[i]);
        if (!here || (query->machine && !streq(query->machine, here)))
                return api_call_error(call, 421, "another machine answers at this address");
        if (!api_local_is_asked(exchange))
                return api_call_fetch(call, query->units.n_items, assignment_range, assignment_take,
                                      on_assignments);
        r = api_local_find_foreign(api, &query->units, false, &logs->unscheduled);
        return r < 0 ? api_local_fail(call, r) : on_assignments(call);
}

static int journal_start(ApiCall *call) {
        return logs_start(call, LOGS_JOURNAL);
}

static int status_start(ApiCall *call) {
        return logs_start(call, LOGS_STATUS);
}

const ApiHandler api_journal = { journal_start, sizeof(LogsCall), .done = logs_done };
const ApiHandler api_status = { status_start, sizeof(LogsCall), .done = logs_done };
