/* SPDX-License-Identifier: Apache-2.0 */

/* Loading takes time in proportion to the cluster, so it is done once. Everything after it takes
 * time in proportion to the changes, as in the leader. */

#include "fleetctl/predict/simulation.h"

#include "engine/schedule/placement.h"
#include "engine/view/cluster-wanted.h"
#include "fleetctl/alloc/alloc.h"
#include "lib/base/collections/foreach.h"

enum { GENERATION_LISTED = 1, GENERATION_REQUESTED };

/* Records */

/* If the server lists no feature level, the level must not keep any unit off the machine. */
static void add_machine(Cluster *cluster, const Machine *machine) {
        const Record present = {
                .key = { .kind = RECORD_MACHINE, .machine = machine->id },
                .machine = { .metadata = machine->metadata,
                             .facts = machine->facts,
                             .hostname = metadata_get(&machine->facts, "hostname"),
                             .level = machine->has_level ? machine->level : LEVEL_CURRENT,
                             .unhealthy = machine->unhealthy,
                             .is_leaving = machine->is_leaving },
        };
        const Record drain = { .key = { .kind = RECORD_OPERATION,
                                        .machine = machine->id,
                                        .unit = operation_verb_to_string(OPERATION_DRAIN) } };

        if (machine->missing_since_s == 0)
                must(cluster_apply(cluster, &present));
        if (machine->is_drained)
                must(cluster_apply(cluster, &drain));
}

static void add_file(Cluster *cluster, const UnitFile *file, char ret_hash[UNIT_HASH_BYTES]) {
        _cleanup_(buf_done) Buf text = xbuf_make();
        Record record = { .key = { .kind = RECORD_FILE, .unit = ret_hash }, .mod_revision = 1 };

        must(unit_file_print(file, &text));
        record.text = text.data ? text.data : "";
        record.n_text_bytes = text.n_bytes;
        unit_text_hash(record.text, record.n_text_bytes, ret_hash);
        if (!cluster_find_file(cluster, ret_hash))
                must(cluster_apply(cluster, &record));
}

static void add_assignment(Cluster *cluster, const ClusterUnit *unit, const char *machine) {
        Record record = {
                .key = { .kind = RECORD_SCHEDULE, .machine = machine, .unit = unit->name },
                .schedule = { .desired = unit->record.desired,
                              .generation = GENERATION_LISTED,
                              .memory_mib = unit->requirements ? unit->requirements->memory_mib
                                                               : 0 },
        };

        memcpy(record.schedule.file, unit->record.file, strlen(unit->record.file));
        must(cluster_apply(cluster, &record));
}

/* A placed unit has its local data on its machine. */
static void add_placement(Cluster *cluster, const ClusterUnit *unit, const char *machine) {
        const Record record = {
                .key = { .kind = RECORD_PLACEMENT, .unit = unit->name },
                .placement = { .machine = machine,
                               .home = unit->file && unit->file->has_local_data ? machine : NULL,
                               .generation = GENERATION_LISTED },
        };

        must(cluster_apply(cluster, &record));
}

void simulation_put(Simulation *simulation, const char *name, const UnitRecord *record) {
        Cluster *cluster = &simulation->cluster;
        const ClusterUnit *unit = cluster_find_unit(cluster, name);
        bool is_restored = unit && !unit->is_known && unit->stored.machine &&
                           record->generation == GENERATION_LISTED;

        must(cluster_apply(cluster, &(Record){ .key = { .kind = RECORD_UNIT, .unit = name },
                                               .is_deleted = record->file[0] == '\0',
                                               .unit = *record }));
        /* Destroying the unit erased its home, the machine that has its local data. */
        if (is_restored)
                add_placement(cluster, unit, unit->stored.machine);
}

void simulation_freeze(Simulation *simulation, const char *name) {
        const Record record = { .key = { .kind = RECORD_UNIT, .unit = name }, .is_bad = true };

        must(cluster_apply(&simulation->cluster, &record));
}

UnitRecord simulation_record(const Simulation *simulation, const char *name) {
        const ClusterUnit *unit = cluster_find_unit(&simulation->cluster, name);

        return unit ? cluster_unit_record(unit) : (UnitRecord){ 0 };
}

