/* SPDX-License-Identifier: Apache-2.0 */

#include "api/list.h"

#include <ctype.h>

#include "api/scope.h"
#include "lib/unit/unit-name.h"

char *list_parameter(const HttpExchange *exchange, const char *name) {
        _cleanup_(freep) char *value = http_exchange_parameter(exchange, name, 0);

        return value && *value ? TAKE(value) : NULL;
}

bool list_parameter_is(const HttpExchange *exchange, const char *name, const char *value) {
        return http_query_has(http_exchange_query(exchange), name, 0, value);
}

bool list_can_begin_a_name(const char *prefix) {
        for (size_t i = 0; prefix && prefix[i]; i++)
                if (i == UNIT_NAME_MAX_BYTES || prefix[i] == '/' ||
                    !isgraph((unsigned char)prefix[i]))
                        return false;
        return true;
}

bool list_call_begin(ListCall *list) {
        const HttpExchange *exchange = list->call.exchange;
        _cleanup_(freep) char *text = http_exchange_parameter(exchange, "nextPageToken", 0);
        _cleanup_(freep) char *second = http_exchange_parameter(exchange, "nextPageToken", 1);
        Diag diag = { 0 };
        int r = 0;

        if (second)
                r = diag_set(&diag, -EINVAL, "too many values for page token");
        else if (text && *text)
                r = page_token_decode(text, list->call.token_limit, &list->token, &diag);
        if (r == -EINVAL)
                api_call_error(&list->call, 400, "%s", diag.message);
        else if (r < 0)
                api_call_give_up(&list->call, r);
        if (r < 0)
                return false;

        list->call.revision = list->token.revision;
        list->unit_prefix = list_parameter(exchange, "unitPrefix");
        list->machine_prefix = list_parameter(exchange, "machinePrefix");
        list->is_large = list_parameter_is(exchange, "pages", "large");
        list->is_terse = list_parameter_is(exchange, "terse", "true");
        list->is_stateless = list_parameter_is(exchange, "states", "false");
        list->wants_current = list_parameter_is(exchange, "current", "true");
        list->wants_facts = list_parameter_is(exchange, "facts", "true");
        if (list_can_begin_a_name(list->unit_prefix) && list_can_begin_a_name(list->machine_prefix))
                return true;
        api_call_proceed(&list->call, list_reply(list, (Page){ 0 }, NULL));
        return false;
}

void list_call_done(ListCall *list) {
        page_token_done(&list->token);
        free(list->unit_prefix);
        free(list->machine_prefix);
}

RegistryRange list_range(const ListCall *list, RecordKind kind, const char *last) {
        return (RegistryRange){
                .key = { .kind = kind },
                .prefix = list->kind == RECORD_UNIT ? list->unit_prefix : list->machine_prefix,
                .after = list->token.after,
                .until = last,
        };
}

static int on_page(ApiCall *call, const RegistryPage *page) {
        ListCall *list = container_of(call, ListCall, call);

        if (page->n_records == 0)
                return list_reply(list, (Page){ 0 }, *list->until ? list->until : NULL);
        return list->then(call, page);
}

static int64_t page_limit(const ListCall *list) {
        if (!list->is_large)
                return list->call.token_limit;
        if (list->kind != RECORD_UNIT)
                return LIST_LARGE_RECORDS;
        return list->is_stateless ? LIST_LARGE_STATELESS : LIST_LARGE_UNITS;
}

static int read_page(ListCall *list) {
        RegistryRange range = list_range(list, list->kind, *list->until ? list->until : NULL);

        range.limit = page_limit(list);
        return api_call_read(&list->call, &range, on_page);
}

static int on_skipped(ApiCall *call, const RegistryPage *page) {
        ListCall *list = container_of(call, ListCall, call);

        if (!page->more || page->n_records == 0)
                return list_reply(list, (Page){ 0 }, NULL);
        list->token.after = api_key_text(&page->records[page->n_records - 1].key);
        if (!list->token.after)
                return -ENOMEM;
        return read_page(list);
}

