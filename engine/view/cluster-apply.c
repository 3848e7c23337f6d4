/* SPDX-License-Identifier: Apache-2.0 */

/* Applying records to the view. Each change marks the units that it concerns. */

#include "engine/view/cluster-data.h"
#include "engine/view/cluster-private.h"
#include "engine/view/cluster-wanted.h"
#include "engine/view/data-affinity.h"
#include "engine/view/memory.h"
#include "lib/unit/activation.h"
#include "lib/unit/data/data.h"
#include "lib/unit/options/exclusive.h"
#include "lib/unit/options/memory.h"
#include "lib/unit/options/secret.h"
#include "lib/unit/options/update.h"
#include "lib/unit/options/wait-for.h"
#include "lib/unit/quadlet.h"
#include "lib/unit/unit-file.h"
#include "lib/unit/unit-name.h"

static int fleet_options(const UnitFile *file, UnitFile **ret_fleet) {
        _cleanup_(unit_file_freep) UnitFile *fleet = NULL;
        int r = unit_file_new(&fleet);

        FOREACH_IN_ARRAY (const UnitOption, option, file->options, file->n_options)
                if (streq(option->section, "X-Fleet") || memory_is_hint(option) ||
                    activation_reads(option) || ports_need_option(option) ||
                    quadlet_option_can_name(option))
                        r = r ?: unit_file_add(fleet, option->section, option->name, option->value);
        if (r < 0)
                return r;

        *ret_fleet = TAKE(fleet);
        return 0;
}

/* Adds the unit's requirements to the counters of its machines, or subtracts them. Called before and
 * after the requirements change. */
static void cluster_count_unit(ClusterUnit *unit, bool is_in) {
        FOREACH_IN_LIST (ClusterAssignment, assignment, &unit->assignments, unit_node)
                if (assignment->is_wanted)
                        cluster_count_rules(assignment->machine, unit->requirements, is_in);
}

static int cluster_link_peers(Cluster *cluster, ClusterUnit *unit) {
        for (size_t i = 0; i < unit->requirements->machine_of.n_items; i++) {
                ClusterUnit *peer = cluster_unit(cluster, unit->requirements->machine_of.items[i]);

                if (!peer || cluster_link_peer(cluster, unit, peer) < 0)
                        return -ENOMEM;
        }
        return 0;
}

/* Links the unit to the unit that its file activates; removes the link if there is none. */
static int cluster_link_activated(Cluster *cluster, ClusterUnit *unit) {
        _cleanup_(freep) char *name = NULL;
        ClusterUnit *old = unit->extra->activated, *activated = NULL;

        if (unit->file && unit_activates(unit->file->fleet, unit->name, &name) < 0)
                return -ENOMEM;
        if (name && unit_name_check(name, NULL) == 0 && !(activated = cluster_unit(cluster, name)))
                return -ENOMEM;
        if (activated == old)
                return 0;
        if (activated && (cluster_extend_unit(unit) < 0 || cluster_extend_unit(activated) < 0))
                return -ENOMEM;

        unit->extra->activated = activated;
        unit->is_paired = old && activated;
        list_remove(&unit->extra->activator_node);
        if (activated)
                list_append(&activated->extra->activators, &unit->extra->activator_node);
        if (old)
                cluster_collect_unit(cluster, old);
        return 0;
}

/* Drops the unit's requirements. Units that they kept off a machine are planned again. */
static void cluster_forget_requirements(Cluster *cluster, ClusterUnit *unit) {
        cluster_count_unit(unit, false);
        cluster->has_new_chains |= !list_is_empty(&unit->extra->follows);
        if (!list_is_empty(&unit->extra->follows) && unit->file->has_local_data)
                cluster_mark_waiting_dirty(cluster);
        cluster_unlink_peers(cluster, unit);
        if (unit->requirements &&
            (unit->requirements->conflicts.n_items > 0 || unit->requirements->replaces.n_items > 0))
                cluster_mark_waiting_dirty(cluster);
        cluster->has_new_chains |= list_node_is_linked(&unit->extra->replacer_node);

        unit->requirements = NULL;
        if (unit->extra->own)
                unit->extra->own = requirements_free(unit->extra->own);
        list_remove(&unit->extra->global_node);
        list_remove(&unit->extra->replacer_node);
}

