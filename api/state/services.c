/* SPDX-License-Identifier: Apache-2.0 */

/* GET services: adds up the records of each service, so that neither the daemon's memory nor the answer
 * grows with the number of instances.
 *
 *   states ─> units ─> a unit's versions, for its set ─> contents that may be jobs ─> releases
 *
 * If a large service has as many instances as states, and all states are up with the same content, its
 * instances are counted instead of read. That halves what the store of a large cluster has to read. */

#include "lib/model/entity/service.h"

#include <stdio.h>

#include "api/list.h"
#include "api/scope.h"
#include "api/state/service-metrics.h"
#include "lib/base/collections/array.h"
#include "lib/base/collections/foreach.h"
#include "lib/base/collections/hash-map.h"
#include "lib/base/text.h"
#include "lib/unit/unit-file.h"

enum {
        RELEASES_PAGE = 100,
        LARGE_COPIES = 500,
};

/* A service that is being added up. */
typedef struct Sum {
        HashNode node; /* by entry.name */
        ServiceEntry entry;
        char *sample;            /* owned: name of its template, else of its first unit, or NULL */
        int64_t create_revision; /* revision at which `sample` was created */
        char file[UNIT_HASH_BYTES]; /* hash of the content of `sample` */
        uint64_t n_states;
        uint64_t n_steady;  /* copies that are launched, up, and not provisional */
        uint64_t n_ended;   /* copies that ended cleanly; healthy if the service is a job */
        bool is_job;        /* false unless its content was read */
        bool is_counted;    /* its instances were only counted, and need not be read */
        bool is_unfinished; /* an update of one of its units has no verdict yet */
} Sum;

typedef struct ServicesCall {
        ApiCall call;
        HashMap sums;
        HashNode **chosen; /* owned array: the services that this step reads for, sorted */
        size_t n_chosen;
        size_t i_counted;   /* index in `chosen` of the next service that read_units() skips */
        ServiceName prefix; /* buffer for prefix_of() */
        char until[3];      /* end of the range of states that is being read */
} ServicesCall;

static ServicesCall *services_of(ApiCall *call) {
        return container_of(call, ServicesCall, call);
}

static void services_done(ApiCall *call) {
        FOREACH_IN_MAP (Sum, sum, &services_of(call)->sums, node) {
                service_entry_done(&sum->entry);
                free(sum->sample);
        }
        hash_map_free_all(&services_of(call)->sums);
        free(services_of(call)->chosen);
}

static Sum *sum_find(ApiCall *call, const char *unit) {
        return (Sum *)hash_map_get(&services_of(call)->sums, service_name(unit).text);
}

static Sum *sum_at(ApiCall *call, size_t i) {
        return container_of(services_of(call)->chosen[i], Sum, node);
}

static int choose(ApiCall *call, bool (*is_wanted)(const Sum *sum)) {
        ServicesCall *services = services_of(call);
        int r;

        free(TAKE(services->chosen));
        services->n_chosen = 0;
        r = hash_map_sorted(&services->sums, &services->chosen);
        for (size_t i = 0; r == 0 && i < services->sums.n_nodes; i++)
                if (is_wanted(sum_at(call, i)))
                        services->chosen[services->n_chosen++] = services->chosen[i];
        return r;
}

/* A step: read a record for each service that `is_wanted` selects. */
static int fetch(ApiCall *call, bool (*is_wanted)(const Sum *sum), ApiFetchRange range,
                 ApiFetchTake take, ApiStep then) {
        if (choose(call, is_wanted) < 0)
                return -ENOMEM;
        return api_call_fetch(call, services_of(call)->n_chosen, range, take, then);
}

/* Does the service have a unit record? A destroyed unit may have left only a state. */
static bool exists(const Sum *sum) {
        return sum->sample;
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
        if (i == entry->n_versions && !ARRAY_APPEND(entry->versions, entry->n_versions))
                return -ENOMEM;
        memcpy(entry->versions[i].hash, hash, UNIT_HASH_BYTES);
        entry->versions[i].n_copies += n_copies;
        return 0;
}

static int finish(Sum *sum) {
        ServiceEntry *entry = &sum->entry;

        if (entry->n_versions == 0 && count_version(entry, sum->file, 0) < 0)
                return -ENOMEM;
        ARRAY_SORT(entry->versions, entry->n_versions, compare_versions);
        return sum->is_unfinished && !entry->update ? text_copy("unfinished", &entry->update) : 0;
}

static bool is_for_metrics(const ApiCall *call) {
        return call->handler == &api_service_metrics;
}

static bool is_lasting(const Sum *sum) {
        return exists(sum) && !sum->is_job;
}

