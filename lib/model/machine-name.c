/* SPDX-License-Identifier: Apache-2.0 */

#include "lib/model/machine-name.h"

#include <stdio.h>
#include <strings.h>

#include "lib/base/macro.h"
#include "lib/base/text.h"

/* Commands read 8 or 32 hex digits as a machine ID, so such a host name is ambiguous. */
static bool looks_like_id(const char *hostname) {
        size_t n = strspn(hostname, "0123456789abcdef");

        return hostname[n] == '\0' && (n == 8 || n == 32);
}

MachineName machine_name(const char *id, const char *hostname, bool is_shared) {
        MachineName name;
        bool is_exact;
        size_t n;

        if (!hostname || hostname[0] == '\0') {
                (void)snprintf(name.text, sizeof(name.text), "%.8s", id);
                return name;
        }

        /* The kernel allows any bytes in a host name, so mask the unprintable ones. */
        n = strnlen(hostname, MACHINE_HOSTNAME_MAX);
        is_exact = hostname[n] == '\0';
        for (size_t i = 0; i < n; i++) {
                name.text[i] = hostname[i];
                if (hostname[i] <= ' ' || hostname[i] > '~') {
                        name.text[i] = '?';
                        is_exact = false;
                }
        }
        name.text[n] = '\0';
        if (is_shared || !is_exact || looks_like_id(hostname))
                (void)snprintf(name.text + n, sizeof(name.text) - n, " (%.8s)", id);
        return name;
}

MachineName machine_name_stored(const char *id, const char *name) {
        MachineName stored = machine_name(id, NULL, false);

        if (name && name[0] != '\0')
                (void)snprintf(stored.text, sizeof(stored.text), "%s", name);
        text_mask(stored.text);
        return stored;
}

bool machine_hostnames_equal(const char *a, const char *b) {
        return a && b && strcasecmp(a, b) == 0;
}

bool machine_short_hostnames_equal(const char *a, const char *b) {
        const size_t n = a ? strcspn(a, ".") : 0;

        return a && b && n == strcspn(b, ".") && strncasecmp(a, b, n) == 0;
}

MachineName machine_name_among(const Machine *machines, size_t n_machines, const char *id) {
        const char *hostname = NULL;
        bool is_shared = false;

        for (size_t i = 0; !hostname && i < n_machines; i++)
                if (streq_optional(machines[i].id, id))
                        hostname = machine_hostname(&machines[i]);
        for (size_t i = 0; hostname && !is_shared && i < n_machines; i++)
                is_shared = machine_hostnames_equal(hostname, machine_hostname(&machines[i])) &&
                            !streq_optional(machines[i].id, id);
        return machine_name(id, hostname, is_shared);
}
