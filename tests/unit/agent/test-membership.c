/* SPDX-License-Identifier: Apache-2.0 */

#include <errno.h>
#include <stdio.h>

#include "lib/base/log.h"
#include "lib/model/level.h"
#include "tests/sim/cluster.h"
#include "tests/unit/fault.h"

/* The membership of a machine: its record and lease can change while it runs, and it does not trust a
 * store that was emptied or restored. Lost leases, restarts and machines that share an ID are in
 * test-rejoin.c. */

static const char plain[] = "[Service]\nExecStart=/bin/true\n";
static const char machine_key[] = "machine/00000000000000000000000000000000";
static const JobState LAUNCHED = JOB_STATE_LAUNCHED;

enum { STEP_MS = 1000 };

static bool says_wiped;
static unsigned n_troubles; /* log lines about failing to get a lease */
static unsigned n_relieved; /* log lines about getting one again */

static void sink(int, const LogSubject *, const char *text) {
        says_wiped |= strstr(text, "etcd was emptied or restored") != NULL;
        n_troubles += strstr(text, "Cannot get or renew a lease") != NULL;
        n_relieved += strstr(text, "The lease is held and renewed again") != NULL;
}

static void hear(int priority) {
        says_wiped = false;
        n_troubles = n_relieved = 0;
        log_set_sink(sink);
        log_set_max_priority(priority);
}

static void listen_no_more(void) {
        log_set_max_priority(LOG_CRIT);
        log_set_sink(NULL);
}

static void set_up(Sim *sim) {
        sim_init(sim, 1, 1, true);
        rig_run_ms(&sim->rig, STEP_MS);
        sim_set_row(sim, 0, "a.service", plain, LAUNCHED, 1);
        rig_run_ms(&sim->rig, STEP_MS);
        ck_assert_uint_eq(sim->machines[0].n_changes, 1);
}

static int64_t lease_of(const Sim *sim) {
        return membership_lease(sim->machines[0].membership);
}

static void update(Sim *sim, const char *address, const char *metadata, uint64_t ttl_s) {
        MachineRecord record = { .address = address,
                                 .hostname = sim->machines[0].hostname,
                                 .version = "2.0.0",
                                 .level = LEVEL_CURRENT };

        ck_assert_int_eq(metadata_parse(metadata, &record.metadata, NULL), 0);
        ck_assert_int_eq(membership_update(sim->machines[0].membership, &record, ttl_s * US_PER_S),
                         0);
        metadata_done(&record.metadata);
}

static void expect_record(Sim *sim, const char *text) {
        const char *record = rig_get(&sim->rig, machine_key);

        ck_assert_msg(record && strstr(record, text), "no %s in %s", text, record);
}

/* A changed record is written at once, on the current lease; an unchanged one is not written. */
START_TEST(test_update_record) {
        int64_t lease, revision;
        Sim sim;

        set_up(&sim);
        lease = lease_of(&sim);
        revision = rig_revision(&sim.rig);
        update(&sim, "192.0.2.1", "", SIM_TTL_S);
        rig_run_ms(&sim.rig, STEP_MS);
        ck_assert_int_eq(rig_revision(&sim.rig), revision);

        update(&sim, "192.0.2.2", "disk=ssd", SIM_TTL_S);
        ck_assert_int_eq(lease_of(&sim), lease);
        rig_run_ms(&sim.rig, 1);
        expect_record(&sim, "\"address\":\"192.0.2.2\"");
        expect_record(&sim, "\"disk\":\"ssd\"");
        rig_run_ms(&sim.rig, 60000);
        ck_assert_int_eq(lease_of(&sim), lease);
        ck_assert_int_eq(rig_revision(&sim.rig), revision + 1);
        ck_assert_uint_eq(sim.machines[0].n_changes, 1);
        sim_done(&sim);
}
END_TEST

/* Changes that are faster than the store's answers, or happen while it is unreachable: the last one
 * wins. */
