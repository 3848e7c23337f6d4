/* SPDX-License-Identifier: Apache-2.0 */

#include "programs/exec/service.h"

#include <ctype.h>
#include <stdio.h>

#include "lib/base/collections/foreach.h"
#include "lib/unit/needs.h"
#include "programs/health/companion.h"

/* Appends a word of ExecStart=, so that systemd passes it on as it is. */
static int print_word(const char *word, Buf *out) {
        int r = buf_append_string(out, " \"");

        for (const unsigned char *c = (const unsigned char *)word; r == 0 && *c; c++)
                if (*c == '%' || *c == '$')
                        r = buf_printf(out, "%c%c", *c, *c);
                else
                        r = buf_printf(out, isprint(*c) && !strchr("\"\\", *c) ? "%c" : "\\x%02x",
                                       *c);
        return r ?: buf_append_string(out, "\"");
}

static int print_podman_exec(const Target *target, const char *id, Buf *out) {
        char flags[128];

        (void)snprintf(flags, sizeof(flags),
                       " --interactive --detach-keys= --env=" COMMAND_VARIABLE "=%s%s", id,
                       target->order.request.terminal ? " --tty --env=TERM" : "");
        return check_print_container(target->settings, flags, out);
}

/* systemd itself would neither search the unit's PATH, nor accept ./manage.py. */
static int print_command(const Target *target, const char *id, Buf *out) {
        const StrList *command = &target->order.request.command;
        _cleanup_(buf_done) Buf start = buf_make(UNIT_FILE_MAX_BYTES);
        int r;

        if (!target_is_container(target))
                r = buf_append_string(&start, "/bin/sh -c 'exec \"$$@\"' sh");
        else if (target->order.is_copy)
                r = container_print_copy(target, id, &start);
        else
                r = print_podman_exec(target, id, &start);
        r = r ?: buf_append_string(out, "ExecStart=");
        r = r ?: companion_print_value(target->service.text, start.data, true, out);
        for (size_t i = 0; r == 0 && i < command->n_items; i++)
                r = print_word(command->items[i], out);
        return r ?: buf_append_string(out, "\n");
}

/* Does the copy need this dependency of its unit? Other services are not started for it. */
static bool is_needed(const Target *target, const char *name) {
        return STREQ_ANY(name, "fleet-dns.service", "fleet-names.service") ||
               (target_is_container(target) && STREQ_ANY(strrchr(name, '-'), "-network.service",
                                                         "-volume.service", "-image.service"));
}

static int print_needs(const Target *target, Buf *out) {
        _cleanup_(strlist_done) StrList names = { 0 };
        const char *service = target->service.text;
        int r = unit_read_words(target->settings, "Unit", "After", service, &names);

        for (size_t i = 0; r == 0 && i < names.n_items; i++)
                if (is_needed(target, names.items[i]))
                        r = buf_printf(out, "Wants=%s\nAfter=%s\n", names.items[i], names.items[i]);
        FOREACH_OPTION (option, target->settings, "Unit", "RequiresMountsFor")
                r = r ?: companion_print_option(service, option, out);
        return r;
}

/* The start limit keeps `systemctl restart` from repeating the command. A oneshot is starting until it
 * has ended, so Before= keeps the unit off the data that the copy has to itself. */
static int print_unit_section(const Target *target, Buf *out) {
        const char *service = target->service.text;
        const bool is_copy = target->order.is_copy;
        int r = buf_printf(out,
                           "# Written by fleet, for fleetctl %s.\n[Unit]\n"
                           "Description=fleet: command %s %s\nDefaultDependencies=no\n"
                           "StartLimitIntervalSec=infinity\nStartLimitBurst=1\n",
                           is_copy ? "run" : "exec", is_copy ? "in a copy of" : "in", service);

        /* A transfer ends the commands that it finds after making its hold. This bars later ones. */
        if (r == 0 && *target->hold)
                r = buf_printf(out, "AssertPathExists=!%s\n", target->hold);
        if (r == 0 && !is_copy)
                return buf_printf(out, "JoinsNamespaceOf=%s\nStopPropagatedFrom=%s\n", service,
                                  service);
        if (r == 0 && target_is_sole_user(target))
                r = buf_printf(out, "Before=%s\nStopPropagatedFrom=%s\n", service, service);
        return r ?: print_needs(target, out);
}

