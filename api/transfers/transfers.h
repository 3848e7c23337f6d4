/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* What the routes of transfers share (docs/reference/api.md). */

#include "api/api-private.h"

/* A call that concerns one transfer, whose ID is the call's name. */
typedef struct TransferCall {
        ApiCall call;
        TransferRecord transfer; /* the request's body, or the record that was read */
        /* Set by transfer_call_fetch(): */
        DataRecord data[TRANSFER_PARTS_MAX]; /* of each part; zeroed if it has no record */
        int64_t data_revisions[TRANSFER_PARTS_MAX];
        MachineRecord machine, source; /* zeroed if absent */
} TransferCall;

/* The TransferCall that embeds this call. */
static inline TransferCall *transfer_call_of(ApiCall *call) {
        return container_of(call, TransferCall, call);
}

/* The key of the call's transfer. */
static inline RecordKey transfer_call_key(const ApiCall *call) {
        return (RecordKey){ RECORD_TRANSFER, .unit = call->name };
}

/* For ApiHandler.done. */
void transfer_call_done(ApiCall *call);

/* Like api_call_check_unit(), for the ID of a transfer. */
bool transfer_call_check_id(ApiCall *call);

/* A step: read the transfer's machines and data, set its `lacks_machine`, and run `then`. */
[[nodiscard]] int transfer_call_fetch(ApiCall *call, ApiStep then);

/* The first part whose data is no longer what the transfer says, or NULL. Borrowed. */
const TransferPart *transfer_call_find_changed(const TransferCall *self);

/* Add a transfer to call->write, with the present time. */
void transfer_call_put(ApiCall *call, RecordKey key, TransferRecord transfer);

/* Add to call->write that this machine is to look at the transfers. At most once in a write. */
void transfer_call_notify(ApiCall *call, const char *machine);

/* Does it need a machine that call->machines lacks? */
bool transfer_lacks_machine(const ApiCall *call, const TransferRecord *transfer);
