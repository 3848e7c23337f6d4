/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Certificates and keys from PEM files. Messages name the file and say what is wrong with it. */

#include <openssl/ssl.h>

#include "lib/base/diag.h"
#include "lib/loop/tls-engine.h"

/* Trust the certificate authorities in the file, be they roots or intermediates, and no others.
 * Append the file's CRLs to `crls`, which then owns them, also after a failure. Returns 0, -ENOMEM,
 * or a negative errno with a message. */
int tls_trust_file(SSL_CTX *context, const char *path, STACK_OF(X509_CRL) * crls, Diag *diag);

/* Present the first certificate in the file, with the others as the chain to its CA, and prove it
 * with the key. Returns 0, -ENOMEM, or a negative errno with a message. */
int tls_use_files(SSL *ssl, const char *cert_path, const char *key_path, Diag *diag);

/* Read when the certificates in the file expire. Returns as above. */
int tls_file_expiry(const char *path, TlsExpiry *ret_expiry, Diag *diag);
