/* SPDX-License-Identifier: Apache-2.0 */

/* The change to another identity.
 *
 *   OPEN     The machine registers under its new ID. If it comes from another cluster, it first
 *            waits until the guard has stopped the Exclusive units here, because it cannot tell
 *            this cluster's leader about them.
 *   HOLDING  The locks of the old ID are rewritten for the new one, so that nothing has to wait
 *            for the Exclusive units here.
 *   ENDING   The old lease is revoked, which deletes its records. The leader places the units
 *            again; this machine is already available.
 *
 * Another machine may have the old ID by now, and the locks with it. They are ours only while the
 * record of that ID is still on the old lease, so each write compares that record.
 */

#include "agent/member/identity-change.h"

#include "lib/base/log.h"

enum { IDENTITY_CHANGE_LOCKS = 32 }; /* locks per transaction: 4 operations each, of 128 allowed */
constexpr uint64_t IDENTITY_CHANGE_RETRY_US = US_PER_S;

static Loop *loop_of(const IdentityChange *change) {
        return registry_loop(change->registry);
}

static void set_state(IdentityChange *change, IdentityChangeState state) {
        change->state = state;
        change->changed(change);
}

static void retry_later(IdentityChange *change) {
        timer_set_in(loop_of(change), &change->retry,
                     registry_retry_us(change->registry, IDENTITY_CHANGE_RETRY_US));
}

static RecordKey old_machine(const IdentityChange *change) {
        return (RecordKey){ .kind = RECORD_MACHINE, .machine = change->run.machine };
}

static void on_retry(LoopTimer *timer) {
        IdentityChange *change = container_of(timer, IdentityChange, retry);

        change->changed(change);
}

static void take_locks(IdentityChange *change);

/* After a conflict or another failure, the retry reads everything again. */
static void on_taken(RegistryWrite *write, int status, int64_t revision) {
        IdentityChange *change = container_of(write, IdentityChange, write);

        if (change->state != IDENTITY_CHANGE_HOLDING)
                return;
        if (status == 0) {
                change->revision = revision;
                take_locks(change);
        } else
                retry_later(change);
}

/* Both records of a lock are always written in one transaction, so they have the same revision. */
static void add_lock(IdentityChange *change, const Record *held) {
        const RecordKey key = { .kind = RECORD_LOCK, .unit = held->key.unit };
        const LockRecord lock = { .machine = change->heir, .stop_s = held->lock.stop_s };

        registry_write_if_modified_at(&change->write, key, held->mod_revision);
        registry_write_put_lock(&change->write, held->key.unit, &lock);
        registry_write_delete(&change->write, held->key);
}

static void on_locks(RegistryRead *read, int status, const RegistryPage *page) {
        IdentityChange *change = container_of(read, IdentityChange, read);

        if (change->state != IDENTITY_CHANGE_HOLDING)
                return;
        if (status != 0) {
                retry_later(change);
                return;
        }

        registry_write_begin(&change->write, change->registry);
        registry_write_if_open(&change->write);
        registry_write_if_modified_at(&change->write, old_machine(change), change->old_revision);
        for (size_t i = 0; i < page->n_records; i++)
                if (!page->records[i].is_bad)
                        add_lock(change, &page->records[i]);
        if (registry_write_is_empty(&change->write))
                set_state(change, IDENTITY_CHANGE_ENDING);
        else if (registry_write_commit(&change->write, on_taken) < 0)
                retry_later(change);
}

static void take_locks(IdentityChange *change) {
        const RegistryRange range = { .key = { .kind = RECORD_OWN_LOCK,
                                               .machine = change->run.machine },
                                      .limit = IDENTITY_CHANGE_LOCKS };

        if (registry_read(change->registry, &change->read, &range, on_locks) < 0)
                retry_later(change);
}

/* If the guard may still let Exclusive units run, sets a timer for its end and returns true. */
static bool awaits_guard(IdentityChange *change) {
        if (env_now_us(loop_env(loop_of(change))) >= change->guarded_until_us)
                return false;
        timer_set_at(loop_of(change), &change->retry, change->guarded_until_us);
        return true;
}

static void on_old_machine(RegistryRead *read, int status, const RegistryPage *page) {
        IdentityChange *change = container_of(read, IdentityChange, read);

        if (change->state != IDENTITY_CHANGE_HOLDING)
                return;

        if (status != 0)
                retry_later(change);
        else if (page->n_records > 0 && page->records[0].lease == change->run.lease) {
                change->old_revision = page->records[0].mod_revision;
                take_locks(change);
        } else if (!awaits_guard(change))
                set_state(change, IDENTITY_CHANGE_ENDING);
}

static void find_locks(IdentityChange *change) {
        const RegistryRange range = { .key = old_machine(change) };

        change->state = IDENTITY_CHANGE_HOLDING;
        if (registry_read(change->registry, &change->read, &range, on_old_machine) < 0)
                retry_later(change);
}

static void on_revoked(StoreRequest *request, int status, const StoreReply *) {
        IdentityChange *change = container_of(request, IdentityChange, revocation);

        if (change->state != IDENTITY_CHANGE_ENDING)
                return;
        if (status != 0 && status != STORE_E_NO_LEASE) {
                retry_later(change);
                return;
        }

        log_about(LOG_NOTICE, &(LogSubject){ .machine = change->heir },
                  "This machine was %s before: its reports from that time are withdrawn",
                  change->run.is_other_cluster ? "in another cluster" : change->run.machine);
        set_state(change, IDENTITY_CHANGE_NONE);
}

void identity_change_init(IdentityChange *change, Registry *registry, const char *heir,
                          const EarlierRun *run, uint64_t guarded_until_us,
                          void (*changed)(IdentityChange *change)) {
        change->registry = registry;
        change->heir = heir;
        change->run = *run;
        change->guarded_until_us = guarded_until_us;
        change->changed = changed;
        change->retry.fn = on_retry;
        change->state = run->is_foreign ? IDENTITY_CHANGE_OPEN : IDENTITY_CHANGE_NONE;
}

bool identity_change_must_wait(IdentityChange *change, bool is_registered) {
        bool is_busy = timer_is_set(&change->retry) || registry_read_is_pending(&change->read) ||
                       registry_write_is_pending(&change->write) ||
                       store_request_is_pending(&change->revocation);

        if (change->state == IDENTITY_CHANGE_NONE || is_busy)
                return is_busy;
        if (change->run.is_other_cluster && awaits_guard(change))
                return true;
        if (!is_registered)
                return false;

        if (change->run.is_other_cluster || change->state == IDENTITY_CHANGE_ENDING) {
                change->state = IDENTITY_CHANGE_ENDING;
                if (store_lease_revoke(registry_store(change->registry), &change->revocation,
                                       change->run.lease, STORE_CALL_TIMEOUT_US, on_revoked) < 0)
                        retry_later(change);
        } else
                find_locks(change);
        return true;
}

void identity_change_stop(IdentityChange *change) {
        change->state = IDENTITY_CHANGE_NONE;
        timer_clear(&change->retry);
        registry_read_cancel(&change->read);
        registry_write_cancel(&change->write);
        store_cancel(&change->revocation);
}

void identity_change_done(IdentityChange *change) {
        registry_write_clear(&change->write);
}
