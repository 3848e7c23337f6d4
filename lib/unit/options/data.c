/* SPDX-License-Identifier: Apache-2.0 */

/* In doubt, data is local: a unit that stays needlessly reports why, but one that moves wrongly starts
 * without its data, silently. */

#include "lib/unit/options/data.h"

#include "lib/base/macro.h"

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

static bool is_read_only(const char *flags) {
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
        return source[0] != '/' || !is_read_only(flags);
}

/* [SOURCE:]TARGET[:FLAGS]. A volume without a source is removed with its container. */
static bool volume_holds_data(const char *value) {
        const char *colon = strrchr(value, ':');

        return colon && source_holds_data(value, colon + 1);
}

/* type=TYPE,source=SOURCE,... */
static bool mount_holds_data(const char *value) {
        const char *source = find_flag(value, "source", "=") ?: find_flag(value, "src", "=");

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

bool unit_data_is_local(const UnitFile *file) {
        const char *data = unit_file_get_last(file, "X-Fleet", "Data");

        if (STREQ_ANY(data, "shared", "disposable"))
                return false;
        return streq_optional(data, "local") || any_holds_data(file, "Volume", volume_holds_data) ||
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
