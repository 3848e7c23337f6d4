/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Puts the alerts that are news into a request for a webhook. Pure. Text from the cluster goes only
 * into the body, and there only where the receiver interprets no markup. */

#include "lib/model/record/monitor.h"

/* The kinds of receivers. */
typedef enum Format {
        FORMAT_JSON,
        FORMAT_SLACK,
        FORMAT_NTFY,
} Format;

/* Choose by the name or, for "auto", by the URL's host. Returns 0 or -EINVAL. */
[[nodiscard]] int format_choose(const char *name, const char *url, Format *ret_format);

/* Append the header lines, an empty line and the body. `cluster` begins the title. Errors as
 * buf_append(). */
[[nodiscard]] int message_append(const MonitorRecord *record, Format format, const char *cluster,
                                 Buf *out);
