/* SPDX-License-Identifier: Apache-2.0 */

/* Placeholders are recognised without git: a CI job often has the files but not the repository. */

#include "fleetctl/folder/source.h"

#include <limits.h>
#include <stdio.h>
#include <sys/stat.h>

#include "fleetctl/alloc/alloc.h"
#include "lib/base/env.h"
#include "lib/base/macro.h"
#include "lib/base/system/file.h"
#include "lib/base/system/spawn.h"

enum { STATUS_MAX_BYTES = 16 * 1024 };
constexpr uint64_t STATUS_TIMEOUT_US = 3 * US_PER_S;

enum {
        POINTER_MAX_BYTES = 1024, /* by the specification of Git LFS */
        MODULES_MAX_BYTES = 1024 * 1024,
};

/* What a file's text points to, if it is taken as the target of a symbolic link. */
typedef enum Link {
        LINK_NONE,
        LINK_TO_FILE,
        LINK_TO_FOLDER,
        LINK_TO_NOWHERE,
} Link;

static bool is_pointer(const char *text, size_t n_bytes) {
        return n_bytes < POINTER_MAX_BYTES &&
               begins_with(text, "version https://git-lfs.github.com/spec/") &&
               strstr(text, "\noid ");
}

/* Git writes the target of a link without a newline. */
static bool is_one_path(const char *text, size_t n_bytes) {
        return n_bytes > 0 && n_bytes < PATH_MAX && strcspn(text, "\r\n") == n_bytes;
}

/* Is the file a link checked out as text? A password lacks the newline, too, so the target must also
 * exist or begin with "../". An absolute path is more likely a setting than a link. */
static Link link_of(const char *path, const char *text, size_t n_bytes) {
        const char *name = basename(path);
        char target[2 * PATH_MAX];
        struct stat status;

        if (!is_one_path(text, n_bytes) || *text == '/' || streq(text, name))
                return LINK_NONE;
        (void)snprintf(target, sizeof(target), "%.*s%s", (int)(name - path), path, text);
        if (stat(target, &status) == 0)
                return S_ISDIR(status.st_mode) ? LINK_TO_FOLDER : LINK_TO_FILE;
        return begins_with(text, "../") ? LINK_TO_NOWHERE : LINK_NONE;
}

static int refuse_link(Diag *diag) {
        return diag_set(
                diag, -EBADMSG,
                "it is a link that was checked out as text: check it out with git's core.symlinks=true, or end it with a newline if it is no link");
}

int checkout_check_file(const char *path, const char *text, size_t n_bytes, Diag *diag) {
        Link link = link_of(path, text, n_bytes);

        if (is_pointer(text, n_bytes))
                return diag_set(diag, -EBADMSG,
                                "it is a pointer of Git LFS, not the file: run 'git lfs pull'");
        return link == LINK_TO_FILE || link == LINK_TO_NOWHERE ? refuse_link(diag) : 0;
}

bool checkout_stands_for_unit(const char *path, const char *text, size_t n_bytes) {
        const char *size = strstr(text, "\nsize "), *suffix = strrchr(text, '.');

        if (is_pointer(text, n_bytes))
                return !size || strtoull(size + strlen("\nsize "), NULL, 10) <= UNIT_FILE_MAX_BYTES;
        return link_of(path, text, n_bytes) != LINK_NONE ||
               (is_one_path(text, n_bytes) && suffix && streq_optional(suffix, strrchr(path, '.')));
}

int checkout_check_other(const char *path, bool is_named_like_drop_ins, Diag *diag) {
        _cleanup_(freep) char *text = NULL;
        size_t n_bytes;
        const int r = file_read(path, PATH_MAX, &text, &n_bytes);
        Link link;

        check_oom(r);
        if (r < 0)
                return 0;
        if (is_named_like_drop_ins && is_one_path(text, n_bytes))
                return refuse_link(diag);

        /* Accept a link to this folder, or to a subfolder that is not hidden: both are read anyway. */
        if (streq(text, ".") || (*text != '.' && !strstr(text, "/.")))
                return 0;
        link = link_of(path, text, n_bytes);
        return link == LINK_TO_FOLDER || link == LINK_TO_NOWHERE ? refuse_link(diag) : 0;
}

/* Does the text of a .gitmodules have the line "path = FOLDER"? Modifies `text`. */
static bool lists_module(char *text, const char *folder) {
        char *line;

        while ((line = strsep(&text, "\n"))) {
                char *key = strsep(&line, "="), *value;

                if (!line || !streq(text_trim(key), "path"))
                        continue;
                value = text_trim(line);
                if (*value == '"') {
                        value++;
                        value[strcspn(value, "\"")] = '\0';
                }
                if (streq(value, folder))
                        return true;
        }
        return false;
}

int checkout_check_empty(const char *path, Diag *diag) {
        _cleanup_(freep) char *real_path = realpath(path, NULL);

        if (!real_path) {
                check_oom(-errno);
                return 0;
        }

        for (const char *slash = real_path; slash; slash = strchr(slash + 1, '/')) {
                _cleanup_(freep) char *text = NULL;
                char modules[PATH_MAX + sizeof("/.gitmodules")];
                struct stat status;
                int r;

                (void)snprintf(modules, sizeof(modules), "%.*s/.gitmodules",
                               (int)(slash - real_path), real_path);
                if (stat(modules, &status) < 0 || !S_ISREG(status.st_mode))
                        continue;
                r = file_read(modules, MODULES_MAX_BYTES, &text, NULL);
                check_oom(r);
                if (r == 0 && lists_module(text, slash + 1))
                        return diag_set(
                                diag, -EBADMSG,
                                "it is a submodule that is not checked out: run 'git submodule update --init --recursive'");
        }
        return 0;
}

/* --- the commit --- */

static bool is_in_checkout(const char *folder) {
        char path[PATH_MAX + sizeof("/.git")];

        if (!realpath(folder, path))
                return false;
        for (char *end = strchr(path, '\0'); end; end = strrchr(path, '/')) {
                memcpy(end, "/.git", sizeof("/.git"));
                if (access(path, F_OK) == 0)
                        return true;
                *end = '\0';
        }
        return false;
}

/* In git's output, header lines begin with '#', and any other line is a change (git-status(1)).
 * git's own errors, such as about the owner of the checkout, are hidden. */
char *checkout_commit(const char *folder) {
        static const char script[] =
                "exec git -C \"$1\" --no-optional-locks -c core.fsmonitor= status --porcelain=v2 --branch --no-ahead-behind -- . 2>/dev/null";
        const char *const words[] = { "sh", "-c", script, "sh", folder, NULL };
        _cleanup_(buf_done) Buf out = buf_make(STATUS_MAX_BYTES);
        const char *line;
        char commit[65];

        if (!is_in_checkout(folder) ||
            spawn_run((char *const *)words, NULL, &out, STATUS_TIMEOUT_US) != 0 || !out.data ||
            sscanf(out.data, "# branch.oid %64[0-9a-f]", commit) != 1)
                return NULL;
        for (line = out.data; *line == '#' && strchr(line, '\n');)
                line = strchr(line, '\n') + 1;
        return xformat("%s%s", commit, *line ? "-dirty" : "");
}
