/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Records as events, for GET events and for the history. */

#include "lib/model/entity/event.h"
#include "lib/model/record/record.h"

/* The event that a record stands for, which borrows its strings; EVENT_UNKNOWN if there is none. */
Event event_of_record(const Record *record);

/* Was the record merely rewritten, so that its event should be skipped? That happens to a unit when its
 * update ends, and to the leader's record when the standby or the lease changes. */
bool event_is_repeated(const Record *record);
