/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Requests to the fleetd of this machine, on /run/fleet.sock or $FLEET_PKI_SOCKET. They block. A `path` is
 * below /fleet/v1/. */

#include "lib/model/entity/entity.h"
#include "lib/model/record/cluster.h"

enum { LOCAL_BODY_MAX_BYTES = 16 * 1024 * 1024 }; /* of a reply */

/* Send a request once; `json` may be NULL. The reply's body replaces the content of `body`, which may be
 * NULL. Returns the status, from 300 on with the daemon's message in `diag`; or a negative errno with a
 * message. */
int local_call(const char *method, const char *path, const char *json, uint64_t timeout_us,
               Buf *body, Diag *diag);

/* The same, again for `retry_us` while fleetd or its store is away. Returns 0, or with a message -EAGAIN if
 * they still are, -EBUSY for a conflict (409), -ESTALE for 410, or -EREMOTEIO for another refusal. */
int local_send(const char *method, const char *path, const char *json, uint64_t retry_us, Buf *body,
               Diag *diag);

/* GET the path likewise, and decode the answer into a zeroed value, which the caller frees in any case. */
int local_get(const char *path, const Schema *schema, void *ret_value, uint64_t retry_us,
              Diag *diag);

/* A walk over all machines, with their facts, page by page. Set `retry_us`, and zero the rest. */
typedef struct MachineWalk {
        uint64_t retry_us;
        int error; /* as above; it ends the walk */
        Page page;
        size_t n_taken;
        bool has_begun;
} MachineWalk;

/* The next machine, borrowed until the next call; NULL at the end or after an error. Free the members. */
const Machine *machine_walk_next(MachineWalk *walk, Diag *diag);
void machine_walk_done(MachineWalk *walk);

/* Read the record `cluster` from the store; zeroed if there is none. Errors as local_send(). */
int cluster_get(ClusterRecord *ret_record, Diag *diag);

/* Changes the record in place; what it adds must be owned. Returns 0, or an error that ends the update.
 * It may be called several times, and may find that its change has been made. */
typedef int (*ClusterChange)(ClusterRecord *record, void *userdata, Diag *diag);

/* Read, change and write it, again after a conflict, and for `retry_us` as local_send() does. Writes
 * nothing if nothing was changed. After -EAGAIN the change may have been made. */
int cluster_update(ClusterChange change, void *userdata, uint64_t retry_us, Diag *diag);
