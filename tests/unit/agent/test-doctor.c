/* SPDX-License-Identifier: Apache-2.0 */

#include <inttypes.h>
#include <stdio.h>

#include "agent/requests/doctor.h"
#include "tests/sim/rig.h"
#include "tests/unit/fault.h"

/* What a machine answers to `fleetctl doctor`, and when. */

typedef struct Fixture {
        Rig rig;
        Doctor *doctor;
        int64_t lease; /* to answer on; 0 = none */
        unsigned n_fills, n_measures;
} Fixture;

static int64_t fill(ReportRecord *ret_report, void *userdata) {
        Fixture *f = userdata;

        ret_report->has_view = true;
        f->n_fills++;
        return f->lease;
}

static int measure(Usages *, void *userdata) {
        ((Fixture *)userdata)->n_measures++;
        return 0;
}

typedef struct Grant {
        StoreRequest request;
        int64_t lease;
} Grant;

static void on_granted(StoreRequest *request, int status, const StoreReply *reply) {
        ck_assert_int_eq(status, 0);
        container_of(request, Grant, request)->lease = reply->lease;
}

static int64_t grant(Fixture *f) {
        Grant grant = { 0 };

        ck_assert_int_eq(store_lease_grant(f->rig.stores[0], &grant.request, 600,
                                           STORE_CALL_TIMEOUT_US, on_granted),
                         0);
        rig_run_ms(&f->rig, 1);
        return grant.lease;
}

static void set_up(Fixture *f) {
        *f = (Fixture){ 0 };
        rig_init(&f->rig, 1);
        (void)rig_connect(&f->rig);
        f->lease = grant(f);
        rig_set(&f->rig, "checkup/ask", "{}"); /* an earlier one: nobody waits for it any more */
        ck_assert_int_eq(doctor_new(&f->doctor, f->rig.registries[0], "m1",
                                    &(DoctorSource){ fill, measure, .userdata = f }),
                         0);
        rig_run_ms(&f->rig, 5000);
        ck_assert_uint_eq(f->n_fills, 0);
}

static void tear_down(Fixture *f) {
        doctor_stop(f->doctor);
        rig_run_ms(&f->rig, 10000);
        rig_close(&f->rig, 0);
        f->doctor = doctor_free(f->doctor);
        rig_done(&f->rig);
}

/* Ask, and return the number of the doctor run. */
static int64_t ask(Fixture *f) {
        rig_set(&f->rig, "checkup/ask", "{}");
        return rig_revision(&f->rig);
}

/* Check that the newest answer is to this doctor run. */
static void expect_answer(Fixture *f, int64_t asked) {
        char key[64], number[32];

        (void)snprintf(key, sizeof(key), "report/m1/%" PRIx64, (uint64_t)f->lease);
        (void)snprintf(number, sizeof(number), "\"asked\":%" PRId64, asked);
        ck_assert(rig_has(&f->rig, key));
        ck_assert_msg(strstr(rig_get(&f->rig, key), number), "%s in %s", number,
                      rig_get(&f->rig, key));
}

/* Each doctor run is answered once; several that arrive during an answer get one together. */
START_TEST(test_each_checkup_is_answered) {
        int64_t asked;
        Fixture f;

        set_up(&f);
        asked = ask(&f);
        rig_run_ms(&f.rig, 100);
        expect_answer(&f, asked);
        ck_assert_uint_eq(f.n_fills, 1);

        store_memory_set_faults(f.rig.stores[0], &(StoreFaults){ .latency_us = 50 * US_PER_MS });
        for (int i = 0; i < 5; i++) {
                asked = ask(&f);
                rig_run_ms(&f.rig, 10);
        }
        rig_run_ms(&f.rig, 1000);
        expect_answer(&f, asked);
        ck_assert_uint_eq(f.n_fills, 3);
        tear_down(&f);
}
END_TEST

/* An answer fails, because its lease has just ended. The doctor run that arrived meanwhile, and the
 * next one, are answered. */
START_TEST(test_after_a_failed_answer_the_next_checkup_is_answered) {
        int64_t lease, asked;
        Fixture f;

        set_up(&f);
        lease = f.lease;
        store_memory_set_faults(f.rig.stores[0], &(StoreFaults){ .latency_us = 50 * US_PER_MS });
        f.lease = 4711; /* there is no such lease */
        (void)ask(&f);
        while (f.n_fills == 0)
                rig_run_ms(&f.rig, 1);
        f.lease = lease;
        asked = ask(&f);
        rig_run_ms(&f.rig, 1000);
        expect_answer(&f, asked);
        asked = ask(&f);
        rig_run_ms(&f.rig, 1000);
        expect_answer(&f, asked);
        tear_down(&f);
}
END_TEST

