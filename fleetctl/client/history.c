/* SPDX-License-Identifier: Apache-2.0 */

/* The server sends the latest events first. A list of units, machines or authors that is too long for a
 * request is left out of it, and the events are filtered here instead. */

#include <inttypes.h>
#include <strings.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/client/api.h"
#include "fleetctl/client/client.h"
#include "lib/base/collections/foreach.h"
#include "lib/model/machine-name.h"

enum {
        ATTEMPTS = 3, /* start over if the store is compacted between two pages */
        LIST_MAX_BYTES = PATH_MAX_BYTES / 4,
};

/* Appends the list as query parameters. Returns false, and appends nothing, if it is too long. */
static bool append_list(Buf *text, const char *name, const StrList *list) {
        _cleanup_(buf_done) Buf part = xbuf_make();

        for (size_t i = 0; list && i < list->n_items; i++)
                api_append_parameter(&part, name, list->items[i]);
        if (part.n_bytes > LIST_MAX_BYTES || (list && list->n_items > HISTORY_QUERY_VALUES_MAX))
                return false;
        xbuf_append(text, part.data, part.n_bytes);
        return true;
}

static void append_query(Buf *text, const HistoryQuery *query, const HistoryPage *all) {
        size_t limit = query->limit - all->n_events;
        bool is_whole;

        xbuf_printf(text, "?sinceMs=%" PRIu64, query->since_ms ?: 1);
        if (query->until_ms > 0)
                xbuf_printf(text, "&untilMs=%" PRIu64, query->until_ms);
        is_whole = append_list(text, "&unit=", query->units);
        is_whole &= append_list(text, "&machine=", query->machines);
        is_whole &= append_list(text, "&author=", query->authors);
        for (EventKind kind = 0; kind < _EVENT_KIND_MAX; kind++)
                if (query->kinds & HISTORY_KIND(kind))
                        api_append_parameter(text, "&event=", event_kind_to_string(kind));
        if (query->limit > 0 && limit < HISTORY_PAGE_EVENTS_MAX && is_whole)
                xbuf_printf(text, "&limit=%zu", limit);
        if (all->next_token)
                api_append_parameter(text, "&nextPageToken=", all->next_token);
}

static bool is_full(const HistoryQuery *query, const HistoryPage *all) {
        return query->limit > 0 && all->n_events == query->limit;
}

static void take_page(const HistoryQuery *query, HistoryPage *page, HistoryPage *all) {
        if (!all->next_token) {
                all->first_ms = page->first_ms;
                all->recorded = page->recorded;
                all->revision = page->revision;
                all->warning = TAKE(page->warning);
        }
        free_text(all->next_token);
        all->next_token = TAKE(page->next_token);

        for (size_t i = 0; i < page->n_events && !is_full(query, all); i++) {
                Event *event = &page->events[i];

                if (event->kind == EVENT_UNKNOWN || !history_query_matches(query, event))
                        continue;
                *XARRAY_APPEND(all->events, all->n_events) = *event;
                *event = (Event){ 0 };
        }
}

static int read_page(Client *client, const HistoryQuery *query, HistoryPage *all, Diag *diag) {
        _cleanup_(history_page_done) HistoryPage page = { 0 };
        ClientCall call = { "GET", "history", .reads = { &history_page_schema, &page } };
        _cleanup_(buf_done) Buf text = xbuf_make();
        int r;

        append_query(&text, query, all);
        call.query = text.data;
        r = client_call(client, &call, diag);
        if (r < 0)
                return call.status == HTTP_STATUS_GONE ? -ESTALE : r;
        take_page(query, &page, all);
        return 0;
}

/* Events of one revision and time keep the order in which they were written, which is the reverse of
 * the reply's. */
static int compare_in_place(const void *a, const void *b) {
        const Event *x = *(const Event *const *)a, *y = *(const Event *const *)b;

        return history_event_compare(x, y) ?: (x < y) - (x > y);
}

static void sort_events(HistoryPage *all) {
        _cleanup_(freep) const Event **order = xcalloc(all->n_events, sizeof(const Event *));
        Event *sorted = xcalloc(all->n_events, sizeof(*sorted));

        for (size_t i = 0; i < all->n_events; i++)
                order[i] = &all->events[i];
        ARRAY_SORT(order, all->n_events, compare_in_place);
        for (size_t i = 0; i < all->n_events; i++)
                sorted[i] = *order[i];
        free(all->events);
        all->events = sorted;
}

int client_history(Client *client, const HistoryQuery *query, HistoryPage *ret_page, Diag *diag) {
        int r = -ESTALE;

        *ret_page = (HistoryPage){ 0 };
        for (int i = 0; i < ATTEMPTS && r == -ESTALE; i++) {
                history_page_done(ret_page);
                *diag = (Diag){ 0 };
                do
                        r = read_page(client, query, ret_page, diag);
                while (r == 0 && ret_page->next_token && !is_full(query, ret_page));
        }
        if (r == 0 && ret_page->n_events > 1)
                sort_events(ret_page);
        return r;
}

/* A machine with a host name. Both strings are borrowed. */
typedef struct Named {
        const char *hostname, *id;
} Named;

static int compare_named(const void *a, const void *b) {
        return strcasecmp(((const Named *)a)->hostname, ((const Named *)b)->hostname);
}

/* Append the host names that several machines have. */
static void find_shared(const HistoryPage *page, const Page *known, StrList *shared) {
        _cleanup_(freep)
                Named *all = xcalloc(2 * page->n_events + known->n_machines + 1, sizeof(*all));
        size_t n = 0;

        FOREACH_IN_ARRAY (const Event, event, page->events, page->n_events) {
                if (event->hostname && event->machine)
                        all[n++] = (Named){ event->hostname, event->machine };
                if (event->from_hostname && event->from)
                        all[n++] = (Named){ event->from_hostname, event->from };
        }
        FOREACH_IN_ARRAY (const Machine, machine, known->machines, known->n_machines)
                if (machine_hostname(machine))
                        all[n++] = (Named){ machine_hostname(machine), machine->id };

        ARRAY_SORT(all, n, compare_named);
        for (size_t i = 1; i < n; i++)
                if (compare_named(&all[i - 1], &all[i]) == 0 && !streq(all[i - 1].id, all[i].id))
                        xstrlist_add_once(shared, all[i].hostname);
}

static void name_machine(const StrList *shared, const char *id, const char **hostname) {
        bool is_shared = false;
        char *name;

        if (!id)
                return;
        for (size_t i = 0; i < shared->n_items && !is_shared; i++)
                is_shared = machine_hostnames_equal(shared->items[i], *hostname);
        name = xstrdup(machine_name(id, *hostname, is_shared).text);
        free_text(*hostname);
        *hostname = name;
}

void history_name_machines(HistoryPage *page, const Page *known) {
        _cleanup_(strlist_done) StrList shared = { 0 };

        find_shared(page, known, &shared);
        FOREACH_IN_ARRAY (Event, event, page->events, page->n_events) {
                name_machine(&shared, event->machine, &event->hostname);
                name_machine(&shared, event->from, &event->from_hostname);
        }
}
