/* SPDX-License-Identifier: Apache-2.0 */

/* Answers that etcd rarely gives, or never should; and a lack of memory. */

#include <errno.h>

#include "lib/etcd/private.h"
#include "tests/unit/etcd/fixture.h"
#include "tests/unit/fault.h"

static void answer(Fixture *f, size_t n, const ProtobufCMessage *message) {
        send_message(f, wait_seen(f, n)->stream, message);
        fake_server_end(f->server, f->seen[n - 1].stream, "0", NULL);
        pass_ms(f, 0);
}

/* A token becomes a header, so it has at most 4,096 printable characters. */
START_TEST(test_usable_tokens) {
        static const struct {
                size_t n;
                char last;
                bool is_usable;
        } rows[] = {
                { 1, '!', true },  { 4096, '~', true }, { 4097, 'a', false }, { 1, '\0', false },
                { 3, ' ', false }, { 3, '\n', false },  { 3, '\x7f', false },
        };

        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                Etcd__AuthenticateResponse response = ETCD__AUTHENTICATE_RESPONSE__INIT;
                char token[4100] = "";
                Request put;
                Fixture f;

                response.token = memset(token, 'a', rows[i].n);
                token[rows[i].n - 1] = rows[i].last;
                set_up(&f, "u");
                f.holds_logins = true;
                start_put(&f, &put);
                answer(&f, 1, &response.base);
                ck_assert_int_eq(store_is_connected(f.store), rows[i].is_usable);
                ck_assert(!put.has_ended);
                tear_down(&f);
        }
}
END_TEST

/* A lease in its last second still exists. */
START_TEST(test_time_that_a_lease_has_left) {
        static const struct {
                int64_t left_s, ttl_s;
                int status;
        } rows[] = {
                { 9, 15, 0 },
                { 0, 15, 0 },
                { -1, 15, STORE_E_NO_LEASE },
                { 0, 0, STORE_E_NO_LEASE },
                { INT64_MAX, 15, STORE_E_UNREACHABLE },
        };
        Fixture f;

        set_up(&f, NULL);
        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                Etcd__LeaseTimeToLiveResponse response = ETCD__LEASE_TIME_TO_LIVE_RESPONSE__INIT;
                Request look = { 0 };

                response.ttl = rows[i].left_s;
                response.granted_ttl = rows[i].ttl_s;
                ck_assert_int_eq(store_lease_query(f.store, &look.request, 7, US_PER_S, on_done),
                                 0);
                answer(&f, i + 1, &response.base);
                turn_until(f.loop, &look.has_ended);
                ck_assert_int_eq(look.status, rows[i].status);
                ck_assert_int_eq(look.reply.lease_left_s, look.status == 0 ? rows[i].left_s : 0);
        }
        tear_down(&f);
}
END_TEST

START_TEST(test_renewal_that_nobody_asked_for) {
        Request keep;
        Fixture f;

        set_up(&f, NULL);
        start_keep_alive(&f, &keep, 7);
        for (int i = 0; i < 2; i++)
                answer_keep_alive(&f, wait_seen(&f, 1)->stream, 7, 1);
        pass_ms(&f, 0);
        ck_assert(keep.n_ends == 1 && keep.status == 0 && !store_is_connected(f.store));
        tear_down(&f);
}
END_TEST

/* The message of an attempt that failed is no answer to the next. */
START_TEST(test_answer_of_a_failed_attempt) {
        Request range;
        Fixture f;

        set_up(&f, NULL);
        start_range(&f, &range);
        fake_server_send(f.server, wait_seen(&f, 1)->stream, "", 0);
        fake_server_end(f.server, f.seen[0].stream, "14", NULL);
        pass_backoff(&f);
        fake_server_end(f.server, wait_seen(&f, 2)->stream, "0", NULL);
        turn_until(f.loop, &range.has_ended);
        ck_assert_int_eq(range.status, STORE_E_UNREACHABLE);
        tear_down(&f);
}
END_TEST

/* A member whose peers reach it over the loopback may still tell an address for clients. */
START_TEST(test_address_for_clients) {
        Etcd__MemberListResponse response = ETCD__MEMBER_LIST_RESPONSE__INIT;
        Etcd__StatusResponse status = ETCD__STATUS_RESPONSE__INIT;
        char *urls[] = { (char *)"http://127.0.0.1:2380", (char *)"http://192.0.2.1/" };
        Etcd__Member member = ETCD__MEMBER__INIT;
        Request put;
        Fixture f;

        member.peer_urls = member.client_urls = urls;
        member.n_peer_urls = response.n_members = 1;
        member.n_client_urls = 2;
        response.members = (Etcd__Member *[]){ &member };
        set_up(&f, "u");
        f.holds_all = true;
        start_put(&f, &put);
        answer(&f, 1, &status.base);
        answer(&f, 2, &response.base);
        ck_assert_str_eq(store_address(f.store), "192.0.2.1");

        /* A new token is no reason to ask again. */
        fake_server_end(f.server, wait_seen(&f, 3)->stream, "16", NULL);
        ck_assert_str_eq(wait_seen(&f, 4)->method, "Txn");
        tear_down(&f);
}
END_TEST

