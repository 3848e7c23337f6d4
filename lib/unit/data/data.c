/* SPDX-License-Identifier: Apache-2.0 */

/* In doubt, data is local: a unit that stays needlessly reports why, but one that moves wrongly starts
 * without its data, silently. */

#include "lib/unit/data/data.h"

#include "lib/base/macro.h"
#include "lib/base/text.h"
#include "lib/unit/data/backup.h"
#include "lib/unit/quadlet.h"

#define VOLUME_PREFIX "volume:"
#define STATE_PREFIX  "state:"

static const char word_ends[] = " \t\n\\\"'";

/* Does `text` begin with `word`, followed by its end or by one of `ends`? */
static bool begins_with_word(const char *text, const char *word, const char *ends) {
        return begins_with(text, word) && strchr(ends, text[strlen(word)]);
}

/* Finds `word` in a list like "a,b=c". Returns what follows it, or NULL. */
static const char *find_flag(const char *list, const char *word, const char *ends) {
        while (!begins_with_word(list, word, ends)) {
                list = strchr(list, ',');
                if (!list)
                        return NULL;
                list++;
        }
        return list + strlen(word);
}

bool unit_mount_is_read_only(const char *flags) {
        /* "O" is an overlay mount, whose changes podman discards. */
        static const char words[][16] = { "ro", "ro=true", "readonly", "readonly=true", "O" };

        for (size_t i = 0; i < ELEMENTSOF(words); i++)
                if (find_flag(flags, words[i], ","))
                        return true;
        return false;
}

/* Is the source a named volume, or a writable host path that survives a reboot? Relative paths mean the
 * unit's attached files, which are in /run. */
static bool source_holds_data(const char *source, const char *flags) {
        static const char passing[][16] = { "/dev",     "/proc", "/run", "/sys", "/tmp",
                                            "/var/run", "%t",    "%T",   "%d",   "." };

        for (size_t i = 0; i < ELEMENTSOF(passing); i++)
                if (begins_with_word(source, passing[i], "/:,"))
                        return false;
        return source[0] != '/' || !unit_mount_is_read_only(flags);
}

/* [SOURCE:]TARGET[:FLAGS]. A volume without a source is removed with its container. */
static bool volume_holds_data(const char *value) {
        const char *colon = strrchr(value, ':');

        return colon && source_holds_data(value, colon + 1);
}

/* type=TYPE,source=SOURCE,... Returns what follows the word "source", or NULL. */
static const char *mount_source(const char *value) {
        return find_flag(value, "source", "=") ?: find_flag(value, "src", "=");
}

static bool mount_holds_data(const char *value) {
        const char *source = mount_source(value);

        return source && *source && !find_flag(value, "type=image", ",") &&
               source_holds_data(source + 1, value);
}

/* PATH[:FLAGS] */
static bool rootfs_holds_data(const char *value) {
        const char *colon = strrchr(value, ':');

        return source_holds_data(value, colon ? colon + 1 : "");
}

/* Assumes that any podman flag that mounts something holds data, whatever its argument is. */
static bool flags_hold_data(const char *value) {
        static const char flags[][16] = { "-v", "--volume", "--mount", "--rootfs" };

        for (const char *word = value; *word; word += strcspn(word, word_ends)) {
                word += strspn(word, word_ends);
                for (size_t i = 0; i < ELEMENTSOF(flags); i++)
                        if (begins_with(word, flags[i]))
                                return true;
        }
        return false;
}

/* Does `holds_data` accept any value of this option? An empty value resets the list. */
static bool any_holds_data(const UnitFile *file, const char *name,
                           bool (*holds_data)(const char *value)) {
        bool is_found = false;

        FOREACH_OPTION (option, file, NULL, name)
                if (STREQ_ANY(option->section, "Container", "Pod"))
                        is_found = *option->value && (is_found || holds_data(option->value));
        return is_found;
}

/* Splits at blanks outside quotes, and removes the quotes. A backslash continues the line. */
static int split_words(const char *value, StrList *words) {
        _cleanup_(freep) char *word = malloc(strlen(value) + 1);
        size_t n_bytes = 0;
        char quote = '\0';
        int r = word ? 0 : -ENOMEM;

        for (const char *c = value; r == 0 && *c; c++) {
                if (*c == quote)
                        quote = '\0';
                else if (!quote && strchr("\"'", *c))
                        quote = *c;
                else if (quote || !strchr(word_ends, *c))
                        word[n_bytes++] = *c;
                else if (n_bytes > 0) {
                        r = strlist_add_bytes(words, word, n_bytes);
                        n_bytes = 0;
                }
        }
        return r == 0 && n_bytes > 0 ? strlist_add_bytes(words, word, n_bytes) : r;
}

