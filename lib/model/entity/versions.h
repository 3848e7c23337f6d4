/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The answer of GET versions/NAME (docs/reference/api.md): the latest contents of a unit. */

#include <stdint.h>

#include "lib/base/collections/strlist.h"
#include "lib/model/json/schema.h"
#include "lib/unit/unit-file.h"

/* One content. Strings are owned. */
typedef struct UnitVersion {
        char hash[UNIT_HASH_BYTES];
        const char *by;    /* who submitted it, or NULL */
        uint64_t at_s;     /* when it was submitted, in seconds since the epoch; 0 = not known */
        bool has_failed;   /* an update to it has failed */
        bool is_untried;   /* as in Version */
        UnitFile *options; /* the content, or NULL if the store no longer has it */
} UnitVersion;

/* The versions of one unit, newest first. */
typedef struct UnitVersions {
        const char *name;
        const char *set;       /* or NULL */
        const char *asked_by;  /* who made the last request, or NULL */
        const char *asked_for; /* the desired state that `asked_by` requested, or NULL */
        UnitVersion *versions; /* owned array */
        size_t n_versions;
} UnitVersions;
DECLARE_ENTITY(UnitVersions, unit_versions)

/* The body of PUT versions/NAME: how an update to one content has ended. */
typedef struct VersionVerdict {
        char hash[UNIT_HASH_BYTES];
        bool has_failed;
        bool has_started;  /* the last start of a global unit has passed; see Unit.left_down */
        StrList left_down; /* with `has_started`, the new list; then `hash` may be empty */
} VersionVerdict;
DECLARE_ENTITY(VersionVerdict, version_verdict)
