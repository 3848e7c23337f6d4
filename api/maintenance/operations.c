/* SPDX-License-Identifier: Apache-2.0 */

/* GET, PUT and DELETE of drains/MACHINE and rebalance/WHAT (docs/api.md): operations for the leader,
 * and its progress with them. */

#include "api/list.h"
#include "api/maintenance/operation-call.h"

static const struct {
        char name[sizeof("preview")]; /* below rebalance/ */
        char given[sizeof("rebalance-auto-on")],
                withdrawn[sizeof("rebalance-auto-off")]; /* in the log */
} verbs[_OPERATION_VERB_MAX] = {
        [OPERATION_DRAIN] = { "", "drain", "undrain" },
        [OPERATION_REBALANCE] = { "run", "rebalance", "rebalance-cancel" },
        [OPERATION_PREVIEW] = { "preview", "preview", "preview-cancel" },
        [OPERATION_AUTO] = { "auto", "rebalance-auto-on", "rebalance-auto-off" },
};

static RecordKey progress_key(const OperationCall *call) {
        return (RecordKey){ RECORD_PROGRESS, call->key.machine, call->key.unit };
}

/* Progress without an operation is the outcome of one that the leader has finished. */
static void on_progress(ApiCall *base, const RegistryPage *page) {
        OperationCall *call = container_of(base, OperationCall, call);
        const Record *record = page->n_records > 0 && !page->records->is_bad ? page->records : NULL;
        uint64_t operation = (uint64_t)call->operation_revision;

        if (record &&
            (operation > 0 ? record->progress.operation == operation : record->progress.is_done))
                api_call_reply_json(base, record->text, record->n_text_bytes);
        else
                api_call_reply(base, operation > 0 ? 202 : 204, NULL);
}

static void show(OperationCall *call, const Record *operation) {
        const RegistryRange range = { .key = progress_key(call), .revision = call->revision };

        call->operation_revision = operation ? operation->mod_revision : 0;
        api_call_read(&call->call, &range, on_progress);
}

/* A reboot neither takes over nor ends a drain that was requested independently of it. */
static bool outlasts(const OperationCall *call, const Record *operation) {
        return operation && call->operation.is_for_reboot && !operation->operation.is_for_reboot;
}

static void request(OperationCall *call, const Record *operation) {
        const OperationRecord record = {
                .asked_s = api_call_wall_s(&call->call),
                .by = operation_call_user(call),
                .hostname = operation && !call->is_member ? operation->operation.hostname
                                                          : call->member.hostname,
                .n_parallel = call->operation.n_parallel,
                .is_for_reboot = call->operation.is_for_reboot,
        };

        if (operation_key_is_drain(&call->key) && !call->is_member && !operation) {
                api_call_error(&call->call, 409, "machine %s is not in the cluster",
                               call->key.machine);
                return;
        }
        registry_write_put(operation_call_begin(call, operation),
                           &(Record){ { RECORD_OPERATION, call->key.machine, call->key.unit },
                                      .operation = outlasts(call, operation) ? operation->operation
                                                                             : record });
        api_call_commit(&call->call);
}

static void withdraw(OperationCall *call, const Record *operation) {
        RegistryWrite *write;

        if (!operation || outlasts(call, operation)) {
                api_call_reply(&call->call, 204, NULL);
                return;
        }
        write = operation_call_begin(call, operation);
        registry_write_delete(write, call->key);
        registry_write_delete(write, progress_key(call));
        api_call_commit(&call->call);
}

static void decode_and_request(OperationCall *call) {
        size_t n_bytes;

        (void)http_exchange_body(call->call.exchange, &n_bytes);
        if (n_bytes > 0 &&
            !api_call_decode(&call->call, &operation_record_schema, &call->operation))
                return;
        if (call->operation.n_parallel > OPERATION_PARALLEL_MAX)
                api_call_error(&call->call, 400,
                               "unable to decode body: \"parallel\" may be %d at most",
                               OPERATION_PARALLEL_MAX);
        else
                operation_call_run(call, request);
}

static void handle(ApiCall *base, const char *machine, OperationVerb verb) {
        const RecordKey key = { RECORD_OPERATION, machine, operation_verb_to_string(verb) };
        OperationCall *call = operation_call_admit(base, key);

        if (!call)
                return;

        switch (http_exchange_method(base->exchange)) {
        case HTTP_PUT:
                call->action = verbs[verb].given;
                decode_and_request(call);
                break;
        case HTTP_DELETE:
                call->action = verbs[verb].withdrawn;
                call->operation.is_for_reboot = list_parameter_is(base->exchange, "reboot", "true");
                operation_call_run(call, withdraw);
                break;
        default:
                operation_call_run(call, show);
        }
}

static void drain_start(ApiCall *call) {
        handle(call, call->name, OPERATION_DRAIN);
}

const ApiHandler api_drain = { drain_start, sizeof(OperationCall), .done = operation_call_done,
                               .audit = operation_call_audit };

static void rebalance_start(ApiCall *call) {
        for (OperationVerb verb = 0; verb < _OPERATION_VERB_MAX; verb++)
                if (streq(verbs[verb].name, call->name)) {
                        handle(call, OPERATION_CLUSTER, verb);
                        return;
                }
        api_call_error(call, 404, "there are rebalance/run, rebalance/preview and rebalance/auto");
}

const ApiHandler api_rebalance = { rebalance_start, sizeof(OperationCall),
                                   .done = operation_call_done, .audit = operation_call_audit };
