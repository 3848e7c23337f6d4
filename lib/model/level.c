/* SPDX-License-Identifier: Apache-2.0 */

#include "lib/model/level.h"

#include <assert.h>

#include "lib/unit/data/backup.h"
#include "lib/unit/options/attached.h"
#include "lib/unit/options/domain.h"
#include "lib/unit/options/secret.h"
#include "lib/unit/quadlet.h"

static const struct {
        FeatureLevel level;
        const char *name;
} features[] = {
        [FEATURE_NONE] = { LEVEL_BASE },
        [FEATURE_EVENTS] = { LEVEL_2_0, "events" },
        [FEATURE_FILES] = { LEVEL_2_0, "File=" },
        [FEATURE_MAINTENANCE] = { LEVEL_2_0, "drain, rebalance and reboot" },
        [FEATURE_MEMORY] = { LEVEL_2_0, "the fields reserved and used" },
        [FEATURE_QUADLET] = { LEVEL_2_0, "Quadlet files" },
        [FEATURE_SETS] = { LEVEL_2_0, "sets" },
        [FEATURE_VERSIONS] = { LEVEL_2_0, "the history of units" },
        [FEATURE_FILE_PATHS] = { LEVEL_2_1, "directories or leading dots in File=" },
        [FEATURE_SERVICE_NAME] = { LEVEL_2_1, "ServiceName=" },
        [FEATURE_SET_RECORDS] = { LEVEL_2_1, "rollbacks of sets" },
        [FEATURE_SERVICES] = { LEVEL_2_1, "Port=, HealthCheck=, WaitFor=, Names= or ReloadOn=" },
        [FEATURE_SECRETS] = { LEVEL_2_1, "secrets" },
        [FEATURE_BACKUPS] = { LEVEL_2_1, "backups" },
        [FEATURE_HISTORY] = { LEVEL_2_1, "the history of events" },
        [FEATURE_ACCESS] = { LEVEL_2_1, "tokens, roles and revocations" },
        [FEATURE_RELEASES] = { LEVEL_2_2, "releases" },
        [FEATURE_SERVICE_LIST] = { LEVEL_2_2, "list-services" },
        [FEATURE_DEPLOY_ROLLBACK] = { LEVEL_2_4, "rollbacks of deployments" },
        [FEATURE_DEPLOY] = { LEVEL_2_3, "deployments and registry logins" },
        [FEATURE_UPDATES] = { LEVEL_2_3, "stored updates" },
        [FEATURE_DOMAINS] = { LEVEL_2_3, "Domain= or UpdateOrder=" },
        [FEATURE_DOTTED_SECRETS] = { LEVEL_2_4, "dots or hyphens in the variable of a Secret=" },
        [FEATURE_ROUTES] = { LEVEL_2_4, "StopDelay=, or a wildcard or port in Domain=" },
        [FEATURE_DATA] = { LEVEL_2_4, "ImageVolumes=, DataPath= or the records of data" },
        [FEATURE_TRANSFERS] = { LEVEL_2_4, "backups and moves of data" },
};

FeatureLevel feature_level(Feature feature) {
        return features[feature].level;
}

const char *feature_name(Feature feature) {
        assert(feature != FEATURE_NONE);
        return features[feature].name;
}

const char *feature_release(Feature feature) {
        static const char *const releases[LEVEL_CURRENT + 1] = {
                [LEVEL_2_0] = "2.0.0 (final)", [LEVEL_2_1] = "2.1.0", [LEVEL_2_2] = "2.2.0",
                [LEVEL_2_3] = "2.3.0",         [LEVEL_2_4] = "2.4.0",
        };

        assert(feature != FEATURE_NONE);
        return releases[feature_level(feature)];
}

Feature feature_of_name(const char *name) {
        return quadlet_kind(name) == QUADLET_NONE ? FEATURE_NONE : FEATURE_QUADLET;
}

static bool has_service_options(const UnitFile *file) {
        return unit_file_has_any(file, "X-Fleet", "Port", "HealthCheck", "WaitFor", "Names",
                                 "ReloadOn", NULL);
}

Feature feature_of_content(const UnitFile *file) {
        if (secret_has_dotted_variable(file))
                return FEATURE_DOTTED_SECRETS;
        if (backup_calendar(file))
                return FEATURE_TRANSFERS;
        if (unit_file_get_last(file, "X-Fleet", "DataPath") ||
            unit_file_get_last(file, "X-Fleet", "ImageVolumes"))
                return FEATURE_DATA;
        if (domain_has_wildcard_or_port(file) || unit_file_get_last(file, "X-Fleet", "StopDelay"))
                return FEATURE_ROUTES;
        if (domain_is_used(file) || unit_file_get_last(file, "X-Fleet", "UpdateOrder"))
                return FEATURE_DOMAINS;
        if (secret_is_used(file))
                return secret_has_login(file) ? FEATURE_DEPLOY : FEATURE_SECRETS;
        if (has_service_options(file))
                return FEATURE_SERVICES;
        if (attached_has_paths(file))
                return FEATURE_FILE_PATHS;
        return quadlet_has_service_name(file) ? FEATURE_SERVICE_NAME : FEATURE_NONE;
}

int feature_unsupported(Feature feature, Diag *diag) {
        return diag_set(diag, -EOPNOTSUPP, "the server is too old for %s: it needs fleet %s",
                        feature_name(feature), feature_release(feature));
}
