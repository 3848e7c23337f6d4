/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* What backups share with the health checks (lib/host/files/check.h). */

#include <stdint.h>

#include "lib/base/buf.h"
#include "lib/base/diag.h"

/* Keep fleet-health from counting the service's failures up to this time. */
void checks_excuse(const char *service, uint64_t until_us);

/* Append a service that runs the command like a check of this loaded unit, and prints to the FIFO. */
[[nodiscard]] int checks_print_service(const char *unit, const char *command, const char *fifo,
                                       Buf *out, Diag *diag);
