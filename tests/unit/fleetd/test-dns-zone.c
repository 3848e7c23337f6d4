/* SPDX-License-Identifier: Apache-2.0 */

/* Replies are read back with libresolv, and compared as text. */

#include <arpa/inet.h>
#include <stdio.h>

#include "lib/base/buf.h"
#include "programs/dns/upstream.h"
#include "programs/dns/zone.h"
#include "tests/unit/fault.h"

static const char web[] = "10.0.0.2 2 http:8082/tcp,:9000/tcp,dns:53/udp 1 web@2.service b\n"
                          "10.0.0.1 1 http:8081/tcp 1 web@1.service a\n"
                          "not an address\n"
                          "10.0.0.1 3 http:8083/tcp 1 web@3.service a\n"
                          "fd00::6 six :80/tcp 1 web@six.service c\n";

static uint8_t query[MESSAGE_QUERY_MAX_BYTES], reply_bytes[MESSAGE_MAX_BYTES];
static ns_msg message;

static size_t make_query(const char *name, ns_type type, unsigned edns_bytes) {
        static const uint8_t header[NS_HFIXEDSZ] = { 0x12, 0x34, 1, 0, 0, 1 };
        uint8_t *at = query + NS_HFIXEDSZ;

        memset(query, 0, sizeof(query));
        memcpy(query, header, sizeof(header));
        ck_assert_int_ge(ns_name_pton(name, at, NS_MAXCDNAME), 0);
        while (*at)
                at += 1 + *at;
        at++;
        NS_PUT16(type, at);
        NS_PUT16(ns_c_in, at);
        if (edns_bytes > 0) {
                query[NS_HFIXEDSZ - 1] = 1;
                ns_put16(ns_t_opt, at + 1);
                ns_put16(edns_bytes, at + 3);
                at += 1 + NS_RRFIXEDSZ;
        }
        return (size_t)(at - query);
}

/* Leaves the reply in `message`. */
static size_t ask(const char *text, size_t n_query_bytes, bool is_tcp, ZoneRotation *rotation) {
        _cleanup_(answer_done) Answer answer = { 0 };
        Question question;
        ZoneName name;
        Reply reply;
        size_t n;

        ck_assert_int_eq(answer_parse(strdup(text), &answer), 0);
        ck_assert(question_parse(query, n_query_bytes, &question));
        ck_assert_int_eq(question.error, ns_r_noerror);
        zone_name_parse(&question, &name);
        reply = reply_begin(&question, is_tcp, reply_bytes);
        n = zone_reply(&reply, &name, &answer, rotation);
        ck_assert_int_eq(ns_initparse(reply_bytes, (int)n, &message), 0);
        ck_assert_mem_eq(reply_bytes + NS_HFIXEDSZ, query + NS_HFIXEDSZ, question.n_name_bytes);
        ck_assert_uint_eq(ns_msg_id(message), 0x1234);
        return n;
}

static void describe_record(const ns_rr *record, ns_sect section, Buf *out) {
        const uint8_t *data = ns_rr_rdata(*record);
        char text[NS_MAXDNAME];

        ck_assert_uint_eq(ns_rr_ttl(*record), 1);
        (void)buf_printf(out, " ");
        if (section != ns_s_an)
                (void)buf_printf(out, "%s=", ns_rr_name(*record));
        if (ns_rr_type(*record) == ns_t_soa)
                (void)buf_printf(out, "SOA/%lu", ns_get32(data + ns_rr_rdlen(*record) - 4));
        else if (ns_rr_type(*record) == ns_t_srv) {
                ck_assert_uint_gt(ns_get16(data + 2), 0);
                ck_assert_int_gt(ns_name_ntop(data + 6, text, sizeof(text)), 0);
                (void)buf_printf(out, "%s:%u", text, ns_get16(data + 4));
        } else
                (void)buf_append_string(
                        out, inet_ntop(ns_rr_type(*record) == ns_t_a ? AF_INET : AF_INET6, data,
                                       text, sizeof(text)));
}

static void assert_reply(const char *name, const char *expected) {
        _cleanup_(buf_done) Buf out = buf_make(4096);
        ns_rr record;

        (void)buf_printf(&out, "%d", ns_msg_getflag(message, ns_f_rcode));
        for (ns_sect section = ns_s_an; section <= ns_s_ar; section++)
                for (int i = 0; i < ns_msg_count(message, section); i++) {
                        ck_assert_int_eq(ns_parserr(&message, section, i, &record), 0);
                        describe_record(&record, section, &out);
                }
        ck_assert_msg(streq(out.data, expected), "%s gives \"%s\"", name, out.data);
}

#define WEB     ".web.fleet.internal"
#define SIX     "fd000000000000000000000000000006" WEB
#define NO_DATA "0 fleet.internal=SOA/1"
#define NO_NAME "3 fleet.internal=SOA/1"

