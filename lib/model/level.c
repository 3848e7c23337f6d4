/* SPDX-License-Identifier: Apache-2.0 */

#include "lib/model/level.h"

#include <assert.h>

#include "lib/unit/span.h"

static const struct {
        FeatureLevel level;
        const char *name;
} features[] = {
        [FEATURE_NONE] = { 0 },
        [FEATURE_IMAGE_REVISION] = { LEVEL_3_0, "ImageRevision=" },
        [FEATURE_INSPECT] = { LEVEL_3_0, "an inspection of folders" },
        [FEATURE_OTHER_SNAPSHOTS] = { LEVEL_3_0, "the snapshots of other units" },
        [FEATURE_LIMITED_ROLES] = { LEVEL_3_0, "a role that is limited to sets" },
        [FEATURE_NETWORK] = { LEVEL_3_0, "the network between machines" },
        [FEATURE_SPAN] = { LEVEL_3_0, "Span=" },
};

const char *level_release(FeatureLevel level) {
        assert(level >= LEVEL_OLDEST && level <= LEVEL_CURRENT);
        return level == LEVEL_2_4 ? "2.4.0" : "3.0.0";
}

FeatureLevel feature_level(Feature feature) {
        return features[feature].level;
}

const char *feature_name(Feature feature) {
        assert(feature != FEATURE_NONE);
        return features[feature].name;
}

Feature feature_of_content(const UnitFile *file) {
        if (unit_file_get_last(file, "X-Fleet", "ImageRevision"))
                return FEATURE_IMAGE_REVISION;
        return span_is_set(file) ? FEATURE_SPAN : FEATURE_NONE;
}

int feature_unsupported(Feature feature, Diag *diag) {
        return diag_set(diag, -EOPNOTSUPP, "the server is too old for %s: it needs fleet %s",
                        feature_name(feature), level_release(feature_level(feature)));
}
