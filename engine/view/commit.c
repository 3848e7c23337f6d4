/* SPDX-License-Identifier: Apache-2.0 */

/* Filling transactions. A unit with more assignments than fit in one (a global unit) takes several; its
 * placement goes with the last. During a rollout, the assignments up to `upto` are also written last: a
 * client that sees them change assumes that the list of machines is complete (api/wait/judge.c).
 *
 * Units are committed in the order in which they were planned, which spreads them over all machines. In
 * a large cluster each unit would then cost the store a separate watch event, read and write. So when a
 * machine gets a unit, the other units that are planned for it go into the same transaction. */

#include <stdio.h>

#include "engine/view/cluster-private.h"
#include "engine/view/cluster-refresh.h"
#include "engine/view/cluster-wanted.h"
#include "engine/view/data-affinity.h"
#include "engine/view/data-record.h"
#include "lib/base/collections/array.h"
#include "lib/base/log.h"

enum {
        /* No further unit is begun at this many operations. That leaves room for a move, i.e. two
         * assignments and a placement. */
        COMMIT_OPS_MAX = STORE_TXN_OPS_MAX - 4,
        /* No further assignment of the current unit goes in at this size: leaves room for its
         * placement. */
        COMMIT_ASSIGNMENTS_MAX = STORE_TXN_OPS_MAX - 1,
        COMMIT_DATA_OPS = 4, /* the records of data that one unit can change, with markers */
        COMMIT_BYTES_MAX = STORE_REQUEST_MAX_BYTES / 2,
        /* With this many machines, one transaction cannot bring each machine a unit. */
        COMMIT_MANY_MACHINES = STORE_TXN_OPS_MAX / 2,
        CHOICE_TEXT_BYTES = 512, /* has room for the name of a unit */
};

/* A transaction that is being filled. */
typedef struct Fill {
        Cluster *cluster;     /* borrowed */
        RegistryWrite *write; /* borrowed */
        CommitCounts counts;
        bool is_cut; /* only part of a unit fitted; the unit stays uncommitted */
} Fill;

/* A record as it was before the commit. Its unit and machine may have left the view since. */
typedef struct CommitUndo {
        const char *unit;    /* the unit's name, as a shared text */
        const char *machine; /* an assignment's machine, as a shared text; NULL for a placement */
        bool was_stored;
        ClusterSchedule schedule;
        ClusterPlacement placement;
} CommitUndo;

/* Saves the stored assignment, or with NULL the placement, for commit_end(). Returns 0 or -ENOMEM. */
static int note_undo(Cluster *cluster, const ClusterUnit *unit,
                     const ClusterAssignment *assignment) {
        const char *machine = assignment ? assignment->machine->id : NULL;
        CommitUndo *undo = ARRAY_APPEND(cluster->undo, cluster->n_undo);

        if (!undo)
                return -ENOMEM;
        undo->was_stored = assignment ? assignment->is_stored : unit->has_stored;
        if (assignment)
                undo->schedule = cluster_schedule_copy(assignment->stored);
        else
                undo->placement = cluster_placement_copy(&unit->stored);
        return shared_text_get(&cluster->texts, unit->name, &undo->unit)
                       ?: shared_text_get(&cluster->texts, machine, &undo->machine);
}

static int take_back(Cluster *cluster, const CommitUndo *undo) {
        ClusterUnit *unit = cluster_unit(cluster, undo->unit);
        ClusterMachine *machine = undo->machine ? cluster_machine(cluster, undo->machine) : NULL;

        if (!unit || (undo->machine && !machine))
                return -ENOMEM;
        cluster_mark_companions_dirty(cluster, unit);
        cluster_mark_waiting_dirty(cluster);
        if (machine)
                return cluster_load_assignment(cluster, unit, machine,
                                               undo->was_stored ? &undo->schedule : NULL);
        return cluster_load_placement(cluster, unit, undo->was_stored ? &undo->placement : NULL);
}

int commit_end(Cluster *cluster, bool is_undone) {
        int r = is_undone ? cluster_revert(cluster) : 0;

        while (cluster->n_undo > 0) {
                CommitUndo *undo = &cluster->undo[--cluster->n_undo];

                if (r == 0 && is_undone)
                        r = take_back(cluster, undo);
                shared_text_unref(undo->unit);
                shared_text_unref(undo->machine);
                cluster_schedule_done(&undo->schedule);
                cluster_placement_done(&undo->placement);
        }
        free(TAKE(cluster->undo));
        return r;
}

