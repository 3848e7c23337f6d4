/* SPDX-License-Identifier: Apache-2.0 */

#include "lib/pki/key.h"

#include <arpa/inet.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/sha.h>
#include <openssl/x509v3.h>
#include <time.h>

#include "lib/base/macro.h"
#include "lib/base/system/file.h"
#include "lib/base/system/keyring.h"
#include "lib/base/text.h"
#include "lib/base/utc.h"
#include "lib/pki/private.h"

/* Size in DER with a named curve and an uncompressed point. Other encodings are refused, because they
 * would give one key several fingerprints. */
enum { PUBLIC_KEY_BYTES = 91 };

DEFINE_CLEANUP(GENERAL_NAMES, GENERAL_NAMES_free)
DEFINE_CLEANUP(X509_STORE, X509_STORE_free)
DEFINE_CLEANUP(X509_STORE_CTX, X509_STORE_CTX_free)

const char *pki_kind_name(PkiKind kind) {
        return kind == PKI_MACHINE ? "machine" : "person";
}

void pki_secret_freep(char **text) {
        if (*text)
                explicit_bzero(*text, strlen(*text));
        free(*text);
}

bool pki_secret_equals(const char *a, const char *b) {
        return strlen(a) == strlen(b) && CRYPTO_memcmp(a, b, strlen(a)) == 0;
}

/* Passing an empty passphrase keeps OpenSSL from prompting for one on the terminal. */
static char no_passphrase[1];

EVP_PKEY *pki_parse_key(const char *text) {
        _cleanup_(BIO_freep) BIO *bio = BIO_new_mem_buf(text, -1);
        EVP_PKEY *key = bio ? PEM_read_bio_PrivateKey(bio, NULL, NULL, no_passphrase) : NULL;

        ERR_clear_error();
        return key;
}

static X509 *next_certificate(BIO *bio) {
        X509 *certificate = bio ? PEM_read_bio_X509(bio, NULL, NULL, no_passphrase) : NULL;

        ERR_clear_error();
        return certificate;
}

X509 *pki_parse_certificate(const char *text) {
        _cleanup_(BIO_freep) BIO *bio = BIO_new_mem_buf(text, -1);

        return next_certificate(bio);
}

int pki_print(const EVP_PKEY *key, const X509 *certificate, char **ret_text) {
        _cleanup_(BIO_freep) BIO *bio = BIO_new(BIO_s_mem());
        char *bytes;
        long n_bytes;

        if (!bio || (key && PEM_write_bio_PrivateKey(bio, key, NULL, NULL, 0, NULL, NULL) != 1) ||
            (certificate && PEM_write_bio_X509(bio, certificate) != 1))
                return -ENOMEM;
        n_bytes = BIO_get_mem_data(bio, &bytes);
        *ret_text = strndup(bytes, (size_t)n_bytes);
        return *ret_text ? 0 : -ENOMEM;
}

bool pki_fingerprint(const EVP_PKEY *key, char ret_fingerprint[static PKI_DIGEST_BYTES]) {
        unsigned char *der = NULL, digest[SHA256_DIGEST_LENGTH];
        char group[32];
        bool is_good = key && EVP_PKEY_get_group_name(key, group, sizeof(group), NULL) == 1 &&
                       streq(group, SN_X9_62_prime256v1) &&
                       i2d_PUBKEY(key, &der) == PUBLIC_KEY_BYTES &&
                       SHA256(der, PUBLIC_KEY_BYTES, digest);

        OPENSSL_free(der);
        if (is_good)
                keyring_hex_encode(digest, sizeof(digest), ret_fingerprint);
        return is_good;
}

int pki_key_new(char **ret_key) {
        _cleanup_(EVP_PKEY_freep) EVP_PKEY *key = EVP_PKEY_Q_keygen(NULL, NULL, "EC", "P-256");

        return key ? pki_print(key, NULL, ret_key) : -ENOMEM;
}

int pki_key_fingerprint(const char *key, char ret_fingerprint[static PKI_DIGEST_BYTES]) {
        _cleanup_(EVP_PKEY_freep) EVP_PKEY *parsed = pki_parse_key(key);

        return pki_fingerprint(parsed, ret_fingerprint) ? 0 : -EBADMSG;
}

static uint64_t seconds_of(const ASN1_TIME *when) {
        struct tm tm;
        int64_t at = ASN1_TIME_to_tm(when, &tm) == 1 ? utc_seconds(&tm) : 0;

        return at > 0 ? (uint64_t)at : 0;
}

int pki_certificate_read(const char *text, PkiCertificate *ret_certificate) {
        _cleanup_(X509_freep) X509 *certificate = pki_parse_certificate(text);
        PkiCertificate read = { 0 };

        if (!certificate || !pki_fingerprint(X509_get0_pubkey(certificate), read.fingerprint) ||
            X509_NAME_get_text_by_NID(X509_get_subject_name(certificate), NID_commonName, read.name,
                                      sizeof(read.name)) <= 0)
                return -EBADMSG;
        read.issued_s = seconds_of(X509_get0_notBefore(certificate)) + PKI_BACKDATE_S;
        read.expires_s = seconds_of(X509_get0_notAfter(certificate));
        if (read.issued_s > read.expires_s)
                read.issued_s = read.expires_s;
        *ret_certificate = read;
        return 0;
}

