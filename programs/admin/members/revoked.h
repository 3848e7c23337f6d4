/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The CRL of this member's etcd, made from fleetd's copy of the revoked keys. etcd reads it at every
 * handshake, but only a restart closes the connections that are open. */

#include <stdbool.h>

#include "lib/base/diag.h"

/* Write it, if keys were revoked since the last time or if `always`. Notes that a restart is due if
 * etcd runs and one of them may be a machine's. Returns 0, or a negative errno with a message. */
int revoked_install(bool always, Diag *diag);

/* Has etcd been running since before such a key was revoked? */
bool revoked_restart_is_due(void);
