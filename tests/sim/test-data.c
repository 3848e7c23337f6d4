/* SPDX-License-Identifier: Apache-2.0 */

/* Local data, as users of fleetctl see it in a simulated cluster. The services a and b are one database
 * under two names. The machines are the oracle: it must begin only where its data is, and never twice.
 *
 * With an argument, the tests print what happens. */

#include "tests/sim/site.h"
#include "tests/unit/fault.h"

#define LOCAL  "Data=local\n"
#define SHARED "Data=shared\nExclusive=false\n"
#define LEAVE  " --leave-data=a"
#define ID_1   "MachineID=11111111111111111111111111111111\n"
#define ID_4   "MachineID=44444444444444444444444444444444\n"

enum { GOOD = 1, NEWER, NEVER_STARTS, CRASHES };
enum { HOME = 4, ANYWHERE = 0, LIMIT_MS = 600 * 1000, SETTLE_MS = 5 * 1000, LOSS_MS = 60 * 1000 };

static Site site;
static Ctl ctl;
static bool is_traced;
static size_t allowed; /* the machine on which the database may begin */
static unsigned n_begun;

static bool runs(Copy copy) {
        const Process *process = site_process(&site, copy);

        return process->program > 0 &&
               (process->event == FAKE_BEGAN || process->event == FAKE_READY);
}

static void on_event(Site *, Copy copy, FakeEvent event, const Process *) {
        if (event != FAKE_BEGAN || copy.service > 1)
                return;
        n_begun++;
        ck_assert_msg(allowed == ANYWHERE || copy.machine == allowed, "it begins on machine %zu",
                      copy.machine);
        ck_assert_msg(!runs((Copy){ 1 - copy.service, copy.replica, copy.machine }),
                      "it runs twice");
}

/* The machine on which the unit is active, or 0. */
static size_t machine_of(char letter, size_t replica) {
        for (size_t i = 1; i < SITE_MACHINES; i++)
                if (site_is_alive(&site, (Copy){ (size_t)(letter - 'a'), replica, i }))
                        return i;
        return 0;
}

static void add(const char *name, unsigned program, const char *folder, const char *lines) {
        FILE *file = site_open_file(&site, name);

        (void)fprintf(
                file,
                "[Service]\nExecStart=/bin/program %u\nStateDirectory=%s\n[X-Fake]\nProgram=%u\n"
                "[X-Fleet]\nMachineMetadata=role=worker\n%s",
                program, folder, program, lines);
        ck_assert_int_eq(fclose(file), 0);
}

/* Makes this the folder's only unit. */
static void put(const char *name, unsigned program, const char *lines) {
        site_write_folder(&site);
        add(name, program, "db", lines);
}

/* Starts fleetctl. The commands plan and apply get the folder. */
static void start(const char *command) {
        const bool has_folder = begins_with(command, "apply") || begins_with(command, "plan");
        char line[256];

        (void)snprintf(line, sizeof(line), "%s %s", command, has_folder ? site.folder : "");
        ctl_done(&ctl);
        ctl = (Ctl){ 0 };
        site_start(&site, &ctl, "*", line);
}

static void expect(const char *command, int exit_code, const char *text) {
        start(command);
        ck_assert(ctl_wait(&ctl, LIMIT_MS));
        ck_assert_msg(ctl.exit_code == exit_code && strstr(ctl.output.data ?: "", text),
                      "%s: wanted %d and \"%s\", got %d and: %.1500s", command, exit_code, text,
                      ctl.exit_code, ctl.output.data);
        rig_run_ms(&site.sim.rig, SETTLE_MS);
}

