/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Instances= in the [X-Fleet] section of a template says how many instances it has, or which. Only
 * fleetctl reads the option; it is not stored in the cluster. Pure. */

#include "lib/base/collections/strlist.h"
#include "lib/base/diag.h"
#include "lib/unit/unit-file.h"

enum {
        INSTANCES_MAX = 4096
}; /* of one template; as many as one request can hold (docs/reference/api.md) */

/* "Instances" */
extern const char instances_option[];

/* Append the names of the instances that the last Instances= gives, each once. "Instances=3" gives the
 * instances 1, 2 and 3; any other value is a list of names. Returns 0, or -EINVAL with a message. */
[[nodiscard]] int instances_read(const UnitFile *file, const char *template, StrList *ret_names,
                                 Diag *diag);

/* Append the names of the instances 1 to `n`. Returns as instances_read(). */
[[nodiscard]] int instances_up_to(const char *template, size_t n, StrList *ret_names, Diag *diag);

/* Returns N if `name` is the template's instance N, from 1 to INSTANCES_MAX; otherwise 0. */
size_t instances_number(const char *template, const char *name);

/* Remove Instances= from the file of a template or an instance. The file of any other unit is left
 * unchanged, and the result is false if it has the option. */
bool instances_strip(UnitFile *file, const char *name);
