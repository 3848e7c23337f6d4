/* SPDX-License-Identifier: Apache-2.0 */

/* Unit names: the rules, the parts, and what a word of the command line stands for.
 *
 * Names are plain strings everywhere in fleet; nothing here keeps state. The rules are a fixed
 * sequence, because their order decides which message a user sees (section 4.6 of
 * tests/compatibility.md). The types are two static tables, and those of quadlet.h.
 *
 * An '@' after the last dot makes the type unknown, so all splitting looks for the first '@' before
 * the last dot.
 */

#include "lib/unit/unit-name.h"

#include <stdint.h>

#include "lib/base/buf.h"
#include "lib/base/macro.h"
#include "lib/unit/quadlet.h"

/* The types that the API accepts (section 4.6 of tests/compatibility.md). */
static const char *const suffixes[] = {
        "automount", "busname",  "device", "mount", "path",   "scope", "service",
        "slice",     "snapshot", "socket", "swap",  "target", "timer",
};

/* The types that can have templates and instances (section 4.6 of tests/compatibility.md). */
static const char *const template_suffixes[] = { "path", "service", "socket", "target", "timer" };

bool unit_suffix_is_valid(const char *suffix) {
        return streq_any(suffix, suffixes, ELEMENTSOF(suffixes)) ||
               quadlet_kind_of_suffix(suffix) != QUADLET_NONE;
}

static bool is_name_character(char c) {
        return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
               (c && strchr(":_.\\@-", c));
}

/* Reports the first character of `string` as invalid; a control character is shown in hex. */
static int report_character(const char *string, Diag *diag) {
        unsigned char first = (unsigned char)*string;
        int n = 1;

        if (first < 0x20 || first == 0x7f)
                return diag_set(diag, -EINVAL, "invalid character '\\x%02x' in unit name", first);

        if (first >= 0x80)
                while (n < 4 && ((unsigned char)string[n] & 0xc0) == 0x80)
                        n++;
        return diag_set(diag, -EINVAL, "invalid character '%.*s' in unit name", n, string);
}

int unit_name_check(const char *name, Diag *diag) {
        const char *dot, *suffix;

        if (!*name)
                return diag_set(diag, -EINVAL, "unit name cannot be empty");
        if (strlen(name) > UNIT_NAME_MAX_BYTES)
                return diag_set(diag, -EINVAL, "unit name exceeds maximum length (%d)",
                                UNIT_NAME_MAX_BYTES);

        dot = strrchr(name, '.');
        if (!dot)
                return diag_set(diag, -EINVAL, "unit name must contain \".\"");

        suffix = dot + 1;
        if (!*suffix)
                return diag_set(diag, -EINVAL, "unit name cannot end in \".\"");
        if (!unit_suffix_is_valid(suffix))
                return diag_set(diag, -EINVAL, "invalid unit type: \"%s\"", suffix);
        if (strchr(name, '@') && quadlet_kind(name) == QUADLET_NONE &&
            !streq_any(suffix, template_suffixes, ELEMENTSOF(template_suffixes)))
                return diag_set(diag, -EINVAL, "invalid unit type for template: \"%s\"", suffix);

        for (const char *c = name; c < dot; c++)
                if (!is_name_character(*c))
                        return report_character(c, diag);

        if (*name == '@')
                return diag_set(diag, -EINVAL, "unit name cannot start in \"@\"");
        return 0;
}

int unit_name_check_loadable(const char *name, Diag *diag) {
        const int r = unit_name_check(name, diag);
        const char *type = strrchr(name, '.');

        if (r < 0)
                return r;
        if (*name == '.')
                return diag_set(
                        diag, -EINVAL,
                        "systemd ignores a file whose name begins with a dot: rename the unit");
        if (strlen(name) > UNIT_NAME_LOADABLE_MAX_BYTES)
                return diag_set(diag, -EINVAL,
                                "a machine cannot load a name of more than %d bytes: shorten it",
                                UNIT_NAME_LOADABLE_MAX_BYTES);
        /* The file of a scope can even send systemd 252 into an endless loop. */
        if (STREQ_ANY(type, ".scope", ".busname", ".snapshot"))
                return diag_set(diag, -EINVAL,
                                "systemd does not load %s units from files: use another type",
                                type);
        return 0;
}

