/* SPDX-License-Identifier: Apache-2.0 */

#include "lib/pki/sign.h"

#include <openssl/rand.h>
#include <openssl/x509v3.h>
#include <stdio.h>

#include "lib/base/address.h"
#include "lib/pki/private.h"

#define ALPHANUMERIC "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"

enum { HOST_MAX_BYTES = 253, HOSTS_MAX_BYTES = 16 * 1024, SERIAL_DIGITS = 32, DAY_S = 86400 };

DEFINE_CLEANUP(ASN1_INTEGER, ASN1_INTEGER_free)
DEFINE_CLEANUP(ASN1_TIME, ASN1_TIME_free)
DEFINE_CLEANUP(BIGNUM, BN_free)
DEFINE_CLEANUP(X509_CRL, X509_CRL_free)
DEFINE_CLEANUP(X509_REVOKED, X509_REVOKED_free)

bool pki_name_is_valid(const char *name) {
        size_t n = strspn(name, ALPHANUMERIC "._@-");

        return strspn(name, ALPHANUMERIC) > 0 && n < PKI_NAME_BYTES && !name[n];
}

bool pki_host_is_valid(const char *host) {
        size_t n = strspn(host, ALPHANUMERIC ".-_");

        return address_is_numeric(host) || (strspn(host, ALPHANUMERIC) > 0 && n <= HOST_MAX_BYTES &&
                                            !host[n] && strspn(host, "0123456789.") < n);
}

/* Allocates a new time if `field` is NULL. Passes days and seconds separately, since 100 years in
 * seconds may not fit into a long. */
static ASN1_TIME *set_time(ASN1_TIME *field, uint64_t at_s) {
        return ASN1_TIME_adj(field, 0, (int)(at_s / DAY_S), (long)(at_s % DAY_S));
}

/* A certificate without issuer, extensions and signature; or NULL. */
static X509 *draft(const char *name, EVP_PKEY *key, uint64_t from_s, uint64_t until_s) {
        _cleanup_(X509_freep) X509 *certificate = X509_new();
        uint64_t serial;

        if (!certificate || RAND_bytes((unsigned char *)&serial, sizeof(serial)) != 1 ||
            X509_set_version(certificate, X509_VERSION_3) != 1 ||
            ASN1_INTEGER_set_uint64(X509_get_serialNumber(certificate), serial | 1) != 1 ||
            X509_NAME_add_entry_by_NID(X509_get_subject_name(certificate), NID_commonName,
                                       MBSTRING_UTF8, (const unsigned char *)name, -1, -1,
                                       0) != 1 ||
            !set_time(X509_getm_notBefore(certificate),
                      from_s > PKI_BACKDATE_S ? from_s - PKI_BACKDATE_S : 0) ||
            !set_time(X509_getm_notAfter(certificate), until_s) ||
            X509_set_pubkey(certificate, key) != 1)
                return NULL;
        return TAKE(certificate);
}

static bool extend(X509 *certificate, X509 *issuer, int nid, const char *value) {
        X509_EXTENSION *extension;
        X509V3_CTX context = { 0 };
        bool is_added;

        X509V3_set_ctx(&context, issuer, certificate, NULL, NULL, 0);
        extension = X509V3_EXT_conf_nid(NULL, &context, nid, value);
        is_added = extension && X509_add_ext(certificate, extension, -1) == 1;
        X509_EXTENSION_free(extension);
        return is_added;
}

static bool seal(X509 *certificate, X509 *issuer, EVP_PKEY *key) {
        return X509_set_issuer_name(certificate, X509_get_subject_name(issuer)) == 1 &&
               extend(certificate, issuer, NID_subject_key_identifier, "hash") &&
               (issuer == certificate ||
                extend(certificate, issuer, NID_authority_key_identifier, "keyid")) &&
               X509_sign(certificate, key, EVP_sha256()) > 0;
}

/* digitalSignature: the key also signs the TLS handshakes of the authority's server. pathlen:1 lets the
 * authority cross-sign the one that replaces it. */
static bool make_authority(X509 *certificate) {
        return extend(certificate, NULL, NID_basic_constraints, "critical,CA:TRUE,pathlen:1") &&
               extend(certificate, NULL, NID_key_usage, "critical,keyCertSign,digitalSignature");
}

int pki_authority_new(const char *holders, uint64_t now_s, char **ret_authority) {
        _cleanup_(EVP_PKEY_freep) EVP_PKEY *key = EVP_PKEY_Q_keygen(NULL, NULL, "EC", "P-256");
        _cleanup_(X509_freep) X509 *certificate = NULL;
        char fingerprint[PKI_DIGEST_BYTES], name[PKI_NAME_BYTES];

        if (!pki_fingerprint(key, fingerprint))
                return -ENOMEM;
        /* Chains are built by name, so add the fingerprint: a replacement needs another name. */
        (void)snprintf(name, sizeof(name), "fleet %s %.12s", holders, fingerprint);
        certificate = draft(name, key, 0, now_s + PKI_AUTHORITY_LIFETIME_S);
        if (!certificate || !make_authority(certificate) || !seal(certificate, certificate, key))
                return -ENOMEM;
        return pki_print(key, certificate, ret_authority);
}

int pki_authority_certificate(const char *authority, char **ret_certificate) {
        _cleanup_(X509_freep) X509 *certificate = pki_parse_certificate(authority);

        return certificate ? pki_print(NULL, certificate, ret_certificate) : -EBADMSG;
}

