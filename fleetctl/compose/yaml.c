/* SPDX-License-Identifier: Apache-2.0 */

/* Builds the tree from libyaml's events, so that the limits apply while the input is still being read.
 * An alias becomes a copy. An anchor counts only once its node is complete, so no node holds itself. */

#include <yaml.h>

#include "fleetctl/compose/document.h"

typedef struct Anchor {
        const char *name;
        const Node *node;
} Anchor;

typedef struct Parser {
        Document *document;
        yaml_parser_t yaml;
        yaml_event_t event; /* the current one */
        Node place;         /* its file and line */
        Anchor *anchors;    /* owned */
        size_t n_anchors;
} Parser;

static bool advance(Parser *parser) {
        yaml_event_delete(&parser->event);
        if (yaml_parser_parse(&parser->yaml, &parser->event)) {
                parser->place.line = (unsigned)parser->event.start_mark.line + 1;
                return true;
        }
        if (parser->yaml.error == YAML_MEMORY_ERROR)
                out_of_memory();
        parser->place.line = (unsigned)parser->yaml.problem_mark.line + 1;
        if (parser->yaml.error == YAML_READER_ERROR)
                node_fault(parser->document, NULL, "%s: byte %zu: %s: save the file as UTF-8 text",
                           parser->place.path, parser->yaml.problem_offset, parser->yaml.problem);
        else
                node_fault(parser->document, &parser->place, "this is not valid YAML: %s",
                           parser->yaml.problem);
        return false;
}

static bool is_within_limit(Parser *parser, size_t n, size_t limit, const char *what) {
        if (n > limit)
                node_fault(parser->document, &parser->place,
                           "more than %zu %s, the most that fleet reads", limit, what);
        return n <= limit;
}

static bool has_room(Parser *parser, size_t depth, size_t n_text_bytes) {
        return is_within_limit(parser, depth, DOCUMENT_MAX_DEPTH, "levels of nesting") &&
               document_grow(parser->document, &parser->place, sizeof(Node) + n_text_bytes);
}

static Node *copy_node(Parser *parser, const Node *node, size_t depth) {
        Node *copy;

        if (!has_room(parser, depth, strlen(node->text ?: "") + strlen(node->key ?: "")))
                return NULL;
        copy = node_new(parser->document, node->kind, node);
        copy->text = node->text;
        copy->is_plain = node->is_plain;
        copy->merge = node->merge;
        FOREACH_CHILD (child, node) {
                Node *child_copy = copy_node(parser, child, depth + 1);

                if (!child_copy)
                        return NULL;
                child_copy->key = child->key;
                node_append(copy, child_copy);
        }
        return copy;
}

static Node *read_alias(Parser *parser, size_t depth) {
        const char *name = (const char *)parser->event.data.alias.anchor;

        for (size_t i = parser->n_anchors; i > 0; i--)
                if (streq(parser->anchors[i - 1].name, name))
                        return copy_node(parser, parser->anchors[i - 1].node, depth);
        node_fault(
                parser->document, &parser->place,
                "this alias has no complete anchor before it; a text that begins with \"*\" needs quotes");
        return NULL;
}

static bool read_scalar(Parser *parser, Node *node) {
        const char *text = (const char *)parser->event.data.scalar.value;
        const char *tag = (const char *)parser->event.data.scalar.tag;

        if (strlen(text) != parser->event.data.scalar.length) {
                node_fault(parser->document, node, "a value cannot hold a NUL byte");
                return false;
        }
        node->is_plain = parser->event.data.scalar.style == YAML_PLAIN_SCALAR_STYLE &&
                         !streq_optional(tag, YAML_STR_TAG);
        if (node->is_plain && STREQ_ANY(text, "", "~", "null", "Null", "NULL"))
                node->kind = NODE_NULL;
        else
                node->text = document_keep(parser->document, xstrdup(text));
        return document_grow(parser->document, node, strlen(text));
}

static Node *read_node(Parser *parser, size_t depth);

static bool add_child(Parser *parser, Node *parent, Node *child) {
        if (!child)
                return false;
        node_append(parent, child);
        return is_within_limit(parser, parent->n_children, DOCUMENT_MAX_ENTRIES, "entries");
}

static bool read_list(Parser *parser, Node *list, size_t depth) {
        while (advance(parser)) {
                if (parser->event.type == YAML_SEQUENCE_END_EVENT)
                        return true;
                if (!add_child(parser, list, read_node(parser, depth + 1)))
                        break;
        }
        return false;
}

