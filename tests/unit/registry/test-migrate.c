/* SPDX-License-Identifier: Apache-2.0 */

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>

#include "lib/registry/migrate.h"
#include "tests/fakes/store-memory.h"
#include "tests/unit/fault.h"

/* Copying records between two stores in memory. The loop uses the real clock, since a copy runs the
 * loop itself. test-membership.c checks that daemons wait for it. */

enum { SIDES = 2 };

typedef struct Fixture {
        Loop *loop;
        MemoryStore *memory[SIDES];
        Store *stores[SIDES];
        RegistryMigrateReport report;
        Diag diag;
} Fixture;

static const char *const names[SIDES] = { "the one", "the other" };

static void set_up(Fixture *f) {
        *f = (Fixture){ 0 };
        ck_assert_int_eq(loop_new(&f->loop, env_system()), 0);
        for (size_t i = 0; i < SIDES; i++) {
                ck_assert_int_eq(memory_store_new(&f->memory[i], f->loop), 0);
                ck_assert_int_eq(store_memory_new(&f->stores[i], f->memory[i], f->loop), 0);
        }
}

static void on_closed(Store *, void *userdata) {
        loop_exit(userdata, 0);
}

static void tear_down(Fixture *f) {
        for (size_t i = 0; i < SIDES; i++) {
                store_close(f->stores[i], on_closed, f->loop);
                ck_assert_int_eq(loop_run(f->loop), 0);
                (void)store_free(f->stores[i]);
                (void)memory_store_free(f->memory[i]);
        }
        (void)loop_free(f->loop);
}

typedef struct Asked {
        StoreRequest request;
        Loop *loop;
        int64_t number; /* a lease ID, or the number of keys found */
        int64_t lease;  /* of the first key */
} Asked;

static void on_answer(StoreRequest *request, int status, const StoreReply *reply) {
        Asked *asked = container_of(request, Asked, request);

        ck_assert_int_eq(status, 0);
        asked->number = reply->lease ? reply->lease : (int64_t)reply->n_kvs;
        asked->lease = reply->n_kvs > 0 ? reply->kvs->lease : 0;
        loop_exit(asked->loop, 0);
}

static void put(Fixture *f, int side, const char *key, const char *value, int64_t lease) {
        const StoreOp op = { .key = store_bytes(key), .value = store_bytes(value), .lease = lease };
        const StoreTxn txn = { .ops = &op, .n_ops = 1 };
        Asked asked = { .loop = f->loop };

        ck_assert_int_eq(
                store_txn(f->stores[side], &asked.request, &txn, STORE_CALL_TIMEOUT_US, on_answer),
                0);
        ck_assert_int_eq(loop_run(f->loop), 0);
}

static int64_t grant(Fixture *f, int side) {
        Asked asked = { .loop = f->loop };

        ck_assert_int_eq(store_lease_grant(f->stores[side], &asked.request, 30,
                                           STORE_CALL_TIMEOUT_US, on_answer),
                         0);
        ck_assert_int_eq(loop_run(f->loop), 0);
        return asked.number;
}

/* Counts the keys from `key` on, and returns the lease of the first. */
static int64_t count(Fixture *f, int side, const char *key, int64_t *ret_lease) {
        const StoreRange range = { .key = store_bytes(key), .end = store_bytes("/~") };
        Asked asked = { .loop = f->loop };

        ck_assert_int_eq(store_range(f->stores[side], &asked.request, &range, STORE_CALL_TIMEOUT_US,
                                     on_answer),
                         0);
        ck_assert_int_eq(loop_run(f->loop), 0);
        if (ret_lease)
                *ret_lease = asked.lease;
        return asked.number;
}

static bool has(const Fixture *f, int side, const char *key, const char *value) {
        StoreBytes found;

        return memory_store_read(f->memory[side], key, &found) &&
               (!value ||
                (found.n_bytes == strlen(value) && memcmp(found.data, value, found.n_bytes) == 0));
}

