/* SPDX-License-Identifier: Apache-2.0 */

#include "lib/unit/options/ports.h"
#include "tests/unit/fault.h"

#define PUBLISH "[Container]\nPublishPort="
#define STREAM  "[Socket]\nListenStream="

static Ports ports_of(const char *text) {
        _cleanup_(unit_file_freep) UnitFile *file = NULL;
        Ports ports = { 0 };

        ck_assert_int_eq(unit_file_parse(text, strlen(text), &file, NULL), 0);
        ck_assert_int_eq(ports_read(&ports, file, "a@1.socket"), 0);
        return ports;
}

START_TEST(test_clashes) {
        static const struct {
                const char *a, *b, *port;
        } rows[] = {
                { PUBLISH "80:1", "[Pod]\nPublishPort=\"80:2/tcp\"", "port 80/tcp" },
                { PUBLISH "80:1", PUBLISH "81:1", "" },
                { "[Container]\nContainerName=db%i", "[Container]\nContainerName=\"db1\"",
                  "ContainerName=db1" },
                { "[Container]\nContainerName=a", "[Container]\nContainerName=a\nContainerName=b",
                  "" },
                { "[Pod]\nPodName=a", "[Pod]\nPodName=a", "PodName=a" },
                { "[Pod]\nPodName=a", "[Container]\nContainerName=a", "" },
                { "[Pod]\nPodName=a", PUBLISH "1-65535:1-65535", "" },
                { PUBLISH "80:1", PUBLISH "80:1/udp", "" },
                { PUBLISH "80:1/tcp,udp", "[Socket]\nListenDatagram=80", "port 80/udp" },
                { PUBLISH "80-89:80-89", PUBLISH "89-90:1-2", "port 89/tcp" },
                { PUBLISH "8%i:1", STREAM "81", "port 81/tcp" },
                { PUBLISH "127.0.0.1:80:1", PUBLISH "127.0.0.2:80:1", "" },
                { PUBLISH "127.0.0.1:80:1", STREAM "0.0.0.0:80", "port 80/tcp" },
                { PUBLISH "[::1]:80:1", STREAM "[0::1]:80", "port 80/tcp" },
                { PUBLISH "[::]:80:1", STREAM "80", "port 80/tcp" },
                { PUBLISH "[::]:80:1", PUBLISH "0.0.0.0:80:1", "" },
                { STREAM "[::]:80", STREAM "10.0.0.1:80", "port 80/tcp" },
                { STREAM "[::1]:80", STREAM "0.0.0.0:80", "" },
                { STREAM "80\nBindIPv6Only=ipv6-only", STREAM "0.0.0.0:80", "" },
                { STREAM "80\nBindIPv6Only=both", STREAM "0.0.0.0:80", "port 80/tcp" },
                { STREAM "80\nListenStream=/run/a\nListenFIFO=/a", STREAM "80", "port 80/tcp" },
                { STREAM "80\nListenFIFO=\nListenStream=81", PUBLISH "80-81:1-2", "port 81/tcp" },
        };

        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                _cleanup_(ports_done) Ports a = ports_of(rows[i].a), b = ports_of(rows[i].b);
                char port[PORTS_TEXT_BYTES] = "";

                ck_assert(a.n_ranges > 0 && b.n_ranges > 0);
                ck_assert(ports_clash(&a, &b, port) == ports_clash(&b, &a, NULL));
                ck_assert_msg(streq(port, rows[i].port), "row %zu: %s", i, port);
        }
}
END_TEST

START_TEST(test_what_never_clashes) {
        static const char *const texts[] = {
                PUBLISH "80",
                PUBLISH "0:80",
                PUBLISH ":80",
                PUBLISH "127.0.0.1::80",
                PUBLISH "[::1]::80",
                PUBLISH "${PORT}:80",
                PUBLISH "${ADDRESS}:80:80",
                PUBLISH "65536:80",
                PUBLISH "[:80:80",
                PUBLISH "80:80\nPublishPort=",
                PUBLISH "80:80\nNetwork=host",
                PUBLISH "80:80\nNetwork=vpn.container",
                STREAM "80\nReusePort=yes",
                STREAM "80\nBindToDevice=eth1",
                STREAM "/run/a:80",
                STREAM "@80",
                STREAM "vsock::80",
                "[Service]\nListenStream=80\nPublishPort=80:80",
        };

        for (size_t i = 0; i < ELEMENTSOF(texts); i++)
                ck_assert_msg(ports_of(texts[i]).n_ranges == 0, "%s", texts[i]);
}
END_TEST

int main(void) {
        const TTest *const tests[] = { test_clashes, test_what_never_clashes };

        return tests_run("unit ports", tests, ELEMENTSOF(tests));
}
