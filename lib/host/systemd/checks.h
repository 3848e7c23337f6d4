/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The health checks of the systemd backend. Names are those of services. */

#include "lib/host/files/check.h"
#include "lib/host/systemd/private.h"

/* Between looks at a result that an operation waits for. */
enum { CHECK_POLL_US = 50 * US_PER_MS };

/* Find the units that an earlier daemon has given a check. Returns 0 or -ENOMEM. */
int systemd_checks_adopt(HostSystemd *host);

/* Is the check of the file to load invalid? Then the operation has ended with the reason. */
bool systemd_checks_refuse(SystemdOp *op);

/* Write or remove the drop-in that this content requires; NULL means that the unit is gone. Returns 0 or
 * a negative errno. */
int systemd_checks_bind(HostSystemd *host, const char *name, const char *text);

/* Read the unit's result now, without waiting for the news that it has changed. */
void systemd_checks_read(HostSystemd *host, const char *name);

/* A start was requested: end the unit's back-off, and forget its result unless it `has_result` that still
 * applies. */
void systemd_checks_reset(HostSystemd *host, const char *name, bool has_result);

/* How the unit's check has failed last, which the caller frees; NULL if it has not. */
char *systemd_checks_last_failure(const Host *base, const char *name);

/* How many restarts its check has asked for, by a fresh read of the result; 0 if it has none. */
uint32_t systemd_checks_count_restarts(HostSystemd *host, const char *name);

/* The unit runs another version: reset its result, even a failing one, and have it probed at once. Returns
 * false if it has no check. */
bool systemd_checks_forget(HostSystemd *host, const char *name);

/* Set SystemdOp.proof_until_us by the unit's TimeoutStartSec=, then call `poll` with SystemdOp.proof. */
void systemd_checks_await(SystemdOp *op, void (*poll)(LoopTimer *timer));

/* What the probes since then amount to. */
CheckVerdict systemd_checks_verdict(HostSystemd *host, const char *name);

/* See CheckSpec.is_active_early; false for a unit without a check. */
bool systemd_checks_is_active_early(const HostSystemd *host, const char *name);

/* systemd reports these states, or NULL, of the unit. While it is active early and its check has yet to
 * pass, replace them by the ones that it would have in fleet-await. */
void systemd_checks_show_states(HostSystemd *host, const HostUnit *unit, const char **active,
                                const char **sub);

/* Are its states replaced in that way? */
bool systemd_checks_is_starting(const HostSystemd *host, const char *name);

/* See HostVtable. */
void systemd_checks_renew(Host *base, const char *name);
const char *systemd_checks_reason(const Host *base, const char *name);

/* Stop following the results, and free all. */
void systemd_checks_clear(HostSystemd *host);