static bool commit_is_full(const Fill *fill) {
        return fill->is_cut || registry_write_size(fill->write) >= COMMIT_OPS_MAX ||
               registry_write_bytes(fill->write) >= COMMIT_BYTES_MAX;
}

/* Adds host names, since agents know no other machines. The names are not compared with the stored
 * ones, so a new host name rewrites no assignment. Returns 0 or -ENOMEM. */
static int put_assignment(const Cluster *cluster, const ClusterAssignment *assignment,
                          RegistryWrite *write) {
        _cleanup_(schedule_record_done) ScheduleRecord record = { 0 };

        if (cluster_schedule_to_record(&assignment->wanted, &record) < 0)
                return -ENOMEM;
        for (size_t i = 0; i < record.after.n_items; i++) {
                const ClusterMachine *former = cluster_find_machine(cluster, record.after.items[i]);

                if (!former || !former->hostname)
                        break;
                if (strlist_add(&record.after_names, cluster_machine_name(former).text) < 0)
                        return -ENOMEM;
        }
        if (assignment->wanted.has_trial_group)
                record.trial_group = assignment->unit->extra->trial_group;
        record.shares_hostname = cluster_shares_hostname(assignment->machine);
        registry_write_put(write, &(Record){ { RECORD_SCHEDULE, assignment->machine->id,
                                               assignment->unit->name },
                                             .schedule = record });
        return 0;
}

static const char *describe_absence(const ClusterMachine *machine) {
        if (machine->is_present)
                return "";
        return machine->is_leaving ? ", which is leaving" : ", which is gone";
}

static int commit_assignment(Fill *fill, ClusterAssignment *assignment) {
        const ClusterUnit *unit = assignment->unit;
        LogSubject subject = { .unit = unit->name, .machine = assignment->machine->id };
        const char *why = describe_absence(assignment->machine);

        if (assignment->is_wanted) {
                if (!assignment->is_stored)
                        log_about(LOG_DEBUG, &subject, "Scheduling %s to machine %s", unit->name,
                                  cluster_machine_name(assignment->machine).text);
                if (put_assignment(fill->cluster, assignment, fill->write) < 0)
                        return -ENOMEM;
                fill->counts.n_assignments_put++;
        } else {
                log_about(assignment->machine->is_present ? LOG_DEBUG : LOG_INFO, &subject,
                          "Unscheduling %s from machine %s%s", unit->name,
                          cluster_machine_name(assignment->machine).text, why);
                registry_write_delete(
                        fill->write,
                        (RecordKey){ RECORD_SCHEDULE, assignment->machine->id, unit->name });
                fill->counts.n_assignments_deleted++;
        }
        if (note_undo(fill->cluster, unit, assignment) < 0 ||
            cluster_note_written(fill->cluster, assignment) < 0)
                return -ENOMEM;
        cluster_assignment_stored(assignment);
        return 0;
}

/* Commits the assignments for which unit_rollout_reaches() is `are_reached`. Returns 0 or -ENOMEM. */
static int commit_assignments(Fill *fill, ClusterUnit *unit, bool are_reached) {
        FOREACH_IN_LIST_SAFE (ClusterAssignment, assignment, &unit->assignments, unit_node) {
                if (unit_rollout_reaches(unit->extra->rollout, assignment->machine->id) !=
                            are_reached ||
                    !cluster_assignment_differs(assignment))
                        continue;
                fill->is_cut = registry_write_size(fill->write) >= COMMIT_ASSIGNMENTS_MAX ||
                               registry_write_bytes(fill->write) >= COMMIT_BYTES_MAX;
                if (fill->is_cut)
                        break;
                if (commit_assignment(fill, assignment) < 0)
                        return -ENOMEM;
        }
        return 0;
}

/* Why the unit has left its previous machine; empty if it had none. */
static const char *cause_of(const Cluster *cluster, const ClusterUnit *unit) {
        const ClusterMachine *before;

        if (!unit->stored.machine)
                return "";

        before = cluster_find_machine(cluster, unit->stored.machine);
        if (before && before->is_leaving)
                return "its machine left the cluster; ";
        if (!before || !before->is_present)
                return "its machine was lost; ";
        if (cluster_placement_former(unit->wanted))
                return "its update starts the new copy first; ";
        if (before->is_drained)
                return "its machine was drained; ";
        if (streq_optional(unit->wanted->from, before->id))
                return "the cluster was rebalanced; ";
        if (refusals_get(&before->refused, unit->name, unit->record.generation))
                return "its machine refused it; ";
        if (list_node_is_linked(&before->unhealthy_node))
                return "its machine was unhealthy; ";
        if (unit->wanted->from)
                return "it could not run on its new machine; ";
        return "it no longer fitted on its machine; ";
}

