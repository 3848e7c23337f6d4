/* SPDX-License-Identifier: Apache-2.0 */

#include "engine/failure/lease-scan.h"

#include <sys/param.h>

#include "lib/model/cluster-ttl.h"

/* 0 if the machine has been forgotten meanwhile. */
static int64_t lease_of(const LeaseScan *scan, size_t i) {
        const KnownMachine *machine = missing_find(scan->missing_set, scan->machines.items[i]);

        return machine ? machine->lease : 0;
}

static size_t end_of_batch(const LeaseScan *scan) {
        return MIN(scan->n_done + PROBE_LEASES_MAX, scan->machines.n_items);
}

static void mark(const LeaseScan *scan, size_t i, bool is_overdue) {
        ClusterMachine *machine = cluster_find_machine(scan->cluster, scan->machines.items[i]);

        if (machine)
                machine->is_overdue = is_overdue;
}

static void on_probe(LeaseProbe *probe) {
        LeaseScan *scan = container_of(probe, LeaseScan, probe);

        for (size_t end = end_of_batch(scan); scan->n_done < end; scan->n_done++)
                mark(scan, scan->n_done,
                     probe_result(probe, lease_of(scan, scan->n_done)).is_overdue);
        if (scan->n_done < scan->machines.n_items)
                loop_defer(term_loop(scan->term), &scan->next_probe);
}

static void probe_next_batch(LoopDeferred *deferred) {
        LeaseScan *scan = container_of(deferred, LeaseScan, next_probe);

        if (probe_begin(&scan->probe, scan->term, on_probe) < 0)
                return;
        for (size_t i = scan->n_done; i < end_of_batch(scan); i++)
                probe_add(&scan->probe, lease_of(scan, i), false);
        (void)probe_send(&scan->probe);
}

static void on_expiry(LoopTimer *timer) {
        scan_stop(container_of(timer, LeaseScan, expiry));
}

void scan_on_loss(LeaseScan *scan) {
        const Cluster *cluster = scan->cluster;
        /* An overdue lease has less than half of its time left; the window is twice that time. One
         * machine with a very long TTL must not keep units off the others for hours. */
        const uint64_t most_us = scan->missing_set->own_ttl_us +
                                 (uint64_t)CLUSTER_TTL_MAX_S * US_PER_S;
        const uint64_t marked_us = MIN(scan->missing_set->window_us / 2, most_us) / 2;
        Loop *loop = term_loop(scan->term);

        if (scan->missing_set->n_missing < 2 || cluster->n_present <= PROBE_LEASES_MAX ||
            timer_is_set(&scan->expiry) || probe_is_pending(&scan->probe))
                return;

        for (size_t i = 0; i < cluster->n_present; i++)
                (void)strlist_add(&scan->machines, cluster->by_id[i]->id);
        scan->expiry.fn = on_expiry;
        scan->next_probe.fn = probe_next_batch;
        timer_set_in(loop, &scan->expiry, marked_us);
        loop_defer(loop, &scan->next_probe);
}

void scan_stop(LeaseScan *scan) {
        for (size_t i = 0; i < scan->n_done; i++)
                mark(scan, i, false);
        scan->n_done = 0;
        strlist_done(&scan->machines);
        timer_clear(&scan->expiry);
        loop_defer_cancel(&scan->next_probe);
        probe_drop(&scan->probe);
}
