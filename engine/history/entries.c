/* SPDX-License-Identifier: Apache-2.0 */

/* The store keeps no times. A change that the leader sees as it happens gets the leader's time, so that
 * all entries follow one clock. One that it reads later gets the time in its record, or a guess. */

#include "engine/history/entries.h"

#include <errno.h>

#include "engine/keyed.h"
#include "lib/base/text.h"
#include "lib/model/record/event.h"

enum {
        FORMER_MEMBERS_MAX = 1024,  /* beyond the number of members */
        CLOCK_SLACK_MS = 60 * 1000, /* a clock that is behind by less does not reorder entries */
        ELECTION_REVISIONS = 16,    /* so close to an election, a change may have caused it */
};

#define HISTORY_ENDLESS_MS (UINT64_C(1) << 52)

typedef struct KnownMachine {
        HashNode node;
        char *hostname;  /* owned, or NULL */
        uint64_t digest; /* of its last entry; 0 = none */
        uint64_t boot;   /* digest of its boot ID; 0 = not known */
        enum { MACHINE_GONE, MACHINE_MEMBER, MACHINE_LEAVING } state;
        bool is_unhealthy;
        char id[];
} KnownMachine;

/* Machines */

static KnownMachine *machine_find(const Entries *entries, const char *id) {
        return id ? keyed_find(&entries->machines, id) : NULL;
}

static const char *hostname_of(const Entries *entries, const char *id) {
        const KnownMachine *machine = machine_find(entries, id);

        return machine ? machine->hostname : NULL;
}

static void drop_former_members(Entries *entries) {
        FOREACH_IN_MAP_SAFE (KnownMachine, machine, &entries->machines, node)
                if (machine->state == MACHINE_GONE) {
                        free(machine->hostname);
                        keyed_free(&entries->machines, machine);
                }
}

static KnownMachine *machine_get(Entries *entries, const char *id) {
        KnownMachine *machine = machine_find(entries, id);

        if (machine)
                return machine;
        if (entries->machines.n_nodes > 2 * entries->head.n_machines + FORMER_MEMBERS_MAX)
                drop_former_members(entries);
        return KEYED_ADD(&entries->machines, KnownMachine, id, id);
}

static uint64_t digest_of(const MachineRecord *record) {
        const char *const texts[] = { record->hostname, record->address, record->unhealthy,
                                      record->boot_id };
        uint64_t digest = 1 + record->is_leaving;

        for (size_t i = 0; i < ELEMENTSOF(texts); i++)
                digest = text_digest(digest, texts[i] ?: "", strlen(texts[i] ?: "") + 1);
        return digest;
}

static uint64_t boot_of(const MachineRecord *record) {
        return record->boot_id ? text_digest(1, record->boot_id, strlen(record->boot_id)) : 0;
}

/* A machine that is back before its lease ends keeps its record. */
static const char *member_change(const KnownMachine *machine, const Record *record) {
        const MachineRecord *now = &record->machine;

        if (record->create_revision == record->mod_revision)
                return "joined";
        if (machine->boot != 0 && now->boot_id && machine->boot != boot_of(now))
                return "rebooted";
        if (machine->is_unhealthy && !now->unhealthy)
                return "healthy";
        if (machine->state != MACHINE_MEMBER || machine->digest == 0 || now->unhealthy)
                return NULL;
        return machine->hostname && now->hostname && !streq(machine->hostname, now->hostname)
                       ? "renamed"
                       : "changed";
}

/* Applies the record, and completes its event. A machine writes its record for many reasons that are no
 * news. The caller frees `*ret_former`, the host name that this replaces. */
static int machine_apply(Entries *entries, const Record *record, Event *event, char **ret_former) {
        KnownMachine *machine = machine_get(entries, record->key.machine);
        const uint64_t digest = record->is_deleted ? 0 : digest_of(&record->machine);

        if (!machine)
                return -ENOMEM;
        if (record->is_deleted)
                event->change = machine->state == MACHINE_LEAVING ? "left" : "lost";
        else if (digest == machine->digest)
                event->kind = EVENT_UNKNOWN;
        else if (event->kind == EVENT_MEMBER)
                event->change = member_change(machine, record);

        entries->head.n_machines -= machine->state != MACHINE_GONE;
        machine->state = record->is_deleted           ? MACHINE_GONE
                         : record->machine.is_leaving ? MACHINE_LEAVING
                                                      : MACHINE_MEMBER;
        entries->head.n_machines += machine->state != MACHINE_GONE;
        machine->digest = digest;
        machine->boot = record->is_deleted ? 0 : boot_of(&record->machine);
        machine->is_unhealthy = event->why;
        if (!event->hostname || streq_optional(event->hostname, machine->hostname))
                return 0;
        *ret_former = machine->hostname;
        machine->hostname = strdup(event->hostname);
        return machine->hostname ? 0 : -ENOMEM;
}

