/* SPDX-License-Identifier: Apache-2.0 */

/* Loading takes time in proportion to the cluster, so it is done once. Everything after it takes
 * time in proportion to the changes, as in the leader. */

#include "fleetctl/predict/simulation.h"

#include "engine/schedule/placement.h"
#include "engine/view/cluster-wanted.h"

enum { GENERATION_LISTED = 1, GENERATION_REQUESTED };

/* Records */

/* If the server lists no feature level, the level must not keep any unit off the machine. */
static int add_machine(Cluster *cluster, const Machine *machine) {
        const Record member = {
                .key = { .kind = RECORD_MACHINE, .machine = machine->id },
                .machine = { .metadata = machine->metadata,
                             .facts = machine->facts,
                             .level = machine->has_level ? machine->level : LEVEL_CURRENT,
                             .unhealthy = machine->unhealthy,
                             .is_leaving = machine->is_leaving },
        };
        const Record drain = { .key = { .kind = RECORD_OPERATION,
                                        .machine = machine->id,
                                        .unit = operation_verb_to_string(OPERATION_DRAIN) } };
        int r = machine->missing_since_s == 0 ? cluster_apply(cluster, &member) : 0;

        return r == 0 && machine->is_drained ? cluster_apply(cluster, &drain) : r;
}

static int add_file(Cluster *cluster, const UnitFile *file, char ret_hash[UNIT_HASH_BYTES]) {
        _cleanup_(buf_done) Buf text = buf_make(SIZE_MAX / 4);
        Record record = { .key = { .kind = RECORD_FILE, .unit = ret_hash }, .mod_revision = 1 };
        int r = unit_file_print(file, &text);

        if (r < 0)
                return r;

        record.text = text.data ? text.data : "";
        record.n_text_bytes = text.n_bytes;
        unit_text_hash(record.text, record.n_text_bytes, ret_hash);
        return cluster_find_file(cluster, ret_hash) ? 0 : cluster_apply(cluster, &record);
}

static int add_assignment(Cluster *cluster, const ClusterUnit *unit, const char *machine) {
        Record record = {
                .key = { .kind = RECORD_SCHEDULE, .machine = machine, .unit = unit->name },
                .schedule = { .desired = unit->record.desired,
                              .generation = GENERATION_LISTED,
                              .memory_mib = unit->requirements ? unit->requirements->memory_mib
                                                               : 0 },
        };

        memcpy(record.schedule.file, unit->record.file, strlen(unit->record.file));
        return cluster_apply(cluster, &record);
}

/* The API lists no homes, but a unit with local data has its home where it is. */
static int add_placement(Cluster *cluster, const ClusterUnit *unit, const char *machine) {
        const Record record = {
                .key = { .kind = RECORD_PLACEMENT, .unit = unit->name },
                .placement = { .machine = machine,
                               .home = unit->file && unit->file->has_local_data ? machine : NULL,
                               .generation = GENERATION_LISTED },
        };

        return cluster_apply(cluster, &record);
}

int simulation_put(Simulation *simulation, const char *name, const UnitRecord *record) {
        Cluster *cluster = &simulation->cluster;
        const ClusterUnit *unit = cluster_find_unit(cluster, name);
        bool is_restored = unit && !unit->is_known && unit->stored.machine &&
                           record->generation == GENERATION_LISTED;
        int r = cluster_apply(cluster, &(Record){ .key = { .kind = RECORD_UNIT, .unit = name },
                                                  .is_deleted = record->file[0] == '\0',
                                                  .unit = *record });

        /* Its home was forgotten when it was destroyed. */
        return r == 0 && is_restored ? add_placement(cluster, unit, unit->stored.machine) : r;
}

int simulation_freeze(Simulation *simulation, const char *name) {
        const Record record = { .key = { .kind = RECORD_UNIT, .unit = name }, .is_bad = true };

        return cluster_apply(&simulation->cluster, &record);
}

UnitRecord simulation_record(const Simulation *simulation, const char *name) {
        const ClusterUnit *unit = cluster_find_unit(&simulation->cluster, name);

        return unit ? cluster_unit_record(unit) : (UnitRecord){ 0 };
}

