/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The pure parts of GET events (docs/api.md); private to api/. */

#include "lib/model/record/event.h"
#include "lib/registry/registry.h"

/* Parse the text after '?', which may be NULL. Returns 0, or -EINVAL with a message. */
int events_query_parse(const char *text, EventsQuery *ret_query, Diag *diag);

/* Read a parameter that is a number from 1 up; without it, `*number` stays. Returns 0, or -EINVAL with a
 * message that it must be `what`, or (NULL) such a number. */
int events_parameter(const char *query, const char *name, const char *what, uint64_t *number,
                     Diag *diag);