/* Applies "<<": the mapping's own keys win, and then those of earlier sources. */
static bool inherit(Parser *parser, Node *map, const Node *source, size_t depth) {
        if (source->kind != NODE_MAP && source->kind != NODE_LIST) {
                node_fault(parser->document, source, "write a mapping here, or a list of them");
                return false;
        }
        FOREACH_CHILD (child, source) {
                if (source->kind == NODE_LIST) {
                        if (!inherit(parser, map, child, depth))
                                return false;
                } else if (!node_find(map, child->key)) {
                        if (!add_child(parser, map, copy_node(parser, child, depth + 1)))
                                return false;
                        map->last->key = child->key;
                }
        }
        return true;
}

static bool read_map(Parser *parser, Node *map, size_t depth) {
        while (advance(parser)) {
                Node *key, *value;

                if (parser->event.type == YAML_MAPPING_END_EVENT) {
                        value = node_find(map, "<<");
                        node_remove(map, "<<");
                        return !value || inherit(parser, map, value, depth);
                }
                key = read_node(parser, depth + 1);
                if (!key || !advance(parser) || !(value = read_node(parser, depth + 1)))
                        break;
                if (!key->text) {
                        node_fault(
                                parser->document, key,
                                "a key must be text; a value that begins with \"{\" needs quotes");
                        break;
                }
                value->key = key->text;
                value->line = key->line;
                if (node_find(map, value->key))
                        node_fault(parser->document, value, "this key is given twice: remove one");
                else if (!add_child(parser, map, value))
                        break;
        }
        return false;
}

static void apply_tag(Parser *parser, Node *node, const char *tag) {
        if (streq(tag, "!reset"))
                node->merge = NODE_RESETS;
        else if (streq(tag, "!override"))
                node->merge = NODE_OVERRIDES;
        else if (!STREQ_ANY(tag, YAML_STR_TAG, YAML_INT_TAG, YAML_FLOAT_TAG, YAML_BOOL_TAG,
                            YAML_NULL_TAG, YAML_SEQ_TAG, YAML_MAP_TAG, "tag:yaml.org,2002:merge"))
                node_fault(
                        parser->document, node,
                        "fleet does not know this tag; a text that begins with \"!\" needs quotes");
}

/* Reads the node that begins with the current event, and stops at its last event. */
static Node *read_node(Parser *parser, size_t depth) {
        const yaml_event_t *event = &parser->event;
        const char *anchor;
        bool is_complete;
        Node *node;

        if (event->type == YAML_ALIAS_EVENT)
                return read_alias(parser, depth);
        if (!has_room(parser, depth, 0))
                return NULL;

        /* The events of scalars, lists and mappings all begin with these two members. */
        anchor = document_keep(parser->document,
                               xstrdup_optional((const char *)event->data.scalar.anchor));
        node = node_new(parser->document, NODE_TEXT, &parser->place);
        if (event->data.scalar.tag)
                apply_tag(parser, node, (const char *)event->data.scalar.tag);

        if (event->type == YAML_SCALAR_EVENT) {
                is_complete = read_scalar(parser, node);
        } else if (event->type == YAML_SEQUENCE_START_EVENT) {
                node->kind = NODE_LIST;
                is_complete = read_list(parser, node, depth);
        } else {
                node->kind = NODE_MAP;
                is_complete = read_map(parser, node, depth);
        }
        if (!is_complete)
                return NULL;
        if (anchor)
                *XARRAY_APPEND(parser->anchors, parser->n_anchors) = (Anchor){ anchor, node };
        return is_within_limit(parser, parser->n_anchors, DOCUMENT_MAX_ENTRIES, "anchors") ? node
                                                                                           : NULL;
}

static Node *read_stream(Parser *parser) {
        Node *documents = node_new(parser->document, NODE_LIST, &parser->place);

        while (advance(parser)) {
                if (parser->event.type == YAML_STREAM_END_EVENT)
                        return documents;
                if (parser->event.type == YAML_DOCUMENT_START_EVENT &&
                    !(advance(parser) && add_child(parser, documents, read_node(parser, 0))))
                        break;
        }
        return NULL;
}

Node *document_parse(Document *document, const char *path, const char *text, size_t n_bytes) {
        Parser parser = { document, .place = { .path = path, .line = 1 } };
        Node *documents;

        if (!yaml_parser_initialize(&parser.yaml))
                out_of_memory();
        yaml_parser_set_input_string(&parser.yaml, (const unsigned char *)text, n_bytes);
        documents = read_stream(&parser);
        yaml_event_delete(&parser.event);
        yaml_parser_delete(&parser.yaml);
        free(parser.anchors);
        return documents;
}
