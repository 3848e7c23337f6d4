/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* systemd's names on D-Bus, and reading the properties in its messages. */

#include <systemd/sd-bus.h>

/* org.freedesktop.systemd1(5) */
static const char systemd_service[] = "org.freedesktop.systemd1";
static const char systemd_path[] = "/org/freedesktop/systemd1";
static const char systemd_unit_path[] = "/org/freedesktop/systemd1/unit";
static const char systemd_manager_interface[] = "org.freedesktop.systemd1.Manager";
static const char systemd_unit_interface[] = "org.freedesktop.systemd1.Unit";

/* A property to be read from systemd's answer. */
typedef struct SystemdProperty {
        const char *name;
        const char *type; /* type string for sd_bus_message_read(3) */
        void *value;      /* where to store the value; a string belongs to the answer */
} SystemdProperty;

/* Read properties, from the beginning of an answer to GetAll or of PropertiesChanged; missing ones keep
 * their values. Returns 0 or a negative errno, also if the answer is an error. */
[[nodiscard]] int systemd_read_properties(sd_bus_message *reply, const SystemdProperty *wanted,
                                          size_t n_wanted);

/* Move to the value of a property of this type in a GetAll answer or PropertiesChanged signal. Returns
 * 1, 0 if the property is missing, or a negative errno. */
[[nodiscard]] int systemd_find_property(sd_bus_message *reply, const char *name, const char *type);

/* Move to the first name in such a property that lists units. Returns false if it is missing. */
bool systemd_enter_names(sd_bus_message *reply, const char *name);

/* Read the ID of the unit's job from the properties of its interface Unit; 0 if it has no job. */
uint32_t systemd_read_job(sd_bus_message *message);

/* Read the answer to Get. Returns false, and keeps the value, if it is an error or of another type. */
bool systemd_read_value(sd_bus_message *reply, const char *type, void *ret_value);

/* Move to the first string in the reply to Get. Returns false if the reply is an error, or is not
 * an array of strings. */
bool systemd_enter_strings(sd_bus_message *reply);

/* The type of a property such as ExecStop. */
static const char systemd_commands_type[] = "a(sasbttttuii)";

/* How a command in a property such as ExecStop has ended. */
typedef struct SystemdCommand {
        const char *path; /* belongs to the answer */
        int32_t code;     /* a CLD_* of waitid(2) */
        int32_t status;   /* exit status or signal */
} SystemdCommand;

/* With `reply` at the value of a property such as ExecStop, find the first command that has failed and
 * lacks the prefix "-". Returns 1, 0 if there is none, or a negative errno. */
[[nodiscard]] int systemd_read_failed_command(sd_bus_message *reply, SystemdCommand *ret_command);
