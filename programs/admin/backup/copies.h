/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Copies of the automatic backups, which the chosen machines fetch from the authority's port
 * (docs/authority.md). Both sides block, and return 0 or a negative errno with a message. */

#include "lib/model/record/cluster.h"
#include "lib/pki/message.h"

/* Answer a request with the field "backup", of a machine whose certificate and key were found valid.
 * -EKEYREJECTED unless it is chosen; -EAGAIN if `own`, this machine, does not make the backups. */
int backup_copies_serve(const char *own, const char *machine, const PkiMessage *request,
                        PkiMessage *reply, Diag *diag);

/* Fetch the generations that this machine lacks. Then keep as many as the other has, and at least
 * `n_kept`. The caller has the folder's lock. */
int backup_copies_fetch(const ClusterRecord *cluster, size_t n_kept, Diag *diag);
