/* SPDX-License-Identifier: Apache-2.0 */

/* The resolver's table and fleetd's answers together, with real files, a store in memory and a virtual
 * clock. */

#include <ftw.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "fleetd/answers/private.h"
#include "fleetd/answers/saved.h"
#include "lib/base/system/file.h"
#include "lib/registry/write.h"
#include "programs/dns/table.h"
#include "tests/sim/rig.h"
#include "tests/unit/fault.h"

enum { TTL_MS = 10000, GRACE_MS = TTL_MS / 2 + 2000, MOMENT_MS = 200 };

static struct {
        Rig rig;
        size_t daemon, others;
        char root[64], asked[80], answered[80], spans[80];
        Table table;
        Answers *answers;
        int64_t granted;
        unsigned n_saves;
        const char *down_machine; /* whose units are known to be down, or NULL */
} f;

static void run_ms(uint64_t ms) {
        rig_run_ms(&f.rig, ms);
}

/* The virtual clock does not wait for descriptors, so events of files need turns of their own. */
static void settle(void) {
        for (int i = 0; i < 10; i++)
                run_ms(MOMENT_MS / 10);
}

static void on_answer(Table *, TableName *) {
}

static void on_unneeded(void *) {
        f.answers = answers_free(f.answers);
}

static bool is_down(const char *machine, const char *, void *) {
        return streq_optional(machine, f.down_machine);
}

static void on_saved(void *) {
        f.n_saves++;
}

static void set_down(const char *machine) {
        f.down_machine = machine;
        answers_review(f.answers);
}

static void start_resolver(void) {
        (void)mkdir(f.asked, 0755);
        (void)mkdir(f.answered, 0755);
        f.table = (Table){ f.rig.loop, f.asked, f.answered, on_answer };
        table_start(&f.table);
        if (f.answers)
                answers_resume(f.answers);
}

static int remove_one(const char *path, const struct stat *, int, struct FTW *) {
        return remove(path);
}

static void stop_resolver(void) {
        table_done(&f.table);
        ck_assert_int_eq(nftw(f.asked, remove_one, 4, FTW_DEPTH), 0);
}

static void set_store(bool is_available) {
        rig_cut(&f.rig, f.daemon, !is_available);
        answers_set_store(f.answers, is_available, (uint64_t)TTL_MS * US_PER_MS);
}

static void start_daemon(bool has_store) {
        const AnswersOptions options = { f.rig.registries[f.daemon],
                                         "here",
                                         f.asked,
                                         f.answered,
                                         on_unneeded,
                                         is_down,
                                         on_saved,
                                         .spans_directory = f.spans };

        f.answers = answers_free(f.answers);
        ck_assert(answers_are_needed(&options));
        ck_assert_int_eq(answers_new(&f.answers, &options), 0);
        set_store(has_store);
}

static void set_up(void) {
        memset(&f, 0, sizeof(f));
        rig_init(&f.rig, 1);
        f.daemon = rig_connect(&f.rig);
        f.others = rig_connect(&f.rig);
        (void)snprintf(f.root, sizeof(f.root), "/tmp/fleet-answers-XXXXXX");
        ck_assert(mkdtemp(f.root));
        (void)snprintf(f.asked, sizeof(f.asked), "%s/asked", f.root);
        (void)snprintf(f.answered, sizeof(f.answered), "%s/names", f.root);
        (void)snprintf(f.spans, sizeof(f.spans), "%s/spans", f.root);
        start_resolver();
        start_daemon(true);
        settle();
}

static void tear_down(void) {
        table_done(&f.table);
        answers_free(f.answers);
        rig_done(&f.rig);
        ck_assert_int_eq(nftw(f.root, remove_one, 4, FTW_DEPTH), 0);
}

static void on_written(RegistryWrite *, int status, int64_t) {
        ck_assert_int_eq(status, 0);
}

static void put(const Record *record) {
        RegistryWrite write = { 0 };

        registry_write_begin(&write, f.rig.registries[f.others]);
        registry_write_put(&write, record);
        ck_assert_int_eq(registry_write_commit(&write, on_written), 0);
        while (registry_write_is_pending(&write))
                run_ms(1);
        registry_write_clear(&write);
}

static void on_granted(StoreRequest *, int status, const StoreReply *reply) {
        ck_assert_int_eq(status, 0);
        f.granted = reply->lease;
}