START_TEST(test_update_again) {
        Sim sim;

        set_up(&sim);
        store_memory_set_faults(sim.rig.stores[sim.machines[0].client],
                                &(StoreFaults){ .latency_us = 50 * US_PER_MS });
        for (unsigned i = 0; i < 10; i++) {
                char metadata[32];

                (void)snprintf(metadata, sizeof(metadata), "i=%u", i);
                update(&sim, "192.0.2.1", metadata, SIM_TTL_S);
                rig_run_ms(&sim.rig, 20);
        }
        rig_run_ms(&sim.rig, STEP_MS);
        expect_record(&sim, "\"i\":\"9\"");

        sim_cut(&sim, 0, true);
        update(&sim, "192.0.2.1", "i=cut", SIM_TTL_S);
        rig_run_ms(&sim.rig, 5000);
        sim_cut(&sim, 0, false);
        rig_run_ms(&sim.rig, (REGISTRY_REFRESH_US + REGISTRY_REFRESH_SPREAD_US) / US_PER_MS);
        expect_record(&sim, "\"i\":\"cut\"");
        ck_assert_int_ne(lease_of(&sim), 0);
        sim_done(&sim);
}
END_TEST

/* The watch may report a change before the answer to it arrives. If the record changes again just
 * then, the second change is written, too. */
START_TEST(test_update_twice) {
        const StoreFaults uneven = { .latency_us = US_PER_MS,
                                     .latency_jitter_us = 100 * US_PER_MS };

        for (uint64_t seed = 0; seed < 20; seed++) {
                Sim sim;

                sim_init(&sim, seed, 1, true);
                rig_run_ms(&sim.rig, STEP_MS);
                store_memory_set_faults(sim.rig.stores[sim.machines[0].client], &uneven);
                update(&sim, "192.0.2.1", "i=first", SIM_TTL_S);
                rig_run_ms(&sim.rig, 1);
                update(&sim, "192.0.2.1", "i=last", SIM_TTL_S);
                rig_run_ms(&sim.rig, 5000);
                expect_record(&sim, "\"i\":\"last\"");
                sim_done(&sim);
        }
}
END_TEST

/* The answer to a change may arrive after the watch has reported that the record vanished with its
 * lease. It is outdated then. */
START_TEST(test_presence_late_answer) {
        for (uint64_t seed = 0; seed < 8; seed++) {
                bool was_down = false;
                Store *store;
                Sim sim;

                sim_init(&sim, seed, 1, true);
                rig_run_ms(&sim.rig, STEP_MS);
                store = sim.rig.stores[sim.machines[0].client];
                store_memory_set_faults(store,
                                        &(StoreFaults){ .latency_jitter_us = 1400 * US_PER_MS });
                update(&sim, "192.0.2.1", "disk=ssd", SIM_TTL_S);
                while (!strstr(rig_get(&sim.rig, machine_key), "ssd"))
                        rig_run_ms(&sim.rig, 1);
                store_memory_set_faults(store, &(StoreFaults){ 0 });
                memory_store_expire_lease(sim.rig.memory, lease_of(&sim));

                for (unsigned i = 0; i < 1000; i++) {
                        rig_run_ms(&sim.rig, 10);
                        was_down |= lease_of(&sim) == 0;
                        ck_assert(!was_down || lease_of(&sim) == 0 ||
                                  rig_has(&sim.rig, machine_key));
                }
                ck_assert_int_ne(lease_of(&sim), 0);
                sim_done(&sim);
        }
}
END_TEST

/* The store ended the lease early: the machine notices when its record cannot be written on that
 * lease, not only when it gets a new one. */
START_TEST(test_lease_ends_early) {
        Sim sim;

        set_up(&sim);
        store_memory_set_faults(sim.rig.stores[sim.machines[0].client],
                                &(StoreFaults){ .latency_us = 500 * US_PER_MS });
        memory_store_expire_lease(sim.rig.memory, lease_of(&sim));
        rig_run_ms(&sim.rig, 1600);
        ck_assert_int_eq(lease_of(&sim), 0);
        rig_run_ms(&sim.rig, 5000);
        ck_assert_int_ne(lease_of(&sim), 0);
        ck_assert_uint_eq(sim.machines[0].n_changes, 1);
        sim_done(&sim);
}
END_TEST

