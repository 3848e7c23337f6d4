/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The eviction pause. The leader moves units away from a missing machine, unless there is
 * reason to believe that the machine is healthy and that something it shares with others has failed.
 *
 *   a machine vanishes      the leader probes its lease and those of others; if more machines than
 *                           the limit seem about to vanish, it waits for them (lease-probe.h)
 *   too many are missing    all keep their units until they return or are given up
 *                           (missing-machines.h)
 *   the store was away      machines get some extra seconds to reconnect
 *   the store is overloaded it refuses renewals, so machines get time while that lasts, within a limit
 *   a leader takes over     the machines that it finds missing get some extra seconds, too, unless
 *                           the previous leader's machine is the only one
 *
 * A missing machine that keeps its units is retained. The engine plans accordingly
 * (ClusterMachine.is_retained), and writes engine/brake while it retains all of them.
 */

#include "engine/failure/lease-probe.h"
#include "engine/failure/missing-machines.h"
#include "engine/term.h"
#include "engine/view/cluster.h"

/* How long a new leader waits for machines that it finds missing: enough for those to
 * return whose leases ended only because nobody could renew them. */
constexpr uint64_t PAUSE_ELECTION_US = 2 * US_PER_S;
/* How much longer a lease may live than the store says, rounding included. */
constexpr uint64_t PAUSE_SLACK_US = 2 * US_PER_S;

/* Embed it; pause_init() first. */
typedef struct EvictionPause {
        const Term *term;    /* borrowed */
        const char *machine; /* borrowed: this machine's ID */
        MissingSet missing_set;
        LeaseProbe probe;
        uint64_t probe_us; /* when the current lease probe began */
        StrList given_up;  /* machines with an evict/ record */
        LoopTimer timer;   /* when to decide again */
        StoreListener connection;
        uint64_t fresh_until_us;  /* until then, machines may be reconnecting after an outage */
        uint64_t awaited_us;      /* after a restore, missing machines have until then; else 0 */
        char *predecessor;        /* owned: the previous leader, or NULL */
        uint64_t written_version; /* MissingSet.version at which engine/brake was last written */
        LoopTimer write_delay;    /* set while engine/brake may not be written again */
        int64_t lease;            /* this machine's; 0 = none */
        bool had_lease;           /* this machine has had a lease at some time */
        bool was_away;            /* the store is unreachable */
        bool is_synced;           /* the list of machines has been complete since leading began */
        bool is_recorded;         /* engine/brake exists */
        bool is_dirty;            /* something changed since the last decision */
} EvictionPause;

/* Set up. `term` and `machine` are borrowed; `seed` is for its hash maps. */
void pause_init(EvictionPause *pause, const Term *term, const char *machine, uint64_t seed);

/* Free everything; nothing may be pending. */
void pause_done(EvictionPause *pause);

/* Set how many machines may vanish at once, and this machine's agent_ttl: "at once" means within
 * twice that time, or twice the longest TTL that a machine's record names. Call it after
 * registry_set_polling(), too. */
void pause_set(EvictionPause *pause, EvictRule rule, uint64_t ttl_us);

/* Set this machine's lease, 0 for none. A lease that is lost and replaced is a sign of trouble with
 * the store. */
void pause_set_lease(EvictionPause *pause, int64_t lease);

/* See engine_await_machines(). */
void pause_await_machines(EvictionPause *pause, uint64_t ttl_us);

/* Leading begins (`predecessor`: the previous leader, or NULL), or ends. */
void pause_begin(EvictionPause *pause, const char *predecessor);
void pause_end(EvictionPause *pause);

/* While leading: a list begins; a record arrives (kinds that do not concern the eviction pause are
 * ignored); the list is complete. The latter two return 0 or -ENOMEM. */
void pause_on_reset(EvictionPause *pause);
[[nodiscard]] int pause_on_record(EvictionPause *pause, const Record *record);
[[nodiscard]] int pause_on_synced(EvictionPause *pause, const Cluster *cluster);

/* Decide which missing machines keep their units, and update the view. Call it before planning, with
 * a complete view. */
void pause_turn(EvictionPause *pause, Cluster *cluster);

/* pause_needs_write() says whether there is something to write, and pause_fill() adds it to a
 * transaction that compares the leader's record. Call pause_unwritten() if that transaction failed
 * or its outcome is unknown. */
bool pause_needs_write(const EvictionPause *pause, const Cluster *cluster);
void pause_fill(EvictionPause *pause, const Cluster *cluster, RegistryWrite *write);
void pause_unwritten(EvictionPause *pause);

/* How many missing machines keep their units. */
size_t pause_n_retained(const EvictionPause *pause);
