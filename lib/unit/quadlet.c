/* SPDX-License-Identifier: Apache-2.0 */

/* The tables hold no pointers, so they take none of a daemon's own memory. */

#include "lib/unit/quadlet.h"

#include <errno.h>
#include <stdio.h>

#include "lib/unit/specifier.h"

static const struct {
        char suffix[10];
        char section[10];
        char infix[10]; /* follows the prefix in the name of the service */
} kinds[_QUADLET_KIND_MAX] = {
        [QUADLET_NONE] = { "service", "", "" },
        [QUADLET_CONTAINER] = { "container", "Container", "" },
        [QUADLET_POD] = { "pod", "Pod", "-pod" },
        [QUADLET_NETWORK] = { "network", "Network", "-network" },
        [QUADLET_VOLUME] = { "volume", "Volume", "-volume" },
        [QUADLET_IMAGE] = { "image", "Image", "-image" },
};

/* An option that can name files. */
typedef struct Naming {
        QuadletKind owner;
        char option[8];
        unsigned named; /* a bit for each kind */
        bool is_single; /* the last value counts */
} Naming;

static const Naming namings[] = {
        { QUADLET_CONTAINER, "Image", 1U << QUADLET_IMAGE, true },
        { QUADLET_CONTAINER, "Pod", 1U << QUADLET_POD, true },
        { QUADLET_CONTAINER, "Network", 1U << QUADLET_NETWORK | 1U << QUADLET_CONTAINER, false },
        { QUADLET_CONTAINER, "Volume", 1U << QUADLET_VOLUME, false },
        { QUADLET_CONTAINER, "Mount", 1U << QUADLET_VOLUME | 1U << QUADLET_IMAGE, false },
        { QUADLET_POD, "Network", 1U << QUADLET_NETWORK, false },
        { QUADLET_POD, "Volume", 1U << QUADLET_VOLUME, false },
        { QUADLET_VOLUME, "Image", 1U << QUADLET_IMAGE, true },
};

/* Names */

QuadletKind quadlet_kind_of_suffix(const char *suffix) {
        for (QuadletKind kind = 0; kind < _QUADLET_KIND_MAX; kind++)
                if (streq(suffix, kinds[kind].suffix))
                        return kind;
        return QUADLET_NONE;
}

QuadletKind quadlet_kind(const char *name) {
        const char *dot = strrchr(name, '.');

        return dot ? quadlet_kind_of_suffix(dot + 1) : QUADLET_NONE;
}

const char *quadlet_section(QuadletKind kind) {
        return kinds[kind].section;
}

bool quadlet_is_resource(QuadletKind kind) {
        return kind == QUADLET_NETWORK || kind == QUADLET_VOLUME || kind == QUADLET_IMAGE;
}

/* Replaces the last `n_cut` bytes of the prefix by `infix`, and the suffix. */
static const char *rename_unit(const UnitNameParts *parts, size_t n_cut, const char *infix,
                               const char *suffix, QuadletName *room) {
        const char *rest = parts->prefix + parts->prefix_bytes;

        (void)snprintf(room->text, sizeof(room->text), "%.*s%s%.*s%s",
                       (int)(parts->prefix_bytes - n_cut), parts->prefix, infix,
                       (int)(parts->suffix - rest), rest, suffix);
        return room->text;
}

const char *quadlet_service(const char *name, QuadletName *room) {
        QuadletKind kind = quadlet_kind(name);
        UnitNameParts parts;

        if (kind == QUADLET_NONE || unit_name_split(name, &parts) < 0)
                return name;
        return rename_unit(&parts, 0, kinds[kind].infix, "service", room);
}

bool quadlet_is_same_service(const char *a, const char *b) {
        QuadletName room_a, room_b;

        return streq(quadlet_service(a, &room_a), quadlet_service(b, &room_b));
}

const char *quadlet_twin(const char *name, size_t i, QuadletName *room) {
        QuadletName service;
        UnitNameParts parts;

        if (unit_name_split(quadlet_service(name, &service), &parts) < 0)
                return NULL;

        for (QuadletKind kind = 0; kind < _QUADLET_KIND_MAX; kind++) {
                size_t n_cut = strlen(kinds[kind].infix);
                const char *twin;

                if (n_cut >= parts.prefix_bytes)
                        continue;
                twin = rename_unit(&parts, n_cut, "", kinds[kind].suffix, room);
                if (!streq(twin, name) && quadlet_is_same_service(twin, name) &&
                    unit_name_check(twin, NULL) == 0 && i-- == 0)
                        return twin;
        }
        return NULL;
}

