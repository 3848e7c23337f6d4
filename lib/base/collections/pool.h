/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Memory for small objects that are many and stay for long, such as a machine's units. On the heap they
 * would lie between the requests that start them, and each would keep a page of those from being
 * returned to the kernel. The process has one pool, which packs them into pages of their own. */

#include <stddef.h>

/* The size of the largest object. */
enum { POOL_OBJECT_MAX_BYTES = 8192 };

/* Call it before the first allocation. Without it, the pool uses the heap, where sanitizers and tests
 * see each object. */
void pool_enable(void);

/* Allocate zeroed memory, aligned to 8 bytes. Returns NULL if out of memory, or if `n_bytes` is over
 * POOL_OBJECT_MAX_BYTES. */
void *pool_allocate(size_t n_bytes);

/* Free what pool_allocate() has returned; not NULL. */
void pool_release(void *object);
