/* SPDX-License-Identifier: Apache-2.0 */

/* Unit and the error body of the HTTP API (sections 4.1 and 4.3 of
 * docs/compatibility.md).
 *
 * Members are written in alphabetical order, and empty ones are left out; so an option with an
 * empty value has no "value". Decoding reverses that, and accepts what other clients may send: any
 * order, unknown members, null. The API checks whether names and states are valid, because it has a
 * status and a message for each case.
 */

#include <errno.h>

#include "lib/model/entity-json.h"
#include "lib/model/json-in.h"

void unit_done(Unit *unit) {
        free_text(unit->name);
        unit_file_free(unit->options);
        free_text(unit->desired_state);
        free_text(unit->current_state);
        free_text(unit->machine_id);
        free_text(unit->why);
        free_text(unit->set);
        free_text(unit->replaces);
        free_text(unit->by);
        free_text(unit->former);
        free_text(unit->upto);
        free_text(unit->replaces_upto);
        *unit = (Unit){ 0 };
}

void unit_options_write(const UnitFile *options, JsonOut *out) {
        json_out_key(out, "options");
        json_out_open(out, '[');
        for (size_t i = 0; i < options->n_options; i++) {
                const UnitOption *option = &options->options[i];

                json_out_open(out, '{');
                json_out_string(out, "name", option->name);
                json_out_string(out, "section", option->section);
                json_out_string(out, "value", option->value);
                json_out_close(out, '}');
        }
        json_out_close(out, ']');
}

void unit_write(const Unit *unit, JsonOut *out) {
        json_out_open(out, '{');
        json_out_string(out, "by", unit->by);
        json_out_string(out, "currentState", unit->current_state);
        json_out_string(out, "desiredState", unit->desired_state);
        json_out_true(out, "failed", unit->has_failed);
        json_out_string(out, "former", unit->former);
        if (unit->generation > 0)
                json_out_number(out, "generation", unit->generation);
        if (unit->healthy_ms > 0)
                json_out_number(out, "healthyMs", unit->healthy_ms);
        json_out_true(out, "keepRunning", unit->keeps_running);
        json_out_string(out, "machineID", unit->machine_id);
        json_out_string(out, "name", unit->name);
        if (unit->options && unit->options->n_options > 0)
                unit_options_write(unit->options, out);
        json_out_string(out, "replaces", unit->replaces);
        if (unit->replaces_generation > 0)
                json_out_number(out, "replacesGeneration", unit->replaces_generation);
        json_out_string(out, "replacesUpto", unit->replaces_upto);
        json_out_true(out, "restart", unit->restart);
        if (unit->set)
                json_out_any_string(out, "set", unit->set);
        json_out_true(out, "startOnce", unit->starts_once);
        json_out_string(out, "upto", unit->upto);
        json_out_string(out, "why", unit->why);
        json_out_close(out, '}');
}

int unit_encode(const Unit *unit, Buf *out) {
        JsonOut json = json_out_begin(out);

        unit_write(unit, &json);
        return json_out_end(&json);
}

static int option_read(const json_t *object, UnitFile *options, Diag *diag) {
        _cleanup_(freep) const char *section = NULL;
        _cleanup_(freep) const char *name = NULL;
        _cleanup_(freep) const char *value = NULL;
        int r;

        if (!json_is_object(object))
                return diag_set(diag, -EBADMSG, "an option must be an object");

        r = json_in_get_any_string(object, "section", &section, diag);
        if (r == 0)
                r = json_in_get_any_string(object, "name", &name, diag);
        if (r == 0)
                r = json_in_get_any_string(object, "value", &value, diag);
        if (r == 0)
                r = unit_file_add(options, section, name, value);
        return r;
}

int unit_options_read(const json_t *object, UnitFile **ret_options, Diag *diag) {
        _cleanup_(unit_file_freep) UnitFile *options = NULL;
        json_t *array;
        int r;

        r = json_in_get_array(object, "options", &array, diag);
        if (r < 0 || json_array_size(array) == 0)
                return r;

        r = unit_file_new(&options);
        for (size_t i = 0; r == 0 && i < json_array_size(array); i++) {
                r = option_read(json_array_get(array, i), options, diag);
                if (r == -EBADMSG)
                        return diag_wrap(diag, r, "options[%zu]", i);
        }
        if (r < 0)
                return r;

        *ret_options = TAKE(options);
        return 0;
}

