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
#include <errno.h>
#include <sys/param.h>

#include "lib/base/collections/foreach.h"

enum { PROBE_TIMEOUT_US = US_PER_S };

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
