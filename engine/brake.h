/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The brake on evictions. The leader moves units away from a missing machine, unless there is
 * reason to believe that the machine is well and that something it shares with others has failed.
 *
 *   a machine vanishes      the leader looks at its lease and at those of others; if more machines
 *                           than the limit seem about to vanish, it waits for them (engine/pulse.h)
 *   too many are missing    all keep their units until they return or are given up (engine/roll.h)
 *   the store was away      machines get some extra seconds to reconnect
 *   a leader takes over     the machines that it finds missing get some extra seconds, too, unless
 *                           the previous leader's machine is the only one
 *
 * A missing machine that keeps its units is retained. The engine plans accordingly
 * (ClusterMachine.is_retained), and writes engine/brake while it retains all of them.
 */

#include "engine/cluster.h"
#include "engine/pulse.h"
#include "engine/roll.h"
#include "lib/base/strlist.h"
#include "lib/registry/write.h"

enum {
        /* How long a new leader waits for machines that it finds missing: enough for those to
         * return whose leases ended only because nobody could renew them. */
        BRAKE_ELECTION_US = 2 * US_PER_S,
        /* How much longer than the store says a lease may live, rounding included. */
        BRAKE_SLACK_US = 2 * US_PER_S,
};

typedef struct Brake Brake;

/* Embed it; brake_init() first. */
struct Brake {
        Registry *registry;  /* borrowed */
        const char *machine; /* borrowed: this machine's ID */
        Roll roll;
        Pulse pulse;
        uint64_t pulse_us; /* when the current look at leases began */
        StrList given_up;  /* machines with an evict/ record */
        LoopTimer timer;   /* when to decide again */
        StoreListener connection;
        uint64_t back_us; /* when the store last came back, or this machine got a new lease
                              after losing one */
        uint64_t
                awaited_us; /* missing machines have until then, after a restore; 0 = there was none */
        char *predecessor; /* owned: the previous leader, or NULL */
        uint64_t told;     /* Roll.version at which engine/brake was last written */
        LoopTimer pause;   /* set while it may not be written again */
        int64_t lease;     /* this machine's; 0 = none */
        bool had_lease;    /* ever */
        bool was_away;     /* the store is unreachable */
        bool is_leading;
        bool is_synced;   /* the list of machines has been complete since leading began */
        bool is_recorded; /* engine/brake exists */
        bool is_dirty;    /* something changed since the last decision */
        void (*pulse_ended)(Brake *brake); /* a look at leases has ended, or was dropped */
};

/* Set up. `registry` and `machine` are borrowed; `seed` is for its hash maps; `pulse_ended` is
 * called when brake_is_pending() may have become false. */
void brake_init(Brake *brake, Registry *registry, const char *machine, uint64_t seed,
                void (*pulse_ended)(Brake *brake));

/* Free everything; nothing may be pending. */
void brake_done(Brake *brake);

/* Set how many machines may vanish at once, and this machine's agent_ttl: "at once" means within
 * twice that time. Call it after registry_set_polling(), too. */
void brake_set(Brake *brake, EvictRule rule, uint64_t ttl_us);

/* Set this machine's lease, 0 for none. A lease that is lost and replaced is a sign of trouble with
 * the store. */
void brake_set_lease(Brake *brake, int64_t lease);

/* See engine_await_machines(). */
void brake_await_machines(Brake *brake, uint64_t ttl_us);

/* Leading begins (`predecessor`: the previous leader, or NULL), or ends. */
void brake_begin(Brake *brake, const char *predecessor);
void brake_end(Brake *brake);

/* While leading: a list begins; a record arrives (kinds that do not concern the brake are ignored);
 * the list is complete. The latter two return 0 or -ENOMEM. */
void brake_on_reset(Brake *brake);
int brake_on_record(Brake *brake, const Record *record);
int brake_on_synced(Brake *brake, const Cluster *cluster);

/* Decide which missing machines keep their units, and tell the view. Call it before planning, with
 * a complete view. */
void brake_turn(Brake *brake, Cluster *cluster);

/* brake_has_news() says whether there is something to write, and brake_fill() adds it to a
 * transaction that compares the leader's record. Call brake_unwritten() if that transaction failed
 * or its outcome is unknown. */
bool brake_has_news(const Brake *brake, const Cluster *cluster);
void brake_fill(Brake *brake, const Cluster *cluster, RegistryWrite *write);
void brake_unwritten(Brake *brake);

/* How many missing machines keep their units. */
size_t brake_n_retained(const Brake *brake);

/* Is a look at leases in flight? Then brake_done() has to wait. */
bool brake_is_pending(const Brake *brake);
