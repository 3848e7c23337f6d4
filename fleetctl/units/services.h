/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Makes the services of Quadlet files in a private directory, as a machine would, for verify. */

#include <limits.h>

#include "fleetctl/folder/folder.h"

/* A zeroed one has none. */
typedef struct Services {
        char directory[PATH_MAX]; /* empty until it is needed */
        StrList paths;            /* of the services, for systemd-analyze */
        bool lacks_generator;     /* the services lack what podman's options would add */
} Services;

/* Make the service of a Quadlet unit of the folder; or append to `ret_findings` why there is none,
 * without values. */
void services_add(Services *services, const Folder *folder, const FolderUnit *unit,
                  StrList *ret_findings);

/* Append a line of analyze_units(), unless the list has it. If it is about a line of a service, it
 * gets the Quadlet file and the name of the option instead. */
void services_report(const Services *services, const Folder *folder, const char *line,
                     StrList *ret_lines);

/* Remove the directory. */
void services_done(Services *services);
