/* SPDX-License-Identifier: Apache-2.0 */

/* The TLS engine over OpenSSL: the only entry of the module fleet-tls.so.
 *
 * Bytes come and go through our own BIO, which reads from the caller's input and passes output to
 * the sink, so nothing is buffered twice. Every session has its own context and reads its files
 * again, so that a rotated certificate takes effect.
 *
 * Memory: what only the handshake needs (the trusted certificates, CRLs, our key) is dropped when it is
 * done, buffers are released while they are empty, and sessions are neither cached nor resumed.
 * OpenSSL's error texts (thousands) and its configuration file are not loaded, nor algorithms that
 * TLS does not use (library.c). Debian sets the security level in that file, so it is set here.
 */

#include <arpa/inet.h>
#include <assert.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>

#include "lib/base/macro.h"
#include "lib/base/system/trust.h"
#include "lib/loop/tls-engine.h"
#include "lib/tls/private.h"

enum { SECURITY_LEVEL = 2 /* at least 112 bits of security, i.e. RSA keys from 2048 */ };

struct TlsSession {
        SSL *ssl; /* owned */
        TlsSink sink;
        TlsInput *input; /* borrowed while a call runs, else NULL */
        TlsSubject subject;
        bool is_broken;            /* nothing more may be sent */
        const char *protocol;      /* owned */
        Diag refusal;              /* why the peer's certificate was refused */
        STACK_OF(X509_CRL) * crls; /* owned: those of the CA file; NULL after the handshake */
        bool is_protocol_implied;
};

DEFINE_CLEANUP(SSL_CTX, SSL_CTX_free)

static BIO_METHOD *bio_method; /* created once, by engine_set_up() */

/* The BIO */

static int bio_read(BIO *bio, char *buffer, size_t n_bytes, size_t *ret_n_read) {
        TlsSession *session = BIO_get_data(bio);
        TlsInput *input = session->input;

        BIO_clear_retry_flags(bio);
        if (!input || input->n_bytes == 0) {
                BIO_set_retry_read(bio);
                *ret_n_read = 0;
                return 0;
        }

        if (n_bytes > input->n_bytes)
                n_bytes = input->n_bytes;
        memcpy(buffer, input->bytes, n_bytes);
        input->bytes += n_bytes;
        input->n_bytes -= n_bytes;
        *ret_n_read = n_bytes;
        return 1;
}

static int bio_write(BIO *bio, const char *bytes, size_t n_bytes, size_t *ret_n_written) {
        const TlsSession *session = BIO_get_data(bio);

        BIO_clear_retry_flags(bio);
        *ret_n_written = n_bytes;
        return session->sink.send(bytes, n_bytes, session->sink.userdata) == 0;
}

static long bio_control(BIO *, int command, long, void *) {
        return command == BIO_CTRL_FLUSH;
}

static bool engine_set_up(void) {
        if (bio_method)
                return true;

        bio_method = BIO_meth_new(BIO_TYPE_SOURCE_SINK, "stream");
        return bio_method && BIO_meth_set_read_ex(bio_method, bio_read) &&
               BIO_meth_set_write_ex(bio_method, bio_write) &&
               BIO_meth_set_ctrl(bio_method, bio_control);
}

/* Making a session */

/* Fails the verification if a CRL lists a certificate of the chain. OpenSSL's own check is not used:
 * it demands a current CRL of every authority. A CRL is trusted for being in the CA file, like the
 * authorities, so its signature is not checked. As in lib/pki/crl-check.c, every entry revokes:
 * removeFromCRL has a meaning only in a delta CRL, and fleet does not combine lists. */
static bool check_crls(X509_STORE_CTX *verification, const STACK_OF(X509_CRL) * crls) {
        const STACK_OF(X509) *chain = X509_STORE_CTX_get0_chain(verification);

        for (int depth = 0; depth < sk_X509_num(chain); depth++) {
                X509 *certificate = sk_X509_value(chain, depth);

                for (int i = 0; i < sk_X509_CRL_num(crls); i++) {
                        X509_REVOKED *entry;

                        if (X509_CRL_get0_by_cert(sk_X509_CRL_value(crls, i), &entry,
                                                  certificate) == 0)
                                continue;
                        X509_STORE_CTX_set_current_cert(verification, certificate);
                        X509_STORE_CTX_set_error_depth(verification, depth);
                        X509_STORE_CTX_set_error(verification, X509_V_ERR_CERT_REVOKED);
                        return false;
                }
        }
        return true;
}