/* Machine N has the ID "mN", the name "nodeN" and the address 10.0.0.N. Returns its lease. */
static int64_t join(int n, bool has_web) {
        char id[16], host[32], address[32], key[64];
        StoreRequest request = { 0 };

        (void)snprintf(id, sizeof(id), "m%d", n);
        (void)snprintf(host, sizeof(host), "Node%d.example", n);
        (void)snprintf(address, sizeof(address), "10.0.0.%d", n);
        (void)snprintf(key, sizeof(key), "schedule/%s/web.service", id);
        ck_assert_int_eq(
                store_lease_grant(f.rig.stores[f.others], &request, 1000000, US_PER_S, on_granted),
                0);
        while (store_request_is_pending(&request))
                run_ms(1);

        rig_set(&f.rig, key,
                "{\"desired\":\"launched\",\"file\":\"da39a3ee5e6b4b0d3255bfef95601890afd80709\"}");
        put(&(Record){ { RECORD_MACHINE, id },
                       .lease = f.granted,
                       .machine = { .address = address, .hostname = host } });
        if (has_web)
                put(&(Record){ { RECORD_ENDPOINT, id, "web.service" },
                               .lease = f.granted,
                               .endpoint = { address, NULL, &(PortRecord){ "http", 80 }, 1 } });
        return f.granted;
}

/* The last digits of the addresses; "?" if there is no answer. */
static const char *ask(const char *key) {
        static char text[16];
        const TableName *name;

        ck_assert(table_use(&f.table, key));
        settle();
        name = table_use(&f.table, key);
        memset(text, 0, sizeof(text));
        for (size_t i = 0; i < name->answer.n_endpoints; i++)
                text[i] = (char)('0' + name->answer.endpoints[i].address[3]);
        return name->answer.text ? text : "?";
}

static void expect(const char *key, const char *expected) {
        const char *found = ask(key);

        ck_assert_str_eq(found, expected);
}

static void lose(int64_t lease) {
        memory_store_expire_lease(f.rig.memory, lease);
}

START_TEST(test_retention_rule) {
        static const struct {
                RetentionCase c;
                uint64_t until_s;
        } rows[] = {
                { { PRESENCE_SAME_LEASE, PAUSE_VERDICT_RETAINED, .back_us = 99 }, 0 },
                { { PRESENCE_UNKNOWN, PAUSE_VERDICT_NONE, true }, UINT64_MAX },
                { { PRESENCE_ABSENT, PAUSE_VERDICT_NONE, true, true }, UINT64_MAX },
                { { PRESENCE_ABSENT, PAUSE_VERDICT_UNKNOWN }, UINT64_MAX },
                { { PRESENCE_ABSENT, PAUSE_VERDICT_RETAINED }, UINT64_MAX },
                { { PRESENCE_ABSENT, PAUSE_VERDICT_RETAINED, true }, 0 },
                { { PRESENCE_ABSENT, PAUSE_VERDICT_NONE }, 107 },
                { { PRESENCE_ABSENT, PAUSE_VERDICT_NONE, .back_us = 50 }, 107 },
                { { PRESENCE_NEW_LEASE, PAUSE_VERDICT_NONE, .back_us = 99 }, 119 },
                { { PRESENCE_ABSENT, PAUSE_VERDICT_NONE, true, .back_us = 99 }, 119 },
        };

        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                RetentionCase c = rows[i].c;
                const uint64_t until_s = rows[i].until_s;

                c.back_us *= US_PER_S;
                c.lost_us = 100ULL * US_PER_S;
                c.ttl_us = 10ULL * US_PER_S;
                ck_assert_msg(retention_until_us(&c) ==
                                      (until_s == UINT64_MAX ? until_s : until_s * US_PER_S),
                              "row %zu", i);
        }
}
END_TEST

START_TEST(test_withdrawal_and_single_loss) {
        int64_t second, third;

        set_up();
        expect("web", "");
        (void)join(1, true);
        second = join(2, true);
        third = join(3, true);
        expect("web", "123");
        rig_remove(&f.rig, "endpoint/web/m1/web.service");
        expect("web", "23");

        lose(second);
        expect("web", "23");
        rig_remove(&f.rig, "schedule/m2/web.service");
        expect("web", "3");

        lose(third); /* its assignment stays, like that of a global unit */
        run_ms(GRACE_MS - 1000);
        expect("web", "3");
        run_ms(1000);
        expect("web", "");
        ck_assert_uint_eq(f.answers->inquiries.n_nodes, 0);
        ck_assert(!f.answers->pause.follow.registry);
        tear_down();
}
END_TEST

