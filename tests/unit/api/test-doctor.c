/* SPDX-License-Identifier: Apache-2.0 */

/* GET doctor: what a doctor run finds. */

#include <stdio.h>

#include "lib/model/entity/event.h"
#include "tests/unit/api/checkup.h"
#include "tests/unit/fault.h"

/* For a healthy cluster every check says so, and there are no findings. */
START_TEST(test_healthy) {
        Fixture *f = healthy();
        char *body = doctor(f);

        ck_assert_msg(strstr(body, "\"findings\":[]"), "%s", body);
        ck_assert_ptr_nonnull(strstr(body, "\"name\":\"store\",\"problems\":0"));
        ck_assert_ptr_nonnull(strstr(body, "\"name\":\"clocks\",\"problems\":0"));
        ck_assert_ptr_nonnull(strstr(body, "1 machine, 1 answer\""));
        ck_assert_msg(strstr(body, " KiB, of which "), "%s", body);
        free(body);
        fixture_free(f);
}
END_TEST

/* A job that has run is not missed; one that ended for an earlier request is. */
START_TEST(test_finished_job) {
        for (unsigned generation = 3; generation <= 4; generation++) {
                Fixture *f = healthy();
                char value[128], *body;

                put(f, "/fleet/state/m1/a.service", STATE("inactive", HASH, 4, ""));
                (void)snprintf(value, sizeof(value),
                               "{\"ended\":true,\"generation\":%u,\"machine\":\"m1\"}", generation);
                put(f, "/fleet/job/a.service", value);
                body = doctor(f);
                ck_assert_msg(!strstr(body, "is meant to run") == (generation == 4), "%s", body);
                free(body);
                fixture_free(f);
        }
}
END_TEST

/* New content alone does not repeat a job, so its earlier run counts. */
START_TEST(test_finished_job_with_new_content) {
        Fixture *f = healthy();
        char *body;

        put(f, "/fleet/schedule/m1/a.service",
            "{\"desired\":\"launched\",\"file\":\"" HASH "\",\"generation\":4,\"keeps\":3}");
        put(f, "/fleet/state/m1/a.service", STATE("inactive", HASH, 4, ""));
        put(f, "/fleet/job/a.service", "{\"ended\":true,\"generation\":3,\"machine\":\"m1\"}");
        body = doctor(f);
        ck_assert_msg(strstr(body, "\"findings\":[]"), "%s", body);
        free(body);
        fixture_free(f);
}
END_TEST

/* The store has no record of its run. */
START_TEST(test_finished_global_job) {
        static const char text[] = "[Service]\nType=oneshot\n[X-Fleet]\nGlobal=true\n";
        char hash[UNIT_HASH_BYTES], key[128], value[256];
        Fixture *f = healthy();

        unit_text_hash(text, strlen(text), hash);
        (void)snprintf(key, sizeof(key), "/fleet/file/%s", hash);
        put(f, key, text);
        (void)snprintf(value, sizeof(value),
                       "{\"desired\":\"launched\",\"file\":\"%s\",\"generation\":4}", hash);
        put(f, "/fleet/unit/g.service", value);
        put(f, "/fleet/schedule/m1/g.service", value);
        (void)snprintf(value, sizeof(value), STATE("inactive", "%s", 4, ""), hash);
        put(f, "/fleet/state/m1/g.service", value);
        expect_part(f, "\"findings\":[]");
        fixture_free(f);
}
END_TEST

/* As with the service of a timer. */
START_TEST(test_failed_run_of_a_loaded_unit) {
        Fixture *f = healthy();

        put(f, "/fleet/schedule/m1/a.service",
            "{\"desired\":\"loaded\",\"file\":\"" HASH "\",\"generation\":4}");
        put(f, "/fleet/state/m1/a.service", STATE("inactive", HASH, 4, ""));
        expect_part(f, "\"findings\":[]");
        put(f, "/fleet/state/m1/a.service", STATE("failed", HASH, 4, ""));
        expect_part(f, "its last run has failed on machine web1");
        put(f, "/fleet/state/m1/a.service", STATE("failed", HASH, 4, ",\"fell\":\"it timed out\""));
        expect_part(f, "its last run has failed on machine web1: it timed out");
        expect_part(f, "\"name\":\"units\",\"problems\":1");
        fixture_free(f);
}
END_TEST

