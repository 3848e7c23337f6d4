/* SPDX-License-Identifier: Apache-2.0 */

/* The keys of a service that need no knowledge of the others: a table, and a function per form. */

#include "fleetctl/compose/project.h"

/* `option` is one of [Container], or a flag of podman for which Quadlet has none. */
static void add_value(Container *container, Node *node, const char *option) {
        Document *document = container->document;
        const char *value = secrets_bare_text(container->project, node);

        if (value && *option == '-')
                container_add(container, IN_CONTAINER, "PodmanArgs=%s",
                              quote_word(document,
                                         document_format(document, "%s=%s", option, node->text)));
        else if (value)
                container_add(container, IN_CONTAINER, "%s=%s", option, value);
}

static void add_list(Container *container, Node *node, const char *option) {
        FOREACH_CHILD (item, node_expect(container->document, node, NODE_LIST))
                add_value(container, item, option);
}

/* The path in the container, of "TARGET[:OPTIONS]" or of the device "SOURCE[:TARGET[:PERMISSIONS]]". */
static const char *target_of(Document *document, const Node *item) {
        char *rest = document_format(document, "%s", item->text ?: "");
        const char *first = strsep(&rest, ":");

        return rest && *rest == '/' ? strsep(&rest, ":") : first;
}

/* Of several entries with one target, as from an override file, the last counts. */
static void skip_replaced(Document *document, Node *list) {
        _cleanup_(freep) const char **targets = xcalloc(list->n_children + 1, sizeof(*targets));
        size_t n = 0, i = 0;

        FOREACH_CHILD (item, list)
                targets[n++] = target_of(document, item);
        FOREACH_CHILD (item, list) {
                i++;
                item->is_skipped |= item->text && streq_any(targets[i - 1], targets + i, n - i);
        }
}

static void add_devices(Container *container, Node *node, const char *option) {
        if (node->first)
                placement_need_home(container, "its devices");
        skip_replaced(container->document, node);
        FOREACH_CHILD (item, node_expect(container->document, node, NODE_LIST))
                if (!item->is_skipped)
                        add_value(container, item, option);
}

/* Docker's tmpfs begins empty, whereas podman would copy the image's files into it. */
static void add_tmpfs(Container *container, Node *node, const char *option) {
        skip_replaced(container->document, node);
        FOREACH_CHILD (item, node_expect(container->document, node, NODE_LIST)) {
                const char *value = item->is_skipped ? NULL
                                                     : secrets_bare_text(container->project, item);

                if (value && strstr(value, "tmpcopyup"))
                        container_add(container, IN_CONTAINER, "%s=%s", option, value);
                else if (value)
                        container_add(container, IN_CONTAINER, "%s=%s%cnotmpcopyup", option, value,
                                      strchr(value, ':') ? ',' : ':');
        }
}

static void add_if_true(Container *container, Node *node, const char *line) {
        if (node_boolean(container->document, node, false))
                container_add(container, IN_CONTAINER, "%s", line);
}

static void add_pairs(Container *container, Node *node, const char *option) {
        Document *document = container->document;

        FOREACH_CHILD (entry, node_entries(document, node)) {
                const char *pair = document_format(document, "%s=%s", entry->key,
                                                   environment_value(document, entry) ?: "");

                container_add(container, IN_CONTAINER, "%s=%s", option,
                              secrets_quote(container, entry, NULL, pair, QUOTE_WORD));
        }
}

static void add_labels(Container *container, Node *node, const char *option) {
        FOREACH_CHILD (entry, node_entries(container->document, node)) {
                if (begins_with(entry->key, "traefik."))
                        node_note(container->document, node,
                                  "no proxy reads Traefik's labels here: use --domain=%s=HOST",
                                  container->node->key);
                container_add(container, IN_CONTAINER, "%s=%s", option,
                              secrets_label(container->project, entry));
        }
}

void settings_add_labels(Project *project, Node *labels, StrList *ret_lines) {
        FOREACH_CHILD (entry, node_entries(project->document, labels))
                xstrlist_addf(ret_lines, "Label=%s", secrets_label(project, entry));
}

