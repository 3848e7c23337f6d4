/* SPDX-License-Identifier: Apache-2.0 */

/* The membership: what the store says about this machine (its record) and about itself (`closed`,
 * `origin`), and whether it is still the same store. */

#include "agent/member/membership-private.h"
#include "lib/base/log.h"
#include "lib/base/text.h"
#include "lib/model/cluster-ttl.h"

enum {
        /* How often, between two renewals, we put our record back on our lease after someone moved it.
         * Beyond that we assume that the other machine will never stop, and leave the ID to it. */
        MEMBERSHIP_DEFENCES_MAX = 8,
};

/* Is the store open? */

/* `why` is NULL if the store is open. Each change is logged and reported once. */
static void membership_set_closed(Membership *membership, const char *why) {
        LogSubject subject = { .machine = membership->machine };
        bool was_closed = membership->why_closed;

        if (!was_closed && !why)
                return;

        free(TAKE(membership->why_closed));
        if (why) {
                /* If there is no memory for the reason, read the records again. */
                membership->why_closed = strdup(why);
                if (!membership->why_closed) {
                        registry_follow_restart(&membership->follow);
                        return;
                }
        }
        if (was_closed == (why != NULL))
                return;

        if (why)
                log_about(
                        LOG_WARNING, &subject,
                        "The store is closed: %s. Units keep running, and nothing can be changed until it is open again",
                        why);
        else
                log_about(LOG_NOTICE, &subject, "The store is open again");
        if (membership->listener.on_closed)
                membership->listener.on_closed(why != NULL, membership->listener.userdata);
}

static void membership_on_closed_record(Membership *membership, const Record *record) {
        if (record->is_deleted)
                membership_set_closed(membership, NULL);
        else if (record->is_bad)
                membership_set_closed(membership, "nobody can read why");
        else
                membership_set_closed(membership, record->closed.why);
        if (membership->view == MEMBERSHIP_VIEW_COMPLETE)
                membership_reconsider(membership);
}

/* The records */

/* Marks the records as being read. SET_BACK is kept until a list is complete. */
static void membership_open_view(Membership *membership) {
        if (membership->view == MEMBERSHIP_VIEW_COMPLETE)
                membership->view = MEMBERSHIP_VIEW_OPEN;
}

void membership_read_again(Membership *membership) {
        registry_follow_refresh(&membership->follow);
        membership_open_view(membership);
}

static void on_reset(RegistryFollow *follow) {
        Membership *membership = container_of(follow, Membership, follow);

        membership_open_view(membership);
        membership->listed = 0;
}

/* Keeps a copy of the record while it is not ours, for the claim and for the log. */
static void membership_set_other(Membership *membership, const MachineRecord *record) {
        machine_record_done(&membership->other);
        free(TAKE(membership->other_name));
        if (membership_place(membership) != MEMBERSHIP_PLACE_UNKNOWN)
                return;

        if (machine_record_copy(record, &membership->other) < 0) {
                registry_follow_restart(&membership->follow);
                return;
        }
        membership->other_name = text_format("host name %s, address %s", record->hostname ?: "-",
                                             record->address ?: "-");
}

/* If someone moves our record while this machine is a member, we put it back, which shows them that the
 * ID is in use. The exception: we took the ID from a slow machine, and this is its late reaction. */
static void membership_check_claim(Membership *membership) {
        bool has_record = membership_place(membership) != MEMBERSHIP_PLACE_UNKNOWN;

        if (membership_is_member(membership) && !has_record) {
                /* Cancel the write in flight: it compares an older revision, so it cannot succeed, and
                 * its answer may take long. */
                registry_write_cancel(&membership->write);
                if (!claim_must_yield(&membership->claim, membership->record_lease) &&
                    ++membership->n_defences > MEMBERSHIP_DEFENCES_MAX)
                        claim_give_way(&membership->claim);
        } else
                claim_on_record(&membership->claim, membership->revision, has_record);
}

/* Does the stored record equal the one we would write on that lease? False if out of memory. */
static bool membership_is_same(const Membership *membership, const Record *record) {
        MachineRecord ours = membership->record;
        _cleanup_(freep) char *json = NULL;

        ours.ttl_s = record->lease == membership_held_lease(membership)
                             ? (uint32_t)membership->lease.ttl_s
                             : record->machine.ttl_s;
        return machine_record_encode(&ours, &json) >= 0 && record->n_text_bytes == strlen(json) &&
               memcmp(record->text, json, record->n_text_bytes) == 0;
}