typedef struct Log {
        StoreListener listener;
        unsigned n_troubles;
} Log;

static void count_trouble(StoreListener *listener, const char *why) {
        ck_assert_ptr_nonnull(strstr(why, "it denies user \"u\" access: no"));
        container_of(listener, Log, listener)->n_troubles++;
}

static void on_connection(StoreListener *, bool, const char *detail) {
        ck_assert_ptr_nonnull(strstr(detail, "http://127.0.0.1:"));
}

START_TEST(test_denial_is_logged_once_per_connection) {
        Log log = { .listener.on_trouble = count_trouble };
        Request put;
        Fixture f;

        set_up(&f, "u");
        store_listen(f.store, &log.listener, on_connection);
        for (size_t n = 1; n <= 4; n++) {
                start_put(&f, &put);
                fake_server_end(f.server, wait_seen(&f, n)->stream, "7", "no");
                turn_until(f.loop, &put.has_ended);
                ck_assert_uint_eq(log.n_troubles, (n + 1) / 2);
                if (n == 2)
                        fake_server_drop(f.server);
                pass_ms(&f, 400);
        }
        store_unlisten(&log.listener);
        tear_down(&f);
}
END_TEST

static int32_t set_up_watch(Fixture *f, Watch *w) {
        set_up(f, NULL);
        start_watch(f, w, "k", 1);
        send_created(f, wait_seen(f, 1)->stream, 1);
        return f->seen[0].stream;
}

START_TEST(test_watch_ended_without_a_reason) {
        Etcd__WatchResponse response = ETCD__WATCH_RESPONSE__INIT;
        Fixture f;
        Watch w;

        response.watch_id = 1;
        response.canceled = true;
        send_message(&f, set_up_watch(&f, &w), &response.base);
        pass_ms(&f, 400);
        ck_assert(!w.was_told);
        ck_assert_int_eq(wait_seen(&f, 2)->watch->create->start_revision, 1);
        tear_down(&f);
}
END_TEST

/* The refusal of a watch that was stopped meanwhile does not hit the next. A refused stream ends all. */
START_TEST(test_refusal_of_a_stopped_watch) {
        Etcd__WatchResponse refusal = ETCD__WATCH_RESPONSE__INIT;
        Watch on, stopped, next;
        Fixture f;
        int32_t stream = set_up_watch(&f, &on);

        refusal.watch_id = -1;
        refusal.created = refusal.canceled = true;
        start_watch(&f, &stopped, "l", 1);
        start_watch(&f, &next, "m", 1);
        store_watch_stop(&stopped.watch);
        send_events(&f, stream, 2, false, (int64_t[]){ 4, 0 }, 1);
        send_message(&f, stream, &refusal.base);
        pass_ms(&f, 0);
        ck_assert_uint_eq(on.n_reports + stopped.n_reports + next.n_reports, 0);

        fake_server_end(f.server, stream, "7", NULL);
        turn_until(f.loop, &next.was_told);
        ck_assert(on.last.kind == STORE_WATCH_DENIED && next.last.kind == STORE_WATCH_DENIED);
        tear_down(&f);
}
END_TEST

/* Events behind a message that could not be taken must not move the watch past the lost ones. */
START_TEST(test_no_gap_after_an_unreadable_message) {
        Fixture f;
        Watch w;
        int32_t stream = set_up_watch(&f, &w);

        fake_server_send(f.server, stream, "\x5a\x7f", 2);
        send_events(&f, stream, 1, false, (int64_t[]){ 9, 0 }, 1);
        pass_backoff(&f);
        ck_assert_int_eq(wait_seen(&f, 2)->watch->create->start_revision, 1);
        tear_down(&f);
}
END_TEST

/* A revision too large to hold counts as a compaction. etcd has not ended this watch, so we must. */
START_TEST(test_revision_beyond_all_limits) {
        Fixture f;
        Watch w;
        int32_t stream = set_up_watch(&f, &w);

        for (int i = 0; i < 256; i++) {
                send_events(&f, stream, 1, true, (int64_t[]){ 5, 0 }, GRPC_MESSAGE_MAX_BYTES / 256);
                turn_until_idle(f.loop);
        }
        turn_until(f.loop, &w.was_told);
        ck_assert_int_eq(w.last.kind, STORE_WATCH_COMPACTED);
        ck_assert_int_eq(w.last.revision, 5);
        ck_assert_int_eq(wait_seen(&f, 2)->watch->cancel->watch_id, 1);
        tear_down(&f);
}
END_TEST

