/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetctl/client/login/login.h"

#include <dirent.h>
#include <stdio.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/print/text.h"
#include "lib/base/buf.h"
#include "lib/base/env.h"
#include "lib/base/system/file.h"
#include "lib/pki/key.h"

#define DEFAULT_FILE "default-cluster"

enum { NAME_MAX_BYTES = 128, LIST_MAX_BYTES = 64 * 1024 };

Login *login_free(Login *login) {
        if (!login)
                return NULL;
        fd_closep(&login->refresh_fd);
        free(login->name);
        free(login->directory);
        free(login->ca_file);
        free(login->cert_file);
        free(login->key_file);
        strlist_done(&login->endpoints);
        free(login->endpoint_list);
        free(login->last);
        free(login);
        return NULL;
}

int login_path(const char *below, char **ret_path, Diag *diag) {
        const char *folder = getenv("XDG_CONFIG_HOME"), *home = getenv("HOME");

        if (folder && *folder == '/')
                *ret_path = xformat("%s/fleet%s", folder, below);
        else if (home && *home == '/')
                *ret_path = xformat("%s/.config/fleet%s", home, below);
        else {
                diag_set(diag, 0, "logins are kept in the home directory, but HOME is not set");
                return -ENOENT;
        }
        return 0;
}

int login_name_check(const char *name, Diag *diag) {
        static const char allowed[] =
                "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_.:@";

        if (*name && !strchr("-.", *name) && !name[strspn(name, allowed)] &&
            strlen(name) <= NAME_MAX_BYTES)
                return 0;
        return diag_set(diag, -EINVAL,
                        "the name of a cluster has up to %d letters, digits and \"-_.:@\", and "
                        "does not begin with \"-\" or \".\"",
                        NAME_MAX_BYTES);
}

static bool is_ours(const char *path) {
        struct stat status;

        return stat(path, &status) == 0 && status.st_uid == geteuid();
}

int login_read_lines(const char *directory, const char *file, StrList *lines, Diag *diag) {
        _cleanup_(freep) char *text = NULL;
        int r = pki_file_read(directory, file, &text, diag);

        for (char *rest = text, *line; r == 0 && (line = strsep(&rest, "\n"));)
                if (*(line = text_trim(line)))
                        xstrlist_add_once(lines, line);
        return r;
}

int login_write_lines(const char *directory, const char *file, const StrList *lines, Diag *diag) {
        _cleanup_(buf_done) Buf text = buf_make(LIST_MAX_BYTES);
        int r = 0;

        for (size_t i = 0; r == 0 && i < lines->n_items; i++)
                r = buf_printf(&text, "%s\n", lines->items[i]);
        if (r < 0)
                return r;
        return pki_file_write(directory, file, text.data ?: "", 0600, diag);
}

static int read_certificate(const Login *login, const char *file, PkiCertificate *ret_certificate,
                            Diag *diag) {
        _cleanup_(freep) char *text = NULL;
        int r = pki_file_read(login->directory, file, &text, diag);

        if (r == 0 && pki_certificate_read(text, ret_certificate) < 0)
                return diag_set(diag, -EBADMSG, "%s/%s holds no certificate", login->directory,
                                file);
        return r;
}

static int read_endpoints(Login *login, Diag *diag) {
        Buf list = xbuf_make();
        _cleanup_(strlist_done) StrList last = { 0 };
        const StrList *all = &login->endpoints;
        int r = login_read_lines(login->directory, LOGIN_ENDPOINTS, &login->endpoints, diag);

        if (r < 0)
                return r;
        if (all->n_items == 0)
                return diag_set(diag, -EBADMSG, "%s/" LOGIN_ENDPOINTS " is empty",
                                login->directory);

        (void)login_read_lines(login->directory, LOGIN_LAST, &last, NULL);
        login->last = xstrdup(last.n_items > 0 && strlist_has(all, last.items[0]) ? last.items[0]
                                                                                  : all->items[0]);
        xbuf_append_string(&list, login->last);
        for (size_t i = 0; i < all->n_items; i++)
                if (!streq(all->items[i], login->last))
                        xbuf_printf(&list, ",%s", all->items[i]);
        login->endpoint_list = list.data;
        return list.n_bytes > LIST_MAX_BYTES ? -ENOBUFS : 0;
}

