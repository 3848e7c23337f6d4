/* SPDX-License-Identifier: Apache-2.0 */

/* Reading units: one by name, or pages of all.
 *
 * Both work alike. A range of unit/ gives the names. Then follow, all at the revision of that first
 * read, the same range of placement/, each distinct file once, with ?sets=true a range of versions/,
 * and the state of each placed unit on its machine. So a request for one unit costs four small reads
 * however large the cluster is, and a page shows a single moment. The current state is computed from
 * these as section 1 of tests/compatibility.md says.
 *
 * Lists leave out units whose record or file is missing or does not parse; a request for one such
 * unit says what is wrong.
 */

#include "api/units/read.h"

#include "api/scope.h"
#include "lib/base/collections/foreach.h"
#include "lib/unit/options/requirements.h"

void units_call_done(ApiCall *call) {
        UnitsCall *units = container_of(call, UnitsCall, list.call);

        for (size_t i = 0; i < units->n_items; i++) {
                free(units->items[i].name);
                free_text(units->items[i].machine);
                free_text(units->items[i].scheduled);
                strlist_done(&units->items[i].formers);
                strlist_done(&units->items[i].left_down);
                free_text(units->items[i].why);
                free_text(units->items[i].set);
                free(units->items[i].rollout);
        }
        FOREACH_IN_MAP (UnitsFile, file, &units->files, node)
                unit_file_free(file->file);
        hash_map_free_all(&units->files);
        list_call_done(&units->list);
        free(units->fetched);
        free(units->placed);
        free(units->items);
        free(units->last);
}

/* The answer */

int units_item_to_unit(const UnitsCall *units, const UnitsItem *item, Unit *ret_unit) {
        _cleanup_(requirements_freep) Requirements *requirements = NULL;
        int r = requirements_new(&requirements, item->file->file, item->name);

        if (r < 0)
                return r;

        *ret_unit = (Unit){
                .name = item->name,
                .options = item->file->file,
                .desired_state = job_state_to_string(item->desired),
                .why = item->why,
                .set = item->set,
                .healthy_ms = item->healthy_ms,
                .is_moving = item->is_moving,
                .generation = item->generation,
                .update = item->update,
                .has_failed = item->has_failed,
                .has_run = item->has_run,
                .is_on_demand = item->is_on_demand,
                .stopped_s = item->stopped_s,
                .left_down = item->left_down,
                .former = item->rollout ? item->rollout->former : NULL,
                .upto = item->rollout ? item->rollout->upto : NULL,
        };
        if (requirements->global)
                return 0;
        ret_unit->machine_id = item->machine;
        if (!item->machine || !units->list.is_stateless)
                ret_unit->current_state = job_state_to_string(item->current);
        return 0;
}

static int units_reply_one(ApiCall *call) {
        UnitsCall *units = container_of(call, UnitsCall, list.call);
        const UnitsItem *item = &units->items[0];
        Unit unit;
        int r;

        if (!item->file->file)
                return api_call_error(
                        call, 500,
                        "the content of unit %s (record file/%s) is missing or damaged: submit the unit again (fleetctl start --replace), or destroy it",
                        item->name, item->hash);

        r = units_item_to_unit(units, item, &unit);
        if (r != 0)
                return r;
        return api_call_reply_value(call, &unit_schema, &unit);
}

static bool item_is_shown(const UnitsItem *item) {
        return item->file && item->file->file &&
               (!item->scheduled || streq_optional(item->scheduled, item->machine));
}

static int units_reply_page(ApiCall *call) {
        UnitsCall *units = container_of(call, UnitsCall, list.call);
        _cleanup_(freep) Unit *entities = calloc(units->n_shown + 1, sizeof(*entities));
        Page page = { .units = entities };
        int r = entities ? 0 : -ENOMEM;

        for (size_t i = 0; i < units->n_shown && r == 0; i++)
                if (item_is_shown(&units->items[i]))
                        r = units_item_to_unit(units, &units->items[i], &entities[page.n_units++]);
        if (r != 0)
                return r;
        return list_reply(&units->list, page, units->more ? units->last : NULL);
}

