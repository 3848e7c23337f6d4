/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* A deployment that fails is taken back, but its migration is not. So it does not begin if the plan
 * shows that it cannot succeed. */

#include "fleetctl/plan/intent.h"

/* Add the forecast to the intent's changes. Returns 0, or -EBUSY with a message. */
[[nodiscard]] int obstacles_check(Client *client, Intent *intent, Diag *diag);
