/* SPDX-License-Identifier: Apache-2.0 */

/* Measures the leader's view of a large cluster, without a store: its memory, and the processor time of
 * each step, in all and at a stretch, which is how long the loop would be held. Records are not decoded
 * here. Not a test.
 *
 *     leader [machines] [units]
 */

#include <stdio.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <time.h>

#include "engine/drain/balance.h"
#include "engine/schedule/placement.h"
#include "engine/view/cluster-refresh.h"
#include "engine/view/cluster-wanted.h"

enum { TEMPLATES = 15, PAGE_RECORDS = 30000, REVISION = 2 };

typedef struct Bench {
        Cluster cluster;
        size_t n_machines, n_units;
        char hash[UNIT_HASH_BYTES];
        double begun_s, stretch_s, longest_s;
} Bench;

static double now_s(void) {
        struct timespec t;

        (void)clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &t);
        return (double)t.tv_sec + (double)t.tv_nsec / 1e9;
}

static int must(int r) {
        if (r < 0) {
                (void)fprintf(stderr, "Cannot update the view: %s\n", strerror(-r));
                exit(EXIT_FAILURE);
        }
        return r;
}

static void end_stretch(Bench *bench) {
        const double end_s = now_s();

        if (end_s - bench->stretch_s > bench->longest_s)
                bench->longest_s = end_s - bench->stretch_s;
        bench->stretch_s = end_s;
}

static void end_step(Bench *bench, const char *name) {
        struct rusage usage;

        end_stretch(bench);
        (void)getrusage(RUSAGE_SELF, &usage);
        (void)printf("%-28s %6.3f s, %6.3f s at a stretch; peak so far %4zu bytes a unit\n", name,
                     bench->stretch_s - bench->begun_s, bench->longest_s,
                     (size_t)usage.ru_maxrss * 1024 / bench->n_units);
        bench->begun_s = bench->stretch_s;
        bench->longest_s = 0;
}

static void machine_id(size_t i, char ret_id[33]) {
        (void)snprintf(ret_id, 33, "%08x%024d", (unsigned)i, 0);
}

static void list_short(Bench *bench, int (*take)(Cluster *, const Record *)) {
        static const char text[] = "[X-Fleet]\nSpread=zone rack\nMachineMetadata=hollow=yes\n";

        unit_text_hash(text, strlen(text), bench->hash);
        must(take(&bench->cluster, &(Record){ { RECORD_FILE, .unit = bench->hash },
                                              .mod_revision = 1,
                                              .text = text,
                                              .n_text_bytes = strlen(text) }));
        for (size_t i = 0; i < bench->n_machines; i++) {
                char id[33], metadata[96];
                Record record = { { RECORD_MACHINE, .machine = id }, .mod_revision = 1 };

                machine_id(i, id);
                (void)snprintf(metadata, sizeof(metadata), "hollow=yes,rack=r%zu,zone=z%zu", i / 40,
                               i / 40 % 3);
                must(metadata_parse(metadata, &record.machine.metadata, NULL));
                must(take(&bench->cluster, &record));
                machine_record_done(&record.machine);
        }
}

/* Units and placements come by name, assignments by machine. */
static void list_long(Bench *bench, RecordKind kind, bool compares) {
        const size_t n_each = bench->n_units / bench->n_machines;

        for (size_t k = 0; k < bench->n_units; k++) {
                const size_t i = kind == RECORD_SCHEDULE
                                         ? k % n_each * bench->n_machines + k / n_each
                                         : k;
                char id[33], name[64];
                Record record = { { kind, id, .unit = name }, .mod_revision = 1 };

                machine_id(i % bench->n_machines, id);
                (void)snprintf(name, sizeof(name), "t%02zu@%06zu.service",
                               i * TEMPLATES / bench->n_units, i);
                if (kind == RECORD_UNIT) {
                        record.unit = (UnitRecord){ .desired = JOB_STATE_LAUNCHED,
                                                    .generation = i + 1 };
                        memcpy(record.unit.file, bench->hash, UNIT_HASH_BYTES);
                } else if (kind == RECORD_SCHEDULE) {
                        record.schedule = (ScheduleRecord){ .desired = JOB_STATE_LAUNCHED,
                                                            .generation = i + 1 };
                        memcpy(record.schedule.file, bench->hash, UNIT_HASH_BYTES);
                } else
                        record.placement = (PlacementRecord){ .machine = id, .generation = i + 1 };
                must(compares ? cluster_compare(&bench->cluster, &record, REVISION)
                              : cluster_apply(&bench->cluster, &record));
                if (k % PAGE_RECORDS == 0)
                        end_stretch(bench);
        }
}

