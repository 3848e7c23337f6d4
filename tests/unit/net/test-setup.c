/* SPDX-License-Identifier: Apache-2.0 */

/* What fleet-net makes of a plan. tests/containers/test_tunnels.py gives that to a kernel. */

#include <stdio.h>

#include "lib/base/collections/array.h"
#include "lib/base/text.h"
#include "programs/net/listeners.h"
#include "programs/net/tunnel.h"
#include "tests/unit/fault.h"

static const NetFacts plain = { "192.0.2.1", .mtu = 1500, .has_tunnel = true };

static PeerRecord *add_peer(NetworkPlan *plan, uint32_t number) {
        PeerRecord *peer = ARRAY_APPEND(plan->peers, plan->n_peers);

        *peer = (PeerRecord){ number,
                              1500,
                              .serial = 1,
                              .machine = text_format("m%u", number),
                              .address = text_format("192.0.2.%u", number),
                              .key = text_format("%042uA=", number) };
        ck_assert_int_eq(clear_ports_add(&peer->ports, "ssh", 22), 0);
        return peer;
}

static void set_text(const char **slot, const char *text) {
        free_text(*slot);
        ck_assert_int_eq(text_copy(text, slot), 0);
}

/* The plan of m1. */
static NetworkPlan make_plan(uint32_t n_machines) {
        NetworkPlan plan = { { NETWORK_ON, 1, strdup("10.32.0.0/12") },
                             strdup("m1"),
                             strdup("192.0.2.1") };

        for (uint32_t i = 1; i <= n_machines; i++)
                (void)add_peer(&plan, i);
        return plan;
}

static NetSetup generate(const NetworkPlan *plan, const NetFacts *facts) {
        NetSetup setup = { 0 };

        ck_assert_int_eq(tunnel_generate(plan, facts, &setup), 0);
        return setup;
}

static size_t count_lines(const char *text, const char *part) {
        size_t n = 0;

        for (; text && (text = strstr(text, part)); text++)
                n++;
        return n;
}

static size_t count(const NetworkPlan *plan, const NetFacts *facts, const char *part) {
        _cleanup_(net_setup_done) NetSetup setup = generate(plan, facts);
        _cleanup_(buf_done) Buf text = buf_make(NET_TEXT_MAX_BYTES);

        ck_assert_int_eq(net_setup_format(&setup, &text), 0);
        return count_lines(text.data, part);
}

/* Checks the commands that lead to the plan from `*applied`, which it replaces. */
static void expect_change(NetSetup *applied, const NetworkPlan *plan, const char *ip,
                          size_t n_sections, size_t n_removals) {
        _cleanup_(buf_done) Buf commands = buf_make(NET_TEXT_MAX_BYTES),
                                sections = buf_make(NET_TEXT_MAX_BYTES),
                                text = buf_make(NET_TEXT_MAX_BYTES);
        _cleanup_(net_setup_done) NetSetup next = generate(plan, &plain);
        _cleanup_(strlist_done) StrList words = { 0 };
        const StrList *before = applied->lines, *after = next.lines;

        ck_assert_int_eq(
                net_ip_commands(&before[NET_IPV4], &after[NET_IPV4], NET_CHANGES, &commands), 0);
        ck_assert_str_eq(commands.data ?: "", ip);
        ck_assert_int_eq(
                net_peer_sections(&before[NET_PEERS], &after[NET_PEERS], NET_CHANGES, &sections),
                0);
        ck_assert_uint_eq(count_lines(sections.data, "[Peer]"), n_sections);
        ck_assert_uint_eq(count_lines(sections.data, "/26"), n_sections * NETWORK_NETWORKS);
        ck_assert_int_eq(net_peer_removals(&before[NET_PEERS], &after[NET_PEERS], &words), 0);
        ck_assert_uint_eq(words.n_items, 3 * n_removals);
        ck_assert(strlist_equals(&before[NET_TABLE], &after[NET_TABLE]));

        net_setup_done(applied);
        ck_assert_int_eq(net_setup_format(&next, &text), 0);
        ck_assert_int_eq(net_setup_parse(applied, text.data), 0);
}

