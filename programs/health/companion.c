/* SPDX-License-Identifier: Apache-2.0 */

/* Options are copied unless they are listed here, so a restriction that a later systemd adds applies
 * to the command, too. docs/guides/health-checks.md has the reasons. */

#include "programs/health/companion.h"

#include <stdio.h>

#include "lib/base/text.h"
#include "lib/unit/needs.h"
#include "lib/unit/unit-name.h"

/* Prefixes of the options that are not copied: what the service runs, how it is supervised, where its
 * input and output go, and what systemd removes when it ends. */
static const char own_options[][20] = {
        "BusName",
        "Delegate",
        "ExecCondition",
        "ExecReload",
        "ExecStart",
        "ExecStop",
        "ExitType",
        "FailureAction",
        "FileDescriptorStore",
        "FinalKillSignal",
        "GuessMainPID",
        "Kill",
        "LogLevelMax",
        "NFTSet",
        "NotifyAccess",
        "OpenFile",
        "PIDFile",
        "RebootArgument",
        "ReloadSignal",
        "RemainAfterExit",
        "RemoveIPC",
        "Restart",
        "RuntimeMaxSec",
        "RuntimeRandomized",
        "SendSIG",
        "Sockets",
        "Standard",
        "StartLimit",
        "SuccessExitStatus",
        "TTY",
        "Timeout",
        "Type",
        "USBFunction",
        "Utmp",
        "Watchdog",
};

static bool is_copied(const UnitOption *option) {
        for (size_t i = 0; i < ELEMENTSOF(own_options); i++)
                if (begins_with(option->name, own_options[i]))
                        return false;
        for (size_t i = 0; i < SANDBOX_DIRECTORIES; i++)
                if (begins_with(option->name, sandbox_directories[i].setting))
                        return false;
        return streq(option->section, "Service");
}

/* How many bytes at the start of `name` the specifier %n, %N or %p stands for; 0 for any other. */
static size_t specifier_bytes(char specifier, const char *name, const UnitNameParts *parts) {
        if (specifier == 'n')
                return strlen(name);
        if (specifier == 'N')
                return (size_t)(parts->suffix - 1 - name);
        return specifier == 'p' ? parts->prefix_bytes : 0;
}

int companion_print_value(const char *name, const char *value, bool has_escapes, Buf *out) {
        UnitNameParts parts;
        int r = unit_name_split(name, &parts);

        for (const char *c = value; r == 0 && *c; c++) {
                const size_t n_bytes = *c == '%' ? specifier_bytes(c[1], name, &parts) : 0;
                const bool is_pair = *c == '%' && c[1];

                if (n_bytes == 0)
                        r = buf_append(out, c, 1 + is_pair);
                for (size_t i = 0; r == 0 && i < n_bytes; i++)
                        r = has_escapes && name[i] == '\\' ? buf_append_string(out, "\\\\")
                                                           : buf_append(out, name + i, 1);
                c += is_pair;
        }
        return r;
}

int companion_print_option(const char *name, const UnitOption *option, Buf *out) {
        int r = buf_printf(out, "%s=", option->name);

        if (r == 0)
                r = companion_print_value(name, option->value, streq(option->name, "Environment"),
                                          out);
        /* The empty line ends a value that ends in a backslash. */
        return r < 0 ? r : buf_append_string(out, "\n\n");
}

/* Only units with one of these settings need mounts. In others, a mount would add a namespace. */
static bool needs_mounts(const UnitFile *file) {
        static const char keys[][20] = { "DynamicUser",   "ProtectHome",
                                         "ProtectSystem", "ReadOnlyDirectories",
                                         "ReadOnlyPaths", "RootDirectory",
                                         "RootImage",     "TemporaryFileSystem" };

        for (size_t i = 0; i < ELEMENTSOF(keys); i++)
                if (boolean_parse(unit_file_get_last(file, "Service", keys[i]) ?: "no") != 0)
                        return true;
        return false;
}

/* Does systemd keep this kind of directory below a folder `private`, which only root can enter? */
static bool is_private(const UnitFile *file, const SandboxDirectory *kind) {
        const char *preserves = unit_file_get_last(file, "Service", "RuntimeDirectoryPreserve");

        return unit_file_is_true(file, "Service", "DynamicUser") && kind->specifier != 'E' &&
               (kind->specifier != 't' || boolean_parse(preserves ?: "no") != 0);
}

/* A word is "DIRECTORY[:LINK[:FLAGS]]". If the unit has its own root directory, the link from
 * DIRECTORY to the private directory exists only in the unit's namespace, so the private directory
 * is mounted in its place. */
