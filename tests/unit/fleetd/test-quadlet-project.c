/* SPDX-License-Identifier: Apache-2.0 */

/* What fleet-quadlet adds for imported projects; tests/containers/test_projects.py has it with podman. */

#include "lib/base/text.h"
#include "programs/quadlet/project.h"
#include "tests/unit/fault.h"

#define IMPORTED "[Unit]\nX-ProjectID=1\n[Container]\n"

/* Returns the adapted file of a.container, which names n.network. `image` is its configuration. */
static char *adapt(const char *text, const char *image) {
        _cleanup_(buf_done) Buf sources = buf_make(4096), out = buf_make(4096);
        _cleanup_(task_done) Task task = { .manager = "--system" };
        _cleanup_(unit_file_freep) UnitFile *file = NULL;
        ImageCheck check = { 0 };

        ck_assert_int_eq(buf_printf(&sources,
                                    "a.container%c%s%cn.network%c[Network]\nNetworkName=p_n\n%c", 0,
                                    text, 0, 0, 0),
                         0);
        ck_assert_int_eq(task_parse(&task, sources.data, sources.n_bytes, NULL), 0);
        ck_assert_int_eq(image_check_parse(image, strlen(image), &check), 0);
        ck_assert_int_eq(unit_file_copy(task.sources->file, &file), 0);
        ck_assert_int_eq(adapt_project(&task, task.sources, file), 0);
        ck_assert_int_eq(check_add(&check, file), 0);
        strlist_done(&check.command);
        ck_assert_int_eq(unit_file_print(file, &out), 0);
        return buf_take_string(&out);
}

START_TEST(test_what_an_imported_container_asks_for) {
        /* A file; what the result has; what it lacks. */
        static const char *const rows[][3] = {
                { "[Container]\nNetwork=n.network:alias=a\n", "alias=a\n", "Exec" },
                { IMPORTED
                  "Network=n.network:alias=a\nNetwork=outer:alias=a\n[X-Fleet]\nPort=53/udp\n",
                  "%n systemd-a own-hosts network=p_n network=outer port=udp/53\n", "alias=a\n" },
                { IMPORTED "Network=old:alias=a\nNetwork=\nNetwork=outer:alias=a\n",
                  "outer:alias=a${FLEET_MAC_0}${FLEET_IP_0}\n", "old:alias=a$" },
                { IMPORTED "Network=n.network:alias=a,ip=10.0.0.2\n", "2${FLEET_MAC_0}\n",
                  "FLEET_IP" },
                { IMPORTED "Network=n.network:alias=a\nPodmanArgs=--mac-address=1\n",
                  "a${FLEET_IP_0}\n", "FLEET_MAC" },
                { IMPORTED "Network=n.network:alias=a\nPublishPort=81:80\n[X-Fleet]\nPort=81\n",
                  "network=p_n\n", "port=" },
                { IMPORTED "Network=host\n", "%n systemd-a\n", "own-hosts" },
                { IMPORTED "Network=n.network:alias=a\n[Service]\nType=oneshot\n", "project before",
                  "FLEET_IP" },
                { IMPORTED "Image=a\n[Service]\nStateDirectory=a\n", "-p After=%n",
                  "ExecStartPost" },
        };

        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                _cleanup_(freep) char *text = adapt(rows[i][0], "{}");

                ck_assert_msg(strstr(text, rows[i][1]) && !strstr(text, rows[i][2]), "%s", text);
        }
}
END_TEST

START_TEST(test_an_address_is_asked_for_while_it_is_free) {
        static const char kept[] = "other ,mac=0b,ip=10.1.0.2\nid ,mac=0a,ip=10.0.0.2,ip=fd::2\n";
        static const struct {
                const char *facts;
                bool is_free;
        } rows[] = {
                { "id\n", true },
                { "id\na ,mac=0a,ip=10.0.0.2\n", true },
                { "id\nb ,mac=0c,ip=10.0.0.20,ip=fd::20\n", true },
                { "id\nab ,mac=0c,ip=10.0.0.2\n", false },
                { "id\nb ,mac=0c,ip=10.0.0.3,ip=fd::2", false },
                { "id2\n", false },
                { "", false },
        };

        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                _cleanup_(buf_done) Buf out = buf_make(1024);

                ck_assert_int_eq(project_print_address(kept, rows[i].facts, "a", 1, &out), 0);
                ck_assert_str_eq(out.data,
                                 rows[i].is_free
                                         ? "FLEET_MAC_1=,mac=0a\nFLEET_IP_1=,ip=10.0.0.2,ip=fd::2\n"
                                         : "FLEET_MAC_1=\nFLEET_IP_1=\n");
        }
}
END_TEST

START_TEST(test_the_check_of_an_image_becomes_the_units) {
        /* The image's check; what the result has; what it lacks. */
        static const char *const rows[][3] = {
                { "{\"Test\":[\"CMD\",\"/check\"],\"Timeout\":5000,\"Retries\":9}",
                  "HealthCmd=CMD /check\nHealthTimeout=5us\n", "Retries=9" },
                { "{\"Test\":[\"CMD-SHELL\",\"a \\\"$B\\\" 5%\"]}",
                  "HealthCmd=[\"/bin/sh\",\"-c\",\"a \\u0022\\u0024B\\u0022 5\\u0025\"]\n",
                  "HealthInterval" },
                { "{\"Test\":[\"NONE\"],\"Interval\":5}", "HealthRetries=2\n", "HealthCmd" },
        };

        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                _cleanup_(freep) char *image = text_format("{\"config\":{\"Healthcheck\":%s}}",
                                                           rows[i][0]);
                _cleanup_(freep) char *text = adapt("[Container]\nHealthRetries=2\n", image);

                ck_assert_msg(strstr(text, rows[i][1]) && !strstr(text, rows[i][2]), "%s", text);
        }
}
END_TEST

int main(void) {
        const TTest *const tests[] = { test_what_an_imported_container_asks_for,
                                       test_an_address_is_asked_for_while_it_is_free,
                                       test_the_check_of_an_image_becomes_the_units };

        return tests_run("fleetd quadlet project", tests, ELEMENTSOF(tests));
}
