/* SPDX-License-Identifier: Apache-2.0 */

#include "lib/unit/activation.h"

#include "lib/unit/unit-name.h"
#include "lib/unit/value.h"

/* The unit types that start other units, and the option that names the unit to start. */
static const struct {
        const char *suffix;
        const char *section;
        const char *option;
} types[] = {
        { ".timer", "Timer", "Unit" },
        { ".path", "Path", "Unit" },
        { ".socket", "Socket", "Service" },
};

int unit_activates(const UnitFile *file, const char *name, char **ret_other) {
        const char *suffix = strrchr(name, '.'), *other;
        char room[UNIT_VALUE_BYTES];

        for (size_t i = 0; suffix && i < ELEMENTSOF(types); i++) {
                if (!streq(suffix, types[i].suffix))
                        continue;
                other = unit_file_get_last(file, types[i].section, types[i].option);
                /* Without the option, it is the service of the same name. */
                if (!other)
                        other = unit_file_is_true(file, "Socket", "Accept") ? "%p@.service"
                                                                            : "%N.service";
                return specifier_expand(unit_value_join(other, room), name, ret_other);
        }
        *ret_other = NULL;
        return 0;
}

bool activation_reads(const UnitOption *option) {
        for (size_t i = 0; i < ELEMENTSOF(types); i++)
                if (streq(option->section, types[i].section))
                        return streq(option->name, types[i].option) ||
                               streq(option->name, "Accept");
        return false;
}

bool activator_follows(const char *a, const Requirements *ra, const char *b,
                       const Requirements *rb) {
        return !ra->global && !rb->global && !ra->machine_id && ra->machine_of.n_items == 0 &&
               !requirements_conflict(a, ra, b, rb) && !requirements_replace(a, ra, b) &&
               !requirements_replace(b, rb, a);
}
