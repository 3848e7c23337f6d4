/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The parts of the etcd backend and how they work together.
 *
 *     client.c              the object, its operations, closing
 *     link.c                the connection: choice and proof of the member, back-off
 *     login.c               user, password and token
 *     calls.c               unary calls: ranges, transactions, grants, revocations, status
 *     leases.c              the keep-alive stream
 *     survey.c              the list of members, and a short connection to each
 *     watches.c             the watch stream
 *
 * When the link is ready, it notifies calls, leases and watches, which send whatever is waiting. When
 * it is lost, their calls end through the usual callbacks, and each part decides what waits for the
 * next member and what fails.
 */

#include "lib/etcd/codec.h"
#include "lib/etcd/endpoints.h"
#include "lib/grpc/channel.h"
#include "lib/loop/lookup.h"
#include "lib/store/backend.h"

typedef struct EtcdStore EtcdStore;
typedef struct EtcdWatch EtcdWatch;

/* Time limits and other limits of a connection. */
enum {
        /* Timeout for resolving a name: long enough to ask a second name server if the first is dead,
         * which takes 5 s by default (resolv.conf(5)). */
        ETCD_LOOKUP_TIMEOUT_US = 10 * US_PER_S,

        /* The lookup's timeout if the endpoint has just worked: its last address is the fallback. */
        ETCD_LOOKUP_AGAIN_TIMEOUT_US = 1 * US_PER_S,

        /* Timeout for establishing the connection. */
        ETCD_CONNECT_TIMEOUT_US = 1 * US_PER_S,

        /* Timeout for connecting plus the first answer; doubled once all members have failed. */
        ETCD_PROOF_TIMEOUT_US = 1 * US_PER_S,

        /* Timeout for a login, while another member is left to try. */
        ETCD_LOGIN_TIMEOUT_US = 5 * US_PER_S,

        /* Timeout for a login at the last member: enough for some 800 logins at once on two cores. */
        ETCD_LOGIN_LAST_TIMEOUT_US = 30 * US_PER_S,

        /* After an outage, logins are spread over a third of the lease's TTL, but at most this long. */
        ETCD_LOGIN_SPREAD_MAX_US = 20 * US_PER_S,

        /* A token is dropped after this many connections without a successful range or write. */
        ETCD_TOKEN_TRIES_MAX = 2,

        /* Timeout for etcd to confirm a background watch; it may first send another's long history. */
        ETCD_BACKGROUND_TIMEOUT_US = 120 * US_PER_S,

        /* Timeout for etcd to confirm any other watch. */
        ETCD_CREATED_TIMEOUT_US = 3 * US_PER_S,

        /* etcd_link_slack_us() grows with the lease's TTL, up to 15 s at this TTL. */
        ETCD_LONG_TTL_S = 60,

        /* A connection that has worked for this long resets the count of failures. */
        ETCD_STEADY_US = 500 * US_PER_MS,

        /* A waiting request with less time left than this is no longer sent. */
        ETCD_LAST_SEND_US = 50 * US_PER_MS,

        /* A token refused at this age or later may have expired, so another login is worth a try. */
        ETCD_TOKEN_AGED_US = 500 * US_PER_MS,

        /* Limit for calls waiting for a link, and for unanswered keep-alives. */
        ETCD_WAITING_MAX = 4096,

        /* Once a watch's fragments exceed this size, their complete revisions are reported early. */
        ETCD_FRAGMENTS_FLUSH_BYTES = 8 << 20,
};

/*
 *                                          +--> LOGGING_IN <--+
 *                                 no token |        |         | token refused
 *                                          |        +-------v |
 *   OFF --use--> RESOLVING --address--> PROVING --answer--> READY
 *                  ^      \                \              /
 *           timer  |       +---- fail or suspect --------+
 *                  |                  |
 *               BACKOFF <--------- SUSPECT
 */
typedef enum EtcdLinkState {
        ETCD_LINK_OFF,        /* not used yet, or closed */
        ETCD_LINK_RESOLVING,  /* looking up the member's name; skipped for an address */
        ETCD_LINK_PROVING,    /* connecting; a call for the status or the members is in progress */
        ETCD_LINK_LOGGING_IN, /* waiting for a token; only keep-alives are sent */
        ETCD_LINK_READY,      /* the member has answered */
        ETCD_LINK_SUSPECT,    /* given up; torn down in the next turn */
        ETCD_LINK_BACKOFF,    /* waiting for the timer to try the next member */
} EtcdLinkState;