static void list_all_long(Bench *bench, bool compares) {
        list_long(bench, RECORD_UNIT, compares);
        list_long(bench, RECORD_PLACEMENT, compares);
        list_long(bench, RECORD_SCHEDULE, compares);
}

static void plan(Bench *bench) {
        while (!list_is_empty(&bench->cluster.dirty)) {
                must(placement_plan(&bench->cluster));
                end_stretch(bench);
        }
}

static void commit(Cluster *cluster) {
        for (ListNode *node; (node = list_pop(&cluster->uncommitted));) {
                ClusterUnit *unit = container_of(node, ClusterUnit, commit_node);

                FOREACH_IN_LIST_SAFE (ClusterAssignment, assignment, &unit->assignments, unit_node)
                        cluster_assignment_stored(assignment);
                cluster_placement_stored(unit);
                cluster_trim_unit(unit);
        }
}

static void read_again(Bench *bench) {
        size_t cursor = 0;

        cluster_refresh_begin(&bench->cluster);
        list_short(bench, cluster_refresh);
        must(cluster_refresh_end(&bench->cluster));
        end_step(bench, "machines again");
        cluster_compare_begin(&bench->cluster);
        list_all_long(bench, true);
        cluster_compare_end(&bench->cluster, REVISION);
        end_step(bench, "units again");
        while (must(cluster_compare_sweep(&bench->cluster, &cursor)) > 0)
                plan(bench);
        plan(bench);
        end_step(bench, "sweep");
}

static void lose_machines(Bench *bench) {
        for (size_t i = 0; i < bench->n_machines / 10; i++) {
                char id[33];

                machine_id(i, id);
                must(cluster_apply(&bench->cluster, &(Record){ { RECORD_MACHINE, .machine = id },
                                                               .is_deleted = true }));
        }
        plan(bench);
        end_step(bench, "a tenth of the machines lost");
        commit(&bench->cluster);
        list_short(bench, cluster_refresh);
        plan(bench);
        end_step(bench, "committed, and they are back");
}

static void rebalance(Bench *bench) {
        _cleanup_(balance_done) Balance balance = { 0 };

        must(balance_plan(&balance, &bench->cluster, &(ProgressList){ 0 }, true));
        end_step(bench, "one turn of rebalancing");
}

int main(int argc, char **argv) {
        Bench bench = { .n_machines = argc > 1 ? strtoul(argv[1], NULL, 10) : 5000,
                        .n_units = argc > 2 ? strtoul(argv[2], NULL, 10) : 1000000 };

        if (bench.n_machines == 0 || bench.n_units == 0 || bench.n_units % bench.n_machines != 0) {
                (void)fprintf(stderr, "The units must be a multiple of the machines\n");
                return EXIT_FAILURE;
        }

        cluster_init(&bench.cluster, 1);
        list_short(&bench, cluster_apply);
        list_all_long(&bench, false);
        end_step(&bench, "first list");
        plan(&bench);
        end_step(&bench, "first plan");
        read_again(&bench);
        lose_machines(&bench);
        rebalance(&bench);
        cluster_done(&bench.cluster);
        end_step(&bench, "end of leading");
        return EXIT_SUCCESS;
}
