/* SPDX-License-Identifier: Apache-2.0 */

/*   a new unit:   all machines, page by page
 *   any other:    the leader ─> its machine
 */

#include "api/unit-elders.h"

#include <errno.h>

#include "lib/unit/quadlet.h"

enum { ELDERS_PAGE = 100 };

bool elders_begin(Elders *elders, const UnitChange *changes, size_t n_changes) {
        elders->change = NULL;
        elders->range = (RegistryRange){ .key.kind = RECORD_LEADER };
        for (size_t i = 0; i < n_changes; i++) {
                if (quadlet_kind(changes[i].asked.name) == QUADLET_NONE)
                        continue;
                elders->change = &changes[i];
                if (changes[i].mod_revision == 0) {
                        elders->range.key.kind = RECORD_MACHINE;
                        elders->range.limit = ELDERS_PAGE;
                        break;
                }
        }
        return elders->change;
}

static int go_on(Elders *elders, const char **member, const char *machine) {
        free(elders->machine);
        *member = elders->machine = strdup(machine);
        elders->range.key.kind = RECORD_MACHINE;
        return *member ? ELDERS_MORE : -ENOMEM;
}

static int refuse(const Elders *elders, const Record *record, Diag *diag) {
        return diag_set(diag, 409,
                        "fleetd on machine %.8s (%.64s) %s the cluster, and is of an earlier "
                        "version, which knows no Quadlet files: upgrade it first",
                        record->key.machine,
                        record->machine.hostname ? record->machine.hostname : "no name",
                        elders->range.key.machine ? "leads" : "is in");
}

int elders_take(Elders *elders, const RegistryPage *page, Diag *diag) {
        for (size_t i = 0; i < page->n_records; i++) {
                const Record *record = &page->records[i];

                if (record->is_bad)
                        continue;
                if (record->key.kind == RECORD_LEADER)
                        return go_on(elders, &elders->range.key.machine, record->leader.machine);
                if (!record->machine.knows_quadlet)
                        return refuse(elders, record, diag);
        }
        if (!page->more || page->n_records == 0)
                return 0;
        return go_on(elders, &elders->range.after, page->records[page->n_records - 1].key.machine);
}
