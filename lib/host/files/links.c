/* SPDX-License-Identifier: Apache-2.0 */

/* The links are those of `systemctl --runtime link` and `enable` (systemd.unit(5)), except for aliases.
 * systemd takes a link to a file outside its search path for a unit of its own, and would run a second
 * copy. So an alias leads to the unit's link instead. */

#include "lib/host/files/links.h"

#include <dirent.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/env.h"
#include "lib/base/log.h"
#include "lib/base/system/file.h"
#include "lib/unit/directive.h"
#include "lib/unit/needs.h"
#include "lib/unit/unit-name.h"

enum { LINKS_MAX = 64 }; /* per unit, since making links blocks the loop */

/* Listing the links, as paths below the link directory. -EOPNOTSUPP = leave the unit to systemd. */

static int list_word(const char *name, const char *key, const char *other, StrList *list) {
        const Directive *directive = directive_find_install(key);
        char link[3 * UNIT_NAME_MAX_BYTES];

        if (unit_name_check(other, NULL) < 0 || list->n_items == LINKS_MAX)
                return -EOPNOTSUPP;

        if (directive) {
                (void)snprintf(link, sizeof(link), "%s%s/%s", other, directive->folder, name);
                return strlist_add(list, link);
        }

        /* Other types, and instances, have rules of their own for aliases. */
        if (!streq(key, "Alias") || strchr(name, '@') || strchr(other, '@') ||
            !streq_optional(strrchr(name, '.'), ".service") ||
            !streq_optional(strrchr(other, '.'), ".service"))
                return -EOPNOTSUPP;
        return streq(other, name) ? 0 : strlist_add(list, other);
}

static int list_option(const char *name, const UnitOption *option, StrList *list) {
        _cleanup_(freep) char *value = NULL;
        char *rest, *word;
        int r;

        /* The default instance only concerns the template. */
        if (!streq(option->section, "Install") || streq(option->name, "DefaultInstance"))
                return 0;
        if (option->value[0] == '\0' || unit_name_is_template(name))
                return -EOPNOTSUPP;

        r = specifier_expand(option->value, name, &value);
        for (rest = value; r == 0 && (word = strsep(&rest, " \t"));)
                if (word[0] != '\0')
                        r = list_word(name, option->name, word, list);
        return r;
}

static int list_installed(const UnitLinks *links, StrList *list) {
        _cleanup_(unit_file_freep) UnitFile *file = NULL;
        int r = unit_directory_parse(links->directory, links->name, &file);

        for (size_t i = 0; r == 0 && i < file->n_options; i++)
                r = list_option(links->name, &file->options[i], list);
        return r;
}

/* Making links */

static bool link_path(const UnitLinks *links, const char *link, char ret_path[PATH_MAX]) {
        return links->link_directory &&
               path_format(ret_path, "%s/%s", links->link_directory, link) == 0;
}

static void link_make(const UnitLinks *links, const char *link) {
        const bool is_alias = !strchr(link, '/') && !streq(link, links->name);
        char path[PATH_MAX], file[PATH_MAX], *slash;

        if (!link_path(links, link, path) ||
            unit_directory_locate(links->directory, links->name, file) < 0)
                return;

        slash = strrchr(path, '/');
        *slash = '\0';
        (void)mkdir(path, 0755);
        *slash = '/';
        if (symlink(is_alias ? links->name : file, path) < 0 && errno != EEXIST)
                log_unit(LOG_DEBUG, links->name, "Leaving the link %s to systemd: %s", path,
                         strerror(errno));
}

void unit_links_link(const UnitLinks *links) {
        link_make(links, links->name);
}

void unit_links_enable(const UnitLinks *links) {
        _cleanup_(strlist_done) StrList list = { 0 };

        if (list_installed(links, &list) < 0)
                return;
        for (size_t i = 0; i < list.n_items; i++)
                link_make(links, list.items[i]);
}

void links_stamp(const char *link_directory, uint64_t *stamp_us) {
        struct timespec times[2] = { { .tv_nsec = UTIME_OMIT } };
        struct stat st;

        if (!link_directory || stat(link_directory, &st) < 0 ||
            file_time_to_us(st.st_mtim) == *stamp_us)
                return;
        *stamp_us = env_wall_us(env_system());
        times[1] = file_time_from_us(*stamp_us);
        (void)utimensat(AT_FDCWD, link_directory, times, 0);
}

/* Aliases */

