/* SPDX-License-Identifier: Apache-2.0 */

/* Removing the locks of lost machines.
 *
 * A lock is removed when this leader has seen its machine's record absent for as long as systemd
 * may take to stop the unit there, and the lock has not changed during that time. That is enough:
 *
 *   - A machine begins to stop its Exclusive units before its lease can have ended, so before
 *     anybody can have seen its record go (agent/units/exclusive.c, and the guard when fleetd is dead).
 *   - A machine that comes back writes its locks again before it starts such a unit. So if it came
 *     and went unnoticed by this leader, its lock has another revision, and the time starts again.
 *
 * The removal compares that revision, the leader's record, and the absence of the machine's record,
 * so a copy that arrives late is refused. A new leader starts counting from zero.
 */

#include "engine/failure/locks.h"

#include <assert.h>
#include <inttypes.h>
#include <sys/param.h>

#include "engine/keyed.h"
#include "lib/base/log.h"
#include "lib/model/machine-name.h"
#include "lib/unit/options/exclusive.h"

constexpr uint64_t LOCKS_RETRY_US = US_PER_S;

struct Lock {
        HashNode node;          /* Locks.by_unit */
        ListNode due_node;      /* Locks.due */
        LockRecord record;      /* the lock's record as of `revision` */
        int64_t revision;       /* revision of its last change */
        uint64_t seen_us;       /* when this leader first saw that revision */
        uint64_t not_before_us; /* earliest time of the next attempt */
        bool is_listed;         /* reported since the last reset */
        char unit[];
};

static void on_timer(LoopTimer *timer) {
        container_of(timer, Locks, timer)->is_dirty = true;
}

void locks_init(Locks *locks, const Term *term, const Cluster *cluster, MissingSet *missing_set) {
        *locks = (Locks){
                .term = term,
                .cluster = cluster,
                .missing_set = missing_set,
                .by_unit = hash_map_make(cluster->units.seed),
                .timer.fn = on_timer,
        };
        store_scope_bind(term->scope, &locks->write.request);
}

static void lock_free(Locks *locks, Lock *lock) {
        if (locks->removing == lock)
                locks->removing = NULL;
        list_remove(&lock->due_node);
        lock_record_done(&lock->record);
        keyed_free(&locks->by_unit, lock);
}

void locks_end(Locks *locks) {
        timer_clear(&locks->timer);
        registry_write_cancel(&locks->write);
        FOREACH_IN_MAP_SAFE (Lock, lock, &locks->by_unit, node)
                lock_free(locks, lock);
}

void locks_done(Locks *locks) {
        assert(locks->by_unit.n_nodes == 0);

        registry_write_clear(&locks->write);
}

void locks_reset(Locks *locks) {
        FOREACH_IN_MAP (Lock, lock, &locks->by_unit, node)
                lock->is_listed = false;
}

void locks_synced(Locks *locks) {
        FOREACH_IN_MAP_SAFE (Lock, lock, &locks->by_unit, node)
                if (!lock->is_listed)
                        lock_free(locks, lock);
        locks->is_dirty = true;
}

static int apply_lock(Locks *locks, const Record *record) {
        Lock *lock = keyed_find(&locks->by_unit, record->key.unit);
        char *machine;

        /* If a lock cannot be read, its machine is unknown, so the leader leaves it alone. */
        if (record->is_deleted || record->is_bad) {
                if (lock)
                        lock_free(locks, lock);
                return 0;
        }

        machine = strdup(record->lock.machine);
        if (machine && !lock)
                lock = KEYED_ADD(&locks->by_unit, Lock, unit, record->key.unit);
        if (!lock || !machine) {
                free(machine);
                return -ENOMEM;
        }

        if (lock->revision != record->mod_revision) {
                lock->seen_us = loop_now_us(term_loop(locks->term));
                list_remove(&lock->due_node);
        }
        lock_record_done(&lock->record);
        lock->record = (LockRecord){ .machine = machine, .stop_s = record->lock.stop_s };
        /* If this copy fails, the log shows the machine's ID instead of its name. */
        lock->record.name = record->lock.name ? strdup(record->lock.name) : NULL;
        lock->revision = record->mod_revision;
        lock->is_listed = true;
        return 0;
}

