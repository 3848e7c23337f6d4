/* SPDX-License-Identifier: Apache-2.0 */

/* The course of a story: for a minute or so the clients make requests while the network, the server
 * and the clients themselves are in trouble. Then all trouble ends. A little later every request
 * must succeed again, every watch must be up to date, and nothing may be left behind. */

#include "tests/contract/wire/story.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "lib/etcd/client.h"
#include "tests/contract/serve-inside.h"

enum {
        TROUBLE_S = 60,
        STEP_MAX_MS = 300,
        PAUSE_MAX_MS = 40000, /* the server gives up a watch that is stuck for half a minute */
        LARGE_ONE_IN = 8,     /* stories */
        CALM_S = 17, /* a silent connection is noticed after 13 s; all leases end meanwhile */
        GONE_S = 30, /* until the server has heard of every client that is gone */
        ENDPOINTS_MAX = 3,
};

/* ---- telling */

unsigned story_draw(Story *story, unsigned bound) {
        return (unsigned)env_random_below(&story->env.env, bound);
}

bool story_happens(Story *story, unsigned percent) {
        return story_draw(story, 100) < percent;
}

static void __attribute__((format(printf, 2, 0)))
story_tell(Story *story, const char *format, va_list arguments) {
        char line[512];

        (void)vsnprintf(line, sizeof(line), format, arguments);
        for (const char *c = line; *c; c++)
                story->digest = (story->digest ^ (uint8_t)*c) * UINT64_C(0x100000001b3);
        story->digest ^= story->env.now_us;
        if (story->options.is_traced)
                (void)printf("%10.3f s  %s\n", (double)story->env.now_us / US_PER_S, line);
}

void story_say(Story *story, const char *format, ...) {
        va_list arguments;

        va_start(arguments, format);
        story_tell(story, format, arguments);
        va_end(arguments);
}

void story_break(Story *story, const char *format, ...) {
        char what[512];
        va_list arguments;

        va_start(arguments, format);
        (void)vsnprintf(what, sizeof(what), format, arguments);
        va_end(arguments);
        if (!story->is_broken || story->options.is_traced)
                (void)printf("seed %llu, %.3f s: %s\n", (unsigned long long)story->options.seed,
                             (double)story->env.now_us / US_PER_S, what);
        story->is_broken = true;
}

static void story_on_fault(Wire *wire, const char *what, unsigned connection) {
        story_say(container_of(wire, Story, wire), "connection %u %s", connection, what);
}

static int story_on_connection(Wire *wire, int fd) {
        return server_accept(&container_of(wire, Story, wire)->server, fd);
}

/* ---- the clients */

static void client_on_connection(StoreListener *listener, bool is_connected, const char *detail) {
        Client *client = container_of(listener, Client, listener);

        story_say(client->story, "    client %u is %s: %s", client->number,
                  is_connected ? "connected" : "disconnected", detail);
        client->connected_us = client->story->env.now_us;
        if (store_is_connected(client->store) != is_connected)
                story_break(client->story, "client %u is told the opposite of what is",
                            client->number);
}

/* Draws some addresses of the server. */
static void draw_endpoints(Story *story, StrList *ret_endpoints) {
        static const char *const urls[ENDPOINTS_MAX] = { "http://10.0.0.1:2379",
                                                         "http://10.0.0.2:2379",
                                                         "http://10.0.0.3:2379" };
        unsigned first = story_draw(story, ENDPOINTS_MAX), n = 1 + story_draw(story, ENDPOINTS_MAX);

        for (unsigned i = 0; i < n; i++)
                if (strlist_add(ret_endpoints, urls[(first + i) % ENDPOINTS_MAX]) < 0)
                        abort();
}

static void client_open(Client *client) {
        _cleanup_(strlist_done) StrList endpoints = { 0 };

        draw_endpoints(client->story, &endpoints);
        client->is_closing = client->is_closed = false;
        client->listener = (StoreListener){ 0 };
        if (store_etcd_new(&client->store, client->loop,
                           &(StoreEtcdOptions){ .endpoints = &endpoints }, NULL) < 0)
                abort();
        store_listen(client->store, &client->listener, client_on_connection);
}

