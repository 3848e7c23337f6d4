/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The files of a Compose project as one tree: parsed, interpolated and merged.
 *
 * A fault never stops the work, so that all are reported at once: a function that finds one notes it,
 * and returns NULL or a default. Whoever looks a key up marks it as read, and node_report() refuses the
 * keys that nobody has read. So no key can be dropped by oversight. */

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/compose/compose.h"

/* Sets of characters. */
#define DIGITS       "0123456789"
#define LOWER_CASE   "abcdefghijklmnopqrstuvwxyz"
#define UPPER_CASE   "ABCDEFGHIJKLMNOPQRSTUVWXYZ"
#define ALPHANUMERIC DIGITS LOWER_CASE UPPER_CASE

enum {
        DOCUMENT_MAX_DEPTH = 32,     /* of YAML's collections, and of ${A:-${B}} */
        DOCUMENT_MAX_ENTRIES = 2000, /* of one list, mapping or env file; and anchors of a file */
        DOCUMENT_MAX_MIB = 16,       /* of the tree, with aliases and variables expanded */
        DOCUMENT_MAX_MESSAGES = 500, /* faults, and notes */
};

/* What a node holds. */
typedef enum NodeKind { NODE_NULL, NODE_TEXT, NODE_LIST, NODE_MAP } NodeKind;

/* What a node of an override file does to the one before: by default, !override, or !reset. */
typedef enum NodeMerge { NODE_MERGES, NODE_OVERRIDES, NODE_RESETS } NodeMerge;

/* A variable that was substituted in a text. */
typedef struct Substitution {
        struct Substitution *next;
        const char *name, *value;
        size_t offset; /* of the value in the text */
        bool is_inner; /* it stands in another one's default, and `offset` means nothing */
        bool is_unset; /* it has neither a value nor a default */
} Substitution;

/* A value, with its key. All pointers belong to the Document. */
typedef struct Node {
        NodeKind kind;
        NodeMerge merge;
        struct Node *parent, *first, *last, *next;
        size_t n_children;
        const char *key;  /* NULL unless the parent is a mapping */
        const char *text; /* NULL unless it is NODE_TEXT */
        Substitution *substitutions;
        const char *error; /* of the interpolation; it counts only if the node is used */
        const char *path;
        unsigned line;
        bool is_plain;   /* the text has no quotes and no variable, so it may be a number */
        bool is_read;    /* the translation knows its key */
        bool is_skipped; /* it and its children are dealt with: left out, or refused */
} Node;

/* Set `request` and `result`, and zero the rest. */
typedef struct Document {
        const ComposeRequest *request;
        ComposeResult *result;
        const char *folder; /* of the first file; relative paths begin there */
        Node *root;
        Node *variables; /* a mapping, from .env */
        void **blocks;   /* owned: the memory of all nodes and texts */
        size_t n_blocks;
        size_t n_bytes; /* counts towards DOCUMENT_MAX_MIB */
} Document;

/* Loop over the children of a node, which may be NULL. */
#define FOREACH_CHILD(child, node) for (Node *child = node_first(node); child; child = child->next)
static inline Node *node_first(const Node *node) {
        return node ? node->first : NULL;
}

/* Does the text have one or more of these characters, and no others? */
static inline bool text_consists_of(const char *text, const char *characters) {
        return *text && !text[strspn(text, characters)];
}

/* --- node.c. A node that is only looked at may be NULL, for an absent key. */

/* Free all nodes and texts. */
void document_done(Document *document);

/* Take ownership of memory from malloc(3), and return it. */
void *document_keep(Document *document, void *block);

/* Format a text that the document owns. */
#define document_format(document, ...) ((char *)document_keep(document, xformat(__VA_ARGS__)))

/* Count bytes towards DOCUMENT_MAX_MIB. Returns false, with a fault, once that is exceeded. */
bool document_grow(Document *document, const Node *place, size_t n_bytes);

/* Add a fault or a note, after the node's file, line and keys. */
void node_fault(Document *document, const Node *node, const char *format, ...)
        __attribute__((format(printf, 3, 4)));
void node_note(Document *document, const Node *node, const char *format, ...)
        __attribute__((format(printf, 3, 4)));

/* Make a node with the file and line of `place`. */
Node *node_new(Document *document, NodeKind kind, const Node *place);

/* Make `child` the last one of `parent`. */
void node_append(Node *parent, Node *child);

/* Remove the child with this key from a mapping, if it has one. */
void node_remove(Node *map, const char *key);

/* As node_append(), in place of a child with the same key. */
void node_put(Node *map, Node *child);

/* The child with this key, or NULL. It is not marked as read. */
Node *node_find(const Node *map, const char *key);

/* As node_find(), but marks it as read, and returns NULL for a null. */
Node *node_get(const Node *map, const char *key);

/* Return the node if it is of this kind. Otherwise return NULL, with a fault unless it is null. */
Node *node_expect(Document *document, Node *node, NodeKind kind);

/* As node_expect(), for a mapping whose keys the user chooses. They are all marked as read. */
Node *node_entries(Document *document, Node *node);

/* The node's text, or NULL as with node_expect(). */
const char *node_text(Document *document, Node *node);

/* The node's boolean; `fallback` if there is none. */
bool node_boolean(Document *document, Node *node, bool fallback);

/* A whole number from 0 to 999999; `fallback` if there is none. */
unsigned node_count(Document *document, Node *node, unsigned fallback);

/* A duration such as "1m30s", rounded up; `fallback_s` if there is none. */
unsigned node_seconds(Document *document, Node *node, unsigned fallback_s);

/* The mode of a file, in octal; NULL if there is none. */
const char *node_mode(Document *document, Node *node);

/* Leave the node out, with a note that gives the reason; NULL if it has no effect in Compose either. */
void node_ignore(Document *document, Node *node, const char *reason);

/* Leave the node out, with a fault. */
void node_refuse(Document *document, Node *node, const char *advice);

/* Report unknown keys, failed interpolations and unset variables in all that was not skipped. */
void node_report(Document *document, const Node *node);

/* --- yaml.c */

/* Parse a file, with its aliases and merge keys. Returns the list of its documents, or NULL. */
Node *document_parse(Document *document, const char *path, const char *text, size_t n_bytes);

/* --- interpolate.c */

/* The value of a variable, or NULL: from --var, the environment, .env, or else the mapping `local`. */
const char *document_variable(Document *document, const char *name, const Node *local);

/* Substitute the variables in the node and its children. `local` is as above, and may be NULL. */
void node_interpolate(Document *document, Node *node, const Node *local);

/* --- merge.c */

/* Give the keys of a file that have several forms a single one, and merge it into `document->root`. */
void document_merge(Document *document, Node *file);

/* --- load.c */

/* Read the request's files. Returns false if there is no complete tree. */
bool document_load(Document *document);

/* Resolve a path that the Compose file names. */
const char *document_path(Document *document, const char *path);

/* Read a file that `place` names. Returns its content, with a NUL after it, or NULL. */
const char *document_read(Document *document, const Node *place, const char *path,
                          size_t *ret_n_bytes);

/* Put the variables of an env file into the mapping. */
void document_read_variables(Document *document, const Node *place, const char *path, Node *map);
