/* SPDX-License-Identifier: Apache-2.0 */

/* Placement. A round plans the dirty units in passes. Each pass takes the units that are dirty when it
 * begins, in byte order of their names, and goes through the two steps of section 6 of
 * tests/compatibility.md: first, units leave machines that they no longer fit on; then, units without a
 * machine are placed. Other units that a decision affects are marked dirty for the next pass:
 * companions of a unit that moved, units replaced where it went, units that wait for room. A unit that
 * fits where it is stays there, so the passes come to an end.
 *
 * The steps are in settle.c and place.c. A unit is placed after the units that it follows.
 * Reasons are written at the end of the round, from its result. */

#include "engine/schedule/placement.h"

#include "engine/schedule/activation-pairs.h"
#include "engine/schedule/assign.h"
#include "engine/schedule/found.h"
#include "engine/schedule/round.h"
#include "engine/view/cluster-wanted.h"

/* Begins a step of a pass, and limits its length: a new leader plans every unit there is, and must
 * attend to its other duties in between. */
static void round_step(Round *round) {
        round->n_work_max = round->cluster->n_work + PLACEMENT_WORK_MAX;
}

/* Has the step reached its limit? If so, leaves the unit dirty for another round. */
static bool round_defers(Round *round, ClusterUnit *unit) {
        if (round->cluster->n_work < round->n_work_max)
                return false;

        round->is_over = true;
        cluster_mark_dirty(round->cluster, unit);
        return true;
}

/* Returns units[i], and prefetches a later unit into the processor's cache: units that are adjacent by
 * name may lie scattered over a hundred megabytes. */
static ClusterUnit *unit_at(ClusterUnit *const *units, size_t i, size_t n_units) {
        enum { UNITS_AHEAD = 4, CACHE_LINE_BYTES = 64 };

        for (size_t at = 0;
             i + UNITS_AHEAD < n_units && at < sizeof(ClusterUnit) + CACHE_LINE_BYTES;
             at += CACHE_LINE_BYTES)
                __builtin_prefetch((const char *)units[i + UNITS_AHEAD] + at);
        return units[i];
}

static int place(Round *round, ClusterUnit *unit) {
        unit->is_pending = false;
        if (round_defers(round, unit))
                return 0;
        return unit->requirements->global ? round_place_global(round->cluster, unit)
                                          : round_place_single(round, unit);
}

/* Appends to `ready` the companions for which this was the last peer still to be placed. */
static void release_companions(const ClusterUnit *unit, ClusterUnit **ready, size_t *io_n) {
        FOREACH_IN_LIST (ClusterLink, link, &unit->extra->companions, peer_node)
                if (link->companion->is_pending && --link->companion->n_awaited == 0)
                        ready[(*io_n)++] = link->companion;
}

/* Places the pending units in waves: first those that follow no pending unit, then those that waited
 * only for these. The units that remain are in a cycle of MachineOf, or wait for one. `ready` has room
 * for n_units; each wave is appended to it. */
static int place_pending(Round *round, ClusterUnit **units, size_t n_units, ClusterUnit **ready) {
        size_t n_ready = 0, n_placed = 0;
        int r = 0;

        for (size_t i = 0; i < n_units; i++)
                if (units[i]->is_pending) {
                        units[i]->n_awaited = 0;
                        FOREACH_IN_LIST (ClusterLink, link, &units[i]->extra->follows,
                                         companion_node)
                                units[i]->n_awaited += link->peer->is_pending;
                        if (units[i]->n_awaited == 0)
                                ready[n_ready++] = units[i];
                }

        while (r == 0 && n_placed < n_ready) {
                const size_t end = n_ready;

                for (; r == 0 && n_placed < end; n_placed++) {
                        r = place(round, unit_at(ready, n_placed, end));
                        release_companions(ready[n_placed], ready, &n_ready);
                }
                qsort(ready + end, n_ready - end, sizeof(ClusterUnit *), cluster_compare_units);
        }

        for (size_t i = 0; r == 0 && i < n_units; i++)
                if (units[i]->is_pending)
                        r = place(round, units[i]);
        return r;
}

/* Global units have no other machine to go to, so they get their memory and ports first. */
static int place_globals_first(Round *round, ClusterUnit **units, size_t n_units) {
        int r = 0;

        for (size_t i = 0; r == 0 && !list_is_empty(&round->cluster->globals) && i < n_units; i++)
                if (units[i]->is_pending && units[i]->requirements->global &&
                    (units[i]->requirements->memory_mib > 0 ||
                     units[i]->requirements->ports.n_ranges > 0))
                        r = place(round, units[i]);
        return r;
}

