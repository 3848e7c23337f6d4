/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The answer of GET versions/NAME (docs/api.md): the latest contents of a unit. Encoder and decoder
 * behave as those of entity.h. */

#include <stddef.h>
#include <stdint.h>

#include "lib/base/buf.h"
#include "lib/base/diag.h"
#include "lib/unit/unit-file.h"

/* One content. Strings are owned. */
typedef struct UnitVersion {
        char hash[UNIT_HASH_BYTES];
        const char *by;    /* who brought it, or NULL */
        uint64_t at_s;     /* when, in seconds since the epoch; 0 = not known */
        bool has_failed;   /* an update to it has failed */
        UnitFile *options; /* or NULL: the store does not have it any more */
} UnitVersion;

/* The versions of one unit, newest first. */
typedef struct UnitVersions {
        const char *name;
        const char *set;       /* or NULL */
        const char *asked_by;  /* who made the last request, or NULL */
        const char *asked_for; /* the desired state since then; NULL if `asked_by` is */
        UnitVersion *versions; /* owned array */
        size_t n_versions;
} UnitVersions;

/* Free the members and zero them; append as JSON; read from JSON. As described in entity.h. */
void unit_versions_done(UnitVersions *versions);
int unit_versions_encode(const UnitVersions *versions, Buf *out);
int unit_versions_decode(const char *json, size_t n_bytes, UnitVersions *ret_versions, Diag *diag);

/* The body of PUT versions/NAME: how an update to one content has ended. */
typedef struct VersionVerdict {
        char hash[UNIT_HASH_BYTES];
        bool has_failed;
} VersionVerdict;

/* Append as JSON; read from JSON. As described in entity.h. */
int version_verdict_encode(const VersionVerdict *verdict, Buf *out);
int version_verdict_decode(const char *json, size_t n_bytes, VersionVerdict *ret_verdict,
                           Diag *diag);
