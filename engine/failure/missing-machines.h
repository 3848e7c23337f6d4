/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The missing set: the leader's list of machines. It says which are present, which are missing and
 * since when, and which missing machines keep their units for now. It is a plain data structure;
 * the time is an argument (env_now_us()).
 *
 * A missing machine keeps its units while
 *
 *   a lease probe has yet to show whether others are vanishing too (lease-probe.h),
 *   or it has been given time to come back,
 *   or the eviction pause retains all missing machines (eviction-rule.h), and for a while after that,
 *
 * unless an operator has given it up. A machine that keeps no units any more, and was given up or
 * vanished too long ago to count, is "gone" instead of missing. The set still records when it
 * vanished, for all parts of the engine.
 */

#include "engine/failure/eviction-rule.h"
#include "lib/base/collections/foreach.h"
#include "lib/base/env.h"
#include "lib/model/record/record.h"

enum { MISSING_OVERLOAD_TTLS = 3 }; /* most leases that an overload adds to a wait */
/* How long machines may take to return after a common failure has ended: a new connection
 * to the store takes up to 2 s of back-off, and 3 s for itself and a lease. */
constexpr uint64_t MISSING_RETURN_US = 6 * US_PER_S;

/* A machine, present or missing. */
typedef struct KnownMachine {
        HashNode node;         /* MissingSet.machines or MissingSet.gone, by ID */
        ListNode missing_node; /* MissingSet.missing, while it is missing */
        char *address;         /* owned: as last known, or NULL */
        MetadataEntry name;    /* its host name as a fact; the value is owned, or NULL */
        Metadata metadata;     /* the machine's configured metadata, as last known */
        int64_t lease;         /* the lease of its record; 0 = unknown */
        uint32_t ttl_s;        /* of that lease; 0 = unknown */
        uint64_t vanished_us;
        uint64_t probe_us;        /* only a lease probe that begins from then on applies to it */
        uint64_t missing_since_s; /* seconds since the epoch, for people */
        uint64_t retain_until_us; /* it has until then to come back; 0 = no extra time */
        bool has_auto_ttl;        /* its TTL follows the cluster's TTL */
        bool awaits_probe;        /* a lease probe is still due because it vanished */
        bool is_given_up;         /* an operator has given it up (fleetctl evict) */
        bool is_retained;         /* it keeps its units, as missing_evaluate() decided */
        bool is_listed;           /* scratch: the current list contains it */
        char id[];
} KnownMachine;

/* The set. */
typedef struct MissingSet {
        HashMap machines; /* present and missing ones */
        HashMap gone;     /* machines that no longer count; only `id` and `vanished_us` are set */
        List missing;     /* KnownMachine.missing_node */
        size_t n_missing;
        size_t n_present;
        EvictRule rule;
        uint64_t
                own_ttl_us; /* the leader's agent_ttl, which counts for a machine that names none */
        /* The longest TTL of all machines, and of the machines that follow the cluster's TTL.
         * `window_us` is twice the longest TTL, including the leader's own. missing_evaluate()
         * updates all three. */
        uint32_t longest_ttl_s, longest_auto_ttl_s;
        uint64_t window_us;
        uint64_t version;      /* grows whenever the content of engine/brake may have changed */
        uint64_t since_s;      /* when is_retaining was set, in seconds since the epoch */
        bool is_retaining;     /* the eviction pause retains all missing machines */
        bool has_lost_longest; /* a machine with one of the longest TTLs left or changed its TTL */
} MissingSet;

/* An empty set. `seed` is for its hash map. */
void missing_init(MissingSet *missing_set, uint64_t seed);

/* Free everything; the rule and the leader's own TTL stay. */
void missing_done(MissingSet *missing_set);

/* Set the leader's own TTL. */
void missing_set_own_ttl(MissingSet *missing_set, uint64_t ttl_us);

/* The machine if it is present or missing, else NULL. */
KnownMachine *missing_find(const MissingSet *missing_set, const char *id);

/* A machine is present, with this record (NULL: it does not parse) on this lease. Cancels an
 * operator's eviction of it. Returns 0 or -ENOMEM. */
