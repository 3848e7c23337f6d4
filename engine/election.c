/* SPDX-License-Identifier: Apache-2.0 */

/* The election.
 *
 *        no record, lease held            created
 *   FOLLOWING ---------------> STANDING ----------> LEADING
 *       ^                         |                    |  record gone or another's, lease lost
 *       +-------------------------+--------------------+  resigned: our record is removed first
 *
 * The state is derived, not stored: `fence` is set while we lead; a `write` in flight creates or
 * removes our record. Every event ends in election_reconsider(), which compares the situation with what
 * it should be and starts at most one write.
 *
 * A record with our ID that is not our fence comes from an earlier run of this daemon, or from a
 * creation whose answer never arrived. It is removed and created again: a transaction of that earlier
 * run may still be on its way, and must be refused.
 *
 * Every daemon watches the record, so it also carries the cluster's TTL. A new leader repeats the last
 * TTL that it has seen. A record without a TTL changes nothing.
 *
 * The record may also name a standby (engine/standby.h), which stands at once; the others wait. */

#include "engine/election.h"

#include <assert.h>
#include <sys/param.h>

#include "lib/base/backoff.h"
#include "lib/model/cluster-ttl.h"
#include "lib/store/load.h"

/* Candidates wait up to this long, and longer if they are many, so that most of them hear of
 * the winner before they write. */
constexpr uint64_t ELECTION_SPREAD_US = 30 * US_PER_MS;
/* Other candidates wait this much longer for a standby. */
constexpr uint64_t ELECTION_STANDBY_US = US_PER_S;
constexpr uint64_t ELECTION_RETRY_US = 600 * US_PER_MS; /* delay after the first failed attempt */

static const RecordKey leader_key = { .kind = RECORD_LEADER };

static void election_reconsider(Election *election);
static void election_remove(Election *election);

static Loop *election_loop(const Election *election) {
        return registry_loop(election->registry);
}

static bool election_is_named(const Election *election) {
        return streq_optional(election->standby, election->machine) && election->fence == 0 &&
               !election->is_disabled && !election->is_closing;
}

static void election_set_leading(Election *election, int64_t fence) {
        if (election->fence == fence)
                return;

        election->fence = fence;
        election->is_standby = election_is_named(election);
        election->fn(election);
}

static void election_check_standby(Election *election) {
        if (election->is_standby == election_is_named(election))
                return;
        election->is_standby = !election->is_standby;
        election->fn(election);
}

static void set_text(char **text, const char *value) {
        free(*text);
        *text = value ? strdup(value) : NULL;
}

static void election_stand_soon(Election *election) {
        Loop *loop = election_loop(election);
        uint64_t spread_us = ELECTION_SPREAD_US +
                             store_spread_us(registry_store(election->registry));
        /* If all machines have lost their leases, the standby may be the last to get a new one. */
        const uint64_t standby_us = ELECTION_STANDBY_US +
                                    store_until_returned_us(registry_store(election->registry));

        if (election->is_standby)
                timer_set_in(loop, &election->timer, 0);
        else
                timer_set_in(loop, &election->timer,
                             env_random_below(loop_env(loop), spread_us) +
                                     (election->standby ? standby_us : 0));
}

static void election_retry_later(Election *election) {
        uint64_t max_us = store_retry_max_us(registry_store(election->registry), ELECTION_RETRY_US);
        Loop *loop = election_loop(election);

        timer_set_in(
                loop, &election->timer,
                backoff_next_us(&election->n_failures, loop_env(loop), ELECTION_RETRY_US, max_us));
}

/* The situation has changed, so cancel a long back-off that earlier failures have caused. */
static void election_forget_failures(Election *election) {
        if (election->n_failures > 1)
                timer_clear(&election->timer);
        election->n_failures = 0;
}

static void on_created(RegistryWrite *write, int status, int64_t revision) {
        Election *election = container_of(write, Election, write);
        /* The watch may already have reported that the new record was deleted again. */
        bool is_there = status == 0 && revision >= election->seen;

        if (is_there) {
                election->n_failures = 0;
                election->leader_created = election->seen = revision;
                if (election->lease == election->fence_lease && !election->is_disabled &&
                    !election->is_closing)
                        election_set_leading(election, revision);
        }

        /* We are closing, so nobody leads with this record: remove it at once. */
        if (is_there && election->is_closing) {
                election_remove(election);
                return;
        }

        /* Retry later after a conflict, too. Usually the watch is about to report the winner's record,
         * but there is none if no machine may lead. */
        if (status != 0 && status != -ECANCELED && !election->is_closing)
                election_retry_later(election);
        else
                election_reconsider(election);
}

