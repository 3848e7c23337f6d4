/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Units that mount their data disk themselves. The check records on which mount each folder is. If it
 * is on another one after the start, the unit has mounted that. From then on a start without that
 * mount is an attempt: ExecStartPre= runs, and the folder is checked again before ExecStart=.
 *
 * Files that a unit creates during a failed attempt never count as its data. */

#include "programs/data/unit.h"

/* Record the mounts of the examined items, as the unit is let start. */
void mounts_record(const DataArguments *arguments, const DataUnit *unit);

/* Was that done since the unit was loaded? */
bool mounts_are_recorded(const DataArguments *arguments);

/* Is the examined item on another mount than was recorded? */
bool mounts_have_changed(const DataArguments *arguments, const DataItem *item);

/* Was the examined item created on the recorded mount, at most `span_us` after that record? */
bool mounts_is_created(const DataArguments *arguments, const DataItem *item, uint64_t span_us);

/* Begin an attempt, or end the present one, if any, as failed. */
void attempt_begin(Note *note);
void attempt_fail(Note *note);

/* Take the examined item for empty if it is not the noted folder, and has only what attempts have
 * written, a copy that the mount of its disk has hidden, or stray files in place of that mount. */
void mounts_discount(Notes *notes, DataItem *item);