/* Does the file use a % specifier whose letter is not in `except`? */
static bool has_specifiers(const UnitFile *fleet, const char *except) {
        for (size_t i = 0; i < fleet->n_options; i++)
                for (const char *at = fleet->options[i].value; (at = strchr(at, '%')); at++)
                        if (at[1] == '\0' || !strchr(except, at[1]))
                                return true;
        return false;
}

/* Thousands of instances may have one file. They share its requirements unless specifiers differ. */
static int file_share_requirements(ClusterFile *file, const ClusterUnit *unit) {
        if (file->shared || has_specifiers(file->fleet, unit->family ? "p" : ""))
                return 0;
        if (has_specifiers(file->fleet, "") && !(file->shared_by = strdup(unit->family->name)))
                return -ENOMEM;
        return requirements_new(&file->shared, file->fleet, unit->name);
}

static int unit_take_requirements(ClusterUnit *unit) {
        const ClusterFile *file = unit->file;
        int r = file_share_requirements(unit->file, unit);

        if (r < 0)
                return r;
        if (file->shared &&
            (!file->shared_by || (unit->family && streq(file->shared_by, unit->family->name)))) {
                unit->requirements = file->shared;
                return 0;
        }

        r = cluster_extend_unit(unit);
        if (r == 0)
                r = requirements_new(&unit->extra->own, file->fleet, unit->name);
        unit->requirements = unit->extra->own;
        return r;
}

/* Call this before the unit's records change: its companions may have stayed only because these were
 * unreadable. */
static void release_companions(Cluster *cluster, ClusterUnit *unit) {
        if (cluster_unit_is_unreadable(unit))
                cluster_mark_companions_dirty(cluster, unit);
}

/* Reads the unit's requirements from its file. */
static int cluster_require(Cluster *cluster, ClusterUnit *unit) {
        cluster_forget_requirements(cluster, unit);
        if (cluster_data_take_content(cluster, unit) < 0)
                return -ENOMEM;

        if (unit->file && unit->file->fleet) {
                int r = unit_take_requirements(unit);

                if (r == 0)
                        r = cluster_link_peers(cluster, unit);
                if (r == 0 &&
                    (unit->requirements->global || unit->requirements->replaces.n_items > 0))
                        r = cluster_extend_unit(unit);
                if (r < 0)
                        return r;
                if (unit->requirements->global)
                        list_append(&cluster->globals, &unit->extra->global_node);
                else if (unit->requirements->replaces.n_items > 0) {
                        list_append(&cluster->replacers, &unit->extra->replacer_node);
                        cluster->has_new_chains = true;
                }
        }

        /* The unit may now yield to a waiting global unit that conflicts and has an earlier name. */
        if (cluster_unit_is_global(unit) && unit->n_assignments > 0)
                cluster_mark_waiting_dirty(cluster);
        cluster_count_unit(unit, true);
        cluster_mark_dirty(cluster, unit);
        return unit->file && !unit->file->fleet ? 0 : cluster_link_activated(cluster, unit);
}

/* The file was written, or a unit refers to it: restart the grace period before its removal. */
static void file_touch(ClusterFile *file) {
        file->unused_since_us = 0;
        list_remove(&file->unused_node);
}

/* Sets the file's options and updates its units. Takes ownership of `fleet`, which is NULL if the file
 * is no longer readable. */
static int cluster_set_options(Cluster *cluster, ClusterFile *file, UnitFile *fleet) {
        int r = 0;

        unit_file_free(file->fleet);
        file->fleet = fleet;
        FOREACH_IN_LIST (ClusterUnit, unit, &file->units, file_node) {
                release_companions(cluster, unit);
                r = r ?: cluster_require(cluster, unit);
        }
        if (!fleet) {
                file->shared = requirements_free(file->shared);
                free(TAKE(file->shared_by));
        }
        return r;
}

