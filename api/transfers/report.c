/* SPDX-License-Identifier: Apache-2.0 */

/* PUT transfer-reports/ID: a machine replaces the record of its transfer, if that still has the given
 * revision. What the new stage means for the records of data is written in the same transaction. */

#include "api/transfers/transfers.h"
#include "lib/unit/data/data.h"

static void put_data(TransferCall *self, size_t i, const DataRecord *data) {
        const RecordKey key = { RECORD_DATA, .unit = self->transfer.parts[i].unit };

        registry_write_if_modified_at(&self->call.write, key, self->data_revisions[i]);
        registry_write_put(&self->call.write, &(Record){ key, .data = *data });
}

static int switch_data(ApiCall *call) {
        TransferCall *self = transfer_call_of(call);
        const TransferRecord *transfer = &self->transfer;
        const TransferPart *changed = transfer_call_find_changed(self);

        if (changed)
                return api_call_error(call, 400, "%s was given other data meanwhile",
                                      changed->unit);
        if (transfer->lacks_machine)
                return api_call_error(call, 400, "the target has left the cluster");
        for (size_t i = 0; i < transfer->n_parts; i++) {
                _cleanup_(data_record_done) DataRecord next = { 0 };
                DataRecord former = self->data[i];

                if (transfer->verb == TRANSFER_RESTORE) {
                        former.backup.origin = transfer->parts[i].origin;
                        former.backup.repository = transfer->repository;
                }
                if (transfer_switch_data(&transfer->parts[i], &former, transfer->machine,
                                         self->machine.hostname, &next) < 0)
                        return -ENOMEM;
                put_data(self, i, &next);
        }
        return api_call_commit(call);
}

static int note_backup(ApiCall *call) {
        TransferCall *self = transfer_call_of(call);
        DataRecord next = self->data[0];

        next.backup.tried_s = api_call_wall_s(call);
        next.backup.fault = self->transfer.why;
        if (self->transfer.n_snapshots > 0) {
                next.backup.origin = self->transfer.snapshots[0].origin;
                next.backup.repository = self->transfer.repository;
                if (unit_data_includes(&self->transfer.parts[0].names, &next.names))
                        next.backup.made_s = next.backup.tried_s;
        }
        if (self->transfer.check.part > 0) {
                next.backup.check = self->transfer.check;
                next.backup.check.at_s = next.backup.tried_s;
        }
        if (next.machine && next.id == self->transfer.parts[0].id)
                put_data(self, 0, &next);
        return api_call_commit(call);
}

static int on_stored(ApiCall *call, const Record *record) {
        const TransferRecord *next = &transfer_call_of(call)->transfer;

        if (!record || record->is_bad || (uint64_t)record->mod_revision != next->revision)
                return api_call_error(call, 409, "the transfer has changed; read it again");
        if (!transfer_may_reach(&record->transfer, next->stage))
                return api_call_error(call, 400, "the transfer cannot reach this stage now");
        if (next->stage != TRANSFER_FAILED &&
            transfer_is_void(&record->transfer, api_call_wall_s(call)))
                return api_call_error(
                        call, 400,
                        "the request is more than %d s old, or the machines' clocks differ",
                        TRANSFER_TAKE_S);

        api_call_begin_write(call);
        registry_write_if_modified_at(&call->write, record->key, record->mod_revision);
        transfer_call_put(call, record->key, *next);
        if (next->stage == TRANSFER_TAKEN && next->source)
                transfer_call_notify(call, next->source);
        if (next->stage == TRANSFER_SWITCHED && record->transfer.stage != TRANSFER_SWITCHED)
                return transfer_call_fetch(call, switch_data);
        if (next->verb == TRANSFER_BACKUP && (transfer_has_ended(next) || next->n_snapshots > 0))
                return transfer_call_fetch(call, note_backup);
        return api_call_commit(call);
}

static int report_attempt(ApiCall *call) {
        return api_call_get(call, transfer_call_key(call), on_stored);
}

static int report_start(ApiCall *call) {
        if (!transfer_call_check_id(call) ||
            !api_call_decode_json(call, &transfer_record_schema, &transfer_call_of(call)->transfer))
                return 0;
        return api_call_attempt(call);
}

const ApiHandler api_transfer_report = { report_start, sizeof(TransferCall),
                                         .attempt = report_attempt, .done = transfer_call_done };
