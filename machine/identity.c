/* SPDX-License-Identifier: Apache-2.0 */

/* Reads this machine's identity: the ID under which its records are stored, and details that help
 * people recognise it.
 *
 * The machine ID must be unique: two daemons that both call themselves "uninitialized" would take
 * each other's units. So anything but 32 lower-case hexadecimal digits is refused, with the command
 * that creates an ID.
 */

#include "machine/identity.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/utsname.h>
#include <unistd.h>

#include "lib/base/macro.h"
#include "lib/base/system/file.h"
#include "machine/facts.h"

enum {
        ID_MAX_BYTES = 4096, /* no machine ID is longer */
};

static int read_below(const char *root, const char *path, char **ret_text) {
        char full[PATH_MAX];

        if (snprintf(full, sizeof(full), "%s%s", root, path) >= (int)sizeof(full))
                return -ENAMETOOLONG;
        return file_read(full, ID_MAX_BYTES, ret_text, NULL);
}

static int read_machine(const char *root, char *ret_machine, Diag *diag) {
        static const char advice[] = "run systemd-machine-id-setup";
        _cleanup_(freep) char *text = NULL;
        char *id;
        int r;

        r = read_below(root, "/etc/machine-id", &text);
        if (r == -ENOMEM)
                return r;
        if (r < 0)
                return diag_set(diag, r, "cannot read this machine's ID, %s/etc/machine-id: %s; %s",
                                root, strerror(-r), advice);

        id = text_trim(text);
        if (*id == '\0')
                return diag_set(diag, -EINVAL,
                                "%s/etc/machine-id is empty, so this machine has no ID; %s", root,
                                advice);
        if (strlen(id) != IDENTITY_MACHINE_BYTES - 1 ||
            strspn(id, "0123456789abcdef") != strlen(id))
                return diag_set(diag, -EINVAL,
                                "%s/etc/machine-id holds \"%.40s\", and not the 32 hexadecimal "
                                "digits of an ID; %s",
                                root, id, advice);

        memcpy(ret_machine, id, IDENTITY_MACHINE_BYTES);
        return 0;
}

/* The kernel's ID outlives a soft-reboot, so fleet-boot.service writes another one then. */
static int read_boot_id(const char *root, char **ret_text) {
        _cleanup_(freep) char *text = NULL;
        int r = read_below(root, "/run/fleet/boot-id", &text);

        if (r == -ENOMEM)
                return r;
        if (r < 0 || *text == '\0')
                return read_below(root, "/proc/sys/kernel/random/boot_id", ret_text);
        *ret_text = TAKE(text);
        return 0;
}

int identity_renew_hostname(Identity *identity) {
        struct utsname names;
        char *copy;

        /* An idle daemon asks, too, and glibc's wrapper would keep 64 kB more of the library
         * resident. */
        if (syscall(SYS_uname, &names) < 0 || !*names.nodename ||
            streq_optional(names.nodename, identity->hostname))
                return 0;
        copy = strdup(names.nodename);
        if (!copy)
                return -ENOMEM;
        free(identity->hostname);
        identity->hostname = copy;
        return 1;
}

int identity_read(Identity *ret_identity, const char *root, Diag *diag) {
        _cleanup_(identity_done) Identity identity = { 0 };
        _cleanup_(freep) char *boot_id = NULL;
        int r;

        r = read_machine(root, identity.machine, diag);
        if (r == 0)
                r = facts_read(&identity.facts);
        if (r < 0)
                return r;

        r = read_boot_id(root, &boot_id);
        if (r == -ENOMEM)
                return r;
        if (r == 0) {
                identity.boot_id = strdup(text_trim(boot_id));
                if (!identity.boot_id)
                        return -ENOMEM;
        }

        r = identity_renew_hostname(&identity);
        if (r < 0)
                return r;

        *ret_identity = identity;
        identity = (Identity){ 0 };
        return 0;
}

void identity_done(Identity *identity) {
        free(identity->boot_id);
        free(identity->hostname);
        metadata_done(&identity->facts);
        *identity = (Identity){ 0 };
}