/* States */

static void state_range(ApiCall *call, size_t i, RegistryRange *range) {
        UnitsCall *units = container_of(call, UnitsCall, list.call);
        const UnitsItem *item = &units->items[units->placed[i]];

        range->key =
                (RecordKey){ .kind = RECORD_STATE, .machine = item->machine, .unit = item->name };
}

static int state_take(ApiCall *call, size_t i, const RegistryPage *page) {
        UnitsCall *units = container_of(call, UnitsCall, list.call);
        UnitsItem *item = &units->items[units->placed[i]];
        const Record *record = page->records;

        if (page->n_records == 0 || record->is_bad)
                return 0;

        item->current = record->state.state;
        return item->why ? 0 : text_copy(state_record_reason(&record->state), &item->why);
}

size_t units_item_bytes(const UnitsItem *item) {
        const UnitFile *file = item->file ? item->file->file : NULL;

        return file ? (1 + file->n_options) * LIST_ENTRY_BYTES + unit_file_bytes(file) : 0;
}

/* Now that the sizes of the files are known, ends a large page once it has LIST_LARGE_BYTES. */
static int units_cut(UnitsCall *units) {
        size_t n = 0;

        for (size_t n_bytes = 0;
             n < units->n_items && (!units->list.is_large || n_bytes < LIST_LARGE_BYTES); n++)
                n_bytes += units_item_bytes(&units->items[n]);
        units->n_shown = n;
        if (n == units->n_items)
                return 0;

        free(units->last);
        units->last = api_key_text(&(RecordKey){ .machine = units->items[n - 1].scheduled,
                                                 .unit = units->items[n - 1].name });
        units->more = true;
        return units->last ? 0 : -ENOMEM;
}

static int units_fetch_states(ApiCall *call) {
        UnitsCall *units = container_of(call, UnitsCall, list.call);

        units->placed = calloc(units->n_items + 1, sizeof(*units->placed));
        if (!units->placed || units_cut(units) < 0)
                return -ENOMEM;
        for (size_t i = 0; !units->list.is_stateless && i < units->n_shown; i++)
                if (units->items[i].machine)
                        units->placed[units->n_placed++] = i;

        return api_call_fetch(call, units->n_placed, state_range, state_take,
                              call->name ? units_reply_one : units_reply_page);
}

/* One fetch reads the files, then the placements, then the versions. */

/* Are the items adjacent by name? Then one range read per kind of record replaces one per unit. */
static bool is_contiguous(const UnitsCall *units) {
        return units->list.kind == RECORD_UNIT;
}

static size_t n_reads_per_kind(const UnitsCall *units) {
        return is_contiguous(units) ? 1 : units->n_items;
}

static void content_range(ApiCall *call, size_t i, RegistryRange *range) {
        UnitsCall *units = container_of(call, UnitsCall, list.call);
        size_t n_files = units->files.n_nodes, n = n_reads_per_kind(units);
        RecordKind kind = i < n_files + n ? RECORD_PLACEMENT : RECORD_VERSIONS;

        if (i < n_files)
                range->key = (RecordKey){ .kind = RECORD_FILE, .unit = units->fetched[i]->key };
        else if (is_contiguous(units))
                *range = list_range(&units->list, kind, units->last);
        else
                range->key = (RecordKey){ .kind = kind,
                                          .unit = units->items[(i - n_files) % n].name };
}

static int placement_take(const UnitsCall *units, UnitsItem *item, const Record *record) {
        const char *from = record->placement.from;

        if (record->is_bad)
                return 0;
        item->is_moving = units->wants_sets && from;
        if (units->then && (strlist_copy(&record->placement.left, &item->formers) < 0 ||
                            (from && strlist_add_once(&item->formers, from) < 0)))
                return -ENOMEM;
        if (text_copy(record->placement.machine, &item->machine) < 0)
                return -ENOMEM;
        return text_copy(api_call_hide_placement(&units->list.call, record->placement.why),
                         &item->why);
}

