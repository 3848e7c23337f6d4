/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Points in time, for people. */

#include <stdint.h>

enum { DATE_BYTES = 32 /* with the NUL */ };

/* The present, in milliseconds or seconds since the epoch. */
uint64_t date_now_ms(void);
uint64_t date_now_s(void);

/* Write seconds since the epoch as local time, "2026-03-01 14:05". Returns `text`, which is empty for 0. */
const char *date_format(uint64_t at_s, char text[static DATE_BYTES]);

/* The same with the seconds, "2026-03-01 14:05:09". */
const char *date_format_exact(uint64_t at_s, char text[static DATE_BYTES]);

/* As date_format(), but "today 14:05" and "yesterday 14:05". */
const char *date_format_near(uint64_t at_s, char text[static DATE_BYTES]);
