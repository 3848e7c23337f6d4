/* SPDX-License-Identifier: Apache-2.0 */

#include "lib/pki/crl.h"

#include <errno.h>
#include <stdio.h>

#include "lib/pki/private.h"

enum { SERIAL_DIGITS = 32, DAY_S = 86400, LIFETIME_DAYS = 100 * 365 };

DEFINE_CLEANUP(ASN1_INTEGER, ASN1_INTEGER_free)
DEFINE_CLEANUP(ASN1_TIME, ASN1_TIME_free)
DEFINE_CLEANUP(BIGNUM, BN_free)
DEFINE_CLEANUP(X509_CRL, X509_CRL_free)
DEFINE_CLEANUP(X509_REVOKED, X509_REVOKED_free)

bool pki_serial_of_key(const char *fingerprint, ASN1_INTEGER *ret_serial) {
        _cleanup_(BN_freep) BIGNUM *number = NULL;
        char digits[SERIAL_DIGITS + 1];

        (void)snprintf(digits, sizeof(digits), "%.*s", SERIAL_DIGITS, fingerprint);
        return BN_hex2bn(&number, digits) == SERIAL_DIGITS &&
               BN_to_ASN1_INTEGER(number, ret_serial);
}

static int add_entry(X509_CRL *crl, const char *fingerprint, ASN1_TIME *at) {
        _cleanup_(X509_REVOKED_freep) X509_REVOKED *entry = X509_REVOKED_new();
        _cleanup_(ASN1_INTEGER_freep) ASN1_INTEGER *serial = ASN1_INTEGER_new();

        if (!entry || !serial)
                return -ENOMEM;
        if (!pki_serial_of_key(fingerprint, serial))
                return -EBADMSG;
        if (X509_REVOKED_set_serialNumber(entry, serial) != 1 ||
            X509_REVOKED_set_revocationDate(entry, at) != 1 ||
            X509_CRL_add0_revoked(crl, entry) != 1)
                return -ENOMEM;
        (void)TAKE(entry);
        return 0;
}

static ASN1_TIME *time_new(uint64_t at_s, int later_days) {
        return ASN1_TIME_adj(NULL, 0, (int)(at_s / DAY_S) + later_days, (long)(at_s % DAY_S));
}

int pki_crl_sign(const char *authority, const StrList *fingerprints, uint64_t now_s, Buf *out) {
        _cleanup_(ASN1_TIME_freep) ASN1_TIME *now = time_new(now_s, 0),
                                             *next = time_new(now_s, LIFETIME_DAYS);
        _cleanup_(EVP_PKEY_freep) EVP_PKEY *key = pki_parse_key(authority);
        _cleanup_(X509_freep) X509 *issuer = pki_parse_certificate(authority);
        _cleanup_(X509_CRL_freep) X509_CRL *crl = X509_CRL_new();
        unsigned char *bytes = NULL;
        int r = 0, n_bytes;

        if (!key || !issuer)
                return -EBADMSG;
        if (!now || !next || !crl || X509_CRL_set_version(crl, X509_CRL_VERSION_2) != 1 ||
            X509_CRL_set_issuer_name(crl, X509_get_subject_name(issuer)) != 1 ||
            X509_CRL_set1_lastUpdate(crl, now) != 1 || X509_CRL_set1_nextUpdate(crl, next) != 1)
                return -ENOMEM;
        for (size_t i = 0; r == 0 && i < fingerprints->n_items; i++)
                r = add_entry(crl, fingerprints->items[i], now);
        if (r < 0)
                return r;

        n_bytes = X509_CRL_sign(crl, key, EVP_sha256()) > 0 ? i2d_X509_CRL(crl, &bytes) : -1;
        r = n_bytes > 0 ? buf_append(out, bytes, (size_t)n_bytes) : -ENOMEM;
        OPENSSL_free(bytes);
        return r;
}