[[nodiscard]] int missing_seen(MissingSet *missing_set, const char *id, const MachineRecord *record,
                               int64_t lease);

/* A machine's record was deleted: if the machine was present, it has vanished. */
void missing_gone(MissingSet *missing_set, const char *id, uint64_t now_us, uint64_t wall_us);

/* A machine left on purpose: do not expect it back. */
void missing_left(MissingSet *missing_set, const char *id);

/* A list of all machines begins, or ends. Machines for which missing_seen() was not called in between
 * have vanished. */
void missing_begin_list(MissingSet *missing_set);
void missing_end_list(MissingSet *missing_set, uint64_t now_us, uint64_t wall_us);

/* Add a missing machine that this leader has never seen, but that assignments or the previous leader
 * name. `known` is what is known of it. Does nothing if the machine is in the set. Returns 0
 * or -ENOMEM. */
[[nodiscard]] int missing_add_missing(MissingSet *missing_set, const char *id, const Machine *known,
                                      uint64_t now_us, uint64_t wall_us);

/* Give every missing machine that awaits a lease probe at least until `until_us` to come back. */
void missing_give_time(MissingSet *missing_set, uint64_t until_us);

/* Give missing machines more time while the store is overloaded. `ttl_us` is the lease time, or 0
 * if the store is not overloaded. A machine that still has its units keeps them for another third
 * of `ttl_us`, but no longer than MISSING_OVERLOAD_TTLS times `ttl_us` after it vanished. */
void missing_extend_time(MissingSet *missing_set, uint64_t now_us, uint64_t ttl_us);

/* Request another lease probe for the machines that still have time to come back. */
void missing_probe_again(MissingSet *missing_set, uint64_t now_us);

/* Stop waiting for lease probes: none can be made. */
void missing_skip_probes(MissingSet *missing_set);

/* Mark the machines in `ids` as given up by an operator, and unmark all others. */
void missing_set_given_up(MissingSet *missing_set, const StrList *ids);

/* Decide: sets is_retaining, and is_retained of every missing machine. When retaining ends, they get
 * `return_us` to come back. Returns 0 or -ENOMEM, on which all missing machines are retained. */
[[nodiscard]] int missing_evaluate(MissingSet *missing_set, uint64_t now_us, uint64_t wall_us,
                                   uint64_t return_us);

/* Move the missing machines that no longer count to `gone`. */
void missing_forget(MissingSet *missing_set, uint64_t now_us);

/* When to decide again even if nothing happens; 0 = never. */
uint64_t missing_next_us(const MissingSet *missing_set, uint64_t now_us);

/* Since when a machine that has no record has been absent. For a machine that this leader never saw, or
 * that left on purpose, this is the time of the first call (of a later one, if memory ran out). */
uint64_t missing_absent_since_us(MissingSet *missing_set, const char *id, uint64_t now_us);

/* Drop the machines that have been gone for `for_us` or longer. */
void missing_drop_gone(MissingSet *missing_set, uint64_t for_us, uint64_t now_us);

/* ttl-choice.c: the leader's choice of the cluster's TTL (lib/model/cluster-ttl.h). It grows at once.
 * It shrinks only after the cluster has been small enough for TTL_SHRINK_US, and machines that were
 * lost count as long as the leader remembers them: an outage is the worst time for more renewals and
 * new leases. */

constexpr uint64_t TTL_SHRINK_US = 600 * US_PER_S; /* how long the cluster must have been small */

/* State of that choice. Embed it, and reset it whenever leading begins. */
typedef struct TtlChoice {
        size_t n_small;     /* for cluster_ttl_decide() */
        uint64_t shrink_us; /* when the TTL may shrink; 0 = the cluster is too large for that */
        uint32_t logged_s;  /* the last choice that was logged */
} TtlChoice;

/* The TTL that the leader's record should have, given its current `ttl_s`. 0 stands for
 * CLUSTER_TTL_MIN_S in a cluster that has never been larger. The missing set must be complete. */
uint32_t ttl_choose(TtlChoice *choice, const MissingSet *missing_set, uint32_t ttl_s,
                    uint64_t now_us);
