/* SPDX-License-Identifier: Apache-2.0 */

/* A Compose file does not mark its passwords. They are recognised by the name of their variable or
 * flag, by their place in a URL, and by being equal to one that was recognised elsewhere. No rule
 * finds all, so a value that was kept out of the Compose file counts as one unless it is plainly a
 * setting. --secret and --plain correct that. */

#include <ctype.h>

#include "fleetctl/compose/project.h"
#include "lib/base/system/file.h"

enum { VALUE_START_BYTES = 32 }; /* enough to tell a password from a path or a boolean */
enum { RANDOM_MIN_BYTES = 10, RANDOM_MIN_CHANGES = 4, REVIEW_MAX_LINES = 10 };
enum { DISTINCTIVE_LETTERS = 12, DISTINCTIVE_MIXED = 8 }; /* the least lengths */
enum { NUMBER_MAX_DIGITS = 5 };                           /* of a setting, such as a port */

static bool ends_with(const char *text, const char *end) {
        return strlen(text) >= strlen(end) && streq(text + strlen(text) - strlen(end), end);
}

static bool is_password_word(const char *word) {
        static const char *const endings[] = { "password", "passwords", "passwd",     "passphrase",
                                               "pass",     "pwd",       "secret",     "secrets",
                                               "token",    "tokens",    "key",        "keys",
                                               "salt",     "pepper",    "credentials" };

        for (size_t i = 0; i < ELEMENTSOF(endings); i++)
                if (ends_with(word, endings[i]))
                        return !STREQ_ANY(word, "bypass", "compass", "valkey", "monkey", "misskey");
        return STREQ_ANY(word, "pw", "psk", "masterauth");
}

/* DB_PASSWORD and SECRET_KEY_BASE are, but PASSWORD_FILE and TOKEN_TTL only describe one. */
static bool is_password_name(const char *name) {
        _cleanup_(freep) char *copy = xstrdup(name);
        bool is_password = false;

        for (char *c = copy; *c; c++)
                *c = (char)tolower((unsigned char)*c);
        if (streq(name, "PWD") || ends_with(copy, "public_key"))
                return false;
        if (ends_with(copy, "erlang_cookie"))
                return true;
        for (char *rest = copy, *word; (word = strsep(&rest, "-_." DIGITS));)
                if (is_password_word(word))
                        is_password = true;
                else if (
                        text_has_word(
                                "file path dir directory location url uri endpoint host port name user username id type length size ttl timeout expiry expiration lifetime algorithm method plugin policy prefix header enabled",
                                word))
                        is_password = false;
        return is_password;
}

static bool is_password(const Project *project, const char *name, const char *value) {
        if (!*value || strlist_has(&project->options->plain_names, name))
                return false;
        if (strlist_has(&project->options->secret_names, name))
                return true;
        return boolean_parse(value) < 0 && !begins_with(value, "/run/secrets/") &&
               is_password_name(name);
}

/* A shell in the container expands $NAME, ${NAME} and $(COMMAND), so these hold no password. */
static bool is_reference(const char *text) {
        return *text == '$' && strspn(text + 1, UPPER_CASE "{(") > 0;
}

/* Is there a long word that changes often between digits and letters, or to capitals? */
static bool has_random_word(const char *text) {
        for (size_t n_bytes; *(text += strcspn(text, ALPHANUMERIC)); text += n_bytes) {
                size_t n_changes = 0;

                n_bytes = strspn(text, ALPHANUMERIC "+!#&*");
                for (size_t i = 1; i < n_bytes; i++)
                        if (!isdigit(text[i]) != !isdigit(text[i - 1]) ||
                            (isupper(text[i]) && islower(text[i - 1])))
                                n_changes++;
                if (n_bytes >= RANDOM_MIN_BYTES && n_changes >= RANDOM_MIN_CHANGES)
                        return true;
        }
        return false;
}

