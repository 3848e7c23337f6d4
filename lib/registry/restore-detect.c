/* SPDX-License-Identifier: Apache-2.0 */

/* Detects whether the store still has the history that the registry knows, by means of one witness.
 *
 * A store that was emptied or restored from a snapshot has a different history: changes made after
 * the snapshot are missing, and their revisions are assigned to other changes. Trusting it would
 * stop every unit that it does not know.
 *
 * A revision is only a number, which any other history reaches eventually. What another history
 * does not have is the same change at the same revision. So the registry remembers the newest
 * change that the store has reported, the witness. When a store reconnects, the registry reads the
 * witness's key as of that revision:
 *
 *     put at r:      at r the key has the modification revision r
 *     deleted at r:  at r it is absent, and at r - 1 it is there
 *
 * If r has been compacted, this cannot be checked, and the store is trusted unless its revision is
 * too low. etcd compacts what is older than about an hour, so in most cases this is the same store
 * after a quiet period. It is also how an operator restores a store that clients should accept as
 * it is (`etcdutl snapshot restore --bump-revision --mark-compacted`, `fleetd store restore`).
 *
 * A store found below the newest revision seen has lost changes, of which this registry may have
 * known only the revision. It is not trusted again until it confirms a witness above the revision
 * at which it was found. So the right store is trusted again after clients were connected to a
 * wrong one.
 *
 * Before all that, a machine that has joined by token reads the epoch in the record `cluster`. A
 * store with a lower epoch has been replaced by a restore. That store is asked again from time to
 * time, since records may be on their way into it. A higher epoch is accepted only by a registry
 * that has not yet trusted any store.
 *
 * The first witness may be that of an earlier run (registry_expect()). It counts only in a store
 * with the same `origin`. A higher `origin` means that the records have been moved since. A store
 * with a lower `origin` is asked again, as for a lower epoch.
 *
 * Revisions in answers to reads are those of the whole store. No member of etcd answers from its
 * own state alone, because linearizable reads wait for the others.
 */

#include <sys/param.h>

#include "lib/registry/private.h"
#include "lib/store/load.h"

constexpr uint64_t CHECK_RETRY_US = 500 * US_PER_MS;
constexpr uint64_t EPOCH_RETRY_US = 3 * US_PER_S;

/* The reads of a check, in their order. */
typedef enum CheckStep {
        CHECK_EPOCH,  /* read the record `cluster` */
        CHECK_ORIGIN, /* read the record `origin` */
        CHECK_THEN,   /* read the key at the witness's revision */
        CHECK_BEFORE, /* read it at the revision before */
        CHECK_NOW,    /* only learn the store's current revision */
} CheckStep;

/* The pending read of a check. It stays allocated until its callback, even if the registry is gone. */
struct RestoreCheck {
        StoreRequest request;
        Registry *registry; /* borrowed; NULL once the check was dropped */
        CheckStep step;
};

static void set_trusted(Registry *registry, bool is_known) {
        registry->history.state = is_known ? HISTORY_KNOWN : HISTORY_DIVERGED;
        registry->history.is_recalled &= !is_known;
        if (is_known)
                registry_resume_follows(registry);
        else
                registry_restart_follows(registry);
}

static void set_diverged(Registry *registry, int64_t now, int64_t lost) {
        registry->history.now = now;
        registry->history.lost = lost;
        set_trusted(registry, false);
}

void restore_detect_found_low(Registry *registry, int64_t revision) {
        registry->history.low = revision;
        set_diverged(registry, revision, registry->history.seen);
}

/* Does the answer match the witness? */
static bool check_matches(const RestoreDetector *history, CheckStep step, const StoreReply *reply) {
        if (step != CHECK_THEN)
                return step != CHECK_BEFORE || reply->n_kvs > 0;
        if (history->is_deletion)
                return reply->n_kvs == 0;
        return reply->n_kvs > 0 && reply->kvs[0].mod_revision == history->revision;
}

static void check_conclude(Registry *registry, CheckStep step, const StoreReply *reply) {
        RestoreDetector *history = &registry->history;
        bool is_proven = step != CHECK_NOW && history->revision > history->low;

        if (reply->revision < history->seen)
                restore_detect_found_low(registry, reply->revision);
        else if (!check_matches(history, step, reply))
                set_diverged(registry, reply->revision, history->revision);
        else if (history->low > 0 && !is_proven)
                set_diverged(registry, reply->revision, history->lost);
        else {
                history->low = 0;
                set_trusted(registry, true);
        }
}

static void on_answer(StoreRequest *request, int status, const StoreReply *reply);

