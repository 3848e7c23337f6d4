/* SPDX-License-Identifier: Apache-2.0 */

/* store_members(): each member is judged by its own answers. */

#include <errno.h>
#include <stdio.h>

#include "tests/unit/etcd/fixture.h"
#include "tests/unit/fault.h"

typedef enum Manner { HEALTHY, BEHIND, SILENT, SUCCESSOR, UNSTARTED, N_MANNERS } Manner;

/* A member other than the one that the link leads to. Its ID is its manner plus 1. */
typedef struct Peer {
        Manner manner;
        FakeServer *server;
        char url[64];
} Peer;

typedef struct Survey {
        StoreRequest request;
        bool has_ended;
        int status;
        char letters[N_MANNERS + 1]; /* per member: leader, current, answers, or none of these */
} Survey;

static void on_peer_request(FakeServer *server, int32_t stream, const char *path,
                            const GrpcMessage *, void *userdata) {
        Etcd__StatusResponse response = ETCD__STATUS_RESPONSE__INIT;
        Etcd__Header header = ETCD__HEADER__INIT;
        const Peer *peer = userdata;
        bool is_read = strstr(path, "Range");
        char version[] = "3.5.16";
        uint8_t bytes[64];

        if (peer->manner == SILENT || (peer->manner == BEHIND && is_read))
                return;
        header.member_id = peer->manner == SUCCESSOR ? 99 : (uint64_t)peer->manner + 1;
        response.header = &header;
        response.version = version;
        response.leader = HEALTHY + 1;
        fake_server_send(server, stream, bytes,
                         is_read ? 0 : etcd__status_response__pack(&response, bytes));
        fake_server_end(server, stream, "0", NULL);
}

static void on_surveyed(StoreRequest *request, int status, const StoreReply *reply) {
        Survey *survey = container_of(request, Survey, request);

        survey->has_ended = true;
        survey->status = status;
        for (size_t i = 0; reply && i < reply->n_members; i++) {
                const StoreMember *member = &reply->members[i];

                survey->letters[i] =
                        "-acl"[member->version ? 1 + member->is_current + member->is_leader : 0];
        }
}

static void send_list(Fixture *f, int32_t stream, Peer *peers) {
        Etcd__MemberListResponse response = ETCD__MEMBER_LIST_RESPONSE__INIT;
        Etcd__Member rows[N_MANNERS], *members[N_MANNERS];
        char *urls[N_MANNERS];

        for (size_t i = 0; i < N_MANNERS; i++) {
                uint16_t port;

                peers[i].manner = (Manner)i;
                peers[i].server = fake_server_listen(f->loop, on_peer_request, &peers[i], &port);
                (void)snprintf(peers[i].url, sizeof(peers[i].url), "http://127.0.0.1:%u",
                               (unsigned)port);
                urls[i] = peers[i].url;
                rows[i] = (Etcd__Member)ETCD__MEMBER__INIT;
                rows[i].id = i + 1;
                rows[i].n_client_urls = i != UNSTARTED;
                rows[i].client_urls = &urls[i];
                members[i] = &rows[i];
        }
        response.n_members = N_MANNERS;
        response.members = members;
        send_message(f, stream, &response.base);
        fake_server_end(f->server, stream, "0", NULL);
}

/* Starts a survey on a ready link, and returns the stream of its request for the list. */
static int32_t start_survey(Fixture *f, Survey *survey) {
        Request status = { 0 };

        ck_assert_int_eq(store_status(f->store, &status.request, US_PER_S, on_done), 0);
        turn_until(f->loop, &status.has_ended);
        f->holds_all = true;
        ck_assert_int_eq(store_members(f->store, &survey->request, 2 * US_PER_S, on_surveyed), 0);
        return wait_seen(f, 1)->stream;
}

START_TEST(test_survey_ends) {
        enum { AT_DEADLINE, CANCELLED, CLOSED, N_ENDS };

        for (int end = 0; end < N_ENDS; end++) {
                Survey survey = { 0 };
                Peer peers[N_MANNERS];
                Fixture f;

                set_up(&f, NULL);
                send_list(&f, start_survey(&f, &survey), peers);
                pass_ms(&f, 100);
                ck_assert(!survey.has_ended);
                if (end == AT_DEADLINE)
                        pass_ms(&f, 2000);
                if (end == CANCELLED)
                        store_cancel(&survey.request);
                if (end != CLOSED)
                        turn_until(f.loop, &survey.has_ended);
                ck_assert(store_is_connected(f.store));
                for (size_t i = 0; i < N_MANNERS; i++)
                        fake_server_free(peers[i].server);
                tear_down(&f);
                ck_assert_int_eq(survey.status, end == AT_DEADLINE ? 0 : -ECANCELED);
                ck_assert_str_eq(survey.letters, end == AT_DEADLINE ? "la---" : "");
        }
}
END_TEST

START_TEST(test_survey_without_a_list) {
        Survey early = { 0 }, refused = { 0 };
        Fixture f;

        set_up(&f, NULL);
        ck_assert_int_eq(store_members(f.store, &early.request, US_PER_S, on_surveyed), 0);
        turn_until(f.loop, &early.has_ended);
        ck_assert_int_eq(early.status, STORE_E_UNREACHABLE);

        fake_server_end(f.server, start_survey(&f, &refused), "14", "etcdserver: no leader");
        turn_until(f.loop, &refused.has_ended);
        ck_assert_int_eq(refused.status, STORE_E_UNREACHABLE);
        tear_down(&f);
}
END_TEST

int main(void) {
        const TTest *const tests[] = { test_survey_ends, test_survey_without_a_list };

        return tests_run("etcd survey", tests, ELEMENTSOF(tests));
}
