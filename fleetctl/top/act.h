/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Takes the actions that keys ask for: pages about the selected row, and changes to the cluster. */

#include "fleetctl/cli.h"
#include "fleetctl/live/live.h"
#include "fleetctl/top/view.h"

/* Carry out `view->action` on the row that was selected when the tables were last drawn. An action that
 * changes something first shows a question, and a later ACTION_CONFIRM carries it out. The outcome, or
 * the error, is shown in the view. This may block for requests, during which events arrive. */
void act(Cli *cli, const Live *live, View *view);
