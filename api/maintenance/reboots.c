/* SPDX-License-Identifier: Apache-2.0 */

/* GET, PUT and DELETE of reboots/MACHINE (docs/api.md). The record names one boot until it is deleted,
 * so a repeated request can never end a later boot. */

#include "api/maintenance/members.h"
#include "api/maintenance/operation-call.h"
#include "lib/model/machine-name.h"

static RebootStage stage_of(const OperationCall *call, const Record *operation) {
        if (!operation || !operation->reboot.boot_id)
                return REBOOT_NONE;
        if (!call->member.boot_id || call->member.is_leaving)
                return REBOOT_DOWN;
        return streq(call->member.boot_id, operation->reboot.boot_id) ? operation->reboot.stage
                                                                      : REBOOT_BACK;
}

static void show(OperationCall *call, const Record *operation) {
        RebootRecord shown = operation ? operation->reboot : (RebootRecord){ 0 };

        shown.stage = stage_of(call, operation);
        api_call_reply_value(&call->call, &reboot_record_schema, &shown);
}

/* Stores `next`, if given, and tells the machine to read its reboot record again. */
static void notify(OperationCall *call, const Record *operation, const RebootRecord *next) {
        const DoctorRecord notification = { .machine = call->call.api->options.machine,
                                            .notify = call->key.machine };
        RegistryWrite *write = operation_call_begin(call, operation);

        if (next && next->stage == REBOOT_DUE)
                api_call_compare_members(&call->call);
        if (next)
                registry_write_put(
                        write, &(Record){ { RECORD_REBOOT, call->key.machine }, .reboot = *next });
        registry_write_put(write, &(Record){ { RECORD_DOCTOR }, .doctor = notification });
        api_call_commit(&call->call);
}

static MachineName name_of(const OperationCall *call) {
        return machine_name(call->key.machine, call->member.hostname, false);
}

static void ask(OperationCall *call, const Record *operation) {
        RebootStage stage = stage_of(call, operation);
        const RebootRecord next = { .stage = REBOOT_ASKED,
                                    .boot_id = call->member.boot_id,
                                    .hostname = call->member.hostname,
                                    .by = operation_call_user(call),
                                    .asked_s = api_call_wall_s(&call->call) };

        if (stage >= REBOOT_DUE)
                api_call_reply(&call->call, 204, NULL);
        else if (!next.boot_id)
                api_call_error(&call->call, 409, "machine %s %s", name_of(call).text,
                               call->is_member ? "does not know its boot ID"
                                               : "is not in the cluster");
        else
                notify(call, operation, stage == REBOOT_ASKED ? NULL : &next);
}

static void on_record_to_end(ApiCall *base, const RegistryPage *page) {
        OperationCall *call = container_of(base, OperationCall, call);
        RebootRecord next;

        if (page->n_records == 0 || page->records->mod_revision != call->operation_revision) {
                api_call_retry(base, REGISTRY_E_CONFLICT);
                return;
        }
        next = page->records->reboot;
        next.stage = REBOOT_DUE;
        next.by = operation_call_user(call);
        next.units = call->reboot.units;
        call->action = "reboot";
        notify(call, page->records, &next);
}

/* The record that was read before has been freed meanwhile. */
static void on_members(ApiCall *base) {
        OperationCall *call = container_of(base, OperationCall, call);

        if (api_call_require_quorum(base, call->key.machine, QUORUM_RESTART))
                api_call_read(base, &(RegistryRange){ .key = call->key }, on_record_to_end);
}

static void make_due(OperationCall *call, const Record *operation) {
        RebootStage stage = stage_of(call, operation);

        if (stage == REBOOT_NONE ||
            !streq_optional(operation->reboot.boot_id, call->reboot.boot_id)) {
                api_call_error(&call->call, 409,
                               "machine %s has no reboot request for this \"bootID\"",
                               name_of(call).text);
        } else if (stage == REBOOT_READY) {
                call->operation_revision = operation->mod_revision;
                api_call_read_members(&call->call, on_members);
        } else if (stage == REBOOT_DUE) {
                notify(call, operation, NULL);
        } else {
                api_call_reply(&call->call, 204, NULL);
        }
}

static void withdraw(OperationCall *call, const Record *operation) {
        if (stage_of(call, operation) == REBOOT_DUE)
                call->action = "reboot-cancel";
        registry_write_delete(operation_call_begin(call, operation), call->key);
        api_call_commit(&call->call);
}

static void decode_and_advance(OperationCall *call) {
        if (!api_call_decode(&call->call, &reboot_record_schema, &call->reboot))
                return;
        if (call->reboot.stage == REBOOT_ASKED)
                operation_call_run(call, ask);
        else if (call->reboot.stage == REBOOT_DUE)
                operation_call_run(call, make_due);
        else
                api_call_error(&call->call, 400,
                               "unable to decode body: \"stage\" must be \"asked\" or \"due\"");
}

static void reboot_start(ApiCall *base) {
        HttpMethod method = http_exchange_method(base->exchange);
        OperationCall *call = operation_call_admit(base, (RecordKey){ RECORD_REBOOT, base->name });

        if (call && method == HTTP_PUT)
                decode_and_advance(call);
        else if (call)
                operation_call_run(call, method == HTTP_DELETE ? withdraw : show);
}

const ApiHandler api_reboot = { reboot_start, sizeof(OperationCall), .done = operation_call_done,
                                .audit = operation_call_audit };
