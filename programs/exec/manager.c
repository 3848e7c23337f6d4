/* SPDX-License-Identifier: Apache-2.0 */

#include <signal.h>
#include <stdio.h>
#include <systemd/sd-bus.h>
#include <unistd.h>

#include "lib/base/system/file.h"
#include "lib/host/files/data.h"
#include "lib/host/files/generated.h"
#include "lib/unit/data/data.h"
#include "machine/podman.h"
#include "programs/exec/private.h"
#include "programs/health/companion.h"

#define UNIT    "org.freedesktop.systemd1.Unit"
#define SERVICE "org.freedesktop.systemd1.Service"

/* A unit on a connection of its own: one that stayed open would be sent all of systemd's signals. */
typedef struct Object {
        sd_bus *bus;
        char *path;
} Object;

static void object_done(Object *object) {
        (void)sd_bus_close_unref(object->bus);
        free(object->path);
}

static int object_open(Object *object, const char *unit) {
        int r = sd_bus_path_encode("/org/freedesktop/systemd1/unit", unit, &object->path);

        if (r >= 0)
                r = sd_bus_new(&object->bus);
        if (r >= 0)
                r = sd_bus_set_address(object->bus, "unix:path=/run/systemd/private");
        if (r >= 0)
                r = sd_bus_start(object->bus);
        return r < 0 ? r : 0;
}

static int get_text(const Object *object, const char *interface, const char *name, char **ret) {
        const int r = sd_bus_get_property_string(object->bus, NULL, object->path, interface, name,
                                                 NULL, ret);

        return r < 0 ? r : 0;
}

static int get_number(const Object *object, const char *name, int32_t *ret) {
        const int r = sd_bus_get_property_trivial(object->bus, NULL, object->path, SERVICE, name,
                                                  NULL, 'i', ret);

        return r < 0 ? r : 0;
}

static int add_drop_ins(const Object *object, UnitFile *settings, Diag *diag) {
        _cleanup_(strlist_done) StrList paths = { 0 };
        int r = sd_bus_get_property_strv(object->bus, NULL, object->path, UNIT, "DropInPaths", NULL,
                                         &paths.items);

        while (paths.items && paths.items[paths.n_items])
                paths.n_items++;
        for (size_t i = 0; r >= 0 && i < paths.n_items; i++)
                r = companion_add_settings(settings, paths.items[i], diag);
        return r < 0 ? r : 0;
}

/* The cluster also knows of data that the file does not name, such as the volumes of an image. */
static int read_data(Target *target, const char *path) {
        _cleanup_(unit_file_freep) UnitFile *source = NULL;
        _cleanup_(freep) char *text = NULL;
        DataExpectation expected = { 0 };
        int r = data_expectation_read(DATA_DIRECTORY, target->service.text, &expected);

        if (expected.id != 0)
                (void)data_hold_path(DATA_DIRECTORY, expected.id, target->hold);
        if (r != 0 || !target->order.is_copy)
                return r;
        r = file_read(path, UNIT_FILE_MAX_BYTES, &text, NULL);
        if (r != 0)
                return r;
        (void)generated_unseal(text);
        r = unit_file_parse(text, strlen(text), &source, NULL);
        target->has_data = r == 0 && (expected.id != 0 || unit_data_is_local(source));
        return r;
}

int target_read(Target *target, Diag *diag) {
        _cleanup_(object_done) Object object = { 0 };
        _cleanup_(freep) char *path = NULL;
        QuadletName room;
        int r;

        (void)snprintf(target->service.text, sizeof(target->service.text), "%s",
                       quadlet_service(target->order.unit, &room));
        r = unit_file_new(&target->settings) ?: object_open(&object, target->service.text);
        r = r ?: get_text(&object, UNIT, "FragmentPath", &path);
        r = r ?: get_text(&object, UNIT, "ActiveState", &target->state);
        r = r ?: get_text(&object, SERVICE, "User", &target->user);
        r = r ?: get_text(&object, SERVICE, "Slice", &target->slice);
        r = r ?: companion_add_settings(target->settings, path, diag);
        r = r ?: add_drop_ins(&object, target->settings, diag);
        return r ?: read_data(target, path);
}

void target_done(Target *target) {
        exec_order_done(&target->order);
        (void)unit_file_free(target->settings);
        free(target->user);
        free(target->slice);
        free(target->state);
}

int manager_exit_code(const char *service) {
        _cleanup_(object_done) Object object = { 0 };
        _cleanup_(freep) char *result = NULL;
        int32_t code = 0, status = 0;
        int r = object_open(&object, service) ?: get_text(&object, SERVICE, "Result", &result);

        r = r ?: get_number(&object, "ExecMainCode", &code);
        r = r ?: get_number(&object, "ExecMainStatus", &status);
        if (r != 0 || code == 0 || STREQ_ANY(result, "success", "start-limit-hit"))
                return -ECHILD;
        return code == CLD_EXITED ? status : 128 + status;
}

bool manager_has_job(const char *unit) {
        _cleanup_(object_done) Object object = { 0 };
        _cleanup_(sd_bus_message_unrefp) sd_bus_message *reply = NULL;
        uint32_t id;

        return object_open(&object, unit) < 0 ||
               sd_bus_get_property(object.bus, NULL, object.path, UNIT, "Job", NULL, &reply,
                                   "(uo)") < 0 ||
               sd_bus_message_read(reply, "(uo)", &id, NULL) < 0 || id != 0;
}

bool manager_do(const char *verb, const char *unit) {
        _cleanup_(buf_done) Buf said = buf_make(PODMAN_OUTPUT_MAX_BYTES);

        return podman_ask((const char *[]){ "systemctl", verb, "--", unit, NULL }, &said) == 0;
}
