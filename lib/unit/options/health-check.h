/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* HealthCheck= and its settings in [X-Fleet] (fleet.unit(5)). */

#include <netinet/in.h>
#include <stdint.h>

#include "lib/unit/unit-file.h"

/* How the reason of a unit begins while its check fails. A daemon recognises that of its predecessor
 * by it. */
#define HEALTH_CHECK_REASON "its health check fails: "

enum {
        HEALTH_CHECK_MAX_BYTES = 1000,     /* of the value of HealthCheck= */
        HEALTH_CHECK_NAME_MAX_BYTES = 200, /* of a unit; leaves room for derived names */
};

/* What is checked. The numbers of this enum and the next are in files that outlive an upgrade. */
typedef enum HealthCheckKind {
        HEALTH_CHECK_NONE,
        HEALTH_CHECK_TCP,
        HEALTH_CHECK_HTTP,
        HEALTH_CHECK_EXEC,
} HealthCheckKind;

/* Where a check connects to. */
typedef enum HealthCheckPlace {
        HEALTH_CHECK_ANNOUNCED, /* the machine's address */
        HEALTH_CHECK_LOCAL,     /* that, or else the loopback: the port is not announced */
        HEALTH_CHECK_CONTAINER, /* the container's own address */
} HealthCheckPlace;

/* The check of one unit, with the defaults filled in. */
typedef struct HealthCheck {
        HealthCheckKind kind;
        HealthCheckPlace place;
        uint16_t port;
        char address[INET6_ADDRSTRLEN]; /* in place of the machine's, by PublishPort=; or empty */
        const char *argument; /* owned; the path, or the command with specifiers; NULL for tcp */
        uint32_t interval_ms;
        uint32_t timeout_ms;
        uint32_t n_failures; /* in a row, after which the check is failing */
        bool restarts;       /* HealthCheckAction=restart */
} HealthCheck;

/* Does the file have HealthCheck=, valid or not? */
bool health_check_is_set(const UnitFile *file);

/* Does it ask for a failing unit to be restarted? */
bool health_check_restarts(const UnitFile *file);

/* Read and validate the check of the unit `name`; its kind is HEALTH_CHECK_NONE if there is none.
 * For a template, or if `name` is NULL, what depends on specifiers is left out. Returns 0, -ENOMEM,
 * or -EINVAL with the reason in `diag` (may be NULL). Call health_check_done() in any case. */
int health_check_read(const UnitFile *file, const char *name, HealthCheck *ret_check, Diag *diag);

/* The same, only to validate. */
int health_check_validate(const UnitFile *file, const char *name, Diag *diag);

/* Does the unit's sandbox seem to forbid its probes? Then `ret_hint` names the setting, and what to
 * do. */
bool health_check_find_obstacle(const UnitFile *file, const HealthCheck *check, Diag *ret_hint);

/* Free and zero. */
void health_check_done(HealthCheck *check);

/* Do the files differ in what is checked, or in what follows from a failure? Such a change needs a
 * restart, so that the new check gates it. The times and the count do not. */
bool health_check_differs(const UnitFile *a, const UnitFile *b);
