/* SPDX-License-Identifier: Apache-2.0 */

/* Which assignments of an option are in force, for unit-file.h. By default an empty assignment resets
 * the option, and all later ones apply. The table lists the options that fleet reads and for which
 * systemd has other rules. tests/functional/test_assignments.py compares with `systemctl show`. */

#include <stdarg.h>

#include "lib/base/text.h"
#include "lib/base/timespan.h"
#include "lib/unit/options/exclusive.h"
#include "lib/unit/options/memory.h"
#include "lib/unit/unit-file.h"
#include "lib/unit/unit-name.h"
#include "lib/unit/value.h"

enum {
        /* The kinds of value that systemd accepts besides Rule.values. systemd ignores an
         * assignment of any other value. */
        ANY = 1 << 0, /* any value that is not empty */
        BOOLEAN = 1 << 1,
        TIME = 1 << 2,
        SIZE = 1 << 3,
        UNIT = 1 << 4,

        RESET = 1 << 5,     /* an empty value drops the earlier assignments */
        RESET_ALL = 1 << 6, /* an empty value resets every option in Rule.names */
        FIRST = 1 << 7,     /* only the first assignment applies */
        LAST = 1 << 8,
};

/* Names and values are patterns with blanks between them. A `*` at the end matches any rest. */
typedef struct Rule {
        char names[88];
        unsigned flags;
        char values[88];
        char alias[24]; /* another option name that sets the same options */
} Rule;

static const Rule rules[] = {
        { "After Before BindsTo Conflicts PartOf Requires Requisite Upholds Wants", ANY },
        { "OnFailure OnSuccess Sockets", ANY },
        { "Accept DynamicUser IgnoreOnIsolate Persistent PrivateNetwork RemainAfterExit ReusePort",
          BOOLEAN | LAST },
        { "PermissionsStartOnly StopWhenUnneeded", BOOLEAN | LAST },
        { "Type", LAST, "simple exec forking oneshot dbus notify notify-reload idle" },
        { "Restart", LAST, "no always on-success on-failure on-abnormal on-abort on-watchdog" },
        { "KillMode", RESET | LAST, "control-group mixed process none" },
        { "TimeoutStopFailureMode", LAST, "terminate abort kill" },
        { "TimeoutSec TimeoutStartSec TimeoutStopSec", TIME | LAST, .alias = "TimeoutSec" },
        { "TimeoutAbortSec", TIME | RESET | LAST },
        { "RestartSec", TIME | LAST },
        { "MemoryMin MemoryLow", SIZE | RESET | LAST, "infinity" },
        { "StandardInput", LAST, "null tty tty-force tty-fail data socket fd fd:* file:*" },
        { "StandardOutput StandardError", LAST,
          "inherit null tty journal* kmsg* syslog* socket fd fd:* file:* append:* truncate:*" },
        { "ProtectHome", BOOLEAN | LAST, "read-only tmpfs" },
        { "ProtectSystem", BOOLEAN | LAST, "full strict" },
        { "RuntimeDirectoryPreserve", BOOLEAN | LAST, "restart" },
        { "NetworkNamespacePath", RESET | LAST, "/* %*" },
        { "BindIPv6Only", BOOLEAN | LAST, "default both ipv6-only" },
        { "SocketProtocol", LAST, "udplite sctp mptcp" },
        { "BusName", ANY | LAST },
        { "Service Slice", UNIT | LAST },
        { "Unit", UNIT | FIRST },
        { "InaccessiblePaths", ANY | RESET, .alias = "InaccessibleDirectories" },
        { "ReadWritePaths", ANY | RESET, .alias = "ReadWriteDirectories" },
        { "BindPaths BindReadOnlyPaths", ANY | RESET_ALL },
        { "LoadCredential LoadCredentialEncrypted", ANY | RESET_ALL },
        { "Condition*", ANY | RESET_ALL },
        { "Listen*", ANY | RESET_ALL },
        { "OnActiveSec OnBootSec OnStartupSec OnUnit* OnCalendar", ANY | RESET_ALL },
};

static bool matches(const char *patterns, const char *word) {
        for (size_t n; (n = strcspn(patterns, " ")) > 0; patterns += n + (patterns[n] == ' '))
                if (patterns[n - 1] == '*' ? strncmp(patterns, word, n - 1) == 0
                                           : strncmp(patterns, word, n) == 0 && !word[n])
                        return true;
        return false;
}

