/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The module's own library contexts of OpenSSL, which have only the algorithms that TLS uses. Other
 * users of OpenSSL in the process are not affected by them. */

#include <openssl/crypto.h>

/* The keys that certificates may have. Each value has a context. */
typedef enum TlsKeys {
        TLS_KEYS_USUAL,
        TLS_KEYS_P256,
        _TLS_KEYS_MAX,
} TlsKeys;

/* Choose the context for a session with these files. Either may be NULL. */
TlsKeys tls_library_keys(const char *ca_path, const char *cert_path);

/* The context; the first call initialises OpenSSL. Never freed. NULL if it cannot be made. */
OSSL_LIB_CTX *tls_library(TlsKeys keys);

/* Make it the default, for the functions of OpenSSL that take none. Returns the former default, or NULL
 * on failure. */
OSSL_LIB_CTX *tls_library_enter(TlsKeys keys);

/* Restore that default; for _cleanup_(). */
void tls_library_leave(OSSL_LIB_CTX **former);
