/* SPDX-License-Identifier: Apache-2.0 */

#include <stdarg.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/folder/folder.h"
#include "fleetctl/print/text.h"
#include "lib/base/macro.h"

void faults_add(StrList *faults, const char *path, const char *format, ...) {
        _cleanup_(freep) char *fault = NULL, *what = NULL;
        _cleanup_(buf_done) Buf safe = xbuf_make();
        va_list args;

        va_start(args, format);
        what = xvformat(format, args);
        va_end(args);
        fault = xformat("%s: %s", path, what);
        text_append(&safe, fault, strlen(fault), "");
        xstrlist_add(faults, safe.data);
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