static int reply(ApiCall *call) {
        ServicesCall *services = services_of(call);
        _cleanup_(freep) ServiceEntry *items = calloc(services->sums.n_nodes + 1, sizeof(*items));
        int r = choose(call, is_for_metrics(call) ? is_lasting : exists);

        if (!items)
                return -ENOMEM;
        for (size_t i = 0; r == 0 && i < services->n_chosen; i++) {
                r = finish(sum_at(call, i));
                items[i] = sum_at(call, i)->entry;
        }
        if (r < 0)
                return r;
        if (is_for_metrics(call))
                return service_metrics_take(call->api, &(ServiceList){ items, services->n_chosen })
                               ?: api_call_reply(call, 204, NULL);
        return api_call_reply_value(call, &service_list_schema,
                                    &(ServiceList){ items, services->n_chosen });
}

/* --- releases --- */

static int take_releases(ApiCall *call, const Record *record) {
        const ReleasesRecord *update = &record->releases;
        const ReleaseOutcome outcome = releases_outcome(update, api_call_wall_s(call));
        int r = 0;

        for (size_t i = 0; r == 0 && i < update->services.n_items; i++) {
                Sum *sum = sum_find(call, update->services.items[i]);

                if (!sum || sum->entry.update || !api_call_sees_set(call, record->key.unit) ||
                    (sum->entry.set && !streq(sum->entry.set, record->key.unit)))
                        continue;
                sum->entry.release = update->to;
                sum->entry.update = text_format("%s%s", update->command ? "" : "rollback ",
                                                release_outcome_to_string(outcome));
                r = sum->entry.update ? 0 : -ENOMEM;
        }
        return r;
}

static int read_releases(ApiCall *call) {
        return api_call_scan(
                call,
                (ApiScan){ { { RECORD_RELEASES }, .limit = RELEASES_PAGE }, take_releases, reply });
}

/* --- sets, and jobs --- */

static void content_range(ApiCall *call, size_t i, RegistryRange *range) {
        range->key = (RecordKey){ RECORD_FILE, .unit = sum_at(call, i)->file };
}

static int content_take(ApiCall *call, size_t i, const RegistryPage *page) {
        _cleanup_(unit_file_freep) UnitFile *file = NULL;
        const int r = api_page_parse(page, &file);

        sum_at(call, i)->is_job = file && unit_runs_once(file);
        if (sum_at(call, i)->is_job)
                sum_at(call, i)->entry.count.n_healthy += sum_at(call, i)->n_ended;
        return r;
}

static bool may_be_job(const Sum *sum) {
        return exists(sum) && sum->n_ended > 0;
}

static bool is_not_up(const Sum *sum) {
        return exists(sum) && sum->entry.count.n_healthy == 0;
}

