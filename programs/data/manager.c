/* SPDX-License-Identifier: Apache-2.0 */

#include "programs/data/manager.h"

#include <unistd.h>

#include "lib/base/system/file.h"
#include "machine/podman.h"

/* The beginning of a property's value; empty if it is not known. */
typedef struct Value {
        char text[32];
} Value;

/* systemctl takes the path of a mount point for its unit. */
static Value show(const char *unit, const char *properties) {
        const char *const argv[] = { "systemctl", "show", "--value", "-p",
                                     properties,  "--",   unit,      NULL };
        _cleanup_(buf_done) Buf said = buf_make(PODMAN_OUTPUT_MAX_BYTES);
        Value value = { "" };

        if (podman_run(argv, STDOUT_FILENO, &said) == 0) {
                const char *text = text_trim(said.data);

                memcpy(value.text, text, strnlen(text, sizeof(value.text) - 1));
        }
        return value;
}

static uint64_t show_time(const char *unit, const char *property) {
        return strtoull(show(unit, property).text, NULL, 10);
}

bool manager_mounts(const char *path) {
        const Mount mount = folder_find_mount(path);

        return !*mount.point || (*show(mount.point, "FragmentPath").text &&
                                 *show(mount.point, "WantedBy,RequiredBy,TriggeredBy").text);
}

bool manager_loses_mount(const char *path) {
        static const char since[] = "ActiveEnterTimestampMonotonic";
        const Mount mount = folder_find_mount(path);

        return !manager_mounts(path) &&
               show_time(mount.point, since) > show_time("basic.target", since);
}

Mounter manager_find_mounter(const char *service, const DataUnit *unit, const char *path) {
        const Mount mount = folder_find_mount(path);
        const uint64_t begun_us = *mount.point
                                          ? show_time(service, "InactiveExitTimestampMonotonic")
                                          : 0;
        uint64_t mounted_us;

        if (begun_us == 0)
                return MOUNTER_OTHER;
        mounted_us = show_time(mount.point, "ActiveEnterTimestampMonotonic");
        if (mounted_us >= begun_us)
                return unit->has_second_check &&
                                       mounted_us <
                                               show_time(service, "ExecMainStartTimestampMonotonic")
                               ? MOUNTER_START_PRE
                               : MOUNTER_START;

        /* An earlier run may have left the disk mounted. */
        return unit->has_second_check && !manager_mounts(path) ? MOUNTER_UNKNOWN : MOUNTER_OTHER;
}

bool manager_restart(const char *service) {
        const char *const argv[] = { "systemctl", "try-restart", "--no-block", "--job-mode=fail",
                                     "--",        service,       NULL };
        _cleanup_(buf_done) Buf said = buf_make(PODMAN_OUTPUT_MAX_BYTES);

        return podman_run(argv, STDOUT_FILENO, &said) == 0;
}
