/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Tells from /proc that a service has begun to serve. */

#include <stdbool.h>

/* Does a process in the service's control group listen on a TCP port? */
bool service_listens(const char *service);