int unit_name_split(const char *name, UnitNameParts *ret_parts) {
        const char *dot = strrchr(name, '.'), *at;
        UnitNameParts parts = { .prefix = name };

        if (!dot)
                return -EINVAL;

        parts.suffix = dot + 1;
        at = memchr(name, '@', (size_t)(dot - name));
        parts.prefix_bytes = (size_t)((at ? at : dot) - name);
        if (at) {
                parts.instance = at + 1;
                parts.instance_bytes = (size_t)(dot - parts.instance);
        }

        *ret_parts = parts;
        return 0;
}

bool unit_name_is_template(const char *name) {
        UnitNameParts parts;

        return unit_name_split(name, &parts) == 0 && parts.instance && parts.instance_bytes == 0;
}

bool unit_name_is_instance(const char *name) {
        UnitNameParts parts;

        return unit_name_split(name, &parts) == 0 && parts.instance_bytes > 0;
}

size_t unit_name_family_bytes(const char *name) {
        const size_t n = strcspn(name, "@");

        return n + (name[n] == '@');
}

int unit_name_template(const char *name, char **ret_template) {
        UnitNameParts parts;
        char *template;

        if (unit_name_split(name, &parts) < 0 || parts.instance_bytes == 0)
                return -EINVAL;

        /* The template's name is the instance's without the instance, so a copy has room for it. */
        template = strdup(name);
        if (!template)
                return -ENOMEM;

        memmove(template + parts.prefix_bytes + 1, parts.suffix - 1, strlen(parts.suffix) + 2);
        *ret_template = template;
        return 0;
}

int unit_name_mangle(const char *word, char **ret_name) {
        static const char default_suffix[] = ".service";
        size_t n_bytes = strlen(word), start;
        const char *dot;
        char *name;

        while (n_bytes > 0 && word[n_bytes - 1] == '/')
                n_bytes--;
        for (start = n_bytes; start > 0 && word[start - 1] != '/';)
                start--;
        n_bytes -= start;

        name = calloc(1, n_bytes + sizeof(default_suffix));
        if (!name)
                return -ENOMEM;

        memcpy(name, word + start, n_bytes);
        dot = strrchr(name, '.');
        /* An empty word stays empty, so that unit_name_check() reports an empty name. */
        if (n_bytes > 0 && !(dot && unit_suffix_is_valid(dot + 1)))
                memcpy(name + n_bytes, default_suffix, sizeof(default_suffix));

        *ret_name = name;
        return 0;
}

/* Appends what the specifier `c` stands for. Returns 0, -ENOENT if there is no such specifier, or
 * an error of buf_append(). */
static int append_specifier(const char *unit_name, const UnitNameParts *parts, char c, Buf *out) {
        switch (c) {
        case 'n':
                return buf_append_string(out, unit_name);
        case 'N':
                return buf_append(out, unit_name, (size_t)(parts->suffix - 1 - unit_name));
        case 'p':
                return buf_append(out, parts->prefix, parts->prefix_bytes);
        case 'i':
                return buf_append(out, parts->instance, parts->instance_bytes);
        default:
                return -ENOENT;
        }
}

/* Limits the expansion: "%n" can stand for 256 bytes, so 1 MiB could otherwise become 128 MiB. */
enum { SPECIFIER_GROWTH_MAX_BYTES = 128 * 1024 };

int specifier_expand(const char *value, const char *unit_name, char **ret_value) {
        const char *const first = value;
        _cleanup_(buf_done) Buf out = buf_make(SIZE_MAX / 4);
        UnitNameParts parts;
        char *expanded;
        int r = 0;

        if (unit_name && unit_name_split(unit_name, &parts) < 0)
                unit_name = NULL;

        while (r == 0 && *value) {
                size_t n_plain = strcspn(value, "%");

                r = buf_append(&out, value, n_plain);
                value += n_plain;
                if (r < 0 || !*value)
                        continue;

                r = unit_name && out.n_bytes < (size_t)(value - first) + SPECIFIER_GROWTH_MAX_BYTES
                            ? append_specifier(unit_name, &parts, value[1], &out)
                            : -ENOENT;
                if (r == -ENOENT) {
                        r = buf_append(&out, value, 1);
                        value++;
                } else
                        value += 2;
        }
        if (r < 0)
                return r;

        expanded = buf_take_string(&out);
        if (!expanded)
                return -ENOMEM;

        for (char *c = expanded; (c = strstr(c, "\\\n"));)
                memcpy(c, "  ", 2);
        *ret_value = expanded;
        return 0;
}
