/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Where the daemon's log goes: to the journal, as structured entries, if stderr leads there
 * (JOURNAL_STREAM, systemd.exec(5)); otherwise to stderr, as plain lines.
 * flow.h says what happens if its reader is slow or hangs.
 */

/* Start logging to the target that JOURNAL_STREAM selects. */
void log_target_start(void);

/* Log to the journal that listens at `path`, which is borrowed, or to stderr if it is NULL. */
void log_target_set(const char *path);

/* Try to report how many lines were lost. Costs nothing if none were. */
void log_target_report_lost(void);
