/* SPDX-License-Identifier: Apache-2.0 */

/* Values that Docker takes, and that podman accepts but treats differently. */

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/folder/images.h"
#include "fleetctl/units/check.h"
#include "lib/unit/quadlet.h"

static const char blanks[] = " \t\r\n";

static bool has_empty_word(const char *command) {
        for (const char *c = command; *(c += strspn(c, blanks));) {
                bool is_empty = true;

                for (char quote = '\0'; *c && (quote || !strchr(blanks, *c)); c++) {
                        if (*c == quote) {
                                quote = '\0';
                        } else if (!quote && strchr("\"'", *c)) {
                                quote = *c;
                        } else {
                                is_empty = false;
                                c += *c == '\\' && c[1] && c[1] != '\n';
                        }
                }
                if (is_empty)
                        return true;
        }
        return false;
}

static void check_health_command(const UnitFile *file, const char *key, StrList *ret_warnings) {
        const char *value = unit_file_get_last(file, "Container", key);

        if (!value || *value != '[')
                return;
        value += 1 + strspn(value + 1, blanks);
        if (begins_with(value, "\"CMD\""))
                xstrlist_addf(
                        ret_warnings,
                        "%s= begins with \"CMD\", and with podman 5.4 such a check never passes: remove that word",
                        key);
}

void unit_check_podman_traps(const char *name, const UnitFile *file, StrList *ret_warnings) {
        _cleanup_(freep) char *image = image_of_unit(name, file);

        if (image && !strchr("$%{", *image) && *image_missing_prefix(image))
                xstrlist_addf(
                        ret_warnings,
                        "Image= names no registry, and podman refuses most such names: for Docker Hub, put %s before it",
                        image_missing_prefix(image));
        if (has_empty_word(unit_file_get_last(file, "Container", "Exec") ?: ""))
                xstrlist_add(
                        ret_warnings,
                        "Exec= has an empty word, and podman 5.4 drops it with all that follows: write ${EMPTY} instead, a variable that is not set");
        check_health_command(file, "HealthCmd", ret_warnings);
        check_health_command(file, "HealthStartupCmd", ret_warnings);
}
