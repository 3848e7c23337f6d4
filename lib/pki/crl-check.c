/* SPDX-License-Identifier: Apache-2.0 */

/* libcurl's own check (CURLOPT_CRLFILE) demands a current CRL of every authority, and a chain up to a
 * root. It offers no other, so this compares issuers and serial numbers itself. Nothing here makes a
 * certificate trusted; libcurl has verified it before. A CRL is trusted for being in the CA file, like
 * the authorities, so its signature is not checked. */

#include "lib/pki/crl-check.h"

#include <openssl/pem.h>

#include "lib/base/collections/array.h"
#include "lib/base/utc.h"
#include "lib/pki/private.h"
#include "lib/tls/crl-text.h"

#define BEGIN_CERTIFICATE "-----BEGIN CERTIFICATE-----"

enum { CHAIN_MAX = 10 };

void crls_done(Crls *crls) {
        while (crls->n_lists > 0)
                X509_CRL_free(crls->lists[--crls->n_lists]);
        while (crls->n_authorities > 0)
                X509_free(crls->authorities[--crls->n_authorities]);
        free(TAKE(crls->lists));
        free(TAKE(crls->authorities));
}

/* Reads only the PEM block at `pem`: skipping a damaged CRL would admit revoked certificates. */
static int crls_add(Crls *crls, const char *pem) {
        const char *next = strstr(pem + 1, "-----BEGIN ");
        _cleanup_(BIO_freep) BIO *bio = BIO_new_mem_buf(pem, next ? (int)(next - pem) : -1);
        const ASN1_TIME *until;
        X509_CRL *crl;
        struct tm utc;

        if (!bio || array_reserve(&crls->lists, crls->n_lists + 1, sizeof(void *)) < 0)
                return -ENOMEM;
        crl = PEM_read_bio_X509_CRL(bio, NULL, NULL, (char *)"");
        if (!crl)
                return -EBADMSG;
        crls->lists[crls->n_lists++] = crl;

        until = X509_CRL_get0_nextUpdate(crl);
        if (until && ASN1_TIME_to_tm(until, &utc) && utc_seconds(&utc) < crls->until_s)
                crls->until_s = utc_seconds(&utc);
        return 0;
}

static int crls_add_authority(Crls *crls, const char *pem) {
        X509 *authority;

        if (array_reserve(&crls->authorities, crls->n_authorities + 1, sizeof(void *)) < 0)
                return -ENOMEM;
        authority = pki_parse_certificate(pem);
        if (!authority)
                return -EBADMSG;
        crls->authorities[crls->n_authorities++] = authority;
        return 0;
}

/* The next certificate from `at` on; or NULL. There may be zero bytes before `end`. */
static const char *find_certificate(const char *at, const char *end) {
        return memmem(at, (size_t)(end - at), BEGIN_CERTIFICATE, strlen(BEGIN_CERTIFICATE));
}

int crls_parse(const char *file, size_t n_bytes, Crls *ret_crls) {
        _cleanup_(buf_done) Buf pem = buf_make(2 * n_bytes);
        Crls crls = { .until_s = INT64_MAX };
        int r = crl_text_extract(file, n_bytes, &pem);

        for (const char *at = pem.data ?: ""; r == 0 && (at = strstr(at, CRL_BEGIN)); at++)
                r = crls_add(&crls, at);
        for (const char *at = file;
             r == 0 && crls.n_lists > 0 && (at = find_certificate(at, file + n_bytes)); at++)
                r = crls_add_authority(&crls, at);
        if (r < 0)
                crls_done(&crls);
        else
                *ret_crls = crls;
        return r;
}

int crls_carry_over(const char *file, size_t n_bytes, const char *authority, Buf *next) {
        _cleanup_(X509_freep) X509 *own = pki_parse_certificate(authority);
        bool has_own = false, has_other = false;
        int r;

        if (!own)
                return -EBADMSG;
        for (const char *at = file; (at = find_certificate(at, file + n_bytes)); at++) {
                _cleanup_(X509_freep) X509 *found = pki_parse_certificate(at);

                if (found && X509_cmp(found, own) == 0)
                        has_own = true;
                else if (found)
                        has_other = true;
        }
        if (has_other && !has_own)
                return 0;

        r = crl_text_extract(file, n_bytes, next);
        if (r != -EBADMSG)
                return r;
        if (!has_own)
                return 0;
        return buf_append_string(
                next, "# A damaged CRL was here. Replace or delete these three lines.\n" CRL_BEGIN
                      "\n" CRL_END "\n");
}

/* Does not compare bytes, because one name has several encodings (RFC 5280, section 7.1). */
static bool name_equals(const X509_NAME *a, const X509_NAME *b) {
        return X509_NAME_cmp(a, b) == 0;
}

/* Every CRL entry revokes, whatever its reason code; X509_CRL_get0_by_serial() would skip some. */
static bool is_listed(const Crls *crls, const X509 *certificate) {
        for (size_t i = 0; i < crls->n_lists; i++) {
                const STACK_OF(X509_REVOKED) *entries = X509_CRL_get_REVOKED(crls->lists[i]);

                if (!name_equals(X509_CRL_get_issuer(crls->lists[i]),
                                 X509_get_issuer_name(certificate)))
                        continue;
                for (int k = 0; k < sk_X509_REVOKED_num(entries); k++)
                        if (ASN1_INTEGER_cmp(X509_REVOKED_get0_serialNumber(
                                                     sk_X509_REVOKED_value(entries, k)),
                                             X509_get0_serialNumber(certificate)) == 0)
                                return true;
        }
        return false;
}

/* The first authority of the file that has the name of the certificate's issuer; NULL if there is none,
 * or if the certificate is a root. */
static const X509 *find_issuer(const Crls *crls, const X509 *certificate) {
        const X509_NAME *issuer = X509_get_issuer_name(certificate);

        if (name_equals(issuer, X509_get_subject_name(certificate)))
                return NULL;
        for (size_t i = 0; i < crls->n_authorities; i++)
                if (name_equals(X509_get_subject_name(crls->authorities[i]), issuer))
                        return crls->authorities[i];
        return NULL;
}

int crls_check(const Crls *crls, const char *pem) {
        _cleanup_(X509_freep)
                X509 *sent = pki_parse_certificate(strstr(pem, BEGIN_CERTIFICATE) ?: "");
        const X509 *certificate = sent;

        /* Check the issuers too, from the CA file, because a server need not send them. */
        for (int depth = 0; certificate && depth < CHAIN_MAX; depth++) {
                if (is_listed(crls, certificate))
                        return -EKEYREVOKED;
                certificate = find_issuer(crls, certificate);
        }
        return sent ? 0 : -EBADMSG;
}
