/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The network between machines, for the rest of the API. */

#include "api/api-private.h"

/* For a scan of the peers: if the record is that of the machine, add to call->write that it is removed.
 * Returns 0. */
[[nodiscard]] int api_network_remove_peer(ApiCall *call, const Record *record, const char *machine);
