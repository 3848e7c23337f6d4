/* SPDX-License-Identifier: Apache-2.0 */

/* The rules of placement. Conflicts are symmetric, except between two global units: these are accepted
 * in the order of their names, so the earlier one ignores the later.
 *
 * Replaces is not symmetric: the replacing unit goes to its machine regardless, and a unit that it
 * replaces may not stay there. The replaced unit leaves as if the machine had lost its metadata, and is
 * placed elsewhere by its own constraints. Two units that replace each other would chase each other for
 * ever. So would longer cycles, and cycles in which a unit drags another along by MachineOf. Hence a
 * Replaces counts only if no chain of Replaces and MachineOf leads from the replaced unit back to the
 * replacing one. Without cycles, every series of moves comes to an end. Global units are never
 * replaced: they have nowhere else to go.
 *
 * Ports keep started units apart; a unit that is only loaded holds none, so that another can be started
 * in its place. A clash keeps off only the unit that arrives, is started or gets other ports. Units
 * that already clash on their machine stay: a leader of 2.0.0 put them there, and one of them runs. */

#include "engine/schedule/fit.h"

#include "engine/view/cluster-wanted.h"
#include "engine/view/data-affinity.h"
#include "engine/view/data-rename.h"
#include "engine/view/memory.h"
#include "lib/unit/unit-name.h"

enum {
        WALK_UNITS_MAX = 256,   /* units that a walk over Replaces and MachineOf can hold */
        WALK_GLOBS_MAX = 65536, /* comparisons that a walk may make; beyond either limit the
                                   Replaces does not count */
};

/* A walk backwards, from a unit to the units whose moves can move it. */
typedef struct Walk {
        Cluster *cluster;
        const ClusterUnit *stack[WALK_UNITS_MAX];
        size_t n_stacked;
        size_t n_compared;
        bool is_too_long;
} Walk;

static void walk_push(Walk *walk, ClusterUnit *unit) {
        if (unit->visit == walk->cluster->n_visits)
                return;
        if (walk->n_stacked == WALK_UNITS_MAX) {
                walk->is_too_long = true;
                return;
        }

        unit->visit = walk->cluster->n_visits;
        walk->stack[walk->n_stacked++] = unit;
}

static bool has_replaces(const ClusterUnit *unit) {
        return list_node_is_linked(&unit->extra->replacer_node);
}

static void walk_step(Walk *walk, const ClusterUnit *unit) {
        FOREACH_IN_LIST (ClusterLink, link, &unit->extra->follows, companion_node)
                walk_push(walk, link->peer);

        FOREACH_IN_LIST (ClusterUnitExtra, replacer, &walk->cluster->replacers, replacer_node) {
                ClusterUnit *other = replacer->unit;

                if (requirements_replace(other->name, other->requirements, unit->name))
                        walk_push(walk, other);
                walk->is_too_long |= ++walk->n_compared > WALK_GLOBS_MAX;
        }
}

bool fit_moves_reach(Cluster *cluster, const ClusterUnit *from, const ClusterUnit *to) {
        Walk walk = { .cluster = cluster };

        cluster->n_visits++;
        walk_step(&walk, to);
        while (walk.n_stacked > 0 && !walk.is_too_long) {
                const ClusterUnit *unit = walk.stack[--walk.n_stacked];

                if (unit == from)
                        return true;
                walk_step(&walk, unit);
        }
        return walk.is_too_long;
}

/* Does `other` replace `unit` on the same machine? */
static bool is_replaced(Cluster *cluster, const ClusterUnit *other, const ClusterUnit *unit) {
        if (!has_replaces(other) || unit->requirements->global ||
            !requirements_replace(other->name, other->requirements, unit->name))
                return false;

        /* The usual case: moving the unit moves no other unit, so there can be no cycle. */
        if (!has_replaces(unit) && list_is_empty(&unit->extra->companions))
                return true;
        return !fit_moves_reach(cluster, unit, other);
}

bool fit_needs_ports(const Cluster *cluster, const ClusterUnit *unit) {
        return unit->requirements->ports.n_ranges > 0 &&
               (unit->record.desired == JOB_STATE_LAUNCHED || cluster->avoids_idle_ports);
}

