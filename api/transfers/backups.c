/* SPDX-License-Identifier: Apache-2.0 */

/* What a machine needs for its backups. GET backup-secret gives the secret of the repository, still
 * encrypted. PUT backup-times/UNIT says when the unit's next backup is due. */

#include "api/api-private.h"
#include "lib/base/text.h"
#include "lib/unit/options/secret.h"

/* GET backup-secret */

static int refuse_missing(ApiCall *call) {
        return api_call_error(call, 404, TRANSFER_SECRET_MISSING);
}

static int on_secret(ApiCall *call, const Record *record) {
        if (!record || record->is_bad)
                return refuse_missing(call);
        return api_call_reply_value(call, &transfer_secret_schema,
                                    &(TransferSecret){ record->secret.key, record->secret.data,
                                                       number_parse(record->key.unit) });
}

static int on_current(ApiCall *call, const Record *record) {
        char version[SECRET_VERSION_BYTES];

        if (!record || record->is_bad)
                return refuse_missing(call);
        return api_call_get(call,
                            (RecordKey){ RECORD_SECRET, TRANSFER_SECRET,
                                         secret_version_format(record->current.version, version) },
                            on_secret);
}

static int secret_start(ApiCall *call) {
        return api_call_get(call, (RecordKey){ RECORD_CURRENT, .unit = TRANSFER_SECRET },
                            on_current);
}

const ApiHandler api_backup_secret = { secret_start };

/* PUT backup-times/UNIT */

typedef struct TimesCall {
        ApiCall call;
        DataRecord asked;
} TimesCall;

static DataRecord *asked_of(ApiCall *call) {
        return &container_of(call, TimesCall, call)->asked;
}

static void times_done(ApiCall *call) {
        data_record_done(asked_of(call));
}

static int on_data(ApiCall *call, const Record *record) {
        const DataRecord *asked = asked_of(call);
        Record next;

        if (!record || record->is_bad || record->data.id != asked->id ||
            record->data.backup.tried_s != asked->backup.tried_s)
                return api_call_error(call, 409, "the data of %s has changed; read it again",
                                      call->name);
        next = (Record){ record->key, .data = record->data };
        next.data.backup = asked->backup;
        api_call_begin_write(call);
        registry_write_if_modified_at(&call->write, record->key, record->mod_revision);
        registry_write_put(&call->write, &next);
        return api_call_commit(call);
}

static int times_attempt(ApiCall *call) {
        return api_call_get(call, (RecordKey){ RECORD_DATA, .unit = call->name }, on_data);
}

static int times_start(ApiCall *call) {
        if (!api_call_check_unit(call) ||
            !api_call_decode_json(call, &data_record_schema, asked_of(call)))
                return 0;
        return api_call_attempt(call);
}

const ApiHandler api_backup_times = { times_start, sizeof(TimesCall), .attempt = times_attempt,
                                      .done = times_done };
