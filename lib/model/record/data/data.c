/* SPDX-License-Identifier: Apache-2.0 */

#include "lib/model/record/data/data.h"

#include "lib/model/json/fields.h"

static const FieldWord uses[] = {
        [DATA_UNUSED] = "unused", [DATA_USED] = "used", [DATA_OPTIONAL] = "optional"
};
const FieldWords data_use_words = { uses, ELEMENTSOF(uses) };

static const Field copy_fields[] = {
        { "diverged", MEMBER(DataCopy, is_diverged) },
        { "hostname", MEMBER(DataCopy, hostname) },
        { "id", MEMBER(DataCopy, id) },
        { "machine", MEMBER(DataCopy, machine), FIELD_REQUIRED },
        { "names", MEMBER(DataCopy, names) },
        { "use", MEMBER_WORD(DataCopy, use) },
};
const Schema data_copy_schema = { SCHEMA(DataCopy, copy_fields), "a copy of data",
                                  LINKS({ "use", .words = &data_use_words }) };

static const Field data_fields[] = {
        { "backup", MEMBER(DataRecord, backup.calendar) },
        { "backupDue", MEMBER(DataRecord, backup.due_s) },
        { "backupFault", MEMBER(DataRecord, backup.fault) },
        { "backupMade", MEMBER(DataRecord, backup.made_s) },
        { "backupOrigin", MEMBER(DataRecord, backup.origin) },
        { "backupTried", MEMBER(DataRecord, backup.tried_s) },
        { "checkFault", MEMBER(DataRecord, backup.check.fault) },
        { "checkPart", MEMBER(DataRecord, backup.check.part) },
        { "checked", MEMBER(DataRecord, backup.check.at_s) },
        { "claimed", MEMBER(DataRecord, claimed) },
        { "destroyed", MEMBER(DataRecord, destroyed) },
        { "dropped", MEMBER(DataRecord, is_dropped) },
        { "forgotten", MEMBER(DataRecord, is_forgotten) },
        { "from", MEMBER(DataRecord, from) },
        { "hasUnit", MEMBER(DataRecord, has_unit) },
        { "hostname", MEMBER(DataRecord, hostname) },
        { "id", MEMBER(DataRecord, id) },
        { "imageVolumes", MEMBER(DataRecord, image_volumes) },
        { "inDoubt", MEMBER(DataRecord, is_in_doubt) },
        { "left", MEMBER_ARRAY(DataRecord, left, n_left), .max = DATA_LEFT_MAX },
        { "machine", MEMBER(DataRecord, machine), FIELD_REQUIRED },
        { "mayReturn", MEMBER(DataRecord, may_return) },
        { "names", MEMBER(DataRecord, names) },
        { "overruled", MEMBER(DataRecord, overruled) },
        { "repository", MEMBER(DataRecord, backup.repository.id) },
        { "repositoryAt", MEMBER(DataRecord, backup.repository.location) },
        { "switched", MEMBER(DataRecord, is_switched) },
        { "unit", MEMBER(DataRecord, unit) },
        { "use", MEMBER_WORD(DataRecord, use) },
        { "volumes", MEMBER(DataRecord, volumes) },
};
const Schema data_record_schema = { SCHEMA(DataRecord, data_fields), "the data of a unit",
                                    LINKS({ "left", .element = &data_copy_schema },
                                          { "use", .words = &data_use_words }) };

static const Field list_fields[] = { { "data", MEMBER_ARRAY(DataList, items, n_items),
                                       FIELD_ALWAYS } };
const Schema data_list_schema = { SCHEMA(DataList, list_fields),
                                  LINKS({ "data", .element = &data_record_schema }) };

enum { ID_COPIES = 1 << 16 }; /* an ID's low bits name the copy; its successors keep the others */

uint32_t data_id_next(uint32_t former, uint64_t random) {
        const uint32_t step = (uint32_t)(random >> 32) % (ID_COPIES - 2) + 1;
        const uint32_t from = former ?: (uint32_t)random & INT32_MAX;

        return from - from % ID_COPIES + (from % ID_COPIES + step - 1) % (ID_COPIES - 1) + 1;
}

bool data_ids_are_related(uint32_t a, uint32_t b) {
        return a != 0 && b != 0 && a / ID_COPIES == b / ID_COPIES;
}

int data_record_add_left(DataRecord *record, const DataCopy *copy) {
        const int r = schema_add_copy(&data_copy_schema, copy, &record->left, &record->n_left);

        if (record->n_left > DATA_LEFT_MAX) {
                data_copy_done(record->left);
                record->n_left--;
                memmove(record->left, record->left + 1, record->n_left * sizeof(DataCopy));
        }
        return r;
}

const DataCopy *data_record_diverged(const DataRecord *record) {
        for (size_t i = 0; i < record->n_left; i++)
                if (record->left[i].is_diverged && !streq(record->left[i].machine, record->machine))
                        return &record->left[i];
        return NULL;
}

int data_list_add(DataList *list, const DataRecord *record) {
        return schema_add_copy(&data_record_schema, record, &list->items, &list->n_items);
}

const DataCopy *data_record_way_back(const DataRecord *record) {
        if (!record->may_return || record->use != DATA_UNUSED || record->is_forgotten ||
            record->n_left == 0)
                return NULL;
        return &record->left[record->n_left - 1];
}

static int compare_unit(const void *unit, const void *record) {
        return strcmp(unit, ((const DataRecord *)record)->unit ?: "");
}

const DataRecord *data_list_find(const DataList *list, const char *unit) {
        if (list->n_items == 0)
                return NULL;
        return bsearch(unit, list->items, list->n_items, sizeof(DataRecord), compare_unit);
}

BackupState data_backup_state(const DataRecord *record, uint64_t now_s) {
        const DataBackup *backup = &record->backup;

        if (!backup->calendar || record->is_forgotten)
                return BACKUP_IN_ORDER;
        if (backup->fault)
                return BACKUP_FAILED;
        if (backup->due_s > backup->made_s && now_s > backup->due_s + BACKUP_GRACE_S)
                return BACKUP_OVERDUE;
        return BACKUP_IN_ORDER;
}
