/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* What /proc says about processes (proc(5)). */

#include <stdbool.h>
#include <sys/types.h>

/* The letter of a process's state, such as 'T' for stopped; '\0' if there is no such process. */
char process_state(pid_t pid);

/* A child of the process; 0 if it has none. Reads all of /proc. */
pid_t process_find_child(pid_t parent);

/* Kill the processes that descend from those of a service but are outside its control group, as a
 * command in a container is. Returns whether there were any. Reads all of /proc. */
bool process_kill_escaped(const char *service);
