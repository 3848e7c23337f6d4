/* SPDX-License-Identifier: Apache-2.0 */

/* The generator's command removes whatever container has the unit's ContainerName=, with all it has
 * written. The leader keeps fleet's own units apart, but knows of no other containers. */

#include <unistd.h>

#include "lib/base/system/file.h"
#include "lib/base/text.h"
#include "lib/unit/sandbox.h"
#include "machine/podman.h"
#include "programs/quadlet/task.h"

/* A service of fleet may call `podman run` itself, and be about to give way to this unit. */
static bool is_in_own_service(const Task *task, const char *pid) {
        _cleanup_(freep) char *groups = NULL;
        char path[PATH_MAX], *rest;
        const char *name;

        (void)path_format(path, "/proc/%s/cgroup", pid);
        (void)file_read(path, PODMAN_OUTPUT_MAX_BYTES, &groups, NULL);
        for (rest = groups; (name = strsep(&rest, "/\n"));)
                if (streq_optional(strrchr(name, '.'), ".service") &&
                    access(task_join(task->units_directory, ".", name, path), F_OK) == 0)
                        return true;
        return false;
}

static bool runs_by_hand(const Task *task, const char *name) {
        static const char format[] =
                "--format={{.Name}}|{{.State.Running}}|{{index .Config.Labels \"PODMAN_SYSTEMD_UNIT\"}}|{{.State.ConmonPid}}";
        const char *const argv[] = { "podman", "container", "inspect", format, "--", name, NULL };
        _cleanup_(buf_done) Buf said = buf_make(PODMAN_OUTPUT_MAX_BYTES);
        _cleanup_(freep) char *unlabelled = text_format("%s|true||", name);

        return unlabelled && podman_run(argv, STDOUT_FILENO, &said) == 0 &&
               begins_with(said.data, unlabelled) &&
               !is_in_own_service(task, text_trim(said.data + strlen(unlabelled)));
}

int task_check_container_name(const Task *task, Diag *diag) {
        _cleanup_(freep) char *pattern = NULL, *name = NULL;
        const Source *unit = task->sources;
        int r = quadlet_get(unit->file, "Container", "ContainerName", &pattern);

        /* Another user has containers of their own. */
        if (r < 0 || !pattern || !sandbox_runs_as_root(unit->file))
                return r;
        r = specifier_expand(pattern, unit->service.text, &name);
        if (r < 0 || !runs_by_hand(task, name))
                return r;
        return diag_set(
                diag, -EAGAIN,
                "its start would delete the container %s, which was started by hand: change ContainerName=, or run on its machine: podman rename %s %s-old",
                name, name, name);
}
