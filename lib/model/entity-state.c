/* SPDX-License-Identifier: Apache-2.0 */

/* UnitState (section 4.3 of docs/compatibility.md), alone or as it differs from another. */

#include <errno.h>

#include "lib/model/entity-json.h"
#include "lib/model/health.h"
#include "lib/model/json-in.h"

static const struct {
        char key[sizeof("systemdActiveState")];
        size_t offset;
} members[] = {
        { "currentState", offsetof(UnitState, current) },
        { "fell", offsetof(UnitState, fell) },
        { "hash", offsetof(UnitState, hash) },
        { "machineID", offsetof(UnitState, machine_id) },
        { "name", offsetof(UnitState, name) },
        { "systemdActiveState", offsetof(UnitState, active) },
        { "systemdLoadState", offsetof(UnitState, load) },
        { "systemdSubState", offsetof(UnitState, sub) },
        { "why", offsetof(UnitState, why) },
};

static const char **member_slot(UnitState *state, size_t i) {
        return (const char **)((char *)state + members[i].offset);
}

/* Empty if there is no state, or it lacks the member. */
static const char *member_text(const UnitState *state, size_t i) {
        const char *text = state ? *(const char *const *)((const char *)state + members[i].offset)
                                 : NULL;

        return text ? text : "";
}

void unit_state_done(UnitState *state) {
        for (size_t i = 0; i < ELEMENTSOF(members); i++)
                free_text(*member_slot(state, i));
        *state = (UnitState){ 0 };
}

void unit_state_write(const UnitState *state, const UnitState *before, JsonOut *out) {
        json_out_open(out, '{');
        for (size_t i = 0; i < ELEMENTSOF(members); i++)
                if (!streq(member_text(state, i), member_text(before, i)))
                        json_out_any_string(out, members[i].key, member_text(state, i));
        json_out_true(out, "differs", state->is_differing);
        json_out_true(out, "stale", state->is_stale);
        json_out_close(out, '}');
}

int unit_state_encode(const UnitState *state, Buf *out) {
        JsonOut json = json_out_begin(out);

        unit_state_write(state, NULL, &json);
        return json_out_end(&json);
}

int unit_state_read(const json_t *object, const UnitState *before, UnitState *state, Diag *diag) {
        int r = 0;

        if (!json_is_object(object))
                return diag_set(diag, -EBADMSG, "a state must be an object");

        for (size_t i = 0; r == 0 && i < ELEMENTSOF(members); i++) {
                const char *same = member_text(before, i), **slot = member_slot(state, i);

                if (*same && !json_object_get(object, members[i].key)) {
                        *slot = strdup(same);
                        r = *slot ? 0 : -ENOMEM;
                } else
                        r = json_in_get_string(object, members[i].key, slot, diag);
        }
        if (r == 0)
                r = json_in_get_bool(object, "differs", &state->is_differing, diag);
        if (r == 0)
                r = json_in_get_bool(object, "stale", &state->is_stale, diag);
        state->is_differing |= health_reason_is_differs(state->why);
        return r;
}
