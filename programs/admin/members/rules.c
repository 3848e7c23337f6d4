/* SPDX-License-Identifier: Apache-2.0 */

#include "lib/base/collections/foreach.h"
#include "programs/admin/members/private.h"

#include "lib/base/macro.h"

/* etcd reuses free pages, so a small gain is not worth the pause. */
enum { GAIN_MIN_BYTES = 32 * 1024 * 1024 };

enum { ROOM_PERCENT = 90 }; /* of the quota */

int rules_check_task(const Quorum *quorum, const char *machine, MemberTask task, Diag *diag) {
        QuorumVerdict verdict = quorum_decide(
                quorum, machine, task == TASK_TAKE_OUT ? QUORUM_REMOVE : QUORUM_RESTART, diag);

        if (verdict != QUORUM_TOO_FEW || task == TASK_TAKE_OUT)
                return verdict == QUORUM_SAFE ? 0 : -EAGAIN;
        if (task == TASK_RESTART && quorum->n_members > 1)
                return diag_set(
                        diag, -EAGAIN,
                        "the store has no quorum without this member until a third one has joined; new connections are refused already");
        FOREACH_IN_ARRAY (const QuorumMember, other, quorum->members, quorum->n_members)
                if (!streq_optional(other->machine, machine) && !other->is_learner &&
                    quorum_member_trouble(other))
                        return diag_set(diag, -EAGAIN, "member %s %s", quorum_member_name(other),
                                        quorum_member_trouble(other));
        return 0;
}

const ClusterMember *rules_next_to_take_out(const ClusterRecord *cluster, const char *self) {
        FOREACH_IN_ARRAY (const ClusterMember, member, cluster->members, cluster->n_members)
                if (!streq(member->machine, self) &&
                    strlist_has(&cluster->removed, member->machine))
                        return member;
        return NULL;
}

bool rules_is_taken_out(const ClusterRecord *cluster, const char *machine) {
        return strlist_has(&cluster->removed, machine) && !cluster_record_member(cluster, machine);
}

bool rules_is_revoked(const KeyList *keys, const char *machine) {
        bool has_any = false;

        for (size_t i = 0; i < keys->n_items; i++) {
                const KeyRecord *key = &keys->items[i].key;

                if (key->kind != HOLDER_MACHINE || !streq_optional(key->name, machine))
                        continue;
                if (key->revoked_s == 0)
                        return false;
                has_any = true;
        }
        return has_any;
}

bool rules_has_room(uint64_t size_bytes, int64_t quota_bytes) {
        const uint64_t limit_bytes = quota_bytes > 0 ? (uint64_t)quota_bytes : UINT64_C(2) << 30;

        return quota_bytes < 0 || size_bytes < limit_bytes / 100 * ROOM_PERCENT;
}

bool rules_is_fragmented(const AdminStatus *status) {
        uint64_t gain_bytes = status->size_bytes - status->used_bytes;

        if (status->used_bytes == 0 || status->used_bytes > status->size_bytes)
                return false;
        if (status->is_full)
                return gain_bytes >= status->size_bytes / 20;
        return gain_bytes >= GAIN_MIN_BYTES && gain_bytes >= status->used_bytes;
}