int simulation_request(Simulation *simulation, const char *name, const UnitFile *file,
                       JobState desired, UnitRecord *ret_record) {
        const UnitRecord listed = simulation_record(simulation, name);
        UnitRecord record = { .desired = desired, .generation = GENERATION_REQUESTED };
        int r = add_file(&simulation->cluster, file, record.file);

        if (r < 0)
                return r;

        *ret_record = listed.desired == desired && streq(listed.file, record.file) ? listed
                                                                                   : record;
        return 0;
}

/* Loading */

/* A record without a file stands for a damaged unit, which the leader leaves as it is. */
static int add_unit(Simulation *simulation, const Unit *listed, const UnitRecord *record) {
        Cluster *cluster = &simulation->cluster;
        const ClusterUnit *unit;
        int r;

        r = record->file[0] ? simulation_put(simulation, listed->name, record)
                            : simulation_freeze(simulation, listed->name);
        if (r < 0 || !listed->machine_id || record->desired == JOB_STATE_INACTIVE)
                return r;

        unit = cluster_find_unit(cluster, listed->name);
        r = add_assignment(cluster, unit, listed->machine_id);
        return r < 0 ? r : add_placement(cluster, unit, listed->machine_id);
}

/* The list is sorted by name, so instances with one content follow each other. */
static int add_units(Simulation *simulation, const Page *units) {
        const UnitFile *previous = NULL;
        char hash[UNIT_HASH_BYTES] = "";
        int r = 0;

        for (size_t i = 0; r == 0 && i < units->n_units; i++) {
                const Unit *unit = &units->units[i];
                UnitRecord record = {
                        .desired = unit->desired_state ? job_state_from_string(unit->desired_state)
                                                       : _JOB_STATE_INVALID,
                        .generation = GENERATION_LISTED,
                };

                if (unit->options && record.desired != _JOB_STATE_INVALID) {
                        if (!previous || !unit_file_equals(previous, unit->options))
                                r = add_file(&simulation->cluster, unit->options, hash);
                        previous = unit->options;
                        memcpy(record.file, hash, sizeof(hash));
                }
                if (r == 0 && unit->name)
                        r = add_unit(simulation, unit, &record);
        }
        return r;
}

static bool is_global(const ClusterUnit *unit) {
        return unit->requirements && unit->requirements->global;
}

static int add_global_assignments(Cluster *cluster, const Page *states) {
        int r = 0;

        for (size_t i = 0; r == 0 && i < states->n_states; i++) {
                const UnitState *state = &states->states[i];
                const ClusterUnit *unit = state->name ? cluster_find_unit(cluster, state->name)
                                                      : NULL;

                if (unit && is_global(unit) && unit->record.desired != JOB_STATE_INACTIVE &&
                    state->machine_id)
                        r = add_assignment(cluster, unit, state->machine_id);
        }
        return r;
}

static bool is_at_rest(const ClusterUnit *unit) {
        const ListNode *first = list_first(&unit->assignments);

        if (!first)
                return unit->record.desired == JOB_STATE_INACTIVE;
        return !is_global(unit) &&
               container_of(first, ClusterAssignment, unit_node)->machine->is_present;
}

/* The leader has planned these units already, and knew more than the lists say. */
static void skip_units_at_rest(Cluster *cluster) {
        ListNode *next = list_first(&cluster->dirty);

        while (next) {
                ClusterUnit *unit = container_of(next, ClusterUnit, dirty_node);

                next = list_next(&cluster->dirty, next);
                if (is_at_rest(unit))
                        list_remove(&unit->dirty_node);
        }
}

int simulation_load(Simulation *simulation, const Page *units, const Page *states,
                    const Page *machines) {
        Cluster *cluster = &simulation->cluster;
        int r = 0;

        cluster_init(cluster, 0);
        for (size_t i = 0; r == 0 && i < machines->n_machines; i++) {
                const Machine *machine = &machines->machines[i];

                simulation->has_facts |= machine->missing_since_s == 0 &&
                                         machine->facts.n_entries > 0;
                r = add_machine(cluster, machine);
        }
        if (r == 0)
                r = add_units(simulation, units);
        if (r == 0 && !list_is_empty(&cluster->globals))
                r = add_global_assignments(cluster, states);
        if (r < 0)
                return r;

        for (size_t i = 0; i < machines->n_machines; i++)
                if (machines->machines[i].missing_since_s > 0)
                        cluster_retain_machine(cluster, machines->machines[i].id, true);
        skip_units_at_rest(cluster);
        return simulation_plan(simulation);
}

