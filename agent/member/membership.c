/* SPDX-License-Identifier: Apache-2.0 */

/* The membership of this machine: whether it is a member of the cluster.
 *
 *           JOIN               the TTL changes
 *   OUT ------------> MEMBER --------------------> MOVING
 *    ^                 |  ^                         |  |
 *    |                 |  +----------JOIN-----------+  |
 *    +------DROP-------+--------------DROP-------------+
 *
 * Once we hold a lease, the place of our ID's record says what to do (membership-plan.c):
 *
 *   missing, or on no lease      REGISTER: write it on our lease
 *   on our lease                 JOIN
 *   on an earlier lease of ours  REGISTER: the TTL changed, and the record moves to our lease
 *   on an unknown lease          CLAIM the ID (claim.h). If no other machine has it, REGISTER; if
 *                                one has, COMPLAIN, and wait until it is gone
 *
 * While the store is closed, because its records are being moved, none of this happens.
 *
 * If the TTL changes, the machine moves to a new lease: a lease with the new TTL is granted while
 * the old one is kept, the record is rewritten on it, and then the listener is called; the old
 * lease expires. If the TTL has changed again by then, it moves once more.
 *
 * A new lease has the right TTL from the start, so none is requested before the leader's record has
 * been read. A member moves at once if its configuration changes. If the cluster's TTL changes, each
 * member waits for a random time first, since a move writes all its states again. It then moves right
 * after a renewal: the store has just answered, and the old lease has all its time left for the move.
 *
 * We watch the record, so that we notice its loss even while keep-alives succeed (etcd before
 * 3.4.31 could revoke a lease wrongly). Whoever removed or moved the record, we write it on our
 * lease again. If the lease still exists, that succeeds; otherwise the store refuses the write.
 *
 * If an earlier run had another machine ID, or was in another cluster, its lease is not renewed but
 * revoked (identity-change.h).
 */

#include <unistd.h>

#include "agent/member/lease-file.h"
#include "agent/member/membership-private.h"
#include "lib/base/log.h"
#include "lib/model/cluster-ttl.h"
#include "lib/store/space.h"

constexpr uint64_t MEMBERSHIP_RETRY_US = 750 * US_PER_MS;
/* The store removes an expired lease, and we hear of that, within this time. */
constexpr uint64_t EXPIRY_DELAY_US = 3 * US_PER_S;
/* Machines move to a longer TTL within that TTL. A shorter one is not urgent, so the move
 * waits: a daemon restarted while there was no leader must first learn the cluster's TTL. */
constexpr uint64_t SHORTER_DELAY_US = 180 * US_PER_S;
constexpr uint64_t SHORTER_SPREAD_US = 300 * US_PER_S;

/* The TTL */

static uint32_t wanted_ttl_s(const Membership *membership) {
        const MembershipListener *listener = &membership->listener;
        uint32_t ttl_s = membership->configured_ttl_s;

        if (ttl_s == 0 && listener->cluster_ttl_s)
                ttl_s = listener->cluster_ttl_s(listener->userdata);
        return ttl_s ?: membership->listed_ttl_s ?: CLUSTER_TTL_MIN_S;
}

/* Asks for a lease with the wanted TTL now, unless ours has it. */
static void membership_change_ttl(Membership *membership) {
        const uint32_t ttl_s = wanted_ttl_s(membership);

        membership->next_ttl_s = 0;
        if (membership->lease.wanted_ttl_s == ttl_s)
                return;
        if (membership->state == MEMBERSHIP_MEMBER)
                membership->state = MEMBERSHIP_MOVING;
        lease_set_ttl(&membership->lease, ttl_s);
}

void membership_prepare_grant(Membership *membership) {
        if (!membership->lease.is_proven &&
            (membership->view != MEMBERSHIP_VIEW_OPEN || membership->lease.wanted_ttl_s > 0))
                membership_change_ttl(membership);
}

static uint64_t move_delay_us(const Membership *membership, uint32_t ttl_s) {
        const int64_t held_s = membership->lease.wanted_ttl_s;
        Env *env = loop_env(membership->loop);

        /* Move at once if agent_ttl is set, or was set when an earlier run got this lease. */
        if (membership->configured_ttl_s > 0 || !cluster_ttl_is_valid((uint64_t)held_s))
                return 0;
        return ttl_s > held_s ? env_random_below(env, (uint64_t)ttl_s * US_PER_S)
                              : SHORTER_DELAY_US + env_random_below(env, SHORTER_SPREAD_US);
}

