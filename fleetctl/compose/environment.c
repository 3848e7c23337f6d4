/* SPDX-License-Identifier: Apache-2.0 */

/* environment and env_file. The files are resolved here, because podman reads another syntax. */

#include <math.h>
#include <stdio.h>

#include "fleetctl/compose/project.h"

/* The shortest spelling that gives the same number, with an exponent where Compose writes one. */
static const char *spell_real(Document *document, double number) {
        char text[32];
        int n_decimals = -1, exponent;

        do
                (void)snprintf(text, sizeof(text), "%.*e", ++n_decimals, number);
        while (n_decimals < 16 && strtod(text, NULL) != number);
        exponent = (int)strtol(strchr(text, 'e') + 1, NULL, 10);
        if (exponent < -4 || exponent >= 6)
                return document_format(document, "%s", text);
        return document_format(document, "%.*f", n_decimals > exponent ? n_decimals - exponent : 0,
                               number);
}

/* Returns the text itself if YAML does not take it for a number. */
static const char *spell_number(Document *document, const char *text) {
        _cleanup_(freep) char *bare = xcalloc(strlen(text) + 1, 1);
        unsigned long long whole;
        const char *digits;
        double real;
        char *end = bare;
        int base = 0;

        for (const char *c = text; *c; c++)
                if (*c != '_')
                        *end++ = *c;
        digits = bare + (*bare == '-' || *bare == '+');
        if (*text == '_' || strspn(digits, DIGITS ".") == 0)
                return text;
        if ((begins_with(digits, "0o") || begins_with(digits, "0b")) &&
            strspn(digits + 2, DIGITS) > 0) {
                base = digits[1] == 'o' ? 8 : 2;
                digits += 2;
        }
        errno = 0;
        whole = strtoull(digits, &end, base);
        if (!*end && errno == 0)
                return document_format(document, "%s%llu", *bare == '-' && whole > 0 ? "-" : "",
                                       whole);
        real = strtod(bare, &end);
        return !*end && isfinite(real) && text_consists_of(bare, DIGITS "+-.eE")
                       ? spell_real(document, real)
                       : text;
}

const char *environment_value(Document *document, Node *node) {
        const char *text = node_text(document, node), *number;

        if (!text || !node->is_plain)
                return text;
        if (STREQ_ANY(text, "True", "TRUE", "False", "FALSE"))
                return *text == 'T' ? "true" : "false";
        number = spell_number(document, text);
        if (!streq(number, text))
                node_note(
                        document, node,
                        "this is read as a number and respelt, as in Compose: quote it to keep its digits");
        return number;
}

static void read_file(Container *container, Node *entry) {
        Document *document = container->document;
        const char *path = node_text(document, node_get(entry, "path") ?: entry);
        const bool is_required = node_boolean(document, node_get(entry, "required"), true);
        const StrList *replacements = &document->request->options->var_files;

        if (!path)
                return;
        if (streq(paths_simplify(document, path), ".env") && replacements->n_items > 0) {
                FOREACH_IN_ARRAY (char *, other, replacements->items, replacements->n_items)
                        document_read_variables(document, entry, *other, container->environment);
                return;
        }
        path = document_path(document, path);
        if (is_required || document->request->system->kind(path) != PATH_ABSENT)
                document_read_variables(document, entry, path, container->environment);
}

void environment_read(Container *container) {
        Document *document = container->document;

        container->environment = node_new(document, NODE_MAP, container->node);
        FOREACH_CHILD (entry,
                       node_expect(document, node_get(container->node, "env_file"), NODE_LIST))
                read_file(container, entry);
        FOREACH_CHILD (entry, node_entries(document, node_get(container->node, "environment"))) {
                Node *variable = node_new(document, NODE_TEXT, entry);

                variable->key = entry->key;
                variable->substitutions = entry->substitutions;
                variable->text = environment_value(document, entry)
                                         ?: document_variable(document, entry->key, NULL);
                if (variable->text && document_grow(document, entry, strlen(variable->text)))
                        node_put(container->environment, variable);
                else
                        node_remove(container->environment, entry->key);
        }
}

static bool is_utf8(const char *text) {
        for (size_t n_bytes; (n_bytes = utf8_sequence_bytes(text, 4)) > 0;)
                text += n_bytes;
        return !*text;
}

static const char *make_line(Container *container, const Node *variable) {
        Document *document = container->document;
        const char *secret = passwords_name_variable(container, variable);

        container_scan(container, variable->text);
        if (!*variable->key || strpbrk(variable->key, "= \t\n"))
                node_fault(document, variable,
                           "the name of a variable cannot be empty, or have blanks or \"=\"");
        if (!secret) {
                passwords_review_variable(container, variable);
                if (!is_utf8(variable->text))
                        node_fault(document, variable,
                                   "the value is not UTF-8: save the file as that");
                return document_format(
                        document, "Environment=%s",
                        quote_word(document, document_format(document, "%s=%s", variable->key,
                                                             variable->text)));
        }
        if (!text_consists_of(variable->key, ALPHANUMERIC "_.-") ||
            strchr(DIGITS ".-", *variable->key))
                node_fault(
                        document, variable,
                        "a secret's variable has letters, digits and \"_.-\", and begins with a letter: rename it, or use --plain");
        container->has_secret_variables = true;
        return document_format(
                document, "Secret=%s,type=env,target=%s",
                secrets_add(container, variable, secret, variable->text, strlen(variable->text)),
                variable->key);
}

void environment_translate(Container *container) {
        _cleanup_(strlist_done) StrList lines = { 0 };

        FOREACH_CHILD (variable, container->environment)
                xstrlist_add(&lines, make_line(container, variable));
        /* Sorted, so that a new order in the Compose file restarts nothing. */
        strlist_sort(&lines);
        for (size_t i = 0; i < lines.n_items; i++)
                container_add(container, IN_CONTAINER, "%s", lines.items[i]);
}
