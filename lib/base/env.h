/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Time and randomness are read through this interface, so that tests can run the whole daemon on a
 * virtual clock from a seed. env_system() is the real environment; tests supply their own. */

#include <stddef.h>
#include <stdint.h>

typedef struct Env Env;

/* The operations of an environment. Callers use the env_*() functions below instead. */
typedef struct EnvVtable {
        uint64_t (*now_us)(Env *env);                                /* see env_now_us() */
        uint64_t (*wall_us)(Env *env);                               /* see env_wall_us() */
        void (*random_bytes)(Env *env, void *bytes, size_t n_bytes); /* see env_random_bytes() */
} EnvVtable;

/* An environment: embed it, and set the vtable. */
struct Env {
        const EnvVtable *vtable; /* never NULL */
};

enum {
        US_PER_MS = 1000,   /* microseconds in a millisecond */
        US_PER_S = 1000000, /* microseconds in a second */
};

/* Microseconds of a clock that never goes back and counts suspended time (CLOCK_BOOTTIME,
 * clock_gettime(2)). */
uint64_t env_now_us(Env *env);

/* Microseconds since the epoch; may jump either way. For people, never for decisions. */
uint64_t env_wall_us(Env *env);

/* Fill the buffer with random bytes (getrandom(2) in the real one). */
void env_random_bytes(Env *env, void *bytes, size_t n_bytes);

/* A random number below `bound`; 0 when `bound` is 0. */
uint64_t env_random_below(Env *env, uint64_t bound);

/* The kernel's CLOCK_MONOTONIC, in microseconds. Only for times that are exchanged with systemd. */
uint64_t env_monotonic_us(void);

/* The real environment: the kernel's clocks and random numbers. Never NULL, shared, not to be
 * freed. */
Env *env_system(void);

/* env_now_us() of the real environment, for programs that have no event loop. */
static inline uint64_t env_system_us(void) {
        return env_now_us(env_system());
}

/* The real wall clock, in seconds since the epoch. */
static inline uint64_t env_system_wall_s(void) {
        return env_wall_us(env_system()) / US_PER_S;
}
