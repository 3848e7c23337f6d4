/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Names= in [X-Fleet]: whether a unit's programs use fleet's resolver, and so can resolve the names in
 * fleet.internal. The functions take the file as its author wrote it. */

#include "lib/unit/unit-file.h"

/* Where the resolver listens (units/fleet-dns.socket.in). */
#define NAMES_ADDRESS           "127.0.0.153"
#define NAMES_CONTAINER_ADDRESS "169.254.255.153"

/* Prefix of the reason reported for a unit that uses the resolver while that cannot be started. */
#define NAMES_REASON "the resolver for fleet.internal does not run: "

/* What a unit asks for. */
typedef enum NamesWish {
        NAMES_UNSET,
        NAMES_DECLINED, /* Names=false */
        NAMES_IMPLIED,  /* by WaitFor=; a unit that cannot use the resolver runs without it */
        NAMES_REQUIRED, /* Names=true */
} NamesWish;

/* Read Names=. A value that is not a boolean counts as false. */
NamesWish names_wish(const UnitFile *file);

/* Should the unit use the resolver? False for a container in a pod, which uses the pod's setting. */
bool names_are_given(const UnitFile *file);

/* Is it a container or pod whose own address must be recorded at each start? */
bool names_need_address(const UnitFile *file);

/* Check Names=. Returns 0, or -EINVAL with the reason. */
[[nodiscard]] int names_check(const UnitFile *file, Diag *diag);

/* Does the unit mention a name in fleet.internal that it will not be able to resolve? If so, `ret_hint`
 * says what to do. */
bool names_are_missed(const UnitFile *file, Diag *ret_hint);

/* Does the unit use the resolver, and read a credential in a command such as ExecStop=? Using the
 * resolver gives the unit a mount namespace, in which systemd may hide the credential from that
 * command. If so, `ret_hint` says what to do. */
bool names_hide_credentials(const UnitFile *file, Diag *ret_hint);
