/* SPDX-License-Identifier: Apache-2.0 */

/* The agent: tells a store that has gone back which local data is on this machine.
 *
 * The machine saves each record data/<unit> that names it (saved-data.h). It reads the record whenever
 * the unit's assignment changes, and watches it once the unit is no longer assigned here. A change that
 * it sees happen is meant: the data was moved, renamed or forgotten, and only that is remembered.
 * A difference that it finds on a new connection may come from a restore. Then copy_remedy() decides:
 *
 *   the store has no such record    it is written again, unless this machine has missed a rename
 *   it has an older copy elsewhere  found.c claims the unit
 *   the other copy has been chosen  this one is added to the record as diverged, for an admin to see
 *
 * Nothing marks the assignments in a snapshot of etcd. So before a unit starts on data that it has
 * left, or by an assignment older than the saved one, the machine checks that the store has not gone
 * back.
 */

#include <sys/param.h>

#include "agent/restore/copy-age.h"
#include "agent/restore/saved-data.h"
#include "lib/base/log.h"

enum {
        READS_MAX = 32,   /* comparisons that are not complete */
        WATCHES_MAX = 32, /* the records of further units are read from time to time */
        REREAD_US = 300 * US_PER_S,
        WAKE_US = 10 * US_PER_MS, /* until the next reads begin */
};

typedef enum ComparisonState {
        COMPARISON_READING,
        COMPARISON_AWAITS_SEARCH, /* the record is missing: it may have another name */
        COMPARISON_SEARCHING,
        COMPARISON_WRITING,
        COMPARISON_FAILED,   /* the write has; `retry` reads the records again */
        COMPARISON_WATCHING, /* the store agrees, or found.c is at work */
        COMPARISON_OVER,     /* the entry is of no more use */
} ComparisonState;

/* Compares one saved record with the store. */
typedef struct Comparison {
        struct Records *records; /* back pointers */
        SavedData *saved;
        ListNode node; /* in Records.busy, unless the state is COMPARISON_WATCHING */
        ComparisonState state;
        bool is_assigned; /* the unit was when this began: its records are read only once */
        bool is_listed;   /* the members below are complete, and no change is known */
        RegistryFollow follow;
        DataRecord stored; /* owned; zeroed if the record is missing or damaged */
        int64_t revision;  /* of the record; 0 = there is none */
        StoredHome home;
        CopyHistory history;
        CopyRemedy remedy; /* that is being written */
        RegistryWrite write;
        LoopTimer retry;
} Comparison;

/* Exists from the first unit with local data on. */
typedef struct Records {
        SavedTable table;
        List due;  /* SavedData.due_node */
        List busy; /* Comparison.node */
        size_t n_comparisons, n_busy;
        RegistryFollow search; /* lists all records of data */
        LoopTimer wake, reread;
        int64_t view_revision; /* Agent.view_revision when all entries were last due */
} Records;

typedef struct RecordsSlot {
        Records *records; /* owned; or NULL */
        AgentDisk *disk;  /* borrowed; or NULL */
} RecordsSlot;

DEFINE_AGENT_STATE(slot_of, RecordsSlot, record_data_feature)

static uint64_t connection_of(const Agent *agent) {
        return store_stats(registry_store(agent->registry)).n_connections;
}

static CopyDetails details_of(const SavedData *saved) {
        return saved ? (CopyDetails){ &saved->record.names, saved->request_s, saved->peak }
                     : (CopyDetails){ 0 };
}

static void mark_due(Records *records, SavedData *saved) {
        list_append_once(&records->due, &saved->due_node);
        timer_set_in(records->table.agent->loop, &records->wake, 0);
}

static void set_state(Comparison *comparison, ComparisonState state) {
        Records *records = comparison->records;

        records->n_busy -= list_node_is_linked(&comparison->node);
        list_remove(&comparison->node);
        if (state != COMPARISON_WATCHING) {
                list_append(&records->busy, &comparison->node);
                records->n_busy++;
        }
        comparison->state = state;
}

/* ---- reading one unit's records */

static void read_again(Comparison *comparison) {
        comparison->is_listed = false;
        registry_follow_refresh(&comparison->follow);
}

static void on_reset(RegistryFollow *follow) {
        Comparison *comparison = container_of(follow, Comparison, follow);

        comparison->is_listed = false;
        data_record_done(&comparison->stored);
        comparison->revision = 0;
        comparison->home = (StoredHome){ 0 };
}

