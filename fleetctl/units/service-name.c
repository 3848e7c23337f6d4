/* SPDX-License-Identifier: Apache-2.0 */

#include <stdio.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/units/found.h"
#include "lib/unit/unit-name.h"

enum { MISSES_MAX = 8 }; /* each costs requests; this many suggest a script, which gets no hints */

static bool has_service(const Page *page, const char *prefix, const char *suffix) {
        for (size_t i = 0; i < page->n_units; i++)
                if (page->units[i].name && begins_with(page->units[i].name, prefix) &&
                    streq_optional(strrchr(page->units[i].name, '.'), suffix))
                        return true;
        return false;
}

/* Implements service_name_template() for a valid unit name that is not an instance. */
static char *find_template(Client *client, const char *name, bool *ret_exists) {
        static const char *const suffixes[] = { ".service", ".container", ".pod" };
        const char *dot = strrchr(name, '.');
        _cleanup_(freep) char *prefix = xformat("%.*s@", (int)((strchr(name, '@') ?: dot) - name),
                                                name);
        _cleanup_(unit_done) Unit unit = { 0 };
        _cleanup_(page_done) Page page = { 0 };

        if (!unit_name_is_template(name) &&
            (client_get_unit(client, name, &unit, &(Diag){ 0 }) < 0 || unit.name))
                return NULL;
        if (client_list(client, LIST_UNITS, (ListScope){ .units = &(StrList){ &prefix, 1 } }, &page,
                        &(Diag){ 0 }) < 0)
                return NULL;

        *ret_exists = has_service(&page, prefix, dot);
        for (size_t i = 0; !*ret_exists && i < ELEMENTSOF(suffixes); i++)
                if (has_service(&page, prefix, suffixes[i])) {
                        *ret_exists = true;
                        dot = suffixes[i];
                }
        return xformat("%s%s", prefix, dot);
}

/* The unit that a word names, unless it is a path, a pattern or an instance. The caller frees
 * it. */
static char *plain_name(const char *word) {
        _cleanup_(freep) char *name = NULL;

        if (strchr(word, '/'))
                return NULL;
        must(unit_name_mangle(word, &name));
        if (unit_name_check(name, NULL) < 0 || unit_name_is_instance(name))
                return NULL;
        return TAKE(name);
}

char *service_name_template(Client *client, const char *word, bool *ret_exists) {
        _cleanup_(freep) char *name = plain_name(word);

        /* A word with a suffix, such as "app.service", means exactly that unit. */
        if (!name || streq(name, word))
                return NULL;
        return find_template(client, name, ret_exists ?: &(bool){ false });
}

bool service_name_is_set(Client *client, const char *word) {
        _cleanup_(releases_record_done) ReleasesRecord releases = { 0 };
        _cleanup_(set_record_done) SetRecord record = { 0 };

        if (!unit_set_is_valid(word))
                return false;
        (void)releases_get(client, word, 0, &releases, NULL);
        return releases.n_releases > 0 || sets_get(client, word, &record, NULL) == 0;
}

char *service_name_drop_star(char *word) {
        char *at = strstr(word, "@*");

        if (at && (at[2] == '\0' || at[2] == '.'))
                memmove(at + 1, at + 2, strlen(at + 1));
        return word;
}

int service_name_expand(Client *client, ServiceNameUse use, StrList *words) {
        const size_t n_words = words->n_items;
        int n_patterns = 0;

        for (size_t i = 0; i < n_words; i++) {
                bool exists = false;
                _cleanup_(freep) char *template = service_name_template(client, words->items[i],
                                                                        &exists);
                const char *dot = template ? strrchr(template, '.') : NULL;

                if (!dot || (use == SERVICE_NAME_PRESENT && !exists))
                        continue;
                xstrlist_addf(words, "%.*s*%s", (int)(dot - template), template, dot);
                if (use == SERVICE_NAME_PRESENT) {
                        free(words->items[i]);
                        words->items[i] = words->items[--words->n_items];
                }
                n_patterns++;
        }
        return n_patterns;
}

static bool is_service_suffix(const char *dot) {
        return streq(dot, ".service") || streq(dot, ".container") || streq(dot, ".pod");
}

bool service_name_may_mean(const char *name, const char *other) {
        const char *dot = strrchr(name, '.'), *other_dot = strrchr(other, '.');
        size_t n;

        if (!dot || !other_dot ||
            !(streq(dot, other_dot) || (is_service_suffix(dot) && is_service_suffix(other_dot))))
                return false;
        n = (size_t)(dot - name) - unit_name_is_template(name);
        return strncmp(name, other, n) == 0 &&
               (other + n == other_dot || (other[n] == '@' && !unit_name_is_instance(name)));
}

void service_name_note_miss(Client *client, const char *word) {
        if (client->missed.n_items < MISSES_MAX)
                xstrlist_add_once(&client->missed, word);
}

char *service_name_quadlet(Client *client, const char *word) {
        static const char *const suffixes[] = { ".container", ".pod" };
        _cleanup_(freep) char *name = NULL;
        const char *dot;

        must(unit_name_mangle(word, &name));
        if (strchr(word, '/') || unit_name_check(name, NULL) < 0)
                return NULL;
        dot = strrchr(name, '.');
        for (size_t i = 0; streq(dot, ".service") && i < ELEMENTSOF(suffixes); i++) {
                _cleanup_(freep) char *other = xformat("%.*s%s", (int)(dot - name), name,
                                                       suffixes[i]);
                _cleanup_(unit_done) Unit unit = { 0 };

                if (client_get_unit(client, other, &unit, &(Diag){ 0 }) == 0 && unit.name)
                        return TAKE(other);
        }
        return NULL;
}

bool service_name_suggest_suffix(Client *client, const char *word) {
        _cleanup_(freep) char *name = service_name_quadlet(client, word);

        if (name)
                (void)fprintf(stderr, "To name %s, write it with its suffix.\n", name);
        return name;
}

/* Returns whether a suggestion was printed. */
static bool suggest_for(Client *client, const char *word) {
        _cleanup_(freep) char *name = plain_name(word);
        bool exists = false;
        _cleanup_(freep) char *template = name ? find_template(client, name, &exists) : NULL;

        if (!name || (template && !exists))
                return service_name_suggest_suffix(client, word);
        if (!template)
                return false;
        (void)fprintf(stderr, "To name all instances of %s, write '%.*s@*'.\n", template,
                      (int)strcspn(template, "@"), template);
        return true;
}

void service_name_suggest(Client *client, bool has_failed) {
        const StrList *missed = &client->missed;
        bool has_suggested = false;

        for (size_t i = 0; missed->n_items < MISSES_MAX && i < missed->n_items; i++)
                has_suggested |= suggest_for(client, missed->items[i]);
        if (has_failed && missed->n_items > 0 && !has_suggested)
                (void)cli_fail(FOUND_ADVICE);
}
