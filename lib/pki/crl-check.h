/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Certificate revocation lists in a CA file; see "CA files" in docs/reference/configuration.md. Does no
 * I/O. */

#include <stddef.h>
#include <stdint.h>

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

/* Read the text of a CA file. Returns 0, -ENOMEM, or -EBADMSG if a CRL is damaged. */
int crls_parse(const char *pem, Crls *ret_crls);

/* Check a certificate in PEM form. Returns 0, -ENOMEM, -EBADMSG, or -EKEYREVOKED if a CRL lists the
 * certificate, or lists one of the file's authorities in its chain. */
int crls_check(const Crls *crls, const char *pem);
