/* SPDX-License-Identifier: Apache-2.0 */

#include "lib/unit/options/wait-for.h"

#include "lib/unit/quadlet.h"
#include "lib/unit/unit-name.h"

static int read_names(const UnitFile *file, const char *name, size_t n_max, StrList *ret_names) {
        FOREACH_OPTION_IN_FORCE (option, file, "X-Fleet", "WaitFor") {
                _cleanup_(freep) char *value = NULL;
                int r = specifier_expand(option->value, name, &value);

                for (char *rest = value, *word; r == 0 && (word = strsep(&rest, " \t\""));)
                        if (*word && ret_names->n_items < n_max)
                                r = strlist_add_once(ret_names, word);
                if (r < 0)
                        return r;
        }
        return 0;
}

int wait_for_read(const UnitFile *file, const char *name, StrList *ret_names) {
        return read_names(file, name, ret_names->n_items + WAIT_FOR_MAX, ret_names);
}

bool wait_for_is_used(const UnitFile *file) {
        return unit_file_get_last(file, "X-Fleet", "WaitFor");
}

static int check_name(const char *word, Diag *diag) {
        _cleanup_(freep) char *name = NULL;

        if (specifier_expand(word, "a@1.service", &name) < 0)
                return -ENOMEM;
        if (unit_name_check(name, NULL) == 0)
                return 0;
        return diag_set(
                diag, -EINVAL,
                "WaitFor= takes whole unit names, separated by blanks, such as db.service, or web@.service for any instance");
}

int wait_for_check(const UnitFile *file, Diag *diag) {
        _cleanup_(strlist_done) StrList words = { 0 };
        int r = read_names(file, NULL, WAIT_FOR_MAX + 1, &words);

        if (r == 0 && words.n_items > WAIT_FOR_MAX)
                return diag_set(diag, -EINVAL, "WaitFor= names more than the maximum of %d units",
                                WAIT_FOR_MAX);
        for (size_t i = 0; r == 0 && i < words.n_items; i++)
                r = check_name(words.items[i], diag);
        return r;
}

bool wait_for_means(const char *awaited, const char *unit) {
        QuadletName awaited_room, unit_room;
        UnitNameParts a, b;

        awaited = quadlet_service(awaited, &awaited_room);
        unit = quadlet_service(unit, &unit_room);
        if (!unit_name_is_template(awaited))
                return streq(awaited, unit);
        return unit_name_split(awaited, &a) == 0 && unit_name_split(unit, &b) == 0 &&
               b.instance_bytes > 0 && a.prefix_bytes == b.prefix_bytes &&
               memcmp(a.prefix, b.prefix, a.prefix_bytes) == 0 && streq(a.suffix, b.suffix);
}