static const char *rule_of(const Cluster *cluster, const ClusterUnit *unit) {
        const ClusterMachine *machine = cluster_find_machine(cluster, unit->wanted->machine);
        const Requirements *requirements = unit->requirements;

        if (machine && refusals_get(&machine->found, unit->name, unit->record.generation))
                return "it was running there already";
        if (requirements && requirements->machine_id)
                return "MachineID= names this machine";
        if (requirements && affinity_of(unit).owner == unit)
                return "its data is there";
        if (machine && list_node_is_linked(&machine->unhealthy_node))
                return "no healthy machine fitted";
        if (!list_is_empty(&unit->extra->companions) || !list_is_empty(&unit->extra->activators))
                return "it fits there together with the units that must run beside it";
        if (requirements && unit->family && requirements->spread.n_items > 0)
                return "fewest instances by Spread= of the machines that fit";
        return unit->family ? "fewest instances of the machines that fit"
                            : "fewest units of the machines that fit";
}

/* Describes, for the history, why the unit gets another machine than the stored one. The text names
 * the rule that decided (engine/schedule/ranking.h), but no machine. It is derived from the view at
 * commit time, so that planning need not keep anything for it. */
static const char *choice_describe(const Cluster *cluster, const ClusterUnit *unit,
                                   char text[static CHOICE_TEXT_BYTES]) {
        const ListNode *link = list_first(&unit->extra->follows);
        const char *peer = link ? container_of(link, const ClusterLink, companion_node)->peer->name
                                : NULL;

        if (unit->wanted->is_return)
                return "it did not come up on the other machine, and went back";
        (void)snprintf(text, CHOICE_TEXT_BYTES, "%s%s%s", cause_of(cluster, unit),
                       peer ? "it follows " : "", peer ?: rule_of(cluster, unit));
        return text;
}

static int put_placement(const Cluster *cluster, const ClusterUnit *unit, RegistryWrite *write) {
        Record record = { { RECORD_PLACEMENT, .unit = unit->name } };
        const char *id = unit->wanted->machine ?: unit->wanted->home;
        const ClusterMachine *machine = id ? cluster_find_machine(cluster, id) : NULL;
        char reason[CHOICE_TEXT_BYTES];
        int r = cluster_placement_to_record(unit->wanted, &record.placement);

        record.placement.hostname = machine ? machine->hostname : NULL;
        record.placement.shares_hostname = machine && cluster_shares_hostname(machine);
        if (cluster->explains_choices &&
            !streq_optional(unit->wanted->machine, unit->stored.machine)) {
                record.placement.previous = unit->stored.machine;
                if (unit->wanted->machine)
                        record.placement.reason = choice_describe(cluster, unit, reason);
        }
        if (r == 0)
                registry_write_put(write, &record);
        strlist_done(&record.placement.left);
        return r;
}

static int commit_placement(Fill *fill, ClusterUnit *unit) {
        if (!cluster_placement_differs(unit))
                return 0;

        if (unit->wanted->why) {
                log_unit(LOG_INFO, unit->name, "%s cannot be placed: %s", unit->name,
                         unit->wanted->why);
                fill->counts.n_explained++;
        }
        if (!unit->has_wanted)
                registry_write_delete(fill->write,
                                      (RecordKey){ RECORD_PLACEMENT, .unit = unit->name });
        else if (put_placement(fill->cluster, unit, fill->write) < 0)
                return -ENOMEM;

        if (note_undo(fill->cluster, unit, NULL) < 0)
                return -ENOMEM;
        unit->list_number = fill->cluster->list_number;
        cluster_placement_stored(unit);
        return 0;
}

/* A zeroed record is deleted. Returns 0 or -ENOMEM. */
static int put_data(Fill *fill, ClusterData *data, const DataRecord *record) {
        const RecordKey key = { RECORD_DATA, .unit = data->unit->name };
        const RecordKey marker = { RECORD_TRIES, .unit = data->unit->name };

        registry_write_if_modified_at(fill->write, key, data->is_stored ? data->revision : 0);
        if (record->machine)
                registry_write_put(fill->write, &(Record){ key, .data = *record });
        else
                registry_write_delete(fill->write, key);
        if (cluster_data_needs_marker(record))
                registry_write_put(fill->write, &(Record){ .key = marker });
        else if (cluster_data_needs_marker(&data->record))
                registry_write_delete(fill->write, marker);
        return cluster_data_note_written(data, record);
}

