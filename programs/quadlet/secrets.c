/* SPDX-License-Identifier: Apache-2.0 */

/* Turns each Secret= of a container that names a secret of the cluster into a bind mount of its file in
 * /run. podman learns only the paths. Secrets as variables are set by fleet-env (env.c). */

#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/text.h"
#include "lib/host/files/secret-files.h"
#include "programs/quadlet/env.h"
#include "programs/quadlet/task.h"

static const char section[] = "Container";

static bool is_containers(const SecretUse *use) {
        return use->form == SECRET_CONTAINER_FILE || use->form == SECRET_CONTAINER_VARIABLE;
}

static int add_mount(UnitFile *file, const char *path, const char *folder, const char *name,
                     const char *options) {
        _cleanup_(freep) char *value = text_format("%s:%s%s:%s", path, folder, name, options);

        return value ? unit_file_add(file, section, "Volume", value) : -ENOMEM;
}

/* With RunInit=true, mounts podman's usual init for fleet-env to run, since podman starts only one. */
static int keep_init(UnitFile *file) {
        static const char paths[][32] = { "/usr/libexec/podman/catatonit",
                                          "/usr/lib/podman/catatonit", "/usr/bin/catatonit" };
        _cleanup_(freep) char *value = NULL;
        size_t i = 0;
        int r = quadlet_get(file, section, "RunInit", &value);

        if (r < 0 || !value || boolean_parse(value) <= 0)
                return r;
        while (i < ELEMENTSOF(paths) - 1 && access(paths[i], X_OK) < 0)
                i++;
        return add_mount(file, paths[i], ENV_INIT, "", "ro");
}

/* podman's health checks bypass the init, so run a shell check through fleet-env for its variables. */
static int wrap_check(UnitFile *file, const char *key) {
        _cleanup_(buf_done) Buf out = buf_make(UNIT_FILE_MAX_BYTES);
        _cleanup_(freep) char *value = NULL;
        const char *c;
        int r = quadlet_get(file, section, key, &value);

        if (r < 0 || !value || *value == '[' || begins_with(value, "CMD ") ||
            quadlet_says(file, section, key, "none"))
                return r;
        c = value + (begins_with(value, "CMD-SHELL ") ? strlen("CMD-SHELL ") : 0);
        r = buf_append_string(&out, "[\"" ENV_PROGRAM "\",\"--\",\"/bin/sh\",\"-c\",\"");
        for (; r == 0 && *c; c++)
                if (*c == '\\' && c[1] == '\n')
                        c += strspn(c + 2, " \t") + 1;
                else if (*c == '"' || *c == '\\' || (unsigned char)*c < ' ')
                        r = buf_printf(&out, "\\u%04x", (unsigned)*c);
                else
                        r = buf_append(&out, c, 1);
        if (r == 0)
                r = buf_append_string(&out, "\"]");
        return r < 0 ? r : unit_file_add(file, section, key, out.data);
}

static int add_env_program(UnitFile *file) {
        int r = unit_file_add(file, section, "PodmanArgs", "--init --init-path=" FLEET_ENV);

        if (r == 0)
                r = keep_init(file);
        if (r == 0)
                r = wrap_check(file, "HealthCmd");
        return r < 0 ? r : wrap_check(file, "HealthStartupCmd");
}

int adapt_secrets(const Task *task, const Source *source, UnitFile *file) {
        _cleanup_(secret_uses_done) SecretUses uses = { 0 };
        const size_t last = file->n_options - 1;
        bool has_variables = false;
        int r;

        if (source != task->sources || source->kind != QUADLET_CONTAINER || !secret_is_used(file))
                return 0;
        r = secret_uses_read(file, &uses, NULL);
        for (size_t i = 0; r == 0 && i < uses.n_items; i++) {
                const SecretUse *use = &uses.items[i];
                const char *folder = *use->target == '/' ? "" : "/run/secrets/";
                char path[PATH_MAX];

                if (!is_containers(use))
                        continue;
                if (use->form == SECRET_CONTAINER_VARIABLE) {
                        has_variables = true;
                        folder = ENV_FOLDER "/";
                }
                r = add_mount(
                        file,
                        secret_files_path(task->files_directory, source->service.text, use, path),
                        folder, use->target, "ro,z");
        }
        if (r == 0 && has_variables)
                r = add_env_program(file);
        quadlet_end_line(file, last);
        return r < 0 ? r : secret_leave_podmans(file);
}

void task_mask(const Task *task, char *text, size_t max_bytes) {
        const size_t n_bytes = strnlen(text, max_bytes);

        text[secret_files_mask(task->files_directory, task->sources->service.text, text, n_bytes,
                               text[n_bytes] != '\0')] = '\0';
}

int task_own_secrets(const Task *task, Diag *diag) {
        _cleanup_(secret_uses_done) SecretUses uses = { 0 };
        int r = secret_uses_read(task->sources->file, &uses, diag);

        for (size_t i = 0; r == 0 && i < uses.n_items; i++) {
                const SecretUse *use = &uses.items[i];
                const bool is_file = use->form == SECRET_CONTAINER_FILE;
                char path[PATH_MAX];

                (void)secret_files_path(task->files_directory, task->sources->service.text, use,
                                        path);
                if (is_containers(use) &&
                    (chmod(path, is_file ? use->mode : 0444) < 0 ||
                     (is_file && (use->uid || use->gid) && chown(path, use->uid, use->gid) < 0)))
                        r = diag_set(diag, -errno,
                                     "cannot set the owner and mode of the secret %s: %s",
                                     use->name, strerror(errno));
        }
        return r;
}
