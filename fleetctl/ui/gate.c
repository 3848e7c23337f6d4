/* SPDX-License-Identifier: Apache-2.0 */

/* Checks the origin of a request. */

#include "fleetctl/ui/site.h"

#include "lib/base/macro.h"

static bool is_host(const char *host, const char *name) {
        if (!begins_with(host, name))
                return false;
        host += strlen(name);
        return !*host || (*host == ':' && !host[1 + strspn(host + 1, "0123456789")]);
}

bool gate_is_own_origin(const char *host, const char *origin) {
        if (!host || !(is_host(host, "127.0.0.1") || is_host(host, "localhost")))
                return false;
        return !origin ||
               (begins_with(origin, "http://") && streq(origin + strlen("http://"), host));
}
