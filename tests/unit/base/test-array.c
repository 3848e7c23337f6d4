/* SPDX-License-Identifier: Apache-2.0 */

#include "lib/base/collections/array.h"

#include <stdint.h>

#include "lib/base/macro.h"
#include "tests/unit/fault.h"

static int fill(void *) {
        _cleanup_(freep) uint64_t *items = NULL;
        size_t n_items = 0;

        for (uint64_t i = 1; i <= 1000; i++) {
                uint64_t *item = ARRAY_INSERT(items, n_items, n_items / 2);

                fault_assert(n_items == (item ? i : i - 1));
                if (!item)
                        return -ENOMEM;
                fault_assert(*item == 0);
                *item = i;
        }
        /* Even numbers went to the front half, odd ones to the back. */
        for (size_t i = 0; i < 500; i++)
                fault_assert(items[i] == 2 * (i + 1) && items[999 - i] == 2 * i + 1);
        return 0;
}

START_TEST(test_array_keeps_its_items_and_doubles) {
        ck_assert_uint_le(fault_sweep(fill, NULL), 11);
}
END_TEST

START_TEST(test_array_refuses_a_size_that_overflows) {
        uint64_t *items = NULL;

        ck_assert_int_eq(ARRAY_RESERVE(items, SIZE_MAX / 8 + 2), -ENOMEM);
        ck_assert_ptr_null(items);
}
END_TEST

static int compare_numbers(const void *a, const void *b) {
        return *(const int *)a - *(const int *)b;
}

START_TEST(test_array_sorts_searches_and_removes) {
        int items[] = { 4, 2, 1, 3 };
        size_t n_items = ELEMENTSOF(items);

        ARRAY_SORT(items, n_items, compare_numbers);
        ck_assert_ptr_eq(ARRAY_SEARCH(&(int){ 2 }, items, n_items, compare_numbers), &items[1]);
        ARRAY_REMOVE(items, n_items, 1);
        ck_assert_uint_eq(n_items, 3);
        ck_assert(items[0] == 1 && items[1] == 3 && items[2] == 4);
        ck_assert_ptr_null(ARRAY_SEARCH(&(int){ 2 }, items, n_items, compare_numbers));
        ARRAY_REMOVE(items, n_items, 2);
        ck_assert(n_items == 2 && items[1] == 3);
}
END_TEST

/* With the sanitizers, this fails if NULL reaches qsort() or bsearch(). */
START_TEST(test_array_that_is_empty_may_be_null) {
        int *items = NULL;

        ARRAY_SORT(items, 0, compare_numbers);
        ck_assert_ptr_null(ARRAY_SEARCH(&(int){ 2 }, items, 0, compare_numbers));
}
END_TEST

int main(void) {
        const TTest *const tests[] = { test_array_keeps_its_items_and_doubles,
                                       test_array_refuses_a_size_that_overflows,
                                       test_array_sorts_searches_and_removes,
                                       test_array_that_is_empty_may_be_null };

        return tests_run("array", tests, ELEMENTSOF(tests));
}
