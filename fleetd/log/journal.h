/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Sends lines of the log to the journal as structured entries. */

#include <stdint.h>

#include "lib/base/log.h"

/* The socket on which journald receives entries. */
#define JOURNAL_PATH "/run/systemd/journal/socket"

/* Send an entry to the journal that listens at `path`. If its queue is full, wait for room until
 * `until_us` (env_now_us(env_system())); a time in the past means not at all. Returns 0; -EAGAIN if
 * the queue stayed full; or another negative errno. */
int journal_send(const char *path, int priority, const LogSubject *subject, const char *text,
                 uint64_t until_us);
