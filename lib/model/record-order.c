/* SPDX-License-Identifier: Apache-2.0 */

/* The records order/ and progress/. Their JSON is described in docs/records.md, the pattern of
 * encoders and decoders at the head of record-unit.c. */

#include "lib/model/record-order.h"

#include <errno.h>

#include "lib/model/json-in.h"
#include "lib/model/json-out.h"
#include "lib/model/record.h"

static const char verbs[_ORDER_VERB_MAX][sizeof("rebalance")] = {
        [ORDER_DRAIN] = "drain",
        [ORDER_REBALANCE] = "rebalance",
        [ORDER_PREVIEW] = "preview",
        [ORDER_AUTO] = "auto",
};

static const char states[_PROGRESS_STATE_MAX][sizeof("planned")] = {
        [PROGRESS_PLANNED] = "planned", [PROGRESS_MOVING] = "moving", [PROGRESS_MOVED] = "moved",
        [PROGRESS_STUCK] = "stuck",     [PROGRESS_PINNED] = "pinned", [PROGRESS_MISFIT] = "misfit",
        [PROGRESS_RESTING] = "resting",
};

const char *order_verb_to_string(OrderVerb verb) {
        return verbs[verb];
}

OrderVerb order_verb_from_string(const char *string) {
        for (OrderVerb verb = 0; verb < _ORDER_VERB_MAX; verb++)
                if (streq(verbs[verb], string))
                        return verb;
        return _ORDER_VERB_INVALID;
}

void order_record_done(OrderRecord *record) {
        free_text(record->by);
        free_text(record->hostname);
        *record = (OrderRecord){ 0 };
}

int order_record_encode(const OrderRecord *record, char **ret_json) {
        _cleanup_(buf_done) Buf buf = buf_make(RECORD_MAX_BYTES);
        JsonOut out = json_out_begin(&buf);

        json_out_open(&out, '{');
        json_out_number(&out, "asked", record->asked_s);
        json_out_string(&out, "by", record->by);
        json_out_string(&out, "hostname", record->hostname);
        json_out_number(&out, "parallel", record->n_parallel);
        json_out_true(&out, "reboot", record->is_for_reboot);
        json_out_close(&out, '}');
        return json_out_finish(&out, ret_json);
}

int order_record_decode(const char *json, size_t n_bytes, OrderRecord *ret_record, Diag *diag) {
        json_auto_t *root = NULL;
        _cleanup_(order_record_done) OrderRecord record = { 0 };
        int r;

        r = json_in_parse(json, n_bytes, JSON_OBJECT, &root, diag);
        if (r == 0)
                r = json_in_get_number(root, "asked", &record.asked_s, diag);
        if (r == 0)
                r = json_in_get_number(root, "parallel", &record.n_parallel, diag);
        if (r == 0)
                r = json_in_get_string(root, "by", &record.by, diag);
        if (r == 0)
                r = json_in_get_string(root, "hostname", &record.hostname, diag);
        if (r == 0)
                r = json_in_get_bool(root, "reboot", &record.is_for_reboot, diag);
        if (r < 0)
                return r;

        *ret_record = record;
        record = (OrderRecord){ 0 };
        return 0;
}

const char *progress_state_to_string(ProgressState state) {
        return states[state];
}

static ProgressState progress_state_from_string(const char *string) {
        for (ProgressState state = 0; state < _PROGRESS_STATE_MAX; state++)
                if (streq_optional(states[state], string))
                        return state;
        return PROGRESS_STUCK;
}

static void progress_unit_done(ProgressUnit *unit) {
        free_text(unit->unit);
        free_text(unit->from);
        free_text(unit->to);
        free_text(unit->why);
}

int progress_list_add(ProgressList *list, ProgressUnit unit) {
        ProgressUnit *items, copy = { .state = unit.state };

        if (list->n_items == PROGRESS_UNITS_MAX) {
                list->n_more++;
                return 0;
        }

        items = reallocarray(list->items, list->n_items + 1, sizeof(*items));
        if (!items)
                return -ENOMEM;
        list->items = items;
        if (!(copy.unit = strdup(unit.unit)) || !(copy.from = strdup(unit.from)) ||
            (unit.to && !(copy.to = strdup(unit.to))) ||
            (unit.why && !(copy.why = strdup(unit.why)))) {
                progress_unit_done(&copy);
                return -ENOMEM;
        }
        items[list->n_items++] = copy;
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
        progress_unit_done(&list->items[0]);
        memmove(list->items, list->items + 1, --list->n_items * sizeof(*list->items));
}

