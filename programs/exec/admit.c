/* SPDX-License-Identifier: Apache-2.0 */

/* Decides whether a command may run, from what this machine has loaded and runs. */

#include <stdio.h>

#include "lib/base/system/file.h"
#include "lib/base/system/spawn.h"
#include "lib/host/files/data.h"
#include "lib/unit/needs.h"
#include "lib/unit/unit-name.h"
#include "machine/podman.h"
#include "programs/exec/private.h"

constexpr uint64_t DATA_CHECK_US = 5 * US_PER_S;

/* A volume can be a folder or a disk of the machine under another name. */
static int check_volume(const char *name, Diag *diag) {
        _cleanup_(buf_done) Buf said = buf_make(PODMAN_OUTPUT_MAX_BYTES);
        const int r = podman_ask(
                (const char *[]){ "podman", "volume", "inspect",
                                  "--format={{.Driver}}:{{index .Options \"device\"}}", "--", name,
                                  NULL },
                &said);

        if (r == 0 && streq(text_trim(said.data), "local:"))
                return 0;
        return diag_set(diag, -EPERM, "podman does not show %s as a plain volume", name);
}

static int check_words(const StrList *words, Diag *diag) {
        _cleanup_(strlist_done) StrList volumes = { 0 };
        int r = container_check_confined(words, &volumes, diag);

        for (size_t i = 0; r == 0 && i < volumes.n_items; i++)
                r = check_volume(volumes.items[i], diag);
        return r;
}

/* The container that runs may be older than the unit's file. */
static int check_running(const Target *target, Diag *diag) {
        static const char format[] =
                "--format={{range .Config.CreateCommand}}{{printf \"%s%c\" . 0}}{{end}}";
        _cleanup_(buf_done) Buf said = buf_make(PODMAN_OUTPUT_MAX_BYTES);
        _cleanup_(freep) char *pattern = NULL, *name = NULL;
        _cleanup_(strlist_done) StrList words = { 0 };
        int r = quadlet_get(target->settings, "X-Container", "ContainerName", &pattern);

        r = r ?: specifier_expand(pattern ?: "systemd-%N", target->service.text, &name);
        if (r != 0)
                return r;
        if (podman_ask(
                    (const char *[]){ "podman", "container", "inspect", format, "--", name, NULL },
                    &said) != 0)
                return diag_set(diag, -EPERM, "podman does not show its container %s", name);
        for (size_t i = 0; r == 0 && i < said.n_bytes; i += strlen(said.data + i) + 1)
                r = strlist_add(&words, said.data + i);
        return r ?: check_words(&words, diag);
}

/* The client may have chosen the name of the instance, so specifiers are expanded first. */
static int check_file(const Target *target, Diag *diag) {
        _cleanup_(strlist_done) StrList patterns = { 0 }, words = { 0 };
        int r = container_read_words(target->settings, &patterns);

        for (size_t i = 0; r == 0 && i < patterns.n_items; i++) {
                _cleanup_(freep) char *word = NULL;

                r = specifier_expand(patterns.items[i], target->service.text, &word)
                            ?: strlist_add(&words, word);
        }
        return r ?: check_words(&words, diag);
}

static int check_confined(const Target *target, Diag *diag) {
        if (!target_is_container(target))
                return service_check_confined(target->settings, target->service.text, target->user,
                                              diag);
        if (*target->user)
                return diag_set(diag, -EPERM, "fleet cannot examine the containers of the user %s",
                                target->user);
        if (!target->order.is_copy)
                return check_running(target, diag);
        return check_file(target, diag);
}

/* Has systemd run the check that precedes a start of the unit (lib/host/systemd/data.c). It waits while
 * a disk is missing, or the data is being restored or moved. */
static int check_data(const Target *target, Diag *diag) {
        _cleanup_(strlist_done) StrList needed = { 0 };
        _cleanup_(freep) char *why = NULL;
        const char *service = target->service.text;
        char check[PATH_MAX], path[PATH_MAX];
        int r = unit_read_words(target->settings, "Unit", "Requires", service, &needed)
                        ?: path_format(check, "fleet-data@%s", service);

        if (r < 0 || !strlist_has(&needed, check) ||
            spawn_run((char *const *)(const char *[]){ "systemctl", "start", "--", check, NULL },
                      NULL, NULL, DATA_CHECK_US) == 0)
                return r;
        (void)file_read(data_file_path(DATA_DIRECTORY, service, data_file_missing, path), PATH_MAX,
                        &why, NULL);
        if (!manager_has_job(service))
                (void)manager_do("stop", check);
        if (why && !*why)
                return diag_set(diag, -EBUSY, "%s %s", target->order.unit, data_why_held);
        return diag_set(diag, -EBUSY, "%s %s", target->order.unit,
                        why ? text_trim(why) : "waits for the check of its data: try again");
}

static int check_state(const Target *target, Diag *diag) {
        const char *unit = target->order.unit;

        if (!target->order.is_copy && target_is_stopped(target))
                return diag_set(diag, -EBUSY,
                                "%s is not running; for a copy of it: fleetctl run %s -- /bin/sh",
                                unit, unit);
        if (target_is_sole_user(target) && !target_is_stopped(target))
                return diag_set(
                        diag, -EBUSY,
                        "%s is not stopped, and a copy would use its local data at the same time. Use exec, or stop the unit; if the program can share its data, add --share-data",
                        unit);
        return 0;
}

int target_admit(const Target *target, Diag *diag) {
        int r = check_state(target, diag);

        if (r == 0 && !target->order.is_admin)
                r = check_confined(target, diag);
        if (r == -EPERM)
                return diag_wrap(diag, r,
                                 "%s needs the role admin, since %s counts as root on its machine",
                                 target->order.is_copy ? "run" : "exec", target->order.unit);
        return r == 0 && target->has_data && !streq(target->state, "active")
                       ? check_data(target, diag)
                       : r;
}
