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

/* Buffer sizes for a member's name and URL, including the NUL. */
enum { ADMIN_NAME_BYTES = 65, ADMIN_URL_BYTES = CLUSTER_HOST_BYTES + 16 };

/* A member as etcd knows it. Texts that are too long are cut. */
typedef struct AdminMember {
        uint64_t id;
        char name[ADMIN_NAME_BYTES];      /* its machine's ID; "" until it has started */
        char peer_url[ADMIN_URL_BYTES];   /* the first of its peer URLs */
        char client_url[ADMIN_URL_BYTES]; /* the first of them; "" until the member has started */
        bool is_learner;
} AdminMember;

/* All members of the store. */
typedef struct AdminMembers {
        size_t n_items;
        AdminMember items[CLUSTER_MEMBERS_MAX];
} AdminMembers;

/* The status that a member reports about itself. */
typedef struct AdminStatus {
        uint64_t id;
        uint64_t leader;                 /* ID of etcd's leader; 0 if the member knows of none */
        uint64_t size_bytes, used_bytes; /* size of the database file, and the part in use */
        char version[32];
        bool is_full; /* some member has raised the alarm NOSPACE */
} AdminStatus;

/* List the members that the member at `url` knows. This needs no quorum. A learner refuses. */
[[nodiscard]] int admin_list(const char *url, AdminMembers *ret_members, Diag *diag);

/* Find a member by `name`, or else by `peer_url`; either may be NULL. Returns it borrowed, or NULL. */
const AdminMember *admin_find(const AdminMembers *members, const char *name, const char *peer_url);

/* Add a learner, unless a member already has this peer URL, and then list the members. Returns -EAGAIN
 * until all members have been connected for 5 s, which etcd requires. */
[[nodiscard]] int admin_add_learner(const char *url, const char *peer_url,
                                    AdminMembers *ret_members, Diag *diag);

/* Promote a learner to a voting member, unless it is one. Returns -EAGAIN until it has caught up. */
[[nodiscard]] int admin_promote(const char *url, uint64_t id, Diag *diag);

/* Set a member's peer URL. Returns -EREMOTEIO if another member has that URL. */
[[nodiscard]] int admin_update(const char *url, uint64_t id, const char *peer_url, Diag *diag);

/* Remove a member, unless it is gone. -EAGAIN if the rest would have no quorum. */
[[nodiscard]] int admin_remove(const char *url, uint64_t id, Diag *diag);

/* Ask etcd's leader, which must be at `url`, to transfer the leadership to the member `id`. */
[[nodiscard]] int admin_move_leader(const char *url, uint64_t id, Diag *diag);

/* Get the member's status. This also works for a learner, and without a quorum. */
[[nodiscard]] int admin_status(const char *url, AdminStatus *ret_status, Diag *diag);

/* Append the value of a key to `value`, which may be NULL. -ENOENT, without a message, if there is
 * none. */
[[nodiscard]] int admin_get(const char *url, const char *key, Buf *value, Diag *diag);

/* Defragment the member's database file. The member serves no requests meanwhile. */
[[nodiscard]] int admin_defragment(const char *url, Diag *diag);

/* Disarm the alarm NOSPACE for every member that has raised it. */
[[nodiscard]] int admin_disarm(const char *url, Diag *diag);

/* Decode etcd's answers. `ret_full` gets only the IDs of members with NOSPACE. Return 0 or -EBADMSG. */
[[nodiscard]] int admin_decode_members(const GrpcMessage *message, AdminMembers *ret_members);
[[nodiscard]] int admin_decode_status(const GrpcMessage *message, AdminStatus *ret_status);
[[nodiscard]] int admin_decode_alarms(const GrpcMessage *message, AdminMembers *ret_full);
