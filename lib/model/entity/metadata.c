/* SPDX-License-Identifier: Apache-2.0 */

/* The body of PATCH machines: a list of changes of machine metadata (section 4.8 of
 * tests/compatibility.md).
 *
 * The whole list is checked before any of it is returned: item by item, each in the order op, path,
 * value, with the messages of fleet 1.0. A value is a string, as the documentation of fleet 1.0
 * said, or an object with a "value", as its code expected. "Value" needs no rule of its own,
 * because members match regardless of case.
 */

#include "lib/model/entity/entity.h"
#include "lib/model/json/in.h"
#include "lib/unit/unit-name.h"

void metadata_changes_free(MetadataChange *changes, size_t n_changes) {
        for (size_t i = 0; i < n_changes; i++) {
                free_text(changes[i].machine);
                free_text(changes[i].key);
                free_text(changes[i].value);
        }
        free(changes);
}

/* Splits "/<machine>/metadata/<key>". */
static int read_path(const json_t *object, MetadataChange *change, Diag *diag) {
        static const char infix[] = "/metadata/";
        static const char key_characters[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz"
                                             "0123456789_.-";
        const char *path = json_string_value(json_in_get(object, "path")) ?: "";
        const char *rest = *path == '/' ? strchr(path + 1, '/') : NULL;
        const char *key = rest && begins_with(rest, infix) ? rest + strlen(infix) : "";

        if (!*key || key[strspn(key, key_characters)] || rest == path + 1 ||
            rest - (path + 1) > UNIT_NAME_MAX_BYTES)
                return diag_set(diag, -EBADMSG, "machine metadata path invalid");

        change->machine = strndup(path + 1, (size_t)(rest - (path + 1)));
        change->key = strdup(key);
        return change->machine && change->key ? 0 : -ENOMEM;
}

static int read_value(const json_t *object, MetadataChange *change, Diag *diag) {
        const json_t *member = json_in_get(object, "value");
        const char *value;

        if (json_is_object(member))
                member = json_in_get(member, "value");

        value = json_string_value(member);
        if (!value || !*value)
                return diag_set(diag, -EBADMSG, "invalid value: add and replace require a value");

        return text_copy(value, &change->value);
}

static int change_read(const json_t *object, MetadataChange *change, Diag *diag) {
        const char *op = json_string_value(json_in_get(object, "op"));
        int r;

        if (!STREQ_ANY(op, "add", "remove", "replace"))
                return diag_set(diag, -EBADMSG, "invalid op: expect add, remove, or replace");

        r = read_path(object, change, diag);
        return r < 0 || streq(op, "remove") ? r : read_value(object, change, diag);
}

int metadata_changes_decode(const char *json, size_t n_bytes, MetadataChange **ret_changes,
                            size_t *ret_n, Diag *diag) {
        json_auto_t *root = NULL;
        MetadataChange *changes;
        json_t *item;
        size_t n;
        int r;

        r = json_in_parse_body(json, n_bytes, JSON_ARRAY, &root, diag);
        if (r < 0)
                return r;

        n = json_in_count(root);
        changes = calloc(n + 1, sizeof(*changes));
        if (!changes)
                return -ENOMEM;

        for (size_t i = 0; r == 0 && i < n; i++)
                r = json_in_get_item(root, i, &item) ?: change_read(item, &changes[i], diag);
        if (r < 0) {
                metadata_changes_free(changes, n);
                return r;
        }

        *ret_changes = changes;
        *ret_n = n;
        return 0;
}
