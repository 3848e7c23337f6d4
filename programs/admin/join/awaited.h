/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Which members of an open cluster have yet to switch to TLS. One that goes away meanwhile is still awaited: it
 * may be rebooting. Anybody can forge the records that this reads, but only to close the plain port early or to
 * delay that. Pure. */

#include "lib/model/entity/access.h"
#include "lib/model/entity/entity.h"

enum { AWAITED_MAX = 400 }; /* more than the built-in store accepts */

/* Add the member to the list, as "ID NAME (ADDRESS)", or remove it if it has switched: it has a key, and serves
 * the API over TLS. Returns 0 or -ENOMEM. */
int awaited_note(StrList *awaited, const Machine *machine, const KeyList *keys);

/* Write the first of them for people: "m2 (10.0.0.2), m3 (10.0.0.3) and 7 more". */
void awaited_format(const StrList *awaited, char *ret_text, size_t n_bytes);