static bool is_socket_of(const ClusterUnit *socket, const ClusterUnit *service) {
        return socket->extra->activated &&
               ports_come_from_socket(&service->requirements->ports, service->name,
                                      socket->extra->activated->name);
}

static bool has_port_of(const Cluster *cluster, const ClusterUnit *other, const ClusterUnit *unit) {
        return fit_needs_ports(cluster, unit) && fit_needs_ports(cluster, other) &&
               ports_clash(&unit->requirements->ports, &other->requirements->ports, NULL) &&
               !is_socket_of(unit, other) && !is_socket_of(other, unit);
}

/* Was the unit already started on the assignment's machine, with the same ports as now? If its earlier
 * ports cannot be read, assume so, so that the unit stays. */
static bool clashed_before(const Cluster *cluster, const ClusterAssignment *assignment,
                           const ClusterUnit *unit) {
        const ClusterAssignment *own = cluster_find_assignment(unit, assignment->machine);
        const Ports *ports = &unit->requirements->ports;
        _cleanup_(ports_done) Ports former = { 0 };
        const ClusterSchedule *before;
        const ClusterFile *file;

        /* A unit that was about to leave the machine yields to a unit that has arrived or changed
         * since. */
        if (!own || (!own->is_wanted &&
                     (cluster_assignment_differs(assignment) || assignment->stored->is_short ||
                      !streq(assignment->stored->file, assignment->unit->record.file))))
                return false;
        before = own->is_wanted ? &own->wanted : own->stored;
        if (before->is_short || before->desired == JOB_STATE_LOADED)
                return false;
        file = cluster_find_file(cluster, before->file);
        if (!file || !file->fleet || ports_read(&former, file->fleet, unit->name) < 0)
                return true;
        return former.n_ranges == ports->n_ranges &&
               memcmp(former.ranges, ports->ranges, ports->n_ranges * sizeof(PortRange)) == 0;
}

bool fit_declares_conflict(const ClusterUnit *unit, const ClusterUnit *other) {
        static const Requirements none;

        return requirements_conflict(unit->name, unit->requirements, other->name, &none);
}

MisfitKind fit_keeps_off(Cluster *cluster, const ClusterUnit *other, const ClusterUnit *unit) {
        const Requirements *a = unit->requirements, *b = other->requirements;

        if ((a->conflicts.n_items > 0 || b->conflicts.n_items > 0) &&
            requirements_conflict(unit->name, a, other->name, b) &&
            !(a->global && b->global && strcmp(unit->name, other->name) < 0))
                return MISFIT_CONFLICT;
        if (is_replaced(cluster, other, unit))
                return MISFIT_REPLACED;
        if (has_port_of(cluster, other, unit) && !is_replaced(cluster, unit, other))
                return MISFIT_PORT;
        return MISFIT_NONE;
}

/* Is this a damaged assignment on a machine that its unit's placement does not name? No leader wrote
 * it, and it lasts only until the unit is planned. */
static bool is_stray(const ClusterAssignment *assignment) {
        return assignment->is_stored && assignment->wanted.file[0] == '\0' &&
               !assignment->unit->requirements->global &&
               !streq_optional(assignment->unit->stored.machine, assignment->machine->id);
}

/* A machine that keeps a global unit's old content is not bound by the rules of the new content. */
static MisfitKind assignment_keeps_off(Cluster *cluster, const ClusterAssignment *assignment,
                                       const ClusterUnit *unit) {
        MisfitKind kind;

        if (assignment->wanted.is_outgoing && !fit_declares_conflict(unit, assignment->unit))
                return MISFIT_NONE;
        kind = fit_keeps_off(cluster, assignment->unit, unit);
        return kind == MISFIT_PORT && clashed_before(cluster, assignment, unit) ? MISFIT_NONE
                                                                                : kind;
}