/* A changed agent_ttl: the machine and all its states move to a lease with that TTL, and never
 * disappear meanwhile. */
START_TEST(test_update_ttl) {
        int64_t lease;
        Sim sim;

        set_up(&sim);
        lease = lease_of(&sim);
        update(&sim, "192.0.2.1", "", 60);
        ck_assert_int_eq(lease_of(&sim), lease);
        for (int i = 0; i < 60000; i++) {
                rig_run_ms(&sim.rig, 1);
                ck_assert_int_ne(lease_of(&sim), 0);
                ck_assert(rig_has(&sim.rig, machine_key));
                ck_assert_str_ne(sim_state(&sim, 0, "a.service"), "");
        }
        ck_assert_int_ne(lease_of(&sim), lease);
        ck_assert_uint_eq(sim.machines[0].n_changes, 1);

        /* They are on the new lease. A restarted daemon finds it, and it has the new TTL. */
        sim_crash(&sim, 0);
        rig_run_ms(&sim.rig, 35000);
        ck_assert(rig_has(&sim.rig, machine_key));
        rig_run_ms(&sim.rig, 30000);
        ck_assert(!rig_has(&sim.rig, machine_key));
        ck_assert_str_eq(sim_state(&sim, 0, "a.service"), "");
        sim_done(&sim);
}
END_TEST

/* agent_ttl changes again before the first change is complete: the machine stays a member on its way
 * to the second new lease, too. */
START_TEST(test_update_ttl_twice) {
        const StoreFaults slow = { .latency_us = 10 * US_PER_MS,
                                   .latency_jitter_us = 50 * US_PER_MS };

        for (uint64_t seed = 0; seed < 120; seed++) {
                int64_t lease;
                Sim sim;

                sim_init(&sim, seed, 1, true);
                rig_run_ms(&sim.rig, STEP_MS);
                lease = lease_of(&sim);
                store_memory_set_faults(sim.rig.stores[sim.machines[0].client], &slow);
                update(&sim, "192.0.2.1", "", SIM_TTL_S + 5);
                rig_run_ms(&sim.rig, 2 * seed);
                update(&sim, "192.0.2.1", "", SIM_TTL_S + 10);
                for (int i = 0; i < 2000; i++) {
                        rig_run_ms(&sim.rig, 1);
                        ck_assert_int_ne(lease_of(&sim), 0);
                }
                ck_assert_int_ne(lease_of(&sim), lease);
                sim_done(&sim);
        }
}
END_TEST

/* agent_ttl changes while a machine that has just booted makes sure that no other machine has its ID:
 * it does not take itself for another one. */
START_TEST(test_update_ttl_after_a_boot) {
        const StoreFaults slow = { .latency_us = 10 * US_PER_MS,
                                   .latency_jitter_us = 50 * US_PER_MS };

        for (uint64_t i = 0; i < 60; i++) {
                Sim sim;

                sim_init(&sim, i, 1, true);
                rig_run_ms(&sim.rig, STEP_MS);
                sim_power_off(&sim, 0);
                sim_start(&sim, 0);
                store_memory_set_faults(sim.rig.stores[sim.machines[0].client], &slow);
                rig_run_ms(&sim.rig, 10 * i);
                update(&sim, "192.0.2.1", "", 10);
                rig_run_ms(&sim.rig, 5000);
                ck_assert_ptr_null(membership_id_conflict(sim.machines[0].membership));
                ck_assert_int_ne(lease_of(&sim), 0);
                sim_done(&sim);
        }
}
END_TEST

/* The same, and the record changes, too: it is written on one lease after the other, and the watch may
 * report the first of them last. */