/* A record that is older than the unit belonged to a destroyed unit of that name. */
static int versions_take(UnitsItem *item, const Record *record) {
        const VersionsRecord *versions = &record->versions;

        if (record->is_bad || record->mod_revision < item->create_revision)
                return 0;
        /* If the current content is not the newest version, fleetd 2.0.0 has stored it again, which
         * clears its failed mark. */
        item->has_failed = versions->n_versions > 0 && versions->versions->has_failed &&
                           streq(versions->versions->file, item->hash);
        return text_copy(versions->set, &item->set);
}

/* Joins the page's records with the items from index `i` on; both are sorted by name. */
static int range_take(UnitsCall *units, size_t i, const RegistryPage *page) {
        int r = 0;

        for (size_t n = 0; n < page->n_records && r == 0; n++) {
                const Record *record = &page->records[n];

                while (i < units->n_items && strcmp(units->items[i].name, record->key.unit) < 0)
                        i++;
                if (i < units->n_items && streq(units->items[i].name, record->key.unit))
                        r = record->key.kind == RECORD_PLACEMENT
                                    ? placement_take(units, &units->items[i], record)
                                    : versions_take(&units->items[i], record);
        }
        return r;
}

static int content_take(ApiCall *call, size_t i, const RegistryPage *page) {
        UnitsCall *units = container_of(call, UnitsCall, list.call);
        const Record *record = page->records;

        if (i >= units->files.n_nodes)
                return range_take(units, (i - units->files.n_nodes) % n_reads_per_kind(units),
                                  page);
        if (page->n_records == 0 || record->is_bad)
                return 0;

        units->n_file_bytes += record->n_text_bytes;
        if (units->then && units->n_file_bytes > SELECTION_MAX_BYTES)
                return -E2BIG;
        return api_page_parse(page, &container_of(units->fetched[i], UnitsFile, node)->file);
}

/* A selection fetches each kind of record separately, so api/fetch.c can merge adjacent names. */
static void kind_range(ApiCall *call, size_t i, RegistryRange *range) {
        content_range(call, container_of(call, UnitsCall, list.call)->n_reads + i, range);
}

static int kind_take(ApiCall *call, size_t i, const RegistryPage *page) {
        return content_take(call, container_of(call, UnitsCall, list.call)->n_reads + i, page);
}

static int fetch_versions(ApiCall *call) {
        UnitsCall *units = container_of(call, UnitsCall, list.call);

        units->n_reads += units->n_items;
        return api_call_fetch(call, units->wants_sets ? units->n_items : 0, kind_range, kind_take,
                              units->then);
}

static int fetch_placements(ApiCall *call) {
        UnitsCall *units = container_of(call, UnitsCall, list.call);

        units->n_reads = units->files.n_nodes;
        return api_call_fetch(call, units->is_files_only ? 0 : units->n_items, kind_range,
                              kind_take, fetch_versions);
}

int units_complete(ApiCall *call) {
        UnitsCall *units = container_of(call, UnitsCall, list.call);
        const size_t n_kinds = units->wants_sets ? 2 : 1;
        int r = hash_map_sorted(&units->files, &units->fetched);

        if (r < 0)
                return r;
        if (units->then)
                return api_call_fetch(call, units->files.n_nodes, content_range, content_take,
                                      fetch_placements);
        return api_call_fetch(call, units->files.n_nodes + n_reads_per_kind(units) * n_kinds,
                              content_range, content_take, units_fetch_states);
}

/* Records of units */

int units_take_record(UnitsCall *units, UnitsItem *item, const Record *record) {
        const UnitRollout *rollout = record->unit.rollout;

        item->desired = record->unit.desired;
        item->healthy_ms = units->wants_sets ? record->unit.healthy_ms : 0;
        item->has_run = units->wants_sets && record->unit.has_run;
        item->is_on_demand = units->wants_sets && item->desired == JOB_STATE_LOADED &&
                             !unit_record_is_stopped(&record->unit);
        item->stopped_s = units->wants_sets && unit_record_is_stopped(&record->unit)
                                  ? record->unit.at_s
                                  : 0;
        item->generation = units->wants_generations ? record->unit.generation : 0;
        item->update = units->wants_generations ? record->unit.update : 0;
        item->create_revision = record->create_revision;
        memcpy(item->hash, record->unit.file, sizeof(item->hash));
        if (rollout)
                item->rollout = unit_rollout_new(rollout->former, rollout->upto,
                                                 rollout->generation);
        if (rollout && !item->rollout)
                return -ENOMEM;
        if (units->wants_sets && strlist_copy(&record->unit.left_down, &item->left_down) < 0)
                return -ENOMEM;
        item->file = (UnitsFile *)hash_map_get(&units->files, item->hash)
                             ?: hash_map_put_new(&units->files, item->hash, sizeof(UnitsFile));
        return item->file ? 0 : -ENOMEM;
}