/* Finds a unit that keeps this one off the machine: any, or the first by name. */
static Misfit find_blocker(Cluster *cluster, const ClusterUnit *unit, const ClusterMachine *machine,
                           bool is_first_wanted) {
        Misfit found = { .kind = MISFIT_NONE };

        if (unit->requirements->conflicts.n_items == 0 && machine->n_conflicts == 0 &&
            machine->n_replaces == 0 && !fit_needs_ports(cluster, unit))
                return found;

        FOREACH_IN_LIST (const ClusterAssignment, assignment, &machine->assignments, machine_node) {
                const ClusterUnit *other = assignment->unit;
                MisfitKind kind;

                cluster->n_work++;
                if (!assignment->is_wanted || other == unit || !other->requirements ||
                    (found.other && strcmp(other->name, found.other->name) > 0))
                        continue;
                kind = assignment_keeps_off(cluster, assignment, unit);
                if (kind != MISFIT_NONE && !is_stray(assignment))
                        found = (Misfit){ .kind = kind, .other = other };
                if (found.other && !is_first_wanted)
                        break;
        }
        return found;
}

bool fit_excludes_itself(const ClusterUnit *unit, const ClusterMachine *machine) {
        FOREACH_IN_LIST (const ClusterAssignment, assignment, &machine->assignments, machine_node)
                if (assignment->is_wanted && assignment->unit != unit &&
                    fit_declares_conflict(unit, assignment->unit))
                        return true;
        return false;
}

bool fit_blocks_all_alike(const Cluster *cluster, const ClusterAssignment *assignment,
                          const ClusterUnit *unit) {
        const ClusterUnit *other = assignment->unit;

        if (!assignment->is_wanted || other == unit)
                return false;
        if (fit_declares_conflict(unit, other))
                return true;
        return !has_replaces(unit) && other->requirements && !assignment->wanted.is_outgoing &&
               has_port_of(cluster, other, unit);
}

bool fit_is_on(const ClusterUnit *unit, const ClusterMachine *machine) {
        const ClusterAssignment *assignment = cluster_find_assignment(unit, machine);

        return assignment && assignment->is_wanted;
}

/* The first of the unit's peers that is not on the machine, or NULL. A unit that names itself is
 * always with itself. Nor does a unit leave its machine for a peer that cannot be planned: that may
 * still run there without an assignment (agent/moves/orphan.h). */
static const ClusterUnit *missing_peer(const ClusterUnit *unit, const ClusterMachine *machine) {
        FOREACH_IN_LIST (ClusterLink, link, &unit->extra->follows, companion_node)
                if (link->peer != unit && !fit_is_on(link->peer, machine) &&
                    !(cluster_unit_is_unreadable(link->peer) && fit_is_on(unit, machine)))
                        return link->peer;
        return NULL;
}

/* Why the machine has refused the unit's last request, or NULL. Refusals of a global unit are ignored:
 * it has nowhere else to go, and its state on the machine shows the reason. */
static const char *why_refused(const ClusterUnit *unit, const ClusterMachine *machine) {
        return unit->requirements->global
                       ? NULL
                       : refusals_get(&machine->refused, unit->name, unit->record.generation);
}

/* A moving unit is not new to the machine that it came from, since it returns if the move fails. */
static bool is_new_to(const ClusterUnit *unit, const ClusterMachine *machine) {
        const ClusterPlacement *stored = &unit->stored;
        const ClusterAssignment *assignment = cluster_find_assignment(unit, machine);

        return !(assignment && assignment->is_stored) &&
               !streq_optional(stored->machine, machine->id) &&
               !streq_optional(stored->from, machine->id) && !affinity_returns_to(unit, machine);
}

/* Has a move or a restore just brought data to the machine which the unit has to follow? It can run
 * nowhere else. `depth` ends cycles of MachineOf=. */
static bool follows_data_to(const ClusterUnit *unit, const ClusterMachine *machine,
                            unsigned depth) {
        const ClusterUnit *owner = unit->requirements ? affinity_of(unit).owner : NULL;

        if (owner && streq_optional(affinity_switched_home(owner), machine->id))
                return true;
        FOREACH_IN_LIST (ClusterLink, link, &unit->extra->follows, companion_node)
                if (depth > 0 && follows_data_to(link->peer, machine, depth - 1))
                        return true;
        return false;
}

/* A drained machine takes no new units, except global ones and those that follow their data. It keeps
 * the units that it has until they are moved (engine/drain/operation-step.h). */
static bool is_closed_to(const ClusterUnit *unit, const ClusterMachine *machine) {
        enum { FOLLOWED_DEPTH = 3 };

        return machine->is_drained && !unit->requirements->global && is_new_to(unit, machine) &&
               !follows_data_to(unit, machine, FOLLOWED_DEPTH);
}

