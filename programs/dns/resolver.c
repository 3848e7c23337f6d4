/* SPDX-License-Identifier: Apache-2.0 */

/* If the resolver does not know an answer, it replies SERVFAIL: clients would cache an NXDOMAIN.
 *
 * Names outside fleet.internal go to the host's name servers, one after the other, by the client's
 * protocol. Each attempt has a random ID, and a new socket to which the kernel gives a random port.
 *
 * If a server fails, refuses or is silent, the next is asked; a slow one may still answer after that.
 * An error is passed to the client only if no other reply can come.
 *
 * The order never changes, since the first server may know names that the others do not. A server that
 * was silent is still asked first, but for a while the next is asked almost at once. */

#include "programs/dns/resolver.h"

#include <arpa/nameser_compat.h>
#include <sys/socket.h>
#include <unistd.h>

#include "lib/base/collections/foreach.h"
#include "lib/base/system/file.h"
#include "machine/span.h"
#include "programs/dns/frame.h"
#include "programs/dns/span.h"

/* The longest wait before the next server is asked. */
constexpr uint64_t STEP_MAX_US = 1500 * US_PER_MS;
constexpr uint64_t SILENT_STEP_US = 100 * US_PER_MS;
constexpr uint64_t SILENT_US = 10 * US_PER_S;
/* The shortest wait after the last server was asked. */
constexpr uint64_t LAST_MIN_US = 5 * US_PER_S;

typedef struct Query Query;

typedef struct Attempt {
        Query *query;
        uint16_t id;
        Frame frame; /* the query; with TCP, then the reply */
        LoopIo io;   /* owns its descriptor while it is watching */
} Attempt;

/* A query that is not answered at once. */
struct Query {
        Queries *queries;
        ListNode node;
        Client client;
        Question question;
        LoopTimer deadline;
        char key[ANSWER_KEY_BYTES]; /* the name's key, if the query waits for fleetd */
        Upstream *upstream; /* borrowed; from here to `n_asked`: only for a forwarded query */
        Loop *loop;
        UpstreamServers servers;
        Attempt attempts[UPSTREAM_SERVERS_MAX];
        size_t n_asked;
        uint8_t bytes[];
};

/* Static, so that only the pages that replies have touched use memory. */
static uint8_t reply_bytes[MESSAGE_MAX_BYTES];

static void reply_error(const Client *client, const Question *question, ns_rcode code) {
        Reply reply = reply_begin(question, client->connection, reply_bytes);

        client_reply(client, reply_bytes, reply_end(&reply, code, false));
}

static void reply_zone(const Client *client, const Question *question, const ZoneName *asked,
                       TableName *name) {
        Reply reply = reply_begin(question, client->connection, reply_bytes);

        client_reply(client, reply_bytes,
                     zone_reply(&reply, asked, name ? &name->answer : NULL,
                                name ? &name->rotation : NULL));
}

/* If there is no room for the query, replies SERVFAIL and returns NULL. */
static Query *query_new(Queries *queries, const Client *client, const Question *question) {
        Query *query = queries->n < RESOLVER_QUERIES_MAX
                               ? calloc(1, sizeof(*query) + question->n_bytes)
                               : NULL;

        if (!query) {
                reply_error(client, question, ns_r_servfail);
                return NULL;
        }
        query->queries = queries;
        query->client = *client;
        query->question = *question;
        query->question.bytes = memcpy(query->bytes, question->bytes, question->n_bytes);
        list_append(&queries->list, &query->node);
        queries->n++;
        return query;
}

static void attempt_stop(Attempt *attempt) {
        const int fd = attempt->io.event ? attempt->io.fd : -1;

        loop_io_stop(&attempt->io);
        fd_closep(&fd);
        frame_done(&attempt->frame);
}

static void query_free(Query *query) {
        query->queries->n--;
        list_remove(&query->node);
        timer_clear(&query->deadline);
        for (size_t i = 0; i < query->n_asked; i++)
                attempt_stop(&query->attempts[i]);
        free(query);
}

static void query_fail(Query *query) {
        reply_error(&query->client, &query->question, ns_r_servfail);
        query_free(query);
}

/* Foreign names */

static bool is_last(const Query *query) {
        return query->n_asked == query->servers.n_items;
}

/* Counts the servers that were asked and may still reply. */
static size_t count_awaited(const Query *query) {
        size_t n = 0;

        for (size_t i = 0; i < query->n_asked; i++)
                n += query->attempts[i].io.event != NULL;
        return n;
}

/* Takes over the descriptor, and closes it on failure. */
static int watch(Attempt *attempt, int fd, unsigned events) {
        const int r = loop_io_watch(attempt->query->loop, &attempt->io, fd, events);

        if (r < 0)
                (void)close(fd);
        return r;
}

