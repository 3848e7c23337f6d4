/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Trying again, for a limited time. */

#include <stdbool.h>
#include <stdint.h>

/* The time. */
typedef struct Patience {
        uint64_t begin_us, span_ms;
} Patience;

/* Patience that ends `span_ms` from now. */
Patience patience_begin(uint64_t span_ms);

/* Is the time up? A zeroed one is over. */
bool patience_is_over(const Patience *patience);

/* Pause for this time. */
void patience_rest(unsigned ms);

/* Pause for a moment, unless the time is up: then return false. */
bool patience_pause(const Patience *patience);

/* The same after a call of the client, but also false unless its result is an error that may pass. */
bool patience_retries(const Patience *patience, int result);
