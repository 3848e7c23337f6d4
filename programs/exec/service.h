/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The oneshot service that runs a command. Like that of a health check, it has the settings of its
 * unit, so systemd gives the command the unit's user, sandbox, limits and environment. Pure. */

#include <limits.h>

#include "lib/model/entity/exec.h"
#include "lib/unit/quadlet.h"

/* Marks the processes of an exec in a container; its value is the command's ID. */
#define COMMAND_VARIABLE "FLEET_EXEC"

/* The name of a copy's container is this, and the command's ID. */
#define COPY_PREFIX "fleet-run-"

/* In the service of a command with a terminal. Only that gets SIGHUP: an interactive shell ignores
 * SIGTERM, but SIGHUP would cut short another program's handler for it. */
#define COMMAND_TERMINAL_LINE "\nStandardInput=tty\n"

enum { COMMAND_STOP_S = 5 /* from the request to end until SIGKILL */ };

/* The unit that a command is for, as this machine has it. */
typedef struct Target {
        ExecOrder order;
        QuadletName service;
        UnitFile *
                settings; /* owned: the options of the service's file, then those of its drop-ins */
        char *user;       /* owned: User= as systemd reports it, even a dynamic one; may be empty */
        char *slice;      /* owned */
        char *state;      /* owned: its ActiveState */
        bool has_data;    /* local data, to which it is tied */
        char hold[PATH_MAX]; /* exists while a transfer keeps the unit off its data; may be empty */
} Target;

/* Is the unit a container? */
static inline bool target_is_container(const Target *target) {
        return quadlet_kind(target->order.unit) == QUADLET_CONTAINER;
}

/* Is the unit neither running nor about to be restarted? */
static inline bool target_is_stopped(const Target *target) {
        return STREQ_ANY(target->state, "inactive", "failed");
}

/* Does the command have the unit's local data to itself? */
static inline bool target_is_sole_user(const Target *target) {
        return target->has_data && !target->order.request.shares_data;
}

/* What a command's service is connected to. Strings are borrowed. */
typedef struct Wiring {
        const char *id;       /* unique on the machine; letters and digits */
        const char *paths[3]; /* of its standard streams; with a terminal, only the first */
        int (*mapped_mode)(const char *path); /* see Companion */
} Wiring;

/* Append the unit file. Errors as buf_append(), and -EINVAL if a container's service does not run
 * podman as the generator has written it. */
[[nodiscard]] int service_print(const Target *target, const Wiring *wiring, Buf *out);

/* container.c: the command line of `podman run` */

/* Split the ExecStart= of a container's service into words, which keep their quotes, escapes and
 * specifiers. Returns 0 or -ENOMEM. */
[[nodiscard]] int container_read_words(const UnitFile *settings, StrList *ret_words);

/* Append the command line of a copy, up to and including the image. Errors as service_print(). */
[[nodiscard]] int container_print_copy(const Target *target, const char *id, Buf *out);

/* Could a container that is created by these words reach into its machine? Options that fleet does not
 * know count as such. Appends the named volumes, which the caller has yet to judge. Returns 0, -ENOMEM,
 * or -EPERM with the reason. */
[[nodiscard]] int container_check_confined(const StrList *words, StrList *volumes, Diag *diag);

/* root.c */

/* Could a command with these settings of a service, as this user, become root on the machine? Looks up
 * users and groups. Returns as container_check_confined(). */
[[nodiscard]] int service_check_confined(const UnitFile *settings, const char *name,
                                         const char *user, Diag *diag);
