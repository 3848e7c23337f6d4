/* SPDX-License-Identifier: Apache-2.0 */

#include "lib/model/json/describe.h"

#include "lib/model/json/fields.h"

#define TEXT   "{\"type\":\"string\"}"
#define NUMBER "{\"type\":\"integer\",\"format\":\"int64\",\"minimum\":0}"
#define TEXTS  "{\"type\":\"array\",\"items\":" TEXT "}"

/* The JSON schema of each FieldType. */
static const char *const types[] = {
        [FIELD_BOOL] = "{\"type\":\"boolean\"}",
        [FIELD_NUMBER] = NUMBER,
        [FIELD_NUMBER32] = NUMBER,
        [FIELD_TEXT] = TEXT,
        [FIELD_HASH] = "{\"type\":\"string\",\"pattern\":\"^[0-9a-f]{40}$\"}",
        [FIELD_STATE] = "{\"type\":\"string\",\"enum\":[\"inactive\",\"loaded\",\"launched\"]}",
        [FIELD_STRINGS] = (TEXTS),
        [FIELD_WORD] = TEXT, /* not enumerated, since later versions add words */
        [FIELD_METADATA] = ("{\"type\":\"object\",\"additionalProperties\":" TEXT "}"),
};

/* The members that fields with FieldOps write, by the field's key. */
static const struct {
        const char *key, *members;
} customs[] = {
        { "", "{}" },
        { "backup", "{\"backup\":{\"type\":\"object\",\"properties\":{\"at\":" NUMBER
                    ",\"copies\":" TEXTS ",\"failure\":" TEXT ",\"machine\":" TEXT "}}}" },
        { "event", "{\"event\":" TEXT "}" },
        { "exit", "{\"exit\":" NUMBER "}" },
        { "level", "{\"level\":" NUMBER "}" },
        { "options",
          "{\"options\":{\"type\":\"array\",\"items\":{\"type\":\"object\",\"properties\":"
          "{\"name\":" TEXT ",\"section\":" TEXT ",\"value\":" TEXT "}}}}" },
        { "since",
          "{\"ended\":" NUMBER ",\"exitStatus\":" NUMBER ",\"lastRun\":" NUMBER
          ",\"nextRun\":" NUMBER ",\"pullMs\":" NUMBER ",\"restarts\":" NUMBER
          ",\"restartsSince\":" NUMBER ",\"result\":" TEXT ",\"runMs\":" NUMBER
          ",\"signal\":" NUMBER ",\"since\":" NUMBER ",\"unprepared\":{\"type\":\"boolean\"}}" },
        { "states", "{\"states\":{\"type\":\"array\",\"items\":"
                    "{\"$ref\":\"#/components/schemas/UnitState\"}}}" },
};

/* Returns an object that describes the JSON members which the field writes. */
static json_t *describe_field(const Field *field, const FieldLink *link, const NamedSchema *named,
                              Diag *diag) {
        if (field->type == FIELD_ARRAY)
                return json_pack("{s{ssso}}", field->key, "type", "array", "items",
                                 schema_refer(link->element, named, diag));
        if (!field_has_ops(field))
                return json_pack("{so}", field->key, json_loads(types[field->type], 0, NULL));

        for (size_t i = 0; i < ELEMENTSOF(customs); i++)
                if (streq(customs[i].key, field->key))
                        return json_loads(customs[i].members, 0, NULL);
        diag_set(diag, 0, "the member \"%s\" has code of its own: give it a row in %s", field->key,
                 __FILE__);
        return NULL;
}

json_t *schema_describe(const Schema *schema, const NamedSchema *named, Diag *diag) {
        json_auto_t *properties = json_object(), *required = json_array();
        const FieldLink *links = schema->links;

        diag_set(diag, 0, "out of memory");
        for (const Field *field = schema->fields; field < schema->fields + schema->n_fields;
             field++) {
                if (json_object_update_new(
                            properties,
                            describe_field(field, field_link(field, &links), named, diag)) < 0)
                        return NULL;
                if ((field->flags & FIELD_REQUIRED || field->type == FIELD_STATE) &&
                    json_array_append_new(required, json_string(field->key)) < 0)
                        return NULL;
        }
        return json_pack("{sssOsO*}", "type", "object", "properties", properties, "required",
                         json_array_size(required) > 0 ? required : NULL);
}

json_t *schema_refer(const Schema *schema, const NamedSchema *named, Diag *diag) {
        for (const NamedSchema *one = named; one->name; one++)
                if (one->schema == schema)
                        return json_pack("{ss+}", "$ref", "#/components/schemas/", one->name);
        return schema_describe(schema, named, diag);
}
