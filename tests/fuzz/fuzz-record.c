/* SPDX-License-Identifier: Apache-2.0 */

/* Runs the decoders of all records on each input. A record that one accepts must encode to a text
 * that it accepts again, with the same result. */

#include "lib/model/record/event.h"
#include "tests/fuzz/fuzz.h"

static void check_promises(RecordKind kind, const Record *record) {
        const Metadata *metadata = &record->metadata;

        if (kind == RECORD_STATE)
                fuzz_require(record->state.load && record->state.active && record->state.sub,
                             "states are never NULL");
        if (kind == RECORD_INDEX)
                (void)history_index_may_have(&record->index, "a.service");
        for (size_t i = 1; kind == RECORD_METADATA && i < metadata->n_entries; i++)
                fuzz_require(strcmp(metadata->entries[i - 1].key, metadata->entries[i].key) < 0,
                             "metadata is sorted");
}

/* Decodes a record and encodes a copy of it; NULL if it was rejected. The caller frees the text. */
static char *recode(RecordKind kind, const char *json, size_t n_bytes) {
        const Schema *schema = record_format(kind)->schema;
        Record record, copy;
        char *text = NULL;
        Diag diag = { 0 };
        int r = schema_decode(schema, json, n_bytes, record.value, &diag);

        if (r < 0) {
                fuzz_require(r == -EBADMSG && *diag.message, "a refusal has a reason");
                return NULL;
        }
        check_promises(kind, &record);
        fuzz_require(schema_copy(schema, record.value, copy.value) == 0 &&
                             schema_equals(schema, record.value, copy.value),
                     "a copy is equal");
        schema_done(schema, record.value);
        fuzz_require(schema_encode(schema, copy.value, &text) == 0, "a record can be encoded");
        schema_done(schema, copy.value);
        return text;
}

static int check_entry(Event *entry, void *userdata) {
        char names[2 * HISTORY_FILTER_BYTES + 1];

        history_filter_add(userdata, entry);
        history_filter_print(userdata, names);
        fuzz_require(!entry->unit || history_index_may_have(&(HistoryIndexRecord){ .names = names },
                                                            entry->unit),
                     "an index has the names of its batch");
        return 0;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n_bytes) {
        HistoryFilter filter = { 0 };

        (void)history_batch_read((const char *)data, n_bytes, n_bytes % 2 ? "a" : NULL, check_entry,
                                 &filter);
        for (RecordKind kind = 0; kind < _RECORD_KIND_MAX; kind++) {
                _cleanup_(freep) char *text = NULL, *again = NULL;

                if (record_format(kind)->schema)
                        text = recode(kind, (const char *)data, n_bytes);
                if (!text)
                        continue;
                again = recode(kind, text, strlen(text));
                fuzz_require(again && streq(text, again), "an encoded record decodes to itself");
        }
        return 0;
}
