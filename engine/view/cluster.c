/* SPDX-License-Identifier: Apache-2.0 */

/* The objects of the view (files, machines, units, and the assignments between units and machines), and
 * the marks that keep the work proportional to the changes.
 *
 * An object is created when a record first names it; an assignment, for example, may be listed before
 * its machine. Units, files and assignments are freed when nothing refers to them any more. Machines
 * stay until they are listed again (engine/view/cluster-refresh.h), which happens regularly.
 */

#include <ctype.h>

#include "engine/keyed.h"
#include "engine/view/cluster-data.h"
#include "engine/view/cluster-private.h"
#include "engine/view/cluster-wanted.h"
#include "lib/base/collections/array.h"
#include "lib/unit/unit-name.h"

static const ClusterUnitExtra no_extra;
static const ClusterPlacement no_placement;

/* Files and machines */

ClusterFile *cluster_find_file(const Cluster *cluster, const char *hash) {
        return keyed_find(&cluster->files, hash);
}

ClusterFile *cluster_file(Cluster *cluster, const char *hash) {
        return cluster_find_file(cluster, hash)
                       ?: KEYED_ADD(&cluster->files, ClusterFile, hash, hash);
}

static void cluster_file_free(Cluster *cluster, ClusterFile *file) {
        list_remove(&file->unused_node);
        unit_file_free(file->fleet);
        requirements_free(file->shared);
        free(file->shared_by);
        strlist_done(&file->data_names);
        free(file->volume_name);
        keyed_free(&cluster->files, file);
}

void cluster_collect_file(Cluster *cluster, ClusterFile *file) {
        if (file->mod_revision == 0 && list_is_empty(&file->units))
                cluster_file_free(cluster, file);
}

ClusterMachine *cluster_find_machine(const Cluster *cluster, const char *id) {
        return keyed_find(&cluster->machines, id);
}

ClusterMachine *cluster_machine(Cluster *cluster, const char *id) {
        ClusterMachine *machine = cluster_find_machine(cluster, id);

        if (machine)
                return machine;

        machine = KEYED_ADD(&cluster->machines, ClusterMachine, id, id);
        if (machine)
                machine->level = LEVEL_CURRENT;
        return machine;
}

static ClusterHostname *cluster_hostname(Cluster *cluster, const char *hostname) {
        _cleanup_(freep) char *lower = strdup(hostname);

        if (!lower)
                return NULL;
        for (char *c = lower; *c; c++)
                *c = (char)tolower((unsigned char)*c);
        return keyed_find(&cluster->hostnames, lower)
                       ?: KEYED_ADD(&cluster->hostnames, ClusterHostname, key, lower);
}

int cluster_set_hostname(Cluster *cluster, ClusterMachine *machine, const char *hostname) {
        _cleanup_(freep) char *copy = NULL;

        if (streq_optional(machine->hostname, hostname))
                return 0;

        list_remove(&machine->hostname_node);
        if (machine->namesakes && list_is_empty(&machine->namesakes->machines))
                keyed_free(&cluster->hostnames, machine->namesakes);
        machine->namesakes = NULL;
        free(TAKE(machine->hostname));
        if (!hostname)
                return 0;

        copy = strdup(hostname);
        machine->namesakes = copy ? cluster_hostname(cluster, hostname) : NULL;
        if (!machine->namesakes)
                return -ENOMEM;
        list_append(&machine->namesakes->machines, &machine->hostname_node);
        machine->hostname = TAKE(copy);
        return 0;
}

/* A machine that was replaced by one of the same name stays in the view, so skip unused ones. */
bool cluster_shares_hostname(const ClusterMachine *machine) {
        if (!machine->namesakes)
                return false;
        FOREACH_IN_LIST (const ClusterMachine, other, &machine->namesakes->machines, hostname_node)
                if (other != machine && (other->has_record || other->n_assignments > 0))
                        return true;
        return false;
}

MachineName cluster_machine_name(const ClusterMachine *machine) {
        return machine_name(machine->id, machine->hostname, cluster_shares_hostname(machine));
}

