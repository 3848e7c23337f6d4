/* SPDX-License-Identifier: Apache-2.0 */

/* The subject of a client's certificate, in DER: no name is left out, and each is fit for a log. */

#include <errno.h>
#include <openssl/err.h>

#include "lib/base/macro.h"
#include "lib/base/text.h"
#include "lib/tls/private.h"
#include "tests/fuzz/fuzz.h"

static void check_name(const char *name) {
        fuzz_require(*name && strlen(name) <= TLS_NAME_MAX_BYTES, "a name has a fitting length");
        for (size_t n; *name; name += n) {
                n = utf8_sequence_bytes(name, 4);
                fuzz_require(n > 0 && (unsigned char)*name >= ' ', "a name is printable UTF-8");
        }
}

static size_t count(const X509_NAME *subject, int nid) {
        size_t n = 0;

        for (int i = 0; i < X509_NAME_entry_count(subject); i++)
                n += OBJ_obj2nid(X509_NAME_ENTRY_get_object(X509_NAME_get_entry(subject, i))) ==
                     nid;
        return n;
}

static void check_subject(const X509_NAME *subject) {
        TlsHolder holder;
        Diag diag = { 0 };
        int r = tls_holder_read(subject, &holder, &diag);

        if (r < 0) {
                fuzz_require(r == -EPROTO && *diag.message, "a refusal has a reason");
                return;
        }
        fuzz_require(count(subject, NID_commonName) == 1 &&
                             count(subject, NID_organizationName) == holder.organisations.n_items,
                     "no name is left out");
        check_name(holder.name);
        for (size_t i = 0; i < holder.organisations.n_items; i++)
                check_name(holder.organisations.items[i]);
        free(holder.name);
        strlist_done(&holder.organisations);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n_bytes) {
        X509_NAME *subject = d2i_X509_NAME(NULL, &data, (long)n_bytes);

        if (subject)
                check_subject(subject);
        X509_NAME_free(subject);
        ERR_clear_error();
        return 0;
}
