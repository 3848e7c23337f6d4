/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetctl/folder/instances.h"

#include <assert.h>
#include <stdio.h>

#include "fleetctl/alloc/alloc.h"
#include "lib/base/macro.h"
#include "lib/base/number.h"
#include "lib/unit/unit-name.h"

const char instances_option[] = "Instances";

static const char section[] = "X-Fleet";

static int add_instance(const char *template, const char *instance, StrList *ret_names,
                        Diag *diag) {
        const char *suffix = strrchr(template, '.');
        _cleanup_(freep) char *name = xformat("%.*s%s%s", (int)(suffix - template), template,
                                              instance, suffix);
        const int r = unit_name_check(name, diag);

        if (r < 0)
                return diag_wrap(diag, r, "%s=", instances_option);
        xstrlist_add_once(ret_names, name);
        return 0;
}

int instances_up_to(const char *template, size_t n, StrList *ret_names, Diag *diag) {
        char number[24];
        int r = 0;

        assert(n <= INSTANCES_MAX);

        for (unsigned long i = 1; r == 0 && i <= n; i++) {
                (void)snprintf(number, sizeof(number), "%lu", i);
                r = add_instance(template, number, ret_names, diag);
        }
        return r;
}

size_t instances_number(const char *template, const char *name) {
        const char *suffix = strrchr(template, '.');
        const size_t n_bytes = (size_t)(suffix - template);
        unsigned long number;
        char *end;

        if (strncmp(name, template, n_bytes) != 0 || name[n_bytes] < '1' || name[n_bytes] > '9')
                return 0;
        number = strtoul(name + n_bytes, &end, 10);
        return streq(end, suffix) && number <= INSTANCES_MAX ? number : 0;
}

static int add_count(const char *template, const char *count, StrList *ret_names, Diag *diag) {
        uint64_t n;

        if (number_parse_within(count, 0, INSTANCES_MAX, &n) < 0)
                return diag_set(
                        diag, -EINVAL,
                        "%s=: the maximum is %d. For one instance of that name, add a link to the template",
                        instances_option, INSTANCES_MAX);

        return instances_up_to(template, n, ret_names, diag);
}

static void read_words(const char *value, StrList *ret_words) {
        _cleanup_(freep) char *line = NULL;
        char *rest, *word;

        must(specifier_expand(value, NULL, &line)); /* a continued value becomes one line */
        for (rest = line; (word = strsep(&rest, " \t\""));)
                if (*word)
                        xstrlist_add(ret_words, word);
}

static bool is_number(const char *word) {
        return word[strspn(word, "0123456789")] == '\0';
}

int instances_read(const UnitFile *file, const char *template, StrList *ret_names, Diag *diag) {
        const char *value = unit_file_get_last(file, section, instances_option);
        _cleanup_(strlist_done) StrList words = { 0 };
        int r = 0;

        if (value)
                read_words(value, &words);
        if (words.n_items == 1 && is_number(words.items[0]))
                return add_count(template, words.items[0], ret_names, diag);
        for (size_t i = 0; r == 0 && i < words.n_items; i++)
                r = add_instance(template, words.items[i], ret_names, diag);
        return r;
}

bool instances_strip(UnitFile *file, const char *name) {
        if (!strchr(name, '@'))
                return !unit_file_get(file, section, instances_option);

        unit_file_remove(file, section, instances_option);
        return true;
}