MachineName cluster_name_of(const Cluster *cluster, const char *id) {
        const ClusterMachine *machine = cluster_find_machine(cluster, id);

        return machine ? cluster_machine_name(machine) : machine_name(id, NULL, false);
}

int cluster_learn_hostname(Cluster *cluster, const char *id, const char *hostname) {
        ClusterMachine *machine;

        if (!id || !hostname)
                return 0;
        machine = cluster_machine(cluster, id);
        if (!machine)
                return -ENOMEM;
        return machine->hostname || machine->has_record
                       ? 0
                       : cluster_set_hostname(cluster, machine, hostname);
}

void cluster_forget_machine_record(ClusterMachine *machine) {
        metadata_done(&machine->configured);
        refusals_done(&machine->refused);
        refusals_done(&machine->unstarted);
        refusals_done(&machine->found);
        list_remove(&machine->found_node);
        list_remove(&machine->unhealthy_node);
}

void cluster_machine_free(Cluster *cluster, ClusterMachine *machine) {
        (void)cluster_set_hostname(cluster, machine, NULL);
        cluster_forget_machine_record(machine);
        list_remove(&machine->leaving_node);
        metadata_done(&machine->over);
        metadata_done(&machine->merged);
        keyed_free(&cluster->machines, machine);
}

/* The present machines, in an array that is sorted by ID on request */

int cluster_set_present(Cluster *cluster, ClusterMachine *machine, bool is_present) {
        if (machine->is_present == is_present)
                return 0;
        if (is_present && ARRAY_RESERVE(cluster->by_id, cluster->n_present + 1) < 0)
                return -ENOMEM;

        if (is_present) {
                machine->rank = (uint32_t)cluster->n_present++;
                cluster->by_id[machine->rank] = machine;
        } else {
                cluster->by_id[machine->rank] = cluster->by_id[--cluster->n_present];
                cluster->by_id[machine->rank]->rank = machine->rank;
        }
        machine->is_present = is_present;
        cluster->is_sorted = false;
        return 0;
}

static int compare_machines(const void *a, const void *b) {
        const ClusterMachine *const *x = a, *const *y = b;

        return strcmp((*x)->id, (*y)->id);
}

void cluster_sort_machines(Cluster *cluster) {
        if (cluster->is_sorted)
                return;

        ARRAY_SORT(cluster->by_id, cluster->n_present, compare_machines);
        for (size_t i = 0; i < cluster->n_present; i++)
                cluster->by_id[i]->rank = (uint32_t)i;
        cluster->is_sorted = true;
}

/* Units */

static int cluster_join_family(Cluster *cluster, ClusterUnit *unit) {
        _cleanup_(freep) char *name = NULL;

        if (!unit_name_is_instance(unit->name))
                return 0;
        if (unit_name_template(unit->name, &name) < 0)
                return -ENOMEM;

        unit->family = keyed_find(&cluster->families, name)
                               ?: KEYED_ADD(&cluster->families, ClusterFamily, name, name);
        if (!unit->family)
                return -ENOMEM;
        unit->family->n_units++;
        return 0;
}

ClusterUnit *cluster_find_unit(const Cluster *cluster, const char *name) {
        return keyed_find(&cluster->units, name);
}

ClusterUnit *cluster_unit(Cluster *cluster, const char *name) {
        ClusterUnit *unit = cluster_find_unit(cluster, name);

        if (unit)
                return unit;

        unit = KEYED_ADD(&cluster->units, ClusterUnit, name, name);
        if (!unit || cluster_join_family(cluster, unit) < 0) {
                keyed_free(&cluster->units, unit);
                return NULL;
        }
        unit->record.file = "";
        unit->extra = (ClusterUnitExtra *)&no_extra;
        unit->wanted = &no_placement;
        return unit;
}

UnitRecord cluster_unit_record(const ClusterUnit *unit) {
        UnitRecord record = { .generation = unit->record.generation,
                              .keeps = unit->record.keeps,
                              .restart = unit->record.restart,
                              .healthy_ms = unit->record.healthy_ms,
                              .desired = unit->record.desired,
                              .starts_once = unit->record.starts_once,
                              .follows_job = unit->record.follows_job,
                              .skips_jobs = unit->record.skips_jobs,
                              .has_returned = unit->record.has_returned,
                              .is_proven = unit->record.is_proven,
                              .awaits_runs = unit->record.awaits_runs,
                              .update = unit->record.update,
                              .has_run = unit->record.has_run,
                              .home = unit->extra->home,
                              .restarts = unit->extra->restarts,
                              .rollout = unit->extra->rollout };

        if (unit->file)
                memcpy(record.file, unit->file->hash, sizeof(record.file));
        return record;
}

