/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The membership of this machine in the cluster: its lease, and its record on that lease. Everything
 * the machine reports is attached to the lease, so reporting starts with on_up().
 *
 * A restarted daemon finds its lease (lease-file.h) and keeps it, so the cluster notices nothing. If
 * another machine has the same ID, this machine logs which one and stays out; it never displaces the
 * other machine (claim.h). */

#include <stdint.h>

#include "lib/base/macro.h"
#include "lib/model/record/record.h"
#include "lib/registry/registry.h"

typedef struct Membership Membership;

/* Callbacks, called from the loop only. */
typedef struct MembershipListener {
        /* This machine is registered as of `revision`, and reports on `lease`. Also called, without
         * on_down() before, when it moves to a lease with another TTL (membership_update()). */
        void (*on_up)(int64_t lease, int64_t revision, void *userdata);
        /* This machine is no longer registered. If its lease ended, a new one is being
         * requested. */
        void (*on_down)(void *userdata);
        /* The lease was renewed: the cluster cannot see it expire before `until_us` (env_now_us());
         * `ttl_us` is its TTL. Also called after on_up(). */
        void (*on_kept)(uint64_t until_us, uint64_t ttl_us, void *userdata);
        /* The store was closed, because its records are being moved to or from another store, or is
         * open again. While it is closed, a registered machine stays registered but nothing lasting
         * may be written, and an unregistered one waits. May be NULL. */
        void (*on_closed)(bool is_closed, void *userdata);
        /* Called if the store has a higher epoch than this run of the daemon has used, which means
         * that it was restored. The daemon must restart to follow it. May be NULL. */
        void (*on_restored)(void *userdata);
        /* Returns the cluster's TTL from the leader's record, or 0 (engine_cluster_ttl_s()). May be
         * NULL; then changes of the cluster's TTL are not followed. */
        uint32_t (*cluster_ttl_s)(void *userdata);
        void *userdata;
} MembershipListener;

/* Identity of this machine. Everything is copied. */
typedef struct MembershipOptions {
        const char *machine;         /* machine ID */
        const MachineRecord *record; /* what the cluster is to know about this machine */
        uint64_t ttl_us;             /* agent_ttl, rounded up to seconds; 0 = the cluster's TTL */
        const char *lease_path;      /* file that stores the lease for the next run, or NULL */
        uint64_t guarded_until_us;   /* Exclusive units that an earlier run started may run until
                                        then (env_now_us()) */
} MembershipOptions;

/* Create and start a membership. Returns 0, -ENOMEM, or the error of encoding the record. */
[[nodiscard]] int membership_new(Membership **ret_membership, Registry *registry,
                                 const MembershipOptions *options,
                                 const MembershipListener *listener);

/* Change this machine's record to a copy of `record`, and its lease to one with a TTL of `ttl_us`
 * (0 = the cluster's).
 * The machine stays registered meanwhile; if neither differs, nothing is written. Once the record
 * says that the machine is leaving, the lease file is removed: if this daemon dies before it has
 * left, the next run must not take the units it stopped for completed requests. Returns 0, -ENOMEM,
 * or the error of encoding the record; on error nothing changes. */
[[nodiscard]] int membership_update(Membership *membership, const MachineRecord *record,
                                    uint64_t ttl_us);

/* The lease this machine is registered on; 0 while it is not registered. */
int64_t membership_lease(const Membership *membership);

/* The TTL granted to the lease that this machine is or was last registered on; before the first
 * registration, the TTL that it asks for. */
uint64_t membership_ttl_us(const Membership *membership);

/* The longer of membership_ttl_us() and the TTL that this machine is about to move to. Use it to wait
 * for the leases of other machines, which may have moved already. */
uint64_t membership_longest_ttl_us(const Membership *membership);

/* The lease this daemon holds, whether registered or not; 0 = none. */
int64_t membership_held_lease(const Membership *membership);

/* The machine that keeps this one out of the cluster because it has the same ID, as text for
 * people; NULL if there is none. Borrowed, valid until control returns to the loop. */
const char *membership_id_conflict(const Membership *membership);

/* Has that machine kept this one out for longer than its lease lasts without a renewal? Then it
 * certainly runs. False if this one has had the ID to itself, as it may have the only data.
 * It still joins once the other is gone, unless membership_stop() is called. */
bool membership_is_clone(const Membership *membership);

/* Does this machine stay out because the store was emptied or restored? */
bool membership_is_set_back(const Membership *membership);

/* Did the previous run of the daemon stay out of an emptied or restored store? Then this restart
 * accepts that store, and the other machines are probably being restarted, too. */
bool membership_was_set_back(const Membership *membership);

/* The same, and the epoch has not changed since, as it would have with `fleetd restore`. */
bool membership_was_restored_in_place(const Membership *membership);

/* The time (env_now_us()) until which another machine may have used this machine's ID and run the units
 * scheduled here; 0 = no other machine has. */
uint64_t membership_alone_us(const Membership *membership);

/* Why the store is closed, as text for people; NULL while it is open. Borrowed, valid until control
 * returns to the loop. */
const char *membership_why_closed(const Membership *membership);

/* Leave the cluster: revoke the lease, which removes the machine's record and its reports at once.
 * `left` runs once, from the loop, when the request has ended, successfully or not; if it failed,
 * the lease expires by itself. No other callback runs from now on, as after membership_stop(). */
void membership_leave(Membership *membership, void (*left)(void *userdata), void *userdata);

/* Renew the lease at once, because the store may be about to pause, as when etcd's members restart in
 * turn. Exclusive units then have a full TTL to outlast the pause. */
void membership_renew_early(Membership *membership);

/* Stop renewing the lease; no callback runs afterwards. The lease expires by itself unless the next
 * run of the daemon takes it over. */
void membership_stop(Membership *membership);

/* Free a stopped membership, after the store has closed. Takes NULL; returns NULL. */
Membership *membership_free(Membership *membership);
DEFINE_CLEANUP(Membership, membership_free)
