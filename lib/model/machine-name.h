/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* How messages name a machine: "web1" by its host name, "web1 (0c1f1a2b)" if that could also mean
 * another machine, and "0c1f1a2b" if no host name is known. Pure functions. */

#include "lib/model/entity/entity.h"

enum {
        MACHINE_HOSTNAME_MAX = 64, /* bytes shown of a host name; Linux allows no more */
        LIST_HOSTS_MAX = 8,        /* most host names that one GET machines may ask for */
        MACHINE_NAME_BYTES = MACHINE_HOSTNAME_MAX + sizeof(" (0c1f1a2b)"),
};

/* Returned by value, so `machine_name(...).text` can be an argument of printf(). It lasts until the end
 * of that statement: to keep it, keep the MachineName. */
typedef struct MachineName {
        char text[MACHINE_NAME_BYTES];
} MachineName;

/* The name of a machine, in printable ASCII. `hostname` may be NULL. `is_shared`: another machine has
 * the same host name. */
MachineName machine_name(const char *id, const char *hostname, bool is_shared);

/* The name that a record has stored for a machine, or the short ID if `name` is NULL. */
MachineName machine_name_stored(const char *id, const char *name);

/* Are these the same host name? Case is ignored; false if either is NULL. */
bool machine_hostnames_equal(const char *a, const char *b);

/* Are these host names the same up to their first dots? Case is ignored; false if either is NULL. */
bool machine_short_hostnames_equal(const char *a, const char *b);

/* Name machine `id` by the host names in the facts of `machines`, which may lack it. Linear time. */
MachineName machine_name_among(const Machine *machines, size_t n_machines, const char *id);
