/* SPDX-License-Identifier: Apache-2.0 */

/* The TLS engine has only a part of OpenSSL's algorithms. It must still agree with a peer that has all,
 * on every usual kind of key, group and cipher. */

#include <openssl/pem.h>
#include <openssl/ssl.h>
#include <sys/mman.h>
#include <unistd.h>

#include "lib/base/macro.h"
#include "lib/loop/tls-engine.h"
#include "lib/tls/private.h"
#include "tests/unit/fault.h"

extern const TlsEngine fleet_tls_engine;

static const struct {
        const char *key, *curve; /* of the certificate */
        const char *group;       /* NULL = the default of this version of OpenSSL */
        const char *cipher;
        const EVP_MD *(*digest)(
                void); /* of the certificate's signature; NULL = the key's default */
} rows[] = {
        { "EC", "P-256", NULL, "TLS_AES_256_GCM_SHA384", NULL },
        { "EC", "P-256", "P-256", "TLS_CHACHA20_POLY1305_SHA256", NULL },
        { "EC", "P-256", "X25519:P-256", "ECDHE-ECDSA-AES128-GCM-SHA256", NULL },
        { "EC", "P-256", NULL, "ECDHE-ECDSA-CHACHA20-POLY1305", NULL },

        { "EC", "P-384", "P-384", "TLS_AES_128_GCM_SHA256", EVP_sha384 },
        { "ED25519", NULL, "X448", "TLS_CHACHA20_POLY1305_SHA256", NULL },
        { "ED448", NULL, "ffdhe2048", "TLS_AES_128_GCM_SHA256", NULL },
        { "RSA", NULL, "P-256", "TLS_AES_128_GCM_SHA256", EVP_sha512 },
        { "RSA", NULL, "X25519", "ECDHE-RSA-AES128-GCM-SHA256", EVP_sha3_256 },
        { "EC", "P-256", NULL, "ECDHE-ECDSA-AES256-SHA384", EVP_sha224 },
};

static void write_certificate(size_t row, const char *holder, EVP_PKEY *key, EVP_PKEY *signer,
                              BIO *file) {
        X509 *certificate = X509_new();

        ck_assert(X509_NAME_add_entry_by_txt(X509_get_subject_name(certificate), "CN", MBSTRING_ASC,
                                             (const unsigned char *)holder, -1, -1, 0));
        ck_assert(X509_NAME_add_entry_by_txt(X509_get_issuer_name(certificate), "CN", MBSTRING_ASC,
                                             (const unsigned char *)"authority", -1, -1, 0));
        ck_assert(X509_set_pubkey(certificate, key));
        ck_assert(X509_gmtime_adj(X509_getm_notBefore(certificate), -3600) &&
                  X509_gmtime_adj(X509_getm_notAfter(certificate), 3600));
        ck_assert(X509_sign(certificate, signer, rows[row].digest ? rows[row].digest() : NULL) > 0);
        ck_assert(PEM_write_bio_X509(file, certificate));
        X509_free(certificate);
}

/* Writes a certificate, its authority, and the key of both. */
static void write_identity(size_t row, int fd) {
        EVP_PKEY *key = streq(rows[row].key, "RSA")
                                ? EVP_PKEY_Q_keygen(NULL, NULL, "RSA", (size_t)2048)
                                : EVP_PKEY_Q_keygen(NULL, NULL, rows[row].key, rows[row].curve);
        BIO *file = BIO_new_fd(fd, BIO_NOCLOSE);

        write_certificate(row, "a", key, key, file);
        write_certificate(row, "authority", key, key, file);
        ck_assert(PEM_write_bio_PrivateKey(file, key, NULL, NULL, 0, NULL, NULL));
        BIO_free(file);
        EVP_PKEY_free(key);
}

static SSL *client_new(size_t row, const char *path) {
        SSL_CTX *context = SSL_CTX_new(TLS_client_method());
        SSL *ssl = SSL_new(context);

        ck_assert(tls_library()); /* names the digests */
        SSL_CTX_free(context);
        ck_assert(SSL_use_certificate_file(ssl, path, SSL_FILETYPE_PEM) == 1 &&
                  SSL_use_PrivateKey_file(ssl, path, SSL_FILETYPE_PEM) == 1);
        ck_assert(!rows[row].group || SSL_set1_groups_list(ssl, rows[row].group));
        if (begins_with(rows[row].cipher, "TLS_"))
                ck_assert(SSL_set_ciphersuites(ssl, rows[row].cipher));
        else
                ck_assert(SSL_set_cipher_list(ssl, rows[row].cipher) &&
                          SSL_set_max_proto_version(ssl, TLS1_2_VERSION));
        SSL_set_bio(ssl, BIO_new(BIO_s_mem()), BIO_new(BIO_s_mem()));
        SSL_set_connect_state(ssl);
        return ssl;
}

