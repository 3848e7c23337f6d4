/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetctl/rollout/passed.h"

#include "fleetctl/client/secrets.h"
#include "lib/base/collections/foreach.h"
#include "lib/unit/options/secret.h"

const UnitVersion *passed_find(const UnitVersions *versions, size_t first) {
        for (size_t i = first; i < versions->n_versions; i++)
                if (!versions->versions[i].has_failed && !versions->versions[i].is_untried)
                        return &versions->versions[i];
        return NULL;
}

bool passed_is_open(const UnitVersions *versions, const Unit *unit) {
        FOREACH_IN_ARRAY (const UnitVersion, version, versions->versions, versions->n_versions)
                if (version->options && unit->options &&
                    unit_file_equals(version->options, unit->options))
                        return version->is_untried && unit->healthy_ms > 0;
        return false;
}

UnitFile *passed_content(Client *client, const UnitVersions *versions, const Unit *unit,
                         bool may_rotate) {
        _cleanup_(pins_done) Pins pins = { .client = client };
        const UnitVersion *version = passed_find(versions, 1);

        /* The next version only had other values of secrets, and has not passed with them. */
        if (may_rotate && version && version->options && version[-1].options &&
            secret_equals_unpinned(version->options, version[-1].options))
                return version->options;
        while (version && version->options && unit->options &&
               secret_equals_unpinned(version->options, unit->options)) {
                if (may_rotate)
                        return version->options;
                version = passed_find(versions, (size_t)(version - versions->versions) + 1);
        }
        if (!version || !version->options ||
            pins_keep(&pins, version->options, unit->options, &(Diag){ 0 }) < 0)
                return NULL;
        return version->options;
}