static int init_blocking(Fixture *f, int side, BlockingStore *store) {
        *store = (BlockingStore){ f->loop, f->stores[side], names[side] };
        return blocking_init(store, "/fleet");
}

static int copy(Fixture *f, int from, bool moves, bool replaces) {
        const RegistryMigrateOptions options = { "a test", moves, replaces };
        _cleanup_(blocking_done) BlockingStore source = { 0 }, target = { 0 };
        int r = init_blocking(f, from, &source) ?: init_blocking(f, !from, &target);

        f->diag = (Diag){ 0 };
        return r ?: registry_migrate(&source, &target, &options, &f->report, &f->diag);
}

static int open_source(Fixture *f) {
        _cleanup_(blocking_done) BlockingStore source = { 0 };

        return init_blocking(f, 0, &source) ?: registry_open_store(&source, &f->diag);
}

static void expect_refused(const Fixture *f, int r, int expected, const char *words) {
        ck_assert_int_eq(r, expected);
        ck_assert_msg(strstr(f->diag.message, words) != NULL, "no \"%s\" in \"%s\"", words,
                      f->diag.message);
}

static int64_t fill(Fixture *f, int side) {
        int64_t lease = grant(f, side);

        put(f, side, "/fleet/file/aa", "text", 0);
        put(f, side, "/fleet/hold/a.service", "{}", 0);
        put(f, side, "/fleet/unit/a.service", "{}", 0);
        put(f, side, "/fleet/unit/not one of ours", "", 0);
        put(f, side, "/fleet/checkup/ask", "{}", 0);
        put(f, side, "/fleet/engine/leader", "{}", lease);
        put(f, side, "/fleet/report/m/1f", "{}", lease);
        put(f, side, "/fleet/machine/m", "{}", lease);
        put(f, side, "/fleet/state/m/a.service", "{}", lease);
        put(f, side, "/fleet/state/m/b.service", "{}", lease);
        put(f, side, "/elsewhere", "", 0);
        put(f, side, "/fleetx", "", 0);
        return lease;
}

/* All lasting records are copied, with a note of where they came from; nothing else is. The source
 * stays open and keeps its records. */
START_TEST(test_registry_copy) {
        int64_t lease, n;
        Fixture f;

        set_up(&f);
        lease = fill(&f, 0);
        n = count(&f, 0, "/", NULL);
        ck_assert_int_eq(copy(&f, 0, false, false), 0);
        ck_assert_uint_eq(f.report.n_records, 4);
        ck_assert_uint_eq(f.report.n_machines + f.report.n_states, 0);
        ck_assert_int_eq(f.report.revision, memory_store_revision(f.memory[0]));
        ck_assert_int_eq(count(&f, 1, "/", NULL), 5);
        ck_assert(has(&f, 1, "/fleet/file/aa", "text"));
        ck_assert(has(&f, 1, "/fleet/unit/not one of ours", ""));
        ck_assert(has(&f, 1, "/fleet/origin", NULL));
        ck_assert_int_eq(count(&f, 0, "/", NULL), n);
        ck_assert_int_ne(lease, 0);
        tear_down(&f);
}
END_TEST