/* The database a has its data on HOME, the last machine that a new unit would get. */
static void begin_with(const char *lines) {
        site_init(&site, 1, is_traced);
        site.programs[GOOD] = site.programs[NEWER] = (FakeProgram){ FAKE_RUNS, 100 };
        site.programs[NEVER_STARTS] = (FakeProgram){ FAKE_IS_MISSING };
        site.programs[CRASHES] = (FakeProgram){ FAKE_EXITS_1, 100, 1500 };
        site.on_event = on_event;
        allowed = HOME;
        put("a.service", GOOD, lines);
        for (size_t i = 1; i < HOME; i++)
                site_run(&site, "drain %s", site.sim.machines[i].id);
        expect("apply", 0, "");
        for (size_t i = 1; i < HOME; i++)
                site_run(&site, "undrain %s", site.sim.machines[i].id);
        n_begun = 0;
}

static void end(void) {
        ctl_done(&ctl);
        ctl = (Ctl){ 0 };
        site_done(&site);
}

static void prune(void) {
        site_write_folder(&site);
        add("f.service", GOOD, "other", "Data=disposable\n");
        expect("apply --prune=all", 0, "its data stays on machine");
}

static void change_leader(void) {
        for (size_t i = 0; i < SITE_MACHINES; i++)
                sim_stop(&site.sim, i);
        for (size_t i = 0; i < SITE_MACHINES; i++)
                sim_start(&site.sim, i);
        rig_run_ms(&site.sim.rig, SETTLE_MS);
}

static void lose_home(void) {
        sim_power_off(&site.sim, HOME);
        rig_run_ms(&site.sim.rig, LOSS_MS);
}

START_TEST(test_a_pruned_unit_returns_to_its_data) {
        static const char *const names[] = { "a.service", "b.service", "a.service" };

        begin_with(LOCAL);
        for (size_t i = 0; i < ELEMENTSOF(names); i++) {
                prune();
                expect("data list", 0, "unused\tstate:db");
                change_leader();
                put(names[i], GOOD, LOCAL);
                expect("apply", 0, "goes to the data that");
                ck_assert_uint_eq(machine_of(names[i][0], 0), HOME);
        }
        expect("data list --output=json", 0, "\"names\":[\"state:db\"],\"unit\":\"a.service\"");
        end();
}
END_TEST

START_TEST(test_a_unit_that_was_pruned_while_unloaded_returns) {
        begin_with(LOCAL);
        expect("unload a.service", 0, "");
        change_leader();
        prune();
        put("a.service", GOOD, LOCAL);
        expect("apply", 0, "goes to the data that");
        ck_assert_uint_eq(machine_of('a', 0), HOME);
        end();
}
END_TEST

START_TEST(test_a_removal_that_the_leader_has_seen_raises_no_doubt) {
        char path[sizeof(site.folder) + sizeof("/fleet.states")];

        begin_with(LOCAL);
        prune();
        put("a.service", GOOD, LOCAL);
        site_write_file(&site, "fleet.states", "a.service inactive\n");
        expect("apply", 0, "");
        ck_assert_uint_eq(n_begun, 0);
        (void)snprintf(path, sizeof(path), "%s/fleet.states", site.folder);
        ck_assert_int_eq(remove(path), 0);
        prune();
        change_leader();
        put("a.service", GOOD, LOCAL);
        expect("apply", 0, "goes to the data that");
        end();
}
END_TEST

START_TEST(test_each_replica_keeps_its_own_data) {
        size_t homes[3];

        begin_with(LOCAL);
        allowed = ANYWHERE;
        put("a@.service", GOOD, LOCAL "Instances=3\n");
        expect("apply --prune=all", 0, "takes over the data of a.service");
        for (size_t i = 0; i < ELEMENTSOF(homes); i++)
                homes[i] = machine_of('a', i);
        ck_assert(homes[0] == HOME && homes[1] != HOME && homes[2] != HOME);

        expect("scale a@.service=1", 0, "");
        add("c@.service", GOOD, "other", "Data=disposable\nInstances=2\n");
        site_run(&site, "start %s/c@1.service %s/c@2.service", site.folder, site.folder);
        expect("scale a@.service=3", 0, "");
        put("a@.service", GOOD, LOCAL "Instances=3\n");
        expect("apply", 0, "");
        put("b@.service", GOOD, LOCAL "Instances=3\n");
        expect("apply --prune=all", 0, "takes over the data of a@3.service");
        for (size_t i = 0; i < ELEMENTSOF(homes); i++)
                ck_assert_uint_eq(machine_of('b', i), homes[i]);
        end();
}
END_TEST