void entries_forget_members(Entries *entries) {
        FOREACH_IN_MAP (KnownMachine, machine, &entries->machines, node) {
                machine->state = MACHINE_GONE;
                machine->digest = 0;
        }
        entries->head.n_machines = 0;
}

int entries_list_machine(Entries *entries, const Record *record, bool is_ahead) {
        Event event = event_of_record(record);
        _cleanup_(freep) char *former = NULL;
        int r = machine_apply(entries, record, &event, &former);

        if (r == 0 && is_ahead)
                machine_find(entries, record->key.machine)->digest = 0;
        return r;
}

/* Changes */

static Event of_verdict(const Record *record) {
        const VersionsRecord *versions = &record->versions;
        Event event = { .kind = *versions->judged ? EVENT_VERDICT : EVENT_UNKNOWN,
                        .revision = (uint64_t)record->mod_revision,
                        .unit = record->key.unit,
                        .hash = versions->judged };

        for (size_t i = 0; i < versions->n_versions; i++)
                if (streq(versions->versions[i].file, versions->judged))
                        event.has_failed = versions->versions[i].has_failed;
        return event;
}

static Event of_backup(Entries *entries, const Record *record) {
        const ClusterBackup *backup = &record->cluster.backup;
        const bool is_news = backup->failure && !entries->head.has_failed_backup;

        entries->head.has_failed_backup = backup->failure;
        return (Event){ .kind = is_news ? EVENT_BACKUP : EVENT_UNKNOWN,
                        .revision = (uint64_t)record->mod_revision,
                        .machine = backup->machine,
                        .why = backup->failure };
}

/* A placement is written again with each request. Only a leader that keeps the history says which write
 * is the decision, and a late one may be another's. */
static bool is_news(const Entries *entries, const Record *record, const Event *event) {
        switch (event->kind) {
        case EVENT_UNKNOWN:
                return false;
        case EVENT_REQUESTED:
                return !record->unit.is_judged;
        case EVENT_PLACED:
                return event->reason || event->why || record->mod_revision <= entries->late_until;
        case EVENT_UNPLACED:
                return event->why || event->from;
        default:
                return true;
        }
}

/* The time that the record gives for the event, since the epoch; 0 = none. */
static uint64_t own_time_s(const Entries *entries, const Record *record, const Event *event) {
        switch (event->kind) {
        case EVENT_REQUESTED:
                return record->unit.at_s;
        case EVENT_DESTROYED:
                return entries->removal_at == record->mod_revision ? entries->removal.at_s : 0;
        case EVENT_STATE:
                return event->facts.since_s;
        case EVENT_DRAINED:
                return record->operation.asked_s;
        case EVENT_EVICTED:
                return record->evict.asked_s;
        case EVENT_PLACED:
                return event->from ? record->placement.moved_s : 0;
        default:
                return 0;
        }
}

static void set_time(Entries *entries, const Record *record, Event *event, uint64_t now_ms) {
        const uint64_t last_ms = entries->head.at_ms, own_s = own_time_s(entries, record, event);

        if (last_ms > now_ms && last_ms - now_ms < CLOCK_SLACK_MS)
                now_ms = last_ms;
        event->at_ms = now_ms;
        if (record->mod_revision <= entries->late_until) {
                const bool has_time = own_s > 0 && own_s >= last_ms / 1000 &&
                                      own_s <= now_ms / 1000;
                const bool is_recent = record->mod_revision + ELECTION_REVISIONS >=
                                               entries->fence &&
                                       (record->is_deleted || !event->unit);

                event->is_estimated = !has_time;
                if (has_time && own_s * 1000 > last_ms)
                        event->at_ms = own_s * 1000;
                else if ((has_time || !is_recent) && last_ms > 0 && last_ms < now_ms)
                        event->at_ms = last_ms;
        }
        entries->head.at_ms = event->at_ms;
}

