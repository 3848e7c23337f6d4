/* SPDX-License-Identifier: Apache-2.0 */

/* A line is WHO ROLE, with an optional comment. The syntax is strict, because a line that is misread
 * may be the one that revokes a key. */

#include "api/access.h"

#include <stdio.h>

#include "lib/base/buf.h"
#include "lib/base/collections/array.h"
#include "lib/base/collections/foreach.h"
#include "lib/base/config-text.h"

struct AccessRule {
        HttpPeerKind kind;
        bool is_group; /* `name` is a group, or a certificate's organisation */
        Role role;
        char *name; /* owned; empty for anonymous clients */
};

static const char blanks[] = " \t";

/* Parsing */

static bool skip(char **text, const char *word) {
        if (!begins_with(*text, word))
                return false;
        *text += strlen(word);
        return true;
}

/* Takes a bare or quoted name from the start of `*text`, and advances past the blank after it. */
static int parse_name(char **text, char **ret_name, Diag *diag) {
        bool is_quoted = skip(text, "\"");
        char *name = *text, *end = name + strcspn(name, is_quoted ? "\"" : " \t\"',*");

        *text = end;
        if (is_quoted && !skip(text, "\""))
                return diag_set(diag, -EINVAL, "the quote is not closed");
        if (end == name || (**text && !skip(text, " ") && !skip(text, "\t")))
                return diag_set(
                        diag, -EINVAL,
                        "write one name, without patterns; one with blanks or signs goes in double quotes");
        *end = '\0';
        *ret_name = name;
        return 0;
}

static int parse_role(char *text, Role *ret_role, Diag *diag) {
        text += strspn(text, blanks);
        for (Role role = 0; role < _ROLE_MAX; role++) {
                char *rest = text;

                if (!role_is_limited(role) && skip(&rest, role_to_string(role)) &&
                    (!*rest || rest[strspn(rest, blanks)] == '#')) {
                        *ret_role = role;
                        return 0;
                }
        }
        return diag_set(diag, -EINVAL,
                        "the name must be followed by one role: none, view, operate or admin");
}

static int access_add(Access *access, AccessRule rule, const char *name) {
        if (ARRAY_RESERVE(access->rules, access->n_rules + 1) < 0)
                return -ENOMEM;

        rule.name = strdup(name ? name : "");
        if (!rule.name)
                return -ENOMEM;
        access->rules[access->n_rules++] = rule;
        return 0;
}

static int parse_rule(char *line, unsigned, void *userdata, Diag *diag) {
        AccessRule rule = { .kind = HTTP_PEER_ANONYMOUS };
        char *name = NULL;
        int r = 0;

        if (skip(&line, "cert:"))
                rule.kind = HTTP_PEER_CERT;
        else if (skip(&line, "user:"))
                rule.kind = HTTP_PEER_USER;
        else if (!skip(&line, "anonymous") || strcspn(line, blanks) > 0)
                return diag_set(
                        diag, -EINVAL,
                        "a line begins with cert:NAME, cert:@ORGANISATION, user:NAME, user:@GROUP or anonymous");

        if (rule.kind != HTTP_PEER_ANONYMOUS) {
                rule.is_group = skip(&line, "@");
                r = parse_name(&line, &name, diag);
        }
        if (r == 0)
                r = parse_role(line, &rule.role, diag);
        return r < 0 ? r : access_add(userdata, rule, name);
}

static int compare_rules(const void *left, const void *right) {
        const AccessRule *a = left, *b = right;

        if (a->kind != b->kind)
                return a->kind < b->kind ? -1 : 1;
        if (a->is_group != b->is_group)
                return b->is_group ? -1 : 1;
        if (a->role != b->role)
                return a->role < b->role ? -1 : 1;
        return strcmp(a->name, b->name);
}

int access_parse(Access *ret_access, const char *path, char *text, size_t n_bytes, Diag *diag) {
        Access access = { 0 };
        int r = config_text_lines(path, text, n_bytes, parse_rule, &access, diag);

        if (r < 0) {
                access_done(&access);
                return r;
        }
        ARRAY_SORT(access.rules, access.n_rules, compare_rules);
        *ret_access = access;
        return 0;
}

void access_done(Access *access) {
        for (size_t i = 0; i < access->n_rules; i++)
                free(access->rules[i].name);
        free(access->rules);
        *access = (Access){ 0 };
}

/* Deciding */

static const char *kind_to_string(HttpPeerKind kind) {
        if (kind == HTTP_PEER_UNKNOWN || kind == HTTP_PEER_ANONYMOUS)
                return "anonymous";
        return kind == HTTP_PEER_CERT ? "cert:" : "user:";
}

int access_hash(const Access *access, char ret_hash[static UNIT_HASH_BYTES]) {
        _cleanup_(buf_done) Buf text = buf_make(SIZE_MAX / 2);

        FOREACH_IN_ARRAY (const AccessRule, rule, access->rules, access->n_rules)
                if (buf_printf(&text, "%s%s\"%s\" %s\n", kind_to_string(rule->kind),
                               rule->is_group ? "@" : "", rule->name,
                               role_to_string(rule->role)) < 0)
                        return -ENOMEM;
        unit_text_hash(text.data ? text.data : "", text.n_bytes, ret_hash);
        return 0;
}

static bool rule_matches(const AccessRule *rule, const HttpPeer *peer) {
        if (rule->kind != peer->kind)
                return false;
        if (rule->is_group)
                return strlist_has(&peer->groups, rule->name);
        return rule->kind == HTTP_PEER_ANONYMOUS || streq(rule->name, peer->name);
}

Role access_role_with_keys(const Access *access, const KeyTable *keys, const HttpPeer *peer) {
        Role role = ROLE_NONE;

        if (peer->kind == HTTP_PEER_UNKNOWN)
                return ROLE_NONE;
        if (peer->kind == HTTP_PEER_CERT) {
                const KnownKey *key = key_table_find(keys, peer->fingerprint);

                if (access->is_broken || key_table_refusal(keys, peer->fingerprint))
                        return ROLE_NONE;
                role = key ? key->role : ROLE_NONE;
        } else if (peer->kind == HTTP_PEER_OWNER || access->is_open)
                return ROLE_ADMIN;

        FOREACH_IN_ARRAY (const AccessRule, rule, access->rules, access->n_rules) {
                if (!rule_matches(rule, peer))
                        continue;
                if (rule->role == ROLE_NONE)
                        return ROLE_NONE;
                role = rule->role > role ? rule->role : role;
        }
        return role;
}

const char *access_user(const HttpPeer *peer, char ret_text[static ACCESS_USER_BYTES]) {
        const char *kind = kind_to_string(peer->kind);

        if (peer->kind != HTTP_PEER_OWNER && peer->kind != HTTP_PEER_UID)
                (void)snprintf(ret_text, ACCESS_USER_BYTES, "%s%s", kind,
                               peer->name ? peer->name : "");
        else if (peer->uid == 0)
                (void)snprintf(ret_text, ACCESS_USER_BYTES, "%sroot", kind);
        else
                (void)snprintf(ret_text, ACCESS_USER_BYTES, "%s%u", kind, (unsigned)peer->uid);
        return ret_text;
}
