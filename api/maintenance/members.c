/* SPDX-License-Identifier: Apache-2.0 */

/* All records are read at a revision from before the members are asked. So a member that is told to
 * leave either shows as away in the records, answers after its return, or fails our write. */

#include "api/maintenance/members.h"

#include "lib/base/collections/foreach.h"
#include "lib/model/machine-name.h"

/* The time for a member to accept a connection and answer. Less than fleetctl's --request-timeout. */
constexpr uint64_t ANSWER_US = 2 * US_PER_S;
enum { PAGE_LOCKS = STORE_TXN_OPS_MAX / 4 };

struct MembersCheck {
        ApiStep then;
        ClusterRecord cluster;    /* owned */
        int64_t revision;         /* the revision of all reads */
        int64_t cluster_revision; /* mod_revision of the record `cluster`; 0 = none */
        Quorum quorum;            /* owned */
        struct {
                const char *boot_id;     /* owned; NULL if the machine is absent or leaving */
                int64_t reboot_revision; /* mod_revision of its reboot request; 0 = none */
        } seen[STORE_MEMBERS_MAX];
        struct {
                size_t i_member; /* index into cluster.members */
                int64_t lease;
                uint32_t ttl_s;
                const char *after; /* owned: unit of the last lock that was extended, or NULL */
        } dropped; /* the member that etcd has dropped, whose lease is being revoked */
};

void members_check_free(MembersCheck *check) {
        if (!check)
                return;
        for (size_t i = 0; i < check->quorum.n_members; i++)
                free_text(check->seen[i].boot_id);
        free_text(check->dropped.after);
        cluster_record_done(&check->cluster);
        quorum_done(&check->quorum);
        free(check);
}

/* Reading the members' machine and reboot records */

/* The key of a member's record. A member that is no fleet machine gets a key that matches nothing. */
static RecordKey key_of(const QuorumMember *member, RecordKind kind) {
        return (RecordKey){ kind, member->machine ?: "none" };
}

static void range_of_reboot(ApiCall *call, size_t i, RegistryRange *range) {
        range->key = key_of(&call->members->quorum.members[i], RECORD_REBOOT);
        range->revision = call->members->revision;
}

/* A due reboot request outlasts the reboot, so it applies only until the machine has a new boot ID. */
static int take_reboot(ApiCall *call, size_t i, const RegistryPage *page) {
        const Record *record = api_page_record(page);
        QuorumMember *member = &call->members->quorum.members[i];
        const char *boot_id = call->members->seen[i].boot_id;

        call->members->seen[i].reboot_revision = record ? record->mod_revision : 0;
        if (record && !record->is_bad && record->reboot.stage == REBOOT_DUE &&
            member->absence != QUORUM_REMOVED &&
            (!boot_id || streq_optional(boot_id, record->reboot.boot_id)))
                member->absence = QUORUM_REBOOTS;
        return 0;
}

static int read_reboots(ApiCall *call) {
        return api_call_fetch(call, call->members->quorum.n_members, range_of_reboot, take_reboot,
                              call->members->then);
}

static void range_of_machine(ApiCall *call, size_t i, RegistryRange *range) {
        range->key = key_of(&call->members->quorum.members[i], RECORD_MACHINE);
        range->revision = call->members->revision;
}

static int take_machine(ApiCall *call, size_t i, const RegistryPage *page) {
        QuorumMember *member = &call->members->quorum.members[i];
        const MachineRecord *machine;

        if (page->n_records == 0 || page->records->is_bad)
                return 0;
        machine = &page->records->machine;
        if (machine->is_leaving && member->absence == QUORUM_STAYS)
                member->absence = QUORUM_STOPS;
        if (!member->hostname && text_copy(machine->hostname, &member->hostname) < 0)
                return -ENOMEM;
        return machine->is_leaving ? 0
                                   : text_copy(machine->boot_id, &call->members->seen[i].boot_id);
}

/* Asking the members */

static QuorumAbsence absence_of(const ClusterRecord *cluster, const char *machine) {
        /* `removed` alone is not enough: a machine removed long ago may be joining again. */
        if (cluster_record_member(cluster, machine) && strlist_has(&cluster->removed, machine))
                return QUORUM_REMOVED;
        return streq_optional(cluster->busy, machine) ? QUORUM_MAINTAINED : QUORUM_STAYS;
}

static QuorumHealth member_health(const StoreMember *asked) {
        if (!asked->version)
                return QUORUM_DOWN;
        return asked->is_current ? QUORUM_HEALTHY : QUORUM_BEHIND;
}

