/* SPDX-License-Identifier: Apache-2.0 */

#include <inttypes.h>
#include <stdio.h>

#include "lib/base/collections/foreach.h"
#include "lib/base/env.h"
#include "lib/base/system/file.h"
#include "lib/model/machine-name.h"
#include "programs/admin/join/etcd.h"
#include "programs/admin/members/private.h"

enum {
        POLL_MS = 250,
        /* If a restart has paused the store, let machines renew their leases before the next one. */
        SETTLE_MS = 5000,
        MIB = 1024 * 1024,
        QUOTA_MAX_BYTES = 64,
};
/* Longer than any task takes. Each member measures this time with its own clock. */
constexpr uint64_t LOCK_EXPIRY_US = 180 * US_PER_S;
constexpr uint64_t RETURN_US = 60 * US_PER_S;
constexpr uint64_t TAKE_OUT_US = 15 * US_PER_S;

/* etcd's quota in bytes. fleet-etcd.service writes this file at each start. */
#define QUOTA_PATH "/run/fleet-etcd/quota"

static const char *own_url(const Keeper *keeper) {
        return cluster_record_member(&keeper->cluster, keeper->machine)->url;
}

static int read_quorum(Quorum *ret_quorum, Diag *diag) {
        return service_get("members", &quorum_schema, ret_quorum, diag);
}

/* ---- the lock */

static int lock_take(ClusterRecord *record, void *userdata, Diag *diag) {
        const Keeper *keeper = userdata;
        const ClusterMember *holder;

        if (!record->busy)
                return text_copy(keeper->machine, &record->busy);
        if (streq(record->busy, keeper->machine))
                return 0;
        holder = cluster_record_member(record, record->busy);
        return diag_set(diag, -EBUSY, "waiting for member %s",
                        holder && holder->hostname ? holder->hostname : record->busy);
}

static bool lock_has_expired(const Keeper *keeper, const ClusterRecord *record) {
        return !cluster_record_member(record, record->busy) ||
               (record->revision == keeper->lock_revision &&
                env_system_us() - keeper->lock_since_us >= LOCK_EXPIRY_US);
}

static int lock_release(ClusterRecord *record, void *userdata, Diag *) {
        const Keeper *keeper = userdata;

        if (record->busy &&
            (streq(record->busy, keeper->machine) || lock_has_expired(keeper, record)))
                free_text(TAKE(record->busy));
        return 0;
}

/* Releases the lock if an earlier round of ours, or a member that has died, has left it held. */
static int lock_tidy(Keeper *keeper, Diag *diag) {
        if (!keeper->cluster.busy)
                return 0;
        if (keeper->cluster.revision != keeper->lock_revision) {
                keeper->lock_revision = keeper->cluster.revision;
                keeper->lock_since_us = env_system_us();
        }
        return cluster_update(lock_release, keeper, 0, diag);
}

static int check(const char *machine, MemberTask task, Diag *diag) {
        _cleanup_(quorum_done) Quorum quorum = { 0 };
        int r = read_quorum(&quorum, diag);

        return r ?: rules_check_task(&quorum, machine, task, diag);
}

typedef int (*TaskFn)(Keeper *keeper, const char *machine, Diag *diag);

/* Runs `fn` under the lock, if the rules allow the task. The first check spares a member that must wait
 * the writes for the lock. The second decides, since a reboot may have become due in between. */
static int run_locked(Keeper *keeper, const char *machine, MemberTask task, TaskFn fn, Diag *diag) {
        int r = check(machine, task, diag), released;

        r = r ?: cluster_update(lock_take, keeper, 0, diag);
        if (r < 0)
                return r;
        r = check(machine, task, diag);
        r = r ?: fn(keeper, machine, diag);
        released = cluster_update(lock_release, keeper, 0, r < 0 ? &(Diag){ 0 } : diag);
        return r ?: released;
}

/* ---- taking a member out */

static int forget(ClusterRecord *record, void *userdata, Diag *) {
        if (strlist_has(&record->removed, userdata))
                cluster_record_delete_member(record, userdata);
        return 0;
}

/* If the departing member is etcd's leader, moves the leadership here to avoid an election. */
static void take_over_from(const Keeper *keeper, const AdminMember *member) {
        AdminStatus own;

        if (admin_status(own_url(keeper), &own, NULL) == 0 && own.leader == member->id)
                (void)admin_move_leader(member->client_url, own.id, NULL);
}

