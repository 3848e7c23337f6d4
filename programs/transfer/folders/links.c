/* SPDX-License-Identifier: Apache-2.0 */

/* Links are copied as links. So a copy lacks the data behind one that leaves the units' folders, as
 * that of a tablespace does, and a second unit that gets the link shares this data with the first. */

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/text.h"
#include "programs/transfer/job.h"

static bool is_within(const char *path, const char *folder) {
        const size_t n_bytes = strlen(folder);

        return begins_with(path, folder) && (path[n_bytes] == '\0' || path[n_bytes] == '/');
}

/* Programs, settings, logs and what does not last; or a folder that no unit may have as its data. */
static bool is_no_data(const char *path) {
        static const char *const trees[] = {
                "/boot",    "/dev", "/etc", "/gnu",   "/nix",       "/proc",          "/run",
                "/snap",    "/sys", "/tmp", "/usr",   "/var/cache", "/var/lib/fleet", "/var/log",
                "/var/tmp", "/bin", "/lib", "/lib64", "/sbin",
        };

        for (size_t i = 0; i < ELEMENTSOF(trees); i++)
                if (is_within(path, trees[i]))
                        return true;
        return text_has_word("/ /home /root /var /var/lib /var/lib/containers", path);
}

static Path real_path_of(const Place *place) {
        Path real;

        return realpath(place->item.path, real.text) ? real : path_of("%s", place->item.path);
}

static bool is_within_any(const char *path, const StrList *folders) {
        for (size_t i = 0; i < folders->n_items; i++)
                if (*folders->items[i] && is_within(path, folders->items[i]))
                        return true;
        return false;
}

/* The link need not exist at `link` yet. The folders above it there are no links. */
static Path aim_of(Path link, const char *target) {
        if (*target == '/')
                return path_of("%s", target);
        for (;; target += strlen("../")) {
                *(strrchr(link.text, '/') ?: link.text) = '\0';
                if (!begins_with(target, "../"))
                        return path_of("%s/%s", link.text, target);
        }
}

/* Finds the first of the links in `top` that leads to other data, if `top` is at the place. In a
 * container, links mean the container's paths. */
static bool find_exit(const Job *job, const Place *place, const char *top, const StrList *links,
                      Path *ret_link, Path *ret_folder) {
        _cleanup_(strlist_done) StrList own = { 0 };
        const Path home = real_path_of(place);

        if (quadlet_kind(job->record.parts[place->i_part].unit) != QUADLET_NONE)
                return false;
        FOREACH_IN_ARRAY (const Place, other, job->places, job->n_places)
                words_add(&own, real_path_of(other).text, NULL);
        for (size_t i = 0; i < links->n_items; i++) {
                const char *name = links->items[i];
                char target[PATH_MAX];
                Path aim;

                if (!file_read_link(AT_FDCWD, path_of("%s%s", top, name).text, target))
                        continue;
                aim = aim_of(path_of("%s%s", home.text, name), target);
                /* Any further link on its way is among those that are looked at. */
                if (is_within_any(aim.text, &own) && !strstr(aim.text, "/.."))
                        continue;
                if (realpath(path_of("%s/", aim.text).text, ret_folder->text) &&
                    !is_within_any(ret_folder->text, &own) && !is_no_data(ret_folder->text) &&
                    folder_examine(ret_folder->text).content == FOLDER_FILLED) {
                        *ret_link = path_of("%s%s", place->item.name, name);
                        return true;
                }
        }
        return false;
}

int links_check_source(const Job *job, Diag *diag) {
        Path link, folder;

        FOREACH_IN_ARRAY (const Place, place, job->places, job->n_places)
                if (find_exit(job, place, place_source(place).text, &place->first.links, &link,
                              &folder))
                        return diag_set(
                                diag, -EXDEV,
                                "the link %s leads to files outside the data; add DataPath=%s to %s",
                                link.text, folder.text, job->record.parts[place->i_part].unit);
        return 0;
}

int links_redirect(const Place *place, const char *from, const char *to, Diag *diag) {
        _cleanup_(strlist_done) StrList links = { 0 };
        const Path copy = place_copy(place);
        const int r = tree_list_links(copy.text, &links, diag);

        for (size_t i = 0; r == 0 && i < links.n_items; i++) {
                const Path link = path_of("%s%s", copy.text, links.items[i]);
                char target[PATH_MAX];
                struct stat st;

                if (!file_read_link(AT_FDCWD, link.text, target) || !is_within(target, from))
                        continue;
                if (lstat(link.text, &st) < 0 || unlink(link.text) < 0 ||
                    symlink(path_of("%s%s", to, target + strlen(from)).text, link.text) < 0 ||
                    lchown(link.text, st.st_uid, st.st_gid) < 0)
                        return fail_errno(diag, "redirect", link.text);
        }
        return r;
}

int links_check_copy(const Job *job, const Place *place, Diag *diag) {
        _cleanup_(strlist_done) StrList links = { 0 };
        const TransferPart *part = &job->record.parts[place->i_part];
        const Path copy = place_copy(place);
        const int r = tree_list_links(copy.text, &links, diag);
        Path link, folder;

        if (r < 0 || !find_exit(job, place, copy.text, &links, &link, &folder))
                return r;
        return diag_set(
                diag, -EXDEV,
                "the link %s would let %s write into %s, which is not its data; restore it on another machine, with --to",
                link.text, part->unit, folder.text);
}
