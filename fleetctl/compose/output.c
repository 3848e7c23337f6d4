/* SPDX-License-Identifier: Apache-2.0 */

/* Collects the lines and files that the steps of the translation write. */

#include "fleetctl/compose/project.h"
#include "lib/unit/options/endpoint.h"

static void items_free(ComposeItem *items, size_t n_items) {
        FOREACH_IN_ARRAY (ComposeItem, item, items, n_items) {
                free(item->name);
                free(item->origin);
                buf_done(&item->content);
        }
        free(items);
}

void compose_result_done(ComposeResult *result) {
        items_free(result->files, result->n_files);
        items_free(result->secrets, result->n_secrets);
        strlist_done(&result->faults);
        strlist_done(&result->notes);
        strlist_done(&result->data);
        strlist_done(&result->copied);
        strlist_done(&result->literal);
        *result = (ComposeResult){ 0 };
}

const ComposeItem *compose_item_find(const ComposeItem *items, size_t n_items, const char *name) {
        FOREACH_IN_ARRAY (const ComposeItem, item, items, n_items)
                if (streq(item->name, name))
                        return item;
        return NULL;
}

void container_add(Container *container, Section section, const char *format, ...) {
        _cleanup_(freep) char *line = NULL;
        va_list args;

        va_start(args, format);
        line = xvformat(format, args);
        va_end(args);
        if (document_grow(container->document, container->node, sizeof(Node) + strlen(line)))
                xstrlist_add_once(&container->lines[section], line);
}

const char *container_file(const Container *container) {
        return document_format(container->document, "%s%s.container", container->name,
                               container->n_replicas > 1 ? "@" : "");
}

void container_scan(Container *container, const char *text) {
        container->uses_names |= strstr(text, "." ENDPOINT_DOMAIN) != NULL;
}

Container *project_find(const Project *project, const char *service) {
        FOREACH_IN_ARRAY (Container, container, project->containers, project->n_containers)
                if (streq(container->node->key, service))
                        return container;
        return NULL;
}

bool project_check_key(Project *project, Node *node) {
        if (text_consists_of(node->key, ALPHANUMERIC "-_.") && strlen(node->key) <= 100)
                return true;
        node_refuse(project->document, node, "a name has up to 100 letters, digits and \"-_.\"");
        return false;
}

Node *project_use(Project *project, const char *section, const char *name, const Node *place) {
        Node *node = node_find(node_find(project->document->root, section), name);

        if (!node) {
                node_fault(project->document, place,
                           "%.100s is not declared: add it to the top-level \"%s\"", name, section);
                return NULL;
        }
        node->is_skipped = false;
        if (!project_check_key(project, node))
                return NULL;
        return node->kind == NODE_NULL ? node : node_expect(project->document, node, NODE_MAP);
}

const char *project_external_name(Project *project, Node *declaration) {
        Document *document = project->document;
        Node *external = node_get(declaration, "external");
        Node *name = node_get(external, "name") ?: node_get(declaration, "name");
        const char *text = node_text(document, name) ?: declaration->key;

        if (!external || (external->kind != NODE_MAP && !node_boolean(document, external, false)))
                return NULL;
        declaration->is_skipped = true; /* the other keys say how to create it */
        if (text_consists_of(text, ALPHANUMERIC "-_.") && strspn(text, ALPHANUMERIC) > 0)
                return text;
        node_fault(document, declaration,
                   "a name has letters, digits and \"-_.\", and begins with a letter or digit");
        return declaration->key;
}

void project_add_file(Project *project, const char *name, const char *bytes, size_t n_bytes) {
        ComposeResult *result = project->document->result;
        const ComposeItem *other = compose_item_find(result->files, result->n_files, name);
        Buf content = xbuf_make();

        if (other) {
                if (other->content.n_bytes != n_bytes ||
                    (n_bytes > 0 && memcmp(other->content.data, bytes, n_bytes) != 0))
                        node_fault(
                                project->document, NULL,
                                "two different files would be called %s: rename the source of one",
                                name);
                return;
        }
        xbuf_append(&content, bytes, n_bytes);
        *XARRAY_APPEND(result->files, result->n_files) = (ComposeItem){ xstrdup(name), content };
}

void project_add_unit(Project *project, const char *name, const char *const *headings,
                      const StrList *lines, size_t n_sections) {
        _cleanup_(buf_done) Buf text = xbuf_make();

        xbuf_append_string(&text, COMPOSE_HEADER);
        for (size_t i = 0; i < n_sections; i++) {
                if (lines[i].n_items > 0)
                        xbuf_printf(&text, "\n[%s]\n", headings[i]);
                FOREACH_IN_ARRAY (char *, line, lines[i].items, lines[i].n_items)
                        xbuf_printf(&text, "%s\n", *line);
        }
        project_add_file(project, name, text.data, text.n_bytes);
}
