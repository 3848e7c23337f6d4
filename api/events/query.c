/* SPDX-License-Identifier: Apache-2.0 */

/* The parameters of GET events. */

#include <errno.h>

#include "api/events/events.h"
#include "lib/http/server.h"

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
