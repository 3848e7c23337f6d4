/* SPDX-License-Identifier: Apache-2.0 */

/* Reads a service's volumes, and writes those that podman manages. paths.c has the bind mounts. */

#include "fleetctl/compose/project.h"
#include "lib/unit/data/image-volumes.h"

static void add_option(Document *document, Mount *mount, const char *option) {
        /* The last three tune Docker Desktop's file sharing. */
        if (!option || STREQ_ANY(option, "", "rw", "cached", "consistent", "delegated"))
                return;
        if (streq(option, "ro"))
                mount->is_read_only = true;
        else if (!text_has_word("z Z U nocopy shared slave private rshared rslave rprivate",
                                option))
                node_fault(
                        document, mount->node,
                        "\"%.50s\" is no option of a mount: write SOURCE:TARGET, or SOURCE:TARGET:ro",
                        option);
        else if (!strstr(mount->options, option))
                mount->options = document_format(document, "%s,%s", mount->options, option);
}

static void read_short_form(Document *document, Mount *mount) {
        char *rest = document_format(document, "%s", mount->node->text ?: "");
        const bool has_source = strchr(rest, ':');

        mount->source = has_source ? strsep(&rest, ":") : "";
        mount->target = strsep(&rest, ":");
        mount->type = has_source && strchr("./~", *mount->source) ? "bind" : "volume";
        while (rest)
                add_option(document, mount, strsep(&rest, ","));
}

static void read_long_form(Document *document, Mount *mount) {
        const Node *node = mount->node;
        const Node *bind = node_expect(document, node_get(node, "bind"), NODE_MAP);
        const Node *volume = node_expect(document, node_get(node, "volume"), NODE_MAP);

        mount->type = node_text(document, node_get(node, "type")) ?: "";
        mount->source = node_text(document, node_get(node, "source")) ?: "";
        mount->target = node_text(document, node_get(node, "target")) ?: "";
        mount->is_read_only = node_boolean(document, node_get(node, "read_only"), false);
        mount->must_exist = !node_boolean(document, node_get(bind, "create_host_path"),
                                          bind != NULL);
        add_option(document, mount, node_text(document, node_get(node, "consistency")));
        add_option(document, mount, node_text(document, node_get(bind, "propagation")));
        add_option(document, mount, node_text(document, node_get(bind, "selinux")));
        if (node_boolean(document, node_get(volume, "nocopy"), false))
                add_option(document, mount, "nocopy");
}

/* ${PWD}/data means the project's folder, and not that path on a machine of the cluster. */
static const char *without_working_folder(Document *document, const Mount *mount) {
        const Substitution *use = (node_find(mount->node, "source") ?: mount->node)->substitutions;

        if (use && streq(use->name, "PWD") && use->offset == 0 &&
            begins_with(mount->source, use->value))
                return document_format(document, "./%s", mount->source + strlen(use->value));
        return mount->source;
}

static bool read_mount(Document *document, Node *node, Mount *ret_mount) {
        Mount mount = { node, .options = "" };

        (node->kind == NODE_MAP ? read_long_form : read_short_form)(document, &mount);
        if (!STREQ_ANY(mount.type, "volume", "bind", "tmpfs"))
                node_refuse(document, node, "the type must be volume, bind or tmpfs");
        else if (node->error || *mount.target != '/' || strchr(mount.target, ':') ||
                 strchr(mount.source, ':'))
                node_refuse(
                        document, node,
                        "the path in the container must be absolute, and no path can have a colon");
        else if (streq(mount.type, "bind") && !*mount.source)
                node_refuse(document, node,
                            "the source is empty: set its variable in .env, or with --var");
        if (node->is_skipped)
                return false;

        if (streq(mount.type, "bind"))
                mount.source = paths_simplify(document, without_working_folder(document, &mount));
        mount.target = paths_simplify(document, mount.target);
        *ret_mount = mount;
        return true;
}

/* Of several mounts with one target, the last counts. The caller frees the array. */
static Mount *read_mounts(Container *container, size_t *ret_n_mounts) {
        Mount *mounts = NULL, mount;
        size_t n = 0;

        FOREACH_CHILD (node, node_expect(container->document, node_get(container->node, "volumes"),
                                         NODE_LIST)) {
                size_t i = 0;

                if (!read_mount(container->document, node, &mount))
                        continue;
                while (i < n && !streq(mounts[i].target, mount.target))
                        i++;
                if (i < n)
                        mounts[i].node->is_skipped = true;
                else
                        (void)XARRAY_APPEND(mounts, n);
                mounts[i] = mount;
        }
        *ret_n_mounts = n;
        return mounts;
}

void mounts_survey(Container *container) {
        StrList *written = &container->project->written_paths;
        size_t n_mounts;
        _cleanup_(freep) Mount *mounts = read_mounts(container, &n_mounts);

        FOREACH_IN_ARRAY (const Mount, mount, mounts, n_mounts) {
                if (written->n_items == DOCUMENT_MAX_ENTRIES)
                        node_fault(container->document, NULL,
                                   "more than %d mounted paths, the most that fleet imports",
                                   DOCUMENT_MAX_ENTRIES);
                else if (streq(mount->type, "bind") && !mount->is_read_only)
                        xstrlist_add_once(written, mount->source);
        }
}

/* --- volumes --- */

