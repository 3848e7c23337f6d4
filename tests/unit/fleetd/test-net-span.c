/* SPDX-License-Identifier: Apache-2.0 */

/* The stable addresses of short names. tests/containers/test_span.py tries the rules. */

#include "programs/net/span.h"
#include "tests/unit/fault.h"

#define LINE(host, names) "10.32.0." #host " " names " a.network 1 u.container m\n"
#define SILENT(host)      "10.32.0." #host " web a.network,silent 1 u.container m\n"

static struct {
        Spans spans;
        Buf hosts, rules;
} f;

static void tear_down(void) {
        spans_done(&f.spans);
        buf_done(&f.hosts);
        buf_done(&f.rules);
}

/* A pass on machine 2, for the network 0. */
static void pass(const char *lines) {
        _cleanup_(freep) char *answer = strdup(lines), *hosts = strdup(f.hosts.data ?: "");

        tear_down();
        f.spans.place = (SpanPlace){ 0x0a200000, 2 };
        f.hosts = f.rules = buf_make(SPAN_HOSTS_MAX_BYTES);
        ck_assert_int_eq(spans_add(&f.spans, (SpanFiles){ 0, "a.network", answer, hosts }), 0);
        ck_assert_int_eq(span_print_hosts(f.spans.items, &f.hosts), 0);
        ck_assert_int_eq(spans_print_rules(&f.spans, &f.rules), 0);
}

static void expect(const char *host, const char *rule) {
        ck_assert_msg(strstr(f.hosts.data, host), "%s", f.hosts.data);
        ck_assert_msg(strstr(f.rules.data, rule), "%s", f.rules.data);
}

START_TEST(test_a_name_keeps_its_address_while_containers_come_and_go) {
        pass(LINE(190, "web,systemd-web_2") LINE(126, "web,systemd-web_1") LINE(125, "systemd-db"));
        expect("web 10.32.0.1 +\n",
               "0.1 dnat ip to numgen inc mod 2 map { 0 : 10.32.0.126, 1 : 10.32.0.190,");
        expect("systemd-db 10.32.0.2 +\n", "10.32.0.2 dnat ip to 10.32.0.125\n");
        expect("systemd-web_1 10.32.0.126 =\n", "");

        pass(LINE(124, "cache"));
        expect("web 10.32.0.1 -\n", "10.32.0.1 drop\n");
        expect("cache 10.32.0.3 +\n", "");

        pass(SILENT(126) SILENT(190));
        expect("web 10.32.0.1 +\n", "mod 2");
        pass(SILENT(126) LINE(254, "web") SILENT(190));
        expect("web 10.32.0.1 +\n", "10.32.0.1 dnat ip to 10.32.0.254\n");
        ck_assert(spans_is_astray(&f.spans, 0x0a200001, 0x0a20007e));
        ck_assert(!spans_is_astray(&f.spans, 0x0a200001, 0x0a2000fe));
        ck_assert(!spans_is_astray(&f.spans, 0x0a20007e, 0x0a20007e));
        tear_down();
}
END_TEST

START_TEST(test_a_name_leads_only_into_its_own_network) {
        pass("10.32.0.126 web a.network2 1 u m\n10.32.32.126 web a.network 1 u m\nweb\n" LINE(
                125, "a;b"));
        ck_assert_int_eq(f.spans.items->n_names, 0);
        tear_down();
}
END_TEST

START_TEST(test_networks_with_one_number_are_kept_apart) {
        pass(LINE(254,
                  "web") "10.32.0.126 db b.network,silent 1 u m\n10.32.0.190 db b.network 1 u m\n");
        expect("web",
               "filter\n  ip saddr 10.32.0.128/26 ip daddr 10.32.0.64/26 reject\n"
               "  ip saddr 10.32.0.64/26 ip daddr 10.32.0.128/26 reject\n  ct direction reply");
        pass(LINE(254, "web") SILENT(126));
        ck_assert_ptr_null(strstr(f.rules.data, "/26"));
        tear_down();
}
END_TEST

START_TEST(test_stable_addresses_are_limited) {
        _cleanup_(buf_done) Buf lines = buf_make(SPAN_HOSTS_MAX_BYTES);

        for (int i = 0; i <= SPAN_STABLE_MAX; i++)
                ck_assert_int_eq(buf_printf(&lines, LINE(126, "n%d"), i), 0);
        pass(lines.data);
        expect("n61 10.32.0.62 +\nn62 10.32.0.127 +\nn63 10.32.0.255 +\n", "");
        expect("n187 10.32.31.255 +\nn188 10.32.0.126 =\n", "");

        pass(strchr(lines.data, '\n') + 1);
        expect("n188 10.32.0.1 +\n", "");
        tear_down();
}
END_TEST

int main(void) {
        const TTest *const tests[] = { test_a_name_keeps_its_address_while_containers_come_and_go,
                                       test_a_name_leads_only_into_its_own_network,
                                       test_networks_with_one_number_are_kept_apart,
                                       test_stable_addresses_are_limited };

        return tests_run("net span", tests, ELEMENTSOF(tests));
}