START_TEST(test_a_rename_waits_for_prune_and_can_be_undone) {
        begin_with(LOCAL);
        put("b.service", GOOD, LOCAL);
        expect("apply", 1, "add --prune");
        ck_assert_uint_eq(n_begun, 0);

        put("b.service", CRASHES, LOCAL);
        expect("apply --prune=all", 1, "takes over the data of a.service");
        ck_assert_uint_eq(machine_of('a', 0), HOME);
        expect("start b.service", 1, "a.service uses that data");

        put("b.service", GOOD, LOCAL);
        expect("apply --prune=all", 0, "");
        ck_assert_uint_eq(machine_of('b', 0), HOME);
        expect("rollback --set=site --exact --release=1", 0, "");
        ck_assert_uint_eq(machine_of('a', 0), HOME);
        end();
}
END_TEST

START_TEST(test_a_rename_may_change_the_instance) {
        for (int is_pruned = 0; is_pruned < 2; is_pruned++) {
                begin_with(LOCAL);
                put("a@1.service", GOOD, LOCAL);
                expect("apply --prune=all", 0, "");
                put("b@2.service", CRASHES, LOCAL);
                expect("apply", 1, "add --prune");
                expect("apply --prune=all", 1, "takes over the data of a@1.service");
                ck_assert_uint_eq(machine_of('a', 0), HOME);
                if (is_pruned)
                        prune();
                put("b@3.service", GOOD, LOCAL);
                expect("apply --prune=all", 0, "takes over the data");
                ck_assert_uint_eq(machine_of('b', 2), HOME);
                end();
        }
}
END_TEST

START_TEST(test_data_without_a_name_follows_its_command) {
        begin_with(LOCAL);
        add("a.service", GOOD, "", LOCAL);
        expect("apply", 0, "");
        site_write_folder(&site);
        add("b.service", NEWER, "", LOCAL);
        expect("plan --prune=all", 0, "starts on empty data");
        add("b.service", GOOD, "", LOCAL);
        expect("apply", 1, "add --prune");
        expect("apply --prune=all", 0, "takes over the data of a.service");
        ck_assert_uint_eq(machine_of('b', 0), HOME);
        expect("rollback --set=site --exact --release=2", 0, "");
        ck_assert_uint_eq(machine_of('a', 0), HOME);
        end();
}
END_TEST

START_TEST(test_a_repeated_rename_lists_no_live_data_as_unused) {
        begin_with(LOCAL);
        site_write_folder(&site);
        add("b.service", CRASHES, "db more", LOCAL);
        expect("apply --prune=all", 1, "which is back");
        add("b.service", GOOD, "db more", LOCAL);
        expect("apply --prune=all", 0, "");
        expect("data list", 0, "state:db,state:more");
        ck_assert_ptr_null(strstr(ctl.output.data, "unused"));
        end();
}
END_TEST

START_TEST(test_a_rename_may_add_or_drop_the_word_local) {
        for (int adds = 0; adds < 2; adds++) {
                begin_with(adds ? "" : LOCAL);
                put("b.service", GOOD, adds ? LOCAL : "");
                expect("apply", 1, "add --prune");
                expect("apply --prune=all", 0, "takes over the data of a.service");
                lose_home();
                ck_assert_uint_eq(n_begun, 1);
                end();
        }
}
END_TEST

START_TEST(test_a_rename_outlives_its_client_and_its_leader) {
        for (unsigned i = 0; i < 24; i++) {
                const bool fails = i % 2;

                begin_with(LOCAL);
                put("b.service", fails ? CRASHES : GOOD, LOCAL);
                start("apply --prune=all");
                while (!site_update_has(&site, 2, "running"))
                        rig_run_ms(&site.sim.rig, 1);
                rig_run_ms(&site.sim.rig, (uint64_t)i * i * i / 6);
                ctl_kill(&ctl);
                if (i % 3 == 0)
                        change_leader();
                ck_assert(site_await_updates(&site));
                rig_run_ms(&site.sim.rig, SETTLE_MS);
                ck_assert_msg(machine_of(fails ? 'a' : 'b', 0) == HOME, "run %u", i);
                end();
        }
}
END_TEST

