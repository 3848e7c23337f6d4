/* SPDX-License-Identifier: Apache-2.0 */

/* Any change in the cluster makes every operation due. A turn takes them round-robin, up to a limit,
 * and is followed by a pause in proportion to its work: placing units has priority.
 *
 * Automatic rebalancing:
 *
 *   AWAITS_CALM --OPERATIONS_CALM_US without a change--> RUNNING --the plan is empty--> FINISHED
 *        ^--------a machine joins or is undrained; the cooldown of units ends-----------'
 *
 * A new leader does not know what the last one had left to do, so it begins in AWAITS_CALM. */

#include "engine/drain/operations.h"

#include <sys/param.h>

#include "engine/drain/operation-step.h"

enum { TURN_WORK_MAX = 1 << 19 };
constexpr uint64_t PAUSE_US = 50 * US_PER_MS;
constexpr uint64_t GATHER_US = 250 * US_PER_MS;
constexpr uint64_t WORK_PER_US = 2; /* makes a pause about five times as long as the work took */

typedef struct OperationsEntry {
        ListNode node; /* Operations.all or Operations.unlisted */
        Operation operation;
        char digest[UNIT_HASH_BYTES]; /* hash of the progress last written, or waiting to be */
        bool is_due;
        bool is_unwritten;
        char machine[];
} Entry;

static Loop *operations_loop(const Operations *operations) {
        return registry_loop(operations->moves.registry);
}

static Entry *entry_find(const List *list, const char *machine, OperationVerb verb) {
        FOREACH_IN_LIST (Entry, entry, list, node)
                if (entry->operation.verb == verb && streq(entry->machine, machine))
                        return entry;
        return NULL;
}

/* Automatic rebalancing */

static void await_calm(Operations *operations) {
        Entry *entry = operations->automatic;

        if (!entry)
                return;
        operation_forget(&entry->operation);
        entry->operation.phase = OPERATION_AWAITS_CALM;
        timer_set_in(operations_loop(operations), &operations->calm, OPERATIONS_CALM_US);
}

/* Restarts the wait for calm, unless the record is only listed again and so has an old revision. */
static void note_change(Operations *operations, const Record *record) {
        if (record->key.kind == RECORD_MACHINE && !record->is_deleted &&
            record->create_revision > operations->newest_join) {
                operations->newest_join = record->create_revision;
                await_calm(operations);
        }
        if (record->mod_revision <= operations->newest_change)
                return;
        operations->newest_change = record->mod_revision;
        if (operations->automatic &&
            operations->automatic->operation.phase == OPERATION_AWAITS_CALM)
                timer_set_in(operations_loop(operations), &operations->calm, OPERATIONS_CALM_US);
}

static void on_calm(LoopTimer *timer) {
        Operations *operations = container_of(timer, Operations, calm);

        operations->moves.has_changes = true;
        if (operations->automatic->operation.phase == OPERATION_FINISHED) {
                operations->automatic->operation.phase = OPERATION_AWAITS_CALM;
                timer_set_in(operations_loop(operations), &operations->calm, OPERATIONS_CALM_US);
        }
}

/* Is a drain or a rebalancing that an operator requested still running? */
static bool others_are_running(const Operations *operations) {
        FOREACH_IN_LIST (Entry, entry, &operations->all, node)
                if ((entry->operation.verb == OPERATION_DRAIN ||
                     entry->operation.verb == OPERATION_REBALANCE) &&
                    !entry->operation.progress.is_done)
                        return true;
        return false;
}

static void steer_automatic(Operations *operations, bool is_troubled) {
        Operation *operation = &operations->automatic->operation;

        if (operation->phase == OPERATION_FINISHED || timer_is_set(&operations->calm))
                return;
        if (is_troubled || !list_is_empty(&operations->moves.cluster->leaving_machines) ||
            others_are_running(operations))
                await_calm(operations);
        else
                operation->phase = OPERATION_RUNNING;
}

/* Records */

