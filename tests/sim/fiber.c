/* SPDX-License-Identifier: Apache-2.0 */

#include "tests/sim/fiber.h"

#include <assert.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <ucontext.h>

enum { STACK_BYTES = 8 * 1024 * 1024 /* as a process has */ };

/* AddressSanitizer must know which stack is in use. Without it, these are NULL. */
void sanitizer_leave(void **ret_saved, const void *bottom,
                     size_t n_bytes) __asm__("__sanitizer_start_switch_fiber")
        __attribute__((weak));
void sanitizer_arrive(void *saved, const void **ret_bottom,
                      size_t *ret_n_bytes) __asm__("__sanitizer_finish_switch_fiber")
        __attribute__((weak));

/* One side of a switch. */
typedef struct Context {
        ucontext_t registers;
        const void *bottom; /* of its stack */
        size_t n_bytes;
} Context;

struct Fiber {
        Context own, caller;
        void (*fn)(void *userdata);
        void *userdata;
        bool has_returned;
};

static Fiber *running;

/* Not swapcontext(3), about which AddressSanitizer warns. */
static void context_switch(Context *from, Context *to, bool is_last) {
        volatile bool is_back = false;
        void *saved = NULL;

        if (getcontext(&from->registers) < 0)
                abort();
        if (!is_back) {
                is_back = true;
                if (sanitizer_leave)
                        sanitizer_leave(is_last ? NULL : &saved, to->bottom, to->n_bytes);
                (void)setcontext(&to->registers);
                abort();
        }
        if (sanitizer_arrive)
                sanitizer_arrive(saved, &to->bottom, &to->n_bytes);
}

static void fiber_main(void) {
        Fiber *fiber = running;

        if (sanitizer_arrive)
                sanitizer_arrive(NULL, &fiber->caller.bottom, &fiber->caller.n_bytes);
        fiber->fn(fiber->userdata);
        fiber->has_returned = true;
        context_switch(&fiber->own, &fiber->caller, true);
}

static void context_make(Context *context) {
        if (getcontext(&context->registers) < 0)
                abort();
        context->registers.uc_stack = (stack_t){ .ss_sp = (void *)context->bottom,
                                                 .ss_size = context->n_bytes };
        makecontext(&context->registers, fiber_main, 0);
}

Fiber *fiber_new(void (*fn)(void *userdata), void *userdata) {
        void *stack = mmap(NULL, STACK_BYTES, PROT_READ | PROT_WRITE,
                           MAP_PRIVATE | MAP_ANONYMOUS | MAP_STACK, -1, 0);
        Fiber *fiber = malloc(sizeof(*fiber));

        if (!fiber || stack == MAP_FAILED)
                abort();
        *fiber = (Fiber){ .own = { .bottom = stack, .n_bytes = STACK_BYTES },
                          .fn = fn,
                          .userdata = userdata };
        context_make(&fiber->own);
        return fiber;
}

Fiber *fiber_free(Fiber *fiber) {
        assert(fiber->has_returned);
        (void)munmap((void *)fiber->own.bottom, fiber->own.n_bytes);
        free(fiber);
        return NULL;
}

bool fiber_resume(Fiber *fiber) {
        assert(!running && !fiber->has_returned);
        running = fiber;
        context_switch(&fiber->caller, &fiber->own, false);
        running = NULL;
        return fiber->has_returned;
}

void fiber_yield(void) {
        context_switch(&running->own, &running->caller, false);
}
