/* SPDX-License-Identifier: Apache-2.0 */

/* Operations on units from Quadlet files. The helper is fleet-quadlet, which makes their services.
 *
 *   prepare:  stop an earlier helper ─> write the sources ─> run the helper ─> read its outcome
 *   load:     read the prepared service ─> load it like any other unit (load.c)
 *   unload:   unload it like any other unit ─> stop an earlier helper ─> run the helper
 */

#include <assert.h>
#include <dirent.h>
#include <limits.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/log.h"
#include "lib/base/system/file.h"
#include "lib/host/files/attached-files.h"
#include "lib/host/files/generated.h"
#include "lib/host/files/origin.h"
#include "lib/host/systemd/steps.h"
#include "lib/unit/quadlet.h"

static HostOrigin *op_origin(SystemdOp *op) {
        return op->base.origin ? host_origin_find(op->base.request->host, op->base.origin) : NULL;
}

/* Adopting the Quadlet units that an earlier run of fleetd has left */

static int adopt(HostSystemd *host, const char *name) {
        HostOrigin *origin = host_origin_get(&host->base, name);
        _cleanup_(freep) char *text = NULL;
        QuadletName room;
        int r;

        if (!origin)
                return -ENOMEM;
        r = unit_directory_read(&host->directory, quadlet_service(name, &room), &text, NULL);
        origin->has_service = r == 0 && generated_is_of(text, name);
        return r == -ENOMEM ? r : 0;
}

int systemd_quadlet_adopt(HostSystemd *host) {
        _cleanup_(directory_closep) DIR *stream = NULL;
        const struct dirent *item;
        int r = 0;

        if (!host->quadlet_directory)
                return 0;
        stream = opendir(host->quadlet_directory);
        if (!stream)
                return errno == ENOENT ? 0 : -errno;
        while (r == 0 && (item = readdir(stream)))
                if (quadlet_kind(item->d_name) != QUADLET_NONE &&
                    unit_name_check(item->d_name, NULL) == 0)
                        r = adopt(host, item->d_name);
        return r;
}

/* Preparing */

int systemd_quadlet_tell(Host *base, const char *name, const char *known) {
        const char *directory = systemd_of(base)->quadlet_directory;
        char path[PATH_MAX];

        if (!directory)
                return 0;
        (void)mkdir(directory, 0700);
        (void)path_format(path, "%s/%s", directory, name);
        if (known)
                (void)mkdir(path, 0700);
        (void)path_format(path, "%s/%s/%s", directory, name, generated_known);
        if (known)
                return file_write(path, known, strlen(known), 0600);
        return unlink(path) < 0 && errno != ENOENT ? -errno : 0;
}

static void prepare_end(SystemdOp *op, const char *result) {
        _cleanup_(freep) char *text = NULL;
        HostOrigin *origin = op_origin(op);

        if (origin && streq(result, "done") &&
            systemd_helper_read(op, generated_service, &text) == 0) {
                unit_text_hash(text, strlen(text), origin->prepared);
                host_op_end(&op->base, 0, NULL);
        } else if (systemd_helper_read(op, generated_refusal, &text) == 0)
                host_op_end(&op->base, HOST_E_LOAD, "%s", text);
        else if (systemd_helper_read(op, generated_delay, &text) == 0)
                host_op_end(&op->base, HOST_E_LACK, "%s", text);
        else
                host_op_end(&op->base, HOST_E_LACK,
                            "cannot prepare it (%s); see on its machine: journalctl -u %s%s",
                            result, systemd_helper_prefix, host_op_name(&op->base));
}

static void prepare_run(SystemdOp *op, const char *) {
        char path[PATH_MAX];
        int r;

        (void)mkdir(systemd_of_op(op)->quadlet_directory, 0700);
        (void)mkdir(systemd_helper_path(op, "", path), 0700);
        (void)unlink(systemd_helper_path(op, generated_refusal, path));
        (void)unlink(systemd_helper_path(op, generated_delay, path));
        r = file_write(systemd_helper_path(op, generated_sources, path), op->base.text,
                       op->base.n_bytes, 0600);
        if (r < 0)
                host_op_end(&op->base, HOST_E_LACK, "cannot write %s: %s", path, strerror(-r));
        else
                systemd_helper_run(op, prepare_end);
}

