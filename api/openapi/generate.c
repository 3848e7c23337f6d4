/* SPDX-License-Identifier: Apache-2.0 */

/* Prints the OpenAPI document as C source, for the build. Paths, methods and roles come from the table
 * of routes, and the schemas from the tables that encode and decode the bodies. */

#include <stdio.h>
#include <stdlib.h>

#include "api/openapi/operations.h"
#include "api/routes.h"

static const char introduction[] =
        "The API of fleetd, on /run/fleet.sock and, with a client certificate, at api_listen. "
        "x-fleet-role is the least role that an operation needs; root means root on the socket. "
        "Empty members are left out, and later versions may add members. docs/api.md explains "
        "them.";

static const char error_response[] =
        "{\"description\":\"An error\",\"content\":{\"application/json\":{\"schema\":{\"type\":"
        "\"object\",\"required\":[\"error\"],\"properties\":{\"error\":{\"type\":\"object\","
        "\"properties\":{\"code\":{\"type\":\"integer\"},\"message\":{\"type\":\"string\"}}}}}}}}";

static Diag fault = { "out of memory" };

/* Ends the program with the message in `fault` unless all is well. */
static void check(bool is_well) {
        if (is_well)
                return;
        (void)fprintf(stderr, "Cannot describe the API: %s\n", fault.message);
        exit(EXIT_FAILURE);
}

static void put(json_t *object, const char *key, json_t *value) {
        check(json_object_set_new(object, key, value) == 0);
}

/* The word at `*list`, of `*ret_n` bytes; NULL at the end. */
static const char *next_word(const char **list, size_t *ret_n) {
        const char *word = *list ? *list + strspn(*list, " ") : "";

        *ret_n = strcspn(word, " ");
        *list = word + *ret_n;
        return *word ? word : NULL;
}

static bool has_body(const OpenApiBody *body) {
        return body->schema || body->literal;
}

static json_t *describe_content(const OpenApiBody *body) {
        json_t *schema = body->schema ? schema_refer(body->schema, openapi_schemas, &fault)
                                      : json_loads(body->literal, 0, NULL);

        check(schema);
        return json_pack("{s{so}}", body->type ?: "application/json", "schema", schema);
}

static json_t *describe_responses(const OpenApiOperation *operation) {
        json_t *responses = json_pack("{s{ss}}", "default", "$ref", "#/components/responses/Error");
        const char *list = operation->statuses, *word;

        for (size_t n; (word = next_word(&list, &n));) {
                const char status[] = { word[0], word[1], word[2], '\0' };

                if (streq(status, "200"))
                        put(responses, status,
                            json_pack("{ssso}", "description", "The answer", "content",
                                      describe_content(&operation->reply)));
                else
                        put(responses, status,
                            json_pack("{ss}", "description",
                                      streq(status, "201")   ? "Created"
                                      : streq(status, "202") ? "The leader has not answered yet"
                                                             : "Done, or nothing to show"));
        }
        return responses;
}

static json_t *describe_query_parameter(const char *word, size_t n) {
        const bool is_required = word[n - 1] == '!';

        n -= is_required;
        for (const OpenApiParameter *one = openapi_parameters; one->name; one++)
                if (strlen(one->name) == n && strncmp(one->name, word, n) == 0)
                        return json_pack("{sssssbsss{ss}}", "name", one->name, "in", "query",
                                         "required", is_required, "description", one->description,
                                         "schema", "type", one->type);
        (void)diag_set(&fault, 0, "the parameter %.*s has no row in operations.c", (int)n, word);
        return NULL;
}

static json_t *describe_parameters(const OpenApiOperation *operation) {
        const char *name = strchr(operation->path, '{'), *list = operation->parameters, *word;
        json_t *parameters = name ? json_pack("[{ss%sssbs{ss}}]", "name", name + 1,
                                              strlen(name) - 2, "in", "path", "required", true,
                                              "schema", "type", "string")
                                  : json_array();

        for (size_t n; (word = next_word(&list, &n));)
                check(json_array_append_new(parameters, describe_query_parameter(word, n)) == 0);
        return parameters;
}

static void add_operation(json_t *paths, const OpenApiOperation *operation, const char *role) {
        json_t *entry = json_pack("{sssssssoso}", "operationId", operation->id, "summary",
                                  operation->summary, "x-fleet-role", role, "parameters",
                                  describe_parameters(operation), "responses",
                                  describe_responses(operation));
        char verb[sizeof("OPTIONS")] = "";

        if (has_body(&operation->request))
                put(entry, "requestBody",
                    json_pack("{sbso}", "required", !operation->request.is_optional, "content",
                              describe_content(&operation->request)));
        for (size_t i = 0; operation->verb[i]; i++)
                verb[i] = (char)(operation->verb[i] - 'A' + 'a');
        if (!json_object_get(paths, operation->path))
                put(paths, operation->path, json_object());
        put(json_object_get(paths, operation->path), verb, entry);
}

static bool is_of_route(const OpenApiOperation *operation, const ApiRouteInfo *route) {
        const bool takes_name = route->path[strlen(route->path) - 1] == '/';

        return streq(operation->verb, route->verb) &&
               (takes_name ? begins_with(operation->path, route->path)
                           : streq(operation->path, route->path));
}

static json_t *describe_paths(void) {
        json_t *paths = json_object();
        size_t n_added = 0;
        ApiRouteInfo route;

        for (size_t i = 0; api_route_info(i, &route); i++) {
                const size_t n_before = n_added;

                for (const OpenApiOperation *one = openapi_operations; one->verb; one++)
                        if (is_of_route(one, &route)) {
                                add_operation(paths, one,
                                              route.is_for_root ? "root"
                                                                : role_to_string(route.role));
                                n_added++;
                        }
                (void)diag_set(&fault, 0, "%s %s has no row in api/openapi/operations.c",
                               route.verb, route.path);
                check(n_added > n_before);
        }
        (void)diag_set(&fault, 0, "api/openapi/operations.c has a row for which there is no route");
        check(!openapi_operations[n_added].verb);
        return paths;
}

static json_t *describe_components(void) {
        json_t *schemas = json_object();

        for (const NamedSchema *one = openapi_schemas; one->name; one++)
                put(schemas, one->name, schema_describe(one->schema, openapi_schemas, &fault));
        return json_pack("{sos{so}}", "schemas", schemas, "responses", "Error",
                         json_loads(error_response, 0, NULL));
}

int main(void) {
        json_auto_t *document = json_pack("{sss{ssssss}s[{ss}]soso}", "openapi", "3.0.3", "info",
                                          "title", "fleet", "version", FLEET_VERSION, "description",
                                          introduction, "servers", "url", "/fleet/v1", "paths",
                                          describe_paths(), "components", describe_components());
        _cleanup_(freep) char *text = json_dumps(document, JSON_COMPACT | JSON_SORT_KEYS);

        check(text);
        (void)printf("#include \"api/openapi/document.h\"\nconst char openapi_document[] = {");
        for (size_t i = 0; text[i]; i++)
                (void)printf("%s%d,", i % 32 == 0 ? "\n" : "", text[i]);
        (void)printf("0 };\n");
        return fflush(stdout) == 0 && !ferror(stdout) ? EXIT_SUCCESS : EXIT_FAILURE;
}
