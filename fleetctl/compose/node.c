/* SPDX-License-Identifier: Apache-2.0 */

/* The tree of a document: its memory, typed access to its values, and messages about them. */

#include "fleetctl/compose/document.h"
#include "fleetctl/print/text.h"
#include "lib/base/number.h"

void document_done(Document *document) {
        for (size_t i = 0; i < document->n_blocks; i++)
                free(document->blocks[i]);
        free(document->blocks);
}

void *document_keep(Document *document, void *block) {
        *XARRAY_APPEND(document->blocks, document->n_blocks) = block;
        return block;
}

bool document_grow(Document *document, const Node *place, size_t n_bytes) {
        if (document->n_bytes >> 20 >= DOCUMENT_MAX_MIB)
                return false;
        document->n_bytes += n_bytes;
        if (document->n_bytes >> 20 < DOCUMENT_MAX_MIB)
                return true;
        node_fault(
                document, place,
                "with its aliases, variables and files, the project is larger than %d MiB: split it",
                DOCUMENT_MAX_MIB);
        return false;
}

/* --- messages --- */

/* Appends "services.web.ports". */
static void append_keys(Buf *out, const Node *node) {
        if (node->parent)
                append_keys(out, node->parent);
        if (node->key)
                xbuf_printf(out, "%s%.100s", out->n_bytes > 0 ? "." : "", node->key);
}

__attribute__((format(printf, 3, 0))) static void add_message(StrList *list, const Node *node,
                                                              const char *format, va_list args) {
        _cleanup_(buf_done) Buf keys = xbuf_make(), line = xbuf_make(), safe = xbuf_make();
        char text[1024];

        if (list->n_items == DOCUMENT_MAX_MESSAGES)
                xstrlist_addf(list, "Only %d of the messages are shown", DOCUMENT_MAX_MESSAGES);
        if (list->n_items > DOCUMENT_MAX_MESSAGES)
                return;
        (void)vsnprintf(text, sizeof(text), format, args);
        if (node) {
                xbuf_printf(&line, "%s:%u: ", node->path, node->line);
                append_keys(&keys, node);
        }
        if (keys.n_bytes > 0)
                xbuf_printf(&line, "%s: ", keys.data);
        xbuf_append_string(&line, text);
        text_append(&safe, line.data, line.n_bytes, "");
        xstrlist_add_once(list, safe.data);
}

void node_fault(Document *document, const Node *node, const char *format, ...) {
        va_list args;

        va_start(args, format);
        add_message(&document->result->faults, node, format, args);
        va_end(args);
}

void node_note(Document *document, const Node *node, const char *format, ...) {
        va_list args;

        va_start(args, format);
        add_message(&document->result->notes, node, format, args);
        va_end(args);
}

void node_ignore(Document *document, Node *node, const char *reason) {
        if (!node)
                return;
        node->is_skipped = true;
        if (reason)
                node_note(document, node, "left out: %s", reason);
}

void node_refuse(Document *document, Node *node, const char *advice) {
        if (!node)
                return;
        node->is_skipped = true;
        node_fault(document, node, "%s", node->error ?: advice);
}

void node_report(Document *document, const Node *node) {
        if (node->is_skipped)
                return;
        if (node->key && !node->is_read) {
                if (!begins_with(node->key, "x-"))
                        node_fault(
                                document, node,
                                "fleet does not know this key: correct it, or remove it and put its equivalent into a drop-in");
                return;
        }
        if (node->error)
                node_fault(document, node, "%s", node->error);
        for (const Substitution *use = node->substitutions; use; use = use->next)
                if (use->is_unset)
                        node_fault(
                                document, NULL,
                                "%s is not set: set it in .env or with --var; if it is meant to be empty, use --var=%s=",
                                use->name, use->name);
        FOREACH_CHILD (child, node)
                node_report(document, child);
}

/* --- the tree --- */

Node *node_new(Document *document, NodeKind kind, const Node *place) {
        Node *node = document_keep(document, xmalloc(sizeof(*node)));

        *node = (Node){ .kind = kind, .path = place->path, .line = place->line };
        return node;
}

