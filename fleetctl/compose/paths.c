/* SPDX-License-Identifier: Apache-2.0 */

/* Bind mounts. An absolute path is the machine's. A relative one is either configuration, which is
 * attached to the unit, or data, which goes to /srv/PROJECT. Data taken for configuration would
 * be lost, so in doubt the user chooses, and what is attached is always mounted read-only. */

#include "fleetctl/compose/project.h"
#include "fleetctl/folder/tree.h"
#include "lib/unit/options/attached.h"

const char *paths_simplify(Document *document, const char *path) {
        _cleanup_(freep) char *copy = xstrdup(path), *joined = NULL;
        _cleanup_(strlist_done) StrList parts = { 0 };

        for (char *rest = copy, *part; (part = strsep(&rest, "/"));) {
                if (streq(part, "..") && parts.n_items > 0 &&
                    !streq(parts.items[parts.n_items - 1], ".."))
                        free(parts.items[--parts.n_items]);
                else if (!STREQ_ANY(part, "", "."))
                        xstrlist_add(&parts, part);
        }
        joined = must_have(strlist_join(&parts, "/"));
        if (*path == '/')
                return document_format(document, "/%s", joined);
        return document_format(document, "%s", *joined ? joined : ".");
}

bool paths_is_within(const char *path, const char *folder) {
        return streq(folder, ".") ||
               (begins_with(path, folder) && strchr("/", path[strlen(folder)]));
}

/* Puts a simplified relative path below `folder`, even if it begins with ".." or "~". */
static const char *relocate(Document *document, const char *folder, const char *path) {
        char *copy = document_format(document, "%s%s", *path == '~' ? "_home" : "",
                                     path + (*path == '~'));

        for (char *c = copy; paths_is_within(c, ".."); c += c[2] ? 3 : 2)
                c[0] = c[1] = '_';
        return streq(path, ".") ? folder : document_format(document, "%s/%s", folder, copy);
}

/* Returns the length of the longest value of a flag that covers the path, or 0. */
static size_t match_flag(Project *project, const StrList *values, const char *path) {
        size_t n_longest = 0;

        FOREACH_IN_ARRAY (char *, value, values->items, values->n_items) {
                const char *folder = paths_simplify(project->document, *value);

                if (!paths_is_within(path, folder))
                        continue;
                xstrlist_add_once(&project->used_paths, *value);
                if (strlen(folder) > n_longest)
                        n_longest = strlen(folder);
        }
        return n_longest;
}

static void check_flag(Project *project, const char *flag, const StrList *values) {
        FOREACH_IN_ARRAY (char *, value, values->items, values->n_items)
                if (!strlist_has(&project->used_paths, *value))
                        node_fault(
                                project->document, NULL,
                                "%s: no service mounts the relative path %s: write it as the Compose file does",
                                flag, *value);
}

void paths_check_flags(Project *project) {
        check_flag(project, "--attach", &project->options->attached_paths);
        check_flag(project, "--data", &project->options->data_paths);
}

void paths_add_volume(Container *container, const Mount *mount, const char *source) {
        Document *document = container->document;
        char *options = document_format(document, "%s%s", mount->is_read_only ? ",ro" : "",
                                        mount->options);

        if (*options)
                *options = ':';
        container_add(container, IN_CONTAINER, "Volume=%s:%s%s",
                      quote_bare(document, mount->node, source),
                      quote_bare(document, mount->node, mount->target), options);
}

/* --- paths of the machine --- */

static bool is_of_system(const char *path) {
        static const char *const places[] = { "/",    "/dev", "/etc/localtime", "/proc",
                                              "/run", "/sys", "/var/run" };

        for (size_t i = 0; i < ELEMENTSOF(places); i++)
                if (paths_is_within(path, places[i]))
                        return true;
        return false;
}

/* Does any container write to this path, to a folder around it, or to something in it? */
static bool is_written(const Project *project, const char *path) {
        FOREACH_IN_ARRAY (char *, other, project->written_paths.items,
                          project->written_paths.n_items)
                if ((*path == '/') == (**other == '/') &&
                    (paths_is_within(path, *other) || paths_is_within(*other, path)))
                        return true;
        return false;
}

