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

#include "agent/restore/comparison.h"
#include "agent/restore/restore.h"

enum {
        READS_MAX = 32,   /* comparisons that are not complete */
        WATCHES_MAX = 32, /* the records of further units are read from time to time */
};
constexpr uint64_t REREAD_US = 300 * US_PER_S;
constexpr uint64_t WAKE_US = 10 * US_PER_MS; /* until the next reads begin */

typedef struct RecordsSlot {
        Records *records; /* owned; or NULL */
        AgentDisk *disk;  /* borrowed; or NULL */
} RecordsSlot;

DEFINE_AGENT_STATE(slot_of, RecordsSlot, record_data_feature)

/* ---- data that has another name in the store */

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
                comparison_read_again(other->comparison);
        records_mark_due(records, other);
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
                comparison_fail(comparison);
        else if (name == COPY_NAME_LATER) {
                comparison_set_state(comparison, COMPARISON_OVER);
                records_mark_due(comparison->records, saved);
        } else if (saved->record.machine) {
                /* So the leader takes the two records for one copy (engine/view/data-rename.c). */
                DataRecord linked = saved->record;

                linked.from = unit;
                (void)saved_set_record(&comparison->records->table, saved, &linked);
        }
}

/* ---- decisions */

static uint64_t read_revision(const Comparison *comparison) {
        return (uint64_t)(registry_base(comparison->records->table.agent->registry) +
                          comparison->follow.revision);
}

static void drop(Records *records, SavedData *saved) {
        saved->copy.written = read_revision(saved->comparison);
        saved->connection = comparison_connection(records->table.agent);
        comparison_free(saved);
        saved_set_state(&records->table, saved, SAVED_LEFT);
}

/* The store has the copy as the current one, or as diverged. */
static void agree(Records *records, SavedData *saved) {
        Comparison *comparison = saved->comparison;
        const Agent *agent = records->table.agent;
        const bool is_here = comparison->home.is_here;

        saved->connection = comparison_connection(agent);
        saved_set_state(&records->table, saved, is_here ? SAVED_CURRENT : SAVED_DIVERGED);
        if (is_here && comparison->home.request_s != saved->request_s) {
                saved->request_s = comparison->home.request_s;
                records->table.is_outdated = true;
        }
        comparison->history = (CopyHistory){ 0 };
        comparison_set_state(comparison, COMPARISON_WATCHING);
        if (!comparison->stored.machine ||
            (is_here && saved_set_record(&records->table, saved, &comparison->stored) < 0))
                comparison_fail(comparison);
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
                comparison_fail(comparison);
                return;
        }
        comparison->history.was_claimed = true;
        agent_recall_copy(unit, &saved->copy);
        comparison_set_state(comparison, COMPARISON_WATCHING);
        records_mark_due(comparison->records, comparison->saved);
}

static void disagree(Records *records, SavedData *saved, const AgentUnit *unit) {
        Comparison *comparison = saved->comparison;
        const Agent *agent = records->table.agent;
        CopyRemedy remedy = COPY_DROP;

        comparison->history.is_found = unit && agent_unassigned_copy(unit).id != 0;
        comparison->history.has_diverged = saved->state == SAVED_DIVERGED;
        if (saved->connection != comparison_connection(agent) && !saved->record.is_forgotten)
                remedy = copy_remedy(&saved->copy, &comparison->home, &comparison->history,
                                     (uint64_t)registry_epoch_base(agent->registry));
        saved->connection = 0;

        if (remedy == COPY_DROP)
                drop(records, saved);
        else if (remedy == COPY_SEARCH)
                comparison_set_state(comparison, COMPARISON_AWAITS_SEARCH);
        else if (remedy == COPY_WAIT)
                comparison_set_state(comparison, COMPARISON_WATCHING);
        else if (remedy == COPY_CLAIM)
                claim(comparison);
        else
                comparison_write(comparison, remedy);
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
        else if (saved->connection != comparison_connection(records->table.agent) &&
                 comparison->home.written <= written)
                written = SAVED_REVIVED;
        records->table.is_outdated |= written != saved->copy.written;
        saved->copy.written = written;
        saved->connection = comparison_connection(records->table.agent);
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
                comparison_set_state(saved->comparison, COMPARISON_WATCHING);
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
                    saved->connection == comparison_connection(records->table.agent))
                        continue;
                if (!saved->comparison &&
                    (!unit || unit->assignment.data_id == 0 || !saved->record.machine))
                        records_mark_due(records, saved);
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
                records_search(records);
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
        slot->records->take_searched = search_take;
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
                comparison_read_again(saved->comparison);
        records_mark_due(records, saved);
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
        return saved_details(saved_of(unit));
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
                records_mark_due(slot_of(unit->agent)->records, saved_of(unit));
}

static void save_assignment(const AgentUnit *unit, bool had_data) {
        const LocalCopy copy = agent_assigned_copy(unit);
        SavedData *saved = copy.id != 0 ? save_copy(unit, &copy) : saved_of(unit);

        /* An assignment that is only missing from a list has no revision. */
        if (saved && unit->assignment_revision != 0 && (copy.id != 0 || had_data)) {
                saved->connection = comparison_connection(unit->agent);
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
                        comparison_read_again(saved->comparison);
                agent_compare_data(unit);
        }
        if (is_news && !agent_has_outdated_assignment(unit))
                save_assignment(unit, former->data_id != 0);
}

/* A boot without the store cannot compare it again. */
static void records_save(const AgentUnit *unit, ScheduleRecord *assignment) {
        assignment->is_unconfirmed |= agent_has_outdated_assignment(unit);
}

const AgentFeature record_data_feature = {
        .phase = AGENT_PHASE_FINISH,
        .agent_bytes = sizeof(RecordsSlot),
        .on_assignment = records_on_assignment,
        .turn = records_turn,
        .save = records_save,
};