static void client_configure(Client *client) {
        _cleanup_(strlist_done) StrList endpoints = { 0 };

        draw_endpoints(client->story, &endpoints);
        story_say(client->story, "client %u gets %zu endpoints", client->number, endpoints.n_items);
        if (store_etcd_configure(client->store, &(StoreEtcdOptions){ .endpoints = &endpoints },
                                 NULL) < 0)
                abort();
}

static void client_on_closed(Store *, void *userdata) {
        Client *client = userdata;

        if (client->is_closed)
                story_break(client->story, "client %u was closed twice", client->number);
        client->is_closed = true;
}

static void client_close(Client *client) {
        Story *story = client->story;

        story_say(story, "client %u closes", client->number);
        for (ListNode *n = list_first(&story->requests); n; n = list_next(&story->requests, n)) {
                Request *request = container_of(n, Request, node);

                request->was_cancelled |= request->client == client && request->n_ends == 0;
        }
        client->is_closing = true;
        store_close(client->store, client_on_closed, client);
}

static void client_free(Client *client) {
        const Story *story = client->story;

        for (ListNode *n = list_first(&story->requests); n; n = list_next(&story->requests, n)) {
                const Request *request = container_of(n, Request, node);

                if (request->client == client && request->n_ends == 0)
                        story_break(client->story, "request %u did not end with its client",
                                    request->number);
        }
        store_unlisten(&client->listener);
        client->store = store_free(client->store);
}

static void client_pause(Client *client, bool is_paused) {
        Story *story = client->story;

        story_say(story, "client %u %s", client->number, is_paused ? "is stopped" : "runs on");
        virtual_env_pause_loop(&story->env, client->loop, is_paused);
        client->is_paused = is_paused;
        client->resumed_us = story->env.now_us;
}

static void client_act(Client *client) {
        static const struct {
                unsigned percent;
                void (*act)(Client *client);
        } actions[] = {
                { 38, request_write }, { 16, request_read },     { 5, request_status },
                { 6, watching_start }, { 4, watching_stop_one }, { 8, request_cancel_one },
                { 8, lease_grant },    { 8, lease_query },       { 7, lease_revoke },
        };
        unsigned drawn = story_draw(client->story, 100);
        size_t i = 0;

        if (client->is_closed) {
                client_free(client);
                client_open(client);
        }
        while (drawn >= actions[i].percent)
                drawn -= actions[i++].percent;
        if (!client->is_closing && !client->is_paused)
                actions[i].act(client);
}

/* ---- trouble */

static uint64_t draw_time_us(Story *story, unsigned max_ms) {
        return story->env.now_us + (1 + story_draw(story, max_ms)) * US_PER_MS;
}

static void trouble_network(Story *story) {
        static const unsigned rates[] = { 0, 0, 300, 100, 30, 10 };

        switch (story_draw(story, 8)) {
        case 0:
                story_say(story, "all connections break");
                wire_cut_all(&story->wire);
                return;
        case 1:
                story_say(story, "all connections are silent");
                wire_silence_all(&story->wire);
                return;
        case 2:
        case 3:
                story->wire.is_refusing = story_happens(story, 50);
                story->wire.is_swallowed = !story->wire.is_refusing;
                story->network_back_us = draw_time_us(story, 4000);
                story_say(story, "new connections are %s until %.3f s",
                          story->wire.is_refusing ? "refused" : "silent",
                          (double)story->network_back_us / US_PER_S);
                return;
        default:
                story->wire.one_in = rates[story_draw(story, ELEMENTSOF(rates))];
                story_say(story, "%u frames in 1000 are in trouble",
                          story->wire.one_in > 0 ? 1000 / story->wire.one_in : 0);
        }
}

