/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetctl/rollout/run/private.h"

#include <inttypes.h>
#include <stdio.h>
#include <sys/param.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/client/client.h"
#include "fleetctl/client/deadline.h"
#include "fleetctl/client/http/post.h"
#include "fleetctl/print/text.h"
#include "lib/base/collections/array.h"
#include "lib/base/collections/foreach.h"
#include "lib/base/env.h"
#include "lib/http/server.h"
#include "lib/model/json/in.h"
#include "lib/model/json/out.h"

enum { POLLS_MAX = 25, POLL_MS = 200, TIMEOUT_MS = 10000 };

/* The parts of a Step that are needed for its unit's spans. */
typedef struct TracedStep {
        char *name;
        uint64_t healthy_ms;
        bool is_global, is_done, was_reverted;
} TracedStep;

struct TraceLog {
        enum { TRACE_WANTED, TRACE_BEGUN, TRACE_IMPOSSIBLE } state;
        uint64_t at_ms;    /* when the command began, by our clock */
        uint64_t since_ms; /* a time before the first change, by the leader's clock */
        uint64_t revision; /* the store's revision before the first change */
        TracedStep *steps; /* the steps of all of the command's rollouts, in order */
        size_t n_steps;
};

typedef struct Span {
        const char *name, *parent;
        uint64_t begin_ms, end_ms;
        const char *error;  /* NULL if the span has succeeded */
        const Event *event; /* supplies the span's unit and machine; or NULL */
        char id[17];        /* if empty, a random ID is used */
} Span;

typedef struct Trace {
        JsonOut json;
        char id[33], parent[17]; /* `parent` is empty without TRACEPARENT */
        Span root;
        bool is_revert; /* the spans that are being written belong to a revert */
} Trace;

static void make_id(char *id, size_t n_digits) {
        env_random_bytes(env_system(), id, n_digits);
        for (size_t i = 0; i < n_digits; i++)
                id[i] = "0123456789abcdef"[id[i] & 15];
}

/* An empty variable counts as unset. */
static const char *variable(const char *name) {
        const char *value = getenv(name);

        return value && *value ? value : NULL;
}

/* The name of the variable to use: the one for traces if it is set, else the general one. */
#define SETTING_NAME(name)                                                               \
        (variable("OTEL_EXPORTER_OTLP_TRACES_" name) ? "OTEL_EXPORTER_OTLP_TRACES_" name \
                                                     : "OTEL_EXPORTER_OTLP_" name)
#define SETTING(name) variable(SETTING_NAME(name))

/* Reads a variable with entries KEY=VALUE between commas; the values are percent-encoded. */
typedef struct Pairs {
        const char *name, *rest;
        bool are_headers;
        unsigned n_read;
} Pairs;

static size_t without_last_blanks(const char *text, const char *end) {
        while (end > text && strchr(" \t", end[-1]))
                end--;
        return (size_t)(end - text);
}

/* A header's name is a token (RFC 9110, section 5.6.2), and curl sends no header without a value. */
static bool is_valid_pair(const Pairs *pairs, const char *key, const char *value) {
        if (!*key || !value || strpbrk(key, " \t\r\n") || strpbrk(value, "\r\n"))
                return false;
        return !pairs->are_headers || (*value && !strpbrk(key, "\"(),/:;<>?@[\\]{}"));
}

/* Returns false at the end. The caller frees key and value. A malformed entry is skipped with a warning
 * that quotes nothing, since any part of the entry may be a secret. */
static bool next_pair(Pairs *pairs, char **ret_key, char **ret_value) {
        while (pairs->rest && *(pairs->rest += strspn(pairs->rest, ", \t"))) {
                const char *key = pairs->rest, *end = pairs->rest += strcspn(key, ",");
                const char *sign = key + strcspn(key, "=,");
                const char *value = sign < end ? sign + 1 + strspn(sign + 1, " \t") : NULL;

                pairs->n_read++;
                *ret_key = xstrndup(key, without_last_blanks(key, sign));
                *ret_value = value ? http_path_decode(value, without_last_blanks(value, end))
                                   : NULL;
                if (is_valid_pair(pairs, *ret_key, *ret_value))
                        return true;
                text_print_line(
                        stderr,
                        "Warning: entry %u of %s is ignored: write NAME=VALUE, with a percent-encoded value and no line break",
                        pairs->n_read, pairs->name);
                free(*ret_key);
                free(*ret_value);
        }
        return false;
}

