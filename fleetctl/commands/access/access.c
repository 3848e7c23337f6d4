/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetctl/commands/access/access.h"

#include <errno.h>
#include <stdio.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/maintenance/maintenance.h"

int access_check_name(const char *name, Diag *diag) {
        if (person_name_is_valid(name))
                return 0;
        return diag_set(diag, -EINVAL,
                        "the name of a person has up to %d letters, digits and \"-_.@\", and "
                        "begins with a letter or digit",
                        PERSON_NAME_MAX_BYTES);
}

int access_parse_role(const char *word, Role *ret_role, Diag *diag) {
        *ret_role = role_from_string(word);
        if (*ret_role == _ROLE_MAX || *ret_role == ROLE_NONE)
                return diag_set(diag, -EINVAL, "the role must be view, operate or admin");
        return 0;
}

int access_fail(const char *context, int error, const Diag *diag) {
        text_print_line(stderr, "%s: %s", context,
                        *diag->message ? diag->message : strerror(-error));
        return EXIT_FAILED;
}

int access_print_rows(const Options *options, Table *table, const Schema *schema, Rows rows) {
        _cleanup_(buf_done) Buf json = xbuf_make();
        int r = 0;

        for (size_t i = 0; r == 0 && i < rows.n_items; i++) {
                const void *row = (const char *)rows.items + i * rows.item_bytes;

                if (options->is_json) {
                        xbuf_append_string(&json, i > 0 ? "," : "");
                        r = schema_append(schema, row, &json);
                } else {
                        table_add_row(table, row, options);
                }
        }
        if (r == 0 && options->is_json)
                (void)printf("[%s]\n", json.data ?: "");
        else if (r == 0)
                table_print(table, !options->no_legend, stdout);
        return r;
}