START_TEST(test_missing_attached_file) {
        static const char text[] = "[X-Fleet]\nFile=shop.env " HASH "\n";
        char hash[UNIT_HASH_BYTES], key[128], unit[128];
        Fixture *f = healthy();

        unit_text_hash(text, strlen(text), hash);
        (void)snprintf(key, sizeof(key), "/fleet/file/%s", hash);
        (void)snprintf(unit, sizeof(unit), "{\"desired\":\"inactive\",\"file\":\"%s\"}", hash);
        put(f, key, text);
        expect_part(f, "\"findings\":[]");
        put(f, "/fleet/unit/b.service", unit);
        expect_part(f, "\"b.service\",\"what\":\"the content of its File=shop.env is missing");
        put(f, "/fleet/kept/" HASH, "not what the hash says");
        expect_part(f, "\"b.service\",\"what\":\"the content of its File=shop.env is missing");
        expect_part(f, "\"kept/" HASH "\",\"what\":\"it does not parse: the content has the hash");
        put(f, "/fleet/kept/" HASH, "");
        expect_part(f, "\"findings\":[]");
        fixture_free(f);
}
END_TEST

START_TEST(test_old_podman) {
        static const char text[] =
                "[Container]\nNotify=healthy\n[X-Fleet]\nGlobal=true\nMachineMetadata=a!=b\n";
        char hash[UNIT_HASH_BYTES], key[128], unit[128], *body;
        Fixture *f = healthy();

        unit_text_hash(text, strlen(text), hash);
        (void)snprintf(key, sizeof(key), "/fleet/file/%s", hash);
        (void)snprintf(unit, sizeof(unit),
                       "{\"desired\":\"launched\",\"file\":\"%s\",\"generation\":4}", hash);
        put(f, key, text);
        put(f, "/fleet/unit/g.container", unit);
        put(f, "/fleet/schedule/m1/g.container", unit);
        put(f, "/fleet/machine/m1", "{\"level\":6,\"facts\":{\"podman\":\"4.9.3\"}}");
        put(f, "/fleet/machine/m2", "{\"level\":6,\"facts\":{\"podman\":\"4.9.3\"}}");
        answer(f, "/fleet/report/m2/1", 0, "");
        expect_part(f,
                    "\"note\":true,\"subject\":\"g.container\",\"what\":\"it stays on machine m1, "
                    "whose podman is too old: Notify=healthy needs podman 5.0, has 4.9.3");
        expect_part(f, "it does not run on machine m2, whose podman is too old");

        put(f, "/fleet/metadata/m1", "{\"podman\":\"5\"}");
        put(f, "/fleet/metadata/m2", "{\"a\":\"b\"}");
        body = doctor(f);
        ck_assert_msg(!strstr(body, "too old"), "%s", body);
        free(body);
        fixture_free(f);
}
END_TEST

START_TEST(test_disk_of_the_built_in_store) {
        Fixture *f = healthy();

        answer(f, "/fleet/report/m1/1", 0, ",\"diskPercent\":79");
        expect_part(f, "\"findings\":[]");
        answer(f, "/fleet/report/m1/1", 0, ",\"diskPercent\":80");
        expect_part(f, "the disk that holds the built-in store on web1 is 80% full");
        fixture_free(f);
}
END_TEST

START_TEST(test_nobody_compacts) {
        Fixture *f = healthy();

        for (int i = 0; i < 20000; i++)
                put(f, "/other", "x");
        expect_part(f, "revisions has been compacted, so it grows");
        expect_part(f, "\"name\":\"store\",\"problems\":0");
        memory_store_compact(f->memory, 5);
        expect_part(f, "\"findings\":[]");
        fixture_free(f);
}
END_TEST

START_TEST(test_older_machines_are_named) {
        Fixture *f = healthy();

        put(f, "/fleet/machine/m2", "{\"address\":\"10.0.0.2\",\"level\":5}");
        answer(f, "/fleet/report/m2/1", 0, "");
        expect_part(f, "has feature level 5, and others have 6");
        expect_part(f, "\"name\":\"versions\",\"problems\":0");
        put(f, "/fleet/machine/m2", "{\"address\":\"10.0.0.2\",\"level\":4}");
        expect_part(f, "upgrade it to fleet 2.4.0 first");
        expect_part(f, "\"name\":\"versions\",\"problems\":1");
        fixture_free(f);
}
END_TEST

