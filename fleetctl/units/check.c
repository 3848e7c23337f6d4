/* SPDX-License-Identifier: Apache-2.0 */

/* The server refuses what it cannot carry out but ignores what it does not know, so that it accepts
 * files written for other versions. That does not help an author whose misspelt option lets the
 * unit run anywhere. So everything that the server ignores is reported here, and a file is
 * refused if that is plainly a mistake.
 *
 * To learn how fleet reads a value, this passes a file with only that option to requirements.h. */

#include "fleetctl/units/check.h"

#include <stdarg.h>
#include <stdio.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/folder/instances.h"
#include "fleetctl/options/suggest.h"
#include "lib/base/collections/foreach.h"
#include "lib/base/diag.h"
#include "lib/base/macro.h"
#include "lib/unit/data/backup.h"
#include "lib/unit/data/undeclared.h"
#include "lib/unit/needs.h"
#include "lib/unit/options/attached.h"
#include "lib/unit/options/domain.h"
#include "lib/unit/options/health-check.h"
#include "lib/unit/options/names.h"
#include "lib/unit/options/ports.h"
#include "lib/unit/options/requirements.h"
#include "lib/unit/options/secret.h"
#include "lib/unit/options/update.h"
#include "lib/unit/quadlet.h"
#include "lib/unit/unit-name.h"
#include "lib/unit/value.h"

enum {
        MACHINE_ID_BYTES = 32,      /* length, machine-id(5) */
        MACHINE_ID_SHORT_BYTES = 8, /* also accepted (tests/compatibility.md 6) */
};

static const char fleet_section[] = "X-Fleet";

/* The sections that systemd or fleet read. */
static const char *const sections[] = {
        "Unit",  "Install",   "Service", "Socket", "Timer", "Path",
        "Mount", "Automount", "Swap",    "Slice",  "Scope", fleet_section,
};

/* Drops repeated findings, and any beyond the limit. */
__attribute__((format(printf, 2, 3))) static void add(StrList *findings, const char *format, ...) {
        Diag finding;
        va_list args;

        va_start(args, format);
        (void)vsnprintf(finding.message, sizeof(finding.message), format, args);
        va_end(args);
        if (findings->n_items < UNIT_CHECK_MAX_FINDINGS)
                xstrlist_add_once(findings, finding.message);
}

/* --- spelling --- */

static void check_section(const char *name, const char *section, StrList *ret_findings) {
        const char *own = quadlet_section(quadlet_kind(name));
        Suggestions near = { .typed = section, .n_typed = strlen(section) };

        if (streq(own, section))
                return;
        if (*own)
                suggestions_offer(&near, own);
        for (size_t i = 0; i < ELEMENTSOF(sections); i++) {
                if (streq(sections[i], section))
                        return;
                suggestions_offer(&near, sections[i]);
        }
        if (near.n_names > 0)
                add(ret_findings, "unknown section [%.100s]; did you mean [%s]?", section,
                    near.names[0]);
}

static void check_key(const char *name, const char *key, StrList *ret_mistakes,
                      StrList *ret_ignored) {
        Suggestions near = { .typed = key, .n_typed = strlen(key) };

        for (size_t i = 0; requirements_key(i); i++)
                suggestions_offer(&near, requirements_key(i));
        if (strchr(name, '@')) /* an instance repeats its template's typos */
                suggestions_offer(&near, instances_option);

        if (near.n_names > 0)
                add(ret_mistakes,
                    "unrecognized requirement in [X-Fleet] section: \"%.200s\"; did you mean %s?",
                    key, near.names[0]);
        else
                add(ret_ignored, "unrecognized requirement in [X-Fleet] section: \"%.200s\"", key);
}

/* Finds an option of fleet's in a section of systemd's or podman's, as when the header is missing. They
 * have only Conflicts= and Secret= themselves, and allow any name that begins with "X-". */
