/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The columns with the facts of states (lib/model/facts.h), for lists of states and of units. A global
 * unit shows its latest change, its latest failure or else its latest end, and the sum of its
 * restarts. */

#include "fleetctl/commands/listing.h"

/* Column.append() of the columns with these names. */
int listing_append_ended(Buf *cell, const void *row, const void *context);
int listing_append_exit(Buf *cell, const void *row, const void *context);
int listing_append_restarts(Buf *cell, const void *row, const void *context);
int listing_append_result(Buf *cell, const void *row, const void *context);
int listing_append_since(Buf *cell, const void *row, const void *context);

/* Is one of them selected? */
bool listing_shows_facts(const Table *table);

/* Append seconds since the epoch as local time; 0 appends nothing. Errors as buf_append(). */
int listing_append_time(Buf *cell, uint32_t at_s);

/* Add to the `why` of each row how the unit has stopped unexpectedly. A list of units takes that from
 * `states`, which is sorted. Returns 0 or -ENOMEM. */
int listing_explain_failures(Page *page, const Page *states);

/* Append a list of units as a JSON array, each with its `states`. Returns like an encoder. */
int listing_encode_with_states(const Page *page, const Page *states, Buf *out);