/* The only connection. */
typedef struct EtcdLink {
        EtcdLinkState state;
        Lookup *lookup;       /* owned; in RESOLVING */
        GrpcChannel *channel; /* owned; from PROVING to SUSPECT */
        GrpcCall proof;
        LoopTimer retry;
        LoopDeferred teardown;
        char reason[512];        /* why the member was given up */
        uint64_t ready_since_us; /* 0 until the member answers on this connection */
        uint64_t silence_us; /* idle time before a PING, from earlier connections; 0 = default */
        /* When the first call was sent that has timed out since the last answer; 0 = none has. */
        uint64_t calls_late_since_us;
} EtcdLink;

/* The login and its token, which outlives connections. */
typedef struct EtcdLogin {
        GrpcCall call;
        LoopTimer pause;         /* set while the call waits to be sent */
        uint64_t not_before_us;  /* earliest login after an outage; 0 once a token works */
        uint64_t timeout_us;     /* timeout of `call` */
        char *token;             /* owned; or NULL */
        unsigned token_number;   /* incremented with each new token */
        uint64_t token_since_us; /* when the latest token arrived */
        unsigned n_token_tries;  /* connections that used the token since etcd last accepted it */
        bool holds_renewals;     /* keep-alives wait until a login succeeds */
} EtcdLogin;

/* All unary calls. */
typedef struct EtcdCalls {
        List waiting;   /* StoreRequest.node */
        List in_flight; /* StoreRequest.node */
        size_t n_waiting;
} EtcdCalls;

/* The keep-alive stream. etcd answers in order. */
typedef struct EtcdLeases {
        GrpcCall stream;
        List waiting;      /* EtcdKeepAlive.node; not sent yet */
        List sent;         /* EtcdKeepAlive.node; in the order of the expected answers */
        size_t n_entries;  /* in both lists */
        LoopTimer late;    /* set while a keep-alive is unanswered */
        LoopTimer backlog; /* pauses calls after etcd's leader said that it is behind */
        int64_t ttl_s;     /* TTL of the lease that was granted or renewed last; 0 = none yet */
        uint64_t valid_until_us; /* when that lease expires at the earliest */
} EtcdLeases;

/* A watch stream. */
typedef struct EtcdWatches {
        EtcdStore *etcd;             /* back pointer */
        uint64_t created_timeout_us; /* how long etcd may take to confirm a watch */
        GrpcCall stream;
        EtcdWatch **items; /* owned; ordered by id, and so by creation */
        size_t n_items;
        int64_t last_id;
        LoopTimer created;          /* set while a watch is unconfirmed */
        uint64_t creating_since_us; /* when the wait for the next confirmation began */
} EtcdWatches;

/* Endpoints and credentials. */
typedef struct EtcdAccess {
        EtcdEndpoints endpoints;
        char *username;       /* owned; or NULL */
        char *password;       /* owned; or NULL */
        const char *own_host; /* owned; or NULL */
        StreamTls tls;        /* for https:// endpoints; the paths are owned */
} EtcdAccess;

/* The addresses to try for an endpoint with a numeric host; an empty list if the host is a name. */
AddressList etcd_access_addresses(const EtcdAccess *access, const EtcdEndpoint *endpoint);

/* The backend's object. */
struct EtcdStore {
        Store store; /* first member: the part that all backends share */
        EtcdAccess access;
        EtcdAccess next; /* new settings that will replace `access`; no endpoints = none pending */
        EtcdLink link;
        EtcdLogin login;
        EtcdCalls calls;
        EtcdLeases leases;
        EtcdWatches watches;
        EtcdWatches background;
        List surveys; /* StoreRequest.node */
        LoopDeferred closing;
};

/* The backend's object that contains `store`. */
static inline EtcdStore *etcd_of(Store *store) {
        return container_of(store, EtcdStore, store);
}

/* Finish a request with an error in the next turn. The backend must have dropped it already. */
void etcd_finish_later(StoreRequest *request, int status);

/* Free the contents. */
void etcd_access_done(EtcdAccess *access);

/* The link. */
void etcd_link_init(EtcdLink *link);
void etcd_link_done(EtcdLink *link);    /* not from a callback of the channel */
void etcd_link_use(EtcdStore *etcd);    /* connect, unless already started */
void etcd_link_change(EtcdStore *etcd); /* apply EtcdStore.next */
bool etcd_link_is_ready(const EtcdStore *etcd);
bool etcd_link_is_logging_in(const EtcdStore *etcd);
void etcd_link_suspect(EtcdStore *etcd,
                       const char *reason); /* callable from anywhere; acts in the next turn */