static void trouble_server(Story *story) {
        Server *server = &story->server;

        if (story->server_back_us > 0)
                return;
        story->server_back_us = draw_time_us(story, 5000);
        if (story_happens(story, 50)) {
                story_say(story, "the server gets no time");
                story->is_server_paused = true;
                virtual_env_pause_loop(&story->env, server->loop, true);
                return;
        }
        story_say(story, "the server is restarted");
        if (story_happens(story, 50))
                wire_cut_all(&story->wire);
        server_stop(server);
}

static void trouble_disk(Story *story) {
        static const SqliteFault faults[] = {
                { .begin_writing = -ENOSPC },
                { .commit = -EIO },
                { .begin = -EIO },
        };

        if (story->disk_back_us > 0)
                return;
        story_say(story, "the disk fails");
        sqlite_test_file_set_fault(faults[story_draw(story, ELEMENTSOF(faults))]);
        story->disk_back_us = draw_time_us(story, 1500);
}

static void trouble_client(Client *client) {
        Story *story = client->story;

        if (client->is_paused || client->is_closing)
                return;
        switch (story_draw(story, 3)) {
        case 0:
                client_pause(client, true);
                story->client_back_us[client->number - 1] = draw_time_us(
                        story, story->is_large ? PAUSE_MAX_MS : PAUSE_MAX_MS / 8);
                return;
        case 1:
                client_configure(client);
                return;
        default:
                client_close(client);
        }
}

static void trouble_history(Story *story) {
        int64_t revision = 1 + story_draw(story, (unsigned)truth_revision(&story->server.truth));

        story_say(story, "the history is compacted to %lld", (long long)revision);
        server_compact(&story->server, revision);
}

static void trouble_begin(Story *story) {
        switch (story_draw(story, 12)) {
        case 0:
                trouble_server(story);
                return;
        case 1:
                trouble_disk(story);
                return;
        case 2:
        case 3:
                trouble_client(&story->clients[story_draw(story, CLIENTS)]);
                return;
        case 4:
                trouble_history(story);
                return;
        default:
                trouble_network(story);
        }
}

/* Ends the trouble whose time has come. */
static void trouble_end(Story *story, uint64_t now_us) {
        if (story->disk_back_us > 0)
                story->disk_failed_us = story->env.now_us;
        if (story->server_back_us > 0)
                story->server_away_us = story->env.now_us;
        if (story->network_back_us > 0 && story->network_back_us <= now_us) {
                story->wire.is_refusing = story->wire.is_swallowed = false;
                story->network_back_us = 0;
        }
        if (story->disk_back_us > 0 && story->disk_back_us <= now_us) {
                sqlite_test_file_set_fault((SqliteFault){ 0 });
                story->disk_back_us = 0;
        }
        if (story->server_back_us > 0 && story->server_back_us <= now_us) {
                story_say(story, "the server runs on");
                if (story->is_server_paused)
                        virtual_env_pause_loop(&story->env, story->server.loop, false);
                else
                        server_start(&story->server);
                story->is_server_paused = false;
                story->server_back_us = 0;
        }
        for (size_t i = 0; i < CLIENTS; i++)
                if (story->client_back_us[i] > 0 && story->client_back_us[i] <= now_us) {
                        client_pause(&story->clients[i], false);
                        story->client_back_us[i] = 0;
                }
}

static void story_on_step(LoopTimer *timer) {
        Story *story = container_of(timer, Story, step);

        trouble_end(story, story->env.now_us);
        if (story_happens(story, 12))
                trouble_begin(story);
        client_act(&story->clients[story_draw(story, CLIENTS)]);
        leases_renew(story);
        leases_compare(story, false);
        timer_set_in(story->loop, timer, (1 + story_draw(story, STEP_MAX_MS)) * US_PER_MS);
}

/* ---- beginning and end */