static void add_namespace(Container *container, Node *node, const char *flag) {
        if (node->text && strchr(node->text, ':'))
                node_refuse(
                        container->document, node,
                        "containers share this namespace only in a pod: remove it, and write a .pod file afterwards");
        else if (streq(node->key, "pid") && streq_optional(node->text, "host") &&
                 container->has_secret_variables)
                node_refuse(
                        container->document, node,
                        "a container with passwords in variables needs its own PID namespace: pass them as files under \"secrets\", or use --plain");
        else
                add_value(container, node, flag);
}

/* merge.c has made it {NAME: [ADDRESS]}. */
static void add_hosts(Container *container, Node *node, const char *option) {
        Document *document = container->document;

        FOREACH_CHILD (host, node_entries(document, node))
                FOREACH_CHILD (entry, node_expect(document, host, NODE_LIST)) {
                        const char *address = secrets_bare_text(container->project, entry);

                        if (!address) {
                                node_refuse(document, entry, "write NAME=ADDRESS");
                                continue;
                        }
                        if (streq(address, "host-gateway"))
                                placement_need_home(container, address);
                        address += *address == '[';
                        container_add(container, IN_CONTAINER, "%s=%s:%.*s", option,
                                      quote_bare(document, host, host->key),
                                      (int)strcspn(address, "]"), address);
                }
}

static void add_ulimits(Container *container, Node *node, const char *option) {
        FOREACH_CHILD (entry, node_entries(container->document, node)) {
                const char *soft = secrets_bare_text(container->project,
                                                     node_get(entry, "soft") ?: entry);
                const char *hard = secrets_bare_text(container->project,
                                                     node_get(entry, "hard") ?: entry);

                if (soft && hard && project_check_key(container->project, entry))
                        container_add(container, IN_CONTAINER, "%s=%s=%s:%s", option, entry->key,
                                      soft, hard);
        }
}

static void add_security(Container *container, Node *node, const char *flag) {
        Document *document = container->document;

        FOREACH_CHILD (item, node_expect(document, node, NODE_LIST)) {
                char *text = document_format(document, "%s", node_text(document, item) ?: "");
                char *separator = strpbrk(text, ":=");

                if (separator)
                        *separator = '=';
                if (STREQ_ANY(text, "no-new-privileges", "no-new-privileges=true"))
                        container_add(container, IN_CONTAINER, "NoNewPrivileges=true");
                else if (begins_with(text, "seccomp=") && !begins_with(text, "seccomp=/") &&
                         !streq(text, "seccomp=unconfined"))
                        node_refuse(
                                document, item,
                                "podman reads the profile on the machine: put it there, and give its absolute path");
                else if (*text)
                        container_add(container, IN_CONTAINER, "PodmanArgs=%s",
                                      quote_word(document,
                                                 document_format(document, "%s=%s", flag, text)));
        }
}

/* Output that is kept out of Docker's logs stays out of the journal. */
static void add_logging(Container *container, Node *node, const char *line) {
        const Node *driver = node_find(node, "driver");
        const bool is_off = driver && streq_optional(driver->text, "none");

        if (is_off)
                container_add(container, IN_CONTAINER, "%s", line);
        node_ignore(container->document, node, is_off ? NULL : "output goes to the journal");
}

static void ignore(Container *container, Node *node, const char *reason) {
        node_ignore(container->document, node, reason);
}

static void refuse(Container *container, Node *node, const char *advice) {
        node_refuse(container->document, node, advice);
}

static const char gpu_advice[] =
        "podman takes a GPU as a device: name it under \"devices\", such as nvidia.com/gpu=all";
static const char hook_advice[] =
        "remove it, and run 'podman exec' from ExecStartPost= or ExecStop= in a drop-in";

