/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* A function with a stack of its own, which can pause in the middle: blocking code on a virtual clock.
 * Unlike threads, fibers need no scheduler to change places, which is slow on a busy machine. */

typedef struct Fiber Fiber;

/* Make a fiber. `fn` begins at the first fiber_resume(). */
Fiber *fiber_new(void (*fn)(void *userdata), void *userdata);

/* Free a fiber whose function has returned. Returns NULL. */
Fiber *fiber_free(Fiber *fiber);

/* From outside any fiber: run it until it yields (false) or its function returns (true). */
bool fiber_resume(Fiber *fiber);

/* From within a fiber: let fiber_resume() return. */
void fiber_yield(void);
