/* SPDX-License-Identifier: Apache-2.0 */

/* Makes After= wait for the health check of a unit that is active early
 * (CheckSpec.is_active_early). systemd ends the start of such a unit before its check has passed.
 * So a drop-in also orders the later unit after fleet-after@NAME.service, which waits for the check
 * (programs/health/after.c). This works no matter who starts the two units.
 *
 * If such a unit has Before= itself, it pulls in that service, which gets the same Before=.
 *
 * Only systemd knows the order that comes from a target, or from a drop-in of the machine. So it is
 * asked before each start, and a second drop-in adds what is missing.
 *
 * That service ends at once if NAME has no such check, so a drop-in that is left over does no harm. */

#include <stdio.h>

#include "lib/base/system/file.h"
#include "lib/host/files/drop-in.h"
#include "lib/host/systemd/state.h"
#include "lib/unit/needs.h"
#include "lib/unit/unit-name.h"

#define PREFIX "fleet-after@"

static const char drop_in_name[] = "90-fleet-after.conf";
static const char rest_drop_in_name[] = "91-fleet-after.conf";

/* fleetd writes this template itself, since the drop-ins that need it outlast a downgrade. An older
 * package lacks the program (exit status 203), or its program only prints the usage (1). */
static const char template_text[] =
        "# Written by fleet: keeps After= where systemd does not wait for a health check.\n"
        "[Unit]\n"
        "Description=fleet: waits for the health check of %i.service\n"
        "DefaultDependencies=no\n"
        "After=%i.service\n"
        "PartOf=%i.service\n"
        "CollectMode=inactive-or-failed\n"
        "StartLimitIntervalSec=0\n"
        "[Service]\n"
        "Type=oneshot\n"
        "ExecStart=" FLEET_HEALTH " %t %i.service\n"
        "SuccessExitStatus=1 203\n";

static int write_template(const HostSystemd *host) {
        char path[PATH_MAX];

        (void)snprintf(path, sizeof(path), "%s/" PREFIX ".service", host->link_directory);
        return file_has_text(path, template_text)
                       ? 0
                       : file_write(path, template_text, strlen(template_text), 0644);
}

/* Appends dependencies that make the unit wait for the checks of the active-early units in `after`. */
static int print_dependencies(const HostSystemd *host, const char *name, const UnitFile *file,
                              const StrList *after, Buf *out) {
        _cleanup_(unit_needs_done) UnitNeeds needs = { 0 };
        int r = unit_needs(file, name, &needs);

        for (size_t i = 0; r == 0 && i < after->n_items; i++) {
                _cleanup_(freep) char *owner = links_resolve_alias(host->link_directory,
                                                                   after->items[i]);
                const char *other = owner ?: after->items[i];

                if (!systemd_checks_is_active_early(host, other) || streq(other, name) ||
                    strlen(PREFIX) + strlen(other) > UNIT_NAME_MAX_BYTES)
                        continue;
                r = buf_printf(out, "[Unit]\n%s=" PREFIX "%s\nAfter=" PREFIX "%s\n",
                               strlist_has(&needs.to_start, after->items[i]) ||
                                               strlist_has(&needs.to_start, other)
                                       ? "Requires"
                                       : "Wants",
                               other, other);
        }
        return r;
}

/* Copies the Before= of an active-early unit into a drop-in of its fleet-after@.service, and appends a
 * Wants= on that service to `out`. Otherwise, or if `file` is NULL, removes the drop-in. */
static int bind_before(const HostSystemd *host, const char *name, const UnitFile *file, Buf *out) {
        _cleanup_(buf_done) Buf text = buf_make(UNIT_FILE_MAX_BYTES);
        _cleanup_(strlist_done) StrList before = { 0 };
        char waiter[UNIT_NAME_MAX_BYTES + 1], path[PATH_MAX];
        int r = 0;

        if (unit_name_is_template(name) ||
            snprintf(waiter, sizeof(waiter), PREFIX "%s", name) >= (int)sizeof(waiter))
                return 0;
        if (file && systemd_checks_is_active_early(host, name))
                r = unit_needs_before(file, name, &before);
        for (size_t i = 0; r == 0 && i < before.n_items; i++)
                r = buf_printf(&text, "[Unit]\nBefore=%s\n", before.items[i]);
        if (r == 0 && text.n_bytes > 0)
                r = buf_printf(out, "[Unit]\nWants=%s\n", waiter);
        if (r < 0)
                return r;
        if (text.n_bytes == 0) {
                (void)drop_in_remove(host->link_directory, waiter, drop_in_name);
                return 0;
        }
        (void)drop_in_locate(host->link_directory, waiter, drop_in_name, path);
        return file_has_text(path, text.data)
                       ? 0
                       : drop_in_write(host->link_directory, waiter, drop_in_name, text.data);
}

