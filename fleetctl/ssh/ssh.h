/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* SSH with the system's OpenSSH client (sections 2.1 and 3 of tests/compatibility.md): runs commands
 * and logins on machines, and connects to the API through a tunnel. ssh itself handles keys,
 * agents, certificates, ~/.ssh/config and jump hosts; fleetctl's flags are added to that. */

#include <stdint.h>

#include "fleetctl/client/http/http.h"
#include "fleetctl/options/options.h"
#include "fleetctl/ssh/child.h"
#include "lib/base/diag.h"
#include "lib/base/macro.h"

typedef struct Ssh Ssh;

/* Prepare for connections; this does not connect yet. `options` is borrowed. Returns 0, or a
 * negative errno with a message, for example if --tunnel names no host or the private folder cannot
 * be created. */
[[nodiscard]] int ssh_new(const Options *options, Ssh **ret_ssh, Diag *diag);

/* Close the tunnel. Takes NULL; returns NULL. */
Ssh *ssh_free(Ssh *ssh);
DEFINE_CLEANUP(Ssh, ssh_free)

/* Connect to the host of --tunnel, unless already connected, and let the user answer ssh's
 * questions. Returns 0, or a negative errno with a message. */
[[nodiscard]] int ssh_open_tunnel(Ssh *ssh, Diag *diag);

/* The relay that carries API connections through the tunnel. Owned by `ssh`. */
HttpTunnel *ssh_relay(Ssh *ssh);

/* After fork(2): prepare this process for ssh_run(). It shares the parent's tunnel, and the parent
 * answers ssh's questions. End with scratch_close() instead of ssh_free(). Returns as ssh_new(). */
[[nodiscard]] int ssh_fork(Ssh *ssh, Diag *diag);

/* The listener for ssh's questions, including those from forked processes. Owned by `ssh`. */
Ask *ssh_ask(Ssh *ssh);

/* A command or login on a machine. --ssh-port and --forward-agent apply to it. */
typedef struct SshJob {
        const char *address; /* of the machine; reached through the tunnel, if any */
        const char *command; /* for the remote shell; NULL = log in */
        Escaper *escaper;    /* filters the output; NULL = print it unfiltered */
        bool has_terminal;   /* request a terminal on the remote host */
        bool leaves_stdin;   /* the command does not read our stdin */
        bool probes_host;    /* end with SSH_FAILED once the machine has not answered for 45 s */
        bool is_batch;       /* fail rather than ask the user */
} SshJob;

/* Run the job and wait until it ends. Returns its exit code, 0 for a login that succeeded, 128 + N
 * if signal N ended it, or a negative errno with a message. If there was no connection, ssh has
 * already printed the cause on stderr. */
[[nodiscard]] int ssh_run(Ssh *ssh, const SshJob *job, Diag *diag);