/* The lease was renewed: plans the move to the wanted TTL, or begins it. */
static void membership_follow_ttl(Membership *membership) {
        const uint64_t now_us = loop_now_us(membership->loop);
        const uint32_t ttl_s = wanted_ttl_s(membership);

        if (ttl_s == membership->lease.wanted_ttl_s || membership->state != MEMBERSHIP_MEMBER ||
            membership->why_closed || membership->record.is_leaving) {
                membership->next_ttl_s = 0;
                return;
        }
        if (ttl_s != membership->next_ttl_s) {
                membership->next_ttl_s = ttl_s;
                membership->move_us = now_us + move_delay_us(membership, ttl_s);
        }
        if (now_us >= membership->move_us && membership->view == MEMBERSHIP_VIEW_COMPLETE)
                membership_change_ttl(membership);
}

/* We have joined on the lease that we hold: remembers its TTL, and logs a change. */
static void membership_note_ttl(Membership *membership) {
        const int64_t before_s = membership->up_ttl_s ?: CLUSTER_TTL_MIN_S;

        membership->up_ttl_s = (uint32_t)membership->lease.ttl_s;
        if (membership->configured_ttl_s == 0 && membership->up_ttl_s != before_s)
                log_line(
                        LOG_INFO,
                        "This machine counts as lost after %u s without a heartbeat (agent_ttl=auto)",
                        membership->up_ttl_s);
}

uint64_t membership_ttl_us(const Membership *membership) {
        return (uint64_t)(membership->up_ttl_s ?: wanted_ttl_s(membership)) * US_PER_S;
}

uint64_t membership_longest_ttl_us(const Membership *membership) {
        const uint32_t ttl_s = wanted_ttl_s(membership);

        return (uint64_t)(ttl_s > membership->up_ttl_s ? ttl_s : membership->up_ttl_s) * US_PER_S;
}

static void membership_keep_lease(const Membership *membership) {
        int r;

        if (!membership->lease_path || membership->record.is_leaving)
                return;

        r = lease_file_write(membership->lease_path, membership->up_lease, membership->machine,
                             registry_prefix(membership->registry));
        if (r < 0)
                log_line(
                        LOG_WARNING,
                        "Cannot keep the lease in %s: %s; after a restart this machine will take a moment longer to rejoin",
                        membership->lease_path, strerror(-r));
}

/* Joining and dropping out */

/* Tells the listener until when the lease that we are registered on is certain to be valid. */
static void membership_set_valid(Membership *membership) {
        membership->valid_until_us = membership->lease.valid_until_us;
        membership->listener.on_kept(membership->valid_until_us,
                                     (uint64_t)membership->lease.ttl_s * US_PER_S,
                                     membership->listener.userdata);
}

/* We are registered on the lease we hold, for the first time or after moving from another lease. */
static void membership_join(Membership *membership) {
        LogSubject subject = { .machine = membership->machine };
        int64_t lease = membership->lease.id, revision = membership->revision;

        if (membership_is_member(membership) && membership->up_lease == lease)
                return;

        if (revision < membership->identity_change.revision)
                revision = membership->identity_change.revision;

        log_about(
                LOG_INFO, &subject,
                membership_is_member(membership)
                        ? "This machine stays a member of the cluster as %s, on a lease with another TTL"
                        : "This machine is a member of the cluster as %s",
                membership->machine);
        /* If the TTL has changed again, this lease, too, is being replaced. */
        membership->state = membership->lease.is_changing ? MEMBERSHIP_MOVING : MEMBERSHIP_MEMBER;
        membership->up_lease = lease;
        membership_note_ttl(membership);
        membership_keep_lease(membership);
        membership->listener.on_up(lease, revision, membership->listener.userdata);
        membership_set_valid(membership);
}