/* --- spans --- */

static void write_attribute(JsonOut *json, const char *key, const char *value) {
        if (!value)
                return;
        json_out_open(json, '{');
        json_out_string(json, "key", key);
        json_out_open_member(json, "value", '{');
        json_out_any_string(json, "stringValue", value);
        json_out_close(json, '}');
        json_out_close(json, '}');
}

static void write_time(JsonOut *json, const char *key, uint64_t at_ms) {
        char text[32];

        (void)snprintf(text, sizeof(text), "%" PRIu64 "000000", at_ms);
        json_out_string(json, key, text);
}

static void write_span(Trace *trace, Span span) {
        enum { KIND_INTERNAL = 1, STATUS_ERROR = 2 };
        JsonOut *json = &trace->json;

        if (!*span.id)
                make_id(span.id, sizeof(span.id) - 1);
        json_out_open(json, '{');
        json_out_open_member(json, "attributes", '[');
        if (span.event) {
                write_attribute(json, "fleet.unit", span.event->unit);
                write_attribute(json, "fleet.change", trace->is_revert ? "revert" : NULL);
                write_attribute(json, "fleet.reason", span.event->reason);
                write_attribute(json, "host.id", span.event->machine);
                write_attribute(json, "host.name", span.event->hostname);
        }
        json_out_close(json, ']');
        write_time(json, "endTimeUnixNano", MAX(span.begin_ms, span.end_ms));
        json_out_number(json, "kind", KIND_INTERNAL);
        json_out_string(json, "name", span.name);
        json_out_string(json, "parentSpanId", span.parent);
        json_out_string(json, "spanId", span.id);
        write_time(json, "startTimeUnixNano", span.begin_ms);
        if (span.error) {
                json_out_open_member(json, "status", '{');
                json_out_number(json, "code", STATUS_ERROR);
                json_out_string(json, "message", span.error);
                json_out_close(json, '}');
        }
        json_out_string(json, "traceId", trace->id);
        json_out_close(json, '}');
}

static void write_phase(Trace *trace, Span *unit, Span phase) {
        phase.parent = unit->id;
        unit->end_ms = MAX(unit->end_ms, phase.end_ms);
        unit->error = unit->error ?: phase.error;
        write_span(trace, phase);
}

static bool is_same_copy(const Event *state, const Event *other) {
        return other->kind == EVENT_STATE && streq(state->machine, other->machine) &&
               state->generation == other->generation;
}

/* Writes a copy's spans "pull", "start" and "health". `answer` is its first state after a request. */
static void write_copy(Trace *trace, Span *unit, const TracedStep *step, uint64_t begin_ms,
                       const Event *answer, const Event *end) {
        const uint64_t pulled_ms = MIN(begin_ms + answer->facts.pull_ms, answer->at_ms);
        Span health = { "health", .begin_ms = answer->at_ms,
                        .end_ms = answer->at_ms + step->healthy_ms, .event = answer };

        if (answer->facts.pull_ms > 0)
                write_phase(trace, unit, (Span){ "pull", NULL, begin_ms, pulled_ms, NULL, answer });
        write_phase(trace, unit,
                    (Span){ "start", NULL, pulled_ms, answer->at_ms, answer->why, answer });
        if (answer->why || step->healthy_ms == 0 || !streq(answer->active, "active"))
                return;

        for (const Event *later = answer + 1; later < end && later->at_ms < health.end_ms; later++)
                if (later->kind == EVENT_REQUESTED && !step->is_global)
                        health.end_ms = later->at_ms;
                else if (is_same_copy(answer, later) &&
                         (later->fell || !streq(later->active, "active"))) {
                        health.end_ms = later->at_ms;
                        health.error = later->fell ?: later->why ?: "it did not keep running";
                }
        write_phase(trace, unit, health);
}

