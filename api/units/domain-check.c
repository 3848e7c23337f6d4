/* SPDX-License-Identifier: Apache-2.0 */

/* Decides Version.checks_domain. A content keeps what it got when it was first stored: as a version of
 * this unit, or of the template from which a new instance is made. */

#include "api/units/write.h"
#include "lib/base/collections/foreach.h"
#include "lib/unit/options/health-check.h"
#include "lib/unit/unit-name.h"

static void set_check(UnitWrite *change, bool checks_domain) {
        change->record.checks_domain = checks_domain;
        if (change->versions.n_versions > 0 &&
            streq(change->versions.versions[0].file, change->record.file))
                change->versions.versions[0].checks_domain = checks_domain;
}

static void stored_range(ApiCall *call, size_t i, RegistryRange *range) {
        const UnitWrite *change = &write_of(call)->changes[i];

        range->key = (RecordKey){ RECORD_VERSIONS, .unit = change->origin ?: change->asked.name };
}

static int stored_take(ApiCall *call, size_t i, const RegistryPage *page) {
        UnitWrite *change = &write_of(call)->changes[i];
        const Record *record = api_page_record(page);

        if (!record || record->is_bad || !change->changes_content)
                return 0;
        FOREACH_IN_ARRAY (const Version, version, record->versions.versions,
                          record->versions.n_versions)
                if (streq(version->file, change->record.file))
                        set_check(change, version->checks_domain);
        return 0;
}

int write_decide_domain_checks(WriteCall *write, ApiStep then) {
        bool must_read = false;

        FOREACH_IN_ARRAY (UnitWrite, change, write->changes, write->n_changes) {
                const UnitFile *file = unit_write_content(change);
                const bool has_content = change->text.n_bytes > 0;

                free(TAKE(change->origin));
                if (!change->changes_content)
                        continue;
                set_check(change, has_content && domain_is_used(file) && health_check_is_set(file));
                /* A request that undoes a global unit's rollout has no content. */
                must_read |= change->record.checks_domain || !has_content;
                if (change->record.checks_domain && change->mod_revision == 0 &&
                    unit_name_template(change->asked.name, &change->origin) == -ENOMEM)
                        return -ENOMEM;
        }
        return api_call_fetch(&write->call, must_read ? write->n_changes : 0, stored_range,
                              stored_take, then);
}
