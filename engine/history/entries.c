/* SPDX-License-Identifier: Apache-2.0 */

/* The store keeps no times. A change that the leader sees as it happens gets the leader's time, so that
 * all entries follow one clock. One that it reads later gets the time in its record, or a guess. */

#include "engine/history/entries.h"

#include <stdio.h>
#include <sys/param.h>

#include "engine/keyed.h"
#include "lib/base/text.h"
#include "lib/model/record/event.h"
#include "lib/unit/unit-name.h"

enum {
        GONE_MACHINES_MAX = 1024,   /* machines to remember, beyond twice the registered ones */
        CLOCK_SLACK_MS = 60 * 1000, /* entries keep their order if the clock is behind by less */
        ELECTION_REVISIONS = 16,    /* a change this close to an election may have caused it */
        KEY_BYTES = 2 * (UNIT_NAME_MAX_BYTES + 1),
        CAUSES_MAX = 3, /* how often a new cause of failure may begin a new entry */
        FIRST_REPORT_S = 10,
};

#define HISTORY_ENDLESS_MS (UINT64_C(1) << 52)

typedef struct KnownMachine {
        HashNode node;
        char *hostname;  /* owned, or NULL */
        uint64_t digest; /* digest_of() its last record, to skip repetitions; 0 = none */
        uint64_t boot;   /* digest of its boot ID; 0 = not known */
        enum { MACHINE_GONE, MACHINE_PRESENT, MACHINE_LEAVING } state;
        bool is_unhealthy;
        char id[];
} KnownMachine;

typedef struct Repeat {
        HashNode node;
        Event failure;
        Event after;         /* the unit's state after the last failure, or EVENT_UNKNOWN */
        int64_t n_uncounted; /* restarts before the entry began */
        uint32_t n_seen;     /* failures that were reported */
        uint32_t n_causes;   /* how often the cause of failure has changed */
        bool is_open;        /* it is in the open batch */
        char key[];
} Repeat;

/* Repeats
 *
 * A machine does not report every state, so failures are counted in two ways, and the higher number
 * wins: those that were seen, and the restarts that the unit's facts count. */

static bool is_down(const Event *state) {
        return state->why || streq(state->active, "failed") || streq(state->sub, "auto-restart");
}

/* systemd passes through "inactive" before and after the pause of a restart. */
static bool is_between_runs(const Event *state) {
        return is_down(state) || (streq(state->active, "inactive") && state->facts.ended_s > 0);
}

/* Is the unit down, or up again after a failure that may not have been reported? The facts may describe
 * a run that failed long ago, so their times are checked. */
static bool shows_failure(const Event *state) {
        const UnitFacts *facts = &state->facts;

        if (is_down(state) || facts->ended_s == 0)
                return is_down(state) || state->fell;
        return (unit_result_is_failure(facts->result) || facts->n_restarts > 0) &&
               facts->since_s < (uint64_t)facts->ended_s + REPEAT_QUIET_MS / 1000;
}

static bool is_new_failure(const Repeat *repeat, const Event *state) {
        const Event *last = repeat->after.kind == EVENT_STATE ? &repeat->after : &repeat->failure;

        if (is_down(state) && !is_down(last))
                return !is_between_runs(last) || state->why || !shows_failure(last) ||
                       state->facts.ended_s != last->facts.ended_s;
        return shows_failure(state) &&
               (state->facts.ended_s != last->facts.ended_s ||
                (!is_between_runs(last) && state->facts.n_restarts > last->facts.n_restarts));
}

static bool is_quiet(const Repeat *repeat, uint64_t now_ms) {
        return (repeat->failure.last_ms ?: repeat->failure.at_ms) + REPEAT_QUIET_MS < now_ms;
}

static void note_change(Repeats *repeats, const Repeat *repeat, uint64_t delay_ms) {
        if (!repeat->is_open)
                return;
        delay_ms = MIN(delay_ms, REPEAT_DELAY_MAX_MS);
        if (!repeats->has_changed || delay_ms < repeats->delay_ms)
                repeats->delay_ms = delay_ms;
        repeats->has_changed = true;
}

static int assign(Event *to, const Event *event) {
        Event copy;

        if (schema_copy(&event_schema, event, &copy) < 0)
                return -ENOMEM;
        event_done(to);
        *to = copy;
        return 0;
}