/* The extra time to wait for answers and between connections. It grows with the lease's TTL. */
uint64_t etcd_link_slack_us(const EtcdStore *etcd);
/* Requests are unanswered since `since_us`. Should the client wait `try_us` more for this member? */
bool etcd_link_tolerates_delay(const EtcdStore *etcd, uint64_t since_us, uint64_t try_us,
                               bool is_renewal);
/* Start a streaming call, unless it is running. */
[[nodiscard]] int etcd_link_open_stream(EtcdStore *etcd, GrpcCall *stream,
                                        const GrpcCallVtable *vtable, const char *path);
void etcd_link_on_sent(EtcdStore *etcd); /* a request has been handed to the channel */
void etcd_link_note_denial(EtcdStore *etcd, const char *message); /* etcd denied a request */
void etcd_link_on_admitted(EtcdStore *etcd); /* we have a token, or need none */
void etcd_link_reauthenticate(EtcdStore *etcd,
                              unsigned token_number); /* no-op if a newer token exists */

/* Drop the token and log in on the link's channel. Ends from the loop, with
 * etcd_link_on_admitted() or etcd_link_suspect(). */
void etcd_login_start(EtcdStore *etcd, uint64_t timeout_us);

/* Cancel a login, if there is one. A token is kept. */
void etcd_login_stop(EtcdLogin *login);

/* Drop the token, so that the next connection logs in. */
void etcd_login_forget_token(EtcdLogin *login);

/* Give the token to a new connection. Returns false if a login is needed. */
bool etcd_login_reuse_token(EtcdStore *etcd);

/* Could a retry help: is there a newer token than `token_number`, or may ours have expired? */
bool etcd_login_has_other_token(const EtcdStore *etcd, unsigned token_number);

/* All members had failed: pick a random time before which no login is sent. */
void etcd_login_on_outage_over(EtcdStore *etcd);

/* etcd has accepted the token. */
void etcd_login_on_token_works(EtcdLogin *login);

/* etcd requires a token for keep-alives: hold them back, and send the login without delay. */
void etcd_login_on_renewal_refused(EtcdStore *etcd);

/* Unary calls. */
[[nodiscard]] int etcd_calls_range(Store *store, StoreRequest *request, const StoreRange *range,
                                   uint64_t timeout_us);
[[nodiscard]] int etcd_calls_txn(Store *store, StoreRequest *request, const StoreTxn *txn,
                                 uint64_t timeout_us);
[[nodiscard]] int etcd_calls_lease(Store *store, StoreRequest *request, int64_t lease,
                                   int64_t ttl_s, uint64_t timeout_us);
[[nodiscard]] int etcd_calls_status(Store *store, StoreRequest *request, uint64_t timeout_us);
[[nodiscard]] int etcd_calls_compact(Store *store, StoreRequest *request, int64_t revision,
                                     uint64_t timeout_us);
void etcd_calls_cancel(StoreRequest *request);
void etcd_calls_on_ready(EtcdStore *etcd);
void etcd_calls_on_denied(EtcdStore *etcd); /* credentials refused: fail all waiting calls */
void etcd_calls_close(EtcdStore *etcd);

/* Keep-alives. */
[[nodiscard]] int etcd_leases_keep_alive(Store *store, StoreRequest *request, int64_t lease,
                                         uint64_t timeout_us);
void etcd_leases_on_granted(EtcdStore *etcd, int64_t ttl_s, uint64_t sent_us); /* also on renewal */
bool etcd_leases_hold_calls(const EtcdStore *etcd);
void etcd_leases_cancel(StoreRequest *request);
void etcd_leases_on_ready(EtcdStore *etcd);
void etcd_leases_on_denied(EtcdStore *etcd);
void etcd_leases_restart(EtcdStore *etcd); /* to use a fresh token */
void etcd_leases_close(EtcdStore *etcd);

/* survey.c: the implementation of store_members(). */
[[nodiscard]] int etcd_survey_start(Store *store, StoreRequest *request, uint64_t timeout_us);
void etcd_survey_cancel(StoreRequest *request);
void etcd_surveys_close(EtcdStore *etcd);

/* Watches. */
[[nodiscard]] int etcd_watches_start(StoreWatch *watch, StoreBytes key, StoreBytes end);
void etcd_watches_stop(StoreWatch *watch);
void etcd_watches_init(EtcdStore *etcd);
void etcd_watches_on_ready(EtcdStore *etcd);
void etcd_watches_on_denied(EtcdStore *etcd);
void etcd_watches_restart(EtcdStore *etcd);
void etcd_watches_close(EtcdStore *etcd);
