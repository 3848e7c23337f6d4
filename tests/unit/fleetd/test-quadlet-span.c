/* SPDX-License-Identifier: Apache-2.0 */

/* What fleet-quadlet makes of networks with Span=true; tests/containers/test_span.py has it with podman. */

#include "lib/base/text.h"
#include "programs/quadlet/span.h"
#include "tests/unit/fault.h"

#define SPANS        "[X-Fleet]\nSpan=true\n"
#define THRICE(text) text text text
#define ALIASES(a)   "alias=" a "1,alias=" a "2,alias=" a "3,alias=" a "4,"

/* Returns the adapted file of source `i`, or the refusal. The unit is host 62 of machine 1 in
 * open.network, which has the number 5, and in closed.network, which has 6. */
static char *adapt(const char *name, const char *text, size_t i) {
        static const char networks[] = "open.network\0[Network]\nLabel=a\n" SPANS
                                       "\0span/open.network\0"
                                       "5\0closed.network\0[Network]\nInternal=true\n" SPANS
                                       "\0span/closed.network\0"
                                       "6\0local.network\0[Network]\nInternal=true\n";
        _cleanup_(buf_done) Buf sources = buf_make(4096), out = buf_make(4096);
        _cleanup_(task_done)
                Task task = { .manager = "--system", .place = { 0x0a200000, 1 }, .mtu = 1420 };
        _cleanup_(unit_file_freep) UnitFile *file = NULL;
        Diag diag = { 0 };

        ck_assert_int_eq(buf_printf(&sources, "%s%c%s%c", name, 0, text, 0), 0);
        ck_assert_int_eq(buf_append(&sources, networks, sizeof(networks)), 0);
        if (task_parse(&task, sources.data, sources.n_bytes, &diag) < 0)
                return strdup(diag.message);
        for (size_t k = 0; k < task.n_joined; k++)
                task.joined[k].host = 62;
        ck_assert_int_eq(unit_file_copy(task.sources[i].file, &file), 0);
        ck_assert_int_eq(adapt_source(&task, &task.sources[i], file), 0);
        ck_assert_int_eq(adapt_service_spans(&task, &task.sources[i], file), 0);
        ck_assert_int_eq(unit_file_print(file, &out), 0);
        return buf_take_string(&out);
}

START_TEST(test_what_a_spanning_container_gets) {
        /* A unit; its lines; what the result has; what it lacks. */
        static const char *const rows[][4] = {
                { "a.container", "Network=open.network",
                  "open.network:ip=10.32.160.126,mac=02:66:0a:20:a0:7e\n", "n6.net" },
                { "a.container", "Network=local.network", "local.network\n", "--dns" },
                { "a@1.container", "Network=\"open.network:alias=Web%i\"\nNetworkAlias=b.test",
                  "\"5 open.network 10.32.160.126 web1,b.test,systemd-a_1\"", "Network=\"" },
                { "a.container", "Network=open.network\nContainerName=db\nHostName=%H",
                  "--dns-search=n5.net.fleet.internal --add-host=db:10.32.160.126\n", "systemd-a" },
                { "a.container", "Network=open.network\nServiceName=b", "126 systemd-b\"", "-a\"" },
                { "a.container", "Network=closed.network\nPublishPort=80:80", "--dns=169.254",
                  "Publish" },
                { "a.container", "Network=closed.network\nNetwork=podman\nPublishPort=80:80",
                  "Publish", "podman:ip" },
                { "a.container", "Network=open.network\nPodmanArgs=--no-hosts\nDNSSearch=.",
                  "ip=", "--add-host" },
                { "a.pod", "Network=open.network", "126 systemd-a\"", "a-pod" },
                { "a.container", "Network=open.network:ip=10.0.0.2", "remove ip=", "\n" },
                { "a.container", "Network=open.network\nDNS=10.0.0.2", "remove DNS=", "\n" },
                { "a.container", "Network=open.network:alias=$A", "is no name", "\n" },
                { "a.container", "Network=open.network\nNetwork=local.network", "would hide",
                  "\n" },
                { "a.container",
                  "Network=open.network:" ALIASES("a") ALIASES("b") ALIASES("c") ALIASES("d"),
                  "maximum of 16", "\n" },
                { "a.container", THRICE(THRICE("Network=open.network\n")), "maximum of 8", "\n" },
                { "a_.container", "Network=open.network", "rename it", "\n" },
        };

        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                _cleanup_(freep) char *file = text_format(
                        "[%s]\n%s\n", quadlet_section(quadlet_kind(rows[i][0])), rows[i][1]);
                _cleanup_(freep) char *text = adapt(rows[i][0], file, 0);

                ck_assert_msg(strstr(text, rows[i][2]) && !strstr(text, rows[i][3]), "%s", text);
        }
}
END_TEST

