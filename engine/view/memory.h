/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Accounting of a machine's memory. Memory= is reserved ("set aside") in the unit's assignment; only
 * that can keep a unit off a machine. What units "ask for" also includes MemoryMin= and MemoryLow=, and
 * only guides the choice among machines. */

#include "engine/view/cluster.h"

/* The value of the metadata key "memory", in MiB; 0 if it is missing or invalid. */
uint64_t memory_of_metadata(const Metadata *metadata);

/* Does the unit keep this assignment however full its machine is? It does unless new content asks for
 * more. The unit must have requirements. */
bool memory_is_granted(const ClusterAssignment *assignment);

/* The machine's memory that is not reserved, if `freed_mib` of the reserved memory were released. */
uint64_t memory_left_mib(const ClusterMachine *machine, uint64_t freed_mib);

/* By how much would the machine be too small if its units asked for `asked_mib`? 0 if its memory is
 * unknown. */
uint64_t memory_excess_mib(const ClusterMachine *machine, uint64_t asked_mib);

/* A cost for filling the machine with `asked_mib`: each MiB counts once for every quarter of the
 * machine that is full before it. The steps are coarse so that no unit moves for a small difference. */
uint64_t memory_pressure(const ClusterMachine *machine, uint64_t asked_mib);
