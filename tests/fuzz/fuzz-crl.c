/* SPDX-License-Identifier: Apache-2.0 */

/* A CA file with CRLs, whose first certificate is checked against them: without a CRL, nothing is
 * revoked. */

#include <errno.h>

#include "lib/base/macro.h"
#include "lib/pki/crl-check.h"
#include "tests/fuzz/fuzz.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n_bytes) {
        _cleanup_(freep) char *text = calloc(1, n_bytes + 1);
        _cleanup_(crls_done) Crls crls = { 0 };

        fuzz_require(text, "there is memory");
        if (n_bytes > 0)
                memcpy(text, data, n_bytes);
        if (crls_parse(text, n_bytes, &crls) == 0)
                fuzz_require(crls_check(&crls, text) != -EKEYREVOKED || crls.n_lists > 0,
                             "only a CRL revokes");
        return 0;
}