/* With the setting itself, the end of the copy would remove the unit's directory. */
static int print_own_runtime(const Target *target, const SandboxDirectory *kind, Buf *out) {
        _cleanup_(strlist_done) StrList words = { 0 };
        int r = unit_read_words(target->settings, "Service", kind->setting, target->service.text,
                                &words);

        for (size_t i = 0; r == 0 && i < words.n_items; i++)
                r = buf_printf(out, "TemporaryFileSystem=%%t/%.*s:mode=1777\n",
                               (int)strcspn(words.items[i], ":"), words.items[i]);
        return r ?: companion_print_variable(kind, &words, out);
}

/* The directories of a unit that is down may not exist, or belong to an earlier dynamic user. So for a
 * copy, systemd prepares them as for the unit. Those of a running unit must be left as they are. */
static int print_directories(const Target *target, const Companion *companion,
                             const SandboxDirectory *kind, Buf *out) {
        const bool is_copy = target->order.is_copy;
        bool has_modes = false;
        int r = 0;

        if (is_copy && kind->specifier == 't' && !target_is_container(target))
                return print_own_runtime(target, kind, out);
        if (!is_copy || kind->specifier == 't' || streq(target->state, "active"))
                return companion_print_directories(companion, kind, out, &has_modes);
        FOREACH_OPTION (option, target->settings, "Service", NULL)
                if (r == 0 && begins_with(option->name, kind->setting))
                        r = companion_print_option(companion->name, option, out);
        return r;
}

/* Configuration files name credentials by their path, which has the name of the service. */
static int print_credentials(const Target *target, Buf *out) {
        if (target_is_container(target) ||
            !unit_file_has_any(target->settings, "Service", "ImportCredential", "LoadCredential",
                               "LoadCredentialEncrypted", "SetCredential", "SetCredentialEncrypted",
                               NULL))
                return 0;
        return buf_append_string(out, "BindReadOnlyPaths=-%d:/run/credentials/")
                       ?: companion_print_value(target->service.text, "%n\n", true, out);
}

static int print_streams(const Target *target, const Wiring *wiring, Buf *out) {
        const char *terminal = target->order.request.terminal;

        if (terminal)
                return buf_printf(out,
                                  "TTYPath=%s" COMMAND_TERMINAL_LINE "StandardOutput=inherit\n"
                                  "StandardError=inherit\nEnvironment=TERM=%s\n",
                                  wiring->paths[0], terminal);
        return buf_printf(out,
                          "StandardInput=file:%s\nStandardOutput=file:%s\nStandardError=file:%s\n",
                          wiring->paths[0], wiring->paths[1], wiring->paths[2]);
}

/* podman gets no signal: it ends when its container does (command.c), and its helpers must be left to
 * clean up. With the variable, it would label a copy as the unit's container. */
static const char podman_settings[] =
        "Delegate=yes\nKillSignal=SIGCONT\nUnsetEnvironment=PODMAN_SYSTEMD_UNIT\n";

static int print_own(const Target *target, Buf *out) {
        const bool is_container = target_is_container(target);
        int r = buf_printf(out,
                           "Type=oneshot\nSlice=%s\nTimeoutStartSec=infinity\nTimeoutStopSec=%d\n"
                           "IgnoreSIGPIPE=no\n%s",
                           target->slice, COMMAND_STOP_S, is_container ? podman_settings : "");

        if (r == 0 && !is_container && target->order.request.terminal)
                r = buf_append_string(out, "SendSIGHUP=yes\n");
        if (r == 0 && *target->user)
                r = buf_printf(out, "User=%s\n", target->user);
        if (r == 0 && !is_container && !target->order.is_admin)
                r = buf_append_string(out, "NoNewPrivileges=yes\n");
        return r;
}

int service_print(const Target *target, const Wiring *wiring, Buf *out) {
        const Companion companion = { .name = target->service.text,
                                      .settings = target->settings,
                                      .mapped_mode = wiring->mapped_mode };
        int r = print_unit_section(target, out) ?: buf_append_string(out, "[Service]\n");

        r = r ?: companion_print_copied(&companion, out);
        for (size_t i = 0; r == 0 && i < SANDBOX_DIRECTORIES; i++)
                r = print_directories(target, &companion, &sandbox_directories[i], out);
        r = r ?: print_credentials(target, out) ?: print_own(target, out) ?: print_streams(target, wiring, out);
        return r ?: print_command(target, wiring->id, out);
}