static void on_record(RegistryFollow *follow, const Record *record) {
        Comparison *comparison = container_of(follow, Comparison, follow);
        const Agent *agent = comparison->records->table.agent;
        SavedData *saved = comparison->saved;

        /* The unit's other records are only listed, so they are read again along with a change. */
        if (registry_follow_is_synced(follow)) {
                if (saved->connection != 0)
                        saved->connection = connection_of(agent);
                read_again(comparison);
                return;
        }
        stored_home_take(&comparison->home, record, &saved->copy, details_of(saved), agent->machine,
                         registry_base(agent->registry));
        if (record->key.kind != RECORD_DATA)
                return;
        comparison->revision = record->mod_revision;
        if (!record->is_bad && data_record_copy(&record->data, &comparison->stored) < 0)
                registry_follow_restart(follow);
}

static void on_synced(RegistryFollow *follow) {
        Comparison *comparison = container_of(follow, Comparison, follow);

        comparison->is_listed = true;
        mark_due(comparison->records, comparison->saved);
}

static void on_retry(LoopTimer *timer) {
        Comparison *comparison = container_of(timer, Comparison, retry);

        set_state(comparison, COMPARISON_READING);
        read_again(comparison);
}

static void comparison_stop(Comparison *comparison) {
        registry_follow_stop(&comparison->follow);
        timer_clear(&comparison->retry);
}

/* No write may be pending. */
static void comparison_free(SavedData *saved) {
        Comparison *comparison = TAKE(saved->comparison);

        if (!comparison)
                return;
        comparison_stop(comparison);
        set_state(comparison, COMPARISON_WATCHING);
        comparison->records->n_comparisons--;
        registry_write_clear(&comparison->write);
        data_record_done(&comparison->stored);
        free(comparison);
}

static int comparison_begin(Records *records, SavedData *saved, bool is_assigned) {
        static const RegistryFollowFns fns = { .on_reset = on_reset,
                                               .on_record = on_record,
                                               .on_synced = on_synced };
        const char *unit = saved->node.key;
        const RegistryFollowKey keys[] = {
                { .key = { .kind = RECORD_DATA, .unit = unit }, .is_list_only = is_assigned },
                { .key = { .kind = RECORD_UNIT, .unit = unit }, .is_list_only = true },
                { .key = { .kind = RECORD_PLACEMENT, .unit = unit }, .is_list_only = true },
        };
        Comparison *comparison = malloc(sizeof(*comparison));

        if (!comparison)
                return -ENOMEM;
        *comparison = (Comparison){ records, saved, .is_assigned = is_assigned,
                                    .retry.fn = on_retry };
        saved->comparison = comparison;
        records->n_comparisons++;
        set_state(comparison, COMPARISON_READING);
        if (registry_follow_start(records->table.agent->registry, &comparison->follow, keys,
                                  ELEMENTSOF(keys) - is_assigned, &fns) >= 0)
                return 0;
        comparison_free(saved);
        return -ENOMEM;
}

/* ---- writing */

static void write_ended(Comparison *comparison, int status) {
        const Agent *agent = comparison->records->table.agent;
        const char *unit = comparison->saved->node.key;

        if (status != 0) {
                set_state(comparison, COMPARISON_FAILED);
                agent_retry_request(agent, &comparison->retry);
                return;
        }
        if (comparison->remedy == COPY_LIST_AS_DIVERGED)
                log_unit(
                        LOG_WARNING, unit,
                        "%s uses the data of another machine, but has had data here that the store did not know; to use that, give the unit MachineID=%s",
                        unit, agent->machine);
        else
                log_unit(LOG_NOTICE, unit, "Told the store that the local data of %s is here",
                         unit);
        on_retry(&comparison->retry);
}

static void on_written(RegistryWrite *write, int status, int64_t revision) {
        Comparison *comparison = container_of(write, Comparison, write);

        (void)revision;
        if (!comparison->records->table.agent->is_closing)
                write_ended(comparison, status);
}

