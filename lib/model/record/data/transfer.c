/* SPDX-License-Identifier: Apache-2.0 */

#include "lib/model/record/data/transfer.h"

#include <inttypes.h>
#include <stdio.h>

#include "lib/base/collections/foreach.h"
#include "lib/base/env.h"
#include "lib/model/json/fields.h"
#include "lib/model/record/record.h"
#include "lib/unit/data/data.h"
#include "lib/unit/unit-name.h"

enum { SNAPSHOT_ID_DIGITS = 64 };

static const FieldWord verbs[] = { "backup", "snapshots", "restore", "move", "inspect" };
static const FieldWords verb_words = { verbs, ELEMENTSOF(verbs),
                                       "must be backup, snapshots, restore, move or inspect" };

static const FieldWord stages[] = { "asked",    "taken",    "offered", "copied", "stopped",
                                    "received", "switched", "done",    "failed" };
static const FieldWords stage_words = { stages, ELEMENTSOF(stages), "is no stage of a transfer" };

static bool is_hexadecimal(const char *text, size_t n_digits) {
        return text && strlen(text) == n_digits && strspn(text, "0123456789abcdef") == n_digits;
}

static const Field part_fields[] = {
        { "former", MEMBER(TransferPart, former) },
        { "from", MEMBER(TransferPart, from) },
        { "id", MEMBER(TransferPart, id) },
        { "made", MEMBER(TransferPart, made_s) },
        { "names", MEMBER(TransferPart, names) },
        { "newID", MEMBER(TransferPart, new_id) },
        { "origin", MEMBER(TransferPart, origin) },
        { "snapshot", MEMBER(TransferPart, snapshot) },
        { "unit", MEMBER(TransferPart, unit), FIELD_REQUIRED },
};
const Schema transfer_part_schema = { SCHEMA(TransferPart, part_fields), "a part of a transfer" };

static const Field snapshot_fields[] = {
        { "at", MEMBER(DataSnapshot, at_s) },
        { "dump", MEMBER(DataSnapshot, is_dump) },
        { "hostname", MEMBER(DataSnapshot, hostname) },
        { "id", MEMBER(DataSnapshot, id), FIELD_REQUIRED },
        { "incomplete", MEMBER(DataSnapshot, is_incomplete) },
        { "origin", MEMBER(DataSnapshot, origin), FIELD_REQUIRED },
        { "restored", MEMBER(DataSnapshot, is_restored) },
        { "unit", MEMBER(DataSnapshot, unit), FIELD_REQUIRED },
};
const Schema data_snapshot_schema = { SCHEMA(DataSnapshot, snapshot_fields), "a snapshot" };

static int transfer_finish(void *value, Diag *diag) {
        TransferRecord *record = value;
        const size_t n_max = record->verb == TRANSFER_BACKUP ? 1 : TRANSFER_PARTS_MAX;

        if ((record->n_parts == 0 && record->verb != TRANSFER_SNAPSHOTS) || record->n_parts > n_max)
                return diag_set(diag, -EBADMSG, "\"parts\" must have 1 to %zu units", n_max);
        if (!record_machine_id_is_valid(record->machine))
                return diag_set(diag, -EBADMSG, "\"machine\" must be the ID of a machine");
        if ((record->verb == TRANSFER_MOVE) != (record->source != NULL) ||
            (record->source && (!record_machine_id_is_valid(record->source) ||
                                streq(record->source, record->machine))))
                return diag_set(
                        diag, -EBADMSG,
                        "a move, and only a move, needs the ID of another machine in \"source\"");
        for (size_t i = 0; i < record->fallbacks.n_items; i++)
                if (i >= TRANSFER_FALLBACKS_MAX ||
                    !record_machine_id_is_valid(record->fallbacks.items[i]) ||
                    streq(record->fallbacks.items[i], record->machine))
                        return diag_set(
                                diag, -EBADMSG,
                                "\"fallbacks\" must have the IDs of at most %d other machines",
                                TRANSFER_FALLBACKS_MAX);
        if (record->source && record->starts.n_items > 0 && record->fallbacks.n_items == 0 &&
            strlist_add(&record->fallbacks, record->source) < 0)
                return -ENOMEM;
        FOREACH_IN_ARRAY (const TransferPart, part, record->parts, record->n_parts) {
                if (unit_name_check(part->unit, NULL) < 0 ||
                    transfer_find_part(record, part->unit) != part)
                        return diag_set(diag, -EBADMSG,
                                        "each part needs a valid \"unit\" of its own");
                if (part->from && unit_name_check(part->from, NULL) < 0)
                        return diag_set(diag, -EBADMSG, "\"from\" must be the name of a unit");
                if (record->verb == TRANSFER_RESTORE &&
                    !is_hexadecimal(part->snapshot, SNAPSHOT_ID_DIGITS))
                        return diag_set(diag, -EBADMSG,
                                        "each part of a restore needs a full ID in \"snapshot\"");
        }
        return 0;
}

