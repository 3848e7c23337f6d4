/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Finds what the sandbox of a service (systemd.exec(5)) denies to its commands and its clients, as
 * far as its file shows. In doubt, or if memory runs out, these functions find nothing. Pure. */

#include "lib/unit/unit-file.h"

/* A setting that is in the way. */
typedef struct SandboxRule {
        const char *setting;   /* such as "NoExecPaths" */
        const char *exception; /* the setting that lets a path through; NULL if there is none */
} SandboxRule;

/* The rule that keeps a command from reading this absolute path, or from executing it; static, or
 * NULL. */
const SandboxRule *sandbox_forbids(const UnitFile *file, const char *path, bool executes);

/* The name of the setting that gives the service a network of its own, or NULL. */
const char *sandbox_own_network(const UnitFile *file);

/* Does IPAddressDeny= drop all packets but, at most, those of the loopback? */
bool sandbox_denies_network(const UnitFile *file);

/* Does systemd empty a file of standard output or error before each command ("truncate:")? */
bool sandbox_truncates_output(const UnitFile *file);

/* Could one more command after ExecStart= undo what the program has done? Before each command, systemd
 * resets the owners and modes of the service's directories, and empties a file of "truncate:". */
bool sandbox_resets_files(const UnitFile *file);

/* A kind of directory that systemd makes for a service. */
typedef struct SandboxDirectory {
        char setting[24];  /* such as "StateDirectory"; that of its mode adds "Mode" */
        char variable[24]; /* in the environment */
        char specifier;    /* of the parent */
        char parent[12];   /* for the system's service manager */
} SandboxDirectory;

/* The number of kinds. */
enum { SANDBOX_DIRECTORIES = 5 };

/* All kinds. systemd sets their modes before each command, except for ConfigurationDirectory=. */
extern const SandboxDirectory sandbox_directories[SANDBOX_DIRECTORIES];