/* Only the leader can say that a unit fits nowhere else. */
START_TEST(test_units_of_a_lost_machine) {
        Fixture *f = healthy();
        char *body;

        put(f, "/fleet/machine/m1", NULL);
        body = doctor(f);
        ck_assert_msg(!strstr(body, " fit"), "%s", body);
        free(body);
        put(f, "/fleet/placement/a.service",
            "{\"generation\":4,\"machine\":\"m1\",\"why\":\"m2: is drained\"}");
        expect_part(f, "1 unit that fits nowhere else stays scheduled to it");
        fixture_free(f);
}
END_TEST

/* One record that is wrong, and the expected finding. */
static const struct {
        const char *key, *value; /* NULL = delete it */
        const char *subject, *what;
        bool is_note;
} rows[] = {
        { "/fleet/engine/leader", NULL, NULL, "no machine leads", false },
        { "/fleet/engine/leader", "{\"epoch\":1,\"machine\":\"gone\"}", "gone",
          "the leader's machine is not there", false },
        { "/fleet/machine/m2", "{\"level\":6,\"hostname\":\"web2\",\"version\":\"1.9\"}", "m2",
          "web2 did not answer within 2 s: its fleetd hangs, or has lost the store", false },
        { "/fleet/machine/m1", NULL, "m1",
          "the machine is not there, and the leader has not yet moved 1 unit off it", false },
        { "/fleet/machine/m1",
          "{\"level\":6,\"address\":\"10.0.0.1\",\"hostname\":\"web1\",\"leaving\":true,\"version\":\"2.0.0\"}",
          "m1", "web1 (10.0.0.1) leaves the cluster", true },
        { "/fleet/machine/m1",
          "{\"level\":6,\"address\":\"10.0.0.1\",\"hostname\":\"web1\",\"ttl\":60,\"ttlAuto\":true}",
          NULL, "agent_ttl=auto is 60 s on 1 machine, because the cluster is large", true },
        { "/fleet/machine/m1", "{\"level\":6,\"hostname\":\"web1\",\"version\":\"2.0.0\"}", NULL,
          "no address is known of web1: fleetctl ssh, status and journal do not get there", false },
        { "/fleet/machine/m2", "{\"level\":6,\"address\":\"10.0.0.1\"}", "10.0.0.1",
          "2 machines have this address, so that fleetctl ssh, status and journal cannot tell them "
          "apart: web1, m2",
          false },
        { "/fleet/engine/brake",
          "{\"limit\":2,\"machines\":[{\"id\":\"m9\",\"missingSince\":1771000000}],\"since\":"
          "1771000000}",
          "m9", "the machine is not there and keeps its units", false },
        { "/fleet/engine/leader", "[]", "engine/leader", "", false },
        { "/fleet/machine/m1", "[]", "machine/m1", "it does not parse", false },
        { "/fleet/placement/a.service", "[]", "placement/a.service", "it does not parse", false },
        { "/fleet/schedule/m1/a.service", "[]", "schedule/m1/a.service", "it does not parse",
          false },
        { "/fleet/state/m1/a.service", "[]", "state/m1/a.service", "it does not parse", false },
        { "/fleet/placement/a.service", "{\"generation\":3,\"machine\":\"m1\"}", "a.service",
          "the leader has not processed the last request yet", true },
        { "/fleet/engine/brake", "[]", "engine/brake", "", false },
        { "/fleet/schedule/m9/a.service", ROW, "m9",
          "the machine is not there; 1 global unit stays scheduled to it", true },
        { "/fleet/placement/a.service", "{\"generation\":4,\"machine\":\"m9\"}", "a.service",
          "it is on machine m9, which is not there", false },
        { "/fleet/placement/a.service", "{\"generation\":4,\"why\":\"web1: too small\"}",
          "a.service", "no machine fits: web1: too small", false },
        { "/fleet/schedule/m1/a.service", NULL, "a.service",
          "its placement names machine web1, whose schedule does not have it", false },
        { "/fleet/file/" HASH, NULL, "a.service", "its content da39a3ee is missing", false },
        { "/fleet/state/m1/a.service", NULL, "a.service",
          "machine web1, to which it is scheduled, reports nothing of it", false },
        { "/fleet/state/m1/a.service", STATE("failed", HASH, 4, ""), "a.service",
          "it has failed on machine web1 after it was started", false },
        { "/fleet/state/m1/a.service", STATE("inactive", HASH, 4, ""), "a.service",
          "it is meant to run and does not on machine web1", true },
        { "/fleet/state/m1/a.service",
          STATE("activating", HASH, 4, ",\"sub\":\"auto-restart-queued\""), "a.service",
          "it does not keep running on machine web1", false },
        { "/fleet/state/m1/a.service", STATE("active", HASH, 4, ",\"fell\":\"it fell\""),
          "a.service", "on machine web1, since it was last asked for: it fell", true },
        { "/fleet/state/m1/a.service", STATE("active", HASH, 3, ""), "a.service",
          "machine web1 is still working on the last request", true },
        { "/fleet/state/m1/a.service", STATE("active", "", 4, ",\"why\":\"no such user\""),
          "a.service", "on machine web1: no such user", false },
        { "/fleet/state/m1/a.service", STATE("deactivating", HASH, 4, ",\"why\":\"it hangs\""),
          "a.service", "on machine web1 it is still stopping: it hangs", false },
        { "/fleet/state/m1/a.service", STATE("deactivating", HASH, 4, ",\"fell\":\"it fell\""),
          "a.service", "on machine web1 it is still stopping: it fell", false },
        { "/fleet/state/m1/a.service", STATE("active", HASH, 3, ",\"waits\":\"for m2\""),
          "a.service", "machine web1 waits: for m2", true },
        { "/fleet/state/m1/a.service",
          STATE("active", "0123456789012345678901234567890123456789", 4, ""), "a.service",
          "on machine web1 it has the wrong content", false },
        { "/fleet/unit/b.service", UNIT, "b.service", "it is scheduled nowhere", false },
        { "/fleet/unit/a.service",
          "{\"desired\":\"launched\",\"file\":\"" HASH "\",\"former\":\"" HASH
          "\",\"generation\":4,\"upto\":\"m1\"}",
          "a.service", "machines up to web1 have its new content, the others still the former one",
          true },
        { "/fleet/unit/a.service",
          "{\"desired\":\"launched\",\"file\":\"" HASH
          "\",\"former\":\"0123456789012345678901234567890123456789\",\"generation\":4}",
          "a.service", "its former content 01234567 is missing in the store", false },
        { "/fleet/unit/b.service", "{", "unit/b.service", "it does not parse: ", false },
        { "/fleet/metadata/m1", "[]", "metadata/m1", "it does not parse: ", false },
        { "/fleet/schedule/m1/x.service", ROW, "schedule/m1/x.service", "there is no such unit",
          false },
        { "/fleet/placement/x.service", PLACED, "placement/x.service", "there is no such unit",
          false },
        { "/fleet/state/m1/x.service", UP, "state/m1/x.service", "it is not scheduled there",
          true },
        { "/fleet/state/m1/x.service",
          "{\"generation\":1,\"state\":\"launched\",\"load\":\"loaded\",\"active\":\"active\","
          "\"sub\":\"running\",\"waits\":\"runs on: machine m2 cannot run it\"}",
          "state/m1/x.service", "it is not scheduled there: runs on: machine m2 cannot run it",
          true },
        { "/fleet/state/m9/a.service", UP, "state/m9/a.service", "its machine is not there",
          false },
        { "/fleet/versions/a.service", "{", "versions/a.service", "it does not parse: ", false },
        { "/fleet/tries/a.service", "{", "tries/a.service", "it does not parse: ", false },
        { "/fleet/evict/m9", "{", "evict/m9", "it does not parse: ", false },
        { "/fleet/progress/m1/drain", "{", "progress/m1/drain", "it does not parse: ", false },
        { "/fleet/report/m9/1", "{", "report/m9/1", "it does not parse: ", false },
        { "/fleet/origin", "{", "origin", "it does not parse: ", false },
        { "/fleet/file/" HASH, "x", "file/" HASH, "the content has the hash", false },
        { "/fleet/set/shop", "{", "set/shop", "it does not parse: ", false },
        { "/fleet/token/t1", "{}", "token/t1", "it does not parse: ", false },
        { "/fleet/key/" HASH "000000000000000000000000", "{}",
          "key/" HASH "000000000000000000000000", "it does not parse: ", false },
        { "/fleet/job/a.service", "{", "job/a.service", "it does not parse: ", false },
        { "/fleet/hold/a.service", "{", "hold/a.service", "it does not parse: ", false },
        { "/fleet/hold/a.service", HOLD, "a.service",
          "it is locked for machine web1, which does not know that", false },
        { "/fleet/held/m1/a.service", HOLD, "held/m1/a.service",
          "the machine may run this Exclusive unit, and hold/ does not keep the others from it",
          false },
        { "/fleet/held/m1/a.service", "{", "held/m1/a.service", "it does not parse: ", false },
        { "/fleet/endpoint/a/m1/a.service", "{", "endpoint/a/m1/a.service",
          "it does not parse: ", false },
        { "/fleet/endpoint/a/m1/a.service", "{\"address\":\"::1\"}", "endpoint/a/m1/a.service",
          "it is on no machine's lease", false },
        { "/fleet/state/m1/a.service", STATE("active", HASH, 4, ",\"endpoint\":7"), "a.service",
          "its record under endpoint/ is gone", false },
        { "/fleet/unit/no/key", "x", "/fleet/unit/no/key", "it is not a key that fleet uses",
          false },
        { "/fleet/report/m1/1", "{\"asked\":1000000,\"hostLost\":true}", "m1",
          "systemd does not answer fleetd on a machine", false },
        { "/fleet/report/m1/1", "{\"asked\":1000000,\"lacksAddress\":true}", "m1",
          "does not have the address of its public_ip", true },
        { "/fleet/report/m1/1", "{\"asked\":1000000,\"late\":2,\"units\":7}", "m1",
          "a machine could not report 2 of its 7 units for some seconds", false },
        { "/fleet/report/m1/2",
          "{\"address\":\"10.0.0.9\",\"asked\":1000000,\"hostname\":\"web9\",\"why\":\"another "
          "machine\"}",
          "m1", "web9 (10.0.0.9) is kept out of the cluster: another machine", false },
};

