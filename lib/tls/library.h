/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The module's own library context of OpenSSL, which has only the algorithms that TLS uses. Other
 * users of OpenSSL in the process are not affected by it. */

#include <openssl/crypto.h>

/* A context that suits this version of OpenSSL, or NULL; for tls_library(). Only one may be made for a
 * version that fleet was tested with. */
OSSL_LIB_CTX *tls_library_new(unsigned major, unsigned minor);

/* The context; the first call initialises OpenSSL. Never freed. NULL if it cannot be made. */
OSSL_LIB_CTX *tls_library(void);

/* Make it the default, for the functions of OpenSSL that take none. Returns the former default, or NULL
 * on failure. */
OSSL_LIB_CTX *tls_library_enter(void);

/* Restore that default; for _cleanup_(). */
void tls_library_leave(OSSL_LIB_CTX **former);
