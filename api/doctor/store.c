/* SPDX-License-Identifier: Apache-2.0 */

/* Checks the store. */

#include <stdio.h>

#include "api/doctor/checks.h"
#include "lib/store/space.h"

/* For the built-in store, which has no version of its own. */
static void check_built_in_space(Findings *findings, const StoreStatus *status,
                                 const char *endpoint) {
        if (status->is_full)
                findings_add(
                        findings, endpoint,
                        "make room on the disk that holds it, see journalctl -u fleet; fleet resumes by itself",
                        "the store accepts no more writes: %s. Units keep running, but nothing is scheduled and no state is reported",
                        status->troubles);
}

static void check_space(Findings *findings, const StoreStatus *status, const char *endpoint) {
        int64_t quota = store_status_quota(status);

        if (status->is_full)
                findings_add(
                        findings, endpoint,
                        "compact its history and defragment each member (etcdctl compact, etcdctl defrag), raise --quota-backend-bytes if that is too little, then etcdctl alarm disarm; fleet resumes by itself",
                        "the store is full (alarm NOSPACE): units keep running, but nothing is scheduled and no state is reported");
        else if (status->size_bytes / 100 * 100 >= quota / 100 * DOCTOR_FULL_PERCENT)
                findings_add(
                        findings, endpoint,
                        "compact and defragment it before it is full, and let it compact by itself (--auto-compaction-retention)",
                        "the store takes %lld MiB, which is near %s of %lld MiB",
                        (long long)(status->size_bytes >> 20),
                        status->quota_bytes > 0 ? "its quota" : "etcd's default quota",
                        (long long)(quota >> 20));
}

/* Writes the size in MiB, or in KiB below one MiB; returns `text`. */
static const char *format_size(int64_t n_bytes, char *text, size_t n_text) {
        bool is_large = n_bytes >= 1 << 20;

        (void)snprintf(text, n_text, "%lld %s", (long long)(n_bytes >> (is_large ? 20 : 10)),
                       is_large ? "MiB" : "KiB");
        return text;
}

/* Checks the status that the store's member reports. */
static void check_status(Findings *findings, const StoreStatus *status, const char *endpoint) {
        if (*status->version)
                check_space(findings, status, endpoint);
        else
                check_built_in_space(findings, status, endpoint);
        if (status->is_corrupt)
                findings_add(
                        findings, endpoint,
                        "replace the member whose data differ, see etcd's documentation on data corruption",
                        "the store's members have different data (alarm CORRUPT)");
        if (!status->has_leader)
                findings_add(findings, endpoint, "bring back a majority of etcd's members",
                             "the store's member knows of no leader: nothing can be changed");
        if (*status->troubles && !status->is_full && !status->is_corrupt && status->has_leader)
                findings_add(findings, endpoint, "look at etcd: etcdctl endpoint status",
                             "the store's member says: %s", status->troubles);
}

void check_store(Findings *findings, const DoctorView *view) {
        const StoreStatus *status = &view->status;
        char size[32], used[32];

        findings_begin(findings, "store");
        if (view->n_uncompacted > 0)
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
                findings_add(findings, view->endpoint,
                             "look at etcd: etcdctl endpoint status, and its log",
                             "the store's member does not report its status: %s",
                             store_outcome_to_string(view->store_outcome));
        else
                check_status(findings, status, view->endpoint);
        findings_end(findings, "%s%s, %s, of which %s are in use",
                     *status->version ? "etcd " : "the built-in store", status->version,
                     format_size(status->size_bytes, size, sizeof(size)),
                     format_size(status->used_bytes, used, sizeof(used)));
}
