/* SPDX-License-Identifier: Apache-2.0 */

/* The requests PUT units/NAME and POST units: their bodies, and the names in them. A PUT is a batch
 * of one; write.c carries both out. */

#include <errno.h>

#include "api/api-private.h"
#include "api/units/write-versions.h"
#include "api/units/write.h"
#include "lib/unit/unit-name.h"

static int compare_names(const void *a, const void *b) {
        return strcmp(((const UnitWrite *)a)->asked.name, ((const UnitWrite *)b)->asked.name);
}

/* Describe what is wrong with the change of one unit. Returns its status. */
static int refuse(const UnitWrite *change, int status, const char *why, Diag *diag) {
        diag_set(diag, 0, "%s: %s", change->asked.name ? change->asked.name : "units", why);
        return status;
}

/* Check the names, and sort the changes by name. Returns 0 or an HTTP status. */
static int check_batch(UnitWrite *changes, size_t n_changes, Diag *diag) {
        for (size_t i = 0; i < n_changes; i++) {
                const char *name = changes[i].asked.name;
                Diag fault = { 0 };

                if (unit_name_check(name ? name : "", &fault) < 0)
                        return refuse(&changes[i], 400, fault.message, diag);
                if (changes[i].asked.set && n_changes > VERSIONS_BATCH_MAX) {
                        diag_set(diag, 0, "more than %d units with a set in one request",
                                 VERSIONS_BATCH_MAX);
                        return 413;
                }
        }
        qsort(changes, n_changes, sizeof(UnitWrite), compare_names);
        for (size_t i = 1; i < n_changes; i++)
                if (compare_names(&changes[i - 1], &changes[i]) == 0)
                        return refuse(&changes[i], 400, "given more than once", diag);
        return 0;
}

static bool decode_one(ApiCall *call, Unit *unit) {
        Diag diag = { 0 };

        if (!api_call_decode(call, &unit_schema, unit))
                return false;

        if (unit->name && !streq(unit->name, call->name))
                api_call_error(call, 400,
                               "name in URL \"%s\" differs from unit name in request body \"%s\"",
                               call->name, unit->name);
        else if (unit_name_check(call->name, &diag) < 0)
                api_call_error(call, 400, "%s", diag.message);
        else if (!unit->name && text_copy(call->name, &unit->name) < 0)
                api_call_fail(call, -ENOMEM);
        else
                return true;
        return false;
}

static bool decode_batch(ApiCall *call, Page *page) {
        if (!api_call_decode(call, &page_schema, page))
                return false;

        if (page->n_units == 0)
                api_call_reply(call, 204, NULL);
        else if (page->n_units > API_BATCH_MAX)
                api_call_error(call, 413, "more than %d units in one request", API_BATCH_MAX);
        else
                return true;
        return false;
}

bool unit_writes_decode(ApiCall *call, UnitWrite **ret_changes, size_t *ret_n_changes) {
        _cleanup_(page_done) Page page = { 0 };
        _cleanup_(unit_done) Unit one = { 0 };
        Diag diag = { 0 };
        Unit *units;
        size_t n;
        int status;

        if (!api_call_check_type(call) ||
            !(call->name ? decode_one(call, &one) : decode_batch(call, &page)))
                return false;

        units = call->name ? &one : page.units;
        n = call->name ? 1 : page.n_units;
        *ret_changes = calloc(n, sizeof(UnitWrite));
        if (!*ret_changes) {
                api_call_fail(call, -ENOMEM);
                return false;
        }
        *ret_n_changes = n;
        for (size_t i = 0; i < n; i++) {
                (*ret_changes)[i].asked = units[i];
                units[i] = (Unit){ 0 };
        }

        status = check_batch(*ret_changes, n, &diag);
        if (status != 0)
                api_call_error(call, status, "%s", diag.message);
        return status == 0;
}