void membership_drop(Membership *membership, const char *why) {
        LogSubject subject = { .machine = membership->machine };

        membership->state = MEMBERSHIP_OUT;
        claim_lapse(&membership->claim);
        log_about(
                LOG_WARNING, &subject,
                "This machine is not a member of the cluster any more: %s. Its units keep running, except Exclusive ones",
                why);
        membership->listener.on_down(membership->listener.userdata);
}

static void membership_retry_later(Membership *membership) {
        timer_set_in(membership->loop, &membership->retry,
                     registry_retry_us(membership->registry, MEMBERSHIP_RETRY_US));
}

static void on_retry(LoopTimer *timer) {
        membership_reconsider(container_of(timer, Membership, retry));
}

static void on_registered(RegistryWrite *write, int status, int64_t revision) {
        Membership *membership = container_of(write, Membership, write);

        if (membership->state == MEMBERSHIP_STOPPED)
                return;

        /* The watch may have reported later changes of the record before this answer. */
        if (status == 0 && revision >= membership->seen) {
                membership->revision = membership->seen = revision;
                membership->record_lease = membership->sent_lease;
                membership->stored_version = membership->sent_version;
        }
        if (status == REGISTRY_E_NO_LEASE)
                lease_renounce(&membership->lease);

        if (status == 0 || status == REGISTRY_E_NO_LEASE || status == -ECANCELED)
                membership_reconsider(membership);
        else if (status == REGISTRY_E_CONFLICT || status == REGISTRY_E_UNKNOWN)
                membership_read_again(membership);
        else {
                log_line(LOG_WARNING, "Cannot register this machine, trying again: %s",
                         registry_outcome_to_string(status));
                membership_retry_later(membership);
        }
}

static void membership_register(Membership *membership) {
        RecordKey key = { .kind = RECORD_MACHINE, .machine = membership->machine };
        MachineRecord record = membership->record;

        record.ttl_s = (uint32_t)membership->lease.ttl_s;
        membership->sent_lease = membership->lease.id;
        membership->sent_version = membership->version;
        registry_write_begin(&membership->write, membership->registry);
        registry_write_if_open(&membership->write);
        registry_write_if_modified_at(&membership->write, key, membership->revision);
        registry_write_put(&membership->write,
                           &(Record){ key, .lease = membership->lease.id, .machine = record });
        if (registry_write_commit(&membership->write, on_registered) < 0)
                membership_retry_later(membership);
}

static void membership_complain(Membership *membership) {
        LogSubject subject = { .machine = membership->machine };

        if (membership->logged_revision == membership->revision)
                return;

        membership->logged_revision = membership->revision;
        log_about(
                LOG_ERR, &subject,
                "Another machine, %s, is in the cluster with this machine's ID %s: this one (host name %s, address %s) stays out. If both were made from one image, give the clone an ID of its own: " MACHINE_NEW_ID_COMMAND,
                membership_id_conflict(membership), membership->machine,
                membership->record.hostname ?: "-", membership->record.address ?: "-");
}

/* Remembers our recent leases: the record, or a late watch event, may still be on one of them. */
static void membership_note_lease(Membership *membership, int64_t lease) {
        int64_t *leases = membership->leases;

        if (lease == leases[0])
                return;
        memmove(&leases[1], &leases[0], (MEMBERSHIP_LEASES - 1) * sizeof(leases[0]));
        leases[0] = lease;
}

MembershipPlace membership_place(const Membership *membership) {
        int64_t lease = membership->record_lease;

        if (membership->revision == 0 || lease == 0)
                return MEMBERSHIP_PLACE_NONE;
        if (lease == membership_held_lease(membership))
                return MEMBERSHIP_PLACE_HELD;
        if (lease == membership->up_lease)
                return MEMBERSHIP_PLACE_LAST;
        for (size_t i = 0; i < MEMBERSHIP_LEASES; i++)
                if (lease == membership->leases[i])
                        return MEMBERSHIP_PLACE_EARLIER;
        return MEMBERSHIP_PLACE_UNKNOWN;
}

/* The longest TTL that the unknown lease of our ID's record may have. */
static uint64_t other_ttl_us(const Membership *membership) {
        const int64_t own_s = membership->lease.ttl_s, other_s = membership->other.ttl_s;

        return (uint64_t)(own_s > other_s ? own_s : other_s) * US_PER_S;
}

