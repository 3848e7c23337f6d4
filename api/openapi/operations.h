/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* What the OpenAPI document says of each route, beyond the table in api/routes.c. fleetd does not link
 * this: the build makes the document, and fails if the two tables disagree. */

#include "lib/model/json/describe.h"

/* A body. Without any member, there is none. */
typedef struct OpenApiBody {
        const Schema *schema;
        const char *literal; /* in place of that: a Schema Object, as JSON */
        const char *type;    /* of the medium; NULL = JSON */
        bool is_optional;
} OpenApiBody;

/* A method of a path. */
typedef struct OpenApiOperation {
        const char *verb, *path; /* a route's name is "{name}", or one of its fixed values */
        const char *id, *summary;
        const char *statuses; /* those of success, separated by blanks; 200 has `reply` */
        const char
                *parameters; /* names in openapi_parameters, likewise; a "!" after required ones */
        OpenApiBody reply, request;
} OpenApiOperation;

/* A parameter of queries. */
typedef struct OpenApiParameter {
        const char *name, *type, *description;
} OpenApiParameter;

/* Each list ends with a zeroed element. */
extern const OpenApiOperation openapi_operations[];
extern const OpenApiParameter openapi_parameters[];
extern const NamedSchema openapi_schemas[];
