/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* HealthCheck= and its settings in [X-Fleet] (fleet.unit(5)). */

#include <netinet/in.h>
#include <stdint.h>

#include "lib/unit/options/domain.h"
#include "lib/unit/unit-file.h"

/* Prefix of the reason that is reported for a unit while its check fails. */
#define HEALTH_CHECK_REASON "its health check fails: "

enum {
        HEALTH_CHECK_MAX_BYTES = 1000,     /* of the value of HealthCheck= */
        HEALTH_CHECK_NAME_MAX_BYTES = 200, /* of a unit's name; leaves room for derived names */
};

/* What is checked. Do not renumber this enum or the next: files keep the values over an upgrade. */
typedef enum HealthCheckKind {
        HEALTH_CHECK_NONE,
        HEALTH_CHECK_TCP,
        HEALTH_CHECK_HTTP,
        HEALTH_CHECK_EXEC,
        HEALTH_CHECK_PODMAN, /* the container's own command, as podman has it */
} HealthCheckKind;

/* Where a check connects to. */
typedef enum HealthCheckPlace {
        HEALTH_CHECK_ANNOUNCED, /* the machine's address */
        HEALTH_CHECK_LOCAL,     /* for a port not in Port=: that address, or else the loopback */
        HEALTH_CHECK_CONTAINER, /* the container's own address */
} HealthCheckPlace;

/* The check of one unit, with the defaults filled in. */
typedef struct HealthCheck {
        HealthCheckKind kind;
        HealthCheckPlace place;
        uint16_t port;
        char address[INET6_ADDRSTRLEN]; /* from PublishPort=, replaces the machine's; or empty */
        const char *argument; /* owned; the path, or the command with specifiers; NULL for tcp */
        char host[DOMAIN_HOST_BYTES]; /* the domain that leads to `port`, or empty */
        uint32_t interval_ms;
        uint32_t timeout_ms;
        uint32_t n_failures; /* failures in a row after which the check counts as failing */
        bool restarts;       /* HealthCheckAction=restart */
        /* HEALTH_CHECK_PODMAN: how long after its start a container may take to pass; 0 = no limit. */
        uint32_t grace_ms;
} HealthCheck;

/* Does the file have HealthCheck=, valid or not? */
bool health_check_is_set(const UnitFile *file);

/* Does the file ask for a restart of the unit when its check fails? */
bool health_check_restarts(const UnitFile *file);

/* Read and validate the check of the unit `name`; its kind is HEALTH_CHECK_NONE if there is none.
 * For a template, or if `name` is NULL, what depends on specifiers is left out. Returns 0, -ENOMEM,
 * or -EINVAL with the reason in `diag` (may be NULL). Call health_check_done() in any case. */
[[nodiscard]] int health_check_read(const UnitFile *file, const char *name, HealthCheck *ret_check,
                                    Diag *diag);

/* Read the check that a container has from podman's options. Returns false if it has none, or has
 * HealthCheck=, which takes its place. `ret_check` owns no memory. */
bool health_check_read_podman(const UnitFile *file, const char *name, HealthCheck *ret_check);

/* Like health_check_read(), but only validates. */
[[nodiscard]] int health_check_validate(const UnitFile *file, const char *name, Diag *diag);

/* Does the unit's sandbox seem to keep the check from working? If so, `ret_hint` names the setting, and
 * what to do. */
bool health_check_find_obstacle(const UnitFile *file, const HealthCheck *check, Diag *ret_hint);

/* Does the check test something else than what the entry sends requests to? Then `ret_hint` says so. */
bool health_check_misses_domain(const UnitFile *file, const char *name, Diag *ret_hint);

/* Free and zero. */
void health_check_done(HealthCheck *check);

/* Do the files differ in what is checked, or in the action on failure? Such a change needs a restart,
 * so that the unit must pass the new check. Changes of the times or of the failure count do not. */
bool health_check_differs(const UnitFile *a, const UnitFile *b);