/* A move copies leases with their IDs, closes the source and removes its leader's record. */
START_TEST(test_copy_to_move) {
        int64_t lease, found;
        char origin[64];
        Fixture f;

        set_up(&f);
        lease = fill(&f, 0);
        put(&f, 0, "/fleet/endpoint/a/m/a.service", "{}", lease);
        ck_assert_int_eq(copy(&f, 0, true, false), 0);
        (void)count(&f, 1, "/fleet/endpoint/", &found);
        ck_assert_int_eq(found, lease);
        ck_assert_uint_eq(f.report.n_records, 4);
        ck_assert_uint_eq(f.report.n_machines, 1);
        ck_assert_uint_eq(f.report.n_states, 2);
        ck_assert_int_eq(count(&f, 1, "/", NULL), 9);
        (void)count(&f, 1, "/fleet/machine/", &found);
        ck_assert_int_eq(found, lease);
        ck_assert(!has(&f, 1, "/fleet/closed", NULL));
        ck_assert(has(&f, 0, "/fleet/closed",
                      "{\"why\":\"its records are in the other now, or on their way there, copied "
                      "by a test\"}"));
        ck_assert(!has(&f, 0, "/fleet/engine/leader", NULL));
        (void)snprintf(origin, sizeof(origin), "{\"revision\":%" PRId64 "}", f.report.revision);
        ck_assert(has(&f, 1, "/fleet/origin", origin));

        /* And back, replacing what was left there: the revisions add up. */
        put(&f, 1, "/fleet/unit/c.service", "{}", 0);
        memory_store_expire_lease(f.memory[1], lease);
        expect_refused(&f, copy(&f, 1, true, false), -EEXIST, "the one is closed (its records are");
        ck_assert_int_eq(copy(&f, 1, true, true), 0);
        ck_assert_int_eq(count(&f, 0, "/fleet/", NULL), 7); /* including /fleetx */
        ck_assert(has(&f, 0, "/fleet/unit/c.service", NULL));
        ck_assert(has(&f, 0, "/elsewhere", NULL));
        ck_assert(has(&f, 0, "/fleetx", NULL));
        (void)sscanf(origin, "{\"revision\":%" SCNd64 "}", &found);
        (void)snprintf(origin, sizeof(origin), "{\"revision\":%" PRId64 "}",
                       found + f.report.revision);
        ck_assert(has(&f, 0, "/fleet/origin", origin));
        tear_down(&f);
}
END_TEST

/* A store that is in use, or may still be needed, is neither overwritten nor copied from. */
START_TEST(test_copy_is_refused) {
        int64_t revision;
        Fixture f;

        set_up(&f);
        (void)fill(&f, 0);
        put(&f, 1, "/fleet/unit/x.service", "{}", 0);
        revision = memory_store_revision(f.memory[1]);
        expect_refused(&f, copy(&f, 0, true, false), -EEXIST, "the other has records already");
        put(&f, 1, "/fleet/machine/x", "{}", 0);
        expect_refused(&f, copy(&f, 0, true, true), -EBUSY, "machines are members");
        ck_assert_int_eq(memory_store_revision(f.memory[1]), revision + 1);
        ck_assert(!has(&f, 0, "/fleet/closed", NULL));

        put(&f, 0, "/fleet/closed", "{\"why\":\"so\"}", 0);
        expect_refused(&f, copy(&f, 0, false, false), -EBUSY, "the one is closed: so");
        tear_down(&f);
}
END_TEST

/* If a copy fails, the target stays closed and the source is opened again. `replaces`
 * repeats the copy. */
START_TEST(test_breaking_off) {
        Fixture f;

        set_up(&f);
        (void)fill(&f, 0);
        memory_store_set_full(f.memory[1], true);
        expect_refused(&f, copy(&f, 0, true, false), -EIO, "cannot close the other");
        memory_store_set_full(f.memory[1], false);

        /* A record too large for any store stops the copy midway. */
        {
                _cleanup_(freep) char *much = calloc(1, STORE_REQUEST_MAX_BYTES);

                ck_assert_int_eq(memory_store_write(f.memory[0], "/fleet/unit/much",
                                                    (StoreBytes){ much, STORE_REQUEST_MAX_BYTES }),
                                 0);
        }
        expect_refused(&f, copy(&f, 0, true, false), -EIO, "cannot write to the other");
        ck_assert(has(&f, 1, "/fleet/closed", NULL));
        ck_assert(!has(&f, 0, "/fleet/closed", NULL));
        expect_refused(&f, copy(&f, 0, true, false), -EEXIST, "the other is closed");
        ck_assert_int_eq(memory_store_write(f.memory[0], "/fleet/unit/much", (StoreBytes){ 0 }), 0);
        ck_assert_int_eq(copy(&f, 0, true, true), 0);
        ck_assert_int_eq(count(&f, 1, "/", NULL), 8);

        /* Opening the source abandons the move. */
        ck_assert_int_eq(open_source(&f), 0);
        ck_assert(!has(&f, 0, "/fleet/closed", NULL));
        expect_refused(&f, open_source(&f), -ENOENT, "the one is open");
        tear_down(&f);
}
END_TEST

