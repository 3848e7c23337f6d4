/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Memory for many small, long-lived objects, such as a machine's units. On the heap they would be
 * scattered among short-lived requests, and each would keep an otherwise free page from being returned
 * to the kernel. The process has one pool, which packs them into pages of their own. */

#include <stddef.h>

/* The size of the largest object. */
enum { POOL_OBJECT_MAX_BYTES = 8192 };

/* Enable the pool; call this before the first allocation. Otherwise the pool uses the heap, where
 * sanitizers and tests see each object. */
void pool_enable(void);

/* Allocate zeroed memory, aligned to 8 bytes. Returns NULL if out of memory, or if `n_bytes` is over
 * POOL_OBJECT_MAX_BYTES. */
void *pool_allocate(size_t n_bytes);

/* Free an object from pool_allocate(). `object` must not be NULL. */
void pool_release(void *object);