/* Does a value follow the name of a password? Any syntax counts, such as XML or "requirepass VALUE". */
static bool has_named_value(const char *text) {
        while (*(text += strcspn(text, ALPHANUMERIC))) {
                _cleanup_(freep) char *name = xstrndup(text, strspn(text, ALPHANUMERIC "-_."));
                _cleanup_(freep) char *value = NULL;
                const char *word = name;

                text += strlen(name);
                text += strspn(text, " \t\"'=:>],");
                value = xstrndup(text, VALUE_START_BYTES);
                value[strcspn(value, " \t\r\"';,<")] = '\0';
                if (!*value || *value == '/' || is_reference(value) || boolean_parse(value) >= 0)
                        continue;
                for (char *c = name; *c; c++) {
                        *c = (char)tolower(*c);
                        if (!isalnum(*c) && c[1])
                                word = c + 1;
                }
                if (STREQ_ANY(name, "proxy_pass", "fastcgi_pass", "uwsgi_pass"))
                        continue;
                if (is_password_name(name) ||
                    text_has_word(
                            "auth authorization bearer cookie cred credential creds hash identified jwt license login passcode pin psw pswd seed webhook",
                            word))
                        return true;
        }
        return false;
}

/* Does the name or the value look like that of a password, although no rule says so? */
static bool is_suspect(const char *name, const char *value) {
        _cleanup_(freep) char *line = xformat("%s=%s", name, value);

        return has_random_word(value) || has_named_value(line);
}

/* Without a path or a query, which may be a token. */
static bool is_site(const char *value) {
        const char *host = strstr(value, "://");

        return begins_with(value, "http") && host &&
               text_consists_of(host + strlen("://"), ALPHANUMERIC "-.:");
}

static bool is_setting(const char *name, const char *value) {
        _cleanup_(freep) char *word = xstrdup(strrchr(name, '_') ? strrchr(name, '_') + 1 : name);

        for (char *c = word; *c; c++)
                *c = (char)tolower((unsigned char)*c);
        if (is_suspect(name, value))
                return false;
        return boolean_parse(value) >= 0 || is_site(value) || begins_with(value, "/run/secrets/") ||
               (text_consists_of(value, DIGITS) && strlen(value) <= NUMBER_MAX_DIGITS) ||
               text_has_word(
                       "backend database db dir directory domain driver email env file folder format from home host hostname hosts interval lang language level limit locale location loglevel mode name path port protocol region scheme size tag timeout timezone title type tz user username version",
                       word);
}

/* For a value from an env file, the shell or --var, where people keep what must stay out of git. */
static bool is_private(const Project *project, const char *name, const char *value) {
        return *value && !strlist_has(&project->options->plain_names, name) &&
               !is_setting(name, value);
}

/* Is it the variable's own value, and not a default in the Compose file? */
static bool is_supplied(const Project *project, const Substitution *use) {
        return streq_optional(document_variable(project->document, use->name, NULL), use->value);
}

static bool is_in_compose_file(const Container *container, const Node *variable) {
        const Node *written = node_find(node_find(container->node, "environment"), variable->key);

        return written && written->text;
}

/* --- the passwords of the project --- */

/* A password such as "postgres" may also name a user or a host. Making those its secret would change
 * them at its next rotation, so only a distinctive one is taken out wherever it appears. */
static bool is_distinctive(const char *value) {
        return strlen(value) >= DISTINCTIVE_LETTERS ||
               (strlen(value) >= DISTINCTIVE_MIXED && !text_consists_of(value, LOWER_CASE "-_./"));
}

/* Any other one counts only as a word of its own, or right after a flag, as in "mysql -pVALUE". */
static bool occurs_in(const char *bytes, size_t n_bytes, const char *value) {
        static const char word[] = ALPHANUMERIC "-_.";
        const char *const end = bytes + n_bytes;
        const size_t n_value = strlen(value);

        for (const char *at = bytes; (at = memmem(at, (size_t)(end - at), value, n_value)); at++) {
                const bool begins = at == bytes || !memchr(word, at[-1], strlen(word)) ||
                                    (at - bytes >= 2 && at[-2] == '-' && isalpha(at[-1]) &&
                                     (at - bytes == 2 || !isalnum(at[-3])));

                if (is_distinctive(value) ||
                    (begins && (at + n_value == end || !memchr(word, at[n_value], strlen(word)))))
                        return true;
        }
        return false;
}

