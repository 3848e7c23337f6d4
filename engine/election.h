/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The election: the machine that creates engine/leader leads until the record goes. */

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
        RegistryWrite write;    /* creating, rewriting or removing it */
        LoopTimer timer;        /* spreads the candidates, and delays retries */
        char *predecessor;      /* owned: ID of the last leader other than this machine, or NULL */
        char *standby;          /* owned: whom the last record has named, or NULL */
        char *wanted_standby;   /* owned: whom our record is to name, or NULL */
        int64_t leader_created; /* create revision of the leader's record; 0 = there is none */
        int64_t seen;   /* revision of the last change known of that record, its absence included */
        int64_t listed; /* revision of the last complete list */
        int64_t lease;  /* lease to stand on; 0 = do not stand */
        int64_t fence;  /* create revision of our record while leading, else 0 */
        int64_t fence_lease;   /* lease of that record */
        uint64_t epoch;        /* in that record */
        uint32_t ttl_s;        /* the cluster's TTL, from the last record that named one; or 0 */
        uint32_t wanted_ttl_s; /* that our record is to name */
        unsigned n_failures;   /* attempts that have failed since the record last changed */
        bool is_bad;           /* the leader's record does not parse */
        bool names_us;         /* it has this machine's ID */
        bool is_disabled;      /* never stand */
        bool is_standby;       /* another leader has named this machine, which has not led since */
        bool is_synced;        /* leader_created matches the store */
        bool was_listed;       /* the current list contained the record */
        bool is_closing;
        void (*closed)(Election *election);
        LoopTimer grace; /* limits how long closing waits for a write that began earlier */
        LoopDeferred closing;
};

/* Follow the leader's record; stand when there is none and a lease is set. Returns 0 or -ENOMEM. */
int election_start(Election *election, Registry *registry, const char *machine, bool is_disabled,
                   ElectionFn fn);

/* Allow or forbid standing. A leader that is forbidden resigns. */
void election_set_disabled(Election *election, bool is_disabled);

/* Set the lease to stand on; 0 ends leading. A leader whose lease is replaced moves its record to the
 * new one, and keeps its fence. */
void election_set_lease(Election *election, int64_t lease);

/* While leading, publish this as the cluster's TTL. election->ttl_s has it once it is written. */
void election_set_ttl(Election *election, uint32_t ttl_s);

/* While leading, name this machine as the standby; NULL = none. Without memory, none is named. */
void election_set_standby(Election *election, const char *machine);

/* Stop leading now, remove our record, and stand again. For a write whose outcome is unknown: a
 * copy of it that arrives late is then refused. */
void election_resign(Election *election);

/* Stop leading, and read who leads. For a write that was refused: our record is then gone or
 * replaced, even if the watch has not said so yet. */
void election_doubt(Election *election);

/* Stop leading and standing, and remove our record if there is one. `closed` then runs once, from
 * the loop. */
void election_close(Election *election, void (*closed)(Election *election));