static const Rule *find_rule(const char *section, const char *name) {
        static const Rule plain = { .flags = ANY | RESET };

        if (STREQ_ANY(section, "Unit", "Service", "Socket", "Timer", "Path"))
                for (size_t i = 0; i < ELEMENTSOF(rules); i++)
                        if (matches(rules[i].names, name))
                                return &rules[i];
        return &plain;
}

/* A value may begin on a continuation line. The result is empty only if `value` is. */
static const char *skip_line_breaks(const char *value) {
        const char *rest = value;

        while (begins_with(rest, "\\\n"))
                rest += 2 + strspn(rest + 2, " \t");
        return *rest ? rest : value;
}

/* The value as systemd reads it, if it is a boolean or a keyword of Type= or Restart= that a backslash
 * continues with an empty line. The file keeps that line break, which is part of its hash, so the
 * result is a constant. Any other value loses only its leading line breaks. */
static const char *read_value(const Rule *rule, const char *written) {
        static const char keywords[][16] = {
                "simple",     "exec",          "forking",     "oneshot",  "dbus",
                "notify",     "notify-reload", "idle",        "no",       "always",
                "on-success", "on-failure",    "on-abnormal", "on-abort", "on-watchdog",
        };
        const char *value = skip_line_breaks(written);
        const size_t n = strcspn(value, " \t\\");
        const char *rest = value + n;
        char word[sizeof(*keywords)] = "";

        while (*rest == ' ' || *rest == '\t' || begins_with(rest, "\\\n"))
                rest += *rest == '\\' ? 2 : 1;
        if (!value[n] || *rest || n >= sizeof(word))
                return value;

        memcpy(word, value, n);
        if (rule->flags & BOOLEAN && boolean_parse(word) >= 0)
                return boolean_parse(word) ? "yes" : "no";
        for (size_t i = 0; i < ELEMENTSOF(keywords); i++)
                if (streq(keywords[i], word))
                        return keywords[i];
        return value;
}

/* `value` is not empty. */
static bool accepts(const Rule *rule, const char *value) {
        const unsigned flags = rule->flags;
        char room[UNIT_VALUE_BYTES];

        if (flags & (TIME | UNIT))
                value = unit_value_join(value, room);
        return flags & ANY || matches(rule->values, value) ||
               (flags & BOOLEAN && boolean_parse(value) >= 0) ||
               (flags & TIME && timespan_parse(value, &(uint64_t){ 0 }) == 0) ||
               (flags & SIZE &&
                (memory_parse(value, &(uint32_t){ 0 }) == 0 || value[strlen(value) - 1] == '%')) ||
               (flags & UNIT && (strchr(value, '%') || unit_name_check(value, NULL) == 0));
}

const UnitOption *unit_file_next_in_force(const UnitFile *file, const UnitOption *previous,
                                          const char *section, const char *name) {
        const Rule *rule = find_rule(section, name);
        const UnitOption *option = previous, *found = NULL;

        if (previous && rule->flags & FIRST)
                return NULL;
        /* No reset follows `previous`, so only the first call has to read to the end. */
        while (!(previous && found) && (option = unit_file_next(file, option, section, NULL))) {
                const bool assigns = streq(option->name, name) ||
                                     (*rule->alias && streq(option->name, rule->alias));

                if (*option->value) {
                        if (assigns && (!found || rule->flags & LAST) &&
                            accepts(rule, read_value(rule, option->value)))
                                found = option;
                } else if ((assigns && rule->flags & RESET) ||
                           (rule->flags & RESET_ALL && matches(rule->names, option->name)))
                        found = NULL;
        }
        return found;
}

const char *unit_file_get_last(const UnitFile *file, const char *section, const char *name) {
        const char *value = NULL;

        FOREACH_OPTION_IN_FORCE (option, file, section, name)
                value = read_value(find_rule(section, name), option->value);
        return value;
}

bool unit_file_has_any(const UnitFile *file, const char *section, ...) {
        const char *name;
        bool is_found = false;
        va_list names;

        va_start(names, section);
        while (!is_found && (name = va_arg(names, const char *)))
                is_found = unit_file_get_last(file, section, name);
        va_end(names);
        return is_found;
}

bool unit_option_is_in_force(const UnitFile *file, const UnitOption *option) {
        FOREACH_OPTION_IN_FORCE (other, file, option->section, option->name)
                if (other == option)
                        return true;
        return false;
}