int cluster_extend_unit(ClusterUnit *unit) {
        ClusterUnitExtra *extra;

        if (unit->extra != &no_extra)
                return 0;

        extra = calloc(1, sizeof(*extra));
        if (!extra)
                return -ENOMEM;
        extra->unit = unit;
        unit->extra = extra;
        return 0;
}

static void cluster_data_free(ClusterData *data) {
        if (!data)
                return;
        if (data->written)
                data_record_done(data->written);
        free(data->written);
        list_remove(&data->written_node);
        list_remove(&data->node);
        list_remove(&data->open_node);
        strlist_done(&data->names);
        strlist_done(&data->of);
        data_record_done(&data->record);
        shared_text_unref(data->heir);
        free(data);
}

static bool cluster_data_is_needed(const ClusterData *data) {
        return data && (data->revision > 0 || data->written || data->of.n_items > 0 ||
                        (data->unit->file && data->unit->file->has_local_data));
}

static bool extra_is_empty(const ClusterUnitExtra *extra) {
        return !extra->own && !extra->rollout && !extra->home &&
               !cluster_data_is_needed(extra->data) && extra->restarts.n_entries == 0 &&
               extra->left.n_items == 0 && list_is_empty(&extra->companions) &&
               list_is_empty(&extra->follows) && !extra->activated &&
               list_is_empty(&extra->activators) && !list_node_is_linked(&extra->global_node) &&
               !list_node_is_linked(&extra->leaving_node) &&
               !list_node_is_linked(&extra->left_due_node) &&
               !list_node_is_linked(&extra->moving_node) &&
               !list_node_is_linked(&extra->replacer_node) &&
               !list_node_is_linked(&extra->unplaced_node) &&
               !list_node_is_linked(&extra->waiting_node);
}

static void drop_extra(ClusterUnit *unit) {
        ClusterUnitExtra *extra = unit->extra;

        if (extra == &no_extra)
                return;

        list_remove(&extra->global_node);
        list_remove(&extra->leaving_node);
        list_remove(&extra->left_due_node);
        list_remove(&extra->moving_node);
        list_remove(&extra->replacer_node);
        list_remove(&extra->unplaced_node);
        list_remove(&extra->waiting_node);
        cluster_data_free(extra->data);
        requirements_free(extra->own);
        free(extra->rollout);
        shared_text_unref(extra->former);
        shared_text_unref(extra->home);
        restarts_done(&extra->restarts);
        strlist_done(&extra->left);
        free(extra);
        unit->extra = (ClusterUnitExtra *)&no_extra;
}

void cluster_trim_unit(ClusterUnit *unit) {
        if (unit->extra != &no_extra && extra_is_empty(unit->extra))
                drop_extra(unit);
}

void cluster_placement_share(ClusterUnit *unit, bool has_wanted) {
        if (unit->wanted != &unit->stored && unit->wanted != &no_placement) {
                ClusterPlacement *own = (ClusterPlacement *)unit->wanted;

                cluster_placement_done(own);
                free(own);
        }
        unit->wanted = has_wanted ? &unit->stored : &no_placement;
        unit->has_wanted = has_wanted;
}

int cluster_compare_units(const void *a, const void *b) {
        const ClusterUnit *const *x = a, *const *y = b;

        return strcmp((*x)->name, (*y)->name);
}

int cluster_link_peer(Cluster *cluster, ClusterUnit *unit, ClusterUnit *peer) {
        ClusterLink *follow;

        if (cluster_extend_unit(unit) < 0 || cluster_extend_unit(peer) < 0)
                return -ENOMEM;
        follow = calloc(1, sizeof(*follow));
        if (!follow)
                return -ENOMEM;
        follow->companion = unit;
        follow->peer = peer;
        list_append(&unit->extra->follows, &follow->companion_node);
        list_append(&peer->extra->companions, &follow->peer_node);
        cluster->has_new_chains = true;
        return 0;
}

