/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The rules of every store that fleet implements itself, as pure functions. In edge cases they follow
 * etcd:
 *
 *   - an empty key is refused; an end before the key makes an empty range; for an empty range, a
 *     comparison sees 0;
 *   - writing a key twice is refused, whether or not the comparisons hold; deletions may overlap;
 *   - an unknown lease refuses the transaction only if its operations would be carried out;
 *   - a transaction that changes nothing has no revision of its own;
 *   - a future revision is answered like a compacted one: either way, the caller has to list again.
 *
 * Only the built-in store, lib/store-server and the fake store include this. */

#include "lib/builtin-store/command.h"
#include "lib/store/store.h"

/* Compare in byte order. Returns less than, equal to or more than 0, as memcmp(3) does. */
[[nodiscard]] int store_bytes_compare(StoreBytes a, StoreBytes b);

/* Compare two numbers. Returns -1, 0 or 1. */
[[nodiscard]] static inline int store_numbers_compare(int64_t a, int64_t b) {
        return (a > b) - (a < b);
}

/* Copy the bytes to `to`, which must have room for them, and return the copy. */
StoreBytes store_bytes_copy(char *to, StoreBytes from);

/* Is the range open-ended? As in etcd, an end of one zero byte means that. */
bool store_end_is_open(StoreBytes end);

/* Is `key` in the range? Empty end = only `start`; an open end = everything from `start` on. */
bool store_bytes_is_in_range(StoreBytes key, StoreBytes start, StoreBytes end);

/* Sort keys in byte order. */
void store_keys_sort(StoreBytes *keys, size_t n_keys);

/* Sort keys and remove duplicates. Returns how many are left. */
size_t store_keys_unite(StoreBytes *keys, size_t n_keys);

/* Is any of the keys in the range? The keys must be sorted. */
bool store_keys_touch(const StoreBytes *keys, size_t n_keys, StoreBytes start, StoreBytes end);

/* Convert a comparison of store.h to the more general StoreTest of command.h. */
StoreTest store_test_of(const StoreCompare *compare);

/* Does the test hold for this key? NULL = a key that does not exist. Only the field that the test
 * compares has to be set. */
bool store_test_holds(const StoreTest *test, const StoreKv *kv);
