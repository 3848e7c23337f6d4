/* SPDX-License-Identifier: Apache-2.0 */

/* PUT transfers/ID asks for a transfer, and DELETE transfers/ID gives one up. A repeated PUT only
 * reminds the machine whose turn it is. Each new request removes some old records. */

#include "api/transfers/transfers.h"
#include "lib/model/machine-name.h"

enum {
        KEPT_S = 600,                       /* how long the outcome can be read */
        FAILED_MOVE_KEPT_S = 7 * 24 * 3600, /* for the doctor, unless room gets short */
        TIDIED_MAX = 16,
};

typedef struct RequestCall {
        TransferCall base;
        size_t n_records, n_tidied;
        Diag conflict;
} RequestCall;

static RequestCall *request_of(ApiCall *call) {
        return container_of(transfer_call_of(call), RequestCall, base);
}

static void put_failure(ApiCall *call, const Record *record, const char *why) {
        TransferRecord failed = record->transfer;

        failed.stage = TRANSFER_FAILED;
        failed.why = why;
        registry_write_if_modified_at(&call->write, record->key, record->mod_revision);
        transfer_call_put(call, record->key, failed);
}

/* PUT */

static int write_request(ApiCall *call) {
        static const char actions[][16] = { "backup-data", "list-snapshots", "restore-data",
                                            "move-data", "inspect-data" };
        const RequestCall *self = request_of(call);
        const TransferRecord *asked = &self->base.transfer;
        char author[ACCESS_USER_BYTES];

        if (*self->conflict.message)
                return api_call_error(call, 409, "%s", self->conflict.message);
        if (self->n_records >= TRANSFERS_MAX && self->n_tidied == 0)
                return api_call_error(
                        call, 409, "the cluster has had %d transfers within %d s; try again later",
                        TRANSFERS_MAX, KEPT_S);

        api_call_author(call, author);
        for (size_t i = 0; transfer_switches(asked) && i < asked->n_parts; i++)
                asked->parts[i].new_id = data_id_next(
                        asked->parts[i].id,
                        env_random_below(loop_env(api_call_loop(call)), UINT64_MAX));
        call->logged = (LogSubject){ .action = actions[asked->verb],
                                     .unit = asked->n_parts > 0 ? asked->parts[0].unit : NULL,
                                     .machine = asked->machine };
        registry_write_if_unchanged_since(&call->write, (RecordKey){ RECORD_TRANSFER },
                                          "000000000000", "ffffffffffff", call->revision);
        transfer_call_put(
                call, transfer_call_key(call),
                (TransferRecord){ asked->verb, .machine = asked->machine, .source = asked->source,
                                  .address = self->base.source.address, .parts = asked->parts,
                                  .n_parts = asked->n_parts, .starts = asked->starts,
                                  .is_down = asked->is_down, .fallbacks = asked->fallbacks,
                                  .by = asked->is_scheduled ? NULL : author,
                                  .is_scheduled = asked->is_scheduled });
        transfer_call_notify(call, asked->machine);
        return api_call_commit(call);
}

/* A machine that misses the record of its transfer finds the outcome in the records of data. */
static int take_other(ApiCall *call, const Record *record) {
        RequestCall *self = request_of(call);
        const TransferRecord *other = &record->transfer;
        const bool has_ended = record->is_bad || transfer_has_ended(other);
        const bool is_dead = has_ended || transfer_is_void(other, api_call_wall_s(call)) ||
                             transfer_lacks_machine(call, other);
        const bool is_notable = !record->is_bad && has_ended && other->source && other->why &&
                                !other->is_scheduled && self->n_records < TRANSFERS_MAX / 2;
        const uint64_t kept_s = is_notable ? FAILED_MOVE_KEPT_S : KEPT_S;

        self->n_records++;
        if (is_dead && other->at_s + kept_s < api_call_wall_s(call) &&
            self->n_tidied < TIDIED_MAX) {
                self->n_tidied++;
                registry_write_delete(&call->write, record->key);
                return 0;
        }
        if (has_ended || !transfer_conflicts(other, &self->base.transfer))
                return 0;
        /* A backup that has its snapshot only prunes or checks. */
        if ((other->is_waiting || (other->verb == TRANSFER_BACKUP && other->n_snapshots > 0)) &&
            transfer_switches(&self->base.transfer))
                put_failure(call, record, "a restore or move has replaced it");
        else if (!is_dead)
                diag_set(
                        &self->conflict, 0,
                        "a %s of %s is under way (fleet-transfer@%s.service); try again when it has ended",
                        transfer_verb_to_string(other->verb), other->parts[0].unit,
                        record->key.unit);
        else if (transfer_may_reach(other, TRANSFER_FAILED))
                put_failure(call, record,
                            "a machine did not answer, and a later request has replaced this one");
        return 0;
}

