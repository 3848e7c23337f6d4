/* SPDX-License-Identifier: Apache-2.0 */

#include "lib/host/files/secret-files.h"

#include <ctype.h>
#include <dirent.h>
#include <inttypes.h>
#include <linux/magic.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "lib/base/system/file.h"
#include "lib/base/text.h"
#include "lib/host/files/drop-in.h"

/* An instance's drop-in of this name hides that of its template. */
static const char drop_in_name[] = "90-fleet-secrets.conf";

/* A link in each folder, whose target is the name of the service. */
static const char owner_name[] = ".service";

/* Paths. An empty path stands for an error: it names no file, and appending leaves it empty. */

static char *top_path(const char *files_directory, char room[PATH_MAX]) {
        const char *slash = files_directory ? strrchr(files_directory, '/') : NULL;

        if (!slash || snprintf(room, PATH_MAX, "%.*s/secrets", (int)(slash - files_directory),
                               files_directory) >= PATH_MAX)
                *room = '\0';
        return room;
}

static char *descend(char path[PATH_MAX], const char *name) {
        const size_t n = strlen(path);

        if (n == 0 || (size_t)snprintf(path + n, PATH_MAX - n, "/%s", name) >= PATH_MAX - n)
                *path = '\0';
        return path;
}

static char *folder_path(const char *files_directory, const char *service, char room[PATH_MAX]) {
        char hash[UNIT_HASH_BYTES];

        unit_text_hash(service, strlen(service), hash);
        return descend(top_path(files_directory, room), hash);
}

const char *secret_files_path(const char *files_directory, const char *service,
                              const SecretUse *use, char room[PATH_MAX]) {
        char text[SECRET_TARGET_MAX_BYTES + 64], hash[UNIT_HASH_BYTES];

        (void)snprintf(text, sizeof(text), "%u %" PRIu32 " %" PRIu32 " %" PRIo32 " %s",
                       (unsigned)use->form, use->uid, use->gid, use->mode, use->target);
        unit_text_hash(text, strlen(text), hash);
        (void)snprintf(text, sizeof(text), "%s~%" PRIu64 "~%.12s", use->name, use->version, hash);
        return descend(folder_path(files_directory, service, room), text);
}

/* Writing */

/* systemd also refuses Unicode's noncharacters: U+FDD0 to U+FDEF, and the last two of each plane. */
static bool is_noncharacter(const unsigned char *c, size_t n_bytes) {
        if (n_bytes == 3 && c[0] == 0xef && c[1] == 0xb7)
                return c[2] >= 0x90 && c[2] <= 0xaf;
        return n_bytes >= 3 && (c[n_bytes - 3] & 0xf) == 0xf && c[n_bytes - 2] == 0xbf &&
               c[n_bytes - 1] >= 0xbe;
}

/* Appends the line for EnvironmentFile=. Within double quotes, only four characters need escaping.
 * Invalid values are refused here, because systemd would write them to its log. */
static int print_variable(const SecretUse *use, const char *value, size_t n_bytes, Buf *out) {
        int r = buf_printf(out, "%s=\"", use->target);

        for (size_t i = 0, n; r == 0 && i < n_bytes; i += n) {
                n = utf8_sequence_bytes(value + i, n_bytes - i);
                if (n == 0 || is_noncharacter((const unsigned char *)value + i, n))
                        return -EILSEQ;
                if (strchr("\"\\`$", value[i]))
                        r = buf_append_string(out, "\\");
                if (r == 0)
                        r = buf_append(out, value + i, n);
        }
        return r < 0 ? r : buf_append_string(out, "\"\n");
}

static int make_folder(const char *files_directory, const char *service, Diag *diag) {
        char path[PATH_MAX];
        struct statfs system;

        if ((mkdir(top_path(files_directory, path), 0700) < 0 && errno != EEXIST) ||
            chmod(path, 0700) < 0 ||
            (mkdir(folder_path(files_directory, service, path), 0700) < 0 && errno != EEXIST) ||
            statfs(path, &system) < 0)
                return diag_set(diag, -errno, "cannot create %s: %s", path, strerror(errno));
        if (system.f_type != TMPFS_MAGIC && (uint32_t)system.f_type != RAMFS_MAGIC) {
                (void)rmdir(path);
                return diag_set(
                        diag, -EMEDIUMTYPE,
                        "%s is not in memory, and secrets are never written to a disk; mount a tmpfs there",
                        top_path(files_directory, path));
        }
        (void)!symlink(service, descend(path, owner_name));
        return 0;
}

