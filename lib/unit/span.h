/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Span= in [X-Fleet]: a podman network whose containers may be on any machine. machine/span.h says how
 * the programs of a machine work together for it. */

#include "lib/unit/unit-file.h"
#include "lib/unit/unit-name.h"

/* Appended to the file of a container's address: has a line of SpanMember for each such network. */
#define SPAN_MEMBERS_SUFFIX ".spans"

/* Begins the name of the source that has a network's number (lib/host/files/generated.h). */
#define SPAN_SOURCE_PREFIX "span/"

enum {
        SPAN_NETWORKS_MAX = 128,  /* in a cluster; their numbers begin with 0 */
        SPAN_CONTAINERS_MAX = 61, /* of one network on one machine */
        SPAN_JOINED_MAX = 8,      /* networks of one container */
        SPAN_NAMES_MAX = 16,      /* of a container in one network */
        SPAN_NAME_BYTES = 100,    /* with its NUL */
        SPAN_MEMBER_BYTES = 32 + UNIT_NAME_MAX_BYTES + SPAN_NAMES_MAX * SPAN_NAME_BYTES,
};

/* The refusal of another Span= for a network that exists. */
static const char span_is_fixed[] =
        "Span= cannot be changed, since podman never changes a network: give the file another name, and another NetworkName= if it has one";

/* A container or pod in one network, from the line "NUMBER NETWORK ADDRESS NAME,NAME". The pointers
 * are into `text`. Aliases come before the container's own name. */
typedef struct SpanMember {
        unsigned number;
        const char *network; /* the name of its unit */
        const char *address, *names;
        char text[SPAN_MEMBER_BYTES];
} SpanMember;

/* Does the file have Span=true? */
bool span_is_set(const UnitFile *file);

/* Check Span=, and that the network leaves to fleet what fleet chooses. Returns 0, or -EINVAL with the
 * reason. */
[[nodiscard]] int span_check(const UnitFile *file, Diag *diag);

/* Can a container have this name? It is in lower case. */
bool span_name_is_valid(const char *name);

/* Parse a line, which ends at a newline or NUL. Returns false if it is malformed. */
bool span_member_parse(const char *line, SpanMember *ret_member);