void unit_links_fix_aliases(const UnitLinks *links) {
        _cleanup_(unit_file_freep) UnitFile *parsed = NULL;
        _cleanup_(directory_closep) DIR *stream = NULL;
        char file[PATH_MAX], target[PATH_MAX];

        if (!links->link_directory ||
            unit_directory_locate(links->directory, links->name, file) < 0 ||
            unit_directory_parse(links->directory, links->name, &parsed) < 0 ||
            !unit_file_get(parsed, "Install", "Alias"))
                return;
        stream = opendir(links->link_directory);
        for (const struct dirent *item; stream && (item = readdir(stream));)
                if (!streq(item->d_name, links->name) &&
                    file_read_link(dirfd(stream), item->d_name, target) && streq(target, file) &&
                    unlinkat(dirfd(stream), item->d_name, 0) == 0)
                        link_make(links, item->d_name);
}

char *links_resolve_alias(const char *link_directory, const char *name) {
        const UnitLinks links = { .link_directory = link_directory };
        char path[PATH_MAX], target[PATH_MAX];

        if (unit_name_check(name, NULL) < 0 || !link_path(&links, name, path) ||
            !file_read_link(AT_FDCWD, path, target) || !link_path(&links, basename(target), path))
                return NULL;
        /* systemd 257 also makes links from alias to unit itself, but with an absolute path. */
        return !strchr(target, '/') || streq(target, path) ? strdup(basename(target)) : NULL;
}

int links_list_aliases(const UnitFile *file, const char *name, StrList *ret_aliases) {
        _cleanup_(strlist_done) StrList words = { 0 };
        const char *at = strchr(name, '@'), *type = strrchr(name, '.');
        int r = unit_read_words(file, "Install", "Alias", name, &words);

        for (size_t i = 0; r == 0 && i < words.n_items; i++) {
                const char *word = words.items[i], *word_at = strchr(word, '@');

                if (unit_name_check(word, NULL) < 0 || !streq_optional(strrchr(word, '.'), type) ||
                    streq(word, name))
                        continue;
                /* For a@1.service, b@.service stands for b@1.service. */
                if (at && unit_name_is_template(word))
                        r = strlist_addf(ret_aliases, "%.*s%s", (int)(word_at - word), word, at);
                else if (streq_optional(word_at, at))
                        r = strlist_add(ret_aliases, word);
        }
        return r;
}

/* Removing links */

static bool leads_to_file(const UnitLinks *links, const char *path) {
        struct stat of_link, of_file;
        char file[PATH_MAX];

        return unit_directory_locate(links->directory, links->name, file) == 0 &&
               stat(path, &of_link) == 0 && stat(file, &of_file) == 0 &&
               of_link.st_dev == of_file.st_dev && of_link.st_ino == of_file.st_ino;
}

bool unit_links_can_disable(const UnitLinks *links) {
        _cleanup_(strlist_done) StrList list = { 0 };
        char path[PATH_MAX];

        /* This process must also be able to remove the link under the unit's own name. */
        return link_path(links, links->name, path) && leads_to_file(links, path) &&
               access(links->link_directory, W_OK) == 0 && list_installed(links, &list) == 0;
}

static bool has_dependencies(const char *folder) {
        FOREACH_DIRECTIVE (directive, DIRECTIVE_PULLS)
                if (streq_optional(strrchr(folder, '.'), directive->folder))
                        return true;
        return false;
}

static int remove_dependencies(int fd, const char *folder, const StrList *names) {
        bool is_changed = false;

        for (size_t i = 0; i < names->n_items; i++) {
                char path[PATH_MAX];

                (void)snprintf(path, sizeof(path), "%s/%s", folder, names->items[i]);
                if (unlinkat(fd, path, 0) == 0)
                        is_changed = true;
                else if (errno != ENOENT)
                        return -errno;
        }

        /* Fails if the folder has the links of other units, which is fine. */
        if (is_changed)
                (void)unlinkat(fd, folder, AT_REMOVEDIR);
        return 0;
}

static int remove_alias(int fd, const char *link, const StrList *names) {
        char target[PATH_MAX];

        if (!file_read_link(fd, link, target) || streq(basename(target), link) ||
            !strlist_has(names, basename(target)))
                return 0;
        return unlinkat(fd, link, 0) < 0 ? -errno : 0;
}

int links_disable(const char *link_directory, const StrList *names) {
        _cleanup_(directory_closep) DIR *stream = opendir(link_directory);
        const struct dirent *item;
        int r = 0;

        if (!stream)
                return -errno;
        while (r == 0 && (item = readdir(stream))) {
                if (has_dependencies(item->d_name))
                        r = remove_dependencies(dirfd(stream), item->d_name, names);
                else if (item->d_type != DT_DIR)
                        r = remove_alias(dirfd(stream), item->d_name, names);
        }
        return r;
}
