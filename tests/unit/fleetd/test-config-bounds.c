/* SPDX-License-Identifier: Apache-2.0 */

/* The ends of each range in the configuration, and the smallest changes that a reload must see. */

#include <errno.h>
#include <stdio.h>

#include "machine/config/config.h"
#include "tests/unit/fault.h"

#define ETCD_TLS  "etcd_servers=https://a:1\netcd_cafile=/1\netcd_certfile=/2\netcd_keyfile=/3\n"
#define STORE_TLS "store_listen=1\nstore_cafile=/4\nstore_certfile=/5\nstore_keyfile=/6\n"

/* Reads `text`, and `line` after it. */
static int parse(const char *text, const char *line, Config *ret_config) {
        _cleanup_(strlist_done) StrList notices = { 0 };
        char both[1024];

        (void)snprintf(both, sizeof(both), "%s\n%s", text, line);
        return config_read(ret_config, "file", both, strlen(both), (char *[]){ NULL }, &notices,
                           NULL);
}

static void expect_line(const char *line, int expected) {
        _cleanup_(config_done) Config config = { 0 };

        ck_assert_msg(parse("", line, &config) == expected, "%s", line);
}

START_TEST(test_bounds) {
        static const struct {
                const char *accepted, *refused;
        } rows[] = {
                { "verbosity=100", "verbosity=101" },
                { "token_limit=1", "token_limit=1k" },
                { "token_limit=09", "token_limit=0x9" },
                { "eviction_limit=0", "eviction_limit=-1" },
                { "eviction_limit=1%", "eviction_limit=1%%" },
                { "eviction_limit=100%", "eviction_limit=101%" },
                { "eviction_limit=65535", "eviction_limit=" },
                { "eviction_limit=000000000000001", "eviction_limit=0000000000000001" },
                { "etcd_request_timeout=0.1", "etcd_request_timeout=' 1'" },
                { "etcd_request_timeout=86400", "etcd_request_timeout=86400.1" },
                { "agent_ttl=24h", "agent_ttl=24h1us" },
                { "leave_timeout=24h", "leave_timeout=24h1us" },
                { "schedule_max_age=3650d", "schedule_max_age=3651d" },
                { "public_ip=fd00::1", "public_ip=[fd00::1]" },
                { "etcd_key_prefix=!~", "etcd_key_prefix=\x7f" },
                { "units_directory=/", "units_directory=" },
                { "store_listen=1,\t2", "store_listen=x,2" },
                { "store_listen=[::1]:1", "store_listen=1,x" },
                { "store=builtin", "store=built" },
                { ETCD_TLS, "etcd_servers=http://a:1,https://b:1\netcd_cafile=/1" },
        };
        char line[300];

        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                expect_line(rows[i].accepted, 0);
                expect_line(rows[i].refused, -EINVAL);
        }
        for (int n = 255; n <= 256; n++) {
                (void)snprintf(line, sizeof(line), "etcd_key_prefix=%0*d", n, 0);
                expect_line(line, n == 255 ? 0 : -EINVAL);
        }
}
END_TEST

/* Each file has its own member. A number of machines replaces the default, which is a share. */
START_TEST(test_each_key_has_its_member) {
        _cleanup_(config_done) Config config = { 0 };

        ck_assert_int_eq(parse(ETCD_TLS STORE_TLS,
                               "store=builtin\neviction_limit=3\nstore_listen=2", &config),
                         0);
        ck_assert_str_eq(config.etcd_cafile, "/1");
        ck_assert_str_eq(config.etcd_certfile, "/2");
        ck_assert_str_eq(config.etcd_keyfile, "/3");
        ck_assert_str_eq(config.store_cafile, "/4");
        ck_assert_str_eq(config.store_certfile, "/5");
        ck_assert_str_eq(config.store_keyfile, "/6");
        ck_assert_uint_eq(config.store_listen.n_items, 1);
        ck_assert_uint_eq(config.eviction_limit.count, 3);
        ck_assert_uint_eq(config.eviction_limit.percent, 0);
}
END_TEST

static const struct {
        const char *text, *line;
        bool needs_restart;
} changes[] = {
        { "metadata=a=1,b=1", "metadata=a=1,b=2", false },
        { "metadata=a=1", "metadata=b=1", false },
        { "metadata=a=1,b=1", "metadata=a=1", false },
        { "etcd_servers=http://a:1,http://b:1", "etcd_servers=http://a:1,http://c:1", false },
        { "eviction_limit=3", "eviction_limit=4", false },
        { "eviction_limit=3%", "eviction_limit=4%", false },
        /* These differ in their upper bytes only. */
        { "token_limit=1", "token_limit=257", false },
        { "agent_ttl=2s", "agent_ttl=2s4294967296us", false },
        { "leave_timeout=0", "leave_timeout=4294967296us", false },
        { ETCD_TLS, "etcd_cafile=/new", false },
        { ETCD_TLS, "etcd_certfile=/new", false },
        { ETCD_TLS, "etcd_keyfile=/new", false },
        { STORE_TLS, "store_listen=2", true },
        { STORE_TLS, "store_admit_plain=true", true },
        { STORE_TLS, "store_cafile=/new", true },
        { STORE_TLS, "store_certfile=/new", true },
        { STORE_TLS, "store_keyfile=/new", true },
};

START_TEST(test_changes) {
        for (size_t i = 0; i < ELEMENTSOF(changes); i++) {
                _cleanup_(strlist_done) StrList changed = { 0 }, to_restart = { 0 };
                _cleanup_(config_done) Config config = { 0 }, next = { 0 };
                const StrList *names = changes[i].needs_restart ? &to_restart : &changed;
                const char *line = changes[i].line;

                ck_assert_int_eq(parse(changes[i].text, "", &config), 0);
                ck_assert_int_eq(parse(changes[i].text, line, &next), 0);
                ck_assert_int_eq(config_compare(&config, &next, &changed, &to_restart), 0);
                ck_assert_msg(names->n_items == 1 && changed.n_items + to_restart.n_items == 1,
                              "%s", line);
                ck_assert_ptr_eq(strstr(line, names->items[0]), line);
        }
}
END_TEST

int main(void) {
        const TTest *const tests[] = { test_bounds, test_each_key_has_its_member, test_changes };

        return tests_run("config bounds", tests, ELEMENTSOF(tests));
}