static void check_row(size_t i) {
        Fixture *f = healthy();
        char subject[256] = "", *body;

        put(f, rows[i].key, rows[i].value);
        body = doctor(f);
        ck_assert_msg(strstr(body, rows[i].what), "%s: %s", rows[i].what, body);
        if (rows[i].subject)
                (void)snprintf(subject, sizeof(subject), "\"subject\":\"%s\"", rows[i].subject);
        ck_assert_msg(strstr(body, subject), "%s: %s", subject, body);
        ck_assert_msg(!strstr(body, rows[i].is_note ? "remedy" : "\"findings\":[]") ||
                              /* Answers without a time are decades behind. */
                              strncmp(rows[i].key, "/fleet/report/", 14) == 0,
                      "%s", body);
        free(body);
        fixture_free(f);
}

/* Each of these faults is found. */
START_TEST(test_checkup_findings) {
        for (size_t i = 0; i < ELEMENTSOF(rows); i++)
                check_row(i);
}
END_TEST

/* Checks that a doctor run has no findings. */
static void expect_nothing(Fixture *f) {
        _cleanup_(freep) char *body = doctor(f);

        ck_assert_msg(!!strstr(body, "\"findings\":[]"), "%s", body);
}

/* A unit was just destroyed: its placement says where it may still be ending. */
START_TEST(test_destroyed) {
        Fixture *f = healthy();

        put(f, "/fleet/placement/x.service", "{\"generation\":3,\"left\":[\"m1\"]}");
        expect_nothing(f);
        fixture_free(f);
}
END_TEST