int secret_files_put(const char *files_directory, const char *service, const SecretUse *use,
                     const void *value, size_t n_bytes, Diag *diag) {
        _cleanup_(buf_done) Buf line = buf_make(UNIT_FILE_MAX_BYTES);
        char path[PATH_MAX];
        int r = use->form == SECRET_VARIABLE ? print_variable(use, value, n_bytes, &line) : 0;

        if (r == -EILSEQ || (use->form == SECRET_CONTAINER_VARIABLE && memchr(value, 0, n_bytes)))
                return diag_set(
                        diag, -EILSEQ,
                        "the variable %s can only hold %s; leave out type=env, or set another value",
                        use->target, r < 0 ? "UTF-8 without NUL" : "bytes other than NUL");
        if (r < 0)
                return diag_set(diag, r, "out of memory");
        r = make_folder(files_directory, service, diag);
        if (r < 0)
                return r;

        r = file_write(secret_files_path(files_directory, service, use, path), line.data ?: value,
                       line.data ? line.n_bytes : n_bytes, 0400);
        return r < 0 ? diag_set(diag, r, "cannot write %s: %s", path, strerror(-r)) : 0;
}

/* Masking. We search for pieces of a value, since a program may print only a part, or quote it. */

enum { PIECE_BYTES = 8, STARS_MAX = 3 };

/* Undoes print_variable(), if the file is such a line. Returns the new number of bytes. */
static size_t unquote_variable(char *file, size_t n_bytes) {
        const size_t n_name = strcspn(file, "=\n ");
        size_t n = 0;

        if (n_bytes < n_name + 4 || !begins_with(file + n_name, "=\"") ||
            !streq(file + n_bytes - 2, "\"\n"))
                return n_bytes;
        for (size_t i = n_name + 2; i < n_bytes - 2; i++) {
                i += file[i] == '\\';
                file[n++] = file[i];
        }
        return n;
}

static void mark_line(const char *line, const char *end, const char *text, size_t n_bytes,
                      bool *is_secret) {
        size_t n_piece;

        while (line < end && isspace((unsigned char)*line))
                line++;
        while (line < end && isspace((unsigned char)end[-1]))
                end--;
        n_piece = end - line < PIECE_BYTES ? (size_t)(end - line) : PIECE_BYTES;
        for (size_t i = 0; n_piece > 0 && i + n_piece <= n_bytes; i++)
                if (memmem(line, (size_t)(end - line), text + i, n_piece))
                        memset(is_secret + i, true, n_piece);
}

static int mark_file(const char *path, const char *text, size_t n_bytes, bool *is_secret) {
        _cleanup_(freep) char *value = NULL;
        size_t n_file, n_value;
        int r = file_read(path, UNIT_FILE_MAX_BYTES, &value, &n_file);

        if (r < 0)
                return r;
        n_value = unquote_variable(value, n_file);
        for (const char *line = value, *end; line < value + n_value; line = end + 1) {
                end = memchr(line, '\n', (size_t)(value + n_value - line)) ?: value + n_value;
                mark_line(line, end, text, n_bytes, is_secret);
        }
        explicit_bzero(value, n_file);
        return 0;
}

size_t secret_files_mask(const char *files_directory, const char *service, char *text,
                         size_t n_bytes, bool is_cut) {
        char path[PATH_MAX];
        _cleanup_(directory_closep)
                DIR *entries = opendir(folder_path(files_directory, service, path));
        _cleanup_(freep) bool *is_secret = NULL;
        size_t n = 0, n_stars = 0;
        bool is_known;

        if (!entries && errno == ENOENT)
                return n_bytes;
        is_secret = calloc(n_bytes + 1, sizeof(bool));
        is_known = entries && is_secret;
        for (const struct dirent *entry; is_known && (entry = readdir(entries));)
                if (*entry->d_name != '.')
                        is_known = mark_file(descend(folder_path(files_directory, service, path),
                                                     entry->d_name),
                                             text, n_bytes, is_secret) == 0;

        /* A truncated text may end in too short a part of a secret to recognise, so mask its end. */
        for (size_t i = 0; i < n_bytes; i++)
                if (is_known && !is_secret[i] && !(is_cut && i + PIECE_BYTES > n_bytes)) {
                        text[n++] = text[i];
                        n_stars = 0;
                } else if (n_stars++ < STARS_MAX)
                        text[n++] = '*';
        return n;
}