/* `parsed` is NULL if the file is missing or bad. */
static int file_take_properties(ClusterFile *file, const UnitFile *parsed) {
        UpdateOptions update = { 0 };

        /* An invalid stop time means that the file bypassed the API: assume the longest. */
        if (parsed && exclusive_stop_time(parsed, &file->stop_s, NULL) < 0)
                file->stop_s = EXCLUSIVE_STOP_MAX_S;
        /* An invalid value leaves the default. */
        if (parsed)
                (void)update_options_read(parsed, &update, NULL);
        file->healthy_ms = update.healthy_ms;
        file->n_parallel = update.n_parallel;
        file->starts_first = update.starts_first;
        file->has_own_domain = parsed && domain_is_of_instance(parsed);
        file->has_local_data = parsed && unit_data_is_local(parsed);
        file->podman = parsed ? podman_need(parsed) : (PodmanNeed){ 0 };
        file->feature = parsed ? feature_of_content(parsed) : FEATURE_NONE;
        file->runs_once = parsed && unit_runs_once(parsed);
        file->refuses_start = parsed && unit_file_is_true(parsed, "Unit", "RefuseManualStart");
        file->has_wait_for = parsed && wait_for_is_used(parsed);
        file->has_secrets = parsed && secret_is_used(parsed);
        file->declares_data = parsed && unit_data_is_declared(parsed);
        file->shares_data = parsed && unit_data_is_shared(parsed);
        file->waives_data = parsed && unit_data_is_waived(parsed);
        strlist_done(&file->data_names);
        free(TAKE(file->volume_name));
        if (parsed && quadlet_get(parsed, "Volume", "VolumeName", &file->volume_name) < 0)
                return -ENOMEM;
        return parsed && !file->waives_data ? unit_data_list(parsed, NULL, &file->data_names) : 0;
}

static int cluster_apply_file(Cluster *cluster, const Record *record) {
        _cleanup_(unit_file_freep) UnitFile *parsed = NULL, *fleet = NULL;
        ClusterFile *file = cluster_file(cluster, record->key.unit);
        int r;

        if (!file)
                return -ENOMEM;

        if (!record->is_deleted && !record->is_bad) {
                r = unit_file_parse(record->text, record->n_text_bytes, &parsed, NULL);
                if (r == 0)
                        r = fleet_options(parsed, &fleet);
                if (r == -ENOMEM)
                        return r;
        }

        if (file_take_properties(file, fleet ? parsed : NULL) < 0)
                return -ENOMEM;
        file->mod_revision = record->is_deleted ? 0 : record->mod_revision;
        file->is_missing &= !fleet;
        file_touch(file);
        r = !!file->fleet != !!fleet ? cluster_set_options(cluster, file, TAKE(fleet)) : 0;
        cluster_collect_file(cluster, file);
        return r;
}

static int cluster_set_file(Cluster *cluster, ClusterUnit *unit, const char *hash) {
        ClusterFile *old = unit->file;

        if (old && hash && streq(old->hash, hash))
                return 0;

        cluster_forget_requirements(cluster, unit);
        list_remove(&unit->file_node);
        unit->file = NULL;
        unit->record.file = "";
        if (hash) {
                unit->file = cluster_file(cluster, hash);
                if (!unit->file)
                        return -ENOMEM;
                unit->record.file = unit->file->hash;
                list_append(&unit->file->units, &unit->file_node);
                file_touch(unit->file);
        }
        if (old)
                cluster_collect_file(cluster, old);
        return cluster_require(cluster, unit);
}

/* Copies the unit's record into the view, except for the file, which cluster_set_file() sets. */
static int unit_take_record(Cluster *cluster, ClusterUnit *unit, const UnitRecord *record) {
        const UnitRollout *rollout = record->rollout;
        ClusterUnitExtra *extra;

        unit->record = (ClusterRequest){ .file = unit->record.file,
                                         .generation = record->generation,
                                         .keeps = record->keeps,
                                         .restart = record->restart,
                                         .healthy_ms = record->healthy_ms,
                                         .desired = record->desired,
                                         .starts_once = record->starts_once,
                                         .starts_first = record->starts_first,
                                         .is_taken_back = record->is_taken_back,
                                         .checks_domain = record->checks_domain,
                                         .follows_job = record->follows_job,
                                         .skips_jobs = record->skips_jobs,
                                         .has_returned = record->has_returned,
                                         .is_proven = record->is_proven,
                                         .awaits_runs = record->awaits_runs,
                                         .update = record->update,
                                         .has_run = record->has_run };
        if (cluster_data_take_request(cluster, unit, record) < 0)
                return -ENOMEM;
        if (!rollout && !unit->extra->rollout && !record->home && !unit->extra->home &&
            record->restarts.n_entries + unit->extra->restarts.n_entries == 0)
                return 0;
        if (cluster_extend_unit(unit) < 0)
                return -ENOMEM;

        extra = unit->extra;
        free(TAKE(extra->rollout));
        shared_text_unref(TAKE(extra->former));
        shared_text_unref(TAKE(extra->home));
        restarts_done(&extra->restarts);
        if (shared_text_get(&cluster->texts, record->home, &extra->home) < 0)
                return -ENOMEM;
        if (rollout) {
                extra->rollout = unit_rollout_new(rollout->former, rollout->upto,
                                                  rollout->generation);
                if (!extra->rollout ||
                    shared_text_get(&cluster->texts, rollout->former, &extra->former) < 0)
                        return -ENOMEM;
        }
        return restarts_copy(&record->restarts, &extra->restarts);
}

