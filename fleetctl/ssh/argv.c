/* SPDX-License-Identifier: Apache-2.0 */

/* Builds the arguments for ssh. A text may be interpreted up to three times: ssh splits option
 * values into words, expands percent tokens in them, and passes some to a shell. Each text is
 * quoted for all of its readers. Host names appear in places that cannot be quoted, so they are
 * checked instead. */

#include "fleetctl/ssh/argv.h"

#include <assert.h>
#include <inttypes.h>

#include "fleetctl/alloc/alloc.h"
#include "lib/base/address.h"
#include "lib/base/macro.h"

enum {
        HOST_MAX_BYTES = 255, /* RFC 1035 */
        MS_PER_S = 1000,
};

void ssh_host_done(SshHost *host) {
        free_text(host->name);
        *host = (SshHost){ 0 };
}

int ssh_host_check(const char *name, Diag *diag) {
        static const char allowed[] =
                "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"
                "-._:";

        if (strchr(name, '@'))
                return diag_set(diag, -EINVAL,
                                "\"%s\" is not a host: the user is named with --ssh-username",
                                name);
        if (name[0] == '\0' || name[0] == '-' || strlen(name) > HOST_MAX_BYTES ||
            name[strspn(name, allowed)] != '\0')
                return diag_set(diag, -EINVAL, "\"%.*s\" is not a host name or address",
                                HOST_MAX_BYTES, name);
        return 0;
}

int ssh_host_parse(const char *text, SshHost *ret_host, Diag *diag) {
        AddressParts parts;
        int r;

        if (!address_split(text, strlen(text), &parts))
                return diag_set(diag, -EINVAL, "\"%s\" names no port from 1 to %d: HOST[:PORT]",
                                text, UINT16_MAX);
        r = ssh_host_check(parts.host, diag);
        if (r == 0)
                *ret_host = (SshHost){ xstrdup(parts.host), parts.port };
        return r;
}

/* --- words */

int shell_quote(Buf *out, const char *word) {
        int r = buf_append_string(out, "'");

        for (; r == 0 && *word; word++)
                r = *word == '\'' ? buf_append_string(out, "'\\''") : buf_append(out, word, 1);
        return r < 0 ? r : buf_append_string(out, "'");
}