static const Field transfer_fields[] = {
        { "address", MEMBER(TransferRecord, address) },
        { "at", MEMBER(TransferRecord, at_s) },
        { "by", MEMBER(TransferRecord, by) },
        { "checkFault", MEMBER(TransferRecord, check.fault) },
        { "checkPart", MEMBER(TransferRecord, check.part) },
        { "created", MEMBER(TransferRecord, created) },
        { "doneBytes", MEMBER(TransferRecord, done_bytes) },
        { "down", MEMBER(TransferRecord, is_down) },
        { "fallbacks", MEMBER(TransferRecord, fallbacks) },
        { "id", MEMBER(TransferRecord, id) },
        { "key", MEMBER(TransferRecord, key) },
        { "lacksMachine", MEMBER(TransferRecord, lacks_machine) },
        { "machine", MEMBER(TransferRecord, machine), FIELD_REQUIRED },
        { "notes", MEMBER(TransferRecord, notes) },
        { "parts", MEMBER_ARRAY(TransferRecord, parts, n_parts) },
        { "repository", MEMBER(TransferRecord, repository.id) },
        { "repositoryAt", MEMBER(TransferRecord, repository.location) },
        { "revision", MEMBER(TransferRecord, revision) },
        { "scheduled", MEMBER(TransferRecord, is_scheduled) },
        { "snapshots", MEMBER_ARRAY(TransferRecord, snapshots, n_snapshots),
          .max = TRANSFER_SNAPSHOTS_MAX },
        { "source", MEMBER(TransferRecord, source) },
        { "sourceKey", MEMBER(TransferRecord, source_key) },
        { "stage", MEMBER_WORD(TransferRecord, stage) },
        { "starts", MEMBER(TransferRecord, starts) },
        { "totalBytes", MEMBER(TransferRecord, total_bytes) },
        { "verb", MEMBER_WORD(TransferRecord, verb), FIELD_ALWAYS },
        { "waiting", MEMBER(TransferRecord, is_waiting) },
        { "why", MEMBER(TransferRecord, why) },
};
const Schema transfer_record_schema = { SCHEMA(TransferRecord, transfer_fields), "a transfer",
                                        transfer_finish,
                                        LINKS({ "parts", .element = &transfer_part_schema },
                                              { "snapshots", .element = &data_snapshot_schema },
                                              { "stage", .words = &stage_words },
                                              { "verb", .words = &verb_words }) };

static const Field list_fields[] = { { "transfers", MEMBER_ARRAY(TransferList, items, n_items),
                                       FIELD_ALWAYS } };
const Schema transfer_list_schema = { SCHEMA(TransferList, list_fields),
                                      LINKS({ "transfers", .element = &transfer_record_schema }) };

static const Field snapshots_fields[] = {
        { "snapshots", MEMBER_ARRAY(TransferRecord, snapshots, n_snapshots), FIELD_ALWAYS }
};
const Schema transfer_snapshots_schema = { SCHEMA(TransferRecord, snapshots_fields),
                                           LINKS({ "snapshots",
                                                   .element = &data_snapshot_schema }) };

static const Field secret_fields[] = {
        { "data", MEMBER(TransferSecret, data), FIELD_REQUIRED },
        { "key", MEMBER(TransferSecret, key), FIELD_REQUIRED },
        { "version", MEMBER(TransferSecret, version) },
};
const Schema transfer_secret_schema = { SCHEMA(TransferSecret, secret_fields) };

const char *transfer_verb_to_string(TransferVerb verb) {
        return verbs[verb];
}

bool transfer_id_is_valid(const char *text) {
        return is_hexadecimal(text, TRANSFER_ID_BYTES - 1);
}

void transfer_id_make(char ret_id[static TRANSFER_ID_BYTES]) {
        uint64_t bits;

        env_random_bytes(env_system(), &bits, sizeof(bits));
        (void)snprintf(ret_id, TRANSFER_ID_BYTES, "%012" PRIx64, bits >> 16);
}