START_TEST(test_update_all_after_a_boot) {
        const StoreFaults slow = { .latency_us = 10 * US_PER_MS,
                                   .latency_jitter_us = 50 * US_PER_MS };

        for (uint64_t i = 0; i < 60; i++) {
                Sim sim;

                sim_init(&sim, i, 1, true);
                rig_run_ms(&sim.rig, STEP_MS);
                sim_power_off(&sim, 0);
                sim_start(&sim, 0);
                store_memory_set_faults(sim.rig.stores[sim.machines[0].client], &slow);
                rig_run_ms(&sim.rig, STEP_MS);
                update(&sim, "192.0.2.1", "disk=ssd", SIM_TTL_S);
                while (membership_alone_us(sim.machines[0].membership) == 0)
                        rig_run_ms(&sim.rig, 1);
                update(&sim, "192.0.2.1", "disk=ssd", 10);
                rig_run_ms(&sim.rig, 1000);
                ck_assert_ptr_null(membership_id_conflict(sim.machines[0].membership));
                ck_assert_int_ne(lease_of(&sim), 0);
                sim_done(&sim);
        }
}
END_TEST

/* A restarted daemon is a member although its record is out of date, and writes that later. */
START_TEST(test_restart_with_another_record_while_full) {
        int64_t lease;
        Sim sim;

        set_up(&sim);
        lease = lease_of(&sim);
        memory_store_set_full(sim.rig.memory, true);
        sim_crash(&sim, 0);
        sim.machines[0].metadata = "rack=1";
        sim_start(&sim, 0);
        rig_run_ms(&sim.rig, 2000);
        ck_assert_int_eq(membership_lease(sim.machines[0].membership), lease);
        rig_run_ms(&sim.rig, 100000);
        ck_assert_int_eq(membership_lease(sim.machines[0].membership), lease);
        memory_store_set_full(sim.rig.memory, false);
        rig_run_ms(&sim.rig, 30000);
        ck_assert_ptr_nonnull(strstr(rig_get(&sim.rig, machine_key), "rack"));
        sim_done(&sim);
}
END_TEST

/* If the store grants no lease, the machine stays on the old one and moves as soon as it can. */
START_TEST(test_update_ttl_while_full) {
        int64_t lease;
        Sim sim;

        set_up(&sim);
        lease = lease_of(&sim);
        memory_store_set_full(sim.rig.memory, true);
        update(&sim, "192.0.2.1", "", 60);
        rig_run_ms(&sim.rig, 100000);
        ck_assert_int_eq(lease_of(&sim), lease);
        memory_store_set_full(sim.rig.memory, false);
        rig_run_ms(&sim.rig, 30000);
        ck_assert_int_ne(lease_of(&sim), 0);
        ck_assert_int_ne(lease_of(&sim), lease);
        ck_assert(rig_has(&sim.rig, machine_key));
        sim_done(&sim);
}
END_TEST

/* An outage logs one line per cause and one for its end, however long it lasts and however often
 * the lease is retried; the next outage logs again. A full store that keeps renewing the existing
 * lease is logged once. */
START_TEST(test_outage_is_told_once) {
        Sim sim;

        set_up(&sim);
        hear(LOG_DEBUG);
        for (unsigned i = 1; i <= 2; i++) {
                sim_cut(&sim, 0, true);
                rig_run_ms(&sim.rig, 600000);
                ck_assert_uint_eq(n_troubles, i);
                ck_assert_uint_eq(n_relieved, i - 1);
                sim_cut(&sim, 0, false);
                rig_run_ms(&sim.rig, 60000);
                ck_assert_uint_eq(n_relieved, i);
        }

        hear(LOG_WARNING);
        memory_store_set_full(sim.rig.memory, true);
        update(&sim, "192.0.2.1", "", 60);
        rig_run_ms(&sim.rig, 600000);
        listen_no_more();
        ck_assert_uint_eq(n_troubles, 1);
        ck_assert_uint_eq(n_relieved, 0);
        sim_done(&sim);
}
END_TEST

/* The store returns empty, or restored to a time before the unit was scheduled: the machine logs
 * that and stays out, and its units keep running. A restarted daemon accepts the store as it is. */
