/* SPDX-License-Identifier: Apache-2.0 */

/* Gathers what is known about endpoints whose records are gone, and decides how long they stay in DNS.
 *
 * An inquiry first reads the machine's record, which is enough if the machine withdrew the endpoint. If
 * the machine is lost, its assignments and the eviction pause are watched until its last endpoint is
 * back or gone. */

#include "fleetd/answers/private.h"

/* Most machines whose schedules are watched. Beyond that, endpoints are removed a little later. */
enum { SCHEDULES_MAX = 128 };

/* What is known about one machine. */
typedef struct Inquiry {
        HashNode node; /* its key is the ID of the machine */
        Answers *answers;
        RegistryFollow record;   /* reads the machine's record once */
        RegistryFollow schedule; /* watches its assignments, if the machine is lost */
        int64_t lease;           /* the lease of the machine's record, or 0 */
        StrList assigned;        /* names of units */
        bool has_schedule;       /* `assigned` is complete */
        bool is_used;            /* scratch of inquiries_work() */
} Inquiry;

/* --- the eviction pause */

static void pause_clear(PauseView *pause) {
        strlist_done(&pause->retained);
        strlist_done(&pause->given_up);
        pause->retains_all = pause->is_synced = false;
}

static void on_pause_reset(RegistryFollow *follow) {
        pause_clear(container_of(follow, PauseView, follow));
}

static void on_pause_record(RegistryFollow *follow, const Record *record) {
        Answers *answers = container_of(follow, Answers, pause.follow);
        PauseView *pause = &answers->pause;

        answers_work_at(answers, 0);
        if (record->key.kind == RECORD_EVICT) {
                if (record->is_deleted)
                        strlist_remove(&pause->given_up, record->key.machine);
                else
                        (void)strlist_add_once(&pause->given_up, record->key.machine);
                return;
        }
        if (record->is_bad)
                return;

        strlist_done(&pause->retained);
        pause->retains_all = !record->is_deleted && record->pause.n_more > 0;
        for (size_t i = 0; !record->is_deleted && i < record->pause.n_machines; i++)
                if (strlist_add(&pause->retained, record->pause.machines[i].id) < 0)
                        pause->retains_all = true;
}

static void on_pause_synced(RegistryFollow *follow) {
        Answers *answers = container_of(follow, Answers, pause.follow);

        answers->pause.is_synced = true;
        answers_work_at(answers, 0);
}

static void follow_pause(Answers *answers, bool is_needed) {
        static const RegistryFollowFns fns = { .on_reset = on_pause_reset,
                                               .on_record = on_pause_record,
                                               .on_synced = on_pause_synced };
        const RegistryFollowKey keys[] = { { { RECORD_PAUSE } }, { { RECORD_EVICT } } };
        PauseView *pause = &answers->pause;

        if (!is_needed) {
                registry_follow_stop(&pause->follow);
                pause_clear(pause);
        } else if (!pause->follow.registry &&
                   registry_follow_start(answers->options.registry, &pause->follow, keys,
                                         ELEMENTSOF(keys), &fns) < 0)
                answers_retry(answers);
}

static PauseVerdict pause_verdict(const PauseView *pause, const char *machine) {
        if (!pause->is_synced)
                return PAUSE_VERDICT_UNKNOWN;
        if (strlist_has(&pause->given_up, machine))
                return PAUSE_VERDICT_NONE;
        return pause->retains_all || strlist_has(&pause->retained, machine) ? PAUSE_VERDICT_RETAINED
                                                                            : PAUSE_VERDICT_NONE;
}

/* --- a machine's assignments */

static void on_schedule_reset(RegistryFollow *follow) {
        Inquiry *inquiry = container_of(follow, Inquiry, schedule);

        strlist_done(&inquiry->assigned);
        inquiry->has_schedule = false;
}

static void on_schedule_record(RegistryFollow *follow, const Record *record) {
        Inquiry *inquiry = container_of(follow, Inquiry, schedule);

        if (record->is_deleted)
                strlist_remove(&inquiry->assigned, record->key.unit);
        else if (strlist_add_once(&inquiry->assigned, record->key.unit) < 0) {
                inquiry->has_schedule = false;
                registry_follow_restart(follow);
        }
        answers_work_at(inquiry->answers, 0);
}

