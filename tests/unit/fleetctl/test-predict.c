/* SPDX-License-Identifier: Apache-2.0 */

/* Predictions of placement: in given situations, and in random ones against a leader's view that has
 * grown record by record and on which the apply is then carried out. */

#include <errno.h>
#include <stdio.h>

#include "fleetctl/predict/predict.h"
#include "tests/unit/engine/view.h"
#include "tests/unit/fault.h"

enum { MACHINES_MAX = 4, UNITS_MAX = 12, N_SEEDS = 2000 / CASE_STRIDE };

/* The three lists, and the items. */
typedef struct Lists {
        Page units, states, machines;
        Prediction items[UNITS_MAX];
        UnitFile *files[UNITS_MAX];
        size_t n_items;
} Lists;

static void lists_init(Lists *lists) {
        *lists = (Lists){ .units.units = calloc(UNITS_MAX, sizeof(Unit)),
                          .states.states = calloc((size_t)UNITS_MAX * MACHINES_MAX,
                                                  sizeof(UnitState)),
                          .machines.machines = calloc(MACHINES_MAX, sizeof(Machine)) };
}

static void lists_done(Lists *lists) {
        page_done(&lists->units);
        page_done(&lists->states);
        page_done(&lists->machines);
        for (size_t i = 0; i < lists->n_items; i++) {
                prediction_done(&lists->items[i]);
                unit_file_free(lists->files[i]);
        }
}

static UnitFile *file_of(const char *options) {
        UnitFile *file = NULL;
        char text[256];

        if (!options)
                return NULL;
        (void)snprintf(text, sizeof(text), "[Service]\nExecStart=/bin/true\n[X-Fleet]\n%s\n",
                       options);
        ck_assert_int_eq(unit_file_parse(text, strlen(text), &file, NULL), 0);
        return file;
}

static Machine *list_machine(Lists *lists, const char *id, const char *facts) {
        Machine *machine = &lists->machines.machines[lists->machines.n_machines++];

        machine->id = strdup(id);
        ck_assert_int_eq(metadata_parse(facts, &machine->facts, NULL), 0);
        return machine;
}

static void list_unit(Lists *lists, const char *name, const char *options, const char *machine) {
        lists->units.units[lists->units.n_units++] = (Unit){
                .name = strdup(name),
                .options = file_of(options),
                .desired_state = strdup("launched"),
                .machine_id = machine ? strdup(machine) : NULL,
        };
}

static void list_state(Lists *lists, const char *name, const char *machine) {
        lists->states.states[lists->states.n_states++] = (UnitState){
                .name = strdup(name),
                .machine_id = strdup(machine),
        };
}

static void list_item(Lists *lists, const char *name, const char *options, JobState desired) {
        size_t i = lists->n_items++;

        lists->files[i] = file_of(options);
        lists->items[i] = (Prediction){ .name = name, .file = lists->files[i], .desired = desired };
}

static int predict(Lists *lists) {
        return predict_placement(&lists->units, &lists->states, &lists->machines, NULL,
                                 lists->items, lists->n_items);
}

/* Given situations */

typedef struct Situation {
        const char *what;
        /* m1, m2, ...: "k=v,k=v" are facts, or after "=" metadata. A first "D" is drained, "L"
         * leaving, "M" missing, "U" unhealthy. */
        const char *machines[MACHINES_MAX];
        /* `options` are lines of [X-Fleet]; NULL = damaged. With "*" before it, the machine is that
         * of a state. */
        struct {
                const char *name, *options, *machine;
        } units[6];
        /* `options` NULL = pruned. `expected` is the reason, or "after" and the predecessors. */
        struct {
                const char *name, *options, *expected;
                bool is_inactive;
        } items[8];
} Situation;

#define HEALTHY "[Container]\nNotify=healthy"
#define G2      "memory=2048"
#define APART   "Conflicts=*@*.service"