/* It is found even after more old copies than are reported, which are only notes. */
START_TEST(test_a_copy_that_cannot_be_stopped_is_a_problem) {
        Fixture *f = healthy();
        char key[64], *body;

        for (int i = 0; i <= 100; i++) {
                (void)snprintf(key, sizeof(key), "/fleet/state/m1/old%d.service", i);
                put(f, key, UP);
        }
        body = doctor(f);
        ck_assert_msg(!strstr(body, "remedy"), "%s", body);
        free(body);

        put(f, "/fleet/state/m1/x.service",
            STATE("active", HASH, 4, ",\"stuck\":true,\"why\":\"no\""));
        body = doctor(f);
        ck_assert_msg(strstr(body, "but still runs: no") && strstr(body, "Conflicts=UNIT") &&
                              strstr(body, "2 more findings"),
                      "%s", body);
        free(body);
        fixture_free(f);
}
END_TEST

/* A hold with its held/ record; and a hold of a lost machine, which the leader removes. */
START_TEST(test_holds) {
        Fixture *f = healthy();

        put(f, "/fleet/hold/a.service", HOLD);
        put(f, "/fleet/held/m1/a.service", HOLD);
        put(f, "/fleet/hold/x.service", "{\"machine\":\"m9\",\"stop\":4}");
        expect_nothing(f);
        fixture_free(f);
}
END_TEST

