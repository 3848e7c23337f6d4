/* SPDX-License-Identifier: Apache-2.0 */

/* Checks the members of the replicated store. */

#include "api/doctor/checks.h"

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
        else if (member->health == QUORUM_DOWN)
                findings_add(
                        findings, name,
                        "start the machine, or see systemctl status fleet-etcd there. If it or its data is lost, replace it: fleetctl remove, then fleetd join --store on another one, or there with --force",
                        "this member of the store is missing: %s does not answer%s",
                        member->url ?: "it",
                        member->absence == QUORUM_REBOOTS ? ", since it was told to reboot"
                        : member->absence == QUORUM_MAINTAINED
                                ? ", since fleet restarts or defragments it just now"
                                : "");
        else if (member->health == QUORUM_BEHIND)
                findings_add(
                        findings, name,
                        "if this lasts, see journalctl -u fleet-etcd there, and check that the members reach each other on port 4380",
                        "this member of the store has not caught up with the others");
}

static bool is_same_minor(const char *a, const char *b) {
        const char *last = strrchr(a, '.');

        return last && strncmp(a, b, (size_t)(last + 1 - a)) == 0;
}

/* Names the first member that differs from another one, preferring a minor version to a patch. */
static void check_etcd_versions(Findings *findings, const Quorum *quorum) {
        const QuorumMember *first = NULL, *other = NULL;

        for (size_t i = 0; i < quorum->n_members; i++) {
                const QuorumMember *member = &quorum->members[i];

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
                                : "upgrade the older ones, one at a time; a new member must have the minor version of the others",
                        "the store's members differ in their version: %s has %s, %s has %s",
                        quorum_member_name(first), first->version, quorum_member_name(other),
                        other->version);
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
        findings_end(findings, "%zu of %zu member%s healthy; the quorum is %zu", n_healthy,
                     PLURAL(n_voters), n_voters / 2 + 1);
}
