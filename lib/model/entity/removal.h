/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The answer to GET removals/MACHINE (docs/api.md): what the cluster would lose with a machine. */

#include "lib/base/collections/strlist.h"
#include "lib/model/json/schema.h"

enum { REMOVAL_UNITS_MAX = 16 /* that are named */ };

/* All is owned. */
typedef struct Removal {
        bool is_member;
        bool is_server;           /* it is the machine that answers */
        bool has_store;           /* as in its record, while it is a member */
        bool has_authority;       /* likewise */
        bool is_store_built_in;   /* some member has the store */
        bool is_store_replicated; /* it is the etcd that fleet runs */
        StrList data;             /* the first units whose local data is there... */
        uint64_t n_data;          /* ...and the number of all */
        uint64_t n_awaited;       /* other machines that have yet to follow a restore */
} Removal;
DECLARE_ENTITY(Removal, removal)
