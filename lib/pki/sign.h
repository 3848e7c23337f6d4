/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Certificate authorities. Each is passed as one PEM text with its key and its certificate. Only the
 * public key is copied from a requester's certificate into a new one. */

#include "lib/base/buf.h"
#include "lib/pki/key.h"

/* An authority practically never expires: it is replaced when it is compromised, and an expiry
 * would only take a cluster by surprise. It is valid from 1970, so that the clock of the machine
 * that makes it does not matter. */
#define PKI_AUTHORITY_LIFETIME_S (UINT64_C(100) * PKI_YEAR_S)

/* Make an authority, named after its `holders`: "machines", "people" or "peers". Returns 0 or
 * -ENOMEM. */
[[nodiscard]] int pki_authority_new(const char *holders, uint64_t now_s, char **ret_authority);

/* Extract the authority's certificate, without the private key. Returns 0, -EBADMSG or -ENOMEM. */
[[nodiscard]] int pki_authority_certificate(const char *authority, char **ret_certificate);

/* Sign the key of `authority` with the authority `former`, so that peers who trust only `former` accept
 * what `authority` signs. Returns as pki_sign(). */
[[nodiscard]] int pki_authority_cross_sign(const char *former, const char *authority,
                                           uint64_t now_s, char **ret_certificate);

/* The contents of a new certificate. All pointers are borrowed. */
typedef struct PkiSubject {
        PkiKind kind;         /* machine: for TLS clients and servers; person: for clients only */
        const char *name;     /* see pki_name_is_valid() */
        const char *holder;   /* a certificate with the public key to certify, or the private key */
        const StrList *hosts; /* only for a machine; see pki_host_is_valid(); may be NULL */
        uint64_t lifetime_s;
        uint64_t least_expiry_s; /* the certificate expires no earlier, whatever the clock says */
        bool has_no_start;       /* make the certificate valid from 1970, as the authorities are */
} PkiSubject;

/* Sign a certificate. Returns 0, -ENOMEM, -EBADMSG for a bad authority or holder, or -EINVAL for a
 * bad name or host. */
[[nodiscard]] int pki_sign(const char *authority, const PkiSubject *subject, uint64_t now_s,
                           char **ret_certificate);

/* Make a self-signed certificate, only to present `key` in a handshake. Returns as pki_sign(). */
[[nodiscard]] int pki_self_sign(const char *key, char **ret_certificate);

/* Does `name` consist of 1 to 64 letters, digits or "._@-", the first a letter or digit? */
bool pki_name_is_valid(const char *name);

/* Is `host` a numeric address or a host name? */
bool pki_host_is_valid(const char *host);

/* Append a CRL for etcd, in DER, for the machines' keys with these fingerprints. Returns 0,
 * -EBADMSG for a bad authority or fingerprint, -ENOBUFS or -ENOMEM.
 *
 * fleet revokes keys, and a CRL names serial numbers. So the serial number of a machine's
 * certificate is the start of its key's fingerprint: one entry covers every certificate that the
 * key ever got. */
[[nodiscard]] int pki_crl_sign(const char *authority, const StrList *fingerprints, uint64_t now_s,
                               Buf *out);