static const Situation situations[] = {
        { "no machines", { 0 }, { { 0 } }, { { "a.service", "MachineID=m9" } } },
        { "facts",
          { "hostname=h1," G2 },
          { { 0 } },
          { { "a.service", "MachineMetadata=hostname=h1" },
            { "b.service", "MachineMetadata=hostname=h2",
              "h1: metadata hostname=h2 wanted, has hostname=h1" },
            { "c.service", "Memory=3G", "h1: Memory=3G wanted, has 2G left of 2G" },
            { "d.container", "Spread=x", "h1: metadata podman wanted, has no podman" } } },
        { "no facts are listed",
          { "=disk=hdd" },
          { { 0 } },
          { { "a.service", "Memory=1G" },
            { "b.container", "Spread=x" },
            { "c.service", "MachineOf=a.service" },
            { "a.timer", "" },
            { "d.service", "MachineMetadata=disk=ssd",
              "m1: metadata disk=ssd wanted, has disk=hdd" } } },
        { "a timer needs room beside its service, unless they are apart already",
          { G2, G2 },
          { { "a.service", "Memory=2G", "m1" },
            { "b.service", "Memory=2G", "m1" },
            { "b.timer", "", "m2" } },
          { { "a.timer", "Memory=1G",
              "m1: Memory=1G wanted, has 0M left of 2G; and 1 more: its service a.service" },
            { "b.timer", "Memory=1G" } } },
        { "what needs no machine",
          { G2 },
          { { 0 } },
          { { "a@.service", "MachineID=m9" }, { "b.service", "MachineID=m9", NULL, true } } },
        { "a drained machine keeps its units",
          { "D" G2 },
          { { "a.service", "", "m1" } },
          { { "a.service", "Memory=1G" },
            { "b.service", "", "m1: is drained" },
            { "g.service", "Global=true" } } },
        { "an unhealthy machine is the last resort",
          { "Umemory=8192", G2 },
          { { 0 } },
          { { "a.service", "Memory=2G" },
            { "b.service", "MachineID=m1" },
            { "c.service", "MachineID=m2\nMemory=1G",
              "m2: Memory=1G wanted, has 0M left of 2G; and 1 more: MachineID=m2" } } },
        { "leaving",
          { "L" G2 },
          { { 0 } },
          { { "a.service", "", "no machine is registered that stays" } } },
        { "lost machines",
          { G2, "M" },
          { { "a.service", "", "m9" },
            { "b.service", "Memory=3G", "m9" },
            { "c.service", "Memory=3G", "m2" },
            { "d.service", "Data=local", "m9" } },
          { { "a.service", "" },
            { "b.service", "Memory=3G",
              "its machine m9 is not there, and no other fits: "
              "m1: Memory=3G wanted, has 2G left of 2G" },
            { "c.service", "Memory=3G" },
            { "d.service", "Data=local",
              "its data is on machine m9, which is not there; it starts when the machine is back. "
              "Only if the data is lost for good: fleetctl data forget d.service" } } },
        { "an overfull machine keeps its units",
          { G2 },
          { { "a.service", "Memory=2G", "m1" }, { "b.service", "Memory=2G", "m1" } },
          { { "a.service", "Memory=2G\nSpread=x" },
            { "c.service", "Memory=1G", "m1: Memory=1G wanted, has 0M left of 2G" } } },
        { "the old or the new content makes data local",
          { "n=1", "n=2" },
          { { "a.service", "Data=local", "m1" }, { "b.service", "", "m1" } },
          { { "a.service", "Data=local\nMachineMetadata=n=2",
              "its data is on machine m1; m1: metadata n=2 wanted, has n=1" },
            { "b.service", "Data=local\nMachineMetadata=n=2",
              "its data is on machine m1; m1: metadata n=2 wanted, has n=1" } } },
        { "a chain over a waiting unit",
          { G2 },
          { { "b.service", "MachineOf=a.service" } },
          { { "a.service", "" }, { "c.service", "MachineOf=b.service" } } },
        { "a peer is pruned",
          { G2 },
          { { "a.service", "", "m1" } },
          { { "a.service" },
            { "b.service", "MachineOf=a.service", "MachineOf=a.service is on no machine" } } },
        { "damaged units",
          { G2 },
          { { "a.service", NULL, "m1" }, { "b.service", NULL, "m1" }, { "c.service", NULL, "m1" } },
          { { "b.service", "MachineOf=a.service" }, { "c.service" } } },
        { "a global unit is where its states are",
          { G2, G2 },
          { { "a.service", "Memory=2G", "m2" },
            { "g.service", "Global=true\nMemory=1G", "*m1" },
            { "h.service", "Memory=2G", "m1" } },
          { { "b.service", "MachineOf=g.service" } } },
        { "pairs",
          { G2, G2, G2 },
          { { "old@1.service", APART, "m3" },
            { "old@2.service", APART, "m1" },
            { "old@3.service", APART, "m2" } },
          { { "new@1.service", APART, "after old@2.service" },
            { "new@2.service", APART, "after old@3.service" },
            { "new@3.service", APART, "after old@1.service" },
            { "old@1.service" },
            { "old@2.service" },
            { "old@3.service" } } },
        { "pairs, if the successors are waiting already",
          { G2, G2 },
          { { "new@1.service", APART },
            { "new@2.service", APART },
            { "old@1.service", APART, "m1" },
            { "old@2.service", APART, "m2" } },
          { { "new@2.service", APART, "after old@2.service" },
            { "new@1.service", APART, "after old@1.service" },
            { "old@1.service" },
            { "old@2.service" } } },
        { "the first leaves the second its only machine",
          { "n=1", "n=2" },
          { { "old@1.service", APART, "m1" }, { "old@2.service", APART, "m2" } },
          { { "a@1.service", APART, "after old@2.service" },
            { "b@1.service", APART "\nMachineMetadata=n=1", "after old@1.service" },
            { "old@1.service" },
            { "old@2.service" } } },
        { "pairs, although one would do",
          { G2, G2 },
          { { "old1.service", "Memory=2G", "m1" },
            { "old2.service", "Memory=2G", "m2" },
            { "x.service", "", "m2" },
            { "y.service", "", "m2" } },
          { { "a.service", "Memory=1G", "after old1.service" },
            { "b.service", "Memory=1G", "after old2.service" },
            { "old1.service" },
            { "old2.service" } } },
        { "a renamed unit keeps its port",
          { G2 },
          { { "old.service", "[Pod]\nPublishPort=80:80", "m1" } },
          { { "new.service", "[Pod]\nPublishPort=80:80", "after old.service" },
            { "other.service", "[Socket]\nListenStream=80",
              "m1: port 80/tcp is taken by new.service" },
            { "old.service" } } },
        { "room beside",
          { G2, G2 },
          { { "old.service", "Conflicts=new.service", "m1" } },
          { { "new.service", "" }, { "old.service" } } },
        { "no more than needed",
          { G2 },
          { { "a.service", "", "m1" },
            { "b.service", "Memory=1G", "m1" },
            { "c.service", "MachineOf=b.service", "m1" },
            { "d.service", "Conflicts=new.service\nMachineOf=a.service", "m1" } },
          { { "a.service" },
            { "b.service" },
            { "c.service" },
            { "d.service" },
            { "new.service", "Memory=2G", "after b.service c.service d.service" } } },
        { "one makes room for two",
          { G2 },
          { { "old.service", "Memory=2G", "m1" } },
          { { "a.service", "Memory=1G", "after old.service" },
            { "b.service", "Memory=1G", "after old.service" },
            { "c.service", "Memory=1G", "m1: Memory=1G wanted, has 0M left of 2G" },
            { "old.service" } } },
        { "replaced",
          { G2 },
          { { "old.service", "Replaces=new.service", "m1" } },
          { { "new.service", "", "after old.service" }, { "old.service" } } },
        { "global successor",
          { G2, G2 },
          { { "a.service", "Global=true\nConflicts=b.service", "*m1" } },
          { { "a.service" }, { "b.service", "Global=true", "after a.service" } } },
        { "what podman is too old for",
          { "podman=4.9.3" },
          { { 0 } },
          { { "a.container", HEALTHY, "m1: Notify=healthy needs podman 5.0, has 4.9.3" },
            { "b.container", HEALTHY "\nNotify=false\nDNS=x\nStop=x\nNetwork=a.network" },
            { "c.container", HEALTHY "\nAddHost=x", "m1: AddHost= needs podman 5.3, has 4.9.3" },
            { "d.container", "[Container]\nVolume=v@%i.volume:/v",
              "m1: Volume=*@*.volume:* needs podman 5.3, has 4.9.3" },
            { "g.container", "Global=true\n" HEALTHY,
              "m1: Notify=healthy needs podman 5.0, has 4.9.3" },
            { "p.pod", "[Pod]\nPodName=p", "m1: [Pod] needs podman 5.0, has 4.9.3" },
            { "s.service", HEALTHY } } },
        { "a podman that is new enough, or may be",
          { "podman=5.0.0", "podman=5.10", "podman=unknown" },
          { { 0 } },
          { { "a.container", "MachineID=m1\n" HEALTHY },
            { "b.container", "MachineID=m2\n[Container]\nAppArmor=x" },
            { "c.container", "MachineID=m3\n" HEALTHY } } },
        { "an old podman keeps its units",
          { "podman=4.9.3" },
          { { "a.container", HEALTHY, "m1" }, { "g.container", "Global=true\n" HEALTHY, "*m1" } },
          { { "a.container", HEALTHY "\nImage=b" },
            { "g.container", "Global=true\n" HEALTHY "\nImage=b" } } },
        { "a pod waits for its container",
          { "podman=5,memory=512", "podman=5," G2 },
          { { "old.service", "Memory=2G", "m2" } },
          { { "c.container", "Memory=1G\n[Container]\nPod=p.pod", "after old.service" },
            { "old.service" },
            { "p.pod", "", "after old.service" } } },
        { "a pruned companion's data",
          { "n=1", "n=2" },
          { { "a.service", "", "m1" }, { "db.service", "MachineOf=a.service\nData=local", "m1" } },
          { { "a.service", "MachineMetadata=n=2", "after db.service" }, { "db.service" } } },
};

