/* SPDX-License-Identifier: Apache-2.0 */

/* The claim to a machine ID.
 *
 *   NONE --claim_ask()--> ASKING --silence--> QUERYING --> GRANTED
 *    ^                      |                    |           |
 *    |                      +---- the record moved again ----+--> REFUSED
 *    +---------------- the record is gone ---------------------------+
 *
 * If two machines claim at the same time, one finds the record changed and is refused.
 *
 * A machine that was cut off or slow may react too late. Its reaction counts until its lease must
 * have expired: until then, the machine that took its place gives way to it.
 */

#include "agent/member/claim.h"

#include "lib/base/log.h"

/* A machine reacts within three trips through the store, each up to half a second if the
 * store is slow. */
constexpr uint64_t CLAIM_TIMEOUT_US = 2000 * US_PER_MS;

static uint64_t now_us(const Claim *claim) {
        return env_now_us(loop_env(registry_loop(claim->registry)));
}

static void claim_wait(Claim *claim) {
        timer_set_in(registry_loop(claim->registry), &claim->deadline, CLAIM_TIMEOUT_US);
}

static void on_lease_queried(StoreRequest *request, int status, const StoreReply *reply) {
        Claim *claim = container_of(request, Claim, query);
        uint64_t left_us = claim->ttl_us;

        if (claim->state != CLAIM_QUERYING)
                return;

        if (status == 0)
                left_us = (uint64_t)(reply->lease_left_s + 1) * US_PER_S;
        else if (status == STORE_E_NO_LEASE)
                left_us = 0;
        claim->alone_us = now_us(claim) + left_us;
        claim->state = CLAIM_GRANTED;
        log_about(
                LOG_INFO, &(LogSubject){ .machine = claim->machine },
                "No other machine uses this machine's ID: the record was left from before its last boot");
        claim->changed(claim);
}

static void on_deadline(LoopTimer *timer) {
        Claim *claim = container_of(timer, Claim, deadline);

        /* A request is still pending, so the time for a reaction has not begun: wait again. */
        if (registry_write_is_pending(&claim->write) || store_request_is_pending(&claim->query)) {
                claim_wait(claim);
                return;
        }

        claim->state = CLAIM_QUERYING;
        if (store_lease_query(registry_store(claim->registry), &claim->query, claim->other_lease,
                              STORE_CALL_TIMEOUT_US, on_lease_queried) < 0)
                claim_wait(claim);
}

static void on_moved(RegistryWrite *write, int status, int64_t) {
        Claim *claim = container_of(write, Claim, write);

        if (claim->state != CLAIM_ASKING)
                return;

        if (status == 0) {
                claim_wait(claim);
                return;
        }

        /* The move failed, or its outcome is unknown. `changed` reads the record again to find out. */
        timer_clear(&claim->deadline);
        claim->state = CLAIM_NONE;
        claim->changed(claim);
}

void claim_init(Claim *claim, Registry *registry, const char *machine,
                void (*changed)(Claim *claim)) {
        claim->registry = registry;
        claim->machine = machine;
        claim->changed = changed;
        claim->deadline.fn = on_deadline;
}

int claim_ask(Claim *claim, const MachineRecord *record, int64_t revision, int64_t other_lease,
              int64_t lease, uint64_t ttl_us) {
        RecordKey key = { .kind = RECORD_MACHINE, .machine = claim->machine };
        int r;

        registry_write_begin(&claim->write, claim->registry);
        registry_write_if_open(&claim->write);
        registry_write_if_modified_at(&claim->write, key, revision);
        registry_write_put(&claim->write, &(Record){ key, .lease = lease, .machine = *record });
        r = registry_write_commit(&claim->write, on_moved);
        if (r < 0)
                return r;

        claim->state = CLAIM_ASKING;
        claim->other_lease = other_lease;
        claim->asked_revision = revision;
        claim->ttl_us = ttl_us;
        return 0;
}

void claim_on_record(Claim *claim, int64_t revision, bool is_own_lease) {
        bool has_asked = claim->state != CLAIM_NONE && claim->state != CLAIM_REFUSED;

        if (revision == 0) {
                if (claim->state == CLAIM_REFUSED)
                        claim->alone_us = now_us(claim);
                claim->state = CLAIM_NONE;
                claim->has_yielded = false;
                timer_clear(&claim->deadline);
        } else if (has_asked && !is_own_lease && revision > claim->asked_revision)
                claim_give_way(claim);
}

bool claim_must_yield(Claim *claim, int64_t lease) {
        if (claim->state == CLAIM_GRANTED && lease == claim->other_lease &&
            now_us(claim) < claim->alone_us) {
                claim->has_yielded = true;
                claim_give_way(claim);
        }
        return claim->state == CLAIM_REFUSED;
}

void claim_lapse(Claim *claim) {
        if (claim->state == CLAIM_GRANTED)
                claim->state = CLAIM_NONE;
}

void claim_give_way(Claim *claim) {
        if (claim->state != CLAIM_REFUSED)
                claim->refused_us = now_us(claim);
        claim->state = CLAIM_REFUSED;
        timer_clear(&claim->deadline);
}

void claim_stop(Claim *claim) {
        claim->state = CLAIM_NONE;
        timer_clear(&claim->deadline);
        registry_write_cancel(&claim->write);
        store_cancel(&claim->query);
}

void claim_done(Claim *claim) {
        registry_write_clear(&claim->write);
}