/* Reads what requests about content have. An empty set is not the same as none. */
static int unit_read_origin(const json_t *object, Unit *unit, Diag *diag) {
        int r = 0;

        if (json_in_get(object, "set"))
                r = json_in_get_any_string(object, "set", &unit->set, diag);
        if (r == 0)
                r = json_in_get_string(object, "replaces", &unit->replaces, diag);
        if (r == 0)
                r = json_in_get_string(object, "by", &unit->by, diag);
        if (r == 0)
                r = json_in_get_string(object, "former", &unit->former, diag);
        if (r == 0)
                r = json_in_get_string(object, "upto", &unit->upto, diag);
        if (r == 0)
                r = json_in_get_string(object, "replacesUpto", &unit->replaces_upto, diag);
        return r;
}

static int unit_read_update(const json_t *object, Unit *unit, Diag *diag) {
        int r = json_in_get_bool(object, "failed", &unit->has_failed, diag);

        if (r == 0)
                r = json_in_get_healthy_ms(object, &unit->healthy_ms, diag);
        if (r == 0)
                r = json_in_get_bool(object, "keepRunning", &unit->keeps_running, diag);
        if (r == 0)
                r = json_in_get_bool(object, "startOnce", &unit->starts_once, diag);
        if (r == 0)
                r = json_in_get_number(object, "generation", &unit->generation, diag);
        if (r == 0)
                r = json_in_get_number(object, "replacesGeneration", &unit->replaces_generation,
                                       diag);
        return r;
}

int unit_read(const json_t *object, Unit *unit, Diag *diag) {
        int r;

        if (!json_is_object(object))
                return diag_set(diag, -EBADMSG, "a unit must be an object");

        r = json_in_get_string(object, "currentState", &unit->current_state, diag);
        if (r == 0)
                r = json_in_get_string(object, "desiredState", &unit->desired_state, diag);
        if (r == 0)
                r = json_in_get_string(object, "machineID", &unit->machine_id, diag);
        if (r == 0)
                r = json_in_get_string(object, "name", &unit->name, diag);
        if (r == 0)
                r = unit_options_read(object, &unit->options, diag);
        if (r == 0)
                r = json_in_get_bool(object, "restart", &unit->restart, diag);
        if (r == 0)
                r = json_in_get_string(object, "why", &unit->why, diag);
        if (r == 0)
                r = unit_read_update(object, unit, diag);
        return r == 0 ? unit_read_origin(object, unit, diag) : r;
}

int unit_decode(const char *json, size_t n_bytes, Unit *ret_unit, Diag *diag) {
        _cleanup_(unit_done) Unit unit = { 0 };
        json_auto_t *root = NULL;
        int r;

        r = json_in_parse(json, n_bytes, JSON_OBJECT, &root, diag);
        if (r == 0)
                r = unit_read(root, &unit, diag);
        if (r < 0)
                return r;

        *ret_unit = unit;
        unit = (Unit){ 0 };
        return 0;
}

int error_encode(int code, const char *message, Buf *out) {
        JsonOut json = json_out_begin(out);

        json_out_open(&json, '{');
        json_out_key(&json, "error");
        json_out_open(&json, '{');
        json_out_number(&json, "code", code < 0 ? 0 : (uint64_t)code);
        json_out_any_string(&json, "message", message);
        json_out_close(&json, '}');
        json_out_close(&json, '}');
        return json_out_end(&json);
}

int error_decode(const char *json, size_t n_bytes, int *ret_code, const char **ret_message) {
        json_auto_t *root = NULL;
        const char *message = NULL;
        uint64_t code = 0;
        json_t *object;
        int r;

        r = json_in_parse(json, n_bytes, JSON_OBJECT, &root, NULL);
        if (r < 0)
                return r;

        object = json_in_get(root, "error");
        if (!json_is_object(object))
                return -EBADMSG;

        r = json_in_get_number(object, "code", &code, NULL);
        if (r == 0 && code > INT32_MAX)
                r = -EBADMSG;
        if (r == 0)
                r = json_in_get_any_string(object, "message", &message, NULL);
        if (r < 0)
                return r;

        *ret_code = (int)code;
        *ret_message = message;
        return 0;
}
