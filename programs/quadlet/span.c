/* SPDX-License-Identifier: Apache-2.0 */

/* What podman is told of a network that spans machines, and of a container or pod in it.
 *
 * To podman it is a plain bridge without names: aardvark-dns knows only the containers of one machine.
 * Nor is it ever internal, since netavark then forwards nothing, not even to the network's other
 * machines. Such a network lacks the default route instead, and fleet-net rejects the rest. */

#include "programs/quadlet/span.h"

#include <ctype.h>

#include "lib/base/collections/foreach.h"
#include "lib/base/text.h"
#include "lib/unit/options/endpoint.h"
#include "lib/unit/options/names.h"

#define MEMBERS_PATH "%t/fleet/addresses/%n" SPAN_MEMBERS_SUFFIX

bool source_is_internal(const Source *source) {
        return unit_file_is_true(source->file, "Network", "Internal");
}

/* The .network file that a Network= names, with its specifiers expanded; or NULL. */
static const Source *find_network(const Task *task, const char *value) {
        value += *value == '"';
        FOREACH_IN_ARRAY (const Source, source, task->sources, task->n_sources)
                if (source->kind == QUADLET_NETWORK && begins_with(value, source->name) &&
                    strchr(":\"", value[strlen(source->name)]))
                        return source;
        return NULL;
}

/* --- the unit's names --- */

/* The messages have no colon, which `fleetctl verify` takes for the mark of podman's. */
static int add_name(const char *pattern, const char *service, StrList *names, Diag *diag) {
        _cleanup_(freep) char *name = NULL;
        const int r = specifier_expand(pattern, service, &name);

        if (r < 0)
                return r;
        for (char *c = name; *c; c++)
                *c = (char)tolower((unsigned char)*c);
        if (!span_name_is_valid(name))
                return diag_set(
                        diag, -EBADMSG,
                        "\"%.100s\" is no name in a network with Span=true; use up to %d letters, digits and \"-_.\"",
                        name, SPAN_NAME_BYTES - 1);
        return strlist_add_once(names, name);
}

/* `settings` is what follows the colon of a Network=. */
static int add_settings(char *settings, StrList *names, Diag *diag) {
        int r = 0;

        for (const char *setting; r == 0 && (setting = strsep(&settings, ",\""));)
                if (begins_with(setting, "alias="))
                        r = add_name(setting + strlen("alias="), NULL, names, diag);
                else if (begins_with(setting, "ip=") || begins_with(setting, "ip6=") ||
                         begins_with(setting, "mac="))
                        r = diag_set(
                                diag, -EBADMSG,
                                "fleet chooses the addresses in a network with Span=true; remove %.*s= from Network=",
                                (int)strcspn(setting, "="), setting);
        return r;
}

static int add_own_name(const Source *unit, const char *service, StrList *names, Diag *diag) {
        _cleanup_(freep) char *pattern = NULL;
        const char *usual = unit_name_is_instance(unit->name) ? "systemd-%p_%i" : "systemd-%N";
        const int r = source_given_name(unit, &pattern);

        if (r < 0)
                return r;
        if (!pattern && unit->kind == QUADLET_POD)
                service = unit->name; /* without "-pod" */
        return add_name(pattern ?: usual, service, names, diag);
}

/* Adds the names that podman gives the unit in each of its networks. */
static int add_common_names(const Source *unit, StrList *names, Diag *diag) {
        _cleanup_(freep) char *hostname = NULL;
        QuadletName room;
        const char *alias = quadlet_alias(unit->file, unit->name, &room);
        const char *service = unit->generated.text;
        int r = quadlet_get(unit->file, unit->section, "HostName", &hostname);

        FOREACH_OPTION_IN_FORCE (option, unit->file, unit->section, "NetworkAlias")
                r = r ?: add_name(option->value, service, names, diag);
        /* Only systemd can expand a host name such as %H, and nobody calls a container by that. */
        if (r == 0 && hostname && add_name(hostname, service, names, NULL) == -ENOMEM)
                return -ENOMEM;
        return r ?: add_own_name(unit, alias ?: service, names, diag);
}

