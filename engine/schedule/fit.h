/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* May a unit be on a machine? Applies the rules of section 6 of tests/compatibility.md to one unit and
 * one machine; engine/schedule/placement.h chooses among machines. */

#include "engine/view/cluster.h"

/* What keeps a unit off a machine, in the order in which the rules are checked. */
typedef enum MisfitKind {
        MISFIT_NONE, /* the unit fits */
        MISFIT_ABSENT,
        MISFIT_MACHINE_ID,
        MISFIT_HOME,        /* the unit's data is elsewhere (engine/view/data-affinity.h) */
        MISFIT_DATA_IN_USE, /* `other` has its data (engine/view/data-rename.h) */
        MISFIT_METADATA,
        MISFIT_DRAINED,
        MISFIT_LEVEL,   /* the machine's fleetd is too old for the unit (lib/model/level.h) */
        MISFIT_PODMAN,  /* the machine's podman is too old (lib/unit/podman-version.c) */
        MISFIT_REFUSED, /* the machine has refused the unit; see `why` */
        MISFIT_UNHEALTHY,
        MISFIT_PEER,     /* `other`, named by MachineOf, is not on the machine */
        MISFIT_CONFLICT, /* the unit conflicts with `other`, or `other` with the unit */
        MISFIT_REPLACED, /* `other` is on the machine, and replaces the unit */
        MISFIT_REPLACES, /* only from fit_together(): the unit would replace `other` */
        MISFIT_PORT,     /* `other` uses one of the unit's ports */
        MISFIT_MEMORY,   /* `wanted_mib` is more than `left_mib` */
} MisfitKind;

/* Why a unit cannot be on a machine. All pointers are borrowed. */
typedef struct Misfit {
        MisfitKind kind;
        const ClusterUnit *other; /* the unit concerned, or NULL */
        const char *key;          /* the first unsatisfied key of MachineMetadata, or NULL */
        const char *why; /* the machine's reason for refusing the unit, for people; or NULL */
        uint64_t wanted_mib;
        uint64_t left_mib;
} Misfit;

/* Does the unit fit on the machine, next to the other units that are wanted there? */
bool fit_holds(Cluster *cluster, const ClusterUnit *unit, const ClusterMachine *machine);

/* As fit_holds(), but ignores whether the machine is healthy. */
bool fit_holds_despite_health(Cluster *cluster, const ClusterUnit *unit,
                              const ClusterMachine *machine);

/* Is the machine unhealthy, and the unit either new to it or not started there? */
bool fit_avoids(const ClusterUnit *unit, const ClusterMachine *machine);

/* As fit_holds(), for a machine that is known to satisfy the unit's MachineMetadata. */
bool fit_holds_in_pool(Cluster *cluster, const ClusterUnit *unit, const ClusterMachine *machine);

/* As fit_holds_despite_health(), with the reason. Of several units in the way, it reports the first by
 * name. */
Misfit fit_explain(Cluster *cluster, const ClusterUnit *unit, const ClusterMachine *machine);

/* Do these units fit on a machine that none of them is on, without moving any other? The array must
 * include every non-global unit that they follow. `ret_unit` gets the unit that does not fit. */
Misfit fit_together(Cluster *cluster, ClusterUnit *const *units, size_t n_units,
                    const ClusterMachine *machine, const ClusterUnit **ret_unit);

/* Do MachineID and MachineMetadata allow the machine, and does it accept the unit? Other units do
 * not matter here. */
bool fit_allows(const ClusterUnit *unit, const ClusterMachine *machine);

/* Is the machine's fleetd too old for the unit? */
bool fit_lacks_level(const ClusterUnit *unit, const ClusterMachine *machine);

/* Is the machine's podman too old for the unit? Always false if the unit or its data is there. */
bool fit_lacks_podman(const ClusterUnit *unit, const ClusterMachine *machine);

/* Must the unit's ports be free? See Cluster.avoids_idle_ports. The unit must have requirements. */
bool fit_needs_ports(const Cluster *cluster, const ClusterUnit *unit);

/* Does the unit's own Conflicts= match a unit on the machine? Other units' Conflicts= are ignored. */
bool fit_excludes_itself(const ClusterUnit *unit, const ClusterMachine *machine);

/* Does this assignment keep off every unit that has this unit's Conflicts and ports? */
bool fit_blocks_all_alike(const Cluster *cluster, const ClusterAssignment *assignment,
                          const ClusterUnit *unit);

/* Is the unit wanted on the machine? */
bool fit_is_on(const ClusterUnit *unit, const ClusterMachine *machine);

/* Does the unit's own Conflicts match the other unit? */
bool fit_declares_conflict(const ClusterUnit *unit, const ClusterUnit *other);

/* Would `other` keep the unit off a machine that `other` is on? Both must have requirements. */
MisfitKind fit_keeps_off(Cluster *cluster, const ClusterUnit *other, const ClusterUnit *unit);

/* Can a move of `from` make `to` move, through any chain of Replaces and MachineOf? Also true if the
 * chains are too long to search. */
bool fit_moves_reach(Cluster *cluster, const ClusterUnit *from, const ClusterUnit *to);

/* Should the unit be placed, and are its requirements known? */
bool fit_is_placeable(const ClusterUnit *unit);
