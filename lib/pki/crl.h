/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Certificate revocation lists, for etcd.
 *
 * fleet revokes keys, and a CRL names serial numbers. So the serial number of a machine's certificate is
 * the start of its key's fingerprint: one entry covers every certificate that the key ever got. */

#include "lib/base/buf.h"
#include "lib/base/collections/strlist.h"

/* Append a CRL in DER for the machines' keys with these fingerprints. Returns 0, -EBADMSG for a bad
 * authority or fingerprint, -ENOBUFS or -ENOMEM. */
int pki_crl_sign(const char *authority, const StrList *fingerprints, uint64_t now_s, Buf *out);
