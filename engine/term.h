/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The term: the time for which this machine leads, as the leader's duties share it. */

#include "lib/registry/write.h"
#include "lib/store/scope.h"

/* The engine owns it and sets `fence`; the duties borrow it. */
typedef struct Term {
        Registry *registry; /* borrowed */
        StoreScope *scope;  /* borrowed: of all requests except the election's */
        int64_t fence;      /* creation revision of the leader's record; 0 = not leading */
} Term;

/* The loop that the duties run in. Borrowed. */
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