static int take_out(Keeper *keeper, const char *machine, Diag *diag) {
        _cleanup_(cluster_record_done) ClusterRecord now = { 0 };
        const Retry retry = retry_for(TAKE_OUT_US, POLL_MS);
        const AdminMember *member;
        AdminMembers members;
        int r = admin_list(own_url(keeper), &members, diag);

        /* Read the record after the list of members: another member may have taken the machine out
         * meanwhile, and the machine may have joined again. */
        r = r ?: cluster_get(&now, diag);
        if (r < 0 || !strlist_has(&now.removed, machine) || !cluster_record_member(&now, machine))
                return r;

        member = admin_find(&members, machine, NULL);
        if (member)
                take_over_from(keeper, member);
        while (member && (r = admin_remove(own_url(keeper), member->id, diag)) == -EAGAIN &&
               retry_pause(&retry))
                continue;
        r = r ?: cluster_update(forget, (void *)machine, 0, diag);
        if (r == 0)
                (void)fprintf(
                        stderr, "Took the member of machine %s out of the store\n",
                        machine_name(machine, cluster_record_member(&now, machine)->hostname, false)
                                .text);
        return r;
}

/* Takes out a member that is down without the lock: it may hold the lock, and never release it. */
static int take_out_next(Keeper *keeper, Diag *diag) {
        const ClusterMember *member = rules_next_to_take_out(&keeper->cluster, keeper->machine);
        _cleanup_(quorum_done) Quorum quorum = { 0 };
        const QuorumMember *state;
        int r;

        if (!member)
                return 0;
        r = read_quorum(&quorum, diag);
        if (r < 0)
                return r;
        state = quorum_find(&quorum, member->machine);
        if (state && state->health != QUORUM_DOWN)
                return run_locked(keeper, member->machine, TASK_TAKE_OUT, take_out, diag);
        r = rules_check_task(&quorum, member->machine, TASK_TAKE_OUT, diag);
        return r ?: take_out(keeper, member->machine, diag);
}

/* ---- restarting */

static int await_return(const Keeper *keeper, Diag *diag) {
        const Retry retry = retry_for(RETURN_US, POLL_MS);

        do {
                _cleanup_(quorum_done) Quorum quorum = { 0 };
                const QuorumMember *own = NULL;

                if (read_quorum(&quorum, diag) == 0)
                        own = quorum_find(&quorum, keeper->machine);
                if (own && own->health == QUORUM_HEALTHY) {
                        if (quorum_decide(&quorum, keeper->machine, QUORUM_RESTART, NULL) ==
                            QUORUM_TOO_FEW)
                                (void)poll(NULL, 0, SETTLE_MS);
                        return 0;
                }
        } while (retry_pause(&retry));
        return diag_set(diag, -ETIMEDOUT,
                        "this member has not caught up again; see: journalctl -u " ETCD_UNIT);
}

static int restart(Keeper *keeper, const char *, Diag *diag) {
        int r;

        if (!revoked_restart_is_due())
                return 0;
        (void)fputs("Restarting " ETCD_UNIT ", to close the connections of removed machines\n",
                    stderr);
        r = service_do("try-restart", ETCD_UNIT, diag);
        return r ?: await_return(keeper, diag);
}

static int restart_if_due(Keeper *keeper, Diag *diag) {
        _cleanup_(key_list_done) KeyList keys = { 0 };
        _cleanup_(machine_walk_done) MachineWalk walk = { 0 };
        int r;

        if (!revoked_restart_is_due())
                return 0;
        r = service_get("keys", &key_list_schema, &keys, diag);
        if (r < 0)
                return r;
        walk = service_walk_machines(diag);
        for (const Machine *machine; (machine = machine_walk_next(&walk, diag));)
                if (rules_is_revoked(&keys, machine->id))
                        return run_locked(keeper, keeper->machine, TASK_RESTART_URGENT, restart,
                                          diag);
        return walk.error ?: run_locked(keeper, keeper->machine, TASK_RESTART, restart, diag);
}

/* ---- defragmenting */

static int defragment(Keeper *keeper, const char *, Diag *diag) {
        AdminStatus after;
        int r = admin_defragment(own_url(keeper), diag);

        r = r ?: admin_status(own_url(keeper), &after, diag);
        if (r == 0)
                (void)fprintf(stderr,
                              "Defragmented this member: its file has %" PRIu64 " MiB now\n",
                              after.size_bytes / MIB);
        return r;
}

