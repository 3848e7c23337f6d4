/* SPDX-License-Identifier: Apache-2.0 */

/* A compaction cannot be made conditional on leadership. That is harmless: even a deposed leader
 * compacts only to a revision that is one period old. A failure is retried in the next period. */

#include "engine/gc/gc.h"
#include "lib/base/log.h"
#include "lib/store/space.h"

static void log_failure(int status) {
        log_line(LOG_WARNING, "Cannot compact the history of etcd (etcd_compact_after): %s",
                 store_outcome_to_string(status));
}

static void on_compacted(StoreRequest *request, int status, const StoreReply *) {
        Compactor *compactor = container_of(request, Compactor, request);

        /* STORE_E_COMPACTED is no failure: another client has compacted that far already. */
        if (status != 0 && status != STORE_E_COMPACTED) {
                compactor->compacted = 0;
                if (status != -ECANCELED)
                        log_failure(status);
        }
}

static void on_revision(RegistryRead *read, int status, const RegistryPage *page) {
        Compactor *compactor = container_of(read, Compactor, read);
        const int64_t old = compactor->noted;
        int r;

        if (status != 0 || !timer_is_set(&compactor->timer))
                return;
        compactor->noted = page->revision;
        if (old == 0 || old == compactor->compacted || old > page->revision)
                return;

        r = store_compact(registry_store(compactor->term->registry), &compactor->request, old,
                          STORE_LIST_TIMEOUT_US, on_compacted);
        if (r < 0)
                log_failure(r);
        else
                compactor->compacted = old;
}

static void on_timer(LoopTimer *timer) {
        const RegistryRange range = { .key = { .kind = RECORD_LEADER }, .keys_only = true };
        Compactor *compactor = container_of(timer, Compactor, timer);
        int r;

        timer_set_in(term_loop(compactor->term), timer, compactor->period_us);
        if (registry_read_is_pending(&compactor->read) ||
            store_request_is_pending(&compactor->request))
                return;
        r = registry_read(compactor->term->registry, &compactor->read, &range, on_revision);
        if (r < 0)
                log_failure(r);
}

void compactor_restart(Compactor *compactor) {
        compactor->noted = 0;
        timer_clear(&compactor->timer);
        registry_read_cancel(&compactor->read);
        store_cancel(&compactor->request);
        if (term_is_leading(compactor->term) && compactor->period_us > 0)
                timer_set_in(term_loop(compactor->term), &compactor->timer, 0);
}

void compactor_init(Compactor *compactor, const Term *term) {
        *compactor = (Compactor){ .term = term, .timer.fn = on_timer };
        store_scope_bind(term->scope, &compactor->read.request);
        store_scope_bind(term->scope, &compactor->request);
}

void compactor_set_period(Compactor *compactor, uint64_t period_us) {
        if (period_us > 0 && period_us < US_PER_S)
                period_us = US_PER_S;
        if (period_us == compactor->period_us)
                return;
        compactor->period_us = period_us;
        compactor_restart(compactor);
}
