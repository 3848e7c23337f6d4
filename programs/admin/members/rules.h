/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The decisions of fleet-members.service. Pure. */

#include "lib/model/entity/access.h"
#include "lib/model/quorum.h"
#include "programs/admin/members/admin.h"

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

/* Would defragmenting this member free enough? */
bool rules_is_fragmented(const AdminStatus *status);