static void on_removed(RegistryWrite *write, int status, int64_t revision) {
        Election *election = container_of(write, Election, write);

        /* Do not wait for the watch to report the removal. After a conflict the record is a
         * different one, and the watch reports that as well. */
        if (status == 0 && revision > election->seen) {
                election->seen = revision;
                election->leader_created = 0;
        }

        if (status == 0 || election->is_closing)
                election_reconsider(election);
        else
                election_retry_later(election);
}

static void election_put(Election *election, RegistryWriteDone done) {
        const LeaderRecord record = { .machine = election->machine,
                                      .epoch = election->epoch,
                                      .ttl_s = election->wanted_ttl_s,
                                      .standby = election->wanted_standby };

        registry_write_put(
                &election->write,
                &(Record){ { RECORD_LEADER }, .lease = election->lease, .leader = record });
        if (registry_write_commit(&election->write, done) < 0)
                election_retry_later(election);
}

static void election_create(Election *election) {
        int64_t known = MAX(election->seen, election->listed);

        election->epoch = (uint64_t)(registry_base(election->registry) + known) + 1;
        election->wanted_ttl_s = election->ttl_s;
        set_text(&election->wanted_standby,
                 streq_optional(election->standby, election->machine) ? NULL : election->standby);
        election->fence_lease = election->lease;
        registry_write_begin(&election->write, election->registry);
        registry_write_if_open(&election->write);
        registry_write_if_absent(&election->write, leader_key);
        election_put(election, on_created);
}

static void election_remove(Election *election) {
        timer_clear(&election->grace);
        election->write.is_awaited = election->is_closing;
        registry_write_begin(&election->write, election->registry);
        registry_write_if_created_at(&election->write, leader_key, election->leader_created);
        registry_write_delete(&election->write, leader_key);
        if (registry_write_commit(&election->write, on_removed) < 0)
                election_retry_later(election);
}

static bool election_has_stale_record(const Election *election) {
        if (election->leader_created == 0 || election->leader_created == election->fence)
                return false;

        /* A record that does not parse is stale, too: nobody leads, and it blocks any election. */
        return election->is_bad || election->names_us;
}

/* The status is ignored, because the watch reports what the leader's record has become. Until then,
 * the write's comparison would refuse a second write. */
static void on_rewritten(RegistryWrite *write, int, int64_t) {
        Election *election = container_of(write, Election, write);

        if (election->is_closing && election_has_stale_record(election))
                election_remove(election);
        else if (election->fence > 0)
                election_retry_later(election);
        else
                election_reconsider(election);
}

static void election_rewrite(Election *election) {
        registry_write_begin(&election->write, election->registry);
        registry_write_if_modified_at(&election->write, leader_key, election->seen);
        election_put(election, on_rewritten);
}

static void on_grace(LoopTimer *timer) {
        registry_write_cancel(&container_of(timer, Election, grace)->write);
}

static void on_closing(LoopDeferred *deferred) {
        Election *election = container_of(deferred, Election, closing);

        registry_follow_stop(&election->follow);
        timer_clear(&election->timer);
        timer_clear(&election->grace);
        registry_write_clear(&election->write);
        free(TAKE(election->predecessor));
        free(TAKE(election->standby));
        free(TAKE(election->wanted_standby));
        election->closed(election);
}

static void election_reconsider(Election *election) {
        if (election->fence > 0 &&
            (election->leader_created != election->fence || election->lease == 0))
                election_set_leading(election, 0);

        if (registry_write_is_pending(&election->write) || timer_is_set(&election->timer))
                return;

        if (election->is_closing) {
                loop_defer(election_loop(election), &election->closing);
                return;
        }

        if (!election->is_synced || election->lease == 0)
                return;

        /* Remove it even if we never stand: the record of an earlier run is on the lease that we
         * keep alive, and would keep everybody else from leading. */
        if (election_has_stale_record(election))
                election_remove(election);
        else if (election->fence > 0 &&
                 (election->lease != election->fence_lease ||
                  election->wanted_ttl_s != election->ttl_s ||
                  !streq_optional(election->wanted_standby, election->standby)))
                election_rewrite(election);
        else if (election->leader_created == 0 && !election->is_disabled)
                election_stand_soon(election);
}