static int find_directory(const char *name, char **ret_directory, Diag *diag) {
        _cleanup_(freep) char *clusters = NULL;
        int r = login_name_check(name, diag);

        if (r == 0)
                r = login_path("/clusters", &clusters, diag);
        if (r < 0)
                return r;
        *ret_directory = xformat("%s/%s", clusters, name);
        if (access(*ret_directory, F_OK) < 0 && errno == ENOENT)
                return diag_set(
                        diag, -ENOENT,
                        "there is no login for a cluster called %s; see: fleetctl list-clusters",
                        name);
        return 0;
}

int login_load(const char *name, Login **ret_login, Diag *diag) {
        _cleanup_(login_freep) Login *login = xcalloc(1, sizeof(*login));
        PkiCertificate authority = { 0 };
        int r;

        login->refresh_fd = -1;
        login->pid = getpid();
        r = find_directory(name, &login->directory, diag);
        if (r < 0)
                return r;

        login->is_ours = is_ours(login->directory);
        login->name = xstrdup(name);
        login->ca_file = xformat("%s/" LOGIN_CA, login->directory);
        login->cert_file = xformat("%s/" LOGIN_CERTIFICATE, login->directory);
        login->key_file = xformat("%s/" LOGIN_KEY, login->directory);
        r = read_certificate(login, LOGIN_CERTIFICATE, &login->certificate, diag);
        if (r == 0)
                r = read_certificate(login, LOGIN_CA, &authority, diag)
                            ?: read_endpoints(login, diag);
        memcpy(login->pin, authority.fingerprint, sizeof(login->pin));
        check_oom(r);
        if (r < 0)
                return diag_wrap(
                        diag, -EBADMSG,
                        "the login for %s is unusable (log in again, or run: fleetctl logout %s)",
                        name, name);
        *ret_login = TAKE(login);
        return 0;
}

/* The line has only characters that CI services can mask. A '.', which PEM lacks, separates parts. */
static const char line_prefix[] = "fleetlogin1";

static void translate(char *text, const char *from, const char *to) {
        for (; (text = strpbrk(text, from)); text++)
                *text = to[strchr(from, *text) - from];
}

char *login_to_line(const char *const parts[LOGIN_PARTS]) {
        char *line = xformat("%s.%s.%s.%s.%s", line_prefix, parts[0], parts[1], parts[2], parts[3]);

        translate(line, "\n ", "~@");
        return line;
}

/* Puts PEM text into a memfd. Returns a path for libcurl, valid until the process ends; or NULL. */
static char *keep_in_memory(const char *text) {
        const int fd = text && strstr(text, "-----END ") ? memfd_create("login", MFD_CLOEXEC) : -1;

        if (fd < 0 || file_write_all(fd, text, strlen(text)) < 0)
                return NULL;
        return xformat("/proc/%d/fd/%d", (int)getpid(), fd);
}

int login_from_line(const char *line, Login **ret_login, Diag *diag) {
        _cleanup_(login_freep) Login *login = xcalloc(1, sizeof(*login));
        _cleanup_(pki_secret_freep) char *copy = xstrdup(line);
        char *rest = text_trim(copy), *certificate;
        bool is_valid;

        translate(rest, "~@", "\n ");
        is_valid = streq(strsep(&rest, "."), line_prefix);
        login->refresh_fd = -1;
        login->name = xstrdup("of FLEETCTL_LOGIN");
        login->key_file = keep_in_memory(strsep(&rest, "."));
        certificate = strsep(&rest, ".");
        login->cert_file = keep_in_memory(certificate);
        login->ca_file = keep_in_memory(strsep(&rest, "."));
        if (!is_valid || !rest || !login->key_file || !login->cert_file || !login->ca_file ||
            pki_certificate_read(certificate, &login->certificate) < 0)
                return diag_set(
                        diag, -EBADMSG,
                        "FLEETCTL_LOGIN is not the whole line that 'fleetctl login --print' has printed: check the secret of the CI job");
        translate(rest, "\n", ",");
        login->endpoint_list = xstrdup(rest);
        *ret_login = TAKE(login);
        return 0;
}

