/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetctl/release/versions.h"

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/units/found.h"
#include "lib/unit/unit-name.h"

int versions_read(Client *client, const char *word, UnitVersions *ret_versions, Diag *diag) {
        _cleanup_(freep) char *name = NULL, *template = NULL;
        bool exists = false;
        int r;

        must(unit_name_mangle(word, &name));
        r = unit_name_check(name, diag);
        if (r == 0)
                r = client_get_versions(client, name, ret_versions, diag);
        if (r != -ENOENT)
                return r;
        if (service_name_is_set(client, word))
                return diag_set(diag, r,
                                "there is no unit %s; for the set, run: fleetctl history --set=%s",
                                name, word);
        template = service_name_template(client, word, &exists);
        return exists && !streq_optional(template, name)
                       ? diag_set(diag, r,
                                  "there is no unit %s; name one instance, or the template %s",
                                  name, template)
                       : r;
}

UnitFile *versions_get(const UnitVersions *versions, size_t number, Diag *diag) {
        if (number < versions->n_versions && versions->versions[number].options)
                return versions->versions[number].options;
        diag_set(diag, -ENOENT, "the cluster keeps no version %zu of %s; see: fleetctl history %s",
                 number, versions->name, versions->name);
        return NULL;
}
