/* SPDX-License-Identifier: Apache-2.0 */

/* Refuses content that closes a circle of WaitFor= (lib/unit/needs.h) with the other units of the
 * request and those of the cluster. Only the units that the new content leads to are read:
 *
 *   names that are not known yet --> their units --> their contents --> more names
 */

#include <stdio.h>

#include "api/units/write.h"
#include "lib/base/collections/array.h"
#include "lib/base/collections/foreach.h"
#include "lib/unit/quadlet.h"
#include "lib/unit/unit-name.h"

enum {
        READ_MAX = 4096,              /* the search ends after this many names, or units */
        NAMED_MAX_BYTES = 768 * 1024, /* memory limit for the names: enough for 4,096 of 16 bytes */
        INSTANCES_MAX = 256,          /* most instances that are read of one template */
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

static int add_keys(Circles *circles, const char *name) {
        const char *other;
        QuadletName room;
        int r;

        if (unit_name_is_template(name))
                return strlist_add_bytes(&circles->keys, name, unit_name_family_bytes(name));
        if (start_order_has(&circles->order, name))
                return 0;
        r = strlist_add(&circles->keys, name);
        for (size_t i = 0; r == 0 && (other = quadlet_other_name(name, i, &room)); i++)
                r = strlist_add(&circles->keys, other);
        return r;
}

static bool is_prefix(const char *key) {
        return key[strlen(key) - 1] == '@';
}

static void unit_range(ApiCall *call, size_t i, RegistryRange *range) {
        const Circles *circles = &write_of(call)->circles;
        const char *key = circles->keys.items[circles->i_key + i];

        if (is_prefix(key))
                *range = (RegistryRange){ { RECORD_UNIT }, .prefix = key, .limit = INSTANCES_MAX };
        else
                range->key = (RecordKey){ RECORD_UNIT, .unit = key };
}

static int unit_take(ApiCall *call, size_t, const RegistryPage *page) {
        Circles *circles = &write_of(call)->circles;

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

static void file_range(ApiCall *call, size_t i, RegistryRange *range) {
        range->key = (RecordKey){ RECORD_FILE, .unit = write_of(call)->circles.units[i].file };
}

static int file_take(ApiCall *call, size_t i, const RegistryPage *page) {
        Circles *circles = &write_of(call)->circles;
        _cleanup_(unit_file_freep) UnitFile *file = NULL;

        if (api_page_parse(page, &file) < 0)
                return -ENOMEM;
        return start_order_add(&circles->order, circles->units[i].name, file, false);
}

static int find_circle(ApiCall *call);

static int read_files(ApiCall *call) {
        return api_call_fetch(call, write_of(call)->circles.n_units, file_range, file_take,
                              find_circle);
}

/* Begins another round of reads or, once all named units have been read, looks for a circle. */
static int find_circle(ApiCall *call) {
        WriteCall *write = write_of(call);
        Circles *circles = &write->circles;
        const StrList *named = &circles->order.named;
        const char *name = NULL;
        Diag diag = { 0 };
        int r;

        clear_units(circles);
        circles->i_key = circles->keys.n_items;
        while (circles->n_named < named->n_items && circles->keys.n_items < READ_MAX &&
               circles->n_read < READ_MAX)
                if (add_keys(circles, named->items[circles->n_named++]) < 0)
                        return -ENOMEM;
        if (circles->keys.n_items > circles->i_key)
                return api_call_fetch(call, circles->keys.n_items - circles->i_key, unit_range,
                                      unit_take, read_files);

        r = start_order_check(&circles->order, &name, &diag);
        if (r == -ELOOP)
                return write_refuse(write, 400, name, diag.message);
        if (r < 0)
                return r;
        return write_read_versions(call);
}

int write_check_circles(ApiCall *call) {
        WriteCall *write = write_of(call);
        StartOrder *order = &write->circles.order;

        circles_done(&write->circles);
        order->max_named_bytes = NAMED_MAX_BYTES;
        /* Add all names before any content, so the memory limit cannot hide a unit of the request. */
        FOREACH_IN_ARRAY (const UnitWrite, change, write->changes, write->n_changes)
                if (change->status == 201 &&
                    start_order_add(order, change->asked.name, NULL, true) < 0)
                        return -ENOMEM;
        FOREACH_IN_ARRAY (const UnitWrite, change, write->changes, write->n_changes)
                if (change->status == 201 && start_order_add(order, change->asked.name,
                                                             unit_write_content(change), true) < 0)
                        return -ENOMEM;
        return find_circle(call);
}

/* If no unit has WaitFor=, nothing is compared: that would only cause needless conflicts. */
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
