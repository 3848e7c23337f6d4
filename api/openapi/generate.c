/* SPDX-License-Identifier: Apache-2.0 */

/* Prints the OpenAPI document as C source, for the build. The operations come from
 * api/route-list.h, and the schemas from the tables that encode and decode the bodies. */

#include <ctype.h>
#include <stdio.h>

#include "api/routes.h"
#include "lib/model/entity/access.h"
#include "lib/model/entity/endpoint.h"
#include "lib/model/entity/entity.h"
#include "lib/model/entity/event.h"
#include "lib/model/entity/exec.h"
#include "lib/model/entity/history.h"
#include "lib/model/entity/logs.h"
#include "lib/model/entity/secret.h"
#include "lib/model/entity/service.h"
#include "lib/model/entity/versions.h"
#include "lib/model/json/describe.h"
#include "lib/model/quorum.h"
#include "lib/model/record/record.h"

/* The body of a request or reply. A zeroed struct means that there is no body. */
typedef struct OpenApiBody {
        const Schema *schema;
        const char *literal; /* instead of `schema`: a Schema Object, as JSON text */
        const char *type;    /* media type; NULL = JSON */
        bool is_optional;
} OpenApiBody;

/* One HTTP method on one path. */
typedef struct OpenApiOperation {
        const char *method; /* "HTTP_GET" */
        const char *path;
        Role role;
        unsigned flags;
        const char *id, *summary;
        const char *statuses; /* success codes, separated by blanks; 200 returns `reply` */
        /* Names from openapi_parameters, separated by blanks; a trailing "!" means required. */
        const char *parameters;
        OpenApiBody reply, request;
} OpenApiOperation;

/* A query parameter. */
typedef struct OpenApiParameter {
        const char *name, *type, *description;
} OpenApiParameter;

/* clang-format off */
#define LINES(schema) { &(schema), .type = "application/x-ndjson" }
#define BYTES { .literal = "{\"type\":\"string\",\"format\":\"binary\"}", .type = "application/octet-stream" }
#define DOCUMENT { .literal = "{\"type\":\"object\"}" }
/* clang-format on */

static const char metadata_changes[] =
        "{\"type\":\"array\",\"items\":{\"type\":\"object\",\"required\":[\"op\",\"path\"],"
        "\"properties\":{\"op\":{\"type\":\"string\",\"enum\":[\"add\",\"remove\",\"replace\"]},"
        "\"path\":{\"type\":\"string\",\"description\":\"/MACHINE/metadata/KEY\"},"
        "\"value\":{\"type\":\"string\"}}}}";

static const char endpoints[] =
        "{\"oneOf\":[{\"$ref\":\"#/components/schemas/EndpointList\"},{\"type\":\"array\","
        "\"description\":\"With format=prometheus\",\"items\":{\"type\":\"object\"}}]}";

static const NamedSchema openapi_schemas[] = {
        { "Cluster", &cluster_record_schema },
        { "DoctorOutcome", &doctor_outcome_schema },
        { "EndpointList", &endpoint_list_schema },
        { "Event", &event_schema },
        { "HistoryPage", &history_page_schema },
        { "Key", &key_entry_schema },
        { "KeyList", &key_list_schema },
        { "KeyRequest", &key_request_schema },
        { "Machine", &machine_schema },
        { "MemoryUse", &usages_schema },
        { "Operation", &operation_record_schema },
        { "Output", &logs_piece_schema },
        { "Page", &page_schema },
        { "Progress", &progress_record_schema },
        { "Reboot", &reboot_record_schema },
        { "Secret", &secret_entry_schema },
        { "Set", &set_record_schema },
        { "Token", &token_entry_schema },
        { "Unit", &unit_schema },
        { "UnitState", &unit_state_schema },
        { "Update", &update_record_schema },
        { 0 },
};

