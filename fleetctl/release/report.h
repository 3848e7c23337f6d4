/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* What the log of a CI job says about a deployment. The role deploy may make all these requests. */

#include "fleetctl/cli.h"
#include "lib/model/record/updates/update.h"

/* The deployable values in this content of a unit, as "TAG=1.4"; NULL if it has none, or if the set's
 * releases cannot be read. The caller frees the result. */
char *report_name_version(Client *client, const char *set, const char *unit, const UnitFile *file);

/* Print the last lines of the jobs that the deployment has run, and of the copies that have failed.
 * `began_us` is by env_system_us(). */
void report_journals(const Cli *cli, const UpdateRecord *deployment, uint64_t began_us);

/* Print which values the services of a deployment that has ended run with now. An error only warns. */
void report_running(const Cli *cli, const UpdateRecord *deployment);