static int read_contents(ApiCall *call) {
        if (is_for_metrics(call))
                return fetch(call, is_not_up, content_range, content_take, reply);
        return fetch(call, may_be_job, content_range, content_take, read_releases);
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

/* --- units --- */

static bool is_skipped(const ApiCall *call, const Record *record) {
        return record->is_bad || !api_call_sees_unit(call, record->key.unit);
}

static Sum *sum_get(ApiCall *call, const char *unit) {
        Sum *sum = sum_find(call, unit);

        if (sum)
                return sum;
        sum = hash_map_put_new(&services_of(call)->sums, service_name(unit).text, sizeof(*sum));
        return sum && text_copy(sum->node.key, &sum->entry.name) == 0 ? sum : NULL;
}

static int take_sample(Sum *sum, const Record *record) {
        free(sum->sample);
        sum->sample = strdup(record->key.unit);
        sum->create_revision = record->create_revision;
        memcpy(sum->file, record->unit.file, sizeof(sum->file));
        return sum->sample ? 0 : -ENOMEM;
}

/* Adds a unit to its service. A global unit is wanted on as many machines as report a state. */
static int take_unit(ApiCall *call, const Record *record) {
        const UnitRecord *unit = &record->unit;
        Sum *sum = is_skipped(call, record) ? NULL : sum_get(call, record->key.unit);

        if (!sum)
                return is_skipped(call, record) ? 0 : -ENOMEM;
        if (unit->desired == JOB_STATE_LAUNCHED)
                sum->entry.n_wanted = unit->scope == UNIT_SCOPE_GLOBAL ? sum->n_states
                                                                       : sum->entry.n_wanted + 1;
        sum->is_unfinished |= unit->healthy_ms > 0 || unit->rollout;
        return !sum->sample || streq(record->key.unit, sum->entry.name) ? take_sample(sum, record)
                                                                        : 0;
}

/* The name of chosen service `i` up to "@", as in "web@", plus `end`. Valid until the next call. */
static const char *prefix_of(ApiCall *call, size_t i, const char *end) {
        const char *name = sum_at(call, i)->entry.name;
        ServiceName *prefix = &services_of(call)->prefix;

        (void)snprintf(prefix->text, sizeof(prefix->text), "%.*s@%s", (int)strcspn(name, "@"), name,
                       end);
        return prefix->text;
}

static int on_units(ApiCall *call);

/* Reads the units after `after`, up to the next service whose instances were only counted. */
static int read_units(ApiCall *call, const char *after) {
        const ServicesCall *services = services_of(call);
        const bool is_last = services->i_counted == services->n_chosen;
        const RegistryRange range = { { RECORD_UNIT },
                                      after,
                                      is_last ? NULL : prefix_of(call, services->i_counted, ""),
                                      .limit = STORE_PAGE_KEYS };

        return api_call_scan(call, (ApiScan){ range, take_unit, on_units });
}

static int on_units(ApiCall *call) {
        ServicesCall *services = services_of(call);
        ServiceName after;

        if (services->i_counted < services->n_chosen) {
                (void)prefix_of(call, services->i_counted++, "~");
                after = services->prefix;
                return read_units(call, after.text);
        }
        return fetch(call, exists, versions_range, versions_take, read_contents);
}

static bool is_counted(const Sum *sum) {
        return sum->is_counted;
}

static int on_counted(ApiCall *call) {
        if (choose(call, is_counted) < 0)
                return -ENOMEM;
        return read_units(call, NULL);
}

static void count_range(ApiCall *call, size_t i, RegistryRange *range) {
        *range = (RegistryRange){ { RECORD_UNIT }, .prefix = prefix_of(call, i, ""), .limit = 1 };
}

/* Sets `is_counted` if there are as many instances as states. A template would be the first record. */
static int count_take(ApiCall *call, size_t i, const RegistryPage *page) {
        const Record *first = page->records;
        Sum *sum = sum_at(call, i);

        if (page->n_records == 0 || is_skipped(call, first) ||
            sum_find(call, first->key.unit) != sum ||
            (uint64_t)page->n_in_range != sum->n_states + streq(first->key.unit, sum->entry.name))
                return 0;
        sum->is_counted = true;
        sum->entry.n_wanted = sum->n_states;
        return take_sample(sum, first);
}

static bool is_large_and_steady(const Sum *sum) {
        return sum->n_states >= LARGE_COPIES && sum->n_steady == sum->n_states &&
               sum->entry.n_versions == 1 && unit_name_is_template(sum->entry.name);
}

/* --- states --- */

static int take_state(ApiCall *call, const Record *record) {
        const StateRecord *state = &record->state;
        const bool is_launched = state->state == JOB_STATE_LAUNCHED;
        const Health health =
                health_judge(state, is_launched ? EXPECT_START : EXPECT_NOTHING).health;
        Sum *sum = is_skipped(call, record) ? NULL : sum_get(call, record->key.unit);

        if (!sum)
                return is_skipped(call, record) ? 0 : -ENOMEM;
        service_count(&sum->entry.count, state->active, health);
        sum->n_states++;
        sum->n_steady += is_launched && health_is_up(health) && health != HEALTH_PROVISIONAL;
        sum->n_ended += health == HEALTH_ENDED;
        return *state->hash ? count_version(&sum->entry, state->hash, 1) : 0;
}

static int on_states(ApiCall *call, const RegistryPage *page);

static int read_states(ApiCall *call, const char *after) {
        char *until = services_of(call)->until;

        list_bound_states(after, until);
        return api_call_read(
                call,
                &(RegistryRange){
                        { RECORD_STATE }, after, *until ? until : NULL, .limit = STORE_PAGE_KEYS },
                on_states);
}

static int on_states(ApiCall *call, const RegistryPage *page) {
        const bool more = page->more && page->n_records > 0;
        _cleanup_(freep) char *after = more ? api_key_text(&page->records[page->n_records - 1].key)
                                            : strdup(services_of(call)->until);
        int r = after ? 0 : -ENOMEM;

        for (size_t i = 0; r == 0 && i < page->n_records; i++)
                r = take_state(call, &page->records[i]);
        if (r < 0)
                return r;
        if (*after)
                return read_states(call, after);
        return fetch(call, is_large_and_steady, count_range, count_take, on_counted);
}

static int services_start(ApiCall *call) {
        return read_states(call, NULL);
}

const ApiHandler api_services = { services_start, sizeof(ServicesCall), .done = services_done,
                                  .is_slow = true };

static void metrics_done(ApiCall *call) {
        services_done(call);
        service_metrics_end(call->api);
}

const ApiHandler api_service_metrics = { services_start, sizeof(ServicesCall), .done = metrics_done,
                                         .is_slow = true };
