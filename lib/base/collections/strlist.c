/* SPDX-License-Identifier: Apache-2.0 */

#include "lib/base/collections/strlist.h"

#include "lib/base/buf.h"
#include "lib/base/collections/array.h"
#include "lib/base/macro.h"
#include "lib/base/text.h"

void strlist_done(StrList *list) {
        for (size_t i = 0; i < list->n_items; i++)
                free(list->items[i]);
        free(list->items);
        *list = (StrList){ 0 };
}

int strlist_add_bytes(StrList *list, const char *bytes, size_t n_bytes) {
        if (ARRAY_RESERVE(list->items, list->n_items + 1) < 0)
                return -ENOMEM;

        list->items[list->n_items] = strndup(bytes, n_bytes);
        if (!list->items[list->n_items])
                return -ENOMEM;

        list->n_items++;
        return 0;
}

int strlist_add(StrList *list, const char *string) {
        return strlist_add_bytes(list, string, strlen(string));
}

int strlist_add_once(StrList *list, const char *string) {
        return strlist_has(list, string) ? 0 : strlist_add(list, string);
}

static int compare_strings(const void *a, const void *b) {
        return strcmp(*(char *const *)a, *(char *const *)b);
}

void strlist_sort(StrList *list) {
        ARRAY_SORT(list->items, list->n_items, compare_strings);
}

bool strlist_has_sorted(const StrList *list, const char *string) {
        return ARRAY_SEARCH(&string, list->items, list->n_items, compare_strings);
}

int strlist_addf(StrList *list, const char *format, ...) {
        _cleanup_(freep) char *string = NULL;
        va_list args;

        va_start(args, format);
        string = text_vformat(format, args);
        va_end(args);
        return string ? strlist_add(list, string) : -ENOMEM;
}

void strlist_remove(StrList *list, const char *string) {
        size_t i = 0;

        while (i < list->n_items && !streq(list->items[i], string))
                i++;
        if (i == list->n_items)
                return;

        free(list->items[i]);
        ARRAY_REMOVE(list->items, list->n_items, i);
}

bool strlist_has(const StrList *list, const char *string) {
        return streq_any(string, (const char *const *)list->items, list->n_items);
}

bool strlist_equals(const StrList *a, const StrList *b) {
        if (a->n_items != b->n_items)
                return false;

        for (size_t i = 0; i < a->n_items; i++)
                if (!streq(a->items[i], b->items[i]))
                        return false;
        return true;
}

int strlist_copy(const StrList *list, StrList *ret_copy) {
        _cleanup_(strlist_done) StrList copy = { 0 };
        int r = 0;

        for (size_t i = 0; r == 0 && i < list->n_items; i++)
                r = strlist_add(&copy, list->items[i]);
        if (r < 0)
                return r;

        *ret_copy = copy;
        copy = (StrList){ 0 };
        return 0;
}

char *strlist_join(const StrList *list, const char *separator) {
        _cleanup_(buf_done) Buf text = buf_make(SIZE_MAX / 2);

        for (size_t i = 0; i < list->n_items; i++)
                if (buf_printf(&text, "%s%s", i > 0 ? separator : "", list->items[i]) < 0)
                        return NULL;
        return buf_take_string(&text);
}
