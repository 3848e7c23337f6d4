/* SPDX-License-Identifier: Apache-2.0 */

#include "api/transfers/transfers.h"

static void drop_fetched(TransferCall *self) {
        for (size_t i = 0; i < TRANSFER_PARTS_MAX; i++)
                data_record_done(&self->data[i]);
        machine_record_done(&self->machine);
        machine_record_done(&self->source);
}

void transfer_call_done(ApiCall *call) {
        drop_fetched(transfer_call_of(call));
        transfer_record_done(&transfer_call_of(call)->transfer);
}

bool transfer_call_check_id(ApiCall *call) {
        if (transfer_id_is_valid(call->name))
                return true;
        api_call_error(call, 400, "the ID of a transfer has %d hexadecimal digits",
                       TRANSFER_ID_BYTES - 1);
        return false;
}

static bool needs_source(const TransferRecord *transfer) {
        return transfer->source && transfer->stage < TRANSFER_SWITCHED;
}

/* The items are the parts' data, the machine, and the source. */
static void item_range(ApiCall *call, size_t i, RegistryRange *range) {
        const TransferRecord *transfer = &transfer_call_of(call)->transfer;

        if (i < transfer->n_parts)
                range->key = (RecordKey){ RECORD_DATA, .unit = transfer->parts[i].unit };
        else
                range->key = (RecordKey){ RECORD_MACHINE, i == transfer->n_parts
                                                                  ? transfer->machine
                                                                  : transfer->source };
}

static int item_take(ApiCall *call, size_t i, const RegistryPage *page) {
        TransferCall *self = transfer_call_of(call);
        const Record *record = api_page_record(page);

        if (i < self->transfer.n_parts) {
                self->data_revisions[i] = record ? record->mod_revision : 0;
                return record ? data_record_copy(&record->data, &self->data[i]) : 0;
        }
        if (!record) {
                self->transfer.lacks_machine = true;
                return 0;
        }
        return machine_record_copy(&record->machine,
                                   i == self->transfer.n_parts ? &self->machine : &self->source);
}

int transfer_call_fetch(ApiCall *call, ApiStep then) {
        TransferCall *self = transfer_call_of(call);

        drop_fetched(self);
        self->transfer.lacks_machine = false;
        return api_call_fetch(call, self->transfer.n_parts + 1 + needs_source(&self->transfer),
                              item_range, item_take, then);
}

const TransferPart *transfer_call_find_changed(const TransferCall *self) {
        const TransferRecord *transfer = &self->transfer;
        const char *home = transfer->source ?: transfer->machine;

        for (size_t i = 0; !transfer_only_reads(transfer) && i < transfer->n_parts; i++) {
                const TransferPart *part = &transfer->parts[i];
                const DataRecord *data = &self->data[i];

                if (data->id != part->id ||
                    (data->machine && !strlist_equals(&data->names, &part->names)))
                        return part;
                if (transfer->verb != TRANSFER_RESTORE &&
                    (data->is_forgotten || !streq_optional(data->machine, home)))
                        return part;
        }
        return NULL;
}

void transfer_call_put(ApiCall *call, RecordKey key, TransferRecord transfer) {
        transfer.at_s = api_call_wall_s(call);
        transfer.id = NULL;
        transfer.created = transfer.revision = 0;
        transfer.lacks_machine = false;
        registry_write_put(&call->write, &(Record){ key, .transfer = transfer });
}

void transfer_call_notify(ApiCall *call, const char *machine) {
        const DoctorRecord notification = { .machine = call->api->options.machine,
                                            .notify = machine };

        registry_write_put(&call->write, &(Record){ { RECORD_DOCTOR }, .doctor = notification });
}

bool transfer_lacks_machine(const ApiCall *call, const TransferRecord *transfer) {
        return !strlist_has(&call->machines, transfer->machine) ||
               (needs_source(transfer) && !strlist_has(&call->machines, transfer->source));
}
