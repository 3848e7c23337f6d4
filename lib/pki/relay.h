/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Carries a stream between two machines over TLS 1.3. Each side knows the digest of the other's public
 * key, and accepts no other, whoever has signed it. Blocks. The caller must ignore SIGPIPE. */

#include "lib/base/macro.h"
#include "lib/pki/key.h"

typedef struct PkiRelay PkiRelay;

/* Load this machine's certificate and key, of any type. Returns 0, or a negative errno with a
 * message. */
[[nodiscard]] int pki_relay_new(PkiRelay **ret_relay, const char *certificate_path,
                                const char *key_path, Diag *diag);

/* Free it, without closing any descriptor. Accepts NULL; returns NULL. */
PkiRelay *pki_relay_free(PkiRelay *relay);
DEFINE_CLEANUP(PkiRelay, pki_relay_free)

/* The digest of this machine's public key. Borrowed. */
const char *pki_relay_digest(const PkiRelay *relay);

/* Do the handshake on a connected, blocking socket; once. Returns 0, -ENOMEM or -EKEYREJECTED. */
[[nodiscard]] int pki_relay_open(PkiRelay *relay, int fd, bool is_server, const char *peer_digest);

/* Send what `in` gives, and write to `out` what arrives, until either ends. Returns 0 or -EIO. */
[[nodiscard]] int pki_relay_run(PkiRelay *relay, int in, int out);
