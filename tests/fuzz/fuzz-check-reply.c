/* SPDX-License-Identifier: Apache-2.0 */

/* What a service answers to a health check: the status does not depend on how the bytes arrive, and
 * what is quoted of them is one line of UTF-8. */

#include "lib/base/text.h"
#include "lib/host/files/check.h"
#include "programs/health/reply.h"
#include "tests/fuzz/fuzz.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n_bytes) {
        const char *bytes = (const char *)data;
        ReplyStatus whole = { 0 }, part = { 0 };
        const int r = reply_parse(bytes, n_bytes, &whole);
        const int early = reply_parse(bytes, n_bytes / 2, &part);
        char text[CHECK_TEXT_BYTES];

        fuzz_require(early == -EAGAIN || (early == r && (r < 0 || part.code == whole.code)),
                     "later bytes do not change the outcome");
        fuzz_require(r < 0 || (whole.text >= bytes && whole.text + whole.n_bytes < bytes + n_bytes),
                     "the status lies within the reply");

        check_clean_text(bytes, n_bytes, text);
        for (const char *c = text; *c; c += utf8_sequence_bytes(c, 4))
                fuzz_require((unsigned char)*c >= ' ' && utf8_sequence_bytes(c, 4) > 0,
                             "the text is plain");
        return 0;
}