static void on_closing(unsigned, const StoreKv *, bool is_deletion, void *userdata) {
        if (!is_deletion)
                memory_store_set_full(userdata, true);
}

/* The target cannot grant a lease at the very point where a transaction has reached its maximum
 * size: the operations collected so far are dropped, and the source is opened again. */
START_TEST(test_no_lease_in_the_middle) {
        enum { N = 100 };
        int64_t lease;
        Fixture f;

        set_up(&f);
        for (int i = 0; i < N; i++) {
                char key[64];

                (void)snprintf(key, sizeof(key), "/fleet/file/%03d", i);
                put(&f, 0, key, "text", 0);
        }
        lease = grant(&f, 0);
        put(&f, 0, "/fleet/machine/m", "{}", lease);
        memory_store_set_observer(f.memory[1], on_closing, f.memory[1]);
        expect_refused(&f, copy(&f, 0, true, false), -EIO, "cannot grant a lease in the other");
        memory_store_set_observer(f.memory[1], NULL, NULL);
        ck_assert_int_eq(count(&f, 1, "/", NULL), 1);
        ck_assert(!has(&f, 0, "/fleet/closed", NULL));

        memory_store_set_full(f.memory[1], false);
        ck_assert_int_eq(copy(&f, 0, true, true), 0);
        ck_assert_int_eq(count(&f, 1, "/", NULL), N + 2);
        tear_down(&f);
}
END_TEST

typedef struct Meanwhile {
        MemoryStore *memory; /* of the source */
        int64_t lease;       /* to expire; 0 = write a lasting record instead */
} Meanwhile;

/* Changes the source as soon as the first record has arrived in the target. */
static void on_change(unsigned, const StoreKv *kv, bool is_deletion, void *userdata) {
        static const char first[] = "/fleet/file/aa";
        const Meanwhile *meanwhile = userdata;

        if (is_deletion || kv->key.n_bytes != strlen(first) ||
            memcmp(kv->key.data, first, strlen(first)) != 0)
                return;
        if (meanwhile->lease)
                memory_store_expire_lease(meanwhile->memory, meanwhile->lease);
        else
                ck_assert_int_eq(memory_store_write(meanwhile->memory, "/fleet/unit/late.service",
                                                    store_bytes("{}")),
                                 0);
}

/* A change made during a copy is reported but does not stop it; in a closed source it does. An
 * expiring lease does not count as a change. */
START_TEST(test_changes_meanwhile) {
        static const struct {
                bool moves, ends_lease;
                int result;
        } rows[] = {
                { false, false, REGISTRY_MIGRATE_E_CHANGED },
                { false, true, 0 },
                { true, false, -EIO },
                { true, true, 0 },
        };

        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                Meanwhile meanwhile = { 0 };
                Fixture f;
                int r;

                set_up(&f);
                meanwhile.lease = fill(&f, 0);
                meanwhile.memory = f.memory[0];
                if (!rows[i].ends_lease)
                        meanwhile.lease = 0;
                memory_store_set_observer(f.memory[1], on_change, &meanwhile);
                r = copy(&f, 0, rows[i].moves, false);
                memory_store_set_observer(f.memory[1], NULL, NULL);
                expect_refused(&f, r, rows[i].result,
                               rows[i].result ? "have changed since revision" : "");
                ck_assert(has(&f, 1, "/fleet/closed", NULL) == (rows[i].result < 0));
                ck_assert(has(&f, 0, "/fleet/closed", NULL) == (rows[i].moves && r == 0));
                ck_assert(has(&f, 1, "/fleet/unit/a.service", NULL));
                tear_down(&f);
        }
}
END_TEST

