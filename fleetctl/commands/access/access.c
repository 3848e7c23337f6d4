/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetctl/commands/access/access.h"

#include <errno.h>
#include <stdio.h>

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