static void link_free(ClusterLink *link) {
        list_remove(&link->companion_node);
        list_remove(&link->peer_node);
        free(link);
}

void cluster_unlink_peers(Cluster *cluster, ClusterUnit *unit) {
        FOREACH_IN_LIST_SAFE (ClusterLink, link, &unit->extra->follows, companion_node) {
                ClusterUnit *peer = link->peer;

                link_free(link);
                if (peer != unit)
                        cluster_collect_unit(cluster, peer);
        }
}

static void cluster_unit_free(Cluster *cluster, ClusterUnit *unit) {
        cluster_unlink_peers(cluster, unit);
        list_remove(&unit->file_node);
        list_remove(&unit->dirty_node);
        list_remove(&unit->commit_node);
        cluster_placement_share(unit, false);
        cluster_placement_done(&unit->stored);
        drop_extra(unit);
        if (unit->family && --unit->family->n_units == 0)
                keyed_free(&cluster->families, unit->family);
        keyed_free(&cluster->units, unit);
}

void cluster_collect_unit(Cluster *cluster, ClusterUnit *unit) {
        if (cluster->is_comparing || unit->is_known || unit->is_bad || unit->has_stored ||
            unit->has_wanted || !list_is_empty(&unit->assignments) ||
            cluster_data_is_needed(unit->extra->data) || !list_is_empty(&unit->extra->companions) ||
            !list_is_empty(&unit->extra->activators) || list_node_is_linked(&unit->dirty_node) ||
            list_node_is_linked(&unit->commit_node))
                return;

        cluster_unit_free(cluster, unit);
}

/* Assignments */

ClusterAssignment *cluster_find_assignment(const ClusterUnit *unit, const ClusterMachine *machine) {
        /* Walk the shorter list: a global unit has thousands of assignments, a machine some tens, and
         * most units have one. */
        if (machine->n_assignments < unit->n_assignments) {
                FOREACH_IN_LIST (ClusterAssignment, assignment, &machine->assignments, machine_node)
                        if (assignment->unit == unit)
                                return assignment;
                return NULL;
        }

        FOREACH_IN_LIST (ClusterAssignment, assignment, &unit->assignments, unit_node)
                if (assignment->machine == machine)
                        return assignment;
        return NULL;
}

ClusterAssignment *cluster_present_assignment(const ClusterUnit *unit) {
        FOREACH_IN_LIST (ClusterAssignment, assignment, &unit->assignments, unit_node)
                if (assignment->is_wanted && assignment->machine->is_present)
                        return assignment;
        return NULL;
}

/* Creating and freeing the view */

void cluster_init(Cluster *cluster, uint64_t seed) {
        *cluster = (Cluster){
                .families = hash_map_make(seed),
                .files = hash_map_make(seed),
                .hostnames = hash_map_make(seed),
                .machines = hash_map_make(seed),
                .removed = hash_map_make(seed),
                .texts = hash_map_make(seed),
                .units = hash_map_make(seed),
        };
}

const ClusterSchedule cluster_no_schedule = { .file = "" };

void cluster_assignment_share(ClusterAssignment *assignment, bool is_stored) {
        if (assignment->stored != &assignment->wanted &&
            assignment->stored != &cluster_no_schedule) {
                ClusterSchedule *own = (ClusterSchedule *)assignment->stored;

                cluster_schedule_done(own);
                free(own);
        }
        assignment->stored = is_stored ? &assignment->wanted : &cluster_no_schedule;
        assignment->is_stored = is_stored;
}

void cluster_assignment_free(ClusterAssignment *assignment) {
        list_remove(&assignment->unit_node);
        list_remove(&assignment->machine_node);
        list_remove(&assignment->family_node);
        assignment->unit->n_assignments--;
        assignment->machine->n_assignments--;
        cluster_assignment_share(assignment, false);
        cluster_schedule_done(&assignment->wanted);
        free(assignment);
}