/* Removing */

static bool is_pinned(const UnitFile *file, const char *entry) {
        char copy[NAME_MAX + 1], *rest = copy;
        const char *name, *version;

        (void)snprintf(copy, sizeof(copy), "%s", entry);
        name = strsep(&rest, "~");
        version = strsep(&rest, "~");
        return !version || secret_pinned(file, name) == number_parse(version);
}

static void clean(const char *path, const UnitFile *file) {
        _cleanup_(directory_closep) DIR *entries = opendir(path);

        if (!entries)
                return;
        for (const struct dirent *entry; (entry = readdir(entries));)
                if (!file || !is_pinned(file, entry->d_name))
                        (void)unlinkat(dirfd(entries), entry->d_name, 0);
        (void)rmdir(path);
}

void secret_files_tidy(const char *files_directory, const char *service, const char *text) {
        _cleanup_(unit_file_freep) UnitFile *file = NULL;
        char path[PATH_MAX];

        if (text && strstr(text, "SecretVersion") &&
            unit_file_parse(text, strlen(text), &file, NULL) < 0)
                return;
        clean(folder_path(files_directory, service, path), file);
}

void secret_files_sweep(const char *files_directory, const char *units_directory) {
        char path[PATH_MAX];
        _cleanup_(directory_closep) DIR *entries = opendir(top_path(files_directory, path));

        for (const struct dirent *entry; entries && (entry = readdir(entries));) {
                char service[NAME_MAX + 1] = "";

                if (!unit_hash_is_valid(entry->d_name))
                        continue;
                (void)descend(top_path(files_directory, path), entry->d_name);
                if (readlink(descend(path, owner_name), service, NAME_MAX) <= 0)
                        continue;
                (void)snprintf(path, sizeof(path), "%s", units_directory);
                if (access(descend(path, service), F_OK) < 0 && errno == ENOENT)
                        secret_files_tidy(files_directory, service, NULL);
        }
}

/* The drop-in */

static int print_drop_in(const char *files_directory, const char *service, const UnitFile *file,
                         Buf *out) {
        _cleanup_(secret_uses_done) SecretUses uses = { 0 };
        int r = secret_uses_read(file, &uses, NULL);

        if (r == 0)
                r = buf_append_string(
                        out,
                        "# Written by fleet: the unit has Secret= (fleet.unit(5)).\n[Service]\n");
        for (size_t i = 0; r == 0 && i < uses.n_items; i++) {
                const SecretUse *use = &uses.items[i];
                char path[PATH_MAX];

                (void)secret_files_path(files_directory, service, use, path);
                if (use->form == SECRET_CREDENTIAL)
                        r = buf_printf(out, "LoadCredential=%s:%s\n", use->target, path);
                else if (use->form == SECRET_VARIABLE)
                        r = buf_printf(out, "EnvironmentFile=%s\n", path);
                else if (use->form == SECRET_LOGIN)
                        r = buf_printf(out, "Environment=%s=%s\n", use->target, path);
        }
        return r;
}

int secret_files_bind(const char *files_directory, const char *link_directory, const char *service,
                      const UnitFile *file) {
        _cleanup_(buf_done) Buf text = buf_make(UNIT_FILE_MAX_BYTES);
        int r = 0;

        if (!file)
                secret_files_tidy(files_directory, service, NULL);
        else if (unit_file_get_last(file, "X-Fleet", "Secret"))
                r = print_drop_in(files_directory, service, file, &text);
        return r < 0 ? r : drop_in_set(link_directory, service, drop_in_name, text.data);
}
