/* SPDX-License-Identifier: Apache-2.0 */

/* The records order/ and progress/. */

#include "lib/model/record/operation.h"

#include <assert.h>

#include "lib/base/collections/array.h"
#include "lib/model/json/fields.h"

static const char verbs[_OPERATION_VERB_MAX][sizeof("rebalance")] = {
        [OPERATION_DRAIN] = "drain",
        [OPERATION_REBALANCE] = "rebalance",
        [OPERATION_PREVIEW] = "preview",
        [OPERATION_AUTO] = "auto",
};

static const char states[_PROGRESS_STATE_MAX][sizeof("planned")] = {
        [PROGRESS_PLANNED] = "planned", [PROGRESS_MOVING] = "moving", [PROGRESS_MOVED] = "moved",
        [PROGRESS_STUCK] = "stuck",     [PROGRESS_PINNED] = "pinned", [PROGRESS_MISFIT] = "misfit",
        [PROGRESS_RESTING] = "resting",
};

const char *operation_verb_to_string(OperationVerb verb) {
        assert(verb >= 0 && verb < _OPERATION_VERB_MAX);

        return verbs[verb];
}

OperationVerb operation_verb_from_string(const char *string) {
        for (OperationVerb verb = 0; verb < _OPERATION_VERB_MAX; verb++)
                if (streq(verbs[verb], string))
                        return verb;
        return _OPERATION_VERB_INVALID;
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
static int state_read(const json_t *object, const char *key, void *value, Diag *diag) {
        const char *word = json_string_value(json_in_get(object, key));

        (void)diag;
        *(ProgressState *)value = PROGRESS_STUCK;
        for (ProgressState state = 0; state < _PROGRESS_STATE_MAX; state++)
                if (streq_optional(states[state], word))
                        *(ProgressState *)value = state;
        return 0;
}

static void state_write(JsonOut *out, const char *key, const void *state) {
        json_out_string(out, key, progress_state_to_string(*(const ProgressState *)state));
}

static const FieldOps state_ops = { state_read, state_write, .equals = field_enum_equals };

static const Field unit_fields[] = {
        { "from", MEMBER(ProgressUnit, from), FIELD_REQUIRED },
        { "state", offsetof(ProgressUnit, state) },
        { "to", MEMBER(ProgressUnit, to) },
        { "unit", MEMBER(ProgressUnit, unit), FIELD_REQUIRED },
        { "why", MEMBER(ProgressUnit, why) },
};
static const Schema progress_unit_schema = { SCHEMA(ProgressUnit, unit_fields), "a unit",
                                             LINKS({ "state", .ops = &state_ops }) };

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

        if (ARRAY_RESERVE(list->items, list->n_items + 1) < 0)
                return -ENOMEM;
        if (schema_copy(&progress_unit_schema, &unit, &list->items[list->n_items]) < 0)
                return -ENOMEM;
        list->n_items++;
        return 0;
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

void progress_list_shift(ProgressList *list) {
        assert(list->n_items > 0);

        schema_done(&progress_unit_schema, &list->items[0]);
        memmove(list->items, list->items + 1, --list->n_items * sizeof(*list->items));
}

void progress_list_done(ProgressList *list) {
        for (size_t i = 0; i < list->n_items; i++)
                schema_done(&progress_unit_schema, &list->items[i]);
        free(list->items);
        *list = (ProgressList){ 0 };
}
