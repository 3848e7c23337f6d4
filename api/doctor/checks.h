/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The checks of a doctor run, and what they find. A note is worth knowing, but nothing is wrong. Every
 * other finding is a problem, and says what to do about it. Each check reports at most
 * DOCTOR_FINDINGS_MAX findings, and counts the rest. */

#include "api/doctor/doctor.h"

/* What has been found so far. */
typedef struct Findings {
        DoctorOutcome *outcome;
        const DoctorView *view; /* supplies the names of machines; may be NULL */
        const char *own_name;   /* without `view`: the name to use for every subject */
        const char *check;      /* static: the current check */
        size_t n_reported;      /* findings of this check that are reported */
        size_t n_more;          /* findings of this check that are only counted */
        uint64_t n_problems;
        Finding tag;       /* for the next finding; see findings_tag() */
        bool lists_alerts; /* list only the findings that have a tag */
        int error;         /* negative errno after a failure, else 0 */
} Findings;

/* Start a check. `check` is static. */
void findings_begin(Findings *findings, const char *check);

/* Add a finding about `subject`, which may be NULL; without a remedy it is a note. */
void findings_add(Findings *findings, const char *subject, const char *remedy, const char *format,
                  ...) __attribute__((format(printf, 4, 5)));

/* Make the next finding one that fleet-monitor reports. `tag` borrows, and needs a `kind`. Its `id`
 * tells it from others of the kind, and is the subject by default. Its `remedy` is for a note. */
static inline void findings_tag(Findings *findings, Finding tag) {
        findings->tag = tag;
}

/* End the check with a summary of what was examined. */
void findings_end(Findings *findings, const char *format, ...)
        __attribute__((format(printf, 2, 3)));

/* A machine as text: "web1 (10.0.0.1)". An unknown address is left out. */
typedef struct Label {
        char text[256];
} Label;
Label findings_label(const char *hostname, const char *address);

/* The names of machines, with commas. Beyond DOCTOR_NAMES_MAX they are counted. */
typedef struct NameList {
        char text[1024];
} NameList;
NameList findings_list(const DoctorMachine *const *machines, size_t n_machines);

/* Give each machine of the view its name. Returns 0 or -ENOMEM. */
[[nodiscard]] int findings_name_machines(DoctorView *view);

/* The name of a machine for messages. Also works for a machine that is not in the view. */
MachineName findings_name(const DoctorView *view, const char *id);

/* The arguments for "%zu unit%s". */
#define PLURAL(n) (size_t)(n), (n) == 1 ? "" : "s"

/* What to do about a unit that the leader has not taken off a lost machine, and has not said why. */
const char *check_remedy_unmoved(const DoctorView *view);

/* access.c: access.conf, certificates, and an open store. Adds no check if none of these exists. */
void check_access(Findings *findings, const DoctorView *view);

/* network.c: the tunnels between the machines. Adds no check while the network is off. */
void check_network(Findings *findings, const DoctorView *view);

/* backups.c: the store's backups. Adds no check if there is nothing to tell apart or to find. */
void check_backups(Findings *findings, const DoctorView *view);

/* store.c: a static text that says where to look if the store misbehaves. */
const char *check_remedy_store(const DoctorView *view);

/* store.c: the store's status, size and speed. */
void check_store(Findings *findings, const DoctorView *view);

/* store.c: the members of a replicated store. No check is added for another store. */
void check_members(Findings *findings, const DoctorView *view);

/* updates.c: reports unfinished updates, and anything on the machines that is newer than a restored
 * store. Part of the check "units"; `units` is sorted. */
void check_updates(Findings *findings, const DoctorView *view, HashNode *const *units);

/* updates.c: report an assignment whose state has `is_differing`, as happens after a restore. */
void check_differing(Findings *findings, const DoctorAssignment *assignment);

/* updates.c: reports copies of data that a restore has left behind. Part of the check "units". */
void check_diverged_data(Findings *findings, const DoctorView *view);

/* machines.c: the machines and their daemons, their clocks, and the versions of fleetd and of the
 * store. */
void check_machines(Findings *findings, const DoctorView *view);
void check_clocks(Findings *findings, const DoctorView *view);
void check_versions(Findings *findings, const DoctorView *view);

/* The remedy that follows ReportRecord.resolver_fault, whose text already says what to change. */
static const char check_remedy_resolver[] =
        "do that on the machine; the resolver then starts by itself, within 10 s";

/* The remedy for a replicated store that is nearly or quite full. fleet compacts and defragments it. */
static const char check_remedy_quota[] =
        "fleet frees what it can, and disarms an alarm within a minute once every member has room. If this lasts, raise the quota of the members that lack room; 'systemctl cat fleet-etcd' shows it. "
        "For 8 GiB, on one of them after the other, run: "
        "mkdir -p /etc/systemd/system/fleet-etcd.service.d && "
        "printf '[Service]\\nEnvironment=ETCD_QUOTA_BACKEND_BYTES=8589934592\\n' >/etc/systemd/system/fleet-etcd.service.d/quota.conf && "
        "systemctl daemon-reload && systemctl restart fleet-etcd fleet-members";

/* entry-links.c: reports requests that cross the internet unencrypted. Part of the check "units". */
void check_entry_links(Findings *findings, const DoctorView *view);

/* services.c: sums up the units' findings for alerts: the services without a healthy copy. */
void check_services(Findings *findings, const DoctorView *view);

/* moves.c: reports units that are down after a move, and could not return. Part of "units". */
void check_data_moves(Findings *findings, const DoctorView *view);

/* backups.c: the backups of the units' data. Adds no check if no unit has local data. */
void check_data_backups(Findings *findings, const DoctorView *view);