static void repeat_free(Repeats *repeats, Repeat *repeat) {
        repeats->n_open -= repeat->is_open;
        event_done(&repeat->failure);
        event_done(&repeat->after);
        keyed_free(&repeats->all, repeat);
}

static Repeat *repeat_find(const Repeats *repeats, const Event *event, char key[static KEY_BYTES]) {
        (void)snprintf(key, KEY_BYTES, "%s/%s", event->machine, event->unit);
        return keyed_find(&repeats->all, key);
}

bool repeats_have(const Repeats *repeats, const char *machine, const char *unit) {
        char key[KEY_BYTES];

        return repeat_find(repeats, &(Event){ .machine = machine, .unit = unit }, key);
}

static Repeat *repeat_new(Repeats *repeats, const char *key, const Event *failure) {
        Repeat *repeat = KEYED_ADD(&repeats->all, Repeat, key, key);

        if (!repeat || assign(&repeat->failure, failure) < 0) {
                keyed_free(&repeats->all, repeat);
                return NULL;
        }

        repeat->n_seen = failure->count ?: 1;
        repeat->n_uncounted = (int64_t)failure->facts.n_restarts + is_between_runs(failure) -
                              repeat->n_seen;
        repeat->is_open = repeats->n_open < REPEATS_OPEN_MAX;
        repeats->n_open += repeat->is_open;
        return repeat;
}

/* Does each state get an entry of its own? Only until a repeat that is not open has a count. */
static bool is_passed_on(const Repeat *repeat) {
        return !repeat->is_open && repeat->failure.count == 0;
}

static int repeat_end(Repeats *repeats, Batches *batches, Repeat *repeat) {
        int r = 0;

        if (!is_passed_on(repeat)) {
                r = batches_add(batches, &repeat->failure);
                if (r == 0 && repeat->after.kind == EVENT_STATE)
                        r = batches_add(batches, &repeat->after);
        }
        note_change(repeats, repeat, 0);
        repeat_free(repeats, repeat);
        return r;
}

static int repeat_continue(Repeat *repeat, const Event *state) {
        const bool is_new = is_new_failure(repeat, state);
        const int64_t n_restarted = (int64_t)state->facts.n_restarts +
                                    streq(state->sub, "auto-restart") - repeat->n_uncounted;
        const Event *first = &repeat->failure;
        Event entry = *state;

        if (!is_new && (!is_down(state) || repeat->after.kind == EVENT_STATE))
                return assign(&repeat->after, state);

        repeat->n_seen += is_new;
        entry.count = n_restarted > repeat->n_seen ? (uint32_t)n_restarted : repeat->n_seen;
        if (entry.count < 2)
                entry.count = 0;
        entry.last_ms = is_new ? state->at_ms : first->last_ms;
        entry.last_revision = state->revision;
        entry.at_ms = first->at_ms;
        entry.revision = first->revision;
        entry.is_estimated = first->is_estimated;
        event_done(&repeat->after);
        return assign(&repeat->failure, &entry);
}

static bool has_other_cause(const Repeat *repeat, const Event *state) {
        const UnitResult before = repeat->failure.facts.result, now = state->facts.result;

        return repeat->n_causes < CAUSES_MAX && before != now && before != UNIT_RESULT_NONE &&
               now != UNIT_RESULT_NONE && now != UNIT_RESULT_START_LIMIT_HIT &&
               is_new_failure(repeat, state);
}

static int add_first(Repeats *repeats, Batches *batches, const char *key, const Event *event,
                     uint32_t n_causes) {
        Repeat *repeat;

        if (event->kind != EVENT_STATE || !shows_failure(event) ||
            repeats->all.n_nodes >= REPEATS_MAX)
                return batches_add(batches, event);

        repeat = repeat_new(repeats, key, event);
        if (!repeat)
                return -ENOMEM;
        repeat->n_causes = n_causes;
        /* A fast crash loop may restart several times before its first report: count those too. */
        if (n_causes == 0 && event->facts.ended_s > 0 &&
            event->facts.ended_s < (uint64_t)event->facts.restarts_since_s + FIRST_REPORT_S)
                repeat->n_uncounted = 0;
        note_change(repeats, repeat, 0);
        return is_passed_on(repeat) ? batches_add(batches, event) : 0;
}

