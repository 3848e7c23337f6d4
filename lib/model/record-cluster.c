/* SPDX-License-Identifier: Apache-2.0 */

/* The records about machines, the leader and holds: machine/, metadata/, engine/leader and hold/.
 * Their JSON is described in docs/records.md, the pattern of encoders and decoders at the head of
 * record-unit.c.
 *
 * Metadata set over the API keeps entries with empty values, because they are tombstones.
 * Everywhere else, an empty member counts as absent.
 */

#include <errno.h>

#include "lib/model/json-in.h"
#include "lib/model/json-out.h"
#include "lib/model/record.h"

void machine_record_done(MachineRecord *record) {
        free_text(record->address);
        free_text(record->api);
        free_text(record->hostname);
        free_text(record->version);
        free_text(record->boot_id);
        metadata_done(&record->metadata);
        metadata_done(&record->facts);
        refusals_done(&record->refused);
        free_text(record->unhealthy);
        refusals_done(&record->unstarted);
        *record = (MachineRecord){ 0 };
}

static bool copy_text(const char *text, const char **ret_copy) {
        *ret_copy = text ? strdup(text) : NULL;
        return !text || *ret_copy;
}

int machine_record_copy(const MachineRecord *record, MachineRecord *ret_copy) {
        _cleanup_(machine_record_done) MachineRecord copy = {
                .is_leaving = record->is_leaving,
                .level = record->level,
        };

        if (!copy_text(record->address, &copy.address) || !copy_text(record->api, &copy.api) ||
            !copy_text(record->hostname, &copy.hostname) ||
            !copy_text(record->version, &copy.version) ||
            !copy_text(record->boot_id, &copy.boot_id) ||
            metadata_copy(&record->metadata, &copy.metadata) < 0 ||
            metadata_copy(&record->facts, &copy.facts) < 0 ||
            !copy_text(record->unhealthy, &copy.unhealthy) ||
            refusals_copy(&record->unstarted, &copy.unstarted) < 0 ||
            refusals_copy(&record->refused, &copy.refused) < 0)
                return -ENOMEM;

        *ret_copy = copy;
        copy = (MachineRecord){ 0 };
        return 0;
}

int machine_record_facts(const MachineRecord *record, Metadata *ret_facts) {
        MetadataEntry name = { .key = "hostname", .value = record->hostname };
        const Metadata named = { .entries = &name, .n_entries = record->hostname ? 1 : 0 };

        return metadata_merge(&record->facts, &named, ret_facts);
}

static void refusals_write(const Refusals *refusals, const char *key, JsonOut *out) {
        if (refusals->n_entries == 0)
                return;

        json_out_key(out, key);
        json_out_open(out, '[');
        for (size_t i = 0; i < refusals->n_entries; i++) {
                json_out_open(out, '{');
                json_out_number(out, "generation", refusals->entries[i].generation);
                json_out_string(out, "unit", refusals->entries[i].unit);
                json_out_string(out, "why", refusals->entries[i].why);
                json_out_close(out, '}');
        }
        json_out_close(out, ']');
}

static int refusal_read(const json_t *item, const char *key, Refusals *refusals, Diag *diag) {
        _cleanup_(freep) const char *unit = NULL, *why = NULL;
        uint64_t generation;
        int r;

        if (!json_is_object(item))
                return diag_set(diag, -EBADMSG, "\"%s\" must be an array of objects", key);
        r = json_in_require_string(item, "unit", &unit, diag);
        if (r == 0)
                r = json_in_get_any_string(item, "why", &why, diag);
        if (r == 0)
                r = json_in_get_number(item, "generation", &generation, diag);
        if (r == 0)
                r = refusals_set(refusals, unit, generation, why);
        /* More than we would write: the rest does not count. */
        return r == -ENOSPC ? 0 : r;
}

static int refusals_read(const json_t *root, const char *key, Refusals *refusals, Diag *diag) {
        json_t *array;
        int r = json_in_get_array(root, key, &array, diag);

        for (size_t i = 0; r == 0 && i < json_array_size(array); i++)
                r = refusal_read(json_array_get(array, i), key, refusals, diag);
        return r;
}

int machine_record_encode(const MachineRecord *record, char **ret_json) {
        _cleanup_(buf_done) Buf buf = buf_make(RECORD_MAX_BYTES);
        JsonOut out = json_out_begin(&buf);

        json_out_open(&out, '{');
        json_out_string(&out, "address", record->address);
        json_out_string(&out, "api", record->api);
        json_out_string(&out, "bootID", record->boot_id);
        json_out_some_metadata(&out, "facts", &record->facts);
        json_out_string(&out, "hostname", record->hostname);
        json_out_true(&out, "leaving", record->is_leaving);
        if (record->level > LEVEL_BASE)
                json_out_number(&out, "level", record->level);
        json_out_some_metadata(&out, "metadata", &record->metadata);
        json_out_true(&out, "quadlet", record->level >= LEVEL_QUADLET);
        refusals_write(&record->refused, "refused", &out);
        json_out_string(&out, "unhealthy", record->unhealthy);
        refusals_write(&record->unstarted, "unstarted", &out);
        json_out_string(&out, "version", record->version);
        json_out_close(&out, '}');
        return json_out_finish(&out, ret_json);
}