int shell_quote_all(Buf *out, const StrList *words) {
        static const char plain[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"
                                    "-._:/@=+,";
        int r = 0;

        for (size_t i = 0; r == 0 && i < words->n_items; i++) {
                const char *word = words->items[i];

                r = buf_append_string(out, i > 0 ? " " : "");
                if (r == 0)
                        r = *word && !word[strspn(word, plain)] ? buf_append_string(out, word)
                                                                : shell_quote(out, word);
        }
        return r;
}

/* Appends a word for the shell that runs an option's value. Each '%' is doubled, because ssh
 * expands tokens first. */
static void append_shell_word(Buf *out, const char *word) {
        _cleanup_(buf_done) Buf quoted = xbuf_make();

        must(shell_quote(&quoted, word));
        for (const char *c = quoted.data; *c; c++)
                xbuf_printf(out, *c == '%' ? "%%%%" : "%c", *c);
}

/* --- arguments */

static void add_option(StrList *argv, const char *setting) {
        xstrlist_add(argv, "-o");
        xstrlist_add(argv, setting);
}

static void add_options(StrList *argv, const char *const *settings) {
        for (; *settings; settings++)
                add_option(argv, *settings);
}

/* The path is quoted so that ssh reads it as one word, with '%' escaped. */
static void add_path_option(StrList *argv, const char *name, const char *path) {
        _cleanup_(buf_done) Buf value = xbuf_make();

        xbuf_printf(&value, "%s=\"", name);
        for (; *path; path++) {
                if (strchr("\"\\%", *path))
                        xbuf_append_string(&value, *path == '%' ? "%" : "\\");
                xbuf_append(&value, path, 1);
        }
        xbuf_append_string(&value, "\"");
        add_option(argv, value.data);
}

/* With `any_host_key`, no key is checked or stored, and LogLevel=ERROR hides ssh's false message that a
 * key was "added". */
static void add_key_checks(const SshCall *call, StrList *argv) {
        static const char *const unchecked[] = { "StrictHostKeyChecking=no",
                                                 "UserKnownHostsFile=/dev/null",
                                                 "GlobalKnownHostsFile=/dev/null", "LogLevel=ERROR",
                                                 NULL };

        if (call->any_host_key) {
                add_options(argv, unchecked);
                return;
        }
        add_option(argv, "StrictHostKeyChecking=ask");
        add_path_option(argv, "UserKnownHostsFile", call->known_hosts_file);
}

/* Sends a session through the tunnel: its ProxyCommand is another ssh that uses the tunnel's master. */
static void add_proxy(const SshCall *call, StrList *argv) {
        _cleanup_(buf_done) Buf value = xbuf_make();
        _cleanup_(strlist_done) StrList words = { 0 };
        const SshCall proxy = {
                .purpose = SSH_FORWARD,
                .host = call->via,
                .control_path = call->control_path,
                .target = "%",
        };

        (void)ssh_argv(&proxy, &words); /* if a word is too long, so is the whole value */
        xbuf_append_string(&value, "ProxyCommand=");
        for (size_t i = 0; i < words.n_items; i++) {
                if (streq(words.items[i], "%"))
                        xbuf_append_string(&value, "[%h]:%p");
                else
                        append_shell_word(&value, words.items[i]);
                xbuf_append_string(&value, " ");
        }
        add_option(argv, value.data);
}

/* ssh's exit code 255 may be its own or that of the remote command. A file that ssh creates once it
 * is connected tells them apart. */
static void add_marker(const SshCall *call, StrList *argv) {
        _cleanup_(buf_done) Buf value = xbuf_make();

        xbuf_append_string(&value, "LocalCommand=touch ");
        append_shell_word(&value, call->marker);
        add_option(argv, "PermitLocalCommand=yes");
        add_option(argv, value.data);
}

static void add_session(const SshCall *call, StrList *argv) {
        xstrlist_add(argv, call->has_terminal ? "-t" : "-T");
        if (call->forward_agent)
                xstrlist_add(argv, "-A");
        if (call->via)
                add_proxy(call, argv);
        if (call->marker)
                add_marker(call, argv);
        if (call->command)
                add_option(argv, "RemoteCommand=none");
}

static void add_master(const SshCall *call, StrList *argv) {
        static const char *const settings[] = { "ControlMaster=yes",     "ControlPersist=no",
                                                "RemoteCommand=none",    "ClearAllForwardings=yes",
                                                "ForwardAgent=no",       "ForwardX11=no",
                                                "PermitLocalCommand=no", NULL };

        xstrlist_add(argv, "-N");
        add_options(argv, settings);
        add_path_option(argv, "ControlPath", call->control_path);
}

/* If the master is gone, ssh would open a connection of its own and ask questions. A proxy command
 * that fails prevents that. */
static void add_over_master(const SshCall *call, StrList *argv) {
        static const char *const settings[] = { "ControlMaster=no",   "BatchMode=yes",
                                                "ProxyCommand=false", "RemoteCommand=none",
                                                "LogLevel=ERROR",     NULL };

        add_options(argv, settings);
        add_path_option(argv, "ControlPath", call->control_path);
        if (call->purpose == SSH_FORWARD) {
                xstrlist_add(argv, "-W");
                xstrlist_add(argv, call->target);
        }
        if (call->purpose == SSH_CHANNEL)
                xstrlist_add(argv, "-T");
}

static void add_connection(const SshCall *call, StrList *argv) {
        /* ssh gives up one interval after the last probe. TCP alone would take two hours. */
        static const char *const probes[] = { "ServerAliveInterval=15", "ServerAliveCountMax=2",
                                              NULL };

        add_key_checks(call, argv);
        /* ssh takes whole seconds, and at least one. */
        xstrlist_add(argv, "-o");
        xstrlist_addf(argv, "ConnectTimeout=%" PRIu64,
                      (call->timeout_ms + MS_PER_S - 1) / MS_PER_S);
        if (call->probes_host)
                add_options(argv, probes);
        if (call->user) {
                xstrlist_add(argv, "-l");
                xstrlist_add(argv, call->user);
        }
        if (call->host->port)
                xstrlist_addf(argv, "-p%u", (unsigned)call->host->port);
        if (call->purpose == SSH_MASTER)
                add_master(call, argv);
        else
                add_session(call, argv);
}

int ssh_argv(const SshCall *call, StrList *argv) {
        assert(call->host && call->host->name);

        xstrlist_add(argv, "ssh");
        if (call->purpose == SSH_SESSION || call->purpose == SSH_MASTER)
                add_connection(call, argv);
        else
                add_over_master(call, argv);
        if (call->is_batch)
                add_option(argv, "BatchMode=yes");

        /* After "--", neither the host nor what follows it can be read as an option. */
        xstrlist_add(argv, "--");
        xstrlist_add(argv, call->host->name);
        if (call->command)
                xstrlist_add(argv, call->command);

        for (size_t i = 0; i < argv->n_items; i++)
                if (strlen(argv->items[i]) > SSH_TEXT_MAX_BYTES)
                        return -ENOBUFS;
        return 0;
}

/* --- configuration */

int ssh_config_text(const char *home, Buf *text) {
        int r = buf_append_string(text, "Include \"");

        for (const char *c = home; r == 0 && *c; c++)
                r = buf_printf(text, strchr("\"\\*?[", *c) ? "\\%c" : "%c", *c);
        return r
                       ?: buf_printf(text,
                                     "/.ssh/config\"\nInclude \"/etc/ssh/ssh_config\"\nUser %s\n",
                                     ssh_default_user);
}
