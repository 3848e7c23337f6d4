/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* fleet-members.service, which runs beside each member of the replicated store
 * (docs/guides/replicated.md).
 *
 * It keeps no list of pending work. Whenever fleetd has saved the record `cluster` or the revoked keys,
 * and from time to time, it runs a round of these checks:
 *
 *   has this member been removed?   stop etcd and fleet, and drop the authorities' keys (retire.c)
 *   were keys revoked?              write the CRL (revoked.c)
 *   has an address expired?         restart etcd, if it is connected from there (command.c)
 *   was another member removed?     take it out of etcd, then out of the record (tasks.c)
 *   is etcd older than the CRL?     restart it (tasks.c)
 *   is its file mostly free pages?  defragment it (tasks.c)
 *
 * The last three happen under the lock ClusterRecord.busy, and only if the quorum allows it.
 *
 * Functions block. They return 0 if nothing is left to do, or a negative errno with a message. */

#include "lib/model/entity/access.h"
#include "lib/model/quorum.h"
#include "programs/admin/members/admin.h"

/* The state that the service keeps from one round to the next. Times are env_system_us(). */
typedef struct Keeper {
        const char *machine;    /* the ID of this machine; borrowed */
        ClusterRecord cluster;  /* owned; as read in this round */
        uint64_t lock_revision; /* revision of `cluster` when it was last seen with the lock held */
        uint64_t lock_since_us; /* when that revision was first seen */
        uint64_t ask_after_us;  /* earliest time to ask the authority whether our key is revoked */
        bool owes_disarm; /* we have defragmented a full store, whose alarm may still be set */
        bool is_drained;  /* the member is taken out, and no drain still has units to move off it */
} Keeper;

/* Take removed members out of etcd, restart etcd and defragment it, wherever that is due. */
[[nodiscard]] int tasks_run(Keeper *keeper, Diag *diag);

/* Does this machine's member report the alarm NOSPACE? */
bool tasks_has_alarm(const Keeper *keeper, AdminStatus *ret_status);

/* Defragment a full store, and disarm its alarm if there is room. This works without fleetd,
 * because fleetd cannot join a full store. */
void tasks_make_room(Keeper *keeper);

/* Retire this member if it has been taken out and drained, or if its key is revoked. `has_store` is
 * true if keeper->cluster was read from the store, and false if from the disk. */
[[nodiscard]] int retire_if_removed(Keeper *keeper, bool has_store, Diag *diag);

/* Write the certificate revocation list (CRL) of this member's etcd from fleetd's copy of the revoked
 * keys, if `always` is set or keys were revoked since the last call.
 *
 * etcd reads the CRL at every handshake, but only a restart closes open connections. So if etcd runs
 * and a newly revoked key may be a machine's, this also notes that a restart is due. */
[[nodiscard]] int revoked_install(bool always, Diag *diag);

/* Is etcd due for a restart, because a machine's key may have been revoked since it started? */
bool revoked_restart_is_due(void);

/* ---- the decisions (rules.c). Pure. */

/* What is done to a member. */
typedef enum MemberTask {
        TASK_TAKE_OUT,
        TASK_RESTART,        /* to close connections that a removed machine may have */
        TASK_RESTART_URGENT, /* the same, while a removed machine is still in the cluster */
        TASK_DEFRAGMENT,
} MemberTask;

/* May the task be done to the member on `machine` now? Returns 0, or -EAGAIN with the reason. With
 * fewer than three members, a restart or defragmentation pauses the store. That is accepted, except for
 * a TASK_RESTART with two members, which waits for a third. */
[[nodiscard]] int rules_check_task(const Quorum *quorum, const char *machine, MemberTask task,
                                   Diag *diag);

/* The first removed member, other than `self`, that is yet to be taken out; or NULL. Borrowed. */
const ClusterMember *rules_next_to_take_out(const ClusterRecord *cluster, const char *self);

/* Does the record say that the machine's member has been taken out? */
bool rules_is_taken_out(const ClusterRecord *cluster, const char *machine);

/* Does the machine have at least one key, and are all its keys revoked? */
bool rules_is_revoked(const KeyList *keys, const char *machine);

/* Is a file of this size far enough below the quota? As in etcd, a quota of 0 means etcd's default,
 * and a negative one means no limit. */
bool rules_has_room(uint64_t size_bytes, int64_t quota_bytes);

/* Would defragmenting this member free enough space to be worthwhile? */
bool rules_is_fragmented(const AdminStatus *status);
