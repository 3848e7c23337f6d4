/* SPDX-License-Identifier: Apache-2.0 */

#include "lib/base/number.h"

#include "lib/base/macro.h"

int number_parse_within(const char *text, uint64_t min, uint64_t max, uint64_t *ret_number) {
        uint64_t number;

        if (!*text || text[strspn(text, "0123456789")])
                return -EINVAL;
        errno = 0;
        number = strtoull(text, NULL, 10);
        if (errno != 0 || number < min || number > max)
                return -ERANGE;
        *ret_number = number;
        return 0;
}
