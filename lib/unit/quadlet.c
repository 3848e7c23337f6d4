/* SPDX-License-Identifier: Apache-2.0 */

/* The tables hold no pointers, so they need no relocation and take no private memory in a daemon. */

#include "lib/unit/quadlet.h"

#include <stdio.h>
#include <strings.h>

#include "lib/unit/span.h"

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

static const struct {
        char suffix[10];
        char header[12];
        char advice[64];
} unsupported[] = {
        { ".artifact", "[Artifact]", "pull the artifact in ExecStartPre=" },
        { ".build", "[Build]", "build and push the image, and name it in Image=" },
        { ".kube", "[Kube]", "write a .pod file, and a .container file for each container" },
};

/* An option whose value can refer to another Quadlet file. */
typedef struct Naming {
        QuadletKind owner;
        char option[8];
        unsigned named; /* bit mask of the QuadletKinds that it can refer to */
        bool is_single; /* only the last assignment applies */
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

/* Builds a name in `room`: `infix` replaces the prefix's last `n_cut` bytes, `suffix` the suffix. */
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

const char *quadlet_other_name(const char *name, size_t i, QuadletName *room) {
        QuadletName service;
        UnitNameParts parts;

        if (unit_name_split(quadlet_service(name, &service), &parts) < 0)
                return NULL;

        for (QuadletKind kind = 0; kind < _QUADLET_KIND_MAX; kind++) {
                size_t n_cut = strlen(kinds[kind].infix);
                const char *other_name;

                if (n_cut >= parts.prefix_bytes)
                        continue;
                other_name = rename_unit(&parts, n_cut, "", kinds[kind].suffix, room);
                if (!streq(other_name, name) && quadlet_is_same_service(other_name, name) &&
                    unit_name_check(other_name, NULL) == 0 && i-- == 0)
                        return other_name;
        }
        return NULL;
}

static int find_unsupported(const char *name) {
        for (size_t i = 0; i < ELEMENTSOF(unsupported); i++)
                if (streq_optional(strrchr(name, '.'), unsupported[i].suffix))
                        return (int)i;
        return -1;
}

const char *quadlet_unsupported_header(const char *name) {
        int i = find_unsupported(name);

        return i < 0 ? NULL : unsupported[i].header;
}

int quadlet_check_supported(const char *name, Diag *diag) {
        int i = find_unsupported(name);

        return i < 0 ? 0
                     : diag_set(diag, -EOPNOTSUPP, "fleet does not support %s files: %s",
                                unsupported[i].suffix, unsupported[i].advice);
}

/* Text */

/* Consumes a line. Returns it without the white space at its ends. */
static const char *take_line(const char **next, const char *end, size_t *ret_n_bytes) {
        const char *line = *next, *stop = memchr(line, '\n', (size_t)(end - line)) ?: end;

        *next = stop + (stop < end);
        while (line < stop && strchr(" \t\r", *line))
                line++;
        while (line < stop && strchr(" \t\r", stop[-1]))
                stop--;
        *ret_n_bytes = (size_t)(stop - line);
        return line;
}

/* Parses with lines joined as by podman 5: a backslash continues a line even if blanks follow it or
 * another precedes it, across empty lines, and nothing takes its place. An empty line is added for
 * each that is joined, so that lines keep their numbers. */
static int parse_joined(const char *text, size_t n_bytes, UnitFile **ret_file, Diag *diag) {
        _cleanup_(buf_done) Buf out = buf_make(UNIT_FILE_MAX_BYTES + 1);
        size_t n_lines = 0, n_complete_bytes = 0;
        int r = 0;

        for (const char *next = text, *end = text + n_bytes; r == 0 && next < end;) {
                size_t n;
                const char *line = take_line(&next, end, &n);
                bool is_comment = n == 0 || *line == '#' || *line == ';';
                bool has_backslash = !is_comment && line[n - 1] == '\\';

                n_lines++;
                if (!is_comment)
                        r = buf_append(&out, line, n - has_backslash);
                if (is_comment ? out.n_bytes > n_complete_bytes : has_backslash && next < end)
                        continue;
                for (; r == 0 && n_lines > 0; n_lines--)
                        r = buf_append(&out, "\n", 1);
                n_complete_bytes = out.n_bytes;
        }
        /* podman drops an option that is still waiting for its next line. */
        return r < 0 ? r : unit_file_parse(out.data, n_complete_bytes, ret_file, diag);
}

/* Would podman read the options `meant` from the canonical form of `file`? Returns 1, 0 or
 * -ENOMEM. */
static int prints_as(const UnitFile *file, const UnitFile *meant) {
        _cleanup_(buf_done) Buf text = buf_make(UNIT_FILE_MAX_BYTES);
        _cleanup_(unit_file_freep) UnitFile *read = NULL;
        char read_hash[UNIT_HASH_BYTES], meant_hash[UNIT_HASH_BYTES];
        int r = buf_append_string(&text, "");

        if (r == 0)
                r = unit_file_print(file, &text);
        if (r == 0)
                r = parse_joined(text.data, text.n_bytes, &read, NULL);
        if (r == 0)
                r = unit_file_hash(read, read_hash);
        if (r == 0)
                r = unit_file_hash(meant, meant_hash);
        return r == -ENOMEM ? r : r == 0 && streq(read_hash, meant_hash);
}

/* systemd's reading is preferred wherever podman reads it the same way. It keeps the author's layout,
 * and the hash that such a file has in existing clusters. */
int quadlet_parse(const char *text, size_t n_bytes, UnitFile **ret_file, Diag *diag) {
        _cleanup_(unit_file_freep) UnitFile *file = NULL, *joined = NULL;
        int r;

        if (n_bytes > UNIT_FILE_MAX_BYTES || !memchr(text, '\\', n_bytes))
                return unit_file_parse(text, n_bytes, ret_file, diag);

        r = parse_joined(text, n_bytes, &joined, NULL);
        if (r < 0)
                return r == -ENOMEM ? r : unit_file_parse(text, n_bytes, ret_file, diag);

        r = unit_file_parse(text, n_bytes, &file, NULL);
        if (r == 0)
                r = prints_as(file, joined);
        if (r == -ENOMEM)
                return r;
        *ret_file = r > 0 ? TAKE(file) : TAKE(joined);
        return 0;
}

static size_t find_section(const UnitFile *file, size_t i) {
        size_t first = 0;

        while (!streq(file->options[first].section, file->options[i].section))
                first++;
        return first;
}

void quadlet_end_line(UnitFile *file, size_t i) {
        char *backslash = i < file->n_options ? strrchr(file->options[i].value, '\\') : NULL;
        size_t section;

        if (!backslash || backslash[1 + strspn(backslash + 1, " \t\r")])
                return;
        section = find_section(file, i);
        for (size_t j = section; *backslash && j < file->n_options; j++)
                if (find_section(file, j) >= section + (j <= i))
                        *backslash = '\0';
}

/* Values */

/* Finds the value that quadlet_get() copies, without its quotes. Returns its length. */
static size_t find_value(const UnitFile *file, const char *section, const char *name,
                         const char **ret_value) {
        const char *value = unit_file_get_last(file, section, name) ?: "";
        size_t n_bytes = strlen(value);
        bool is_quoted = n_bytes >= 2 && value[0] == '"' && value[n_bytes - 1] == '"';

        *ret_value = value + is_quoted;
        return is_quoted ? n_bytes - 2 : n_bytes;
}

int quadlet_get(const UnitFile *file, const char *section, const char *name, char **ret_value) {
        const char *value;
        size_t n_bytes = find_value(file, section, name, &value);

        *ret_value = n_bytes > 0 ? strndup(value, n_bytes) : NULL;
        return n_bytes > 0 && !*ret_value ? -ENOMEM : 0;
}

bool quadlet_says(const UnitFile *file, const char *section, const char *name,
                  const char *keyword) {
        const char *value;
        size_t n_bytes = find_value(file, section, name, &value);

        return n_bytes == strlen(keyword) && strncasecmp(value, keyword, n_bytes) == 0;
}

const char *quadlet_alias(const UnitFile *file, const char *name, QuadletName *room) {
        const char *value, *at = strchr(name, '@');
        size_t n_bytes = find_value(file, kinds[quadlet_kind(name)].section, "ServiceName", &value);

        if (n_bytes == 0)
                return NULL;
        (void)snprintf(room->text, sizeof(room->text), "%.*s%.*s.service", (int)n_bytes, value,
                       at && value[n_bytes - 1] == '@' ? (int)(strrchr(name, '.') - at - 1) : 0,
                       at ? at + 1 : "");
        return quadlet_is_same_service(room->text, name) ? NULL : room->text;
}

/* References to other Quadlet files */

bool quadlet_option_can_name(const UnitOption *option) {
        for (size_t i = 0; i < ELEMENTSOF(namings); i++)
                if (unit_option_is(option, kinds[namings[i].owner].section, namings[i].option))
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

static int add_values(const Naming *naming, const UnitFile *file, const char *name,
                      StrList *names) {
        const char *section = kinds[naming->owner].section;
        int r = 0;

        if (naming->is_single)
                return add_value(naming, unit_file_get_last(file, section, naming->option) ?: "",
                                 name, names);
        FOREACH_OPTION_IN_FORCE (option, file, section, naming->option)
                if (r == 0)
                        r = add_value(naming, option->value, name, names);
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
        return quadlet_says(file, "Container", "Notify", "healthy");
}

bool quadlet_takes_image_check(const UnitFile *file) {
        return quadlet_says(file, "Container", "HealthCmd", "") &&
               (quadlet_awaits_health(file) || unit_file_is_true(file, "Unit", IMAGE_CHECK_OPTION));
}

bool quadlet_checks_health(const UnitFile *file) {
        if (quadlet_says(file, "Container", "HealthCmd", ""))
                return quadlet_awaits_health(file);
        return !quadlet_says(file, "Container", "HealthCmd", "none");
}

/* Rules */

static int check_options(const UnitFile *file, const char *name, Diag *diag) {
        const QuadletKind kind = quadlet_kind(name);
        QuadletName room, service;
        const char *section = kinds[kind].section, *alias = quadlet_alias(file, name, &room);

        if ((kind == QUADLET_CONTAINER || kind == QUADLET_IMAGE) &&
            !unit_file_has_any(file, section, "Image", "Rootfs", NULL))
                return diag_set(diag, -EINVAL, "it needs Image= in [%s]", section);
        if (!unit_file_has_section(file, section))
                return diag_set(diag, -EINVAL,
                                "it needs an option in [%s]; an empty PodmanArgs= will do",
                                section);
        if (quadlet_is_resource(kind) && unit_file_get(file, "X-Fleet", "File"))
                return diag_set(diag, -EINVAL, "only containers and pods can have File=");
        if (span_is_set(file) && (kind != QUADLET_NETWORK || unit_name_is_template(name)))
                return diag_set(diag, -EINVAL, "Span= is only for networks that are not templates");
        /* systemd refuses an alias whose instance differs from the unit's. */
        if (alias &&
            (unit_name_check(alias, NULL) < 0 ||
             !streq_optional(strchr(alias, '@'), strchr(quadlet_service(name, &service), '@'))))
                return diag_set(diag, -EINVAL, "ServiceName= must be the name of a unit, %s",
                                strchr(name, '@') ? "and end in \"@\" in a template or instance"
                                                  : "without \"@\"");
        return 0;
}

int quadlet_check(const UnitFile *file, const char *name, Diag *diag) {
        _cleanup_(strlist_done) StrList named = { 0 };
        int r;

        if (quadlet_kind(name) == QUADLET_NONE)
                return 0;
        if (strlen(name) > QUADLET_NAME_MAX_BYTES || *name == '.')
                return diag_set(
                        diag, -EINVAL,
                        "the name of a Quadlet file can have %d bytes, and cannot begin with a dot",
                        QUADLET_NAME_MAX_BYTES);

        r = quadlet_named(file, name, &named);
        if (r == -E2BIG)
                return diag_set(diag, -EINVAL, "it names more than %d other Quadlet files",
                                QUADLET_NAMED_MAX);
        return r < 0 ? r : check_options(file, name, diag);
}
