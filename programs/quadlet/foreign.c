/* SPDX-License-Identifier: Apache-2.0 */

/* The generator's command removes whatever container or pod has the unit's ContainerName= or PodName=,
 * with all it has written. The leader keeps fleet's own units apart, but knows of no others. So the
 * load waits while the name is taken, and each start checks again. A default name such as systemd-db is
 * checked only at the load, so that most starts need no further run of podman. */

#include <unistd.h>

#include "lib/base/system/file.h"
#include "lib/base/text.h"
#include "lib/unit/sandbox.h"
#include "machine/podman.h"
#include "programs/quadlet/task.h"

static bool is_own_service(const NameUse *use, const char *service) {
        char path[PATH_MAX];

        return streq(service, use->service) ||
               (streq_optional(strrchr(service, '.'), ".service") &&
                access(task_join(use->units_directory, ".", service, path), F_OK) == 0);
}

/* A service of fleet may call `podman run` itself, and be about to give way to this unit. */
static bool is_in_own_service(const NameUse *use, const char *pid) {
        _cleanup_(freep) char *groups = NULL;
        char path[PATH_MAX], *rest;
        const char *name;

        (void)path_format(path, "/proc/%s/cgroup", pid);
        (void)file_read(path, PODMAN_OUTPUT_MAX_BYTES, &groups, NULL);
        for (rest = groups; (name = strsep(&rest, "/\n"));)
                if (is_own_service(use, name))
                        return true;
        return false;
}

/* Returns what follows the name in podman's answer, or NULL. podman also answers for an ID's prefix. */
static char *inspect(const NameUse *use, const char *format, Buf *said) {
        const char *const argv[] = {
                "podman", use->kind, "inspect", format, "--", use->name, NULL
        };
        const char *const exists[] = { "podman", use->kind, "exists", "--", use->name, NULL };
        char *rest;

        /* "inspect" alone would log an error, which explain.c would take for that of the start. */
        if (podman_run(exists, STDOUT_FILENO, said) != 0 ||
            podman_run(argv, STDOUT_FILENO, said) != 0)
                return NULL;
        rest = text_trim(said->data);
        return streq(strsep(&rest, "|"), use->name) ? rest : NULL;
}

/* A power cut leaves containers that were to be removed at their end, also of units that are gone. */
static bool is_foreign_container(const NameUse *use) {
        static const char format[] =
                "--format={{.Name}}|{{and .HostConfig.AutoRemove (eq .State.Pid 0)}}|{{.State.ConmonPid}}|{{index .Config.Labels \"PODMAN_SYSTEMD_UNIT\"}}";
        _cleanup_(buf_done) Buf said = buf_make(PODMAN_OUTPUT_MAX_BYTES);
        char *rest = inspect(use, format, &said);
        const bool is_left_over = streq_optional(strsep(&rest, "|"), "true");
        const char *pid = strsep(&rest, "|");

        return rest && !is_left_over && !is_own_service(use, rest) && !is_in_own_service(use, pid);
}

/* A pod has no such label, but the generator's command names a file after the service. */
static bool is_foreign_pod(const NameUse *use) {
        static const char format[] =
                "--format={{.Name}}|{{.State}}{{range .CreateCommand}}|{{.}}{{end}}";
        _cleanup_(buf_done) Buf said = buf_make(PODMAN_OUTPUT_MAX_BYTES);
        char *rest = inspect(use, format, &said), service[PATH_MAX];
        const char *state = strsep(&rest, "|"), *word;

        if (!state)
                return false;
        while ((word = strsep(&rest, "|"))) {
                const char *file = strrchr(word, '/'), *suffix = file ? strrchr(file, '.') : NULL;

                if (!begins_with(word, "--infra-conmon-pidfile=") || !suffix)
                        continue;
                (void)path_format(service, "%.*s.service", (int)(suffix - file - 1), file + 1);
                return STREQ_ANY(state, "Running", "Degraded", "Paused") &&
                       !is_own_service(use, service);
        }
        return true;
}

int name_use_check(const NameUse *use, Diag *diag) {
        const char *name = use->name;

        if (streq(use->kind, "pod") && is_foreign_pod(use))
                return diag_set(
                        diag, -EAGAIN,
                        "its start would delete the pod %s, which fleet has not made: change PodName=, or remove that pod",
                        name);
        if (streq(use->kind, "container") && is_foreign_container(use))
                return diag_set(
                        diag, -EAGAIN,
                        "its start would delete the container %s, which fleet has not made: change ContainerName=, or run on its machine: podman rename %s %s-old",
                        name, name, name);
        return 0;
}

/* As the generator, or adapt.c, names it. Returns NULL if out of memory. */
static char *default_name(const Source *unit) {
        QuadletName room;
        const char *alias = unit->kind == QUADLET_CONTAINER
                                    ? quadlet_alias(unit->file, unit->name, &room)
                                    : NULL;
        const char *base = alias ?: unit->name;
        char *name = text_format("systemd-%.*s", (int)(strrchr(base, '.') - base), base);
        char *at = name ? strchr(name, '@') : NULL;

        if (at)
                *at = '_';
        return name;
}

int task_check_container_name(const Task *task, Diag *diag) {
        _cleanup_(freep) char *pattern = NULL, *name = NULL;
        const Source *unit = task->sources;
        int r = source_given_name(unit, &pattern);

        /* Another user has containers of their own. */
        if (r < 0 || (unit->kind != QUADLET_CONTAINER && unit->kind != QUADLET_POD) ||
            !sandbox_runs_as_root(unit->file))
                return r;
        pattern = pattern ?: default_name(unit);
        r = pattern ? specifier_expand(pattern, unit->service.text, &name) : -ENOMEM;
        return r
                       ?: name_use_check(&(NameUse){ source_kind_word(unit), name,
                                                     unit->service.text, task->units_directory },
                                         diag);
}