typedef struct Outage {
        LoopHook hook;
        Store *store;
        StoreFaults faults;
} Outage;

/* The store is in trouble from its first record on... */
static void on_first_record(unsigned, const StoreKv *, bool is_deletion, void *userdata) {
        const Outage *outage = userdata;

        if (!is_deletion && store_stats(outage->store).n_failed[STORE_KIND_TXN] == 0)
                store_memory_set_faults(outage->store, &outage->faults);
}

/* ...until a write has failed. */
static void on_turn(LoopHook *hook) {
        const Outage *outage = container_of(hook, Outage, hook);

        if (store_stats(outage->store).n_failed[STORE_KIND_TXN] > 0)
                store_memory_set_faults(outage->store, &(StoreFaults){ 0 });
}

/* A store that cannot be reached for a moment, as while etcd elects a leader, does not end a copy.
 * Neither does an answer that is lost, even if the write was the one that closes the store. */
START_TEST(test_short_outage) {
        static const StoreFaults rows[] = { { .unreachable_ppm = 1000000 }, { .is_cut = true } };

        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                Outage outage = { .hook.prepare = on_turn, .faults = rows[i] };
                Fixture f;

                set_up(&f);
                (void)fill(&f, 0);
                outage.store = f.stores[1];
                loop_hook_add(f.loop, &outage.hook);
                memory_store_set_observer(f.memory[1], on_first_record, &outage);
                ck_assert_int_eq(copy(&f, 0, false, false), 0);
                memory_store_set_observer(f.memory[1], NULL, NULL);
                loop_hook_remove(&outage.hook);
                ck_assert_uint_gt(store_stats(f.stores[1]).n_failed[STORE_KIND_TXN], 0);
                ck_assert_int_eq(count(&f, 1, "/", NULL), 5);
                tear_down(&f);
        }
}
END_TEST

/* More than one page, and more than one transaction can hold. */
START_TEST(test_copy_many) {
        Fixture f;

        set_up(&f);
        for (int i = 0; i < 2500; i++) {
                char key[64];

                (void)snprintf(key, sizeof(key), "/fleet/unit/u%d.service", i);
                ck_assert_int_eq(memory_store_write(f.memory[0], key, store_bytes("{}")), 0);
        }
        for (int i = 0; i < 8; i++) {
                _cleanup_(freep) char *text = calloc(1, 400000);
                char key[64];

                (void)snprintf(key, sizeof(key), "/fleet/file/f%d", i);
                ck_assert_int_eq(memory_store_write(f.memory[0], key, (StoreBytes){ text, 400000 }),
                                 0);
        }
        ck_assert_int_eq(copy(&f, 0, false, false), 0);
        ck_assert_uint_eq(f.report.n_records, 2508);
        ck_assert_int_eq(count(&f, 1, "/", NULL), 2509);
        tear_down(&f);
}
END_TEST

/* A write by somebody else, in the turn after the first record has arrived in the target. */
typedef struct Rival {
        LoopDeferred write;
        Fixture *f;
        int side;
        const char *key, *value; /* NULL = remove it */
} Rival;

static void on_rival(LoopDeferred *deferred) {
        const Rival *rival = container_of(deferred, Rival, write);
        const StoreBytes value = rival->value ? store_bytes(rival->value) : (StoreBytes){ 0 };

        ck_assert_int_eq(memory_store_write(rival->f->memory[rival->side], rival->key, value), 0);
}

static void on_arrival(unsigned, const StoreKv *kv, bool is_deletion, void *userdata) {
        Rival *rival = userdata;

        if (!is_deletion && memmem(kv->key.data, kv->key.n_bytes, "file/aa", strlen("file/aa")))
                loop_defer(rival->f->loop, &rival->write);
}