START_TEST(test_wiped_store) {
        for (int is_restored = 0; is_restored < 2; is_restored++) {
                Sim sim;

                set_up(&sim);
                sim_cut(&sim, 0, true);
                rig_run_ms(&sim.rig, 1);
                memory_store_wipe(sim.rig.memory);
                if (is_restored)
                        rig_set(&sim.rig, "unit/other.service",
                                "{\"desired\":\"inactive\",\"file\":\"x\",\"generation\":1}");
                hear(LOG_ERR);
                sim_cut(&sim, 0, false);
                rig_run_ms(&sim.rig, 600000);
                listen_no_more();
                ck_assert(says_wiped);
                ck_assert_int_eq(lease_of(&sim), 0);
                ck_assert(!rig_has(&sim.rig, machine_key));
                ck_assert(fake_machine_unit_is_active(sim.machines[0].fake, "a.service"));

                sim_stop(&sim, 0);
                sim_start(&sim, 0);
                rig_run_ms(&sim.rig, 10000);
                ck_assert_int_ne(lease_of(&sim), 0);
                ck_assert(!fake_machine_unit_is_active(sim.machines[0].fake, "a.service"));
                sim_done(&sim);
        }
}
END_TEST

/* The store is restored to a time after the last change that concerned this machine. The machine
 * still notices, because each renewal of its lease reports the store's revision. */
START_TEST(test_store_is_put_back_a_little) {
        int64_t revision;
        Sim sim;

        set_up(&sim);
        revision = rig_revision(&sim.rig);
        for (unsigned i = 0; i < 20; i++)
                rig_set(&sim.rig, "unit/other.service", "");
        rig_run_ms(&sim.rig, SIM_TTL_S * 1000);
        sim_cut(&sim, 0, true);
        rig_run_ms(&sim.rig, 1);
        memory_store_wipe(sim.rig.memory);
        while (rig_revision(&sim.rig) < revision + 10)
                rig_set(&sim.rig, "unit/other.service", "");
        hear(LOG_ERR);
        sim_cut(&sim, 0, false);
        rig_run_ms(&sim.rig, 60000);
        listen_no_more();
        ck_assert(says_wiped);
        ck_assert_int_eq(lease_of(&sim), 0);
        ck_assert(fake_machine_unit_is_active(sim.machines[0].fake, "a.service"));
        sim_done(&sim);
}
END_TEST

/* Its record is deleted or overwritten by hand while its lease is valid: it is restored at once,
 * and no unit is affected, not even Exclusive ones. If the lease has ended too, the machine also
 * notices at once. */
START_TEST(test_record_by_hand) {
        static const char *const values[] = { NULL, "{", "{\"version\":\"1\"}" };
        const char *right;
        int64_t lease;
        Sim sim;

        set_up(&sim);
        lease = lease_of(&sim);
        right = rig_get(&sim.rig, machine_key);
        for (size_t i = 0; i < ELEMENTSOF(values); i++) {
                if (values[i])
                        rig_set(&sim.rig, machine_key, values[i]);
                else
                        rig_remove(&sim.rig, machine_key);
                for (unsigned ms = 0; ms < 100; ms++) {
                        rig_run_ms(&sim.rig, 1);
                        ck_assert_int_eq(lease_of(&sim), lease);
                }
                ck_assert_str_eq(rig_get(&sim.rig, machine_key), right);
        }

        memory_store_expire_lease(sim.rig.memory, lease);
        rig_run_ms(&sim.rig, 100);
        ck_assert_int_ne(lease_of(&sim), lease);
        rig_run_ms(&sim.rig, STEP_MS);
        ck_assert_int_ne(lease_of(&sim), 0);
        ck_assert_str_eq(rig_get(&sim.rig, machine_key), right);
        ck_assert_uint_eq(sim.machines[0].n_changes, 1);
        sim_done(&sim);
}
END_TEST

/* An emptied store reaches its old revision again: the machine still stays out, even after another
 * lost connection. */