static int on_verified(int is_good, X509_STORE_CTX *verification) {
        const SSL *ssl = X509_STORE_CTX_get_ex_data(verification,
                                                    SSL_get_ex_data_X509_STORE_CTX_idx());
        TlsSession *session = SSL_get_app_data(ssl);

        if (is_good && X509_STORE_CTX_get_error_depth(verification) == 0)
                is_good = check_crls(verification, session->crls);
        if (!is_good && !session->refusal.message[0])
                (void)tls_explain_refused(verification, &session->subject, &session->refusal);
        return is_good;
}

/* On a server, selects our protocol if the client offers it; otherwise refuses the client, or, if the
 * protocol is implied, selects none. */
static int on_offered(SSL *ssl, const unsigned char **ret_protocol, unsigned char *ret_n_bytes,
                      const unsigned char *offered, unsigned n_offered, void *) {
        const TlsSession *session = SSL_get_app_data(ssl);
        size_t n = strlen(session->protocol);

        for (unsigned at = 0; at < n_offered; at += offered[at] + 1U) {
                if (offered[at] != n || at + 1 + n > n_offered ||
                    memcmp(offered + at + 1, session->protocol, n) != 0)
                        continue;
                *ret_protocol = offered + at + 1;
                *ret_n_bytes = offered[at];
                return SSL_TLSEXT_ERR_OK;
        }
        return session->is_protocol_implied ? SSL_TLSEXT_ERR_NOACK : SSL_TLSEXT_ERR_ALERT_FATAL;
}

static int trust_system(SSL_CTX *context) {
        const char *bundle = getenv(X509_get_default_cert_file_env())
                                     ? NULL
                                     : trust_find_bundle(X509_get_default_cert_file());

        if (bundle && SSL_CTX_load_verify_file(context, bundle) != 1)
                ERR_clear_error();
        return SSL_CTX_set_default_verify_paths(context) == 1 ? 0 : -ENOMEM;
}

static int context_set_up(SSL_CTX *context, const TlsSession *session, const TlsIdentity *identity,
                          Diag *diag) {
        (void)SSL_CTX_set_min_proto_version(context, TLS1_2_VERSION);
        SSL_CTX_set_security_level(context, SECURITY_LEVEL);
        (void)SSL_CTX_set_options(context, SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_TICKET |
                                                   SSL_OP_NO_COMPRESSION);
        (void)SSL_CTX_set_mode(context, SSL_MODE_RELEASE_BUFFERS);
        (void)SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF);
        (void)SSL_CTX_set_num_tickets(context, 0);
        SSL_CTX_set_alpn_select_cb(context, on_offered, NULL);

        /* A server without certificate authorities asks its clients for no certificate. */
        if (!identity->name && !identity->ca_path)
                return 0;

        SSL_CTX_set_verify(context, SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, on_verified);
        if (identity->ca_path)
                return tls_trust_file(context, identity->ca_path, session->crls, diag);
        return trust_system(context);
}

static bool expect_name(SSL *ssl, const char *name) {
        X509_VERIFY_PARAM *parameters = SSL_get0_param(ssl);
        struct in6_addr address;

        X509_VERIFY_PARAM_set_hostflags(parameters, X509_CHECK_FLAG_NO_PARTIAL_WILDCARDS |
                                                            X509_CHECK_FLAG_NEVER_CHECK_SUBJECT);
        if (inet_pton(AF_INET, name, &address) == 1 || inet_pton(AF_INET6, name, &address) == 1)
                return X509_VERIFY_PARAM_set1_ip_asc(parameters, name) == 1;
        return X509_VERIFY_PARAM_set1_host(parameters, name, 0) == 1 &&
               SSL_set_tlsext_host_name(ssl, name) == 1;
}

static bool offer_protocol(SSL *ssl, const char *protocol) {
        unsigned char list[256];
        size_t n = strlen(protocol);

        assert(n > 0 && n < sizeof(list));

        list[0] = (unsigned char)n;
        memcpy(list + 1, protocol, n);
        return SSL_set_alpn_protos(ssl, list, (unsigned)n + 1) == 0;
}

