/* SPDX-License-Identifier: Apache-2.0 */

#include "machine/facts.h"

#include <ctype.h>
#include <fnmatch.h>
#include <stdio.h>
#include <sys/utsname.h>
#include <unistd.h>

#include "machine/podman.h"

enum { BYTES_PER_MIB = 1024 * 1024, VERSION_MAX_BYTES = 128 };

const char *facts_architecture(const char *machine) {
        /* Where the two names differ. */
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

/* A podman without the generator, before 4.4, is of no use. If only the version cannot be read, the
 * fact must stay: the machine would lose its containers. */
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
        if (r == 0)
                r = set_number(facts, "cores", sysconf(_SC_NPROCESSORS_ONLN));
        if (r == 0)
                r = set_podman(facts);
        return r < 0 ? r : set_number(facts, "memory", sysconf(_SC_PHYS_PAGES) / pages_per_mib);
}