void systemd_prepare_begin(SystemdOp *op) {
        HostSystemd *host = systemd_of_op(op);

        if (!host->quadlet_directory || !host->link_directory || !host->files_directory)
                host_op_end(&op->base, HOST_E_LOAD, "Quadlet files need a runtime directory");
        else if (systemd_data_follow(host) < 0 || !host_origin_get(&host->base, op->base.origin))
                host_op_end(&op->base, -ENOMEM, "out of memory");
        else
                systemd_helper_stop(op, prepare_run);
}

/* Unloading */

/* The unload succeeds even if the helper has failed. If the unit's folder remains, fleetd tries again
 * at its next start. */
static void remove_end(SystemdOp *op, const char *result) {
        if (!streq(result, "done"))
                log_unit(LOG_WARNING, op->base.origin,
                         "Networks of %s may be left (%s); see: journalctl -u %s%s",
                         op->base.origin, result, systemd_helper_prefix, host_op_name(&op->base));
        host_origin_remove(op->base.request->host, op_origin(op));
        host_op_end(&op->base, 0, NULL);
}

static void remove_run(SystemdOp *op, const char *) {
        const HostSystemd *host = systemd_of_op(op);

        /* A unit that was prepared but never loaded has attached files, too: remove them. */
        if (!host_entry_find(&host->base, host_op_name(&op->base)))
                (void)attached_files_set(host->files_directory, host_op_name(&op->base), NULL);
        systemd_helper_run(op, remove_end);
}

void systemd_unload_end(SystemdOp *op) {
        assert(op->base.verb == HOST_VERB_UNLOAD);

        if (op_origin(op))
                systemd_helper_stop(op, remove_run);
        else
                host_op_end(&op->base, 0, NULL);
}

/* Admitting: the checks before an operation may touch a service */

static int load_take_service(SystemdOp *op, HostOrigin *origin) {
        _cleanup_(freep) char *service = NULL, *source = NULL;
        int r = systemd_helper_read(op, generated_service, &service);

        if (r < 0)
                return r;
        source = strdup(service);
        if (!source)
                return -ENOMEM;
        if (!generated_unseal(source) || !streq(source, op->base.text))
                return -ESTALE;

        free(op->base.text);
        op->base.n_bytes = strlen(service);
        op->base.text = TAKE(service);
        origin->has_service = true;
        return 0;
}

/* Ends an operation whose service belongs to `other`, a destroyed unit that is still stopping. */
static void end_for_other_owner(SystemdOp *op, const char *other) {
        if (op->base.verb == HOST_VERB_UNLOAD)
                systemd_unload_end(op);
        else if (op->base.verb == HOST_VERB_STOP)
                host_op_end(&op->base, 0, NULL);
        else
                host_op_end(&op->base, HOST_E_LACK,
                            "%s is on this machine, and is the same service", other);
}

bool systemd_quadlet_admit(SystemdOp *op) {
        const Host *host = op->base.request->host;
        const char *service = host_op_name(&op->base);
        HostOrigin *owner = host_origin_of(host, service), *origin = op_origin(op);
        int r;

        if (!streq_optional(owner ? owner->unit.name : NULL, op->base.origin)) {
                if (host_entry_find(host, service) && op->base.verb != HOST_VERB_PREPARE) {
                        end_for_other_owner(op, owner ? owner->unit.name : service);
                        return false;
                }
                if (owner && op->base.verb == HOST_VERB_LOAD)
                        owner->has_service = false;
        }
        if (!op->base.origin ||
            (op->base.verb != HOST_VERB_LOAD && op->base.verb != HOST_VERB_RELOAD))
                return true;

        r = origin ? load_take_service(op, origin) : -ESTALE;
        if (r < 0)
                host_op_end(&op->base, r, "its service is not prepared");
        return r == 0;
}