static void on_schedule_synced(RegistryFollow *follow) {
        Inquiry *inquiry = container_of(follow, Inquiry, schedule);

        inquiry->has_schedule = true;
        answers_work_at(inquiry->answers, 0);
}

static void follow_schedule(Inquiry *inquiry) {
        static const RegistryFollowFns fns = { .on_reset = on_schedule_reset,
                                               .on_record = on_schedule_record,
                                               .on_synced = on_schedule_synced };
        const RegistryFollowKey key = { { RECORD_SCHEDULE, inquiry->node.key } };
        Answers *answers = inquiry->answers;

        if (!inquiry->schedule.registry && answers->inquiries.n_nodes <= SCHEDULES_MAX)
                (void)registry_follow_start(answers->options.registry, &inquiry->schedule, &key, 1,
                                            &fns);
}

/* --- a machine's record */

static void on_machine_record(RegistryFollow *follow, const Record *record) {
        container_of(follow, Inquiry, record)->lease = record->lease;
}

static Presence presence_of(const Inquiry *inquiry, const Entry *entry) {
        if (registry_follow_is_empty(&inquiry->record))
                return PRESENCE_ABSENT;
        /* Unit "-" is the machine itself, which cannot withdraw: if its record is back under the same
         * lease, someone had deleted it by hand. */
        return inquiry->lease == entry->lease && !streq(entry->unit, "-") ? PRESENCE_SAME_LEASE
                                                                          : PRESENCE_NEW_LEASE;
}

static void on_machine_synced(RegistryFollow *follow) {
        Inquiry *inquiry = container_of(follow, Inquiry, record);

        registry_follow_stop(follow);
        FOREACH_IN_MAP (Name, name, &inquiry->answers->names, node)
                FOREACH_IN_ARRAY (Entry, entry, name->entries, name->n_entries) {
                        if (entry->state != ENTRY_ASKED ||
                            !streq(entry->machine, inquiry->node.key))
                                continue;
                        entry->state = ENTRY_MISSING;
                        entry->presence = presence_of(inquiry, entry);
                }
        answers_work_at(inquiry->answers, 0);
}

/* Restarts any pending read, whose result may predate the deletion of the entry's record. */
static int read_machine(Inquiry *inquiry) {
        static const RegistryFollowFns fns = { .on_record = on_machine_record,
                                               .on_synced = on_machine_synced };
        const RegistryFollowKey key = { { RECORD_MACHINE, inquiry->node.key },
                                        .is_list_only = true };

        registry_follow_stop(&inquiry->record);
        return registry_follow_start(inquiry->answers->options.registry, &inquiry->record, &key, 1,
                                     &fns);
}

static Inquiry *inquiry_get(Answers *answers, const char *machine) {
        Inquiry *inquiry = container_of_optional(hash_map_get(&answers->inquiries, machine),
                                                 Inquiry, node);

        if (!inquiry)
                inquiry = hash_map_put_new(&answers->inquiries, machine, sizeof(*inquiry));
        if (inquiry)
                inquiry->answers = answers;
        return inquiry;
}

static void inquiry_free(Inquiry *inquiry) {
        hash_map_remove(&inquiry->answers->inquiries, &inquiry->node);
        registry_follow_stop(&inquiry->record);
        registry_follow_stop(&inquiry->schedule);
        strlist_done(&inquiry->assigned);
        free(inquiry);
}

/* --- deciding */