bool fit_avoids(const ClusterUnit *unit, const ClusterMachine *machine) {
        if (!list_node_is_linked(&machine->unhealthy_node) || unit->requirements->global)
                return false;
        return is_new_to(unit, machine) ||
               refusals_get(&machine->unstarted, unit->name, unit->record.generation);
}

static Misfit weigh(uint64_t wanted_mib, uint64_t left_mib) {
        return (Misfit){ .kind = wanted_mib > left_mib ? MISFIT_MEMORY : MISFIT_NONE,
                         .wanted_mib = wanted_mib,
                         .left_mib = left_mib };
}

static Misfit check_memory(const ClusterUnit *unit, const ClusterMachine *machine) {
        const uint64_t wanted_mib = unit->requirements->memory_mib;
        const ClusterAssignment *assignment = wanted_mib > 0
                                                      ? cluster_find_assignment(unit, machine)
                                                      : NULL;

        if (assignment && memory_is_granted(assignment))
                return (Misfit){ .kind = MISFIT_NONE };
        return weigh(wanted_mib, memory_left_mib(machine, assignment && assignment->is_wanted
                                                                  ? assignment->wanted.memory_mib
                                                                  : 0));
}

bool fit_lacks_level(const ClusterUnit *unit, const ClusterMachine *machine) {
        return machine->level < feature_level(unit->file->feature);
}

/* Two exceptions: a unit that is already on the machine may work well enough, and a unit whose data is
 * there has no other machine. */
bool fit_lacks_podman(const ClusterUnit *unit, const ClusterMachine *machine) {
        const PodmanNeed *need = &unit->file->podman;

        return need->version &&
               podman_is_too_old(need, unit->name, metadata_get(&machine->merged, "podman")) &&
               is_new_to(unit, machine) && !streq_optional(unit->stored.home, machine->id);
}

/* Would the failover of an update's new copy replace the old one, which still serves here? */
static bool would_replace_old_copy(const ClusterUnit *unit, const ClusterMachine *machine) {
        const ClusterPlacement *known = unit->stored.from ? cluster_placement(unit) : NULL;

        if (!known || !cluster_placement_former(known) || !streq(known->from, machine->id) ||
            (streq(known->former, unit->record.file) && !known->is_restart_due))
                return false;
        if (unit->record.desired != JOB_STATE_LAUNCHED)
                return false;
        FOREACH_IN_LIST (const ClusterAssignment, assignment, &unit->assignments, unit_node)
                if (assignment->is_wanted && !assignment->machine->is_present)
                        return true;
        return false;
}

/* The rules that no move of others can meet. A pool has only machines with the right metadata. */
static Misfit check_alone(const ClusterUnit *unit, const ClusterMachine *machine, bool is_in_pool) {
        const Requirements *requirements = unit->requirements;
        const char *key;

        if (!machine->is_present)
                return (Misfit){ .kind = MISFIT_ABSENT };
        if (!requirements_allow_machine(requirements, machine->id) &&
            !affinity_overrules_machine_id(unit))
                return (Misfit){ .kind = MISFIT_MACHINE_ID };
        if (!affinity_allows(unit, machine))
                return (Misfit){ .kind = MISFIT_HOME };

        key = is_in_pool ? NULL : metadata_unmet_key(&machine->merged, requirements);
        if (key)
                return (Misfit){ .kind = MISFIT_METADATA, .key = key };
        if (is_closed_to(unit, machine))
                return (Misfit){ .kind = MISFIT_DRAINED };
        if (fit_lacks_level(unit, machine))
                return (Misfit){ .kind = MISFIT_LEVEL };
        if (fit_lacks_podman(unit, machine))
                return (Misfit){ .kind = MISFIT_PODMAN };
        if (why_refused(unit, machine))
                return (Misfit){ .kind = MISFIT_REFUSED, .why = why_refused(unit, machine) };
        if (would_replace_old_copy(unit, machine))
                return (Misfit){
                        .kind = MISFIT_REFUSED,
                        .why = "runs its old copy (to replace that, stop the unit first)"
                };
        if (unit->extra->data && rename_rival(unit, machine))
                return (Misfit){ .kind = MISFIT_DATA_IN_USE, .other = rename_rival(unit, machine) };
        return (Misfit){ .kind = MISFIT_NONE };
}