START_TEST(test_wiped_store_catches_up) {
        int64_t revision;
        Sim sim;

        set_up(&sim);
        revision = rig_revision(&sim.rig);
        sim_cut(&sim, 0, true);
        rig_run_ms(&sim.rig, 1);
        memory_store_wipe(sim.rig.memory);
        sim_cut(&sim, 0, false);
        rig_run_ms(&sim.rig, 60000);
        ck_assert_int_eq(lease_of(&sim), 0);
        while (rig_revision(&sim.rig) <= revision)
                rig_set(&sim.rig, "engine/other", "");
        for (unsigned i = 0; i < 2; i++) {
                rig_run_ms(&sim.rig, 60000);
                ck_assert_int_eq(lease_of(&sim), 0);
                ck_assert(!rig_has(&sim.rig, machine_key));
                ck_assert_uint_eq(sim.machines[0].n_changes, 1);
                sim_cut(&sim, 0, true);
                rig_run_ms(&sim.rig, 1);
                sim_cut(&sim, 0, false);
        }
        sim_done(&sim);
}
END_TEST

static int answered;     /* status of the last request... */
static bool says_closed; /* ...and whether its body says that the store is closed */

static void on_answer(int status, const Buf *body, void *) {
        static const char words[] = "the store is closed: its records are being moved";

        answered = status;
        says_closed = body && body->n_bytes > 0 &&
                      memmem(body->data, body->n_bytes, words, strlen(words));
}

/* Submit a unit as a user would; returns the status of the API's answer. */
static int submit(Sim *sim, const char *path) {
        answered = 0;
        exchange_send(&sim->machines[0].server, "PUT", path,
                      "{\"desiredState\":\"inactive\",\"options\":[{\"section\":\"Service\","
                      "\"name\":\"ExecStart\",\"value\":\"/bin/true\"}]}",
                      on_answer, NULL);
        rig_run_ms(&sim->rig, STEP_MS);
        return answered;
}

static const char closed[] = "{\"why\":\"its records are being moved\"}";

/* The store is closed while the machine is a member: it stays one, its units keep running, and no
 * change is accepted, not even a request that was already in progress. */
START_TEST(test_closed_store) {
        int64_t lease;
        Sim sim;

        set_up(&sim);
        lease = lease_of(&sim);
        ck_assert_int_eq(submit(&sim, "/fleet/v1/units/b.service"), 201);
        rig_set(&sim.rig, "closed", closed);
        ck_assert_int_eq(submit(&sim, "/fleet/v1/units/c.service"), 503);
        rig_run_ms(&sim.rig, 60000);
        ck_assert_int_eq(submit(&sim, "/fleet/v1/units/c.service"), 503);
        ck_assert(says_closed);
        ck_assert(!rig_has(&sim.rig, "unit/c.service"));
        ck_assert_str_eq(membership_why_closed(sim.machines[0].membership),
                         "its records are being moved");
        ck_assert_int_eq(lease_of(&sim), lease);
        ck_assert(rig_has(&sim.rig, machine_key));
        ck_assert_uint_eq(sim.machines[0].n_changes, 1);

        rig_remove(&sim.rig, "closed");
        rig_run_ms(&sim.rig, 1);
        ck_assert_ptr_null(membership_why_closed(sim.machines[0].membership));
        ck_assert_int_eq(submit(&sim, "/fleet/v1/units/c.service"), 201);
        ck_assert_int_eq(lease_of(&sim), lease);
        sim_done(&sim);
}
END_TEST

/* The store is opened while the machine is cut off, and the history of that is compacted away. */
START_TEST(test_opened_unseen) {
        Sim sim;

        sim_init(&sim, 1, 1, false);
        rig_run_ms(&sim.rig, 1000);
        rig_set(&sim.rig, "closed", closed);
        rig_run_ms(&sim.rig, 1000);
        ck_assert_ptr_nonnull(membership_why_closed(sim.machines[0].membership));
        sim_cut(&sim, 0, true);
        rig_run_ms(&sim.rig, 1000);
        rig_remove(&sim.rig, "closed");
        memory_store_compact(sim.rig.memory, memory_store_revision(sim.rig.memory));
        sim_cut(&sim, 0, false);
        rig_run_ms(&sim.rig, 60000);
        ck_assert_ptr_null(membership_why_closed(sim.machines[0].membership));
        sim_done(&sim);
}
END_TEST

