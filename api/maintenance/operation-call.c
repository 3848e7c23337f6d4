/* SPDX-License-Identifier: Apache-2.0 */

#include "api/maintenance/operation-call.h"

#include <errno.h>

#include "api/gate.h"

static OperationCall *call_of(ApiCall *base) {
        return container_of(base, OperationCall, call);
}

void operation_call_done(ApiCall *base) {
        OperationCall *call = call_of(base);

        operation_record_done(&call->operation);
        reboot_record_done(&call->reboot);
        machine_record_done(&call->member);
}

void operation_call_audit(ApiCall *base) {
        const OperationCall *call = call_of(base);
        const char *machine = streq(call->key.machine, OPERATION_CLUSTER) ? NULL
                                                                          : call->key.machine;

        if (call->action)
                api_call_log(base, (LogSubject){ .action = call->action, .machine = machine },
                             call->key.machine);
}

OperationCall *operation_call_admit(ApiCall *base, RecordKey key) {
        size_t n_bytes;

        (void)http_exchange_body(base->exchange, &n_bytes);
        if (n_bytes > OPERATION_BODY_MAX_BYTES) {
                api_call_error(base, 413, "the body may have %d bytes at most",
                               OPERATION_BODY_MAX_BYTES);
                return NULL;
        }
        call_of(base)->key = key;
        return call_of(base);
}

static void on_operation(ApiCall *base, const RegistryPage *page) {
        call_of(base)->decide(call_of(base), page->n_records > 0 ? page->records : NULL);
}

static void on_machine(ApiCall *base, const RegistryPage *page) {
        OperationCall *call = call_of(base);
        const RegistryRange range = { .key = call->key, .revision = page->revision };

        machine_record_done(&call->member);
        call->revision = page->revision;
        call->is_member = page->n_records > 0 && !page->records->is_bad;
        if (call->is_member && machine_record_copy(&page->records->machine, &call->member) < 0)
                api_call_fail(base, -ENOMEM);
        else
                api_call_read(base, &range, on_operation);
}

static void read_machine(ApiCall *base) {
        const RegistryRange range = { .key = { RECORD_MACHINE, call_of(base)->key.machine } };

        api_call_read(base, &range, on_machine);
}

void operation_call_run(OperationCall *call, OperationStep decide) {
        call->decide = decide;
        api_call_attempt(&call->call, read_machine);
}

RegistryWrite *operation_call_begin(OperationCall *call, const Record *operation) {
        RegistryWrite *write = &call->call.write;

        api_call_begin_write(&call->call);
        registry_write_if_modified_at(write, call->key, operation ? operation->mod_revision : 0);
        return write;
}

const char *operation_call_user(const OperationCall *call) {
        return api_names_author(call->call.api, call->call.exchange) ? call->call.user : NULL;
}

bool operation_key_is_drain(const RecordKey *key) {
        return key->kind == RECORD_OPERATION &&
               operation_verb_from_string(key->unit) == OPERATION_DRAIN;
}