static void membership_on_machine_record(Membership *membership, const Record *record) {
        /* The answer to our own write may arrive before older events of the watch. */
        if (record->mod_revision < membership->seen)
                return;

        membership->seen = record->mod_revision;
        membership->revision = record->is_deleted ? 0 : record->mod_revision;
        membership->record_lease = record->lease;
        membership->stored_version = membership_is_same(membership, record) ? membership->version
                                                                            : 0;
        if (!record->is_bad)
                membership_set_other(membership, &record->machine);
        membership_check_claim(membership);
        if (membership->view == MEMBERSHIP_VIEW_COMPLETE)
                membership_reconsider(membership);
}

static void on_record(RegistryFollow *follow, const Record *record) {
        Membership *membership = container_of(follow, Membership, follow);

        membership->listed |= 1U << record->key.kind;
        if (record->key.kind == RECORD_CLOSED)
                membership_on_closed_record(membership, record);
        else if (record->key.kind == RECORD_MACHINE)
                membership_on_machine_record(membership, record);
        else if (record->key.kind == RECORD_LEADER) {
                if (cluster_ttl_is_valid(record->leader.ttl_s))
                        membership->listed_ttl_s = record->leader.ttl_s;
        } else if (!record->is_bad)
                registry_set_base(membership->registry, (int64_t)record->origin.revision);
}

static bool has_listed(const Membership *membership, RecordKind kind) {
        return membership->listed & (1U << kind);
}

static void on_synced(RegistryFollow *follow) {
        Membership *membership = container_of(follow, Membership, follow);
        const int64_t revision = follow->revision;

        if (!has_listed(membership, RECORD_CLOSED))
                membership_set_closed(membership, NULL);
        if (!has_listed(membership, RECORD_MACHINE) && revision >= membership->seen) {
                membership->revision = 0;
                membership->seen = revision;
                membership_check_claim(membership);
        }
        membership->view = MEMBERSHIP_VIEW_COMPLETE;
        membership_reconsider(membership);
}

static void log_set_back(const Membership *membership, int64_t revision, int64_t lost) {
        const unsigned long long ours = registry_epoch(membership->registry),
                                 theirs = registry_store_epoch(membership->registry);
        const LogSubject subject = { .machine = membership->machine };

        if (theirs > ours)
                log_about(LOG_NOTICE, &subject,
                          "The store was restored from a backup, and has the epoch %llu", theirs);
        else if (theirs < ours)
                log_about(
                        LOG_ERR, &subject,
                        "The store has the epoch %llu, and a restore has replaced it by one with the epoch %llu. This machine stays out and its units keep running. Run 'fleetd follow ADDRESS' here, with the address of the restored store",
                        theirs, ours);
        else
                log_about(
                        LOG_ERR, &subject,
                        "etcd was emptied or restored: it is at revision %lld and does not have what it had at %lld. This machine stays out and its units keep running. To continue with etcd as it is, restart fleet on every machine; units that etcd does not know any more are stopped then",
                        (long long)revision, (long long)lost);
}

static void note_restored(const Membership *membership) {
        if (registry_store_epoch(membership->registry) > registry_epoch(membership->registry) &&
            membership->listener.on_restored)
                membership->listener.on_restored(membership->listener.userdata);
}

/* The store was emptied or restored. Continuing with it would stop every unit that it does not know, so
 * we stay out until someone restarts the daemon. */
static void on_set_back(RegistryFollow *follow, int64_t revision, int64_t lost) {
        Membership *membership = container_of(follow, Membership, follow);

        if (membership->view == MEMBERSHIP_VIEW_SET_BACK) {
                note_restored(membership);
                return;
        }

        membership->view = MEMBERSHIP_VIEW_SET_BACK;
        /* The store's states of this machine are outdated but on this lease: the next run must not
         * take them for its own. */
        if (membership->lease_path)
                lease_file_note_set_back(membership->lease_path,
                                         registry_epoch(membership->registry));
        log_set_back(membership, revision, lost);
        if (membership_is_member(membership))
                membership_drop(membership, "etcd is not what it was");
        /* The restored store may contain our lease. Renewing it would make the other machines see this
         * one as a member, and perhaps as their leader, although it does nothing. */
        lease_renounce(&membership->lease);
        membership_prepare_grant(membership);
        note_restored(membership);
}

const RegistryFollowFns membership_follow_fns = { .on_reset = on_reset,
                                                  .on_record = on_record,
                                                  .on_synced = on_synced,
                                                  .on_set_back = on_set_back };
