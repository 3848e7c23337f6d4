/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* A machine's claim to its ID, for when the record of that ID is on a lease that this machine does
 * not know: either this machine was rebooted, or another one has the same ID.
 *
 * The record's content cannot tell which: machines made from one image share host name and address,
 * and a rebooted machine may have new ones. But a live member moves its record back when someone
 * else moves it. So the claim moves the unchanged record to a lease of this machine and waits for a
 * reaction.
 */

#include "lib/registry/write.h"

/* The state of a claim. */
typedef enum ClaimState {
        CLAIM_NONE,     /* no dispute about the ID */
        CLAIM_ASKING,   /* the record was moved, or is being moved */
        CLAIM_QUERYING, /* nobody moved it back: asking how long the other lease may last */
        CLAIM_GRANTED,  /* nobody moved it back: the ID belongs to this machine */
        CLAIM_REFUSED,  /* it was moved back: another machine has the ID */
} ClaimState;

typedef struct Claim Claim;

/* A claim; embed it, and zero it before claim_init(). Members are read-only for the owner. */
struct Claim {
        Registry *registry;  /* borrowed */
        const char *machine; /* borrowed: the machine ID */
        void (*changed)(Claim *claim);
        RegistryWrite write;
        StoreRequest query; /* asks how much time `other_lease` has left */
        LoopTimer deadline;
        ClaimState state;
        int64_t other_lease;    /* lease that the record was found on */
        int64_t asked_revision; /* of the record before it was moved */
        uint64_t ttl_us;        /* assumed for the other lease if the store does not say */
        uint64_t refused_us;    /* when the state became CLAIM_REFUSED (env_now_us()) */
        bool has_yielded;       /* the present refusal came late, after it was granted */
        uint64_t alone_us;      /* until then (env_now_us()), another machine may have believed
                                   itself a member under this ID; 0 = there was none */
};

/* Initialise a claim. `changed` runs from the loop when the state changes other than through a call
 * of these functions. */
void claim_init(Claim *claim, Registry *registry, const char *machine,
                void (*changed)(Claim *claim));

/* Start the claim: move the record, which contains `record` at `revision` and is on `other_lease`,
 * to `lease`. `ttl_us` is the longest TTL that the other lease may have. Returns 0, or a negative errno
 * if nothing was started. */
[[nodiscard]] int claim_ask(Claim *claim, const MachineRecord *record, int64_t revision,
                            int64_t other_lease, int64_t lease, uint64_t ttl_us);

/* Report a change of the record: it is at `revision` (0 = it is gone), and on this machine's lease
 * or on another one. */
void claim_on_record(Claim *claim, int64_t revision, bool is_own_lease);

/* Call when this machine is a member and someone moved its record to `lease`. Returns whether that was
 * the late reaction of the ID's previous owner. If so, the state becomes CLAIM_REFUSED. */
bool claim_must_yield(Claim *claim, int64_t lease);

/* This machine is no longer a member: a granted claim ends. */
void claim_lapse(Claim *claim);

/* Leave the ID to the other machine: the state becomes CLAIM_REFUSED. */
void claim_give_way(Claim *claim);

/* Cancel everything in progress; no callback runs afterwards. The memory must stay valid until the
 * store has closed. Then claim_done() frees what the claim owns. */
void claim_stop(Claim *claim);
void claim_done(Claim *claim);
