/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Unsigned numbers of 128 bits, which C lacks on 32-bit machines. Results wrap around. */

#include <stdint.h>

/* A number; zeroed is 0. */
typedef struct Uint128 {
        uint64_t low;  /* bits 0 to 63 */
        uint64_t high; /* bits 64 to 127 */
} Uint128;

/* The sum. */
static inline Uint128 uint128_add(Uint128 a, Uint128 b) {
        const uint64_t low = a.low + b.low;

        return (Uint128){ low, a.high + b.high + (low < a.low) };
}

/* `number` shifted left by `bits`, which is from 0 to 127. */
static inline Uint128 uint128_shift_left(uint64_t number, unsigned bits) {
        if (bits >= 64)
                return (Uint128){ 0, number << (bits - 64) };
        return (Uint128){ number << bits, bits > 0 ? number >> (64 - bits) : 0 };
}

/* uint128_multiply() for machines without 128-bit integers: it multiplies halves of 32 bits. */
static inline Uint128 uint128_multiply_halves(uint64_t a, uint64_t b) {
        const uint64_t a_low = (uint32_t)a, a_high = a >> 32, b_low = (uint32_t)b, b_high = b >> 32;
        const Uint128 middle = uint128_add(uint128_shift_left(a_low * b_high, 32),
                                           uint128_shift_left(a_high * b_low, 32));

        return uint128_add((Uint128){ a_low * b_low, a_high * b_high }, middle);
}

/* The whole product, which always fits. */
static inline Uint128 uint128_multiply(uint64_t a, uint64_t b) {
#ifdef __SIZEOF_INT128__
        const __uint128_t product = (__uint128_t)a * b;

        return (Uint128){ (uint64_t)product, (uint64_t)(product >> 64) };
#else
        return uint128_multiply_halves(a, b);
#endif
}

/* The lower 128 bits of the product. */
static inline Uint128 uint128_scale(Uint128 a, uint64_t factor) {
        return uint128_add(uint128_multiply(a.low, factor), (Uint128){ 0, a.high * factor });
}

/* a == b */
static inline bool uint128_equals(Uint128 a, Uint128 b) {
        return a.low == b.low && a.high == b.high;
}

/* a < b */
static inline bool uint128_is_less(Uint128 a, Uint128 b) {
        return a.high != b.high ? a.high < b.high : a.low < b.low;
}

/* The smaller one. */
static inline Uint128 uint128_min(Uint128 a, Uint128 b) {
        return uint128_is_less(a, b) ? a : b;
}
