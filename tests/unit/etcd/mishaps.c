/* SPDX-License-Identifier: Apache-2.0 */

/* mishaps [--write] FILE (tests/unit/expected.h): the member treats the first three calls of one method
 * badly, in each way that it can. A line of the file says what follows, and when (@ms):
 *
 *     call, call#2   a call of that method, and the number of its token
 *     login          a login
 *     up, down       what the store says of its connection; trouble: a reason for the log
 *     =RESULT        the end of the request or the watch */

#include <errno.h>

#include "tests/unit/etcd/fixture.h"
#include "tests/unit/expected.h"
#include "tests/unit/fault.h"

enum { BAD_CALLS = 3, TAKE_US = 8 * US_PER_S };

typedef enum Deed { END, END_SLOWLY, GARBLE, IGNORE, DROP, REFUSE_STREAM, CANCEL } Deed;

typedef struct Mishap {
        const char *name;
        Deed deed;
        const char *code, *text;
} Mishap;

static const Mishap mishaps[] = {
        { "no message", END, "0" },
        { "garbled", GARBLE, "0" },
        { "no leader", END, "14", "etcdserver: no leader" },
        { "no leader, slowly", END_SLOWLY, "14", "etcdserver: no leader" },
        { "not capable", END, "9", "etcdserver: not capable" },
        { "busy", END, "8", "etcdserver: too many requests" },
        { "deadline", END, "2", "context deadline exceeded" },
        { "forbidden", END, "7", "etcdserver: permission denied" },
        { "bad token", END, "16", "etcdserver: invalid auth token" },
        { "bad token, slowly", END_SLOWLY, "16", "etcdserver: invalid auth token" },
        { "silence", IGNORE },
        { "connection lost", DROP },
        { "stream refused", REFUSE_STREAM },
        { "cancelled, then refused", CANCEL, "16", "etcdserver: invalid auth token" },
};

/* One method with one mishap. */
typedef struct Take {
        const char *method;
        const Mishap *mishap;
        Buf *out;
        Fixture f;
        StoreListener listener;
        Request request;
        Watch watch;
        unsigned n_calls;
        size_t n_served;
        uint64_t start_us, said_us;
} Take;

static void say(Take *take, const char *word) {
        if (take->f.env.now_us > take->said_us)
                (void)buf_printf(take->out, " @%u",
                                 (unsigned)((take->f.env.now_us - take->start_us) / US_PER_MS));
        take->said_us = take->f.env.now_us;
        (void)buf_printf(take->out, " %s", word);
}

static void on_connection(StoreListener *listener, bool is_connected, const char *) {
        say(container_of(listener, Take, listener), is_connected ? "up" : "down");
}

static void on_trouble(StoreListener *listener, const char *) {
        say(container_of(listener, Take, listener), "trouble");
}

static void say_results(Take *take) {
        static const char *const results[_STORE_E_MAX] = {
                "=OK", [STORE_E_UNREACHABLE] = "=UNREACHABLE", [STORE_E_UNKNOWN] = "=UNKNOWN",
                [STORE_E_NO_LEASE] = "=NO_LEASE", [STORE_E_DENIED] = "=DENIED"
        };

        if (take->request.has_ended)
                say(take, take->request.status == -ECANCELED ? "=CANCELED"
                                                             : results[take->request.status]);
        if (take->watch.was_told)
                say(take, take->watch.last.kind == STORE_WATCH_DENIED ? "=DENIED" : "=OK");
        take->request.has_ended = take->watch.was_told = false;
}

static void serve_well(Fixture *f, const Seen *seen) {
        if (streq(seen->method, "Authenticate"))
                answer_login(f, seen->stream);
        else if (seen->watch) {
                send_created(f, seen->stream, 1);
                send_events(f, seen->stream, 1, false, (int64_t[]){ 5, 0 }, 1);
        } else if (strstr(seen->method, "Lease"))
                answer_keep_alive(f, seen->stream, 7, 15); /* a grant has the same fields */
        else
                fake_server_send(f->server, seen->stream, "", 0);

        if (!seen->watch && !seen->lease && !streq(seen->method, "Authenticate"))
                fake_server_end(f->server, seen->stream, "0", NULL);
}

