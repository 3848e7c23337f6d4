/* SPDX-License-Identifier: Apache-2.0 */

/* UnitState, and the pages of all three lists (sections 4.3 and 4.4 of tests/compatibility.md).
 *
 * A page is written element by element into the caller's buffer, without a tree. Reading a page
 * does build jansson's tree first. Only clients do that.
 *
 * A page does not store which of its arrays it uses: an empty page is "{}" for every list, as it is
 * on the wire.
 */

#include "lib/model/entity/entity.h"
#include "lib/model/health.h"
#include "lib/model/json/fields.h"

static const FieldWord stop_causes[_STOP_CAUSE_MAX] = {
        [STOP_CAUSE_NEED] = "need",       [STOP_CAUSE_CONFLICT] = "conflict",
        [STOP_CAUSE_OUTSIDE] = "outside", [STOP_CAUSE_PENDING] = "pending",
        [STOP_CAUSE_BLOCKED] = "blocked",
};
const FieldWords stop_cause_words = { stop_causes, _STOP_CAUSE_MAX };

static const FieldWord wait_causes[_WAIT_CAUSE_MAX] = {
        [WAIT_CAUSE_OTHER] = "other",         [WAIT_CAUSE_RESOURCE] = "resource",
        [WAIT_CAUSE_SUCCESSOR] = "successor", [WAIT_CAUSE_UNITS] = "units",
        [WAIT_CAUSE_BLOCKED] = "blocked",     [WAIT_CAUSE_LIMITED] = "limited",
        [WAIT_CAUSE_CONFLICT] = "conflict",   [WAIT_CAUSE_EXPIRED] = "expired",
};
const FieldWords wait_cause_words = { wait_causes, _WAIT_CAUSE_MAX, .other = WAIT_CAUSE_OTHER };

static const Field state_fields[] = {
        { "currentState", MEMBER(UnitState, current) },
        { "fell", MEMBER(UnitState, fell) },
        { "hash", MEMBER(UnitState, hash) },
        { "machineID", MEMBER(UnitState, machine_id) },
        { "name", MEMBER(UnitState, name) },
        { "systemdActiveState", MEMBER(UnitState, active) },
        { "systemdLoadState", MEMBER(UnitState, load) },
        { "systemdSubState", MEMBER(UnitState, sub) },
        { "why", MEMBER(UnitState, why) },
        { "after", MEMBER(UnitState, relations.after) },
        { "before", MEMBER(UnitState, relations.before) },
        { "needs", MEMBER(UnitState, relations.needs) },
        { "dataWarning", MEMBER(UnitState, data_warning) },
        { "differs", MEMBER(UnitState, is_differing) },
        { "secrets", MEMBER(UnitState, secrets.pins) },
        { "secretsAt", MEMBER(UnitState, secrets.at_s) },
        { "stale", MEMBER(UnitState, is_stale) },
        { "stopped", MEMBER(UnitState, is_stopped) },
        { "closedPort", MEMBER(UnitState, has_closed_port) },
        { "unready", MEMBER(UnitState, is_unready) },
        { "stopCause", MEMBER_WORD(UnitState, stop_cause) },
        { "waitCause", MEMBER_WORD(UnitState, wait_cause) },
        { "excluded", MEMBER(UnitState, excluded) },
        { "due", MEMBER_WORD(UnitState, due.state) },
        { "dueFor", MEMBER(UnitState, due.cause) },
        { "dueSince", MEMBER(UnitState, due.since_s) },
        { "hadPassed", MEMBER(UnitState, due.had_passed) },
        { "since", offsetof(UnitState, facts) },
};
const Schema unit_state_schema = { SCHEMA(UnitState, state_fields), "a state",
                                   LINKS({ "stopCause", .words = &stop_cause_words },
                                         { "waitCause", .words = &wait_cause_words },
                                         { "due", .words = &due_words },
                                         { "since", .ops = &unit_facts_ops }) };

static const char **text_slot(const UnitState *state, const Field *field) {
        return (const char **)((char *)state + field->offset);
}

/* The string in a field of `state`; empty if that or `state` is NULL. */
static const char *text_of(const UnitState *state, const Field *field) {
        return state && *text_slot(state, field) ? *text_slot(state, field) : "";
}

static const UnitState *state_before(const Page *page, size_t i) {
        return page->is_terse && i > 0 ? &page->states[i - 1] : NULL;
}