static void check_place(const UnitOption *option, StrList *ret_mistakes) {
        if (!STREQ_ANY(option->section, "Unit", "Service", "Socket", "Timer", "Install",
                       "Container") ||
            begins_with(option->name, "X-") ||
            (streq(option->name, "Conflicts") && streq(option->section, "Unit")) ||
            (streq(option->name, "Secret") && streq(option->section, "Container")))
                return;
        for (size_t i = 0; requirements_key(i); i++)
                if (streq(requirements_key(i), option->name))
                        add(ret_mistakes, "%s= has no effect in [%s]: move it to [X-Fleet]",
                            option->name, option->section);
}

/* An alias must have the unit's type, and contain '@' only if the unit's name does. */
static bool is_alike(const char *alias, const char *name) {
        return !strchr(alias, '@') == !strchr(name, '@') &&
               streq_optional(strrchr(alias, '.'), strrchr(name, '.'));
}

static void check_install_name(const char *name, const UnitOption *option, const char *other,
                               StrList *ret_findings) {
        QuadletName room;
        const char *service = quadlet_service(name, &room);

        /* Skip specifiers and line continuations. A Quadlet's Alias= may be a relative path. */
        if (strchr(other, '%') || streq(other, "\\") ||
            (service != name && streq(option->name, "Alias") && strchr(other, '/')))
                return;
        if (unit_name_check(other, NULL) < 0)
                add(ret_findings,
                    "the unit can be started, but systemd cannot enable it: %s=: a word is not the full name of a unit",
                    option->name);
        else if (streq(option->name, "Alias") && !is_alike(other, service))
                add(ret_findings,
                    "the unit can be started, but systemd cannot enable it: Alias=: %.256s is a unit of another kind",
                    service);
}

/* Checks the names for which systemd refuses to enable a unit. */
static void check_install(const char *name, const UnitOption *option, StrList *ret_findings) {
        static const char space[] = " \t\n\"'";

        if (!streq(option->name, "Alias") && !directive_find_install(option->name))
                return;

        for (const char *word = option->value + strspn(option->value, space); *word;
             word += strspn(word, space)) {
                char other[UNIT_NAME_MAX_BYTES + 2]; /* an overlong name stays invalid */
                size_t n_bytes = strcspn(word, space);

                (void)snprintf(other, sizeof(other), "%.*s", (int)n_bytes, word);
                check_install_name(name, option, other, ret_findings);
                word += n_bytes;
        }
}

static bool are_globs(const StrList *globs) {
        for (size_t i = 0; i < globs->n_items; i++)
                if (!unit_glob_is_valid(globs->items[i]))
                        return false;
        return true;
}

/* Why a value cannot mean anything, or NULL. `requirements` was read from this option alone. */
static const char *find_fault(const UnitOption *option, const Requirements *requirements) {
        const char *id = requirements->machine_id;
        const size_t n_digits = id ? strspn(id, "0123456789abcdef") : 0;

        if (id &&
            (id[n_digits] || (n_digits != MACHINE_ID_BYTES && n_digits != MACHINE_ID_SHORT_BYTES)))
                return "it is not a machine ID: 32 digits of 0-9a-f, or the first 8 of them";
        for (size_t i = 0; i < requirements->machine_of.n_items; i++)
                if (unit_name_check(requirements->machine_of.items[i], NULL) < 0)
                        return "it is not the full name of a unit";
        if (!are_globs(&requirements->conflicts) || !are_globs(&requirements->replaces))
                return "it is not a pattern";
        if (strstr(option->name, "Metadata") && requirements->n_metadata == 0)
                return "it is not KEY=VALUE; the other comparisons are !=, >= and <=";
        return NULL;
}

/* Values with specifiers are skipped: they are filled in later and may become anything. */
static void check_value(const UnitOption *option, StrList *ret_findings) {
        _cleanup_(requirements_freep) Requirements *requirements = NULL;
        UnitOption alone[] = { *option };
        const UnitFile file = { .options = alone, .n_options = 1 };
        const char *fault;

        if (strchr(option->value, '%'))
                return;

        must(requirements_new(&requirements, &file, NULL));
        fault = find_fault(option, requirements);
        if (fault)
                add(ret_findings, "%.100s=: %s", option->name, fault);
}

