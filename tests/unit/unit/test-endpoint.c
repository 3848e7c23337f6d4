/* SPDX-License-Identifier: Apache-2.0 */

#include <errno.h>
#include <stdio.h>

#include "lib/unit/options/endpoint.h"
#include "lib/unit/options/ports.h"
#include "tests/unit/fault.h"

#define PORT    "[X-Fleet]\nPort="
#define PUBLISH "[Container]\nPublishPort="
#define TEN     "abcdefghij"
#define SIXTY   TEN TEN TEN TEN TEN TEN

static UnitFile *parse(const char *text) {
        UnitFile *file = NULL;

        ck_assert_int_eq(unit_file_parse(text, strlen(text), &file, NULL), 0);
        return file;
}

START_TEST(test_labels_of_units) {
        /* The unit; its name, or NULL if it has none; its instance. */
        static const char *const rows[][3] = {
                { "web.service", "web", "" },
                { "web@.container", "web", "" },
                { "Web@Blue.service", "web", "blue" },
                { "my_db.v2@a\\x2db@c.socket", "my-db-v2", "a-b-c" },
                { "web@-srv.service", "web", "" },
                { SIXTY "abc@" SIXTY "abcd.service", SIXTY "abc", "" },
                { SIXTY "abcd.service" },
                { "_web.service" },
                { "web\\x2d.service" },
                { "Machine@1.service" },
                { "web" },
        };

        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                EndpointLabels labels;

                ck_assert_pstr_eq(endpoint_labels(rows[i][0], &labels) ? labels.name : NULL,
                                  rows[i][1]);
                if (rows[i][1])
                        ck_assert_str_eq(labels.instance, rows[i][2]);
        }
}
END_TEST

START_TEST(test_declared_ports_and_their_place) {
        /* The unit, its file, and the result: place, address, then NAME:NUMBER>INNER for each port. */
        static const char *const rows[][3] = {
                { "a@1.service", PORT "1\nPort=\nPort=HTTP:808%i \\\n 53/udp\nPort=53/tcp 53\n",
                  "machine  http:8081>8081 :53>53u :53>53" },
                { "a@.service", PORT "80%i 9\n", "machine  :9>9" },
                { "a.service", PORT "80\nPort=\n", "machine " },
                { "a.container", "[Container]\nNetwork=host\n" PORT "80\n", "machine  :80>80" },
                { "a.container", "[Container]\nImage=a\n" PORT "80\n", "own  :80>80" },
                { "a@1.container", PUBLISH "808%i:80\n" PORT "80\n", "published  :8081>80" },
                { "a.container", PUBLISH "8080:80\n" PORT "8080\n", "published  :8080>80" },
                { "a.container", PUBLISH "81:80\nPublishPort=80:79\n" PORT "80\n",
                  "published  :81>80" },
                { "a.pod", "[Pod]\nPublishPort=[2001:db8::1]:50-59:60-69/udp\n" PORT "63/udp\n",
                  "published 2001:db8::1 :53>63u" },
                { "a.container", PUBLISH "80:80/udp\n" PORT "80\n", "own  :80>80" },
                { "a.container", PUBLISH "127.0.0.1:80:80\n" PORT "80\n", "own  :80>80" },
                { "a.container", PUBLISH "80\n" PORT "80\n", "own  :80>80" },
                { "a.container", PUBLISH "80:80\nPublishPort=\n" PORT "80\n", "own  :80>80" },
        };
        static const char *const places[] = { "machine", "published", "own" };

        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                _cleanup_(unit_file_freep) UnitFile *file = parse(rows[i][1]);
                _cleanup_(buf_done) Buf text = buf_make(1024);
                EndpointPorts ports;

                ck_assert_int_eq(endpoint_ports_read(file, rows[i][0], &ports, NULL), 0);
                (void)buf_printf(&text, "%s %s", places[ports.place], ports.address);
                for (const EndpointPort *port = ports.items; port < ports.items + ports.n_items;
                     port++)
                        (void)buf_printf(&text, " %s:%u>%u%s", port->name, port->number,
                                         port->inner, port->is_udp ? "u" : "");
                ck_assert_str_eq(text.data, rows[i][2]);
        }
}
END_TEST

