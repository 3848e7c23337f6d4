/* SPDX-License-Identifier: Apache-2.0 */

/* GET services: adds up the records of each service, so that neither the daemon's memory nor the answer
 * grows with the number of instances.
 *
 *   units ─> states ─> a unit's versions, for its set ─> contents that may be jobs ─> releases */

#include "lib/model/entity/service.h"

#include <errno.h>

#include "api/api-private.h"
#include "lib/base/array.h"
#include "lib/base/foreach.h"
#include "lib/base/hash-map.h"
#include "lib/unit/once.h"

/* The larger the page, the less often etcd walks its index to the end of the range. */
enum { PAGE_RECORDS = 2 * STORE_PAGE_KEYS };

/* A service that is being added up. */
typedef struct Sum {
        HashNode node; /* by entry.name */
        ServiceEntry entry;
        char *sample;               /* owned: its template, or else its first unit... */
        int64_t create_revision;    /* ...when that was created... */
        char file[UNIT_HASH_BYTES]; /* ...and its content */
        uint64_t n_ended;           /* copies that have succeeded, if it is a job */
        bool is_global;             /* and launched: it is wanted wherever it is reported */
        bool is_unfinished;         /* an update has no verdict yet */
} Sum;

typedef struct ServicesCall {
        ApiCall call;
        HashMap sums;
        HashNode **sorted; /* owned array */
        size_t n_ended;    /* how many of these, at the front, have copies that have ended */
} ServicesCall;

static ServicesCall *services_of(ApiCall *call) {
        return container_of(call, ServicesCall, call);
}

static void services_done(ApiCall *call) {
        FOREACH_IN_MAP_SAFE (Sum, sum, &services_of(call)->sums, node) {
                service_entry_done(&sum->entry);
                free(sum->sample);
                free(sum);
        }
        hash_map_done(&services_of(call)->sums);
        free(services_of(call)->sorted);
}

static Sum *sum_find(ApiCall *call, const char *unit) {
        HashNode *node = hash_map_get(&services_of(call)->sums, service_name(unit).text);

        return node ? container_of(node, Sum, node) : NULL;
}

static Sum *sum_at(ApiCall *call, size_t i) {
        return container_of(services_of(call)->sorted[i], Sum, node);
}

static void scan(ApiCall *call, RecordKind kind, ApiScanTake take, ApiStep then) {
        api_call_scan(call, (ApiScan){ { { kind }, .limit = PAGE_RECORDS }, take, then });
}

/* --- the answer --- */

static int compare_versions(const void *left, const void *right) {
        const ServiceVersion *a = left, *b = right;

        return (a->n_copies < b->n_copies) - (a->n_copies > b->n_copies)
                       ?: strcmp(a->hash, b->hash);
}

static int count_version(ServiceEntry *entry, const char *hash, uint64_t n_copies) {
        size_t i = 0;

        while (i < entry->n_versions && !streq(entry->versions[i].hash, hash))
                i++;
        if (i == SERVICE_VERSIONS_MAX)
                return 0;
        if (i == entry->n_versions) {
                if (ARRAY_RESERVE(entry->versions, i + 1) < 0)
                        return -ENOMEM;
                entry->versions[entry->n_versions++] = (ServiceVersion){ 0 };
                memcpy(entry->versions[i].hash, hash, UNIT_HASH_BYTES);
        }
        entry->versions[i].n_copies += n_copies;
        return 0;
}

static int finish(Sum *sum) {
        ServiceEntry *entry = &sum->entry;

        if (entry->n_versions == 0 && count_version(entry, sum->file, 0) < 0)
                return -ENOMEM;
        qsort(entry->versions, entry->n_versions, sizeof(ServiceVersion), compare_versions);
        return sum->is_unfinished && !entry->update ? text_copy("unfinished", &entry->update) : 0;
}

static void reply(ApiCall *call) {
        ServicesCall *services = services_of(call);
        _cleanup_(freep) ServiceEntry *items = calloc(services->sums.n_nodes + 1, sizeof(*items));
        int r;

        free(TAKE(services->sorted));
        r = items ? hash_map_sorted(&services->sums, &services->sorted) : -ENOMEM;
        for (size_t i = 0; r == 0 && i < services->sums.n_nodes; i++) {
                r = finish(sum_at(call, i));
                items[i] = sum_at(call, i)->entry;
        }
        if (r < 0)
                api_call_fail(call, r);
        else
                api_call_reply_value(call, &service_list_schema,
                                     &(ServiceList){ items, services->sums.n_nodes });
}

/* --- releases --- */

static int take_releases(ApiCall *call, const Record *record) {
        const ReleasesRecord *update = &record->releases;
        const ReleaseOutcome outcome = releases_outcome(update, api_call_wall_us(call) / US_PER_S);
        int r = 0;

        for (size_t i = 0; r == 0 && i < update->services.n_items; i++) {
                Sum *sum = sum_find(call, update->services.items[i]);

                if (!sum || sum->entry.update ||
                    (sum->entry.set && !streq(sum->entry.set, record->key.unit)))
                        continue;
                sum->entry.release = update->to;
                r = text_copy(release_outcome_to_string(outcome), &sum->entry.update);
        }
        return r;
}

