/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetctl/folder/source.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/folder/attached.h"
#include "fleetctl/folder/checkout.h"
#include "fleetctl/folder/faults.h"
#include "lib/base/buf.h"
#include "lib/base/macro.h"
#include "lib/unit/options/requirements.h"
#include "lib/unit/quadlet.h"

static void closep(int *fd) {
        if (*fd >= 0)
                (void)close(*fd);
}

static void closedirp(DIR **folder) {
        if (*folder)
                (void)closedir(*folder);
}

char *source_join(const char *folder, const char *name) {
        return streq(folder, ".") ? xstrdup(name) : xformat("%s/%s", folder, name);
}

static int fail(int error, Diag *diag) {
        check_oom(error);
        return diag_set(diag, error, "%s", strerror(-error));
}

/* Opens a file. A link to /dev/null, by which people blank a file out, gives an empty one. */
static int open_file(const char *path, int *ret_fd, Diag *diag) {
        const dev_t null_device = makedev(1, 3);
        _cleanup_(closep) int fd = -1;
        struct stat status;

        /* O_NONBLOCK: opening a FIFO could otherwise wait forever for a writer. */
        fd = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
        if (fd < 0 && (errno == ENOENT || errno == ENOTDIR || errno == ENAMETOOLONG))
                return SOURCE_E_NO_FILE;
        if (fd < 0 || fstat(fd, &status) < 0)
                return fail(-errno, diag);
        if (S_ISDIR(status.st_mode))
                return SOURCE_E_NO_FILE;
        if (!S_ISREG(status.st_mode) && !(S_ISCHR(status.st_mode) && status.st_rdev == null_device))
                return diag_set(diag, -EINVAL, "it is not a regular file");

        *ret_fd = fd;
        fd = -1;
        return 0;
}

static bool has_section(const char *text) {
        for (; *text; text += strcspn(text, "\r\n")) {
                text += strspn(text, " \t\r\n\xef\xbb\xbf");
                if (*text == '[')
                        return true;
        }
        return false;
}

/* systemd would ignore such a file, and run the unit without what it was meant to say. */
static int refuse_stray_text(const char *path, const Buf *text, unsigned line, Diag *diag) {
        int r = checkout_check_file(path, text->data, text->n_bytes, diag);

        return r < 0 ? r
                     : diag_set(
                               diag, -EBADMSG,
                               "line %u: the file has text but no section: add one, or if it is a link, check it out with git's core.symlinks=true",
                               line);
}

static int read_file(const char *path, QuadletKind kind, UnitFile **ret_file, Diag *diag) {
        _cleanup_(buf_done) Buf text = buf_make(UNIT_FILE_MAX_BYTES);
        _cleanup_(unit_file_freep) UnitFile *file = NULL;
        _cleanup_(closep) int fd = -1;
        int r;

        r = open_file(path, &fd, diag);
        if (r != 0)
                return r;

        r = buf_append_fd(&text, fd);
        if (r == -ENOBUFS)
                return diag_set(diag, -EFBIG, "the file is larger than %d bytes",
                                UNIT_FILE_MAX_BYTES);
        if (r < 0)
                return fail(r, diag);

        r = (kind == QUADLET_NONE ? unit_file_parse : quadlet_parse)(text.data ? text.data : "",
                                                                     text.n_bytes, &file, diag);
        check_oom(r);
        if (r == 0 && file->n_options == 0 && file->ignored_line > 0 && !has_section(text.data))
                r = refuse_stray_text(path, &text, file->ignored_line, diag);
        if (r == 0) {
                must(requirements_spell_out(file));
                r = attached_name(file, path, diag);
        }
        if (r == 0)
                *ret_file = TAKE(file);
        return r;
}

