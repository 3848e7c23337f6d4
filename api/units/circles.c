/* SPDX-License-Identifier: Apache-2.0 */

#include "api/units/circles.h"

#include <errno.h>
#include <stdio.h>

#include "lib/base/collections/array.h"
#include "lib/unit/quadlet.h"
#include "lib/unit/unit-name.h"

enum {
        READ_MAX = 4096,     /* names, and units, after which the search ends */
        INSTANCES_MAX = 256, /* that are read of one template */
};

static void clear_units(Circles *circles) {
        for (size_t i = 0; i < circles->n_units; i++)
                free(circles->units[i].name);
        free(TAKE(circles->units));
        circles->n_units = 0;
}

void circles_done(Circles *circles) {
        start_order_done(&circles->order);
        strlist_done(&circles->keys);
        clear_units(circles);
        *circles = (Circles){ 0 };
}

int circles_begin(Circles *circles, const UnitWrite *changes, size_t n_changes) {
        int r = 0;

        circles_done(circles);
        for (size_t i = 0; r == 0 && i < n_changes; i++)
                if (changes[i].status == 201)
                        r = start_order_add(&circles->order, changes[i].asked.name,
                                            changes[i].asked.options, true);
        return r;
}

static int add_keys(Circles *circles, const char *name) {
        const char *twin;
        QuadletName room;
        int r;

        if (unit_name_is_template(name))
                return strlist_add_bytes(&circles->keys, name, strcspn(name, "@") + 1);
        if (start_order_has(&circles->order, name))
                return 0;
        r = strlist_add(&circles->keys, name);
        for (size_t i = 0; r == 0 && (twin = quadlet_other_name(name, i, &room)); i++)
                r = strlist_add(&circles->keys, twin);
        return r;
}

int circles_plan(Circles *circles, size_t *ret_n_reads) {
        const StrList *named = &circles->order.named;
        int r = 0;

        clear_units(circles);
        circles->i_key = circles->keys.n_items;
        while (r == 0 && circles->n_named < named->n_items && circles->keys.n_items < READ_MAX &&
               circles->n_read < READ_MAX)
                r = add_keys(circles, named->items[circles->n_named++]);
        *ret_n_reads = circles->keys.n_items - circles->i_key;
        return r;
}

static bool is_prefix(const char *key) {
        return key[strlen(key) - 1] == '@';
}

void circles_unit_range(const Circles *circles, size_t i, RegistryRange *range) {
        const char *key = circles->keys.items[circles->i_key + i];

        if (is_prefix(key))
                *range = (RegistryRange){ { RECORD_UNIT }, .prefix = key, .limit = INSTANCES_MAX };
        else
                range->key = (RecordKey){ RECORD_UNIT, .unit = key };
}

int circles_take_units(Circles *circles, const RegistryPage *page) {
        for (size_t i = 0; i < page->n_records && circles->n_read < READ_MAX; i++) {
                const Record *record = &page->records[i];
                CircleUnit *unit;

                if (record->is_bad || start_order_has(&circles->order, record->key.unit))
                        continue;
                unit = ARRAY_APPEND(circles->units, circles->n_units);
                if (!unit || !(unit->name = strdup(record->key.unit)))
                        return -ENOMEM;
                memcpy(unit->file, record->unit.file, sizeof(unit->file));
                circles->n_read++;
        }
        return 0;
}

void circles_file_range(const Circles *circles, size_t i, RegistryRange *range) {
        range->key = (RecordKey){ RECORD_FILE, .unit = circles->units[i].file };
}

int circles_take_file(Circles *circles, size_t i, const RegistryPage *page) {
        _cleanup_(unit_file_freep) UnitFile *file = NULL;
        const Record *record = page->records;

        if (page->n_records > 0 && !record->is_bad &&
            unit_file_parse(record->text, record->n_text_bytes, &file, NULL) == -ENOMEM)
                return -ENOMEM;
        return start_order_add(&circles->order, circles->units[i].name, file, false);
}

/* Without WaitFor= in sight, the comparison would only make other requests conflict. */
void circles_compare(const Circles *circles, RegistryWrite *txn, int64_t revision) {
        for (size_t i = 0; circles->order.has_wait_for && i < circles->keys.n_items &&
                           txn->n_compares < STORE_TXN_OPS_MAX;
             i++) {
                const char *key = circles->keys.items[i];
                char until[UNIT_NAME_MAX_BYTES + 16];

                (void)snprintf(until, sizeof(until), "%s%s", key, is_prefix(key) ? "~" : "");
                registry_write_if_unchanged_since(txn, (RecordKey){ RECORD_UNIT }, key, until,
                                                  revision);
        }
}
