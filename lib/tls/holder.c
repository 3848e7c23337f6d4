/* SPDX-License-Identifier: Apache-2.0 */

/* Names decide what a client may do. So a name is never truncated or repaired, which could turn it into
 * somebody else's, nor left out, which could evade a ban: the certificate is refused. */

#include <openssl/evp.h>
#include <stdio.h>
#include <time.h>

#include "lib/base/macro.h"
#include "lib/base/utc.h"
#include "lib/tls/private.h"

static bool name_is_valid(const unsigned char *utf8, int n_bytes) {
        for (int i = 0; i < n_bytes; i++) {
                bool is_c1 = i > 0 && utf8[i - 1] == 0xc2 && utf8[i] < 0xa0;

                if (utf8[i] < ' ' || utf8[i] == 0x7f || is_c1)
                        return false;
        }
        return n_bytes > 0 && n_bytes <= TLS_NAME_MAX_BYTES;
}

/* Appends all attributes of one type. */
static int read_names(const X509_NAME *subject, int nid, StrList *names, Diag *diag) {
        int at = -1, r = 0;

        while (r == 0 && (at = X509_NAME_get_index_by_NID(subject, nid, at)) >= 0) {
                const X509_NAME_ENTRY *entry = X509_NAME_get_entry(subject, at);
                unsigned char *utf8 = NULL;
                int n_bytes = ASN1_STRING_to_UTF8(&utf8, X509_NAME_ENTRY_get_data(entry));

                if (name_is_valid(utf8, n_bytes))
                        r = strlist_add_bytes(names, (const char *)utf8, (size_t)n_bytes);
                else
                        r = diag_set(
                                diag, -EPROTO,
                                "a name in its certificate is empty, has control characters, or is longer than %d bytes",
                                TLS_NAME_MAX_BYTES);
                OPENSSL_free(utf8);
        }
        return r;
}

int tls_holder_read(const X509_NAME *subject, TlsHolder *ret_holder, Diag *diag) {
        _cleanup_(strlist_done) StrList names = { 0 }, organisations = { 0 };
        int r;

        r = read_names(subject, NID_commonName, &names, diag);
        if (r == 0)
                r = read_names(subject, NID_organizationName, &organisations, diag);
        if (r < 0)
                return r;
        if (names.n_items != 1)
                return diag_set(diag, -EPROTO,
                                "its certificate has %zu common names, and needs one",
                                names.n_items);

        *ret_holder = (TlsHolder){ .name = TAKE(names.items[0]), .organisations = organisations };
        organisations = (StrList){ 0 };
        return 0;
}

uint64_t tls_expires_s(const X509 *certificate) {
        struct tm tm;
        int64_t at = ASN1_TIME_to_tm(X509_get0_notAfter(certificate), &tm) == 1 ? utc_seconds(&tm)
                                                                                : 0;

        return at > 0 ? (uint64_t)at : 0;
}

int tls_key_fingerprint(const X509 *certificate, char ret_text[static TLS_FINGERPRINT_BYTES]) {
        unsigned char *der = NULL, digest[EVP_MAX_MD_SIZE];
        int n_bytes = i2d_X509_PUBKEY(X509_get_X509_PUBKEY(certificate), &der);
        bool is_done = n_bytes > 0 &&
                       EVP_Digest(der, (size_t)n_bytes, digest, NULL, EVP_sha256(), NULL) == 1;

        OPENSSL_free(der);
        for (size_t i = 0; is_done && i < TLS_FINGERPRINT_BYTES / 2; i++)
                (void)snprintf(ret_text + 2 * i, 3, "%02x", digest[i]);
        return is_done ? 0 : -ENOMEM;
}
