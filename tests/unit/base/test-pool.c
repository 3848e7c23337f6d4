/* SPDX-License-Identifier: Apache-2.0 */

#include "lib/base/collections/pool.h"

#include <errno.h>
#include <stdint.h>
#include <stdio.h>
#include <sys/mman.h>
#include <unistd.h>

#include "lib/base/collections/hash-map.h"
#include "lib/base/macro.h"
#include "tests/unit/fault.h"

enum { N_OBJECTS = 500 };

static bool is_mapped(char *object) {
        const size_t page_bytes = (size_t)sysconf(_SC_PAGESIZE);

        return mincore(object - (uintptr_t)object % page_bytes, 1, &(unsigned char){ 0 }) == 0 ||
               errno != ENOMEM;
}

static bool holds_only(const char *object, size_t n_bytes, char byte) {
        for (size_t i = 0; i < n_bytes; i++)
                if (object[i] != byte)
                        return false;
        return true;
}

START_TEST(test_pool_objects_are_zeroed_and_do_not_overlap) {
        char *objects[N_OBJECTS] = { 0 };
        size_t sizes[N_OBJECTS] = { 0 };
        uint32_t state = 1;

        for (size_t step = 0; step < 20000; step++) {
                size_t i;

                state = state * 1664525 + 1013904223;
                i = (state >> 8) % N_OBJECTS;
                if (objects[i]) {
                        ck_assert(holds_only(objects[i], sizes[i], (char)(i | 1)));
                        pool_release(objects[i]);
                }
                sizes[i] = step % 100 == 0 ? POOL_OBJECT_MAX_BYTES : state >> 22;
                objects[i] = pool_allocate(sizes[i]);
                ck_assert(objects[i] && (uintptr_t)objects[i] % 8 == 0 &&
                          holds_only(objects[i], sizes[i], 0));
                memset(objects[i], (char)(i | 1), sizes[i]);
        }
        for (size_t i = 0; i < N_OBJECTS; i++)
                if (objects[i])
                        pool_release(objects[i]);
        ck_assert_ptr_null(pool_allocate(POOL_OBJECT_MAX_BYTES + 1));
}
END_TEST

START_TEST(test_pool_packs_objects_and_reuses_their_room) {
        char *objects[N_OBJECTS];

        for (size_t i = 0; i < N_OBJECTS; i++)
                objects[i] = pool_allocate(200);
        ck_assert_ptr_eq(objects[1], objects[0] + 208);

        /* The first block is full by now. */
        pool_release(objects[1]);
        pool_release(objects[2]);
        ck_assert_ptr_eq(pool_allocate(300), objects[1]);
        objects[2] = pool_allocate(90);
        ck_assert_ptr_eq(objects[2], objects[1] + 312);

        for (size_t i = 1; i < N_OBJECTS; i++)
                pool_release(objects[i]);
        ck_assert(is_mapped(objects[0]));
        ck_assert(!is_mapped(objects[N_OBJECTS - 1]));
        pool_release(objects[0]);
        ck_assert(!is_mapped(objects[0]));
}
END_TEST

START_TEST(test_a_map_outgrows_the_pool) {
        static HashNode nodes[2000];
        static char keys[2000][8];
        HashMap map = { .is_pooled = true };

        for (unsigned i = 0; i < ELEMENTSOF(nodes); i++) {
                (void)snprintf(keys[i], sizeof(keys[i]), "%u", i % 10000);
                ck_assert_int_eq(hash_map_put(&map, &nodes[i], keys[i]), 0);
        }
        for (size_t i = 0; i < ELEMENTSOF(nodes); i++) {
                ck_assert_ptr_eq(hash_map_get(&map, keys[i]), &nodes[i]);
                hash_map_remove(&map, &nodes[i]);
        }
        ck_assert_ptr_null(map.buckets);
        ck_assert(map.is_pooled);
}
END_TEST

int main(void) {
        const TTest *const tests[] = { test_pool_objects_are_zeroed_and_do_not_overlap,
                                       test_pool_packs_objects_and_reuses_their_room,
                                       test_a_map_outgrows_the_pool };

        pool_enable();
        return tests_run("pool", tests, ELEMENTSOF(tests));
}