static void story_begin(Story *story) {
        story->is_large = story->options.seed % LARGE_ONE_IN == LARGE_ONE_IN - 1;
        virtual_env_init(&story->env, story->options.seed);
        if (loop_new(&story->loop, &story->env.env) < 0)
                abort();
        wire_init(&story->wire, story->loop, story_on_connection, story_on_fault);
        server_init(&story->server, &story->env);
        for (unsigned i = 0; i < CLIENTS; i++) {
                Client *client = &story->clients[i];

                *client = (Client){ .story = story, .number = i + 1 };
                if (loop_new(&client->loop, &story->env.env) < 0)
                        abort();
                virtual_env_add_loop(&story->env, client->loop);
                client_open(client);
        }
        story->step.fn = story_on_step;
        timer_set_in(story->loop, &story->step, 0);
}

static void run_for_s(Story *story, unsigned s) {
        wire_hold_clock(&story->wire);
        virtual_env_run_for(&story->env, story->loop, (uint64_t)s * US_PER_S);
}

/* Everything works again. */
static void story_calm_down(Story *story) {
        story_say(story, "all trouble ends");
        story->is_calm = true;
        timer_clear(&story->step);
        trouble_end(story, UINT64_MAX);
        story->wire.one_in = 0;
        if (story_happens(story, 30))
                wire_silence_all(&story->wire);
        for (size_t i = 0; i < CLIENTS; i++) {
                Client *client = &story->clients[i];

                if (client->is_closing) {
                        run_for_s(story, 1);
                        client_free(client);
                        client_open(client);
                }
                /* A client that watches must notice by itself that its connection is dead; another may
                 * notice it by the next request. */
                if (!watching_has_any(client) || story_happens(story, 50))
                        request_read(client);
        }
        run_for_s(story, CALM_S);
}

/* Every client can write, and at once. */
static void story_check_calm(Story *story) {
        for (size_t i = 0; i < CLIENTS; i++) {
                request_write(&story->clients[i]);
                run_for_s(story, 1);
                if (story->last->n_ends == 0)
                        story_break(story, "all is calm, but write %u gets no answer",
                                    story->last->number);
                else if (story->last->status != 0 && story->last->status != STORE_E_NO_LEASE)
                        story_break(story, "all is calm, but write %u fails: %s",
                                    story->last->number,
                                    store_outcome_to_string(story->last->status));
        }
        leases_compare(story, true);
        run_for_s(story, 1);
}

static void story_end(Story *story) {
        ServeStats stats;

        watching_judge(story);
        for (size_t i = 0; i < CLIENTS; i++)
                client_close(&story->clients[i]);
        run_for_s(story, GONE_S);
        for (size_t i = 0; i < CLIENTS; i++) {
                if (!story->clients[i].is_closed)
                        story_break(story, "client %zu does not close", i + 1);
                client_free(&story->clients[i]);
        }
        stats = serve_stats(story->server.serve);
        if (stats.n_connections > 0 || stats.n_calls > 0 || stats.n_watches > 0)
                story_break(story,
                            "the clients are gone, but the server has %u connections, %u calls and "
                            "%zu watches",
                            stats.n_connections, stats.n_calls, stats.n_watches);
        server_stop(&story->server);
        run_for_s(story, GONE_S);
        requests_judge(story);
}

static void story_free(Story *story) {
        watching_done(story);
        requests_done(story);
        wire_done(&story->wire);
        server_done(&story->server);
        for (size_t i = 0; i < CLIENTS; i++) {
                virtual_env_remove_loop(&story->env, story->clients[i].loop);
                story->clients[i].loop = loop_free(story->clients[i].loop);
        }
        story->loop = loop_free(story->loop);
}

bool story_play(Story *story, const StoryOptions *options) {
        *story = (Story){ .options = *options, .digest = UINT64_C(0xcbf29ce484222325) };
        story_begin(story);
        run_for_s(story, TROUBLE_S);
        story_calm_down(story);
        story_check_calm(story);
        story_end(story);
        story_free(story);
        return !story->is_broken;
}
