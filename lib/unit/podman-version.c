/* SPDX-License-Identifier: Apache-2.0 */

#include <fnmatch.h>
#include <stdio.h>

#include "lib/unit/options/comparison.h"
#include "lib/unit/quadlet.h"

/* The options added after podman 4.9, the newest first. Keys are from the lists of supported keys in
 * podman's pkg/systemd/quadlet/quadlet.go at each tag up to v5.8.2, the rest from its RELEASE_NOTES.md.
 * An instance other than a container needs ServiceName=, which fleet adds (programs/quadlet/adapt.c). A
 * value after "=" is a glob that the option must match. */
static const struct {
        char version[4], section[10], options[176];
} features[] = {
        { "5.8", "Container", "AppArmor=" },
        { "5.7", "Container", "HttpProxy=" },
        { "5.7", "Pod", "StopTimeout=" },
        { "5.6", "Image", "Policy=" },
        { "5.6", "Network", "InterfaceName=" },
        { "5.6", "Pod", "ExitPolicy= Label=" },
        { "5.5", "Container", "Memory= ReloadCmd= ReloadSignal= Retry= RetryDelay=" },
        { "5.5", "Image", "Retry= RetryDelay=" },
        { "5.5", "Network", "NetworkDeleteOnStop=" },
        { "5.5", "Pod", "HostName=" },
        { "5.4", "Pod", "ShmSize=" },
        { "5.3", "Container",
          "AddHost= CgroupsMode= HealthLogDestination= HealthMaxLogCount= HealthMaxLogSize= StartWithPod= Network=*.container Network=*@*.network Pod=*@*.pod Volume=*@*.volume:*" },
        { "5.3", "Pod",
          "AddHost= DNS= DNSOption= DNSSearch= GIDMap= IP= IP6= RemapGid= RemapUid= RemapUidSize= RemapUsers= SubGIDMap= SubUIDMap= UIDMap= UserNS=" },
        { "5.3", "Quadlet", "DefaultDependencies=" },
        { "5.2", "Container", "LogOpt= NetworkAlias= StopSignal=" },
        { "5.2", "Pod", "NetworkAlias=" },
        { "5.1", "Container", "GroupAdd=" },
        { "5.0", "Container", "Entrypoint= Pod= StopTimeout=" },
};

/* Returns the word of `options` that matches, or NULL. */
static const char *find_option(const char *options, const UnitOption *option) {
        const size_t n_key_bytes = strlen(option->name);

        for (const char *word = options, *end; *word; word = end + (*end == ' ')) {
                char glob[32];

                end = strchrnul(word, ' ');
                if (!begins_with(word, option->name) || word[n_key_bytes] != '=')
                        continue;
                (void)snprintf(glob, sizeof(glob), "%.*s", (int)(end - word - n_key_bytes - 1),
                               word + n_key_bytes + 1);
                if (!*glob || fnmatch(glob, option->value, 0) == 0)
                        return word;
        }
        return NULL;
}

PodmanNeed podman_need(const UnitFile *file) {
        const char *word;

        for (size_t k = 0; k < ELEMENTSOF(features); k++)
                FOREACH_OPTION (option, file, features[k].section, NULL)
                        if ((word = find_option(features[k].options, option)))
                                return (PodmanNeed){ features[k].version, word };
        if (unit_file_has_section(file, "Pod"))
                return (PodmanNeed){ "5.0", "[Pod]" };
        /* podman 4 reads Notify=healthy as false, so an unhealthy container would count as started. */
        return quadlet_awaits_health(file) ? (PodmanNeed){ "5.0", "Notify=healthy" }
                                           : (PodmanNeed){ 0 };
}

bool podman_is_too_old(const PodmanNeed *need, const char *name, const char *version) {
        char *wanted = (char *)need->version;

        return wanted &&
               !comparison_holds(&(MetadataComparison){ NULL, wanted, COMPARISON_AT_LEAST },
                                 version) &&
               comparison_holds(&(MetadataComparison){ NULL, wanted, COMPARISON_AT_MOST },
                                version) &&
               quadlet_kind(name) != QUADLET_NONE;
}

const char *podman_need_format(const PodmanNeed *need, const char *version,
                               char text[PODMAN_NEED_TEXT_BYTES]) {
        (void)snprintf(text, PODMAN_NEED_TEXT_BYTES, "%.*s needs podman %s, has %.32s",
                       (int)strcspn(need->feature, " "), need->feature, need->version, version);
        return text;
}
