/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Support for older releases (docs/guides/upgrading.md).
 *
 * The feature level in each machine's record says which stored data its fleetd understands. A level
 * includes all lower ones. A release gets a new level if older daemons would misread or remove
 * something that it stores, or would fail at something that it requests; members that they merely
 * ignore need none.
 *
 * "The preview" means the builds at level 0. They report the version 2.0.0, like the final release.
 *
 * These parts of the tree exist only for older releases, and can go when support for those ends.
 * For the preview:
 *   UNIT_SCOPE_UNKNOWN        its unit records do not say whether the unit is global
 *   requirements_spell_out()  it takes the boolean "y" for false
 *   kept/ in the store        as the leader, it removes former contents from file/
 *   agent/member/lease-file.c its lease file has only the ID
 *   adopt_isolation()         the units that it loaded lack a drop-in
 *   check_sets()              in fleetctl: its API has no sets
 *   fleetctl/client/lists.c   its API ignores the prefixes of a query
 *   fleetctl/rollout/global/  its API gives new content to all machines at once
 * For 2.0.0:
 *   "quadlet"                 in a machine's record: it neither reads nor writes "level"
 *   fleetctl/units/wait.c     its API reads one healthy period for a whole request
 * For early builds of 2.1.0:
 *   health_why_differs        they recognize a differing unit only by this text
 * For 2.1.0:
 *   fleetctl/release/set-log.c  it records no releases, and rolls back by the record set/
 * For 2.2.0:
 *   release_log_stop_other()  in fleetctl: its updates have no owner, and stop only at a heartbeat
 *   run_check_ties()          in fleetctl: its agent cannot update dependent units at the same time
 */

#include <stdint.h>

#include "lib/base/diag.h"
#include "lib/unit/unit-file.h"

/* One of the values below, or a higher one of a later release. */
typedef uint32_t FeatureLevel;

/* The levels so far, named after the release that introduced them. */
enum {
        LEVEL_BASE, /* the preview: a record that names no level */
        LEVEL_2_0,
        LEVEL_2_1,
        LEVEL_2_2,
        LEVEL_2_3,
        LEVEL_2_4,
        LEVEL_CURRENT = LEVEL_2_4,
};

/* The features that older daemons lack. The table in level.c has the level of each. */
typedef enum Feature {
        FEATURE_NONE,
        FEATURE_EVENTS,
        FEATURE_FILES,
        FEATURE_MAINTENANCE,
        FEATURE_MEMORY,
        FEATURE_QUADLET,
        FEATURE_SETS,
        FEATURE_VERSIONS,
        FEATURE_FILE_PATHS,
        FEATURE_SERVICE_NAME,
        FEATURE_SET_RECORDS,
        FEATURE_SERVICES,
        FEATURE_SECRETS,
        FEATURE_ACCESS,
        FEATURE_BACKUPS,
        FEATURE_HISTORY,
        FEATURE_RELEASES,
        FEATURE_SERVICE_LIST,
        FEATURE_DEPLOY,
        FEATURE_UPDATES,
        FEATURE_DOMAINS,
        FEATURE_DOTTED_SECRETS,
        FEATURE_ROUTES,
        FEATURE_DATA,
        FEATURE_DEPLOY_ROLLBACK,
        FEATURE_TRANSFERS,
} Feature;

/* The lowest level that has the feature. */
FeatureLevel feature_level(Feature feature);

/* The feature as messages call it: "Quadlet files". Static; not for FEATURE_NONE. */
const char *feature_name(Feature feature);

/* The first release with the feature, for messages: "2.1.0". Static; not for FEATURE_NONE. */
const char *feature_release(Feature feature);

/* The feature that a machine needs to run a unit of this name, or to lead a cluster with one. Takes any
 * string. */
Feature feature_of_name(const char *name);

/* The newest feature that a machine needs to load this content. Unless it is FEATURE_NONE, its level is
 * above that of any feature_of_name(). */
Feature feature_of_content(const UnitFile *file);

/* For a client whose server lacks the feature: set the message, and return -EOPNOTSUPP. */
int feature_unsupported(Feature feature, Diag *diag);
