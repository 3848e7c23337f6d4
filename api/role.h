/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* What a client of the API may do (docs/access.md). */

/* Each role includes those before it. */
typedef enum Role {
        ROLE_NONE,
        ROLE_VIEW,    /* reads */
        ROLE_OPERATE, /* starts, stops and restarts stored units; sends no content */
        ROLE_ADMIN,   /* does everything, and so is root on every machine */
        _ROLE_MAX,
} Role;