static int add_host(StrList *hosts, const GENERAL_NAME *name) {
        char text[INET6_ADDRSTRLEN];
        int n_bytes;

        if (name->type == GEN_DNS)
                return strlist_addf(hosts, "%.*s", ASN1_STRING_length(name->d.dNSName),
                                    (const char *)ASN1_STRING_get0_data(name->d.dNSName));
        n_bytes = name->type == GEN_IPADD ? ASN1_STRING_length(name->d.iPAddress) : 0;
        if ((n_bytes != 4 && n_bytes != 16) ||
            !inet_ntop(n_bytes == 4 ? AF_INET : AF_INET6, ASN1_STRING_get0_data(name->d.iPAddress),
                       text, sizeof(text)))
                return 0;
        return strlist_add(hosts, text);
}

int pki_certificate_hosts(const char *text, StrList *hosts) {
        _cleanup_(X509_freep) X509 *certificate = pki_parse_certificate(text);
        _cleanup_(GENERAL_NAMES_freep) GENERAL_NAMES *names = NULL;
        int r = 0;

        if (!certificate)
                return -EBADMSG;
        names = X509_get_ext_d2i(certificate, NID_subject_alt_name, NULL, NULL);
        for (int i = 0; r == 0 && i < sk_GENERAL_NAME_num(names); i++)
                r = add_host(hosts, sk_GENERAL_NAME_value(names, i));
        return r;
}

uint64_t pki_certificate_due_s(const PkiCertificate *certificate) {
        return certificate->issued_s + (certificate->expires_s - certificate->issued_s) / 3;
}

int pki_certificate_verify(const char *text, const char *authorities, uint64_t now_s) {
        _cleanup_(X509_freep) X509 *certificate = pki_parse_certificate(text);
        _cleanup_(BIO_freep) BIO *bio = BIO_new_mem_buf(authorities, -1);
        _cleanup_(X509_STORE_freep) X509_STORE *store = X509_STORE_new();
        _cleanup_(X509_STORE_CTX_freep) X509_STORE_CTX *check = X509_STORE_CTX_new();
        X509 *authority;
        bool is_good;

        if (!certificate || !store || !check)
                return -EKEYREJECTED;
        while ((authority = next_certificate(bio))) {
                (void)X509_STORE_add_cert(store, authority);
                X509_free(authority);
        }
        if (X509_STORE_CTX_init(check, store, certificate, NULL) != 1)
                return -EKEYREJECTED;
        X509_STORE_CTX_set_time(check, 0, (time_t)now_s);
        is_good = X509_verify_cert(check) == 1;
        ERR_clear_error();
        if (is_good)
                return 0;

        switch (X509_STORE_CTX_get_error(check)) {
        case X509_V_ERR_CERT_HAS_EXPIRED:
                return -EKEYEXPIRED;
        case X509_V_ERR_CERT_NOT_YET_VALID:
                return -ETIME;
        default:
                return -EKEYREJECTED;
        }
}

enum { FILE_MAX_BYTES = 64 * 1024 };

int pki_file_read(const char *directory, const char *name, char **ret_text, Diag *diag) {
        _cleanup_(freep) char *path = text_format("%s/%s", directory, name);
        int r = path ? file_read(path, FILE_MAX_BYTES, ret_text, NULL) : -ENOMEM;

        return r < 0 ? diag_set(diag, r, "cannot read %s/%s: %s", directory, name, strerror(-r))
                     : 0;
}

int pki_file_write(const char *directory, const char *name, const char *text, mode_t mode,
                   Diag *diag) {
        _cleanup_(freep) char *path = text_format("%s/%s", directory, name);
        int r = path ? 0 : -ENOMEM;

        if (path && !file_has_text(path, text))
                r = durable_write(path, text, strlen(text), mode);
        return r < 0 ? diag_set(diag, r, "cannot write %s/%s: %s", directory, name, strerror(-r))
                     : 0;
}

int pki_file_key(const char *directory, const char *name, char **ret_key, Diag *diag) {
        _cleanup_(pki_secret_freep) char *key = NULL;
        char fingerprint[PKI_DIGEST_BYTES];
        int r = pki_file_read(directory, name, &key, diag);

        if (r == -ENOENT)
                r = pki_key_new(&key) < 0 ? diag_set(diag, -ENOMEM, "cannot make a key")
                                          : pki_file_write(directory, name, key, 0600, diag);
        if (r < 0)
                return r;
        if (pki_key_fingerprint(key, fingerprint) < 0)
                return diag_set(diag, -EBADMSG, "%s/%s holds no P-256 key: remove it", directory,
                                name);
        *ret_key = TAKE(key);
        return 0;
}
