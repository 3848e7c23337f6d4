/* SPDX-License-Identifier: Apache-2.0 */

/* fleet-quadlet: all that fleet does with podman. fleetd has systemd run it
 * (lib/host/systemd/helper.c), and they exchange files (lib/host/files/generated.h).
 *
 *   prepare   generate the services of the unit and of its networks and volumes; pull its images
 *   inspect   look for volumes in the image of a unit that an older version has prepared
 *   explain   find what podman said when the unit failed to start
 *   remove    forget the unit, and remove what only it has used
 *   address   record the address of a container or pod; its own service runs this
 *   recheck   fail if the image has gained a VOLUME that would be lost; the service runs this, too
 *   name      before a start: check that no foreign container or pod has its name
 *   project   around a start: treat an imported container as Docker would (project.c)
 *
 * Units share networks, so whatever changes them or their services happens under one lock.
 */

#include <fcntl.h>
#include <stdio.h>
#include <sys/file.h>
#include <unistd.h>

#include "lib/base/system/file.h"
#include "lib/base/text.h"
#include "lib/host/files/generated.h"
#include "programs/quadlet/project.h"

/* With the hash of the unit's file, names the copy of its sources that recheck() reads. */
static const char copy_prefix[] = "sources-";

/* The task borrows `ret_sources`, which the caller frees even after an error. */
static int read_sources_in(Task *task, const char *file, char **ret_sources, Diag *diag) {
        char path[PATH_MAX];
        size_t n_bytes;
        int r;

        r = file_read(task_join(task->quadlet_directory, task->name, file, path),
                      UNIT_FILE_MAX_BYTES, ret_sources, &n_bytes);
        return r < 0 ? r : task_parse(task, *ret_sources, n_bytes, diag);
}

static int read_sources(Task *task, char **ret_sources, Diag *diag) {
        return read_sources_in(task, generated_sources, ret_sources, diag);
}

/* Keeps only the copy whose hash the loaded service names. */
static void remove_unused_copies(const Task *task) {
        _cleanup_(directory_closep) DIR *stream = NULL;
        _cleanup_(freep) char *loaded = NULL;
        const struct dirent *item;
        char path[PATH_MAX];
        const int r = file_read(
                task_join(task->units_directory, ".", task->sources->service.text, path),
                UNIT_FILE_MAX_BYTES, &loaded, NULL);

        if (r < 0 && r != -ENOENT)
                return;
        stream = opendir(task_join(task->quadlet_directory, ".", task->name, path));
        while (stream && (item = readdir(stream)))
                if (begins_with(item->d_name, copy_prefix) &&
                    !strstr(loaded ?: "", item->d_name + strlen(copy_prefix)))
                        (void)unlinkat(dirfd(stream), item->d_name, 0);
}

/* fleetd replaces the sources for each next version, even for one that is then never loaded. */
static int copy_sources(const Task *task, const char *sources) {
        const char *last = task->sources[task->n_sources - 1].text;
        char path[PATH_MAX], file[PATH_MAX], hash[UNIT_HASH_BYTES];

        remove_unused_copies(task);
        unit_text_hash(task->sources->text, strlen(task->sources->text), hash);
        (void)path_format(file, "%s%s", copy_prefix, hash);
        return file_write(task_join(task->quadlet_directory, task->name, file, path), sources,
                          (size_t)(last - sources) + strlen(last) + 1, 0600);
}

static int prepare(Task *task, int lock_fd, Diag *diag) {
        _cleanup_(freep) char *sources = NULL;
        int r = read_sources(task, &sources, diag);

        task->needs_recheck = r == 0 && task_needs_recheck(task);
        if (r == 0)
                r = task_own_secrets(task, diag);
        if (r == 0)
                r = task_generate(task, diag);
        if (r != 0)
                return r;

        (void)task_tidy(task, false);
        (void)flock(lock_fd, LOCK_UN);
        r = task_check_container_name(task, diag) ?: task_pull(task, diag);
        return r == 0 && task->needs_recheck ? copy_sources(task, sources) : r;
}

static int inspect(Task *task, Diag *diag) {
        _cleanup_(freep) char *sources = NULL;
        int r = read_sources(task, &sources, diag);

        if (r == 0)
                task_inspect(task);
        return r;
}

static int run(Task *task, const char *command, Diag *diag) {
        int lock_fd = open(task->quadlet_directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC), r;
        char path[PATH_MAX];

        /* The lock is released when the process exits. */
        if (lock_fd < 0 || flock(lock_fd, LOCK_EX) < 0)
                return -errno;
        if (streq(command, "prepare"))
                return prepare(task, lock_fd, diag);
        if (streq(command, "inspect"))
                return inspect(task, diag);

        (void)volumes_report(task, NULL);
        r = file_remove_tree(task_join(task->quadlet_directory, ".", task->name, path));
        return r < 0 ? r : task_tidy(task, true);
}

