/* SPDX-License-Identifier: Apache-2.0 */

/* Former contents of units: which of them the leader removes, and when. */

#include <stdio.h>
#include <syslog.h>

#include "engine/gc/gc.h"
#include "lib/base/log.h"
#include "tests/sim/rig.h"
#include "tests/unit/fault.h"

enum { HOUR_MS = 3600 * 1000 };

typedef struct Fixture {
        Rig rig;
        size_t client;
        Cluster cluster; /* stays empty */
        LongList list;
        UnusedBlobs kept;
        StoreScope scope;
        Term term;
} Fixture;

static void begin_term(Fixture *f, int64_t fence) {
        f->term.fence = fence;
        unused_blobs_begin(&f->kept);
}

static void end_term(Fixture *f) {
        f->term.fence = 0;
        unused_blobs_end(&f->kept);
}

static void set_up(Fixture *f) {
        *f = (Fixture){ 0 };
        log_set_max_priority(LOG_CRIT);
        rig_init(&f->rig, 1);
        f->client = rig_connect(&f->rig);
        rig_set(&f->rig, "engine/leader", "{\"machine\":\"m1\"}");
        f->list = (LongList){ f->rig.registries[f->client], &f->cluster };
        f->term = (Term){ f->rig.registries[f->client], &f->scope };
        unused_blobs_init(&f->kept, &f->term, &f->list);
        begin_term(f, rig_revision(&f->rig));
}

static bool is_idle(void *userdata) {
        return container_of(userdata, Fixture, kept)->scope.n_pending == 0;
}

static void tear_down(Fixture *f) {
        end_term(f);
        rig_wait(&f->rig, 10000, is_idle, &f->kept);
        unused_blobs_done(&f->kept);
        rig_close(&f->rig, f->client);
        rig_done(&f->rig);
        log_set_max_priority(LOG_INFO);
}

/* Keep a content, and return its key. */
static const char *keep(Fixture *f, unsigned i) {
        static char key[64];
        char text[64], hash[UNIT_HASH_BYTES];

        (void)snprintf(text, sizeof(text), "[Service]\nExecStart=/bin/%u\n", i);
        unit_text_hash(text, strlen(text), hash);
        (void)snprintf(key, sizeof(key), "kept/%s", hash);
        rig_set(&f->rig, key, text);
        return key;
}

/* Have a unit refer to the content of this key. */
static void refer(Fixture *f, const char *unit, const char *key) {
        char name[64], text[256];

        (void)snprintf(name, sizeof(name), "versions/%s", unit);
        (void)snprintf(text, sizeof(text), "{\"versions\":[{\"file\":\"%s\"}]}",
                       key + strlen("kept/"));
        rig_set(&f->rig, name, text);
}

static size_t count_kept(Fixture *f, unsigned n) {
        size_t n_kept = 0;

        for (unsigned i = 0; i < n; i++) {
                char text[64], hash[UNIT_HASH_BYTES], key[64];

                (void)snprintf(text, sizeof(text), "[Service]\nExecStart=/bin/%u\n", i);
                unit_text_hash(text, strlen(text), hash);
                (void)snprintf(key, sizeof(key), "kept/%s", hash);
                n_kept += rig_has(&f->rig, key);
        }
        return n_kept;
}

/* What no version refers to goes at the second look: at the first it may be of a unit that is about to
 * be submitted. */
START_TEST(test_unused_contents_go) {
        enum { N = 1500 }; /* more than a page, and than one transaction removes */
        Fixture f;

        set_up(&f);
        for (unsigned i = 0; i < N; i++)
                keep(&f, i);
        refer(&f, "a.service", keep(&f, 0));
        refer(&f, "b.service", keep(&f, N - 1));
        rig_run_ms(&f.rig, 2 * HOUR_MS - 1000);
        ck_assert_uint_eq(count_kept(&f, N), N);
        rig_run_ms(&f.rig, 10 * 1000);
        ck_assert_uint_eq(count_kept(&f, N), 2);

        rig_remove(&f.rig, "versions/a.service");
        rig_set(&f.rig, "versions/c.service",
                "{\"versions\":[{\"file\":\"da39a3ee5e6b4b0d3255bfef95601890afd80709\"}]}");
        rig_run_ms(&f.rig, HOUR_MS + 1000);
        ck_assert_uint_eq(count_kept(&f, N), 1);
        tear_down(&f);
}
END_TEST

