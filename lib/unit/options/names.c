/* SPDX-License-Identifier: Apache-2.0 */

#include "lib/unit/options/names.h"

#include "lib/base/text.h"
#include "lib/unit/options/endpoint.h"
#include "lib/unit/options/health-check.h"
#include "lib/unit/quadlet.h"
#include "lib/unit/sandbox.h"

static const char fleet_section[] = "X-Fleet";

NamesWish names_wish(const UnitFile *file) {
        const char *value = unit_file_get_last(file, fleet_section, "Names");

        if (value)
                return boolean_parse(value) > 0 ? NAMES_REQUIRED : NAMES_DECLINED;
        return unit_file_get_last(file, fleet_section, "WaitFor") ? NAMES_IMPLIED : NAMES_UNSET;
}

/* Returns "Container" or "Pod", or NULL if the unit is neither. */
static const char *podman_section(const UnitFile *file) {
        if (unit_file_has_section(file, "Container"))
                return "Container";
        return unit_file_has_section(file, "Pod") ? "Pod" : NULL;
}

/* Does any value of this option that is in force contain the text? */
static bool mentions(const UnitFile *file, const char *section, const char *name,
                     const char *text) {
        FOREACH_OPTION_IN_FORCE (option, file, section, name)
                if (strstr(option->value, text))
                        return true;
        return false;
}

static const char *find_podman_obstacle(const UnitFile *file, const char *section) {
        if (unit_file_get_last(file, section, "DNS") ||
            mentions(file, section, "PodmanArgs", "--dns=") ||
            mentions(file, section, "PodmanArgs", "--dns "))
                return "it has name servers of its own (DNS=)";
        if (quadlet_says(file, section, "Network", "none") ||
            mentions(file, section, "PodmanArgs", "--network=none") ||
            mentions(file, section, "PodmanArgs", "--network none"))
                return "it has no network (Network=none)";
        if (mentions(file, section, "Network", ".container") ||
            mentions(file, section, "Network", "container:") ||
            mentions(file, section, "Network", "ns:/") ||
            mentions(file, section, "PodmanArgs", "container:") ||
            mentions(file, section, "PodmanArgs", "--pod=") ||
            mentions(file, section, "PodmanArgs", "--pod "))
                return "it uses the network and the name servers of another container";
        return NULL;
}

/* Why the unit cannot use the resolver; NULL if it can. */
static const char *find_obstacle(const UnitFile *file) {
        const char *section = podman_section(file);

        if (section)
                return find_podman_obstacle(file, section);
        if (!unit_file_has_section(file, "Service"))
                return "only services, containers and pods can";
        if (sandbox_own_network(file))
                return "it has a network of its own (PrivateNetwork=, NetworkNamespacePath=)";
        if (mentions(file, "Service", "BindPaths", "/etc/resolv.conf") ||
            mentions(file, "Service", "BindReadOnlyPaths", "/etc/resolv.conf"))
                return "it mounts /etc/resolv.conf itself";
        if (mentions(file, "Service", "ReadWritePaths", "/etc/resolv.conf") ||
            mentions(file, "Service", "InaccessiblePaths", "/etc/resolv.conf"))
                return "it has /etc/resolv.conf in ReadWritePaths= or InaccessiblePaths=";
        return NULL;
}

static bool is_in_pod(const UnitFile *file) {
        return unit_file_get_last(file, "Container", "Pod");
}

bool names_are_given(const UnitFile *file) {
        return names_wish(file) >= NAMES_IMPLIED && !find_obstacle(file) && !is_in_pod(file);
}

bool names_need_address(const UnitFile *file) {
        const char *section = podman_section(file);

        return section && (endpoint_has_ports(file) || health_check_is_set(file)) &&
               !quadlet_says(file, section, "Network", "host") && !unit_runs_once(file);
}

int names_check(const UnitFile *file, Diag *diag) {
        const char *value = unit_file_get_last(file, fleet_section, "Names");

        if (value && boolean_parse(value) < 0)
                return diag_set(diag, -EINVAL, "Names= must be true or false");
        if (names_wish(file) == NAMES_REQUIRED && find_obstacle(file))
                return diag_set(diag, -EINVAL, "the unit cannot have Names=true: %s",
                                find_obstacle(file));
        return 0;
}

static const UnitOption *find_mention(const UnitFile *file) {
        FOREACH_OPTION (option, file, NULL, NULL)
                if (!streq(option->section, "Unit") && strstr(option->value, "." ENDPOINT_DOMAIN))
                        return option;
        return NULL;
}

bool names_are_missed(const UnitFile *file, Diag *ret_hint) {
        const UnitOption *option = find_mention(file);
        const NamesWish wish = names_wish(file);

        if (!option || wish == NAMES_DECLINED || wish == NAMES_REQUIRED || names_are_given(file))
                return false;
        if (find_obstacle(file))
                diag_set(ret_hint, 0, "%s", find_obstacle(file));
        else
                diag_set(
                        ret_hint, 0,
                        "add Names=true to [X-Fleet]%s, or Names=false if its machines have host_names=true",
                        is_in_pod(file) ? " here and in its pod" : "");
        diag_wrap(ret_hint, 0,
                  "%.100s= has a name in " ENDPOINT_DOMAIN ", which the unit cannot resolve",
                  option->name);
        return true;
}

bool names_hide_credentials(const UnitFile *file, Diag *ret_hint) {
        static const char *const commands[] = { "ExecStartPost", "ExecReload", "ExecStop",
                                                "ExecStopPost" };

        if (podman_section(file) || !names_are_given(file))
                return false;
        for (size_t i = 0; i < ELEMENTSOF(commands); i++) {
                if (!mentions(file, "Service", commands[i], "%d/") &&
                    !mentions(file, "Service", commands[i], "CREDENTIALS_DIRECTORY"))
                        continue;
                diag_set(
                        ret_hint, 0,
                        "%s= reads a credential, which systemd may hide from that command because the names give the unit a mount namespace; use Secret=NAME,type=env,target=VARIABLE, or Names=false",
                        commands[i]);
                return true;
        }
        return false;
}