static void write_begin(Comparison *comparison, CopyRemedy remedy) {
        Agent *agent = comparison->records->table.agent;
        const SavedData *saved = comparison->saved;
        const RecordKey key = { RECORD_DATA, .unit = saved->node.key };
        _cleanup_(data_record_done) DataRecord next = { 0 };
        int r = copy_make_record(remedy, &saved->copy, &saved->record, agent->machine,
                                 &comparison->stored, &next);

        comparison->remedy = remedy;
        set_state(comparison, COMPARISON_WRITING);
        if (r == 0) {
                store_scope_bind(&agent->scope, &comparison->write.request);
                registry_write_begin(&comparison->write, agent->registry);
                registry_write_if_open(&comparison->write);
                registry_write_if_modified_at(&comparison->write, key, comparison->revision);
                registry_write_put(&comparison->write, &(Record){ key, .data = next });
                r = registry_write_commit(&comparison->write, on_written);
        }
        if (r < 0)
                write_ended(comparison, r);
}

/* ---- the search for data that has another name in the store */

/* Has the data judged under that name, too. Returns 0 or -ENOMEM. */
static int adopt_name(Records *records, const SavedData *saved, const char *name) {
        SavedData *other = saved_find(&records->table, name);
        AgentUnit *unit = agent_find(records->table.agent, name);
        DataRecord record = saved->record;

        if (other && other->state != SAVED_LEFT && other->copy.written >= saved->copy.written)
                return 0;
        record.from = NULL;
        other = saved_set_copy(&records->table, name, &saved->copy);
        if (!other || (record.machine && saved_set_record(&records->table, other, &record) < 0))
                return -ENOMEM;
        other->request_s = saved->request_s;
        other->connection = 0;
        if (other->comparison)
                read_again(other->comparison);
        mark_due(records, other);
        /* It has only been renamed here, so this machine can confirm it. */
        if (saved->was_found && unit && unit->assignment.is_unconfirmed)
                agent_recall_copy(unit, &saved->copy);
        return 0;
}

static void search_take(Comparison *comparison, const Record *record) {
        SavedData *saved = comparison->saved;
        const CopyName name = copy_name(saved->node.key, &saved->copy, &saved->record, record);
        const char *unit = record->key.unit;

        if (name == COPY_NAME_FOREIGN)
                return;
        if (adopt_name(comparison->records, saved, unit) < 0)
                write_ended(comparison, -ENOMEM);
        else if (name == COPY_NAME_LATER) {
                set_state(comparison, COMPARISON_OVER);
                mark_due(comparison->records, saved);
        } else if (saved->record.machine) {
                /* So the leader takes the two records for one copy (engine/view/data-rename.c). */
                DataRecord linked = saved->record;

                linked.from = unit;
                (void)saved_set_record(&comparison->records->table, saved, &linked);
        }
}

static void on_searched_record(RegistryFollow *follow, const Record *record) {
        Records *records = container_of(follow, Records, search);

        FOREACH_IN_LIST_SAFE (Comparison, comparison, &records->busy, node)
                if (comparison->state == COMPARISON_SEARCHING && !record->is_bad)
                        search_take(comparison, record);
}

static void on_searched(RegistryFollow *follow) {
        Records *records = container_of(follow, Records, search);

        registry_follow_stop(follow);
        FOREACH_IN_LIST (Comparison, comparison, &records->busy, node)
                if (comparison->state == COMPARISON_SEARCHING) {
                        comparison->state = COMPARISON_READING;
                        comparison->history.was_missing = true;
                        mark_due(records, comparison->saved);
                }
}

/* One list serves all comparisons that wait for it. */
static void search_begin(Records *records) {
        static const RegistryFollowFns fns = { .on_record = on_searched_record,
                                               .on_synced = on_searched };
        static const RegistryFollowKey all = { .key.kind = RECORD_DATA, .is_list_only = true };
        const Agent *agent = records->table.agent;

        if (records->search.registry)
                return;
        FOREACH_IN_LIST (Comparison, comparison, &records->busy, node) {
                if (comparison->state != COMPARISON_AWAITS_SEARCH)
                        continue;
                if (!records->search.registry &&
                    registry_follow_start(agent->registry, &records->search, &all, 1, &fns) < 0) {
                        agent_retry_request(agent, &records->wake);
                        return;
                }
                comparison->state = COMPARISON_SEARCHING;
        }
}

/* ---- decisions */

static uint64_t read_revision(const Comparison *comparison) {
        return (uint64_t)(registry_base(comparison->records->table.agent->registry) +
                          comparison->follow.revision);
}

static void drop(Records *records, SavedData *saved) {
        saved->copy.written = read_revision(saved->comparison);
        saved->connection = connection_of(records->table.agent);
        comparison_free(saved);
        saved_set_state(&records->table, saved, SAVED_LEFT);
}