/* A machine without a lease cannot answer, and does so again once it has one. */
START_TEST(test_without_a_lease_there_is_no_answer) {
        int64_t lease, asked;
        Fixture f;

        set_up(&f);
        lease = f.lease;
        f.lease = 0;
        (void)ask(&f);
        rig_run_ms(&f.rig, 1000);
        ck_assert_uint_eq(f.n_fills, 1);
        f.lease = lease;
        asked = ask(&f);
        rig_run_ms(&f.rig, 1000);
        expect_answer(&f, asked);
        tear_down(&f);
}
END_TEST

/* Neither a new list nor a removal is a doctor run. A hidden status does not prevent the answer. */
START_TEST(test_what_is_no_checkup) {
        int64_t asked;
        Fixture f;

        set_up(&f);
        memory_store_hide_status(f.rig.memory);
        asked = ask(&f);
        rig_run_ms(&f.rig, 100);
        expect_answer(&f, asked);
        rig_cut(&f.rig, 0, true);
        for (int i = 0; i < 3; i++)
                rig_set(&f.rig, "other", "");
        memory_store_compact(f.rig.memory, rig_revision(&f.rig));
        rig_cut(&f.rig, 0, false);
        rig_run_ms(&f.rig, 5000);
        rig_remove(&f.rig, "checkup/ask");
        rig_run_ms(&f.rig, 100);
        ck_assert_uint_eq(f.n_fills, 1);
        tear_down(&f);
}
END_TEST

START_TEST(test_no_answer_after_the_stop) {
        for (unsigned ms = 15; ms < 50; ms += 20) {
                uint64_t n_requests;
                Fixture f;

                set_up(&f);
                store_memory_set_faults(f.rig.stores[0],
                                        &(StoreFaults){ .latency_us = 10 * US_PER_MS });
                (void)ask(&f);
                (void)ask(&f);
                rig_run_ms(&f.rig, ms);
                n_requests = store_stats(f.rig.stores[0]).n_requests;
                doctor_stop(f.doctor);
                rig_run_ms(&f.rig, 1);
                ck_assert_uint_eq(store_stats(f.rig.stores[0]).n_pending, 0);
                ck_assert_uint_eq(store_stats(f.rig.stores[0]).n_requests, n_requests);
                tear_down(&f);
        }
}
END_TEST

/* A question without a spread is answered at once, also while an answer waits for its turn. */
START_TEST(test_answers_are_spread) {
        Fixture f;

        set_up(&f);
        rig_set(&f.rig, "checkup/ask", "{\"spreadMs\":4000000000}");
        rig_run_ms(&f.rig, 100);
        ck_assert_uint_eq(f.n_fills, 0);
        rig_run_ms(&f.rig, 60000);
        ck_assert_uint_eq(f.n_fills, 1);

        rig_set(&f.rig, "checkup/ask", "{\"spreadMs\":60000}");
        rig_set(&f.rig, "checkup/ask", "{}");
        rig_run_ms(&f.rig, 100);
        ck_assert_uint_eq(f.n_fills, 2);
        rig_run_ms(&f.rig, 60000);
        ck_assert_uint_eq(f.n_fills, 2);
        tear_down(&f);
}
END_TEST

/* A question of another kind neither delays an answer, nor replaces it by one that lacks something. */
START_TEST(test_runs_overlap) {
        char key[64];
        int64_t asked;
        Fixture f;

        set_up(&f);
        store_memory_set_faults(f.rig.stores[0], &(StoreFaults){ .latency_us = 50 * US_PER_MS });
        rig_set(&f.rig, "checkup/ask", "{\"memory\":true}");
        rig_set(&f.rig, "checkup/ask", "{\"rings\":\"m1\",\"quick\":true}");
        rig_set(&f.rig, "checkup/ask", "{\"spreadMs\":60000}");
        asked = rig_revision(&f.rig);
        rig_run_ms(&f.rig, 500);
        expect_answer(&f, asked);
        (void)snprintf(key, sizeof(key), "report/m1/%" PRIx64, (uint64_t)f.lease);
        ck_assert(strstr(rig_get(&f.rig, key), "\"view\":true"));
        ck_assert_uint_eq(f.n_measures, 2);

        rig_run_ms(&f.rig, 10000);
        asked = ask(&f);
        rig_run_ms(&f.rig, 500);
        expect_answer(&f, asked);
        ck_assert_uint_eq(f.n_measures, 2);
        tear_down(&f);
}
END_TEST

int main(void) {
        const TTest *const tests[] = {
                test_each_checkup_is_answered,
                test_after_a_failed_answer_the_next_checkup_is_answered,
                test_without_a_lease_there_is_no_answer,
                test_what_is_no_checkup,
                test_answers_are_spread,
                test_no_answer_after_the_stop,
                test_runs_overlap,
        };

        return tests_run("agent checkup", tests, ELEMENTSOF(tests));
}
