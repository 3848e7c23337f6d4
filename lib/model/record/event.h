/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Records as events, for GET events and for the history. */

#include "lib/model/entity/event.h"
#include "lib/model/record/record.h"

/* The event that a record stands for, which borrows its strings; EVENT_UNKNOWN if there is none. */
Event event_of_record(const Record *record);

/* Was the record only written again, so that its event is no news? A verdict does that to a unit, and a
 * leader to its own record, for another standby or lease. */
bool event_is_repeated(const Record *record);