static int join(Task *task, const Source *network, char *settings, Diag *diag) {
        Joined *joined = &task->joined[task->n_joined];
        int r;

        if (task->n_joined == SPAN_JOINED_MAX)
                return diag_set(diag, -EBADMSG,
                                "it is in more than the maximum of %d networks with Span=true",
                                SPAN_JOINED_MAX);
        task->n_joined++;
        joined->network = network;
        r = add_settings(settings, &joined->names, diag)
                    ?: add_common_names(task->sources, &joined->names, diag);
        if (r == 0 && joined->names.n_items > SPAN_NAMES_MAX)
                return diag_set(diag, -EBADMSG, "it has more than the maximum of %d names in %s",
                                SPAN_NAMES_MAX, network->name);
        return r;
}

/* `closed` is one of the unit's other networks that is internal, or NULL. */
static int check_unit(const Task *task, const Source *closed, Diag *diag) {
        static const char chosen[][4] = { "IP", "IP6", "DNS" };
        const Source *unit = task->sources;
        EndpointLabels labels;

        for (size_t i = 0; i < ELEMENTSOF(chosen); i++)
                if (unit_file_get_last(unit->file, unit->section, chosen[i]))
                        return diag_set(
                                diag, -EBADMSG,
                                "fleet chooses the addresses and the name server in a network with Span=true; remove %s=",
                                chosen[i]);
        if (closed)
                return diag_set(
                        diag, -EBADMSG,
                        "the name server of the internal network %s would hide the names of %s; use Span=true in both",
                        closed->name, task->joined->network->name);
        if (!endpoint_labels(unit->name, &labels))
                return diag_set(
                        diag, -EBADMSG,
                        "a unit in a network with Span=true needs a name that is valid in DNS, as for Port=; rename it");
        return 0;
}

int spans_plan(Task *task, Diag *diag) {
        const Source *unit = task->sources, *closed = NULL;

        if (quadlet_is_resource(unit->kind))
                return 0;
        FOREACH_OPTION_IN_FORCE (option, unit->file, unit->section, "Network") {
                _cleanup_(freep) char *value = NULL;
                int r = specifier_expand(option->value, unit->name, &value);
                const Source *network = r == 0 ? find_network(task, value) : NULL;
                char *colon = network ? strchr(value, ':') : NULL;

                if (network && network->spans)
                        r = join(task, network, colon ? colon + 1 : NULL, diag);
                else if (network && source_is_internal(network))
                        closed = network;
                if (r < 0)
                        return r;
        }
        return task->n_joined > 0 ? check_unit(task, closed, diag) : 0;
}

bool spans_are_closed(const Task *task) {
        size_t n_open = 0;

        FOREACH_OPTION_IN_FORCE (option, task->sources->file, task->sources->section, "Network")
                n_open++;
        FOREACH_IN_ARRAY (const Joined, joined, task->joined, task->n_joined)
                n_open -= source_is_internal(joined->network);
        return n_open == 0;
}

/* --- what podman gets --- */

/* Containers that fleet gives no address, as those of `fleetctl run`, get one of the lowest. Each
 * network has a route to the resolver, and a container prefers one of a network that is not
 * internal. */
static int adapt_network(const Task *task, const Source *source, UnitFile *file) {
        const bool is_internal = source_is_internal(source);
        const unsigned number = source->span;
        const SpanAddress subnet = span_spell(span_address(task->place, number, 0));
        const SpanAddress gateway = span_spell(span_address(task->place, number, SPAN_GATEWAY));
        _cleanup_(freep) char *arguments = text_format(
                "--disable-dns --interface-name=%s%u --subnet=%s/26 --ip-range=%s/28 --route=%s/19,%s --route=" NAMES_CONTAINER_ADDRESS
                "/32,%s,%u --opt=mtu=%u --opt=isolate=false%s",
                is_internal ? SPAN_INTERNAL_BRIDGE : SPAN_BRIDGE, number, subnet.text, subnet.text,
                span_spell(span_network_address(task->place, number)).text, gateway.text,
                gateway.text, 1 + number + (is_internal ? SPAN_NETWORKS_MAX : 0), task->mtu,
                is_internal ? " --opt=no_default_route=true" : "");

        unit_file_remove(file, "Network", "Internal");
        return arguments ? unit_file_add(file, "Network", "PodmanArgs", arguments) : -ENOMEM;
}

uint32_t spans_address(const Task *task, const Joined *joined) {
        return span_address(task->place, joined->network->span, joined->host);
}

