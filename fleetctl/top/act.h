/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Takes the actions that keys ask for: pages about the selected row, and changes to the cluster. */

#include "fleetctl/cli.h"
#include "fleetctl/live/live.h"
#include "fleetctl/top/view.h"

/* Take `view->action` on the row that was selected when the tables were last drawn. A change is first put
 * as a question, and ACTION_CONFIRM makes the one that was named. The outcome, also a failure, goes into
 * the view. This may block for requests, during which events arrive. */
void act(Cli *cli, const Live *live, View *view);
