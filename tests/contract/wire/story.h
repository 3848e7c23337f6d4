/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Stories of the etcd client: two clients (lib/etcd) use a built-in store (lib/store-server) through a
 * network on which anything may happen to any frame (wire.h), all in one process, on a virtual
 * clock, and drawn from a seed. What the clients report is judged by what the store did (truth.h),
 * and by what lib/store/store.h and watch.h promise.
 *
 *     story.c          the clients, the trouble, and the calm at the end
 *     requests.c       reads, writes, and the outcome of every request
 *     watching.c       watches
 *     leases.c         leases
 */

#include "tests/contract/wire/server.h"
#include "tests/contract/wire/wire.h"

enum {
        CLIENTS = 2,
        LEASES_MAX = 64,   /* in one story */
        ROWS_MAX = KEYS,   /* of one read */
        WRITE_OPS_MAX = 3, /* that change something */
        LEASE_TTL_MAX_S = 8,
};

typedef struct Story Story;

/* What to play. */
typedef struct StoryOptions {
        uint64_t seed;
        bool is_traced; /* print what happens */
} StoryOptions;

/* A client, like a daemon of its own. */
typedef struct Client {
        Story *story;
        unsigned number; /* counting from 1 */
        Loop *loop;      /* owned */
        Store *store;    /* owned */
        StoreListener listener;
        bool is_closing;
        bool is_closed;
        bool is_paused; /* it gets no processor time */
        uint64_t resumed_us;
        uint64_t connected_us; /* when it was last connected; 0 = never */
} Client;

/* A lease, as its client knows it. */
typedef struct Lease {
        int64_t id; /* 0 until it is granted, or if that is not known */
        int64_t ttl_s;
        bool is_kept;               /* it is renewed regularly */
        unsigned n_revocations;     /* that may be, or may have been, carried out */
        uint64_t renewed_us;        /* when the last renewal was sent */
        uint64_t promised_until_us; /* by the last renewal that succeeded */
        uint64_t absent_us; /* when the store was first seen without it, after it was granted; 0 =
                               never */
        uint64_t said_gone_us; /* when a client was first told that it has ended; 0 = never */
} Lease;

/* What a write compares: one key. */
typedef struct Comparison {
        bool is_made;
        unsigned key;
        int target; /* STORE_COMPARE_* */
        int result;
        int64_t revision;
} Comparison;

/* A request, and what came of it. */
typedef struct Request {
        StoreRequest request;
        ListNode node;   /* in Story.requests */
        Client *client;  /* borrowed */
        unsigned number; /* counting from 1; its values begin with this */
        uint64_t started_us;
        uint64_t timeout_us;
        bool is_starting;
        bool was_cancelled;
        unsigned n_ends;
        int status;
        int64_t revision; /* of the reply */
        Lease *lease;     /* that it is about, or that its puts get; or NULL */

        /* a write */
        Comparison comparison;
        unsigned keys[WRITE_OPS_MAX];
        bool is_deletion[WRITE_OPS_MAX]; /* never the first */
        size_t n_ops;
        size_t n_value_bytes[WRITE_OPS_MAX]; /* of each put */
        bool succeeded;

        /* a read */
        unsigned first; /* [first, end) */
        unsigned end;
        int64_t at; /* 0 = now */
        int64_t limit;
        bool keys_only;
        bool more;
        Row rows[ROWS_MAX];
        size_t n_rows;
} Request;

/* A watch, and all that it has reported. */
typedef struct Watching {
        StoreWatch watch;
        ListNode node; /* in Story.watches */
        Client *client;
        unsigned number;
        unsigned first; /* [first, end) */
        unsigned end;
        int64_t from;
        Row *rows; /* owned */
        size_t n_rows;
        size_t n_allocated;
        bool is_compacted; /* it was ended by a compaction... */
        int64_t compacted; /* ...to this revision */
} Watching;

/* A story. */
struct Story {
        StoryOptions options;
        VirtualEnv env;
        Loop *loop; /* owned; of the network and of the story itself */
        Wire wire;
        Server server;
        Client clients[CLIENTS];
        List requests;
        const Request *last; /* request that was made */
        unsigned n_requests;
        List watches;
        unsigned n_watches;
        Lease leases[LEASES_MAX];
        size_t n_leases;
        bool is_large; /* many values are so large that a client that is slow cannot take them */
        LoopTimer step;
        uint64_t network_back_us; /* when new connections work again; 0 = they do */
        uint64_t disk_back_us;
        uint64_t server_back_us; /* from a pause, or a stop */
        uint64_t client_back_us[CLIENTS];
        uint64_t server_away_us; /* when it was last paused or stopped */
        uint64_t disk_failed_us; /* when its disk last failed */
        bool is_server_paused;
        bool is_calm;    /* all trouble has ended */
        bool is_broken;  /* a promise was broken */
        uint64_t digest; /* of all that was said */
};

/* Play a story. Returns whether all promises were kept; prints the first that was not. */
bool story_play(Story *story, const StoryOptions *options);

/* Tell what happens, for the trace and the digest. */
void story_say(Story *story, const char *format, ...) __attribute__((format(printf, 2, 3)));

/* A promise was broken. */
void story_break(Story *story, const char *format, ...) __attribute__((format(printf, 2, 3)));

/* A random number below `bound`, and whether something with this chance in a hundred happens. */
unsigned story_draw(Story *story, unsigned bound);
bool story_happens(Story *story, unsigned percent);

/* requests.c: start a request of some kind, cancel one that is pending, and judge them all at the
 * end. request_new() and request_done() are for the requests of leases.c. */
void request_write(Client *client);
void request_read(Client *client);
void request_status(Client *client);
void request_cancel_one(Client *client);
void requests_judge(Story *story);
void requests_done(Story *story);
Request *request_new(Client *client, Lease *lease);
void request_started(Request *request, int r);
void request_done(StoreRequest *store_request, int status, const StoreReply *reply);

/* watching.c: start a watch, stop one, and judge them all at the end. */
void watching_start(Client *client);
bool watching_has_any(const Client *client);
void watching_stop_one(Client *client);
void watching_judge(Story *story);
void watching_done(Story *story);

/* leases.c: start a request about a lease, renew those that are kept, and compare what the clients
 * were told with the leases that the store has. */
void lease_grant(Client *client);
void lease_revoke(Client *client);
void lease_query(Client *client);
void leases_renew(Story *story);
void leases_compare(Story *story, bool must_be_none);
Lease *lease_pick(Story *story); /* NULL = none has been granted */
void lease_note_end(Request *request, const StoreReply *reply);
