/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The files of the authorities, on the machine that holds them. Functions return 0 or a negative
 * errno with a message. */

#include "lib/base/diag.h"
#include "lib/model/quorum.h"
#include "lib/model/record/cluster.h"
#include "lib/pki/message.h"
#include "lib/pki/sign.h"

/* The settings of the authorities, from the options of `fleetd init`. */
typedef struct AuthoritySettings {
        uint64_t lifetime_s[_PKI_KIND_MAX]; /* of certificates; 0 = unchanged (default: one year) */
        /* This machine's names and addresses besides those of its interfaces; empty = unchanged. The
         * first one is shown with new tokens. */
        StrList hosts;
} AuthoritySettings;

/* The authorities in memory. */
typedef struct Authority {
        char *keys[_PKI_KIND_MAX];         /* as pki_authority_new() makes them */
        char *certificates[_PKI_KIND_MAX]; /* the certificates from `keys`, without private keys */
        AuthoritySettings settings;
} Authority;

/* Does this machine hold the authorities? */
bool authority_is_here(void);

/* Make the authorities unless they exist, and change their settings. -EINVAL for a bad host or
 * lifetime. */
[[nodiscard]] int authority_create(const AuthoritySettings *changes, Diag *diag);

/* Make a new authority for the peer port of the replicated store. */
[[nodiscard]] int authority_create_peers(Diag *diag);

/* Change the settings of the authorities, and leave their keys alone. */
[[nodiscard]] int authority_configure(const AuthoritySettings *changes, Diag *diag);

/* Read the keys, certificates and settings of the authorities. */
[[nodiscard]] int authority_load(Authority *ret_authority, Diag *diag);

/* Free the members; zeroed afterwards. */
void authority_done(Authority *authority);

/* Sign and install this machine's own certificate, as machine_install() does, creating a missing key.
 * It names the hosts in the settings, `address` (may be NULL), the interfaces' addresses and the
 * loopback. It expires no earlier than the current one, since the clock may be behind. A member of the
 * replicated store also gets a certificate for the peer port. `ret_certificate` may be NULL. */
[[nodiscard]] int authority_certify_self(const char *machine_id, const char *address,
                                         PkiCertificate *ret_certificate, Diag *diag);

/* Like authority_certify_self(), after the lifetime was changed: the expiry may move earlier. */
[[nodiscard]] int authority_apply_lifetime(const char *machine_id, const char *address,
                                           PkiCertificate *ret_certificate, Diag *diag);

/* Like authority_certify_self(), but with a new key. The machine must have a certificate. */
[[nodiscard]] int authority_change_own_key(PkiCertificate *ret_certificate, Diag *diag);

/* ---- a member of the replicated store (peers.c; docs/guides/replicated.md) */

enum { PEER_VERSION_BYTES = 8 }; /* MAJOR.MINOR, and NUL */

/* Is this machine a member, or has it begun to become one? */
bool peer_is_here(void);

/* Find the address in this member's URLs. False if the machine is no member. */
bool peer_own_host(char ret_host[static CLUSTER_HOST_BYTES]);

/* Was the member's address on no interface when it was set up? If so, its absence is not a fault. */
bool peer_is_behind_nat(void);
#define PEER_NAT_LINE "FLEET_BEHIND_NAT=true\n" /* marks a member behind NAT in etcd.env */

/* Sign and install the certificate for the peer port, if this machine has that authority. */
[[nodiscard]] int peer_certify(const PkiSubject *subject, Diag *diag);

/* Add the keys of all authorities to a reply. */
[[nodiscard]] int peer_send_keys(const Authority *authority, PkiMessage *reply, Diag *diag);

/* Install the authorities' keys from a reply. Nothing is written unless the reply has all of them. */
[[nodiscard]] int peer_receive_keys(const PkiMessage *reply, Diag *diag);

/* Take MAJOR.MINOR from the start of a version. Returns whether it has that form. */
bool peer_version_parse(const char *text, char ret_version[static PEER_VERSION_BYTES]);

/* The version of the installed etcd. -ENOENT if there is none. */
[[nodiscard]] int peer_version(char ret_version[static PEER_VERSION_BYTES], Diag *diag);

/* Check that a member that answers runs the same MAJOR.MINOR of etcd as `joining`; during an upgrade
 * etcd admits both versions in use. Returns -EKEYREJECTED if none does, -EAGAIN if none answers. */
[[nodiscard]] int peer_version_check(const char *joining, const Quorum *quorum, Diag *diag);
