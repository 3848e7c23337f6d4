/* SPDX-License-Identifier: Apache-2.0 */

/* The fields are described in systemd.journal-fields(7), their JSON in journalctl(1). */

#include "lib/model/entity/journal-entry.h"

#include "lib/model/json/in.h"
#include "lib/unit/quadlet.h"

const char journal_entry_fields[] = "MESSAGE,SYSLOG_IDENTIFIER,_COMM,_HOSTNAME,_PID,_TRANSPORT,"
                                    "_SYSTEMD_UNIT,_SYSTEMD_USER_UNIT,UNIT,USER_UNIT,"
                                    "OBJECT_SYSTEMD_UNIT,COREDUMP_UNIT,"
                                    "OBJECT_SYSTEMD_USER_UNIT,COREDUMP_USER_UNIT,"
                                    "_SYSTEMD_SLICE,_SYSTEMD_USER_SLICE,PODMAN_EVENT";

void journal_entry_done(JournalEntry *entry) {
        free_text(entry->cursor);
        free_text(entry->hostname);
        free_text(entry->program);
        free_text(entry->pid);
        free_text(entry->message);
        *entry = (JournalEntry){ 0 };
}

/* Turns a JSON array of bytes into a string. A NUL would cut it short, so it becomes a blank. */
static char *text_of_bytes(const json_t *array) {
        char *text = calloc(json_array_size(array) + 1, 1);

        for (size_t i = 0; text && i < json_array_size(array); i++) {
                text[i] = (char)json_integer_value(json_array_get(array, i));
                if (text[i] == '\0')
                        text[i] = ' ';
        }
        return text;
}

/* A field is a string, an array of bytes if it is not printable, or an array of either if the entry
 * has it several times. Leaves `*text` alone if it is set already. */
static int read_field(const json_t *root, const char *name, const char **text) {
        const json_t *value = json_object_get(root, name);

        if (json_is_array(value) && !json_is_integer(json_array_get(value, 0)))
                value = json_array_get(value, 0);
        if (*text || !(json_is_string(value) || json_is_array(value)))
                return 0;
        *text = json_is_string(value) ? strdup(json_string_value(value)) : text_of_bytes(value);
        return *text ? 0 : -ENOMEM;
}

static int read_fields(const json_t *root, JournalEntry *entry) {
        const struct {
                const char *name, **text;
        } fields[] = {
                { "__CURSOR", &entry->cursor },
                { "_HOSTNAME", &entry->hostname },
                { "SYSLOG_IDENTIFIER", &entry->program },
                { "_COMM", &entry->program },
                { "_PID", &entry->pid },
                { "MESSAGE", &entry->message },
        };
        int r = 0;

        for (size_t i = 0; r == 0 && i < ELEMENTSOF(fields); i++)
                r = read_field(root, fields[i].name, fields[i].text);
        return r;
}

/* Finds which of `units` an entry belongs to. Fields that a unit cannot set are tried first, so that no
 * unit can impersonate another. A slice matches only if no other of `units` does. */
static const char *find_unit(const json_t *root, const StrList *units) {
        static const char *const fields[] = { "_SYSTEMD_UNIT",
                                              "_SYSTEMD_USER_UNIT",
                                              "UNIT",
                                              "USER_UNIT",
                                              "OBJECT_SYSTEMD_UNIT",
                                              "COREDUMP_UNIT",
                                              "OBJECT_SYSTEMD_USER_UNIT",
                                              "COREDUMP_USER_UNIT",
                                              "_SYSTEMD_SLICE",
                                              "_SYSTEMD_USER_SLICE" };

        for (size_t i = 0; i < ELEMENTSOF(fields); i++) {
                const char *name = json_string_value(json_object_get(root, fields[i]));

                for (size_t k = 0; name && k < units->n_items; k++)
                        if (quadlet_is_same_service(units->items[k], name))
                                return units->items[k];
        }
        return NULL;
}

/* SyslogIdentifier= gives all commands of a unit one name, so the process name is checked too. The
 * journal may have that name from before exec, when systemd sets it to the end of the program's name in
 * parentheses. */
static bool is_of_supervisor(const json_t *root, const JournalEntry *entry) {
        const char *process = json_string_value(json_object_get(root, "_COMM"));
        const char *transport = json_string_value(json_object_get(root, "_TRANSPORT"));

        /* A Quadlet service's stdout is podman's own, whose errors may quote an environment file. */
        if (entry->unit && quadlet_kind(entry->unit) != QUADLET_NONE &&
            (streq_optional(transport, "stdout") || STREQ_ANY(entry->program, "podman", "conmon")))
                return true;
        return STREQ_ANY(entry->program, "systemd", "fleet-await") ||
               STREQ_ANY(process, "fleet-await", "(et-await)");
}

int journal_entry_decode(const char *json, size_t n_bytes, const StrList *units,
                         JournalEntry *ret_entry, Diag *diag) {
        _cleanup_(journal_entry_done) JournalEntry entry = { 0 };
        json_auto_t *root = NULL;
        const char *stamp;
        int r;

        r = json_in_parse(json, n_bytes, JSON_OBJECT, &root, diag);
        if (r == 0)
                r = read_fields(root, &entry);
        if (r < 0)
                return r;

        stamp = json_string_value(json_object_get(root, "__REALTIME_TIMESTAMP"));
        if (!stamp || !entry.cursor)
                return diag_set(diag, -EBADMSG, "an entry must have a time and a cursor");
        entry.wall_us = strtoull(stamp, NULL, 10);
        entry.unit = find_unit(root, units);
        entry.is_of_supervisor = is_of_supervisor(root, &entry);
        entry.is_podman_event = json_object_get(root, "PODMAN_EVENT");
        *ret_entry = entry;
        entry = (JournalEntry){ 0 };
        return 0;
}
