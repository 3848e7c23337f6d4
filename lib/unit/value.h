/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Short values, such as names and times, as systemd reads them. A UnitFile keeps the line breaks of a
 * continued value, because they are part of its hash. */

/* Room for any name of a unit or user, with blanks around it. */
enum { UNIT_VALUE_BYTES = 512 };

/* Replace each continuation of `value` with a blank, and trim the result, which is then in `room`.
 * Returns `value` itself if it is NULL, has no continuation or does not fit. */
const char *unit_value_join(const char *value, char room[UNIT_VALUE_BYTES]);
