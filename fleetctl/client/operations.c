/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetctl/client/operations.h"

#include <assert.h>
#include <errno.h>

#include "fleetctl/client/api.h"
#include "fleetctl/client/deadline.h"

static int call_run(const OperationsClient *operations, ClientCall *call, Diag *diag) {
        const Deadline deadline = deadline_begin(operations->timeout_ms);
        int r;

        call->feature = FEATURE_MAINTENANCE;
        call->request.n_body_bytes = call->request.body ? strlen(call->request.body) : 0;
        do
                r = client_call_run(operations->client, call, diag);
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
        _cleanup_(client_call_done) ClientCall call = call_about("PUT", operation);
        _cleanup_(freep) char *body = NULL;
        int r = operation_record_encode(&record, &body);

        call.request.body = body;
        return r < 0 ? r : call_run(operations, &call, diag);
}

int operations_cancel(const OperationsClient *operations, const OperationSpec *operation,
                      Diag *diag) {
        _cleanup_(client_call_done) ClientCall call = call_about("DELETE", operation);

        call.query = operation->is_for_reboot ? "?reboot=true" : NULL;
        return call_run(operations, &call, diag);
}

int operations_progress(const OperationsClient *operations, const OperationSpec *operation,
                        ProgressRecord *ret_progress, Diag *diag) {
        _cleanup_(client_call_done) ClientCall call = call_about("GET", operation);
        int r = call_run(operations, &call, diag);

        if (r < 0)
                return r;
        if (call.request.status != HTTP_STATUS_OK)
                return call.request.status == HTTP_STATUS_ACCEPTED ? OPERATIONS_E_UNANSWERED
                                                                   : OPERATIONS_E_NONE;
        return API_DECODE(progress_record_decode, &call.request, ret_progress, diag);
}

int operations_list(const OperationsClient *operations, const char *route, Page *ret_machines,
                    Diag *diag) {
        _cleanup_(client_call_done) ClientCall call = { "GET", route };
        int r = call_run(operations, &call, diag);

        return r < 0 ? r : API_DECODE(page_decode, &call.request, ret_machines, diag);
}

int operations_get_members(const OperationsClient *operations, Quorum *ret_quorum, Diag *diag) {
        _cleanup_(client_call_done) ClientCall call = { "GET", "members", .request.is_slow = true };
        int r = call_run(operations, &call, diag);

        *ret_quorum = (Quorum){ 0 };
        if (r == -EOPNOTSUPP) {
                *diag = (Diag){ 0 };
                return 0;
        }
        return r < 0 ? r : API_DECODE(quorum_decode, &call.request, ret_quorum, diag);
}

int operations_get_reboot(const OperationsClient *operations, const char *machine,
                          RebootRecord *record, Diag *diag) {
        _cleanup_(client_call_done) ClientCall call = { "GET", "reboots", machine };
        int r = call_run(operations, &call, diag);

        if (r < 0)
                return r;
        reboot_record_done(record);
        return API_DECODE(reboot_record_decode, &call.request, record, diag);
}

int operations_put_reboot(const OperationsClient *operations, const char *machine,
                          const RebootRecord *record, Diag *diag) {
        _cleanup_(client_call_done) ClientCall call = { "PUT", "reboots", machine };
        _cleanup_(freep) char *body = NULL;
        int r = reboot_record_encode(record, &body);

        if (r < 0)
                return r;
        call.request.body = body;
        r = call_run(operations, &call, diag);
        return r < 0 && call.request.status == HTTP_STATUS_CONFLICT ? -EBUSY : r;
}

int operations_delete_reboot(const OperationsClient *operations, const char *machine, Diag *diag) {
        _cleanup_(client_call_done) ClientCall call = { "DELETE", "reboots", machine };

        return call_run(operations, &call, diag);
}
