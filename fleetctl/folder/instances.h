/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Instances= in the [X-Fleet] section of a template: how many instances it has, or which. It is for
 * fleetctl, and not part of what the cluster stores. Pure. */

#include "lib/base/collections/strlist.h"
#include "lib/base/diag.h"
#include "lib/unit/unit-file.h"

enum { INSTANCES_MAX = 4096 }; /* of one template; as many as one request can hold (docs/api.md) */

/* "Instances" */
extern const char instances_option[];

/* Append the names of the units that Instances= stands for, each once. The last one counts.
 * "Instances=3" gives the instances 1, 2 and 3; anything else but a number is a list of names.
 * Returns 0, or -EINVAL with a message. */
int instances_read(const UnitFile *file, const char *template, StrList *ret_names, Diag *diag);

/* Append the names of the instances 1 to `n`. Returns as instances_read(). */
int instances_up_to(const char *template, size_t n, StrList *ret_names, Diag *diag);

/* Which of the template's instances 1 to INSTANCES_MAX is this unit? 0 if it is none of them. */
size_t instances_number(const char *template, const char *name);

/* Remove Instances= from the file of a template or an instance. Returns false if it is that of
 * another unit, and has this option: it stays. */
bool instances_strip(UnitFile *file, const char *name);