static int issue(const char *authority, X509 *certificate, char **ret_certificate) {
        _cleanup_(EVP_PKEY_freep) EVP_PKEY *key = pki_parse_key(authority);
        _cleanup_(X509_freep) X509 *issuer = pki_parse_certificate(authority);

        if (!key || !issuer)
                return -EBADMSG;
        return seal(certificate, issuer, key) ? pki_print(NULL, certificate, ret_certificate)
                                              : -ENOMEM;
}

int pki_authority_cross_sign(const char *former, const char *authority, uint64_t now_s,
                             char **ret_certificate) {
        _cleanup_(X509_freep) X509 *own = pki_parse_certificate(authority), *certificate = NULL;
        PkiCertificate read;

        if (!own || pki_certificate_read(authority, &read) < 0)
                return -EBADMSG;
        certificate = draft(read.name, X509_get0_pubkey(own), 0, now_s + PKI_AUTHORITY_LIFETIME_S);
        if (!certificate || !make_authority(certificate))
                return -ENOMEM;
        return issue(former, certificate, ret_certificate);
}

/* The serial number of all certificates for a machine's key. False for a bad fingerprint. */
static bool serial_of_key(const char *fingerprint, ASN1_INTEGER *ret_serial) {
        _cleanup_(BN_freep) BIGNUM *number = NULL;
        char digits[SERIAL_DIGITS + 1];

        (void)snprintf(digits, sizeof(digits), "%.*s", SERIAL_DIGITS, fingerprint);
        return BN_hex2bn(&number, digits) == SERIAL_DIGITS &&
               BN_to_ASN1_INTEGER(number, ret_serial);
}

static int add_hosts(X509 *certificate, const StrList *hosts) {
        _cleanup_(buf_done) Buf list = buf_make(HOSTS_MAX_BYTES);

        for (size_t i = 0; hosts && i < hosts->n_items; i++) {
                const char *host = hosts->items[i];

                if (!pki_host_is_valid(host))
                        return -EINVAL;
                if (buf_printf(&list, "%s%s:%s", i > 0 ? "," : "",
                               address_is_numeric(host) ? "IP" : "DNS", host) < 0)
                        return -ENOMEM;
        }
        return !list.data || extend(certificate, NULL, NID_subject_alt_name, list.data) ? 0
                                                                                        : -ENOMEM;
}

int pki_sign(const char *authority, const PkiSubject *subject, uint64_t now_s,
             char **ret_certificate) {
        _cleanup_(X509_freep) X509 *holder = pki_parse_certificate(subject->holder);
        _cleanup_(EVP_PKEY_freep) EVP_PKEY *key = holder ? X509_get_pubkey(holder)
                                                         : pki_parse_key(subject->holder);
        _cleanup_(X509_freep) X509 *certificate = NULL;
        const uint64_t until_s = now_s + subject->lifetime_s;
        bool is_machine = subject->kind == PKI_MACHINE;
        char fingerprint[PKI_DIGEST_BYTES];
        int r;

        if (!pki_fingerprint(key, fingerprint))
                return -EBADMSG;
        if (!pki_name_is_valid(subject->name))
                return -EINVAL;
        certificate = draft(subject->name, key, subject->has_no_start ? 0 : now_s,
                            until_s > subject->least_expiry_s ? until_s : subject->least_expiry_s);
        if (!certificate ||
            (is_machine && !serial_of_key(fingerprint, X509_get_serialNumber(certificate))) ||
            !extend(certificate, NULL, NID_basic_constraints, "critical,CA:FALSE") ||
            !extend(certificate, NULL, NID_key_usage, "critical,digitalSignature") ||
            !extend(certificate, NULL, NID_ext_key_usage,
                    is_machine ? "serverAuth,clientAuth" : "clientAuth"))
                return -ENOMEM;
        r = add_hosts(certificate, is_machine ? subject->hosts : NULL);
        return r < 0 ? r : issue(authority, certificate, ret_certificate);
}

int pki_self_sign(const char *key, char **ret_certificate) {
        _cleanup_(EVP_PKEY_freep) EVP_PKEY *parsed = pki_parse_key(key);
        _cleanup_(X509_freep) X509 *certificate = NULL;

        if (!parsed)
                return -EBADMSG;
        certificate = draft("request", parsed, 0, 0);
        if (!certificate || !seal(certificate, certificate, parsed))
                return -ENOMEM;
        return pki_print(NULL, certificate, ret_certificate);
}

/* ---- revocation lists */

static int add_entry(X509_CRL *crl, const char *fingerprint, ASN1_TIME *at) {
        _cleanup_(X509_REVOKED_freep) X509_REVOKED *entry = X509_REVOKED_new();
        _cleanup_(ASN1_INTEGER_freep) ASN1_INTEGER *serial = ASN1_INTEGER_new();

        if (!entry || !serial)
                return -ENOMEM;
        if (!serial_of_key(fingerprint, serial))
                return -EBADMSG;
        if (X509_REVOKED_set_serialNumber(entry, serial) != 1 ||
            X509_REVOKED_set_revocationDate(entry, at) != 1 ||
            X509_CRL_add0_revoked(crl, entry) != 1)
                return -ENOMEM;
        (void)TAKE(entry);
        return 0;
}

int pki_crl_sign(const char *authority, const StrList *fingerprints, uint64_t now_s, Buf *out) {
        _cleanup_(ASN1_TIME_freep)
                ASN1_TIME *now = set_time(NULL, now_s),
                          *next = set_time(NULL, now_s + PKI_AUTHORITY_LIFETIME_S);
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
