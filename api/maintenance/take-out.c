/* SPDX-License-Identifier: Apache-2.0 */

/* DELETE members/MACHINE asks for a member to be taken out of the replicated store (docs/api.md). It only
 * marks it in the record `cluster`; fleet-members.service on the others does the rest. */

#include "api/maintenance/members.h"

/* After an interrupted `fleetd join --store`, only etcd may know the member. */
static int mark(ClusterRecord *cluster, const char *machine, const QuorumMember *listed) {
        char host[CLUSTER_HOST_BYTES];
        uint16_t port;
        int r = 0;

        if (!cluster_record_member(cluster, machine) && listed && listed->url &&
            cluster_url_parse(listed->url, host, &port))
                r = cluster_record_add_member(
                        cluster, &(ClusterMember){ machine, listed->hostname, listed->url });
        if (r < 0 || !cluster_record_member(cluster, machine))
                return r;
        return cluster_record_mark_removed(cluster, machine);
}

static void on_cluster(ApiCall *call, const RegistryPage *page) {
        const ClusterRecord *stored = page->n_records > 0 ? &page->records->cluster
                                                          : &(ClusterRecord){ 0 };
        _cleanup_(cluster_record_done) ClusterRecord next = { 0 };
        const char *machine = call->name;
        int r = cluster_record_copy(stored, &next);

        r = r ?: mark(&next, machine, quorum_find(api_call_quorum(call), machine));
        if (r < 0) {
                api_call_fail(call, r);
        } else if (cluster_record_equals(stored, &next)) {
                api_call_reply(call, 204, NULL);
        } else if (api_call_require_quorum(call, machine, QUORUM_REMOVE)) {
                api_call_begin_write(call);
                api_call_compare_members(call);
                registry_write_put(&call->write, &(Record){ { RECORD_CLUSTER }, .cluster = next });
                api_call_commit(call);
        }
}

static void read_cluster(ApiCall *call) {
        api_call_read(call, &(RegistryRange){ .key = { RECORD_CLUSTER } }, on_cluster);
}

static void attempt(ApiCall *call) {
        api_call_read_members(call, read_cluster);
}

static void take_out_start(ApiCall *call) {
        call->logged = (LogSubject){ .action = "remove-member", .machine = call->name };
        if (api_call_check_machine(call))
                api_call_attempt(call, attempt);
}

const ApiHandler api_member_delete = { take_out_start };