/* GET units and GET units/NAME: the units that a request means are a range of unit/, or with
 * machinePrefix= those that a range of schedule/ names. */

static int add_item(UnitsCall *units, const Record *record) {
        UnitsItem *item = &units->items[units->n_items++];

        item->name = strdup(record->key.unit);
        if (!item->name)
                return -ENOMEM;
        if (record->key.kind == RECORD_UNIT)
                return units_take_record(units, item, record);
        return text_copy(record->key.machine, &item->scheduled);
}

static void unit_range(ApiCall *call, size_t i, RegistryRange *range) {
        UnitsCall *units = container_of(call, UnitsCall, list.call);

        range->key = (RecordKey){ .kind = RECORD_UNIT, .unit = units->items[i].name };
}

static int unit_take(ApiCall *call, size_t i, const RegistryPage *page) {
        UnitsCall *units = container_of(call, UnitsCall, list.call);

        if (page->n_records == 0 || page->records->is_bad)
                return 0;
        return units_take_record(units, &units->items[i], page->records);
}

/* A unit file may have 1 MB, so even a large page ends after `token_limit` distinct files. */
static int on_names(ApiCall *call, const RegistryPage *page) {
        UnitsCall *units = container_of(call, UnitsCall, list.call);
        size_t n = 0;

        units->items = calloc(page->n_records, sizeof(*units->items));
        if (!units->items)
                return -ENOMEM;

        do {
                const Record *record = &page->records[n++];

                if (!record->is_bad && begins_with(record->key.unit, units->list.unit_prefix) &&
                    add_item(units, record) < 0)
                        return -ENOMEM;
        } while (n < page->n_records && units->files.n_nodes < call->token_limit);
        units->more = page->more || n < page->n_records;
        units->last = api_key_text(&page->records[n - 1].key);
        if (!units->last)
                return -ENOMEM;
        if (units->list.kind == RECORD_SCHEDULE)
                return api_call_fetch(call, units->n_items, unit_range, unit_take, units_complete);
        return units_complete(call);
}

static int on_unit(ApiCall *call, const RegistryPage *page) {
        if (page->n_records == 0)
                return api_call_error(call, 404, "unit does not exist");
        if (page->records->is_bad)
                return api_call_error(
                        call, 500,
                        "the record of unit %s is damaged (%s): submit the unit again (fleetctl start --replace), or destroy it",
                        call->name, page->records->why_bad);
        return on_names(call, page);
}

static int units_start(ApiCall *call) {
        const RegistryRange one = { .key = { .kind = RECORD_UNIT, .unit = call->name } };
        UnitsCall *units = container_of(call, UnitsCall, list.call);

        units->wants_sets = list_parameter_is(call->exchange, "sets", "true");
        units->wants_generations = list_parameter_is(call->exchange, "generations", "true");
        if (call->name) {
                if (!api_call_check_unit(call))
                        return 0;
                return api_call_read(call, &one, on_unit);
        }
        if (!list_call_begin(&units->list))
                return 0;
        /* No large pages by machine: assignments do not show how many distinct files must be read. */
        units->list.is_large &= !units->list.machine_prefix;
        return list_read(&units->list, units->list.machine_prefix ? RECORD_SCHEDULE : RECORD_UNIT,
                         on_names);
}

const ApiHandler api_units_get = { units_start, sizeof(UnitsCall), .done = units_call_done,
                                   .is_consistent = true };