/* The store has the copy as the current one, or as diverged. */
static void agree(Records *records, SavedData *saved) {
        Comparison *comparison = saved->comparison;
        const Agent *agent = records->table.agent;
        const bool is_here = comparison->home.is_here;

        saved->connection = connection_of(agent);
        saved_set_state(&records->table, saved, is_here ? SAVED_CURRENT : SAVED_DIVERGED);
        if (is_here && comparison->home.request_s != saved->request_s) {
                saved->request_s = comparison->home.request_s;
                records->table.is_outdated = true;
        }
        comparison->history = (CopyHistory){ 0 };
        set_state(comparison, COMPARISON_WATCHING);
        if (!comparison->stored.machine ||
            (is_here && saved_set_record(&records->table, saved, &comparison->stored) < 0))
                write_ended(comparison, -ENOMEM);
        else if (comparison->is_assigned)
                comparison_free(saved);
        else if (comparison->stored.is_forgotten)
                drop(records, saved);
        else if (records->n_comparisons - records->n_busy > WATCHES_MAX) {
                comparison_free(saved);
                if (!timer_is_set(&records->reread))
                        timer_set_in(agent->loop, &records->reread, REREAD_US);
        }
}

static void claim(Comparison *comparison) {
        const SavedData *saved = comparison->saved;
        AgentUnit *unit = agent_unit(comparison->records->table.agent, saved->node.key);

        if (!unit) {
                write_ended(comparison, -ENOMEM);
                return;
        }
        comparison->history.was_claimed = true;
        agent_recall_copy(unit, &saved->copy);
        set_state(comparison, COMPARISON_WATCHING);
        mark_due(comparison->records, comparison->saved);
}

static void disagree(Records *records, SavedData *saved, const AgentUnit *unit) {
        Comparison *comparison = saved->comparison;
        const Agent *agent = records->table.agent;
        CopyRemedy remedy = COPY_DROP;

        comparison->history.is_found = unit && agent_unassigned_copy(unit).id != 0;
        comparison->history.has_diverged = saved->state == SAVED_DIVERGED;
        if (saved->connection != connection_of(agent) && !saved->record.is_forgotten)
                remedy = copy_remedy(&saved->copy, &comparison->home, &comparison->history,
                                     (uint64_t)registry_epoch_base(agent->registry));
        saved->connection = 0;

        if (remedy == COPY_DROP)
                drop(records, saved);
        else if (remedy == COPY_SEARCH)
                set_state(comparison, COMPARISON_AWAITS_SEARCH);
        else if (remedy == COPY_WAIT)
                set_state(comparison, COMPARISON_WATCHING);
        else if (remedy == COPY_CLAIM)
                claim(comparison);
        else
                write_begin(comparison, remedy);
}

static void save_assignment(const AgentUnit *unit, bool had_data);

static bool is_revived(const SavedData *saved) {
        return saved->state == SAVED_LEFT && saved->copy.written == SAVED_REVIVED;
}

/* For SAVED_LEFT: has the store gone back to a time when the data was here? If it lists a diverged
 * copy, commands make the user choose, so no unit has to wait. */
static void note_revival(Records *records, SavedData *saved) {
        const Comparison *comparison = saved->comparison;
        uint64_t written = saved->copy.written;

        /* Only a new connection can show that: a restored etcd gives later records low revisions,
         * too. */
        if (!comparison->home.is_here || comparison->stored.is_forgotten)
                written = MIN(written, SAVED_REVIVED - 1);
        else if (!comparison->is_assigned && data_record_diverged(&comparison->stored))
                written = MIN(written, comparison->home.written - 1);
        else if (saved->connection != connection_of(records->table.agent) &&
                 comparison->home.written <= written)
                written = SAVED_REVIVED;
        records->table.is_outdated |= written != saved->copy.written;
        saved->copy.written = written;
        saved->connection = connection_of(records->table.agent);
}

/* The saved record stays as it is, since it is newer than the store's. But an outdated assignment is
 * accepted if it fits the data, or if a user has made a request since it was held back. */
static void compare_names(SavedData *saved, AgentUnit *unit) {
        const bool fits = saved->state == SAVED_LEFT ? !is_revived(saved)
                                                     : !saved->comparison->home.has_other_names;

        saved->names = fits ? DATA_NAMES_FIT : DATA_NAMES_DIFFER;
        saved->held = saved->held ?: unit->assignment.generation;
        comparison_free(saved);
        agent_mark(unit);
        if (saved->is_outdated && (fits || saved->held != unit->assignment.generation)) {
                saved->is_outdated = false;
                agent_copy_outdated(unit->agent);
                save_assignment(unit, true);
                agent_recall_copy(unit, &saved->copy);
        }
}