static void mount_from_machine(Container *container, const Mount *mount, const char *path,
                               bool must_exist) {
        Document *document = container->document;

        paths_add_volume(container, mount, path);
        /* A socket in /run, or a folder of media that others fill, is not on every machine. */
        if (is_of_system(path) ? !mount->is_read_only
                               : !is_written(container->project, mount->source))
                placement_need_home(container, path);
        if (is_of_system(path))
                return;
        placement_share(container, path);
        /* Docker creates a missing folder, and podman does not. "-", since the path may be a file. */
        if (!must_exist)
                container_add(container, IN_SERVICE, "ExecStartPre=-mkdir -p %s",
                              quote_word(document, path));
        container->has_data |= !mount->is_read_only;
        if (!streq(path, mount->source))
                path = document_format(document, "%s, in place of %s%s", path,
                                       strchr(".~", *mount->source) ? "" : "./", mount->source);
        xstrlist_add_once(&document->result->data, path);
}

static void translate_absolute(Container *container, const Mount *mount) {
        Document *document = container->document;

        if (streq(basename(mount->source), "docker.sock") ||
            streq(basename(mount->target), "docker.sock"))
                node_fault(
                        document, mount->node,
                        "fleet's machines have no Docker socket: remove the mount if the service can do without it, or use --without=%s; --domain replaces a proxy",
                        container->node->key);
        else if (streq(mount->source, "/etc/timezone"))
                node_ignore(
                        document, mount->node,
                        "Debian 13 and Fedora have no /etc/timezone; mount /etc/localtime, or set TZ");
        else
                mount_from_machine(container, mount, mount->source, mount->must_exist);
}

/* --- attached files --- */

/* Returns a clause that says why a mounted file must stay out of the folder, or NULL. */
static const char *find_password(Project *project, const Mount *mount, const char *path,
                                 const char *bytes, size_t n_bytes) {
        const Options *options = project->options;

        if (strlist_has(&options->plain_names, path))
                return NULL;
        if (strlist_has(&options->secret_names, path) ||
            (n_bytes > 0 && streq_optional(strrchr(path, '.'), ".env")) ||
            passwords_are_in_file(project, bytes, n_bytes))
                return document_format(project->document, "%s has a password or key", path);
        /* --plain for a whole folder overrides only a suspicion. */
        if (strlist_has(&options->plain_names, mount->source))
                return NULL;
        return passwords_review_file(project, path, bytes, n_bytes);
}

static void add_file(Container *container, const Mount *mount, const char *name, const char *bytes,
                     size_t n_bytes) {
        if (attached_name_is_valid(name, strlen(name)))
                project_add_file(container->project, name, bytes, n_bytes);
        else
                node_fault(
                        container->document, mount->node,
                        "%.200s: the name of an attached file has letters, digits and \"-_.+@\": rename it, or use --data",
                        name);
}

static void mount_attached(Container *container, Mount mount, const char *name) {
        mount.is_read_only = true;
        paths_add_volume(container, &mount, document_format(container->document, "./%s", name));
        container_add(container, IN_FLEET, "File=%s", name);
}

void paths_attach_content(Container *container, const Mount *mount, const char *bytes,
                          size_t n_bytes) {
        Document *document = container->document;
        const char *name = relocate(document, COMPOSE_ATTACHED, mount->source);
        const char *finding = find_password(container->project, mount, mount->source, bytes,
                                            n_bytes);

        container_scan(container, bytes);
        if (finding) {
                node_note(
                        document, mount->node,
                        "%s, so it becomes a secret, and is read-only; --plain=%s attaches it instead",
                        finding, mount->source);
                container_add(container, IN_CONTAINER, "Secret=%s,target=%s%s",
                              secrets_add(container, mount->node, mount->source, bytes, n_bytes),
                              secrets_target(document, mount->node, mount->target),
                              begins_with(bytes, "#!") ? ",mode=0555" : "");
                return;
        }
        /* Outside an attached folder, a file such as Avahi's ssh.service would count as a unit. */
        if (entry_kind(basename(name), false) != ENTRY_OTHER)
                name = document_format(document, "%s.file", name);
        add_file(container, mount, name, bytes, n_bytes);
        mount_attached(container, *mount, name);
}

/* Appends the files below a relative path. Stops when there are more than a unit can have. What cannot
 * be listed counts as a file, so that a database's private folder does not seem empty. */