static void list_situation(Lists *lists, const Situation *s) {
        lists_init(lists);
        for (size_t i = 0; i < MACHINES_MAX && s->machines[i]; i++) {
                const char *text = s->machines[i], id[] = { 'm', (char)('1' + i), 0 };
                Machine *machine = list_machine(lists, id,
                                                *text == '=' ? "" : text + strspn(text, "DLMU"));

                machine->is_drained = *text == 'D';
                machine->is_leaving = *text == 'L';
                machine->missing_since_s = *text == 'M';
                machine->unhealthy = *text == 'U' ? strdup("it hangs") : NULL;
                if (*text == '=')
                        ck_assert_int_eq(metadata_parse(text + 1, &machine->metadata, NULL), 0);
        }
        for (size_t i = 0; i < ELEMENTSOF(s->units) && s->units[i].name; i++) {
                const char *machine = s->units[i].machine;
                bool is_state = machine && *machine == '*';

                list_unit(lists, s->units[i].name, s->units[i].options, is_state ? NULL : machine);
                if (is_state)
                        list_state(lists, s->units[i].name, machine + 1);
        }
        for (size_t i = 0; i < ELEMENTSOF(s->items) && s->items[i].name; i++)
                list_item(lists, s->items[i].name, s->items[i].options,
                          s->items[i].is_inactive ? JOB_STATE_INACTIVE : JOB_STATE_LAUNCHED);
}

