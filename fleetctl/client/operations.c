/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetctl/client/operations.h"

#include <assert.h>

#include "fleetctl/client/api.h"
#include "fleetctl/client/deadline.h"

static int call_run(const OperationsClient *operations, ClientCall *call, Diag *diag) {
        const Deadline deadline = deadline_begin(operations->timeout_ms);
        int r;

        do
                r = client_call(operations->client, call, diag);
        while (deadline_retries(&deadline, r));
        return r;
}

static ClientCall call_about(const char *method, const OperationSpec *operation) {
        assert((operation->verb == OPERATION_DRAIN) == (operation->machine != NULL));

        if (operation->verb == OPERATION_DRAIN)
                return (ClientCall){ method, "drains", operation->machine };
        return (ClientCall){ method, "rebalance",
                             operation->verb == OPERATION_REBALANCE
                                     ? "run"
                                     : operation_verb_to_string(operation->verb) };
}

int operations_request(const OperationsClient *operations, const OperationSpec *operation,
                       Diag *diag) {
        const OperationRecord record = { .n_parallel = operation->n_parallel,
                                         .is_for_reboot = operation->is_for_reboot };
        ClientCall call = call_about("PUT", operation);

        call.sends.schema = &operation_record_schema;
        call.sends.value = &record;
        return call_run(operations, &call, diag);
}

int operations_cancel(const OperationsClient *operations, const OperationSpec *operation,
                      Diag *diag) {
        ClientCall call = call_about("DELETE", operation);

        call.query = operation->is_for_reboot ? "?reboot=true" : NULL;
        return call_run(operations, &call, diag);
}

int operations_progress(const OperationsClient *operations, const OperationSpec *operation,
                        ProgressRecord *ret_progress, Diag *diag) {
        ClientCall call = call_about("GET", operation);
        int r;

        call.reads.schema = &progress_record_schema;
        call.reads.value = ret_progress;
        call.reads_only_200 = true;
        r = call_run(operations, &call, diag);
        if (r < 0 || call.status == HTTP_STATUS_OK)
                return r;
        return call.status == HTTP_STATUS_ACCEPTED ? OPERATIONS_E_UNANSWERED : OPERATIONS_E_NONE;
}

int operations_list(const OperationsClient *operations, const char *route, Page *ret_machines,
                    Diag *diag) {
        return call_run(operations,
                        &(ClientCall){ "GET", route, .reads = { &page_schema, ret_machines } },
                        diag);
}

int operations_get_members(const OperationsClient *operations, Quorum *ret_quorum, Diag *diag) {
        ClientCall call = { "GET", "members", .is_slow = true,
                            .reads = { &quorum_schema, ret_quorum } };

        *ret_quorum = (Quorum){ 0 };
        return call_run(operations, &call, diag);
}

int operations_get_reboot(const OperationsClient *operations, const char *machine,
                          RebootRecord *record, Diag *diag) {
        RebootRecord fresh = { 0 };
        ClientCall call = { "GET", "reboots", machine, .reads = { &reboot_record_schema, &fresh } };
        int r = call_run(operations, &call, diag);

        if (r == 0) {
                reboot_record_done(record);
                *record = fresh;
        }
        return r;
}

int operations_put_reboot(const OperationsClient *operations, const char *machine,
                          const RebootRecord *record, Diag *diag) {
        ClientCall call = { "PUT", "reboots", machine, .sends = { &reboot_record_schema, record } };
        int r = call_run(operations, &call, diag);

        return r < 0 && call.status == HTTP_STATUS_CONFLICT ? -EBUSY : r;
}

int operations_delete_reboot(const OperationsClient *operations, const char *machine, Diag *diag) {
        return call_run(operations, &(ClientCall){ "DELETE", "reboots", machine }, diag);
}
