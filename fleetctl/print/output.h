/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The --output flag: tables for people, JSON for programs. */

#include <stdbool.h>

#include "fleetctl/options/options.h"
#include "lib/base/diag.h"

/* The row of the flag, for commands that support both formats. */
#define OUTPUT_FLAG                                                                            \
        {                                                                                      \
                .name = "output", .metavar = "FORMAT", .fallback = "table",                    \
                .help = "Output format: table, or json for a JSON array of the API's objects", \
                .offset = offsetof(Options, format), .kind = FLAG_STRING, .letter = 'o'        \
        }

/* Did the user ask for JSON? Returns 0, or -EINVAL with a message for an unknown format. */
int output_is_json(const Options *options, bool *ret_is_json, Diag *diag);