/* systemd ignores an empty boolean, so an author may not expect that fleet takes it for false. */
static void check_empty_boolean(const UnitFile *file, const char *key, StrList *ret_findings) {
        bool is_empty = false;

        FOREACH_OPTION (option, file, fleet_section, key)
                is_empty = !option->value[strspn(option->value, "\" \t")];
        if (is_empty)
                add(ret_findings, "an empty %s= turns the option off: write true or false", key);
}

/* Appends what has no effect: to `ret_mistakes` if the unit would lack something that its author has
 * asked for, and otherwise to `ret_ignored`. The lists may be the same. */
static void check_spelling(const char *name, const UnitFile *file, StrList *ret_mistakes,
                           StrList *ret_ignored) {
        _cleanup_(strlist_done) StrList keys = { 0 };
        Diag mistake = { 0 };

        must(requirements_unknown_keys(file, &keys));
        for (size_t i = 0; i < keys.n_items; i++)
                check_key(name, keys.items[i], ret_mistakes, ret_ignored);
        FOREACH_IN_ARRAY (const UnitOption, option, file->options, file->n_options) {
                check_section(name, option->section, ret_mistakes);
                check_place(option, ret_mistakes);
        }
        FOREACH_OPTION (option, file, "Install", NULL)
                if (unit_option_is_in_force(file, option))
                        check_install(name, option, ret_ignored);
        if (backup_calendar(file) && analyze_rejects_calendar(backup_calendar(file)))
                add(ret_mistakes,
                    "Backup= is no calendar expression, so no backup would be made; write 'daily' or '03:00', or see systemd.time(7)");
        if (file->ignored_line > 0)
                add(ret_mistakes,
                    "line %u has no effect: it is not NAME=VALUE in a section (see the drop-ins, too)",
                    file->ignored_line);
        FOREACH_OPTION (option, file, fleet_section, NULL)
                check_value(option, ret_mistakes);
        check_empty_boolean(file, "Exclusive", ret_mistakes);
        unit_check_directives(file, ret_mistakes);
        unit_check_unset(file, ret_mistakes);
        if (names_are_missed(file, &mistake))
                add(ret_mistakes, "%s", mistake.message);
}

/* --- warnings --- */

static bool has_specifier(const char *value, const char *letters) {
        for (const char *c = value; (c = strchr(c, '%')) && c[1]; c += 2)
                if (strchr(letters, c[1]))
                        return true;
        return false;
}

/* %t and WantedBy=default.target prove nothing: they work for root too. */
static const char *find_rootless_sign(const UnitOption *option) {
        const char *value = option->value;

        if (streq(option->section, fleet_section) || streq(option->name, "Description"))
                return NULL;
        if (has_specifier(value, "h"))
                return "%h is /root: write the path out";
        if (has_specifier(value, "uUgG"))
                return "%u, %U, %g and %G mean root: write the user or group out";
        if (strstr(value, "/run/user/"))
                return "/run/user/ exists only for users who are logged in: use %t";
        if ((streq(option->name, "UserNS") || strstr(value, "--userns")) &&
            strstr(value, "keep-id"))
                return "keep-id keeps the ID of root: set User=, or UserNS=auto";
        if (strstr(value, "podman-user-wait-network-online"))
                return "podman's user units do not exist: use network-online.target";
        return NULL;
}

/* Does an option File= attach the file that `path` means (see programs/quadlet/files.c)? */
static bool is_attached(const UnitFile *file, const char *path, const char *name) {
        const char *found = name;
        const UnitOption *option = attached_find(file, &found);

        return option && ((found == name && !strstr(path, "../")) || !option->source ||
                          strstr(option->source, path));
}

