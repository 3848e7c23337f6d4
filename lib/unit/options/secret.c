/* SPDX-License-Identifier: Apache-2.0 */

/* The value of Secret= is a list of words, as for podman's generator; an empty value resets the list.
 * Each word is a name with settings, separated by commas. */

#include "lib/unit/options/secret.h"

#include <ctype.h>
#include <inttypes.h>
#include <stdio.h>

#include "lib/base/collections/array.h"
#include "lib/base/collections/foreach.h"
#include "lib/base/text.h"
#include "lib/unit/quadlet.h"

#define ALPHANUMERIC "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"

enum { WORD_BYTES = 1024, CONTAINER_MODE = 0444 };

static const char fleet_section[] = "X-Fleet", container_section[] = "Container";

/* A walk over the words of one section's Secret=. */
typedef struct Words {
        const UnitFile *file;
        const char *section;
        const UnitOption *option; /* the current Secret=; NULL before the first */
        const char *begin;        /* start of the current word in the option's value */
        const char *rest;         /* end of the current word */
        char word[WORD_BYTES];    /* without quotes; cut off if it is longer than any valid one */
        char name[SECRET_NAME_MAX_BYTES + 1]; /* the secret's name in `word`; empty if invalid */
} Words;

static bool consists_of(const char *text, const char *characters) {
        return *text && text[strspn(text, characters)] == '\0';
}

bool secret_name_is_valid(const char *name) {
        return consists_of(name, ALPHANUMERIC "-_.") && isalnum((unsigned char)*name) &&
               strlen(name) <= SECRET_NAME_MAX_BYTES;
}

const char *secret_version_format(uint64_t version, char room[SECRET_VERSION_BYTES]) {
        (void)snprintf(room, SECRET_VERSION_BYTES, "%" PRIu64, version & INT64_MAX);
        return room;
}

bool secret_is_pin(const UnitOption *option) {
        return unit_option_is(option, fleet_section, "SecretVersion");
}

bool secret_is_option(const UnitOption *option) {
        return unit_option_is(option, fleet_section, "Secret") || secret_is_pin(option);
}

bool secret_is_used(const UnitFile *file) {
        return unit_file_get_last(file, fleet_section, "Secret") ||
               unit_file_get(file, fleet_section, "SecretVersion");
}

/* Words */

static Words words_of(const UnitFile *file, const char *section) {
        return (Words){ file, section, .rest = "" };
}

static bool is_separator(const char *c) {
        return isspace((unsigned char)*c) || (*c == '\\' && c[1] == '\n');
}

static void find_name(Words *words) {
        const char *source = strstr(words->word, ",source="), *name = words->word;
        size_t n_bytes;

        if (source || begins_with(name, "source="))
                name = strchr(source ?: name, '=') + 1;
        n_bytes = strcspn(name, ",");
        if (n_bytes > SECRET_NAME_MAX_BYTES)
                n_bytes = 0;
        memcpy(words->name, name, n_bytes);
        words->name[n_bytes] = '\0';
        if (!secret_name_is_valid(words->name))
                *words->name = '\0';
}

/* Moves to the next word of the present value. */
static bool next_in_value(Words *words) {
        size_t n = 0;
        char quote = '\0';

        while (is_separator(words->rest))
                words->rest++;
        for (words->begin = words->rest; *words->rest && (quote || !is_separator(words->rest));
             words->rest++)
                if (*words->rest == quote)
                        quote = '\0';
                else if (!quote && strchr("\"'", *words->rest))
                        quote = *words->rest;
                else if (n < WORD_BYTES - 1)
                        words->word[n++] = *words->rest;
        words->word[n] = '\0';
        find_name(words);
        return words->rest > words->begin;
}

static bool next_word(Words *words) {
        while (!next_in_value(words)) {
                words->option = unit_file_next_in_force(words->file, words->option, words->section,
                                                        "Secret");
                if (!words->option)
                        return false;
                words->rest = words->option->value;
        }
        return true;
}