START_TEST(test_a_release_keeps_its_contents) {
        char text[256];
        Fixture f;

        set_up(&f);
        (void)snprintf(text, sizeof(text), "{\"contents\":[{\"file\":\"%s\",",
                       keep(&f, 0) + strlen("kept/"));
        (void)snprintf(text + strlen(text), sizeof(text) - strlen(text), "\"files\":[\"%s\"]}]}",
                       keep(&f, 1) + strlen("kept/"));
        keep(&f, 2);
        rig_set(&f.rig, "release/shop/1", text);
        rig_run_ms(&f.rig, 2 * HOUR_MS + 10000);
        ck_assert_uint_eq(count_kept(&f, 2), 2);
        ck_assert_uint_eq(count_kept(&f, 3), 2);
        tear_down(&f);
}
END_TEST

static void on_record(RegistryFollow *, const Record *) {
}

static void on_synced(RegistryFollow *) {
}

/* A scan that waits when the term ends leaves nothing behind for the next one. */
START_TEST(test_scan_waits_for_another_list) {
        static const RegistryFollowFns fns = { .on_record = on_record, .on_synced = on_synced };
        const char *key;
        Fixture f;

        set_up(&f);
        key = keep(&f, 0);
        ck_assert_int_eq(long_list_start(&f.list, &(RecordKind){ RECORD_UNIT }, 1, &fns, &f), 0);
        rig_run_ms(&f.rig, 2 * HOUR_MS + 60000);
        ck_assert(rig_has(&f.rig, key));

        end_term(&f);
        ck_assert_uint_eq(f.kept.unused.n_nodes, 0);
        rig_remove(&f.rig, "engine/leader");
        rig_set(&f.rig, "engine/leader", "{\"machine\":\"m1\"}");
        begin_term(&f, rig_revision(&f.rig));
        rig_run_ms(&f.rig, HOUR_MS + 60000);
        ck_assert(rig_has(&f.rig, key));

        ck_assert(long_list_stop(&f.list, &f));
        rig_run_ms(&f.rig, 2000);
        ck_assert(!rig_has(&f.rig, key));
        tear_down(&f);
}
END_TEST

/* Somebody goes back to a content while its removal is on its way: it stays. */
START_TEST(test_content_is_needed_again) {
        Fixture f;

        set_up(&f);
        keep(&f, 1);
        store_memory_set_faults(f.rig.stores[f.client],
                                &(StoreFaults){ .latency_us = 100 * US_PER_MS });
        rig_run_ms(&f.rig, 2 * HOUR_MS);
        while (!registry_write_is_pending(&f.kept.write))
                rig_run_ms(&f.rig, 10);
        refer(&f, "a.service", keep(&f, 1));
        rig_run_ms(&f.rig, 10 * 1000);
        ck_assert_uint_eq(count_kept(&f, 2), 1);
        tear_down(&f);
}
END_TEST

/* While a record cannot be read, nobody knows what it refers to. */
START_TEST(test_damaged_versions) {
        Fixture f;

        set_up(&f);
        keep(&f, 0);
        rig_set(&f.rig, "versions/a.service", "{");
        rig_run_ms(&f.rig, 3 * HOUR_MS);
        ck_assert_uint_eq(count_kept(&f, 1), 1);
        rig_remove(&f.rig, "versions/a.service");
        rig_run_ms(&f.rig, HOUR_MS + 1000);
        ck_assert_uint_eq(count_kept(&f, 1), 0);
        tear_down(&f);
}
END_TEST