/* A revision that is merely large is reported whole, and leaves nothing that would split the next. */
START_TEST(test_large_revision_stays_whole) {
        Fixture f;
        Watch w;
        int32_t stream = set_up_watch(&f, &w);

        send_events(&f, stream, 1, true, (int64_t[]){ 5, 5, 0 }, ETCD_FRAGMENTS_FLUSH_BYTES / 2);
        send_events(&f, stream, 1, false, (int64_t[]){ 5, 0 }, ETCD_FRAGMENTS_FLUSH_BYTES - 50000);
        turn_until(f.loop, &w.was_told);
        ck_assert(w.n_reports == 1 && w.n_events == 3);

        w.was_told = false;
        send_events(&f, stream, 1, true, (int64_t[]){ 6, 7, 0 }, 50000);
        send_events(&f, stream, 1, false, (int64_t[]){ 7, 0 }, 1);
        turn_until(f.loop, &w.was_told);
        ck_assert(w.n_reports == 2 && w.n_events == 6);
        tear_down(&f);
}
END_TEST

/* A progress notification between the fragments of a revision is not the last of them. */
START_TEST(test_progress_between_fragments) {
        Fixture f;
        Watch w;
        int32_t stream = set_up_watch(&f, &w);

        send_events(&f, stream, 1, true, (int64_t[]){ 5, 0 }, 1);
        send_events(&f, stream, 1, false, (int64_t[]){ 0 }, 1);
        send_events(&f, stream, 1, false, (int64_t[]){ 5, 0 }, 1);
        turn_until(f.loop, &w.was_told);
        ck_assert_uint_eq(w.n_events, 2);
        tear_down(&f);
}
END_TEST

/* A proxy that turns a login away says nothing about the password. */
START_TEST(test_login_refused_by_a_proxy) {
        Request put;
        Fixture f;

        set_up(&f, "u");
        f.holds_logins = true;
        start_put(&f, &put);
        fake_server_end_http(f.server, wait_seen(&f, 1)->stream, "403");
        pass_ms(&f, 0);
        ck_assert(!put.has_ended);
        tear_down(&f);
}
END_TEST

/* A request that cannot be made for lack of memory leaves nothing behind, and never ends. */
START_TEST(test_request_without_memory) {
        for (size_t n = 0; n < 2; n++) {
                Request range = { 0 };
                Fixture f;
                int r;

                set_up(&f, NULL);
                fault_arm(n);
                r = store_range(f.store, &range.request, &(StoreRange){ .key = store_bytes("k") },
                                US_PER_S, on_done);
                ck_assert(fault_disarm() && r == -ENOMEM);
                tear_down(&f);
                ck_assert_uint_eq(range.n_ends, 0);
        }
}
END_TEST

/* A watch that was accepted reaches etcd, even if there was no memory to send it at first. */
START_TEST(test_watch_without_memory) {
        bool is_accepted = false;

        /* Whether the list of watches must grow first depends on the allocator. */
        for (size_t n = 0; !is_accepted; n++) {
                StoreWatch late = { 0 };
                Fixture f;
                Watch w;
                int r;

                (void)set_up_watch(&f, &w);
                fault_arm(n);
                r = store_watch_start(f.store, &late, store_bytes("ab"), store_bytes("c"), 1,
                                      w.watch.fn);
                ck_assert(fault_disarm() && (r == 0 || r == -ENOMEM));
                pass_ms(&f, 400);
                is_accepted = r == 0;
                if (is_accepted) {
                        ck_assert_mem_eq(wait_seen(&f, 3)->watch->create->key.data, "ab", 2);
                        ck_assert_mem_eq(f.seen[2].watch->create->range_end.data, "c", 1);
                }
                tear_down(&f);
        }
}
END_TEST

int main(void) {
        const TTest *const tests[] = {
                test_usable_tokens,
                test_time_that_a_lease_has_left,
                test_renewal_that_nobody_asked_for,
                test_answer_of_a_failed_attempt,
                test_address_for_clients,
                test_denial_is_logged_once_per_connection,
                test_watch_ended_without_a_reason,
                test_refusal_of_a_stopped_watch,
                test_no_gap_after_an_unreadable_message,
                test_revision_beyond_all_limits,
                test_large_revision_stays_whole,
                test_progress_between_fragments,
                test_login_refused_by_a_proxy,
                test_request_without_memory,
                test_watch_without_memory,
        };

        return tests_run("etcd answers", tests, ELEMENTSOF(tests));
}