static int print_mount(const UnitFile *file, const SandboxDirectory *kind, const char *word,
                       Buf *out) {
        const int n = (int)strcspn(word, ":");
        const char *link = strchr(word, ':'), *flags = link ? strchr(link + 1, ':') : NULL;
        const char *key = flags && strstr(flags, "ro") ? "BindReadOnlyPaths" : "BindPaths",
                   c = kind->specifier;

        if (!is_private(file, kind))
                return buf_printf(out, "%s=-%%%c/%.*s\n", key, c, n, word);
        if (unit_file_has_any(file, "Service", "RootDirectory", "RootImage", NULL))
                return buf_printf(out, "%s=-%%%c/private/%.*s:%%%c/%.*s\n", key, c, n, word, c, n,
                                  word);
        return buf_printf(out, "TemporaryFileSystem=%%%c/private:ro\n%s=-%%%c/private/%.*s\n", c,
                          key, c, n, word);
}

int companion_print_variable(const SandboxDirectory *kind, const StrList *words, Buf *out) {
        int r = words->n_items > 0 ? buf_printf(out, "Environment=%s=", kind->variable) : 0;

        for (size_t i = 0; r == 0 && i < words->n_items; i++)
                r = buf_printf(out, "%%%c/%.*s%c", kind->specifier,
                               (int)strcspn(words->items[i], ":"), words->items[i],
                               i + 1 < words->n_items ? ':' : '\n');
        return r;
}

/* If the check's service had a setting such as RuntimeDirectory= itself, systemd would reset owner
 * and mode for each run, and remove a runtime directory afterwards. So the service gets only the
 * setting's effects: the variable and the mounts. The exception is a directory whose owner is
 * mapped, which only systemd can mount. */
int companion_print_directories(const Companion *companion, const SandboxDirectory *kind, Buf *out,
                                bool *has_modes) {
        const UnitFile *file = companion->settings;
        _cleanup_(strlist_done) StrList words = { 0 };
        int r = unit_read_words(file, "Service", kind->setting, companion->name, &words);

        for (size_t i = 0; r == 0 && i < words.n_items && needs_mounts(file); i++) {
                char path[PATH_MAX];
                int mode;

                (void)snprintf(path, sizeof(path), "%s/private/%.*s", kind->parent,
                               (int)strcspn(words.items[i], ":"), words.items[i]);
                mode = is_private(file, kind) && kind->specifier != 't'
                               ? companion->mapped_mode(path)
                               : -1;
                *has_modes |= mode >= 0;
                r = mode >= 0 ? buf_printf(out, "%s=%s\n%sMode=%04o\n", kind->setting,
                                           words.items[i], kind->setting, (unsigned)mode)
                              : print_mount(file, kind, words.items[i], out);
        }
        return r ?: companion_print_variable(kind, &words, out);
}

/* Appends the companion's own settings. Its timeout matters only if fleet-health is gone. LogLevelMax=
 * silences the lines that systemd logs about each run. */
static int print_own(const Companion *companion, Buf *out) {
        const CheckSpec *spec = companion->spec;
        int r = buf_printf(out,
                           "Type=oneshot\nSlice=%s\nTimeoutStartSec=%ums\nTimeoutStopSec=1s\n"
                           "KillSignal=SIGKILL\nLogLevelMax=alert\n"
                           "StandardOutput=file:%s\nStandardError=inherit\n",
                           companion->slice, spec->check.timeout_ms + 3000, companion->output);

        if (r == 0 && *companion->user)
                r = buf_printf(out, "User=%s\n", companion->user);
        if (r == 0 && companion->main_pid > 0)
                r = buf_printf(out, "Environment=MAINPID=%d\n", (int)companion->main_pid);
        if (r == 0)
                r = buf_append_string(out, "ExecStart=");
        if (r == 0 && spec->container)
                r = companion_print_value(companion->name, spec->container, true, out);
        if (r == 0 && spec->container)
                r = buf_append_string(out, " ");
        if (r == 0)
                r = companion_print_value(companion->name, spec->check.argument, true, out);
        return r < 0 ? r : buf_append_string(out, "\n");
}

int companion_print_copied(const Companion *companion, Buf *out) {
        int r = 0;

        FOREACH_OPTION (option, companion->settings, NULL, NULL)
                if (r == 0 && is_copied(option))
                        r = companion_print_option(companion->name, option, out);
        return r;
}

int companion_print(const Companion *companion, Buf *out, bool *ret_has_modes) {
        int r = buf_printf(out,
                           "# Written by fleet: runs the command of HealthCheck= (fleet.unit(5)).\n"
                           "[Unit]\nDescription=fleet: health check of %s\nDefaultDependencies=no\n"
                           "JoinsNamespaceOf=%s\nCollectMode=inactive-or-failed\n"
                           "StartLimitIntervalSec=0\n[Service]\n",
                           companion->name, companion->name);

        r = r ?: companion_print_copied(companion, out);
        *ret_has_modes = false;
        for (size_t i = 0; r == 0 && i < SANDBOX_DIRECTORIES; i++)
                r = companion_print_directories(companion, &sandbox_directories[i], out,
                                                ret_has_modes);
        return r < 0 ? r : print_own(companion, out);
}
