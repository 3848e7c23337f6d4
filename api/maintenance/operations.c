/* SPDX-License-Identifier: Apache-2.0 */

/* Drains, rebalancing and reboots (docs/reference/api.md). A call about one such operation has these
 * steps:
 *
 *   read the machine's record --> read the operation --> decide --> write, if it is unchanged
 *        ^---------------------------- conflict, or no answer --------'
 */

#include "api/api-private.h"
#include "api/list.h"
#include "api/maintenance/members.h"
#include "lib/model/machine-name.h"

typedef struct OperationCall OperationCall;

/* Decides what to do about the stored operation, which is borrowed, or NULL if there is none. */
typedef int (*OperationStep)(OperationCall *call, const Record *operation);

struct OperationCall {
        ApiCall call;
        RecordKey key; /* key of the operation's record */
        OperationStep decide;
        const char *action;        /* for the log, static; NULL = not logged */
        OperationRecord operation; /* owned: request body of a drain or rebalancing */
        RebootRecord reboot;       /* owned: request body of a reboot */
        MachineRecord machine;     /* owned; zeroed unless is_present */
        bool is_present;
        int64_t revision; /* revision at which machine and operation were read */
        /* The operation's mod_revision, kept for the steps after `decide`; 0 = no operation. */
        int64_t operation_revision;
};

static OperationCall *call_of(ApiCall *base) {
        return container_of(base, OperationCall, call);
}

static void operation_call_done(ApiCall *base) {
        OperationCall *call = call_of(base);

        operation_record_done(&call->operation);
        reboot_record_done(&call->reboot);
        machine_record_done(&call->machine);
}

static void operation_call_audit(ApiCall *base) {
        const OperationCall *call = call_of(base);
        const char *machine = streq(call->key.machine, OPERATION_CLUSTER) ? NULL
                                                                          : call->key.machine;

        if (call->action)
                api_call_log(base, (LogSubject){ .action = call->action, .machine = machine },
                             call->key.machine);
}

/* Set the key, whose parts must outlive the call. If the body is too long, answers, ends the call and
 * returns NULL. */
static OperationCall *operation_call_admit(ApiCall *base, RecordKey key) {
        if (api_call_body_bytes(base) > OPERATION_BODY_MAX_BYTES) {
                api_call_error(base, 413, "the body may have %d bytes at most",
                               OPERATION_BODY_MAX_BYTES);
                return NULL;
        }
        call_of(base)->key = key;
        return call_of(base);
}

static int on_operation(ApiCall *base, const RegistryPage *page) {
        return call_of(base)->decide(call_of(base), api_page_record(page));
}

static int on_machine(ApiCall *base, const RegistryPage *page) {
        OperationCall *call = call_of(base);
        const RegistryRange range = { .key = call->key, .revision = page->revision };

        machine_record_done(&call->machine);
        call->revision = page->revision;
        call->is_present = page->n_records > 0 && !page->records->is_bad;
        if (call->is_present && machine_record_copy(&page->records->machine, &call->machine) < 0)
                return -ENOMEM;
        return api_call_read(base, &range, on_operation);
}

static int read_machine(ApiCall *base) {
        const RegistryRange range = { .key = { RECORD_MACHINE, call_of(base)->key.machine } };

        return api_call_read(base, &range, on_machine);
}

/* A step: read the machine and the operation, then call `decide`. */
static int operation_call_run(OperationCall *call, OperationStep decide) {
        call->decide = decide;
        return api_call_attempt(&call->call);
}

/* Begin a transaction that fails if `operation` has changed. Returns the call's own `write`. */
static RegistryWrite *operation_call_begin(OperationCall *call, const Record *operation) {
        RegistryWrite *write = &call->call.write;

        api_call_begin_write(&call->call);
        registry_write_if_modified_at(write, call->key, operation ? operation->mod_revision : 0);
        return write;
}

/* The user to record in a new operation. Borrowed; NULL if the client's name is not verified. */
static const char *operation_call_user(const OperationCall *call) {
        return api_names_author(call->call.api, call->call.exchange) ? call->call.user : NULL;
}

