/* SPDX-License-Identifier: Apache-2.0 */

#include "programs/admin/join/awaited.h"

#include <stdio.h>

enum { SHOWN_MAX = 8, ID_MAX_BYTES = 32 };

static bool has_key(const Machine *machine, const KeyList *keys) {
        for (size_t i = 0; i < keys->n_items; i++) {
                const KeyRecord *key = &keys->items[i].key;

                if (key->kind == HOLDER_MACHINE && key->name && streq(key->name, machine->id))
                        return true;
        }
        return false;
}

int awaited_note(StrList *awaited, const Machine *machine, const KeyList *keys) {
        const char *name = machine_hostname(machine);
        const size_t n_id = machine->id ? strlen(machine->id) : 0;
        const char *known = NULL;
        char line[160];

        if (n_id == 0 || n_id > ID_MAX_BYTES)
                return 0;
        (void)snprintf(line, sizeof(line), "%s %.64s (%.45s)", machine->id,
                       name ? name : machine->id,
                       machine->primary_ip ? machine->primary_ip : "no address");
        for (char *c = line; *c; c++)
                if ((unsigned char)*c < ' ' || (unsigned char)*c > '~')
                        *c = '?';
        for (size_t i = 0; i < awaited->n_items; i++)
                if (strncmp(awaited->items[i], line, n_id + 1) == 0)
                        known = awaited->items[i];

        if (!machine->api || !has_key(machine, keys))
                return known || awaited->n_items >= AWAITED_MAX ? 0 : strlist_add(awaited, line);
        if (known)
                strlist_remove(awaited, known);
        return 0;
}

void awaited_format(const StrList *awaited, char *ret_text, size_t n_bytes) {
        size_t n = 0;

        *ret_text = '\0';
        for (size_t i = 0; i < awaited->n_items && i < SHOWN_MAX && n < n_bytes; i++) {
                const char *blank = strchr(awaited->items[i], ' ');

                n += (size_t)snprintf(ret_text + n, n_bytes - n, "%s%s", i > 0 ? ", " : "",
                                      blank ? blank + 1 : awaited->items[i]);
        }
        if (awaited->n_items > SHOWN_MAX && n < n_bytes)
                (void)snprintf(ret_text + n, n_bytes - n, " and %zu more",
                               awaited->n_items - SHOWN_MAX);
}