bool cluster_has_machine(const Cluster *cluster, const char *id) {
        const ClusterMachine *machine = cluster_find_machine(cluster, id);

        return machine && (machine->is_present || machine->is_leaving);
}

const ClusterPlacement *cluster_placement(const ClusterUnit *unit) {
        return unit->has_wanted ? unit->wanted : &unit->stored;
}

uint32_t cluster_found_mark(const ClusterUnit *unit) {
        char digits[8] = "";

        memcpy(digits, unit->record.file, strnlen(unit->record.file, sizeof(digits) - 1));
        return (uint32_t)strtoul(digits, NULL, 16) ?: 1;
}

bool cluster_stays_where_found(const ClusterUnit *unit) {
        const ClusterPlacement *known = cluster_placement(unit);

        return known->found != 0 && known->found == cluster_found_mark(unit) &&
               (known->home || known->generation == unit->record.generation);
}

/* Frees the assignments and the links between units first, so that freeing a unit touches no other. */
static void cluster_unlink_all(Cluster *cluster) {
        FOREACH_IN_MAP (ClusterUnit, unit, &cluster->units, node) {
                list_remove(&unit->extra->activator_node);
                FOREACH_IN_LIST_SAFE (ClusterAssignment, assignment, &unit->assignments, unit_node)
                        cluster_assignment_free(assignment);
                FOREACH_IN_LIST_SAFE (ClusterLink, link, &unit->extra->follows, companion_node)
                        link_free(link);
        }
}

void cluster_done(Cluster *cluster) {
        uint64_t seed = cluster->units.seed;

        cluster_unlink_all(cluster);
        FOREACH_IN_MAP_SAFE (ClusterUnit, unit, &cluster->units, node)
                cluster_unit_free(cluster, unit);
        FOREACH_IN_MAP_SAFE (ClusterFile, file, &cluster->files, node)
                cluster_file_free(cluster, file);
        FOREACH_IN_MAP_SAFE (ClusterMachine, machine, &cluster->machines, node)
                cluster_machine_free(cluster, machine);

        hash_map_free_all(&cluster->removed);
        hash_map_free_all(&cluster->texts);
        free(cluster->undo);
        free(cluster->by_id);
        cluster_init(cluster, seed);
}

/* Marking units for planning */

void cluster_mark_dirty(Cluster *cluster, ClusterUnit *unit) {
        list_append_once(&cluster->dirty, &unit->dirty_node);
}

void cluster_mark_waiting_dirty(Cluster *cluster) {
        ListNode *node;

        while ((node = list_pop(&cluster->waiting)))
                cluster_mark_dirty(cluster,
                                   container_of(node, ClusterUnitExtra, waiting_node)->unit);
}

void cluster_mark_companions_dirty(Cluster *cluster, ClusterUnit *unit) {
        FOREACH_IN_LIST (ClusterLink, link, &unit->extra->companions, peer_node)
                cluster_mark_dirty(cluster, link->companion);
}

static void mark_units_dirty(Cluster *cluster, ClusterMachine *machine) {
        FOREACH_IN_LIST (ClusterAssignment, assignment, &machine->assignments, machine_node)
                cluster_mark_dirty(cluster, assignment->unit);
}

/* A change of a machine concerns the units on it, the waiting units, and every global unit. */
void cluster_mark_machine_dirty(Cluster *cluster, ClusterMachine *machine) {
        mark_units_dirty(cluster, machine);
        FOREACH_IN_LIST (ClusterUnitExtra, global, &cluster->globals, global_node)
                cluster_mark_dirty(cluster, global->unit);
        cluster_mark_waiting_dirty(cluster);
}

void cluster_retain_machine(Cluster *cluster, const char *id, bool is_retained) {
        ClusterMachine *machine = cluster_find_machine(cluster, id);

        if (!machine || machine->is_retained == is_retained)
                return;

        machine->is_retained = is_retained;
        mark_units_dirty(cluster, machine);
}

void cluster_set_just_lost(Cluster *cluster, ClusterMachine *machine, bool is_just_lost) {
        if (machine->is_just_lost != is_just_lost)
                mark_units_dirty(cluster, machine);
        machine->is_just_lost = is_just_lost;
}
