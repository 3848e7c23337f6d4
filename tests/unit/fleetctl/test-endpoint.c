/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetctl/client/http/endpoint.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/log.h"
#include "lib/base/macro.h"
#include "tests/unit/fault.h"

/* Valid endpoints are parsed into their parts. */
START_TEST(test_good) {
        static const struct {
                const char *text, *socket_path, *base_url;
                bool is_tls;
        } cases[] = {
                { "unix:///var/run/fleet.sock", "/var/run/fleet.sock", "http://domain-sock",
                  false },
                { "file:///tmp/f.sock", "/tmp/f.sock", "http://domain-sock", false },
                { "http://10.77.0.11:49153", NULL, "http://10.77.0.11:49153", false },
                { "http://[::1]:80//", NULL, "http://[::1]:80", false },
                { "https://fleet.example:8443/", NULL, "https://fleet.example:8443", true },
                { "HTTPS://h", NULL, "https://h", true },
                { "Unix:///S", "/S", "http://domain-sock", false },
        };

        for (size_t i = 0; i < ELEMENTSOF(cases); i++) {
                _cleanup_(endpoint_done) Endpoint endpoint = { 0 };

                ck_assert_int_eq(endpoint_parse(cases[i].text, &endpoint, NULL), 0);
                ck_assert_str_eq(endpoint.text, cases[i].text);
                ck_assert_str_eq(endpoint.base_url, cases[i].base_url);
                ck_assert_pstr_eq(endpoint.socket_path, cases[i].socket_path);
                ck_assert_int_eq(endpoint.is_tls, cases[i].is_tls);
        }
}
END_TEST

#define HOW_TO_WRITE ": write unix:///PATH, http://HOST:PORT or https://HOST:PORT"

/* The message for an invalid endpoint says what is wrong and what would be right. */
START_TEST(test_bad) {
        static const struct {
                const char *text, *message;
        } cases[] = {
                { "", "URL scheme undefined in \"\"" HOW_TO_WRITE },
                { "10.0.0.1:49153", "URL scheme undefined in \"10.0.0.1:49153\"" HOW_TO_WRITE },
                { "://x", "URL scheme undefined in \"://x\"" HOW_TO_WRITE },
                { "unix://var/run/x", "unable to connect to host \"var\" with scheme \"unix\": the "
                                      "path of a socket begins with a third slash, unix:///PATH" },
                { "ftp://h", "unsupported URL scheme \"ftp\"" HOW_TO_WRITE },
                { "http://", "the endpoint \"http://\" names no host: http://HOST:PORT" },
                { "http://:80", "the endpoint \"http://:80\" names no host: http://HOST:PORT" },
                { "https:///x", "the endpoint \"https:///x\" names no host: https://HOST:PORT" },
        };

        for (size_t i = 0; i < ELEMENTSOF(cases); i++) {
                Endpoint endpoint = { 0 };
                Diag diag = { 0 };

                ck_assert_int_eq(endpoint_parse(cases[i].text, &endpoint, &diag), -EINVAL);
                ck_assert_str_eq(diag.message, cases[i].message);
                ck_assert_ptr_null(endpoint.text);
        }
}
END_TEST

/* A path that is too long for a socket address is refused, not truncated (unix(7): 107 bytes and a
 * NUL). */
START_TEST(test_long_path) {
        char text[7 + 108 + 1] = "unix:///";
        Endpoint endpoint = { 0 };

        memset(text + 8, 'x', sizeof(text) - 9);
        ck_assert_int_eq(endpoint_parse(text, &endpoint, NULL), -EINVAL);
        text[sizeof(text) - 2] = '\0';
        ck_assert_int_eq(endpoint_parse(text, &endpoint, NULL), 0);
        endpoint_done(&endpoint);
}
END_TEST

static char logged[256];

static void keep_line(int, const LogSubject *, const char *text) {
        (void)snprintf(logged, sizeof(logged), "%s", text);
}

/* In a list the first endpoint counts, with a warning. */
START_TEST(test_list) {
        _cleanup_(endpoint_done) Endpoint endpoint = { 0 };

        log_set_sink(keep_line);
        ck_assert_int_eq(endpoint_parse("http://a:1,http://b:2", &endpoint, NULL), 0);
        log_set_sink(NULL);
        ck_assert_str_eq(endpoint.base_url, "http://a:1");
        ck_assert_str_eq(logged,
                         "multiple endpoints provided but only the first (http://a:1) is used");
}
END_TEST

/* A tunnel leads to the endpoint's host and port, or to the port of its scheme. */
START_TEST(test_target) {
        static const char *const cases[][2] = {
                { "http://h", "h:80" },          { "https://h", "h:443" },
                { "https://h:1/", "h:1" },       { "http://[::1]", "[::1]:80" },
                { "http://[::1]:2", "[::1]:2" },
        };

        for (size_t i = 0; i < ELEMENTSOF(cases); i++) {
                _cleanup_(endpoint_done) Endpoint endpoint = { 0 };
                _cleanup_(buf_done) Buf target = buf_make(64);

                ck_assert_int_eq(endpoint_parse(cases[i][0], &endpoint, NULL), 0);
                ck_assert_int_eq(endpoint_append_target(&endpoint, &target), 0);
                ck_assert_str_eq(target.data, cases[i][1]);
        }
}
END_TEST

int main(void) {
        const TTest *const tests[] = {
                test_good, test_bad, test_long_path, test_list, test_target,
        };

        return tests_run("endpoint", tests, ELEMENTSOF(tests));
}
