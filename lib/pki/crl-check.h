/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Certificate revocation lists in a CA file; see "CA files" in docs/reference/configuration.md. Does no
 * I/O. */

#include <stddef.h>
#include <stdint.h>

#include "lib/base/buf.h"

/* The CRLs of one CA file, filled in by crls_parse(). */
typedef struct Crls {
        struct X509_crl_st **lists; /* owned */
        size_t n_lists;
        struct x509_st **authorities; /* owned: the file's certificates, if it has CRLs */
        size_t n_authorities;
        int64_t until_s; /* when the first CRL expires, since the epoch; INT64_MAX = never */
} Crls;

/* Free the members. */
void crls_done(Crls *crls);

/* Read the `n_bytes` of a CA file, which a NUL follows. Returns 0, -ENOMEM, or -EBADMSG if a CRL is
 * damaged. */
[[nodiscard]] int crls_parse(const char *file, size_t n_bytes, Crls *ret_crls);

/* Append the CRLs of such a file to `next`, the file for `authority` that replaces it; but none if it
 * has only other authorities. A damaged CRL beside `authority` leaves an empty one, so `next` admits
 * nobody either. Returns 0, an error of buf_append(), or -EBADMSG if `authority` is damaged. */
[[nodiscard]] int crls_carry_over(const char *file, size_t n_bytes, const char *authority,
                                  Buf *next);

/* Check a certificate in PEM form. Returns 0, -ENOMEM, -EBADMSG, or -EKEYREVOKED if a CRL lists the
 * certificate, or lists one of the file's authorities in its chain. */
[[nodiscard]] int crls_check(const Crls *crls, const char *pem);
