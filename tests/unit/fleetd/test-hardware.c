/* SPDX-License-Identifier: Apache-2.0 */

#include "machine/state/hardware.h"

#include "lib/base/macro.h"
#include "lib/base/system/file.h"
#include "lib/base/system/state.h"
#include "tests/unit/fault.h"

#define UUID(value)   "sys/class/dmi/id/product_uuid=" value "\n;"
#define SERIAL(value) "sys/firmware/devicetree/base/serial-number=" value ";"
#define CONTAINER     "run/systemd/container=lxc\n;"
#define GIVEN(value)  "run/host/container-uuid=" value "\n;"
#define VIRTUAL(name, address, origin)                                     \
        "sys/class/net/" name "/address=" address "\n;sys/class/net/" name \
        "/addr_assign_type=" origin "\n;"
#define DEVICE(name, address, origin) \
        VIRTUAL(name, address, origin) "sys/class/net/" name "/device=;"
#define CARD(name, address) DEVICE(name, address, "0")

static char folder[] = "/tmp/fleet-hardware-XXXXXX";
static char root[PATH_MAX];

/* Replaces the files below `root` by these: PATH=TEXT;.. */
static void boot_on(const char *files) {
        _cleanup_(freep) char *copy = strdup(files);

        ck_assert_int_eq(file_remove_tree(root), 0);
        for (char *rest = copy; rest && *rest;) {
                char *text = strsep(&rest, ";"), path[PATH_MAX];

                ck_assert_int_eq(path_format(path, "%s/%s", root, strsep(&text, "=")), 0);
                ck_assert_int_eq(durable_write(path, text, strlen(text), 0600), 0);
        }
}

START_TEST(test_which_hardware_counts_as_another) {
        static const struct {
                bool has_changed;
                const char *before, *after;
        } rows[] = {
                { false, UUID("1") CARD("eth0", "a"), UUID("1") CARD("eth0", "a") },
                { true, UUID("1") CARD("eth0", "a"), UUID("2") CARD("eth0", "b") },
                { true, UUID("1"), UUID("2") },
                { true, SERIAL("1"), SERIAL("2") },
                /* One of the two changes by itself. */
                { false, UUID("1") CARD("eth0", "a"), UUID("1") CARD("eth0", "b") },
                { false, UUID("1") CARD("eth0", "a"),
                  UUID("2") CARD("ens3", "a") CARD("ens4", "b") },
                { false, UUID("1") CARD("eth0", "a") DEVICE("usb0", "b", "1"),
                  UUID("2") CARD("eth0", "a") },
                /* Addresses that a clone shares. */
                { true, UUID("1") CARD("eth0", "a") CARD("eth1", "b"),
                  UUID("2") CARD("eth0", "a") CARD("eth1", "c") },
                { true, UUID("1") VIRTUAL("lo", "a", "0"), UUID("2") VIRTUAL("lo", "a", "0") },
                { true, UUID("1") DEVICE("eth0", "a", "3"), UUID("2") DEVICE("eth0", "a", "3") },
                /* Without a UUID. */
                { false, CARD("eth0", "a"), UUID("2") CARD("eth0", "b") },
                { false, UUID("1") CARD("eth0", "a"), UUID("") CARD("eth0", "b") },
                { false, CONTAINER UUID("1"), CONTAINER UUID("2") },
                { true, CONTAINER UUID("1") GIVEN("3"), CONTAINER UUID("1") GIVEN("4") },
        };

        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                boot_on(rows[i].before);
                ck_assert_int_eq(hardware_note(root, "own", NULL), 0);
                boot_on(rows[i].after);
                ck_assert_msg(hardware_compare(root, "own") ==
                                      (rows[i].has_changed ? HARDWARE_OTHER : HARDWARE_SAME),
                              "row %zu", i);
                ck_assert_int_eq(hardware_compare(root, "other"),
                                 rows[i].has_changed ? HARDWARE_OTHER_NEW_ID : HARDWARE_SAME);
        }
}
END_TEST

START_TEST(test_a_truncated_note_of_hardware_keeps_nobody_out) {
        char line[] = "own 12 a b\n";

        boot_on(UUID("12") CARD("eth0", "b") CARD("eth1", "a"));
        ck_assert_int_eq(hardware_note(root, "own", NULL), 0);
        ck_assert(file_has_text(state_path(STATE_HARDWARE).text, line));
        for (size_t n = strlen(line); n > 0; n--) {
                line[n - 1] = '\0';
                ck_assert_int_eq(state_write(STATE_HARDWARE, line, NULL), 0);
                ck_assert_int_eq(hardware_compare(root, "own"), HARDWARE_SAME);
        }
}
END_TEST

int main(void) {
        const TTest *const tests[] = { test_which_hardware_counts_as_another,
                                       test_a_truncated_note_of_hardware_keeps_nobody_out };
        int code;

        if (!mkdtemp(folder) || setenv("STATE_DIRECTORY", folder, 1) < 0 ||
            path_format(root, "%s/root", folder) < 0)
                return EXIT_FAILURE;
        code = tests_run("hardware", tests, ELEMENTSOF(tests));
        (void)file_remove_tree(folder);
        return code;
}