START_TEST(test_the_unit_that_a_database_follows_goes_to_its_data) {
        for (size_t i = 0; i < 4; i++) {
                begin_with(LOCAL);
                if (i < 2)
                        prune();
                put("b.service", GOOD,
                    i % 2 ? LOCAL "MachineOf=c.service\nWaitFor=c.service\n"
                          : LOCAL "MachineOf=c.service\n");
                add("c.service", GOOD, "other", "Data=disposable\n");
                expect("apply --prune=all", 0, "");
                ck_assert(machine_of('b', 0) == HOME && machine_of('c', 0) == HOME);
                end();
        }
}
END_TEST

static void put_pod(const char *pod, const char *container) {
        FILE *file;

        site_write_folder(&site);
        site_write_file(&site, pod, "[Pod]\nPodmanArgs=--label=a=b\n");
        file = site_open_file(&site, container);
        (void)fprintf(file,
                      "[Container]\nImage=example.org/db:1\nVolume=/var/lib/db:/data\nPod=%s\n",
                      pod);
        ck_assert_int_eq(fclose(file), 0);
}

START_TEST(test_a_renamed_pod_goes_to_the_data_of_its_container) {
        begin_with(LOCAL);
        put_pod("c.pod", "c.container");
        expect("apply --prune=all", 0, "c.container launched on 4444");
        put_pod("d.pod", "d.container");
        expect("apply --prune=all", 0, "d.container launched on 4444");
        prune();
        put_pod("c.pod", "c.container");
        expect("apply", 0, "c.container launched on 4444");
        end();
}
END_TEST

START_TEST(test_many_replicas_get_their_records) {
        begin_with(LOCAL);
        site_write_file(&site, "many@.service",
                        "[Service]\nExecStart=/bin/true\nStateDirectory=%i\n[X-Fleet]\n" LOCAL
                        "Instances=300\n");
        expect("apply", 0, "");
        expect("data list", 0, "state:300");
        end();
}
END_TEST

START_TEST(test_units_share_data_on_purpose) {
        begin_with(LOCAL);
        add("c.service", GOOD, "db", LOCAL "MachineOf=a.service\n");
        add("d.service", GOOD, "db", LOCAL ID_4);
        add("e.service", GOOD, "db", "");
        expect("apply", 1, "add MachineOf=a.service to [X-Fleet] in place of MachineID=");
        add("d.service", GOOD, "db", "MachineOf=c.service\n");
        expect("plan", 1, "e.service: state:db is also the data of");
        add("e.service", GOOD, "db", "Conflicts=a.service\n");
        expect("apply", 0, "");
        ck_assert(machine_of('c', 0) == HOME && machine_of('d', 0) == HOME &&
                  machine_of('e', 0) == 1);
        ck_assert_uint_eq(n_begun, 0);
        end();
}
END_TEST

static void expect_file(const char *verb, const char *name, int exit_code, const char *text) {
        char command[200];

        (void)snprintf(command, sizeof(command), "%.30s %.130s/%s", verb, site.folder, name);
        expect(command, exit_code, text);
}

START_TEST(test_a_new_unit_on_data_in_use_is_refused) {
        static const char refusal[] = "state:db is also the data of a.service";

        begin_with("");
        put("b.service", GOOD, "");
        expect("apply --set=other", 1, refusal);
        expect_file("start", "b.service", 1, refusal);
        expect_file("submit", "b.service", 1, refusal);
        put("b.service", GOOD, "Data=disposable\n");
        expect_file("start", "b.service", 1, refusal);
        put("b.service", GOOD, "MachineMetadata=hostname=host4\n");
        expect_file("start", "b.service", 1, refusal);
        ck_assert_uint_eq(n_begun, 0);

        allowed = 1;
        put("b.service", GOOD, "MachineMetadata=hostname=host1\n");
        expect_file("start", "b.service", 0, "");
        put("c.service", GOOD, "MachineID=22222222\n");
        expect_file("start", "c.service", 0, "");
        add("d@.service", GOOD, "other", "Instances=6\n");
        expect("apply --set=other", 1, "6 instances name state:other");
        end();
}
END_TEST

