/* SPDX-License-Identifier: Apache-2.0 */

/* The query of GET events: a refusal has a reason, and an accepted one names one start. */

#include "api/events/query.h"
#include "tests/fuzz/fuzz.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n_bytes) {
        _cleanup_(freep) char *text = fuzz_string(data, n_bytes);
        EventsQuery query;
        Diag diag = { 0 };

        if (events_query_parse(text, &query, &diag) < 0) {
                fuzz_require(diag.message[0], "what is refused has a reason");
                return 0;
        }
        fuzz_require(query.after >= 0 && query.after < INT64_MAX && query.back >= 0,
                     "numbers are in range");
        fuzz_require(query.after == 0 || query.back == 0, "there is one start");
        return 0;
}
