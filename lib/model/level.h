/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* What a cluster refuses while it is being upgraded (docs/guides/upgrading.md).
 *
 * The feature level in each machine's record says which stored data its fleetd understands. A level
 * includes all lower ones. A release gets a new level if the daemons of the release before would
 * misread or remove something that it stores, or would fail at something that it requests; members that
 * they merely ignore need none. Such a feature is refused until the machines have its level. No other
 * code provides for older programs.
 */

#include <stdint.h>

#include "lib/base/diag.h"
#include "lib/unit/unit-file.h"

/* One of the values below, or that of an earlier or later release. */
typedef uint32_t FeatureLevel;

/* The levels that work in one cluster, named after the release that introduced them. */
enum {
        LEVEL_2_4 = 5,
        LEVEL_3_0,
        LEVEL_OLDEST = LEVEL_2_4,
        LEVEL_CURRENT = LEVEL_3_0,
};

/* The features that daemons of LEVEL_OLDEST lack. The table in level.c has the level of each. */
typedef enum Feature {
        FEATURE_NONE,
        FEATURE_IMAGE_REVISION,
        FEATURE_INSPECT,
        FEATURE_OTHER_SNAPSHOTS,
        FEATURE_LIMITED_ROLES,
        FEATURE_NETWORK,
        FEATURE_SPAN,
} Feature;

/* The first release with this level, for messages: "3.0.0". Static; only for the levels above. */
const char *level_release(FeatureLevel level);

/* The lowest level that has the feature; 0 for FEATURE_NONE. */
FeatureLevel feature_level(Feature feature);

/* The feature as messages call it, such as the name of an option. Static; not for FEATURE_NONE. */
const char *feature_name(Feature feature);

/* The newest feature that a machine needs to load this content. */
Feature feature_of_content(const UnitFile *file);

/* For a client whose server lacks the feature: set the message, and return -EOPNOTSUPP. */
[[nodiscard]] int feature_unsupported(Feature feature, Diag *diag);
