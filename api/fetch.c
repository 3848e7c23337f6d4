/* SPDX-License-Identifier: Apache-2.0 */

/* Reading many records at once, with a limited number of reads in flight.
 *
 * Each slot reads one item after another. After the first failure no further reads start. The fetch
 * ends when the reads in flight have ended; then the call continues or fails.
 *
 * A request costs etcd as much as dozens of records in a reply, and more while others write. So many
 * units are first read as one range of names, the span. That read has a limit, in case many unwanted
 * units lie in the range. The slots then read the items that the span did not reach. */

#include <assert.h>
#include <stdio.h>

#include "api/api-private.h"
#include "lib/unit/unit-name.h"

enum {
        SPAN_ITEMS_MIN = 32,
        SPAN_RECORDS_PER_ITEM = 2,
};

struct ApiFetchSpan {
        RecordKind kind;
        int64_t revision;
        char after[UNIT_NAME_MAX_BYTES + 1], until[UNIT_NAME_MAX_BYTES + 1];
};

struct ApiFetchSlot {
        RegistryRead read;
        ApiCall *call; /* borrowed */
        size_t i;
};

static void on_item(RegistryRead *read, int status, const RegistryPage *page);

static RegistryRange item_range(ApiCall *call, size_t i) {
        RegistryRange range = { 0 };

        call->fetch.range(call, i, &range);
        range.revision = range.revision ?: call->revision;
        return range;
}

static bool span_fits(const ApiFetchSpan *span, const RegistryRange *range) {
        return range->key.kind == span->kind && range->key.unit && !range->keys_only &&
               range->revision == span->revision && strlen(range->key.unit) < sizeof(span->until);
}

static bool span_has(const ApiFetchSpan *span, const RegistryRange *range) {
        return span && span_fits(span, range) && strcmp(range->key.unit, span->after) > 0 &&
               strcmp(range->key.unit, span->until) <= 0;
}

/* Start reading the next item in this slot, if there is one. */
static void slot_continue(ApiFetchSlot *slot) {
        ApiFetch *fetch = &slot->call->fetch;
        RegistryRange range;
        int r;

        do {
                if (fetch->status != 0 || fetch->next == fetch->n_items)
                        return;
                slot->i = fetch->next++;
                range = item_range(slot->call, slot->i);
        } while (span_has(fetch->span, &range));

        r = registry_read(slot->call->api->registry, &slot->read, &range, on_item);
        if (r != 0)
                fetch->status = r;
        else
                fetch->n_pending++;
}

static void fetch_end(ApiCall *call) {
        ApiFetch *fetch = &call->fetch;

        free(TAKE(fetch->slots));
        free(TAKE(fetch->span));
        if (call->is_cancelled)
                api_call_ended_one(call);
        else
                api_call_proceed(call, fetch->status ?: fetch->then(call));
}

static void on_item(RegistryRead *read, int status, const RegistryPage *page) {
        ApiFetchSlot *slot = container_of(read, ApiFetchSlot, read);
        ApiCall *call = slot->call;
        ApiFetch *fetch = &call->fetch;

        fetch->n_pending--;
        api_call_note_page(call, page);
        if (status == 0 && fetch->status == 0)
                status = fetch->take(call, slot->i, page);
        if (status != 0 && fetch->status == 0) {
                fetch->status = status;
                api_fetch_cancel(fetch);
        }

        slot_continue(slot);
        if (fetch->n_pending == 0)
                fetch_end(call);
}

static size_t count_slots(const ApiFetch *fetch) {
        return fetch->n_items < API_FETCH_MAX ? fetch->n_items : API_FETCH_MAX;
}

static void start_slots(ApiCall *call) {
        for (size_t i = 0; i < count_slots(&call->fetch); i++)
                slot_continue(&call->fetch.slots[i]);
        if (call->fetch.n_pending == 0)
                fetch_end(call);
}

static int compare_name(const void *name, const void *record) {
        return strcmp(name, ((const Record *)record)->key.unit);
}