START_TEST(test_answers_of_retained_machines) {
        set_up();
        const int64_t leases[] = { join(1, true), join(2, true), join(3, true) };

        expect("web", "123");
        expect("node1.machine", "1");
        for (size_t i = 0; i < ELEMENTSOF(leases); i++) {
                lose(leases[i]);
                run_ms(TTL_MS / 6);
        }
        rig_set(&f.rig, "engine/brake",
                "{\"machines\":[{\"id\":\"m1\"},{\"id\":\"m2\"},{\"id\":\"m3\"}]}");
        run_ms(10 * TTL_MS);
        start_daemon(true);
        run_ms(10 * TTL_MS);
        expect("web", "123");
        expect("node1.machine", "1");

        rig_set(&f.rig, "evict/m3", "{\"asked\":1}");
        (void)join(2, false);
        rig_set(&f.rig, "engine/brake", "{\"machines\":[{\"id\":\"m1\"},{\"id\":\"m3\"}]}");
        expect("web", "123");
        run_ms(GRACE_MS);
        expect("web", "1");
        rig_remove(&f.rig, "engine/brake");
        run_ms(GRACE_MS);
        expect("web", "");
        tear_down();
}
END_TEST

START_TEST(test_answers_through_an_outage) {
        set_up();
        const int64_t leases[] = { join(1, true), join(2, true), join(3, true) };

        expect("web", "123");
        set_store(false);
        lose(leases[0]);
        lose(leases[1]);
        stop_resolver();
        run_ms(2 * ANSWERS_LINGER_US / US_PER_MS);
        start_daemon(false);
        ck_assert_int_eq(mkdir(f.asked, 0755), 0); /* systemd makes it before the resolver runs */
        answers_resume(f.answers);
        settle();
        start_resolver();
        expect("web", "123");
        expect("db", "?");

        set_store(true);
        (void)join(1, true);
        rig_remove(&f.rig, "endpoint/web/m3/web.service");
        run_ms(2 * TTL_MS - 1000);
        expect("web", "12");
        expect("db", "");
        run_ms(1000);
        expect("web", "1");
        tear_down();
}
END_TEST

START_TEST(test_own_endpoint_needs_no_store) {
        set_up();
        (void)join(1, true);
        const int64_t lease = join(2, true);

        expect("web", "12");
        expect("node2.machine", "2");
        set_store(false);
        lose(lease);
        set_down("m2");
        expect("web", "1");
        expect("node2.machine", "2");
        set_down(NULL);
        expect("web", "12");

        set_store(true);
        (void)join(2, false);
        expect("web", "12");
        set_down("m2");
        expect("web", "1");
        tear_down();
}
END_TEST

/* While this machine is cut off, m1 withdraws its endpoint, and the leader takes the unit from m2. */
START_TEST(test_evidence_ends_the_retention_after_an_outage) {
        set_up();
        (void)join(1, true);
        const int64_t lease = join(2, true);

        expect("web", "12");
        set_store(false);
        rig_remove(&f.rig, "endpoint/web/m1/web.service");
        lose(lease);
        rig_remove(&f.rig, "schedule/m2/web.service");
        run_ms(TTL_MS);
        expect("web", "12");

        set_store(true);
        run_ms(TTL_MS);
        expect("web", "2");
        (void)join(3, true);
        expect("web", "3");
        tear_down();
}
END_TEST

START_TEST(test_host_names) {
        const Name *name;

        set_up();
        (void)join(1, false);
        expect("node2.machine", "");
        const int64_t lease = join(2, false);

        run_ms(1000);
        expect("node2.machine", "2");
        name = container_of(hash_map_first(&f.answers->names), Name, node);
        ck_assert(name->follow.n_parts == 1 && name->follow.parts[0].end.n_bytes == 0);
        ck_assert(!f.answers->scan.follow.registry && !timer_is_set(&f.answers->work));

        put(&(Record){ { RECORD_MACHINE, "m2" },
                       .lease = lease,
                       .machine = { .address = "10.0.0.7", .hostname = "node2" } });
        expect("node2.machine", "7");
        put(&(Record){ { RECORD_MACHINE, "m2" },
                       .lease = lease,
                       .machine = { .address = "10.0.0.7", .hostname = "other" } });
        expect("node2.machine", "");
        expect("other.machine", "7");
        tear_down();
}
END_TEST