static int add_member(MembersCheck *check, const StoreMember *asked) {
        const ClusterMember *known = cluster_record_member(&check->cluster, asked->name);
        QuorumMember *member = &check->quorum.members[check->quorum.n_members++];

        *member = (QuorumMember){
                .health = member_health(asked),
                .absence = absence_of(&check->cluster, asked->name),
                .is_learner = asked->is_learner,
                .is_leader = asked->is_leader,
        };
        if (text_copy(record_machine_id_is_valid(asked->name) ? asked->name : NULL,
                      &member->machine) < 0 ||
            text_copy(known ? known->hostname : NULL, &member->hostname) < 0 ||
            text_copy(asked->url, &member->url) < 0)
                return -ENOMEM;
        return text_copy(asked->version, &member->version);
}

static int on_answers(ApiCall *call, int status, const StoreReply *reply) {
        MembersCheck *check = call->members;

        if (status != 0)
                return status == -ENOMEM ? status : REGISTRY_E_UNREACHABLE;
        check->quorum.members = calloc(reply->n_members + 1, sizeof(QuorumMember));
        if (!check->quorum.members)
                return -ENOMEM;
        for (size_t i = 0; i < reply->n_members; i++)
                if (add_member(check, &reply->members[i]) < 0)
                        return -ENOMEM;
        return api_call_fetch(call, reply->n_members, range_of_machine, take_machine, read_reboots);
}

static int on_cluster(ApiCall *call, const RegistryPage *page) {
        const Record *record = api_page_record(page);
        MembersCheck *check = call->members;
        int r = -EOPNOTSUPP;

        check->revision = page->revision;
        check->cluster_revision = record ? record->mod_revision : 0;
        if (record && record->is_bad)
                return api_call_error(
                        call, 500,
                        "the record \"cluster\" is damaged, so the members of the store are not known; see: fleetctl doctor");
        call->request_then = on_answers;
        if (record && record->cluster.n_members > 0)
                r = cluster_record_copy(&record->cluster, &check->cluster)
                            ?: store_members(registry_store(call->api->registry), &call->request,
                                             ANSWER_US, api_call_on_request);
        return r == -EOPNOTSUPP ? check->then(call) : r;
}

int api_call_read_members(ApiCall *call, ApiStep then) {
        members_check_free(call->members);
        call->members = calloc(1, sizeof(*call->members));
        if (!call->members)
                return -ENOMEM;
        call->members->then = then;
        return api_call_read(call, &(RegistryRange){ .key = { RECORD_CLUSTER } }, on_cluster);
}

/* Using the result */

const Quorum *api_call_quorum(const ApiCall *call) {
        return &call->members->quorum;
}

const ClusterRecord *api_call_cluster(const ApiCall *call) {
        return &call->members->cluster;
}

bool api_call_require_quorum(ApiCall *call, const char *machine, QuorumAction action) {
        const QuorumMember *member = quorum_find(api_call_quorum(call), machine);
        Diag diag = { 0 };

        if (quorum_decide(api_call_quorum(call), machine, action, &diag) == QUORUM_SAFE)
                return true;
        api_call_error(call, 409, "machine %s cannot be %s: %s",
                       machine_name(machine, member ? member->hostname : NULL, false).text,
                       action == QUORUM_REMOVE ? "removed" : "rebooted", diag.message);
        return false;
}

void api_call_compare_members(ApiCall *call) {
        const MembersCheck *check = call->members;

        registry_write_if_modified_at(&call->write, (RecordKey){ RECORD_CLUSTER },
                                      check->cluster_revision);
        for (size_t i = 0; i < check->quorum.n_members; i++)
                registry_write_if_modified_at(&call->write,
                                              key_of(&check->quorum.members[i], RECORD_REBOOT),
                                              check->seen[i].reboot_revision);
}

static int show(ApiCall *call) {
        return api_call_reply_value(call, &quorum_schema, api_call_quorum(call));
}

static int members_start(ApiCall *call) {
        return api_call_read_members(call, show);
}

const ApiHandler api_members = { members_start };

/* DELETE members/MACHINE asks for a member to be taken out of the replicated store
 * (docs/reference/api.md). The request only marks the member in the record `cluster`;
 * fleet-members.service on the other members does the rest. */

/* Marks a member as removed. After an interrupted `fleetd join --store` only etcd may know the member,
 * so it is first added to the record. */
static int take_out_mark(ClusterRecord *cluster, const char *machine, const QuorumMember *listed) {
        char host[CLUSTER_HOST_BYTES];
        int r = 0;

        if (!cluster_record_member(cluster, machine) && listed && listed->url &&
            cluster_url_parse(listed->url, host, NULL))
                r = cluster_record_add_member(
                        cluster, &(ClusterMember){ machine, listed->hostname, listed->url });
        if (r < 0 || !cluster_record_member(cluster, machine))
                return r;
        return cluster_record_mark_removed(cluster, machine);
}

