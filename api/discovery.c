/* SPDX-License-Identifier: Apache-2.0 */

/* GET discovery: describes the API to generic clients, as a Google discovery document of version 1
 * (section 4.9 of tests/compatibility.md).
 *
 * The document is constant. It describes only what fleet 1.0 served, since the clients that read it
 * were made for that; PATCH machines is left out. The URLs in it have no host on purpose.
 *
 * GET openapi describes all routes, with the document that api/openapi/generate.c has made.
 */

#include "api/api-private.h"

static const char document[] =
        "{\"kind\":\"discovery#restDescription\",\"discoveryVersion\":\"v1\",\"id\":"
        "\"fleet:v1\",\"name\":\"schema\",\"version\":\"v1\",\"title\":\"fleet API\","
        "\"description\":\"\",\"documentationLink\":\"http://github.com/coreos/fleet\","
        "\"protocol\":\"rest\",\"icons\":{\"x16\":\"\",\"x32\":\"\"},\"labels\":[],"
        "\"baseUrl\":\"$ENDPOINT/fleet/v1/\",\"basePath\":\"/fleet/v1/\",\"rootUrl\":"
        "\"$ENDPOINT/\",\"servicePath\":\"fleet/v1/\",\"batchPath\":\"batch\",\"parameters\":"
        "{},\"auth\":{},\"schemas\":{\"Machine\":{\"id\":\"Machine\",\"type\":\"object\","
        "\"properties\":{\"id\":{\"type\":\"string\",\"required\":true},\"primaryIP\":{"
        "\"type\":\"string\"},\"metadata\":{\"type\":\"object\",\"properties\":{},"
        "\"additionalProperties\":{\"type\":\"string\"}}}},\"MachinePage\":{\"id\":"
        "\"MachinePage\",\"type\":\"object\",\"properties\":{\"machines\":{\"type\":\"array\""
        ",\"items\":{\"$ref\":\"Machine\"}},\"nextPageToken\":{\"type\":\"string\"}}},"
        "\"UnitOption\":{\"id\":\"UnitOption\",\"type\":\"object\",\"properties\":{"
        "\"section\":{\"type\":\"string\",\"required\":true},\"name\":{\"type\":\"string\","
        "\"required\":true},\"value\":{\"type\":\"string\"}}},\"Unit\":{\"id\":\"Unit\","
        "\"type\":\"object\",\"properties\":{\"name\":{\"type\":\"string\"},\"options\":{"
        "\"type\":\"array\",\"items\":{\"$ref\":\"UnitOption\"}},\"desiredState\":{\"type\":"
        "\"string\",\"enum\":[\"inactive\",\"loaded\",\"launched\"]},\"currentState\":{"
        "\"type\":\"string\",\"enum\":[\"inactive\",\"loaded\",\"launched\"]},\"machineID\":{"
        "\"type\":\"string\",\"required\":true}}},\"UnitPage\":{\"id\":\"UnitPage\",\"type\":"
        "\"object\",\"properties\":{\"units\":{\"type\":\"array\",\"items\":{\"$ref\":"
        "\"Unit\"}},\"nextPageToken\":{\"type\":\"string\"}}},\"UnitState\":{\"id\":"
        "\"UnitState\",\"type\":\"object\",\"properties\":{\"name\":{\"type\":\"string\"},"
        "\"hash\":{\"type\":\"string\"},\"machineID\":{\"type\":\"string\"},"
        "\"systemdLoadState\":{\"type\":\"string\"},\"systemdActiveState\":{\"type\":"
        "\"string\"},\"systemdSubState\":{\"type\":\"string\"}}},\"UnitStatePage\":{\"id\":"
        "\"UnitStatePage\",\"type\":\"object\",\"properties\":{\"states\":{\"type\":\"array\""
        ",\"items\":{\"$ref\":\"UnitState\"}},\"nextPageToken\":{\"type\":\"string\"}}}},"
        "\"resources\":{\"Machines\":{\"methods\":{\"List\":{\"id\":\"fleet.Machine.List\","
        "\"description\":\"Retrieve a page of Machine objects.\",\"httpMethod\":\"GET\","
        "\"path\":\"machines\",\"parameters\":{\"nextPageToken\":{\"type\":\"string\","
        "\"location\":\"query\"}},\"response\":{\"$ref\":\"MachinePage\"}}}},\"Units\":{"
        "\"methods\":{\"List\":{\"id\":\"fleet.Unit.List\",\"description\":"
        "\"Retrieve a page of Unit objects.\",\"httpMethod\":\"GET\",\"path\":\"units\","
        "\"parameters\":{\"nextPageToken\":{\"type\":\"string\",\"location\":\"query\"}},"
        "\"response\":{\"$ref\":\"UnitPage\"}},\"Get\":{\"id\":\"fleet.Unit.Get\","
        "\"description\":\"Retrieve a single Unit object.\",\"httpMethod\":\"GET\",\"path\":"
        "\"units/{unitName}\",\"parameters\":{\"unitName\":{\"type\":\"string\",\"location\":"
        "\"path\",\"required\":true}},\"parameterOrder\":[\"unitName\"],\"response\":{"
        "\"$ref\":\"Unit\"}},\"Delete\":{\"id\":\"fleet.Unit.Delete\",\"description\":"
        "\"Delete the referenced Unit object.\",\"httpMethod\":\"DELETE\",\"path\":"
        "\"units/{unitName}\",\"parameters\":{\"unitName\":{\"type\":\"string\",\"location\":"
        "\"path\",\"required\":true}},\"parameterOrder\":[\"unitName\"]},\"Set\":{\"id\":"
        "\"fleet.Unit.Set\",\"description\":\"Create or update a Unit.\",\"httpMethod\":"
        "\"PUT\",\"path\":\"units/{unitName}\",\"parameters\":{\"unitName\":{\"type\":"
        "\"string\",\"location\":\"path\",\"required\":true}},\"parameterOrder\":["
        "\"unitName\"],\"request\":{\"$ref\":\"Unit\"}}}},\"UnitState\":{\"methods\":{\"Get\""
        ":{\"id\":\"fleet.UnitState.Get\",\"description\":"
        "\"Retrieve the state of a single Unit.\",\"httpMethod\":\"GET\",\"path\":"
        "\"state/{unitName}\",\"parameters\":{\"unitName\":{\"type\":\"string\",\"location\":"
        "\"path\",\"required\":true}},\"parameterOrder\":[\"unitName\"],\"response\":{"
        "\"$ref\":\"UnitState\"}},\"List\":{\"id\":\"fleet.UnitState.List\",\"description\":"
        "\"Retrieve a page of UnitState objects.\",\"httpMethod\":\"GET\",\"path\":\"state\","
        "\"parameters\":{\"nextPageToken\":{\"type\":\"string\",\"location\":\"query\"},"
        "\"unitName\":{\"type\":\"string\",\"location\":\"query\"},\"machineID\":{\"type\":"
        "\"string\",\"location\":\"query\"}},\"response\":{\"$ref\":\"UnitStatePage\"}}}}}}";

static void reply_discovery(ApiCall *call) {
        api_call_reply_json(call, document, strlen(document));
}

const ApiHandler api_discovery = { reply_discovery };

static void reply_openapi(ApiCall *call) {
        const char *text = call->api->options.openapi;

        if (text)
                api_call_reply_json(call, text, strlen(text));
        else
                api_call_error(call, 404, "%s", "");
}

const ApiHandler api_openapi = { reply_openapi };