/* A clock is reported if it is off by more than a second. A small difference, and the time between
 * question and answer, are not. */
START_TEST(test_clocks) {
        static const struct {
                int64_t ahead_ms;
                const char *what;
        } clocks[] = {
                { 900, NULL },
                { -900, NULL },
                { 3600000, "the clock of web1 is at least 3600.000 s ahead of" },
                { -1500, "the clock of web1 is at least 1.500 s behind" },
        };

        for (size_t i = 0; i < ELEMENTSOF(clocks); i++) {
                Fixture *f = healthy();
                char *body;

                answer(f, "/fleet/report/m1/1", clocks[i].ahead_ms, "");
                body = doctor(f);
                ck_assert_msg(clocks[i].what ? !!strstr(body, clocks[i].what)
                                             : !!strstr(body, "\"findings\":[]"),
                              "%s", body);
                free(body);
                fixture_free(f);
        }
}
END_TEST

/* Machines with different versions cause a note. */
START_TEST(test_versions) {
        Fixture *f = healthy();
        char *body;

        put(f, "/fleet/machine/m2", "{\"level\":6,\"address\":\"10.0.0.2\"}");
        answer(f, "/fleet/report/m2/2", 0, ",\"storeVersion\":\"3.5\"");
        body = doctor(f);
        ck_assert_msg(strstr(body, "machines differ in etcd: 1 has 3, 1 another version, such as "
                                   "3.5"),
                      "%s", body);
        ck_assert_ptr_null(strstr(body, "remedy"));
        free(body);
        fixture_free(f);
}
END_TEST

/* If very many machines share an address, some are named and all are counted. */
START_TEST(test_many_of_one_address) {
        Fixture *f = healthy();
        char *body;

        for (int i = 10; i < 60; i++) {
                char key[64];

                (void)snprintf(key, sizeof(key), "/fleet/machine/n%d", i);
                put(f, key, "{\"address\":\"10.0.2.15\",\"level\":6}");
        }
        body = doctor(f);
        ck_assert_msg(strstr(body, "50 machines have this address"), "%s", body);
        ck_assert_msg(strstr(body, "n18, n19 and 40 more"), "%s", body);
        free(body);
        fixture_free(f);
}
END_TEST

/* Of many findings of one check, a hundred are reported and all are counted. */
START_TEST(test_checkup_many) {
        Fixture *f = healthy();
        size_t n = 0;
        char *body;

        for (int i = 0; i < 150; i++) {
                char key[64];

                (void)snprintf(key, sizeof(key), "/fleet/unit/u%d.service", i);
                put(f, key, UNIT);
        }
        body = doctor(f);
        for (const char *at = body; (at = strstr(at, "it is scheduled nowhere")); at++)
                n++;
        ck_assert_uint_eq(n, 100);
        ck_assert_msg(strstr(body, "50 more findings of this kind"), "%s", body);
        ck_assert_msg(strstr(body, "\"name\":\"units\",\"problems\":150"), "%s", body);
        free(body);
        fixture_free(f);
}
END_TEST

/* Nothing is wrong with a unit that is inactive, global, or only loaded, or whose states are not
 * known yet. */
START_TEST(test_no_false_alarms) {
        static const char loaded[] = "{\"desired\":\"loaded\",\"file\":\"" HASH
                                     "\",\"generation\":4}";
        Fixture *f = healthy();

        put(f, "/fleet/unit/i.service", "{\"desired\":\"inactive\",\"file\":\"" HASH "\"}");
        put(f, "/fleet/placement/a.service", NULL);
        put(f, "/fleet/state/m1/a.service",
            "{\"generation\":4,\"hash\":\"" HASH "\",\"state\":\"launched\"}");
        expect_nothing(f);
        put(f, "/fleet/schedule/m1/a.service", loaded);
        put(f, "/fleet/state/m1/a.service", STATE("inactive", HASH, 4, ""));
        expect_nothing(f);
        fixture_free(f);
}
END_TEST

/* A clock that is behind shows although its daemon has waited for its turn. */
START_TEST(test_clock_of_a_late_answer) {
        Fixture *f = healthy();

        answer(f, "/fleet/report/m1/1", 0, ",\"waitedMs\":4000");
        expect_part(f, "is at least 4.000 s behind");
        fixture_free(f);
}
END_TEST

