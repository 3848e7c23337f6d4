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
};

/* For the ApiHandler. */
void operation_call_done(ApiCall *base);
void operation_call_audit(ApiCall *base);

/* Set the key, whose parts must outlive the call. If the body is too long, answers, ends the call and
 * returns NULL. */
OperationCall *operation_call_admit(ApiCall *base, RecordKey key);

/* A step: read, then decide. */
void operation_call_run(OperationCall *call, OperationStep decide);

/* Begin the transaction for a decision about this operation; api_call_commit() ends it. Borrowed. */
RegistryWrite *operation_call_begin(OperationCall *call, const Record *operation);

/* Who asks, for a new operation. Borrowed; NULL without access.conf. */
const char *operation_call_user(const OperationCall *call);

/* Is it the key of a drain operation? */
bool operation_key_is_drain(const RecordKey *key);

/* Handlers, in backup.c, cluster.c, operations.c, operation-list.c, reboots.c and removals.c */
extern const ApiHandler api_backup;
extern const ApiHandler api_cluster_get;
extern const ApiHandler api_cluster_put;
extern const ApiHandler api_drain;
extern const ApiHandler api_drains_list;
extern const ApiHandler api_rebalance;
extern const ApiHandler api_reboot;
extern const ApiHandler api_reboots_list;
extern const ApiHandler api_removal;