/* [-]SOURCE[:TARGET[:FLAGS]] ... */
static bool bind_paths_hold_data(const char *value) {
        _cleanup_(strlist_done) StrList words = { 0 };
        bool is_found = split_words(value, &words) < 0;

        for (size_t i = 0; i < words.n_items; i++)
                is_found |= rootfs_holds_data(words.items[i] + (words.items[i][0] == '-'));
        return is_found;
}

static bool service_holds_data(const UnitFile *file) {
        FOREACH_OPTION_IN_FORCE (option, file, "Service", "BindPaths")
                if (bind_paths_hold_data(option->value))
                        return true;
        return unit_file_get_last(file, "Service", "StateDirectory");
}

bool unit_source_holds_data(const char *source) {
        return source_holds_data(source, "");
}

bool unit_data_is_waived(const UnitFile *file) {
        const char *data = unit_file_get_last(file, "X-Fleet", "Data");

        return STREQ_ANY(data, "shared", "disposable");
}

bool unit_data_is_shared(const UnitFile *file) {
        return streq_optional(unit_file_get_last(file, "X-Fleet", "Data"), "shared");
}

bool unit_data_is_declared(const UnitFile *file) {
        return streq_optional(unit_file_get_last(file, "X-Fleet", "Data"), "local") ||
               ((unit_file_get_last(file, "X-Fleet", "DataPath") || backup_calendar(file)) &&
                !unit_data_is_waived(file));
}

bool unit_data_is_local(const UnitFile *file) {
        if (unit_data_is_waived(file))
                return false;
        return unit_data_is_declared(file) || service_holds_data(file) ||
               any_holds_data(file, "Volume", volume_holds_data) ||
               any_holds_data(file, "Mount", mount_holds_data) ||
               any_holds_data(file, "Rootfs", rootfs_holds_data) ||
               any_holds_data(file, "PodmanArgs", flags_hold_data);
}

int unit_data_check(const UnitFile *file, Diag *diag) {
        const char *data = unit_file_get_last(file, "X-Fleet", "Data");

        if (!data || STREQ_ANY(data, "local", "shared", "disposable"))
                return 0;
        return diag_set(diag, -EINVAL, "Data= must be local, shared or disposable");
}

int unit_data_check_paths(const UnitFile *file, Diag *diag) {
        size_t n_paths = 0;

        FOREACH_OPTION_IN_FORCE (option, file, "X-Fleet", "DataPath") {
                const char *path = option->value;

                if (++n_paths > DATA_NAMES_MAX || strlen(path) > DATA_NAME_MAX_BYTES)
                        return diag_set(diag, -EINVAL,
                                        "DataPath= takes at most %d paths of %d bytes",
                                        DATA_NAMES_MAX, DATA_NAME_MAX_BYTES);
                if ((*path != '/' && !begins_with(path, "%S/")) || strstr(path, " /") ||
                    strchr(path, '\n'))
                        return diag_set(
                                diag, -EINVAL,
                                "DataPath= must be one absolute path, without quotes; repeat the option for more");
                if (!source_holds_data(path, ""))
                        return diag_set(
                                diag, -EINVAL,
                                "DataPath= must survive a reboot: choose a path outside /dev, /proc, /run, /sys and /tmp");
        }
        return 0;
}

/* Names */

/* Removes repeated slashes and the last one, so that one folder has one name. */
static void simplify(char *name) {
        char *end = name;

        for (const char *c = name; *c; c++)
                if (*c != '/' || (c[1] != '/' && (c[1] != '\0' || end == name)))
                        *end++ = *c;
        *end = '\0';
}

/* Adds `text` up to the first of `ends`. */
static int add_name(StrList *names, const char *prefix, const char *text, const char *ends) {
        const size_t n_bytes = strcspn(text, ends);
        _cleanup_(freep) char *name = NULL;

        if (n_bytes == 0 || n_bytes > DATA_NAME_MAX_BYTES || names->n_items == DATA_NAMES_MAX)
                return 0;
        name = text_format("%s%.*s", prefix, (int)n_bytes, text);
        if (!name)
                return -ENOMEM;
        simplify(name);
        return unit_data_has(names, name) ? 0 : strlist_add(names, name);
}

static int add_source(StrList *names, const char *source, const char *ends) {
        const bool is_path = memchr(source, '/', strcspn(source, ends));

        if (begins_with(source, "%S/"))
                return add_name(names, STATE_PREFIX, source + strlen("%S/"), ends);
        return add_name(names, is_path ? "" : VOLUME_PREFIX, source, ends);
}

