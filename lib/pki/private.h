/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* OpenSSL's objects, for the files of this folder. */

#include <openssl/x509.h>

#include "lib/base/macro.h"
#include "lib/pki/key.h"

DEFINE_CLEANUP(BIO, BIO_free)
DEFINE_CLEANUP(EVP_PKEY, EVP_PKEY_free)
DEFINE_CLEANUP(X509, X509_free)

/* The first private key, or the first certificate, in PEM text; NULL if there is none. */
EVP_PKEY *pki_parse_key(const char *text);
X509 *pki_parse_certificate(const char *text);

/* Write a key, a certificate or both as PEM; either may be NULL. Returns 0 or -ENOMEM. */
[[nodiscard]] int pki_print(const EVP_PKEY *key, const X509 *certificate, char **ret_text);

/* The fingerprint of a public key. False if `key` is NULL or not P-256. */
bool pki_fingerprint(const EVP_PKEY *key, char ret_fingerprint[static PKI_DIGEST_BYTES]);
