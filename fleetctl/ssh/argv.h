/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Builds command lines for the OpenSSH client and quotes words for a remote shell (section 3 of
 * tests/compatibility.md, SSH transport). All functions are pure; ssh.h runs the commands. */

#include <stdint.h>

#include "lib/base/buf.h"
#include "lib/base/collections/strlist.h"
#include "lib/base/diag.h"

enum { SSH_TEXT_MAX_BYTES = 128 * 1024 }; /* per argument: the kernel's limit, execve(2) */
enum { SSH_FAILED = 255 };                /* ssh's exit code for its own failures, ssh(1) */

/* The user name if neither a flag nor ssh's configuration gives one. */
static const char ssh_default_user[] = "core";

/* A host to connect to. A parsed one owns its name; a zeroed one is empty. */
typedef struct SshHost {
        const char *name; /* name or address, checked by ssh_host_check() */
        uint32_t port;    /* 0 = as configured for ssh, 22 by default */
} SshHost;

/* Free the members and zero them. */
void ssh_host_done(SshHost *host);

/* Parse "HOST", "HOST:PORT", "[IPV6]", "[IPV6]:PORT" or a bare IPv6 address. Returns 0, or
 * -EINVAL with a message. */
[[nodiscard]] int ssh_host_parse(const char *text, SshHost *ret_host, Diag *diag);

/* Check that this can only be a host name or address, and means nothing else to ssh or a shell.
 * Returns 0, or -EINVAL with a message. */
[[nodiscard]] int ssh_host_check(const char *name, Diag *diag);

/* The purpose of a connection. */
typedef enum SshPurpose {
        SSH_SESSION, /* a command or a login */
        SSH_MASTER,  /* a connection for others to share (ssh_config(5), ControlMaster) */
        SSH_CHANNEL, /* a command, over a master */
        SSH_FORWARD, /* a TCP connection from the remote host, over a master */
} SshPurpose;

/* One run of ssh. Strings are borrowed, and NULL if not needed. */
typedef struct SshCall {
        SshPurpose purpose;
        const SshHost *host;
        const char *user;             /* NULL = as configured for ssh */
        const char *known_hosts_file; /* path */
        bool any_host_key;            /* neither check nor store host keys */
        uint64_t timeout_ms;          /* limit for establishing the connection */
        const char *control_path;     /* the master's socket; a session connects through it */
        const SshHost *via;           /* the master's host, for a session through it */
        const char *marker;           /* session: a file that ssh creates once it is connected */
        bool forward_agent;           /* session */
        bool has_terminal;            /* session: request a terminal on the remote host */
        bool probes_host;             /* session, master: end after 45 s without an answer */
        bool is_batch;                /* session: fail rather than ask the user */
        const char *command;          /* session, channel: for the remote shell; NULL = log in */
        const char *target;           /* forward: HOST:PORT, as seen from the remote host */
} SshCall;

/* Append ssh's argv. Returns 0, or -ENOBUFS if an argument exceeds the kernel's limit. */
[[nodiscard]] int ssh_argv(const SshCall *call, StrList *argv);

/* Append a configuration file for ssh -F. It includes the configuration of the user and of the
 * system, then sets ssh_default_user. The first setting wins in ssh, so a User that they configured
 * takes precedence. `home` is the user's home directory. Errors as buf_append(). */
[[nodiscard]] int ssh_config_text(const char *home, Buf *text);

/* Append `word`, quoted so that a POSIX shell reads it unchanged. Errors as buf_append(). */
[[nodiscard]] int shell_quote(Buf *out, const char *word);

/* Append words separated by blanks, quoting those that need it. Errors as buf_append(). */
[[nodiscard]] int shell_quote_all(Buf *out, const StrList *words);
