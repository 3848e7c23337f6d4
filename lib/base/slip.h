/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Recognises a slip of the keyboard. */

#include <string.h>
#include <strings.h>

/* Is `typed` the name, in any case, but for one letter that is added, dropped, replaced or swapped with
 * the next? This is strict enough to refuse something for. */
static inline bool is_slip_of(const char *typed, const char *name) {
        for (; *typed && strncasecmp(typed, name, 1) == 0; typed++)
                name++;
        if (!*typed || !*name)
                return strlen(typed) + strlen(name) <= 1;
        return strcasecmp(typed + 1, name) == 0 || strcasecmp(typed, name + 1) == 0 ||
               strcasecmp(typed + 1, name + 1) == 0 ||
               (strncasecmp(typed, name + 1, 1) == 0 && strncasecmp(typed + 1, name, 1) == 0 &&
                strcasecmp(typed + 2, name + 2) == 0);
}