/* Returns false if the entry has to stay due. */
static bool decide(Records *records, SavedData *saved) {
        AgentUnit *unit = agent_find(records->table.agent, saved->node.key);
        const bool is_assigned = unit && (unit->assignment_state == AGENT_ASSIGNMENT_BAD ||
                                          unit->assignment.data_id != 0);
        const Comparison *comparison = saved->comparison;

        if (comparison && comparison->state == COMPARISON_WRITING)
                return true;
        if (!comparison || comparison->is_assigned != is_assigned) {
                comparison_free(saved);
                return records->n_busy < READS_MAX &&
                       comparison_begin(records, saved, is_assigned) == 0;
        }
        if (comparison->state == COMPARISON_OVER) {
                drop(records, saved);
                return true;
        }
        if ((comparison->state != COMPARISON_READING && comparison->state != COMPARISON_WATCHING) ||
            !comparison->is_listed)
                return true;

        if (saved->state == SAVED_LEFT)
                note_revival(records, saved);
        if (unit && (unit->assignment.is_unconfirmed || saved->is_outdated))
                compare_names(saved, unit);
        else if (is_revived(saved))
                set_state(saved->comparison, COMPARISON_WATCHING);
        else if (saved->state == SAVED_LEFT)
                comparison_free(saved);
        else if (comparison->home.is_here || (comparison->home.is_diverged && !is_assigned))
                agree(records, saved);
        else if (is_assigned)
                comparison_free(saved);
        else
                disagree(records, saved, unit);
        return true;
}

/* The store may have changed unseen. An assigned unit's record changes only with its assignment. */
static void mark_unwatched(Records *records) {
        FOREACH_IN_MAP (SavedData, saved, &records->table.entries, node) {
                const AgentUnit *unit = agent_find(records->table.agent, saved->node.key);

                if (saved->state == SAVED_LEFT &&
                    saved->connection == connection_of(records->table.agent))
                        continue;
                if (!saved->comparison &&
                    (!unit || unit->assignment.data_id == 0 || !saved->record.machine))
                        mark_due(records, saved);
        }
}

static void on_reread(LoopTimer *timer) {
        mark_unwatched(container_of(timer, Records, reread));
}

static void records_turn(Agent *agent) {
        Records *records = slot_of(agent)->records;
        List due = { 0 };
        ListNode *node;

        if (!records)
                return;
        if (agent->was_synced && agent_view_is_current(agent) && agent->stay == AGENT_STAYS) {
                if (records->view_revision != agent->view_revision)
                        mark_unwatched(records);
                records->view_revision = agent->view_revision;
                list_splice(&due, &records->due);
                while ((node = list_pop(&due)))
                        if (!decide(records, container_of(node, SavedData, due_node)))
                                list_append_once(&records->due, node);
                if (!list_is_empty(&records->due) && records->n_busy < READS_MAX &&
                    !timer_is_set(&records->wake))
                        timer_set_in(agent->loop, &records->wake, WAKE_US);
                search_begin(records);
        }
        saved_table_flush(&records->table);
}

/* ---- the agent */

static Records *records_of(Agent *agent, const char *text) {
        RecordsSlot *slot = slot_of(agent);

        if (slot->records)
                return slot->records;
        slot->records = calloc(1, sizeof(Records));
        if (!slot->records)
                return NULL;
        slot->records->wake.fn = agent_wake;
        slot->records->reread.fn = on_reread;
        if (saved_table_init(&slot->records->table, agent, slot->disk, text) < 0)
                agent_saved_data_free(agent);
        return slot->records;
}

int agent_saved_data_new(Agent *agent, const AgentOptions *options) {
        slot_of(agent)->disk = options->data_disk;
        return !options->saved_data || records_of(agent, options->saved_data) ? 0 : -ENOMEM;
}

void agent_saved_data_close(Agent *agent) {
        Records *records = slot_of(agent)->records;

        if (!records)
                return;
        FOREACH_IN_MAP (SavedData, saved, &records->table.entries, node)
                if (saved->comparison)
                        comparison_stop(saved->comparison);
        registry_follow_stop(&records->search);
        timer_clear(&records->wake);
        timer_clear(&records->reread);
        saved_table_close(&records->table);
}

