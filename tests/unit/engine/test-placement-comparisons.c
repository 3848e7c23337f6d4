/* SPDX-License-Identifier: Apache-2.0 */

#include "tests/unit/engine/table.h"
#include "tests/unit/fault.h"

/* MachineMetadata with "!=", ">=" and "<=", and the metadata that machines have by themselves. */

START_TEST(test_where_comparisons_hold) {
        static const TableRow rows[] = {
                { "!= fits machines without the key, and all must hold",
                  { { "m1", "a=x" }, { "m2", "a=y" }, { "m3", "a=z" }, { "m4" } },
                  { { "g", "Global=true\nMachineMetadata=a!=x\nMachineMetadata=a != y" } },
                  "g=m3,m4" },
                { "integers are compared as such, with their bounds",
                  { { "m1", "n=7" },
                    { "m2", "n=8" },
                    { "m3", "n=16" },
                    { "m4", "n=17" },
                    { "m5", "n=9G" },
                    { "m6" } },
                  { { "g", "Global=true\nMachineMetadata=\"n>=8\" \"n<=16\"" } },
                  "g=m2,m3" },
                { "an alternative does not excuse another comparison",
                  { { "m1", "n=1" }, { "m2", "n=2" }, { "m3", "n=3" } },
                  { { "g", "Global=true\nMachineMetadata=\"n=1\" \"n>=2\" \"n=2\"" } },
                  "g=m2" },
                { "units that differ only in the sign get different machines",
                  { { "m1", "n=1" }, { "m2", "n=3" } },
                  { { "a", "MachineMetadata=n>=2" }, { "b", "MachineMetadata=n<=2" } },
                  "a=m2 b=m1" },
                { "each instance has its own value",
                  { { "m1", "n=1" }, { "m2", "n=2" } },
                  { { "w@1", "MachineMetadata=n!=%i" }, { "w@2", "MachineMetadata=n!=%i" } },
                  "w@1=m2 w@2=m1" },
                { "the reason has the comparisons",
                  { { "m1", "n=1" } },
                  { { "a", "MachineMetadata=\"n=1\" \"n>=2\" \"n=2\"" } },
                  "a=-",
                  "a",
                  "m1: metadata n=1 or n=2 and n>=2 wanted, has n=1" },
        };

        table_check(rows, ELEMENTSOF(rows));
}
END_TEST

static void add_machine(Cluster *cluster, const char *id, const char *json) {
        Record record = { .key = { .kind = RECORD_MACHINE, .machine = id }, .mod_revision = 1 };

        ck_assert_int_eq(machine_record_decode(json, strlen(json), &record.machine, NULL), 0);
        ck_assert_int_eq(cluster_apply(cluster, &record), 0);
        machine_record_done(&record.machine);
}

START_TEST(test_facts_count_unless_configured) {
        Cluster cluster;

        cluster_init(&cluster, 1);
        add_machine(&cluster, "m1", "{\"facts\":{\"cores\":\"8\"},\"hostname\":\"one\"}");
        add_machine(&cluster, "m2", "{\"facts\":{\"cores\":\"8\"},\"metadata\":{\"cores\":\"2\"}}");
        add_machine(&cluster, "m3", "{\"facts\":{\"cores\":\"2\"}}");
        add_machine(&cluster, "m4", "{\"hostname\":\"old\"}");
        view_metadata(&cluster, "m3", "cores=8");
        view_unit(&cluster, "g", "Global=true\nMachineMetadata=cores>=8", JOB_STATE_LAUNCHED, 1);
        view_unit(&cluster, "h", "MachineMetadata=hostname=old", JOB_STATE_LAUNCHED, 1);
        view_plan_all(&cluster);
        ck_assert_str_eq(view_plan_text(&cluster), "g=m1,m3 h=m4");
        cluster_done(&cluster);
}
END_TEST

int main(void) {
        const TTest *const tests[] = { test_where_comparisons_hold,
                                       test_facts_count_unless_configured };

        return tests_run("engine comparisons", tests, ELEMENTSOF(tests));
}
