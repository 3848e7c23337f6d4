/* SPDX-License-Identifier: Apache-2.0 */

#include "lib/unit/span.h"

#include <arpa/inet.h>

#include "lib/base/text.h"
#include "lib/unit/quadlet.h"

#define NAME_CHARACTERS "abcdefghijklmnopqrstuvwxyz0123456789-_."

bool span_is_set(const UnitFile *file) {
        return unit_file_is_true(file, "X-Fleet", "Span");
}

/* The option that asks for what fleet chooses itself, or NULL. */
static const char *find_obstacle(const UnitFile *file) {
        static const char chosen[][16] = { "Subnet",     "Gateway",       "IPRange",
                                           "IPAMDriver", "InterfaceName", "DNS" };

        for (size_t i = 0; i < ELEMENTSOF(chosen); i++)
                if (unit_file_get_last(file, "Network", chosen[i]))
                        return chosen[i];
        if (unit_file_is_true(file, "Network", "IPv6"))
                return "IPv6";
        return unit_file_is_true(file, "Network", "DisableDNS") ? "DisableDNS" : NULL;
}

int span_check(const UnitFile *file, Diag *diag) {
        const int value = boolean_parse(unit_file_get_last(file, "X-Fleet", "Span") ?: "false");

        if (value <= 0)
                return value == 0 ? 0 : diag_set(diag, -EINVAL, "Span= must be true or false");
        if (!unit_file_has_section(file, "Network"))
                return diag_set(diag, -EINVAL, "Span= is only for .network files");
        if (find_obstacle(file))
                return diag_set(
                        diag, -EINVAL,
                        "Span=true cannot be used with %s=, since fleet gives such a network its IPv4 addresses, its bridge and its names: remove one of them",
                        find_obstacle(file));
        if (!quadlet_says(file, "Network", "Driver", "") &&
            !quadlet_says(file, "Network", "Driver", "bridge"))
                return diag_set(diag, -EINVAL, "Span=true needs the driver bridge: remove Driver=");
        FOREACH_OPTION_IN_FORCE (option, file, "Network", "Options")
                if (strpbrk(option->value, " \t,") || (!begins_with(option->value, "isolate=") &&
                                                       !begins_with(option->value, "metric=")))
                        return diag_set(
                                diag, -EINVAL,
                                "Span=true cannot be used with Options=%.60s, since fleet sets up the bridge: remove one of them",
                                option->value);
        return 0;
}

bool span_name_is_valid(const char *name) {
        const size_t n = strspn(name, NAME_CHARACTERS);

        return n > 0 && n < SPAN_NAME_BYTES && !name[n];
}

bool span_member_parse(const char *line, SpanMember *ret_member) {
        const size_t n_bytes = strcspn(line, "\n");
        char *rest = ret_member->text, *end;
        struct in_addr address;
        unsigned long number;

        if (n_bytes >= sizeof(ret_member->text))
                return false;
        memcpy(rest, line, n_bytes);
        rest[n_bytes] = '\0';
        number = strtoul(strsep(&rest, " "), &end, 10);
        ret_member->number = (unsigned)number;
        ret_member->network = strsep(&rest, " ");
        ret_member->address = strsep(&rest, " ");
        ret_member->names = rest;
        return rest && *rest && !rest[strspn(rest, NAME_CHARACTERS ",")] &&
               end > ret_member->text && !*end && number < SPAN_NETWORKS_MAX &&
               unit_name_check(ret_member->network, NULL) == 0 &&
               inet_pton(AF_INET, ret_member->address, &address) == 1;
}
