/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The goal of a deployment, and its way back. Both come from its base, the set's last complete release.
 * The cluster adds what admins decide between releases: the instances, the values of secrets, and which
 * services are stopped.
 *
 * The functions return 0, or a negative errno with a message. */

#include "fleetctl/plan/intent.h"

/* Set the members above the gap, and zero the rest. */
typedef struct Deployment {
        Client *client;       /* borrowed */
        UpdateRecord *update; /* borrowed */
        Intent *intent;       /* borrowed; empty at first */

        ReleasesRecord releases; /* of the set */
        const Release *base;     /* one of `releases` */
        Folder contents;         /* of the base */
        StrList timed;           /* the units that timers of the cluster start */
} Deployment;

/* Free the members. */
void deployment_done(Deployment *deployment);

/* Read the base and the cluster. The first time, note the way back in the update's progress. */
[[nodiscard]] int deployment_read(Deployment *deployment, Diag *diag);

/* Fill in the intent and its changes for the update's values. Fails with -EBUSY if a unit is no longer
 * as the base has it, and names the command that helps. */
[[nodiscard]] int deployment_find_goal(Deployment *deployment, Diag *diag);

/* Fill in the intent's folder with what the units had before this deployment, and before the unfinished
 * ones that it has replaced. Units that an admin has changed since keep what they have. */
[[nodiscard]] int deployment_find_way_back(Deployment *deployment, Diag *diag);

/* Has the unit a value from a release after the base that has not passed? */
bool deployment_has_rejected_value(const Deployment *deployment, const Unit *unit);

/* Has it a value that is in ReleasesRecord.kept? */
bool deployment_has_kept_value(const Deployment *deployment, const Unit *unit);

/* After deployment_find_way_back(): fill an empty list with what ReleasesRecord.kept must become. */
void deployment_list_kept(const Deployment *deployment, StrList *ret_entries);

/* Let the way back lead the service to the version that it has taken from it, unless that has failed by
 * itself. Returns 1 if it does so now. The caller saves the update. */
[[nodiscard]] int deployment_lead_to_newer(const Deployment *deployment, const char *service,
                                           Diag *diag);

/* Undo that. Returns whether there was anything to undo. */
bool deployment_lead_to_former(UpdateRecord *update, const char *service);

/* Does the way back lead this unit to a newer version? */
bool deployment_leads_to_newer(const UpdateRecord *update, const char *unit);

/* Remove the service's entries from UpdateProgress.newer. */
void deployment_forget_newer(UpdateRecord *update, const char *service);
