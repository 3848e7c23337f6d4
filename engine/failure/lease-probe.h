/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* When a machine has vanished, reads how much time other machines' leases have left. Machines
 * that were cut off together with it are overdue as well, although their leases have not ended yet.
 * So the leader need not wait to see whether one machine is lost or many.
 */

#include "engine/failure/missing-machines.h"
#include "engine/term.h"
#include "engine/view/cluster.h"

enum { PROBE_LEASES_MAX = 128 /* leases in one probe; with more machines it is a sample */ };

typedef struct LeaseProbe LeaseProbe;

/* One lease. */
typedef struct ProbedLease {
        StoreRequest request;
        LeaseProbe *probe; /* back pointer */
        int64_t lease;
        bool is_missing; /* its machine has vanished */
        bool is_overdue; /* the store says that it has ended, or was not renewed in time */
        int64_t left_s;  /* 0 if it has ended */
} ProbedLease;

/* Called from the loop when the probe has ended, unless it was dropped. */
typedef void (*ProbeFn)(LeaseProbe *probe);

/* A probe; embed it, zero it before the first use. */
struct LeaseProbe {
        const Term *term; /* borrowed */
        ProbeFn fn;
        ProbedLease *leases; /* owned during the probe, and while `fn` runs */
        size_t n_leases;
        size_t n_pending;
        size_t n_others;       /* leases of machines that have not vanished */
        size_t n_silent;       /* of these, those that are overdue or could not be read */
        int64_t silent_left_s; /* the longest time that one of the silent leases has left */
        bool is_dropped;       /* the result is no longer wanted */
};

/* Begin a probe, with no leases yet. Returns 0, -EBUSY while another is in flight, or -ENOMEM. */
[[nodiscard]] int probe_begin(LeaseProbe *probe, const Term *term, ProbeFn fn);

/* Add a lease, if there is room and the lease is known (not 0). Add those of missing machines first;
 * they get at most half of the room, since only the others show whether more are about to vanish. */
void probe_add(LeaseProbe *probe, int64_t lease, bool is_missing);

/* Send the requests. `fn` runs once, in a later turn. Returns 0, or a negative errno, in which case the
 * probe is dropped. */
[[nodiscard]] int probe_send(LeaseProbe *probe);

/* What the probe has found out about a lease; zeroed if it was not probed. For use in `fn`. */
ProbedLease probe_result(const LeaseProbe *probe, int64_t lease);

/* Drop the probe: its result is no longer wanted. Requests in flight are cancelled. */
void probe_drop(LeaseProbe *probe);

/* Is a probe in flight, dropped or not? */
bool probe_is_pending(const LeaseProbe *probe);

/* A lease scan finds the machines that are about to vanish, so that they get no units.
 *
 * When a rack loses power, its leases end one by one. With each machine that vanishes the rack has
 * fewer instances, so Spread would move them to the next dead machine of it, again and again. In a
 * small cluster that costs a few writes; in a large one it delays the moves that matter. So when
 * several machines of a large cluster are missing, the leader probes every lease once, and marks the
 * overdue machines in its view until their leases must have ended.
 */

/* Embed it, zero it, and set the first three members, which are borrowed. */
typedef struct LeaseScan {
        const Term *term;
        Cluster *cluster;
        const MissingSet *missing_set;

        LeaseProbe probe;        /* the probe in flight */
        LoopDeferred next_probe; /* a probe cannot begin in its own callback */
        LoopTimer expiry;        /* ends the `is_overdue` marks; no other scan begins before */
        StrList machines;        /* IDs of the machines to probe */
        size_t n_done; /* how many of them were probed; the probe in flight has the next */
} LeaseScan;

/* A machine has vanished, and the missing set knows it. Begins a scan if one is worthwhile. If that
 * fails, fewer machines are marked. */
void scan_on_loss(LeaseScan *scan);

/* End the scan, if there is one, and remove its marks. */
void scan_stop(LeaseScan *scan);