bool transfer_may_reach(const TransferRecord *record, TransferStage stage) {
        if (transfer_has_ended(record))
                return false;
        if (stage == TRANSFER_FAILED)
                return record->stage < TRANSFER_SWITCHED;
        if (stage == record->stage)
                return true;
        if (record->stage == TRANSFER_TAKEN && record->verb != TRANSFER_MOVE)
                return stage == (transfer_switches(record) ? TRANSFER_SWITCHED : TRANSFER_DONE);
        return stage == record->stage + 1;
}

const TransferPart *transfer_find_part(const TransferRecord *record, const char *unit) {
        FOREACH_IN_ARRAY (const TransferPart, part, record->parts, record->n_parts)
                if (streq_optional(part->unit, unit))
                        return part;
        return NULL;
}

bool transfer_is_return(const TransferRecord *record, const DataRecord *data) {
        for (size_t i = 0; record->source && data && i < data->n_left; i++)
                if (streq(data->left[i].machine, record->machine))
                        return true;
        return false;
}

/* A move stays SWITCHED while its units start, and a start that hangs must not bar the way back. The
 * machine refuses to send a copy that is not in place yet. */
static bool moves_on(const TransferRecord *first, const TransferRecord *second) {
        return first->source && first->stage == TRANSFER_SWITCHED &&
               streq_optional(second->source, first->machine);
}

bool transfer_conflicts(const TransferRecord *a, const TransferRecord *b) {
        if (transfer_only_reads(a) || transfer_only_reads(b))
                return false;
        if (moves_on(a, b) || moves_on(b, a))
                return false;
        /* A source has only one port, which it needs until the switch. */
        if (a->source && streq_optional(a->source, b->source) && a->stage < TRANSFER_SWITCHED &&
            b->stage < TRANSFER_SWITCHED)
                return true;
        FOREACH_IN_ARRAY (const TransferPart, x, a->parts, a->n_parts)
                FOREACH_IN_ARRAY (const TransferPart, y, b->parts, b->n_parts)
                        if (streq(x->unit, y->unit) ||
                            (streq(a->machine, b->machine) &&
                             unit_data_shares_files(&x->names, &y->names)))
                                return true;
        return false;
}

const DataRecord *transfer_find_obstacle(const TransferRecord *record, const DataList *data) {
        FOREACH_IN_ARRAY (const TransferPart, part, record->parts, record->n_parts) {
                const DataRecord *own = data_list_find(data, part->unit);

                if (own && streq(own->machine, record->machine))
                        continue;
                FOREACH_IN_ARRAY (const DataRecord, other, data->items, data->n_items)
                        if (streq(other->machine, record->machine) && !other->is_forgotten &&
                            !transfer_find_part(record, other->unit) &&
                            unit_data_shares_files(&part->names, &other->names))
                                return other;
        }
        return NULL;
}

int transfer_switch_data(const TransferPart *part, const DataRecord *former, const char *machine,
                         const char *hostname, DataRecord *ret_record) {
        const DataRecord next = {
                .machine = machine,
                .hostname = hostname,
                .names = part->names,
                .image_volumes = former->image_volumes,
                .volumes = former->volumes,
                .id = part->new_id,
                .use = DATA_USED,
                .from = former->from,
                .is_switched = true,
                .left = former->left,
                .n_left = former->n_left,
                .backup = former->backup,
        };
        const int r = data_record_copy(&next, ret_record);

        if (part->snapshot)
                ret_record->backup.made_s = part->made_s;
        if (r < 0 || !former->machine || streq(former->machine, machine))
                return r;
        return data_record_add_left(ret_record,
                                    &(DataCopy){ former->machine, former->hostname, former->names,
                                                 former->id, former->use });
}

int transfer_add_part(TransferRecord *record, const TransferPart *part) {
        return schema_add_copy(&transfer_part_schema, part, &record->parts, &record->n_parts);
}

int transfer_add_snapshot(TransferRecord *record, const DataSnapshot *snapshot) {
        return schema_add_copy(&data_snapshot_schema, snapshot, &record->snapshots,
                               &record->n_snapshots);
}

int transfer_list_add(TransferList *list, const TransferRecord *record) {
        return schema_add_copy(&transfer_record_schema, record, &list->items, &list->n_items);
}
