/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* cluster: what all machines must know about the store itself (docs/records.md). Each writer changes
 * its own part, by compare-and-swap. A machine that has joined by token keeps a copy on disk. */

#include <stdint.h>

#include "lib/base/collections/strlist.h"
#include "lib/model/json/schema.h"

enum {
        CLUSTER_MAX_BYTES = 64 * 1024, /* of the JSON */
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
        uint64_t at_s;       /* since the epoch */
        const char *machine; /* ID of the machine that made it */
        StrList copies;      /* IDs of the machines that keep a copy */
        const char *failure; /* why the first attempt since then has failed, or NULL */
} ClusterBackup;

/* The record. A missing one is the same as a zeroed one. */
typedef struct ClusterRecord {
        uint64_t epoch;         /* raised by every restore */
        ClusterMember *members; /* owned array; none unless the store is replicated */
        size_t n_members;
        /* IDs of the latest members that were removed, oldest first. One that is still in `members` has
         * yet to be taken out of etcd. */
        StrList removed;
        /* ID of the member that has the lock for restarts and defragmentation, or NULL. */
        const char *busy;
        ClusterBackup backup;
        uint64_t revision;   /* only in the answer to GET cluster: of the last change, or 0 */
        const char *unknown; /* the JSON members of later versions, as text; or NULL */
} ClusterRecord;
DECLARE_RECORD(ClusterRecord, cluster_record)

/* The member on this machine, or NULL. Borrowed. */
const ClusterMember *cluster_record_member(const ClusterRecord *record, const char *machine);

/* Add a copy of the member, or replace the one on its machine, which no longer counts as removed.
 * Returns 0, -ENOMEM, or -ENOBUFS beyond CLUSTER_MEMBERS_MAX. */
int cluster_record_add_member(ClusterRecord *record, const ClusterMember *member);

/* Delete the member on this machine, if there is one. */
void cluster_record_delete_member(ClusterRecord *record, const char *machine);

/* Ask for the member to be taken out. Returns 0 or -ENOMEM. */
int cluster_record_mark_removed(ClusterRecord *record, const char *machine);

/* Append the URLs of the members that are not being removed, unless the list has them. Returns 0 or
 * -ENOMEM. */
int cluster_record_urls(const ClusterRecord *record, StrList *urls);

/* Bring a list of authorities (HOST:PORT) up to date: add those members, and drop what it had unless
 * that names one of them. Does nothing without members. Returns 0 or -ENOMEM. */
int cluster_record_authorities(const ClusterRecord *record, StrList *authorities);

/* Split a member's URL; IPv6 loses its brackets. `ret_port` may be NULL. Returns false if invalid. */
bool cluster_url_parse(const char *url, char ret_host[static CLUSTER_HOST_BYTES],
                       uint16_t *ret_port);

/* Read the copy in the state directory; zeroed if there is none. Returns 0, or a negative errno with a
 * message. */
int cluster_record_load(ClusterRecord *ret_record, Diag *diag);
