/* SPDX-License-Identifier: Apache-2.0 */

/* lock: asks the registries what the tags of a folder's images stand for, and writes fleet.lock. skopeo
 * does the asking, since it reads podman's logins, mirrors and certificates. */

#include <stdio.h>
#include <sys/mman.h>
#include <unistd.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/cli.h"
#include "fleetctl/folder/images.h"
#include "fleetctl/plan/intent.h"
#include "fleetctl/print/text.h"
#include "lib/base/collections/foreach.h"
#include "lib/base/system/file.h"
#include "lib/base/system/spawn.h"

enum {
        SKOPEO_TIMEOUT_S = 120,
        MANIFEST_MAX_BYTES = 4 * 1024 * 1024,
        DIGEST_SHOWN_BYTES = 19, /* "sha256:" and 12 digits */
};

/* skopeo prints its own errors. Returns -ENOENT if it is not installed. */
static int run_skopeo(const char *const *argv, Buf *ret_output, Diag *diag) {
        const int r = spawn_run((char *const *)argv, NULL, ret_output,
                                SKOPEO_TIMEOUT_S * UINT64_C(1000000));

        if (r == -ENOENT)
                return diag_set(diag, r, "skopeo is missing: install the package of that name");
        if (r > 0)
                return diag_set(
                        diag, -EIO,
                        "skopeo has failed; check the name, and for a private registry run 'skopeo login'");
        return r;
}

/* The digest is that of the tag's own manifest, which for most images lists all architectures. Without
 * --raw, skopeo would fail for an image that lacks the architecture of this workstation. */
static int ask_registry(const char *image, StrList *lock, Diag *diag) {
        _cleanup_(buf_done) Buf manifest = buf_make(MANIFEST_MAX_BYTES),
                                digest = buf_make(MANIFEST_MAX_BYTES);
        _cleanup_(freep) char *url = xformat("docker://%s", image), *path = NULL;
        _cleanup_(fd_closep) int fd = memfd_create("manifest", MFD_CLOEXEC);
        int r;

        if (fd < 0)
                return -errno;
        path = xformat("/proc/%d/fd/%d", (int)getpid(), fd);
        r = run_skopeo((const char *[]){ "skopeo", "inspect", "--raw", url, NULL }, &manifest, diag)
                    ?: file_write_all(fd, manifest.data, manifest.n_bytes)
                    ?: run_skopeo((const char *[]){ "skopeo", "manifest-digest", path, NULL }, &digest, diag);
        if (r < 0)
                return r;
        if (!digest.data || !image_digest_is_valid(text_trim(digest.data)))
                return diag_set(diag, -EBADMSG, "skopeo has printed no SHA-256 digest");
        xstrlist_addf(lock, "%s %s", image, text_trim(digest.data));
        return 0;
}

static void find_images(const Folder *folder, StrList *ret_images, StrList *ret_faults) {
        _cleanup_(strlist_done) StrList left_out = { 0 };

        FOREACH_IN_ARRAY (const FolderUnit, unit, folder->units, folder->n_units) {
                _cleanup_(freep) char *image = image_of_unit(unit->name, unit->file);

                if (!image || strchr(image, '@'))
                        continue;
                if (lock_is_possible(image))
                        xstrlist_add_once(ret_images, image);
                else if (variables_next_use(image) &&
                         variables_find(&folder->variables.deployable, variables_next_use(image)))
                        faults_add(&left_out, unit->path,
                                   "left out, because its tag is deployable");
                else if (strpbrk(image, "$%"))
                        faults_add(&left_out, unit->path,
                                   "left out, because only systemd can complete its Image=");
                else
                        faults_add(
                                ret_faults, unit->path,
                                "write Image= as REGISTRY/NAME:TAG, such as docker.io/library/nginx:latest");
        }
        strlist_sort(ret_images);
        faults_sort(ret_faults);
        faults_sort(&left_out);
        for (size_t i = 0; i < left_out.n_items; i++)
                text_print_line(stdout, "%s", left_out.items[i]);
}