static void check_situation(const Situation *s) {
        _cleanup_(lists_done) Lists lists = { 0 };

        list_situation(&lists, s);
        ck_assert_int_eq(predict(&lists), 0);
        for (size_t i = 0; i < lists.n_items; i++) {
                _cleanup_(buf_done) Buf text = buf_make(2048);
                const Prediction *item = &lists.items[i];

                if (item->why)
                        ck_assert_int_eq(buf_append_string(&text, item->why), 0);
                for (size_t j = 0; j < item->predecessors.n_items; j++)
                        ck_assert_int_eq(buf_printf(&text, "%s %s", j == 0 ? "after" : "",
                                                    item->predecessors.items[j]),
                                         0);
                ck_assert_msg(streq_optional(text.data, s->items[i].expected), "%s: %s: got \"%s\"",
                              s->what, item->name, text.data ? text.data : "");
        }
}

START_TEST(test_predictions_in_given_situations) {
        for (size_t i = 0; i < ELEMENTSOF(situations); i++)
                check_situation(&situations[i]);
}
END_TEST

/* Random situations */

static const char *const ids[MACHINES_MAX] = { "m1", "m2", "m3", "m4" };
static const char *const stems[UNITS_MAX] = { "a0", "a1", "a2", "a3", "b0", "b1",
                                              "b2", "b3", "c0", "c1", "c2", "c3" };