START_TEST(test_junk_evicts_no_name_in_use) {
        char key[32];

        set_up();
        (void)join(1, true);
        expect("web", "1");
        run_ms(TABLE_USED_YIELDS_MS);
        for (int i = 0; i < 2 * ANSWER_NAMES_MAX; i++) {
                (void)snprintf(key, sizeof(key), "junk%d", i);
                ck_assert(table_use(&f.table, key));
                run_ms(4);
        }
        ck_assert_uint_eq(f.table.names.n_nodes, TABLE_EMPTY_MAX + 1);
        ck_assert(hash_map_get(&f.table.names, "web"));
        for (int i = 0; i <= TABLE_EMPTY_MAX; i++) {
                (void)snprintf(key, sizeof(key), "burst%d", i);
                (void)table_use(&f.table, key);
        }
        ck_assert(!table_use(&f.table, "one-more"));

        run_ms(2 * TABLE_EMPTY_EXPIRES_MS);
        for (int i = 0; i < 5; i++)
                settle();
        ck_assert_uint_eq(f.answers->names.n_nodes, 1);
        expect("web", "1");

        stop_resolver();
        settle();
        run_ms(ANSWERS_LINGER_US / US_PER_MS + 1000);
        ck_assert(!f.answers);
        ck_assert_int_lt(access(f.answered, F_OK), 0);
        tear_down();
}
END_TEST

START_TEST(test_names_in_use_are_limited) {
        char key[32], unit[48];

        set_up();
        for (int i = 0; i < ANSWER_NAMES_MAX; i++) {
                (void)snprintf(key, sizeof(key), "n%d", i);
                (void)snprintf(unit, sizeof(unit), "%s.service", key);
                put(&(Record){ { RECORD_ENDPOINT, "m1", unit }, .endpoint = { "10.0.0.1" } });
                expect(key, "1");
        }
        ck_assert(!table_use(&f.table, "web"));

        run_ms(TABLE_USED_YIELDS_MS);
        expect("n0", "1");
        expect("web", "");
        ck_assert(hash_map_get(&f.table.names, "n0") && !hash_map_get(&f.table.names, "n1"));
        ck_assert_uint_eq(f.answers->names.n_nodes, ANSWER_NAMES_MAX);
        tear_down();
}
END_TEST

/* Loses /run, and starts again without the store. Returns what saved_unpack() does. */
static int boot(bool is_resolver_first) {
        _cleanup_(buf_done) Buf copy = buf_make(SAVED_MAX_BYTES);
        int r;

        ck_assert_int_eq(saved_pack(f.answered, &copy), 0);
        f.answers = answers_free(f.answers);
        stop_resolver();
        ck_assert_int_eq(nftw(f.answered, remove_one, 4, FTW_DEPTH), 0);

        if (is_resolver_first)
                start_resolver();
        r = saved_unpack(f.answered, copy.data ?: "");
        start_daemon(false);
        run_ms(2 * ANSWERS_LINGER_US / US_PER_MS);
        if (!is_resolver_first)
                start_resolver();
        return r;
}

START_TEST(test_saved_answers_outlive_a_boot) {
        set_up();
        (void)join(1, true);
        (void)join(2, true);
        expect("web", "12");
        expect("node2.machine", "2");
        expect("nothing", "");
        ck_assert_uint_eq(f.n_saves, 2);

        set_down("m1");
        expect("web", "2");
        ck_assert_uint_eq(f.n_saves, 2);
        for (int i = 0; i < 2; i++) {
                ck_assert_int_eq(boot(i == 1), 2);
                expect("web", "2");
                expect("node2.machine", "2");
                expect("nothing", "?");
        }
        set_down(NULL);
        expect("web", "12");
        ck_assert_uint_eq(f.n_saves, 2);
        tear_down();
}
END_TEST

START_TEST(test_saved_answer_is_the_last_with_endpoints) {
        _cleanup_(buf_done) Buf copy = buf_make(SAVED_MAX_BYTES);
        int64_t lease;

        set_up();
        lease = join(1, true);
        expect("web", "1");
        lose(lease);
        run_ms(2 * (uint64_t)GRACE_MS);
        expect("web", "");
        ck_assert_int_eq(boot(false), 1);
        expect("web", "1");

        /* With the store, it goes again; and with the name, so does what is saved. */
        set_store(true);
        run_ms(3 * (uint64_t)TTL_MS);
        expect("web", "");
        run_ms(2 * (uint64_t)TABLE_EMPTY_EXPIRES_MS);
        for (int i = 0; i < 5; i++)
                settle();
        ck_assert_int_eq(saved_pack(f.answered, &copy), 0);
        ck_assert_uint_eq(copy.n_bytes, 0);
        ck_assert_uint_eq(f.n_saves, 2);
        tear_down();
}
END_TEST

