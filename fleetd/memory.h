/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Keeps the daemon small while it is idle, which on most machines is nearly always. */

/* Make freed memory return to the kernel early. Call it before the first allocation. */
void memory_save(void);

/* Release what only the work just finished needed. Costs some page faults if it is needed again. */
void memory_release(void);

/* Release only the free heap and stack, which costs less. */
void memory_trim(void);
