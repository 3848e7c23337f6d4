/* SPDX-License-Identifier: Apache-2.0 */

#include "lib/unit/needs.h"

#include <stdio.h>

#include "lib/unit/activation.h"
#include "lib/unit/quadlet.h"
#include "lib/unit/unit-name.h"

int unit_visit_words(const UnitFile *file, const char *section, const char *key, const char *name,
                     UnitWordFn visit, void *userdata) {
        const UnitOption *option = NULL;
        int r = 0;

        while (r == 0 && (option = unit_file_next_in_force(file, option, section, key))) {
                _cleanup_(freep) char *value = NULL;

                r = specifier_expand(option->value, name, &value);
                for (char *rest = value, *word; r == 0 && (word = strsep(&rest, " \t\""));)
                        r = *word ? visit(word, userdata) : 0;
        }
        return r;
}

static int add_word(const char *word, void *list) {
        return strlist_add(list, word);
}

int unit_read_words(const UnitFile *file, const char *section, const char *key, const char *name,
                    StrList *ret_words) {
        return unit_visit_words(file, section, key, name, add_word, ret_words);
}

static int visit_named(const UnitFile *file, DirectiveEffect effects, const char *name,
                       UnitWordFn visit, void *userdata) {
        int r = 0;

        FOREACH_DIRECTIVE (directive, effects)
                if (r == 0)
                        r = unit_visit_words(file, "Unit", directive->name, name, visit, userdata);
        return r;
}

int unit_read_named(const UnitFile *file, DirectiveEffect effects, const char *name,
                    StrList *ret_names) {
        return visit_named(file, effects, name, add_word, ret_names);
}

int unit_read_installed(const UnitFile *file, DirectiveEffect effects, const char *name,
                        StrList *ret_names) {
        int r = 0;

        FOREACH_DIRECTIVE (directive, effects)
                if (r == 0 && *directive->folder)
                        r = unit_read_words(file, "Install", directive->reverse, name, ret_names);
        return r;
}

/* A socket with Accept=yes starts an instance for each connection, and needs no service at first. */
static int visit_activated(const UnitFile *file, const char *name, UnitWordFn visit,
                           void *userdata) {
        _cleanup_(freep) char *other = NULL;
        int r = unit_activates(file, name, &other);

        if (r < 0 || !other || unit_name_is_template(other))
                return r;
        return visit(other, userdata);
}

/* A container needs the pod or container that it joins. */
static int visit_joined(const UnitFile *file, const char *name, UnitWordFn visit, void *userdata) {
        _cleanup_(strlist_done) StrList named = { 0 };
        int r = quadlet_named(file, name, &named) == -ENOMEM ? -ENOMEM : 0;

        for (size_t i = 0; r == 0 && i < named.n_items; i++)
                if (!quadlet_is_resource(quadlet_kind(named.items[i])))
                        r = visit(named.items[i], userdata);
        return r;
}

int unit_visit_needed(const UnitFile *file, const char *name, UnitWordFn visit, void *userdata) {
        int r = visit_named(file, DIRECTIVE_NEEDS, name, visit, userdata);

        if (r == 0)
                r = visit_activated(file, name, visit, userdata);
        return r ?: visit_joined(file, name, visit, userdata);
}

void unit_needs_done(UnitNeeds *needs) {
        strlist_done(&needs->to_start);
        strlist_done(&needs->part_of);
        strlist_done(&needs->stops);
}

bool unit_needs_nothing(const UnitNeeds *needs) {
        return needs->to_start.n_items == 0 && needs->part_of.n_items == 0 &&
               needs->stops.n_items == 0;
}

bool unit_is_among(const StrList *names, const char *name) {
        for (size_t i = 0; i < names->n_items; i++)
                if (quadlet_is_same_service(names->items[i], name))
                        return true;
        return false;
}

HashNode *unit_find_meant(const HashMap *units, const char *name) {
        HashNode *node = hash_map_get(units, name);
        const char *other_name;
        QuadletName room;

        for (size_t i = 0; !node && (other_name = quadlet_other_name(name, i, &room)); i++)
                node = hash_map_get(units, other_name);
        return node;
}

bool unit_needs_stop_with(const UnitNeeds *needs, const char *other) {
        return unit_is_among(&needs->to_start, other) || unit_is_among(&needs->part_of, other);
}

int unit_needs(const UnitFile *file, const char *name, UnitNeeds *ret_needs) {
        UnitNeeds needs = { 0 };
        int r = unit_read_named(file, DIRECTIVE_FOLLOWS, name, &needs.part_of);

        if (r == 0)
                r = unit_read_named(file, DIRECTIVE_STOPS, name, &needs.stops);
        if (r == 0)
                r = unit_visit_needed(file, name, add_word, &needs.to_start);
        if (r < 0) {
                unit_needs_done(&needs);
                return r;
        }

        *ret_needs = needs;
        return 0;
}

int unit_needs_after(const UnitFile *file, const char *name, StrList *ret_names) {
        return unit_read_words(file, "Unit", "After", name, ret_names);
}

int unit_needs_before(const UnitFile *file, const char *name, StrList *ret_names) {
        return unit_read_words(file, "Unit", "Before", name, ret_names);
}

static int add_template(const char *name, void *list) {
        char template[UNIT_NAME_MAX_BYTES + 2];
        UnitNameParts parts;

        if (unit_name_split(name, &parts) < 0 || !parts.instance || !streq(parts.suffix, "service"))
                return 0;
        (void)snprintf(template, sizeof(template), "%.*s@.service", (int)parts.prefix_bytes,
                       parts.prefix);
        return unit_name_check(template, NULL) < 0 ? 0 : strlist_add_once(list, template);
}

int unit_needs_templates(const UnitFile *file, const char *name, StrList *ret_names) {
        _cleanup_(freep) char *activated = NULL;
        int r = unit_activates(file, name, &activated);

        if (activated && unit_name_is_template(activated) && streq(strrchr(name, '.'), ".socket"))
                r = add_template(activated, ret_names);
        return r ?: visit_named(file, DIRECTIVE_ON_END, name, add_template, ret_names);
}
