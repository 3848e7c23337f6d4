/* SPDX-License-Identifier: Apache-2.0 */

/* Whatever the shortcut for plain JSON accepts, jansson accepts too, with the same result. */

#include "lib/base/macro.h"
#include "lib/model/json/in.h"
#include "tests/fuzz/fuzz.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n_bytes) {
        json_auto_t *quick = json_plain_parse((const char *)data, n_bytes);
        json_auto_t *full = quick ? json_loadb((const char *)data, n_bytes, 0, NULL) : NULL;
        _cleanup_(freep) char *quick_text = NULL, *full_text = NULL;

        if (!quick)
                return 0;
        fuzz_require(full, "a plain text is valid");

        /* json_equal() would not notice another order of the members. */
        quick_text = json_dumps(quick, 0);
        full_text = json_dumps(full, 0);
        fuzz_require(streq(quick_text, full_text), "both parsers build the same tree");
        return 0;
}