static int cluster_apply_unit(Cluster *cluster, const Record *record) {
        ClusterUnit *unit = cluster_unit(cluster, record->key.unit);

        if (!unit)
                return -ENOMEM;

        release_companions(cluster, unit);
        unit->revision = record->mod_revision;
        cluster->n_bad += (size_t)record->is_bad - unit->is_bad;
        unit->is_bad = record->is_bad;
        cluster_mark_dirty(cluster, unit);
        if (record->is_bad)
                return 0;

        /* Stopping the unit or changing its content may free ports for waiting units. */
        if (unit->requirements && unit->requirements->ports.n_ranges > 0)
                cluster_mark_waiting_dirty(cluster);
        cluster->n_known += (size_t)!record->is_deleted - unit->is_known;
        unit->is_known = !record->is_deleted;
        /* A standby may already have the placement of a later unit of this name: keep its home. */
        if (record->is_deleted && !cluster->is_mirror)
                affinity_forget(unit);
        if (unit_take_record(cluster, unit,
                             record->is_deleted ? &(UnitRecord){ 0 } : &record->unit) < 0)
                return -ENOMEM;
        return cluster_set_file(cluster, unit, record->is_deleted ? NULL : record->unit.file);
}

static int machine_merge_metadata(ClusterMachine *machine) {
        int r;

        metadata_done(&machine->merged);
        r = metadata_merge(&machine->configured, &machine->over, &machine->merged);
        machine->memory_mib = memory_of_metadata(&machine->merged);
        return r;
}

/* Copies what the machine's record says. Configured metadata takes precedence over detected facts. */
static int machine_take_record(Cluster *cluster, ClusterMachine *machine,
                               const MachineRecord *record) {
        _cleanup_(metadata_done) Metadata facts = { 0 };

        machine->level = record->level;
        machine->declines_standby = record->declines_standby;
        if (machine_record_facts(record, &facts) < 0 ||
            metadata_merge(&facts, &record->metadata, &machine->configured) < 0 ||
            refusals_copy(&record->refused, &machine->refused) < 0 ||
            refusals_copy(&record->unstarted, &machine->unstarted) < 0 ||
            cluster_set_hostname(cluster, machine, record->hostname) < 0)
                return -ENOMEM;
        if (record->is_leaving)
                return 0;

        if (record->unhealthy)
                list_append(&cluster->unhealthy_machines, &machine->unhealthy_node);
        if (record->found.n_entries > 0)
                list_append(&cluster->finders, &machine->found_node);
        for (size_t i = 0; i < record->found.n_entries; i++) {
                ClusterUnit *unit = cluster_find_unit(cluster, record->found.entries[i].unit);

                if (unit)
                        cluster_mark_dirty(cluster, unit);
        }
        return refusals_copy(&record->found, &machine->found);
}