static void membership_claim(Membership *membership) {
        if (claim_ask(&membership->claim, &membership->other, membership->revision,
                      membership->record_lease, membership->lease.id, other_ttl_us(membership)) < 0)
                membership_retry_later(membership);
}

static MembershipStep membership_next_step(const Membership *membership) {
        int64_t lease = membership_held_lease(membership);
        const MembershipSituation situation = {
                .state = membership->state,
                .place = membership_place(membership),
                .claim = membership->claim.state,
                .has_lease = lease != 0,
                .is_replaced = lease != membership->up_lease,
                .is_shorter = membership->lease.valid_until_us < membership->valid_until_us,
                .is_valid = env_now_us(loop_env(membership->loop)) < membership->valid_until_us,
                .is_known = membership->view == MEMBERSHIP_VIEW_COMPLETE,
                .is_stored = membership->stored_version == membership->version,
                .is_full = store_space(registry_store(membership->registry)).is_full,
                .must_wait = membership->why_closed ||
                             registry_write_is_pending(&membership->write) ||
                             timer_is_set(&membership->retry),
        };

        return membership_plan(&situation);
}

void membership_reconsider(Membership *membership) {
        MembershipStep step = membership_next_step(membership);

        membership_prepare_grant(membership);
        if (step == MEMBERSHIP_STEP_DROP) {
                membership_drop(membership, membership->claim.state == CLAIM_REFUSED
                                                    ? "another machine has its ID"
                                                    : "its lease has ended");
                step = membership_next_step(membership);
        }
        if (step == MEMBERSHIP_STEP_NONE ||
            identity_change_must_wait(&membership->identity_change, step == MEMBERSHIP_STEP_JOIN))
                return;

        if (step == MEMBERSHIP_STEP_CLAIM)
                membership_claim(membership);
        else if (step == MEMBERSHIP_STEP_COMPLAIN)
                membership_complain(membership);
        else if (step == MEMBERSHIP_STEP_REGISTER)
                membership_register(membership);
        else
                membership_join(membership);
        if (step == MEMBERSHIP_STEP_JOIN && membership->stored_version != membership->version &&
            membership->state != MEMBERSHIP_STOPPED)
                membership_retry_later(membership);
}

static void on_identity_change(IdentityChange *identity_change) {
        membership_reconsider(container_of(identity_change, Membership, identity_change));
}

/* The claim has a result, or could not be made. */
static void on_claim(Claim *claim) {
        Membership *membership = container_of(claim, Membership, claim);

        if (claim->state == CLAIM_NONE) {
                membership_read_again(membership);
                membership_retry_later(membership);
        } else
                membership_reconsider(membership);
}

/* The lease */

/* Retries continue every second or so, so each cause is logged once, and then the recovery. An
 * unreachable store is logged by whoever watches the connection. */
static void membership_note_failure(Membership *membership, int status) {
        unsigned cause = 1U << (status > 0 ? status : 0);

        if (membership->logged_causes & cause)
                return;

        membership->logged_causes |= cause;
        log_line(status == STORE_E_UNREACHABLE ? LOG_DEBUG : LOG_WARNING,
                 "Cannot get or renew a lease, still trying: %s", store_outcome_to_string(status));
}

static void membership_note_success(Membership *membership) {
        if (membership->logged_causes == 0)
                return;

        log_line(membership->logged_causes == 1U << STORE_E_UNREACHABLE ? LOG_DEBUG : LOG_NOTICE,
                 "The lease is held and renewed again");
        membership->logged_causes = 0;
}

static void on_lease(Lease *lease, LeaseEvent event) {
        Membership *membership = container_of(lease, Membership, lease);

        registry_note_revision(membership->registry, lease->revision);
        switch (event) {
        case LEASE_HELD:
                membership_note_lease(membership, lease->id);
                membership_note_success(membership);
                membership_reconsider(membership);
                break;
        case LEASE_LOST:
                membership_reconsider(membership);
                break;
        case LEASE_FAILED:
                membership_note_failure(membership, lease->status);
                /* Reschedule a due TTL change, or all machines would move when the store returns. */
                if (membership->move_us <= loop_now_us(membership->loop))
                        membership->next_ttl_s = 0;
                break;
        case LEASE_KEPT:
                membership->n_defences = 0;
                if (!lease->is_changing)
                        membership_note_success(membership);
                if (membership_is_member(membership) && membership->up_lease == lease->id)
                        membership_set_valid(membership);
                else
                        membership_reconsider(membership);
                membership_follow_ttl(membership);
                break;
        }
}