START_TEST(test_zone_records) {
        static const struct {
                const char *name;
                ns_type type;
                const char *expected;
        } rows[] = {
                { "wEb.FLEET.internal", ns_t_a, "0 10.0.0.1 10.0.0.2" },
                { "web.fleet.internal", ns_t_aaaa, "0 fd00::6" },
                { "web.fleet.internal", ns_t_mx, NO_DATA },
                { "2" WEB, ns_t_a, "0 10.0.0.2" },
                { "2" WEB, ns_t_aaaa, NO_DATA },
                { "4" WEB, ns_t_a, NO_NAME },
                { "10-0-0-1" WEB, ns_t_a, "0 10.0.0.1" },
                { "10-0-0-9" WEB, ns_t_a, NO_NAME },
                { SIX, ns_t_aaaa, "0 fd00::6" },
                { "_HTTP._tcp.2" WEB, ns_t_srv, "0 10-0-0-2" WEB ":8082 10-0-0-2" WEB "=10.0.0.2" },
                { "_any._tcp" WEB, ns_t_srv,
                  "0 10-0-0-2" WEB ":9000 " SIX ":80 10-0-0-2" WEB "=10.0.0.2 " SIX "=fd00::6" },
                { "_dns._udp" WEB, ns_t_srv, "0 10-0-0-2" WEB ":53 10-0-0-2" WEB "=10.0.0.2" },
                { "_dns._tcp.2" WEB, ns_t_srv, NO_NAME },
                { "_http._udp" WEB, ns_t_srv, NO_NAME },
                { "_http._tcp" WEB, ns_t_a, NO_DATA },
                { "_tcp" WEB, ns_t_srv, NO_DATA },
                { "_udp.1" WEB, ns_t_srv, NO_NAME },
                { "_sctp" WEB, ns_t_srv, NO_NAME },
                { "x._http._tcp" WEB, ns_t_srv, NO_NAME },
                { "x.1" WEB, ns_t_a, NO_NAME },
                { "machine.fleet.internal", ns_t_a, NO_DATA },
                { "fleet.internal", ns_t_a, NO_DATA },
                { "fleet.internal", ns_t_soa, "0 SOA/1" },
        };

        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                (void)ask(web, make_query(rows[i].name, rows[i].type, 0), false,
                          &(ZoneRotation){ 0 });
                assert_reply(rows[i].name, rows[i].expected);
        }
        (void)ask("", make_query("web.fleet.internal", ns_t_a, 0), false, &(ZoneRotation){ 0 });
        assert_reply("a name without endpoints", NO_NAME);
}
END_TEST

/* The key becomes the name of a file. */
START_TEST(test_zone_keys) {
        static const struct {
                const char *name, *key; /* NULL = foreign */
        } rows[] = {
                { "_a._tcp.1.Web.fleet.internal", "web" },
                { "Node1.machine.fleet.internal", "node1.machine" },
                { "a.node1.machine.fleet.internal", "" },
                { "node1\\.machine.fleet.internal", "" },
                { "\\.\\..fleet.internal", "" },
                { "a/b.fleet.internal", "" },
                { "web\\000x.fleet.internal", "" },
                { "a.b.c.d.e.f.g.fleet.internal", "" },
                { "fleet.internal.example", NULL },
                { "myfleet.internal", NULL },
                { "web.fleet\\.internal", NULL },
                { "internal", NULL },
                { ".", NULL },
        };

        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                Question question;
                ZoneName name;

                ck_assert(question_parse(query, make_query(rows[i].name, ns_t_a, 0), &question));
                zone_name_parse(&question, &name);
                ck_assert_msg(
                        streq_optional(name.form == ZONE_FOREIGN ? NULL : name.key, rows[i].key),
                        "%s has the key \"%s\"", rows[i].name, name.key);
        }
}
END_TEST

START_TEST(test_zone_rotates_between_other_queries) {
        ZoneRotation rotation = { 0 };

        for (int i = 0; i < 4; i++) {
                (void)ask(web, make_query("web.fleet.internal", ns_t_aaaa, 0), false, &rotation);
                (void)ask(web, make_query("1" WEB, ns_t_a, 0), false, &rotation);
                (void)ask(web, make_query("web.fleet.internal", ns_t_a, 0), false, &rotation);
                assert_reply("web", i % 2 ? "0 10.0.0.2 10.0.0.1" : "0 10.0.0.1 10.0.0.2");
        }
}
END_TEST