static const OpenApiParameter openapi_parameters[] = {
        { "after", "string",
          "Begin after this revision, cursor of the journal, or digest of the domains" },
        { "alerts", "boolean", "Only the findings that are worth an alert" },
        { "author", "string", "Only requests of this person" },
        { "awaited", "boolean", "Add the machines that are not back since a restore" },
        { "back", "integer", "Begin this many revisions ago" },
        { "by", "string", "Who makes the change" },
        { "changed", "boolean", "Only tell the revision of the last release or secret" },
        { "contents", "integer", "Add the contents of the release with this number" },
        { "current", "boolean",
          "With order=machine: add currentState. For cluster: fail if the store may have refused reports" },
        { "diverged", "boolean", "Only remove the diverged copies from the record" },
        { "event", "string", "Only events of this kind" },
        { "facts", "boolean",
          "Add a machine's facts, version, level and api, or the facts of a state" },
        { "fields", "string", "journalctl's --output-fields" },
        { "follow", "boolean", "Do not end at the present" },
        { "format", "string", "prometheus: answer as its HTTP service discovery expects" },
        { "from", "integer", "With previous: begin here, in milliseconds since the epoch" },
        { "generations", "boolean", "Add the generation of the last request" },
        { "globals", "boolean", "Add the states of global units" },
        { "grep", "string", "A regular expression that the message must match" },
        { "health", "boolean", "Show a container's last health check instead" },
        { "host", "string", "Only machines with this address, or this host name in any domain" },
        { "limit", "integer", "At most this many" },
        { "lines", "integer", "journalctl's --lines" },
        { "list", "boolean", "First describe the state at the beginning" },
        { "local", "boolean", "Answer without the store" },
        { "lost", "string", "The ID of a machine to report as lost until it is back or removed" },
        { "machine", "string", "Only this machine, by ID or host name" },
        { "machineID", "string", "The ID of a machine" },
        { "machinePrefix", "string", "Only machines whose IDs have this prefix" },
        { "name", "string", "Only the copies with this name in DNS" },
        { "nextPageToken", "string", "That of the previous page" },
        { "order", "string", "machine: large pages, ordered by machine" },
        { "output", "string", "journalctl's --output" },
        { "pages", "string", "large: limit pages by bytes" },
        { "port", "string", "Only the copies with a port of this name" },
        { "previous", "boolean", "Read the time that the unit was on this machine before" },
        { "progress", "boolean",
          "In a long run, first send a line of JSON with \"progress\" each second" },
        { "quick", "boolean", "Ask only the leader, and read no units" },
        { "reboot", "boolean", "Only if the drain was made for a reboot" },
        { "replaces", "string", "Only if the unit has the content with this hash" },
        { "set", "string", "Add the members of this set" },
        { "sets", "boolean", "Add set, healthyMs and failed" },
        { "since", "string", "journalctl's --since" },
        { "sinceMs", "integer", "Nothing before this time, in milliseconds since the epoch" },
        { "states", "boolean", "false: leave out what machines report" },
        { "term", "integer", "With update: the client's term as its owner" },
        { "update", "integer", "Only while the client owns the stored update with this number" },
        { "terse", "boolean", "Leave out members that are as in the previous state" },
        { "unit", "string", "Only units that match this name or pattern" },
        { "to", "integer", "With previous: end here, in milliseconds since the epoch" },
        { "unitName", "string", "Only this unit" },
        { "unitPrefix", "string", "Only units whose names have this prefix" },
        { "units", "string", "Names, separated by commas" },
        { "untilMs", "integer", "Nothing after this time, in milliseconds since the epoch" },
        { "version", "integer", "This version of the secret" },
        { "writable", "boolean", "Answer 412 if the store accepts no writes" },
        { 0 },
};

static const OpenApiOperation openapi_operations[] = {
#define ROUTE(path, name, method, role, handler, class, flags, ...) \
        { #method, path name, role, flags, __VA_ARGS__ },
#include "api/route-list.h"
#undef ROUTE
};

static const char introduction[] =
        "The API of fleetd, on /run/fleet.sock and, with a client certificate, at api_listen. "
        "x-fleet-role is the least role that an operation needs; root means root on the socket. "
        "x-fleet-sets marks those that admit that role also if it is limited to sets. "
        "x-fleet-deploy marks those that also admit the role deploy, for its sets. "
        "Empty members are left out, and later versions may add members. docs/reference/api.md explains "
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

/* Returns the next word of `*list`, `*ret_n` bytes long, and advances `*list`; NULL at the end. */
static const char *next_word(const char **list, size_t *ret_n) {
        const char *word = *list ? *list + strspn(*list, " ") : "";

        *ret_n = strcspn(word, " ");
        *list = word + *ret_n;
        return *word ? word : NULL;
}

static json_t *describe_content(const OpenApiBody *body) {
        json_t *schema = body->schema ? schema_refer(body->schema, openapi_schemas, &fault)
                                      : json_loads(body->literal, 0, NULL);

        check(schema);
        return json_pack("{s{so}}", body->type ?: "application/json", "schema", schema);
}

static const char *describe_status(const char *status) {
        if (streq(status, "101"))
                return "With Upgrade: " EXEC_PROTOCOL
                       ", the connection now carries the command's streams";
        if (streq(status, "201"))
                return "Created";
        if (streq(status, "202"))
                return "The leader has not answered yet";
        return "Done, or nothing to show";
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
                            json_pack("{ss}", "description", describe_status(status)));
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
        diag_set(&fault, 0, "the parameter %.*s is not in openapi_parameters", (int)n, word);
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

static void add_operation(json_t *paths, const OpenApiOperation *operation) {
        const char *role = operation->flags & ROUTE_FOR_ROOT ? "root"
                                                             : role_to_string(operation->role);
        const char *method = operation->method + strlen("HTTP_");
        json_t *entry = json_pack("{sssssssoso}", "operationId", operation->id, "summary",
                                  operation->summary, "x-fleet-role", role, "parameters",
                                  describe_parameters(operation), "responses",
                                  describe_responses(operation));
        char verb[sizeof("OPTIONS")] = "";

        if (operation->flags & ROUTE_LIMITS)
                (void)json_object_set_new(entry, "x-fleet-sets", json_true());
        if (operation->flags & ROUTE_DEPLOY)
                (void)json_object_set_new(entry, "x-fleet-deploy", json_true());
        if (operation->request.schema || operation->request.literal)
                put(entry, "requestBody",
                    json_pack("{sbso}", "required", !operation->request.is_optional, "content",
                              describe_content(&operation->request)));
        for (size_t i = 0; method[i]; i++)
                verb[i] = (char)tolower(method[i]);
        if (!json_object_get(paths, operation->path))
                put(paths, operation->path, json_object());
        put(json_object_get(paths, operation->path), verb, entry);
}

static json_t *describe_paths(void) {
        json_t *paths = json_object();

        for (size_t i = 0; i < ELEMENTSOF(openapi_operations); i++)
                add_operation(paths, &openapi_operations[i]);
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
