/* SPDX-License-Identifier: Apache-2.0 */

/* Checks the store. */

#include <stdio.h>

#include "api/doctor/checks.h"
#include "lib/base/collections/foreach.h"
#include "lib/base/text.h"
#include "lib/store/load.h"
#include "lib/store/space.h"

const char *check_remedy_store(const DoctorView *view) {
        if (view->quorum)
                return "on each member of the store, see: journalctl -u fleet-etcd";
        FOREACH_IN_MAP (const DoctorMachine, machine, &view->machines, node)
                if (machine->record.has_store)
                        return "on the machine with the built-in store, see: journalctl -u fleet";
        return "look at etcd: etcdctl endpoint status, and its log";
}

static void check_space(Findings *findings, const DoctorView *view) {
        const StoreStatus *status = &view->status;
        const int64_t quota = store_status_quota(status);
        const char *etcdctl = view->etcdctl ?: "etcdctl";
        _cleanup_(freep) char *own = text_format(
                "compact its history, defragment each member and disarm the alarm; fleet resumes by itself. If that frees too little, raise --quota-backend-bytes; and set --auto-compaction-retention. On %s, run: %s compact %lld; %s defrag --cluster && %s alarm disarm",
                findings_name(view, view->machine ?: "").text, etcdctl, (long long)view->revision,
                etcdctl, etcdctl);
        const char *remedy = view->quorum ? check_remedy_quota : own;

        if (!remedy)
                findings->error = -ENOMEM;
        else if (status->is_full) /* every member reports the alarm, whichever has raised it */
        {
                findings_tag(findings, (Finding){ .kind = FINDING_STORE, .id = "full" });
                findings_add(
                        findings, "etcd", remedy,
                        "the store is full (alarm NOSPACE): units keep running, but nothing is scheduled and no state is reported");
        } else if (quota > 0 && status->size_bytes / 100 * 100 >= quota / 100 * DOCTOR_FULL_PERCENT)
                findings_add(findings, view->endpoint, remedy,
                             "the store takes %lld MiB, which is near %s of %lld MiB%s",
                             (long long)(status->size_bytes >> 20),
                             status->quota_bytes > 0 ? "its quota" : "etcd's default quota",
                             (long long)(quota >> 20),
                             status->quota_bytes > 0
                                     ? ""
                                     : "; etcd before 3.6 does not report a quota that was raised");
}

/* Writes the size in MiB, or in KiB below one MiB; returns `text`. */
static const char *format_size(int64_t n_bytes, char *text, size_t n_text) {
        bool is_large = n_bytes >= 1 << 20;

        (void)snprintf(text, n_text, "%lld %s", (long long)(n_bytes >> (is_large ? 20 : 10)),
                       is_large ? "MiB" : "KiB");
        return text;
}

static void check_status(Findings *findings, const DoctorView *view) {
        const StoreStatus *status = &view->status;
        const char *endpoint = view->endpoint;

        if (*status->version)
                check_space(findings, view);
        else if (status->is_full) /* the built-in store has no version of its own */
        {
                findings_tag(findings, (Finding){ .kind = FINDING_STORE, .id = "full" });
                findings_add(
                        findings, endpoint,
                        "see journalctl -u fleet on its machine. If the disk is full, make room; fleet resumes by itself",
                        "the store accepts no more writes: %s. Units keep running, but nothing is scheduled and no state is reported",
                        status->troubles);
        }
        if (status->is_corrupt) {
                findings_tag(findings, (Finding){ .kind = FINDING_STORE, .id = "corrupt" });
                findings_add(
                        findings, "etcd",
                        view->quorum
                                ? "restore a backup on one member: fleetd restore --replicated --force; journalctl -u fleet-etcd says which member differs"
                                : "replace the member whose data differ, see etcd's documentation on data corruption",
                        "the store's members have different data (alarm CORRUPT)");
        }
        if (!status->has_leader)
                findings_add(
                        findings, endpoint,
                        view->quorum
                                ? "start more than half of the members; if too many are lost for good, see \"A lost quorum\" in fleet's recovery.md"
                                : "bring back a majority of etcd's members",
                        "the store's member knows of no leader: nothing can be changed");
        if (*status->troubles && !status->is_full && !status->is_corrupt && status->has_leader)
                findings_add(findings, endpoint, check_remedy_store(view),
                             "the store's member says: %s", status->troubles);
}

void check_store(Findings *findings, const DoctorView *view) {
        const StoreStatus *status = &view->status;
        char size[32], used[32];

        findings_begin(findings, "store");
        if (view->round_trip_us >= STORE_SLOW_US)
                findings_add(
                        findings, view->endpoint, NULL,
                        "the store is slow: it took %llu ms to report its status; look at its load, and at the network",
                        (unsigned long long)(view->round_trip_us / US_PER_MS));
        if (view->n_uncompacted > 0 &&
            !view->quorum) /* fleet-etcd.service compacts after an hour */
                findings_add(
                        findings, view->endpoint, NULL,
                        "none of the store's %lld revisions has been compacted, so it grows until it is full: give etcd --auto-compaction-retention=1h, or set etcd_compact_after=1h in fleet.conf",
                        (long long)view->n_uncompacted);
        if (view->store_outcome == STORE_E_DENIED) {
                findings_end(findings,
                             "etcd, which reports its version, size and alarms only to root");
                return;
        }
        if (view->store_outcome != 0)
                findings_add(findings, view->endpoint, check_remedy_store(view),
                             "the store's member does not report its status: %s",
                             store_outcome_to_string(view->store_outcome));
        else
                check_status(findings, view);
        findings_end(findings, "%s%s, %s, of which %s are in use",
                     *status->version ? "etcd " : "the built-in store", status->version,
                     format_size(status->size_bytes, size, sizeof(size)),
                     format_size(status->used_bytes, used, sizeof(used)));
}