static int send_to(const void *bytes, size_t n_bytes, void *userdata) {
        return BIO_write(SSL_get_rbio(userdata), bytes, (int)n_bytes) > 0 ? 0 : -1;
}

/* Valid until the next call. */
static TlsInput sent_by(SSL *client) {
        static uint8_t bytes[16 * 1024];
        int n = BIO_read(SSL_get_wbio(client), bytes, sizeof(bytes));

        ck_assert_int_gt(n, 0);
        return (TlsInput){ bytes, (size_t)n };
}

static void converse(size_t row, const char *path) {
        const TlsIdentity identity = { path, path, path, .protocol = "h2",
                                       .is_protocol_implied = true };
        const TlsEngine *engine = &fleet_tls_engine;
        SSL *client = client_new(row, path);
        TlsSession *session;
        Diag diag = { 0 };
        TlsInput input;
        char text[8];
        int r;

        r = engine->open(&session, &identity, &(TlsSink){ send_to, client }, &diag);
        while (r == 0) {
                (void)SSL_do_handshake(client);
                input = sent_by(client);
                r = engine->handshake(session, &input, &diag);
        }
        ck_assert_msg(r == 1, "row %zu: %s", row, diag.message);
        ck_assert_int_eq(SSL_do_handshake(client), 1);
        ck_assert_str_eq(SSL_get_cipher_name(client), rows[row].cipher);

        /* New keys need algorithms again, long after the handshake. */
        if (SSL_version(client) == TLS1_3_VERSION)
                ck_assert(SSL_key_update(client, SSL_KEY_UPDATE_REQUESTED));
        ck_assert_int_eq(SSL_write(client, "ask", 3), 3);
        input = sent_by(client);
        ck_assert_int_eq(engine->read(session, &input, text, sizeof(text), &diag), 3);
        ck_assert_int_eq(engine->write(session, "reply", 5, &diag), 0);
        ck_assert_int_eq(SSL_read(client, text, sizeof(text)), 5);
        engine->close(session);
        SSL_free(client);
}

START_TEST(test_usual_algorithms_work) {
        for (size_t row = 0; row < ELEMENTSOF(rows); row++) {
                int fd = memfd_create("identity", MFD_CLOEXEC);
                char path[64];

                (void)snprintf(path, sizeof(path), "/proc/self/fd/%d", fd);
                write_identity(row, fd);
                converse(row, path);
                (void)close(fd);
        }
}
END_TEST

START_TEST(test_an_untested_version_has_all_algorithms) {
        OSSL_LIB_CTX *context = tls_library_new(3, 99);
        EVP_CIPHER *cipher = EVP_CIPHER_fetch(context, "AES-192-OFB", NULL);

        ck_assert(context && cipher);
        EVP_CIPHER_free(cipher);
        OSSL_LIB_CTX_free(context);
}
END_TEST

START_TEST(test_other_algorithms_are_left_to_others) {
        EVP_CIPHER *cipher = EVP_CIPHER_fetch(NULL, "AES-192-OFB", NULL);

        ck_assert_ptr_nonnull(cipher);
        EVP_CIPHER_free(cipher);
        ck_assert_ptr_null(EVP_CIPHER_fetch(tls_library(), "AES-192-OFB", NULL));
}
END_TEST

/* The last test, because the engine keeps them. */
START_TEST(test_an_unusual_authority_gets_all_algorithms) {
        EVP_PKEY *key = EVP_PKEY_Q_keygen(NULL, NULL, "SM2");
        EVP_PKEY *signer = EVP_PKEY_Q_keygen(NULL, NULL, "ED25519");
        const int fd = memfd_create("identity", MFD_CLOEXEC);
        BIO *file = BIO_new_fd(fd, BIO_CLOSE);
        EVP_CIPHER *cipher;
        char path[64];

        (void)snprintf(path, sizeof(path), "/proc/self/fd/%d", fd);
        write_identity(0, fd);
        write_certificate(0, "unusual", key, signer, file);
        converse(0, path);
        cipher = EVP_CIPHER_fetch(tls_library(), "AES-192-OFB", NULL);
        ck_assert_ptr_nonnull(cipher);
        EVP_CIPHER_free(cipher);
        BIO_free(file);
        EVP_PKEY_free(signer);
        EVP_PKEY_free(key);
}
END_TEST

int main(void) {
        const TTest *const tests[] = { test_usual_algorithms_work,
                                       test_an_untested_version_has_all_algorithms,
                                       test_other_algorithms_are_left_to_others,
                                       test_an_unusual_authority_gets_all_algorithms };

        /* The openssl.cnf of this machine may restrict the groups. In fleetd, no digest is named but by the engine. */
        (void)OPENSSL_init_ssl(OPENSSL_INIT_NO_LOAD_CONFIG | OPENSSL_INIT_NO_ADD_ALL_DIGESTS, NULL);
        return tests_run("tls algorithms", tests, ELEMENTSOF(tests));
}