static void check_send(Registry *registry, CheckStep step) {
        _cleanup_(freep) RestoreCheck *check = calloc(1, sizeof(*check));
        _cleanup_(buf_done) Buf key = buf_make(REGISTRY_KEY_MAX_BYTES);
        RestoreDetector *history = &registry->history;
        StoreRange range = { .key = store_bytes_of(&history->key), .keys_only = true };
        int r = check ? 0 : -ENOMEM;

        if (step < CHECK_THEN) {
                const RecordKey record = { step == CHECK_EPOCH ? RECORD_CLUSTER : RECORD_ORIGIN };

                r = r ?: record_key_encode(registry, &record, &key);
                range = (StoreRange){ .key = store_bytes_of(&key) };
        } else if (step != CHECK_NOW)
                range.revision = history->revision - (step == CHECK_BEFORE);
        if (r == 0)
                r = store_range(registry->store, &check->request, &range,
                                registry->call_timeout_us + store_allowance_us(registry->store),
                                on_answer);
        if (r < 0) {
                timer_set_in(registry->loop, &history->retry, CHECK_RETRY_US);
                return;
        }
        check->registry = registry;
        check->step = step;
        history->check = TAKE(check);
}

/* Reads the epoch or the origin into `*number`: 0 without a record, unchanged if the record is bad. */
static int read_number(Registry *registry, const StoreReply *reply, uint64_t *number) {
        Record record;
        int r;

        if (reply->n_kvs == 0) {
                *number = 0;
                return 0;
        }
        r = record_decode(registry, reply->kvs, false, false, &record);
        if (r < 0)
                return r;
        if (!record.is_bad)
                *number = record.key.kind == RECORD_CLUSTER ? record.cluster.epoch
                                                            : record.origin.revision;
        record_done(&record);
        return 0;
}

static void forget_witness(RestoreDetector *history) {
        history->low = history->seen = history->revision = 0;
        history->is_recalled = false;
}

/* Continues with the first step after `last` that applies. */
static void check_witness(Registry *registry, CheckStep last) {
        if (registry->history.revision == 0)
                set_trusted(registry, registry->history.low == 0);
        else if (registry->history.is_recalled && last < CHECK_ORIGIN)
                check_send(registry, CHECK_ORIGIN);
        else
                check_send(registry, CHECK_THEN);
}

static void check_origin(Registry *registry, const StoreReply *reply) {
        RestoreDetector *history = &registry->history;
        const uint64_t base = (uint64_t)history->recalled_base;
        uint64_t origin = base;
        const int r = read_number(registry, reply, &origin);

        if (r == 0 && origin >= base) {
                if (origin > base)
                        forget_witness(history);
                check_witness(registry, CHECK_ORIGIN);
                return;
        }
        timer_set_in(registry->loop, &history->retry, EPOCH_RETRY_US);
        if (r == 0 && history->state != HISTORY_DIVERGED)
                set_diverged(registry, reply->revision, history->revision);
}

static void check_epoch(Registry *registry, const StoreReply *reply) {
        RestoreDetector *history = &registry->history;

        history->store_epoch = history->epoch;
        if (read_number(registry, reply, &history->store_epoch) < 0) {
                timer_set_in(registry->loop, &history->retry, CHECK_RETRY_US);
        } else if (history->store_epoch < history->epoch ||
                   (history->store_epoch > history->epoch &&
                    history->epoch_state == EPOCH_ACCEPTED)) {
                timer_set_in(registry->loop, &history->retry, EPOCH_RETRY_US);
                if (history->state != HISTORY_DIVERGED || history->store_epoch > history->epoch)
                        set_diverged(registry, reply->revision, history->seen);
        } else {
                if (history->store_epoch > history->epoch)
                        forget_witness(history);
                history->epoch = history->store_epoch;
                history->epoch_state = EPOCH_ACCEPTED;
                check_witness(registry, CHECK_EPOCH);
        }
}

static void on_answer(StoreRequest *request, int status, const StoreReply *reply) {
        _cleanup_(freep) RestoreCheck *check = container_of(request, RestoreCheck, request);
        Registry *registry = check->registry;
        const CheckStep step = check->step;

        if (!registry)
                return;

        registry->history.check = NULL;
        if (status == -ECANCELED)
                return; /* the store is closing */
        /* Watchers wait for the check and then need a fresh revision, so postpone by starting over. */
        if (store_postpone(registry->store, &registry->history.retry))
                return;
        if (status == 0)
                registry->history.now = reply->revision;
        /* If the revision is compacted, or in the future, ask for the store's current one. */
        if (status == STORE_E_COMPACTED && (step == CHECK_THEN || step == CHECK_BEFORE))
                check_send(registry, CHECK_NOW);
        else if (status != 0)
                timer_set_in(registry->loop, &registry->history.retry,
                             store_retry_us(registry->store, 2 * CHECK_RETRY_US));
        else if (step == CHECK_EPOCH)
                check_epoch(registry, reply);
        else if (step == CHECK_ORIGIN)
                check_origin(registry, reply);
        else if (step == CHECK_THEN && registry->history.is_deletion && reply->n_kvs == 0)
                check_send(registry, CHECK_BEFORE);
        else
                check_conclude(registry, step, reply);
}

