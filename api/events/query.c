/* SPDX-License-Identifier: Apache-2.0 */

#include "api/events/query.h"

#include <inttypes.h>
#include <stdio.h>

#include "lib/base/text.h"
#include "lib/http/server.h"
#include "lib/unit/unit-name.h"

int events_parameter(const char *query, const char *name, const char *what, uint64_t *number,
                     Diag *diag) {
        _cleanup_(freep) char *text = http_query_parameter(query, name, 0);

        if (!text || events_number_parse(text, (int64_t *)number) == 0)
                return 0;
        return diag_set(diag, -EINVAL, "%s must be %s", name, what ?: "a number from 1 up");
}

int events_query_parse(const char *text, EventsQuery *ret_query, Diag *diag) {
        EventsQuery query = { .lists = http_query_has(text, "list", 0, "true"),
                              .follows = http_query_has(text, "follow", 0, "true") };

        if (events_parameter(text, "after", NULL, (uint64_t *)&query.after, diag) < 0 ||
            events_parameter(text, "back", NULL, (uint64_t *)&query.back, diag) < 0)
                return -EINVAL;
        if (query.after > 0 && query.back > 0)
                return diag_set(diag, -EINVAL, "give either after or back, not both");

        *ret_query = query;
        return 0;
}

/* GET history: its parameters, and what they rule out before any event is decoded. */

enum {
        VALUE_MAX_BYTES = 512,
        ID_DIGITS = 32, /* machine-id(5) */
};

static const char glob_characters[] = "*?[\\";

void history_request_done(HistoryRequest *request) {
        strlist_done(&request->units);
        strlist_done(&request->machines);
        strlist_done(&request->authors);
}

static int parse_list(const char *query, const char *name, StrList *list, Diag *diag) {
        for (unsigned i = 0;; i++) {
                _cleanup_(freep) char *text = http_query_parameter(query, name, i);

                if (!text)
                        return 0;
                if (i == HISTORY_QUERY_VALUES_MAX)
                        return diag_set(diag, -EINVAL, "give %s at most %d times", name,
                                        HISTORY_QUERY_VALUES_MAX);
                if (!*text || strlen(text) > VALUE_MAX_BYTES)
                        return diag_set(diag, -EINVAL, "%s must have 1 to %d bytes", name,
                                        VALUE_MAX_BYTES);
                if (strlist_add(list, text) < 0)
                        return -ENOMEM;
        }
}

static int parse_kinds(const char *query, uint32_t *kinds, Diag *diag) {
        _cleanup_(strlist_done) StrList words = { 0 };
        int r = parse_list(query, "event", &words, diag);

        /* An unknown kind, as from a later version, becomes EVENT_UNKNOWN and matches nothing. */
        for (size_t i = 0; i < words.n_items; i++)
                *kinds |= HISTORY_KIND(event_kind_from_string(words.items[i]));
        return r;
}

char *history_request_token(int64_t revision, const HistoryPosition *last) {
        return text_format("%" PRId64 "-%" PRIu64 "-%" PRIu64 "-%" PRIu64 "-%" PRIu64, revision,
                           last->end_ms, last->revision, last->batch, last->line);
}

static int parse_token(const char *query, HistoryRequest *request, Diag *diag) {
        _cleanup_(freep) char *text = http_query_parameter(query, "nextPageToken", 0);
        uint64_t parts[5] = { 0 };
        char *at = text;
        size_t n = 0;

        if (!text)
                return 0;
        for (; n < ELEMENTSOF(parts) && *at >= '0' && *at <= '9'; n++) {
                parts[n] = strtoull(at, &at, 10);
                at += n + 1 < ELEMENTSOF(parts) && *at == '-';
        }
        if (n < ELEMENTSOF(parts) || *at || parts[0] == 0 || parts[0] > INT64_MAX)
                return diag_set(diag, -EINVAL, "nextPageToken is not that of a previous page");
        request->revision = (int64_t)parts[0];
        request->before = (HistoryPosition){ parts[1], parts[2], parts[3], parts[4] };
        return 0;
}

