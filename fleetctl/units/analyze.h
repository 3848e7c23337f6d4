/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Checks unit files with systemd-analyze(1). */

#include "lib/base/buf.h"
#include "lib/base/collections/strlist.h"
#include "lib/base/diag.h"

enum {
        _ANALYZE_E_OK,
        ANALYZE_E_FINDINGS, /* systemd found faults; the text describes them */
        ANALYZE_E_ABSENT,   /* systemd-analyze is not installed */
};

/* Ends a message that replaces one which quoted a value. */
static const char analyze_hint[] = " ('systemd-analyze verify' shows the value)";

/* Is this line of the output about something that works, although systemd advises against it? */
bool analyze_is_warning(const char *line);

/* Verify the units whose files are at `paths`, and wait for the result. An instance needs no file if
 * that of its template is in the same folder. Drop-ins are also looked for in `places`. The output is
 * appended to `ret_text` in whole lines, without the values of options. Returns 0, one of the above, or
 * a negative errno with a message. */
int analyze_units(const StrList *paths, const StrList *places, Buf *ret_text, Diag *diag);