static int add_path(StrList *names, const char *value) {
        return source_holds_data(value, "") ? add_source(names, value, "") : 0;
}

static int add_volume(StrList *names, const char *value) {
        return volume_holds_data(value) ? add_source(names, value, ":") : 0;
}

static int add_mount(StrList *names, const char *value) {
        return mount_holds_data(value) ? add_source(names, mount_source(value) + 1, ",") : 0;
}

static int add_rootfs(StrList *names, const char *value) {
        return rootfs_holds_data(value) ? add_source(names, value, ":") : 0;
}

/* NAME[:LINK[:FLAGS]] ... */
static int add_state_directories(StrList *names, const char *value) {
        _cleanup_(strlist_done) StrList words = { 0 };
        int r = split_words(value, &words);

        for (size_t i = 0; r == 0 && i < words.n_items; i++)
                r = add_name(names, STATE_PREFIX, words.items[i], ":");
        return r;
}

/* [-]SOURCE[:TARGET[:FLAGS]] ... */
static int add_bind_paths(StrList *names, const char *value) {
        _cleanup_(strlist_done) StrList words = { 0 };
        int r = split_words(value, &words);

        for (size_t i = 0; r == 0 && i < words.n_items; i++)
                r = add_rootfs(names, words.items[i] + (words.items[i][0] == '-'));
        return r;
}

/* The argument of the flag at words[i], as in "--flag=A" or "--flag A"; empty for any other word. */
static const char *argument_of(const StrList *words, size_t i, const char *flag) {
        if (streq(words->items[i], flag))
                return i + 1 < words->n_items ? words->items[i + 1] : "";
        return begins_with_word(words->items[i], flag, "=") ? words->items[i] + strlen(flag) + 1
                                                            : "";
}

static int add_flags(StrList *names, const char *value) {
        _cleanup_(strlist_done) StrList words = { 0 };
        int r = split_words(value, &words);

        for (size_t i = 0; r == 0 && i < words.n_items; i++)
                r = add_volume(names, argument_of(&words, i, "-v"))
                        ?: add_volume(names, argument_of(&words, i, "--volume"))
                        ?: add_mount(names, argument_of(&words, i, "--mount"));
        return r;
}

static int add_option(StrList *names, const UnitFile *file, const char *section, const char *name,
                      int (*add)(StrList *names, const char *value)) {
        int r = 0;

        FOREACH_OPTION_IN_FORCE (option, file, section, name)
                r = r ?: add(names, option->value);
        return r;
}

static int add_podman_options(StrList *names, const UnitFile *file, const char *section) {
        return add_option(names, file, section, "Volume", add_volume)
                ?: add_option(names, file, section, "Mount", add_mount)
                ?: add_option(names, file, section, "Rootfs", add_rootfs)
                ?: add_option(names, file, section, "PodmanArgs", add_flags);
}

int unit_data_expand(const StrList *names, const char *unit, StrList *ret_names) {
        int r = 0;

        for (size_t i = 0; r == 0 && i < names->n_items; i++) {
                _cleanup_(freep) char *name = NULL;

                r = specifier_expand(names->items[i], unit, &name)
                            ?: add_name(ret_names, "", name, "");
        }
        strlist_sort(ret_names);
        return r;
}

int unit_data_list(const UnitFile *file, const char *unit, StrList *ret_names) {
        _cleanup_(strlist_done) StrList names = { 0 };
        int r = add_option(&names, file, "Service", "StateDirectory", add_state_directories);

        r = r ?: add_option(&names, file, "X-Fleet", "DataPath", add_path);
        r = r ?: add_option(&names, file, "Service", "BindPaths", add_bind_paths);
        r = r ?: add_podman_options(&names, file, "Container");
        r = r ?: add_podman_options(&names, file, "Pod");
        return r ?: unit_data_expand(&names, unit, ret_names);
}

DataKind unit_data_kind(const char *name, const char **ret_rest) {
        if (begins_with(name, VOLUME_PREFIX)) {
                *ret_rest = name + strlen(VOLUME_PREFIX);
                return DATA_VOLUME;
        }
        if (begins_with(name, STATE_PREFIX)) {
                *ret_rest = name + strlen(STATE_PREFIX);
                return DATA_STATE;
        }
        *ret_rest = name;
        return DATA_PATH;
}

int unit_data_expand_volume(const char *given, const char *unit, char **ret_volume) {
        const char *usual = unit_name_is_instance(unit) ? "systemd-%p_%i" : "systemd-%N";

        return specifier_expand(given ?: usual, unit, ret_volume);
}

