/* SPDX-License-Identifier: Apache-2.0 */

/* The lease probe.
 *
 * A machine renews its lease after each third of the lease's time, so a living machine has at least
 * two thirds left. When the first lease of machines that were cut off together ends, the others
 * have at most one third left. Half of the time separates the two cases, even in the whole seconds
 * that etcd reports.
 */

#include "engine/failure/lease-probe.h"

#include <assert.h>
#include <sys/param.h>

#include "lib/model/cluster-ttl.h"

constexpr uint64_t PROBE_TIMEOUT_US = US_PER_S;

int probe_begin(LeaseProbe *probe, const Term *term, ProbeFn fn) {
        if (probe_is_pending(probe))
                return -EBUSY;

        *probe = (LeaseProbe){ .term = term, .fn = fn };
        probe->leases = calloc(PROBE_LEASES_MAX, sizeof(*probe->leases));
        return probe->leases ? 0 : -ENOMEM;
}

void probe_add(LeaseProbe *probe, int64_t lease, bool is_missing) {
        assert(probe->leases && !probe_is_pending(probe));

        if (lease == 0 || probe->n_leases >= (is_missing ? PROBE_LEASES_MAX / 2 : PROBE_LEASES_MAX))
                return;

        probe->leases[probe->n_leases++] =
                (ProbedLease){ .probe = probe, .lease = lease, .is_missing = is_missing };
}

static void probe_clear(LeaseProbe *probe) {
        free(TAKE(probe->leases));
        probe->n_leases = 0;
}

static void on_lease_read(StoreRequest *request, int status, const StoreReply *reply) {
        ProbedLease *entry = container_of(request, ProbedLease, request);
        LeaseProbe *probe = entry->probe;

        entry->left_s = status == 0 ? reply->lease_left_s : 0;
        entry->is_overdue = status == 0 ? 2 * entry->left_s < reply->lease_ttl_s
                                        : status == STORE_E_NO_LEASE;
        probe->n_others += !entry->is_missing;
        if (!entry->is_missing && (status != 0 || entry->is_overdue)) {
                probe->n_silent++;
                probe->silent_left_s = MAX(probe->silent_left_s, entry->left_s);
        }
        if (--probe->n_pending > 0)
                return;
        if (!probe->is_dropped)
                probe->fn(probe);
        probe_clear(probe);
}

int probe_send(LeaseProbe *probe) {
        int r = 0;

        for (size_t i = 0; r == 0 && i < probe->n_leases; i++) {
                store_scope_bind(probe->term->scope, &probe->leases[i].request);
                r = store_lease_query(registry_store(probe->term->registry),
                                      &probe->leases[i].request, probe->leases[i].lease,
                                      PROBE_TIMEOUT_US, on_lease_read);
                probe->n_pending += r == 0;
        }
        if (r == 0 && probe->n_pending > 0)
                return 0;

        probe_drop(probe);
        return r < 0 ? r : -ENODATA;
}

ProbedLease probe_result(const LeaseProbe *probe, int64_t lease) {
        FOREACH_IN_ARRAY (const ProbedLease, entry, probe->leases, probe->n_leases)
                if (entry->lease == lease)
                        return *entry;
        return (ProbedLease){ 0 };
}

void probe_drop(LeaseProbe *probe) {
        probe->is_dropped = true;
        for (size_t i = 0; i < probe->n_leases; i++)
                store_cancel(&probe->leases[i].request);
        if (probe->n_pending == 0)
                probe_clear(probe);
}

bool probe_is_pending(const LeaseProbe *probe) {
        return probe->n_pending > 0;
}

/* Scans */

/* The lease of the scan's machine `i`; 0 if the machine has been forgotten meanwhile. */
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
        /* An overdue lease has less than half of its TTL left; `window_us` is twice the longest TTL.
         * One machine with a very long TTL must not keep units off the others for hours. */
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