static const struct {
        const char *key;
        void (*translate)(Container *container, Node *node, const char *argument);
        const char *argument;
} settings[] = {
        { "user", add_value, "User" },
        { "group_add", add_list, "--group-add" },
        { "working_dir", add_value, "WorkingDir" },
        { "hostname", add_value, "HostName" },
        { "dns", add_list, "DNS" },
        { "dns_opt", add_list, "DNSOption" },
        { "dns_search", add_list, "DNSSearch" },
        { "extra_hosts", add_hosts, "AddHost" },
        { "mac_address", add_value, "--mac-address" },
        { "init", add_if_true, "RunInit=true" },
        { "read_only", add_if_true, "ReadOnly=true" },
        { "tmpfs", add_tmpfs, "Tmpfs" },
        { "shm_size", add_value, "ShmSize" },
        { "cap_add", add_list, "AddCapability" },
        { "cap_drop", add_list, "DropCapability" },
        { "devices", add_devices, "AddDevice" },
        { "device_cgroup_rules", add_list, "--device-cgroup-rule" },
        { "privileged", add_if_true, "PodmanArgs=--privileged" },
        { "security_opt", add_security, "--security-opt" },
        { "sysctls", add_pairs, "Sysctl" },
        { "ulimits", add_ulimits, "Ulimit" },
        { "cgroup", add_namespace, "--cgroupns" },
        { "ipc", add_namespace, "--ipc" },
        { "pid", add_namespace, "--pid" },
        { "uts", add_namespace, "--uts" },
        { "userns_mode", add_value, "UserNS" },
        { "platform", add_value, "--platform" },
        { "stdin_open", add_if_true, "PodmanArgs=--interactive" },
        { "tty", add_if_true, "PodmanArgs=--tty" },
        { "stop_signal", add_value, "--stop-signal" },
        { "cpus", add_value, "--cpus" },
        { "cpuset", add_value, "--cpuset-cpus" },
        { "cpu_period", add_value, "--cpu-period" },
        { "cpu_quota", add_value, "--cpu-quota" },
        { "cpu_shares", add_value, "--cpu-shares" },
        { "mem_limit", add_value, "--memory" },
        { "mem_reservation", add_value, "--memory-reservation" },
        { "memswap_limit", add_value, "--memory-swap" },
        { "oom_score_adj", add_value, "--oom-score-adj" },
        { "pids_limit", add_value, "PidsLimit" },
        { "labels", add_labels, "Label" },
        { "annotations", add_pairs, "Annotation" },
        { "logging", add_logging, "LogDriver=none" },

        { "attach", ignore, "output goes to the journal" },
        { "develop", ignore, "only 'docker compose watch' uses it" },
        { "mem_swappiness", ignore, "cgroup v2 has no such setting" },
        { "oom_kill_disable", ignore, "cgroup v2 has no such setting" },

        { "domainname", refuse, "podman has no such option: put the whole name into \"hostname\"" },
        { "external_links", refuse,
          "give the other unit a Port=, and reach it as NAME.fleet.internal" },
        { "gpus", refuse, gpu_advice },
        { "post_start", refuse, hook_advice },
        { "pre_stop", refuse, hook_advice },
        { "volumes_from", refuse, "name the same volumes in both services instead" },
};

static void translate_deploy(Container *container) {
        static const char *const of_swarm[] = {
                "endpoint_mode", "labels", "mode", "placement", "rollback_config", "update_config"
        };
        Document *document = container->document;
        const Node *deploy = node_expect(document, node_get(container->node, "deploy"), NODE_MAP);
        const Node *resources = node_expect(document, node_get(deploy, "resources"), NODE_MAP);
        const Node *limits = node_expect(document, node_get(resources, "limits"), NODE_MAP);
        const Node *reservations = node_expect(document, node_get(resources, "reservations"),
                                               NODE_MAP);

        add_value(container, node_get(limits, "cpus"), "--cpus");
        add_value(container, node_get(limits, "memory"), "--memory");
        add_value(container, node_get(limits, "pids"), "PidsLimit");
        add_value(container, node_get(reservations, "memory"), "--memory-reservation");
        node_ignore(document, node_get(reservations, "cpus"), "only Swarm uses it");
        node_refuse(document, node_get(reservations, "devices"), gpu_advice);
        for (size_t i = 0; i < ELEMENTSOF(of_swarm); i++)
                node_ignore(document, node_get(deploy, of_swarm[i]), "only Swarm uses it");
}

void settings_translate(Container *container) {
        for (size_t i = 0; i < ELEMENTSOF(settings); i++) {
                Node *node = node_get(container->node, settings[i].key);

                if (node)
                        settings[i].translate(container, node, settings[i].argument);
        }
        translate_deploy(container);
}