void node_append(Node *parent, Node *child) {
        child->parent = parent;
        child->next = NULL;
        *(parent->last ? &parent->last->next : &parent->first) = child;
        parent->last = child;
        parent->n_children++;
}

void node_remove(Node *map, const char *key) {
        Node *previous = NULL;

        FOREACH_CHILD (child, map) {
                if (streq(child->key, key)) {
                        *(previous ? &previous->next : &map->first) = child->next;
                        if (map->last == child)
                                map->last = previous;
                        map->n_children--;
                        return;
                }
                previous = child;
        }
}

void node_put(Node *map, Node *child) {
        node_remove(map, child->key);
        node_append(map, child);
}

Node *node_find(const Node *map, const char *key) {
        FOREACH_CHILD (child, map)
                if (streq_optional(child->key, key))
                        return child;
        return NULL;
}

Node *node_get(const Node *map, const char *key) {
        Node *child = node_find(map, key);

        if (!child)
                return NULL;
        child->is_read = true;
        return child->kind == NODE_NULL ? NULL : child;
}

/* --- values --- */

Node *node_expect(Document *document, Node *node, NodeKind kind) {
        static const char *const advice[] = {
                [NODE_TEXT] = "write a single value here; one with \": \" needs quotes",
                [NODE_LIST] = "write a list here",
                [NODE_MAP] = "write a mapping here, with lines such as KEY: VALUE",
        };

        if (!node || node->kind == NODE_NULL)
                return NULL;
        if (node->kind == kind && !node->error)
                return node;
        node_refuse(document, node, advice[kind]);
        return NULL;
}

Node *node_entries(Document *document, Node *node) {
        node = node_expect(document, node, NODE_MAP);
        FOREACH_CHILD (child, node)
                child->is_read = true;
        return node;
}

const char *node_text(Document *document, Node *node) {
        return node_expect(document, node, NODE_TEXT) ? node->text : NULL;
}

bool node_boolean(Document *document, Node *node, bool fallback) {
        const char *text = node_text(document, node);

        if (!text)
                return fallback;
        if (boolean_parse(text) < 0)
                node_refuse(document, node, "write true or false");
        return boolean_parse(text) > 0;
}

unsigned node_count(Document *document, Node *node, unsigned fallback) {
        const char *text = node_text(document, node);
        uint64_t count = fallback;

        if (text && number_parse_within(text, 0, 999999, &count) < 0)
                node_refuse(document, node, "write a whole number, up to 999999");
        return (unsigned)count;
}

unsigned node_seconds(Document *document, Node *node, unsigned fallback_s) {
        static const struct {
                const char *name;
                double length_s;
        } units[] = { { "ns", 1e-9 }, { "us", 1e-6 }, { "ms", 1e-3 },
                      { "s", 1 },     { "m", 60 },    { "h", 3600 } };
        const char *text = node_text(document, node);
        double total_s = 0;

        if (!text)
                return fallback_s;
        if (streq(text, "0"))
                return 0;
        for (size_t n_digits; (n_digits = strspn(text, DIGITS ".")) > 0;) {
                size_t i = 0;

                while (i < ELEMENTSOF(units) && !begins_with(text + n_digits, units[i].name))
                        i++;
                if (i == ELEMENTSOF(units))
                        break;
                total_s += strtod(text, NULL) * units[i].length_s;
                text += n_digits + strlen(units[i].name);
                if (!*text && total_s < 1e8)
                        return (unsigned)(total_s + 0.999);
        }
        node_refuse(document, node, "write a duration such as 30s or 1m30s");
        return fallback_s;
}

const char *node_mode(Document *document, Node *node) {
        const char *text = node_text(document, node);
        unsigned long mode;
        char *end;

        if (!text)
                return NULL;
        /* Without quotes or a leading zero, YAML reads a decimal number. */
        mode = strtoul(text + (begins_with(text, "0o") ? 2 : 0), &end,
                       node->is_plain && *text != '0' ? 10 : 8);
        if (!*text || *end || mode > 07777)
                node_refuse(document, node, "write a mode such as 0440");
        return document_format(document, "%04lo", mode);
}
