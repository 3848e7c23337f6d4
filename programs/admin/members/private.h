/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* fleet-members.service, which runs beside each member of the replicated store (docs/replicated.md).
 *
 * It keeps no plan. Whenever fleetd has saved the record `cluster` or the revoked keys, and from
 * time to time, it looks at what is left to do:
 *
 *   has this member been removed?   stop etcd and fleet, and drop the authorities' keys (retire.c)
 *   were keys revoked?              write the CRL (revoked.c)
 *   has an address expired?         restart etcd, if it is connected from there (command.c)
 *   is another member to go?        take it out of etcd, then out of the record (tasks.c)
 *   is etcd older than the CRL?     restart it (tasks.c)
 *   is its file mostly free pages?  defragment it (tasks.c)
 *
 * The last three happen under the lock ClusterRecord.busy, and only if the quorum allows it.
 *
 * Functions block. They return 0 if nothing is left to do, or a negative errno with a message. */

#include "lib/model/entity/access.h"
#include "lib/model/quorum.h"
#include "programs/admin/members/admin.h"

/* What outlasts a round. Times are env_now_us(). */
typedef struct Keeper {
        const char *machine;    /* ID of this one; borrowed */
        ClusterRecord cluster;  /* owned; as read in this round */
        uint64_t lock_revision; /* of the record, when it last showed another member's lock */
        uint64_t lock_since_us; /* since when the record has had that revision */
        uint64_t ask_after_us; /* when the authorities may next be asked about this machine's key */
        bool owes_disarm;      /* it has defragmented a full store, whose alarm may still be set */
        bool is_drained;       /* since it was taken out: no drain has units left here */
} Keeper;

/* Take members out, restart and defragment, as far as that is due. */
int tasks_run(Keeper *keeper, Diag *diag);

/* Does this machine's member report the alarm NOSPACE? */
bool tasks_has_alarm(const Keeper *keeper, AdminStatus *ret_status);

/* Defragment a full store, and disarm its alarm if there is room. This works without fleetd,
 * because fleetd cannot join a full store. */
void tasks_make_room(Keeper *keeper);

/* Retire this member if it has been taken out and drained, or if its key is revoked. `has_store` is
 * true if keeper->cluster was read from the store, and false if from the disk. */
int retire_if_removed(Keeper *keeper, bool has_store, Diag *diag);

/* The CRL of this member's etcd is made from fleetd's copy of the revoked keys. etcd reads it at every
 * handshake, but only a restart closes the connections that are open.
 *
 * Write it, if keys were revoked since the last time or if `always`. Notes that a restart is due if
 * etcd runs and one of them may be a machine's. */
int revoked_install(bool always, Diag *diag);

/* Has etcd been running since before such a key was revoked? */
bool revoked_restart_is_due(void);

/* ---- the decisions (rules.c). Pure. */

/* What is done to a member. */
typedef enum MemberTask {
        TASK_TAKE_OUT,
        TASK_RESTART,        /* to close connections that a removed machine may have */
        TASK_RESTART_URGENT, /* such a machine is still in the cluster */
        TASK_DEFRAGMENT,
} MemberTask;

/* May it be done now? Returns 0, or -EAGAIN with the reason. With fewer than three members the store
 * pauses for a restart or a defragmentation; that is accepted for what cannot wait for a third one. */
int rules_check_task(const Quorum *quorum, const char *machine, MemberTask task, Diag *diag);

/* The first member other than `self` that has yet to be taken out, or NULL. Borrowed. */
const ClusterMember *rules_next_to_take_out(const ClusterRecord *cluster, const char *self);

/* Does the record say that the machine's member has been taken out? */
bool rules_is_taken_out(const ClusterRecord *cluster, const char *machine);

/* Has the machine keys, all of them revoked? */
bool rules_is_revoked(const KeyList *keys, const char *machine);

/* Is a file of this size far enough below the quota? As in etcd, a quota of 0 means etcd's default,
 * and a negative one means no limit. */
bool rules_has_room(uint64_t size_bytes, int64_t quota_bytes);

/* Would defragmenting this member free enough? */
bool rules_is_fragmented(const AdminStatus *status);