/* A record that changes or goes in the source is noticed, and one that comes or goes in the target. */
START_TEST(test_others_write) {
        static const struct {
                const char *key, *value, *words;
                int side, result;
        } rows[] = {
                { "/fleet/hold/a.service", "new", "have changed", 0, REGISTRY_MIGRATE_E_CHANGED },
                { "/fleet/hold/a.service", NULL, "have changed", 0, REGISTRY_MIGRATE_E_CHANGED },
                { "/fleet/closed", NULL, "somebody else opened", 1, -EBUSY },
                { "/fleet/unit/more.service", "{}", "records now", 1, -EIO },
                { "/fleet/hold/a.service", NULL, "records now", 1, -EIO },
        };

        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                Fixture f;
                Rival rival = { { .fn = on_rival }, &f, rows[i].side, rows[i].key, rows[i].value };

                set_up(&f);
                (void)fill(&f, 0);
                memory_store_set_observer(f.memory[1], on_arrival, &rival);
                expect_refused(&f, copy(&f, 0, false, false), rows[i].result, rows[i].words);
                tear_down(&f);
        }
}
END_TEST

/* Every machine takes its own lease along. Other keys with a lease stay behind. */
START_TEST(test_several_leases) {
        int64_t lease, found;
        Fixture f;

        set_up(&f);
        (void)fill(&f, 0);
        lease = grant(&f, 0);
        put(&f, 0, "/fleet/machine/n", "{}", lease);
        put(&f, 0, "/fleet/unknown", "{}", lease);
        ck_assert_int_eq(copy(&f, 0, true, false), 0);
        (void)count(&f, 1, "/fleet/machine/n", &found);
        ck_assert_int_eq(found, lease);
        ck_assert(!has(&f, 1, "/fleet/unknown", NULL));
        tear_down(&f);
}
END_TEST

/* A source that cannot be read is not taken for an empty one. */
START_TEST(test_source_out_of_reach) {
        Fixture f;

        set_up(&f);
        put(&f, 1, "/fleet/unit/a.service", "{}", 0);
        store_memory_set_faults(f.stores[0], &(StoreFaults){ .unreachable_ppm = 1000000 });
        expect_refused(&f, copy(&f, 0, false, true), -EIO, "cannot read the one");
        ck_assert(has(&f, 1, "/fleet/unit/a.service", NULL));
        tear_down(&f);
}
END_TEST

START_TEST(test_history_is_replaced) {
        Fixture f;

        set_up(&f);
        put(&f, 0, "/fleet/history/head", "ours", 0);
        put(&f, 1, "/fleet/history/batch/000000001", "theirs", 0);
        ck_assert_int_eq(copy(&f, 0, false, false), 0);
        ck_assert(has(&f, 1, "/fleet/history/head", "ours"));
        ck_assert(!has(&f, 1, "/fleet/history/batch/000000001", NULL));
        tear_down(&f);
}
END_TEST

/* etcd makes the write that fills it, and refuses it: the source must not stay closed unnoticed. */
START_TEST(test_closing_fills_the_source) {
        Fixture f;

        set_up(&f);
        (void)fill(&f, 0);
        memory_store_fill_after(f.memory[0], 1);
        ck_assert_int_eq(copy(&f, 0, true, false), 0);
        ck_assert(has(&f, 0, "/fleet/closed", NULL));
        tear_down(&f);
}
END_TEST

int main(void) {
        const TTest *const tests[] = {
                test_registry_copy,          test_copy_to_move,
                test_copy_is_refused,        test_closing_fills_the_source,
                test_breaking_off,           test_changes_meanwhile,
                test_short_outage,           test_copy_many,
                test_no_lease_in_the_middle, test_others_write,
                test_several_leases,         test_source_out_of_reach,
                test_history_is_replaced,
        };

        return tests_run("copy", tests, ELEMENTSOF(tests));
}
