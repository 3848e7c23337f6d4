/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Gives a rollout a moment between SIGINT, SIGTERM or SIGHUP and its end. */

#include <stdbool.h>

/* From now on, such a signal prints `message`, which is copied, and ends the process after two seconds at
 * most. A signal that is ignored stays ignored. */
void interrupt_catch(const char *message);

/* Has one arrived? */
bool interrupt_is_pending(void);

/* Treat signals as before. If one has arrived, the process ends by it. */
void interrupt_release(void);