/* The MAC address follows from the address, or neighbours would keep sending to the former one. */
static int add_address(const Task *task, const Joined *joined, UnitOption *option) {
        const uint32_t address = spans_address(task, joined);
        const char *value = option->value + (*option->value == '"');
        char *adapted = text_format(
                "%.*s%cip=%s,mac=02:66:%02x:%02x:%02x:%02x", (int)strcspn(value, "\""), value,
                strchr(value, ':') ? ',' : ':', span_spell(address).text, address >> 24,
                address >> 16 & 0xff, address >> 8 & 0xff, address & 0xff);

        if (!adapted)
                return -ENOMEM;
        free(option->value);
        option->value = adapted;
        return 0;
}

/* The unit's own names lead to its own address: a program can listen on that, but not on the stable
 * one. With any search domain, podman leaves out those of the machine, so they are repeated. */
static int print_arguments(const Task *task, Buf *out) {
        const Source *unit = task->sources;
        const bool has_search = unit_file_get_last(unit->file, unit->section, "DNSSearch");
        const bool searches = !quadlet_says(unit->file, unit->section, "DNSSearch", ".");
        bool has_hosts = true;
        int r = buf_append_string(out, "");

        FOREACH_OPTION_IN_FORCE (option, unit->file, unit->section, "PodmanArgs")
                has_hosts &= !strstr(option->value, "--no-hosts");
        FOREACH_IN_ARRAY (const Joined, joined, task->joined, task->n_joined) {
                if (r == 0 && searches)
                        r = buf_printf(out, " --dns-search=n%u" SPAN_KEY_SUFFIX "." ENDPOINT_DOMAIN,
                                       joined->network->span);
                for (size_t i = 0; r == 0 && has_hosts && i < joined->names.n_items; i++)
                        r = buf_printf(out, " --add-host=%s:%s", joined->names.items[i],
                                       span_spell(spans_address(task, joined)).text);
        }
        for (size_t i = 0; r == 0 && !has_search && i < task->search.n_items; i++)
                r = buf_printf(out, " --dns-search=%s", task->search.items[i]);
        return r;
}

static int adapt_unit(const Task *task, UnitFile *file) {
        _cleanup_(buf_done) Buf arguments = buf_make(UNIT_FILE_MAX_BYTES);
        const char *section = task->sources->section;
        int r = print_arguments(task, &arguments);

        FOREACH_IN_ARRAY (UnitOption, option, file->options, file->n_options)
                FOREACH_IN_ARRAY (const Joined, joined, task->joined, task->n_joined)
                        if (r == 0 && unit_option_is(option, section, "Network") &&
                            find_network(task, option->value) == joined->network)
                                r = add_address(task, joined, option);
        /* podman publishes no port of an internal network. */
        if (spans_are_closed(task))
                unit_file_remove(file, section, "PublishPort");
        return r < 0 || arguments.n_bytes == 0
                       ? r
                       : unit_file_add(file, section, "PodmanArgs", arguments.data + 1);
}

int adapt_source_spans(const Task *task, const Source *source, UnitFile *file) {
        if (source->spans)
                return adapt_network(task, source, file);
        return source == task->sources && task->n_joined > 0 ? adapt_unit(task, file) : 0;
}

static int print_member(const Task *task, const Joined *joined, Buf *out) {
        _cleanup_(freep) char *names = strlist_join(&joined->names, ",");
        _cleanup_(freep) char *network = strdup(joined->network->name);

        if (!names || !network)
                return -ENOMEM;
        return task_replace(&network, "\\", "\\\\")
                       ?: buf_printf(out, " \"%u %s %s %s\"", joined->network->span, network,
                                     span_spell(spans_address(task, joined)).text, names);
}

int adapt_service_spans(const Task *task, const Source *source, UnitFile *file) {
        _cleanup_(buf_done) Buf command = buf_make(UNIT_FILE_MAX_BYTES);
        int r;

        if (source != task->sources || task->n_joined == 0)
                return 0;
        r = buf_printf(&command, "%s span %s", FLEET_QUADLET, MEMBERS_PATH);
        FOREACH_IN_ARRAY (const Joined, joined, task->joined, task->n_joined)
                r = r ?: print_member(task, joined, &command);
        return r ?: unit_file_add(file, "Service", "ExecStartPre", command.data)
                 ?: unit_file_add(file, "Service", "ExecStopPost", "-rm -f " MEMBERS_PATH);
}
