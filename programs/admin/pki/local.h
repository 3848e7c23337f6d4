/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Requests to the fleetd of this machine, on /run/fleet.sock or $FLEET_PKI_SOCKET. They block. A
 * `path` is below /fleet/v1/. */

#include "lib/model/entity/entity.h"
#include "lib/model/record/cluster.h"

enum { LOCAL_BODY_MAX_BYTES = 16 * 1024 * 1024 }; /* of a reply */

/* Send a request once; `json` may be NULL. The reply's body replaces the content of `body`, which
 * may be NULL. Returns the HTTP status, or a negative errno with a message. With a status of 300 or
 * more, `diag` has the daemon's message. */
[[nodiscard]] int local_call(const char *method, const char *path, const char *json,
                             uint64_t timeout_us, Buf *body, Diag *diag);

/* Like local_call(), but retry for `retry_us` while fleetd or its store is unavailable. Returns 0,
 * or an error with a message: -EAGAIN if they stay unavailable, -EBUSY for a conflict (409),
 * -ESTALE for 410, or -EREMOTEIO for another refusal. */
[[nodiscard]] int local_send(const char *method, const char *path, const char *json,
                             uint64_t retry_us, Buf *body, Diag *diag);

/* GET the path as local_send() does, and decode the answer into a zeroed value, which the caller
 * frees in any case. */
[[nodiscard]] int local_get(const char *path, const Schema *schema, void *ret_value,
                            uint64_t retry_us, Diag *diag);

/* A walk over all machines, with their facts, page by page. Set `retry_us`, and zero the rest. */
typedef struct MachineWalk {
        uint64_t retry_us;
        int error; /* 0, or an error of local_get(), which ends the walk */
        Page page;
        size_t n_taken;
        bool has_begun;
} MachineWalk;

/* Returns the next machine, borrowed until the next call; NULL at the end or after an error. Call
 * machine_walk_done() afterwards. */
const Machine *machine_walk_next(MachineWalk *walk, Diag *diag);
void machine_walk_done(MachineWalk *walk);

/* Read the record `cluster` from the store; zeroed if there is none. Errors as local_send(). */
[[nodiscard]] int cluster_get(ClusterRecord *ret_record, Diag *diag);

/* A callback that changes the record in place; the record must own whatever is added. Returns 0, or an
 * error that ends the update. It may be called several times, and may find its change already made. */
typedef int (*ClusterChange)(ClusterRecord *record, void *userdata, Diag *diag);

/* Read the record, call `change`, and write the record if it differs. Starts over after a conflict, and
 * retries for `retry_us` as local_send() does. After -EAGAIN the change may have been made. */
[[nodiscard]] int cluster_update(ClusterChange change, void *userdata, uint64_t retry_us,
                                 Diag *diag);
