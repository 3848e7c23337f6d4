/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The HEALTHCHECK in the configuration of a container's image. */

#include <stdint.h>

#include "lib/base/collections/strlist.h"

/* Numbers are 0 where the image leaves the default. */
typedef struct ImageCheck {
        StrList command; /* owned; with the shell, if it needs one; empty if there is no check */
        uint64_t interval_ns, timeout_ns, start_period_ns, n_retries;
} ImageCheck;

/* Read it into a zeroed struct, whose command the caller frees in any case. Returns 0, -ENOMEM or
 * -EBADMSG. */
[[nodiscard]] int image_check_parse(const char *json, size_t n_bytes, ImageCheck *ret_check);
