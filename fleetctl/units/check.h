/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Finds what in a unit file will not do what its author meant, as far as fleet can tell. Pure. */

#include "lib/base/collections/strlist.h"
#include "lib/unit/unit-file.h"

enum { UNIT_CHECK_MAX_FINDINGS = 100 }; /* per file; nobody reads more */

/* Append to `ret_findings` what in a unit of this name is accepted but has no effect: unknown options
 * in [X-Fleet] (with the message of section 2.6 of tests/compatibility.md, after "Unit NAME: "),
 * section names that resemble known ones, both with suggestions, names in [Install]
 * that systemd refuses, and the first line that is not an option. */
void unit_check_spelling(const char *name, const UnitFile *file, StrList *ret_findings);

/* Append to `ret_warnings` what suggests that a Quadlet file will not work in a cluster as it did
 * elsewhere: signs that it was written for rootless podman, an image from a file that fleet does not
 * take, and relative paths that no File= matches. These are only warnings. */
void unit_check_warnings(const char *name, const UnitFile *file, StrList *ret_warnings);

/* Append the findings of unit_check_spelling() and everything else that is wrong with a unit of this
 * name: what the server would refuse, and values in [X-Fleet] that can never apply. */
void unit_check(const char *name, const UnitFile *file, StrList *ret_findings);