static int take_out_on_cluster(ApiCall *call, const Record *record) {
        const ClusterRecord *stored = record ? &record->cluster : &(ClusterRecord){ 0 };
        _cleanup_(cluster_record_done) ClusterRecord next = { 0 };
        const char *machine = call->name;
        int r = cluster_record_copy(stored, &next);

        r = r ?: take_out_mark(&next, machine, quorum_find(api_call_quorum(call), machine));
        if (r < 0)
                return r;
        if (cluster_record_equals(stored, &next))
                return api_call_reply(call, 204, NULL);
        if (!api_call_require_quorum(call, machine, QUORUM_REMOVE))
                return 0;
        api_call_begin_write(call);
        api_call_compare_members(call);
        registry_write_put(&call->write, &(Record){ { RECORD_CLUSTER }, .cluster = next });
        return api_call_commit(call);
}

static int take_out_read_cluster(ApiCall *call) {
        return api_call_get(call, (RecordKey){ RECORD_CLUSTER }, take_out_on_cluster);
}

/* After a lost quorum, the survivor's etcd has dropped the other members, but gives their leases a
 * whole agent_ttl again. Meanwhile those machines seem to lead and to run units. So removing one of
 * them revokes the leases of all; otherwise its units would move to another dropped machine.
 *
 * A dropped machine may only be cut off, and then runs Exclusive units for as long as it trusts its
 * lease. So before a lease is revoked, its TTL is added to the stop time (`stop_s`) in each of the
 * machine's locks (engine/failure/locks.c). */

static int dropped_next(ApiCall *call);
static int dropped_read_locks(ApiCall *call);

static const char *dropped_machine(const MembersCheck *check) {
        return check->cluster.members[check->dropped.i_member].machine;
}

static int dropped_skip(ApiCall *call) {
        call->members->dropped.i_member++;
        free_text(TAKE(call->members->dropped.after));
        return dropped_next(call);
}

static int dropped_on_revoked(ApiCall *call, int status, const StoreReply *) {
        return status == 0 || status == STORE_E_NO_LEASE ? dropped_skip(call)
                                                         : REGISTRY_E_UNREACHABLE;
}

static int dropped_on_locks(ApiCall *call, const RegistryPage *page) {
        MembersCheck *check = call->members;

        call->request_then = dropped_on_revoked;
        if (page->n_records == 0)
                return store_lease_revoke(registry_store(call->api->registry), &call->request,
                                          check->dropped.lease, STORE_CALL_TIMEOUT_US,
                                          api_call_on_request);
        api_call_begin_write(call);
        FOREACH_IN_ARRAY (const Record, record, page->records, page->n_records) {
                LockRecord lock = record->lock;

                if (record->is_bad)
                        return dropped_skip(call);
                lock.stop_s += check->dropped.ttl_s;
                registry_write_if_modified_at(&call->write, record->key, record->mod_revision);
                registry_write_put_lock(&call->write, record->key.unit, &lock);
        }
        free_text(TAKE(check->dropped.after));
        return text_copy(page->records[page->n_records - 1].key.unit, &check->dropped.after)
                       ?: api_call_save(call, dropped_read_locks);
}

static int dropped_read_locks(ApiCall *call) {
        const RegistryRange range = { .key = { RECORD_OWN_LOCK, dropped_machine(call->members) },
                                      .after = call->members->dropped.after,
                                      .limit = PAGE_LOCKS };

        return api_call_read(call, &range, dropped_on_locks);
}

static int dropped_on_machine(ApiCall *call, const Record *record) {
        if (!record || record->is_bad || record->lease == 0 || record->machine.ttl_s == 0)
                return dropped_skip(call);
        call->members->dropped.lease = record->lease;
        call->members->dropped.ttl_s = record->machine.ttl_s;
        return dropped_read_locks(call);
}

static int dropped_next(ApiCall *call) {
        const MembersCheck *check = call->members;

        if (check->dropped.i_member == check->cluster.n_members)
                return take_out_read_cluster(call);
        if (!quorum_has_dropped(&check->quorum, &check->cluster, dropped_machine(check)))
                return dropped_skip(call);
        return api_call_get(call, (RecordKey){ RECORD_MACHINE, dropped_machine(check) },
                            dropped_on_machine);
}

static int take_out_on_members(ApiCall *call) {
        const MembersCheck *check = call->members;

        return quorum_has_dropped(&check->quorum, &check->cluster, call->name)
                       ? dropped_next(call)
                       : take_out_read_cluster(call);
}

static int take_out_attempt(ApiCall *call) {
        return api_call_read_members(call, take_out_on_members);
}

static int take_out_start(ApiCall *call) {
        call->logged = (LogSubject){ .action = "remove-member", .machine = call->name };
        if (!api_call_check_machine(call))
                return 0;
        return api_call_attempt(call);
}

const ApiHandler api_member_delete = { take_out_start, .attempt = take_out_attempt };
