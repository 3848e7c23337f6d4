/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The files of the authorities, on the machine that holds them. Functions return 0 or a negative errno with a
 * message. */

#include "lib/base/diag.h"
#include "lib/pki/key.h"

/* What `fleetd init` was told. */
typedef struct AuthoritySettings {
        uint64_t lifetime_s[_PKI_KIND_MAX]; /* of certificates; 0 = as before, at first a year */
        StrList hosts; /* names and addresses of this machine besides those of its interfaces; none = as
                          before. The first one is shown with new tokens */
} AuthoritySettings;

/* The authorities in memory. */
typedef struct Authority {
        char *keys[_PKI_KIND_MAX];         /* as pki_authority_new() makes them */
        char *certificates[_PKI_KIND_MAX]; /* their public parts */
        AuthoritySettings settings;
} Authority;

/* Does this machine hold the authorities? */
bool authority_is_here(void);

/* Make the authorities unless they exist, and change their settings. -EINVAL for a bad host or lifetime. */
int authority_create(const AuthoritySettings *changes, Diag *diag);

/* Change only the settings. */
int authority_configure(const AuthoritySettings *changes, Diag *diag);

/* Read them. */
int authority_load(Authority *ret_authority, Diag *diag);

/* Free the members; zeroed afterwards. */
void authority_done(Authority *authority);

/* Sign and install this machine's own certificate, as machine_install() does; makes a key if there is none. It
 * names the hosts of the settings, `address` (may be NULL), those of the interfaces, and the loopback. A
 * member of the replicated store also gets its certificate for the peer port.
 * It expires no earlier than the present one, since the clock may be behind. `ret_certificate` may be NULL. */
int authority_certify_self(const char *machine_id, const char *address,
                           PkiCertificate *ret_certificate, Diag *diag);

/* The same for a machine that has a key, when the lifetime has been changed: it may expire earlier. */
int authority_apply_lifetime(const char *machine_id, const char *address,
                             PkiCertificate *ret_certificate, Diag *diag);

/* The same for a machine that has a certificate, with a new key. */
int authority_change_own_key(PkiCertificate *ret_certificate, Diag *diag);