static int bind_by_file(HostSystemd *host, const char *name, const UnitFile *file) {
        _cleanup_(buf_done) Buf text = buf_make(UNIT_FILE_MAX_BYTES);
        _cleanup_(strlist_done) StrList after = { 0 };
        char path[PATH_MAX];
        int r = bind_before(host, name, file, &text);

        if (r == 0 && file && host->checks && !unit_name_is_template(name))
                r = unit_needs_after(file, name, &after)
                            ?: print_dependencies(host, name, file, &after, &text);
        if (r < 0 || text.n_bytes == 0)
                return r ?: drop_in_remove(host->link_directory, name, drop_in_name);

        r = write_template(host);
        (void)drop_in_locate(host->link_directory, name, drop_in_name, path);
        if (r < 0 || file_has_text(path, text.data))
                return r;
        return drop_in_write(host->link_directory, name, drop_in_name, text.data) ?: 1;
}

int systemd_after_bind(HostSystemd *host, const char *name, const UnitFile *file) {
        (void)drop_in_remove(host->link_directory, name, rest_drop_in_name);
        return bind_by_file(host, name, file);
}

int systemd_after_renew(HostSystemd *host, const char *name) {
        _cleanup_(unit_file_freep) UnitFile *file = NULL;
        _cleanup_(freep) char *text = NULL;
        size_t n_bytes;

        if (unit_directory_read(&host->directory, name, &text, &n_bytes) < 0 ||
            (!strstr(text, "After") && !strstr(text, "Before")) ||
            unit_file_parse(text, n_bytes, &file, NULL) < 0)
                return 0;
        return bind_by_file(host, name, file);
}

/* Lists the units in the property After that are active early, and whose checks are not awaited yet. */
static int read_unawaited(const HostSystemd *host, sd_bus_message *reply, StrList *ret_names) {
        _cleanup_(strlist_done) StrList awaited = { 0 };
        const char *name;
        int r = 0;

        if (!systemd_enter_strings(reply))
                return -EBADMSG;
        while (r == 0 && sd_bus_message_read_basic(reply, 's', &name) > 0)
                if (begins_with(name, PREFIX))
                        r = strlist_add(&awaited, name + strlen(PREFIX));
                else if (systemd_checks_is_active_early(host, name))
                        r = strlist_add(ret_names, name);
        for (size_t i = 0; i < awaited.n_items; i++)
                strlist_remove(ret_names, awaited.items[i]);
        return r;
}

int systemd_after_complete(HostSystemd *host, const char *name, sd_bus_message *reply) {
        _cleanup_(buf_done) Buf text = buf_make(UNIT_FILE_MAX_BYTES);
        _cleanup_(unit_file_freep) UnitFile *file = NULL;
        _cleanup_(strlist_done) StrList after = { 0 };
        _cleanup_(freep) char *present = NULL;
        char path[PATH_MAX];
        int r = read_unawaited(host, reply, &after);

        if (r < 0 || after.n_items == 0)
                return r;
        (void)drop_in_locate(host->link_directory, name, rest_drop_in_name, path);
        if (file_read(path, UNIT_FILE_MAX_BYTES, &present, NULL) == 0)
                r = buf_append_string(&text, present);
        r = r ?: unit_directory_parse(&host->directory, name, &file);
        r = r ?: print_dependencies(host, name, file, &after, &text);
        if (r < 0 || text.n_bytes == 0)
                return r;
        r = write_template(host);
        r = r ?: drop_in_write(host->link_directory, name, rest_drop_in_name, text.data);
        return r < 0 ? r : 1;
}