/* A full store cannot record a lock, so members defragment in the order of the record `cluster`.
 * Returns -EBUSY while one of the first `n` members is still fragmented. */
static int await_others(const Keeper *keeper, size_t n, Diag *diag) {
        FOREACH_IN_ARRAY (const ClusterMember, member, keeper->cluster.members, n) {
                AdminStatus status;

                if (admin_status(member->url, &status, diag) == 0 && rules_is_fragmented(&status))
                        return diag_set(diag, -EBUSY, "the store is full; waiting for member %s",
                                        member->hostname ?: member->machine);
        }
        return 0;
}

/* Checks that each member's file is well below the quota, since etcd keeps the alarm even when the
 * quota is raised. Only our own quota is known; a member with a lower one raises the alarm again. */
static int check_room(const Keeper *keeper, Diag *diag) {
        _cleanup_(freep) char *quota = NULL;

        (void)file_read(QUOTA_PATH, QUOTA_MAX_BYTES, &quota, NULL);
        for (size_t i = 0; i < keeper->cluster.n_members; i++) {
                AdminStatus status;

                if (admin_status(keeper->cluster.members[i].url, &status, diag) == 0 &&
                    (!quota || !rules_has_room(status.size_bytes, strtoll(quota, NULL, 10))))
                        return diag_set(diag, -EAGAIN, "the store is full; see: fleetctl doctor");
        }
        return 0;
}

static int make_room(Keeper *keeper, const AdminStatus *status, Diag *diag) {
        const ClusterRecord *cluster = &keeper->cluster;
        size_t i_own = (size_t)(cluster_record_member(cluster, keeper->machine) - cluster->members);
        int r = 0;

        if (rules_is_fragmented(status)) {
                r = await_others(keeper, i_own, diag);
                r = r ?: defragment(keeper, keeper->machine, diag);
                keeper->owes_disarm |= r == 0;
        }
        /* If there is room, disarm the alarm even though other members have yet to defragment. */
        if (check_room(keeper, r < 0 ? &(Diag){ 0 } : diag) == 0)
                r = 0;
        else if (r == 0)
                r = keeper->owes_disarm ? await_others(keeper, cluster->n_members, diag) : -EAGAIN;
        r = r ?: admin_disarm(own_url(keeper), diag);
        keeper->owes_disarm &= r < 0;
        return r;
}

static int defragment_if_due(Keeper *keeper, Diag *diag) {
        AdminStatus status;
        const int r = admin_status(own_url(keeper), &status, diag);

        /* etcd may be restarting with a higher quota. Returning the error causes an early retry. */
        if (r < 0)
                return r;
        if (status.is_full)
                return make_room(keeper, &status, diag);
        keeper->owes_disarm = false;
        if (!rules_is_fragmented(&status))
                return 0;
        return run_locked(keeper, keeper->machine, TASK_DEFRAGMENT, defragment, diag);
}

bool tasks_has_alarm(const Keeper *keeper, AdminStatus *ret_status) {
        return cluster_record_member(&keeper->cluster, keeper->machine) &&
               admin_status(own_url(keeper), ret_status, &(Diag){ 0 }) == 0 && ret_status->is_full;
}

void tasks_make_room(Keeper *keeper) {
        AdminStatus status;

        if (tasks_has_alarm(keeper, &status))
                (void)make_room(keeper, &status, &(Diag){ 0 });
}

/* One task that has to wait must not hold up the others. The first reason is reported. */
int tasks_run(Keeper *keeper, Diag *diag) {
        static const struct {
                char doing[32];
                int (*run)(Keeper *keeper, Diag *diag);
        } tasks[] = {
                { "release the lock", lock_tidy },
                { "take a member out", take_out_next },
                { "restart etcd", restart_if_due },
                { "free space in etcd", defragment_if_due },
        };
        int first = 0;

        if (!cluster_record_member(&keeper->cluster, keeper->machine) ||
            strlist_has(&keeper->cluster.removed, keeper->machine))
                return 0;
        for (size_t i = 0; i < ELEMENTSOF(tasks); i++) {
                Diag why = { 0 };
                int r = tasks[i].run(keeper, &why);

                if (r < 0 && first == 0)
                        first = diag_set(diag, r, "Cannot %s yet: %.400s", tasks[i].doing,
                                         diag_cause(&why, r));
        }
        return first;
}
