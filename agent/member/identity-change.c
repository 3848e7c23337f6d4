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

enum {
        IDENTITY_CHANGE_RETRY_US = US_PER_S,
        IDENTITY_CHANGE_LOCKS = 32, /* per transaction: four operations each, of at most 128 */
};

static void identity_change_take_locks(IdentityChange *identity_change);
static bool identity_change_awaits_guard(IdentityChange *identity_change);

static Loop *loop_of(const IdentityChange *identity_change) {
        return registry_loop(identity_change->registry);
}

static void identity_change_set(IdentityChange *identity_change, IdentityChangeState state) {
        identity_change->state = state;
        identity_change->changed(identity_change);
}

static void identity_change_retry_later(IdentityChange *identity_change) {
        timer_set_in(loop_of(identity_change), &identity_change->retry,
                     registry_retry_us(identity_change->registry, IDENTITY_CHANGE_RETRY_US));
}

static RecordKey old_machine(const IdentityChange *identity_change) {
        return (RecordKey){ .kind = RECORD_MACHINE, .machine = identity_change->run.machine };
}

static void on_retry(LoopTimer *timer) {
        IdentityChange *identity_change = container_of(timer, IdentityChange, retry);

        identity_change->changed(identity_change);
}

/* After a conflict, everything is read again. */
static void on_taken(RegistryWrite *write, int status, int64_t revision) {
        IdentityChange *identity_change = container_of(write, IdentityChange, write);

        if (identity_change->state != IDENTITY_CHANGE_HOLDING)
                return;
        if (status == 0) {
                identity_change->revision = revision;
                identity_change_take_locks(identity_change);
        } else
                identity_change_retry_later(identity_change);
}

/* Both records of a lock are always written in one transaction, so they have the same revision. */
static void identity_change_add_lock(IdentityChange *identity_change, const Record *held) {
        const RecordKey key = { .kind = RECORD_LOCK, .unit = held->key.unit };
        const LockRecord lock = { .machine = identity_change->heir, .stop_s = held->lock.stop_s };

        registry_write_if_modified_at(&identity_change->write, key, held->mod_revision);
        registry_write_put_lock(&identity_change->write, held->key.unit, &lock);
        registry_write_delete(&identity_change->write, held->key);
}

static void on_locks(RegistryRead *read, int status, const RegistryPage *page) {
        IdentityChange *identity_change = container_of(read, IdentityChange, read);

        if (identity_change->state != IDENTITY_CHANGE_HOLDING)
                return;
        if (status != 0) {
                identity_change_retry_later(identity_change);
                return;
        }

        registry_write_begin(&identity_change->write, identity_change->registry);
        registry_write_if_open(&identity_change->write);
        registry_write_if_modified_at(&identity_change->write, old_machine(identity_change),
                                      identity_change->old_revision);
        for (size_t i = 0; i < page->n_records; i++)
                if (!page->records[i].is_bad)
                        identity_change_add_lock(identity_change, &page->records[i]);
        if (registry_write_is_empty(&identity_change->write))
                identity_change_set(identity_change, IDENTITY_CHANGE_ENDING);
        else if (registry_write_commit(&identity_change->write, on_taken) < 0)
                identity_change_retry_later(identity_change);
}

static void identity_change_take_locks(IdentityChange *identity_change) {
        const RegistryRange range = { .key = { .kind = RECORD_OWN_LOCK,
                                               .machine = identity_change->run.machine },
                                      .limit = IDENTITY_CHANGE_LOCKS };

        if (registry_read(identity_change->registry, &identity_change->read, &range, on_locks) < 0)
                identity_change_retry_later(identity_change);
}

static void on_old_machine(RegistryRead *read, int status, const RegistryPage *page) {
        IdentityChange *identity_change = container_of(read, IdentityChange, read);

        if (identity_change->state != IDENTITY_CHANGE_HOLDING)
                return;

        if (status != 0)
                identity_change_retry_later(identity_change);
        else if (page->n_records > 0 && page->records[0].lease == identity_change->run.lease) {
                identity_change->old_revision = page->records[0].mod_revision;
                identity_change_take_locks(identity_change);
        } else if (!identity_change_awaits_guard(identity_change))
                identity_change_set(identity_change, IDENTITY_CHANGE_ENDING);
}