static void check_relative(const UnitFile *file, const char *key, const char *path,
                           StrList *ret_warnings) {
        _cleanup_(freep) char *name = xstrdup(path);
        Diag warning = { 0 };

        attached_path_to_name(name);
        while (begins_with(path, "./") && path[1 + strspn(path + 1, "/")])
                path += 1 + strspn(path + 1, "/");
        if (*path == '/' || strpbrk(path, "%$") || is_attached(file, path, name))
                return;

        if (*name && !attached_name_is_valid(name, strlen(name)))
                diag_set(
                        &warning, 0,
                        "rename it to letters, digits and \"-_.+@\", and name it with File= in [X-Fleet]");
        else
                diag_set(
                        &warning, 0, "add File=%s to [X-Fleet]%s", path,
                        streq(key, "EnvironmentFile")
                                ? ""
                                : "; for data that it writes, use a .volume or an absolute path instead");
        add(ret_warnings, "%s= names %s%.150s, which its machine will not have: %s", key,
            *name && !begins_with(path, "../") ? "./" : "", path, warning.message);
}

/* Checks the paths in option `key`. Specifiers are expanded, except in a template. */
static void check_paths(const char *name, const UnitFile *file, const char *key,
                        StrList *ret_warnings) {
        const char *section = quadlet_section(quadlet_kind(name));
        QuadletName room;
        const char *service = unit_name_is_template(name) ? NULL : quadlet_service(name, &room);

        FOREACH_OPTION_IN_FORCE (option, file, section, key) {
                _cleanup_(freep) char *value = NULL;
                const char *written;

                must(specifier_expand(option->value, NULL, &value));
                for (char *rest = value; (written = attached_cut_path(key, &rest));) {
                        _cleanup_(freep) char *path = NULL;

                        must(specifier_expand(written, service, &path));
                        check_relative(file, key, path, ret_warnings);
                }
        }
}

/* A container's Secret= without a pinned version refers to a secret of podman's. `verify` does not
 * ask the cluster, so there no secret has a pinned version. */
static void check_secrets(const UnitFile *file, StrList *ret_warnings) {
        _cleanup_(strlist_done) StrList names = { 0 };

        if (!unit_file_get_last(file, "Container", "Secret") ||
            unit_file_get_last(file, fleet_section, "MachineID"))
                return;
        must(secret_names(file, &names));
        for (size_t i = 0; i < names.n_items; i++)
                if (secret_pinned(file, names.items[i]) == 0) {
                        add(ret_warnings,
                            "Secret=%s must exist: use 'fleetctl secret set', or run 'podman secret create' as root on every machine that may get the unit",
                            names.items[i]);
                        return;
                }
}

/* systemd-analyze misses this mistake: with --recursive-errors=no it does not read dependencies. */
static void check_dependencies(const UnitFile *file, StrList *ret_warnings) {
        FOREACH_DIRECTIVE (directive, DIRECTIVE_ANY) {
                _cleanup_(strlist_done) StrList words = { 0 };

                must(unit_read_words(file, "Unit", directive->name, NULL, &words));
                for (size_t i = 0; i < words.n_items; i++)
                        if (!strpbrk(words.items[i], ".%\\"))
                                add(ret_warnings,
                                    "%s= has a name without a type, which systemd ignores: add .service or the like",
                                    directive->name);
        }
}

/* Says what a unit is called in DNS, unless that is obvious. */
static void check_labels(const char *name, const UnitFile *file, StrList *ret_warnings) {
        EndpointLabels labels;
        UnitNameParts parts;

        if (!endpoint_has_ports(file) || !endpoint_labels(name, &labels) ||
            unit_name_split(name, &parts) < 0)
                return;
        if (strncasecmp(labels.name, parts.prefix, parts.prefix_bytes) != 0)
                xstrlist_addf(ret_warnings, "its name in DNS is %s." ENDPOINT_DOMAIN, labels.name);
        if (parts.instance_bytes > 0 && !*labels.instance)
                xstrlist_addf(
                        ret_warnings,
                        "its instance makes no DNS label, so it is found only with the others, as %s." ENDPOINT_DOMAIN,
                        labels.name);
}

static bool has_own_user(const UnitFile *file) {
        char room[UNIT_VALUE_BYTES];
        const char *user = unit_value_join(unit_file_get_last(file, "Service", "User"), room);

        return user ? !STREQ_ANY(user, "root", "0")
                    : unit_file_is_true(file, "Service", "DynamicUser");
}

