/* SPDX-License-Identifier: Apache-2.0 */

/* A machine may have just started a unit, and not reported it yet, when the unit is taken away again.
 * So a unit's state is first read at the second poll, a second after the first. A unit that takes long
 * to stop is read at polls 2, 4, 8, ..., then at every POLL_GAP_MAX-th. */

#include "engine/gc/gc.h"

enum { POLL_GAP_MAX = 64 }; /* the longest gap between two reads of a unit, in polls */
constexpr uint64_t POLL_US = US_PER_S;

void stopped_copies_stop(StoppedCopies *copies) {
        timer_clear(&copies->timer);
        while (list_pop(&copies->due))
                ;
        registry_read_cancel(&copies->read);
}

static void read_next(StoppedCopies *copies);

static void mark_due(StoppedCopies *copies, ClusterUnit *unit) {
        list_append_once(&copies->due, &unit->extra->left_due_node);
}

static void on_state(RegistryRead *read, int status, const RegistryPage *page) {
        StoppedCopies *copies = container_of(read, StoppedCopies, read);
        ClusterUnit *unit = cluster_find_unit(copies->cluster, copies->unit);

        /* Ignore the result if the unit was recreated since, or no longer waits for that machine. */
        if (unit && unit->extra->is_being_polled &&
            strlist_has(&unit->extra->left, copies->machine))
                unit->extra->is_being_polled = false;
        else
                unit = NULL;
        if (unit && status == 0 && page->n_records == 0) {
                strlist_remove(&unit->extra->left, copies->machine);
                cluster_mark_dirty(copies->cluster, unit);
                if (unit->extra->left.n_items > 0)
                        mark_due(copies, unit);
        }
        free(TAKE(copies->unit));
        free(TAKE(copies->machine));
        read_next(copies);
}

/* Returns 0 or a negative errno. */
static int read_state(StoppedCopies *copies, ClusterUnit *unit) {
        const RegistryRange range = { { RECORD_STATE, unit->extra->left.items[0], unit->name },
                                      .keys_only = true };

        copies->unit = strdup(range.key.unit);
        copies->machine = strdup(range.key.machine);
        if (!copies->unit || !copies->machine)
                return -ENOMEM;
        return registry_read(copies->term->registry, &copies->read, &range, on_state);
}

static void read_next(StoppedCopies *copies) {
        ListNode *node;

        while (!registry_read_is_pending(&copies->read) && (node = list_pop(&copies->due))) {
                ClusterUnit *unit = container_of(node, ClusterUnitExtra, left_due_node)->unit;
                int r = unit->extra->left.n_items > 0 ? read_state(copies, unit) : -ENOENT;

                unit->extra->is_being_polled = r == 0;
                if (r == 0)
                        return;
                free(TAKE(copies->unit));
                free(TAKE(copies->machine));
        }
}

/* A lost machine's states were deleted with its lease, so there is nothing to wait for. */
static void forget_lost_machines(StoppedCopies *copies, ClusterUnit *unit) {
        for (size_t i = unit->extra->left.n_items; i > 0; i--) {
                if (cluster_has_machine(copies->cluster, unit->extra->left.items[i - 1]))
                        continue;
                strlist_remove(&unit->extra->left, unit->extra->left.items[i - 1]);
                cluster_mark_dirty(copies->cluster, unit);
        }
}

static void poll_units(StoppedCopies *copies) {
        FOREACH_IN_LIST (ClusterUnitExtra, leaving, &copies->cluster->leaving_units, leaving_node) {
                ClusterUnit *unit = leaving->unit;
                uint32_t n = ++unit->extra->n_left_polls;

                forget_lost_machines(copies, unit);
                if (n > 1 && ((n & (n - 1)) == 0 || n % POLL_GAP_MAX == 0))
                        mark_due(copies, unit);
        }
        read_next(copies);
}

static void on_timer(LoopTimer *) {
        /* The timer only forces a turn: stopped_copies_turn() polls again when it is no longer set. */
}

void stopped_copies_init(StoppedCopies *copies, const Term *term, Cluster *cluster) {
        *copies = (StoppedCopies){ .term = term, .cluster = cluster, .timer.fn = on_timer };
        store_scope_bind(term->scope, &copies->read.request);
}

void stopped_copies_turn(StoppedCopies *copies) {
        if (list_is_empty(&copies->cluster->leaving_units) || timer_is_set(&copies->timer))
                return;

        poll_units(copies);
        timer_set_in(term_loop(copies->term), &copies->timer, POLL_US);
}