void progress_list_done(ProgressList *list) {
        for (size_t i = 0; i < list->n_items; i++)
                progress_unit_done(&list->items[i]);
        free(list->items);
        *list = (ProgressList){ 0 };
}

void progress_record_done(ProgressRecord *record) {
        progress_list_done(&record->units);
        *record = (ProgressRecord){ 0 };
}

static void write_unit(JsonOut *out, const ProgressUnit *unit) {
        json_out_open(out, '{');
        json_out_string(out, "from", unit->from);
        json_out_string(out, "state", progress_state_to_string(unit->state));
        json_out_string(out, "to", unit->to);
        json_out_string(out, "unit", unit->unit);
        json_out_string(out, "why", unit->why);
        json_out_close(out, '}');
}

int progress_record_encode(const ProgressRecord *record, char **ret_json) {
        _cleanup_(buf_done) Buf buf = buf_make(RECORD_MAX_BYTES);
        JsonOut out = json_out_begin(&buf);

        json_out_open(&out, '{');
        json_out_true(&out, "done", record->is_done);
        json_out_number(&out, "left", record->n_left);
        json_out_number(&out, "more", record->units.n_more);
        json_out_number(&out, "moved", record->n_moved);
        json_out_number(&out, "order", record->order);
        json_out_true(&out, "partial", record->is_partial);
        json_out_key(&out, "units");
        json_out_open(&out, '[');
        for (size_t i = 0; i < record->units.n_items; i++)
                write_unit(&out, &record->units.items[i]);
        json_out_close(&out, ']');
        json_out_close(&out, '}');
        return json_out_finish(&out, ret_json);
}

static int read_unit(const json_t *object, ProgressList *list, Diag *diag) {
        _cleanup_(progress_unit_done) ProgressUnit unit = { 0 };
        int r;

        if (!json_is_object(object))
                return diag_set(diag, -EBADMSG, "\"units\" must hold objects");

        unit.state = progress_state_from_string(json_string_value(json_in_get(object, "state")));
        r = json_in_require_string(object, "unit", &unit.unit, diag);
        if (r == 0)
                r = json_in_require_string(object, "from", &unit.from, diag);
        if (r == 0)
                r = json_in_get_string(object, "to", &unit.to, diag);
        if (r == 0)
                r = json_in_get_string(object, "why", &unit.why, diag);
        return r < 0 ? r : progress_list_add(list, unit);
}

static int read_units(const json_t *root, ProgressList *list, Diag *diag) {
        json_t *array = NULL;
        int r;

        r = json_in_get_array(root, "units", &array, diag);
        for (size_t i = 0; r == 0 && i < json_array_size(array); i++)
                r = read_unit(json_array_get(array, i), list, diag);
        return r < 0 ? r : json_in_get_number(root, "more", &list->n_more, diag);
}

int progress_record_decode(const char *json, size_t n_bytes, ProgressRecord *ret_record,
                           Diag *diag) {
        _cleanup_(progress_record_done) ProgressRecord record = { 0 };
        json_auto_t *root = NULL;
        int r;

        r = json_in_parse(json, n_bytes, JSON_OBJECT, &root, diag);
        if (r == 0)
                r = json_in_get_bool(root, "done", &record.is_done, diag);
        if (r == 0)
                r = json_in_get_number(root, "left", &record.n_left, diag);
        if (r == 0)
                r = json_in_get_number(root, "moved", &record.n_moved, diag);
        if (r == 0)
                r = json_in_get_number(root, "order", &record.order, diag);
        if (r == 0)
                r = json_in_get_bool(root, "partial", &record.is_partial, diag);
        if (r == 0)
                r = read_units(root, &record.units, diag);
        if (r < 0)
                return r;

        *ret_record = record;
        record = (ProgressRecord){ 0 };
        return 0;
}