static void entry_free(Operations *operations, Entry *entry) {
        if (entry == operations->written)
                operations->written = NULL;
        if (entry == operations->automatic) {
                operations->automatic = NULL;
                timer_clear(&operations->calm);
        } else if (entry->operation.verb == OPERATION_DRAIN)
                await_calm(operations);
        list_remove(&entry->node);
        operation_forget(&entry->operation);
        free(entry);
}

static int entry_new(Operations *operations, const Record *record, OperationVerb verb) {
        Entry *entry = calloc(1, sizeof(*entry) + strlen(record->key.machine) + 1);

        if (!entry)
                return -ENOMEM;

        memcpy(entry->machine, record->key.machine, strlen(record->key.machine));
        entry->operation = (Operation){
                .verb = verb,
                .machine = entry->machine,
                .n_parallel = MIN(record->operation.n_parallel, OPERATION_PARALLEL_MAX),
                .progress.operation = (uint64_t)record->mod_revision,
        };
        list_append(&operations->all, &entry->node);
        if (verb == OPERATION_AUTO) {
                operations->automatic = entry;
                await_calm(operations);
        }
        return 0;
}

static int apply_operation(Operations *operations, const Record *record) {
        const OperationVerb verb = operation_verb_from_string(record->key.unit);
        Entry *entry = entry_find(&operations->unlisted, record->key.machine, verb)
                               ?: entry_find(&operations->all, record->key.machine, verb);

        if (entry && !record->is_deleted &&
            entry->operation.progress.operation == (uint64_t)record->mod_revision) {
                list_remove(&entry->node);
                list_append(&operations->all, &entry->node);
                return 0;
        }

        /* A command requests its drains one by one, and no unit is to move to its next machine. */
        if (!entry && !record->is_deleted && verb == OPERATION_DRAIN)
                timer_set_in(operations_loop(operations), &operations->gather, GATHER_US);
        if (entry)
                entry_free(operations, entry);
        if (record->is_deleted ||
            (verb != OPERATION_DRAIN &&
             (record->is_bad || !streq(record->key.machine, OPERATION_CLUSTER))))
                return 0;
        return entry_new(operations, record, verb);
}

int operations_apply(Operations *operations, const Record *record) {
        const RecordKind kind = record->key.kind;

        operations->moves.has_changes = true;
        if (kind == RECORD_MACHINE || kind == RECORD_UNIT || kind == RECORD_OPERATION)
                note_change(operations, record);
        return kind == RECORD_OPERATION ? apply_operation(operations, record) : 0;
}

void operations_on_planned(Operations *operations) {
        operations->moves.has_changes = true;
}

/* Turns */

static int on_move_ended(Moves *moves, const Move *move) {
        const List *all = &container_of(moves, Operations, moves)->all;
        int r = 0;

        FOREACH_IN_LIST (Entry, entry, all, node)
                if (r == 0 && operation_owns(&entry->operation, move))
                        r = operation_note(&entry->operation, move);
        return r;
}

static int note_progress(Entry *entry) {
        _cleanup_(freep) char *json = NULL;
        char digest[UNIT_HASH_BYTES];
        int r = progress_record_encode(&entry->operation.progress, &json);

        if (r < 0)
                return r;
        unit_text_hash(json, strlen(json), digest);
        entry->is_unwritten |= !streq(digest, entry->digest);
        memcpy(entry->digest, digest, sizeof(digest));
        return 0;
}

static int advance(Operations *operations, Entry *entry, Candidates *candidates) {
        Operation *operation = &entry->operation;
        int r;

        entry->is_due = false;
        if (operation->phase == OPERATION_FINISHED)
                return note_progress(entry);

        r = operation_advance(operation, candidates, &operations->moves);
        if (r < 0)
                return r;
        entry->is_due = r > 0;
        if (entry == operations->automatic && operation->phase == OPERATION_FINISHED &&
            operation->balance.rest_s > 0)
                timer_set_in(operations_loop(operations), &operations->calm,
                             operation->balance.rest_s * US_PER_S);
        r = moves_watch(&operations->moves);
        return r < 0 ? r : note_progress(entry);
}