static int cluster_apply_machine(Cluster *cluster, const Record *record) {
        bool is_there = !record->is_deleted;
        bool is_leaving = is_there && !record->is_bad && record->machine.is_leaving;
        ClusterMachine *machine;
        int r;

        /* A bad record without a lease was not written by a machine. If the machine exists, it will
         * write its record again; if not, units placed on it would wait for ever. */
        if (record->is_bad && record->lease == 0)
                return 0;

        machine = cluster_machine(cluster, record->key.machine);
        if (!machine)
                return -ENOMEM;

        /* Forget the old record even if the new one is deleted or damaged. */
        cluster_forget_machine_record(machine);
        if ((is_there && !record->is_bad &&
             machine_take_record(cluster, machine, &record->machine) < 0) ||
            machine_merge_metadata(machine) < 0)
                return -ENOMEM;
        machine->has_record = !record->is_deleted;
        machine->record_revision = record->is_deleted ? 0 : record->mod_revision;
        if (is_leaving && !machine->is_leaving)
                list_append(&cluster->leaving_machines, &machine->leaving_node);
        else if (!is_leaving)
                list_remove(&machine->leaving_node);
        machine->is_leaving = is_leaving;
        r = cluster_set_present(cluster, machine, is_there && !is_leaving);
        cluster_mark_machine_dirty(cluster, machine);
        /* A machine that returns is no longer retained, even if it returns only to leave. */
        machine->is_retained &= !machine->has_record;
        machine->is_just_lost &= !machine->has_record;
        return r;
}

static int cluster_apply_metadata(Cluster *cluster, const Record *record) {
        ClusterMachine *machine = cluster_machine(cluster, record->key.machine);

        if (!machine)
                return -ENOMEM;
        machine->metadata_revision = record->is_deleted ? 0 : record->mod_revision;
        if (record->is_bad)
                return 0;

        metadata_done(&machine->over);
        if (!record->is_deleted && metadata_copy(&record->metadata, &machine->over) < 0)
                return -ENOMEM;
        cluster_mark_machine_dirty(cluster, machine);
        return machine_merge_metadata(machine);
}

static int cluster_apply_schedule(Cluster *cluster, const Record *record) {
        _cleanup_(cluster_schedule_done) ClusterSchedule schedule = { .file = "" };
        ClusterMachine *machine = cluster_machine(cluster, record->key.machine);
        ClusterUnit *unit = cluster_unit(cluster, record->key.unit);

        /* A bad assignment is kept as empty: it differs from any wanted assignment, so the first plan
         * repairs it. */
        if (!machine || !unit ||
            (!record->is_bad &&
             cluster_schedule_from_record(&cluster->texts, &record->schedule, &schedule) < 0))
                return -ENOMEM;
        return cluster_load_assignment(cluster, unit, machine, &schedule);
}

/* A new leader learns the host name of an absent machine from the placements on it. */
static int take_placed_hostname(Cluster *cluster, const PlacementRecord *placement) {
        return cluster_learn_hostname(cluster, placement->machine ?: placement->home,
                                      placement->hostname);
}

static int cluster_apply_placement(Cluster *cluster, const Record *record) {
        _cleanup_(cluster_placement_done) ClusterPlacement placement = { 0 };
        ClusterUnit *unit = cluster_unit(cluster, record->key.unit);

        if (!unit ||
            (!record->is_bad &&
             (cluster_placement_from_record(&cluster->texts, &record->placement, &placement) < 0 ||
              take_placed_hostname(cluster, &record->placement) < 0)))
                return -ENOMEM;
        return cluster_load_placement(cluster, unit, &placement);
}

static int cluster_apply_operation(Cluster *cluster, const Record *record) {
        ClusterMachine *machine;

        if (!operation_key_is_drain(&record->key))
                return 0;

        machine = cluster_machine(cluster, record->key.machine);
        if (!machine)
                return -ENOMEM;
        machine->is_drained = !record->is_deleted;
        cluster_mark_machine_dirty(cluster, machine);
        return 0;
}

int cluster_apply(Cluster *cluster, const Record *record) {
        cluster->is_settled = false;

        switch (record->key.kind) {
        case RECORD_DATA:
                return cluster_data_apply(cluster, record);
        case RECORD_FILE:
                return cluster_apply_file(cluster, record);
        case RECORD_MACHINE:
                return cluster_apply_machine(cluster, record);
        case RECORD_METADATA:
                return cluster_apply_metadata(cluster, record);
        case RECORD_OPERATION:
                return cluster_apply_operation(cluster, record);
        case RECORD_PLACEMENT:
                return cluster_apply_placement(cluster, record);
        case RECORD_SCHEDULE:
                return cluster_apply_schedule(cluster, record);
        case RECORD_UNIT:
                return cluster_apply_unit(cluster, record);
        default:
                return 0;
        }
}
