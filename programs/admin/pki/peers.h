/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The keys and certificates of a member of the replicated store (docs/replicated.md). Functions return 0
 * or a negative errno with a message. */

#include "lib/model/record/cluster.h"
#include "lib/pki/message.h"
#include "lib/pki/sign.h"
#include "programs/admin/pki/authority.h"

enum { PEER_VERSION_BYTES = 8 }; /* MAJOR.MINOR, and NUL */

/* Is this machine a member, or has it begun to become one? */
bool peer_is_here(void);

/* Find the address in this member's URLs. False if the machine is no member. */
bool peer_own_host(char ret_host[static CLUSTER_HOST_BYTES]);

/* Make a new authority for the peer port. */
int peer_authority_create(Diag *diag);

/* Sign and install the certificate for the peer port, if this machine has that authority. */
int peer_certify(const PkiSubject *subject, Diag *diag);

/* Add the keys of all authorities to a reply. */
int peer_send_keys(const Authority *authority, PkiMessage *reply, Diag *diag);

/* Install those of a reply. Nothing is written unless all are there. */
int peer_receive_keys(const PkiMessage *reply, Diag *diag);

/* Take MAJOR.MINOR from the start of a version. Returns whether it has that form. */
bool peer_version_parse(const char *text, char ret_version[static PEER_VERSION_BYTES]);

/* The version of the installed etcd. -ENOENT if there is none. */
int peer_version(char ret_version[static PEER_VERSION_BYTES], Diag *diag);

/* Refuse with -EKEYREJECTED if the version of a new member is not that of the store. */
int peer_version_check(const char *joining, const char *store, Diag *diag);