/* Writes a state without the strings that equal those in `before` (may be NULL). */
static void state_write(const UnitState *state, const UnitState *before, JsonOut *out) {
        const FieldLink *links = unit_state_schema.links;

        json_out_open(out, '{');
        for (const Field *field = state_fields; field < state_fields + ELEMENTSOF(state_fields);
             field++)
                if (field->type != FIELD_TEXT)
                        field_write(field, field_link(field, &links), state, out);
                else if (!streq(text_of(state, field), text_of(before, field)))
                        json_out_any_string(out, field->key, text_of(state, field));
        json_out_close(out, '}');
}

/* Copies the strings that `object` omits from `before` (may be NULL). */
static int state_complete(const json_t *object, const UnitState *before, UnitState *state) {
        for (const Field *field = state_fields; field < state_fields + ELEMENTSOF(state_fields);
             field++)
                if (field->type == FIELD_TEXT && *text_of(before, field) &&
                    !*text_slot(state, field) && !json_object_get(object, field->key) &&
                    text_copy(text_of(before, field), text_slot(state, field)) < 0)
                        return -ENOMEM;
        state->is_differing |= health_reason_is_differs(state->why);
        return 0;
}

static const Field states_field = { "states", MEMBER_ARRAY(Page, states, n_states) };
static const FieldLink states_link = { "states", .element = &unit_state_schema };

static int states_read(const json_t *object, const char *key, void *value, Diag *diag) {
        const json_t *array = json_in_get(object, key);
        Page *page = value;
        int r = json_in_get_bool(object, "terse", &page->is_terse, diag);

        if (r == 0)
                r = field_read(&states_field, &states_link, object, page, diag);
        for (size_t i = 0; r == 0 && i < page->n_states; i++)
                r = state_complete(json_array_get(array, i), state_before(page, i),
                                   &page->states[i]);
        return r;
}

static void states_write(JsonOut *out, const char *key, const void *value) {
        const Page *page = value;

        if (page->n_states == 0)
                return;

        json_out_open_member(out, key, '[');
        for (size_t i = 0; i < page->n_states; i++)
                state_write(&page->states[i], state_before(page, i), out);
        json_out_close(out, ']');
}

static void states_done(void *page) {
        field_done(&states_field, &states_link, page);
}

static const FieldOps states_ops = { states_read, states_write, states_done };

static const Field page_fields[] = {
        { "limited", MEMBER(Page, is_limited) },
        { "machines", MEMBER_ARRAY(Page, machines, n_machines) },
        { "nextPageToken", MEMBER(Page, next_page_token) },
        { "states" },
        { "terse", MEMBER(Page, is_terse) },
        { "units", MEMBER_ARRAY(Page, units, n_units) },
};
const Schema page_schema = { SCHEMA(Page, page_fields),
                             LINKS({ "machines", .element = &machine_schema },
                                   { "states", .ops = &states_ops },
                                   { "units", .element = &unit_schema }) };

/* A request must not have states: terse ones copy earlier strings, and could take unbounded memory. */
static const Field batch_fields[] = {
        { "units", MEMBER_ARRAY(Page, units, n_units), .max = REQUEST_UNITS_MAX + 1 },
};
const Schema batch_schema = { SCHEMA(Page, batch_fields),
                              LINKS({ "units", .element = &unit_schema }) };

int page_encode_array(const Page *page, Buf *out) {
        JsonOut json = json_out_begin(out);

        json_out_open(&json, '[');
        for (size_t i = 0; i < page->n_machines; i++)
                schema_write(&machine_schema, &page->machines[i], &json);
        for (size_t i = 0; i < page->n_states; i++)
                state_write(&page->states[i], state_before(page, i), &json);
        for (size_t i = 0; i < page->n_units; i++)
                schema_write(&unit_schema, &page->units[i], &json);
        json_out_close(&json, ']');
        return json_out_end(&json);
}

char *page_peek_token(const char *json) {
        static const char head[] = "{\"nextPageToken\":\"";
        size_t n_bytes;

        if (!begins_with(json, head))
                return NULL;
        json += strlen(head);
        n_bytes = strcspn(json, "\"\\");
        return n_bytes > 0 && json[n_bytes] == '"' ? strndup(json, n_bytes) : NULL;
}