UnitRecord simulation_request(Simulation *simulation, const char *name, const UnitFile *file,
                              JobState desired) {
        const UnitRecord listed = simulation_record(simulation, name);
        UnitRecord record = { .desired = desired, .generation = GENERATION_REQUESTED };

        add_file(&simulation->cluster, file, record.file);
        return listed.desired == desired && streq(listed.file, record.file) ? listed : record;
}

/* Loading */

/* A record without a file stands for a damaged unit, which the leader leaves as it is. */
static void add_unit(Simulation *simulation, const Unit *listed, const UnitRecord *record) {
        Cluster *cluster = &simulation->cluster;
        const ClusterUnit *unit;

        if (record->file[0])
                simulation_put(simulation, listed->name, record);
        else
                simulation_freeze(simulation, listed->name);
        if (!listed->machine_id || record->desired == JOB_STATE_INACTIVE)
                return;

        unit = cluster_find_unit(cluster, listed->name);
        add_assignment(cluster, unit, listed->machine_id);
        add_placement(cluster, unit, listed->machine_id);
}

/* The list is sorted by name, so instances with equal content are adjacent, and hashed once. */
static void add_units(Simulation *simulation, const Page *units) {
        const UnitFile *previous = NULL;
        char hash[UNIT_HASH_BYTES] = "";

        FOREACH_IN_ARRAY (const Unit, unit, units->units, units->n_units) {
                UnitRecord record = {
                        .desired = unit->desired_state ? job_state_from_string(unit->desired_state)
                                                       : _JOB_STATE_INVALID,
                        .generation = GENERATION_LISTED,
                };

                if (unit->options && record.desired != _JOB_STATE_INVALID) {
                        if (!previous || !unit_file_equals(previous, unit->options))
                                add_file(&simulation->cluster, unit->options, hash);
                        previous = unit->options;
                        memcpy(record.file, hash, sizeof(hash));
                }
                if (unit->name)
                        add_unit(simulation, unit, &record);
        }
}

/* The data of a unit that exists but was not read is left out: it would look unused. */
static void add_data(Cluster *cluster, const DataRecord *listed) {
        const ClusterUnit *unit = cluster_find_unit(cluster, listed->unit);
        Record record = { { RECORD_DATA, .unit = listed->unit },
                          .mod_revision = 1,
                          .data = *listed };

        if (listed->has_unit && !(unit && unit->is_known))
                return;
        /* A placement that is missing here is no sign of an older leader; `is_in_doubt` is. */
        record.data.is_dropped = true;
        must(cluster_apply(cluster, &record));
}

static void add_global_assignments(Cluster *cluster, const Page *states) {
        FOREACH_IN_ARRAY (const UnitState, state, states->states, states->n_states) {
                const ClusterUnit *unit = state->name ? cluster_find_unit(cluster, state->name)
                                                      : NULL;

                if (unit && cluster_unit_is_global(unit) &&
                    unit->record.desired != JOB_STATE_INACTIVE && state->machine_id)
                        add_assignment(cluster, unit, state->machine_id);
        }
}

static bool is_at_rest(const ClusterUnit *unit) {
        const ListNode *first = list_first(&unit->assignments);

        if (!first)
                return unit->record.desired == JOB_STATE_INACTIVE;
        return !cluster_unit_is_global(unit) &&
               container_of(first, ClusterAssignment, unit_node)->machine->is_present;
}

void simulation_load(Simulation *simulation, const Page *units, const Page *states,
                     const Page *machines, const DataList *data) {
        Cluster *cluster = &simulation->cluster;

        cluster_init(cluster, 0);
        FOREACH_IN_ARRAY (const Machine, machine, machines->machines, machines->n_machines) {
                simulation->has_facts |= machine->missing_since_s == 0 &&
                                         machine->facts.n_entries > 0;
                add_machine(cluster, machine);
        }
        add_units(simulation, units);
        for (size_t i = 0; data && i < data->n_items; i++)
                add_data(cluster, &data->items[i]);
        if (!list_is_empty(&cluster->globals))
                add_global_assignments(cluster, states);

        FOREACH_IN_ARRAY (const Machine, machine, machines->machines, machines->n_machines)
                if (machine->missing_since_s > 0)
                        cluster_retain_machine(cluster, machine->id, true);

        /* Do not plan settled units again: the leader knew more than the lists show. */
        FOREACH_IN_LIST_SAFE (ClusterUnit, unit, &cluster->dirty, dirty_node)
                if (is_at_rest(unit))
                        list_remove(&unit->dirty_node);
        simulation_plan(simulation);
}

