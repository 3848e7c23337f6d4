/* SPDX-License-Identifier: Apache-2.0 */

/* fleetctl.conf, and its list of endpoints. */

#include <errno.h>

#include "fleetctl/client/http/endpoint.h"
#include "fleetctl/options/settings.h"
#include "lib/base/log.h"
#include "tests/fuzz/fuzz.h"

static void check_endpoints(const char *text) {
        _cleanup_(endpoint_queue_done) EndpointQueue others = { 0 };
        _cleanup_(endpoint_done) Endpoint current = { 0 };
        Diag diag = { 0 };
        const char *first;

        if (endpoint_parse_list(text, &current, &others, &diag) < 0) {
                fuzz_require(*diag.message, "a refusal has a reason");
                return;
        }
        first = current.text;
        for (size_t i = 0; others.n_items > 0 && i <= others.n_items; i++) {
                endpoint_queue_rotate(&others, &current);
                fuzz_require(current.base_url && (current.text == first) == (i == others.n_items),
                             "each has its turn before the first comes again");
        }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n_bytes) {
        _cleanup_(settings_done) Settings settings = { 0 };
        _cleanup_(freep) char *text = calloc(1, n_bytes + 1);
        Options options = { 0 };
        Diag diag = { 0 };
        int r;

        log_set_max_priority(LOG_ERR);
        fuzz_require(text, "there is memory");
        memcpy(text, data, n_bytes);
        r = settings_parse(&settings, "/c/fleetctl.conf", "/h", text, n_bytes, &diag);
        if (r < 0) {
                fuzz_require(r == -EINVAL && begins_with(diag.message, "/c/fleetctl.conf:"),
                             "a refusal says where");
                return 0;
        }

        settings_apply(&settings, &options);
        fuzz_require(!options.key_file || !*options.key_file || *options.key_file == '/',
                     "paths are absolute");
        if (options.remembered_endpoint)
                check_endpoints(options.remembered_endpoint);
        return 0;
}
