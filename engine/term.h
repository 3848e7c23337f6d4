/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* A term is one period in which this machine leads. All parts of the leader share one Term. */

#include "lib/registry/write.h"
#include "lib/store/scope.h"

/* The engine owns the Term and sets `fence`; the other parts borrow it. */
typedef struct Term {
        Registry *registry; /* borrowed */
        StoreScope *scope;  /* borrowed: scope of all requests except the election's */
        int64_t fence;      /* creation revision of the leader's record; 0 = not leading */
} Term;

/* The engine's event loop. Borrowed. */
static inline Loop *term_loop(const Term *term) {
        return registry_loop(term->registry);
}

/* Does this machine lead? */
static inline bool term_is_leading(const Term *term) {
        return term->fence > 0;
}

/* Begin a transaction that the store refuses once this term is over. Only while leading. */
static inline void term_write_begin(const Term *term, RegistryWrite *write) {
        registry_write_begin(write, term->registry);
        registry_write_if_created_at(write, (RecordKey){ .kind = RECORD_LEADER }, term->fence);
}
