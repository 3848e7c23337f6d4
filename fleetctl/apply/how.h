/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* How changes are carried out, by the flags of apply and rollback. */

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "fleetctl/apply/changes.h"
#include "fleetctl/options/options.h"

/* The answers. Strings are borrowed. */
typedef struct How {
        const char *source;  /* the folder, as the user calls it; NULL = there is none */
        const char *set;     /* for units that change their set */
        const char *by;      /* who brings new contents; NULL = the user */
        size_t n_parallel;   /* replace so many running instances of a template at a time; >= 1 */
        uint64_t healthy_ms; /* a unit that fails so soon after its start has failed to start */
        bool keeps_failed;   /* do not bring back the former content of a unit that fails */
} How;

/* The rows of --parallel, --healthy-for, --no-revert and --by. */
#define HOW_FLAGS                                                                                  \
        { .name = "parallel",                                                                      \
          .metavar = "N",                                                                          \
          .fallback = "1",                                                                         \
          .help = "Replace N running instances of a template at a time",                           \
          .offset = offsetof(Options, parallel),                                                   \
          .kind = FLAG_COUNT },                                                                    \
                HEALTHY_FOR_FLAG(NULL,                                                             \
                                 "A unit that fails within SECONDS after its start has failed to " \
                                 "start; 2 if running units are replaced, otherwise 0"),           \
                { .name = "no-revert",                                                             \
                  .help = "Leave a unit that fails as it is, for a person to look at",             \
                  .offset = offsetof(Options, no_revert),                                          \
                  .kind = FLAG_BOOL },                                                             \
        {                                                                                          \
                .name = "by", .metavar = "WHO",                                                    \
                .help = "Who brings the change, for 'fleetctl history'; by default USER@HOST",     \
                .offset = offsetof(Options, by), .kind = FLAG_STRING                               \
        }

/* Read the flags for these changes. */
How how_make(const Options *options, const Changes *changes, const char *source, const char *set);
