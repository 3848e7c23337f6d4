/* SPDX-License-Identifier: Apache-2.0 */

/* Keeps the memory of an idle daemon small.
 *
 * Heap: glibc keeps up to 128 kB free at the top, and more after something large was freed
 * (mallopt(3)). Both limits are lowered to a few pages, and free memory between allocations is
 * returned to the kernel after work. Units are kept apart from the heap (lib/base/collections/pool.h).
 *
 * Stack: the start, and some work, go deeper than an idle daemon does. The pages below the current
 * frame are dropped.
 *
 * With TLS, even the renewal of a lease takes buffers of 16 kB and a deep stack for a moment, so heap
 * and stack are also released after the work of an idle daemon.
 *
 * Code: the dynamic linker touches every library that we and libsystemd link, and the kernel maps
 * the pages around each touch. Most of them (compression, cryptography) are never used again.
 * Read-only segments hold nothing but the file's contents, so their pages are dropped, and the page
 * cache brings back those still in use. On Debian 12 this saves half of 4 MB.
 */

#include "fleetd/memory.h"

#include <link.h>
#include <malloc.h>
#include <stdint.h>
#include <sys/mman.h>
#include <unistd.h>

#include "lib/base/collections/pool.h"
#include "lib/loop/stream-tls.h"

/* AddressSanitizer checks only malloc()'s heap, so the pool stays off in such builds. */
#if defined(__has_feature)
#if __has_feature(address_sanitizer)
#define IS_SANITIZED
#endif
#elif defined(__SANITIZE_ADDRESS__)
#define IS_SANITIZED
#endif

enum {
        HEAP_SLACK_BYTES = 32 * 1024,     /* free memory at the top beyond this is returned */
        HEAP_GROWTH_BYTES = 4096,         /* added to each request for more heap */
        HEAP_MAPPED_BYTES = 64 * 1024,    /* larger allocations get a mapping of their own */
        STACK_MARGIN_BYTES = 1024,        /* for release_stack() itself, and its call */
        STACK_RELEASE_BYTES = 128 * 1024, /* within the kernel's guard gap below a stack */
        HEADERS_MAX = 16, /* program headers read per object; PT_LOAD ones come early */
};

enum {
        IDLE_TURNS = 200,
        TRIM_TURNS = 40, /* with TLS, at most this many turns per window call memory_trim() */
};
/* A window of WINDOW_US with at most IDLE_TURNS loop turns is idle. Heartbeats at the shortest
 * TTL take half that many. */
constexpr uint64_t WINDOW_US = 10000 * US_PER_MS;

/* This long after the start, the memory that start-up needed is released. */
constexpr uint64_t SETTLED_US = 1000 * US_PER_MS;

void memory_save(void) {
        (void)mallopt(M_ARENA_MAX, 1);
        (void)mallopt(M_TOP_PAD, HEAP_GROWTH_BYTES);
        (void)mallopt(M_TRIM_THRESHOLD, HEAP_SLACK_BYTES);
        (void)mallopt(M_MMAP_THRESHOLD, HEAP_MAPPED_BYTES);
#ifndef IS_SANITIZED
        pool_enable();
#endif
}

/* The dynamic linker gives addresses as numbers. */
static void *pointer_to(uintptr_t address) {
        const union {
                uintptr_t number;
                void *pointer;
        } both = { .number = address };

        return both.pointer;
}

/* Did loading modify the object's code (DT_TEXTREL)? Then its pages differ from the file, and must
 * not be dropped. */
static bool has_changed_code(const struct dl_phdr_info *object) {
        for (size_t i = 0; i < object->dlpi_phnum; i++) {
                const ElfW(Phdr) *header = &object->dlpi_phdr[i];

                if (header->p_type != PT_DYNAMIC)
                        continue;
                for (const ElfW(Dyn) *entry = pointer_to(object->dlpi_addr + header->p_vaddr);
                     entry->d_tag != DT_NULL; entry++)
                        if (entry->d_tag == DT_TEXTREL ||
                            (entry->d_tag == DT_FLAGS && entry->d_un.d_val & DF_TEXTREL))
                                return true;
        }
        return false;
}

static int release_code(struct dl_phdr_info *object, size_t, void *) {
        const uintptr_t page_mask = ~((uintptr_t)sysconf(_SC_PAGESIZE) - 1);
        const size_t n_headers = object->dlpi_phnum < HEADERS_MAX ? object->dlpi_phnum
                                                                  : HEADERS_MAX;
        ElfW(Phdr) headers[HEADERS_MAX];

        if (has_changed_code(object))
                return 0;

        /* Copy the headers: they lie in the first segment, and reading them would map it again. */
        memcpy(headers, object->dlpi_phdr, n_headers * sizeof(*headers));
        for (size_t i = 0; i < n_headers; i++) {
                const ElfW(Phdr) *header = &headers[i];
                uintptr_t start = (object->dlpi_addr + header->p_vaddr) & page_mask;
                uintptr_t end = (object->dlpi_addr + header->p_vaddr + header->p_memsz) & page_mask;

                if (header->p_type == PT_LOAD && !(header->p_flags & PF_W) && end > start)
                        (void)madvise(pointer_to(start), end - start, MADV_DONTNEED);
        }
        return 0;
}

__attribute__((noinline)) static void release_stack(void) {
        const uintptr_t end = ((uintptr_t)__builtin_frame_address(0) - STACK_MARGIN_BYTES) &
                              ~((uintptr_t)sysconf(_SC_PAGESIZE) - 1);

        (void)madvise(pointer_to(end - STACK_RELEASE_BYTES), STACK_RELEASE_BYTES, MADV_DONTNEED);
}

/* Releases only the free heap and stack, which costs less than memory_release(). */
static void memory_trim(void) {
        (void)malloc_trim(0);
        release_stack();
}

/* Releases what only the work just finished needed. Costs some page faults if it is needed again. */
static void memory_release(void) {
        (void)malloc_trim(0);
        (void)dl_iterate_phdr(release_code, NULL);
        release_stack();
}

static void on_settled(LoopTimer *) {
        memory_release();
}

void idle_memory_start(IdleMemory *memory, Loop *loop) {
        *memory = (IdleMemory){ .settled.fn = on_settled,
                                .window_us = loop_now_us(loop),
                                .was_busy = true };
        timer_set_in(loop, &memory->settled, SETTLED_US);
}

void idle_memory_turn(IdleMemory *memory, uint64_t now_us, unsigned n_tls_clients) {
        unsigned n_tls_uses = stream_tls_uses();
        bool uses_tls = n_tls_clients != memory->n_tls_clients || n_tls_uses != memory->n_tls_uses;
        bool is_busy;

        /* A handshake takes few turns, but brings megabytes of OpenSSL's code into memory. */
        memory->n_turns += uses_tls ? IDLE_TURNS + 1 : 1;
        memory->n_tls_uses = n_tls_uses;
        memory->n_tls_clients = n_tls_clients;
        if (n_tls_uses > 0 && !memory->was_busy && memory->n_turns <= TRIM_TURNS)
                memory_trim();
        if (now_us - memory->window_us < WINDOW_US)
                return;

        is_busy = memory->n_turns > IDLE_TURNS;
        if (memory->was_busy && !is_busy)
                memory_release();
        else if (!is_busy)
                memory_trim();
        memory->was_busy = is_busy;
        memory->window_us = now_us;
        memory->n_turns = 0;
}

void idle_memory_stop(IdleMemory *memory) {
        timer_clear(&memory->settled);
}
