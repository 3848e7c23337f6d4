/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The election: the machine that creates engine/leader leads until that record is deleted. */

#include "lib/registry/follow.h"
#include "lib/registry/write.h"

typedef struct Election Election;

/* Called from the loop when leading began (election->fence is set) or ended (it is 0), and when
 * election->is_standby has changed. */
typedef void (*ElectionFn)(Election *election);

/* A candidate; embed it, zero it before the first use. */
struct Election {
        Registry *registry;  /* borrowed */
        const char *machine; /* borrowed */
        ElectionFn fn;
        RegistryFollow follow;  /* engine/leader */
        RegistryWrite write;    /* creates, rewrites or removes engine/leader */
        LoopTimer timer;        /* random delay before standing, and delay before a retry */
        char *predecessor;      /* owned: ID of the last leader other than this machine, or NULL */
        char *standby;          /* owned: the standby in the last leader's record, or NULL */
        char *wanted_standby;   /* owned: the standby that our record should name, or NULL */
        int64_t leader_created; /* create revision of the leader's record; 0 = there is none */
        int64_t seen;           /* last revision at which that record, or its absence, was seen */
        int64_t listed;         /* revision of the last complete list */
        int64_t lease;          /* lease for our record; 0 = do not stand for election */
        int64_t fence;          /* create revision of our record while leading, else 0 */
        int64_t fence_lease;    /* lease that our record is attached to */
        uint64_t epoch;         /* LeaderRecord.epoch of our record */
        uint32_t ttl_s;         /* the cluster's TTL, from the last record that named one; or 0 */
        uint32_t wanted_ttl_s;  /* the TTL that our record should publish */
        unsigned n_failures;    /* attempts that have failed since the record last changed */
        bool is_bad;            /* the leader's record does not parse */
        bool names_us;          /* the leader's record has this machine's ID */
        bool is_disabled;       /* never stand for election */
        bool is_standby; /* another leader named this machine as standby; it has not led since */
        bool is_synced;  /* leader_created matches the store */
        bool was_listed; /* the current list contained the record */
        bool is_closing;
        void (*closed)(Election *election);
        LoopTimer grace; /* limits how long closing waits for a write that began earlier */
        LoopDeferred closing;
};

/* Follow engine/leader; run for leader when it is absent and a lease is set. Returns 0 or -ENOMEM. */
[[nodiscard]] int election_start(Election *election, Registry *registry, const char *machine,
                                 bool is_disabled, ElectionFn fn);

/* Allow or forbid standing for election. A leader that is forbidden resigns. */
void election_set_disabled(Election *election, bool is_disabled);

/* Set the lease for our leader record; 0 ends leading. A leader whose lease is replaced moves its
 * record to the new one, and keeps its fence. */
void election_set_lease(Election *election, int64_t lease);

/* While leading, publish this as the cluster's TTL. election->ttl_s has it once it is written. */
void election_set_ttl(Election *election, uint32_t ttl_s);

/* While leading, name this machine as the standby; NULL = none. Without memory, none is named. */
void election_set_standby(Election *election, const char *machine);

/* Stop leading now, remove our record, and stand again. Call it after a write whose outcome is unknown:
 * the store then refuses a copy of that write that arrives late. */
void election_resign(Election *election);

/* Stop leading, and read who leads. Call it after a write was refused: our record is then gone or
 * replaced, even if the watch has not said so yet. */
void election_doubt(Election *election);

/* Stop leading and standing, and remove our record if there is one. `closed` then runs once, from
 * the loop. */
void election_close(Election *election, void (*closed)(Election *election));