START_TEST(test_a_change_that_leaves_the_data_is_refused) {
        static const char *const changes[][2] = { { "new", "" },
                                                  { "db", ID_1 },
                                                  { "db", "Global=true\n" } };

        begin_with("");
        for (size_t i = 0; i < ELEMENTSOF(changes); i++) {
                add("a.service", GOOD, changes[i][0], changes[i][1]);
                expect("apply", 1, "If that is meant, add --leave-data=a.service");
                expect_file("start --replace", "a.service", 1, "--leave-data=a.service");
        }
        site_write_folder(&site);
        add("b.service", GOOD, "%N", "");
        expect("apply --prune=all", 1, "and not on that of a.service");
        expect("apply", 1, "and not on that of a.service");
        expect("destroy a.service", 0, "");
        add("a.service", GOOD, "new", "");
        expect_file("start", "a.service", 1, "unless you have filled state:new");
        ck_assert_uint_eq(n_begun, 0);

        expect_file("start" LEAVE, "a.service", 0, "");
        add("a.service", GOOD, "newer", "");
        expect_file("start --replace" LEAVE, "a.service", 0, "");
        expect("rollback a.service", 1, "starts on older data");
        expect("rollback" LEAVE " a.service", 0, "");
        ck_assert_uint_eq(n_begun, 3);
        expect_file("start --replace", "a.service", 1, "add --leave-data=a.service");
        expect_file("start --replace" LEAVE, "a.service", 0, "");
        ck_assert_uint_eq(n_begun, 4);
        end();
}
END_TEST

START_TEST(test_a_unit_that_has_never_run_has_nothing_to_leave) {
        begin_with("");
        add("c.service", NEVER_STARTS, "typo", "");
        expect("apply", 1, "");
        add("c.service", GOOD, "other", "");
        expect("apply", 0, "");
        end();
}
END_TEST

static void on_shared_event(Site *, Copy copy, FakeEvent event, const Process *) {
        if (event != FAKE_BEGAN || copy.service != 0)
                return;
        n_begun++;
        for (size_t i = 1; i < SITE_MACHINES; i++)
                ck_assert_msg(i == copy.machine || !runs((Copy){ 0, 0, i }), "it runs twice");
}

START_TEST(test_a_unit_on_shared_data_stops_first) {
        char command[64];
        size_t leaving;

        begin_with(SHARED);
        site.on_event = on_shared_event;
        put("a.service", NEWER, "Data=shared\n");
        expect("apply", 1, "Data=shared needs Exclusive=");
        put("a.service", NEWER, SHARED "Port=80\nUpdateOrder=start-first\n");
        expect("apply", 0, "it has Data=shared");

        (void)snprintf(command, sizeof(command), "drain --wait %s", site.sim.machines[HOME].id);
        expect(command, 0, "");
        leaving = machine_of('a', 0);
        sim_leave(&site.sim, leaving);
        rig_run_ms(&site.sim.rig, LOSS_MS);
        sim_stop(&site.sim, leaving);
        ck_assert(n_begun == 3 && machine_of('a', 0) != 0);
        end();
}
END_TEST

START_TEST(test_a_start_after_a_destroy_is_a_rename) {
        begin_with(LOCAL);
        expect("destroy a.service", 0, "");
        put("b.service", GOOD, LOCAL);
        expect_file("start", "b.service", 0, "");
        ck_assert_uint_eq(machine_of('b', 0), HOME);
        end();
}
END_TEST

