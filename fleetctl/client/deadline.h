/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Retries with a time limit. */

#include <stdint.h>

/* A time limit. */
typedef struct Deadline {
        uint64_t begin_us, span_ms;
} Deadline;

/* A deadline `span_ms` from now. */
Deadline deadline_begin(uint64_t span_ms);

/* Is the time up? A zeroed deadline has passed. */
bool deadline_has_passed(const Deadline *deadline);

/* Sleep for this long. */
void sleep_ms(unsigned ms);

/* Pause for a moment, unless the time is up: then return false. */
bool deadline_pause(const Deadline *deadline);

/* Is this result of a client call an error that may go away by itself? Retry loops decide by this. */
bool is_transient(int result);

/* Should a client call with this result be retried? If so, pause first, as deadline_pause() does. */
bool deadline_retries(const Deadline *deadline, int result);