static void check_begin(Registry *registry) {
        if (registry->history.epoch_state == EPOCH_UNCHECKED)
                check_witness(registry, CHECK_EPOCH);
        else
                check_send(registry, CHECK_EPOCH);
}

static void on_retry(LoopTimer *timer) {
        Registry *registry = container_of(timer, Registry, history.retry);

        if (!store_postpone(registry->store, timer))
                check_begin(registry);
}

static void check_drop(RestoreDetector *history) {
        RestoreCheck *check = TAKE(history->check);

        timer_clear(&history->retry);
        if (check) {
                check->registry = NULL;
                store_cancel(&check->request);
        }
}

void restore_detect_on_connection(Registry *registry, bool is_connected) {
        RestoreDetector *history = &registry->history;

        check_drop(history);
        if (history->revision == 0 && history->epoch_state == EPOCH_UNCHECKED)
                return;

        history->state = HISTORY_UNCLEAR;
        registry_pause_follows(registry);
        if (is_connected)
                check_begin(registry);
}

bool restore_detect_is_trusted(const Registry *registry) {
        return registry->history.state == HISTORY_KNOWN;
}

void registry_note_revision(Registry *registry, int64_t revision) {
        RestoreDetector *history = &registry->history;

        if (history->state == HISTORY_KNOWN && history->seen < revision)
                history->seen = revision;
}

int64_t registry_newest_revision(const Registry *registry) {
        return registry->history.seen;
}

void restore_detect_note_change(Registry *registry, StoreBytes key, int64_t revision,
                                bool is_deletion) {
        RestoreDetector *history = &registry->history;

        if (history->state != HISTORY_KNOWN || revision <= history->revision)
                return;

        registry_note_revision(registry, revision);
        buf_clear(&history->key);
        /* If there is no memory for the key, there is no witness until the next change. */
        history->revision = buf_append(&history->key, key.data, key.n_bytes) == 0 ? revision : 0;
        history->is_deletion = is_deletion;
}

RegistryWitness registry_witness(const Registry *registry) {
        const RestoreDetector *history = &registry->history;

        return (RegistryWitness){ registry_base(registry), history->revision, history->is_deletion,
                                  history->key.data };
}

int registry_expect(Registry *registry, const RegistryWitness *witness) {
        RestoreDetector *history = &registry->history;
        const int r = buf_append_string(&history->key, witness->key);

        if (r < 0)
                return r;
        history->revision = history->seen = witness->revision;
        history->is_deletion = witness->is_deletion;
        history->is_recalled = true;
        history->recalled_base = witness->base;
        restore_detect_on_connection(registry, true);
        return 0;
}

void registry_check_epoch(Registry *registry, uint64_t known) {
        RestoreDetector *history = &registry->history;

        history->epoch = history->store_epoch = known;
        history->epoch_state = EPOCH_GIVEN;
        /* Check now: the client connects only for a request, and all others wait for this one. */
        restore_detect_on_connection(registry, true);
}

uint64_t registry_epoch(const Registry *registry) {
        return registry->history.epoch;
}

int64_t registry_epoch_base(const Registry *registry) {
        const uint64_t max = (UINT64_C(1) << 52) / REGISTRY_EPOCH_REVISIONS; /* must fit in JSON */

        return (int64_t)MIN(registry->history.epoch, max) * REGISTRY_EPOCH_REVISIONS;
}

uint64_t registry_next_epoch(uint64_t former, uint64_t revision, uint64_t now_s) {
        const uint64_t known = MAX(former, revision / REGISTRY_EPOCH_REVISIONS);

        return MAX(known + 1, now_s);
}

uint64_t registry_store_epoch(const Registry *registry) {
        return registry->history.store_epoch;
}

bool registry_awaits_epoch(const Registry *registry) {
        return registry->history.epoch_state == EPOCH_GIVEN;
}

void restore_detect_init(Registry *registry) {
        registry->history = (RestoreDetector){ .key = buf_make(REGISTRY_KEY_MAX_BYTES),
                                               .retry.fn = on_retry };
}

void restore_detect_done(Registry *registry) {
        check_drop(&registry->history);
        buf_done(&registry->history.key);
}