static Password *find_value(const Project *project, const char *value) {
        FOREACH_IN_ARRAY (Password, password, project->passwords, project->n_passwords)
                if (streq(password->value, value))
                        return password;
        return NULL;
}

/* A value keeps its first name, unless the cluster already knows it by another. */
static void remember(Project *project, Password password) {
        Password *known = find_value(project, password.value);

        if (known) {
                if (!secrets_is_former(project, known->name) &&
                    secrets_is_former(project, password.name))
                        known->name = password.name;
                known->place = known->place ?: password.place;
        } else if (project->n_passwords == PROJECT_MAX_SECRETS) {
                node_fault(project->document, NULL,
                           "more than %d passwords, the most that fleet imports",
                           PROJECT_MAX_SECRETS);
        } else {
                *XARRAY_APPEND(project->passwords, project->n_passwords) = password;
        }
}

/* A value that has become a secret only for want of a rule, such as a path or a list from .env, may
 * well be written out elsewhere. */
static bool is_worth_searching(const Project *project, const char *name, const char *value) {
        return is_password(project, name, value) ||
               (is_private(project, name, value) && is_distinctive(value) &&
                !strpbrk(value, has_random_word(value) ? "." : " \n,./:"));
}

void passwords_note(Project *project, Password password) {
        if (!password.label || !*password.label)
                password.label = password.place->key ?: password.place->parent->key;
        if (!password.is_doubtful && !strlist_has(&project->options->plain_names, password.label))
                remember(project, password);
}

void passwords_note_content(Project *project, const Node *declaration, const char *content) {
        Document *document = project->document;
        const char *value = text_trim(document_format(document, "%s", content));
        const char *name = declaration->key;

        if (is_password(project, name, value) || has_random_word(value))
                passwords_note(project,
                               (Password){ streq(value, content)
                                                   ? name
                                                   : document_format(document, "%s.text", name),
                                           value, name, declaration });
}

/* An earlier import's secrets stay apart, since the cluster may have other values for them by now. */
const char *passwords_share_name(const Project *project, const char *own, const char *value) {
        const Password *known = find_value(project, value);

        return known && !secrets_is_former(project, own) ? known->name : own;
}

static void collect(Project *project, const char *name, const Node *variable) {
        const bool is_random = !strchr(variable->text, '.') && has_random_word(variable->text) &&
                               is_private(project, variable->key, variable->text);

        if (strlist_has(&project->options->plain_names, variable->key))
                xstrlist_add_once(&project->public_values, variable->text);
        else if (is_random || is_password(project, variable->key, variable->text))
                remember(project, (Password){ name, variable->text, variable->key });
}

/* Services that take a password from one variable share its secret. */
static const char *name_secret(const Container *container, const Node *variable) {
        const Node *shared = node_find(container->document->variables, variable->key);

        for (const Substitution *use = variable->substitutions; use; use = use->next)
                if (!use->is_inner && streq(use->value, variable->text))
                        return use->name;
        if (shared && streq(shared->text, variable->text))
                return variable->key;
        return passwords_share_name(
                container->project,
                document_format(container->document, "%s.%s", container->node->key, variable->key),
                variable->text);
}

void passwords_collect(Project *project) {
        FOREACH_CHILD (variable, project->document->variables)
                collect(project, variable->key, variable);
        FOREACH_IN_ARRAY (Container, container, project->containers, project->n_containers)
                FOREACH_CHILD (variable, container->environment)
                        collect(project, name_secret(container, variable), variable);
}

/* --- passwords within a text --- */

/* The earliest password found so far; of those that begin there, the longest. */
typedef struct Match {
        const char *at;
        size_t n_bytes;
        const char *name;
        const char *label; /* where its flag, key or user begins; or NULL */
} Match;

