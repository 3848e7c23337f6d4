/* SPDX-License-Identifier: Apache-2.0 */

#include "lib/model/record/updates/variables.h"

#include "lib/base/collections/foreach.h"
#include "lib/model/json/fields.h"

#define NAME_CHARACTERS "ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_"

enum { TAG_MAX_BYTES = 128, DIGEST_BYTES = 64 };

static const Field fields[] = {
        { "behind", MEMBER(Variables, behind) },
        { "defaulted", MEMBER(Variables, defaulted) },
        { "deployable", MEMBER(Variables, deployable) },
        { "uses", MEMBER(Variables, uses) },
        { "variables", MEMBER(Variables, values) },
};
const Schema variables_schema = { SCHEMA(Variables, fields) };

size_t variable_name_bytes(const char *text) {
        return *text >= 'A' && *text <= 'Z' ? strspn(text, NAME_CHARACTERS) : 0;
}

char **variables_find(const StrList *entries, const char *text) {
        const size_t n_bytes = variable_name_bytes(text);

        FOREACH_IN_ARRAY (char *, entry, entries->items, entries->n_items)
                if (variable_name_bytes(*entry) == n_bytes && strncmp(*entry, text, n_bytes) == 0)
                        return entry;
        return NULL;
}

int variable_check_deployable(const char *assignment, Diag *diag) {
        static const char algorithm[] = "@sha256:";
        const size_t n_name = variable_name_bytes(assignment);
        const char *tag = assignment[n_name] == '=' ? assignment + n_name + 1 : "";
        const size_t n_tag = strspn(tag, NAME_CHARACTERS "abcdefghijklmnopqrstuvwxyz.-");
        const char *rest = tag + n_tag;

        if (begins_with(rest, algorithm) &&
            strspn(rest + strlen(algorithm), "0123456789abcdef") == DIGEST_BYTES)
                rest += strlen(algorithm) + DIGEST_BYTES;
        if (n_tag > 0 && n_tag <= TAG_MAX_BYTES && !strchr(".-", *tag) && !*rest)
                return 0;
        return diag_set(
                diag, -EINVAL,
                "%.*s is deployable, so its value must be an image tag: up to %d letters, digits and \"_.-\", not beginning with \".\" or \"-\", and optionally @sha256:DIGEST",
                (int)n_name, assignment, TAG_MAX_BYTES);
}
