/* SPDX-License-Identifier: Apache-2.0 */

#include "api/logs/previous.h"

#include <errno.h>

#include "lib/model/record/history.h"

void previous_done(PreviousCall *previous) {
        free(TAKE(previous->batches));
        previous->n_batches = 0;
        stays_done(&previous->stays);
}

static int on_event(Event *event, void *userdata) {
        PreviousCall *previous = userdata;

        if (event->kind != EVENT_GAP && !streq_optional(event->unit, previous->unit))
                return 0;
        return stays_note(&previous->stays, event, previous->call.api->options.machine);
}

static void batch_range(ApiCall *call, size_t i, RegistryRange *range) {
        PreviousCall *previous = container_of(call, PreviousCall, call);

        history_number_print(previous->batches[i], previous->number);
        range->key = (RecordKey){ .kind = RECORD_BATCH, .unit = previous->number };
        range->revision = previous->revision;
}

static int batch_take(ApiCall *call, size_t i, const RegistryPage *page) {
        PreviousCall *previous = container_of(call, PreviousCall, call);
        const Record *record = page->records;

        (void)i;
        if (page->n_records == 0 || record->is_bad)
                return 0;
        return history_batch_read(record->text, record->n_text_bytes, previous->unit, on_event,
                                  previous);
}

static void on_batches(ApiCall *call) {
        PreviousCall *previous = container_of(call, PreviousCall, call);

        if (stays_find(&previous->stays, previous->first_ms) < 0)
                api_call_fail(call, -ENOMEM);
        else
                previous->then(call);
}

static void on_indexes(ApiCall *call, const RegistryPage *page) {
        PreviousCall *previous = container_of(call, PreviousCall, call);

        previous->revision = page->revision;
        previous->batches = calloc(page->n_records + 1, sizeof(*previous->batches));
        if (!previous->batches) {
                api_call_fail(call, -ENOMEM);
                return;
        }
        for (size_t i = 0; i < page->n_records; i++) {
                const Record *record = &page->records[i];

                if (!record->is_bad && history_index_may_have(&record->index, previous->unit))
                        previous->batches[previous->n_batches++] = history_number_parse(
                                record->key.unit);
        }
        api_call_fetch(call, previous->n_batches, batch_range, batch_take, on_batches);
}

static void on_head(ApiCall *call, const RegistryPage *page) {
        PreviousCall *previous = container_of(call, PreviousCall, call);

        if (page->n_records > 0 && !page->records->is_bad)
                previous->first_ms = page->records->head.since_ms;
        api_call_read(call, &(RegistryRange){ .key = { .kind = RECORD_INDEX } }, on_indexes);
}

void previous_read(PreviousCall *previous, const char *unit, ApiStep then) {
        previous_done(previous);
        previous->unit = unit;
        previous->then = then;
        api_call_read(&previous->call, &(RegistryRange){ .key = { .kind = RECORD_HEAD } }, on_head);
}