/* A daemon that starts with a closed store waits and does not act on its records, even if the
 * reason is unreadable. */
START_TEST(test_waits_for_an_open_store) {
        static const char *const records[] = { closed, "nonsense" };

        for (size_t i = 0; i < ELEMENTSOF(records); i++) {
                Sim sim;

                set_up(&sim);
                sim_crash(&sim, 0);
                rig_run_ms(&sim.rig, 2 * SIM_TTL_S * 1000);
                rig_set(&sim.rig, "closed", records[i]);
                sim_remove_row(&sim, 0, "a.service");
                sim_start(&sim, 0);
                rig_run_ms(&sim.rig, 60000);
                ck_assert_int_eq(lease_of(&sim), 0);
                ck_assert(!rig_has(&sim.rig, machine_key));
                ck_assert_int_eq(submit(&sim, "/fleet/v1/units/c.service"), 503);
                ck_assert(fake_machine_unit_is_active(sim.machines[0].fake, "a.service"));

                sim_set_row(&sim, 0, "a.service", plain, LAUNCHED, 1);
                rig_remove(&sim.rig, "closed");
                rig_run_ms(&sim.rig, STEP_MS);
                ck_assert_int_ne(lease_of(&sim), 0);
                ck_assert_uint_eq(sim.machines[0].n_changes, 1);
                sim_done(&sim);
        }
}
END_TEST

/* Records from another store have generations that match its revisions. The generation of a new
 * unit is above them. */
START_TEST(test_generations_after_a_move) {
        Sim sim;

        set_up(&sim);
        sim_crash(&sim, 0);
        rig_set(&sim.rig, "origin", "{\"revision\":5000000}");
        sim_start(&sim, 0);
        rig_run_ms(&sim.rig, STEP_MS);
        ck_assert_int_eq(submit(&sim, "/fleet/v1/units/b.service"), 201);
        ck_assert_ptr_nonnull(strstr(rig_get(&sim.rig, "unit/b.service"), "\"generation\":50000"));
        sim_done(&sim);
}
END_TEST

static int change(void *context) {
        Sim *sim = context;
        MachineRecord record = { .address = "192.0.2.9", .hostname = "other", .version = "2.0.0" };

        return membership_update(sim->machines[0].membership, &record, SIM_TTL_S * US_PER_S);
}

/* Without memory, an update changes nothing; with memory, it works. */
START_TEST(test_update_out_of_memory) {
        Sim sim;

        set_up(&sim);
        for (size_t n = 0;; n++) {
                bool has_failed;
                int r;

                fault_arm(n);
                r = change(&sim);
                has_failed = fault_disarm();
                ck_assert_int_eq(r, r < 0 ? -ENOMEM : 0);
                rig_run_ms(&sim.rig, STEP_MS);
                ck_assert_int_ne(lease_of(&sim), 0);
                if (r < 0)
                        expect_record(&sim, "\"address\":\"192.0.2.1\"");
                if (!has_failed)
                        break;
        }
        rig_run_ms(&sim.rig, STEP_MS);
        expect_record(&sim, "\"address\":\"192.0.2.9\"");
        sim_done(&sim);
}
END_TEST

int main(void) {
        const TTest *const tests[] = {
                test_update_record,
                test_update_again,
                test_update_twice,
                test_presence_late_answer,
                test_lease_ends_early,
                test_update_ttl,
                test_update_ttl_twice,
                test_update_ttl_after_a_boot,
                test_update_all_after_a_boot,
                test_update_ttl_while_full,
                test_restart_with_another_record_while_full,
                test_update_out_of_memory,
                test_wiped_store,
                test_store_is_put_back_a_little,
                test_wiped_store_catches_up,
                test_record_by_hand,
                test_outage_is_told_once,
                test_closed_store,
                test_opened_unseen,
                test_waits_for_an_open_store,
                test_generations_after_a_move,
        };

        return tests_run("presence", tests, ELEMENTSOF(tests));
}
