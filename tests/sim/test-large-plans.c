/* SPDX-License-Identifier: Apache-2.0 */

/* plan and apply in a cluster so large that they read only a part of it, and the index of sets. */

#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "engine/set-index.h"
#include "tests/sim/ctl.h"
#include "tests/unit/fault.h"

#define SERVICE       "[Service]\nExecStart=/bin/true\n"
#define REAL(rules)   SERVICE "[X-Fleet]\nMachineMetadata=real=yes\n" rules "\n"
#define RECORD(rules) SERVICE "[X-Fleet]\nMachineMetadata=record=yes\n" rules "\n"

enum {
        API = 0,         /* the machine that fleetctl asks; it never leads */
        N_RECORDS = 100, /* machines that are only records */
};

static Sim sim;
static Ctl ctl;
static char folder[80];
static StrList paths;
static unsigned n_lists;           /* requests of the last command for all units or states */
static unsigned n_machine_lists;   /* ...and for all machines */
static unsigned n_neighbour_lists; /* ...and for the states of one machine */
static unsigned n_unrelated;

static void on_request(Ctl *, const char *method, const char *target, const char *) {
        const char *prefix = strstr(target, "/state?") ? strstr(target, "machinePrefix=") : NULL;
        const bool is_one_machine = prefix && strcspn(strchr(prefix, '=') + 1, "&") == 32;

        n_neighbour_lists += is_one_machine;
        n_lists += streq(method, "GET") && !is_one_machine &&
                   (strstr(target, "/units?") || strstr(target, "/state?"));
        n_machine_lists += strstr(target, "/machines?") && !strstr(target, "machinePrefix=");
}

static void on_bad(const char *key, const char *, void *) {
        n_unrelated += strstr(key, "unrelated") != NULL;
}

static bool is_complete(void *) {
        return streq_optional(rig_get(&sim.rig, "engine/sets"), SET_INDEX_COMPLETE);
}

static void settle(void) {
        rig_run_ms(&sim.rig, 2000);
}

static void begin_small(void) {
        sim_init(&sim, 1, 3, false);
        for (size_t i = 0; i < sim.n_machines; i++) {
                sim.machines[i].metadata = "real=yes";
                sim.machines[i].is_engine_disabled = i == API;
                sim_reload(&sim, i);
        }
        rig_run_ms(&sim.rig, 20000);
        (void)snprintf(folder, sizeof(folder), "%s/folder", sim.directory);
        ck_assert_int_eq(mkdir(folder, 0700), 0);
}

static void grow(void) {
        char name[64];

        for (unsigned i = 0; i < N_RECORDS; i++) {
                (void)snprintf(name, sizeof(name), "machine/%ua%06u%024u", i % 2, i, 0U);
                rig_set(&sim.rig, name,
                        "{\"facts\":{\"memory\":\"1000\"},\"level\":6,"
                        "\"metadata\":{\"record\":\"yes\"}}");
        }
        for (unsigned i = 0; i <= SET_INDEX_UNITS; i++) {
                (void)snprintf(name, sizeof(name), "idle@%u.service", i);
                rig_set_unit(&sim.rig, name, SERVICE, JOB_STATE_INACTIVE, 1);
        }
        settle();
        ck_assert(is_complete(NULL));
}

static void empty_folder(void) {
        for (size_t i = 0; i < paths.n_items; i++)
                ck_assert_int_eq(unlink(paths.items[i]), 0);
        strlist_done(&paths);
}

static void end(void) {
        ctl_done(&ctl);
        ctl = (Ctl){ 0 };
        empty_folder();
        ck_assert_int_eq(rmdir(folder), 0);
        sim_done(&sim);
}

static void put(const char *name, const char *text) {
        char path[160];
        FILE *file;

        (void)snprintf(path, sizeof(path), "%s/%s", folder, name);
        file = fopen(path, "we");
        ck_assert_ptr_nonnull(file);
        ck_assert_int_ge(fputs(text, file), 0);
        ck_assert_int_eq(fclose(file), 0);
        ck_assert_int_eq(strlist_add_once(&paths, path), 0);
}