/* What a file names */

static bool is_option(const Naming *naming, const UnitOption *option) {
        return streq(option->section, kinds[naming->owner].section) &&
               streq(option->name, naming->option);
}

bool quadlet_option_can_name(const UnitOption *option) {
        for (size_t i = 0; i < ELEMENTSOF(namings); i++)
                if (is_option(&namings[i], option))
                        return true;
        return false;
}

/* Cuts the source out of "data.volume:/srv" or "type=volume,src=data.volume,dst=/srv". */
static const char *cut_source(const Naming *naming, char *value) {
        const char *field;

        value += *value == '"';
        if (!streq(naming->option, "Mount"))
                return strsep(&value, ":\"");

        while ((field = strsep(&value, ",\"")))
                if (begins_with(field, "source=") || begins_with(field, "src="))
                        return strchr(field, '=') + 1;
        return "";
}

static int add_value(const Naming *naming, const char *value, const char *name, StrList *names) {
        _cleanup_(freep) char *expanded = NULL;
        const char *other;
        int r = specifier_expand(value, name, &expanded);

        if (r < 0)
                return r;
        other = cut_source(naming, expanded);
        if (!(naming->named & 1U << quadlet_kind(other)) || unit_name_check(other, NULL) < 0 ||
            *other == '.' || strlist_has(names, other))
                return 0;
        return names->n_items < QUADLET_NAMED_MAX ? strlist_add(names, other) : -E2BIG;
}

/* An empty value resets a list. */
static int add_values(const Naming *naming, const UnitFile *file, const char *name,
                      StrList *names) {
        size_t first = 0;
        int r = 0;

        for (size_t i = 0; i < file->n_options; i++)
                if (is_option(naming, &file->options[i]) &&
                    (naming->is_single || !*file->options[i].value))
                        first = i;
        for (size_t i = first; r == 0 && i < file->n_options; i++)
                if (is_option(naming, &file->options[i]))
                        r = add_value(naming, file->options[i].value, name, names);
        return r;
}

int quadlet_named(const UnitFile *file, const char *name, StrList *ret_names) {
        QuadletKind kind = quadlet_kind(name);
        int r = 0;

        for (size_t i = 0; r == 0 && i < ELEMENTSOF(namings); i++)
                if (namings[i].owner == kind)
                        r = add_values(&namings[i], file, name, ret_names);
        return r;
}

/* Health */

bool quadlet_awaits_health(const UnitFile *file) {
        return streq_optional(unit_file_get_last(file, "Container", "Notify"), "healthy");
}

bool quadlet_checks_health(const UnitFile *file) {
        const char *command = unit_file_get_last(file, "Container", "HealthCmd");

        return command ? !streq(command, "none") : quadlet_awaits_health(file);
}

/* Rules */

static int check_options(const UnitFile *file, QuadletKind kind, Diag *diag) {
        const char *section = kinds[kind].section;

        if ((kind == QUADLET_CONTAINER || kind == QUADLET_IMAGE) &&
            !unit_file_get_last(file, section, "Image") &&
            !unit_file_get_last(file, section, "Rootfs"))
                return diag_set(diag, -EINVAL, "it needs Image= in [%s]", section);
        if (!unit_file_has_section(file, section))
                return diag_set(diag, -EINVAL,
                                "it needs an option in [%s]; an empty PodmanArgs= will do",
                                section);
        if (quadlet_is_resource(kind) && unit_file_get(file, "X-Fleet", "File"))
                return diag_set(diag, -EINVAL, "only containers and pods can bring a File= along");
        if (unit_file_get(file, section, "ServiceName"))
                return diag_set(diag, -EINVAL,
                                "ServiceName= cannot be used: the service is named after the "
                                "file, so rename that");
        return 0;
}

int quadlet_check(const UnitFile *file, const char *name, Diag *diag) {
        _cleanup_(strlist_done) StrList named = { 0 };
        QuadletKind kind = quadlet_kind(name);
        int r;

        if (kind == QUADLET_NONE)
                return 0;
        if (strlen(name) > QUADLET_NAME_MAX_BYTES || *name == '.')
                return diag_set(diag, -EINVAL,
                                "the name of a Quadlet file can have %d bytes, and cannot begin "
                                "with a dot",
                                QUADLET_NAME_MAX_BYTES);

        r = quadlet_named(file, name, &named);
        if (r == -E2BIG)
                return diag_set(diag, -EINVAL, "it names more than %d other Quadlet files",
                                QUADLET_NAMED_MAX);
        return r < 0 ? r : check_options(file, kind, diag);
}
