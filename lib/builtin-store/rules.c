/* SPDX-License-Identifier: Apache-2.0 */

#include "lib/builtin-store/rules.h"

#include "lib/base/collections/array.h"

/* ---- keys and ranges */

int store_bytes_compare(StoreBytes a, StoreBytes b) {
        size_t n = a.n_bytes < b.n_bytes ? a.n_bytes : b.n_bytes;
        int r = n > 0 ? memcmp(a.data, b.data, n) : 0;

        if (r != 0)
                return r;
        return (a.n_bytes > b.n_bytes) - (a.n_bytes < b.n_bytes);
}

StoreBytes store_bytes_copy(char *to, StoreBytes from) {
        if (from.n_bytes > 0)
                memcpy(to, from.data, from.n_bytes);
        return (StoreBytes){ .data = to, .n_bytes = from.n_bytes };
}

bool store_end_is_open(StoreBytes end) {
        return end.n_bytes == 1 && *(const char *)end.data == 0;
}

bool store_bytes_is_in_range(StoreBytes key, StoreBytes start, StoreBytes end) {
        int r = store_bytes_compare(key, start);

        if (end.n_bytes == 0)
                return r == 0;
        return r >= 0 && (store_end_is_open(end) || store_bytes_compare(key, end) < 0);
}

static int compare_keys(const void *a, const void *b) {
        return store_bytes_compare(*(const StoreBytes *)a, *(const StoreBytes *)b);
}

void store_keys_sort(StoreBytes *keys, size_t n_keys) {
        ARRAY_SORT(keys, n_keys, compare_keys);
}

size_t store_keys_unite(StoreBytes *keys, size_t n_keys) {
        size_t n = 0;

        store_keys_sort(keys, n_keys);
        for (size_t i = 0; i < n_keys; i++)
                if (n == 0 || store_bytes_compare(keys[n - 1], keys[i]) != 0)
                        keys[n++] = keys[i];
        return n;
}

static bool is_before(const void *item, const void *key) {
        return compare_keys(item, key) < 0;
}

bool store_keys_touch(const StoreBytes *keys, size_t n_keys, StoreBytes start, StoreBytes end) {
        size_t low = sorted_position(&start, keys, n_keys, sizeof(*keys), is_before);

        return low < n_keys && store_bytes_is_in_range(keys[low], start, end);
}

/* ---- comparing */

StoreTest store_test_of(const StoreCompare *compare) {
        static const int results[] = {
                [STORE_COMPARE_EQUAL] = STORE_TEST_EQUAL,
                [STORE_COMPARE_LESS] = STORE_TEST_LESS,
                [STORE_COMPARE_GREATER] = STORE_TEST_GREATER,
        };

        return (StoreTest){
                .key = compare->key,
                .end = compare->end,
                .target = compare->target == STORE_COMPARE_CREATE ? STORE_TEST_CREATE
                                                                  : STORE_TEST_MOD,
                .result = results[compare->result],
                .number = compare->revision,
        };
}

static int compare_with(const StoreTest *test, const StoreKv *kv) {
        switch (test->target) {
        case STORE_TEST_VERSION:
                return store_numbers_compare(kv->version, test->number);
        case STORE_TEST_CREATE:
                return store_numbers_compare(kv->create_revision, test->number);
        case STORE_TEST_MOD:
                return store_numbers_compare(kv->mod_revision, test->number);
        case STORE_TEST_LEASE:
                return store_numbers_compare(kv->lease, test->number);
        case STORE_TEST_VALUE:
                break;
        }
        return store_bytes_compare(kv->value, test->value);
}

bool store_test_holds(const StoreTest *test, const StoreKv *kv) {
        static const StoreKv none = { 0 };
        int order;

        if (!kv && test->target == STORE_TEST_VALUE)
                return false;

        order = compare_with(test, kv ? kv : &none);
        switch (test->result) {
        case STORE_TEST_EQUAL:
                return order == 0;
        case STORE_TEST_GREATER:
                return order > 0;
        case STORE_TEST_LESS:
                return order < 0;
        case STORE_TEST_NOT_EQUAL:
                return order != 0;
        }
        return false;
}
