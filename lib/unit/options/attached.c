/* SPDX-License-Identifier: Apache-2.0 */

#include "lib/unit/options/attached.h"

#include <ctype.h>

#include "lib/base/macro.h"

bool attached_is_option(const UnitOption *option) {
        return unit_option_is(option, "X-Fleet", "File");
}

static bool part_is_valid(const char *part, size_t n_bytes) {
        char hash[UNIT_HASH_BYTES] = "";

        for (size_t i = 0; i < n_bytes; i++)
                if (!isalnum((unsigned char)part[i]) && (!part[i] || !strchr("-_.+@", part[i])))
                        return false;
        if (n_bytes == sizeof(hash) && *part == '.')
                memcpy(hash, part + 1, n_bytes - 1);
        return (n_bytes > 2 || strncmp(part, "..", n_bytes) != 0) && !unit_hash_is_valid(hash);
}

bool attached_name_is_valid(const char *name, size_t n_bytes) {
        const char *end = name + n_bytes, *slash;

        for (; (slash = memchr(name, '/', (size_t)(end - name))); name = slash + 1)
                if (!part_is_valid(name, (size_t)(slash - name)))
                        return false;
        return n_bytes <= ATTACHED_NAME_MAX_BYTES && part_is_valid(name, (size_t)(end - name));
}

int attached_read(const UnitOption *option, AttachedFile *ret_file, Diag *diag) {
        const char *value = option->value, *blank = strchr(value, ' ');
        size_t n_bytes = blank ? (size_t)(blank - value) : strlen(value);

        if (!attached_is_option(option))
                return -ENOENT;
        if (!blank || !unit_hash_is_valid(blank + 1))
                return diag_set(
                        diag, -EINVAL,
                        "File=%.200s: the content of the file was not sent; let fleetctl submit the unit",
                        value);
        if (!attached_name_is_valid(value, n_bytes))
                return diag_set(
                        diag, -EINVAL,
                        "File=%.200s: a file's name must have at most %d letters, digits and \"-_.+@/\", and stay in the unit's folder",
                        value, ATTACHED_NAME_MAX_BYTES);

        *ret_file = (AttachedFile){ .name = value, .n_name_bytes = n_bytes };
        memcpy(ret_file->hash, blank + 1, sizeof(ret_file->hash));
        return 0;
}

static bool begins_with_parts(const AttachedFile *file, const char *name, size_t n_bytes) {
        return file->n_name_bytes >= n_bytes && memcmp(file->name, name, n_bytes) == 0 &&
               (file->n_name_bytes == n_bytes || file->name[n_bytes] == '/');
}

/* Do the names collide? The same file may occur twice if File= names nested directories. */
static bool clash(const AttachedFile *a, const AttachedFile *b) {
        if (a->n_name_bytes == b->n_name_bytes && streq(a->hash, b->hash) &&
            memchr(a->name, '/', a->n_name_bytes))
                return false;
        return begins_with_parts(a, b->name, b->n_name_bytes) ||
               begins_with_parts(b, a->name, a->n_name_bytes);
}

int attached_check(const UnitFile *file, Diag *diag) {
        AttachedFile files[ATTACHED_MAX];
        size_t n_files = 0;

        FOREACH_OPTION (option, file, "X-Fleet", "File") {
                AttachedFile next;
                int r = attached_read(option, &next, diag);

                if (r < 0)
                        return r;
                if (n_files == ATTACHED_MAX)
                        return diag_set(diag, -EINVAL, "File= names more than %d files",
                                        ATTACHED_MAX);
                for (size_t j = 0; j < n_files; j++)
                        if (clash(&files[j], &next))
                                return diag_set(diag, -EINVAL, "File= names two files called %.*s",
                                                (int)next.n_name_bytes, next.name);
                files[n_files++] = next;
        }
        return 0;
}

void attached_path_to_name(char *path) {
        char *rest = path, *end = path;
        const char *part;

        while ((part = strsep(&rest, "/"))) {
                size_t n_bytes = strlen(part);

                if (streq(part, ".."))
                        end = path;
                else if (n_bytes > 0 && !streq(part, ".")) {
                        if (end > path)
                                *end++ = '/';
                        memmove(end, part, n_bytes);
                        end += n_bytes;
                }
        }
        *end = '\0';
}

bool attached_is_within(const AttachedFile *file, const char *name) {
        return !*name || begins_with_parts(file, name, strlen(name));
}

const UnitOption *attached_find(const UnitFile *file, const char **io_name) {
        const char *slash = strrchr(*io_name, '/');
        const UnitOption *namesake = NULL;

        FOREACH_OPTION (option, file, "X-Fleet", "File") {
                AttachedFile attached;

                if (attached_read(option, &attached, NULL) < 0)
                        continue;
                if (attached_is_within(&attached, *io_name))
                        return option;
                if (slash && attached.n_name_bytes == strlen(slash + 1) &&
                    attached_is_within(&attached, slash + 1))
                        namesake = option;
        }
        if (namesake)
                *io_name = slash + 1;
        return namesake;
}

const char *attached_cut_path(const char *key, char **io_rest) {
        const bool is_list = streq(key, "EnvironmentFile");
        const char *separators = is_list ? " \t" : ",\"";
        const char *word;

        if (streq(key, "Volume")) {
                char *value = TAKE(*io_rest);

                return value && strchr(value, ':') && strchr("./", *value) ? strsep(&value, ":")
                                                                           : NULL;
        }
        while (*io_rest && (is_list || streq(key, "Mount"))) {
                const bool is_quoted = is_list && **io_rest == '"';

                *io_rest += is_quoted;
                word = strsep(io_rest, is_quoted ? "\"" : separators);
                if (is_list && *word && *word != '%')
                        return word;
                if (!is_list && (begins_with(word, "source=") || begins_with(word, "src=")) &&
                    strspn(strchr(word, '=') + 1, "./") > 0)
                        return strchr(word, '=') + 1;
        }
        return NULL;
}