static const char *run(const char *command) {
        char line[200];

        (void)snprintf(line, sizeof(line), "%s %s", command, folder);
        ctl_done(&ctl);
        ctl = (Ctl){ .sim = &sim, .machine = API, .latency_us = 1000, .on_request = on_request };
        n_lists = n_machine_lists = n_neighbour_lists = 0;
        ctl_start(&ctl, line);
        ck_assert(ctl_wait(&ctl, 120000));
        return ctl.output.data ?: "";
}

static void apply(const char *command) {
        const char *output = run(command);

        ck_assert_msg(ctl.exit_code == 0, "%s", output);
}

/* The plan has this text, and is the same as if all units were read. Returns whether they were. */
static bool expect_plan(const char *command, const char *text) {
        _cleanup_(freep) char *part = strdup(run(command));
        const bool has_listed = n_lists > 0;

        ck_assert_ptr_nonnull(part);
        ck_assert_msg(strstr(part, text), "no \"%s\" in:\n%s", text, part);
        rig_set(&sim.rig, "engine/sets", "building");
        ck_assert_str_eq(part, run(command));
        ck_assert_uint_gt(n_lists, 0);
        rig_set(&sim.rig, "engine/sets", SET_INDEX_COMPLETE);
        return has_listed;
}

/* One instance of `template` on each of the first machines that are records. */
static void fill_machines(const char *template, unsigned n_machines, const char *rules) {
        char name[64], text[256];

        for (unsigned i = 0; i < n_machines; i++) {
                (void)snprintf(name, sizeof(name), "%s@%u.service", template, i);
                (void)snprintf(text, sizeof(text), SERVICE "[X-Fleet]\nMachineID=%ua%06u\n%s\n",
                               i % 2, i, rules);
                sim_submit(&sim, name, text, JOB_STATE_LAUNCHED);
        }
        settle();
}

/* Whoever reads a damaged record reports it, so these show what the API has read. */
START_TEST(test_apply_reads_only_its_own_units) {
        begin_small();
        grow();
        rig_set(&sim.rig, "unit/unrelated.service", "{");
        rig_set(&sim.rig, "versions/unrelated.service", "{");
        rig_set(&sim.rig, "state/1a000099000000000000000000000000/unrelated.service", "{");
        n_unrelated = 0;
        registry_set_bad_record_fn(sim.rig.registries[sim.machines[API].client], on_bad, NULL);

        put("fleet.set", "shop\n");
        put("db.service", REAL(""));
        put("web@.service", REAL("Instances=3\nConflicts=web@*\nWaitFor=db.service"));
        for (unsigned i = 0; i < 3; i++) {
                if (i == 2)
                        put("db.service", REAL("Memory=0") "[Service]\nNice=1\n");
                apply("apply --prune");
                ck_assert_uint_eq(n_lists, 0);
                /* The last read has the machines of the set, and db's is also read before. */
                ck_assert_uint_le(n_neighbour_lists, sim.n_machines + (i == 2));
                ck_assert_uint_eq(n_unrelated, 0);
        }
        ck_assert_uint_eq(sim_copies(&sim, "web@3.service"), 1);

        rig_remove(&sim.rig, "engine/sets");
        apply("plan");
        ck_assert_uint_eq(n_unrelated, 3);
        end();
}
END_TEST

START_TEST(test_the_index_follows_the_sets) {
        begin_small();
        put("before.service", REAL(""));
        apply("apply --set=shop");
        ck_assert(!rig_has(&sim.rig, "engine/sets"));
        ck_assert(!rig_has(&sim.rig, "in-set/shop/before.service"));
        rig_set(&sim.rig, "in-set/shop/stale.service", "");
        grow();
        ck_assert(!rig_has(&sim.rig, "in-set/shop/stale.service"));

        empty_folder();
        put("after.service", REAL(""));
        put("taken.service", REAL(""));
        apply("apply --set=shop");
        empty_folder();
        put("taken.service", REAL(""));
        ck_assert(!expect_plan("plan --set=other", "belongs to the set shop"));
        apply("apply --set=other --take-from=shop");
        ck_assert(!rig_has(&sim.rig, "in-set/shop/taken.service"));

        empty_folder();
        put("new.service", REAL(""));
        ck_assert(!expect_plan("plan --set=shop --prune", "would destroy 2 of the 2 units"));
        apply("apply --set=shop --prune=all");
        ck_assert(!rig_has(&sim.rig, "unit/before.service"));
        ck_assert(!rig_has(&sim.rig, "unit/after.service"));
        ck_assert(!rig_has(&sim.rig, "in-set/shop/after.service"));
        ck_assert(rig_has(&sim.rig, "unit/taken.service"));
        end();
}
END_TEST