START_TEST(test_a_revert_returns_to_the_data_that_it_left) {
        for (int is_pinned = 0; is_pinned < 2; is_pinned++) {
                begin_with(is_pinned ? LOCAL ID_4 : LOCAL);
                allowed = ANYWHERE;
                put("a.service", NEVER_STARTS, LOCAL ID_1);
                expect("apply" LEAVE, 1, "starts on empty data");
                ck_assert_uint_eq(machine_of('a', 0), HOME);
                expect("data list", 0, "current");
                ck_assert_ptr_null(strstr(ctl.output.data, "stale"));
                end();
        }
}
END_TEST

START_TEST(test_the_list_warns_of_a_stale_copy_that_is_still_needed) {
        begin_with(LOCAL);
        allowed = 1;
        put("a.service", NEVER_STARTS, LOCAL ID_1);
        expect("apply --no-revert" LEAVE, 1, "starts on empty data");
        expect("data list", 0, "Keep the copy on machine host4");

        put("a.service", NEWER, LOCAL ID_1);
        expect("apply", 0, "");
        ck_assert_uint_eq(machine_of('a', 0), 1);
        expect("data list", 0, "stale");
        ck_assert_ptr_null(strstr(ctl.output.data, "Keep"));
        end();
}
END_TEST

START_TEST(test_a_revert_stays_where_the_unit_has_been_active) {
        for (int is_pinned = 0; is_pinned < 2; is_pinned++) {
                const char *lines = is_pinned ? LOCAL ID_4 : LOCAL;

                begin_with(lines);
                allowed = 1;
                put("a.service", CRASHES, LOCAL ID_1);
                expect("apply" LEAVE, 1, "has data on two machines");
                put("a.service", NEWER, lines);
                expect("apply", 0, "");
                ck_assert_uint_eq(machine_of('a', 0), 1);
                expect("data list", 0, "stale");

                put("a.service", NEWER, LOCAL);
                expect("apply", 0, "");
                allowed = HOME;
                put("a.service", NEWER, LOCAL ID_4);
                expect("apply", 1, "starts on older data");
                expect("apply" LEAVE, 0, "starts on older data");
                ck_assert_uint_eq(machine_of('a', 0), HOME);
                end();
        }
}
END_TEST

START_TEST(test_either_content_makes_data_local) {
        for (int adds = 0; adds < 2; adds++) {
                begin_with(adds ? "Data=disposable\n" : LOCAL);
                add("a.service", NEWER, "",
                    adds ? LOCAL "UpdateOrder=start-first\n" : "UpdateOrder=start-first\n");
                expect("apply", 0, "");
                lose_home();
                ck_assert_uint_eq(n_begun, 1);

                allowed = ANYWHERE;
                put("a.service", NEWER, "Data=disposable\n");
                expect("apply", 0, "no longer stays with its data");
                end();
        }
}
END_TEST

START_TEST(test_apply_stops_nothing_for_what_fits_nowhere) {
        for (int has_data = 0; has_data < 2; has_data++) {
                begin_with(has_data ? "" : "Data=disposable\n");
                put("a.service", NEWER,
                    has_data ? "MachineMetadata=hostnme=x\n"
                             : "MachineMetadata=hostnme=x\nData=disposable\n");
                expect("apply", 1, "Nothing was changed");
                ck_assert(n_begun == 0 && machine_of('a', 0) == HOME);
                end();
        }
}
END_TEST

