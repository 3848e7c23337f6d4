/* SPDX-License-Identifier: Apache-2.0 */

/* Chooses the services of a project, and takes them through the steps of the translation. */

#include "fleetctl/compose/project.h"
#include "fleetctl/folder/images.h"
#include "fleetctl/folder/instances.h"
#include "fleetctl/folder/project-id.h"

static const char flatten_advice[] =
        "fleet does not follow this: run 'docker compose config --no-path-resolution >flat.yaml', and import that file";

static void project_done(Project *project) {
        FOREACH_IN_ARRAY (Container, container, project->containers, project->n_containers) {
                for (Section section = 0; section < _SECTION_MAX; section++)
                        strlist_done(&container->lines[section]);
                strlist_done(&container->aliases);
                strlist_done(&container->dns_names);
                strlist_done(&container->places);
        }
        free(project->containers);
        free(project->passwords);
        strlist_done(&project->public_values);
        strlist_done(&project->variables);
        strlist_done(&project->written_paths);
        strlist_done(&project->used_paths);
}

static bool is_profile_active(Project *project, const char *profile) {
        const StrList *given = &project->options->profiles;
        _cleanup_(freep) char *list = NULL;

        if (given->n_items > 0)
                return strlist_has(given, profile) || strlist_has(given, "*");
        list = xstrdup_optional(document_variable(project->document, "COMPOSE_PROFILES", NULL));
        for (char *rest = list, *word; (word = strsep(&rest, ", "));)
                if (STREQ_ANY(word, profile, "*"))
                        return true;
        return false;
}

/* Returns why the service is left out, or NULL. Adds those of its profiles that a flag names. */
static const char *find_exclusion(Project *project, Node *service, StrList *ret_profiles) {
        Document *document = project->document;
        const char *profile = NULL;
        bool is_active = false;

        FOREACH_CHILD (node, node_expect(document, node_get(service, "profiles"), NODE_LIST)) {
                profile = node_text(document, node) ?: "";
                is_active |= is_profile_active(project, profile);
                if (strlist_has(&project->options->profiles, profile))
                        xstrlist_add_once(ret_profiles, profile);
        }
        if (strlist_has(&project->options->without, service->key))
                return "--without names it";
        if (profile && !is_active)
                return document_format(document, "it needs --profile=%s", profile);
        return NULL;
}

static unsigned count_replicas(Project *project, const Node *service) {
        Document *document = project->document;
        Node *replicas = node_get(node_get(service, "deploy"), "replicas"),
             *node = node_get(service, "scale") ?: replicas;
        const unsigned n = node_count(document, node, 1);

        if (n > 1 && document->request->layout == COMPOSE_TOGETHER)
                node_refuse(
                        document, node,
                        "replicas need a network between the machines: run 'fleetctl network on', and import with --spread");
        else if (n > INSTANCES_MAX)
                node_fault(document, node, "a service has at most %d replicas", INSTANCES_MAX);
        return n > 1 && !project->is_spread ? 1 : n;
}

static void add_container(Project *project, Node *service, unsigned n_replicas) {
        Document *document = project->document;

        if (project->n_containers == PROJECT_MAX_SERVICES) {
                node_fault(document, service->parent,
                           "more than %d services, the most that fleet imports: split the project",
                           PROJECT_MAX_SERVICES);
                service->is_skipped = true;
        } else if (service->kind != NODE_MAP) {
                node_refuse(document, service, "write a mapping here, with at least an image");
        } else if (project_check_key(project, service)) {
                node_refuse(document, node_get(service, "extends"), flatten_advice);
                *XARRAY_APPEND(project->containers, project->n_containers) = (Container){
                        project, document, service,
                        document_format(document, "%s-%s", project->name, service->key),
                        .n_replicas = n_replicas
                };
        }
}

static void choose_services(Project *project) {
        Document *document = project->document;
        const Options *options = project->options;
        const Node *services = node_entries(document, node_get(document->root, "services"));
        _cleanup_(strlist_done) StrList profiles = { 0 };

        FOREACH_CHILD (service, services) {
                const char *exclusion = find_exclusion(project, service, &profiles);
                const unsigned n_replicas = exclusion ? 0 : count_replicas(project, service);

                if (n_replicas == 0)
                        node_ignore(document, service, exclusion ?: "it has no replicas");
                else
                        add_container(project, service, n_replicas);
        }
        FOREACH_IN_ARRAY (char *, name, options->without.items, options->without.n_items)
                if (!node_find(services, *name))
                        node_fault(document, NULL, "--without: there is no service %s", *name);
        FOREACH_IN_ARRAY (char *, name, options->profiles.items, options->profiles.n_items)
                if (!streq(*name, "*") && !strlist_has(&profiles, *name))
                        node_fault(document, NULL, "--profile: no service has the profile %s",
                                   *name);
        if (project->n_containers == 0)
                node_fault(
                        document, document->root,
                        "there is no service to import: list some under \"services\", or enable theirs with --profile");
}

static void read_top_level(Document *document) {
        static const char *const sections[] = { "configs", "networks", "secrets", "volumes" };

        node_ignore(document, node_get(document->root, "version"), NULL);
        node_ignore(document, node_get(document->root, "name"), NULL);
        node_refuse(document, node_get(document->root, "include"), flatten_advice);
        /* As in Compose, a declaration counts only if a service uses it: see project_use(). */
        for (size_t i = 0; i < ELEMENTSOF(sections); i++)
                FOREACH_CHILD (node, node_entries(document, node_get(document->root, sections[i])))
                        node->is_skipped = true;
}