static void offer(Match *best, Match match) {
        if (match.at && match.n_bytes > 0 &&
            (!best->at || match.at < best->at ||
             (match.at == best->at && match.n_bytes > best->n_bytes)))
                *best = match;
}

/* In SCHEME://USER:PASSWORD@HOST, and in USER:PASSWORD@tcp(HOST) of Go's programs. */
static Match find_in_url(const char *text) {
        const char *end = strstr(text, "@tcp("),
                   *colon = end ? memrchr(text, ':', (size_t)(end - text)) : NULL;
        const char *user;

        for (const char *at = text; !colon && (at = strstr(at, "://"));) {
                at += strlen("://");
                end = memrchr(at, '@', strcspn(at, "/ \t\n"));
                colon = end ? memchr(at, ':', (size_t)(end - at)) : NULL;
                if (colon && (colon + 1 == end || is_reference(colon + 1)))
                        colon = NULL;
        }
        if (!colon)
                return (Match){ 0 };
        for (user = colon; user > text && strchr(ALPHANUMERIC "-_.", user[-1]);)
                user--;
        return (Match){ colon + 1, (size_t)(end - colon - 1), .label = user };
}

/* After a flag, a path names the file with the password, and a dash begins the next flag. */
static bool is_argument_password(const Project *project, const char *name, const char *value) {
        return !is_reference(value) && !strchr("/-", *value) &&
               is_password(project, name + strspn(name, "-"), value);
}

/* In password=VALUE, "password": "VALUE", ['password'] = 'VALUE' and --password VALUE. */
static Match find_after_name(const Project *project, const char *text) {
        static const char name_characters[] = ALPHANUMERIC "-_.";

        for (const char *at = text; *(at += strcspn(at, name_characters));) {
                _cleanup_(freep) char *name = xstrndup(at, strspn(at, name_characters)),
                                      *value = NULL;
                const bool is_whole_flag = at == text && *at == '-' && at[strlen(name)] == '=';
                const char *begin = at + strlen(name);
                size_t n_bytes;

                at = begin;
                begin += strspn(begin, "\"'] ");
                if (*begin == '=' || (*begin == ':' && strspn(begin + 1, "\" ") > 0))
                        begin += 1 + strspn(begin + 1, " ");
                else if (*name == '-' && *at == ' ')
                        begin = at + strspn(at, " ");
                else
                        continue;

                value = xstrndup(begin, VALUE_START_BYTES);
                value[strcspn(value, " \t\n&;,")] = '\0';
                if (!is_argument_password(project, name, value + strspn(value, "\"'")))
                        continue;
                if (*begin == '"' || *begin == '\'') {
                        begin++;
                        n_bytes = (size_t)(strchrnul(begin, begin[-1]) - begin);
                } else {
                        n_bytes = is_whole_flag ? strlen(begin) : strcspn(begin, " \t\n&;\"'");
                }
                if (n_bytes > 0)
                        return (Match){ begin, n_bytes, .label = at - strlen(name) };
        }
        return (Match){ 0 };
}