static int ask(Attempt *attempt, const Address *server) {
        const Query *query = attempt->query;
        const int type = query->client.connection ? SOCK_STREAM : SOCK_DGRAM;
        Frame *frame = &attempt->frame;
        int fd, r;

        r = frame_set(frame, query->question.bytes, query->question.n_bytes);
        if (r < 0)
                return r;
        env_random_bytes(loop_env(query->loop), &attempt->id, sizeof(attempt->id));
        ns_put16(attempt->id, frame->message);

        fd = socket(server->any.sa_family, type | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
        if (fd < 0)
                return -errno;
        r = watch(attempt, fd, query->client.connection ? LOOP_WRITE : LOOP_READ);
        if (r < 0)
                return r;
        if (connect(fd, &server->any, address_size(server)) < 0 && errno != EINPROGRESS)
                return -errno;
        if (type == SOCK_DGRAM && send(fd, frame->message, frame->n_bytes, 0) < 0)
                return -errno;
        return 0;
}

/* Returns the entry of Upstream.silent_until_us for the server that was asked most recently. */
static uint64_t *silent_until_us(const Query *query) {
        return &query->upstream->silent_until_us[query->n_asked - 1];
}

/* How long to wait for the latest server, so that all servers are asked before the client gives up. */
static uint64_t wait_us(const Query *query) {
        const uint64_t timeout_us = (uint64_t)query->servers.timeout_s * US_PER_S;
        const uint64_t share_us = timeout_us / (query->servers.n_items ?: 1);

        if (is_last(query))
                return timeout_us > LAST_MIN_US ? timeout_us : LAST_MIN_US;
        if (loop_now_us(query->loop) < *silent_until_us(query))
                return SILENT_STEP_US;
        return share_us < STEP_MAX_US ? share_us : STEP_MAX_US;
}

static void ask_next(Query *query) {
        if (!is_last(query)) {
                for (int r = -1; r < 0 && !is_last(query); query->n_asked++) {
                        Attempt *attempt = &query->attempts[query->n_asked];

                        r = ask(attempt, &query->servers.items[query->n_asked]);
                        if (r < 0)
                                attempt_stop(attempt);
                }
                timer_set_in(query->loop, &query->deadline, wait_us(query));
        }
        if (count_awaited(query) == 0)
                query_fail(query);
}

static void attempt_fail(Attempt *attempt) {
        attempt_stop(attempt);
        ask_next(attempt->query);
}

static void on_silence(LoopTimer *timer) {
        Query *query = container_of(timer, Query, deadline);
        const uint64_t now_us = loop_now_us(query->loop);

        if (is_last(query)) {
                query_fail(query);
                return;
        }
        if (query->n_asked > 0 && now_us >= *silent_until_us(query))
                *silent_until_us(query) = now_us + SILENT_US;
        ask_next(query);
}

/* Returns false if the message is not a reply to this attempt. */
static bool take_reply(Attempt *attempt, uint8_t *reply, size_t n_bytes) {
        Query *query = attempt->query;
        HEADER header;

        if (!question_is_answered_by(&query->question, attempt->id, reply, n_bytes))
                return false;

        query->upstream->silent_until_us[attempt - query->attempts] = 0;
        memcpy(&header, reply, sizeof(header));
        if ((!is_last(query) || count_awaited(query) > 1) &&
            (header.rcode == ns_r_servfail || header.rcode == ns_r_refused ||
             header.rcode == ns_r_notimpl)) {
                attempt_fail(attempt);
                return true;
        }

        memcpy(reply, query->question.bytes, NS_INT16SZ);
        if (header.qdcount != 0)
                memcpy(reply + MESSAGE_NAME_AT, query->question.bytes + MESSAGE_NAME_AT,
                       query->question.n_name_bytes);
        client_reply(&query->client, reply, n_bytes);
        query_free(query);
        return true;
}

static void on_datagram(LoopIo *io) {
        Attempt *attempt = container_of(io, Attempt, io);
        static uint8_t reply[MESSAGE_MAX_BYTES];
        const ssize_t n = recv(io->fd, reply, sizeof(reply), 0);

        if (n >= 0)
                (void)take_reply(attempt, reply, (size_t)n);
        else if (errno != EAGAIN && errno != EINTR)
                attempt_fail(attempt);
}

static void on_stream(LoopIo *io) {
        Attempt *attempt = container_of(io, Attempt, io);
        Frame *frame = &attempt->frame;
        int r;

        if (io->ready & LOOP_WRITE) {
                r = frame_write(frame, io->fd);
                if (r > 0) {
                        frame_done(frame);
                        r = watch(attempt, io->fd, LOOP_READ);
                }
        } else {
                r = frame_read(frame, io->fd, MESSAGE_MAX_BYTES);
                if (r > 0 && !take_reply(attempt, frame->message, frame->n_bytes))
                        r = -EBADMSG;
        }
        if (r < 0)
                attempt_fail(attempt);
}

static void forward_query(Resolver *resolver, const Client *client, const Question *question) {
        size_t n_duplicates = 0;
        Query *query;

        /* With a high ndots, clients first try our names with a search domain appended. Deny those: a
         * wildcard in that domain, or a dead server, would keep clients from the real name. */
        if (upstream_is_search(&resolver->upstream, question)) {
                reply_error(client, question, ns_r_nxdomain);
                return;
        }

        /* Drop a query that keeps coming back, to end a loop through a server that forwards to us. An
         * error reply would make every query in the loop try the next server, and loop again. */
        FOREACH_IN_LIST (Query, other, &resolver->forwarded.list, node)
                n_duplicates += question_is_in(question, other->bytes, other->question.n_bytes);
        if (n_duplicates >= RESOLVER_DUPLICATES_MAX) {
                client_reply(client, NULL, 0);
                return;
        }

        query = query_new(&resolver->forwarded, client, question);
        if (!query)
                return;
        query->upstream = &resolver->upstream;
        query->loop = resolver->table.loop;
        query->servers = upstream_servers(query->upstream);
        for (size_t i = 0; i < query->servers.n_items; i++)
                query->attempts[i] = (Attempt){ query, .io.fn = client->connection ? on_stream
                                                                                   : on_datagram };
        query->deadline.fn = on_silence;
        timer_set_in(query->loop, &query->deadline, 0);
}

/* Our names */

static void on_deadline(LoopTimer *timer) {
        query_fail(container_of(timer, Query, deadline));
}

static void on_answer(Table *table, TableName *name) {
        Resolver *resolver = container_of(table, Resolver, table);

        FOREACH_IN_LIST_SAFE (Query, query, &resolver->waiting.list, node) {
                ZoneName asked;

                if (!streq(query->key, name->key))
                        continue;
                zone_name_parse(&query->question, &asked);
                reply_zone(&query->client, &query->question, &asked, name);
                query_free(query);
        }
}

static void answer_query(Resolver *resolver, const Client *client, const Question *question,
                         const ZoneName *asked) {
        TableName *name = *asked->key ? table_use(&resolver->table, asked->key) : NULL;
        Query *query;

        if (!*asked->key || (name && name->answer.text)) {
                reply_zone(client, question, asked, name);
                return;
        }
        if (!name) {
                reply_error(client, question, ns_r_servfail);
                return;
        }

        query = query_new(&resolver->waiting, client, question);
        if (!query)
                return;
        memcpy(query->key, asked->key, sizeof(query->key));
        query->deadline.fn = on_deadline;
        timer_set_in(resolver->table.loop, &query->deadline, RESOLVER_WAIT_US);
}

static bool reply_span(const Client *client, const Question *question) {
        Reply reply = reply_begin(question, client->connection, reply_bytes);
        const size_t n_bytes = span_reply(SPAN_DIRECTORY, client, &reply);

        if (n_bytes > 0)
                client_reply(client, reply_bytes, n_bytes);
        return n_bytes > 0;
}

static void on_query(Clients *clients, const Client *client, const uint8_t *bytes, size_t n_bytes) {
        Resolver *resolver = container_of(clients, Resolver, clients);
        Question question;
        ZoneName asked;

        if (!question_parse(bytes, n_bytes, &question)) {
                client_reply(client, NULL, 0);
                return;
        }
        if (question.error != ns_r_noerror) {
                reply_error(client, &question, question.error);
                return;
        }

        if (reply_span(client, &question))
                return;
        zone_name_parse(&question, &asked);
        if (asked.form == ZONE_FOREIGN)
                forward_query(resolver, client, &question);
        else
                answer_query(resolver, client, &question, &asked);
}

void resolver_start(Resolver *resolver, Loop *loop, const char *asked_directory,
                    const char *answers_directory, const char *resolv_conf) {
        *resolver = (Resolver){ .clients = { loop, on_query },
                                .table = { loop, asked_directory, answers_directory, on_answer },
                                .upstream.path = resolv_conf };
        table_start(&resolver->table);
}

int resolver_listen(Resolver *resolver, int fd) {
        AddressList *own = &resolver->upstream.own;
        const int r = clients_listen(&resolver->clients, fd, &own->items[own->n_items]);

        own->n_items += r == 0;
        return r;
}

void resolver_done(Resolver *resolver) {
        FOREACH_IN_LIST_SAFE (Query, query, &resolver->waiting.list, node)
                query_fail(query);
        FOREACH_IN_LIST_SAFE (Query, query, &resolver->forwarded.list, node)
                query_fail(query);
        clients_done(&resolver->clients);
        upstream_done(&resolver->upstream);
        table_done(&resolver->table);
}
