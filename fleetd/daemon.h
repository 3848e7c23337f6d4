/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The running daemon: agent, engine and API on one loop, over etcd and systemd. */

#include "machine/config/config.h"
#include "machine/state/identity.h"
#include "machine/state/runtime.h"

typedef struct Daemon Daemon;

/* EX_TEMPFAIL of sysexits.h: the error may be temporary, so fleet.service starts fleetd again. */
enum { DAEMON_EXIT_AGAIN = 75 };

/* Run until SIGTERM or SIGINT. Everything is borrowed. A reload replaces the contents of `config`,
 * which was read from `config_path` (NULL = the default file). Logs errors. Returns the exit code
 * of the process: 0 or DAEMON_EXIT_AGAIN. */
[[nodiscard]] int daemon_run(Config *config, const char *config_path, Identity *identity,
                             const Runtime *runtime);