/* Hashes what goes into the folder, and so no password. Tags are left out: they change most often. */
static void make_id(const Project *project, char ret_id[COMPOSE_ID_DIGITS + 1]) {
        const ComposeResult *result = project->document->result;
        _cleanup_(strlist_done) StrList parts = { 0 };
        _cleanup_(freep) char *all = NULL;
        char hash[UNIT_HASH_BYTES];

        FOREACH_IN_ARRAY (const ComposeItem, file, result->files, result->n_files) {
                unit_text_hash(file->content.data ?: "", file->content.n_bytes, hash);
                xstrlist_add(&parts, hash);
        }
        FOREACH_IN_ARRAY (const Container, container, project->containers, project->n_containers)
                FOREACH_IN_ARRAY (const StrList, lines, container->lines, _SECTION_MAX)
                        FOREACH_IN_ARRAY (char *, line, lines->items, lines->n_items) {
                                unit_text_hash(*line,
                                               begins_with(*line, "Image=")
                                                       ? image_repository_bytes(*line)
                                                       : strlen(*line),
                                               hash);
                                xstrlist_add(&parts, hash);
                        }
        strlist_sort(&parts);
        all = must_have(strlist_join(&parts, ""));
        unit_text_hash(all, strlen(all), hash);
        memcpy(ret_id, hash, COMPOSE_ID_DIGITS);
}

/* A folder keeps the ID of its first import. */
static void add_id(Project *project) {
        char *id = project->document->result->id;

        memcpy(id, project->document->request->former.id, COMPOSE_ID_DIGITS + 1);
        if (!*id)
                make_id(project, id);
        FOREACH_IN_ARRAY (Container, container, project->containers, project->n_containers)
                container_add(container, IN_UNIT, PROJECT_ID_OPTION "=%s", id);
}

static void add_files(Project *project) {
        static const char *const headings[_SECTION_MAX] = { "Unit", "Container", "Service",
                                                            "X-Fleet" };
        const StrList *deployable = &project->document->request->former.deployable;
        _cleanup_(buf_done) Buf set = xbuf_make();

        xbuf_printf(&set, COMPOSE_HEADER "\n%s%s\n", project->is_spread ? COMPOSE_SPREAD "\n" : "",
                    project->name);
        strlist_sort(&project->variables);
        for (size_t i = 0; i < project->variables.n_items; i++)
                xbuf_printf(&set, "%s\n", project->variables.items[i]);
        /* A Compose file has no place for these lines, so the folder keeps them. */
        FOREACH_IN_ARRAY (char *, line, deployable->items, deployable->n_items)
                xbuf_printf(&set, "%s\n", *line);
        project_add_file(project, "fleet.set", set.data, set.n_bytes);

        FOREACH_IN_ARRAY (Container, container, project->containers, project->n_containers)
                project_add_unit(project, container_file(container), headings, container->lines,
                                 _SECTION_MAX);
}

/* By file, and then by the number of the line. */
static int compare_messages(const void *a, const void *b) {
        return strverscmp(*(char *const *)a, *(char *const *)b);
}

static void translate(Project *project) {
        Document *document = project->document;

        if (!document_load(document))
                return;
        project->is_spread = document->request->layout == COMPOSE_SPREAD_OUT;
        read_top_level(document);
        choose_services(project);

        /* First what one service means for the others. */
        order_translate(project);
        FOREACH_IN_ARRAY (Container, container, project->containers, project->n_containers) {
                process_find_job(container);
                environment_read(container);
                mounts_survey(container);
        }
        passwords_collect(project);

        FOREACH_IN_ARRAY (Container, container, project->containers, project->n_containers) {
                if (!document_grow(document, NULL, 0))
                        return;
                process_translate_image(container);
                process_translate_command(container);
                networks_translate(container);
                ports_translate(container);
                mounts_translate(container);
                environment_translate(container);
                configs_translate(container);
                settings_translate(container);
                process_translate_supervision(container);
        }
        FOREACH_IN_ARRAY (Container, container, project->containers, project->n_containers) {
                networks_check_links(container);
                networks_add_names(container);
                order_add_waits(container);
        }
        placement_translate(project);
        add_id(project);
        add_files(project);

        ports_check_domains(project);
        paths_check_flags(project);
        node_report(document, document->root);
}

void compose_translate(const ComposeRequest *request, ComposeResult *ret_result) {
        _cleanup_(document_done) Document draft = { request, ret_result },
                                          document = { request, ret_result };
        _cleanup_(project_done) Project first = { &draft, request->options, request->project },
                                        second = { &document, request->options, request->project };

        /* A password may be recognised only after the places where it appears again. */
        translate(&first);
        if (first.n_passwords > 0 && document_grow(&draft, NULL, 0)) {
                compose_result_done(ret_result);
                second.passwords = TAKE(first.passwords);
                second.n_passwords = first.n_passwords;
                translate(&second);
                passwords_check_files(&second);
        }
        ARRAY_SORT(ret_result->faults.items, ret_result->faults.n_items, compare_messages);
        ARRAY_SORT(ret_result->notes.items, ret_result->notes.n_items, compare_messages);
}
