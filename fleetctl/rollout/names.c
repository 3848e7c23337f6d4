/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetctl/rollout/names.h"

#include <assert.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

#include "fleetctl/alloc/alloc.h"

static int compare_names(const void *a, const void *b) {
        return strverscmp(*(const char *const *)a, *(const char *const *)b);
}

/* Reads the number of an instance such as web@12.service. */
static bool read_number(const char *name, unsigned long *ret_number) {
        const char *digits = strchr(name, '@');
        char *end;

        if (!digits || digits[1] < '0' || digits[1] > '9')
                return false;
        *ret_number = strtoul(digits + 1, &end, 10);
        return *end == '.';
}

static bool is_range(const char **names, size_t n_names) {
        unsigned long first, number;

        if (!read_number(names[0], &first))
                return false;
        for (size_t i = 1; i < n_names; i++)
                if (!read_number(names[i], &number) || number != first + i)
                        return false;
        return true;
}

void names_print(const char **names, size_t n_names, Buf *out) {
        assert(n_names > 0);

        qsort(names, n_names, sizeof(*names), compare_names);

        if (n_names == 1)
                xbuf_append_string(out, names[0]);
        else if (n_names == 2)
                xbuf_printf(out, "%s, %s", names[0], names[1]);
        else if (is_range(names, n_names))
                xbuf_printf(out, "%s .. %s", names[0], names[n_names - 1]);
        else
                xbuf_printf(out, "%s, %s and %zu more", names[0], names[1], n_names - 2);
}