START_TEST(test_invalid_ports_are_explained) {
        static const char *const rows[][3] = {
                { "a.service", PORT "0\n", "Port=0: expected a number" },
                { "a.service", PORT "65536\n", "expected a number" },
                { "a.service", PORT "18446744073709551696\n", "expected a number" },
                { "a.service", PORT "80-89\n", "expected a number" },
                { "a.service", PORT "80/sctp\n", "expected a number" },
                { "a.service", PORT "http\n", "expected a number" },
                { "a@.service", PORT "80%I\n", "expected a number" },
                { "a@blue.service", PORT "80%i\n", "Port=80blue: expected a number" },
                { "a.service", PORT "%i\n", "Port=%i is empty for this unit" },
                { "a.service", PORT "8080:80\n", "use PublishPort=" },
                { "a.service", PORT "10.0.0.1:80\n", "only a name can stand before the colon" },
                { "a.service", PORT "a_b:80\n", "a port's name has" },
                { "a.service", PORT TEN "abcdef:80\n", "at most 15 letters" },
                { "a.service", PORT "a:80 a:81\n", "port 80 has this name already" },
                { "a.service", PORT "1 2 3 4 5 6 7 8 9 10 11 12 13 14 15 16 17\n",
                  "maximum of 16" },
                { "a.container", PUBLISH "80:80\n" PORT "80 81\n", "at different addresses" },
                { "a.timer", PORT "80\n", "only for services" },
                { "a.volume", PORT "80\n", "only for services" },
                { "machine@.service", PORT "80\n", "reserved for machines" },
                { "_a.service", PORT "80\n", "\"_a\" makes no name in DNS" },
        };

        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                _cleanup_(unit_file_freep) UnitFile *file = parse(rows[i][1]);
                Diag diag = { 0 };

                ck_assert_msg(endpoint_check(file, rows[i][0], &diag) == -EINVAL &&
                                      strstr(diag.message, rows[i][2]),
                              "%s: %s", rows[i][1], diag.message);
        }
}
END_TEST

START_TEST(test_which_declared_ports_take_one_of_the_machine) {
        static const struct {
                const char *name, *text;
                bool clashes;
        } rows[] = {
                { "b@0.service", PORT "8%i\n", true },
                { "b.service", PORT "80/udp\n", false },
                { "b.socket", "[Socket]\nListenStream=[::1]:80\n", true },
                { "b.container", PUBLISH "80:81\n", true },
                { "b.container", PUBLISH "81:80\n" PORT "80\n", false },
                { "b.container", "[Container]\nImage=b\n" PORT "80\n", false },
                { "b.container", "[Container]\nNetwork=host\n" PORT "80\n", true },
        };
        _cleanup_(unit_file_freep) UnitFile *service = parse(PORT "80\n");
        _cleanup_(ports_done) Ports taken = { 0 };

        ck_assert_int_eq(ports_read(&taken, service, "a.service"), 0);
        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                _cleanup_(unit_file_freep) UnitFile *file = parse(rows[i].text);
                _cleanup_(ports_done) Ports ports = { 0 };

                ck_assert_int_eq(ports_read(&ports, file, rows[i].name), 0);
                ck_assert_msg(ports_clash(&taken, &ports, NULL) == rows[i].clashes, "%s",
                              rows[i].text);
        }
}
END_TEST

int main(void) {
        const TTest *const tests[] = { test_labels_of_units, test_declared_ports_and_their_place,
                                       test_invalid_ports_are_explained,
                                       test_which_declared_ports_take_one_of_the_machine };

        return tests_run("unit endpoint", tests, ELEMENTSOF(tests));
}