int locks_apply(Locks *locks, const Record *record) {
        const RecordKind kind = record->key.kind;

        locks->is_dirty |= kind == RECORD_LOCK || kind == RECORD_MACHINE;
        return kind == RECORD_LOCK ? apply_lock(locks, record) : 0;
}

static uint64_t lock_due_us(const Lock *lock, uint64_t absent_us) {
        const uint64_t stop_s = MIN(lock->record.stop_s, EXCLUSIVE_STOP_MAX_S);
        const uint64_t due_us = MAX(absent_us, lock->seen_us) + stop_s * US_PER_S;

        return MAX(due_us, lock->not_before_us);
}

/* Removing */

static void on_removed(RegistryWrite *write, int status, int64_t) {
        Locks *locks = container_of(write, Locks, write);
        Lock *lock = TAKE(locks->removing);

        if (status == -ECANCELED)
                return;

        locks->is_dirty = true;
        if (status == 0) {
                locks->n_removed++;
                if (lock)
                        lock_free(locks, lock);
                return;
        }

        /* Refused, or outcome unknown: the watch reports what is in the store; if the lock is still
         * there, try again. */
        log_line(LOG_NOTICE, "Cannot remove the lock of a lost machine, trying again: %s",
                 registry_outcome_to_string(status));
        if (lock)
                lock->not_before_us = loop_now_us(term_loop(locks->term)) +
                                      registry_retry_us(locks->term->registry, LOCKS_RETRY_US);
}

static void locks_remove(Locks *locks, Lock *lock) {
        const char *machine = lock->record.machine;
        RegistryWrite *write = &locks->write;

        term_write_begin(locks->term, write);
        registry_write_if_absent(write, (RecordKey){ .kind = RECORD_MACHINE, .machine = machine });
        registry_write_if_modified_at(write, (RecordKey){ .kind = RECORD_LOCK, .unit = lock->unit },
                                      lock->revision);
        registry_write_delete_lock(write, lock->unit, machine);
        if (registry_write_commit(write, on_removed) < 0) {
                lock->not_before_us = loop_now_us(term_loop(locks->term)) + LOCKS_RETRY_US;
                locks->is_dirty = true;
                return;
        }

        locks->removing = lock;
        log_unit(LOG_NOTICE, lock->unit,
                 "%s may start elsewhere: machine %s has been gone for longer than the %" PRIu64
                 " s that it may take to stop there",
                 lock->unit, machine_name_stored(machine, lock->record.name).text,
                 lock->record.stop_s);
}

/* Notes which machines have gone or come back, queues the locks that are due, and sets the timer
 * for the next. */
static void locks_scan(Locks *locks) {
        Loop *loop = term_loop(locks->term);
        uint64_t now_us = loop_now_us(loop), next_us = UINT64_MAX;

        locks->is_dirty = false;
        FOREACH_IN_MAP (Lock, lock, &locks->by_unit, node) {
                uint64_t due_us;

                if (cluster_has_machine(locks->cluster, lock->record.machine)) {
                        list_remove(&lock->due_node);
                        continue;
                }

                due_us = lock_due_us(lock, missing_absent_since_us(locks->missing_set,
                                                                   lock->record.machine, now_us));
                if (due_us > now_us)
                        next_us = MIN(next_us, due_us);
                else if (lock != locks->removing)
                        list_append_once(&locks->due, &lock->due_node);
        }

        if (next_us == UINT64_MAX)
                timer_clear(&locks->timer);
        else
                timer_set_at(loop, &locks->timer, next_us);
}

void locks_turn(Locks *locks) {
        ListNode *node;

        if (locks->is_dirty)
                locks_scan(locks);
        if (!term_is_leading(locks->term) || registry_write_is_pending(&locks->write))
                return;

        node = list_pop(&locks->due);
        if (node)
                locks_remove(locks, container_of(node, Lock, due_node));
}

void locks_count(const Locks *locks, uint64_t *ret_n_locks, uint64_t *ret_n_lost) {
        *ret_n_locks = locks->by_unit.n_nodes;
        *ret_n_lost = 0;
        FOREACH_IN_MAP (Lock, lock, &locks->by_unit, node)
                *ret_n_lost += !cluster_has_machine(locks->cluster, lock->record.machine);
}