/* Writes the spans of one unit, from its events in order. */
static void write_unit(Trace *trace, const TracedStep *step, const Event *first, const Event *end) {
        Span unit = { first->unit, trace->root.id, first->at_ms, end[-1].at_ms };
        const Event *request = NULL, *unplaced = NULL;
        uint64_t generation = UINT64_MAX, begin_ms = 0;

        make_id(unit.id, sizeof(unit.id) - 1);
        for (const Event *event = first; event < end; event++) {
                bool is_answer = event->kind == EVENT_STATE && event->generation >= generation;

                for (const Event *earlier = event; is_answer && earlier > first; earlier--)
                        is_answer = !is_same_copy(event, earlier - 1);
                if (event->kind == EVENT_REQUESTED) {
                        request = event;
                        begin_ms = event->at_ms;
                        generation = MIN(generation, event->generation);
                        trace->is_revert |= streq_optional(event->change, "reverted");
                } else if (event->kind == EVENT_UNPLACED && event->why)
                        unplaced = event;
                else if (event->kind == EVENT_PLACED && request) {
                        write_phase(
                                trace, &unit,
                                (Span){ "placement", NULL, begin_ms, event->at_ms, NULL, event });
                        begin_ms = event->at_ms;
                        request = unplaced = NULL;
                } else if (is_answer)
                        write_copy(trace, &unit, step, begin_ms, event, end);
        }
        if (unplaced && request)
                write_phase(trace, &unit,
                            (Span){ "placement", NULL, begin_ms, unplaced->at_ms, unplaced->why,
                                    unplaced });

        if (step->is_done)
                unit.error = NULL;
        else if (!unit.error)
                unit.error = step->was_reverted ? "it was reverted" : "it has not come up";
        trace->is_revert = false;
        unit.event = &(Event){ .unit = first->unit };
        trace->root.begin_ms = MIN(trace->root.begin_ms, unit.begin_ms);
        trace->root.end_ms = MAX(trace->root.end_ms, unit.end_ms);
        write_span(trace, unit);
}

static int compare_events(const void *x, const void *y) {
        const Event *a = x, *b = y;

        return strcmp(a->unit ?: "", b->unit ?: "")
                       ?: (a->revision > b->revision) - (a->revision < b->revision);
}

/* The unit's first step that has failed, or else its last step; NULL if it has none. */
static const TracedStep *find_step(const TraceLog *log, const char *name) {
        const TracedStep *found = NULL;

        FOREACH_IN_ARRAY (const TracedStep, step, log->steps, log->n_steps)
                if ((!found || found->is_done) && streq_optional(name, step->name))
                        found = step;
        return found;
}

static void write_units(Trace *trace, const TraceLog *log, HistoryPage *page) {
        const Event *end = page->events + page->n_events;

        ARRAY_SORT(page->events, page->n_events, compare_events);
        for (const Event *first = page->events, *next; first < end; first = next) {
                const TracedStep *step = find_step(log, first->unit);

                next = first + 1;
                if (!step || first->revision <= log->revision)
                        continue;
                while (next < end && streq(next->unit, first->unit))
                        next++;
                write_unit(trace, step, first, next);
        }
}

/* --- the request --- */

/* W3C Trace Context: VERSION-TRACE-PARENT-FLAGS. If it is malformed, a new trace begins. */
static void make_ids(Trace *trace) {
        const char *text = variable("TRACEPARENT") ?: "";
        int n = 0;

        make_id(trace->root.id, sizeof(trace->root.id) - 1);
        if (sscanf(text, "%*2[0-9a-f]-%32[0-9a-f]-%16[0-9a-f]-%*2[0-9a-f]%n", trace->id,
                   trace->parent, &n) == 2 &&
            n == 55 && strspn(trace->id, "0") < 32 && strspn(trace->parent, "0") < 16)
                return;
        make_id(trace->id, sizeof(trace->id) - 1);
        *trace->parent = '\0';
}

static void write_resource(JsonOut *json) {
        Pairs list = { "OTEL_RESOURCE_ATTRIBUTES", variable("OTEL_RESOURCE_ATTRIBUTES") };
        bool is_named = variable("OTEL_SERVICE_NAME");

        json_out_open_member(json, "resource", '{');
        json_out_open_member(json, "attributes", '[');
        write_attribute(json, "service.name", variable("OTEL_SERVICE_NAME"));
        for (char *key, *value; next_pair(&list, &key, &value); free(key), free(value)) {
                if (!is_named || !streq(key, "service.name"))
                        write_attribute(json, key, value);
                is_named |= streq(key, "service.name");
        }
        write_attribute(json, "service.name", is_named ? NULL : "fleetctl");
        json_out_close(json, ']');
        json_out_close(json, '}');
}

