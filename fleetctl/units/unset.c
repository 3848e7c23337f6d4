/* SPDX-License-Identifier: Apache-2.0 */

/* systemd replaces a variable that is not set by nothing, and many programs take an empty password for
 * none. It replaces ${NAME} anywhere in a command, and $NAME only as a whole word. */

#include <fnmatch.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/units/check.h"
#include "lib/base/collections/foreach.h"
#include "lib/model/record/updates/variables.h"
#include "lib/unit/options/secret.h"

static bool is_set_by_machine(const char *name) {
        static const char *const patterns[] = {
                "*_DIRECTORY", "EXIT_*",   "FLEET_*",   "HOME",     "INVOCATION_ID",
                "JOURNAL_*",   "LANG*",    "LC_*",      "LISTEN_*", "LOGNAME",
                "MAINPID*",    "MEMORY_*", "MONITOR_*", "NOTIFY_*", "PATH",
                "PIDFILE",     "PODMAN_*", "REMOTE_*",  "SHELL",    "SERVICE_RESULT",
                "SYSTEMD_*",   "TERM",     "TRIGGER_*", "TMPDIR",   "USER",
                "WATCHDOG_*",  "XDG_*",
        };

        for (size_t i = 0; i < ELEMENTSOF(patterns); i++)
                if (fnmatch(patterns[i], name, 0) == 0)
                        return true;
        return false;
}

/* Does a word of the option begin with the name, followed by one of `ends` or by nothing? */
static bool is_listed(const UnitFile *file, const char *key, const char *name, const char *ends) {
        FOREACH_OPTION_IN_FORCE (option, file, "Service", key)
                for (const char *at = option->value; (at = strstr(at, name)); at++)
                        if ((at == option->value || strchr(" \t\n\"'", at[-1])) &&
                            strchr(ends, at[strlen(name)]))
                                return true;
        return false;
}

static bool is_set(const UnitFile *file, const SecretUses *uses, const char *name) {
        FOREACH_IN_ARRAY (const SecretUse, use, uses->items, uses->n_items)
                if ((use->form == SECRET_VARIABLE || use->form == SECRET_LOGIN) &&
                    streq(use->target, name))
                        return true;
        return is_set_by_machine(name) || is_listed(file, "Environment", name, "=") ||
               is_listed(file, "PassEnvironment", name, " \t\\\"'");
}

/* The name in a word such as $NAME or "$NAME", or NULL. */
static const char *name_of_word(const char *word) {
        const bool is_quoted = *word == '"' || *word == '\'';
        const char *dollar = word + is_quoted, *end;

        if (*dollar != '$')
                return NULL;
        end = dollar + 1 + variable_name_bytes(dollar + 1);
        if (is_quoted ? *end != *word : !strchr(" \t\\", *end))
                return NULL;
        return dollar + 1;
}

static void list_variables(const char *command, StrList *ret_names) {
        char quote = '\0';

        for (const char *c = command; *c; c++) {
                const char *name = NULL;

                if (!quote && (c == command || strchr(" \t\n", c[-1])))
                        name = name_of_word(c);
                if (begins_with(c, "${") && c[2 + variable_name_bytes(c + 2)] == '}')
                        name = c + 2;
                if (name && variable_name_bytes(name) > 0)
                        must(strlist_add_bytes(ret_names, name, variable_name_bytes(name)));

                if (begins_with(c, "$$") || (*c == '\\' && c[1]))
                        c++;
                else if (*c == quote)
                        quote = '\0';
                else if (!quote && strchr("\"'", *c))
                        quote = *c;
        }
}

/* The prefix ":" turns the replacement off. */
static bool is_expanded_command(const UnitOption *option) {
        return unit_option_is(option, "Container", "Exec") ||
               (streq(option->section, "Service") && begins_with(option->name, "Exec") &&
                !memchr(option->value, ':', strspn(option->value, "-@:+!|")));
}

void unit_check_unset(const UnitFile *file, StrList *ret_mistakes) {
        _cleanup_(secret_uses_done) SecretUses uses = { 0 };

        if (!unit_file_next(file, NULL, NULL, "Secret") ||
            unit_file_has_any(file, "Service", "EnvironmentFile", "PAMName", NULL) ||
            secret_uses_read(file, &uses, NULL) < 0)
                return;
        FOREACH_IN_ARRAY (const UnitOption, option, file->options, file->n_options) {
                _cleanup_(strlist_done) StrList names = { 0 };

                if (is_expanded_command(option) && unit_option_is_in_force(file, option))
                        list_variables(option->value, &names);
                FOREACH_IN_ARRAY (char *, name, names.items, names.n_items) {
                        _cleanup_(freep) char *mistake = NULL;

                        if (is_set(file, &uses, *name) ||
                            ret_mistakes->n_items >= UNIT_CHECK_MAX_FINDINGS)
                                continue;
                        mistake = xformat(
                                streq(option->section, "Container")
                                        ? "%1$s= uses $%2$s, which systemd replaces by nothing, since it does not see the container's variables: have a shell in the container read $$%2$s"
                                        : "%1$s= uses $%2$s, which nothing sets, so it would be empty: write Secret=NAME,type=env,target=%2$s, or set it with Environment= or PassEnvironment=",
                                option->name, *name);
                        xstrlist_add_once(ret_mistakes, mistake);
                }
        }
}