static void serve_badly(Take *take, const Seen *seen) {
        const Mishap *mishap = take->mishap;
        FakeServer *server = take->f.server;

        if (mishap->deed == END_SLOWLY)
                take->f.env.now_us += 1100 * US_PER_MS;
        else if (mishap->deed == GARBLE)
                fake_server_send(server, seen->stream, "\x0a\x7f", 2);
        else if (mishap->deed == DROP)
                fake_server_drop(server);
        else if (mishap->deed == REFUSE_STREAM)
                fake_server_reset(server, seen->stream, 7); /* REFUSED_STREAM of RFC 9113 */
        else if (mishap->deed == CANCEL) {
                store_cancel(&take->request.request);
                store_watch_stop(&take->watch.watch);
        }
        if (mishap->code)
                fake_server_end(server, seen->stream, mishap->code, mishap->text);
}

static void serve(Take *take, const Seen *seen) {
        bool is_subject = streq(seen->method, take->method);

        if (seen->watch && seen->watch->request_case != ETCD__WATCH_REQUEST__REQUEST_CREATE)
                return;
        if (is_subject || streq(seen->method, "Authenticate")) {
                say(take, is_subject ? "call" : "login");
                if (seen->token[0])
                        (void)buf_printf(take->out, "#%s", seen->token + strlen("token"));
        }
        if (is_subject && take->n_calls++ < BAD_CALLS)
                serve_badly(take, seen);
        else
                serve_well(&take->f, seen);
}

/* The calls that make a connection are played with a write that waits for it. */
static void begin(Take *take) {
        StoreRequest *request = &take->request.request;
        Fixture *f = &take->f;

        if (streq(take->method, "Watch"))
                start_watch(f, &take->watch, "k", 1);
        else if (streq(take->method, "Range"))
                start_range(f, &take->request);
        else if (streq(take->method, "LeaseKeepAlive"))
                start_keep_alive(f, &take->request, 7);
        else if (streq(take->method, "LeaseGrant"))
                ck_assert_int_eq(
                        store_lease_grant(f->store, request, 15, STORE_CALL_TIMEOUT_US, on_done),
                        0);
        else if (streq(take->method, "LeaseRevoke"))
                ck_assert_int_eq(
                        store_lease_revoke(f->store, request, 7, STORE_CALL_TIMEOUT_US, on_done),
                        0);
        else if (streq(take->method, "LeaseTimeToLive"))
                ck_assert_int_eq(
                        store_lease_query(f->store, request, 7, STORE_CALL_TIMEOUT_US, on_done), 0);
        else
                start_put(f, &take->request);
}

static void play_take(Take *take, const char *user) {
        Fixture *f = &take->f;

        set_up(f, user);
        f->holds_all = f->holds_logins = true;
        take->start_us = take->said_us = f->env.now_us;
        take->listener.on_trouble = on_trouble;
        store_listen(f->store, &take->listener, on_connection);
        begin(take);
        while (f->env.now_us < take->start_us + TAKE_US) {
                turn_until_idle(f->loop);
                say_results(take);
                if (take->n_served < f->n_seen)
                        serve(take, &f->seen[take->n_served++]);
                else {
                        ck_assert_uint_gt(loop_next_due_us(f->loop), f->env.now_us);
                        f->env.now_us = loop_next_due_us(f->loop);
                }
        }
        f->env.now_us = take->start_us + TAKE_US;
        ck_assert_uint_eq(take->request.n_ends, !streq(take->method, "Watch"));
        store_unlisten(&take->listener);
        tear_down(f);
}

static void play(Buf *out) {
        static const struct {
                const char *method, *user;
        } scenes[] = {
                { "Status" },         { "MemberList" },          { "Authenticate", "u" },
                { "Range" },          { "Range", "u" },          { "Txn", "u" },
                { "LeaseGrant" },     { "LeaseRevoke" },         { "LeaseTimeToLive" },
                { "LeaseKeepAlive" }, { "LeaseKeepAlive", "u" }, { "Watch" },
                { "Watch", "u" },
        };

        for (size_t i = 0; i < ELEMENTSOF(scenes); i++) {
                (void)buf_printf(out, "%s%s\n", scenes[i].method,
                                 scenes[i].user ? ", with a user" : "");
                for (size_t k = 0; k < ELEMENTSOF(mishaps); k++) {
                        (void)buf_printf(out, "  %s:", mishaps[k].name);
                        play_take(&(Take){ scenes[i].method, &mishaps[k], out }, scenes[i].user);
                        (void)buf_append_string(out, "\n");
                }
        }
}

int main(int argc, char **argv) {
        return expected_main(argc, argv, "etcd mishaps", play);
}
