/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* What the files of the module fleet-tls.so share. */

#include <openssl/ssl.h>

#include "lib/base/diag.h"
#include "lib/loop/tls-engine.h"

/* ---- library.c: the module's own library context of OpenSSL, which has only the algorithms that TLS
 * uses. Other users of OpenSSL in the process are not affected by it. */

/* Create a library context for this version of OpenSSL, or return NULL; for tls_library(). With a
 * version that fleet was tested with, this may be called only once per process. */
OSSL_LIB_CTX *tls_library_new(unsigned major, unsigned minor);

/* Returns the library context, which is never freed, or NULL. The first call initialises OpenSSL. */
OSSL_LIB_CTX *tls_library(void);

/* Have tls_library() return a context with all algorithms from now on. Returns false if it does so
 * already, or if memory runs out. */
bool tls_library_complete(void);

/* Make tls_library() the default context, for the functions of OpenSSL that take none. Returns the
 * previous default, or NULL on failure. */
OSSL_LIB_CTX *tls_library_enter(void);

/* Restore the default that tls_library_enter() returned; for _cleanup_(). */
void tls_library_leave(OSSL_LIB_CTX **former);

/* ---- files.c: certificates and keys from PEM files. Messages name the file and say what is wrong. */

/* Trust the certificate authorities in the file, be they roots or intermediates, and no others.
 * Append the file's CRLs to `crls`, which then owns them, also after a failure. Returns 0, -ENOMEM,
 * a negative errno with a message, or, once in a process, -ERESTART: try again with a new context. */
[[nodiscard]] int tls_trust_file(SSL_CTX *context, const char *path, STACK_OF(X509_CRL) * crls,
                                 Diag *diag);

/* Make `ssl` present the first certificate in `cert_path`, with the others as its chain, and use the
 * key in `key_path`. Returns 0, -ENOMEM, or a negative errno with a message. */
[[nodiscard]] int tls_use_files(SSL *ssl, const char *cert_path, const char *key_path, Diag *diag);

/* Read when the certificates in the file expire. Returns as tls_use_files(). */
[[nodiscard]] int tls_file_expiry(const char *path, TlsExpiry *ret_expiry, Diag *diag);

/* ---- holder.c: whom a certificate names, and until when. */

/* Read the names of a certificate's subject; `expires_s` stays 0. Returns as TlsEngine.holder. */
[[nodiscard]] int tls_holder_read(const X509_NAME *subject, TlsHolder *ret_holder, Diag *diag);

/* When the certificate expires, in seconds since 1970; 0 if before 1970 or unreadable. */
uint64_t tls_expires_s(const X509 *certificate);

/* Write the SHA-256 of the certificate's public key (DER) in hex. Returns 0 or -ENOMEM. */
[[nodiscard]] int tls_key_fingerprint(const X509 *certificate,
                                      char ret_text[static TLS_FINGERPRINT_BYTES]);

/* ---- explain.c: explains TLS failures to people. OpenSSL's own texts are not loaded: they take
 * memory, and describe what happened inside the library rather than what is wrong. */

/* The facts about a connection that error messages need. The session owns all members. */
typedef struct TlsSubject {
        const char *name;      /* the name that the server must prove; NULL = we are the server */
        const char *ca_path;   /* NULL = the system's authorities */
        const char *cert_path; /* NULL = we have no certificate */
        X509 *certificate;     /* our own; NULL if none, or once the peer has sent data */
        bool is_proven;        /* the handshake is done */
} TlsSubject;

/* Explain why the peer's certificate was refused; `verification` points to the offending
 * certificate. Returns -EPROTO. */
[[nodiscard]] int tls_explain_refused(X509_STORE_CTX *verification, const TlsSubject *subject,
                                      Diag *diag);

/* Warn that this CRL of the CA file has expired. */
void tls_explain_expired_crl(const X509_CRL *crl, const char *ca_path, Diag *diag);

/* Explain an OpenSSL error (ERR_peek_error()) that ended the handshake or the connection. */
void tls_explain_error(unsigned long error, const TlsSubject *subject, Diag *diag);