/* GET, PUT and DELETE of drains/MACHINE and rebalance/WHAT: requests that the leader carries out, and
 * the progress that it reports for them. */

static const struct {
        char name[sizeof("preview")]; /* last part of the path rebalance/NAME */
        char given[sizeof("rebalance-auto-on")],
                withdrawn[sizeof("rebalance-auto-off")]; /* actions logged for PUT and DELETE */
} verbs[_OPERATION_VERB_MAX] = {
        [OPERATION_DRAIN] = { "", "drain", "undrain" },
        [OPERATION_REBALANCE] = { "run", "rebalance", "rebalance-cancel" },
        [OPERATION_PREVIEW] = { "preview", "preview", "preview-cancel" },
        [OPERATION_AUTO] = { "auto", "rebalance-auto-on", "rebalance-auto-off" },
};

static RecordKey progress_key(const OperationCall *call) {
        return (RecordKey){ RECORD_PROGRESS, call->key.machine, call->key.unit };
}

/* If the operation's record is gone, its progress record is the outcome that the leader left. */
static int on_progress(ApiCall *base, const RegistryPage *page) {
        OperationCall *call = call_of(base);
        const Record *record = page->n_records > 0 && !page->records->is_bad ? page->records : NULL;
        uint64_t operation = (uint64_t)call->operation_revision;

        if (record &&
            (operation > 0 ? record->progress.operation == operation : record->progress.is_done))
                return api_call_reply_json(base, record->text, record->n_text_bytes);
        return api_call_reply(base, operation > 0 ? 202 : 204, NULL);
}

static int show(OperationCall *call, const Record *operation) {
        const RegistryRange range = { .key = progress_key(call), .revision = call->revision };

        call->operation_revision = operation ? operation->mod_revision : 0;
        return api_call_read(&call->call, &range, on_progress);
}

/* A reboot neither takes over nor ends a drain that was requested independently of it. */
static bool outlasts(const OperationCall *call, const Record *operation) {
        return operation && call->operation.is_for_reboot && !operation->operation.is_for_reboot;
}

static int request(OperationCall *call, const Record *operation) {
        const OperationRecord record = {
                .asked_s = api_call_wall_s(&call->call),
                .by = operation_call_user(call),
                .hostname = operation && !call->is_present ? operation->operation.hostname
                                                           : call->machine.hostname,
                .n_parallel = call->operation.n_parallel,
                .is_for_reboot = call->operation.is_for_reboot,
        };

        if (operation_key_is_drain(&call->key) && !call->is_present && !operation)
                return api_call_error(&call->call, 409, "machine %s is not in the cluster",
                                      call->key.machine);
        registry_write_put(operation_call_begin(call, operation),
                           &(Record){ { RECORD_OPERATION, call->key.machine, call->key.unit },
                                      .operation = outlasts(call, operation) ? operation->operation
                                                                             : record });
        return api_call_commit(&call->call);
}

static int withdraw(OperationCall *call, const Record *operation) {
        RegistryWrite *write;

        if (!operation || outlasts(call, operation))
                return api_call_reply(&call->call, 204, NULL);
        write = operation_call_begin(call, operation);
        registry_write_delete(write, call->key);
        registry_write_delete(write, progress_key(call));
        return api_call_commit(&call->call);
}

static int decode_and_request(OperationCall *call) {
        if (api_call_body_bytes(&call->call) > 0 &&
            !api_call_decode(&call->call, &operation_record_schema, &call->operation))
                return 0;
        if (call->operation.n_parallel > OPERATION_PARALLEL_MAX)
                return api_call_error(&call->call, 400,
                                      "unable to decode body: \"parallel\" may be %d at most",
                                      OPERATION_PARALLEL_MAX);
        return operation_call_run(call, request);
}

