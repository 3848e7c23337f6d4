/* SPDX-License-Identifier: Apache-2.0 */

#include "lib/base/macro.h"
#include "lib/base/uint128.h"
#include "tests/unit/fault.h"

static void expect(Uint128 number, uint64_t high, uint64_t low) {
        ck_assert_uint_eq(number.high, high);
        ck_assert_uint_eq(number.low, low);
}

/* Both ways to multiply agree, so hashes are the same on all machines of a cluster. */
START_TEST(test_products) {
        static const struct {
                uint64_t a, b, high, low;
        } rows[] = {
                { 0, UINT64_MAX, 0, 0 },
                { 1, UINT64_MAX, 0, UINT64_MAX },
                { 0x100000000, 0x100000000, 1, 0 },
                { UINT64_MAX, UINT32_MAX, 0xfffffffe, 0xffffffff00000001 },
                { UINT64_MAX, UINT64_MAX, UINT64_MAX - 1, 1 },
                { 0x9e3779b97f4a7c15, 0xd1b54a32d192ed03, 0x819b5574f29e4c7c, 0x5750dde65bb8e53f },
        };

        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                expect(uint128_multiply(rows[i].a, rows[i].b), rows[i].high, rows[i].low);
                expect(uint128_multiply_halves(rows[i].a, rows[i].b), rows[i].high, rows[i].low);
                expect(uint128_multiply_halves(rows[i].b, rows[i].a), rows[i].high, rows[i].low);
        }
}
END_TEST

START_TEST(test_carries) {
        expect(uint128_add((Uint128){ UINT64_MAX, 1 }, (Uint128){ 2, 1 }), 3, 1);
        expect(uint128_scale((Uint128){ UINT64_MAX, 1 }, 3), 5, UINT64_MAX - 2);
        expect(uint128_shift_left(3, 0), 0, 3);
        expect(uint128_shift_left(3, 63), 1, UINT64_C(1) << 63);
        expect(uint128_shift_left(3, 64), 3, 0);
        expect(uint128_shift_left(3, 127), UINT64_C(1) << 63, 0);
}
END_TEST

START_TEST(test_order) {
        const Uint128 ascending[] = { { 0, 0 }, { UINT64_MAX, 0 }, { 0, 1 }, { 1, 1 } };

        for (size_t i = 0; i < ELEMENTSOF(ascending); i++)
                for (size_t k = 0; k < ELEMENTSOF(ascending); k++) {
                        ck_assert(uint128_is_less(ascending[i], ascending[k]) == (i < k));
                        ck_assert(uint128_equals(ascending[i], ascending[k]) == (i == k));
                }
}
END_TEST

int main(void) {
        const TTest *const tests[] = { test_products, test_carries, test_order };

        return tests_run("base uint128", tests, ELEMENTSOF(tests));
}