/* Merges an event of any kind into a repeat, or queues it in `batches`. Returns 0 or -ENOMEM. */
static int repeats_add(Repeats *repeats, Batches *batches, const Event *event) {
        char key[KEY_BYTES];
        uint32_t n_causes = 0;
        Repeat *repeat;
        int r;

        if (event->kind != EVENT_STATE && event->kind != EVENT_REMOVED)
                return batches_add(batches, event);
        repeat = repeat_find(repeats, event, key);
        if (!repeat)
                return add_first(repeats, batches, key, event, 0);

        if (event->kind == EVENT_STATE && event->generation == repeat->failure.generation &&
            !is_quiet(repeat, event->at_ms)) {
                if (!has_other_cause(repeat, event)) {
                        const uint64_t began_ms = repeat->failure.at_ms;

                        /* The longer the unit has been failing, the less often its count is written. */
                        note_change(repeats, repeat,
                                    event->at_ms > began_ms ? (event->at_ms - began_ms) / 2 : 0);
                        r = repeat_continue(repeat, event);
                        return r == 0 && is_passed_on(repeat) ? batches_add(batches, event) : r;
                }
                n_causes = repeat->n_causes + 1;
        }
        r = repeat_end(repeats, batches, repeat);
        return r < 0 ? r : add_first(repeats, batches, key, event, n_causes);
}

/* Ends the repeats without a recent failure; all if `now_ms` is UINT64_MAX. Returns 0 or -ENOMEM. */
static int repeats_expire(Repeats *repeats, Batches *batches, uint64_t now_ms) {
        FOREACH_IN_MAP_SAFE (Repeat, repeat, &repeats->all, node)
                if (is_quiet(repeat, now_ms) && repeat_end(repeats, batches, repeat) < 0)
                        return -ENOMEM;
        return 0;
}

/* Machines */

static KnownMachine *machine_find(const Entries *entries, const char *id) {
        return id ? keyed_find(&entries->machines, id) : NULL;
}

static const char *hostname_of(const Entries *entries, const char *id) {
        const KnownMachine *machine = machine_find(entries, id);

        return machine ? machine->hostname : NULL;
}