/* Public interface */

/* Stores a copy of `record`, and raises `version` if it differs. On error, nothing changes. */
static int membership_configure(Membership *membership, const MachineRecord *record,
                                uint64_t ttl_us) {
        _cleanup_(machine_record_done) MachineRecord copy = { 0 };
        char *json;
        int r;

        r = machine_record_copy(record, &copy);
        copy.has_auto_ttl = ttl_us == 0;
        if (r == 0)
                r = machine_record_encode(&copy, &json);
        if (r < 0)
                return r;

        membership->version += !streq_optional(membership->json, json);
        machine_record_done(&membership->record);
        free(membership->json);
        membership->record = copy;
        membership->json = json;
        membership->configured_ttl_s = (uint32_t)((ttl_us + US_PER_S - 1) / US_PER_S);
        copy = (MachineRecord){ 0 };
        return 0;
}

/* Takes over the lease of an earlier run, or begins the change from its identity. */
static void membership_recall(Membership *membership, uint64_t guarded_until_us) {
        EarlierRun run = { 0 };

        if (membership->lease_path)
                run = lease_file_read(membership->lease_path, membership->machine,
                                      registry_prefix(membership->registry));
        membership->leases[0] = run.is_foreign ? 0 : run.lease;
        identity_change_init(&membership->identity_change, membership->registry,
                             membership->machine, &run, guarded_until_us, on_identity_change);
}

/* If an earlier run's lease has another TTL than agent_ttl, it is dropped at once. But if the guard of
 * Exclusive units relies on it for longer than a new lease would last, we resume it and move later. */
static void membership_start_lease(Membership *membership, uint64_t guarded_until_us) {
        const int64_t ttl_s = membership->configured_ttl_s;
        const bool is_relied_on = guarded_until_us >
                                  loop_now_us(membership->loop) + (uint64_t)ttl_s * US_PER_S;

        lease_start(&membership->lease, registry_store(membership->registry), membership->loop,
                    is_relied_on ? 0 : ttl_s, membership->leases[0], on_lease);
        if (ttl_s > 0)
                lease_set_ttl(&membership->lease, ttl_s);
}

static void on_leaving(LoopDeferred *deferred) {
        Membership *membership = container_of(deferred, Membership, leaving);

        membership->left(membership->left_userdata);
}

int membership_new(Membership **ret_membership, Registry *registry,
                   const MembershipOptions *options, const MembershipListener *listener) {
        _cleanup_(membership_freep) Membership *membership = calloc(1, sizeof(*membership));
        const RegistryFollowKey keys[] = {
                { .key = { .kind = RECORD_MACHINE, .machine = options->machine } },
                { .key = { .kind = RECORD_CLOSED } },
                /* `origin` is written before the store is opened, so it need not be watched. */
                { .key = { .kind = RECORD_ORIGIN }, .is_list_only = true },
                /* Gives the TTL for the first lease; the election's watch of it may be slower. */
                { .key = { .kind = RECORD_LEADER }, .is_list_only = true },
        };
        const size_t n_keys = ELEMENTSOF(keys) - (options->ttl_us > 0);
        int r;

        if (!membership)
                return -ENOMEM;

        membership->registry = registry;
        membership->loop = registry_loop(registry);
        membership->listener = *listener;
        membership->retry.fn = on_retry;
        membership->leaving.fn = on_leaving;
        if (text_copy(options->machine, &membership->machine) < 0 ||
            text_copy(options->lease_path, &membership->lease_path) < 0)
                return -ENOMEM;
        r = membership_configure(membership, options->record, options->ttl_us);
        if (r < 0)
                return r;

        claim_init(&membership->claim, registry, membership->machine, on_claim);
        membership_recall(membership, options->guarded_until_us);
        r = registry_follow_start(registry, &membership->follow, keys, n_keys,
                                  &membership_follow_fns);
        if (r < 0)
                return r;
        membership_start_lease(membership, options->guarded_until_us);
        *ret_membership = TAKE(membership);
        return 0;
}

