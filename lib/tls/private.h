/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* What the files of the module fleet-tls.so share. */

#include <openssl/ssl.h>
#include <stdbool.h>

#include "lib/base/diag.h"
#include "lib/loop/tls-engine.h"

/* ---- library.c: the module's own library context of OpenSSL, which has only the algorithms that TLS
 * uses. Other users of OpenSSL in the process are not affected by it. */

/* A context that suits this version of OpenSSL, or NULL; for tls_library(). Only one may be made for a
 * version that fleet was tested with. */
OSSL_LIB_CTX *tls_library_new(unsigned major, unsigned minor);

/* The context; the first call initialises OpenSSL. Never freed. NULL if it cannot be made. */
OSSL_LIB_CTX *tls_library(void);

/* Have tls_library() return a context with all algorithms from now on. Returns false if it does so
 * already, or if memory runs out. */
bool tls_library_complete(void);

/* Make it the default, for the functions of OpenSSL that take none. Returns the former default, or NULL
 * on failure. */
OSSL_LIB_CTX *tls_library_enter(void);

/* Restore that default; for _cleanup_(). */
void tls_library_leave(OSSL_LIB_CTX **former);

/* ---- files.c: certificates and keys from PEM files. Messages name the file and say what is wrong. */

/* Trust the certificate authorities in the file, be they roots or intermediates, and no others.
 * Append the file's CRLs to `crls`, which then owns them, also after a failure. Returns 0, -ENOMEM,
 * a negative errno with a message, or, once in a process, -ERESTART: try again with a new context. */
int tls_trust_file(SSL_CTX *context, const char *path, STACK_OF(X509_CRL) * crls, Diag *diag);

/* Present the first certificate in the file, with the others as the chain to its CA, and prove it
 * with the key. Returns 0, -ENOMEM, or a negative errno with a message. */
int tls_use_files(SSL *ssl, const char *cert_path, const char *key_path, Diag *diag);

/* Read when the certificates in the file expire. Returns as above. */
int tls_file_expiry(const char *path, TlsExpiry *ret_expiry, Diag *diag);

/* ---- holder.c: whom a certificate names, and until when. */

/* Read the names of a certificate's subject, and leave `expires_s` at 0. Returns as
 * TlsEngine.holder. */
int tls_holder_read(const X509_NAME *subject, TlsHolder *ret_holder, Diag *diag);

/* The end of its validity, in seconds since 1970; 0 if that is earlier, or unreadable. */
uint64_t tls_expires_s(const X509 *certificate);

/* Write the SHA-256 of the DER of its public key. Returns 0 or -ENOMEM. */
int tls_key_fingerprint(const X509 *certificate, char ret_text[static TLS_FINGERPRINT_BYTES]);

/* ---- explain.c: explains TLS failures to people. OpenSSL's own texts are not loaded: they take
 * memory, and describe what happened inside the library rather than what is wrong. */

/* What messages say about a connection. Its session owns all of it. */
typedef struct TlsSubject {
        const char *name;      /* that the server's certificate must name; NULL = we serve */
        const char *ca_path;   /* NULL = the system's authorities */
        const char *cert_path; /* NULL = we have no certificate */
        X509 *certificate;     /* ours; or NULL, as it is once data has come */
        bool is_proven;        /* the handshake is done */
} TlsSubject;

/* Explain why the peer's certificate was refused; `verification` points to the offending
 * certificate. Returns -EPROTO. */
int tls_explain_refused(X509_STORE_CTX *verification, const TlsSubject *subject, Diag *diag);

/* Warn that this CRL of the CA file has expired. */
void tls_explain_expired_crl(const X509_CRL *crl, const char *ca_path, Diag *diag);

/* Explain an OpenSSL error (ERR_peek_error()) that ended the handshake or the connection. */
void tls_explain_error(unsigned long error, const TlsSubject *subject, Diag *diag);