static void drop_gone_machines(Entries *entries) {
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
        if (entries->machines.n_nodes > 2 * entries->head.n_machines + GONE_MACHINES_MAX)
                drop_gone_machines(entries);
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

/* Names the change, or returns NULL. A machine that reboots within its lease time keeps its record. */
static const char *member_change(const KnownMachine *machine, const Record *record) {
        const MachineRecord *now = &record->machine;

        if (record->create_revision == record->mod_revision)
                return "joined";
        if (machine->boot != 0 && now->boot_id && machine->boot != boot_of(now))
                return "rebooted";
        if (machine->is_unhealthy && !now->unhealthy)
                return "healthy";
        if (machine->state != MACHINE_PRESENT || machine->digest == 0 || now->unhealthy)
                return NULL;
        return machine->hostname && now->hostname && !streq(machine->hostname, now->hostname)
                       ? "renamed"
                       : "changed";
}

/* Applies a machine record, and completes its event, or makes it EVENT_UNKNOWN if nothing of interest
 * has changed. The caller frees `*ret_former`, the previous host name if the name has changed. */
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
        if (record->is_deleted)
                machine->state = MACHINE_GONE;
        else
                machine->state = record->machine.is_leaving ? MACHINE_LEAVING : MACHINE_PRESENT;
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

void entries_forget_machines(Entries *entries) {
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

/* A scheduled backup is news only if it fails. */
static Event of_transfer(const Record *record) {
        const TransferRecord *transfer = &record->transfer;

        if (!transfer_has_ended(transfer) || transfer_only_reads(transfer) ||
            (transfer->verb == TRANSFER_BACKUP && transfer->is_scheduled && !transfer->why))
                return (Event){ .kind = EVENT_UNKNOWN };
        return (Event){ .kind = EVENT_TRANSFER,
                        .revision = (uint64_t)record->mod_revision,
                        .unit = transfer->parts[0].unit,
                        .machine = transfer->machine,
                        .from = transfer->source,
                        .change = transfer_verb_to_string(transfer->verb),
                        .by = transfer->by,
                        .why = transfer->why };
}

/* Is the event worth an entry? A placement is rewritten with each request, and only a leader that keeps
 * the history marks real decisions with a reason. A placement read late may be from another leader. */
static bool is_news(const Entries *entries, const Record *record, const Event *event) {
        switch (event->kind) {
        case EVENT_UNKNOWN:
                return false;
        case EVENT_PLACED:
                return event->reason || event->why || record->mod_revision <= entries->late_until;
        case EVENT_UNPLACED:
                return event->why || event->from;
        default:
                return !event_is_repeated(record);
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
        case RECORD_REMOVED: /* precedes the unit's deletion, and says who asked and when */
                removed_record_done(&entries->removal);
                entries->removal_at = record->mod_revision;
                return removed_record_copy(&record->removed, &entries->removal);
        case RECORD_UNIT:
                event.by = record->unit.by;
                break;
        case RECORD_STATE:
                if (event.kind == EVENT_STATE)
                        event.desired = job_state_to_string(record->state.state);
                event.content = NULL; /* the entries of requests have it */
                break;
        case RECORD_VERSIONS:
                event = of_verdict(record);
                break;
        case RECORD_TRANSFER:
                event = of_transfer(record);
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

/* Takes an entry of the stored open batch, in the order of its lines. Returns 0 or -ENOMEM. */
static int on_open_entry(Event *entry, void *userdata) {
        Entries *entries = userdata;
        char key[KEY_BYTES];
        Repeat *repeat;

        if (entry->kind == EVENT_GAP)
                return assign(&entries->pause, entry);
        if (entry->kind != EVENT_STATE)
                return 0;
        repeat = repeat_find(&entries->repeats, entry, key);
        if (repeat)
                return assign(&repeat->after, entry);
        return repeat_new(&entries->repeats, key, entry) ? 0 : -ENOMEM;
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

/* Fills the open batch, as far as it has room. Returns 0 or -ENOMEM. */
static int fill_open(const Entries *entries, Batch *open) {
        if (entries_are_paused(entries) && batch_add(open, &entries->pause) == -ENOMEM)
                return -ENOMEM;
        FOREACH_IN_MAP (const Repeat, repeat, &entries->repeats.all, node) {
                int r = repeat->is_open ? batch_add(open, &repeat->failure) : 0;

                if (r == 0 && repeat->is_open && repeat->after.kind == EVENT_STATE)
                        r = batch_add(open, &repeat->after);
                if (r == -ENOMEM)
                        return r;
        }
        /* Readers choose batches by their time range, and an ongoing gap has no end yet. */
        if (entries_are_paused(entries))
                open->index.last_ms = HISTORY_ENDLESS_MS;
        return 0;
}

int entries_fill(Entries *entries, RegistryWrite *write, uint64_t now_ms) {
        Batch open = { buf_make(BATCH_OPEN_MAX_BYTES), .number = HISTORY_OPEN_BATCH };
        int r;

        if (repeats_expire(&entries->repeats, &entries->batches, entries->head.at_ms) < 0 ||
            batches_fill(&entries->batches, write, now_ms) < 0)
                return -ENOMEM;
        entries->head.since_ms = MAX(entries->head.since_ms, entries->batches.deleted_ms);
        /* The open batch is written only if it has changed, and only in the last transaction. */
        if (entries->batches.n_unwritten_bytes > 0 ||
            !(entries->repeats.has_changed || entries->has_pause_changed))
                return 0;

        r = fill_open(entries, &open);
        if (r == 0) {
                (void)batch_put(&open, write);
                entries->repeats.has_changed = entries->has_pause_changed = false;
        }
        buf_done(&open.lines);
        return r;
}

void entries_done(Entries *entries) {
        entries_forget_machines(entries);
        drop_gone_machines(entries);
        batches_done(&entries->batches);
        FOREACH_IN_MAP_SAFE (Repeat, repeat, &entries->repeats.all, node)
                repeat_free(&entries->repeats, repeat);
        event_done(&entries->pause);
        removed_record_done(&entries->removal);
        *entries = (Entries){ 0 };
}
