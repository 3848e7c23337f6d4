/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The routes of drains, rebalancing and reboots (docs/reference/api.md). Repeating these requests does
 * no harm, so each is repeated while the daemon or its store is unavailable. Errors as in client.h. */

#include "fleetctl/client/client.h"
#include "lib/model/quorum.h"
#include "lib/model/record/operation.h"
#include "lib/model/record/record.h"

/* A client for these routes. */
typedef struct OperationsClient {
        Client *client;      /* borrowed */
        uint64_t timeout_ms; /* how long to retry a request */
} OperationsClient;

/* An operation for the leader to carry out. */
typedef struct OperationSpec {
        OperationVerb verb;
        const char *machine; /* borrowed; for OPERATION_DRAIN only */
        uint64_t n_parallel; /* 0 = default */
        bool is_for_reboot;  /* never replace or cancel a drain that a user asked for */
} OperationSpec;

/* Outcomes of operations_progress(). */
enum {
        _OPERATIONS_E_OK,
        OPERATIONS_E_UNANSWERED,
        OPERATIONS_E_NONE, /* there is no such operation */
};

/* Request an operation, or request it again; cancel it, if it exists. */
[[nodiscard]] int operations_request(const OperationsClient *operations,
                                     const OperationSpec *operation, Diag *diag);
[[nodiscard]] int operations_cancel(const OperationsClient *operations,
                                    const OperationSpec *operation, Diag *diag);

/* Read the progress that the leader reports; after 0, the caller calls progress_record_done(). */
[[nodiscard]] int operations_progress(const OperationsClient *operations,
                                      const OperationSpec *operation, ProgressRecord *ret_progress,
                                      Diag *diag);

/* List the machines, even absent ones, under `route`: "drains" or "reboots". Free with page_done(). */
[[nodiscard]] int operations_list(const OperationsClient *operations, const char *route,
                                  Page *ret_machines, Diag *diag);

/* Read the members of the replicated store. The caller calls quorum_done(). */
[[nodiscard]] int operations_get_members(const OperationsClient *operations, Quorum *ret_quorum,
                                         Diag *diag);

/* A machine's reboot request: read it into `record`; ask for a stage, which fails with -EBUSY if the
 * server refuses it; remove it. */
[[nodiscard]] int operations_get_reboot(const OperationsClient *operations, const char *machine,
                                        RebootRecord *record, Diag *diag);
[[nodiscard]] int operations_put_reboot(const OperationsClient *operations, const char *machine,
                                        const RebootRecord *record, Diag *diag);
[[nodiscard]] int operations_delete_reboot(const OperationsClient *operations, const char *machine,
                                           Diag *diag);