/* With other values of its variables, as for staging, the folder has other tags of the same images. */
static void keep_other_tags(const StrList *former, const StrList *images, StrList *lock) {
        FOREACH_IN_ARRAY (char *, line, former->items, former->n_items) {
                _cleanup_(freep) char *old = xstrndup(*line, strcspn(*line, " "));
                const size_t n_bytes = image_repository_bytes(old);

                FOREACH_IN_ARRAY (char *, image, images->items, images->n_items)
                        if (image_repository_bytes(*image) == n_bytes &&
                            strncmp(*image, old, n_bytes) == 0 && !strlist_has(images, old))
                                xstrlist_add_once(lock, *line);
        }
}

static void print_changes(const char *path, const StrList *images, const StrList *former,
                          const StrList *lock) {
        size_t n_changed = 0;

        FOREACH_IN_ARRAY (char *, image, images->items, images->n_items) {
                const char *before = lock_find(former, *image), *now = lock_find(lock, *image);

                if (streq_optional(before, now))
                        continue;
                n_changed++;
                if (before)
                        (void)printf("~ %s  %.*s -> %.*s\n", *image, DIGEST_SHOWN_BYTES, before,
                                     DIGEST_SHOWN_BYTES, now);
                else
                        (void)printf("+ %s  %.*s\n", *image, DIGEST_SHOWN_BYTES, now);
        }
        if (n_changed > 0)
                text_print_line(stdout, "Wrote fleet.lock. To use it: fleetctl apply %s", path);
        else
                (void)puts(images->n_items > 0 ? "No image has changed."
                                               : "There is no image to lock.");
}

static int run(Cli *cli) {
        const char *path = cli->args.items[0];
        _cleanup_(strlist_done) StrList faults = { 0 }, images = { 0 }, former = { 0 },
                                        lock = { 0 }, damage = { 0 };
        _cleanup_(folder_done) Folder folder = { 0 };
        /* A damaged lock, as after a merge conflict, is simply written again. */
        const bool has_lock = lock_read(path, &former, &damage);
        int r = folder_read_with(path, &cli->options.var_files, &cli->options.vars, &folder,
                                 &faults);

        if (r == 0)
                find_images(&folder, &images, &faults);
        for (size_t i = 0; r != -ENOENT && i < images.n_items; i++) {
                Diag diag = { 0 };

                r = ask_registry(images.items[i], &lock, &diag);
                if (r < 0)
                        faults_add(&faults, images.items[i], "%s", diag_cause(&diag, r));
        }
        for (size_t i = 0; i < faults.n_items; i++)
                (void)cli_fail("%s", faults.items[i]);
        if (faults.n_items > 0)
                return cli_fail("Nothing was written.");

        if (folder.variables.values.n_items > 0)
                keep_other_tags(&former, &images, &lock);
        r = has_lock || lock.n_items > 0 ? lock_write(path, &lock) : 0;
        if (r < 0)
                return cli_fail("Error writing fleet.lock: %s", strerror(-r));
        print_changes(path, &images, &former, &lock);
        return EXIT_OK;
}

static const Flag rows[] = { VARIABLE_FLAGS };

const Command cmd_lock = {
        .name = "lock",
        .usage = "[--var=NAME=VALUE] [--var-file=FILE] FOLDER",
        .summary = "Fix a folder's images at their present digests",
        .description = "Asks the registries what each tag stands for now, and writes the\n"
                       "digests to FOLDER/fleet.lock. 'plan' and 'apply' use them, so every\n"
                       "cluster gets the same images from the folder. To update the images, run\n"
                       "it again and apply the folder.\n"
                       "\n"
                       "Deployable tags are left out. The command needs skopeo, and no cluster.\n",
        .examples = { { "Look for new images of the folder wiki", "wiki" } },
        .flags = FLAG_TABLE(rows),
        TAKES_ONE(COMMAND_ARGS_PATHS, "One folder must be given", EXIT_USAGE),
        .run = run,
};