int list_read(ListCall *list, RecordKind kind, ApiReadStep then) {
        RegistryRange range;

        list->kind = kind;
        list->then = then;
        if (list->token.page <= 1)
                return read_page(list);

        /* A fleet 1.0 token has only a page number: read the earlier pages' keys to skip them. */
        range = list_range(list, kind, NULL);
        range.limit = (int64_t)(list->token.page - 1) * list->call.token_limit;
        range.keys_only = true;
        return api_call_read(&list->call, &range, on_skipped);
}

size_t list_cut(const ListCall *list, const RegistryPage *page) {
        size_t n = 0;

        for (size_t n_bytes = 0;
             n < page->n_records && (!list->is_large || n_bytes < LIST_LARGE_BYTES); n++) {
                const Record *record = &page->records[n];

                n_bytes += LIST_ENTRY_BYTES + record->n_text_bytes +
                           (record->key.unit ? strlen(record->key.unit) : 0);
        }
        return n;
}

/* Drops what the client may not see. States are only swapped, since the caller may own them. */
static void drop_unseen(const ApiCall *call, Page *page) {
        size_t n_units = 0, n_states = 0;

        for (size_t i = 0; i < page->n_units; i++)
                if (api_call_sees_unit(call, page->units[i].name))
                        page->units[n_units++] = page->units[i];
        for (size_t i = 0; i < page->n_states; i++) {
                const UnitState state = page->states[i];

                page->states[i] = page->states[n_states];
                page->states[n_states] = state;
                n_states += api_call_sees_unit(call, state.name);
        }
        page->n_units = n_units;
        page->n_states = n_states;
}

/* A list that is not read by list_read() must itself end its pages at units that the client sees. */
static char *make_token(const ListCall *list, const char *last) {
        _cleanup_(freep) char *key = NULL;

        if (list->then && list->kind == RECORD_UNIT)
                key = api_call_hide_key(&list->call, last, last);
        else if (list->then)
                key = api_call_hide_machine_key(&list->call, last);
        else
                key = strdup(last);
        return key ? page_token_encode(list->call.token_limit, list->call.revision, key) : NULL;
}

int list_reply(ListCall *list, Page page, const char *last) {
        _cleanup_(freep) char *token = NULL;

        drop_unseen(&list->call, &page);
        if (last)
                token = make_token(list, last);
        page.next_page_token = token;
        page.is_limited = list->kind == RECORD_MACHINE && api_call_hides_machines(&list->call);
        page.is_terse = list->is_terse && page.n_states > 0;
        for (size_t i = 0; !list->wants_facts && i < page.n_states; i++)
                page.states[i].facts = (UnitFacts){ 0 };
        if (last && !token)
                return -ENOMEM;
        return api_call_reply_value(&list->call, &page_schema, &page);
}

UnitState list_state_of(const Record *record) {
        return (UnitState){
                .name = record->key.unit,
                .machine_id = record->key.machine,
                .hash = record->state.hash,
                .load = record->state.load,
                .active = record->state.active,
                .sub = record->state.sub,
                .why = state_record_reason(&record->state),
                .wait_cause = record->state.why ? WAIT_CAUSE_NONE
                                                : state_record_wait_cause(&record->state),
                .fell = record->state.fell,
                .is_differing = record->state.is_differing,
                .is_stale = record->state.is_stale,
                .is_stopped = record->state.is_stopped,
                .is_unready = record->state.is_unready,
                .has_closed_port = record->state.has_closed_port,
                .stop_cause = record->state.stop_cause,
                .excluded = record->state.excluded,
                .data_warning = record->state.data_warning,
                .due = record->state.due,
                .secrets = record->state.secrets,
                .relations = record->state.relations,
                .facts = record->state.facts,
        };
}

void list_bound_states(const char *after, char ret_until[static 3]) {
        *ret_until = '\0';
        for (const char *digit = "0123456789abcde"; after && *digit && !*ret_until; digit++) {
                const char until[] = { *digit, '~', '\0' };

                if (strcmp(until, after) > 0)
                        memcpy(ret_until, until, sizeof(until));
        }
}

const char *list_machine_of(const PlacementRecord *placement) {
        if (placement->machine || placement->left.n_items == 0)
                return placement->machine;
        return placement->left.items[0];
}