static int session_wire(TlsSession *session, const TlsIdentity *identity) {
        BIO *bio = BIO_new(bio_method);

        if (!bio)
                return -ENOMEM;

        BIO_set_data(bio, session);
        BIO_set_init(bio, 1);
        SSL_set_bio(session->ssl, bio, bio);
        SSL_set_app_data(session->ssl, session);
        if (!identity->name) {
                SSL_set_accept_state(session->ssl);
                return 0;
        }
        SSL_set_connect_state(session->ssl);
        return expect_name(session->ssl, identity->name) &&
                               offer_protocol(session->ssl, identity->protocol)
                       ? 0
                       : -ENOMEM;
}

static int session_make(TlsSession *session, const TlsIdentity *identity, Diag *diag) {
        _cleanup_(SSL_CTX_freep) SSL_CTX *context = SSL_CTX_new_ex(
                tls_library(), NULL, identity->name ? TLS_client_method() : TLS_server_method());
        int r;

        session->is_protocol_implied = identity->is_protocol_implied;
        session->crls = sk_X509_CRL_new_null();
        if (!context || !session->crls || text_copy(identity->protocol, &session->protocol) < 0 ||
            text_copy(identity->name, &session->subject.name) < 0 ||
            text_copy(identity->ca_path, &session->subject.ca_path) < 0 ||
            text_copy(identity->cert_path, &session->subject.cert_path) < 0)
                return -ENOMEM;
        r = context_set_up(context, session, identity, diag);
        if (r < 0)
                return r;

        session->ssl = SSL_new(context); /* the SSL keeps its own reference to `context` */
        if (!session->ssl)
                return -ENOMEM;

        r = session_wire(session, identity);
        if (r < 0 || !identity->cert_path)
                return r;

        r = tls_use_files(session->ssl, identity->cert_path, identity->key_path, diag);
        if (r < 0)
                return r;
        session->subject.certificate = SSL_get_certificate(session->ssl);
        X509_up_ref(session->subject.certificate);
        return 0;
}

static void engine_close(TlsSession *session) {
        if (session->ssl && session->subject.is_proven && !session->is_broken)
                (void)SSL_shutdown(session->ssl);
        ERR_clear_error();
        SSL_free(session->ssl);
        X509_free(session->subject.certificate);
        sk_X509_CRL_pop_free(session->crls, X509_CRL_free);
        free_text(session->subject.name);
        free_text(session->subject.ca_path);
        free_text(session->subject.cert_path);
        free_text(session->protocol);
        free(session);
}

static int session_new(TlsSession **ret_session, const TlsIdentity *identity, const TlsSink *sink,
                       Diag *diag) {
        _cleanup_(tls_library_leave) OSSL_LIB_CTX *former = tls_library_enter();
        TlsSession *session;
        int r;

        if (!former || !engine_set_up())
                return -ENOMEM;
        session = calloc(1, sizeof(*session));
        if (!session)
                return -ENOMEM;

        session->sink = *sink;
        r = session_make(session, identity, diag);
        if (r < 0) {
                engine_close(session);
                return r;
        }

        *ret_session = session;
        return 0;
}

static int engine_open(TlsSession **ret_session, const TlsIdentity *identity, const TlsSink *sink,
                       Diag *diag) {
        const int r = session_new(ret_session, identity, sink, diag);

        return r == -ERESTART ? session_new(ret_session, identity, sink, diag) : r;
}

/* Handshake and data */

/* Explains the error in OpenSSL's queue. Returns -EPROTO, or -EKEYREVOKED if a server says that our
 * certificate is revoked. */
static int session_fail(TlsSession *session, Diag *diag) {
        const unsigned long error = ERR_peek_error();
        const bool is_revoked = session->subject.name && ERR_GET_LIB(error) == ERR_LIB_SSL &&
                                ERR_GET_REASON(error) == SSL_R_SSLV3_ALERT_CERTIFICATE_REVOKED;

        session->is_broken = true;
        if (session->refusal.message[0])
                diag_set(diag, 0, "%s", session->refusal.message);
        else
                tls_explain_error(error, &session->subject, diag);
        ERR_clear_error();
        return is_revoked ? -EKEYREVOKED : -EPROTO;
}

