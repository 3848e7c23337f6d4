/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The write of a set's list of releases, which the routes of releases and of updates share. */

#include "api/api-private.h"

/* Add to the transaction: replace the list `stored`, if it is still at `mod_revision`, by `next`, and
 * delete the contents of the releases that `next` lacks. */
void releases_write(RegistryWrite *txn, const char *set, const ReleasesRecord *stored,
                    int64_t mod_revision, const ReleasesRecord *next);
