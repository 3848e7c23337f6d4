/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The command line of the programs that play stories with fleetctl. */

#include <stdint.h>

/* Play the story of a seed. Returns NULL, or the promise that it breaks, which lasts until the next call. */
typedef const char *(*SeedsPlay)(uint64_t seed, bool is_traced);

/* Play the seeds that the arguments name, and print a line for each story that breaks a promise. Returns the
 * exit code. */
int seeds_main(int argc, char **argv, SeedsPlay play);
