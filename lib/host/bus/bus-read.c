/* SPDX-License-Identifier: Apache-2.0 */

#include "lib/host/bus/bus-read.h"

#include "lib/base/macro.h"

/* Enters the list of properties, which in a signal follows the name of the interface. */
static int enter_properties(sd_bus_message *message) {
        int r = -sd_bus_message_get_errno(message);

        if (r >= 0)
                r = sd_bus_message_rewind(message, true);
        if (r >= 0 && sd_bus_message_is_signal(message, NULL, NULL))
                r = sd_bus_message_skip(message, "s");
        return r < 0 ? r : sd_bus_message_enter_container(message, 'a', "{sv}");
}

/* Reads the next property if it is wanted, and counts it in `n_found`; otherwise skips it. */
static int read_property(sd_bus_message *reply, const SystemdProperty *wanted, size_t n_wanted,
                         size_t *n_found) {
        const char *name;
        int r = sd_bus_message_read_basic(reply, 's', &name);

        for (size_t i = 0; i < n_wanted && r > 0; i++)
                if (streq(name, wanted[i].name)) {
                        (*n_found)++;
                        return sd_bus_message_read(reply, "v", wanted[i].type, wanted[i].value);
                }
        return r < 0 ? r : sd_bus_message_skip(reply, "v");
}

int systemd_read_properties(sd_bus_message *reply, const SystemdProperty *wanted, size_t n_wanted) {
        int r = enter_properties(reply);
        size_t n_found = 0;

        while (r > 0 && n_found < n_wanted &&
               (r = sd_bus_message_enter_container(reply, 'e', "sv")) > 0) {
                r = read_property(reply, wanted, n_wanted, &n_found);
                if (r >= 0)
                        r = sd_bus_message_exit_container(reply);
        }
        return r < 0 ? r : 0;
}

int systemd_find_property(sd_bus_message *reply, const char *name, const char *type) {
        int r = enter_properties(reply);

        while (r > 0 && (r = sd_bus_message_enter_container(reply, 'e', "sv")) > 0) {
                const char *found;

                r = sd_bus_message_read_basic(reply, 's', &found);
                if (r > 0 && streq(found, name))
                        return sd_bus_message_enter_container(reply, 'v', type);
                if (r > 0)
                        r = sd_bus_message_skip(reply, "v");
                if (r >= 0)
                        r = sd_bus_message_exit_container(reply);
        }
        return r;
}

bool systemd_enter_names(sd_bus_message *reply, const char *name) {
        return systemd_find_property(reply, name, "as") > 0 &&
               sd_bus_message_enter_container(reply, 'a', "s") > 0;
}

uint32_t systemd_read_job(sd_bus_message *message) {
        uint32_t id = 0;

        if (systemd_find_property(message, "Job", "(uo)") > 0)
                (void)sd_bus_message_read(message, "(uo)", &id, NULL);
        return id;
}

bool systemd_read_value(sd_bus_message *reply, const char *type, void *ret_value) {
        return !sd_bus_message_is_method_error(reply, NULL) &&
               sd_bus_message_read(reply, "v", type, ret_value) > 0;
}

int systemd_read_failed_command(sd_bus_message *reply, SystemdCommand *ret_command) {
        int r = sd_bus_message_enter_container(reply, 'a', "(sasbttttuii)");

        while (r > 0 && (r = sd_bus_message_enter_container(reply, 'r', "sasbttttuii")) > 0) {
                int may_fail = false;

                r = sd_bus_message_read(reply, "s", &ret_command->path);
                if (r >= 0)
                        r = sd_bus_message_skip(reply, "as");
                if (r >= 0)
                        r = sd_bus_message_read(reply, "bttttuii", &may_fail, NULL, NULL, NULL,
                                                NULL, NULL, &ret_command->code,
                                                &ret_command->status);
                if (r >= 0 && !may_fail && ret_command->status != 0)
                        return 1;
                if (r >= 0)
                        r = sd_bus_message_exit_container(reply);
        }
        return r;
}

bool systemd_enter_strings(sd_bus_message *reply) {
        return !sd_bus_message_is_method_error(reply, NULL) &&
               sd_bus_message_enter_container(reply, 'v', "as") > 0 &&
               sd_bus_message_enter_container(reply, 'a', "s") > 0;
}
