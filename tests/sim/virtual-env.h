/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* An environment with a virtual clock and seeded random numbers, and a driver for a loop that uses
 * it. The same seed gives the same run.
 *
 *         VirtualEnv env;
 *         virtual_env_init(&env, 7);
 *         loop_new(&loop, &env.env);
 *         ...
 *         virtual_env_run_until(&env, loop, env.now_us + 30 * US_PER_S);
 *
 * The clock stands still while the loop has work, and then jumps to the next timer. Descriptors on
 * the loop are served once per turn. The driver cannot know whether one is about to become ready,
 * so times are only exact in tests that wait for nothing outside the loop.
 */

#include <stdint.h>

#include "lib/base/env.h"
#include "lib/loop/loop.h"

enum { VIRTUAL_LOOPS_MAX = 48 };

/* The environment; give `&virtual_env.env` to loop_new(). */
typedef struct VirtualEnv {
        Env env;
        /* the clock; starts at 1,000 s, so that subtracting a little cannot underflow */
        uint64_t now_us;
        uint64_t wall_offset_us;  /* wall clock minus clock; tests may change it at any time */
        uint64_t random_state[4]; /* xoshiro256** */
        Loop *loops[VIRTUAL_LOOPS_MAX]; /* borrowed; added by virtual_env_add_loop() */
        bool is_paused[VIRTUAL_LOOPS_MAX];
        uint64_t blocked_until_us[VIRTUAL_LOOPS_MAX];
        size_t n_loops;
        const Loop *turning; /* the loop that is in its turn; NULL = none */
        uint64_t n_turns;    /* of all loops so far */
} VirtualEnv;

/* Has the awaited condition become true? */
typedef bool (*VirtualEnvPredicate)(void *userdata);

/* Start the clock, and seed the random numbers. */
void virtual_env_init(VirtualEnv *env, uint64_t seed);

/* Turn this loop together with the driver's own, like another process on the same clock; and stop
 * doing so. */
void virtual_env_add_loop(VirtualEnv *env, Loop *loop);
void virtual_env_remove_loop(VirtualEnv *env, const Loop *loop);

/* Suspend an added loop while the clock runs, like a stopped process (SIGSTOP); and resume it. */
void virtual_env_pause_loop(VirtualEnv *env, const Loop *loop, bool is_paused);

/* An added loop's process waits in a blocking call until then: the turn in which it does so is its
 * last before that. */
void virtual_env_block_loop(VirtualEnv *env, const Loop *loop, uint64_t until_us);

/* Turn `loop`, which uses this environment, until the clock reaches `until_us` and no work is left
 * at that instant. Later timers stay set. Aborts if the loop fails, or spins (a million turns in
 * one instant). */
void virtual_env_run_until(VirtualEnv *env, Loop *loop, uint64_t until_us);

/* The same for `for_us` from now. */
void virtual_env_run_for(VirtualEnv *env, Loop *loop, uint64_t for_us);

/* Turn `loop` until `is_done` returns true (called before the first turn and after each), but not
 * beyond `limit_us` on the clock. Returns whether it did. */
bool virtual_env_run(VirtualEnv *env, Loop *loop, uint64_t limit_us, VirtualEnvPredicate is_done,
                     void *userdata);

/* Turn `loop` until no work is left at this instant; the clock does not move. */
void virtual_env_settle(VirtualEnv *env, Loop *loop);
