/* SPDX-License-Identifier: Apache-2.0 */

/* Reads this machine's identity: the ID under which its records are stored, and details that help
 * people recognise it.
 *
 * The machine ID must be unique: two daemons that both call themselves "uninitialized" would take
 * each other's units. So anything but 32 lower-case hexadecimal digits is refused, with the command
 * that creates an ID.
 */

#include "machine/state/identity.h"

#include <ctype.h>
#include <fnmatch.h>
#include <limits.h>
#include <stdio.h>
#include <sys/syscall.h>
#include <sys/utsname.h>
#include <unistd.h>

#include "lib/base/macro.h"
#include "lib/base/system/file.h"
#include "machine/podman.h"

enum {
        ID_MAX_BYTES = 4096, /* no machine ID is longer */
        VERSION_MAX_BYTES = 128,
        BYTES_PER_MIB = 1024 * 1024,
};

static int read_below(const char *root, const char *path, char **ret_text) {
        char full[PATH_MAX];

        return path_format(full, "%s%s", root, path)
                       ?: file_read(full, ID_MAX_BYTES, ret_text, NULL);
}

static int read_machine(const char *root, char *ret_machine, Diag *diag) {
        static const char advice[] = "run systemd-machine-id-setup";
        _cleanup_(freep) char *text = NULL;
        const int r = read_below(root, "/etc/machine-id", &text);
        char *id;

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
                return diag_set(
                        diag, -EINVAL,
                        "%s/etc/machine-id holds \"%.40s\", and not the 32 hexadecimal digits of an ID; %s",
                        root, id, advice);

        memcpy(ret_machine, id, IDENTITY_MACHINE_BYTES);
        return 0;
}

/* The kernel's boot ID survives a soft-reboot, so fleet-boot.service then writes another one to
 * /run/fleet/boot-id. An ID that cannot be read is no error. */
static int read_boot_id(const char *root, Identity *identity) {
        _cleanup_(freep) char *text = NULL;
        int r = read_below(root, "/run/fleet/boot-id", &text);

        if (r != -ENOMEM && (r < 0 || *text == '\0')) {
                free(TAKE(text));
                r = read_below(root, "/proc/sys/kernel/random/boot_id", &text);
        }
        if (r < 0)
                return r == -ENOMEM ? r : 0;
        identity->boot_id = strdup(text_trim(text));
        return identity->boot_id ? 0 : -ENOMEM;
}

const char *facts_architecture(const char *machine) {
        /* Only the architectures whose names differ between the kernel and systemd. */
        static const struct {
                char kernel[12], systemd[12];
        } names[] = {
                { "x86_64", "x86-64" },       { "i[3-6]86", "x86" }, { "aarch64", "arm64" },
                { "aarch64_be", "arm64-be" }, { "armv*l", "arm" },   { "armv*b", "arm-be" },
                { "ppc64le", "ppc64-le" },
        };

        for (size_t i = 0; i < ELEMENTSOF(names); i++)
                if (fnmatch(names[i].kernel, machine, 0) == 0)
                        return names[i].systemd;
        return machine;
}

static int set_number(Metadata *facts, const char *key, long number) {
        char text[24];

        (void)snprintf(text, sizeof(text), "%ld", number);
        return number > 0 ? metadata_set(facts, key, text) : 0;
}

/* A podman without the generator (before 4.4) counts as absent. If only the version cannot be read,
 * `podman` must still be set: without that metadata, the machine would lose its containers. */
static int set_podman(Metadata *facts) {
        const char *const argv[] = { podman_generator(), "-version", NULL };
        _cleanup_(buf_done) Buf version = buf_make(VERSION_MAX_BYTES);

        if (!argv[0])
                return 0;
        if (podman_run(argv, STDOUT_FILENO, &version) != 0 ||
            !isdigit((unsigned char)*version.data))
                return metadata_set(facts, "podman", "unknown");
        version.data[strspn(version.data, "0123456789.")] = '\0';
        return metadata_set(facts, "podman", version.data);
}

int facts_read(Metadata *facts) {
        long pages_per_mib = BYTES_PER_MIB / sysconf(_SC_PAGESIZE);
        struct utsname names;
        int r = 0;

        if (uname(&names) == 0)
                r = metadata_set(facts, "arch", facts_architecture(names.machine));
        r = r ?: set_number(facts, "cores", sysconf(_SC_NPROCESSORS_ONLN));
        r = r ?: set_podman(facts);
        return r < 0 ? r : set_number(facts, "memory", sysconf(_SC_PHYS_PAGES) / pages_per_mib);
}

int identity_renew_hostname(Identity *identity) {
        struct utsname names;
        char *copy;

        /* An idle daemon also calls this. glibc's uname() would keep 64 kB more of libc resident. */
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
        int r = read_machine(root, identity.machine, diag);

        r = r ?: facts_read(&identity.facts);
        r = r ?: read_boot_id(root, &identity);
        r = r ?: identity_renew_hostname(&identity);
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
