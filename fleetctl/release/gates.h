/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* After a failed update, an instance and the job that it waits for can be of different releases. The
 * instance depends on the job as it was in its own release. */

#include "fleetctl/plan/intent.h"

/* For the instances of `template` that the intent starts: those of the last complete release no longer
 * wait for the run of a failed one. Returns 0, or a negative errno with a message: -EBUSY if the job of
 * an instance's release has failed, and was taken back. */
[[nodiscard]] int gates_follow_releases(Client *client, const Unit *template, Intent *intent,
                                        Diag *diag);