/* The commands are the same among 3 machines and among 100. */
START_TEST(test_a_change_of_one_peer_takes_few_commands) {
        for (uint32_t n = 3; n <= 100; n += 97) {
                _cleanup_(network_plan_done) NetworkPlan plan = make_plan(n);
                _cleanup_(net_setup_done) NetSetup applied = generate(&plan, &plain);
                PeerRecord *peer;

                expect_change(&applied, &plan, "", 0, 0);
                peer = add_peer(&plan, 120);
                expect_change(
                        &applied, &plan,
                        "route replace unreachable 192.0.2.120 table 4446 metric 2000 protocol kernel\n"
                        "route replace 192.0.2.120 dev fleet0 table 4446 metric 1000 protocol kernel src 192.0.2.1\n"
                        "rule add pref 4406 to 192.0.2.120 ipproto tcp dport 22 goto 4420 protocol kernel\n",
                        1, 0);
                set_text(&peer->key, "BBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBA=");
                expect_change(&applied, &plan, "", 1, 1);
                set_text(&peer->hostname, "renamed");
                expect_change(&applied, &plan, "", 0, 0);
                peer->is_removed = true;
                expect_change(
                        &applied, &plan,
                        "rule delete pref 4406 to 192.0.2.120 ipproto tcp dport 22 goto 4420 protocol kernel\n"
                        "route delete 192.0.2.120 dev fleet0 table 4446 metric 1000 protocol kernel src 192.0.2.1\n"
                        "route delete unreachable 192.0.2.120 table 4446 metric 2000 protocol kernel\n",
                        0, 1);
        }
}
END_TEST

START_TEST(test_no_tunnel_means_no_route) {
        _cleanup_(network_plan_done) NetworkPlan plan = make_plan(4);

        set_text(&plan.peers[1].key, NULL);
        set_text(&plan.peers[2].address, "2001:db8::3");
        ck_assert_uint_eq(count(&plan, &plain, "route unreachable"), 4); /* with the range */
        ck_assert_uint_eq(count(&plan, &plain, "dev fleet0 table"), 2);
        ck_assert_uint_eq(count(&plan, &plain, "\nw "), 1);
        ck_assert_uint_eq(count(&plan, &(NetFacts){ "192.0.2.1" }, "route unreachable"), 4);
        ck_assert_uint_eq(count(&plan, &(NetFacts){ "192.0.2.1" }, "dev fleet0"), 0);
        ck_assert_uint_eq(count(&plan, &(NetFacts){ .lacks_ipv6 = true }, "\n6 "), 0);
}
END_TEST

START_TEST(test_a_trial_routes_only_pings) {
        _cleanup_(network_plan_done) NetworkPlan plan = make_plan(3);

        network_record_done(&plan.network);
        plan.network.stage = NETWORK_TRIAL;
        ck_assert_uint_eq(count(&plan, &plain, "lookup 4446"), 1);
        ck_assert_uint_eq(count(&plan, &plain, "ipproto 1 lookup 4446"), 1);
}
END_TEST

/* As after a new installation, until the former machine is removed. */
START_TEST(test_the_later_peer_has_the_address) {
        _cleanup_(network_plan_done) NetworkPlan plan = make_plan(3);

        set_text(&plan.peers[2].address, "192.0.2.2");
        plan.peers[2].serial++;
        ck_assert_uint_eq(count(&plan, &plain, "\nw "), 1);
        ck_assert_uint_eq(count(&plan, &plain, "3A= 192.0.2.2:4446 192.0.2.2/32 10.32.0.192\n"), 1);
}
END_TEST

START_TEST(test_the_smallest_link_sets_the_mtu) {
        _cleanup_(network_plan_done) NetworkPlan plan = make_plan(2);

        plan.peers[0].mtu = plan.peers[1].mtu = 9001;
        ck_assert_uint_eq(network_plan_mtu(&plan), 1420);
        plan.peers[1].mtu = 1450;
        ck_assert_uint_eq(count(&plan, &plain, "link fleet0 mtu 1370 up"), 1);
}
END_TEST