bool unit_check_is_root(const char *name, const UnitFile *file) {
        FOREACH_OPTION (option, file, "Container", NULL)
                if (strstr(option->value, "--privileged") || strstr(option->value, "--pid=host") ||
                    (streq(option->name, "AddCapability") &&
                     (strcasestr(option->value, "SYS_") || strcasestr(option->value, "all"))) ||
                    (streq(option->name, "Volume") &&
                     (begins_with(option->value, "/:") || strstr(option->value, ".sock:"))))
                        return true;
        return quadlet_kind(name) == QUADLET_NONE && !has_own_user(file);
}

/* Warns of {{NAME}} and ${NAME:-VALUE}, which will not be expanded. "$${" is meant for a shell. */
static void check_variables(const UnitFile *file, StrList *ret_warnings) {
        FOREACH_IN_ARRAY (const UnitOption, option, file->options, file->n_options) {
                const char *name = variables_next_use(option->value),
                           *dollar = strstr(option->value, "${");

                if (name)
                        add(ret_warnings,
                            "%.100s= has {{%.*s}}, which stays as it is: declare the variable in fleet.set, and apply the folder",
                            option->name, (int)variable_name_bytes(name), name);
                if (dollar && (dollar == option->value || dollar[-1] != '$') &&
                    begins_with(dollar + 2 + variable_name_bytes(dollar + 2), ":-"))
                        add(ret_warnings,
                            "%.100s= has a default in Compose's form ${NAME:-VALUE}, which systemd does not expand: write NAME=VALUE in fleet.set, and {{NAME}} here",
                            option->name);
        }
}

/* Attached files are not executable, and /run often forbids that, too. */
static void check_attached_program(const UnitFile *file, StrList *ret_warnings) {
        FOREACH_OPTION_IN_FORCE (option, file, "Service", "ExecStart")
                if (begins_with(option->value + strspn(option->value, "-@:+!\""),
                                "/run/fleet/files/"))
                        add(ret_warnings, "%s",
                            "ExecStart= cannot run an attached file: put its interpreter first, such as /bin/sh, or fetch a program as docs/guides/deploy.md shows");
}

/* Only root can enter the folder of attached files. The prefixes + and ! run a command as root. */
static void check_file_access(const UnitFile *file, StrList *ret_warnings) {
        if (!has_own_user(file))
                return;
        FOREACH_OPTION (option, file, "Service", NULL) {
                if (!begins_with(option->name, "Exec") ||
                    strspn(option->value, "-@:+!") > strspn(option->value, "-@:") ||
                    !strstr(option->value, "/run/fleet/files/") ||
                    !unit_option_is_in_force(file, option))
                        continue;
                add(ret_warnings,
                    "%.100s= names a file in /run/fleet/files, which only root can read: add LoadCredential=NAME:/run/fleet/files/%%n/NAME, and write %%d/NAME",
                    option->name);
                return;
        }
}

/* Warns of options that the drop-in for Exclusive units (lib/host/files/guard.c) overrides. */
static void check_exclusive(const char *name, const UnitFile *file, StrList *ret_warnings) {
        static const char leaves[] =
                "a PAM session takes processes out of the unit, and they would survive its stop";
        static const char cancels[] = "the timeout could cancel its stop; use TimeoutStartSec=";
        static const char *const overridden[][3] = {
                { "Service", "PAMName", leaves },
                { "Socket", "PAMName", leaves },
                { "Unit", "JobTimeoutSec", cancels },
                { "Unit", "JobRunningTimeoutSec", cancels },
        };
        _cleanup_(requirements_freep) Requirements *requirements = NULL;

        must(requirements_new(&requirements, file, name));
        if (!requirements->exclusive)
                return;
        for (size_t i = 0; i < ELEMENTSOF(overridden); i++)
                if (unit_file_get_last(file, overridden[i][0], overridden[i][1]))
                        add(ret_warnings, "%s= has no effect in an Exclusive unit: %s",
                            overridden[i][1], overridden[i][2]);
        if (unit_file_is_true(file, "Unit", "RefuseManualStop"))
                add(ret_warnings,
                    "RefuseManualStop= has no effect in an Exclusive unit: fleet must be able to stop it");
}