/* Leaves the whole unit to the next transaction if this one is too full, or has one of its records. */
static int commit_data(Fill *fill, const ClusterUnit *unit) {
        _cleanup_(data_change_done) DataChange change = { 0 };
        ClusterData *own = unit->extra->data;
        const DataRecord *former;
        int r = data_change_find(unit, &change);

        if (r < 0 || !change.record.machine)
                return r;
        fill->is_cut = own->written || (change.source && change.source->written) ||
                       registry_write_size(fill->write) + COMMIT_DATA_OPS >= COMMIT_OPS_MAX ||
                       registry_write_bytes(fill->write) >= COMMIT_BYTES_MAX / 2;
        if (fill->is_cut)
                return 0;

        former = affinity_record(unit);
        if (former && !streq(former->machine, change.record.machine) &&
            !data_record_way_back(former))
                log_unit(LOG_WARNING, unit->name,
                         "%s goes to machine %s, and leaves its data on machine %s", unit->name,
                         cluster_name_of(fill->cluster, change.record.machine).text,
                         cluster_name_of(fill->cluster, former->machine).text);
        if (change.source)
                r = put_data(fill, change.source, &change.rest);
        return r ?: put_data(fill, own, &change.record);
}

/* Returns 0 or -ENOMEM. */
static int commit_unit(Fill *fill, ClusterUnit *unit) {
        int r = unit->extra->data ? commit_data(fill, unit) : 0;

        if (r == 0 && !fill->is_cut && unit->extra->rollout)
                r = commit_assignments(fill, unit, false);
        if (r == 0 && !fill->is_cut)
                r = commit_assignments(fill, unit, true);
        if (r < 0 || fill->is_cut)
                return r;
        r = commit_placement(fill, unit);
        list_remove(&unit->commit_node);
        cluster_trim_unit(unit);
        cluster_collect_unit(fill->cluster, unit);
        return r;
}

/* Is this the new assignment of a unit that is placed or moved, and has nothing else to commit? */
static bool is_arrival(const ClusterAssignment *assignment) {
        const ClusterUnit *unit = assignment->unit;

        return assignment->is_wanted && !assignment->is_stored && unit->has_wanted &&
               streq_optional(unit->wanted->machine, assignment->machine->id) &&
               unit->n_assignments <= 2 && list_node_is_linked(&unit->commit_node);
}

/* The machine that the unit arrives on, if other arrivals there may be committed early; else NULL. They
 * may not while a removal from the machine is pending, since it may be what makes room for them. */
static ClusterMachine *machine_to_fill(const Cluster *cluster, const ClusterUnit *unit) {
        if (cluster->n_present < COMMIT_MANY_MACHINES || unit->n_assignments > 2)
                return NULL;
        FOREACH_IN_LIST (ClusterAssignment, assignment, &unit->assignments, unit_node)
                if (is_arrival(assignment) &&
                    assignment->machine->n_wanted == assignment->machine->n_assignments)
                        return assignment->machine;
        return NULL;
}

/* Commits the machine's latest arrivals, in the order in which they were planned. */
static int commit_arrivals(Fill *fill, ClusterMachine *machine) {
        const ListNode *head = &machine->assignments.head;
        ListNode *node = head->prev;
        int r = 0;

        while (node != head && is_arrival(container_of(node, ClusterAssignment, machine_node)))
                node = node->prev;
        for (node = node->next; node != head && r == 0 && !commit_is_full(fill); node = node->next)
                r = commit_unit(fill, container_of(node, ClusterAssignment, machine_node)->unit);
        return r;
}

int commit_fill(Cluster *cluster, RegistryWrite *write, CommitCounts *ret_counts) {
        Fill fill = { .cluster = cluster, .write = write };
        ListNode *node;
        int r = 0;

        while (r == 0 && !commit_is_full(&fill) && (node = list_first(&cluster->uncommitted))) {
                ClusterUnit *unit = container_of(node, ClusterUnit, commit_node);
                ClusterMachine *machine = machine_to_fill(cluster, unit);

                r = commit_unit(&fill, unit);
                if (r == 0 && machine)
                        r = commit_arrivals(&fill, machine);
        }

        *ret_counts = fill.counts;
        return r;
}
