/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The CRLs of a CA file, by the rules of "CA files" in docs/configuration.md. Pure. */

#include <stdbool.h>
#include <stdint.h>

#include "lib/base/buf.h"

/* Make it with crls_parse(). */
typedef struct Crls {
        Buf lists;       /* the CRLs in DER, one after the other; empty = there are none */
        Buf authorities; /* the file's certificates, likewise, if it has CRLs */
        int64_t until_s; /* when the first CRL expires, since the epoch; INT64_MAX = never */
} Crls;

/* Free the members. */
void crls_done(Crls *crls);

/* Read the text of a CA file. Returns 0, -ENOMEM, or -EBADMSG if a CRL is damaged. */
int crls_parse(const char *pem, Crls *ret_crls);

/* Check a certificate in PEM form. Returns 0, -ENOMEM, -EBADMSG, or -EKEYREVOKED if a CRL lists it, or
 * an authority of the file that it descends from. */
int crls_check(const Crls *crls, const char *pem);