#define LISTEN(address, program, pid) \
        "LISTEN 0 128 " address " 0.0.0.0:* users:((\"" program "\",pid=" #pid ",fd=3))\n"

START_TEST(test_ports_outside_the_tunnel) {
        static const struct {
                const char *sockets, *expected;
        } rows[] = {
                { "", "ssh:22 api:8443" },
                { LISTEN("[::]:2222", "sshd", 1) LISTEN("127.0.0.1:6010", "sshd", 2),
                  "ssh:2222 api:8443" },
                { LISTEN("*:2200", "systemd", 1) LISTEN("*:9090", "systemd", 1),
                  "ssh:2200 api:8443" },
                { LISTEN("0.0.0.0:22", "conmon", 5), "api:8443" },
                /* The store's etcd has its peers on any port. Another etcd is a service. */
                { LISTEN("127.0.0.1:4001", "etcd", 7) LISTEN("192.0.2.1:7001", "etcd", 7)
                          LISTEN("192.0.2.1:9001", "etcd", 8),
                  "ssh:22 store:7001 api:8443" },
        };
        _cleanup_(network_plan_done) NetworkPlan plan = make_plan(1);

        ck_assert_int_eq(clear_ports_add(&plan.ports, "store", 4001), 0);
        ck_assert_int_eq(clear_ports_add(&plan.ports, "api", 8443), 0);
        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                _cleanup_(clear_ports_done) ClearPorts ports = { 0 };
                _cleanup_(buf_done) Buf text = buf_make(256);

                ck_assert_int_eq(
                        listeners_choose(&plan, rows[i].sockets, "[::]:2200 (Stream)\n", &ports),
                        0);
                for (size_t k = 0; k < ports.n_items; k++)
                        ck_assert_int_eq(buf_printf(&text, "%s%s:%u", k ? " " : "",
                                                    ports.items[k].name, ports.items[k].number),
                                         0);
                ck_assert_str_eq(text.data, rows[i].expected);
        }
        ck_assert_uint_eq(count(&plan, &plain, "port 4001-4001 goto 4420"), 2);
        ck_assert_uint_eq(count(&plan, &plain, "port 4379-4380 goto 4420"), 2);
}
END_TEST

START_TEST(test_servers_that_are_not_up_keep_their_ports) {
        _cleanup_(network_plan_done) NetworkPlan plan = make_plan(1);
        _cleanup_(clear_ports_done) ClearPorts ports = { 0 };

        plan.peers[0].ports.items[0].number = 2222;
        ck_assert_int_eq(clear_ports_add(&plan.peers[0].ports, "store", 7001), 0);
        ck_assert_int_eq(listeners_choose(&plan, "", "", &ports), 0);
        ck_assert_uint_eq(ports.n_items, 2);
        ck_assert(clear_ports_has(&ports, 2222) && clear_ports_has(&ports, 7001));
}
END_TEST

/* Nothing from the store gets into a command unchecked. */
START_TEST(test_peers_with_bad_members_are_refused) {
        static const char *const rows[] = {
                "\"address\":\"192.0.2.1\\nroute flush all\"",
                "\"address\":\"127.0.0.1\"",
                "\"key\":\"short=\"",
                "\"key\":\"AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAB=\"",
                "\"ports\":[{\"name\":\"ssh\",\"port\":0}]",
                "\"number\":128",
        };

        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                _cleanup_(freep) char *json = text_format("{\"machine\":\"m\",\"number\":1,%s}",
                                                          rows[i]);
                PeerRecord peer;

                ck_assert_int_eq(peer_record_decode(json, strlen(json), &peer, NULL), -EBADMSG);
        }
}
END_TEST

int main(void) {
        const TTest *const tests[] = {
                test_a_change_of_one_peer_takes_few_commands,
                test_no_tunnel_means_no_route,
                test_a_trial_routes_only_pings,
                test_the_later_peer_has_the_address,
                test_the_smallest_link_sets_the_mtu,
                test_ports_outside_the_tunnel,
                test_servers_that_are_not_up_keep_their_ports,
                test_peers_with_bad_members_are_refused,
        };

        return tests_run("net setup", tests, ELEMENTSOF(tests));
}
