/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The short names in networks that span machines, from fleet-net's files (machine/span.h). */

#include "programs/dns/clients.h"
#include "programs/dns/message.h"

/* Write the reply to a question for NAME.nN.net.fleet.internal, to one for a name that the client's
 * networks have, or to one that an internal network must not send outside. Returns its size, or 0 for
 * any other question. `directory` stands for SPAN_DIRECTORY. */
size_t span_reply(const char *directory, const Client *client, Reply *reply);