static void on_timer(LoopTimer *timer) {
        Election *election = container_of(timer, Election, timer);

        if (election->is_synced && election->leader_created == 0 && election->lease != 0 &&
            !election->is_disabled && !election->is_closing &&
            !registry_write_is_pending(&election->write))
                election_create(election);
        else
                election_reconsider(election);
}

static void on_reset(RegistryFollow *follow) {
        Election *election = container_of(follow, Election, follow);

        election->is_synced = false;
        election->was_listed = false;
}

static void on_record(RegistryFollow *follow, const Record *record) {
        Election *election = container_of(follow, Election, follow);
        const bool has_leader = !record->is_deleted && !record->is_bad;

        /* Ignore an event that is older than what the answer to our own write has reported. */
        if (record->mod_revision < election->seen)
                return;

        if (record->mod_revision > election->seen)
                election_forget_failures(election);
        election->seen = record->mod_revision;
        election->was_listed = true;
        election->leader_created = record->is_deleted ? 0 : record->create_revision;
        election->is_bad = record->is_bad;
        election->names_us = has_leader && streq(record->leader.machine, election->machine);
        if (election->fence > 0 && election->leader_created == election->fence &&
            record->lease != 0)
                election->fence_lease = record->lease;
        if (!record->is_deleted && cluster_ttl_is_valid(record->leader.ttl_s))
                election->ttl_s = record->leader.ttl_s;
        if (has_leader)
                set_text(&election->standby, record->leader.standby);
        /* A standby may see its own leader record before the answer to its write. It must keep its
         * view then, so only another machine's record counts here. */
        if (has_leader && !election->names_us) {
                set_text(&election->predecessor, record->leader.machine);
                election_check_standby(election);
        }
        if (election->is_synced)
                election_reconsider(election);
}

static void on_synced(RegistryFollow *follow) {
        Election *election = container_of(follow, Election, follow);
        const int64_t revision = follow->revision;

        if (!election->was_listed && revision >= election->seen) {
                election->names_us = false;
                election->leader_created = 0;
                election->seen = revision;
        }
        election->listed = revision;
        election->is_synced = true;
        election_reconsider(election);
}

int election_start(Election *election, Registry *registry, const char *machine, bool is_disabled,
                   ElectionFn fn) {
        static const RegistryFollowFns fns = { .on_reset = on_reset,
                                               .on_record = on_record,
                                               .on_synced = on_synced };
        static const RegistryFollowKey key = { .key = { .kind = RECORD_LEADER } };

        *election = (Election){
                .registry = registry,
                .machine = machine,
                .fn = fn,
                .is_disabled = is_disabled,
                .timer.fn = on_timer,
                .grace.fn = on_grace,
                .closing.fn = on_closing,
        };
        return registry_follow_start(registry, &election->follow, &key, 1, &fns);
}

void election_set_disabled(Election *election, bool is_disabled) {
        if (election->is_disabled == is_disabled)
                return;

        election->is_disabled = is_disabled;
        election_check_standby(election);
        if (is_disabled && election->fence > 0)
                election_resign(election);
        else
                election_reconsider(election);
}

void election_set_lease(Election *election, int64_t lease) {
        if (election->lease == lease)
                return;

        election->lease = lease;
        election_forget_failures(election);
        election_reconsider(election);
}

void election_set_ttl(Election *election, uint32_t ttl_s) {
        if (election->wanted_ttl_s == ttl_s)
                return;

        election->wanted_ttl_s = ttl_s;
        election_reconsider(election);
}

void election_set_standby(Election *election, const char *machine) {
        if (streq_optional(election->wanted_standby, machine))
                return;

        set_text(&election->wanted_standby, machine);
        election_reconsider(election);
}

void election_resign(Election *election) {
        election_set_leading(election, 0);
        timer_clear(&election->timer);
        election_reconsider(election);
}

void election_doubt(Election *election) {
        election->is_synced = false;
        registry_follow_restart(&election->follow);
        election_set_leading(election, 0);
}

void election_close(Election *election, void (*closed)(Election *election)) {
        bool is_ours = election->fence > 0;

        assert(!election->is_closing);

        election->is_closing = true;
        election->closed = closed;
        election_set_leading(election, 0);
        election_check_standby(election);
        timer_clear(&election->timer);
        if (registry_write_is_pending(&election->write))
                timer_set_in(election_loop(election), &election->grace,
                             registry_timeout_us(election->registry, true));
        if (is_ours && !registry_write_is_pending(&election->write))
                election_remove(election);
        if (!registry_write_is_pending(&election->write)) {
                timer_clear(&election->timer);
                election_reconsider(election);
        }
}
