/* SPDX-License-Identifier: Apache-2.0 */

/* GET journal and GET status: run this machine's journalctl or systemctl for units that are
 * scheduled here, for as long as the client reads.
 *
 * The next piece of output is read when the client has taken the last one. So a reader costs the
 * daemon one piece of memory, and one piece of work per turn, however much the program has to say.
 */

#include <errno.h>

#include "api/api-private.h"
#include "api/gate.h"
#include "api/readout-wire.h"
#include "lib/loop/program.h"

enum {
        KEEP_ALIVE_US = 15 * US_PER_S,
        LINE_MAX_BYTES = 7 * PROGRAM_PIECE_MAX_BYTES, /* JSON takes up to six bytes for one */
};

typedef struct ReadoutCall {
        ApiCall call;
        ReadoutQuery query;
        const char *stranger; /* borrowed: a unit that is not scheduled here, or NULL */
        Program *program;     /* owned; NULL until the reply begins */
        ReadoutCarry carries[_PROGRAM_OUTPUT_MAX];
        LoopDeferred taken;
        LoopTimer keep_alive;
} ReadoutCall;

static void readout_free(ApiCall *call) {
        ReadoutCall *readout = container_of(call, ReadoutCall, call);

        if (readout->program)
                call->api->n_readouts--;
        (void)program_free(readout->program);
        loop_defer_cancel(&readout->taken);
        timer_clear(&readout->keep_alive);
        readout_query_done(&readout->query);
        free(readout);
}

static const ApiCallVtable readout_vtable = { .free = readout_free };

/* The reply */

/* If no exit code was sent before, the client knows that the output is incomplete. */
static void reply_end(ReadoutCall *readout) {
        http_reply_end(TAKE(readout->call.exchange));
        api_call_end(&readout->call);
}

static int reply_piece(ReadoutCall *readout, const ReadoutPiece *piece) {
        _cleanup_(buf_done) Buf line = buf_make(LINE_MAX_BYTES);
        int r;

        r = readout_piece_encode(piece, &line);
        if (r == 0)
                r = buf_append_string(&line, "\n");
        if (r < 0)
                return r;
        timer_set_in(registry_loop(readout->call.api->registry), &readout->keep_alive,
                     KEEP_ALIVE_US);
        return http_reply_piece(readout->call.exchange, line.data, line.n_bytes);
}

static void on_keep_alive(LoopTimer *timer) {
        ReadoutCall *readout = container_of(timer, ReadoutCall, keep_alive);

        if (reply_piece(readout, &(ReadoutPiece){ 0 }) < 0)
                reply_end(readout);
}

static void on_taken(LoopDeferred *deferred) {
        ReadoutCall *readout = container_of(deferred, ReadoutCall, taken);

        if (program_read(readout->program) < 0)
                reply_end(readout);
}

static void on_output(ProgramOutput output, const char *bytes, size_t n_bytes, void *userdata) {
        ReadoutCall *readout = userdata;
        _cleanup_(freep) char *text = readout_text(&readout->carries[output], bytes, n_bytes);
        const ReadoutPiece piece = { .out = output == PROGRAM_STDOUT ? text : NULL,
                                     .err = output == PROGRAM_STDERR ? text : NULL };

        if (!text || reply_piece(readout, &piece) < 0)
                reply_end(readout);
}

static void on_end(int code, void *userdata) {
        (void)reply_piece(userdata, &(ReadoutPiece){ .is_end = true, .exit_code = (uint8_t)code });
        reply_end(userdata);
}

static void reply_begin(ReadoutCall *readout) {
        const ProgramListener listener = { on_output, on_end, readout };
        _cleanup_(strlist_done) StrList words = { 0 };
        ApiCall *call = &readout->call;
        Loop *loop = registry_loop(call->api->registry);
        int r;

        r = readout_words(&readout->query.readout, &words);
        if (r == 0)
                r = program_new(&readout->program, loop, &words, &listener);
        if (r < 0) {
                api_call_fail(call, r);
                return;
        }

        call->api->n_readouts++;
        readout->taken.fn = on_taken;
        readout->keep_alive.fn = on_keep_alive;
        timer_set_in(loop, &readout->keep_alive, KEEP_ALIVE_US);
        api_count_reply(call->api, call->exchange, 200);
        http_reply_when_taken(call->exchange, &readout->taken);
        http_reply_begin(call->exchange, 200, "application/x-ndjson");
}

/* The request */

static void row_range(ApiCall *call, size_t i, RegistryRange *range) {
        ReadoutCall *readout = container_of(call, ReadoutCall, call);

        range->key = (RecordKey){ .kind = RECORD_SCHEDULE,
                                  .machine = call->api->options.machine,
                                  .unit = readout->query.units.items[i] };
}

static int row_take(ApiCall *call, size_t i, const RegistryPage *page) {
        ReadoutCall *readout = container_of(call, ReadoutCall, call);

        if (page->n_records == 0)
                readout->stranger = readout->query.units.items[i];
        return 0;
}

static void on_rows(ApiCall *call) {
        ReadoutCall *readout = container_of(call, ReadoutCall, call);
        unsigned n_max = api_share(call->exchange, call->api->options.max_readouts);

        if (readout->stranger)
                api_call_error(call, 404, "unit %s is not scheduled on this machine",
                               readout->stranger);
        else if (call->api->n_readouts >= n_max)
                api_call_error(call, 503,
                               "this machine serves %u readers of journals at a time: try again",
                               n_max);
        else
                reply_begin(readout);
}

static void handle(Api *api, HttpExchange *exchange, ReadoutKind kind) {
        ReadoutCall *readout = api_call_new(sizeof(*readout), api, exchange, &readout_vtable);
        const char *here = api->options.machine;
        ReadoutQuery *query;
        Diag diag = { 0 };
        int r;

        if (!readout)
                return;

        query = &readout->query;
        r = readout_query_parse(query, http_exchange_query(exchange), &diag);
        query->readout.kind = kind;
        query->readout.any_boot_of = query->readout.follows ? here : NULL;
        query->readout.is_of_user = api->options.has_user_manager;
        readout->call.fetch = (ApiFetch){ .range = row_range, .take = row_take };
        if (r == -EINVAL)
                api_call_error(&readout->call, 400, "%s", diag.message);
        else if (r < 0)
                api_call_fail(&readout->call, r);
        else if (!here || (query->machine && !streq(query->machine, here)))
                api_call_error(&readout->call, 421, "another machine answers at this address");
        else
                api_call_fetch(&readout->call, query->units.n_items, on_rows);
}

void api_journal(Api *api, HttpExchange *exchange, const char *name) {
        (void)name;
        handle(api, exchange, READOUT_JOURNAL);
}

void api_status(Api *api, HttpExchange *exchange, const char *name) {
        (void)name;
        handle(api, exchange, READOUT_STATUS);
}
