/* SPDX-License-Identifier: Apache-2.0 */

/* Hardware counts as changed only if both its UUID and a network interface have. Either alone also
 * happens to a machine that nobody has copied: some hypervisors draw a new UUID at each start, and some
 * boards a new MAC address. */

#include "machine/state/hardware.h"

#include <ctype.h>
#include <unistd.h>

#include "lib/base/macro.h"
#include "lib/base/system/file.h"
#include "lib/base/system/state.h"
#include "lib/base/text.h"

enum { ATTRIBUTE_MAX_BYTES = 4096 };

static bool exists(const char *folder, const char *name) {
        char path[PATH_MAX];

        return path_format(path, "%s/%s", folder, name) == 0 && access(path, F_OK) == 0;
}

/* Returns the file's first word, which the caller frees; NULL if it has none. */
static char *read_word(const char *folder, const char *name) {
        _cleanup_(freep) char *text = NULL;
        char path[PATH_MAX];
        size_t n = 0;

        if (path_format(path, "%s/%s", folder, name) < 0 ||
            file_read(path, ATTRIBUTE_MAX_BYTES, &text, NULL) < 0)
                return NULL;
        while (isgraph((unsigned char)text[n]))
                n++;
        text[n] = '\0';
        return n > 0 ? TAKE(text) : NULL;
}

/* A container sees the firmware of its host, and may move to another. So only the UUID that its manager
 * gives it counts (https://systemd.io/CONTAINER_INTERFACE). */
char *hardware_uuid(const char *root) {
        char *uuid;

        if (exists(root, "run/systemd/container"))
                return read_word(root, "run/host/container-uuid");
        uuid = read_word(root, "sys/class/dmi/id/product_uuid");
        uuid = uuid ?: read_word(root, "sys/firmware/devicetree/base/vm,uuid");
        return uuid ?: read_word(root, "sys/firmware/devicetree/base/serial-number");
}

/* Leaves out virtual interfaces, and addresses that are random or configured: the configuration is
 * copied with the disk. Returns 0 or -ENOMEM. */
static int list_addresses(const char *root, StrList *addresses) {
        _cleanup_(directory_closep) DIR *folder = NULL;
        char path[PATH_MAX];
        int r = 0;

        if (path_format(path, "%s/sys/class/net", root) == 0)
                folder = opendir(path);
        for (const struct dirent *entry; r == 0 && folder && (entry = readdir(folder));) {
                _cleanup_(freep) char *origin = NULL, *address = NULL;

                if (path_format(path, "%s/sys/class/net/%s", root, entry->d_name) < 0 ||
                    !exists(path, "device"))
                        continue;
                origin = read_word(path, "addr_assign_type");
                address = read_word(path, "address");
                if (address && streq_optional(origin, "0") /* NET_ADDR_PERM */)
                        r = strlist_add_once(addresses, address);
        }
        strlist_sort(addresses);
        return r;
}

int hardware_note(const char *root, const char *machine, Diag *diag) {
        _cleanup_(freep) char *uuid = hardware_uuid(root), *joined = NULL, *line = NULL;
        _cleanup_(strlist_done) StrList addresses = { 0 };

        if (!uuid)
                return state_remove(STATE_HARDWARE, diag);
        if (list_addresses(root, &addresses) == 0)
                joined = strlist_join(&addresses, " ");
        if (joined)
                line = text_format("%s %s%s%s\n", machine, uuid, *joined ? " " : "", joined);
        return line ? state_write(STATE_HARDWARE, line, diag) : -ENOMEM;
}

/* One address is not enough: clones in VirtualBox share that of their interface for NAT. */
static bool has_all_addresses(const char *root, char *noted) {
        _cleanup_(strlist_done) StrList addresses = { 0 };

        if (!noted || list_addresses(root, &addresses) < 0)
                return false;
        while (noted)
                if (!strlist_has(&addresses, strsep(&noted, " ")))
                        return false;
        return true;
}

HardwareChange hardware_compare(const char *root, const char *machine) {
        _cleanup_(freep) char *line = NULL, *uuid = NULL;
        const char *noted_machine;
        char *rest;

        if (state_read(STATE_HARDWARE, &line, NULL) < 0 || !strchr(line, '\n'))
                return HARDWARE_SAME;
        rest = text_trim(line);
        noted_machine = strsep(&rest, " ");
        uuid = hardware_uuid(root);
        if (!rest || !uuid || streq(strsep(&rest, " "), uuid) || has_all_addresses(root, rest))
                return HARDWARE_SAME;
        return streq(noted_machine, machine) ? HARDWARE_OTHER : HARDWARE_OTHER_NEW_ID;
}