START_TEST(test_a_spanning_network_is_a_plain_bridge_to_podman) {
        _cleanup_(freep) char *open = adapt("a.container", "[Container]\nImage=a\n", 1);
        _cleanup_(freep) char *closed = adapt("a.container", "[Container]\nImage=a\n", 2);

        ck_assert(strstr(open, "=fleet-n5 --subnet=10.32.160.64/26 ") &&
                  strstr(open, "--route=10.32.160.0/19,10.32.160.65 ") &&
                  !strstr(open, "no_default"));
        ck_assert(strstr(closed, "=fleet-ni6 ") && strstr(closed, "no_default_route") &&
                  !strstr(closed, "Internal"));
}
END_TEST

START_TEST(test_span_leaves_the_addresses_to_fleet) {
        /* The rest of a file; what its refusal has, or NULL. */
        static const char *const rows[][2] = {
                { "Driver=bridge\nOptions=isolate=true\nIPv6=false\n" SPANS, NULL },
                { "Subnet=10.0.0.0/24\n[X-Fleet]\nSpan=no\n", NULL },
                { "Label=a\n[X-Fleet]\nSpan=perhaps\n", "true or false" },
                { "Subnet=10.0.0.0/24\n" SPANS, "Subnet=" },
                { "IPv6=true\n" SPANS, "IPv6=" },
                { "Driver=macvlan\n" SPANS, "Driver=" },
                { "Options=mtu=1500\n" SPANS, "mtu=1500" },
        };

        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                _cleanup_(freep) char *text = text_format("[Network]\n%s", rows[i][0]);
                _cleanup_(unit_file_freep) UnitFile *file = NULL;
                Diag diag = { 0 };

                ck_assert_int_eq(unit_file_parse(text, strlen(text), &file, NULL), 0);
                ck_assert_int_eq(span_check(file, &diag), rows[i][1] ? -EINVAL : 0);
                ck_assert_msg(strstr(diag.message, rows[i][1] ?: ""), "%s", diag.message);
        }
}
END_TEST

static bool is_here(const char *unit, const void *gone) {
        return !text_has_word(gone, unit);
}

START_TEST(test_an_address_goes_to_another_unit_as_late_as_possible) {
        _cleanup_(strlist_done) StrList lines = { 0 };
        char unit[16];

        for (int host = 62; host >= 2; host--) {
                (void)snprintf(unit, sizeof(unit), "u%d", host);
                ck_assert_int_eq(spans_choose_host(&lines, unit, is_here, host > 15 ? "u62" : ""),
                                 host);
        }
        ck_assert_int_eq(spans_choose_host(&lines, "u40", is_here, "u62"), 40);
        ck_assert_int_eq(spans_choose_host(&lines, "new", is_here, ""), -ENOSPC);
        ck_assert_int_eq(spans_choose_host(&lines, "new", is_here, "u50 u60"), 60);
        ck_assert_int_eq(spans_choose_host(&lines, "next", is_here, "u50 new"), 50);
        ck_assert_int_eq(lines.n_items, SPAN_CONTAINERS_MAX);
}
END_TEST

int main(void) {
        const TTest *const tests[] = { test_what_a_spanning_container_gets,
                                       test_a_spanning_network_is_a_plain_bridge_to_podman,
                                       test_span_leaves_the_addresses_to_fleet,
                                       test_an_address_goes_to_another_unit_as_late_as_possible };

        return tests_run("fleetd quadlet span", tests, ELEMENTSOF(tests));
}