/* Writes a batch of the history with one event of a machine. */
/* Without a `change`, the event is an eviction. */
static void put_event(Fixture *f, unsigned number, const char *machine, const char *change,
                      uint64_t ago_s) {
        const unsigned long long at_ms = env_wall_us(&f->env.env) / 1000 - ago_s * 1000;
        const Event event = { change ? EVENT_GONE : EVENT_EVICTED,
                              number,
                              at_ms,
                              .machine = machine,
                              .hostname = machine,
                              .change = change };
        _cleanup_(buf_done) Buf text = buf_make(1024);
        char key[64], index[128];

        ck_assert_int_eq(event_encode(&event, &text) ?: buf_append_string(&text, "\n"), 0);
        (void)snprintf(key, sizeof(key), "/fleet/history/batch/%09u", number);
        put(f, key, text.data);
        (void)snprintf(key, sizeof(key), "/fleet/history/index/%09u", number);
        (void)snprintf(index, sizeof(index), "{\"bytes\":99,\"firstMs\":%llu,\"lastMs\":%llu}",
                       at_ms, at_ms);
        put(f, key, index);
}

static void put_key(Fixture *f, unsigned number, const char *machine, unsigned revoked_s) {
        char key[96], value[128];

        (void)snprintf(key, sizeof(key), "/fleet/key/%064x", number);
        (void)snprintf(value, sizeof(value),
                       "{\"kind\":\"machine\",\"name\":\"%s\",\"revoked\":%u}", machine, revoked_s);
        put(f, key, value);
}

/* A restore does not know the expiry of a login that is newer than its backup. */
START_TEST(test_an_unknown_expiry_is_not_a_past_one) {
        for (unsigned expires_s = 0; expires_s < 2; expires_s++) {
                _cleanup_(freep) char *body = NULL;
                Fixture *f = healthy();
                char value[128];

                (void)snprintf(
                        value, sizeof(value),
                        "{\"kind\":\"person\",\"name\":\"ci\",\"role\":\"deploy\",\"expires\":%u}",
                        expires_s);
                put(f, "/fleet/key/" HASH "000000000000000000000000", value);
                body = doctor(f);
                ck_assert_msg(!strstr(body, "or has expired") == (expires_s == 0), "%s", body);
                fixture_free(f);
        }
}
END_TEST

/* Its units have moved, so no other record has it. */
START_TEST(test_a_machine_that_was_just_lost_is_named) {
        Fixture *f = healthy();
        _cleanup_(freep) char *body = NULL;
        const char *found;

        put_event(f, 1, "old", "lost", 4000);
        put_event(f, 2, "twice", "lost", 300);
        put_event(f, 3, "m1", "lost", 200);
        put_event(f, 4, "stopped", "left", 100);
        put_event(f, 5, "twice", "lost", 10);
        put_event(f, 6, "removed", "lost", 5);
        put_key(f, 1, "removed", 9);
        put_key(f, 2, "twice", 9);
        put_key(f, 3, "twice", 0);
        body = doctor(f);
        found = strstr(body, "twice was lost within the last hour");
        ck_assert_msg(found && strstr(body, "was lost") == found + strlen("twice "), "%s", body);
        ck_assert_msg(!strstr(found + strlen("twice was"), "was lost"), "%s", body);
        fixture_free(f);
}
END_TEST

/* Checks the IDs of the findings for a monitor; '?' marks a planned one. */
static void expect_alerts(Fixture *f, const char *query, const char *expected) {
        _cleanup_(doctor_outcome_done) DoctorOutcome outcome = { 0 };
        _cleanup_(buf_done) Buf ids = buf_make(1024);
        char path[128];
        Reply reply;

        (void)snprintf(path, sizeof(path), "/fleet/v1/doctor?alerts=true%s", query);
        reply = request(f, "GET", path, NULL, NULL);
        ck_assert_int_eq(doctor_outcome_decode(reply.body, strlen(reply.body), &outcome, NULL), 0);
        reply_free(&reply);
        for (size_t i = 0; i < outcome.n_findings; i++)
                ck_assert_int_eq(buf_printf(&ids, "%s%s ", outcome.findings[i].id,
                                            outcome.findings[i].is_planned ? "?" : ""),
                                 0);
        ck_assert_str_eq(ids.data ?: "", expected);
}

