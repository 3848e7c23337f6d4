/* SPDX-License-Identifier: Apache-2.0 */

#include <errno.h>

#include "lib/base/macro.h"
#include "lib/model/usage-json.h"

static void usage_done(Usage *usage) {
        free_text(usage->machine);
        free_text(usage->unit);
}

void usages_done(Usages *usages) {
        for (size_t i = 0; i < usages->n_items; i++)
                usage_done(&usages->items[i]);
        free(usages->items);
        *usages = (Usages){ 0 };
}

int usages_add(Usages *usages, Usage usage) {
        Usage *items = reallocarray(usages->items, usages->n_items + 1, sizeof(*items));
        const char *unit = usage.unit;

        if (!items)
                return -ENOMEM;
        usages->items = items;
        usage.machine = strdup(usage.machine);
        usage.unit = unit ? strdup(unit) : NULL;
        if (!usage.machine || (unit && !usage.unit)) {
                usage_done(&usage);
                return -ENOMEM;
        }
        items[usages->n_items++] = usage;
        return 0;
}

/* A key without a machine equals all entries of its unit. */
static int compare(const void *key, const void *entry) {
        const Usage *a = key, *b = entry;
        int order = strcmp(a->unit ? a->unit : "", b->unit ? b->unit : "");

        return order != 0 || !a->machine ? order : strcmp(a->machine, b->machine);
}

void usages_sort(Usages *usages) {
        if (usages->n_items > 0)
                qsort(usages->items, usages->n_items, sizeof(Usage), compare);
}

Usages usages_find(const Usages *usages, const char *unit, const char *machine) {
        const Usage key = { .machine = machine, .unit = unit };
        Usage *first = NULL, *end;

        if (usages->n_items > 0)
                first = bsearch(&key, usages->items, usages->n_items, sizeof(key), compare);
        if (!first)
                return (Usages){ 0 };

        end = first;
        while (first > usages->items && compare(&key, first - 1) == 0)
                first--;
        while (end < usages->items + usages->n_items && compare(&key, end) == 0)
                end++;
        return (Usages){ first, (size_t)(end - first) };
}

void usages_write(const Usages *usages, JsonOut *out) {
        if (usages->n_items == 0)
                return;

        json_out_key(out, "memory");
        json_out_open(out, '[');
        for (size_t i = 0; i < usages->n_items; i++) {
                json_out_open(out, '{');
                json_out_string(out, "machineID", usages->items[i].machine);
                json_out_string(out, "name", usages->items[i].unit);
                json_out_number(out, "reserved", usages->items[i].reserved_mib);
                json_out_number(out, "used", usages->items[i].used_mib);
                json_out_close(out, '}');
        }
        json_out_close(out, ']');
}

static int usage_read(const json_t *item, Usages *usages, Diag *diag) {
        _cleanup_(usage_done) Usage usage = { 0 };
        int r;

        if (!json_is_object(item))
                return diag_set(diag, -EBADMSG, "\"memory\" must be an array of objects");
        r = json_in_require_string(item, "machineID", &usage.machine, diag);
        if (r == 0)
                r = json_in_get_string(item, "name", &usage.unit, diag);
        if (r == 0)
                r = json_in_get_number(item, "reserved", &usage.reserved_mib, diag);
        if (r == 0)
                r = json_in_get_number(item, "used", &usage.used_mib, diag);
        return r < 0 ? r : usages_add(usages, usage);
}

int usages_read(const json_t *object, Usages *usages, Diag *diag) {
        json_t *array = NULL;
        int r = json_in_get_array(object, "memory", &array, diag);

        for (size_t i = 0; r == 0 && i < json_array_size(array); i++)
                r = usage_read(json_array_get(array, i), usages, diag);
        return r;
}

int usages_encode(const Usages *usages, Buf *out) {
        JsonOut json = json_out_begin(out);

        json_out_open(&json, '{');
        usages_write(usages, &json);
        json_out_close(&json, '}');
        return json_out_end(&json);
}

int usages_decode(const char *json, size_t n_bytes, Usages *ret_usages, Diag *diag) {
        json_auto_t *root = NULL;
        int r = json_in_parse(json, n_bytes, JSON_OBJECT, &root, diag);

        return r < 0 ? r : usages_read(root, ret_usages, diag);
}
