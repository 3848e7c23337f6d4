/* SPDX-License-Identifier: Apache-2.0 */

#include "lib/model/level.h"

#include <assert.h>

#include "lib/unit/quadlet.h"

FeatureLevel level_needed_by_unit(const char *name) {
        return quadlet_kind(name) == QUADLET_NONE ? LEVEL_BASE : LEVEL_QUADLET;
}

const char *level_feature(FeatureLevel level) {
        static const char *const features[LEVEL_CURRENT + 1] = {
                [LEVEL_QUADLET] = "Quadlet files",
                [LEVEL_SETS] = "rollbacks of sets",
        };

        assert(level > LEVEL_BASE && level <= LEVEL_CURRENT);
        return features[level];
}
