/* SPDX-License-Identifier: Apache-2.0 */

/* systemd ignores a key that it does not know, so a unit with "user=" runs as root. The keys come from
 * the systemd that is installed here. The cluster's may be newer, so a key may be unknown. */

#include <ctype.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/options/suggest.h"
#include "fleetctl/units/check.h"
#include "lib/base/collections/foreach.h"
#include "lib/unit/options/requirements.h"

enum { ABBREVIATION_MIN_BYTES = 4 }; /* as in Exec= */

static size_t count_capitals(const char *key) {
        size_t n = 0;

        for (; *key; key++)
                n += isupper((unsigned char)*key) != 0;
        return n;
}

/* One more capital letter is one more word, as in MemoryZSwapMax=, which came after MemorySwapMax=. */
static bool is_misspelling(const char *typed, const char *key) {
        return is_slip_of(typed, key) &&
               !(strlen(typed) > strlen(key) && count_capitals(typed) > count_capitals(key));
}

/* The key of systemd's that the option resembles most, or NULL. */
static const UnitOption *find_meant(const UnitFile *known, const UnitOption *option) {
        const UnitOption *meant = NULL;
        const size_t n_bytes = strlen(option->name);
        unsigned best = 0;

        FOREACH_OPTION (key, known, NULL, NULL) {
                const bool is_here = streq(key->section, option->section);
                unsigned rank = 0;

                if (strcasecmp(option->name, key->name) == 0)
                        rank = is_here ? 5 : 3;
                else if (is_misspelling(option->name, key->name))
                        rank = is_here ? 4 : 0;
                else if (is_here && n_bytes >= ABBREVIATION_MIN_BYTES &&
                         begins_with(key->name, option->name))
                        rank = 1;
                if (rank > best) {
                        best = rank;
                        meant = key;
                }
        }
        return meant;
}

static bool is_of_fleet(const char *key) {
        for (size_t i = 0; requirements_key(i); i++)
                if (streq(requirements_key(i), key))
                        return true;
        return false;
}

static void check_option(const UnitFile *known, const UnitOption *option, StrList *ret_mistakes) {
        const int n_word = (int)strcspn(option->name, " \t");
        _cleanup_(freep) char *mistake = NULL;
        const UnitOption *meant;

        if (begins_with(option->name, "X-") || is_of_fleet(option->name) ||
            unit_file_next(known, NULL, option->section, option->name) ||
            !(streq(option->section, "X-Fleet") || unit_file_has_section(known, option->section)))
                return;

        meant = find_meant(known, option);
        if (option->name[n_word]) /* the rest is a value, which may be secret */
                mistake = xformat("%.*s in [%s] has no effect: put \"=\" after it", n_word,
                                  option->name, option->section);
        else if (meant && streq(meant->section, option->section))
                mistake = xformat("%s= has no effect in [%s]; did you mean %s=?", option->name,
                                  option->section, meant->name);
        else if (meant)
                mistake = xformat("%s= has no effect in [%s]; did you mean %s= in [%s]?",
                                  option->name, option->section, meant->name, meant->section);
        if (mistake && ret_mistakes->n_items < UNIT_CHECK_MAX_FINDINGS)
                xstrlist_add_once(ret_mistakes, mistake);
}

void unit_check_directives(const UnitFile *file, StrList *ret_mistakes) {
        _cleanup_(unit_file_freep) UnitFile *known = analyze_list_keys();

        FOREACH_IN_ARRAY (const UnitOption, option, file->options, file->n_options)
                check_option(known, option, ret_mistakes);
}