/* Stops once an operation has changed the view: the next one needs it planned and committed. */
static int advance_due(Operations *operations) {
        Cluster *cluster = operations->moves.cluster;
        const uint64_t n_work_before = cluster->n_work;
        List advanced = { 0 };
        Candidates candidates;
        int r = 0;

        candidates_init(&candidates, cluster);
        FOREACH_IN_LIST_SAFE (Entry, entry, &operations->all, node) {
                if (r != 0 || !list_is_empty(&cluster->uncommitted) ||
                    cluster->n_work - n_work_before >= TURN_WORK_MAX)
                        break;
                if (!entry->is_due)
                        continue;
                r = advance(operations, entry, &candidates);
                list_remove(&entry->node);
                list_append(&advanced, &entry->node);
        }
        candidates_done(&candidates);
        if (!list_is_empty(&advanced))
                timer_set_in(operations_loop(operations), &operations->pause,
                             PAUSE_US + (cluster->n_work - n_work_before) / WORK_PER_US);
        list_splice(&operations->all, &advanced);
        return r;
}

int operations_turn(Operations *operations, bool is_troubled) {
        int r = 0;

        if (timer_is_set(&operations->pause))
                return 0;

        if (operations->moves.has_changes) {
                operations->moves.has_changes = false;
                FOREACH_IN_LIST (Entry, entry, &operations->all, node)
                        entry->is_due = true;
                if (operations->automatic)
                        steer_automatic(operations, is_troubled);
                r = moves_turn(&operations->moves);
        }
        return r < 0 || timer_is_set(&operations->gather) ? r : advance_due(operations);
}

/* Progress */

static Entry *first_unwritten(const Operations *operations) {
        FOREACH_IN_LIST (Entry, entry, &operations->all, node)
                if (entry->is_unwritten)
                        return entry;
        return NULL;
}

bool operations_have_progress(const Operations *operations) {
        return first_unwritten(operations);
}

void operations_fill(Operations *operations, RegistryWrite *write) {
        Entry *entry = first_unwritten(operations);
        const Operation *operation = &entry->operation;
        const RecordKey key = { RECORD_OPERATION, operation->machine,
                                operation_verb_to_string(operation->verb) };

        registry_write_if_modified_at(write, key, (int64_t)operation->progress.operation);
        registry_write_put(write, &(Record){ { RECORD_PROGRESS, key.machine, key.unit },
                                             .progress = operation->progress });
        if (operation->phase == OPERATION_FINISHED && operation->verb != OPERATION_AUTO)
                registry_write_delete(write, key);
        entry->is_unwritten = false;
        operations->written = entry;
}

void operations_committed(Operations *operations, bool is_stored) {
        Entry *entry = TAKE(operations->written);

        if (entry && !is_stored)
                entry->digest[0] = '\0';
}

/* The view */

static void on_pause_over(LoopTimer *) {
        /* The timer only forces a turn of the loop. */
}

void operations_init(Operations *operations, Registry *registry, Cluster *cluster) {
        *operations = (Operations){
                .moves = { .registry = registry, .cluster = cluster, .ended = on_move_ended },
                .pause.fn = on_pause_over,
                .gather.fn = on_pause_over,
                .calm.fn = on_calm,
        };
}

void operations_reset(Operations *operations) {
        moves_stop(&operations->moves);
        /* Drop unwritten progress: it may report moves that were not committed. */
        for (Entry *entry; (entry = first_unwritten(operations));) {
                entry->is_unwritten = false;
                entry->digest[0] = '\0';
        }
        list_splice(&operations->unlisted, &operations->all);
}

void operations_synced(Operations *operations) {
        FOREACH_IN_LIST_SAFE (Entry, entry, &operations->unlisted, node)
                entry_free(operations, entry);
}

void operations_end(Operations *operations) {
        operations_reset(operations);
        operations_synced(operations);
        timer_clear(&operations->pause);
        timer_clear(&operations->gather);
}