static const char *const names[UNITS_MAX] = {
        "a0.service", "a1.service", "a2.service", "a3.service", "b0.service", "b1.service",
        "b2.service", "b3.service", "c0.service", "c1.service", "c2.service", "c3.service",
};
static const char *const rules[] = {
        "",
        "Memory=1G",
        "Memory=1G\nData=local",
        "Memory=2G",
        "Memory=2G\nMachineMetadata=disk=ssd",
        "Conflicts=a*",
        "Conflicts=b*\nMemory=1G",
        "Conflicts=*1.service",
        "MachineOf=a0.service",
        "MachineOf=b1.service\nMemory=1G",
        "MachineID=m2",
        "Replaces=c2.service",
        "Global=true",
};

/* A cluster, and an apply. */
typedef struct World {
        uint64_t random;
        Cluster cluster;
        const char *before[UNITS_MAX]; /* its rules; NULL = it does not exist */
        const char *after[UNITS_MAX];
        const Prediction *items[UNITS_MAX]; /* or NULL */
} World;

static size_t below(World *world, size_t n) {
        world->random = world->random * 6364136223846793005U + 1442695040888963407U;
        return (world->random >> 33) % n;
}

static void world_done(World *world) {
        cluster_done(&world->cluster);
}

static void world_plan(World *world) {
        view_plan(&world->cluster);
        view_commit(&world->cluster);
}

/* The same seed gives the same world. Only odd seeds prune. */
static void world_make(World *world, uint64_t seed) {
        static const char *const facts[] = { G2, G2 ",disk=ssd", "memory=3072,disk=hdd" };
        Cluster *cluster = &world->cluster;
        size_t n_machines;

        *world = (World){ .random = seed };
        cluster_init(cluster, seed);
        n_machines = 2 + below(world, MACHINES_MAX - 1);
        for (size_t i = 0; i < n_machines; i++)
                view_machine(cluster, ids[i], facts[below(world, ELEMENTSOF(facts))]);
        for (size_t i = 0; i < UNITS_MAX; i++) {
                const char *rule = rules[below(world, ELEMENTSOF(rules))];
                size_t fate = below(world, 6);

                world->before[i] = fate < 2 ? NULL : rule;
                world->after[i] = fate < 3 ? rules[below(world, ELEMENTSOF(rules))] : rule;
                if (fate > 3 && seed % 2)
                        world->after[i] = NULL;
                if (world->before[i])
                        view_unit(cluster, stems[i], rule, JOB_STATE_LAUNCHED, 1);
                world_plan(world);
        }
        view_drain(cluster, ids[1], below(world, 5) == 0);
        if (below(world, 5) == 0)
                view_machine_gone(cluster, ids[0]);
        world_plan(world);
}

/* Returns false if a unit without a machine has a home, which the API does not list. */
static bool world_list(World *world, Lists *lists) {
        bool is_complete = true;

        lists_init(lists);
        for (size_t i = 0; i < world->cluster.n_present; i++) {
                const ClusterMachine *from = world->cluster.by_id[i];
                Machine *machine = list_machine(lists, from->id, "");

                ck_assert_int_eq(metadata_copy(&from->merged, &machine->facts), 0);
                machine->is_drained = from->is_drained;
        }
        for (size_t i = 0; i < UNITS_MAX; i++) {
                const ClusterUnit *unit = cluster_find_unit(&world->cluster, names[i]);

                if (world->before[i]) {
                        list_unit(lists, names[i], world->before[i], unit->stored.machine);
                        is_complete &= unit->stored.machine || !unit->stored.home;
                        for (size_t j = 0; j < MACHINES_MAX; j++)
                                if (*view_row_text(&world->cluster, ids[j], stems[i]))
                                        list_state(lists, names[i], ids[j]);
                }
                if (world->before[i] != world->after[i] || unit->stored.why) {
                        world->items[i] = &lists->items[lists->n_items];
                        list_item(lists, names[i], world->after[i], JOB_STATE_LAUNCHED);
                }
        }
        return is_complete;
}

