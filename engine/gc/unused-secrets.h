/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Removes the versions of secrets that are not current, and that no unit file pins. The former contents
 * in a unit's history keep none: a password that was replaced is meant to go. */

#include "engine/term.h"
#include "engine/view/cluster.h"

/* Embed it; call unused_secrets_init() once. */
typedef struct UnusedSecrets {
        const Term *term; /* borrowed */
        RegistryRead read;
        RegistryWrite write;
        StrList unused; /* "NAME VERSION" of what the last scan found unused */
        /* Of the scan that is under way: */
        Term scan_term;         /* in which it began: a read may end too late to be cancelled */
        int64_t files_revision; /* of the newest file in the view */
        StrList pinned;         /* "NAME VERSION", sorted */
        StrList current;        /* likewise; only the name if its record is damaged */
} UnusedSecrets;

/* Set up. It borrows `term`. */
void unused_secrets_init(UnusedSecrets *secrets, const Term *term);

/* Begin a scan, unless one is under way; it removes what the one before found unused, too. Call it
 * while the view is complete. */
void unused_secrets_scan(UnusedSecrets *secrets, const Cluster *cluster);

/* This machine leads no longer: cancel what is in flight. */
void unused_secrets_end(UnusedSecrets *secrets);

/* Free everything. No request may be in flight. */
void unused_secrets_done(UnusedSecrets *secrets);
