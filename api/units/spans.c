/* SPDX-License-Identifier: Apache-2.0 */

/* Numbers the networks with Span=true, in the transaction that creates them.
 *
 * Containers outlast the record of their network if that is destroyed, or missing in a restored store.
 * Their endpoints then still have the number. So a network gets the number that endpoints give it, and
 * none that they give another. The search begins at a hash of the name, so that this mostly holds even
 * for the containers of a machine that is away. */

#include "api/units/write.h"
#include "lib/base/collections/foreach.h"
#include "lib/base/text.h"
#include "lib/unit/span.h"

/* A network that needs a number. */
typedef struct NewSpan {
        const UnitWrite *change;
        int number; /* -1 = none yet */
} NewSpan;

struct Spans {
        ApiStep then;
        bool is_given[SPAN_NETWORKS_MAX];  /* by a record, or by this request */
        bool is_in_use[SPAN_NETWORKS_MAX]; /* by a container */
        StrList numbered;                  /* the units with a record */
        NewSpan news[SPAN_NETWORKS_MAX];
        size_t n_news;
        int64_t network_revision; /* of the record that turns the network between machines on */
};

Spans *spans_free(Spans *spans) {
        if (spans)
                strlist_done(&spans->numbered);
        free(spans);
        return NULL;
}

static bool brings_network(const UnitWrite *change) {
        return quadlet_kind(change->asked.name) == QUADLET_NETWORK && change->puts_file &&
               unit_write_content(change);
}

static int refuse(WriteCall *write, const UnitWrite *change, const char *message) {
        write->refusal = diag_set(&write->refusal_diag, 409, "%s", message);
        write->i_refused = (size_t)(change - write->changes);
        return write->spans->then(&write->call);
}

static int refuse_too_many(WriteCall *write, const UnitWrite *change) {
        Diag diag = { 0 };

        diag_set(
                &diag, 0,
                "a cluster can have at most %d networks with Span=true: destroy one, and its containers",
                SPAN_NETWORKS_MAX);
        return refuse(write, change, diag.message);
}

static int choose_numbers(ApiCall *call) {
        WriteCall *write = write_of(call);
        Spans *spans = write->spans;

        FOREACH_IN_ARRAY (NewSpan, span, spans->news, spans->n_news) {
                const char *name = span->change->asked.name;
                const uint64_t first = text_digest(1, name, strlen(name)) >> 32;

                for (unsigned i = 0; span->number < 0 && i < SPAN_NETWORKS_MAX; i++) {
                        const int number = (int)((first + i) % SPAN_NETWORKS_MAX);

                        if (!spans->is_given[number] && !spans->is_in_use[number])
                                span->number = number;
                }
                if (span->number < 0)
                        return refuse_too_many(write, span->change);
                spans->is_given[span->number] = true;
        }
        return spans->then(call);
}

static int take_endpoint(ApiCall *call, const Record *record) {
        const StrList *lines = &record->endpoint.networks;
        Spans *spans = write_of(call)->spans;
        SpanMember member;

        for (size_t i = 0; i < lines->n_items; i++) {
                if (!span_member_parse(lines->items[i], &member))
                        continue;
                spans->is_in_use[member.number] = true;
                FOREACH_IN_ARRAY (NewSpan, span, spans->news, spans->n_news)
                        if (span->number < 0 && !spans->is_given[member.number] &&
                            streq(span->change->asked.name, member.network)) {
                                span->number = (int)member.number;
                                spans->is_given[member.number] = true;
                        }
        }
        return 0;
}

static int on_network(ApiCall *call, const Record *record) {
        const RegistryRange range = { .key.kind = RECORD_ENDPOINT, .limit = STORE_PAGE_KEYS };
        WriteCall *write = write_of(call);

        if (!record || !network_is_on(&record->network))
                return refuse(
                        write, write->spans->news->change,
                        "Span=true needs the network between machines: run 'fleetctl network on' first");
        write->spans->network_revision = record->mod_revision;
        return api_call_scan(call, (ApiScan){ range, take_endpoint, choose_numbers });
}

static int on_spans(ApiCall *call) {
        WriteCall *write = write_of(call);
        Spans *spans = write->spans;

        FOREACH_IN_ARRAY (const UnitWrite, change, write->changes, write->n_changes) {
                const char *name = change->asked.name;

                if (!brings_network(change) ||
                    span_is_set(unit_write_content(change)) == strlist_has(&spans->numbered, name))
                        continue;
                if (change->former)
                        return refuse(write, change, span_is_fixed);
                if (!span_is_set(unit_write_content(change)))
                        continue;
                if (spans->n_news == SPAN_NETWORKS_MAX)
                        return refuse_too_many(write, change);
                spans->news[spans->n_news++] = (NewSpan){ change, -1 };
        }
        if (spans->n_news == 0)
                return spans->then(call);
        return api_call_get(call, (RecordKey){ RECORD_NETWORK }, on_network);
}

/* A damaged record is replaced when its network is submitted again. */
static int take_span(ApiCall *call, const Record *record) {
        Spans *spans = write_of(call)->spans;

        if (record->is_bad)
                return 0;
        spans->is_given[record->span.number] = true;
        return strlist_add(&spans->numbered, record->key.unit);
}

int write_check_spans(ApiCall *call, ApiStep then) {
        const RegistryRange range = { .key.kind = RECORD_SPAN, .limit = STORE_PAGE_KEYS };
        WriteCall *write = write_of(call);
        bool is_concerned = false;

        write->spans = spans_free(write->spans);
        FOREACH_IN_ARRAY (const UnitWrite, change, write->changes, write->n_changes)
                is_concerned |= brings_network(change) &&
                                (change->former || span_is_set(unit_write_content(change)));
        if (!is_concerned)
                return then(call);
        write->spans = calloc(1, sizeof(*write->spans));
        if (!write->spans)
                return -ENOMEM;
        write->spans->then = then;
        return api_call_scan(call, (ApiScan){ range, take_span, on_spans });
}

size_t write_count_spans(const WriteCall *write) {
        return write->spans ? write->spans->n_news : 0;
}

void write_put_spans(const WriteCall *write, RegistryWrite *txn) {
        if (write_count_spans(write) == 0)
                return;
        registry_write_if_modified_at(txn, (RecordKey){ RECORD_NETWORK },
                                      write->spans->network_revision);
        registry_write_if_unchanged_since(txn, (RecordKey){ RECORD_SPAN }, "", "\xff",
                                          write->call.revision);
        FOREACH_IN_ARRAY (const NewSpan, span, write->spans->news, write->spans->n_news)
                registry_write_put(txn,
                                   &(Record){ { RECORD_SPAN, .unit = span->change->asked.name },
                                              .span.number = (uint32_t)span->number });
}