/* A leader that was deposed removes nothing, even if it does not know yet. */
START_TEST(test_deposed_leader_keeps_all) {
        Fixture f;

        set_up(&f);
        keep(&f, 0);
        rig_remove(&f.rig, "engine/leader");
        rig_set(&f.rig, "engine/leader", "{\"machine\":\"m2\"}");
        rig_run_ms(&f.rig, 3 * HOUR_MS);
        ck_assert_uint_eq(count_kept(&f, 1), 1);
        tear_down(&f);
}
END_TEST

/* Every version counts, and every file that it brings along, on whichever page its record is. */
START_TEST(test_all_references_to_contents_count) {
        char hashes[4][UNIT_HASH_BYTES], text[512];
        Fixture f;

        set_up(&f);
        for (unsigned i = 0; i < 4; i++)
                memcpy(hashes[i], keep(&f, i) + strlen("kept/"), UNIT_HASH_BYTES);
        (void)snprintf(
                text, sizeof(text),
                "{\"versions\":[{\"file\":\"%s\"},{\"file\":\"%s\",\"files\":[\"%s\",\"%s\"]}]}",
                hashes[0], hashes[1], hashes[2], hashes[3]);
        rig_set(&f.rig, "versions/z.service", text);
        for (unsigned i = 0; i < 1000; i++) {
                (void)snprintf(text, sizeof(text), "0%u.service", i);
                refer(&f, text, keep(&f, 4));
        }
        keep(&f, 5);
        rig_run_ms(&f.rig, 2 * HOUR_MS + 10000);
        ck_assert_uint_eq(count_kept(&f, 5), 5);
        ck_assert_uint_eq(count_kept(&f, 6), 5);
        tear_down(&f);
}
END_TEST

/* Whichever request of a look fails or meets the end of the term, nothing that is in use goes, and the
 * next look does the work. */
START_TEST(test_interrupted_look_at_contents) {
        for (unsigned i = 0; i < 2 * 3; i++) {
                StoreFaults faults = { .latency_us = 10 * US_PER_MS };
                int64_t fence;
                Fixture f;

                set_up(&f);
                fence = f.term.fence;
                refer(&f, "a.service", keep(&f, 0));
                keep(&f, 1);
                store_memory_set_faults(f.rig.stores[f.client], &faults);
                rig_run_ms(&f.rig, 2 * HOUR_MS + 15 + i * 10);
                if (i % 2) {
                        ck_assert(f.scope.n_pending > 0 || f.list.run);
                        end_term(&f);
                        rig_run_ms(&f.rig, 1);
                        ck_assert(f.scope.n_pending == 0 && !f.list.run &&
                                  !timer_is_set(&f.kept.timer));
                        begin_term(&f, fence);
                }
                faults.unreachable_ppm = 1000000;
                store_memory_set_faults(f.rig.stores[f.client], &faults);
                rig_run_ms(&f.rig, 20);
                store_memory_set_faults(f.rig.stores[f.client], &(StoreFaults){ 0 });
                rig_run_ms(&f.rig, HOUR_MS + 10000);
                ck_assert(count_kept(&f, 1) == 1 && count_kept(&f, 2) == 1);
                tear_down(&f);
        }
}
END_TEST

START_TEST(test_closed_store_keeps_contents) {
        Fixture f;

        set_up(&f);
        keep(&f, 0);
        rig_set(&f.rig, "closed", "{}");
        rig_run_ms(&f.rig, 3 * HOUR_MS);
        ck_assert_uint_eq(count_kept(&f, 1), 1);
        tear_down(&f);
}
END_TEST

int main(void) {
        const TTest *const tests[] = {
                test_a_release_keeps_its_contents,
                test_unused_contents_go,
                test_scan_waits_for_another_list,
                test_content_is_needed_again,
                test_damaged_versions,
                test_deposed_leader_keeps_all,
                test_all_references_to_contents_count,
                test_interrupted_look_at_contents,
                test_closed_store_keeps_contents,
        };

        return tests_run("engine unused-blobs", tests, ELEMENTSOF(tests));
}
