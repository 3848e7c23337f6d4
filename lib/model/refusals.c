/* SPDX-License-Identifier: Apache-2.0 */

/* An unsorted array: refusals are rare. An entry is never dropped for another one, because the unit
 * would then be tried here again, and again push out another. */

#include "lib/model/refusals.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/collections/array.h"
#include "lib/base/macro.h"

static void refusal_done(Refusal *refusal) {
        free_text(refusal->unit);
        free_text(refusal->why);
        *refusal = (Refusal){ 0 };
}

void refusals_done(Refusals *refusals) {
        for (size_t i = 0; i < refusals->n_entries; i++)
                refusal_done(&refusals->entries[i]);
        free(refusals->entries);
        *refusals = (Refusals){ 0 };
}

static Refusal *find(const Refusals *refusals, const char *unit) {
        for (size_t i = 0; i < refusals->n_entries; i++)
                if (streq(refusals->entries[i].unit, unit))
                        return &refusals->entries[i];
        return NULL;
}

int refusals_set(Refusals *refusals, const char *unit, uint64_t generation, const char *why) {
        Refusal refusal = { .unit = strdup(unit), .why = strdup(why), .generation = generation };
        Refusal *place = find(refusals, unit);
        int r = refusal.unit && refusal.why ? 0 : -ENOMEM;

        if (r == 0 && !place && refusals->n_entries >= REFUSALS_MAX)
                r = -ENOSPC;
        if (r == 0 && !place && !(place = ARRAY_APPEND(refusals->entries, refusals->n_entries)))
                r = -ENOMEM;
        if (r < 0) {
                refusal_done(&refusal);
                return r;
        }

        refusal_done(place);
        *place = refusal;
        return 0;
}

const char *refusals_get(const Refusals *refusals, const char *unit, uint64_t generation) {
        const Refusal *refusal = find(refusals, unit);

        return refusal && refusal->generation == generation ? refusal->why : NULL;
}

int refusals_copy(const Refusals *refusals, Refusals *ret_copy) {
        Refusals copy = { 0 };

        for (size_t i = 0; i < refusals->n_entries; i++) {
                const Refusal *from = &refusals->entries[i];
                int r = refusals_set(&copy, from->unit, from->generation, from->why);

                if (r < 0) {
                        refusals_done(&copy);
                        return r;
                }
        }

        *ret_copy = copy;
        return 0;
}