void unit_check_warnings(const char *name, const UnitFile *file, StrList *ret_warnings) {
        static const char *const with_paths[] = { "EnvironmentFile", "Volume", "Mount" };
        QuadletKind kind = quadlet_kind(name);
        _cleanup_(health_check_done) HealthCheck check = { 0 };
        _cleanup_(freep) char *image = NULL;
        Diag warning = { 0 };

        check_dependencies(file, ret_warnings);
        check_labels(name, file, ret_warnings);
        check_variables(file, ret_warnings);
        check_attached_program(file, ret_warnings);
        check_exclusive(name, file, ret_warnings);
        if (unchecked_data_is_accepted(file, name))
                must(unchecked_data_find(file, name, ret_warnings));
        check_empty_boolean(file, "Global", ret_warnings);
        check_empty_boolean(file, "TryElsewhere", ret_warnings);
        if (ports_find_unreachable(file, name, &warning) ||
            (health_check_read(file, name, &check, NULL) == 0 &&
             health_check_find_obstacle(file, &check, &warning)))
                add(ret_warnings, "%s", warning.message);
        if (kind == QUADLET_NONE)
                check_file_access(file, ret_warnings);
        if (health_check_misses_domain(file, name, &warning))
                add(ret_warnings, "%s", warning.message);
        if (names_hide_credentials(file, &warning))
                add(ret_warnings, "%s", warning.message);
        if (kind == QUADLET_NONE)
                return;

        must(quadlet_get(file, quadlet_section(kind), "Image", &image));
        if (image && !strpbrk(image, "/:") && quadlet_check_supported(image, &warning) < 0)
                add(ret_warnings, "it will not start, because of its Image=: %s", warning.message);
        check_secrets(file, ret_warnings);
        FOREACH_IN_ARRAY (const UnitOption, option, file->options, file->n_options) {
                const char *sign = find_rootless_sign(option);

                if (sign)
                        add(ret_warnings,
                            "%.100s= looks written for rootless podman, but fleet runs podman as root, where %s",
                            option->name, sign);
        }
        for (size_t i = 0; i < ELEMENTSOF(with_paths); i++)
                check_paths(name, file, with_paths[i], ret_warnings);
}

/* --- all findings --- */

void unit_check(const char *name, const UnitFile *file, StrList *ret_findings) {
        _cleanup_(requirements_freep) Requirements *requirements = NULL;
        Diag finding = { 0 };

        if (unit_name_check_loadable(name, &finding) < 0 ||
            quadlet_check(file, name, &finding) == -EINVAL ||
            (endpoint_check(file, NULL, NULL) == 0 &&
             endpoint_check(file, name, &finding) == -EINVAL) ||
            (domain_check(file, NULL, NULL) == 0 &&
             domain_check(file, name, &finding) == -EINVAL) ||
            (health_check_validate(file, NULL, NULL) == 0 &&
             endpoint_check(file, name, NULL) == 0 &&
             health_check_validate(file, name, &finding) == -EINVAL))
                add(ret_findings, "%s", finding.message);

        must(requirements_new(&requirements, file, NULL));
        if (requirements_check(requirements, file, &finding) != 0 ||
            update_options_read(file, &(UpdateOptions){ 0 }, &finding) != 0)
                add(ret_findings, "%s", finding.message);

        check_spelling(name, file, ret_findings, ret_findings);
        must(undeclared_data_find(file, name, ret_findings));
}

void unit_check_submitted(Pins *pins, const char *name, const UnitFile *file, StrList *ret_refusals,
                          StrList *ret_warnings) {
        Diag refusal = { 0 };

        check_spelling(name, file, ret_refusals, ret_warnings);
        must(undeclared_data_find(file, name, ret_refusals));
        if (pins_check_repository(pins, file, &refusal) < 0)
                add(ret_refusals, "%s", refusal.message);
        unit_check_warnings(name, file, ret_warnings);
}
