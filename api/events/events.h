/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The pure parts of GET events (docs/api.md); private to api/. */

#include "lib/model/record/event.h"
#include "lib/registry/registry.h"

/* Parse the text after '?', which may be NULL. Returns 0, or -EINVAL with a message. */
int events_query_parse(const char *text, EventsQuery *ret_query, Diag *diag);