static int write_trace(Trace *trace, const TraceLog *log, HistoryPage *page) {
        JsonOut *json = &trace->json;

        json_out_open(json, '{');
        json_out_open_member(json, "resourceSpans", '[');
        json_out_open(json, '{');
        write_resource(json);
        json_out_members(
                json,
                "\"scopeSpans\":[{\"scope\":{\"name\":\"fleetctl\",\"version\":\"" FLEET_VERSION
                "\"}");
        json_out_open_member(json, "spans", '[');
        if (page->n_events > 0)
                write_units(trace, log, page);
        write_span(trace, trace->root);
        for (const char *bracket = "]}]}]}"; *bracket; bracket++)
                json_out_close(json, *bracket);
        return json_out_end(json);
}

/* Replaces secrets with "***", since a collector may quote our headers in an error. Secrets can
 * overlap, so each is looked for at every byte. The caller frees the result. */
static char *mask(const char *text, const StrList *secrets) {
        _cleanup_(buf_done) Buf masked = xbuf_make();

        for (const char *c = text, *hidden_end = text; *c; c++) {
                const bool was_hidden = c < hidden_end;

                for (size_t i = 0; i < secrets->n_items; i++)
                        if (begins_with(c, secrets->items[i]))
                                hidden_end = MAX(hidden_end, c + strlen(secrets->items[i]));
                if (c >= hidden_end)
                        xbuf_append(&masked, c, 1);
                else if (!was_hidden)
                        xbuf_append_string(&masked, "***");
        }
        return xbuf_take_string(&masked);
}

/* Turns post_json()'s `r` and `diag` into the final result. On failure, the collector sends a Status,
 * and a proxy may send plain text. On success, the collector may still reject spans, or warn. */
static int read_answer(const Buf *answer, const StrList *secrets, int r, Diag *diag) {
        const char *text = answer->data ?: "";
        _cleanup_(freep) char *message = NULL;
        const json_t *partial, *count;
        json_auto_t *root = NULL;
        long long n_rejected;
        Diag said = { 0 };

        if (json_in_parse(text, answer->n_bytes, JSON_OBJECT, &root, NULL) == 0)
                text = json_string_value(json_object_get(root, "message")) ?: "";
        if (r < 0 && (!*text || *text == '<'))
                return diag_wrap(diag, r, "check %s", SETTING_NAME("ENDPOINT"));
        if (r < 0) {
                said = *diag;
                message = mask(text, secrets);
                return diag_set(diag, r, "the collector refuses it (%s): %s", said.message,
                                message);
        }

        partial = json_object_get(root, "partialSuccess");
        message = mask(json_string_value(json_object_get(partial, "errorMessage")) ?: "", secrets);
        count = json_object_get(partial, "rejectedSpans");
        n_rejected = json_is_string(count) ? strtoll(json_string_value(count), NULL, 10)
                                           : json_integer_value(count);
        if (n_rejected <= 0)
                return diag_set(diag, 0, "%s", message);
        return diag_set(diag, -ERANGE, "the collector has rejected %lld of its spans: %s",
                        n_rejected, *message ? message : "see its log");
}

/* After a success, `diag` has the collector's warning, or is empty. */
static int send_trace(const Buf *body, Diag *diag) {
        const char *base = variable("OTEL_EXPORTER_OTLP_ENDPOINT") ?: "http://localhost:4318";
        const int n_path = (int)strcspn(base, "?#");
        _cleanup_(freep) char *url = xformat("%.*s%sv1/traces%s", n_path, base,
                                             n_path > 0 && base[n_path - 1] == '/' ? "" : "/",
                                             base + n_path);
        Pairs list = { SETTING_NAME("HEADERS"), SETTING("HEADERS"), .are_headers = true };
        const unsigned long timeout_ms = strtoul(SETTING("TIMEOUT") ?: "0", NULL, 10);
        _cleanup_(strlist_done) StrList headers = { 0 }, secrets = { 0 };
        const Post post = { variable("OTEL_EXPORTER_OTLP_TRACES_ENDPOINT") ?: url,
                            &headers,
                            SETTING("CERTIFICATE"),
                            SETTING("CLIENT_CERTIFICATE"),
                            SETTING("CLIENT_KEY"),
                            timeout_ms ?: TIMEOUT_MS,
                            body };
        _cleanup_(buf_done) Buf answer = xbuf_make();
        int r;

        if (streq_optional(SETTING("PROTOCOL"), "grpc"))
                return diag_set(
                        diag, -EINVAL,
                        "fleetctl speaks OTLP over HTTP only; set %s=http/json, and the endpoint for it",
                        SETTING_NAME("PROTOCOL"));
        for (char *key, *value; next_pair(&list, &key, &value); free(key), free(value)) {
                xstrlist_addf(&headers, "%s: %s", key, value);
                /* Mask the whole value, and each word after a scheme such as Bearer. */
                xstrlist_add(&secrets, value);
                for (const char *word = value; (word = strpbrk(word, " \t")); word++)
                        xstrlist_add_bytes(&secrets, word + 1, strcspn(word + 1, " \t"));
        }
        r = post_json(&post, &answer, diag);
        return read_answer(&answer, &secrets, r, diag);
}

