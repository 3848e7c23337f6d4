/* SPDX-License-Identifier: Apache-2.0 */

/* The folders above a place. Often only one of these keeps other users from the data, as a home
 * directory does. So those that a machine lacks are created as they were at the source. */

#include <fcntl.h>
#include <grp.h>
#include <pwd.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "programs/transfer/job.h"

static const char acl_name[] = "system.posix_acl_access";

/* An array of bytes, or NULL. */
static json_t *read_acl(const char *path) {
        static unsigned char bytes[XATTR_SIZE_MAX];
        const ssize_t n_bytes = getxattr(path, acl_name, bytes, sizeof(bytes));
        json_t *acl = n_bytes > 0 ? json_array() : NULL;

        for (ssize_t i = 0; i < n_bytes; i++)
                need(json_array_append_new(acl, json_integer(bytes[i])));
        return acl;
}

static int write_acl(int fd, const json_t *acl) {
        static unsigned char bytes[XATTR_SIZE_MAX];
        size_t n_bytes = 0;

        for (; n_bytes < json_array_size(acl) && n_bytes < sizeof(bytes); n_bytes++)
                bytes[n_bytes] = (unsigned char)json_integer_value(json_array_get(acl, n_bytes));
        return n_bytes > 0 ? fsetxattr(fd, acl_name, bytes, n_bytes, 0) : 0;
}

static json_t *describe(const char *path, const struct stat *st) {
        const struct passwd *user = getpwuid(st->st_uid);
        const struct group *group = getgrgid(st->st_gid);

        return json_pack("{s:i,s:s*,s:s*,s:o*}", "mode", (int)(st->st_mode & ALLPERMS), "user",
                         user ? user->pw_name : NULL, "group", group ? group->gr_name : NULL, "acl",
                         read_acl(path));
}

json_t *parents_describe(const Place *place) {
        json_t *parents = need_pointer(json_object());
        Path path = path_of("%s", place->item.path);
        struct stat st;

        for (char *slash; (slash = strrchr(path.text, '/'));) {
                *slash = '\0';
                if (stat(path.text, &st) == 0)
                        need(json_object_set_new(parents, path.text, describe(path.text, &st)));
        }
        return parents;
}

/* root stands in for an owner that is unknown here. */
static int set_access(int fd, const json_t *entry) {
        const struct passwd *user = getpwnam(json_string_value(json_object_get(entry, "user"))
                                                     ?: "root");
        const struct group *group = getgrnam(json_string_value(json_object_get(entry, "group"))
                                                     ?: "root");

        if (fchown(fd, user ? user->pw_uid : 0, group ? group->gr_gid : 0) < 0 ||
            write_acl(fd, json_object_get(entry, "acl")) < 0)
                return -1;
        return fchmod(fd, (mode_t)manifest_number(entry, "mode") & ALLPERMS) ?: fsync(fd);
}

static int create(const char *path, const json_t *entry, Diag *diag) {
        _cleanup_(location_close) Location location = { 0 };
        _cleanup_(fd_closep) int fd = -1;
        int r = location_open(&location, path, true, diag);

        if (r < 0)
                return r;
        if (mkdirat(location.parent, location.name, 0700) < 0)
                return errno == EEXIST ? 0 : fail_errno(diag, "create", path);
        fd = openat(location.parent, location.name,
                    O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
        if (fd >= 0 && set_access(fd, entry) == 0 && fsync(location.parent) == 0)
                return 0;
        r = fail_errno(diag, "set the owner and mode of", path);
        (void)unlinkat(location.parent, location.name, AT_REMOVEDIR);
        return r;
}

int parents_create(const Place *place, const json_t *parents, Diag *diag) {
        Path path = path_of("%s", place->item.path);
        int r = 0;

        for (char *slash = path.text; r == 0 && (slash = strchr(slash + 1, '/')); *slash = '/') {
                *slash = '\0';
                if (json_object_get(parents, path.text) && access(path.text, F_OK) < 0)
                        r = create(path.text, json_object_get(parents, path.text), diag);
        }
        return r;
}
