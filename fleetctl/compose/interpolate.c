/* SPDX-License-Identifier: Apache-2.0 */

/* $NAME, ${NAME}, and ${NAME-TEXT} with "-", "+" or "?", each also after a colon. A node remembers its
 * variables, because tags and passwords are recognised by them. */

#include "fleetctl/compose/document.h"

typedef struct Expansion {
        Document *document;
        Node *node;
        const Node *local;
        Substitution **tail; /* the end of the node's list */
} Expansion;

const char *document_variable(Document *document, const char *name, const Node *local) {
        const StrList *given = &document->request->options->vars;
        const Node *entry;
        const char *value;

        for (size_t i = given->n_items; i > 0; i--)
                if (begins_with(given->items[i - 1], name) &&
                    given->items[i - 1][strlen(name)] == '=')
                        return given->items[i - 1] + strlen(name) + 1;
        value = document->request->system->variable(name);
        if (value) {
                node_note(document, NULL, "%s is taken from this shell's environment", name);
                return value;
        }
        entry = node_find(document->variables, name) ?: node_find(local, name);
        return entry ? entry->text : NULL;
}

static size_t name_bytes(const char *text) {
        return strspn(text, DIGITS) > 0 ? 0 : strspn(text, ALPHANUMERIC "_");
}

/* The brace that closes the one at `text`; if they do not pair up, the last closing one; or NULL. */
static const char *find_closing_brace(const char *text) {
        const char *last = NULL;
        size_t n_open = 0;

        for (; *text; text++) {
                n_open += *text == '{';
                if (*text != '}')
                        continue;
                last = text;
                if (--n_open == 0)
                        break;
        }
        return last;
}

static const char *fail_syntax(Expansion *expansion) {
        expansion->node->error =
                "write a variable as ${NAME} or ${NAME:-DEFAULT}, and a dollar sign as $$";
        return "";
}

static const char *expand(Expansion *expansion, const char *text, size_t depth);

/* `rule` is what follows the name in the braces. Returns NULL for an unset variable without one. */
static const char *evaluate(Expansion *expansion, const char *name, const char *rule,
                            size_t depth) {
        const char *value = document_variable(expansion->document, name, expansion->local);
        const bool is_set = value && (*value || *rule != ':');

        if (!*rule)
                return value;
        rule += *rule == ':';
        switch (*rule) {
        case '-':
                return is_set ? value : expand(expansion, rule + 1, depth + 1);
        case '+':
                return is_set ? expand(expansion, rule + 1, depth + 1) : "";
        case '?':
                if (!is_set)
                        expansion->node->error = document_format(
                                expansion->document,
                                "%s needs a value (%.200s): set it in .env, or with --var", name,
                                rule[1] ? rule + 1 : "it is required");
                return value ?: "";
        default:
                return fail_syntax(expansion);
        }
}

/* Appends the value of the variable whose "$" precedes `text`. Returns the rest of the text. */
static const char *substitute(Expansion *expansion, const char *text, size_t depth, Buf *out) {
        Document *document = expansion->document;
        const bool has_braces = *text == '{';
        const char *name = text + has_braces, *name_end = name + name_bytes(name);
        const char *end = has_braces ? find_closing_brace(text) : name_end, *value;
        _cleanup_(freep) char *rule = NULL;
        Substitution *use;

        if (!end || name == name_end)
                return fail_syntax(expansion);
        name = document_keep(document, xstrndup(name, (size_t)(name_end - name)));
        rule = xstrndup(name_end, (size_t)(end - name_end));
        value = evaluate(expansion, name, rule, depth);

        use = document_keep(document, xmalloc(sizeof(*use)));
        *use = (Substitution){ .name = name,
                               .value = value ?: "",
                               .offset = out->n_bytes,
                               .is_inner = depth > 0,
                               .is_unset = !value };
        if (!document_grow(document, expansion->node, sizeof(Node) + strlen(use->value)))
                return "";
        *expansion->tail = use;
        expansion->tail = &use->next;
        xbuf_append_string(out, use->value);
        return end + has_braces;
}

static const char *expand(Expansion *expansion, const char *text, size_t depth) {
        Buf out = xbuf_make();

        if (depth > DOCUMENT_MAX_DEPTH) {
                expansion->node->error = document_format(
                        expansion->document,
                        "more than %d levels of nesting, the most that fleet reads",
                        DOCUMENT_MAX_DEPTH);
                return "";
        }
        while (*text) {
                if (*text == '$' && (text[1] == '{' || name_bytes(text + 1) > 0)) {
                        text = substitute(expansion, text + 1, depth, &out);
                } else {
                        xbuf_append(&out, text, 1);
                        text += begins_with(text, "$$") ? 2 : 1;
                }
        }
        return document_keep(expansion->document, xbuf_take_string(&out));
}

void node_interpolate(Document *document, Node *node, const Node *local) {
        if (node->text && strchr(node->text, '$')) {
                Expansion expansion = { document, node, local, &node->substitutions };

                node->text = expand(&expansion, node->text, 0);
                node->is_plain = false;
        }
        FOREACH_CHILD (child, node)
                node_interpolate(document, child, local);
}