int unit_data_resolve_volume(const UnitFile *file, const char *unit, char **ret_volume) {
        _cleanup_(freep) char *given = NULL;

        return quadlet_get(file, "Volume", "VolumeName", &given)
                       ?: unit_data_expand_volume(given, unit, ret_volume);
}

/* The part of the name below /var/lib, or NULL. */
static const char *below_state(const char *name) {
        if (begins_with(name, STATE_PREFIX))
                return name + strlen(STATE_PREFIX);
        return begins_with(name, "/var/lib/") ? name + strlen("/var/lib/") : NULL;
}

bool unit_data_has(const StrList *names, const char *name) {
        const char *state = below_state(name);

        for (size_t i = 0; state && i < names->n_items; i++)
                if (streq_optional(below_state(names->items[i]), state))
                        return true;
        return strlist_has(names, name);
}

static bool is_inside(const char *name, const char *outer) {
        if (below_state(name) && below_state(outer)) {
                name = below_state(name);
                outer = below_state(outer);
        }
        return begins_with(name, outer) && name[strlen(outer)] == '/';
}

bool unit_data_shares_files(const StrList *a, const StrList *b) {
        for (size_t i = 0; i < a->n_items; i++)
                for (size_t k = 0; k < b->n_items; k++)
                        if (is_inside(a->items[i], b->items[k]) ||
                            is_inside(b->items[k], a->items[i]))
                                return true;
        return unit_data_overlaps(a, b);
}

/* Does the folder outlast a reboot, and hold more than logs, a cache or the system itself? */
static bool is_lasting(const char *path) {
        static const char passing[][16] = { "/var/cache", "/var/lock", "/var/log", "/var/tmp",
                                            "/usr/lib",   "%C",        "%L",       "%V" };

        for (size_t i = 0; i < ELEMENTSOF(passing); i++)
                if (begins_with_word(path, passing[i], "/"))
                        return false;
        return strchr("/%", *path) && !streq(path, "/etc") && source_holds_data(path, "");
}

static bool is_covered(const StrList *names, const char *name) {
        for (size_t i = 0; i < names->n_items; i++)
                if (is_inside(name, names->items[i]))
                        return true;
        return unit_data_has(names, name);
}

/* [-][+]PATH ... */
static int add_writable_paths(StrList *names, const char *value) {
        _cleanup_(strlist_done) StrList words = { 0 };
        int r = split_words(value, &words);

        for (size_t i = 0; r == 0 && i < words.n_items; i++) {
                const char *path = words.items[i] + strspn(words.items[i], "-+");

                if (is_lasting(path))
                        r = add_source(names, path, "");
        }
        return r;
}

/* Only /var/lib is meant for state: a folder in /srv or /opt often holds nothing but code. */
static int add_working_directory(StrList *names, const UnitFile *file) {
        const char *path = unit_file_get_last(file, "Service", "WorkingDirectory") ?: "";
        const char *rest;

        path += *path == '-';
        rest = begins_with(path, "%S/") ? path + strlen("%S/") : below_state(path);
        return rest && *rest ? add_source(names, path, "") : 0;
}

int unit_data_list_writable(const UnitFile *file, StrList *ret_names) {
        _cleanup_(strlist_done) StrList own = { 0 }, paths = { 0 };
        int r = unit_data_list(file, NULL, &own);

        r = r ?: add_option(&paths, file, "Service", "ReadWritePaths", add_writable_paths);
        r = r ?: add_option(&paths, file, "Service", "ReadWriteDirectories", add_writable_paths);
        r = r ?: add_working_directory(&paths, file);
        for (size_t i = 0; r == 0 && i < paths.n_items; i++)
                if (!is_covered(&own, paths.items[i]))
                        r = strlist_add(ret_names, paths.items[i]);
        return r;
}

size_t unit_data_count_common(const StrList *names, const StrList *others) {
        size_t n = 0;

        for (size_t i = 0; i < names->n_items; i++)
                n += unit_data_has(others, names->items[i]);
        return n;
}

bool unit_data_may_be_renamed(const char *former, const char *name) {
        UnitNameParts a, b;

        if (streq(former, name) || unit_name_split(former, &a) < 0 ||
            unit_name_split(name, &b) < 0 || unit_name_is_template(former) ||
            unit_name_is_template(name))
                return false;
        return !a.instance || !b.instance ||
               (a.instance_bytes == b.instance_bytes &&
                memcmp(a.instance, b.instance, a.instance_bytes) == 0);
}
