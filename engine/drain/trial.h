/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* A socket's service is only loaded, so its new machine would not start it, and the first connection
 * would find out whether it can run there. If its old copy is up, the move therefore starts and watches
 * the new one, as an update does (ScheduleRecord.starts_once).
 *
 * The service of a timer or path is never tried: its start would do work that nobody has asked for. */

#include "engine/drain/moves.h"

/* Decide for each move that is not committed yet whether it tries its unit. Call it before a commit.
 * Returns 0; 1 if the commit must wait for the state of an old copy, whose arrival or timeout wakes the
 * loop; or a negative errno, after which the view must be read again. */
[[nodiscard]] int trials_decide(Moves *moves);
