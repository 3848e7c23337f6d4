/* SPDX-License-Identifier: Apache-2.0 */

/* Answers and carries out a reboot request.
 *
 *   read it --ASKED--> write READY or REFUSED
 *           --DUE----> still there, and the machine drained? --> ask systemd --no--> write REFUSED
 *
 * In a container the boot ID may be the host's, and never change: by that alone the machine would
 * reboot forever. So READY also leaves a file that no boot survives. If it is gone at DUE, the answer
 * is BACK.
 */

#include "agent/requests/reboot.h"

#include <unistd.h>

#include "lib/base/log.h"
#include "lib/base/system/file.h"
#include "lib/registry/write.h"

struct Reboot {
        RebootOptions options;
        RegistryRead read;
        RegistryWrite write;
        RebootRecord operation; /* the reboot request, as last read */
        int64_t revision;       /* revision of `operation` */
        bool is_stopped;
};

static RecordKey operation_key(const Reboot *reboot) {
        return (RecordKey){ .kind = RECORD_REBOOT, .machine = reboot->options.machine };
}

static bool is_idle(const Reboot *reboot) {
        return !reboot->is_stopped && !registry_read_is_pending(&reboot->read) &&
               !registry_write_is_pending(&reboot->write);
}

static void log_failure(int status) {
        if (status != 0 && status != -ECANCELED && status != REGISTRY_E_CONFLICT)
                log_line(LOG_NOTICE, "Cannot handle the reboot request: %s",
                         registry_outcome_to_string(status));
}

static void begin_if_unchanged(Reboot *reboot) {
        registry_write_begin(&reboot->write, reboot->options.registry);
        registry_write_if_open(&reboot->write);
        registry_write_if_modified_at(&reboot->write, operation_key(reboot), reboot->revision);
}

static void on_answered(RegistryWrite *, int status, int64_t) {
        log_failure(status);
}

static void answer(Reboot *reboot, RebootStage stage, const char *why_not) {
        RebootRecord operation = reboot->operation;

        operation.stage = stage;
        operation.why = why_not;
        operation.is_needed = access(reboot->options.needed_path, F_OK) == 0;
        operation.has_store = reboot->options.has_store;
        begin_if_unchanged(reboot);
        registry_write_put(&reboot->write, &(Record){ { RECORD_REBOOT, reboot->options.machine },
                                                      .reboot = operation });
        log_failure(registry_write_commit(&reboot->write, on_answered));
}

static void get_ready(Reboot *reboot) {
        const char *why_not = host_why_no_reboot(reboot->options.host);
        int r = why_not ? 0 : file_write(reboot->options.ready_path, "", 0, 0644);
        Diag diag;

        if (r < 0) {
                diag_set(&diag, r, "cannot create %s: %s", reboot->options.ready_path,
                         strerror(-r));
                why_not = diag.message;
        }
        answer(reboot, why_not ? REBOOT_REFUSED : REBOOT_READY, why_not);
}

static void on_refused(const char *why, void *userdata) {
        log_line(LOG_WARNING, "systemd refuses to reboot: %s", why);
        if (is_idle(userdata))
                answer(userdata, REBOOT_REFUSED, why);
}

static void on_confirmed(RegistryWrite *write, int status, int64_t) {
        Reboot *reboot = container_of(write, Reboot, write);

        if (status == 0 && !reboot->is_stopped) {
                log_line(LOG_NOTICE, "Rebooting this machine, as requested");
                status = host_reboot(reboot->options.host, on_refused, reboot);
        }
        log_failure(status);
}

/* Reboot only if the request and the drain still stand: a cut-off machine may see it much later. */
static void confirm(Reboot *reboot) {
        if (access(reboot->options.ready_path, F_OK) < 0) {
                answer(reboot, REBOOT_BACK, NULL);
                return;
        }
        begin_if_unchanged(reboot);
        registry_write_if_present(&reboot->write,
                                  (RecordKey){ RECORD_OPERATION, reboot->options.machine,
                                               operation_verb_to_string(OPERATION_DRAIN) });
        log_failure(registry_write_commit(&reboot->write, on_confirmed));
}

static void on_operation(RegistryRead *read, int status, const RegistryPage *page) {
        Reboot *reboot = container_of(read, Reboot, read);
        const Record *record = page && page->n_records > 0 ? page->records : NULL;

        log_failure(status);
        if (reboot->is_stopped || !record || !record->reboot.boot_id ||
            !streq_optional(record->reboot.boot_id, reboot->options.boot_id))
                return;

        reboot_record_done(&reboot->operation);
        reboot->revision = record->mod_revision;
        log_failure(
                reboot_record_decode(record->text, record->n_text_bytes, &reboot->operation, NULL));
        if (reboot->operation.stage == REBOOT_ASKED)
                get_ready(reboot);
        else if (reboot->operation.stage == REBOOT_DUE)
                confirm(reboot);
}

void reboot_check(Reboot *reboot) {
        const RegistryRange range = { .key = operation_key(reboot) };

        if (is_idle(reboot))
                log_failure(registry_read(reboot->options.registry, &reboot->read, &range,
                                          on_operation));
}

int reboot_new(Reboot **ret_reboot, const RebootOptions *options) {
        Reboot *reboot = calloc(1, sizeof(*reboot));

        if (!reboot)
                return -ENOMEM;
        reboot->options = *options;
        *ret_reboot = reboot;
        return 0;
}

void reboot_stop(Reboot *reboot) {
        reboot->is_stopped = true;
        registry_read_cancel(&reboot->read);
        registry_write_cancel(&reboot->write);
}

Reboot *reboot_free(Reboot *reboot) {
        if (!reboot)
                return NULL;

        registry_write_clear(&reboot->write);
        reboot_record_done(&reboot->operation);
        free(reboot);
        return NULL;
}
