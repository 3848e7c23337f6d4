/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Stories of releases in which services are added, renamed and pruned, ports change hands, and jobs fail.
 * Commands are killed, and overtaken by later ones. */

#include <stdint.h>

/* A SeedsPlay (seeds.h). */
const char *release_members_play(uint64_t seed, bool is_traced);
