/* SPDX-License-Identifier: Apache-2.0 */

/* Which versions of secrets the leader removes. */

#include <syslog.h>

#include "engine/gc/gc.h"
#include "lib/base/log.h"
#include "tests/sim/rig.h"
#include "tests/unit/fault.h"

#define NOTICE "kept/" SECRET_NOTICE_HASH
#define VALUE  "{\"key\":\"k\",\"data\":\"00\"}"

typedef struct Fixture {
        Rig rig;
        size_t client;
        UnusedSecrets secrets;
        StoreScope scope;
        Cluster cluster;
        Term term;
} Fixture;

/* Version 2 is current. */
static void set_up(Fixture *f) {
        *f = (Fixture){ 0 };
        log_set_max_priority(LOG_CRIT);
        rig_init(&f->rig, 1);
        f->client = rig_connect(&f->rig);
        rig_set(&f->rig, "engine/leader", "{\"machine\":\"m1\"}");
        f->term = (Term){ f->rig.registries[f->client], &f->scope, rig_revision(&f->rig) };
        cluster_init(&f->cluster, 1);
        unused_secrets_init(&f->secrets, &f->term);
        rig_set(&f->rig, "secret/pw/1", VALUE);
        rig_set(&f->rig, "secret/pw/2", VALUE);
        rig_set(&f->rig, "current/pw", "{\"version\":2}");
        rig_set(&f->rig, NOTICE, SECRET_NOTICE_TEXT);
}

static void tear_down(Fixture *f) {
        ck_assert(rig_has(&f->rig, "secret/pw/2"));
        unused_secrets_done(&f->secrets);
        cluster_done(&f->cluster);
        rig_close(&f->rig, f->client);
        rig_done(&f->rig);
        log_set_max_priority(LOG_INFO);
}

/* Returns whether version 1 is still there. */
static bool scan(Fixture *f, unsigned n_scans) {
        for (unsigned i = 0; i < n_scans; i++) {
                unused_secrets_scan(&f->secrets, &f->cluster);
                rig_run_ms(&f->rig, 1000);
        }
        ck_assert_int_eq(rig_has(&f->rig, NOTICE), rig_has(&f->rig, "secret/pw/1"));
        return rig_has(&f->rig, "secret/pw/1");
}

START_TEST(test_second_scan_removes_a_version) {
        Fixture f;

        set_up(&f);
        ck_assert(scan(&f, 1));
        ck_assert(!scan(&f, 1));
        tear_down(&f);
}
END_TEST

START_TEST(test_pinned_version_stays) {
        static const char text[] = "[X-Fleet]\nSecret=pw\nSecretVersion=pw 1\n";
        char key[64] = "file/";
        Record record = { { RECORD_FILE, .unit = key + strlen(key) },
                          .text = text,
                          .n_text_bytes = strlen(text) };
        Fixture f;

        set_up(&f);
        unit_text_hash(text, strlen(text), key + strlen(key));
        rig_set(&f.rig, key, text);
        ck_assert(scan(&f, 3)); /* the view does not have the file yet */

        record.mod_revision = rig_revision(&f.rig);
        ck_assert_int_eq(cluster_apply(&f.cluster, &record), 0);
        ck_assert(scan(&f, 3));

        rig_remove(&f.rig, key);
        record.is_deleted = true;
        ck_assert_int_eq(cluster_apply(&f.cluster, &record), 0);
        ck_assert(scan(&f, 1));
        ck_assert(!scan(&f, 1));
        tear_down(&f);
}
END_TEST

START_TEST(test_versions_stay_in_doubt) {
        static const char *const doubts[] = { "current/pw", "closed" };

        for (size_t i = 0; i <= ELEMENTSOF(doubts); i++) {
                Fixture f;

                set_up(&f);
                if (i < ELEMENTSOF(doubts))
                        rig_set(&f.rig, doubts[i], "{}");
                else
                        rig_remove(&f.rig, "engine/leader");
                ck_assert(scan(&f, 3));
                tear_down(&f);
        }
}
END_TEST

START_TEST(test_version_becomes_current_again) {
        Fixture f;

        set_up(&f);
        ck_assert(scan(&f, 1));
        store_memory_set_faults(f.rig.stores[f.client],
                                &(StoreFaults){ .latency_us = 100 * US_PER_MS });
        unused_secrets_scan(&f.secrets, &f.cluster);
        while (!registry_write_is_pending(&f.secrets.write))
                rig_run_ms(&f.rig, 10);
        rig_set(&f.rig, "current/pw", "{\"version\":1}");
        ck_assert(scan(&f, 1));
        tear_down(&f);
}
END_TEST

START_TEST(test_notice_is_no_unused_blob) {
        UnusedBlobs blobs;
        LongList list;
        Fixture f;

        set_up(&f);
        list = (LongList){ f.rig.registries[f.client], &f.cluster };
        unused_blobs_init(&blobs, &f.term, &list);
        unused_blobs_begin(&blobs);
        rig_run_ms(&f.rig, 3 * 3600 * 1000 + 60 * 1000);
        ck_assert(blobs.has_secret_notice && rig_has(&f.rig, NOTICE));
        f.term.fence = 0;
        unused_blobs_end(&blobs);
        unused_blobs_done(&blobs);
        tear_down(&f);
}
END_TEST

int main(void) {
        const TTest *const tests[] = { test_second_scan_removes_a_version,
                                       test_pinned_version_stays, test_versions_stay_in_doubt,
                                       test_version_becomes_current_again,
                                       test_notice_is_no_unused_blob };

        return tests_run("engine unused-secrets", tests, ELEMENTSOF(tests));
}
