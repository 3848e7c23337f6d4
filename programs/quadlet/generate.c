/* SPDX-License-Identifier: Apache-2.0 */

/* In the unit's folder:  sources ─> in/ ─> podman's generator ─> out/ ─> service */

#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/collections/foreach.h"
#include "lib/base/system/file.h"
#include "lib/host/files/generated.h"
#include "lib/unit/unit-name.h"
#include "machine/podman.h"
#include "programs/quadlet/project.h"

static int make_empty(const char *folder) {
        int r = file_remove_tree(folder);

        return r == 0 && mkdir(folder, 0700) < 0 ? -errno : r;
}

static int write_source(const Task *task, const Source *source, const char *input) {
        _cleanup_(buf_done) Buf text = buf_make(UNIT_FILE_MAX_BYTES);
        _cleanup_(unit_file_freep) UnitFile *file = NULL;
        char path[PATH_MAX];
        int r = unit_file_copy(source->file, &file);

        if (r == 0)
                r = adapt_files(task, source, file);
        if (r == 0)
                r = adapt_source(task, source, file);
        if (r == 0)
                r = adapt_secrets(task, source, file);
        if (r == 0)
                r = adapt_image(task, source, file) ?: adapt_volumes(task, source, file);
        if (r == 0)
                r = adapt_project(task, source, file) ?: unit_file_print(file, &text);
        return r < 0 ? r
                     : file_write(task_join(input, ".", source->name, path), text.data,
                                  text.n_bytes, 0600);
}

/* The generator's first line that is not a warning, without "quadlet-generator[71]: ". */
static const char *find_error_line(char *output) {
        const char *line;

        while ((line = strsep(&output, "\n"))) {
                const char *end = strstr(line, "]: ");

                line = end ? end + strlen("]: ") : line;
                if (*line && !begins_with(line, "Warning"))
                        return line;
        }
        return "it does not say why";
}

/* Some versions exit with 0 although they have left a file out. */
static bool has_services(const Task *task, const char *output) {
        char path[PATH_MAX];

        for (size_t i = 0; i < task->n_sources; i++)
                if (access(task_join(output, ".", task->sources[i].generated.text, path), F_OK) < 0)
                        return false;
        return true;
}

static int run_generator(const Task *task, const char *input, const char *output, Diag *diag) {
        const char *const argv[] = { podman_generator(), "-no-kmsg-log",
                                     streq(task->manager, "--user") ? "-user" : "-user=false",
                                     output, NULL };
        _cleanup_(buf_done) Buf said = buf_make(PODMAN_OUTPUT_MAX_BYTES);
        int r;

        if (!argv[0])
                return diag_set(diag, -ENOENT,
                                "this machine has no podman of version 4.4 or later");
        if (setenv("QUADLET_UNIT_DIRS", input, true) < 0)
                return -errno;

        r = podman_run(argv, STDERR_FILENO, &said);
        if (r < 0 || (r == 0 && has_services(task, output)))
                return r;
        return diag_set(diag, -EBADMSG, "podman refuses it: %s", find_error_line(said.data));
}

static int read_service(const Task *task, const Source *source, const char *output,
                        UnitFile **ret_file) {
        _cleanup_(freep) char *text = NULL;
        char path[PATH_MAX];
        size_t n_bytes;
        int r;

        r = file_read(task_join(output, ".", source->generated.text, path), UNIT_FILE_MAX_BYTES,
                      &text, &n_bytes);
        if (r == 0)
                r = unit_file_parse(text, n_bytes, ret_file, NULL);
        return r < 0 ? r : adapt_service(task, source, *ret_file);
}

/* The service of a network or volume stays active when "podman system prune" removes the network or
 * volume. So its command, which leaves an existing one alone, is also run before each start of a unit
 * that uses it, even by a timer or Restart=. A command with variables or unexpanded specifiers is
 * skipped, since they may have other values in that unit. */
static int print_create_command(const Task *task, const Source *named, const char *output,
                                Buf *out) {
        _cleanup_(unit_file_freep) UnitFile *file = NULL;
        _cleanup_(freep) char *expanded = NULL;
        const char *command;
        int r = read_service(task, named, output, &file);

        if (r < 0)
                return r;
        command = unit_file_get_last(file, "Service", "ExecStart");
        r = specifier_expand(command ?: "", named->service.text, &expanded);
        if (r < 0 || !command || strpbrk(expanded, "$%"))
                return r;
        return buf_printf(out, "[Service]\nExecStartPre=-%s\n\n", expanded);
}

int task_print_findings(const Task *task, Buf *out) {
        const int r = task->pin ? buf_printf(out, "%s%s\n", generated_pin, task->pin) : 0;

        return r ?: generated_print(generated_volume, &task->volumes, out)
                 ?: buf_printf(out, "%s\n", generated_examined);
}

static int write_service(const Task *task, const Source *source, const char *output,
                         const char *path) {
        _cleanup_(buf_done) Buf service = buf_make(UNIT_FILE_MAX_BYTES),
                                sealed = buf_make(UNIT_FILE_MAX_BYTES);
        _cleanup_(unit_file_freep) UnitFile *file = NULL;
        int r = read_service(task, source, output, &file);

        for (size_t i = 1; r == 0 && !source->is_installed_here && i < task->n_sources; i++)
                if (task->sources[i].kind == QUADLET_NETWORK ||
                    task->sources[i].kind == QUADLET_VOLUME)
                        r = print_create_command(task, &task->sources[i], output, &service);
        if (r == 0)
                r = unit_file_print(file, &service);
        for (size_t i = 0; r == 0 && !source->is_installed_here && i < task->n_sources; i++)
                if (quadlet_is_resource(task->sources[i].kind))
                        r = buf_printf(&service, "%s%s\n%s%s\n", task_uses, task->sources[i].name,
                                       task_uses, task->sources[i].service.text);
        if (r == 0 && source == task->sources && task->is_settled)
                r = task_print_findings(task, &service);
        if (r == 0)
                r = generated_seal(source->name, source->text, service.data, &sealed);
        return r < 0 ? r : file_write(path, sealed.data, sealed.n_bytes, 0644);
}

static int write_services(const Task *task, const char *output) {
        char path[PATH_MAX];
        int r = write_service(
                task, task->sources, output,
                task_join(task->quadlet_directory, task->name, generated_service, path));

        /* The folder may be missing: systemd creates it only when it puts the first link there. */
        (void)mkdir(task->link_directory, 0755);
        FOREACH_IN_ARRAY (const Source, source, task->sources, task->n_sources)
                if (r == 0 && source->is_installed_here &&
                    access(task_join(task->link_directory, ".", source->service.text, path), F_OK) <
                            0)
                        r = write_service(task, source, output, path);
        return r;
}

int task_generate(const Task *task, Diag *diag) {
        char input[PATH_MAX], output[PATH_MAX];
        int r = task_check_names(task, diag);

        if (r == 0)
                r = make_empty(task_join(task->quadlet_directory, task->name, "in", input));
        if (r == 0)
                r = make_empty(task_join(task->quadlet_directory, task->name, "out", output));
        for (size_t i = 0; r == 0 && i < task->n_sources; i++)
                r = write_source(task, &task->sources[i], input);
        if (r == 0)
                r = run_generator(task, input, output, diag);
        if (r == 0)
                r = write_services(task, output);
        if (r == 0)
                project_adopt(task);
        if (r == -ENOBUFS || r == -EFBIG)
                return diag_set(diag, -EBADMSG, "its service would be larger than %d bytes",
                                UNIT_FILE_MAX_BYTES);
        return r;
}
