/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetctl/folder/faults.h"

#include <errno.h>
#include <stdarg.h>

#include "fleetctl/print/text.h"
#include "lib/base/macro.h"
#include "lib/base/text.h"

int faults_add(StrList *faults, const char *path, const char *format, ...) {
        _cleanup_(freep) char *fault = NULL, *what = NULL;
        _cleanup_(buf_done) Buf safe = buf_make(SIZE_MAX / 2);
        va_list args;

        va_start(args, format);
        what = text_vformat(format, args);
        va_end(args);
        if (!what)
                return -ENOMEM;
        fault = text_format("%s: %s", path, what);
        if (!fault)
                return -ENOMEM;
        return text_append(&safe, fault, strlen(fault), "") ?: strlist_add(faults, safe.data);
}

void faults_sort(StrList *faults) {
        size_t n_kept = 0;

        strlist_sort(faults);
        for (size_t i = 0; i < faults->n_items; i++)
                if (n_kept > 0 && streq(faults->items[n_kept - 1], faults->items[i]))
                        free(faults->items[i]);
                else
                        faults->items[n_kept++] = faults->items[i];
        faults->n_items = n_kept;
}
