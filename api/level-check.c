/* SPDX-License-Identifier: Apache-2.0 */

/* Checks the feature level (lib/model/level.h) by reading:
 *
 *   LEVEL_OF_ALL:      all machines, page by page
 *   LEVEL_OF_LEADER:   the leader ─> its machine
 */

#include <stdio.h>

#include "api/api-private.h"
#include "lib/base/collections/foreach.h"
#include "lib/model/machine-name.h"

enum {
        FIRST_MACHINES = 100,
        PAGE_MACHINES = 2000, /* size of later pages; large, because requests are costly */
        NAMED_MAX = 5,
        NAMES_BYTES = 256, /* so that fleetctl has room for the whole message */
};

struct LevelCheck {
        LevelNeed need;
        ApiStep then;
        size_t n_older;          /* machines below the level */
        size_t n_named;          /* how many of them are listed in `names` */
        char names[NAMES_BYTES]; /* "web1 (0c1f2a3b), web2 (1d2e3f4a)" */
};

static void note_older(LevelCheck *check, const Record *record) {
        size_t n_used = strlen(check->names), n_free = sizeof(check->names) - n_used;

        check->n_older++;
        if (check->n_named == NAMED_MAX)
                return;
        if ((size_t)snprintf(
                    check->names + n_used, n_free, "%s%s", n_used ? ", " : "",
                    machine_name(record->key.machine, record->machine.hostname, true).text) <
            n_free)
                check->n_named++;
        else
                check->names[n_used] = '\0';
}

static int refuse(ApiCall *call) {
        const LevelCheck *check = call->level_check;
        const LevelNeed *need = &check->need;
        char more[48] = "";

        if (check->n_older > check->n_named)
                (void)snprintf(more, sizeof(more), " and %zu more",
                               check->n_older - check->n_named);
        return api_call_error(
                call, 409,
                "%s%sfleetd on machine%s %s%s %s the cluster, and is too old for %s: it needs fleet %s",
                need->subject ?: "", need->subject ? ": " : "", check->n_older > 1 ? "s" : "",
                check->names, more, need->scope == LEVEL_OF_LEADER ? "leads" : "is in",
                feature_name(need->feature), level_release(feature_level(need->feature)));
}

static int on_machines(ApiCall *call, const RegistryPage *page) {
        LevelCheck *check = call->level_check;
        RegistryRange next = { .key.kind = RECORD_MACHINE, .limit = PAGE_MACHINES };

        FOREACH_IN_ARRAY (const Record, record, page->records, page->n_records) {
                if (!record->is_bad && record->machine.level < feature_level(check->need.feature))
                        note_older(check, record);
                next.after = record->key.machine;
        }

        if (page->more && next.after)
                return api_call_read(call, &next, on_machines);
        if (check->n_older > 0)
                return refuse(call);
        return check->then(call);
}

static int on_leader(ApiCall *call, const Record *record) {
        if (!record || record->is_bad)
                return call->level_check->then(call);
        return api_call_read(call, &(RegistryRange){ { RECORD_MACHINE, record->leader.machine } },
                             on_machines);
}

int api_call_require_level(ApiCall *call, LevelNeed need, ApiStep then) {
        static const RegistryRange all = { .key.kind = RECORD_MACHINE, .limit = FIRST_MACHINES };

        if (need.feature == FEATURE_NONE)
                return then(call);
        if (!call->level_check && !(call->level_check = malloc(sizeof(LevelCheck))))
                return -ENOMEM;

        *call->level_check = (LevelCheck){ .need = need, .then = then };
        if (need.scope == LEVEL_OF_LEADER)
                return api_call_get(call, (RecordKey){ RECORD_LEADER }, on_leader);
        return api_call_read(call, &all, on_machines);
}