/* The leader writes its history in batches, so the last events may take a moment. */
static int read_events(const Cli *cli, HistoryPage *page, Diag *diag) {
        const HistoryQuery query = { .since_ms = cli->trace->since_ms };
        int r = client_history(cli->client, &(HistoryQuery){ .limit = 1 }, page, diag);
        const uint64_t revision = page->revision;

        /* Writing a batch takes a revision itself, so `recorded` may stay one behind. */
        for (unsigned i = 0;
             r == 0 && page->recorded < MIN(revision, page->revision - 1) && i < POLLS_MAX; i++) {
                sleep_ms(POLL_MS);
                history_page_done(page);
                r = client_history(cli->client, &(HistoryQuery){ .limit = 1 }, page, diag);
        }
        history_page_done(page);
        return r ?: client_history(cli->client, &query, page, diag);
}

void trace_begin(const Cli *cli) {
        _cleanup_(history_page_done) HistoryPage page = { 0 };
        TraceLog *log = cli->trace;
        Diag diag = { 0 };
        int r;

        if (!log || log->state != TRACE_WANTED)
                return;
        r = client_history(cli->client, &(HistoryQuery){ .limit = 1 }, &page, &diag);
        if (r == 0 && page.warning)
                r = diag_set(&diag, -EOPNOTSUPP, "%s", page.warning);
        if (r < 0)
                (void)cli_fail_because("Warning: there will be no trace", r, &diag);
        log->state = r < 0 ? TRACE_IMPOSSIBLE : TRACE_BEGUN;
        log->since_ms = page.n_events > 0 ? page.events[0].at_ms : 0;
        log->revision = page.revision;
}

void trace_add(const Cli *cli, const Rollout *rollout) {
        TraceLog *log = cli->trace;

        if (!log)
                return;
        FOREACH_STEP (step, rollout)
                *XARRAY_APPEND(log->steps, log->n_steps) = (TracedStep){
                        xstrdup(step->change->name), step->healthy_ms, step->change->is_global,
                        step->state == STEP_DONE, step->revert != REVERT_NONE
                };
}

static void export(const Cli *cli, bool has_failed) {
        _cleanup_(history_page_done) HistoryPage page = { 0 };
        _cleanup_(buf_done) Buf body = xbuf_make();
        Trace trace = { json_out_begin(&body) };
        Diag diag = { 0 };
        char name[64];
        int r;

        (void)snprintf(name, sizeof(name), "fleetctl %s", cli->command->name);
        trace.root = (Span){ name, trace.parent, cli->trace->at_ms, date_now_ms(),
                             has_failed ? "the rollout has failed" : NULL };
        make_ids(&trace);
        (void)fflush(stdout);
        r = read_events(cli, &page, &diag);
        r = r ?: write_trace(&trace, cli->trace, &page);
        r = r ?: send_trace(&body, &diag);
        if (r == -ERANGE)
                text_print_line(stderr, "Warning: the trace %s is incomplete: %s", trace.id,
                                diag.message);
        else if (r < 0)
                (void)cli_fail_escaped("Warning: the trace was not exported", r, &diag);
        else
                (void)fprintf(stderr, "Exported the trace %s\n", trace.id);
        if (r == 0 && *diag.message)
                text_print_line(stderr, "Warning from the collector: %s", diag.message);
}

int trace_run(Cli *cli, const Command *command) {
        TraceLog log = { .at_ms = date_now_ms() };
        int code;

        if (!cli->options.trace || strcasecmp(variable("OTEL_SDK_DISABLED") ?: "", "true") == 0)
                return command->run(cli);

        cli->trace = &log;
        code = command->run(cli);
        /* A command that had nothing to do has begun no rollout. */
        if (code == EXIT_OK && cli->client)
                trace_begin(cli);
        if (log.state == TRACE_BEGUN)
                export(cli, code != EXIT_OK);
        cli->trace = NULL;

        FOREACH_IN_ARRAY (TracedStep, step, log.steps, log.n_steps)
                free(step->name);
        free(log.steps);
        return code;
}