const char *passwords_find(Project *project, const Node *node, const char *previous,
                           const char *text, Certainty certainty, Password *ret_password) {
        Match best = { 0 };

        /* Each search counts, so that a long text with many variables cannot take minutes. */
        for (const Substitution *use = node->substitutions; use; use = use->next)
                if (document_grow(project->document, node, 1 + strlen(text) / 64) &&
                    (is_password(project, use->name, use->value) ||
                     (certainty == PASSWORD_POSSIBLE && is_supplied(project, use) &&
                      is_private(project, use->name, use->value))))
                        offer(&best,
                              (Match){ strstr(text, use->value), strlen(use->value), use->name });
        offer(&best, find_in_url(text));
        offer(&best, find_after_name(project, text));
        if (previous && *previous == '-' && text_consists_of(previous, ALPHANUMERIC "-_.") &&
            is_argument_password(project, previous, text))
                offer(&best, (Match){ text, strlen(text), .label = previous });
        FOREACH_IN_ARRAY (const Password, password, project->passwords, project->n_passwords)
                if (is_distinctive(password->value))
                        offer(&best, (Match){ strstr(text, password->value),
                                              strlen(password->value), password->name });

        if (!best.at || !document_grow(project->document, node, strlen(text)))
                return NULL;
        *ret_password = (Password){
                best.name, document_keep(project->document, xstrndup(best.at, best.n_bytes)),
                best.name, node
        };
        ret_password->is_doubtful = best.name && !find_value(project, ret_password->value) &&
                                    !is_worth_searching(project, best.name, ret_password->value);
        if (best.label) {
                const char *label = best.label + strspn(best.label, "-");

                ret_password->label = document_format(
                        project->document, "%.*s", (int)strspn(label, ALPHANUMERIC "-_."), label);
        }
        return best.at;
}

/* Notes the value of a variable that becomes the secret `name`, and the passwords within it. */
static void note_variable(Project *project, const Node *variable, const char *name) {
        Password part;

        for (const char *at = variable->text;
             (at = passwords_find(project, variable, NULL, at, PASSWORD_RECOGNISED, &part));
             at += strlen(part.value)) {
                if (streq(part.value, variable->text))
                        break;
                if (!part.name)
                        part.name = document_format(project->document, "%s.%.30s", name,
                                                    part.label);
                passwords_note(project, part);
        }
        if (is_worth_searching(project, variable->key, variable->text))
                passwords_note(project,
                               (Password){ name, variable->text, variable->key, variable });
}

const char *passwords_name_variable(const Container *container, const Node *variable) {
        Project *project = container->project;
        const char *name;

        if (strlist_has(&project->options->plain_names, variable->key))
                return NULL;
        if (is_password(project, variable->key, variable->text) ||
            strstr(variable->text, "PRIVATE KEY-----") ||
            is_suspect(variable->key, variable->text) ||
            (!is_in_compose_file(container, variable) &&
             is_private(project, variable->key, variable->text)) ||
            passwords_find(project, variable, NULL, variable->text, PASSWORD_POSSIBLE,
                           &(Password){ 0 })) {
                name = name_secret(container, variable);
                note_variable(project, variable, name);
                return name;
        }
        return NULL;
}

void passwords_check_words(Project *project, Node *command, const StrList *words) {
        _cleanup_(freep) char *all = must_have(strlist_join(words, "\n"));

        for (const Substitution *use = command->substitutions; use; use = use->next)
                if (is_password(project, use->name, use->value) &&
                    strpbrk(use->value, " \t\"'\\") && !strstr(all, use->value)) {
                        node_fault(
                                project->document, command,
                                "the password %s has blanks, quotes or backslashes, which this command would lose: write it as a list of words",
                                use->name);
                        return;
                }
}

bool passwords_are_in_file(const Project *project, const char *bytes, size_t n_bytes) {
        static const char key[] = "PRIVATE KEY-----";

        FOREACH_IN_ARRAY (const Password, password, project->passwords, project->n_passwords)
                if ((password->place || is_distinctive(password->value)) &&
                    occurs_in(bytes, n_bytes, password->value))
                        return true;
        return memmem(bytes, n_bytes, key, strlen(key));
}

/* --- what goes into the folder --- */

/* The first option of a unit, or variable of the set, that has the value; or NULL. A secret's own line
 * has only names. */
static const char *find_option_with(Document *document, const ComposeItem *file, const char *value,
                                    const char *escaped) {
        for (const char *line = file->content.data, *end; *line; line = end + (*end != '\0')) {
                const char *equals;

                end = strchrnul(line, '\n');
                equals = memchr(line, '=', (size_t)(end - line));
                if (equals && !begins_with(line, "Secret=") &&
                    (occurs_in(equals, (size_t)(end - equals), value) ||
                     occurs_in(equals, (size_t)(end - equals), escaped)))
                        return document_format(document, "%.*s", (int)(equals - line), line);
        }
        return NULL;
}

