/* SPDX-License-Identifier: Apache-2.0 */

#include "agent/order/sweep.h"

enum { SWEEP_INTERVAL_US = US_PER_S };

typedef struct SweepRead {
        RegistryRead read;
        Sweep *sweep; /* NULL once that has stopped */
} SweepRead;

static Readiness better(Readiness a, Readiness b) {
        return a > b ? a : b;
}

/* Notes the best readiness of the page that is left. A ready name counts as starting, because the page
 * is left only when it is no longer ready. */
static void leave_names(Sweep *sweep) {
        const Readiness left = sweep->is_read ? sweep->judge(sweep) : READINESS_UNKNOWN;
        const bool is_only_page = !sweep->has_more && sweep->best == READINESS_UNKNOWN;

        sweep->best = better(sweep->best, left == READINESS_READY ? READINESS_STARTING : left);
        if (sweep->has_more)
                return;
        sweep->best_before = is_only_page ? READINESS_UNKNOWN : sweep->best;
        sweep->best = READINESS_UNKNOWN;
}

static void on_page(RegistryRead *registry_read, int status, const RegistryPage *page) {
        _cleanup_(freep) SweepRead *read = container_of(registry_read, SweepRead, read);
        Sweep *sweep = read->sweep;
        StrList names = { 0 };

        if (!sweep)
                return;
        sweep->read = NULL;
        for (size_t i = 0; status == 0 && i < page->n_records; i++)
                status = strlist_add(&names,
                                     page->records[i].key.unit ?: page->records[i].key.machine);
        if (status != 0) {
                strlist_done(&names);
                return;
        }

        leave_names(sweep);
        strlist_done(&sweep->names);
        sweep->names = names;
        sweep->has_more = page->more && names.n_items > 0;
        sweep->is_read = true;
        sweep->changed(sweep);
}

static bool must_stay(const Sweep *sweep) {
        const Readiness readiness = sweep->is_read ? sweep->judge(sweep) : READINESS_ABSENT;

        return readiness == READINESS_READY || readiness == READINESS_UNKNOWN ||
               (readiness == READINESS_UNCONFIRMED && sweep->has_more);
}

static void on_timer(LoopTimer *timer) {
        Sweep *sweep = container_of(timer, Sweep, timer);
        const RegistryRange range = {
                .key.kind = sweep->kind,
                .prefix = sweep->prefix,
                .after = sweep->has_more ? sweep->names.items[sweep->names.n_items - 1] : NULL,
                .limit = (int64_t)sweep->n_max,
                .keys_only = true,
        };

        timer_set_in(sweep->agent->loop, timer, SWEEP_INTERVAL_US);
        if (sweep->read || must_stay(sweep) || !(sweep->read = calloc(1, sizeof(SweepRead))))
                return;
        sweep->read->sweep = sweep;
        store_scope_bind(&sweep->agent->scope, &sweep->read->read.request);
        if (registry_read(sweep->agent->registry, &sweep->read->read, &range, on_page) < 0)
                free(TAKE(sweep->read));
}

void sweep_start(Sweep *sweep) {
        sweep->timer.fn = on_timer;
        if (!timer_is_set(&sweep->timer))
                on_timer(&sweep->timer);
}

void sweep_stop(Sweep *sweep) {
        SweepRead *read = TAKE(sweep->read);

        if (read) {
                read->sweep = NULL;
                registry_read_cancel(&read->read);
        }
        timer_clear(&sweep->timer);
        strlist_done(&sweep->names);
        sweep->best = sweep->best_before = READINESS_UNKNOWN;
        sweep->is_read = sweep->has_more = false;
}

Readiness sweep_readiness(const Sweep *sweep) {
        const Readiness now = sweep->is_read ? sweep->judge(sweep) : READINESS_UNKNOWN;
        const Readiness best = better(now, better(sweep->best, sweep->best_before));

        /* Only a whole round through the pages can show that none will be ready. */
        if (best <= READINESS_BLOCKED &&
            (now == READINESS_UNKNOWN ||
             (sweep->has_more && sweep->best_before == READINESS_UNKNOWN)))
                return READINESS_UNKNOWN;
        return best;
}
