/* SPDX-License-Identifier: Apache-2.0 */

/* Makes secrets of passwords. A name comes from a place where the password stands, and never from the
 * value. It is "PROJECT.NAME", and a project's name has no dot, so two projects share no secret. */

#include <ctype.h>

#include "fleetctl/client/secrets.h"
#include "fleetctl/compose/project.h"
#include "lib/unit/options/secret.h"

static const char *make_name(const Project *project, const char *name, unsigned attempt) {
        Document *document = project->document;
        char *full;

        if (attempt == 1)
                full = document_format(document, "%s.%.200s", project->name, name);
        else
                full = document_format(document, "%s.%.200s-%u", project->name, name, attempt);
        for (char *c = full; *c; c++)
                *c = strchr(ALPHANUMERIC ".", *c) ? (char)tolower(*c) : '-';
        return full;
}

bool secrets_is_former(const Project *project, const char *name) {
        const StrList *former = &project->document->request->former.secrets;

        return former->n_items > 0 && strlist_has(former, make_name(project, name, 1));
}

const char *secrets_add(Container *container, const Node *place, const char *name,
                        const char *bytes, size_t n_bytes) {
        Document *document = container->document;
        ComposeResult *result = document->result;
        const char *full = make_name(container->project, name, 1);
        const ComposeItem *other;
        Buf value = xbuf_make();

        if (n_bytes == 0 || n_bytes > SECRET_VALUE_MAX_BYTES) {
                node_fault(
                        document, place,
                        "this would be a secret, which must have 1 to %d bytes: use --plain if it has no password",
                        SECRET_VALUE_MAX_BYTES);
                return full;
        }
        if (result->n_secrets == PROJECT_MAX_SECRETS) {
                node_fault(document, NULL, "more than %d passwords, the most that fleet imports",
                           PROJECT_MAX_SECRETS);
                return full;
        }
        for (unsigned attempt = 2;
             (other = compose_item_find(result->secrets, result->n_secrets, full)); attempt++) {
                if (other->content.n_bytes == n_bytes &&
                    memcmp(other->content.data, bytes, n_bytes) == 0)
                        return full;
                if (!document_grow(document, place, sizeof(Node)))
                        return full;
                full = make_name(container->project, name, attempt);
        }
        if (!secret_name_is_valid(full))
                node_fault(
                        document, place,
                        "the name of its secret would have more than %d characters: shorten the name of the set",
                        SECRET_NAME_MAX_BYTES);
        xbuf_append(&value, bytes, n_bytes);
        *XARRAY_APPEND(result->secrets, result->n_secrets) =
                (ComposeItem){ xstrdup(full), value, xformat("%s:%u", place->path, place->line) };
        return full;
}

/* systemd inserts a value as it is. An escaped copy would be a second secret, and the two could not be
 * changed together. */
static void check_for_json(Document *document, const Node *node, const char *value) {
        for (const char *c = value; *c; c++)
                if ((unsigned char)*c < ' ' || strchr("\"\\", *c)) {
                        node_fault(
                                document, node,
                                "a password in a check or entrypoint cannot have backslashes, double quotes or control characters: choose another, or put it into \"environment\" and let a shell read it as \"$$NAME\"");
                        return;
                }
}

/* Gives the password to the service that runs podman, and returns the name of its variable there. */
static const char *add_service_variable(Container *container, const Node *node, Password password) {
        const char *secret = secrets_add(container, node, password.name, password.value,
                                         strlen(password.value));
        char *variable = document_format(container->document, "SECRET%s",
                                         secret + strlen(container->project->name));

        for (char *c = variable; *c; c++)
                *c = isalnum(*c) ? (char)toupper(*c) : '_';
        container_add(container, IN_FLEET, "Secret=%s,type=env,target=%s", secret, variable);
        return variable;
}

/* Names a password that only its place in a command or check has given away. */
static const char *name_by_place(Container *container, const Node *node, const Password *password) {
        Document *document = container->document;
        const char *name = document_format(document, "%s.%s", container->node->key,
                                           node->key ?: node->parent->key);

        /* Numbers alone would swap the stored values when a command gains a password. */
        if (password->label && *password->label)
                name = document_format(document, "%s.%.30s", name, password->label);
        return passwords_share_name(container->project, name, password->value);
}

const char *secrets_quote(Container *container, const Node *node, const char *previous,
                          const char *text, Quoting quoting) {
        _cleanup_(buf_done) Buf out = xbuf_make();
        Password password;

        container_scan(container, text);
        for (const char *at; (at = passwords_find(container->project, node, TAKE(previous), text,
                                                  PASSWORD_POSSIBLE, &password));) {
                quote_append(&out, text, (size_t)(at - text), quoting);
                text = at + strlen(password.value);
                password.name = password.name ?: name_by_place(container, node, &password);
                passwords_note(container->project, password);
                if (quoting == QUOTE_JSON)
                        check_for_json(container->document, node, password.value);
                xbuf_printf(&out, "${%s}", add_service_variable(container, node, password));
        }
        quote_append(&out, text, strlen(text), quoting);
        passwords_review_text(container->project, node, out.data ?: "");
        return quote_finish(container->document, out.data ?: "", quoting);
}

const char *secrets_label(Project *project, Node *entry) {
        Document *document = project->document;
        const char *pair = document_format(document, "%s=%s", entry->key,
                                           environment_value(document, entry) ?: "");

        if (!strlist_has(&project->options->plain_names, entry->key) &&
            passwords_find(project, entry, NULL, pair, PASSWORD_POSSIBLE, &(Password){ 0 }))
                node_fault(
                        document, entry,
                        "this may have a password, and podman writes labels to the journal: remove the label, or use --plain=%s if everybody may read it",
                        entry->key);
        else
                passwords_review_text(project, entry, pair);
        return quote_word(document, pair);
}

const char *secrets_bare_text(Project *project, Node *node) {
        const char *text = node_text(project->document, node);

        if (!text || !*text)
                return NULL;
        if (passwords_find(project, node, NULL, text, PASSWORD_RECOGNISED, &(Password){ 0 }))
                node_fault(
                        project->document, node,
                        "this has a password, which cannot be a secret here: keep it in a file on the machine, or let it into the folder with --plain=NAME");
        passwords_review_text(project, node, text);
        return quote_bare(project->document, node, text);
}

const char *secrets_target(Document *document, const Node *place, const char *path) {
        if (!text_consists_of(path, ALPHANUMERIC "-_.+@/") ||
            strlen(path) > SECRET_TARGET_MAX_BYTES)
                node_fault(
                        document, place,
                        "the path of a secret has up to %d letters, digits and \"-_.+@/\": choose another target",
                        SECRET_TARGET_MAX_BYTES);
        return path;
}