static void identity_change_find_locks(IdentityChange *identity_change) {
        const RegistryRange range = { .key = old_machine(identity_change) };

        identity_change->state = IDENTITY_CHANGE_HOLDING;
        if (registry_read(identity_change->registry, &identity_change->read, &range,
                          on_old_machine) < 0)
                identity_change_retry_later(identity_change);
}

static void on_revoked(StoreRequest *request, int status, const StoreReply *reply) {
        IdentityChange *identity_change = container_of(request, IdentityChange, revocation);

        (void)reply;
        if (identity_change->state != IDENTITY_CHANGE_ENDING)
                return;
        if (status != 0 && status != STORE_E_NO_LEASE) {
                identity_change_retry_later(identity_change);
                return;
        }

        log_about(LOG_NOTICE, &(LogSubject){ .machine = identity_change->heir },
                  "This machine was %s before: its reports from that time are withdrawn",
                  identity_change->run.is_other_cluster ? "in another cluster"
                                                        : identity_change->run.machine);
        identity_change_set(identity_change, IDENTITY_CHANGE_NONE);
}

static void identity_change_end_lease(IdentityChange *identity_change) {
        if (store_lease_revoke(registry_store(identity_change->registry),
                               &identity_change->revocation, identity_change->run.lease,
                               STORE_CALL_TIMEOUT_US, on_revoked) < 0)
                identity_change_retry_later(identity_change);
}

void identity_change_init(IdentityChange *identity_change, Registry *registry, const char *heir,
                          const EarlierRun *run, uint64_t guarded_until_us,
                          void (*changed)(IdentityChange *identity_change)) {
        identity_change->registry = registry;
        identity_change->heir = heir;
        identity_change->run = *run;
        identity_change->guarded_until_us = guarded_until_us;
        identity_change->changed = changed;
        identity_change->retry.fn = on_retry;
        identity_change->state = run->is_foreign ? IDENTITY_CHANGE_OPEN : IDENTITY_CHANGE_NONE;
}

/* If the guard may still let Exclusive units run, sets a timer for its end and returns true. */
static bool identity_change_awaits_guard(IdentityChange *identity_change) {
        if (env_now_us(loop_env(loop_of(identity_change))) >= identity_change->guarded_until_us)
                return false;
        timer_set_at(loop_of(identity_change), &identity_change->retry,
                     identity_change->guarded_until_us);
        return true;
}

bool identity_change_must_wait(IdentityChange *identity_change, bool is_registered) {
        bool is_busy = timer_is_set(&identity_change->retry) ||
                       registry_read_is_pending(&identity_change->read) ||
                       registry_write_is_pending(&identity_change->write) ||
                       store_request_is_pending(&identity_change->revocation);

        if (identity_change->state == IDENTITY_CHANGE_NONE || is_busy)
                return is_busy;
        if (identity_change->run.is_other_cluster && identity_change_awaits_guard(identity_change))
                return true;
        if (!is_registered)
                return false;

        if (identity_change->run.is_other_cluster ||
            identity_change->state == IDENTITY_CHANGE_ENDING) {
                identity_change->state = IDENTITY_CHANGE_ENDING;
                identity_change_end_lease(identity_change);
        } else
                identity_change_find_locks(identity_change);
        return true;
}

void identity_change_stop(IdentityChange *identity_change) {
        identity_change->state = IDENTITY_CHANGE_NONE;
        timer_clear(&identity_change->retry);
        registry_read_cancel(&identity_change->read);
        registry_write_cancel(&identity_change->write);
        store_cancel(&identity_change->revocation);
}

void identity_change_done(IdentityChange *identity_change) {
        registry_write_clear(&identity_change->write);
}