static void world_request(World *world, size_t i) {
        view_unit(&world->cluster, stems[i], world->after[i], JOB_STATE_LAUNCHED, 2);
}

/* Without pruning, the reasons are the leader's, word for word. Returns how many there are. */
static size_t check_reasons(World *world, uint64_t seed) {
        size_t n = 0;

        for (size_t i = 0; i < UNITS_MAX; i++)
                if (world->items[i])
                        world_request(world, i);
        world_plan(world);
        for (size_t i = 0; i < UNITS_MAX; i++) {
                const char *why = world->items[i] && world->items[i]->why ? world->items[i]->why
                                                                          : "";

                ck_assert_msg(!world->items[i] || streq(why, view_why(&world->cluster, stems[i])),
                              "seed %u: %s: \"%s\", not \"%s\"", (unsigned)seed, names[i], why,
                              view_why(&world->cluster, stems[i]));
                n += *why != '\0';
        }
        return n;
}

/* One new unit; the rest of the apply only prunes. Does it fit once these are destroyed? */
static bool fits_without(uint64_t seed, size_t new, const StrList *gone, const char *except) {
        _cleanup_(world_done) World world = { 0 };

        world_make(&world, seed);
        for (size_t i = 0; i < UNITS_MAX; i++)
                if (gone ? strlist_has(gone, names[i]) && !streq_optional(except, names[i])
                         : !world.after[i])
                        view_unit_gone(&world.cluster, stems[i]);
        world_plan(&world);
        world_request(&world, new);
        world_plan(&world);
        return !*view_why(&world.cluster, stems[new]);
}

/* Predecessors suffice, and each is needed. Returns whether the new unit has any. */
static bool check_predecessors(World *world, Lists *lists, uint64_t seed, size_t new) {
        Prediction items[UNITS_MAX] = { *world->items[new] };
        const StrList *gone = &items[0].predecessors;
        size_t n_items = 1;
        bool has_any;

        for (size_t i = 0; i < UNITS_MAX; i++)
                if (!world->after[i])
                        items[n_items++] = *world->items[i];
        ck_assert_int_eq(predict_placement(&lists->units, &lists->states, &lists->machines, NULL,
                                           items, n_items),
                         0);
        /* One that fits beside a pruned peer loses its machine in the end. */
        ck_assert_msg(items[0].why ? !fits_without(seed, new, NULL, NULL) ||
                                             strstr(world->after[new], "MachineOf")
                                   : fits_without(seed, new, gone, NULL),
                      "seed %u: %s", (unsigned)seed, names[new]);
        for (size_t i = 0; i < gone->n_items; i++) {
                const ClusterUnit *unit = cluster_find_unit(&world->cluster, gone->items[i]);
                const StrList *peers = &unit->requirements->machine_of;

                ck_assert_msg((peers->n_items > 0 && strlist_has(gone, peers->items[0])) ||
                                      !fits_without(seed, new, gone, gone->items[i]),
                              "seed %u: %s does not need %s to go", (unsigned)seed, names[new],
                              gone->items[i]);
        }
        has_any = gone->n_items > 0;
        prediction_done(&items[0]);
        return has_any;
}

START_TEST(test_predictions_agree_with_the_leader) {
        size_t n_reasons = 0, n_successors = 0;

        for (uint64_t seed = 0; seed < N_SEEDS; seed++) {
                _cleanup_(world_done) World world = { 0 };
                _cleanup_(lists_done) Lists lists = { 0 };

                world_make(&world, seed);
                if (!world_list(&world, &lists))
                        continue;
                for (size_t i = 0; seed % 2 && i < UNITS_MAX; i++)
                        if (!world.before[i])
                                n_successors += check_predecessors(&world, &lists, seed, i);
                ck_assert_int_eq(predict(&lists), 0);
                if (seed % 2 == 0)
                        n_reasons += check_reasons(&world, seed);
        }
        ck_assert_uint_gt(n_reasons, N_SEEDS / 4);
        ck_assert_uint_gt(n_successors, N_SEEDS / 20);
}
END_TEST

int main(void) {
        const TTest *const tests[] = { test_predictions_in_given_situations,
                                       test_predictions_agree_with_the_leader };

        return tests_run("predict", tests, ELEMENTSOF(tests));
}
