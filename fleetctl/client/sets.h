/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The record of a set's last apply, its releases, and the services (docs/api.md). Errors as in client.h, and -EOPNOTSUPP
 * if the server or other members are too old for such records; the message says what to upgrade. */

#include "fleetctl/client/client.h"
#include "lib/model/entity/service.h"

/* Read the record of the last apply; after 0, the caller calls set_record_done(). Also returns -ENOENT if there is none. */
int sets_get(Client *client, const char *set, SetRecord *ret_record, Diag *diag);

/* Write it, replacing the previous one. The server sets `at_s`; without a `by`, the name of the caller
 * is sent. */
int sets_put(Client *client, const char *set, const SetRecord *record, Diag *diag);

/* Remove it; one that does not exist is not an error. */
int sets_delete(Client *client, const char *set, Diag *diag);

/* Read the releases, of which there may be none; unless `number` is 0, with the contents of that one. The
 * caller calls releases_record_done(). */
int releases_get(Client *client, const char *set, uint64_t number, ReleasesRecord *ret_record,
                 Diag *diag);

/* Write them. Also returns -ESTALE unless the stored ones have the serial before, and -EPERM if the
 * caller's role does not allow it. */
int releases_put(Client *client, const char *set, const ReleasesRecord *record, Diag *diag);

/* Read all services. The caller calls service_list_done(). */
int client_services(Client *client, ServiceList *ret_list, Diag *diag);