int history_request_parse(const char *text, HistoryRequest *request, Diag *diag) {
        HistoryQuery *query = &request->query;
        uint64_t limit = HISTORY_PAGE_EVENTS_MAX;
        int r = events_parameter(text, "sinceMs", NULL, &query->since_ms, diag);

        r = r ?: events_parameter(text, "untilMs", NULL, &query->until_ms, diag);
        r = r ?: events_parameter(text, "limit", NULL, &limit, diag);
        r = r ?: parse_list(text, "unit", &request->units, diag);
        r = r ?: parse_list(text, "machine", &request->machines, diag);
        r = r ?: parse_list(text, "author", &request->authors, diag);
        r = r ?: parse_kinds(text, &query->kinds, diag);
        r = r ?: parse_token(text, request, diag);
        if (r < 0)
                return r;
        if (query->until_ms > 0 && query->until_ms < query->since_ms)
                return diag_set(diag, -EINVAL, "untilMs is before sinceMs");
        for (size_t i = 0; i < request->units.n_items; i++)
                if (!unit_glob_is_valid(request->units.items[i]))
                        return diag_set(diag, -EINVAL, "unit must be a name or a pattern");

        query->units = &request->units;
        query->machines = &request->machines;
        query->authors = &request->authors;
        query->limit = limit < HISTORY_PAGE_EVENTS_MAX ? (size_t)limit : HISTORY_PAGE_EVENTS_MAX;
        return 0;
}

/* May the batch have a unit matching `glob`? An index has whole names, and prefixes like "web@". */
static bool may_have_unit(const HistoryIndexRecord *index, const char *glob) {
        const size_t n_literal = strcspn(glob, glob_characters), n_prefix = strcspn(glob, "@") + 1;
        char prefix[VALUE_MAX_BYTES + 1];

        if (glob[n_literal] == '\0')
                return history_index_may_have(index, glob);
        if (n_prefix > n_literal)
                return true;
        memcpy(prefix, glob, n_prefix);
        prefix[n_prefix] = '\0';
        return history_index_may_have(index, prefix);
}

static bool is_whole_id(const char *word) {
        return strspn(word, "0123456789abcdef") == ID_DIGITS && word[ID_DIGITS] == '\0';
}

/* Only a full ID can be looked up in the index: a host name may lack its domain, or differ in case. */
static bool may_have_machine(const HistoryIndexRecord *index, const char *word) {
        return !is_whole_id(word) || history_index_may_have(index, word);
}

static bool may_have_any(const HistoryIndexRecord *index, const StrList *words,
                         bool (*may_have)(const HistoryIndexRecord *index, const char *word)) {
        for (size_t i = 0; i < words->n_items; i++)
                if (may_have(index, words->items[i]))
                        return true;
        return words->n_items == 0;
}

bool history_request_needs(const HistoryRequest *request, const HistoryIndexRecord *index) {
        const HistoryQuery *query = &request->query;

        if (index->last_ms < query->since_ms ||
            (query->until_ms > 0 && index->first_ms > query->until_ms) ||
            (request->revision > 0 && index->first_ms > request->before.end_ms))
                return false;
        return may_have_any(index, &request->units, may_have_unit) &&
               may_have_any(index, &request->machines, may_have_machine);
}

/* Replace `text` by the literal beginning that all words share, if that is longer. */
static void take_common_prefix(const StrList *words, char text[static HISTORY_NEEDLE_BYTES]) {
        size_t n = words->n_items > 0 ? strcspn(words->items[0], glob_characters) : 0;

        for (size_t i = 1; i < words->n_items; i++)
                while (strncmp(words->items[0], words->items[i], n) != 0)
                        n--;
        if (n > strlen(text))
                (void)snprintf(text, HISTORY_NEEDLE_BYTES, "%.*s", (int)n, words->items[0]);
}

const char *history_request_needle(const HistoryRequest *request,
                                   char text[static HISTORY_NEEDLE_BYTES]) {
        text[0] = '\0';
        take_common_prefix(&request->units, text);
        take_common_prefix(&request->authors, text);
        if (!text[0] && request->machines.n_items == 1 && is_whole_id(request->machines.items[0]))
                take_common_prefix(&request->machines, text);
        return text;
}