static void read_releases(ApiCall *call) {
        scan(call, RECORD_RELEASES, take_releases, reply);
}

/* --- sets, and jobs --- */

static void content_range(ApiCall *call, size_t i, RegistryRange *range) {
        range->key = (RecordKey){ RECORD_FILE, .unit = sum_at(call, i)->file };
}

static int content_take(ApiCall *call, size_t i, const RegistryPage *page) {
        _cleanup_(unit_file_freep) UnitFile *file = NULL;
        const Record *record = page->records;
        const int r = page->n_records == 0 || record->is_bad
                              ? -ENOENT
                              : unit_file_parse(record->text, record->n_text_bytes, &file, NULL);

        if (r == 0 && unit_runs_once(file))
                sum_at(call, i)->entry.count.n_healthy += sum_at(call, i)->n_ended;
        return r == -ENOMEM ? r : 0;
}

static void read_contents(ApiCall *call) {
        ServicesCall *services = services_of(call);

        for (size_t i = 0; i < services->sums.n_nodes; i++)
                if (sum_at(call, i)->n_ended > 0)
                        services->sorted[services->n_ended++] = services->sorted[i];
        api_call_fetch(call, services->n_ended, content_range, content_take, read_releases);
}

static void versions_range(ApiCall *call, size_t i, RegistryRange *range) {
        range->key = (RecordKey){ RECORD_VERSIONS, .unit = sum_at(call, i)->sample };
}

/* A record that is older than the unit belonged to a destroyed unit of that name. */
static int versions_take(ApiCall *call, size_t i, const RegistryPage *page) {
        Sum *sum = sum_at(call, i);

        return page->n_records > 0 && page->records->mod_revision >= sum->create_revision
                       ? text_copy(page->records->versions.set, &sum->entry.set)
                       : 0;
}

static void read_sets(ApiCall *call) {
        ServicesCall *services = services_of(call);

        if (hash_map_sorted(&services->sums, &services->sorted) < 0)
                api_call_fail(call, -ENOMEM);
        else
                api_call_fetch(call, services->sums.n_nodes, versions_range, versions_take,
                               read_contents);
}

/* --- units, and their states --- */

static int take_state(ApiCall *call, const Record *record) {
        const StateRecord *state = &record->state;
        const bool is_launched = state->state == JOB_STATE_LAUNCHED;
        Sum *sum = record->is_bad ? NULL : sum_find(call, record->key.unit);
        Health health;

        if (!sum)
                return 0;
        health = health_judge(state, is_launched ? EXPECT_START : EXPECT_NOTHING).health;
        service_count(&sum->entry.count, state->active, health);
        sum->n_ended += health == HEALTH_ENDED;
        sum->entry.n_wanted += sum->is_global;
        return *state->hash ? count_version(&sum->entry, state->hash, 1) : 0;
}

static void read_states(ApiCall *call) {
        scan(call, RECORD_STATE, take_state, read_sets);
}

static Sum *sum_add(ApiCall *call, const char *unit) {
        Sum *sum = calloc(1, sizeof(*sum));

        if (sum && text_copy(service_name(unit).text, &sum->entry.name) == 0 &&
            hash_map_put(&services_of(call)->sums, &sum->node, sum->entry.name) == 0)
                return sum;
        if (sum)
                free_text(sum->entry.name);
        free(sum);
        return NULL;
}

static int take_unit(ApiCall *call, const Record *record) {
        const char *name = record->key.unit;
        const UnitRecord *unit = &record->unit;
        const bool is_launched = unit->desired == JOB_STATE_LAUNCHED;
        Sum *sum = record->is_bad ? NULL : sum_find(call, name) ?: sum_add(call, name);

        if (!sum)
                return record->is_bad ? 0 : -ENOMEM;
        sum->is_global |= is_launched && unit->scope == UNIT_SCOPE_GLOBAL;
        sum->entry.n_wanted += is_launched && unit->scope != UNIT_SCOPE_GLOBAL;
        sum->is_unfinished |= unit->healthy_ms > 0 || unit->rollout;
        if (sum->sample && !streq(name, sum->entry.name))
                return 0;
        free(sum->sample);
        sum->sample = strdup(name);
        sum->create_revision = record->create_revision;
        memcpy(sum->file, unit->file, sizeof(sum->file));
        return sum->sample ? 0 : -ENOMEM;
}

void api_services(Api *api, HttpExchange *exchange, const char *name) {
        static const ApiCallVtable vtable = { .done = services_done, .is_slow = true };
        ServicesCall *services = api_call_new(sizeof(*services), api, exchange, &vtable);

        (void)name;
        if (services)
                scan(&services->call, RECORD_UNIT, take_unit, read_states);
}