/* Daemons before 2.1.0 neither write nor read "level"; "quadlet" is all they have. */
static int level_read(const json_t *root, FeatureLevel *level, Diag *diag) {
        bool has_quadlet = false;
        int r = json_in_get_level(root, level, diag);

        if (r == 0)
                r = json_in_get_bool(root, "quadlet", &has_quadlet, diag);
        if (has_quadlet && *level == LEVEL_BASE)
                *level = LEVEL_QUADLET;
        return r;
}

static int machine_record_read(const json_t *root, MachineRecord *record, Diag *diag) {
        int r;

        r = json_in_get_string(root, "address", &record->address, diag);
        if (r == 0)
                r = json_in_get_string(root, "api", &record->api, diag);
        if (r == 0)
                r = json_in_get_string(root, "bootID", &record->boot_id, diag);
        if (r == 0)
                r = json_in_get_metadata(root, "facts", &record->facts, diag);
        if (r == 0)
                r = json_in_get_string(root, "hostname", &record->hostname, diag);
        if (r == 0)
                r = json_in_get_bool(root, "leaving", &record->is_leaving, diag);
        if (r == 0)
                r = json_in_get_metadata(root, "metadata", &record->metadata, diag);
        if (r == 0)
                r = level_read(root, &record->level, diag);
        if (r == 0)
                r = refusals_read(root, "refused", &record->refused, diag);
        if (r == 0)
                r = json_in_get_string(root, "unhealthy", &record->unhealthy, diag);
        if (r == 0)
                r = refusals_read(root, "unstarted", &record->unstarted, diag);
        if (r == 0)
                r = json_in_get_string(root, "version", &record->version, diag);
        return r;
}

int machine_record_decode(const char *json, size_t n_bytes, MachineRecord *ret_record, Diag *diag) {
        _cleanup_(machine_record_done) MachineRecord record = { 0 };
        json_auto_t *root = NULL;
        int r;

        r = json_in_parse(json, n_bytes, JSON_OBJECT, &root, diag);
        if (r == 0)
                r = machine_record_read(root, &record, diag);
        if (r < 0)
                return r;

        *ret_record = record;
        record = (MachineRecord){ 0 };
        return 0;
}

int metadata_record_encode(const Metadata *metadata, char **ret_json) {
        _cleanup_(buf_done) Buf buf = buf_make(RECORD_MAX_BYTES);
        JsonOut out = json_out_begin(&buf);

        json_out_metadata(&out, metadata);
        return json_out_finish(&out, ret_json);
}

int metadata_record_decode(const char *json, size_t n_bytes, Metadata *ret_metadata, Diag *diag) {
        json_auto_t *root = NULL;
        int r;

        r = json_in_parse(json, n_bytes, JSON_OBJECT, &root, diag);
        if (r < 0)
                return r;
        return json_in_read_metadata(root, ret_metadata, diag);
}

void leader_record_done(LeaderRecord *record) {
        free_text(record->machine);
        *record = (LeaderRecord){ 0 };
}

int leader_record_encode(const LeaderRecord *record, char **ret_json) {
        _cleanup_(buf_done) Buf buf = buf_make(RECORD_MAX_BYTES);
        JsonOut out = json_out_begin(&buf);

        json_out_open(&out, '{');
        json_out_number(&out, "epoch", record->epoch);
        json_out_string(&out, "machine", record->machine);
        json_out_close(&out, '}');
        return json_out_finish(&out, ret_json);
}

int leader_record_decode(const char *json, size_t n_bytes, LeaderRecord *ret_record, Diag *diag) {
        _cleanup_(leader_record_done) LeaderRecord record = { 0 };
        json_auto_t *root = NULL;
        int r;

        r = json_in_parse(json, n_bytes, JSON_OBJECT, &root, diag);
        if (r == 0)
                r = json_in_get_number(root, "epoch", &record.epoch, diag);
        if (r == 0)
                r = json_in_require_string(root, "machine", &record.machine, diag);
        if (r < 0)
                return r;

        *ret_record = record;
        record = (LeaderRecord){ 0 };
        return 0;
}

void hold_record_done(HoldRecord *record) {
        free_text(record->machine);
        *record = (HoldRecord){ 0 };
}

int hold_record_encode(const HoldRecord *record, char **ret_json) {
        _cleanup_(buf_done) Buf buf = buf_make(RECORD_MAX_BYTES);
        JsonOut out = json_out_begin(&buf);

        json_out_open(&out, '{');
        json_out_string(&out, "machine", record->machine);
        json_out_number(&out, "stop", record->stop_s);
        json_out_close(&out, '}');
        return json_out_finish(&out, ret_json);
}

int hold_record_decode(const char *json, size_t n_bytes, HoldRecord *ret_record, Diag *diag) {
        _cleanup_(hold_record_done) HoldRecord record = { 0 };
        json_auto_t *root = NULL;
        int r;

        r = json_in_parse(json, n_bytes, JSON_OBJECT, &root, diag);
        if (r == 0)
                r = json_in_require_string(root, "machine", &record.machine, diag);
        if (r == 0)
                r = json_in_get_number(root, "stop", &record.stop_s, diag);
        if (r < 0)
                return r;

        *ret_record = record;
        record = (HoldRecord){ 0 };
        return 0;
}