int entries_add(Entries *entries, const Record *record, uint64_t now_ms) {
        Event event = event_of_record(record);
        _cleanup_(freep) char *former = NULL;

        switch (record->key.kind) {
        case RECORD_MACHINE:
                if (machine_apply(entries, record, &event, &former) < 0)
                        return -ENOMEM;
                break;
        case RECORD_REMOVED: /* comes before the deletion of the unit */
                removed_record_done(&entries->removal);
                entries->removal_at = record->mod_revision;
                return removed_record_copy(&record->removed, &entries->removal);
        case RECORD_UNIT:
                event.by = record->unit.by;
                break;
        case RECORD_STATE:
                if (event.kind == EVENT_STATE)
                        event.desired = job_state_to_string(record->state.state);
                break;
        case RECORD_VERSIONS:
                event = of_verdict(record);
                break;
        case RECORD_CLUSTER:
                event = of_backup(entries, record);
                break;
        default:
                break;
        }
        if (entries_are_paused(entries) || !is_news(entries, record, &event))
                return 0;

        if (event.kind == EVENT_DESTROYED && entries->removal_at == record->mod_revision)
                event.by = entries->removal.by;
        event.hostname = hostname_of(entries, event.machine);
        event.from_hostname = former ?: hostname_of(entries, event.from);
        set_time(entries, record, &event, now_ms);
        return repeats_add(&entries->repeats, &entries->batches, &event);
}

/* Gaps */

int entries_add_gap(Entries *entries, int64_t first, int64_t last, const char *why,
                    uint64_t now_ms) {
        const uint64_t last_ms = entries->head.at_ms;
        const Event gap = { .kind = EVENT_GAP,
                            .revision = (uint64_t)first,
                            .last_revision = (uint64_t)last,
                            .at_ms = last_ms > 0 && last_ms < now_ms ? last_ms : now_ms,
                            .last_ms = now_ms,
                            .why = why };

        return entries_are_paused(entries) ? 0 : batches_add(&entries->batches, &gap);
}

int entries_pause(Entries *entries, int64_t revision, const char *why, uint64_t now_ms) {
        const Event gap = {
                .kind = EVENT_GAP, .revision = (uint64_t)revision + 1, .at_ms = now_ms, .why = why
        };

        entries->has_pause_changed = true;
        if (repeats_expire(&entries->repeats, &entries->batches, UINT64_MAX) < 0)
                return -ENOMEM;
        return schema_copy(&event_schema, &gap, &entries->pause);
}

int entries_resume(Entries *entries, int64_t revision, uint64_t now_ms) {
        _cleanup_(event_done) Event gap = entries->pause;

        entries->pause = (Event){ 0 };
        entries->has_pause_changed = true;
        entries->head.at_ms = gap.last_ms = now_ms;
        gap.last_revision = (uint64_t)revision;
        return batches_add(&entries->batches, &gap);
}

/* Loading and writing */

static int on_open_entry(Event *entry, void *userdata) {
        Entries *entries = userdata;

        if (entry->kind != EVENT_GAP)
                return repeats_load(&entries->repeats, entry);
        event_done(&entries->pause);
        entries->pause = *entry;
        *entry = (Event){ 0 };
        return 0;
}

int entries_load(Entries *entries, const Record *record) {
        if (record->key.kind == RECORD_INDEX)
                return batches_note(&entries->batches, record);
        return history_batch_read(record->text, record->n_text_bytes, NULL, on_open_entry, entries);
}

uint64_t entries_delay_ms(const Entries *entries) {
        if (entries->batches.n_unwritten_bytes > 0 || entries->has_pause_changed)
                return 0;
        return entries->repeats.has_changed ? entries->repeats.delay_ms : UINT64_MAX;
}

int entries_fill(Entries *entries, RegistryWrite *write, uint64_t now_ms) {
        _cleanup_(batch_done) Batch open = batch_make(HISTORY_OPEN_BATCH, BATCH_OPEN_MAX_BYTES);

        if (repeats_expire(&entries->repeats, &entries->batches, entries->head.at_ms) < 0 ||
            batches_fill(&entries->batches, write, now_ms) < 0)
                return -ENOMEM;
        entries->head.since_ms = MAX(entries->head.since_ms, entries->batches.deleted_ms);
        /* The open batch goes with the head, in the last transaction. */
        if (entries->batches.n_unwritten_bytes > 0 ||
            !(entries->repeats.has_changed || entries->has_pause_changed))
                return 0;

        if ((entries_are_paused(entries) && batch_add(&open, &entries->pause) == -ENOMEM) ||
            repeats_fill(&entries->repeats, &open) < 0)
                return -ENOMEM;
        /* Readers choose batches by their times, and this gap reaches to the present. */
        if (entries_are_paused(entries))
                open.index.last_ms = HISTORY_ENDLESS_MS;
        (void)batch_put(&open, write);
        entries->repeats.has_changed = entries->has_pause_changed = false;
        return 0;
}

void entries_done(Entries *entries) {
        entries_forget_members(entries);
        drop_former_members(entries);
        hash_map_done(&entries->machines);
        batches_done(&entries->batches);
        repeats_done(&entries->repeats);
        event_done(&entries->pause);
        removed_record_done(&entries->removal);
        *entries = (Entries){ 0 };
}
