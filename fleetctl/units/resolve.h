/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Resolves a command's words in this cluster: a name means itself, a pattern all units that
 * match. */

#include <stdbool.h>

#include "fleetctl/client/client.h"
#include "lib/base/collections/strlist.h"
#include "lib/base/diag.h"

/* The selected units. A zeroed one is empty. */
typedef struct Resolved {
        StrList names;     /* each once, in the order of the words; matches in byte order */
        StrList paths;     /* parallel: where each unit's file would be */
        bool *is_match;    /* owned, parallel: did only a pattern select the unit? */
        StrList unmatched; /* patterns that match no unit, as typed */
        Page listed; /* the cluster's units that may be meant, sorted, if they have been read */
        bool is_listed;
        Unit *units; /* owned, parallel; NULL until resolved_read_units() */
} Resolved;

/* Free everything and zero the struct. */
void resolved_done(Resolved *resolved);

/* Resolve the words of a command line. The list of units is read only if a word is a pattern. A
 * name may be invalid as a unit name. Returns 0, or a negative errno with a message. The caller calls
 * resolved_done(), even after an error. */
int resolve_words(Client *client, const StrList *words, Resolved *ret_resolved, Diag *diag);

/* Read the units into `units`. Call this only once. A unit that the
 * cluster does not have, or whose name is invalid, stays zeroed. For very many names the whole list
 * is read, which is faster. The caller may take them. Returns as
 * client_get_units(). */
int resolved_read_units(Resolved *resolved, Client *client, Diag *diag);

/* Drop the units that only a pattern selected and for which `is_unwanted` returns true. Their
 * patterns still count as matched. */
void resolved_drop_matches(Resolved *resolved, bool (*is_unwanted)(const char *name));
