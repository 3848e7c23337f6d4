/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Describes a table of fields as a Schema Object of OpenAPI 3.0. Only the build uses this. */

#include <jansson.h>

#include "lib/base/diag.h"
#include "lib/model/json/schema.h"

/* A schema that has a name in the document's components. A list ends with one whose name is NULL. */
typedef struct NamedSchema {
        const char *name;
        const Schema *schema;
} NamedSchema;

/* Return the description; members whose schema is in `named` are references. NULL with a message if a
 * member has code of its own and no row in describe.c, or memory has run out. The caller owns the result. */
json_t *schema_describe(const Schema *schema, const NamedSchema *named, Diag *diag);

/* The same, but return a reference if `schema` itself is in `named`. */
json_t *schema_refer(const Schema *schema, const NamedSchema *named, Diag *diag);