/* Blanks control characters and bad UTF-8, since a registry's text ends up in JSON and on terminals. */
static void make_plain(char *text) {
        while (*text) {
                size_t n_bytes = utf8_sequence_bytes(text, strnlen(text, 4));

                /* The second range of control characters is U+0080 to U+009F. */
                if (n_bytes == 0 || (unsigned char)*text < ' ' || *text == '\x7f' ||
                    (*text == '\xc2' && (unsigned char)text[1] < 0xa0))
                        *text++ = ' ';
                else
                        text += n_bytes;
        }
}

/* Writes a message for fleetd into the unit's folder. */
static int write_message(const Task *task, const char *file, Diag *diag) {
        char path[PATH_MAX];

        make_plain(diag->message);
        return file_write(task_join(task->quadlet_directory, task->name, file, path), diag->message,
                          strlen(diag->message), 0600);
}

static int explain(Task *task) {
        _cleanup_(freep) char *sources = NULL;
        Diag line = { 0 };
        int r = read_sources(task, &sources, NULL);

        if (r == 0)
                r = task_explain(task, &line);
        return r < 0 ? r : write_message(task, generated_error, &line);
}

static void report(const Task *task, int error, Diag *diag) {
        if (!*diag->message)
                (void)diag_set(diag, error, "fleet-quadlet failed in %s: %s",
                               task->quadlet_directory, strerror(-error));
        (void)write_message(task, error == -EBADMSG ? generated_refusal : generated_delay, diag);
        (void)fprintf(stderr, "%s: %s\n", task->name, diag->message);
}

/* Returns the exit code. An image that could not be checked does not start either. */
static int recheck(Task *task, const char *loaded_hash) {
        _cleanup_(freep) char *sources = NULL;
        char file[PATH_MAX];
        Diag diag = { 0 };
        int r = path_format(file, "%s%s", copy_prefix, loaded_hash);

        r = r ?: read_sources_in(task, file, &sources, &diag);
        r = r ?: task_pull(task, &diag);
        if (r == 0)
                return 0;
        if (!*diag.message)
                (void)diag_set(
                        &diag, r,
                        "cannot check the volumes of its image (%s): run 'fleetctl lock FOLDER' and apply again",
                        strerror(-r));
        make_plain(diag.message);
        (void)fprintf(stderr, "Error: %s\n", diag.message);
        return 1;
}

static int check_name(const NameUse *use) {
        Diag diag = { 0 };

        if (name_use_check(use, &diag) == 0)
                return 0;
        (void)fprintf(stderr, "Error: %s\n", diag.message); /* for explain.c */
        return EXIT_NAME_TAKEN;
}

int main(int argc, char **argv) {
        Diag diag = { 0 };
        _cleanup_(task_done) Task task = { 0 };
        int r;

        if (argc > 2 && streq(argv[1], "project"))
                return project_run(&(StrList){ argv + 2, (size_t)argc - 2 }) < 0;
        if (argc == 6 && streq(argv[1], "address")) {
                r = address_record(argv[2], argv[3], argv[4], argv[5]);
                if (r < 0)
                        (void)fprintf(stderr, "Cannot record the address of %s in %s: %s\n",
                                      argv[4], argv[2], strerror(-r));
                return r < 0;
        }
        if (argc == 6 && streq(argv[1], "recheck")) {
                task = (Task){ .name = argv[2],
                               .quadlet_directory = argv[3],
                               .files_directory = argv[4] };
                return recheck(&task, argv[5]);
        }
        if (argc == 6 && streq(argv[1], "name"))
                return check_name(&(NameUse){ argv[2], argv[3], argv[4], argv[5] });
        if (argc != 8 || !STREQ_ANY(argv[1], "prepare", "inspect", "explain", "remove") ||
            unit_name_check(argv[2], NULL) < 0) {
                (void)fputs(
                        "Usage, by fleetd: fleet-quadlet prepare|inspect|explain|remove UNIT --system|--user QUADLET-DIR UNITS-DIR LINK-DIR FILES-DIR\n",
                        stderr);
                return 2;
        }

        task = (Task){ .name = argv[2],
                       .manager = argv[3],
                       .quadlet_directory = argv[4],
                       .units_directory = argv[5],
                       .link_directory = argv[6],
                       .files_directory = argv[7] };
        r = streq(argv[1], "explain") ? explain(&task) : run(&task, argv[1], &diag);
        if (r < 0)
                report(&task, r, &diag);
        return r < 0;
}