/* The conditions are in the order of their precedence. */
uint64_t retention_until_us(const RetentionCase *c) {
        const uint64_t settled_us = c->back_us > 0 ? c->back_us + 2 * c->ttl_us : 0;
        /* The endpoints of a lost machine stay until the leader has had time to record an eviction
         * pause. Leases are renewed three times per TTL, so the leases of machines that fail
         * together end within a third of it. The remaining time allows for an election, in case the
         * leader has failed too. */
        const uint64_t grace_end_us = c->lost_us + c->ttl_us / 2 + 2 * (uint64_t)US_PER_S;

        if (c->presence == PRESENCE_SAME_LEASE)
                return 0;
        if (c->is_store_away || c->presence == PRESENCE_UNKNOWN)
                return UINT64_MAX;
        /* The leader has decided that this is no mass failure, so there is nothing to wait for. */
        if (c->is_unassigned)
                return c->is_replaced ? 0 : settled_us;
        if (c->pause != PAUSE_VERDICT_NONE)
                return UINT64_MAX;
        return grace_end_us > settled_us ? grace_end_us : settled_us;
}

static bool is_announced(const Name *name, const char *unit) {
        for (size_t i = 0; i < name->n_entries; i++)
                if (name->entries[i].state == ENTRY_ANNOUNCED && streq(name->entries[i].unit, unit))
                        return true;
        return false;
}

static uint64_t entry_until_us(const Inquiry *inquiry, const Name *name, Entry *entry) {
        const Answers *answers = inquiry->answers;
        const PauseVerdict pause = pause_verdict(&answers->pause, entry->machine);
        const bool is_unassigned = inquiry->has_schedule && !streq(entry->unit, "-") &&
                                   !strlist_has(&inquiry->assigned, entry->unit);

        /* Restart the grace period, because a machine that returns leaves the eviction pause a moment
         * before it announces its units again. */
        if (entry->was_retained)
                entry->lost_us = loop_now_us(answers->loop);
        if (pause != PAUSE_VERDICT_UNKNOWN)
                entry->was_retained = pause == PAUSE_VERDICT_RETAINED;

        return retention_until_us(&(RetentionCase){
                .presence = entry->presence,
                .pause = pause,
                .is_unassigned = is_unassigned,
                .is_replaced = is_unassigned && is_announced(name, entry->unit),
                .is_store_away = answers->is_store_away,
                .back_us = answers->back_us,
                .lost_us = entry->lost_us,
                .ttl_us = answers->ttl_us,
        });
}

/* Decides on an entry whose record is gone. Returns whether it stays in the answer. */
static bool decide(Answers *answers, const Name *name, Entry *entry) {
        Inquiry *inquiry = inquiry_get(answers, entry->machine);
        uint64_t until_us;

        if (inquiry && (entry->state == ENTRY_GONE ||
                        (entry->state == ENTRY_ASKED && !inquiry->record.registry)))
                entry->state = read_machine(inquiry) == 0 ? ENTRY_ASKED : ENTRY_GONE;
        if (!inquiry || entry->state == ENTRY_GONE) {
                answers_retry(answers);
                return true;
        }

        until_us = entry_until_us(inquiry, name, entry);
        if (until_us <= loop_now_us(answers->loop))
                return false;
        answers_work_at(answers, until_us);
        inquiry->is_used = true;
        if (entry->state == ENTRY_MISSING && !streq(entry->unit, "-"))
                follow_schedule(inquiry);
        return true;
}

void inquiries_work(Answers *answers) {
        bool needs_pause = false;

        FOREACH_IN_MAP (Name, name, &answers->names, node)
                for (size_t i = name->n_entries; i-- > 0;) {
                        Entry *entry = &name->entries[i];

                        if (entry->state == ENTRY_ANNOUNCED || entry->state == ENTRY_UNSEEN)
                                continue;
                        if (decide(answers, name, entry))
                                needs_pause |= entry->state == ENTRY_MISSING;
                        else
                                name_remove_entry(name, i);
                }

        FOREACH_IN_MAP_SAFE (Inquiry, inquiry, &answers->inquiries, node)
                if (inquiry->is_used)
                        inquiry->is_used = false;
                else
                        inquiry_free(inquiry);
        follow_pause(answers, needs_pause);
}

void inquiries_done(Answers *answers) {
        FOREACH_IN_MAP_SAFE (Inquiry, inquiry, &answers->inquiries, node)
                inquiry_free(inquiry);
        hash_map_done(&answers->inquiries);
        follow_pause(answers, false);
}