void simulation_done(Simulation *simulation) {
        cluster_done(&simulation->cluster);
}

/* Planning */

int simulation_plan(Simulation *simulation) {
        int r = 0;

        while (r == 0 && !list_is_empty(&simulation->cluster.dirty))
                r = placement_plan(&simulation->cluster);
        return r;
}

/* What is not configured for a machine may be one of its facts. */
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

/* Returns 1 if the unit, or one that it follows over any chain, may need facts; else 0 or -ENOMEM. */
static int depends_on_facts(const Cluster *cluster, const char *name) {
        _cleanup_(strlist_done) StrList chain = { 0 };
        int r = strlist_add(&chain, name);

        for (size_t i = 0; r == 0 && i < chain.n_items; i++) {
                const ClusterUnit *unit = cluster_find_unit(cluster, chain.items[i]);

                if (unit->requirements && may_need_facts(cluster, unit->requirements))
                        return 1;
                for (ListNode *node = list_first(&unit->extra->follows); r == 0 && node;
                     node = list_next(&unit->extra->follows, node)) {
                        const char *peer =
                                container_of(node, ClusterLink, companion_node)->peer->name;

                        r = strlist_add_once(&chain, peer);
                }
        }
        return r;
}

int simulation_why(const Simulation *simulation, const char *name, const char **ret_why) {
        const ClusterUnit *unit = cluster_find_unit(&simulation->cluster, name);
        const char *why = unit ? unit->wanted->why : NULL;
        int r = why && !simulation->has_facts ? depends_on_facts(&simulation->cluster, name) : 0;

        if (r < 0)
                return r;

        *ret_why = r == 0 ? why : NULL;
        return 0;
}

/* Committing and reverting */

/* An assignment that counts as stored, with an empty record: simulation_revert() can tell it from
 * others. */
void simulation_pin(Simulation *simulation) {
        const List *units = &simulation->cluster.uncommitted;

        for (ListNode *node = list_first(units); node; node = list_next(units, node)) {
                const List *assignments =
                        &container_of(node, ClusterUnit, commit_node)->assignments;

                for (ListNode *link = list_first(assignments); link;
                     link = list_next(assignments, link))
                        container_of(link, ClusterAssignment, unit_node)->is_stored = true;
        }
}

static int revert_assignment(Cluster *cluster, ClusterAssignment *assignment) {
        if (assignment->stored->generation > 0)
                return cluster_load_assignment(cluster, assignment->unit, assignment->machine,
                                               assignment->stored);

        assignment->is_stored = false;
        cluster_unwant_assignment(cluster, assignment);
        return 0;
}

static int settle_unit(Cluster *cluster, ClusterUnit *unit, bool is_kept) {
        int r = 0;

        FOREACH_IN_LIST_SAFE (ClusterAssignment, assignment, &unit->assignments, unit_node) {
                if (r < 0 || !cluster_assignment_differs(assignment))
                        continue;
                if (is_kept)
                        cluster_assignment_stored(assignment);
                else
                        r = revert_assignment(cluster, assignment);
        }
        if (r < 0)
                return r;
        if (!is_kept)
                return cluster_load_placement(cluster, unit,
                                              unit->has_stored ? &unit->stored : NULL);

        cluster_placement_stored(unit);
        return 0;
}

static int settle(Cluster *cluster, bool is_commit) {
        ListNode *node;
        int r = 0;

        while (r == 0 && (node = list_first(&cluster->uncommitted))) {
                ClusterUnit *unit = container_of(node, ClusterUnit, commit_node);

                r = settle_unit(cluster, unit, is_commit && unit->is_known);
                list_remove(node);
        }
        return r;
}

int simulation_commit(Simulation *simulation) {
        return settle(&simulation->cluster, true);
}

int simulation_revert(Simulation *simulation) {
        return settle(&simulation->cluster, false);
}
