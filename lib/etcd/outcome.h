/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* What the end of a gRPC call to etcd means for a store request. */

#include <stdint.h>

#include "lib/base/env.h"
#include "lib/grpc/status.h"

/* A built-in store that serves others (lib/store-server) begins its error with these words when it
 * cannot use its file. It has then done nothing for the request. */
#define STORE_UNUSABLE_WORDS "the built-in store cannot be used"

/* A built-in store has this in the version it reports, after the version of etcd's API. */
#define STORE_SERVED_MARK "+fleet-"

/* Its version ends with this for StoreStatus.was_full. An error would mean that it is full. */
#define STORE_WAS_FULL_MARK ".was-full"

/* A call that times out with a timeout shorter than this is not the member's fault. */
constexpr uint64_t ETCD_TIMEOUT_US = 1 * US_PER_S;

/* The STORE_E_* for a call that did not end with GRPC_OK; never 0. `elapsed_us` is the time since
 * it was sent. */
[[nodiscard]] int etcd_outcome(const GrpcStatus *status, bool is_write, uint64_t elapsed_us);

/* Did the member refuse because it serves no clients: it is a learner, or does not know the
 * cluster's version yet? It has then done nothing for the call. */
bool etcd_status_is_unfit_member(const GrpcStatus *status);

/* Should the client leave this member, because it, its connection or its cluster's leader failed to
 * serve? `budget_us` is the timeout the call had; if that was below ETCD_TIMEOUT_US, a timeout is
 * not held against the member. */
bool etcd_status_blames_member(const GrpcStatus *status, uint64_t budget_us);

/* Did the call fail only because it took too long? */
bool etcd_status_is_delay(const GrpcStatus *status);

/* Did etcd's leader fail a keep-alive because it is behind with applying its log? */
bool etcd_status_is_backlog(const GrpcStatus *status);

/* Was the call refused because of its token, so that a fresh one may help? */
bool etcd_status_wants_token(const GrpcStatus *status);
