/* SPDX-License-Identifier: Apache-2.0 */

#include "lib/base/option.h"

#include <errno.h>
#include <string.h>

bool option_matches(const Option *option, const char *word) {
        const size_t n = strcspn(word, "=");

        return strlen(option->name) == n && strncmp(option->name, word, n) == 0;
}

int option_take(const Option *option, const char *word, const char *next, void *arguments,
                Diag *diag) {
        const char *equals = strchr(word, '='), *value = equals ? equals + 1 : next;
        void *field = (char *)arguments + option->offset;
        int r = 0;

        if (!option->value && equals)
                return diag_set(diag, -EINVAL, "%s takes no value", option->name);
        if (option->value && !value)
                return diag_set(diag, -EINVAL, "%s needs %s", option->name, option->value);

        if (!option->value)
                *(bool *)field = true;
        else if (option->read)
                r = option->read(value, field, diag);
        else
                *(const char **)field = value;
        return r < 0 ? diag_wrap(diag, r, "%s", option->name) : option->value && !equals;
}