void agent_saved_data_free(Agent *agent) {
        Records *records = TAKE(slot_of(agent)->records);

        if (!records)
                return;
        FOREACH_IN_MAP (SavedData, saved, &records->table.entries, node)
                comparison_free(saved);
        saved_table_done(&records->table);
        free(records);
}

bool agent_is_comparing_data(const Agent *agent) {
        const Records *records = slot_of(agent)->records;

        return records && (records->view_revision != agent->view_revision ||
                           !list_is_empty(&records->due) || records->n_busy > 0);
}

static SavedData *saved_of(const AgentUnit *unit) {
        const Records *records = slot_of(unit->agent)->records;

        return records ? saved_find(&records->table, unit->name) : NULL;
}

static SavedData *save_copy(const AgentUnit *unit, const LocalCopy *copy) {
        Records *records = records_of(unit->agent, NULL);
        SavedData *saved = saved_of(unit);

        if (!records ||
            (saved && saved->state == SAVED_CURRENT && local_copy_equals(&saved->copy, copy)))
                return saved;
        saved = saved_set_copy(&records->table, unit->name, copy);
        if (!saved)
                return NULL;
        if (saved->comparison)
                read_again(saved->comparison);
        mark_due(records, saved);
        return saved;
}

void agent_save_found_copy(const AgentUnit *unit, const LocalCopy *copy) {
        SavedData *saved = saved_of(unit);

        if (copy->id != 0 && !saved)
                saved = save_copy(unit, copy);
        if (copy->id != 0 && saved)
                saved->was_found = true;
}

CopyDetails agent_saved_details(const AgentUnit *unit) {
        return details_of(saved_of(unit));
}

DataNames agent_data_names(const AgentUnit *unit) {
        const SavedData *saved = saved_of(unit);

        return saved && (saved->is_outdated || saved->record.names.n_items > 0) ? saved->names
                                                                                : DATA_NAMES_FIT;
}

bool agent_data_has_left(const AgentUnit *unit) {
        return saved_of(unit) && saved_of(unit)->state == SAVED_LEFT;
}

bool agent_has_outdated_assignment(const AgentUnit *unit) {
        return saved_of(unit) && saved_of(unit)->is_outdated;
}

void agent_compare_data(const AgentUnit *unit) {
        if (saved_of(unit) && !unit->agent->is_closing)
                mark_due(slot_of(unit->agent)->records, saved_of(unit));
}

static void save_assignment(const AgentUnit *unit, bool had_data) {
        const LocalCopy copy = agent_assigned_copy(unit);
        SavedData *saved = copy.id != 0 ? save_copy(unit, &copy) : saved_of(unit);

        /* An assignment that is only missing from a list has no revision. */
        if (saved && unit->assignment_revision != 0 && (copy.id != 0 || had_data)) {
                saved->connection = connection_of(unit->agent);
                saved->was_found = false;
                saved->held = 0;
        }
}

/* Without a restore, generations only rise. */
static bool is_outdated(const LocalCopy *assigned, const SavedData *saved) {
        return assigned->id != 0 &&
               (saved->state == SAVED_LEFT || assigned->generation < saved->copy.generation);
}

static void records_on_assignment(AgentUnit *unit, const ScheduleRecord *former) {
        Agent *agent = unit->agent;
        SavedData *saved = saved_of(unit);
        const LocalCopy copy = agent_assigned_copy(unit);
        /* Neither the schedule on disk nor an assignment from a backup is news about the data. */
        const bool is_news = store_is_connected(registry_store(agent->registry)) &&
                             !registry_awaits_epoch(agent->registry) && !agent->recall &&
                             !unit->assignment.is_unconfirmed;

        if (agent->is_closing)
                return;
        if (saved)
                saved->is_outdated = is_news && is_outdated(&copy, saved);
        if (saved && (copy.id == 0 || unit->assignment.is_unconfirmed || saved->is_outdated)) {
                saved->names = DATA_NAMES_UNREAD;
                if (saved->comparison)
                        read_again(saved->comparison);
                agent_compare_data(unit);
        }
        if (is_news && !agent_has_outdated_assignment(unit))
                save_assignment(unit, former->data_id != 0);
}

const AgentFeature record_data_feature = {
        .agent_bytes = sizeof(RecordsSlot),
        .on_assignment = records_on_assignment,
        .turn = records_turn,
};
