/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The record `cluster`, through the fleetd of this machine. The functions block, and return 0 or a
 * negative errno with a message: -EAGAIN while fleetd or its store is away. */

#include "lib/model/record/cluster.h"

/* Read it from the store; zeroed if there is none. */
int cluster_get(ClusterRecord *ret_record, Diag *diag);

/* Changes the record in place; what it adds must be owned. Returns 0, or an error that ends the update.
 * It may be called several times, and may find that its change has been made. */
typedef int (*ClusterChange)(ClusterRecord *record, void *userdata, Diag *diag);

/* Read, change and write it, again after a conflict. Writes nothing if nothing was changed. After
 * -EAGAIN the change may have been made. */
int cluster_update(ClusterChange change, void *userdata, Diag *diag);
