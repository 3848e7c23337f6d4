/* SPDX-License-Identifier: Apache-2.0 */

#include "lib/unit/value.h"

#include <string.h>

#include "lib/base/macro.h"

const char *unit_value_join(const char *value, char room[UNIT_VALUE_BYTES]) {
        size_t n = 0;

        if (!value || !strstr(value, "\\\n") || strlen(value) >= UNIT_VALUE_BYTES)
                return value;

        while (*value) {
                if (begins_with(value, "\\\n")) {
                        room[n++] = ' ';
                        value += 2;
                } else
                        room[n++] = *value++;
        }
        while (n > 0 && strchr(" \t", room[n - 1]))
                n--;
        room[n] = '\0';
        return room + strspn(room, " \t");
}
