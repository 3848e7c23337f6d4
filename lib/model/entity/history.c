/* SPDX-License-Identifier: Apache-2.0 */

/* Which events a query of the history selects, and the JSON of the reply. */

#include "lib/model/entity/history.h"

#include <strings.h>

#include "lib/model/json/fields.h"
#include "lib/unit/unit-name.h"

enum { ID_MIN_DIGITS = 8 /* shortest ID prefix; fewer digits may be a host name, such as "db1" */ };

static_assert(_EVENT_KIND_MAX <= 32, "HistoryQuery.kinds has a bit for each kind");

uint64_t history_event_end_ms(const Event *event) {
        if (event->kind == EVENT_GAP && event->last_ms == 0)
                return UINT64_MAX;
        return event->last_ms > event->at_ms ? event->last_ms : event->at_ms;
}

static bool has_unit(const Event *event, const char *word) {
        return event->unit && (streq(word, event->unit) || unit_glob_matches(word, event->unit));
}

static bool is_machine(const char *id, const char *hostname, const char *word) {
        const size_t n = strlen(word);

        if (id && (n >= ID_MIN_DIGITS ? begins_with(id, word) : streq(id, word)))
                return true;
        return hostname && strncasecmp(hostname, word, n) == 0 &&
               (hostname[n] == '\0' || hostname[n] == '.');
}

static bool has_machine(const Event *event, const char *word) {
        return is_machine(event->machine, event->hostname, word) ||
               is_machine(event->from, event->from_hostname, word);
}

static bool is_author(const char *by, const char *word) {
        const size_t n = strlen(word);

        return begins_with(by, word) && (by[n] == '\0' || by[n] == '@' || by[n] == ' ');
}

static bool has_author(const Event *event, const char *word) {
        const char *colon = event->by ? strchr(event->by, ':') : NULL;

        return event->by && (is_author(event->by, word) || (colon && is_author(colon + 1, word)));
}

static bool has_any(const Event *event, const StrList *words,
                    bool (*has)(const Event *event, const char *word)) {
        if (!words)
                return true;
        for (size_t i = 0; i < words->n_items; i++)
                if (has(event, words->items[i]))
                        return true;
        return words->n_items == 0;
}

bool history_query_matches(const HistoryQuery *query, const Event *event) {
        if (history_event_end_ms(event) < query->since_ms ||
            (query->until_ms > 0 && event->at_ms > query->until_ms))
                return false;
        if (event->kind == EVENT_GAP)
                return true;
        return (query->kinds == 0 || query->kinds & HISTORY_KIND(event->kind)) &&
               has_any(event, query->authors, has_author) &&
               has_any(event, query->machines, has_machine) &&
               has_any(event, query->units, has_unit);
}

static const Field page_fields[] = {
        { "events", MEMBER_ARRAY(HistoryPage, events, n_events), FIELD_ALWAYS },
        { "firstMs", MEMBER(HistoryPage, first_ms) },
        { "nextPageToken", MEMBER(HistoryPage, next_token) },
        { "recorded", MEMBER(HistoryPage, recorded) },
        { "revision", MEMBER(HistoryPage, revision) },
        { "warning", MEMBER(HistoryPage, warning) },
};
const Schema history_page_schema = { SCHEMA(HistoryPage, page_fields),
                                     LINKS({ "events", .element = &event_schema }) };
