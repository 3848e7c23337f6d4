/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* What the routes of drains, rebalancing and reboots share: a call about one operation.
 *
 *   read the machine's record --> read the operation --> decide --> write, if it is unchanged
 *        ^---------------------------- conflict, or no answer --------'
 */

#include "api/api-private.h"

enum { OPERATION_BODY_MAX_BYTES = 256 * 1024 /* longest body of a request */ };

typedef struct OperationCall OperationCall;

/* The step that decides. `operation` is borrowed; NULL if there is none. */
typedef void (*OperationStep)(OperationCall *call, const Record *operation);

/* The call. */
struct OperationCall {
        ApiCall call;
        RecordKey key; /* of the operation */
        OperationStep decide;
        const char *action;        /* for the log, static; NULL = not logged */
        OperationRecord operation; /* owned: the body of the request... */
        RebootRecord reboot;       /* ...or this */
        MachineRecord member;      /* owned; zeroed unless is_member */
        bool is_member;
        int64_t revision; /* at which both were read */
        /* For steps after the deciding one; 0 = there is no operation. */
        int64_t operation_revision;
        char machine[]; /* of the key */
};

/* As api_call_new(). The key's machine is copied, its last part must be static. Also answers and
 * returns NULL if the body is too long. */
OperationCall *operation_call_new(Api *api, HttpExchange *exchange, RecordKey key);

/* A step: read, then decide. */
void operation_call_run(OperationCall *call, OperationStep decide);

/* The same after the body was decoded with this result; if that is an error, answer it instead. */
void operation_call_run_decoded(OperationCall *call, OperationStep decide, int result,
                                const Diag *diag);

/* Begin the transaction for a decision about this operation; api_call_commit() ends it. Borrowed. */
RegistryWrite *operation_call_begin(OperationCall *call, const Record *operation);

/* Who asks, for a new operation. Borrowed; NULL without access.conf. */
const char *operation_call_user(const OperationCall *call);

/* Is it the key of a drain operation? */
bool operation_key_is_drain(const RecordKey *key);

/* Handlers, in backup.c, cluster.c, operations.c, operation-list.c, reboots.c and removals.c */
void api_backup(Api *api, HttpExchange *exchange, const char *name);
void api_cluster_get(Api *api, HttpExchange *exchange, const char *name);
void api_cluster_put(Api *api, HttpExchange *exchange, const char *name);
void api_drain(Api *api, HttpExchange *exchange, const char *name);
void api_drains_list(Api *api, HttpExchange *exchange, const char *name);
void api_rebalance(Api *api, HttpExchange *exchange, const char *name);
void api_reboot(Api *api, HttpExchange *exchange, const char *name);
void api_reboots_list(Api *api, HttpExchange *exchange, const char *name);
void api_removal(Api *api, HttpExchange *exchange, const char *name);
