/* SPDX-License-Identifier: Apache-2.0 */

/* GET transfers lists those that have not ended, and GET transfers/ID shows any one. */

#include "api/transfers/transfers.h"

/* The result borrows from the record. */
static TransferRecord shown(const Record *record) {
        TransferRecord transfer = record->transfer;

        transfer.id = record->key.unit;
        transfer.created = (uint64_t)record->create_revision;
        transfer.revision = (uint64_t)record->mod_revision;
        return transfer;
}

/* GET transfers */

typedef struct TransferListCall {
        ApiCall call;
        TransferList list;
} TransferListCall;

static TransferList *list_of(ApiCall *call) {
        return &container_of(call, TransferListCall, call)->list;
}

static void list_call_done(ApiCall *call) {
        transfer_list_done(list_of(call));
}

static int reply_list(ApiCall *call) {
        return api_call_reply_value(call, &transfer_list_schema, list_of(call));
}

static int take_transfer(ApiCall *call, const Record *record) {
        TransferRecord item = shown(record);

        if (record->is_bad || transfer_has_ended(&item))
                return 0;
        item.lacks_machine = transfer_lacks_machine(call, &item);
        return transfer_list_add(list_of(call), &item);
}

static int read_transfers(ApiCall *call) {
        const RegistryRange range = { .key.kind = RECORD_TRANSFER, .limit = STORE_PAGE_KEYS };

        return api_call_scan(call, (ApiScan){ range, take_transfer, reply_list });
}

static int list_call_start(ApiCall *call) {
        return api_call_read_machines(call, read_transfers);
}

const ApiHandler api_transfers_list = { list_call_start, sizeof(TransferListCall),
                                        .done = list_call_done };

/* GET transfers/ID */

static int reply_one(ApiCall *call) {
        return api_call_reply_value(call, &transfer_record_schema,
                                    &transfer_call_of(call)->transfer);
}

static int on_transfer(ApiCall *call, const Record *record) {
        TransferRecord transfer;

        if (!record || record->is_bad)
                return api_call_error(call, 410, "the cluster has no record of the transfer %s",
                                      call->name);
        transfer = shown(record);
        return transfer_record_copy(&transfer, &transfer_call_of(call)->transfer)
                       ?: transfer_call_fetch(call, reply_one);
}

static int get_start(ApiCall *call) {
        if (!transfer_call_check_id(call))
                return 0;
        return api_call_get(call, transfer_call_key(call), on_transfer);
}

const ApiHandler api_transfer_get = { get_start, sizeof(TransferCall), .done = transfer_call_done };