static int check_request(ApiCall *call) {
        const RegistryRange others = { .key.kind = RECORD_TRANSFER, .limit = STORE_PAGE_KEYS };
        RequestCall *self = request_of(call);
        const TransferPart *changed = transfer_call_find_changed(&self->base);

        if (self->base.transfer.lacks_machine)
                return api_call_error(call, 409, "a machine of the transfer is not in the cluster");
        if (changed)
                return api_call_error(
                        call, 409,
                        "the data of %s is not as the request says; see: fleetctl data list",
                        changed->unit);
        self->n_records = self->n_tidied = 0;
        self->conflict = (Diag){ 0 };
        api_call_begin_write(call);
        return api_call_scan(call, (ApiScan){ others, take_other, write_request });
}

static int on_earlier(ApiCall *call, const Record *record) {
        if (!record)
                return transfer_call_fetch(call, check_request);
        if (record->is_bad || record->transfer.stage > TRANSFER_TAKEN)
                return api_call_reply(call, 204, NULL);

        api_call_begin_write(call);
        if (record->transfer.stage == TRANSFER_TAKEN && record->transfer.source)
                transfer_call_notify(call, record->transfer.source);
        else
                transfer_call_notify(call, record->transfer.machine);
        return api_call_commit(call);
}

static int request_attempt(ApiCall *call) {
        return api_call_get(call, transfer_call_key(call), on_earlier);
}

static int read_machines(ApiCall *call) {
        return api_call_read_machines(call, api_call_attempt);
}

/* To an older daemon, the record of an inspection or one without parts would look damaged. It would
 * ignore `from`. */
static Feature feature_of(const TransferRecord *asked) {
        if (asked->verb == TRANSFER_INSPECT)
                return FEATURE_INSPECT;
        for (size_t i = 0; i < asked->n_parts; i++)
                if (asked->parts[i].from)
                        return FEATURE_OTHER_SNAPSHOTS;
        return asked->n_parts == 0 ? FEATURE_OTHER_SNAPSHOTS : FEATURE_NONE;
}

static int request_start(ApiCall *call) {
        TransferRecord *asked = &transfer_call_of(call)->transfer;

        if (!transfer_call_check_id(call) ||
            !api_call_decode_json(call, &transfer_record_schema, asked))
                return 0;
        asked->stage = TRANSFER_ASKED;
        return api_call_require_level(call, (LevelNeed){ feature_of(asked), LEVEL_OF_ALL },
                                      read_machines);
}

static void request_audit(ApiCall *call) {
        const TransferRecord *asked = &transfer_call_of(call)->transfer;
        LogSubject subject = call->logged;

        if (subject.action && asked->n_parts == 0)
                api_call_log(call, subject, NULL);
        for (size_t i = 0; subject.action && i < asked->n_parts; i++) {
                subject.unit = asked->parts[i].unit;
                api_call_log(call, subject, subject.unit);
        }
}

const ApiHandler api_transfer_put = { request_start,
                                      sizeof(RequestCall),
                                      .attempt = request_attempt,
                                      .done = transfer_call_done,
                                      .audit = request_audit,
                                      .is_consistent = true,
                                      .fail = api_call_retry_if_compacted };

/* DELETE */

static int on_cancelled(ApiCall *call, const Record *record) {
        if (!record || record->is_bad || record->transfer.stage == TRANSFER_FAILED)
                return api_call_reply(call, 204, NULL);
        if (!transfer_may_reach(&record->transfer, TRANSFER_FAILED))
                return api_call_error(call, 409, "the transfer %s has already taken effect",
                                      call->name);
        api_call_begin_write(call);
        put_failure(call, record, "its client has given it up");
        return api_call_commit(call);
}

static int cancel_attempt(ApiCall *call) {
        return api_call_get(call, transfer_call_key(call), on_cancelled);
}

static int cancel_start(ApiCall *call) {
        call->logged = (LogSubject){ .action = "cancel-transfer" };
        return transfer_call_check_id(call) ? api_call_attempt(call) : 0;
}

const ApiHandler api_transfer_delete = { cancel_start, .attempt = cancel_attempt };
