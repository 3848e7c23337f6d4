/* SPDX-License-Identifier: Apache-2.0 */

/* The records of the history, and the filter of names in an index. */

#include "lib/model/record/history.h"

#include <inttypes.h>
#include <stdio.h>

#include "lib/base/text.h"
#include "lib/model/entity/event.h"
#include "lib/model/json/fields.h"

enum {
        NUMBER_END = 1000 * 1000 * 1000,
        FILTER_BITS_PER_NAME = 3,
        FILTER_MIN_BYTES = 16,
};

static const char digits[] = "0123456789abcdef";

static const Field head_fields[] = {
        { "atMs", MEMBER(HistoryHeadRecord, at_ms) },
        { "backupFailed", MEMBER(HistoryHeadRecord, has_failed_backup) },
        { "epoch", MEMBER(HistoryHeadRecord, epoch) },
        { "machines", MEMBER(HistoryHeadRecord, n_machines) },
        { "revision", MEMBER(HistoryHeadRecord, revision), FIELD_ALWAYS },
        { "sinceMs", MEMBER(HistoryHeadRecord, since_ms) },
};
const Schema history_head_record_schema = { SCHEMA(HistoryHeadRecord, head_fields) };

static const Field index_fields[] = {
        { "bytes", MEMBER(HistoryIndexRecord, n_bytes), FIELD_ALWAYS },
        { "firstMs", MEMBER(HistoryIndexRecord, first_ms), FIELD_ALWAYS },
        { "gap", MEMBER(HistoryIndexRecord, has_gap) },
        { "lastMs", MEMBER(HistoryIndexRecord, last_ms), FIELD_ALWAYS },
        { "names", MEMBER(HistoryIndexRecord, names) },
};
const Schema history_index_record_schema = { SCHEMA(HistoryIndexRecord, index_fields) };

void history_number_print(uint32_t number, char ret_text[static HISTORY_NUMBER_BYTES]) {
        (void)snprintf(ret_text, HISTORY_NUMBER_BYTES, "%09" PRIu32, number % NUMBER_END);
}

uint32_t history_number_parse(const char *valid_text) {
        return (uint32_t)strtoul(valid_text, NULL, 10);
}

bool history_number_is_valid(const char *text) {
        return strlen(text) == HISTORY_NUMBER_BYTES - 1 && !text[strspn(text, "0123456789")];
}

/* The filter */

/* Each 16-bit part of this hash, modulo the filter's size, selects one bit. The digest is mixed first,
 * since its low bits depend only on the low bits of each byte. */
static uint64_t name_hash(const char *name, size_t n_bytes) {
        uint64_t hash = text_digest(1, name, n_bytes);

        return ((hash ^ hash >> 32) * UINT64_C(0x9e3779b97f4a7c15)) >> 16;
}

static void filter_add(HistoryFilter *filter, const char *name, size_t n_bytes) {
        uint64_t hash = name_hash(name, n_bytes);

        for (unsigned i = 0; i < FILTER_BITS_PER_NAME; i++, hash >>= 16)
                filter->bits[hash / 8 % HISTORY_FILTER_BYTES] |= (uint8_t)(1U << hash % 8);
}

void history_filter_add(HistoryFilter *filter, const Event *event) {
        const char *const names[] = { event->unit, event->machine, event->hostname, event->from,
                                      event->from_hostname };
        const char *at = event->unit ? strchr(event->unit, '@') : NULL;

        for (size_t i = 0; i < ELEMENTSOF(names); i++)
                if (names[i])
                        filter_add(filter, names[i], strlen(names[i]));
        if (at)
                filter_add(filter, event->unit, (size_t)(at + 1 - event->unit));
}

void history_filter_print(const HistoryFilter *filter,
                          char ret_text[static 2 * HISTORY_FILTER_BYTES + 1]) {
        size_t n_bytes = HISTORY_FILTER_BYTES, n_set = 0;
        HistoryFilter folded = { 0 };

        for (size_t i = 0; i < HISTORY_FILTER_BYTES; i++)
                n_set += (size_t)__builtin_popcount(filter->bits[i]);
        /* Halve the filter as long as at most a quarter of its bits would be set. At that density, one
         * name in 64 is a false match. */
        while (n_bytes > FILTER_MIN_BYTES && n_set <= n_bytes)
                n_bytes /= 2;
        for (size_t i = 0; i < HISTORY_FILTER_BYTES; i++)
                folded.bits[i % n_bytes] |= filter->bits[i];
        for (size_t i = 0; i < n_bytes; i++) {
                ret_text[2 * i] = digits[folded.bits[i] >> 4];
                ret_text[2 * i + 1] = digits[folded.bits[i] & 15];
        }
        ret_text[2 * n_bytes] = '\0';
}

bool history_index_may_have(const HistoryIndexRecord *index, const char *name) {
        const size_t n_bytes = index->names ? strlen(index->names) / 2 : 0;
        uint64_t hash = name_hash(name, strlen(name));

        if (index->has_gap || n_bytes == 0)
                return true;
        for (unsigned i = 0; i < FILTER_BITS_PER_NAME; i++, hash >>= 16) {
                const char *digit = strchr(digits,
                                           index->names[2 * (hash / 8 % n_bytes) + (hash % 8 < 4)]);

                if (digit && !((size_t)(digit - digits) >> hash % 4 & 1))
                        return false;
        }
        return true;
}

/* Batches */

static bool is_literal(const char *text) {
        for (; *text; text++)
                if (*text < ' ' || *text > '~' || *text == '"' || *text == '\\')
                        return false;
        return true;
}

static bool contains(const char *line, size_t n_bytes, const char *text) {
        return memmem(line, n_bytes, text, strlen(text));
}

static int line_read(const char *line, size_t n_bytes, HistoryEventFn fn, void *userdata) {
        _cleanup_(event_done) Event event = { 0 };
        int r = event_decode(line, n_bytes, &event, NULL);

        if (r < 0)
                return r == -ENOMEM ? r : 0;
        return event.kind == EVENT_UNKNOWN ? 0 : fn(&event, userdata);
}

int history_batch_read(const char *text, size_t n_bytes, const char *needle, HistoryEventFn fn,
                       void *userdata) {
        const bool takes_all = !needle || !is_literal(needle);
        int r = 0;

        for (size_t at = 0, n_line; r == 0 && at < n_bytes; at += n_line + 1) {
                const char *line = text + at, *end = memchr(line, '\n', n_bytes - at);

                n_line = end ? (size_t)(end - line) : n_bytes - at;
                if (takes_all || contains(line, n_line, needle) ||
                    contains(line, n_line, "\"event\":\"gap\""))
                        r = line_read(line, n_line, fn, userdata);
        }
        return r;
}

int history_event_compare(const void *a, const void *b) {
        const Event *x = a, *y = b;

        if (x->at_ms != y->at_ms)
                return x->at_ms < y->at_ms ? -1 : 1;
        return (x->revision > y->revision) - (x->revision < y->revision);
}