/* Stops at one name more than the maximum, to limit the work; secret_check() refuses that many. */
static int add_names(const UnitFile *file, const char *section, StrList *names) {
        const size_t n_max = names->n_items + SECRET_USES_MAX + 1;
        int r = 0;

        for (Words words = words_of(file, section);
             r == 0 && names->n_items < n_max && next_word(&words);)
                if (*words.name)
                        r = strlist_add_once(names, words.name);
        return r;
}

int secret_names(const UnitFile *file, StrList *ret_names) {
        int r = add_names(file, fleet_section, ret_names);

        return r < 0 ? r : add_names(file, container_section, ret_names);
}

/* Pins */

bool secret_pin_parse(const char *value, SecretPin *ret_pin) {
        const size_t n_bytes = strcspn(value, " ");

        if (n_bytes == 0 || n_bytes > SECRET_NAME_MAX_BYTES || !value[n_bytes])
                return false;
        *ret_pin = (SecretPin){ .version = number_parse(value + n_bytes + 1) };
        memcpy(ret_pin->name, value, n_bytes);
        return ret_pin->version > 0 && secret_name_is_valid(ret_pin->name);
}

bool secret_pin_read(const UnitOption *option, SecretPin *ret_pin) {
        return secret_is_pin(option) && secret_pin_parse(option->value, ret_pin);
}

uint64_t secret_pinned(const UnitFile *file, const char *name) {
        SecretPin pin;

        for (size_t i = 0; i < file->n_options; i++)
                if (secret_pin_read(&file->options[i], &pin) && streq(pin.name, name))
                        return pin.version;
        return 0;
}

void secret_unpin(UnitFile *file) {
        unit_file_remove(file, fleet_section, "SecretVersion");
}

bool secret_equals_unpinned(const UnitFile *a, const UnitFile *b) {
        _cleanup_(unit_file_freep) UnitFile *left = NULL, *right = NULL;

        if (!secret_is_used(a) && !secret_is_used(b))
                return unit_file_equals(a, b);
        if (unit_file_copy(a, &left) < 0 || unit_file_copy(b, &right) < 0)
                return false;
        secret_unpin(left);
        secret_unpin(right);
        return unit_file_equals(left, right);
}

bool secret_pins_differ(const UnitFile *a, const UnitFile *b) {
        SecretPin pin;

        for (size_t i = 0; i < a->n_options; i++)
                if (secret_pin_read(&a->options[i], &pin) &&
                    (secret_pinned(b, pin.name) ?: pin.version) != pin.version)
                        return true;
        return false;
}

int secret_pin(UnitFile *file, SecretLookup lookup, void *userdata) {
        _cleanup_(strlist_done) StrList names = { 0 };
        size_t n_options;
        int r;

        secret_unpin(file);
        n_options = file->n_options;
        r = secret_names(file, &names);
        for (size_t i = 0; r == 0 && i < names.n_items; i++) {
                const char *name = names.items[i];
                const uint64_t version = lookup(name, userdata);
                char value[SECRET_NAME_MAX_BYTES + 32];

                (void)snprintf(value, sizeof(value), "%s %" PRIu64, name, version);
                if (version > 0)
                        r = unit_file_add(file, fleet_section, "SecretVersion", value);
        }
        if (file->n_options > n_options && unit_file_has_section(file, container_section))
                quadlet_end_line(file, n_options - 1);
        return r;
}

/* Uses */

static bool read_number(const char *text, int base, uint32_t max, uint32_t *ret_number) {
        unsigned long long number;

        if (!consists_of(text, base == 8 ? "01234567" : "0123456789"))
                return false;
        number = strtoull(text, NULL, base);
        *ret_number = (uint32_t)number;
        return number <= max;
}

