/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Copies of the automatic backups, which the chosen machines fetch from the authority's port
 * (docs/guides/authority.md). Both sides block, and return 0 or a negative errno with a message. */

#include "lib/model/record/cluster.h"
#include "lib/pki/message.h"

/* Answer a request with the field "backup" from `machine`, whose certificate and key are valid. Returns
 * -EKEYREJECTED unless it keeps copies; -EAGAIN if this machine, `own`, does not make the backups. */
[[nodiscard]] int backup_copies_serve(const char *own, const char *machine,
                                      const PkiMessage *request, PkiMessage *reply, Diag *diag);

/* Fetch the backups that this machine lacks. Then keep as many as the machine that makes them has, and
 * at least `n_kept`. The caller holds the folder's lock. */
[[nodiscard]] int backup_copies_fetch(const ClusterRecord *cluster, size_t n_kept, Diag *diag);