/* The members of a replicated store */

static const char *describe_absence(const QuorumMember *member) {
        if (member->absence == QUORUM_REBOOTS)
                return ", since it was told to reboot";
        if (member->absence == QUORUM_MAINTAINED)
                return ", since fleet restarts or defragments it just now";
        return "";
}

static void check_member(Findings *findings, const QuorumMember *member) {
        const char *name = quorum_member_name(member);

        if (member->absence == QUORUM_REMOVED)
                findings_add(
                        findings, name,
                        "unless fleetctl remove is still running, repeat it; it says what it waits for",
                        "this member of the store has yet to be taken out");
        else if (member->is_learner)
                findings_add(
                        findings, name,
                        "unless fleetd join --store is still running there, repeat it. If that machine is gone, the next fleetd join --store removes the learner",
                        "this member of the store is a learner that was never promoted, so it has no vote");
        else if (member->health == QUORUM_DOWN) {
                findings_tag(findings,
                             (Finding){ .kind = FINDING_STORE,
                                        .is_planned = member->absence == QUORUM_REBOOTS ||
                                                      member->absence == QUORUM_MAINTAINED });
                findings_add(
                        findings, name,
                        "start the machine, or see systemctl status fleet-etcd there. If it or its data is lost, replace it: fleetctl remove (with --force if units have local data there), then fleetd join --store on another one, or there with --force",
                        "this member of the store is missing: %s does not answer%s",
                        member->url ?: "it", describe_absence(member));
        } else if (member->health == QUORUM_BEHIND)
                findings_add(
                        findings, name,
                        "if this lasts, see journalctl -u fleet-etcd there, and check that the members reach each other on port 4380",
                        "this member of the store has not caught up with the others");
}

static bool is_same_minor(const char *a, const char *b) {
        const char *last = strrchr(a, '.');

        return last && strncmp(a, b, (size_t)(last + 1 - a)) == 0;
}

/* Reports two members with different etcd versions, preferring a difference in the minor version. */
static void check_etcd_versions(Findings *findings, const Quorum *quorum) {
        const QuorumMember *first = NULL, *other = NULL;

        FOREACH_IN_ARRAY (const QuorumMember, member, quorum->members, quorum->n_members) {
                if (!member->version)
                        continue;
                first = first ?: member;
                if (!streq(first->version, member->version) &&
                    (!other || is_same_minor(first->version, other->version)))
                        other = member;
        }
        if (other)
                findings_add(
                        findings, "etcd",
                        is_same_minor(first->version, other->version)
                                ? NULL
                                : "upgrade the older ones, one at a time; meanwhile a new member may have either minor version",
                        "the store's members differ in their version: %s has %s, %s has %s",
                        quorum_member_name(first), first->version, quorum_member_name(other),
                        other->version);
}

/* Warns about etcd 3.5.1 to 3.5.25: 3.5.26 must repair their member list before an upgrade to 3.6. */
static void check_way_to_3_6(Findings *findings, const Quorum *quorum) {
        FOREACH_IN_ARRAY (const QuorumMember, member, quorum->members, quorum->n_members)
                if (member->version && strverscmp(member->version, "3.5.1") >= 0 &&
                    strverscmp(member->version, "3.5.26") < 0) {
                        findings_add(
                                findings, "etcd", NULL,
                                "%s has etcd %s: before you upgrade to 3.6, run 3.5.26 or later on every member. 3.5.1 to 3.5.19 do not store the promotion of a learner, so 3.6 may refuse their data",
                                quorum_member_name(member), member->version);
                        return;
                }
}

static void check_dropped(Findings *findings, const DoctorView *view) {
        FOREACH_IN_ARRAY (const ClusterMember, member, view->cluster->members,
                          view->cluster->n_members)
                if (quorum_has_dropped(view->quorum, view->cluster, member->machine))
                        findings_add(
                                findings, member->hostname ?: member->machine,
                                "to keep the machine and its local data, start it, and run fleetd join --store --force there, with a token of fleetctl create-token --store. If it is gone for good, fleetctl remove it, which also ends its lease; that needs --force if it has local data",
                                "etcd no longer has this member, as after a lost quorum, but its machine has not been removed");
}

void check_members(Findings *findings, const DoctorView *view) {
        const Quorum *quorum = view->quorum;
        size_t n_voters = 0, n_healthy = 0;

        if (!quorum || quorum->n_members == 0)
                return;

        findings_begin(findings, "members");
        for (size_t i = 0; i < quorum->n_members; i++) {
                n_voters += !quorum->members[i].is_learner;
                n_healthy += quorum->members[i].health == QUORUM_HEALTHY;
                check_member(findings, &quorum->members[i]);
        }
        check_dropped(findings, view);
        if (n_voters == 1)
                findings_add(
                        findings, "etcd", NULL,
                        "the store has one member, and is lost with it; to replicate it, run fleetd join --store on two more machines");
        if (n_voters == 2)
                findings_add(
                        findings, "etcd",
                        "add a third: fleetctl create-token --store, then fleetd join --store on that machine",
                        "the store has two members, and loses its quorum if either is down");
        check_etcd_versions(findings, quorum);
        check_way_to_3_6(findings, quorum);
        findings_end(findings, "%zu of %zu member%s healthy; the quorum is %zu", n_healthy,
                     PLURAL(n_voters), n_voters / 2 + 1);
}