static void find_files(Document *document, const char *path, StrList *ret_files) {
        const ComposeSystem *system = document->request->system;
        const char *real = document_path(document, path);
        _cleanup_(strlist_done) StrList names = { 0 };

        if (!document_grow(document, NULL, sizeof(Node) + strlen(real)))
                return;
        if (system->kind(real) != PATH_FOLDER || system->list(real, &names) < 0)
                xstrlist_add(ret_files, path);
        for (size_t i = 0; i < names.n_items && ret_files->n_items <= ATTACHED_MAX; i++)
                if (!STREQ_ANY(names.items[i], ".git", ".gitignore", ".gitkeep", ".keep"))
                        find_files(document,
                                   paths_simplify(document, document_format(document, "%s/%s", path,
                                                                            names.items[i])),
                                   ret_files);
}

static void attach_folder(Container *container, const Mount *mount, const StrList *files) {
        Document *document = container->document;
        size_t n_bytes, n_total = 0;

        FOREACH_IN_ARRAY (char *, file, files->items, files->n_items) {
                const char *bytes = document_read(document, mount->node,
                                                  document_path(document, *file), &n_bytes);
                const char *finding;

                if (!bytes || files->n_items > ATTACHED_MAX ||
                    (n_total += n_bytes) > ATTACHED_MAX_BYTES) {
                        node_fault(
                                document, mount->node,
                                "a unit can attach %d readable files, of 1 MiB together: use --data=%s, and copy the folder to the machine",
                                ATTACHED_MAX, mount->source);
                        return;
                }
                container_scan(container, bytes);
                finding = find_password(container->project, mount, *file, bytes, n_bytes);
                if (finding)
                        node_fault(
                                document, mount->node,
                                "%s: mount that file by itself, use --data=%s, or let it into the folder with --plain=%s",
                                finding, mount->source, *file);
                add_file(container, mount, relocate(document, COMPOSE_ATTACHED, *file), bytes,
                         n_bytes);
        }
        mount_attached(container, *mount, relocate(document, COMPOSE_ATTACHED, mount->source));
}

/* --- configuration or data? --- */

static void ask_for_choice(Container *container, const Mount *mount) {
        node_fault(
                container->document, mount->node,
                "%s exists and is mounted writable: use --attach=%s if it is configuration, or --data=%s if the service writes to it",
                mount->source, mount->source, mount->source);
}

static void attach_file(Container *container, const Mount *mount) {
        Document *document = container->document;
        size_t n_bytes;
        const char *bytes = document_read(document, mount->node,
                                          document_path(document, mount->source), &n_bytes);

        if (!bytes)
                node_fault(document, mount->node, "use --data=%s, and copy it to the machine",
                           mount->source);
        else if (streq(mount->source, ".env") && document->request->options->var_files.n_items > 0)
                node_fault(
                        document, mount->node,
                        "--var-file stands in for .env, but this would mount .env itself: mount the other file, in an override file");
        else
                paths_attach_content(container, mount, bytes, n_bytes);
}

static void translate_relative(Container *container, const Mount *mount) {
        Project *project = container->project;
        Document *document = container->document;
        const char *path = mount->source;
        const char *on_machine = relocate(
                document, document_format(document, "/srv/%s", project->name), path);
        const PathKind kind = document->request->system->kind(document_path(document, path));
        const size_t n_attach = match_flag(project, &project->options->attached_paths, path);
        const size_t n_data = match_flag(project, &project->options->data_paths, path);
        const bool may_be_data = n_attach == 0 && is_written(project, path);
        _cleanup_(strlist_done) StrList files = { 0 };

        if (kind != PATH_ABSENT)
                find_files(document, path, &files);

        if (*path == '~' || (n_data > 0 && n_data >= n_attach) ||
            (files.n_items == 0 && (may_be_data || kind == PATH_FOLDER))) {
                /* Existing data must have been copied, or the service would begin empty. */
                if (files.n_items > 0)
                        node_note(
                                document, mount->node,
                                "copy %s to %s on the machine: the service does not start without it",
                                path, on_machine);
                mount_from_machine(container, mount, on_machine, files.n_items > 0);
        } else if (kind == PATH_ABSENT) {
                node_fault(
                        document, mount->node,
                        "%s does not exist: create it, or use --data=%s for a folder on the machine",
                        path, path);
        } else if (may_be_data) {
                ask_for_choice(container, mount);
        } else if (kind != PATH_FOLDER) {
                attach_file(container, mount);
        } else {
                attach_folder(container, mount, &files);
        }
}

void paths_translate(Container *container, const Mount *mount) {
        (*mount->source == '/' ? translate_absolute : translate_relative)(container, mount);
}
