/* SPDX-License-Identifier: Apache-2.0 */

#include "api/logs/wire.h"

#include "api/events/query.h"
#include "lib/base/text.h"
#include "lib/http/server.h"
#include "lib/model/entity/event.h"
#include "lib/unit/unit-name.h"

enum { VALUE_MAX_BYTES = 1024 };

void logs_query_done(LogsQuery *query) {
        free_text(query->logs.lines);
        free_text(query->logs.since);
        free_text(query->logs.after);
        free_text(query->logs.output);
        free_text(query->logs.fields);
        free_text(query->logs.grep);
        free_text(query->machine);
        strlist_done(&query->units);
}

/* Accepts only valid unit names: journalctl and systemctl would also take patterns, paths or PIDs. */
static int parse_units(LogsQuery *query, const char *text, Diag *diag) {
        _cleanup_(freep) char *list = http_query_parameter(text, "units", 0);

        if (!list)
                return diag_set(diag, -EINVAL, "the parameter units is missing");
        for (char *rest = list, *name; (name = strsep(&rest, ","));) {
                if (query->units.n_items == LOGS_UNITS_MAX)
                        return diag_set(diag, -EINVAL, "more than %d units", LOGS_UNITS_MAX);
                if (unit_name_check(name, diag) < 0)
                        return diag_wrap(diag, -EINVAL, "units");
                if (strlist_add(&query->units, name) < 0)
                        return -ENOMEM;
        }
        return 0;
}

/* previous=true excludes since, after and follow, which could reach outside the unit's time here. */
static int parse_previous(LogsQuery *query, const char *text, Diag *diag) {
        static const char unit[] = "milliseconds since the epoch";
        LogsRequest *logs = &query->logs;

        query->is_previous = http_query_has(text, "previous", 0, "true");
        if (!query->is_previous)
                return 0;
        if (query->units.n_items > 1 || logs->since || logs->after || logs->follows)
                return diag_set(diag, -EINVAL,
                                "previous=true takes one unit, and not since, after or follow");
        logs->to_ms = UINT64_MAX;
        return events_parameter(text, "from", unit, &logs->from_ms, diag)
                       ?: events_parameter(text, "to", unit, &logs->to_ms, diag);
}

/* The values are left for journalctl to validate. */
int logs_query_parse(LogsQuery *query, const char *text, Diag *diag) {
        LogsRequest *logs = &query->logs;
        const struct {
                const char *name, **value;
        } rows[] = {
                { "after", &logs->after },   { "fields", &logs->fields },
                { "lines", &logs->lines },   { "machineID", &query->machine },
                { "output", &logs->output }, { "since", &logs->since },
                { "grep", &logs->grep },
        };

        logs->units = &query->units;
        logs->follows = http_query_has(text, "follow", 0, "true");
        logs->is_health = http_query_has(text, "health", 0, "true");
        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                *rows[i].value = http_query_parameter(text, rows[i].name, 0);
                if (*rows[i].value && strlen(*rows[i].value) > VALUE_MAX_BYTES)
                        return diag_set(diag, -EINVAL, "%s is longer than %d bytes", rows[i].name,
                                        VALUE_MAX_BYTES);
        }
        if (!logs_is_text(logs))
                return diag_set(diag, -EINVAL, "the output %s is not text: ask for json",
                                logs->output);
        return parse_units(query, text, diag) ?: parse_previous(query, text, diag);
}

char *logs_text(LogsCarry *carry, const char *bytes, size_t n_bytes) {
        size_t n = carry->n_bytes + n_bytes;
        char *text = malloc(n + 1);

        if (!text)
                return NULL;

        memcpy(mempcpy(text, carry->bytes, carry->n_bytes), bytes, n_bytes);
        for (size_t i = 0; i < n; i++)
                if (text[i] == '\0')
                        text[i] = ' ';
        carry->n_bytes = utf8_unfinished_bytes(text, n);
        n -= carry->n_bytes;
        memcpy(carry->bytes, text + n, carry->n_bytes);
        text[n] = '\0';
        return text;
}