START_TEST(test_plan_names_a_renamed_folder_or_volume) {
        static const char container[] =
                "[Container]\nImage=example.org/db:1\nVolume=c.volume:/data\n";

        begin_with(LOCAL);
        add("a.service", GOOD, "new", LOCAL);
        expect("apply" LEAVE, 0, "starts on empty data, unless you have filled state:new");
        add("a.service", GOOD, "db", LOCAL);
        site_write_file(&site, "c.container", container);
        site_write_file(&site, "c.volume", "[Volume]\nLabel=a=b\n");
        expect("apply" LEAVE, 0, "starts on older data: state:db");

        site_write_file(&site, "c.container",
                        "[Container]\nImage=example.org/db:1\nVolume=c.volume:/other\n"
                        "Mount=type=volume,src=more,dst=/more\n");
        expect("apply", 1, "c.volume is no longer mounted at /data. If that is meant");
        site_write_file(&site, "c.container", container);

        site_write_file(&site, "c.volume", "[Volume]\nVolumeName=other\n");
        expect("plan", 0, "leaves c.container on volume:systemd-c until its next restart");
        expect("apply", 1, "unless you have filled volume:other");
        put("a.service", GOOD, LOCAL);
        site_write_file(&site, "d.container",
                        "[Container]\nImage=example.org/db:1\nVolume=d.volume:/data\n");
        site_write_file(&site, "d.volume", "[Volume]\nLabel=a=b\n");
        expect("plan --prune=all", 0, "starts on empty data");
        site_write_file(&site, "d.volume", "[Volume]\nVolumeName=systemd-c\n");
        expect("apply --prune=all", 0, "takes over the data of c.container");
        expect("data list --output=json", 0, "\"from\":\"c.container\"");
        end();
}
END_TEST

START_TEST(test_destroy_keeps_a_unit_with_its_data) {
        begin_with("");
        expect("destroy a.service", 0, "the data of a.service stays on machine");
        change_leader();
        expect("apply", 0, "");
        lose_home();
        expect("destroy --no-block a.service", 0, "");
        expect("apply", 1, "fleetctl data forget a.service");
        ck_assert_uint_eq(n_begun, 1);
        end();
}
END_TEST

START_TEST(test_only_forget_gives_a_lost_machines_data_up) {
        for (int is_pruned = 0; is_pruned < 2; is_pruned++) {
                begin_with(LOCAL);
                if (is_pruned)
                        prune();
                lose_home();
                put(is_pruned ? "b.service" : "a.service", GOOD, LOCAL);
                expect("apply", 1, "fleetctl data forget a.service");
                expect("data forget z", 1, "knows no data of z.service");
                allowed = ANYWHERE;
                expect("data forget a", 0, "Nothing was deleted");
                expect("apply", 0, "");
                sim_start(&site.sim, HOME);
                rig_run_ms(&site.sim.rig, LOSS_MS);
                ck_assert_uint_eq(n_begun, 1);
                end();
        }
}
END_TEST

START_TEST(test_a_stranded_unit_keeps_its_new_content) {
        for (int was_unloaded = 0; was_unloaded < 2; was_unloaded++) {
                begin_with("MachineMetadata=hostname=host4\n");
                lose_home();
                if (was_unloaded) {
                        expect("unload a.service", 0, "");
                        expect("start a.service", 1, "");
                }
                put("a.service", NEWER, "");
                expect("apply", 1, was_unloaded ? "is not up" : "until the lost one is back");
                expect("cat a.service", 0, "Program=2");
                sim_start(&site.sim, HOME);
                rig_run_ms(&site.sim.rig, LOSS_MS);
                ck_assert_uint_eq(site_process(&site, (Copy){ 0, 0, HOME })->program, NEWER);
                end();
        }
}
END_TEST

/* The database a, the migration c and the service d have the deployed variable. */
static void put_deployed(const char *migration_lines, const char *service_lines) {
        static const char format[] =
                "[Unit]\nAfter=%s\n[Service]\nExecStart=/bin/program\nEnvironment=TAG={{TAG}}\n"
                "%s[X-Fake]\nProgram=1\n[X-Fleet]\n%s";
        char text[512];

        site_write_file(&site, "fleet.set", "site\nTAG=1\nDeploy=TAG\n");
        (void)snprintf(text, sizeof(text), format, "c.service", "StateDirectory=db\n", "");
        site_write_file(&site, "a.service", text);
        (void)snprintf(text, sizeof(text), format, "", "Type=oneshot\n", migration_lines);
        site_write_file(&site, "c.service", text);
        (void)snprintf(text, sizeof(text), format, "c.service", "", service_lines);
        site_write_file(&site, "d.service", text);
        expect("apply", 0, "");
}

