/* SPDX-License-Identifier: Apache-2.0 */

/* Whatever the resolver cannot know is SERVFAIL: a client would believe NXDOMAIN, and cache it. */

#include "programs/dns/resolver.h"

#include "lib/base/collections/foreach.h"
#include "programs/dns/forward.h"

/* A query that is not answered at once. */
typedef struct Query {
        Queries *queries;
        ListNode node;
        Client client;
        Question question;
        char key[ANSWER_KEY_BYTES]; /* while it waits */
        LoopTimer deadline;         /* the same */
        Forward forward;
        uint8_t bytes[];
} Query;

/* Static, so that only the pages that replies have needed take memory. */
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

/* Returns NULL, after a reply, if there is no room. */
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

static void query_free(Query *query) {
        query->queries->n--;
        list_remove(&query->node);
        timer_clear(&query->deadline);
        forward_stop(&query->forward);
        free(query);
}

static void query_fail(Query *query) {
        reply_error(&query->client, &query->question, ns_r_servfail);
        query_free(query);
}

/* Foreign names */

static void on_forwarded(Forward *forward, const uint8_t *reply, size_t n_bytes) {
        Query *query = container_of(forward, Query, forward);

        if (!reply) {
                query_fail(query);
                return;
        }
        client_reply(&query->client, reply, n_bytes);
        query_free(query);
}

static void forward_query(Resolver *resolver, const Client *client, const Question *question) {
        size_t n_duplicates = 0;
        Query *query;

        /* With a high ndots, clients ask for this before the name itself. A wildcard in that domain, or
         * a server that is down, would keep them from ours. */
        if (upstream_is_search(&resolver->upstream, question)) {
                reply_error(client, question, ns_r_nxdomain);
                return;
        }

        /* This ends a loop through a server that forwards to us. An error would make every query in
         * the loop try the next server, and so start it again. */
        FOREACH_IN_LIST (Query, other, &resolver->forwarded.list, node)
                n_duplicates += question_is_in(question, other->bytes, other->question.n_bytes);
        if (n_duplicates >= RESOLVER_DUPLICATES_MAX) {
                client_reply(client, NULL, 0);
                return;
        }

        query = query_new(&resolver->forwarded, client, question);
        if (!query)
                return;
        query->forward = (Forward){ resolver->table.loop, &resolver->upstream, &query->question,
                                    client->connection, on_forwarded };
        forward_start(&query->forward);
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
