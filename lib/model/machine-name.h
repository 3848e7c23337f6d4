/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* How text for people names a machine: "web1" by its host name, "web1 (0c1f1a2b)" if that could mean
 * another machine, too, and "0c1f1a2b" if no host name is known. Pure functions. */

#include "lib/model/entity/entity.h"

enum {
        MACHINE_HOSTNAME_MAX = 64, /* bytes shown of a host name; Linux allows no more */
        LIST_HOSTS_MAX = 8,        /* that GET machines may be asked for */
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

/* A name that a record has kept; the short ID if `name` is NULL. */
MachineName machine_name_stored(const char *id, const char *name);

/* Are these the same host name? Case does not count, and NULL is equal to nothing. */
bool machine_hostnames_equal(const char *a, const char *b);

/* Are they the same up to their first dots? Case does not count, and NULL is equal to nothing. */
bool machine_short_hostnames_equal(const char *a, const char *b);

/* The name of a machine among these, which have their facts. It need not be one of them. Linear. */
MachineName machine_name_among(const Machine *machines, size_t n_machines, const char *id);
