/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* A client of etcd's Cluster and Maintenance services, with this machine's certificate. It blocks, so
 * fleetd never links it.
 *
 * Each function makes one connection to the member at `url` (https://HOST:PORT). It returns 0, or
 * with a message: -EAGAIN if the member gives no answer, or cannot serve now, and then a change may
 * still have been made; -EREMOTEIO if it refuses; -EINVAL for a bad URL; -EBADMSG; -ENOMEM. */

#include "lib/grpc/frame.h"
#include "lib/model/record/cluster.h"

/* Room for a name and a URL, with the NUL. */
enum { ADMIN_NAME_BYTES = 65, ADMIN_URL_BYTES = CLUSTER_HOST_BYTES + 16 };

/* A member as etcd knows it. Texts that are too long are cut. */
typedef struct AdminMember {
        uint64_t id;
        char name[ADMIN_NAME_BYTES];      /* its machine's ID; "" until it has started */
        char peer_url[ADMIN_URL_BYTES];   /* the first */
        char client_url[ADMIN_URL_BYTES]; /* the first; "" until it has started */
        bool is_learner;
} AdminMember;

/* All of them. */
typedef struct AdminMembers {
        size_t n_items;
        AdminMember items[CLUSTER_MEMBERS_MAX];
} AdminMembers;

/* What a member says of itself. */
typedef struct AdminStatus {
        uint64_t id;
        uint64_t leader;                 /* 0 = it has none */
        uint64_t size_bytes, used_bytes; /* of its file */
        char version[32];
        bool is_full; /* some member has raised the alarm NOSPACE */
} AdminStatus;

/* List the members, as far as this one knows; it needs no quorum. A learner refuses. */
int admin_list(const char *url, AdminMembers *ret_members, Diag *diag);

/* The member with this name, or else this peer URL; either may be NULL. Borrowed, or NULL. */
const AdminMember *admin_find(const AdminMembers *members, const char *name, const char *peer_url);

/* Add a learner, unless a member has this peer URL, and list the members. etcd gives -EAGAIN until all
 * have been connected for 5 s. */
int admin_add_learner(const char *url, const char *peer_url, AdminMembers *ret_members, Diag *diag);

/* Give a learner its vote, unless it has it. -EAGAIN until it has caught up. */
int admin_promote(const char *url, uint64_t id, Diag *diag);

/* Give a member this peer URL. -EREMOTEIO if another has it. */
int admin_update(const char *url, uint64_t id, const char *peer_url, Diag *diag);

/* Remove a member, unless it is gone. -EAGAIN if the rest would have no quorum. */
int admin_remove(const char *url, uint64_t id, Diag *diag);

/* Ask the leader, which must be at `url`, to hand over to this member. */
int admin_move_leader(const char *url, uint64_t id, Diag *diag);

/* Get the member's status; also that of a learner, or without a quorum. */
int admin_status(const char *url, AdminStatus *ret_status, Diag *diag);

/* Append the value of a key to `value`, which may be NULL. -ENOENT, without a message, if there is
 * none. */
int admin_get(const char *url, const char *key, Buf *value, Diag *diag);

/* Defragment the member's file. It serves nobody meanwhile. */
int admin_defragment(const char *url, Diag *diag);

/* Take back the alarm NOSPACE, whichever members have raised it. */
int admin_disarm(const char *url, Diag *diag);

/* Decode the answers; of members that are full, only the IDs are set. Return 0, -EBADMSG or -ENOMEM. */
int admin_decode_members(const GrpcMessage *message, AdminMembers *ret_members);
int admin_decode_status(const GrpcMessage *message, AdminStatus *ret_status);
int admin_decode_alarms(const GrpcMessage *message, AdminMembers *ret_full);
