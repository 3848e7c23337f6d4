/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Names= in [X-Fleet]: whether a unit's programs ask fleet's resolver. The functions take the file as
 * its author wrote it. */

#include "lib/unit/unit-file.h"

/* Where the resolver listens (units/fleet-dns.socket.in). */
#define NAMES_ADDRESS           "127.0.0.153"
#define NAMES_CONTAINER_ADDRESS "169.254.255.153"

/* Begins the reason of a unit that has the names while the resolver cannot be started. */
#define NAMES_REASON "the resolver for fleet.internal does not run: "

/* What a unit asks for. */
typedef enum NamesWish {
        NAMES_UNSET,
        NAMES_DECLINED, /* Names=false */
        NAMES_IMPLIED,  /* by WaitFor=: a unit that cannot have them runs without */
        NAMES_REQUIRED, /* Names=true */
} NamesWish;

/* Read it. A value that is not a boolean counts as false. */
NamesWish names_wish(const UnitFile *file);

/* Is the unit to be pointed at the resolver? Never a container in a pod, which uses its pod's. */
bool names_are_given(const UnitFile *file);

/* Is it a container or pod whose own address must be recorded at each start? */
bool names_need_address(const UnitFile *file);

/* Check Names=. Returns 0, or -EINVAL with the reason. */
int names_check(const UnitFile *file, Diag *diag);

/* Does the unit mention one of fleet's names, and will not be able to resolve it? Then `ret_hint` says
 * what to do. */
bool names_are_missed(const UnitFile *file, Diag *ret_hint);

/* Is the unit given the names, and does it read a credential in a command from which systemd then hides
 * it? Likewise. */
bool names_hide_credentials(const UnitFile *file, Diag *ret_hint);