/* Applies one KEY=VALUE to `use`. Returns what is wrong with the setting, or NULL. */
static const char *read_setting(SecretUse *use, bool is_container, const char *key,
                                const char *value) {
        if (streq(key, "source"))
                return streq(value, use->name) ? NULL : "it has two names";
        if (streq(key, "type") && (streq(value, "env") || streq(value, "mount"))) {
                use->form = (is_container ? SECRET_CONTAINER_FILE : SECRET_CREDENTIAL) +
                            streq(value, "env");
                return NULL;
        }
        if (!is_container && streq(key, "type") && streq(value, "registry")) {
                use->form = SECRET_LOGIN;
                memcpy(use->target, "REGISTRY_AUTH_FILE", sizeof("REGISTRY_AUTH_FILE"));
                return NULL;
        }
        if (streq(key, "target")) {
                if (strlen(value) > SECRET_TARGET_MAX_BYTES)
                        return "the target is too long";
                memcpy(use->target, value, strlen(value) + 1);
                return NULL;
        }
        if (is_container && (streq(key, "uid") || streq(key, "gid"))) {
                if (!read_number(value, 10, UINT32_MAX - 1, *key == 'u' ? &use->uid : &use->gid))
                        return "uid and gid must be numbers";
                return NULL;
        }
        if (is_container && streq(key, "mode"))
                return read_number(value, 8, 0777, &use->mode) ? NULL
                                                               : "the mode must be from 0 to 0777";
        return is_container
                       ? "the settings are type=mount, type=env, target, uid, gid and mode"
                       : "write NAME, NAME,target=CREDENTIAL or NAME,type=env,target=VARIABLE or NAME,type=registry";
}

static const char *check_target(const SecretUse *use) {
        if (use->form == SECRET_CREDENTIAL)
                return secret_name_is_valid(use->target)
                               ? NULL
                               : "a credential's name must have letters, digits and \"-_.\"";
        if (use->form == SECRET_CONTAINER_FILE)
                return consists_of(use->target, ALPHANUMERIC "-_.+@/")
                               ? NULL
                               : "the target must have letters, digits and \"-_.+@/\"";
        /* fleet-env sets any name, unlike systemd. A secret's own name with such characters is refused:
         * there, target= was probably forgotten. */
        if (use->form == SECRET_CONTAINER_VARIABLE && !streq(use->target, use->name) &&
            consists_of(use->target, ALPHANUMERIC "_.-") && !strchr("0123456789.-", *use->target))
                return NULL;
        return consists_of(use->target, ALPHANUMERIC "_") && !isdigit((unsigned char)*use->target)
                       ? NULL
                       : "name the variable with target=, in letters, digits and \"_\"";
}

/* Returns what is wrong with the word, or NULL. */
static const char *read_use(const Words *words, SecretUse *use) {
        const bool is_container = words->section == container_section;
        char copy[WORD_BYTES], *rest = copy, *setting;
        const char *fault = NULL;

        if (strchr(words->word, '%'))
                return "it takes no specifiers";
        if (!*words->name)
                return "a secret's name must have at most 128 letters, digits and \"-_.\", and begin with a letter or digit";

        *use = (SecretUse){ .form = is_container ? SECRET_CONTAINER_FILE : SECRET_CREDENTIAL,
                            .mode = CONTAINER_MODE };
        memcpy(use->name, words->name, sizeof(use->name));
        memcpy(use->target, words->name, sizeof(use->name));
        memcpy(copy, words->word, sizeof(copy));
        while (!fault && (setting = strsep(&rest, ","))) {
                const char *key = strsep(&setting, "=");

                if (!setting && key == copy)
                        fault = read_setting(use, is_container, "source", key);
                else
                        fault = read_setting(use, is_container, key, setting ?: "");
        }
        return fault ?: check_target(use);
}

/* Returns 1 if `uses` has this use, 0 if not, or -EINVAL if another secret has the same target. */
static int find_use(const SecretUses *uses, const SecretUse *use, Diag *diag) {
        FOREACH_IN_ARRAY (const SecretUse, other, uses->items, uses->n_items)
                if (other->form == use->form && streq(other->target, use->target))
                        return streq(other->name, use->name)
                                       ? 1
                                       : diag_set(diag, -EINVAL,
                                                  "Secret=: %s and %s have the same target, %s",
                                                  other->name, use->name, use->target);
        return 0;
}