START_TEST(test_zone_truncates) {
        _cleanup_(buf_done) Buf text = buf_make(ANSWER_FILE_MAX_BYTES);
        static const unsigned sizes[][2] = {
                { 0, 512 }, { 100, 512 }, { 1232, 1232 }, { 65000, 8192 }
        };
        ZoneRotation rotation = { 0 };

        for (int i = 0; i < ANSWER_ENDPOINTS_MAX + 5; i++)
                (void)buf_printf(&text, "10.100.%d.%d - :80/tcp\n", i / 100, 100 + i % 100);
        for (size_t i = 0; i < ELEMENTSOF(sizes); i++) {
                const size_t n = ask(text.data,
                                     make_query("web.fleet.internal", ns_t_a, sizes[i][0]), false,
                                     &rotation);

                ck_assert(n <= sizes[i][1] && n + 16 > sizes[i][1]);
                ck_assert(ns_msg_getflag(message, ns_f_tc));
                ck_assert_int_eq(ns_msg_count(message, ns_s_ar), sizes[i][0] > 0);
        }

        (void)ask(text.data, make_query("_a._tcp" WEB, ns_t_srv, 0), true, &rotation);
        ck_assert(!ns_msg_getflag(message, ns_f_tc));
        ck_assert_int_eq(ns_msg_count(message, ns_s_an), ANSWER_ENDPOINTS_MAX);
}
END_TEST

static int error_with(size_t n_bytes, size_t at, uint8_t byte) {
        Question question;

        (void)make_query("a.test", ns_t_a, 512);
        query[at] = byte;
        return question_parse(query, n_bytes, &question) ? (int)question.error : -1;
}

START_TEST(test_bad_queries) {
        const size_t n = make_query("a.test", ns_t_a, 512);

        ck_assert_int_eq(error_with(n, 0, 0), ns_r_noerror);
        ck_assert_int_eq(error_with(NS_HFIXEDSZ - 1, 0, 0), -1);
        ck_assert_int_eq(error_with(n, 2, 0x81), -1);
        ck_assert_int_eq(error_with(n, 2, ns_o_update << 3), ns_r_notimpl);
        ck_assert_int_eq(error_with(n - 1, 0, 0), ns_r_formerr);
        ck_assert_int_eq(error_with(n, 5, 2), ns_r_formerr);
        ck_assert_int_eq(error_with(n, NS_HFIXEDSZ, 0xc0), ns_r_formerr);
        ck_assert_int_eq(error_with(n, n - 5, 1), ns_r_badvers);
}
END_TEST

START_TEST(test_only_the_reply_is_taken) {
        const size_t n = make_query("a.test", ns_t_a, 0);
        Question question;

        ck_assert(question_parse(query, n, &question));
        ck_assert(!question_is_answered_by(&question, 0x1234, query, n));
        memcpy(reply_bytes, query, n);
        reply_bytes[2] |= 0x80;
        reply_bytes[NS_HFIXEDSZ + 1] = 'A';
        ck_assert(question_is_answered_by(&question, 0x1234, reply_bytes, n));
        ck_assert(!question_is_answered_by(&question, 0x1235, reply_bytes, n));
        ck_assert(!question_is_answered_by(&question, 0x1234, reply_bytes, n - 1));
        reply_bytes[NS_HFIXEDSZ + 1] = 'b';
        ck_assert(!question_is_answered_by(&question, 0x1234, reply_bytes, n));
}
END_TEST

START_TEST(test_resolv_conf) {
        static const char *const rows[][2] = {
                { "search lan\n#nameserver 192.0.2.9\nnameserver\t 192.0.2.1 # a\nnameserver x\n"
                  "nameserver fe80::1%1\nnameserver 192.0.2.2\r\nnameserver 192.0.2.3",
                  " 192.0.2.1 fe80::1 192.0.2.2" },
                { "nameserver 127.0.0.153\nnameserver ::ffff:127.0.0.153\n", "" },
                { "nameserver\n", " 127.0.0.1 127.0.0.53" },
        };
        const AddressList own = address_list_parse("127.0.0.153", NS_DEFAULTPORT);

        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                _cleanup_(freep) char *text = strdup(rows[i][0]);
                _cleanup_(buf_done) Buf out = buf_make(256);
                const UpstreamServers servers = upstream_parse(text, &own, &(const char *){ NULL });
                char address[ADDRESS_BYTES];

                for (size_t k = 0; k < servers.n_items; k++)
                        if (address_format(&servers.items[k].any, address))
                                (void)buf_printf(&out, " %s", address);
                ck_assert_str_eq(out.data ?: "", rows[i][1]);
        }
}
END_TEST

int main(void) {
        const TTest *const tests[] = {
                test_zone_records,   test_zone_keys,   test_zone_rotates_between_other_queries,
                test_zone_truncates, test_bad_queries, test_only_the_reply_is_taken,
                test_resolv_conf
        };

        return tests_run("dns zone", tests, ELEMENTSOF(tests));
}
