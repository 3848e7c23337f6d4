/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Finds what the sandbox of a service (systemd.exec(5)) denies to its commands and its clients, as
 * far as its file shows. In doubt, or if memory runs out, these functions find nothing. Pure. */

#include "lib/unit/unit-file.h"

/* A sandbox setting that denies access to a path. */
typedef struct SandboxRule {
        const char *setting;   /* such as "NoExecPaths" */
        const char *exception; /* the setting that lets a path through; NULL if there is none */
} SandboxRule;

/* The rule that keeps a command from reading this absolute path or, if `executes`, from executing it.
 * Static; NULL if there is none. */
const SandboxRule *sandbox_forbids(const UnitFile *file, const char *path, bool executes);

/* The name of the setting that gives the service a network of its own, or NULL. */
const char *sandbox_own_network(const UnitFile *file);

/* Does the service keep the user of the system's service manager? */
bool sandbox_runs_as_root(const UnitFile *file);

/* Does IPAddressDeny= block all traffic, except perhaps that of localhost? */
bool sandbox_denies_network(const UnitFile *file);

/* Is StandardOutput= or StandardError= a "truncate:" file, emptied before each command? */
bool sandbox_truncates_output(const UnitFile *file);

/* Could running another command after ExecStart= undo the program's work? Before each command, systemd
 * resets the owners and modes of the service's directories, and empties "truncate:" files. */
bool sandbox_resets_files(const UnitFile *file);

/* A kind of directory that systemd makes for a service. */
typedef struct SandboxDirectory {
        char setting[24];  /* such as "StateDirectory"; with "Mode" appended, it sets the mode */
        char variable[24]; /* environment variable that has the directory's path */
        char specifier;    /* the letter that, after '%', stands for `parent` */
        char parent[12];   /* where the system's service manager creates such directories */
} SandboxDirectory;

/* The number of kinds. */
enum { SANDBOX_DIRECTORIES = 5 };

/* All kinds. systemd sets their modes before each command, except for ConfigurationDirectory=. */
extern const SandboxDirectory sandbox_directories[SANDBOX_DIRECTORIES];
