/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The record `cluster`: what all machines must know about the store itself (docs/internals/records.md).
 * Each writer changes its own part, by compare-and-swap. A machine that joined by token keeps a copy on
 * disk. */

#include <stdint.h>

#include "lib/base/collections/strlist.h"
#include "lib/model/json/schema.h"

enum {
        CLUSTER_MAX_BYTES = 64 * 1024, /* limit on the record's JSON */
        CLUSTER_MEMBERS_MAX = 16,
        CLUSTER_REMOVED_MAX = 32,
        CLUSTER_HOST_BYTES = 256,
};

/* A machine that runs fleet-etcd.service, and has the keys of the authorities. */
typedef struct ClusterMember {
        const char *machine;  /* its ID, which is also its name in etcd */
        const char *hostname; /* or NULL */
        const char *url;      /* for clients: https://HOST:PORT */
} ClusterMember;

/* The last automatic backup; zeroed if there is none. */
typedef struct ClusterBackup {
        uint64_t at_s;       /* when it was made, in seconds since the epoch */
        const char *machine; /* ID of the machine that made it */
        StrList copies;      /* IDs of the machines that keep a copy */
        const char *failure; /* why the first attempt since then has failed, or NULL */
} ClusterBackup;

/* For so long after a restore, a machine that is away is expected to have data that the store lacks. */
enum { CLUSTER_RESTORE_RECENT_S = 30 * 24 * 3600 };

/* The record. A missing one is the same as a zeroed one. */
typedef struct ClusterRecord {
        uint64_t epoch;         /* raised by every restore */
        ClusterMember *members; /* owned array; none unless the store is replicated */
        size_t n_members;
        /* IDs of the most recently removed members, oldest first. A member that is also still in
         * `members` has yet to be removed from etcd. */
        StrList removed;
        /* ID of the member that has the lock for restarts and defragmentation, or NULL. */
        const char *busy;
        ClusterBackup backup;
        /* The time of the last `fleetd store restore`, or restore of etcd that was noticed; or 0. */
        uint64_t restored_s;
        /* Only for GET cluster?awaited=true: the machines that are not back since a restore. */
        StrList awaited;
        uint64_t revision;   /* only in the answer to GET cluster: its last change, or 0 */
        const char *unknown; /* JSON members that this version does not know, as text; or NULL */
} ClusterRecord;
DECLARE_RECORD(ClusterRecord, cluster_record)

/* Was there a restore of any kind within CLUSTER_RESTORE_RECENT_S? The epoch is the time of one. */
static inline bool cluster_record_is_just_restored(const ClusterRecord *record, uint64_t now_s) {
        return record->epoch + CLUSTER_RESTORE_RECENT_S >= now_s ||
               record->restored_s + CLUSTER_RESTORE_RECENT_S >= now_s;
}

/* The member on this machine, or NULL. Borrowed. */
const ClusterMember *cluster_record_member(const ClusterRecord *record, const char *machine);

/* Add a copy of the member, or replace the one on its machine, which no longer counts as removed.
 * Returns 0, -ENOMEM, or -ENOBUFS beyond CLUSTER_MEMBERS_MAX. */
[[nodiscard]] int cluster_record_add_member(ClusterRecord *record, const ClusterMember *member);

/* Delete the member on this machine, if there is one. */
void cluster_record_delete_member(ClusterRecord *record, const char *machine);

/* Add the machine to `removed`, which asks for its removal from etcd. Returns 0 or -ENOMEM. */
[[nodiscard]] int cluster_record_mark_removed(ClusterRecord *record, const char *machine);

/* Append the URLs of the members that are not being removed, without duplicates. Returns 0 or -ENOMEM.
 */
[[nodiscard]] int cluster_record_urls(const ClusterRecord *record, StrList *urls);

/* Add the members that are not being removed to a list of authorities (HOST:PORT). If the list names
 * none of them, it is emptied first. Does nothing without members. Returns 0 or -ENOMEM. */
[[nodiscard]] int cluster_record_authorities(const ClusterRecord *record, StrList *authorities);

/* Split a member's URL; IPv6 loses its brackets. `ret_port` may be NULL. Returns false if invalid. */
bool cluster_url_parse(const char *url, char ret_host[static CLUSTER_HOST_BYTES],
                       uint16_t *ret_port);

/* Read the record's copy in the state directory; zeroed if there is none. Returns 0, or a negative
 * errno with a message. */
[[nodiscard]] int cluster_record_load(ClusterRecord *ret_record, Diag *diag);