/* For podman, a bare "[Volume]" is a whole file; the cluster stores only options. */
static void keep_section(UnitFile *file, QuadletKind kind) {
        size_t last = file->n_options - 1;

        if (kind == QUADLET_NONE || unit_file_has_section(file, quadlet_section(kind)))
                return;
        must(unit_file_add(file, quadlet_section(kind), "PodmanArgs", ""));
        quadlet_end_line(file, last);
}

int source_read_unit(const char *path, UnitFile **ret_file, Diag *diag) {
        _cleanup_(unit_file_freep) UnitFile *file = NULL;
        int r;

        r = read_file(path, quadlet_kind(path), &file, diag);
        if (r == 0)
                keep_section(file, quadlet_kind(path));
        if (r != 0)
                return r;
        if (file->n_options == 0)
                return diag_set(diag, -EBADMSG, "the file sets no options");

        *ret_file = TAKE(file);
        return 0;
}

int source_list(const char *path, StrList *ret_names, Diag *diag) {
        _cleanup_(closedirp) DIR *folder = opendir(path);
        struct dirent *entry;
        bool is_empty = true;

        if (!folder && (errno == ENOENT || errno == ENOTDIR || errno == ENAMETOOLONG))
                return SOURCE_E_NO_FILE;
        if (!folder)
                return fail(-errno, diag);

        for (errno = 0; (entry = readdir(folder)); errno = 0) {
                if (ret_names->n_items >= SOURCE_MAX_ENTRIES)
                        return diag_set(diag, -E2BIG, "it has more than %d entries",
                                        SOURCE_MAX_ENTRIES);
                if (!streq(entry->d_name, ".") && !streq(entry->d_name, "..") &&
                    !streq(entry->d_name, ".git"))
                        is_empty = false;
                if (entry->d_name[0] != '.')
                        xstrlist_add(ret_names, entry->d_name);
        }
        if (errno != 0)
                return fail(-errno, diag);
        if (is_empty)
                return checkout_check_empty(path, diag);
        strlist_sort(ret_names);
        return 0;
}

int source_reach_limit(const char *path, int limit, const char *what, StrList *ret_faults) {
        faults_add(ret_faults, path, "more than %d %s, the most that a folder can have", limit,
                   what);
        return -E2BIG;
}

static int read_drop_in(const char *path, const char *owner, DropIns *ret_drop_ins,
                        StrList *ret_faults) {
        _cleanup_(unit_file_freep) UnitFile *file = NULL;
        Diag diag = { 0 };
        int r;

        /* The owner is a unit, or only a type. */
        r = read_file(path, quadlet_kind(owner) ?: quadlet_kind_of_suffix(owner), &file, &diag);
        if (r != 0) {
                faults_add(ret_faults, path, "%s", r < 0 ? diag.message : "it leads to no file");
                return 0;
        }

        drop_ins_add(ret_drop_ins, owner, path, &file);
        if (ret_drop_ins->n_bytes >> 20 >= SOURCE_MAX_MIB)
                return source_reach_limit(path, SOURCE_MAX_MIB, "MiB of drop-ins", ret_faults);
        return 0;
}

static bool is_drop_in(const char *name) {
        const char *dot = strrchr(name, '.');

        return dot && streq(dot, ".conf");
}

int source_read_drop_ins(const char *path, const char *owner, DropIns *ret_drop_ins,
                         StrList *ret_faults) {
        _cleanup_(strlist_done) StrList names = { 0 };
        Diag diag = { 0 };
        int r;

        r = source_list(path, &names, &diag);
        if (r == SOURCE_E_NO_FILE)
                return 0;
        if (r < 0) {
                faults_add(ret_faults, path, "%s", diag.message);
                return 0;
        }

        for (size_t i = 0; r == 0 && i < names.n_items; i++) {
                _cleanup_(freep) char *file = NULL;

                if (!is_drop_in(names.items[i]))
                        continue;
                file = source_join(path, names.items[i]);
                r = read_drop_in(file, owner, ret_drop_ins, ret_faults);
        }
        return r;
}
