/* SPDX-License-Identifier: Apache-2.0 */

/* fleet-quadlet: all that fleet does with podman. fleetd has systemd run it
 * (lib/host/systemd/helper.c), and they exchange files (lib/host/files/generated.h).
 *
 *   prepare   generate the services of the unit and of its networks and volumes; pull its images
 *   explain   find what podman said when the unit failed to start
 *   remove    forget the unit, and remove what only it has used
 *   address   record the address of a container or pod; its own service runs this
 *   name      before a start: check that no foreign container or pod has its name
 *   span      before a start: record the unit's place in networks that span machines (span.h)
 *   project   around a start: treat an imported container as Docker would (project.c)
 *   reload    restore podman's rules after a flush of nftables; fleet-net has systemd run this
 *
 * Units share networks, so whatever changes them or their services happens under one lock.
 */

#include <fcntl.h>
#include <stdio.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/system/file.h"
#include "lib/base/system/state.h"
#include "lib/base/text.h"
#include "lib/host/files/generated.h"
#include "programs/quadlet/project.h"
#include "programs/quadlet/span.h"

/* Begins a line with one of Known.paths, in the machine's copy of what it knows. */
static const char image_path[] = "# Its image has a VOLUME at ";

/* The task borrows `ret_sources`, which the caller frees even after an error. */
static int read_sources(Task *task, char **ret_sources, Diag *diag) {
        char path[PATH_MAX];
        size_t n_bytes;
        int r;

        r = file_read(task_join(task->quadlet_directory, task->name, generated_sources, path),
                      UNIT_FILE_MAX_BYTES, ret_sources, &n_bytes);
        return r < 0 ? r : task_parse(task, *ret_sources, n_bytes, diag);
}

static void known_done(Known *known) {
        strlist_done(&known->pins);
        strlist_done(&known->volumes);
        strlist_done(&known->paths);
}

/* For a boot without the store, the machine has a copy of what it has last known. */
static const char *copy_path(const Task *task, char room[PATH_MAX]) {
        (void)path_format(room, "%s/%s.known", state_path(STATE_DATA).text, task->name);
        return room;
}

static int read_known(const Task *task, Known *ret_known) {
        _cleanup_(freep) char *told = NULL, *copy = NULL;
        char path[PATH_MAX];
        const int of_copy = file_read(copy_path(task, path), UNIT_FILE_MAX_BYTES, &copy, NULL);
        int r = file_read(task_join(task->quadlet_directory, task->name, generated_known, path),
                          UNIT_FILE_MAX_BYTES, &told, NULL);
        const char *text = told ?: copy;

        if (r == -ENOENT)
                r = of_copy;
        if (r != 0)
                return r == -ENOENT ? 0 : r;
        ret_known->is_way_back = generated_says(text, generated_way_back);
        ret_known->is_restart = generated_says(text, generated_restart);
        ret_known->is_adoption = generated_says(text, generated_adoption);
        return generated_list(text, generated_pin, &ret_known->pins)
                       ?: generated_list(text, generated_volume, &ret_known->volumes)
                       ?: generated_list(copy ?: "", image_path, &ret_known->paths);
}

/* The pins of the other versions are kept, too: this one may never be loaded. */
static void save_known(const Task *task, const Known *known) {
        _cleanup_(buf_done) Buf text = buf_make(UNIT_FILE_MAX_BYTES);
        char path[PATH_MAX];

        if (!task->pin && task->volumes.n_items + task->paths.n_items == 0) {
                (void)unlink(copy_path(task, path));
                return;
        }
        if (task_print_findings(task, &text) < 0 ||
            generated_print(generated_pin, &known->pins, &text) < 0 ||
            generated_print(image_path, &task->paths, &text) < 0 ||
            file_has_text(copy_path(task, path), text.data))
                return;
        (void)mkdir(state_path(STATE_DATA).text, 0700);
        (void)durable_write(path, text.data, text.n_bytes, 0600);
}

/* The service is generated twice: podman should refuse a file before a pull that may take an hour. */
static int prepare(Task *task, int lock_fd, Diag *diag) {
        _cleanup_(known_done) Known known = { 0 };
        _cleanup_(freep) char *sources = NULL;
        int r = read_sources(task, &sources, diag) ?: read_known(task, &known);

        r = r ?: task_own_secrets(task, diag) ?: spans_enter(task, diag) ?: task_generate(task, diag);
        if (r != 0)
                return r;

        (void)task_tidy(task, false);
        (void)flock(lock_fd, LOCK_UN);
        r = known.is_adoption ? 0 : task_check_container_name(task, diag);
        r = r ?: task_settle(task, &known, diag);
        if (r != 0 || quadlet_is_resource(task->sources->kind))
                return r;
        save_known(task, &known);
        return flock(lock_fd, LOCK_EX) < 0 ? -errno : task_generate(task, diag);
}

static int run(Task *task, const char *command, Diag *diag) {
        int lock_fd = open(task->quadlet_directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC), r;
        char path[PATH_MAX];

        /* The lock is released when the process exits. */
        if (lock_fd < 0 || flock(lock_fd, LOCK_EX) < 0)
                return -errno;
        if (streq(command, "prepare"))
                return prepare(task, lock_fd, diag);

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
                diag_set(diag, error, "fleet-quadlet failed in %s: %s", task->quadlet_directory,
                         strerror(-error));
        (void)write_message(task, error == -EBADMSG ? generated_refusal : generated_delay, diag);
        (void)fprintf(stderr, "%s: %s\n", task->name, diag->message);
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
        if (argc == 2 && streq(argv[1], "reload"))
                return !firewall_reload();
        if (argc > 3 && streq(argv[1], "span")) {
                r = spans_start(argv[2], &(StrList){ argv + 3, (size_t)argc - 3 });
                if (r < 0)
                        (void)fprintf(stderr, "Error: cannot write %s: %s\n", argv[2],
                                      strerror(-r));
                return r < 0;
        }
        if (argc == 6 && streq(argv[1], "address")) {
                r = address_record(argv[2], argv[3], argv[4], argv[5]);
                if (r < 0)
                        (void)fprintf(stderr, "Cannot record the address of %s in %s: %s\n",
                                      argv[4], argv[2], strerror(-r));
                return r < 0;
        }
        /* A service that 2.4.0 has generated runs this, until fleetd has replaced it. */
        if (argc == 6 && streq(argv[1], "recheck"))
                return 0;
        if (argc == 6 && streq(argv[1], "name"))
                return check_name(&(NameUse){ argv[2], argv[3], argv[4], argv[5] });
        if (argc != 8 || !STREQ_ANY(argv[1], "prepare", "explain", "remove") ||
            unit_name_check(argv[2], NULL) < 0) {
                (void)fputs(
                        "Usage, by fleetd: fleet-quadlet prepare|explain|remove UNIT --system|--user QUADLET-DIR UNITS-DIR LINK-DIR FILES-DIR\n",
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
