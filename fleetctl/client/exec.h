/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Runs a command through the API of its unit's machine, on our standard streams. */

#include "fleetctl/options/options.h"
#include "lib/model/entity/exec.h"

/* Ask the API at `options->endpoint`, which must be that of the machine with this ID. With
 * `order->request.terminal`, standard input and output must be a terminal. Returns the command's exit
 * code, or a negative errno with a message: -EHOSTUNREACH if the API was not reached, so nothing has
 * run; -ECONNRESET if the connection was lost; or another for a refusal. */
[[nodiscard]] int exec_run(const Options *options, const char *machine, const ExecOrder *order,
                           Diag *diag);
