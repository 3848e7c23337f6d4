/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* fleet's names, for single services and for the whole machine. */

#include "lib/host/systemd/private.h"

/* The unit of the resolver. */
static const char systemd_resolver[] = "fleet-dns.service";

/* End the load if the unit requires the names and this machine cannot give them. Returns whether it
 * did. */
bool systemd_names_refuse(SystemdOp *op);

/* Add or remove the unit's drop-in. `text` is that of `file`; NULL = the unit is gone. Returns 0 or a
 * negative errno. */
int systemd_names_bind(const HostSystemd *host, const char *name, const char *text,
                       const UnitFile *file);

/* All states are known: start or stop the service that gives the whole machine the names, and start
 * the resolver if it is needed. Failures are logged. */
void systemd_names_connect(HostSystemd *host);

/* systemd reports the ActiveState of the resolver, which may be NULL; or the end of any unit's job. */
void systemd_names_on_resolver(HostSystemd *host, const char *active);
void systemd_names_on_job(HostSystemd *host, const char *name, const char *result);

/* Stop keeping the resolver running. */
void systemd_names_clear(HostSystemd *host);
