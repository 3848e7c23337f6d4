/* SPDX-License-Identifier: Apache-2.0 */

/* Compose's secrets and configs: files whose content the top level declares. */

#include "fleetctl/compose/project.h"

/* Returns NULL after a fault. */
static const char *read_content(Document *document, const Node *declaration, size_t *ret_n_bytes) {
        const char *path = node_text(document, node_get(declaration, "file"));
        const char *variable = node_text(document, node_get(declaration, "environment"));
        const char *content = node_text(document, node_get(declaration, "content"));

        if (path)
                return document_read(document, declaration, document_path(document, path),
                                     ret_n_bytes);
        if (variable)
                content = document_variable(document, variable, NULL);
        if (!content) {
                node_fault(document, declaration,
                           "it has no content: name a file, or a variable that is set");
                return NULL;
        }
        *ret_n_bytes = strlen(content);
        return document_grow(document, declaration, *ret_n_bytes) ? content : NULL;
}

/* Returns the settings of Secret= for uid, gid and mode. Compose ignores those for a file. */
static const char *read_ownership(Document *document, const Node *entry, const Node *declaration) {
        Node *uid = node_get(entry, "uid"), *gid = node_get(entry, "gid"),
             *mode = node_get(entry, "mode");

        if (!uid && !gid && !mode)
                return "";
        if (node_find(declaration, "file")) {
                node_note(document, entry,
                          "uid, gid and mode have no effect on a file, as in Compose");
                return "";
        }
        return document_format(document, ",uid=%u,gid=%u,mode=%s", node_count(document, uid, 0),
                               node_count(document, gid, 0), node_mode(document, mode) ?: "0444");
}

static const char *source_of(Document *document, Node *entry) {
        return node_text(document, node_get(entry, "source") ?: entry) ?: "";
}

static const char *target_of(Document *document, Node *entry) {
        return node_text(document, node_get(entry, "target")) ?: source_of(document, entry);
}

static bool is_secret_config(Project *project, const Node *declaration) {
        const Node *content = node_find(declaration, "content");

        return node_find(declaration, "environment") ||
               (content && content->text &&
                passwords_find(project, content, NULL, content->text, PASSWORD_POSSIBLE,
                               &(Password){ 0 }));
}

static void translate_entry(Container *container, const char *section, Node *entry) {
        Project *project = container->project;
        Document *document = container->document;
        Node *declaration = project_use(project, section, source_of(document, entry), entry);
        const char *target = target_of(document, entry),
                   *ownership = read_ownership(document, entry, declaration);
        const bool is_config = streq(section, "configs");
        const char *secret, *content;
        size_t n_bytes;

        if (!declaration)
                return;
        if (is_config)
                target = paths_simplify(document, document_format(document, "/%s", target));
        (void)secrets_target(document, entry, target);

        secret = project_external_name(project, declaration);
        if (secret) {
                node_note(document, declaration,
                          "the cluster must have it: run 'fleetctl secret set %s'", secret);
        } else if (!(content = read_content(document, declaration, &n_bytes))) {
                return;
        } else if (is_config && !*ownership && !is_secret_config(project, declaration)) {
                const Mount mount = {
                        entry,  "bind", document_format(document, "%s.config", declaration->key),
                        target, "",     .is_read_only = true
                };

                paths_attach_content(container, &mount, content, n_bytes);
                return;
        } else {
                secret = secrets_add(container, declaration, declaration->key, content, n_bytes);
                if (!is_config && strlen(content) == n_bytes)
                        passwords_note_content(project, declaration, content);
        }
        container_add(container, IN_CONTAINER, "Secret=%s,target=%s%s", secret, target, ownership);
}

static void translate_section(Container *container, const char *section) {
        Document *document = container->document;

        FOREACH_CHILD (entry,
                       node_expect(document, node_get(container->node, section), NODE_LIST)) {
                const char *target = target_of(document, entry);

                /* Of several with one target, the last counts. */
                for (Node *later = entry->next; later && !entry->is_skipped; later = later->next)
                        entry->is_skipped = streq(target, target_of(document, later));
                if (!entry->is_skipped)
                        translate_entry(container, section, entry);
        }
}

void configs_translate(Container *container) {
        translate_section(container, "secrets");
        translate_section(container, "configs");
}