static int handle(ApiCall *base, const char *machine, OperationVerb verb) {
        const RecordKey key = { RECORD_OPERATION, machine, operation_verb_to_string(verb) };
        OperationCall *call = operation_call_admit(base, key);

        if (!call)
                return 0;

        switch (http_exchange_method(base->exchange)) {
        case HTTP_PUT:
                call->action = verbs[verb].given;
                return decode_and_request(call);
        case HTTP_DELETE:
                call->action = verbs[verb].withdrawn;
                call->operation.is_for_reboot = list_parameter_is(base->exchange, "reboot", "true");
                return operation_call_run(call, withdraw);
        default:
                return operation_call_run(call, show);
        }
}

static int drain_start(ApiCall *call) {
        return handle(call, call->name, OPERATION_DRAIN);
}

const ApiHandler api_drain = { drain_start, sizeof(OperationCall), .attempt = read_machine,
                               .done = operation_call_done, .audit = operation_call_audit };

static int rebalance_start(ApiCall *call) {
        for (OperationVerb verb = 0; verb < _OPERATION_VERB_MAX; verb++)
                if (streq(verbs[verb].name, call->name))
                        return handle(call, OPERATION_CLUSTER, verb);
        return api_call_error(call, 404,
                              "there are rebalance/run, rebalance/preview and rebalance/auto");
}

const ApiHandler api_rebalance = { rebalance_start, sizeof(OperationCall), .attempt = read_machine,
                                   .done = operation_call_done, .audit = operation_call_audit };

/* GET, PUT and DELETE of reboots/MACHINE (docs/reference/api.md). The record names one boot until it is
 * deleted, so a repeated request can never end a later boot. */

static RebootStage stage_of(const OperationCall *call, const Record *operation) {
        if (!operation || !operation->reboot.boot_id)
                return REBOOT_NONE;
        if (!call->machine.boot_id || call->machine.is_leaving)
                return REBOOT_DOWN;
        return streq(call->machine.boot_id, operation->reboot.boot_id) ? operation->reboot.stage
                                                                       : REBOOT_BACK;
}

static int reboot_show(OperationCall *call, const Record *operation) {
        RebootRecord shown = operation ? operation->reboot : (RebootRecord){ 0 };

        shown.stage = stage_of(call, operation);
        return api_call_reply_value(&call->call, &reboot_record_schema, &shown);
}

/* Stores `next`, if given, and tells the machine to read its reboot record again. */
static int reboot_notify(OperationCall *call, const Record *operation, const RebootRecord *next) {
        const DoctorRecord notification = { .machine = call->call.api->options.machine,
                                            .notify = call->key.machine };
        RegistryWrite *write = operation_call_begin(call, operation);

        if (next && next->stage == REBOOT_DUE)
                api_call_compare_members(&call->call);
        if (next)
                registry_write_put(
                        write, &(Record){ { RECORD_REBOOT, call->key.machine }, .reboot = *next });
        registry_write_put(write, &(Record){ { RECORD_DOCTOR }, .doctor = notification });
        return api_call_commit(&call->call);
}

static MachineName name_of(const OperationCall *call) {
        return machine_name(call->key.machine, call->machine.hostname, false);
}

static int reboot_ask(OperationCall *call, const Record *operation) {
        RebootStage stage = stage_of(call, operation);
        const RebootRecord next = { .stage = REBOOT_ASKED,
                                    .boot_id = call->machine.boot_id,
                                    .hostname = call->machine.hostname,
                                    .by = operation_call_user(call),
                                    .asked_s = api_call_wall_s(&call->call) };

        if (stage >= REBOOT_DUE)
                return api_call_reply(&call->call, 204, NULL);
        if (!next.boot_id)
                return api_call_error(&call->call, 409, "machine %s %s", name_of(call).text,
                                      call->is_present ? "does not know its boot ID"
                                                       : "is not in the cluster");
        return reboot_notify(call, operation, stage == REBOOT_ASKED ? NULL : &next);
}

static int on_record_to_end(ApiCall *base, const Record *record) {
        OperationCall *call = call_of(base);
        RebootRecord next;

        if (!record || record->mod_revision != call->operation_revision)
                return api_call_retry(base, REGISTRY_E_CONFLICT);
        next = record->reboot;
        next.stage = REBOOT_DUE;
        next.by = operation_call_user(call);
        next.units = call->reboot.units;
        call->action = "reboot";
        return reboot_notify(call, record, &next);
}

