/* SPDX-License-Identifier: Apache-2.0 */

/* Each option is a comma-separated list, and a row must match one of its values; for metadata it
 * must match all. */

#include "fleetctl/units/filter.h"

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/client/machines.h"
#include "lib/base/macro.h"

void filter_done(Filter *filter) {
        for (size_t i = 0; i < filter->n_names; i++)
                unit_pattern_done(&filter->names[i]);
        free(filter->names);
        strlist_done(&filter->prefixes);
        strlist_done(&filter->machines);
        strlist_done(&filter->states);
        strlist_done(&filter->desired);
        metadata_done(&filter->metadata);
        *filter = (Filter){ 0 };
}

/* --- creating filters --- */

int filter_read_list(const char *flag, const char *text, StrList *ret_parts, Diag *diag) {
        while (text) {
                size_t n = strcspn(text, ",");

                if (n == 0)
                        return diag_set(diag, -EINVAL, "--%s needs values with commas between",
                                        flag);
                xstrlist_add_bytes(ret_parts, text, n);
                text = text[n] ? text + n + 1 : NULL;
        }
        return 0;
}

static int read_names(Filter *filter, const StrList *words, Diag *diag) {
        _cleanup_(strlist_done) StrList names = { 0 };
        int r = 0;

        for (size_t i = 0; r == 0 && i < words->n_items; i++)
                r = expand_braces(words->items[i], &names, diag);
        for (size_t i = 0; r == 0 && i < names.n_items; i++) {
                unit_pattern_add_prefix(names.items[i], &filter->prefixes);
                r = unit_pattern_init(XARRAY_APPEND(filter->names, filter->n_names), names.items[i],
                                      diag);
        }
        return r;
}

int filter_init_units(Filter *filter, const Options *options, const StrList *words, Diag *diag) {
        int r = read_names(filter, words, diag);

        if (r == 0)
                r = filter_read_list("state", options->state, &filter->states, diag);
        if (r == 0 && options->failed)
                xstrlist_add(&filter->states, "failed");
        if (r == 0)
                r = filter_read_list("dstate", options->dstate, &filter->desired, diag);
        return r < 0 ? r : filter_read_list("machine", options->machine, &filter->machines, diag);
}

int filter_init_machines(Filter *filter, const Options *options, const StrList *words, Diag *diag) {
        _cleanup_(strlist_done) StrList pairs = { 0 };
        int r = filter_read_list("metadata", options->metadata, &pairs, diag);

        must(strlist_copy(words, &filter->machines));
        for (size_t i = 0; r == 0 && i < pairs.n_items; i++) {
                char *key = pairs.items[i], *equals = strchr(key, '=');

                if (!equals || equals == key || equals[1] == '\0')
                        return diag_set(diag, -EINVAL, "--metadata: %.100s is not KEY=VALUE", key);
                *equals = '\0';
                must(metadata_set(&filter->metadata, key, equals + 1));
        }
        return r;
}

/* --- applying filters --- */

static bool keeps_text(const StrList *wanted, const char *text) {
        return wanted->n_items == 0 || (text && strlist_has(wanted, text));
}

static bool keeps_name(const Filter *filter, const char *name) {
        for (size_t i = 0; i < filter->n_names; i++)
                if (name && unit_pattern_matches(&filter->names[i], name))
                        return true;
        return filter->n_names == 0;
}

bool filter_keeps_unit(const Filter *filter, const Unit *unit) {
        return keeps_name(filter, unit->name) && keeps_text(&filter->states, unit->current_state) &&
               keeps_text(&filter->desired, unit->desired_state) &&
               machines_include(&filter->machines, unit->machine_id);
}

bool filter_keeps_state(const Filter *filter, const UnitState *state) {
        return keeps_name(filter, state->name) &&
               (keeps_text(&filter->states, state->load) ||
                keeps_text(&filter->states, state->active) ||
                keeps_text(&filter->states, state->sub)) &&
               machines_include(&filter->machines, state->machine_id);
}

bool filter_keeps_machine(const Filter *filter, const Machine *machine) {
        const Metadata *wanted = &filter->metadata;

        for (size_t i = 0; i < wanted->n_entries; i++) {
                const char *key = wanted->entries[i].key;
                const char *value = metadata_get(&machine->metadata, key)
                                            ?: metadata_get(&machine->facts, key);

                if (!streq_optional(value, wanted->entries[i].value))
                        return false;
        }
        return machines_include(&filter->machines, machine->id);
}