static void on_span(RegistryRead *read, int status, const RegistryPage *page) {
        ApiCall *call = container_of(read, ApiFetchSlot, read)->call;
        ApiFetch *fetch = &call->fetch;

        fetch->n_pending--;
        fetch->status = fetch->status ?: status;
        if (fetch->status == 0 && page->more)
                (void)snprintf(fetch->span->until, sizeof(fetch->span->until), "%s",
                               page->records[page->n_records - 1].key.unit);
        for (size_t i = 0; fetch->status == 0 && i < fetch->n_items; i++) {
                const RegistryRange range = item_range(call, i);
                RegistryPage one = { .revision = page->revision };

                if (!span_has(fetch->span, &range))
                        continue;
                one.records = bsearch(range.key.unit, page->records, page->n_records,
                                      sizeof(Record), compare_name);
                one.n_records = one.records ? 1 : 0;
                fetch->status = fetch->take(call, i, &one);
        }
        start_slots(call);
}

/* Sets `span` to the range of names of the items that have the first item's kind. A range excludes its
 * lower bound, so a slot reads that item. Returns whether the span covers enough items. */
static bool span_plan(ApiCall *call, ApiFetchSpan *span) {
        const RegistryRange first = item_range(call, 0);
        size_t n = 0;

        if (first.key.kind != RECORD_UNIT && first.key.kind != RECORD_VERSIONS &&
            first.key.kind != RECORD_PLACEMENT)
                return false;
        *span = (ApiFetchSpan){ .kind = first.key.kind, .revision = first.revision };
        for (size_t i = 0; i < call->fetch.n_items; i++) {
                const RegistryRange range = item_range(call, i);

                if (!span_fits(span, &range))
                        continue;
                if (n++ == 0 || strcmp(range.key.unit, span->after) < 0)
                        (void)snprintf(span->after, sizeof(span->after), "%s", range.key.unit);
                if (strcmp(range.key.unit, span->until) > 0)
                        (void)snprintf(span->until, sizeof(span->until), "%s", range.key.unit);
        }
        return n >= SPAN_ITEMS_MIN && !streq(span->after, span->until);
}

/* Starts reading the span, if the items are worth one. Returns 0 or a negative errno. */
static int span_read(ApiCall *call) {
        ApiFetch *fetch = &call->fetch;
        const int64_t limit = (int64_t)fetch->n_items * SPAN_RECORDS_PER_ITEM;
        ApiFetchSpan span;
        int r;

        if (fetch->n_items < SPAN_ITEMS_MIN || !span_plan(call, &span))
                return 0;
        fetch->span = malloc(sizeof(span));
        if (!fetch->span)
                return -ENOMEM;
        *fetch->span = span;
        r = registry_read(call->api->registry, &fetch->slots[0].read,
                          &(RegistryRange){
                                  .key.kind = span.kind,
                                  .after = span.after,
                                  .until = span.until,
                                  .revision = span.revision,
                                  .limit = limit < STORE_PAGE_KEYS ? limit : STORE_PAGE_KEYS,
                          },
                          on_span);
        if (r == 0)
                fetch->n_pending++;
        return r;
}

int api_call_fetch(ApiCall *call, size_t n_items, ApiFetchRange range, ApiFetchTake take,
                   ApiStep then) {
        ApiFetch *fetch = &call->fetch;

        assert(fetch->n_pending == 0);

        *fetch = (ApiFetch){ .n_items = n_items, .range = range, .take = take, .then = then };
        if (n_items == 0)
                return then(call);

        fetch->slots = calloc(count_slots(fetch), sizeof(ApiFetchSlot));
        if (!fetch->slots)
                return -ENOMEM;

        for (size_t i = 0; i < count_slots(fetch); i++) {
                fetch->slots[i].call = call;
                fetch->slots[i].read.is_awaited = true;
        }
        fetch->status = span_read(call);
        if (fetch->n_pending == 0)
                start_slots(call);
        return 0;
}

void api_fetch_cancel(ApiFetch *fetch) {
        if (fetch->status == 0)
                fetch->status = -ECANCELED;
        for (size_t i = 0; fetch->slots && i < count_slots(fetch); i++)
                registry_read_cancel(&fetch->slots[i].read);
}