void simulation_done(Simulation *simulation) {
        cluster_done(&simulation->cluster);
}

/* Planning */

void simulation_plan(Simulation *simulation) {
        while (!list_is_empty(&simulation->cluster.dirty))
                must(placement_plan(&simulation->cluster));
}

/* Does a machine lack a required metadata key or memory size that an unlisted fact might supply? */
static bool may_need_facts(const Cluster *cluster, const Requirements *requirements) {
        for (size_t i = 0; i < cluster->n_present; i++) {
                const ClusterMachine *machine = cluster->by_id[i];
                const char *key = metadata_unmet_key(&machine->merged, requirements);

                if (key ? !metadata_get(&machine->merged, key)
                        : requirements->memory_mib > 0 && machine->memory_mib == 0)
                        return true;
        }
        return false;
}

/* Might the unit need facts, or any unit that it follows by a chain of MachineOf=? */
static bool depends_on_facts(const Cluster *cluster, const char *name) {
        _cleanup_(strlist_done) StrList chain = { 0 };

        xstrlist_add(&chain, name);
        for (size_t i = 0; i < chain.n_items; i++) {
                const ClusterUnit *unit = cluster_find_unit(cluster, chain.items[i]);

                if (unit->requirements && may_need_facts(cluster, unit->requirements))
                        return true;
                FOREACH_IN_LIST (ClusterLink, link, &unit->extra->follows, companion_node)
                        xstrlist_add_once(&chain, link->peer->name);
        }
        return false;
}

const char *simulation_why(const Simulation *simulation, const char *name) {
        const ClusterUnit *unit = cluster_find_unit(&simulation->cluster, name);
        const char *why = unit ? unit->wanted->why : NULL;

        if (why && !simulation->has_facts && depends_on_facts(&simulation->cluster, name))
                return NULL;
        return why;
}

/* Committing and reverting */

/* Marks the assignments as stored, but leaves their stored records empty, so that simulation_revert()
 * can tell them from assignments that really are stored. */
void simulation_pin(Simulation *simulation) {
        FOREACH_IN_LIST (ClusterUnit, unit, &simulation->cluster.uncommitted, commit_node)
                FOREACH_IN_LIST (ClusterAssignment, assignment, &unit->assignments, unit_node)
                        assignment->is_stored = true;
}

static void settle_unit(Cluster *cluster, ClusterUnit *unit, bool is_kept) {
        FOREACH_IN_LIST_SAFE (ClusterAssignment, assignment, &unit->assignments, unit_node) {
                if (!cluster_assignment_differs(assignment))
                        continue;
                if (is_kept) {
                        cluster_assignment_stored(assignment);
                } else if (assignment->stored->generation > 0) {
                        must(cluster_load_assignment(cluster, assignment->unit, assignment->machine,
                                                     assignment->stored));
                } else {
                        assignment->is_stored = false;
                        cluster_unwant_assignment(cluster, assignment);
                }
        }

        if (is_kept)
                cluster_placement_stored(unit);
        else
                must(cluster_load_placement(cluster, unit,
                                            unit->has_stored ? &unit->stored : NULL));
}

static void settle(Cluster *cluster, bool is_commit) {
        for (ListNode *node; (node = list_first(&cluster->uncommitted)); list_remove(node)) {
                ClusterUnit *unit = container_of(node, ClusterUnit, commit_node);

                settle_unit(cluster, unit, is_commit && unit->is_known);
        }
}

void simulation_commit(Simulation *simulation) {
        settle(&simulation->cluster, true);
}

void simulation_revert(Simulation *simulation) {
        settle(&simulation->cluster, false);
}