static int list_folder(const char *path, StrList *names, Diag *diag) {
        _cleanup_(directory_closep) DIR *folder = opendir(path);

        if (!folder)
                return errno == ENOENT
                               ? 0
                               : diag_set(diag, -EIO, "cannot read %s: %s", path, strerror(errno));
        for (const struct dirent *entry; (entry = readdir(folder));)
                if (login_name_check(entry->d_name, NULL) == 0)
                        xstrlist_add(names, entry->d_name);
        strlist_sort(names);
        return 0;
}

int login_list(StrList *names, Diag *diag) {
        _cleanup_(freep) char *clusters = NULL;
        int r = login_path("/clusters", &clusters, diag);

        return r < 0 ? r : list_folder(clusters, names, diag);
}

static int remove_file(const char *directory, const char *file, Diag *diag) {
        _cleanup_(freep) char *path = xformat("%s/%s", directory, file);

        if (remove(path) < 0 && errno != ENOENT)
                return diag_set(diag, -EIO, "cannot remove %s: %s", path, strerror(errno));
        return 0;
}

int login_forget(const char *name, Diag *diag) {
        _cleanup_(freep) char *directory = NULL, *chosen = login_default();
        _cleanup_(strlist_done) StrList files = { 0 };
        int r = 0;

        if (streq_optional(chosen, name))
                r = login_set_default(NULL, diag);
        if (r == 0)
                r = find_directory(name, &directory, diag);
        if (r == 0)
                r = list_folder(directory, &files, diag);
        for (size_t i = 0; r == 0 && i < files.n_items; i++)
                r = remove_file(directory, files.items[i], diag);
        return r < 0 ? r : remove_file(directory, "", diag);
}

char *login_default(void) {
        _cleanup_(freep) char *path = NULL, *text = NULL;

        if (login_path("/" DEFAULT_FILE, &path, NULL) < 0 || !is_ours(path) ||
            file_read(path, LIST_MAX_BYTES, &text, NULL) < 0)
                return NULL;
        return xstrdup(text_trim(text));
}

int login_set_default(const char *name, Diag *diag) {
        _cleanup_(freep) char *root = NULL;
        int r = login_path("", &root, diag);

        if (r < 0)
                return r;
        return name ? login_write_lines(root, DEFAULT_FILE,
                                        &(StrList){ &(char *){ (char *)name }, 1 }, diag)
                    : remove_file(root, DEFAULT_FILE, diag);
}

int login_check_expiry(const Login *login, Diag *diag) {
        char date[DATE_BYTES];

        if (env_system_wall_s() < login->certificate.expires_s)
                return 0;
        return diag_set(
                diag, -EKEYEXPIRED,
                "your certificate for the cluster %s expired on %s; ask an admin to run 'fleetctl invite %s', and log in again",
                login->name, date_format(login->certificate.expires_s, date),
                login->certificate.name);
}

void login_note_answer(Login *login, const char *endpoint) {
        if (!login->is_ours || streq(login->last, endpoint))
                return;
        free(login->last);
        login->last = xstrdup(endpoint);
        /* Writing would bring back the folder of a login that was deleted meanwhile. */
        if (access(login->key_file, F_OK) == 0)
                (void)login_write_lines(login->directory, LOGIN_LAST, &(StrList){ &login->last, 1 },
                                        NULL);
}
