/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Fetches a journal or status from one machine's API (GET journal, GET status). */

#include "fleetctl/options/options.h"
#include "lib/model/entity/logs.h"

/* Ask the endpoint of `options`, which must be the machine with this ID, and pass the output on to
 * stdout and stderr as it arrives. Returns the remote program's exit code, or a negative errno with a
 * message. -EHOSTUNREACH means that nothing was printed and access was not denied, so SSH may be tried.
 * A journal that is followed as JSON continues if the reply breaks off and the API is soon back. */
[[nodiscard]] int logs_fetch(const Options *options, const char *machine, const LogsRequest *logs,
                             Diag *diag);
