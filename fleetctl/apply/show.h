/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Describes changes as text or JSON. Pure. */

#include <stdbool.h>

#include "fleetctl/apply/changes.h"
#include "lib/base/buf.h"

/* How to describe them. */
typedef struct ShowOptions {
        const char *folder; /* what the user calls the folder; NULL = there is none */
        const char *set;    /* name of the set; NULL or empty = none */
        bool with_values;   /* show the values of directives, too */
        bool runs_jobs;     /* a job that has changed is run */
        size_t n_strays;    /* changes_count_strays() */
} ShowOptions;

/* Append a line for each change, with the directives that differ below it, and how many units stay as
 * they are. Instances of a template that change alike share a line. */
void show_changes(const Changes *changes, const ShowOptions *options, Buf *out);

/* For programs (docs/api.md): append a JSON array with an object for each change, and a newline.
 * `before` and `after` have the directives that differ, with values only if `with_values`. */
void plan_json(const Changes *changes, bool with_values, Buf *out);
