/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Reads the files that are attached to units (File=). */

#include "fleetctl/client/client.h"

/* Read the content with this hash (GET /fleet/v1/files/HASH). The caller calls buf_done(). Returns as
 * the calls of client.h, and with a message -ENOENT if the store does not have it, or -EPERM if the
 * server sends no such files to this client. */
int attached_fetch(Client *client, const char *hash, Buf *ret_content, Diag *diag);
