/* SPDX-License-Identifier: Apache-2.0 */

#include "lib/model/record/operation.h"

#include <assert.h>

#include "lib/model/json/fields.h"

static const FieldWord verbs[_OPERATION_VERB_MAX] = {
        [OPERATION_DRAIN] = "drain",
        [OPERATION_REBALANCE] = "rebalance",
        [OPERATION_PREVIEW] = "preview",
        [OPERATION_AUTO] = "auto",
};

static const FieldWord states[_PROGRESS_STATE_MAX] = {
        [PROGRESS_PLANNED] = "planned", [PROGRESS_MOVING] = "moving", [PROGRESS_MOVED] = "moved",
        [PROGRESS_STUCK] = "stuck",     [PROGRESS_PINNED] = "pinned", [PROGRESS_MISFIT] = "misfit",
        [PROGRESS_RESTING] = "resting",
};

const char *operation_verb_to_string(OperationVerb verb) {
        assert(verb >= 0 && verb < _OPERATION_VERB_MAX);

        return verbs[verb];
}

OperationVerb operation_verb_from_string(const char *string) {
        const unsigned verb = field_word_find(verbs, _OPERATION_VERB_MAX, string);

        return verb < _OPERATION_VERB_MAX ? (OperationVerb)verb : _OPERATION_VERB_INVALID;
}

static const Field operation_fields[] = {
        { "asked", MEMBER(OperationRecord, asked_s), FIELD_ALWAYS },
        { "by", MEMBER(OperationRecord, by) },
        { "hostname", MEMBER(OperationRecord, hostname) },
        { "parallel", MEMBER(OperationRecord, n_parallel), FIELD_ALWAYS },
        { "reboot", MEMBER(OperationRecord, is_for_reboot) },
};
const Schema operation_record_schema = { SCHEMA(OperationRecord, operation_fields) };

const char *progress_state_to_string(ProgressState state) {
        assert(state < _PROGRESS_STATE_MAX);

        return states[state];
}

/* A state that only a newer version knows counts as stuck. */
static const FieldWords state_words = { states, _PROGRESS_STATE_MAX, .other = PROGRESS_STUCK };

static const Field unit_fields[] = {
        { "from", MEMBER(ProgressUnit, from), FIELD_REQUIRED },
        { "state", MEMBER_WORD(ProgressUnit, state), FIELD_ALWAYS },
        { "to", MEMBER(ProgressUnit, to) },
        { "unit", MEMBER(ProgressUnit, unit), FIELD_REQUIRED },
        { "why", MEMBER(ProgressUnit, why) },
};
static const Schema progress_unit_schema = { SCHEMA(ProgressUnit, unit_fields), "a unit",
                                             LINKS({ "state", .words = &state_words }) };

static const Field progress_fields[] = {
        { "done", MEMBER(ProgressRecord, is_done) },
        { "left", MEMBER(ProgressRecord, n_left), FIELD_ALWAYS },
        { "more", MEMBER(ProgressRecord, units.n_more), FIELD_ALWAYS },
        { "moved", MEMBER(ProgressRecord, n_moved), FIELD_ALWAYS },
        { "order", MEMBER(ProgressRecord, operation), FIELD_ALWAYS },
        { "partial", MEMBER(ProgressRecord, is_partial) },
        { "units", MEMBER_ARRAY(ProgressRecord, units.items, units.n_items), FIELD_ALWAYS,
          PROGRESS_UNITS_MAX },
};
const Schema progress_record_schema = { SCHEMA(ProgressRecord, progress_fields),
                                        LINKS({ "units", .element = &progress_unit_schema }) };

int progress_list_add(ProgressList *list, ProgressUnit unit) {
        if (list->n_items == PROGRESS_UNITS_MAX) {
                list->n_more++;
                return 0;
        }

        return schema_add_copy(&progress_unit_schema, &unit, &list->items, &list->n_items);
}

int progress_list_add_all(ProgressList *list, const ProgressList *more) {
        int r = 0;

        for (size_t i = 0; r == 0 && i < more->n_items; i++)
                r = progress_list_add(list, more->items[i]);
        list->n_more += more->n_more;
        return r;
}

const ProgressUnit *progress_list_find(const ProgressList *list, const char *unit) {
        for (size_t i = 0; i < list->n_items; i++)
                if (streq(list->items[i].unit, unit))
                        return &list->items[i];
        return NULL;
}

void progress_list_remove(ProgressList *list, size_t i) {
        assert(i < list->n_items);

        schema_done(&progress_unit_schema, &list->items[i]);
        memmove(list->items + i, list->items + i + 1, (--list->n_items - i) * sizeof(*list->items));
}

void progress_list_done(ProgressList *list) {
        for (size_t i = 0; i < list->n_items; i++)
                schema_done(&progress_unit_schema, &list->items[i]);
        free(list->items);
        *list = (ProgressList){ 0 };
}
