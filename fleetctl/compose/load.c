/* SPDX-License-Identifier: Apache-2.0 */

/* Finds and reads the files of a project: .env, the Compose file, and those that override it. */

#include "fleetctl/compose/document.h"
#include "fleetctl/folder/env-file.h"
#include "fleetctl/folder/source.h"
#include "lib/base/collections/foreach.h"

enum { N_NAMES = 4 };

/* In the order in which Compose looks for them. */
static const char *const usual_names[N_NAMES] = { "compose.yaml", "compose.yml",
                                                  "docker-compose.yml", "docker-compose.yaml" };
static const char *const override_names[N_NAMES] = { "compose.override.yml",
                                                     "compose.override.yaml",
                                                     "docker-compose.override.yml",
                                                     "docker-compose.override.yaml" };

const char *document_path(Document *document, const char *path) {
        if (*path == '/')
                return path;
        return document_keep(
                document, source_join(document->folder, path + (begins_with(path, "./") ? 2 : 0)));
}

const char *document_read(Document *document, const Node *place, const char *path,
                          size_t *ret_n_bytes) {
        char *text = NULL;
        int r;

        if (!document_grow(document, place, sizeof(Node)))
                return NULL;
        r = document->request->system->read(path, &text, ret_n_bytes);
        check_oom(r);
        if (r == -EFBIG)
                node_fault(document, place, "%s is larger than 1 MiB, the most that fleet reads",
                           path);
        else if (r == -ENOENT)
                node_fault(document, place, "%s does not exist: create it, or correct the path",
                           path);
        else if (r == -EMEDIUMTYPE)
                node_fault(document, place, "%s is not a regular file", path);
        else if (r < 0)
                node_fault(document, place, "cannot read %s: %s", path, strerror(-r));
        if (r < 0)
                return NULL;
        (void)document_keep(document, text);
        return document_grow(document, place, *ret_n_bytes) ? text : NULL;
}

void document_read_variables(Document *document, const Node *place, const char *path, Node *map) {
        _cleanup_(env_file_done) EnvFile file = { 0 };
        size_t n_bytes;
        const char *text = document_read(document, place, path, &n_bytes);
        Diag diag = { 0 };

        if (!text)
                return;
        if (env_file_parse(path, text, n_bytes, &file, &diag) < 0) {
                node_fault(document, NULL, "%s", diag.message);
                return;
        }
        if (map->n_children + file.n_entries > DOCUMENT_MAX_ENTRIES) {
                node_fault(document, place, "%s: more than %d variables, the most that fleet reads",
                           path, DOCUMENT_MAX_ENTRIES);
                return;
        }
        if (!document_grow(document, place, file.n_entries * sizeof(Node)))
                return;
        FOREACH_IN_ARRAY (EnvEntry, entry, file.entries, file.n_entries) {
                Node *node = node_new(document, NODE_TEXT,
                                      &(Node){ .path = path, .line = entry->line });

                node->is_read = true;
                node->key = document_keep(document, TAKE(entry->name));
                node->text = document_keep(document, TAKE(entry->pattern));
                node_interpolate(document, node, map);
                node_report(document, node);
                if (!node->text)
                        node->text = document_variable(document, node->key, NULL);
                if (node->text)
                        node_put(map, node);
        }
}

/* The first of these files that the project's folder has, or NULL. */
static const char *find_file(Document *document, const char *const names[N_NAMES]) {
        const char *found = NULL;

        for (size_t i = 0; i < N_NAMES; i++) {
                const char *path = document_path(document, names[i]);

                if (document->request->system->kind(path) == PATH_ABSENT)
                        continue;
                if (found)
                        node_note(document, NULL, "%s is not read, since there is %s", path, found);
                else
                        found = path;
        }
        return found;
}

static bool load_file(Document *document, const char *path) {
        size_t n_bytes;
        const char *text = document_read(document, NULL, path, &n_bytes);
        const Node *parts = text ? document_parse(document, path, text, n_bytes) : NULL;

        FOREACH_CHILD (part, parts) {
                node_interpolate(document, part, NULL);
                if (node_expect(document, part, NODE_MAP))
                        document_merge(document, part);
        }
        return parts && document_grow(document, NULL, 0);
}

static void load_variables(Document *document) {
        const StrList *paths = &document->request->options->var_files;
        const char *usual = document_path(document, ".env");

        document->variables = node_new(document, NODE_MAP, &(Node){ .path = usual });
        if (paths->n_items == 0 && document->request->system->kind(usual) == PATH_FILE)
                document_read_variables(document, NULL, usual, document->variables);
        for (size_t i = 0; i < paths->n_items; i++)
                document_read_variables(document, NULL, paths->items[i], document->variables);
}

/* Sets the project's folder. Returns the first Compose file, or NULL. */
static const char *find_project(Document *document) {
        const char *path = document->request->paths.items[0], *slash = strrchr(path, '/');

        if (document->request->system->kind(path) != PATH_FOLDER) {
                document->folder =
                        slash ? document_format(document, "%.*s", (int)(slash - path), path) : ".";
                return path;
        }
        document->folder = path;
        path = find_file(document, usual_names);
        if (!path)
                node_fault(document, NULL,
                           "%s has no compose.yaml or docker-compose.yml: name the file",
                           document->folder);
        return path;
}

/* Compose defines this variable itself. */
static void add_project_name(Document *document) {
        Node *node = node_new(document, NODE_TEXT, document->root);

        node->key = "COMPOSE_PROJECT_NAME";
        node->text = document->request->project;
        if (!node_find(document->variables, node->key))
                node_append(document->variables, node);
}

bool document_load(Document *document) {
        const StrList *paths = &document->request->paths;
        const char *first = find_project(document), *override;
        bool is_usual, is_complete;

        if (!first)
                return false;
        document->root = node_new(document, NODE_MAP, &(Node){ .path = first, .line = 1 });
        load_variables(document);
        add_project_name(document);
        is_usual = paths->n_items == 1 && streq_any(basename(first), usual_names, N_NAMES);
        if (is_usual && !STREQ_ANY(document_variable(document, "COMPOSE_FILE", NULL) ?: "", "",
                                   basename(first)))
                node_fault(
                        document, NULL,
                        "fleet does not follow COMPOSE_FILE: name its files on the command line, or do without them by --var=COMPOSE_FILE=");

        override = find_file(document, override_names);
        is_complete = load_file(document, first);
        for (size_t i = 1; i < paths->n_items; i++) {
                is_complete &= load_file(document, paths->items[i]);
                if (override && streq(basename(override), basename(paths->items[i])))
                        override = NULL;
        }
        if (override && is_usual) {
                node_note(document, NULL, "%s is read, too", override);
                is_complete &= load_file(document, override);
        } else if (override) {
                node_note(document, NULL,
                          "%s is not read: name it on the command line if it applies", override);
        }
        return is_complete;
}
