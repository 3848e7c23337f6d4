/* SPDX-License-Identifier: Apache-2.0 */

#include <stdio.h>
#include <unistd.h>

#include "lib/base/system/file.h"
#include "lib/host/files/secret-files.h"
#include "programs/health/private.h"

void probe_close(Probe *probe, ProbeStep next) {
        loop_io_stop(&probe->io);
        fd_closep(&probe->fd);
        probe->fd = -1;
        free(TAKE(probe->buffer));
        probe->n_bytes = 0;
        probe->step = next;
}

ssize_t probe_read(Probe *probe) {
        char bytes[4 * PROBE_BUFFER_BYTES];
        const ssize_t n_read = read(probe->fd, bytes, sizeof(bytes));
        size_t n_kept = PROBE_BUFFER_BYTES - probe->n_bytes;

        if (n_read <= 0)
                return n_read < 0 ? -errno : 0;
        if (probe->step == PROBE_DRAINING)
                return n_read;
        if (!probe->buffer && !(probe->buffer = malloc(PROBE_BUFFER_BYTES)))
                return -ENOMEM;
        if (n_kept > (size_t)n_read)
                n_kept = (size_t)n_read;
        memcpy(probe->buffer + probe->n_bytes, bytes, n_kept);
        probe->n_bytes += n_kept;
        return n_read;
}

void probe_quote(Checked *unit, size_t offset, size_t n_bytes, char ret_text[CHECK_TEXT_BYTES]) {
        char *bytes = n_bytes > 0 ? unit->probe.buffer + offset : NULL;

        /* This expects the folder of attached files, but any sibling of the secrets' folder works. */
        if (bytes)
                n_bytes = secret_files_mask(unit->checker->directory, unit->name, bytes, n_bytes,
                                            offset + n_bytes == PROBE_BUFFER_BYTES);
        check_clean_text(bytes, n_bytes, ret_text);
}

void probe_report(Checked *unit, ProbeOutcome outcome, const char *format, ...) {
        char bytes[2 * CHECK_TEXT_BYTES], text[CHECK_TEXT_BYTES];
        va_list args;

        va_start(args, format);
        (void)vsnprintf(bytes, sizeof(bytes), format, args);
        va_end(args);
        if (unit->spec.obstacle)
                (void)snprintf(bytes + strnlen(bytes, CHECK_TEXT_BYTES / 2), CHECK_TEXT_BYTES,
                               "; %s", unit->spec.obstacle);
        check_clean_text(bytes, strlen(bytes), text);
        unit->probe.done(unit, outcome, text);
}

int probe_call(Checked *unit, sd_bus_slot **slot, const char *method, const char *name,
               const char *mode, sd_bus_message_handler_t fn) {
        int r;

        *slot = sd_bus_slot_unref(*slot);
        r = sd_bus_call_method_async(unit->checker->bus, slot, systemd_service, systemd_path,
                                     systemd_manager_interface, method, fn, unit, "ss", name, mode);
        return r < 0 ? r : 0;
}