static void check_files(Project *project, const Password *password) {
        Document *document = project->document;
        const ComposeResult *result = document->result;
        _cleanup_(buf_done) Buf escaped = xbuf_make();

        quote_append(&escaped, password->value, strlen(password->value), QUOTE_WORD);
        FOREACH_IN_ARRAY (const ComposeItem, file, result->files, result->n_files) {
                const char *option;

                /* passwords_are_in_file() has looked at the attached ones. */
                if (strchr(file->name, '/') ||
                    !document_grow(document, password->place, file->content.n_bytes / 1024))
                        continue;
                option = find_option_with(document, file, password->value, escaped.data);
                if (!option)
                        continue;
                node_fault(
                        document, password->place,
                        "this password is also in the folder, in %s= of %s: choose another, or use --plain=%s if everybody may read it",
                        option, file->name, password->label);
                return;
        }
}

void passwords_check_files(Project *project) {
        FOREACH_IN_ARRAY (const Password, password, project->passwords, project->n_passwords)
                if (password->place && !strlist_has(&project->public_values, password->value))
                        check_files(project, password);
}

static void list_name(StrList *names, const char *name) {
        if (names->n_items < DOCUMENT_MAX_ENTRIES && !streq(name, "COMPOSE_PROJECT_NAME"))
                xstrlist_add_once(names, name);
}

/* Lists the supplied values that may be in the text: a command splits one that has blanks. */
static void list_substituted(Project *project, const Node *node, const char *text) {
        for (const Substitution *use = node->substitutions;
             use && document_grow(project->document, node, 16 + strlen(text) / 64); use = use->next)
                if (*use->value && is_supplied(project, use) &&
                    !is_password(project, use->name, use->value) &&
                    (strstr(text, use->value) || strpbrk(use->value, " \t\"'\\")))
                        list_name(&project->document->result->copied, use->name);
}

void passwords_review_variable(const Container *container, const Node *variable) {
        ComposeResult *result = container->document->result;

        if (!*variable->text)
                return;
        list_name(is_in_compose_file(container, variable) ? &result->literal : &result->copied,
                  variable->key);
        list_substituted(container->project, variable, variable->text);
}

void passwords_review_text(Project *project, const Node *node, const char *text) {
        const char *key = node->key ?: node->parent->key;

        list_substituted(project, node, text);
        if (has_random_word(text) && !strlist_has(&project->options->plain_names, key))
                node_fault(
                        project->document, node,
                        "this has a random-looking word: if that is a password, make it a variable in .env; if not, use --plain=%s",
                        key);
}

/* Appends " in line 2, 7" if it finds such lines. A binary file may be a key store. */
static bool is_file_suspect(const char *path, const char *bytes, size_t n_bytes, Buf *ret_lines) {
        _cleanup_(freep) char *text = xstrndup(bytes, n_bytes);
        unsigned number = 0, n_found = 0;

        if (n_bytes == 0)
                return false;
        for (char *rest = text, *line;
             n_found < REVIEW_MAX_LINES && (line = strsep(&rest, "\n"));) {
                const bool is_comment = line[strspn(line, " \t")] == '#';

                number++;
                if (has_random_word(line) || find_in_url(line).at ||
                    (!is_comment && has_named_value(line)))
                        xbuf_printf(ret_lines, "%s%u", n_found++ > 0 ? ", " : " in line ", number);
        }
        return n_found > 0 || memchr(bytes, '\0', n_bytes) || is_password_name(basename(path));
}

const char *passwords_review_file(Project *project, const char *path, const char *bytes,
                                  size_t n_bytes) {
        _cleanup_(buf_done) Buf lines = xbuf_make();

        if (!is_file_suspect(path, bytes, n_bytes, &lines))
                return NULL;
        return document_format(project->document, "%s may have a password%s", path,
                               lines.data ?: "");
}