START_TEST(test_findings_for_a_monitor) {
        Fixture *f = healthy();

        expect_alerts(f, "", "");
        put_key(f, 1, "removed", 9);
        expect_alerts(f, "&lost=old&lost=m1&lost=removed", "machine/old ");
        put_event(f, 1, "given-up", "lost", 300);
        expect_alerts(f, "", "machine/given-up ");
        put_event(f, 2, "given-up", NULL, 200);
        expect_alerts(f, "&lost=given-up", "");

        /* One healthy instance is enough. */
        put(f, "/fleet/unit/b@1.service", UNIT);
        expect_alerts(f, "", "service/b@.service ");
        put(f, "/fleet/unit/b@2.service", UNIT);
        put(f, "/fleet/schedule/m1/b@2.service", ROW);
        put(f, "/fleet/state/m1/b@2.service", UP);
        expect_alerts(f, "", "");

        put(f, "/fleet/unit/c.service", UNIT);
        put(f, "/fleet/placement/c.service", "{\"generation\":4,\"machine\":\"m2\"}");
        put(f, "/fleet/schedule/m2/c.service", ROW);
        expect_alerts(f, "", "machine/m2 service/c.service ");
        put(f, "/fleet/order/m2/drain", "{}");
        expect_alerts(f, "", "machine/m2? service/c.service? ");

        answer(f, "/fleet/report/m1/1", 0,
               ",\"backupFault\":\"no room\",\"entryFaults\":\"it expires\\n\"");
        put(f, "/fleet/data/a.service",
            "{\"backup\":\"daily\",\"backupDue\":1,\"machine\":\"m1\"}");
        expect_alerts(f, "", "machine/m2? entry/m1 backup/m1 backup/a.service service/c.service? ");
        fixture_free(f);
}
END_TEST

START_TEST(test_a_removed_machine_is_not_to_be_brought_back) {
        Fixture *f = healthy();

        put(f, "/fleet/machine/m1", NULL);
        put(f, "/fleet/placement/a.service",
            "{\"generation\":4,\"machine\":\"m1\",\"why\":\"m2: is drained\"}");
        put_key(f, 1, "m1", 1);
        expect_part(f, "the machine was removed, and is still the only one that fits 1 unit");
        fixture_free(f);
}
END_TEST

START_TEST(test_a_removed_machine_with_global_units_is_not_named) {
        static const char text[] = "[X-Fleet]\nGlobal=true\n";

        for (unsigned revoked_s = 0; revoked_s < 2; revoked_s++) {
                char hash[UNIT_HASH_BYTES], key[128], value[256];
                _cleanup_(freep) char *body = NULL;
                Fixture *f = healthy();

                unit_text_hash(text, strlen(text), hash);
                (void)snprintf(key, sizeof(key), "/fleet/file/%s", hash);
                put(f, key, text);
                (void)snprintf(value, sizeof(value),
                               "{\"desired\":\"launched\",\"file\":\"%s\",\"generation\":4}", hash);
                put(f, "/fleet/unit/g.service", value);
                put(f, "/fleet/schedule/gone/g.service", value);
                put_key(f, 1, "gone", revoked_s);
                body = doctor(f);
                ck_assert_msg(!strstr(body, "until it is back") == (revoked_s > 0), "%s", body);
                fixture_free(f);
        }
}
END_TEST

int main(void) {
        const TTest *const tests[] = {
                test_a_removed_machine_is_not_to_be_brought_back,
                test_a_removed_machine_with_global_units_is_not_named,
                test_healthy,
                test_finished_job,
                test_finished_job_with_new_content,
                test_finished_global_job,
                test_failed_run_of_a_loaded_unit,
                test_missing_attached_file,
                test_old_podman,
                test_disk_of_the_built_in_store,
                test_nobody_compacts,
                test_older_machines_are_named,
                test_units_of_a_lost_machine,
                test_checkup_findings,
                test_destroyed,
                test_a_copy_that_cannot_be_stopped_is_a_problem,
                test_holds,
                test_clocks,
                test_versions,
                test_many_of_one_address,
                test_checkup_many,
                test_no_false_alarms,
                test_clock_of_a_late_answer,
                test_an_unknown_expiry_is_not_a_past_one,
                test_findings_for_a_monitor,
                test_a_machine_that_was_just_lost_is_named,
        };

        return tests_run("api doctor", tests, ELEMENTSOF(tests));
}