static bool suits_neighbours(Cluster *cluster, const ClusterUnit *unit,
                             const ClusterMachine *machine) {
        return !missing_peer(unit, machine) && check_memory(unit, machine).kind == MISFIT_NONE &&
               find_blocker(cluster, unit, machine, false).kind == MISFIT_NONE;
}

bool fit_allows(const ClusterUnit *unit, const ClusterMachine *machine) {
        return check_alone(unit, machine, false).kind == MISFIT_NONE && !fit_avoids(unit, machine);
}

bool fit_holds_despite_health(Cluster *cluster, const ClusterUnit *unit,
                              const ClusterMachine *machine) {
        cluster->n_work++;
        return check_alone(unit, machine, false).kind == MISFIT_NONE &&
               suits_neighbours(cluster, unit, machine);
}

bool fit_holds(Cluster *cluster, const ClusterUnit *unit, const ClusterMachine *machine) {
        return fit_holds_despite_health(cluster, unit, machine) && !fit_avoids(unit, machine);
}

bool fit_holds_in_pool(Cluster *cluster, const ClusterUnit *unit, const ClusterMachine *machine) {
        cluster->n_work++;
        return check_alone(unit, machine, true).kind == MISFIT_NONE && !fit_avoids(unit, machine) &&
               suits_neighbours(cluster, unit, machine);
}

Misfit fit_explain(Cluster *cluster, const ClusterUnit *unit, const ClusterMachine *machine) {
        const ClusterUnit *peer = missing_peer(unit, machine);
        Misfit misfit = check_alone(unit, machine, false);

        if (misfit.kind != MISFIT_NONE)
                return misfit;
        if (peer)
                return (Misfit){ .kind = MISFIT_PEER, .other = peer };
        misfit = find_blocker(cluster, unit, machine, true);
        return misfit.kind != MISFIT_NONE ? misfit : check_memory(unit, machine);
}

/* Why a unit of a moving group cannot go to the machine. The move is optional: it replaces no unit. */
static Misfit explain_in_group(Cluster *cluster, const ClusterUnit *unit,
                               const ClusterMachine *machine) {
        FOREACH_IN_LIST (ClusterLink, link, &unit->extra->follows, companion_node) {
                const ClusterUnit *peer = link->peer;

                if (list_node_is_linked(&peer->extra->global_node) && !fit_is_on(peer, machine))
                        return (Misfit){ .kind = MISFIT_PEER, .other = peer };
        }
        if (has_replaces(unit))
                FOREACH_IN_LIST (const ClusterAssignment, assignment, &machine->assignments,
                                 machine_node)
                        if (assignment->is_wanted && assignment->unit->requirements &&
                            is_replaced(cluster, unit, assignment->unit))
                                return (Misfit){ .kind = MISFIT_REPLACES,
                                                 .other = assignment->unit };
        return find_blocker(cluster, unit, machine, true);
}

Misfit fit_together(Cluster *cluster, ClusterUnit *const *units, size_t n_units,
                    const ClusterMachine *machine, const ClusterUnit **ret_unit) {
        uint64_t wanted_mib = 0;

        for (size_t i = 0; i < n_units; i++) {
                Misfit misfit = check_alone(units[i], machine, false);

                cluster->n_work++;
                *ret_unit = units[i];
                /* fit_explain() omits this check: a unit with no other place takes an unhealthy
                 * machine. */
                if (misfit.kind == MISFIT_NONE && fit_avoids(units[i], machine))
                        misfit.kind = MISFIT_UNHEALTHY;
                if (misfit.kind == MISFIT_NONE)
                        misfit = explain_in_group(cluster, units[i], machine);
                if (misfit.kind != MISFIT_NONE)
                        return misfit;
                wanted_mib += units[i]->requirements->memory_mib;
        }
        return weigh(wanted_mib, memory_left_mib(machine, 0));
}

bool fit_is_placeable(const ClusterUnit *unit) {
        return unit->is_known && !unit->is_bad && unit->record.desired != JOB_STATE_INACTIVE &&
               unit->requirements && !unit_name_is_template(unit->name);
}
