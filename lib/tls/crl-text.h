/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Finds the CRLs in a CA file, for the daemon, fleetctl and renewals alike. Does no I/O. */

#include <stddef.h>

#include "lib/base/buf.h"

/* The lines around a CRL in PEM form (RFC 7468). */
#define CRL_BEGIN "-----BEGIN X509 CRL-----"
#define CRL_END   "-----END X509 CRL-----"

/* Append the CRLs in the `n_bytes` (at most INT_MAX) of a CA file to `pem`, in plain PEM form. They may
 * be in DER form, indented, in UTF-16, or follow other text in a line; OpenSSL would take all of these
 * for comments. Returns 0, an error of buf_append(), or -EBADMSG if something may be a damaged CRL. In
 * that case, `pem` has the intact ones. */
[[nodiscard]] int crl_text_extract(const char *bytes, size_t n_bytes, Buf *pem);
