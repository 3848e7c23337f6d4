/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* What the containers of an imported project get on their machine, so that they behave as under Docker.
 * Unless said otherwise, functions return 0 or a negative errno. */

#include "lib/model/images/image-check.h"
#include "programs/quadlet/task.h"

/* project.c */

/* Call adapt_check() for the unit; if it is such a container, have its service run project_run().
 * `file` is a copy of the source's file, after all other changes. */
[[nodiscard]] int adapt_project(const Task *task, const Source *source, UnitFile *file);

/* Do for the unit's container, if it runs already, what its service does after a start. */
void project_adopt(const Task *task);

/* Run a step of such a service: "before|after|stopped PATH CONTAINER WISH...". */
[[nodiscard]] int project_run(const StrList *words);

/* Append the variables with which `container` asks for its address in its `index`-th network. `kept`
 * has a line "ID ADDRESS" for each network. `facts` is the network's ID, and then a line "CONTAINER
 * ADDRESS" for each that is in it. An address is as podman takes it: ",mac=MAC,ip=IP,ip=IP". Pure. */
[[nodiscard]] int project_print_address(const char *kept, const char *facts, const char *container,
                                        size_t index, Buf *out);

/* check.c: also for containers that were written by hand. */

/* If the unit takes the check of its image (lib/unit/quadlet.h), add that. Runs podman, unless the
 * task has no units_directory, as on a workstation. */
[[nodiscard]] int adapt_check(const Task *task, UnitFile *file);

/* Add the check as HealthCmd=, and its settings where the file has none. Pure. */
[[nodiscard]] int check_add(const ImageCheck *check, UnitFile *file);

/* firewall.c: with netavark's other drivers than nftables, these do nothing. */

/* Let isolated networks reach published ports, and those of firewall_open(). */
void firewall_admit(void);

/* Have podman write its rules again, with any driver, and add those of firewall_admit(). Returns
 * whether podman has succeeded. */
bool firewall_reload(void);

/* Open a port such as "tcp/80" at an address of this service's container; or close all of them. */
void firewall_open(const char *service, const char *ip, const char *port);
void firewall_close(const char *service);