/* Takes all `n` dirty units, sorted by name. The array, which the caller frees, has room for `n` more
 * pointers after them. Returns NULL if out of memory. */
static ClusterUnit **take_dirty(Cluster *cluster, size_t n) {
        ClusterUnit **units = reallocarray(NULL, 2 * n + 1, sizeof(ClusterUnit *));

        if (!units)
                return NULL;
        for (size_t i = 0; i < n; i++)
                units[i] = container_of(list_pop(&cluster->dirty), ClusterUnit, dirty_node);
        qsort(units, n, sizeof(ClusterUnit *), cluster_compare_units);
        return units;
}

static int plan_pass(Round *round) {
        _cleanup_(freep) ClusterUnit **units = NULL;
        size_t n = 0;
        int r = 0;

        /* Update the pairs before any unit leaves: the assignments show whether a pair is together. */
        FOREACH_IN_LIST (ClusterUnit, unit, &round->cluster->dirty, dirty_node) {
                if (pair_update(round->cluster, unit) < 0)
                        return -ENOMEM;
                n++;
        }
        units = take_dirty(round->cluster, n);
        if (!units)
                return -ENOMEM;

        round_step(round);
        for (size_t i = 0; r == 0 && i < n; i++)
                if (!round_defers(round, units[i]))
                        r = round_settle(round, unit_at(units, i, n));
        for (size_t i = 0; r == 0 && i < n; i++)
                if (units[i]->is_pending && units[i]->extra->activated)
                        r = pair_update(round->cluster, units[i]);
        round_step(round);
        if (r == 0)
                r = place_globals_first(round, units, n);
        if (r == 0)
                r = place_pending(round, units, n, units + n);

        for (size_t i = 0; i < n; i++) {
                units[i]->is_pending = false;
                if (r < 0)
                        cluster_mark_dirty(round->cluster, units[i]);
        }
        for (size_t i = 0; i < n; i++) {
                cluster_trim_unit(units[i]);
                cluster_collect_unit(round->cluster, units[i]);
        }
        return r;
}

static int explain(Round *round, ClusterUnit *unit) {
        _cleanup_(buf_done) Buf why = buf_make(REASON_BYTES_MAX);
        const ClusterAssignment *current = unit->requirements->global ? NULL : assign_current(unit);
        const ClusterMachine *lost = current ? current->machine : NULL;
        const int r = reason_write(&round->candidates, unit, lost, &why);

        if (r != 0)
                return r;
        return cluster_want_placement(round->cluster, unit, lost ? lost->id : NULL, why.data);
}

/* Writes a reason for each unplaced unit. If the round has failed (`r` < 0), marks them dirty. */
static int explain_unplaced(Round *round, int r) {
        List *unplaced = &round->cluster->unplaced;
        ListNode *node;

        /* Drop the pools: their counts of full machines are out of date. */
        candidates_done(&round->candidates);
        while ((node = list_pop(unplaced))) {
                ClusterUnit *unit = container_of(node, ClusterUnitExtra, unplaced_node)->unit;

                if (r == 0)
                        r = explain(round, unit);
                if (r < 0)
                        cluster_mark_dirty(round->cluster, unit);
        }
        return r;
}

/* Marks the replacing and the waiting units dirty after chains have changed: whether a Replaces
 * counts depends on chains that may lead over any unit (engine/schedule/fit.c). */
static void recheck_chains(Cluster *cluster) {
        if (cluster->has_new_chains && !list_is_empty(&cluster->replacers)) {
                cluster_mark_waiting_dirty(cluster);
                FOREACH_IN_LIST (ClusterUnitExtra, replacer, &cluster->replacers, replacer_node)
                        cluster_mark_dirty(cluster, replacer->unit);
        }
        cluster->has_new_chains = false;
}

int placement_plan(Cluster *cluster) {
        Round round = { .cluster = cluster, .n_layout_steps = LAYOUT_ROUND_STEPS_MAX };
        int r = found_place_all(cluster);

        recheck_chains(cluster);
        candidates_init(&round.candidates, cluster);
        for (unsigned i = 0; r == 0 && !round.is_over && i < PLACEMENT_PASSES_MAX &&
                             !list_is_empty(&cluster->dirty);
             i++)
                r = plan_pass(&round);
        r = explain_unplaced(&round, r);
        candidates_done(&round.candidates);
        return r;
}