static int engine_handshake(TlsSession *session, TlsInput *input, Diag *diag) {
        _cleanup_(tls_library_leave) OSSL_LIB_CTX *former = tls_library_enter();
        const unsigned char *protocol;
        unsigned n_protocol;
        X509_STORE *empty;
        int done;

        if (!former)
                return -ENOMEM;

        session->input = input;
        ERR_clear_error();
        done = SSL_do_handshake(session->ssl);
        session->input = NULL;
        if (done != 1)
                return SSL_get_error(session->ssl, done) == SSL_ERROR_WANT_READ
                               ? 0
                               : session_fail(session, diag);

        SSL_get0_alpn_selected(session->ssl, &protocol, &n_protocol);
        if (n_protocol == 0 && !session->is_protocol_implied)
                return diag_set(diag, -EPROTO,
                                "it does not speak the same protocol over TLS (ALPN)");

        /* Drop what only the handshake needs. */
        empty = X509_STORE_new();
        if (!empty)
                return -ENOMEM;
        SSL_CTX_set_cert_store(SSL_get_SSL_CTX(session->ssl), empty);
        SSL_certs_clear(session->ssl);
        sk_X509_CRL_pop_free(TAKE(session->crls), X509_CRL_free);
        session->subject.is_proven = true;
        return 1;
}

static ssize_t engine_read(TlsSession *session, TlsInput *input, void *buffer, size_t n_bytes,
                           Diag *diag) {
        size_t n_read = 0;
        int done;

        session->input = input;
        ERR_clear_error();
        done = SSL_read_ex(session->ssl, buffer, n_bytes, &n_read);
        session->input = NULL;
        if (done == 1) {
                /* A peer that sends data has accepted our certificate. So the copy that was kept to
                 * explain a refusal is no longer needed. */
                X509_free(TAKE(session->subject.certificate));
                return (ssize_t)n_read;
        }

        switch (SSL_get_error(session->ssl, done)) {
        case SSL_ERROR_WANT_READ:
                return 0;
        case SSL_ERROR_ZERO_RETURN:
                return -ENODATA;
        default:
                return session_fail(session, diag);
        }
}

static int engine_write(TlsSession *session, const void *bytes, size_t n_bytes, Diag *diag) {
        size_t n_written;

        ERR_clear_error();
        return SSL_write_ex(session->ssl, bytes, n_bytes, &n_written) == 1
                       ? 0
                       : session_fail(session, diag);
}

/* Certificates */

static int engine_holder(TlsSession *session, TlsHolder *ret_holder, Diag *diag) {
        _cleanup_(tls_library_leave) OSSL_LIB_CTX *former = tls_library_enter();
        const X509 *certificate = SSL_get0_peer_certificate(session->ssl);
        int r;

        if (!former)
                return -ENOMEM;

        assert(session->subject.is_proven && certificate);

        r = tls_holder_read(X509_get_subject_name(certificate), ret_holder, diag);
        if (r == 0)
                ret_holder->expires_s = tls_expires_s(certificate);
        return r;
}

static int engine_fingerprint(const TlsSession *session,
                              char ret_text[static TLS_FINGERPRINT_BYTES]) {
        _cleanup_(tls_library_leave) OSSL_LIB_CTX *former = tls_library_enter();
        const X509 *certificate = SSL_get0_peer_certificate(session->ssl);

        if (!former)
                return -ENOMEM;

        *ret_text = '\0';
        return certificate ? tls_key_fingerprint(certificate, ret_text) : 0;
}

static bool engine_warning(const TlsSession *session, Diag *diag) {
        for (int i = 0; i < sk_X509_CRL_num(session->crls); i++) {
                const X509_CRL *crl = sk_X509_CRL_value(session->crls, i);
                const ASN1_TIME *until = X509_CRL_get0_nextUpdate(crl);

                if (until && X509_cmp_current_time(until) < 0) {
                        tls_explain_expired_crl(crl, session->subject.ca_path, diag);
                        return true;
                }
        }
        return false;
}

static int engine_expiry(const char *path, TlsExpiry *ret_expiry, Diag *diag) {
        _cleanup_(tls_library_leave) OSSL_LIB_CTX *former = tls_library_enter();

        return former && engine_set_up() ? tls_file_expiry(path, ret_expiry, diag) : -ENOMEM;
}

/* What the module exports. */
extern const TlsEngine fleet_tls_engine;

__attribute__((visibility("default"))) const TlsEngine fleet_tls_engine = {
        .head.version = FLEET_VERSION,
        .open = engine_open,
        .handshake = engine_handshake,
        .read = engine_read,
        .write = engine_write,
        .close = engine_close,
        .holder = engine_holder,
        .fingerprint = engine_fingerprint,
        .expiry = engine_expiry,
        .warning = engine_warning,
};
