/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Modules: parts of the program whose libraries most machines never need, so they are loaded on
 * demand (dlopen(3)). */

#include "lib/base/diag.h"

/* The start of the object that a module exports. */
typedef struct ModuleHead {
        const char *version; /* FLEET_VERSION: a program loads only modules of its own version */
} ModuleHead;

/* Load the module at `path`, which provides `purpose` ("TLS"), and return the object that it
 * exports as `symbol`. The module stays loaded. Returns 0, -ELIBACC if it cannot be loaded, or
 * -ELIBBAD if it is not a module of fleet, or is of another version; errors come with a message. */
[[nodiscard]] int module_load(const ModuleHead **ret_head, const char *path, const char *symbol,
                              const char *purpose, Diag *diag);