static void add_driver(Project *project, const Node *volume, StrList *lines) {
        static const char *const options[][2] = { { "type", "Type" },
                                                  { "device", "Device" },
                                                  { "o", "Options" } };
        Document *document = project->document;
        Node *settings = node_expect(document, node_get(volume, "driver_opts"), NODE_MAP);

        if (!streq(node_text(document, node_get(volume, "driver")) ?: "local", "local")) {
                node_refuse(
                        document, node_get(volume, "driver"),
                        "podman has none of Docker's plugins: remove the driver, or mount the storage on the machine");
                node_ignore(document, settings, NULL);
                return;
        }
        for (size_t i = 0; i < ELEMENTSOF(options); i++) {
                Node *node = node_get(settings, options[i][0]);
                const char *value = secrets_bare_text(project, node);

                if (value && strchr(".~", *value))
                        node_refuse(document, node, "give an absolute path of the machine");
                else if (value)
                        xstrlist_addf(lines, "%s=%s", options[i][1], value);
        }
}

/* `volume` is the declaration, or NULL for an anonymous volume. Returns the name of the file. */
static const char *add_volume_file(Project *project, const char *key, const Node *volume) {
        Document *document = project->document;
        const char *file = document_format(document, "%s-%s.volume", project->name, key);
        const char *name = document_format(document, "%s_%s", project->name, key);
        const char *given = node_text(document, node_get(volume, "name"));
        _cleanup_(strlist_done) StrList lines = { 0 };

        if (compose_item_find(document->result->files, document->result->n_files, file))
                return file;
        if (given && !streq(given, name))
                node_note(
                        document, volume,
                        "it is called %s here, so that no other project has it; make it external to share it",
                        name);
        xstrlist_addf(&lines, "VolumeName=%s", name);
        add_driver(project, volume, &lines);
        settings_add_labels(project, node_get(volume, "labels"), &lines);
        project_add_unit(project, file, &(const char *){ "Volume" }, &lines, 1);
        xstrlist_addf(&document->result->data, "the volume %s", name);
        return file;
}

/* podman would remove an anonymous volume at each stop, so it is named after its service and target. */
static const char *name_anonymous(const Container *container, const Mount *mount) {
        Document *document = container->document;
        const Node *declared = node_find(document->root, "volumes");
        const char *key = document_keep(
                document, must_have(image_volume_name(container->node->key, mount->target)));
        const char *file;

        file = document_format(document, "%s-%s.volume", container->project->name, key);
        if (strlen(key) > 100 || node_find(declared, key) ||
            compose_item_find(document->result->files, document->result->n_files, file))
                node_fault(document, mount->node,
                           "no name can be made for this anonymous volume: give it one");
        return key;
}

static void translate_volume(Container *container, const Mount *mount) {
        Project *project = container->project;
        const char *external;
        Node *volume;

        container->has_data = true;
        /* Each replica has its own, which ImageVolumes= names. */
        if (!*mount->source && container->n_replicas > 1) {
                container_add(container, IN_CONTAINER, "Volume=%s",
                              quote_bare(container->document, mount->node, mount->target));
                if (mount->is_read_only || *mount->options)
                        node_fault(
                                container->document, mount->node,
                                "with replicas, an anonymous volume has no options: remove them");
                return;
        }
        if (!*mount->source) {
                paths_add_volume(container, mount,
                                 add_volume_file(project, name_anonymous(container, mount), NULL));
                return;
        }
        volume = project_use(project, "volumes", mount->source, mount->node);
        if (!volume)
                return;
        external = project_external_name(project, volume);
        paths_add_volume(container, mount,
                         external ?: add_volume_file(project, volume->key, volume));
        placement_share(container, document_format(container->document, "the volume %s",
                                                   external ?: volume->key));
        if (!external)
                return;
        placement_need_home(container, external);
        /* Compose refuses to start without it, whereas podman would make an empty one. */
        container_add(container, IN_SERVICE,
                      "ExecStartPre=podman volume inspect --format={{.Name}} %s", external);
        node_note(container->document, volume,
                  "the machine must have this volume: run 'podman volume create %s' there",
                  external);
        xstrlist_add_once(&container->document->result->data,
                          document_format(container->document, "the volume %s", external));
}

static void translate_tmpfs(Container *container, const Mount *mount) {
        Document *document = container->document;
        const Node *settings = node_expect(document, node_get(mount->node, "tmpfs"), NODE_MAP);
        const char *size = secrets_bare_text(container->project, node_get(settings, "size"));
        const char *mode = node_mode(document, node_get(settings, "mode"));

        container_add(container, IN_CONTAINER, "Tmpfs=%s:%s%s%s%s%s,notmpcopyup",
                      quote_bare(document, mount->node, mount->target),
                      mount->is_read_only ? "ro" : "rw", size ? ",size=" : "", size ?: "",
                      mode ? ",mode=" : "", mode ?: "");
}

void mounts_translate(Container *container) {
        size_t n_mounts;
        _cleanup_(freep) Mount *mounts = read_mounts(container, &n_mounts);

        FOREACH_IN_ARRAY (const Mount, mount, mounts, n_mounts) {
                if (streq(mount->type, "volume"))
                        translate_volume(container, mount);
                else if (streq(mount->type, "bind"))
                        paths_translate(container, mount);
                else
                        translate_tmpfs(container, mount);
        }
        /* These get the names of anonymous volumes, so listing one later keeps its data. */
        container_add(container, IN_FLEET, "ImageVolumes=%s_%s%s", container->project->name,
                      container->node->key, container->n_replicas > 1 ? "_%i" : "");
}