static void index_on_post(Ctl *, const char *method, const char *target, const char *) {
        if (streq(method, "POST") && strstr(target, "/units"))
                rig_set(&sim.rig, "engine/sets", "building");
}

/* The daemon has not heard of the index, as when an older client asks. */
START_TEST(test_any_request_writes_the_index) {
        char line[200];

        begin_small();
        put("a.service", REAL(""));
        (void)snprintf(line, sizeof(line), "apply --set=shop %s", folder);
        ctl = (Ctl){ .sim = &sim, .latency_us = 1000, .on_request = index_on_post };
        ctl_start(&ctl, line);
        ck_assert(ctl_wait(&ctl, 120000) && ctl.exit_code == 0);
        ck_assert(rig_has(&sim.rig, "in-set/shop/a.service"));
        end();
}
END_TEST

static void join_set_unseen(const char *name) {
        char key[64];

        sim_submit(&sim, name, SERVICE, JOB_STATE_INACTIVE);
        (void)snprintf(key, sizeof(key), "versions/%s", name);
        rig_set(&sim.rig, key, "{\"set\":\"shop\",\"versions\":[]}");
}

START_TEST(test_a_new_leader_checks_the_index) {
        begin_small();
        grow();
        put("new.service", REAL(""));

        /* Nobody knows what happened between two leaders. */
        sim_stop(&sim, 1);
        sim_stop(&sim, 2);
        join_set_unseen("two.service");
        rig_remove(&sim.rig, "engine/leader");
        rig_set(&sim.rig, "engine/leader", "{\"epoch\":1,\"machine\":\"old\"}");
        ck_assert_ptr_nonnull(strstr(run("plan --set=shop --prune=all"), "two.service"));
        rig_remove(&sim.rig, "engine/leader");
        sim_start(&sim, 1);
        rig_run_ms(&sim.rig, 20000);
        ck_assert(!expect_plan("plan --set=shop --prune=all", "two.service"));
        end();
}
END_TEST

START_TEST(test_a_part_gives_the_same_plan) {
        static const struct {
                const char *name, *text, *expected;
        } rows[] = {
                { "a.service", RECORD(""), "+ a.service" },
                { "a.service", RECORD("MachineMetadata=zone=none"), "zone=none" },
                { "a.service", RECORD("Memory=2G"), "no machine" },
                { "a.service", RECORD("Memory=500M"), "no machine" },
                { "a.service", RECORD("Memory=100M"), "+ a.service" },
                { "a.service", RECORD("Port=80"), "no machine" },
                { "a.service", RECORD("Port=81"), "+ a.service" },
                { "a.service", RECORD("Conflicts=all@*"), "no machine" },
                { "a.service", RECORD("Conflicts=all@*\nGlobal=true"), "no machine" },
                { "a.service", RECORD("Conflicts=most@*\nExclusive=true"), "+ a.service" },
                { "a.service", RECORD("MachineOf=all@77.service\nPort=81"), "no machine" },
                { "a.service", RECORD("MachineOf=all@99.service\nPort=81"), "+ a.service" },
                { "a.service", REAL("MachineOf=agent.service"), "+ a.service" },
                { "a.service", REAL("WaitFor=agent.service"), "+ a.service" },
                { "a.service", REAL("WaitFor=none.service"), "does not exist" },
                { "a.service", REAL("WaitFor=first.service"), "circle" },
                { "a.service", REAL("") "[Unit]\nRequires=all@3.service\n", "may be apart" },
                { "shunned.service", RECORD(""), "no machine" },
                { "most@.service", RECORD("Instances=2"), "is scaled to" },
                { "agent.service", REAL("Global=true\nPort=82"), "~ agent.service" },
                { "task.service", REAL("") "[Service]\nNice=1\n", "~ task.service" },
        };

        begin_small();
        grow();
        fill_machines("all", N_RECORDS, "Memory=600M\nPort=80\nConflicts=shunned.service");
        fill_machines("most", N_RECORDS - 1, "Port=81");
        sim_submit(&sim, "most@.service", SERVICE, JOB_STATE_INACTIVE);
        sim_submit(&sim, "agent.service", REAL("Global=true"), JOB_STATE_LAUNCHED);
        sim_submit(&sim, "first.service", REAL("WaitFor=second.service"), JOB_STATE_INACTIVE);
        sim_submit(&sim, "second.service", REAL("WaitFor=a.service"), JOB_STATE_INACTIVE);
        sim_submit(&sim, "task.service", REAL(""), JOB_STATE_LOADED);
        sim_submit(&sim, "nightly.timer",
                   "[Timer]\nOnCalendar=daily\nUnit=task.service\n[X-Fleet]\n"
                   "MachineOf=task.service\n",
                   JOB_STATE_LAUNCHED);
        settle();
        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                empty_folder();
                put(rows[i].name, rows[i].text);
                if (streq(rows[i].name, "task.service"))
                        put("fleet.states", "task.service loaded\n");
                ck_assert_msg(!expect_plan("plan", rows[i].expected), "row %zu", i);
        }
        end();
}
END_TEST