int membership_update(Membership *membership, const MachineRecord *record, uint64_t ttl_us) {
        const unsigned before = membership->version;
        const uint32_t before_ttl_s = membership->configured_ttl_s;
        int r = membership_configure(membership, record, ttl_us);

        if (r < 0)
                return r;

        if (membership->configured_ttl_s != before_ttl_s)
                membership_change_ttl(membership);
        if (membership->lease_path && record->is_leaving)
                (void)unlink(membership->lease_path);
        if (membership->version != before)
                membership_reconsider(membership);
        return 0;
}

int64_t membership_lease(const Membership *membership) {
        return membership_is_member(membership) ? membership->up_lease : 0;
}

int64_t membership_held_lease(const Membership *membership) {
        return membership->lease.is_proven ? membership->lease.id : 0;
}

const char *membership_id_conflict(const Membership *membership) {
        if (membership->claim.state != CLAIM_REFUSED)
                return NULL;
        return membership->other_name ?: "(unknown)";
}

/* A refusal alone is no proof: it may be due to a late write from before this machine's last boot. But
 * nobody renews the lease of that boot. Only time in which the store has answered us counts. */
bool membership_is_clone(const Membership *membership) {
        const uint64_t ttl_us = (uint64_t)membership->lease.ttl_s * US_PER_S;
        const bool has_had_id = membership->up_lease != 0 && !membership->claim.has_yielded;

        return !has_had_id && membership->claim.state == CLAIM_REFUSED &&
               membership->view == MEMBERSHIP_VIEW_COMPLETE &&
               membership->lease.valid_until_us > membership->claim.refused_us +
                                                          other_ttl_us(membership) +
                                                          EXPIRY_DELAY_US + ttl_us;
}

bool membership_is_set_back(const Membership *membership) {
        return membership->view == MEMBERSHIP_VIEW_SET_BACK;
}

bool membership_was_set_back(const Membership *membership) {
        return membership->identity_change.run.was_set_back;
}

bool membership_was_restored_in_place(const Membership *membership) {
        const EarlierRun *run = &membership->identity_change.run;

        return run->was_set_back && run->epoch == registry_epoch(membership->registry);
}

uint64_t membership_alone_us(const Membership *membership) {
        return membership->claim.alone_us;
}

const char *membership_why_closed(const Membership *membership) {
        return membership->why_closed;
}

void membership_renew_early(Membership *membership) {
        lease_renew_early(&membership->lease);
}

void membership_stop(Membership *membership) {
        membership->state = MEMBERSHIP_STOPPED;
        timer_clear(&membership->retry);
        claim_stop(&membership->claim);
        identity_change_stop(&membership->identity_change);
        lease_stop(&membership->lease);
        registry_follow_stop(&membership->follow);
        registry_write_cancel(&membership->write);
}

static void on_revoked(StoreRequest *request, int status, const StoreReply *) {
        Membership *membership = container_of(request, Membership, revoke);

        if (status == 0 && membership->lease_path)
                (void)unlink(membership->lease_path);
        if (status != 0 && status != STORE_E_NO_LEASE)
                log_line(LOG_WARNING,
                         "Cannot end the lease of this machine: %s; it will expire by itself",
                         store_outcome_to_string(status));
        membership->left(membership->left_userdata);
}

void membership_leave(Membership *membership, void (*left)(void *userdata), void *userdata) {
        int64_t lease = membership->lease.id;

        membership_stop(membership);
        membership->left = left;
        membership->left_userdata = userdata;
        if (lease == 0 ||
            store_lease_revoke(registry_store(membership->registry), &membership->revoke, lease,
                               STORE_CALL_TIMEOUT_US, on_revoked) < 0)
                loop_defer(membership->loop, &membership->leaving);
}

Membership *membership_free(Membership *membership) {
        if (!membership)
                return NULL;

        registry_write_clear(&membership->write);
        claim_done(&membership->claim);
        identity_change_done(&membership->identity_change);
        machine_record_done(&membership->record);
        machine_record_done(&membership->other);
        free(membership->json);
        free(membership->why_closed);
        free(membership->other_name);
        free_text(membership->machine);
        free_text(membership->lease_path);
        free(membership);
        return NULL;
}
