/* SPDX-License-Identifier: Apache-2.0 */

#include "machine/state/identity.h"

#include <errno.h>
#include <ifaddrs.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/macro.h"
#include "lib/base/system/file.h"
#include "tests/unit/fault.h"

static char root[] = "/tmp/fleet-identity-XXXXXX";
static char machine_path[sizeof(root) + 32];

static void write_machine(const char *text) {
        FILE *file = fopen(machine_path, "w");

        ck_assert_ptr_nonnull(file);
        ck_assert_int_ge(fputs(text, file), 0);
        ck_assert_int_eq(fclose(file), 0);
}

/* The ID is read from the file, without surrounding white space. */
START_TEST(test_machine_id_is_trimmed) {
        _cleanup_(identity_done) Identity identity = { 0 };

        write_machine("  0123456789abcdef0123456789abcdef\n\n");
        ck_assert_int_eq(identity_read(&identity, root, NULL), 0);
        ck_assert_str_eq(identity.machine, "0123456789abcdef0123456789abcdef");
        ck_assert_ptr_nonnull(identity.hostname);
        ck_assert_ptr_null(identity.boot_id); /* this root has no /proc */
}
END_TEST

/* A machine without a usable ID is refused; the message names the file, the fault and the remedy.
 */
START_TEST(test_bad_machine_ids) {
        static const struct {
                const char *text, *part;
        } rows[] = {
                { "", "/etc/machine-id is empty, so this machine has no ID; run "
                      "systemd-machine-id-setup" },
                { " \n", "is empty" },
                { "uninitialized\n", "holds \"uninitialized\"" },
                { "0123456789abcdef0123456789abcde", "and not the 32 hexadecimal digits" },
                { "0123456789abcdef0123456789abcdef0", "and not the 32 hexadecimal digits" },
                { "0123456789ABCDEF0123456789abcdef", "and not the 32 hexadecimal digits" },
                { "0123456789abcdef/../../89abcdef0", "and not the 32 hexadecimal digits" },
        };

        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                Identity identity = { 0 };
                Diag diag = { 0 };

                write_machine(rows[i].text);
                ck_assert_int_eq(identity_read(&identity, root, &diag), -EINVAL);
                ck_assert_msg(strstr(diag.message, rows[i].part), "\"%s\": %s", rows[i].text,
                              diag.message);
                ck_assert_str_eq(identity.machine, "");
        }

        ck_assert_int_eq(unlink(machine_path), 0);
        {
                Identity identity;
                Diag diag = { 0 };

                ck_assert_int_eq(identity_read(&identity, root, &diag), -ENOENT);
                ck_assert_ptr_nonnull(strstr(
                        diag.message, "No such file or directory; run systemd-machine-id-setup"));
        }
}
END_TEST

static int read_once(void *) {
        _cleanup_(identity_done) Identity identity = { 0 };

        return identity_read(&identity, "", NULL);
}

/* Without memory, reading fails and leaks nothing. */
START_TEST(test_identity_survives_oom) {
        if (access("/etc/machine-id", R_OK) == 0)
                ck_assert_uint_gt(fault_sweep(read_once, NULL), 2);
}
END_TEST

/* The boot ID is the kernel's UUID, without its newline. */
START_TEST(test_boot_id) {
        _cleanup_(identity_done) Identity identity = { 0 };
        char proc[sizeof(root) + 8];

        (void)snprintf(proc, sizeof(proc), "%s/proc", root);
        write_machine("0123456789abcdef0123456789abcdef");
        ck_assert_int_eq(symlink("/proc", proc), 0);
        ck_assert_int_eq(identity_read(&identity, root, NULL), 0);
        ck_assert_int_eq(unlink(proc), 0);
        ck_assert_uint_eq(strlen(identity.boot_id), 36);
}
END_TEST

/* The daemon announces the name only if it hears of a change. */
START_TEST(test_new_hostname_is_reported_once) {
        _cleanup_(identity_done) Identity identity = { .hostname = strdup("a former name") };

        ck_assert_int_eq(identity_renew_hostname(&identity), 1);
        ck_assert_str_ne(identity.hostname, "a former name");
        ck_assert_int_eq(identity_renew_hostname(&identity), 0);
}
END_TEST

int main(void) {
        const TTest *const tests[] = {
                test_machine_id_is_trimmed,         test_bad_machine_ids,
                test_identity_survives_oom,         test_boot_id,
                test_new_hostname_is_reported_once,
        };
        char etc[sizeof(root) + 8];
        int code;

        if (!mkdtemp(root))
                return EXIT_FAILURE;
        (void)snprintf(etc, sizeof(etc), "%s/etc", root);
        (void)snprintf(machine_path, sizeof(machine_path), "%s/machine-id", etc);
        if (mkdir(etc, 0700) < 0)
                return EXIT_FAILURE;

        code = tests_run("identity", tests, ELEMENTSOF(tests));
        (void)unlink(machine_path);
        (void)rmdir(etc);
        (void)rmdir(root);
        return code;
}