START_TEST(test_a_stranded_unit_blocks_no_deployment) {
        begin_with("");
        put_deployed(ID_1, ID_1);
        lose_home();
        expect("deploy --set=site TAG=2", 0, "a.service: 1 on no machine");
        ck_assert_ptr_nonnull(strstr(ctl.output.data, "d.service: 1 running with TAG=2"));
        sim_start(&site.sim, HOME);
        rig_run_ms(&site.sim.rig, LOSS_MS);
        expect("deploy --set=site TAG=2", 0, "a.service: 1 running with TAG=2");
        end();
}
END_TEST

START_TEST(test_a_deployment_that_must_fail_runs_no_migration) {
        static const char *const rows[][3] = {
                { ID_4, ID_1, "c.service fits on no machine" },
                { ID_1, ID_1 "WaitFor=a.service\n", "d.service could not start" },
        };

        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                begin_with("");
                put_deployed(rows[i][0], rows[i][1]);
                lose_home();
                expect("deploy --set=site TAG=2", 1, rows[i][2]);
                ck_assert_msg(strstr(ctl.output.data, "Nothing was changed"), "%s",
                              ctl.output.data);
                expect("cat c.service", 0, "TAG=1");
                end();
        }
}
END_TEST

START_TEST(test_a_replaced_volume_stays_in_the_list) {
        begin_with("");
        site_write_file(&site, "c.volume", "[Volume]\nVolumeName=first\n");
        site_write_file(
                &site, "c.container",
                "[Container]\nImage=localhost/c\nVolume=c.volume:/data\n[X-Fake]\nProgram=1\n");
        expect("apply", 0, "");
        site_write_file(&site, "c.volume", "[Volume]\nVolumeName=second\n");
        expect("apply --leave-data=c.volume", 0, "");
        expect("data list", 0, "stale\tvolume:first");
        expect("rollback --leave-data=c.volume --set=site", 0, "");
        expect("data list", 0, "stale\tvolume:second");
        ck_assert_ptr_null(strstr(ctl.output.data, "volume:first"));
        end();
}
END_TEST

int main(int argc, char **) {
        const TTest *const tests[] = {
                test_a_pruned_unit_returns_to_its_data,
                test_a_stranded_unit_keeps_its_new_content,
                test_a_stranded_unit_blocks_no_deployment,
                test_a_deployment_that_must_fail_runs_no_migration,
                test_a_replaced_volume_stays_in_the_list,
                test_a_unit_that_was_pruned_while_unloaded_returns,
                test_a_removal_that_the_leader_has_seen_raises_no_doubt,
                test_each_replica_keeps_its_own_data,
                test_a_rename_waits_for_prune_and_can_be_undone,
                test_a_rename_may_change_the_instance,
                test_data_without_a_name_follows_its_command,
                test_a_repeated_rename_lists_no_live_data_as_unused,
                test_a_rename_may_add_or_drop_the_word_local,
                test_a_rename_outlives_its_client_and_its_leader,
                test_the_unit_that_a_database_follows_goes_to_its_data,
                test_a_renamed_pod_goes_to_the_data_of_its_container,
                test_many_replicas_get_their_records,
                test_units_share_data_on_purpose,
                test_a_new_unit_on_data_in_use_is_refused,
                test_a_change_that_leaves_the_data_is_refused,
                test_a_unit_that_has_never_run_has_nothing_to_leave,
                test_a_unit_on_shared_data_stops_first,
                test_a_start_after_a_destroy_is_a_rename,
                test_a_revert_returns_to_the_data_that_it_left,
                test_the_list_warns_of_a_stale_copy_that_is_still_needed,
                test_a_revert_stays_where_the_unit_has_been_active,
                test_either_content_makes_data_local,
                test_apply_stops_nothing_for_what_fits_nowhere,
                test_plan_names_a_renamed_folder_or_volume,
                test_destroy_keeps_a_unit_with_its_data,
                test_only_forget_gives_a_lost_machines_data_up,
        };

        is_traced = argc > 1;
        return tests_run("sim data", tests, ELEMENTSOF(tests));
}