/* make_due()'s record was freed while the store's members were read, so read the reboot again. */
static int on_members(ApiCall *base) {
        OperationCall *call = call_of(base);

        if (!api_call_require_quorum(base, call->key.machine, QUORUM_RESTART))
                return 0;
        return api_call_get(base, call->key, on_record_to_end);
}

static int make_due(OperationCall *call, const Record *operation) {
        RebootStage stage = stage_of(call, operation);

        if (stage == REBOOT_NONE ||
            !streq_optional(operation->reboot.boot_id, call->reboot.boot_id))
                return api_call_error(&call->call, 409,
                                      "machine %s has no reboot request for this \"bootID\"",
                                      name_of(call).text);
        if (stage == REBOOT_READY) {
                call->operation_revision = operation->mod_revision;
                return api_call_read_members(&call->call, on_members);
        }
        if (stage == REBOOT_DUE)
                return reboot_notify(call, operation, NULL);
        return api_call_reply(&call->call, 204, NULL);
}

static int reboot_withdraw(OperationCall *call, const Record *operation) {
        if (stage_of(call, operation) == REBOOT_DUE)
                call->action = "reboot-cancel";
        registry_write_delete(operation_call_begin(call, operation), call->key);
        return api_call_commit(&call->call);
}

static int decode_and_advance(OperationCall *call) {
        if (!api_call_decode(&call->call, &reboot_record_schema, &call->reboot))
                return 0;
        if (call->reboot.stage == REBOOT_ASKED)
                return operation_call_run(call, reboot_ask);
        if (call->reboot.stage == REBOOT_DUE)
                return operation_call_run(call, make_due);
        return api_call_error(&call->call, 400,
                              "unable to decode body: \"stage\" must be \"asked\" or \"due\"");
}

static int reboot_start(ApiCall *base) {
        HttpMethod method = http_exchange_method(base->exchange);
        OperationCall *call = operation_call_admit(base, (RecordKey){ RECORD_REBOOT, base->name });

        if (!call)
                return 0;
        if (method == HTTP_PUT)
                return decode_and_advance(call);
        return operation_call_run(call, method == HTTP_DELETE ? reboot_withdraw : reboot_show);
}

const ApiHandler api_reboot = { reboot_start, sizeof(OperationCall), .attempt = read_machine,
                                .done = operation_call_done, .audit = operation_call_audit };

/* GET drains and GET reboots (docs/reference/api.md): list the machines that have a drain or a reboot
 * request, whether or not they are in the cluster now. */

static int add_machine(Page *list, const char *id, const char *hostname) {
        Machine *machine = &list->machines[list->n_machines++];

        machine->id = strdup(id);
        if (!machine->id)
                return -ENOMEM;
        return machine_record_facts(&(MachineRecord){ .hostname = hostname }, &machine->facts);
}

static int on_operations(ApiCall *call, const RegistryPage *page) {
        _cleanup_(page_done)
                Page list = { .machines = calloc(page->n_records + 1, sizeof(Machine)) };
        int r = list.machines ? 0 : -ENOMEM;

        for (size_t i = 0; r == 0 && i < page->n_records; i++) {
                const Record *record = &page->records[i];

                if (record->key.kind == RECORD_REBOOT)
                        r = add_machine(&list, record->key.machine, record->reboot.hostname);
                else if (operation_key_is_drain(&record->key))
                        r = add_machine(&list, record->key.machine, record->operation.hostname);
        }
        if (r != 0)
                return r;
        return api_call_reply_value(call, &page_schema, &list);
}

static int read_drains(ApiCall *call) {
        return api_call_read(call, &(RegistryRange){ .key.kind = RECORD_OPERATION }, on_operations);
}

const ApiHandler api_drains_list = { read_drains };

static int read_reboots(ApiCall *call) {
        return api_call_read(call, &(RegistryRange){ .key.kind = RECORD_REBOOT }, on_operations);
}

const ApiHandler api_reboots_list = { read_reboots };