START_TEST(test_saved_answers_are_limited) {
        _cleanup_(buf_done) Buf text = buf_make(4 * (size_t)SAVED_MAX_BYTES);

        set_up();
        for (int i = 0; i < 3; i++)
                ck_assert_int_eq(buf_printf(&text, "=n%d\n%*s\n", i, SAVED_MAX_BYTES / 3, ""), 0);
        ck_assert_int_eq(buf_append_string(&text, "=../asked/x\n=small\n10.0.0.5 - -\n=cut"), 0);
        ck_assert_int_eq(saved_unpack(f.answered, text.data), 4);
        ck_assert_int_eq(boot(false), 3);
        expect("small", "5");
        tear_down();
}
END_TEST

static void run_container(const char *unit, const char *member, int64_t lease) {
        put(&(Record){
                { RECORD_ENDPOINT, "m1", unit },
                .lease = lease,
                .endpoint = { "10.32.0.1", .networks = { (char *[]){ (char *)member }, 1 } } });
}

static bool answer_has(const char *file, const char *part) {
        _cleanup_(freep) char *text = NULL;
        char path[PATH_MAX];

        settle();
        ck_assert_int_eq(path_format(path, "%s/%s", f.answered, file), 0);
        return file_read(path, ANSWER_FILE_MAX_BYTES, &text, NULL) == 0 && strstr(text, part);
}

START_TEST(test_a_network_is_followed_while_a_unit_names_it) {
        char path[PATH_MAX];
        int64_t lease;

        set_up();
        lease = join(1, true);
        run_container("db.container", "5 a.network 10.32.160.126 db,systemd-db", lease);
        run_container("app@1.container", "5 a.network 10.32.160.125 app", lease);
        run_container("other.container", "6 b.network 10.32.192.126 db", lease);
        ck_assert_int_eq(mkdir(f.spans, 0755) ?: path_format(path, "%s/n5.net", f.spans), 0);
        ck_assert_int_eq(file_write(path, "", 0, 0644), 0);
        answers_resume(f.answers);
        ck_assert(answer_has("n5.net", "10.32.160.126 db,systemd-db a.network "));
        ck_assert(!answer_has("n5.net", "other") && !answer_has("n5.net", "web"));
        ck_assert(answers_have_elsewhere(f.answers, "app@.container"));
        ck_assert(!answers_have_elsewhere(f.answers, "other.container"));

        /* Each short name has its last containers saved. */
        rig_remove(&f.rig, "endpoint/db/m1/db.container");
        ck_assert(!answer_has("n5.net", " db,") && answer_has("n5.net.saved", "126 db,"));
        run_container("db.container", "5 a.network 10.32.160.124 db,systemd-db", lease);
        ck_assert(answer_has("n5.net.saved", "124 db,") && !answer_has("n5.net.saved", "126"));

        stop_resolver();
        settle();
        run_ms(2 * ANSWERS_LINGER_US / US_PER_MS);
        ck_assert(answer_has("n5.net", " app "));
        start_resolver();
        ck_assert_int_eq(unlink(path), 0);
        answers_resume(f.answers);
        ck_assert(!answer_has("n5.net", "") && !f.answers->spans.registry);
        tear_down();
}
END_TEST

int main(void) {
        const TTest *const tests[] = { test_retention_rule,
                                       test_withdrawal_and_single_loss,
                                       test_answers_of_retained_machines,
                                       test_answers_through_an_outage,
                                       test_own_endpoint_needs_no_store,
                                       test_evidence_ends_the_retention_after_an_outage,
                                       test_host_names,
                                       test_saved_answers_outlive_a_boot,
                                       test_saved_answer_is_the_last_with_endpoints,
                                       test_saved_answers_are_limited,
                                       test_a_network_is_followed_while_a_unit_names_it,
                                       test_junk_evicts_no_name_in_use,
                                       test_names_in_use_are_limited };

        return tests_run("answers", tests, ELEMENTSOF(tests));
}
