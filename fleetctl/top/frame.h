/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Draws the screen of top as lines of text. No I/O. */

#include "fleetctl/live/live.h"
#include "fleetctl/top/view.h"
#include "lib/base/collections/strlist.h"

/* Append the lines, which fit the view; its position is kept within the table, and its cursors find their
 * rows. */
void frame_draw(const Live *live, View *view, StrList *lines);