START_TEST(test_all_machines_are_listed_only_if_some_are_not_enough) {
        begin_small();
        grow();
        sim_submit(&sim, "db.service", RECORD("MachineID=1a000077"), JOB_STATE_LAUNCHED);
        settle();
        put("web@.service", RECORD("Instances=20\nConflicts=web@*"));
        put("backup.service", RECORD("MachineOf=db.service"));
        ck_assert_ptr_null(strstr(run("plan"), "no machine"));
        ck_assert_uint_eq(n_machine_lists, 0);

        put("web@.service", RECORD("Instances=100\nConflicts=web@*"));
        ck_assert_ptr_null(strstr(run("plan"), "no machine"));
        ck_assert_uint_eq(n_machine_lists, 1);
        put("web@.service", RECORD("Instances=101\nConflicts=web@*"));
        ck_assert(!expect_plan("plan", "no machine"));
        end();
}
END_TEST

/* A unit that waits anywhere might take the room first. */
START_TEST(test_a_swap_reads_all_units) {
        begin_small();
        grow();
        put("old@.service", REAL("Instances=3\nPort=80"));
        apply("apply --set=shop");
        empty_folder();
        put("new.service", REAL("Port=80"));
        ck_assert(expect_plan("plan --set=shop --prune=all", "old@"));
        end();
}
END_TEST

/* The two lists take turns, so neither may keep the other waiting for good. */
START_TEST(test_the_index_is_checked_between_rereads) {
        bool was_building = false;

        begin_small();
        grow();
        for (size_t i = 0; i < sim.rig.n_clients; i++)
                store_memory_set_faults(sim.rig.stores[i],
                                        &(StoreFaults){ .latency_us = 300 * US_PER_MS });
        rig_remove(&sim.rig, "engine/leader");
        for (unsigned i = 0; i < 60; i++) {
                rig_set(&sim.rig, "placement/stray.service", "{}");
                rig_run_ms(&sim.rig, 500);
                was_building |= streq_optional(rig_get(&sim.rig, "engine/sets"), "building");
        }
        ck_assert(was_building && is_complete(NULL));
        rig_run_ms(&sim.rig, 20000);
        ck_assert(!rig_has(&sim.rig, "placement/stray.service"));
        end();
}
END_TEST

int main(void) {
        const TTest *const tests[] = {
                test_apply_reads_only_its_own_units,
                test_the_index_follows_the_sets,
                test_any_request_writes_the_index,
                test_a_new_leader_checks_the_index,
                test_a_part_gives_the_same_plan,
                test_a_swap_reads_all_units,
                test_the_index_is_checked_between_rereads,
                test_all_machines_are_listed_only_if_some_are_not_enough,
        };

        return tests_run("large-plans", tests, ELEMENTSOF(tests));
}
