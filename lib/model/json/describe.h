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

/* Return the schema's description, which the caller owns. Members whose schema is in `named` become
 * references. Returns NULL with a message if memory runs out, or if a member has its own encoder
 * but no row in describe.c. */
json_t *schema_describe(const Schema *schema, const NamedSchema *named, Diag *diag);

/* Like schema_describe(), but returns a reference if `schema` itself is in `named`. */
json_t *schema_refer(const Schema *schema, const NamedSchema *named, Diag *diag);
