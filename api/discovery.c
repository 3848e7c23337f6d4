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

/* The file is one line, so that indentation takes no room in the daemon. */
static const char discovery_json[] = {
#embed "discovery.json"
};

static int reply_discovery(ApiCall *call) {
        return api_call_reply_json(call, discovery_json, sizeof(discovery_json) - strlen("\n"));
}

const ApiHandler api_discovery = { reply_discovery };

static int reply_openapi(ApiCall *call) {
        const char *text = call->api->options.openapi;

        if (text)
                return api_call_reply_json(call, text, strlen(text));
        return api_call_error(call, 404, "%s", "");
}

const ApiHandler api_openapi = { reply_openapi };
