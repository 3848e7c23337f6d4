/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* A unit's companion is the oneshot service that runs its check's command. It copies the unit's process
 * settings, so the command gets the same user, sandbox, limits and environment. Pure. */

#include <sys/types.h>

#include "lib/base/collections/strlist.h"
#include "lib/host/files/check.h"
#include "lib/unit/sandbox.h"

/* The input of companion_print(). All pointers are borrowed. */
typedef struct Companion {
        const char *name; /* the name of the checked unit */
        const CheckSpec *spec;
        const UnitFile *settings; /* the options of the unit's file, then those of its drop-ins */
        const char *user; /* User= as systemd reports it, even a dynamic one; may be empty */
        const char *slice;
        const char *output; /* path of the FIFO */
        pid_t main_pid;     /* 0 = none */
        /* Returns a directory's mode if systemd maps its owner to the dynamic user; otherwise -1. */
        int (*mapped_mode)(const char *path);
} Companion;

/* Append the companion's unit file. Sets `ret_has_modes` if the file contains the present mode of a
 * directory, and so is valid for only one run. Errors as buf_append(). */
[[nodiscard]] int companion_print(const Companion *companion, Buf *out, bool *ret_has_modes);

/* Its parts, for `fleetctl exec`. They use only `name`, `settings` and `mapped_mode`, and
 * have the errors of buf_append(). */

/* Append the options of [Service] that are copied as they are. */
[[nodiscard]] int companion_print_copied(const Companion *companion, Buf *out);

/* Append the mounts and the variable for the unit's directories of one kind. May set `has_modes`. */
[[nodiscard]] int companion_print_directories(const Companion *companion,
                                              const SandboxDirectory *kind, Buf *out,
                                              bool *has_modes);

/* Append only the variable, for the words of that kind's setting. */
[[nodiscard]] int companion_print_variable(const SandboxDirectory *kind, const StrList *words,
                                           Buf *out);

/* Append an option or a value of the unit `name`, expanding the specifiers that would differ in another
 * unit. With `has_escapes`, systemd unescapes the value, so backslashes in the name are doubled. */
[[nodiscard]] int companion_print_option(const char *name, const UnitOption *option, Buf *out);
[[nodiscard]] int companion_print_value(const char *name, const char *value, bool has_escapes,
                                        Buf *out);

/* companion-input.c: reads the input from the machine */

/* Append the options of a unit file or drop-in. Returns 0, or a negative errno with a message. */
[[nodiscard]] int companion_add_settings(UnitFile *settings, const char *path, Diag *diag);

/* For Companion.mapped_mode. */
[[nodiscard]] int companion_mapped_mode(const char *path);