static int add_uses(const UnitFile *file, const char *section, SecretUses *uses, Diag *diag) {
        size_t n_words = 0;

        for (Words words = words_of(file, section); next_word(&words);) {
                const uint64_t version = secret_pinned(file, words.name);
                const char *fault;
                SecretUse use;
                int r;

                if (++n_words > SECRET_USES_MAX)
                        return diag_set(diag, -EINVAL, "Secret= names more than %d secrets",
                                        SECRET_USES_MAX);
                if (section == container_section && version == 0)
                        continue;
                fault = read_use(&words, &use);
                /* The message leaves out the rest of the word, which may be the secret's value. */
                if (fault)
                        return diag_set(diag, -EINVAL, "Secret=%s: %s", words.name, fault);
                use.version = version;
                r = find_use(uses, &use, diag);
                if (r == 0)
                        r = ARRAY_RESERVE(uses->items, uses->n_items + 1);
                if (r < 0)
                        return r;
                if (r == 0)
                        uses->items[uses->n_items++] = use;
        }
        return 0;
}

int secret_uses_read(const UnitFile *file, SecretUses *ret_uses, Diag *diag) {
        int r;

        *ret_uses = (SecretUses){ 0 };
        r = add_uses(file, fleet_section, ret_uses, diag);
        if (r < 0 || !unit_file_get(file, fleet_section, "SecretVersion"))
                return r;
        return add_uses(file, container_section, ret_uses, diag);
}

void secret_uses_done(SecretUses *uses) {
        free(uses->items);
        *uses = (SecretUses){ 0 };
}

/* A bit for each SecretForm in which the file uses this secret; with NULL, any secret. */
static unsigned forms_of(const UnitFile *file, const char *name) {
        _cleanup_(secret_uses_done) SecretUses uses = { 0 };
        unsigned forms = 0;

        if (secret_uses_read(file, &uses, NULL) < 0)
                return 0;
        FOREACH_IN_ARRAY (const SecretUse, use, uses.items, uses.n_items)
                if (!name || streq(use->name, name))
                        forms |= 1U << use->form;
        return forms;
}

bool secret_has_login(const UnitFile *file) {
        return forms_of(file, NULL) & (1U << SECRET_LOGIN);
}

bool secret_pins_login(const UnitFile *file, const UnitOption *option) {
        SecretPin pin;

        return secret_pin_read(option, &pin) && forms_of(file, pin.name) == 1U << SECRET_LOGIN;
}

static int check(const UnitFile *file, bool needs_pins, Diag *diag) {
        _cleanup_(secret_uses_done) SecretUses uses = { 0 };
        size_t n_pins = 0;
        int r;

        FOREACH_OPTION (option, file, fleet_section, "SecretVersion") {
                SecretPin pin;

                if (++n_pins > (size_t)2 * SECRET_USES_MAX || !secret_pin_read(option, &pin) ||
                    secret_pinned(file, pin.name) != pin.version)
                        return diag_set(diag, -EINVAL,
                                        "SecretVersion= is not valid; remove it, fleet writes it");
        }
        r = secret_uses_read(file, &uses, diag);
        for (size_t i = 0; r == 0 && needs_pins && i < uses.n_items; i++)
                if (uses.items[i].version == 0)
                        r = diag_set(diag, -EINVAL,
                                     "Secret=%s has no version; let fleetctl submit the unit",
                                     uses.items[i].name);
        return r;
}

int secret_check(const UnitFile *file, Diag *diag) {
        return check(file, false, diag);
}

int secret_check_pinned(const UnitFile *file, Diag *diag) {
        return check(file, true, diag);
}

int secret_leave_podmans(UnitFile *file) {
        _cleanup_(buf_done) Buf left = buf_make(UNIT_FILE_MAX_BYTES);
        int r = 0;

        if (!unit_file_get(file, fleet_section, "SecretVersion"))
                return 0;
        for (Words words = words_of(file, container_section); r == 0 && next_word(&words);)
                if (secret_pinned(file, words.name) == 0)
                        r = buf_printf(&left, "%s%.*s", left.n_bytes > 0 ? " " : "",
                                       (int)(words.rest - words.begin), words.begin);
        if (r < 0)
                return -ENOMEM;
        unit_file_remove(file, container_section, "Secret");
        return left.n_bytes > 0 ? unit_file_add(file, container_section, "Secret", left.data) : 0;
}
