/* SPDX-License-Identifier: Apache-2.0 */

/* Merges an override file by Compose's rules: mappings by key, lists by appending, the rest by
 * replacing. Of several mounts with one target, the translation takes the last. */

#include "fleetctl/compose/document.h"

/* Empties the node, and returns the chain of its former children. */
static Node *take_children(Node *node) {
        node->last = NULL;
        node->n_children = 0;
        return TAKE(node->first);
}

/* Turns ["A=1", "B"] into {A: "1", B: null}. */
static void list_to_map(Document *document, Node *node) {
        node->kind = NODE_MAP;
        for (Node *item = take_children(node), *next; item; item = next) {
                const char *end;

                next = item->next;
                if (!item->text) {
                        node_fault(
                                document, item,
                                "write NAME=VALUE or NAME in this list; a value with \": \" needs quotes");
                        continue;
                }
                end = strchrnul(item->text, '=');
                item->key = document_keep(document,
                                          xstrndup(item->text, (size_t)(end - item->text)));
                item->text = *end ? end + 1 : NULL;
                item->kind = *end ? NODE_TEXT : NODE_NULL;
                item->is_plain = false;
                node_put(node, item);
        }
}

static void text_to_list(Document *document, Node *node) {
        Node *item = node_new(document, NODE_TEXT, node);

        item->text = TAKE(node->text);
        item->error = TAKE(node->error);
        item->substitutions = TAKE(node->substitutions);
        node->kind = NODE_LIST;
        node_append(node, item);
}

/* Turns ["A=1", "A:2"] and {A: 1} into {A: [1, 2]}, so that an override adds addresses to a name. */
static void group_hosts(Document *document, Node *node) {
        if (node->kind == NODE_MAP) {
                FOREACH_CHILD (host, node)
                        if (host->kind == NODE_TEXT)
                                text_to_list(document, host);
                return;
        }
        node->kind = NODE_MAP;
        for (Node *item = take_children(node), *next; item; item = next) {
                char *address = document_format(document, "%s", item->text ?: "");
                const char *name = strsep(&address, "=:");
                Node *host = node_find(node, name);

                next = item->next;
                if (!host) {
                        host = node_new(document, NODE_LIST, item);
                        host->key = name;
                        node_append(node, host);
                }
                if (item->text)
                        item->text = address ?: "";
                node_append(host, item);
        }
}

/* `object` is a service, a network or a volume. */
static void normalize(Document *document, const Node *object) {
        FOREACH_CHILD (node, object) {
                if (node->kind == NODE_LIST &&
                    STREQ_ANY(node->key, "annotations", "depends_on", "environment", "labels",
                              "networks", "sysctls"))
                        list_to_map(document, node);
                if (node->kind == NODE_TEXT &&
                    STREQ_ANY(node->key, "dns", "dns_search", "env_file", "tmpfs"))
                        text_to_list(document, node);
                if (streq_optional(node->key, "extra_hosts") &&
                    (node->kind == NODE_LIST || node->kind == NODE_MAP))
                        group_hosts(document, node);
        }
}

static void merge(Document *document, Node *base, Node *other);

static void merge_entry(Document *document, Node *map, Node *entry) {
        Node *former = node_find(map, entry->key);
        const bool replaces = !former || entry->merge == NODE_OVERRIDES ||
                              streq_optional(map->key, "environment") ||
                              (former->kind != NODE_MAP &&
                               STREQ_ANY(entry->key, "command", "entrypoint", "test"));

        if (entry->merge == NODE_RESETS) {
                node_remove(map, entry->key);
        } else if (entry->kind == NODE_MAP || entry->kind == NODE_LIST) {
                /* Even a new collection is merged, into an empty one, since it may hold a !reset. */
                if (replaces || former->kind != entry->kind) {
                        former = node_new(document, entry->kind, entry);
                        former->key = entry->key;
                        node_put(map, former);
                }
                merge(document, former, entry);
        } else if (replaces || entry->kind == NODE_TEXT) {
                node_put(map, entry);
        }
}

/* Both are lists, or both mappings. */
static void merge(Document *document, Node *base, Node *other) {
        for (Node *child = take_children(other), *next; child; child = next) {
                next = child->next;
                if (base->n_children >= DOCUMENT_MAX_ENTRIES) {
                        node_fault(document, base,
                                   "more than %d entries, the most that fleet reads",
                                   DOCUMENT_MAX_ENTRIES);
                        return;
                }
                if (base->kind == NODE_MAP)
                        merge_entry(document, base, child);
                else if (child->merge != NODE_RESETS)
                        node_append(base, child);
        }
}

void document_merge(Document *document, Node *file) {
        FOREACH_CHILD (section, file)
                if (STREQ_ANY(section->key, "services", "networks", "volumes"))
                        FOREACH_CHILD (object, section)
                                normalize(document, object);
        merge(document, document->root, file);
}
