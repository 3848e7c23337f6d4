/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Shared by the files of the API; only api/ includes this. It holds the state of a request that
 * has found its route (a "call"), and the ways to answer one.
 *
 * The router makes the call as the route's ApiHandler describes it, and runs its first step.
 *
 * A call is a plain sequence of steps. Each step starts one thing (a read, a fetch of many records,
 * a write) and names the next step, or it replies. Either may free the call, so a step ends with
 * `return api_call_...()`, and then returns 0. A step that fails instead returns a REGISTRY_E_* or a
 * negative errno, which api_call_proceed() answers. If the client disconnects or the API closes,
 * whatever is in flight is cancelled, and the call frees itself once that has ended.
 */

#include "api/api.h"
#include "lib/base/diag.h"
#include "lib/base/log.h"
#include "lib/loop/cipher.h"
#include "lib/model/entity/entity.h"
#include "lib/model/level.h"
#include "lib/registry/write.h"

typedef struct ApiCall ApiCall;
typedef struct ApiFetchSlot ApiFetchSlot;
typedef struct ApiFetchSpan ApiFetchSpan;
typedef struct LevelCheck LevelCheck;
typedef struct MembersCheck MembersCheck;
typedef struct ServiceMetrics ServiceMetrics;

/* The 503 of fleet 1.0 on a machine that is not in the cluster. Scripts match it. */
#define API_UNAVAILABLE "fleet server unable to communicate with etcd"

enum {
        API_FETCH_MAX = 16,   /* reads that one call may have in flight */
        API_ATTEMPTS_MAX = 8, /* attempts at a change; then the client must try again */
        API_WAITS_MAX = 64,   /* waits at a time */
        API_WAIT_UNITS_MAX = REQUEST_UNITS_MAX, /* units of one wait */
        API_WAIT_NARROW_MAX = 16, /* a wait for up to this many units watches each one */
        /* In a large cluster, larger waits may also watch each unit, up to this many units in all. */
        API_WAIT_SPARE_MAX = 256,
        API_EVENT_STREAMS_MAX = 16,            /* clients that read events at a time */
        API_BATCH_MAX = REQUEST_UNITS_MAX,     /* units of one batch */
        OPERATION_BODY_MAX_BYTES = 256 * 1024, /* of a request to drain, rebalance or reboot */

        /* Deliberately too small for a page of the largest files at the largest token_limit: such a
         * request must fail rather than exhaust memory. */
        API_REPLY_MAX_BYTES = 512 * 1024 * 1024,
};

/* The classes by which the metrics count requests. A request's class is its exchange's tag. */
typedef enum ApiClass {
        API_CLASS_OTHER, /* no route, or refused before routing */
        API_CLASS_ACCESS,
        API_CLASS_DISCOVERY,
        API_CLASS_DOCTOR,
        API_CLASS_ENDPOINTS,
        API_CLASS_EVENTS,
        API_CLASS_EVICTIONS,
        API_CLASS_FILES,
        API_CLASS_MACHINES,
        API_CLASS_METRICS,
        API_CLASS_OPERATIONS,
        API_CLASS_LOGS,
        API_CLASS_SECRETS,
        API_CLASS_SETS,
        API_CLASS_STATE,
        API_CLASS_STATES,
        API_CLASS_UNIT,
        API_CLASS_UNITS,
        API_CLASS_VERSIONS,
        API_CLASS_WAIT,
        _API_CLASS_MAX,
} ApiClass;

enum { API_STATUS_CLASSES = 4 /* 2xx to 5xx */ };

/* The API. */
struct Api {
        Registry *registry; /* borrowed */
        ApiOptions options;
        bool is_available;
        char *why_closed; /* owned: why the store is closed; NULL = it is open */
        bool is_closing;
        unsigned n_logs_requests;
        List calls; /* ApiCall.node */
        unsigned n_waits;
        unsigned n_domain_waits; /* GET domains; not in n_waits, as they need no store status */
        unsigned n_event_streams;
        size_t n_spare;            /* how much of API_WAIT_SPARE_MAX is in use */
        const ApiCall *doctors[2]; /* running calls: [0] asks all daemons, [1] is quick; or NULL */
        bool has_set_index;        /* engine/sets was there when it was last read */
        /* Answers by the exchange's tag, and by the first digit of the status, starting at 2. */
        uint64_t n_replies[_API_CLASS_MAX][API_STATUS_CLASSES];
        RateLimit refusals;              /* limits log lines about clients that lack a role */
        RateLimit tls_refusals;          /* limits log lines about refused TLS handshakes */
        ServiceMetrics *service_metrics; /* owned; NULL except around a scrape of the leader */
        Cipher cipher;
        LoopDeferred closing;
        void (*closed)(void *userdata);
        void *closed_userdata;
};

/* A step of a call that takes no result of a read or write. */
typedef int (*ApiStep)(ApiCall *call);

/* A kind of call: what answers the requests of a route. */
typedef struct ApiHandler {
        /* The first step. It checks the request, in the order in which faults are to be reported. */
        ApiStep start;
        /* Size of the zeroed struct that embeds the ApiCall first; 0 = a bare ApiCall. */
        size_t size;
        /* The first step of each attempt (api_call_attempt()); or NULL. */
        ApiStep attempt;
        /* Stop anything other than the call's own reads, fetches and writes; or NULL. */
        void (*cancel)(ApiCall *call);
        /* Free the members of the object, except its ApiCall, also after a refusal; or NULL. */
        void (*done)(ApiCall *call);
        /* Handles a failed step in place of api_call_give_up(); or NULL. */
        int (*fail)(ApiCall *call, int status);
        /* Log with api_call_log() what the call has written; NULL if ApiCall.logged is enough. */
        void (*audit)(ApiCall *call);
        /* Clients expect this call to keep the store busy, so its timeouts follow the load. */
        bool is_slow;
        /* All reads of the call, or of an attempt, are made at the revision of the first one. That
         * revision may get compacted. */
        bool is_consistent;
} ApiHandler;

/* How far a call has got with a write that is not in the audit log yet. */
typedef enum ApiChange {
        API_CHANGE_NONE,
        API_CHANGE_SENT, /* sent to the store, which may or may not have applied it */
        API_CHANGE_MADE,
} ApiChange;

/* A step that follows a read. */
typedef int (*ApiReadStep)(ApiCall *call, const RegistryPage *page);

/* A step that follows the read of one record. `record` is borrowed; NULL if there is none. */
typedef int (*ApiRecordStep)(ApiCall *call, const Record *record);

/* Takes a record of a scan. Returns 0, or an error that ends the call. */
typedef int (*ApiScanTake)(ApiCall *call, const Record *record);

/* A step that follows a write: 0, REGISTRY_E_CONFLICT or REGISTRY_E_UNKNOWN. */
typedef int (*ApiWriteStep)(ApiCall *call, int status);

/* A step that follows another request to the store: 0, or a STORE_E_* or negative errno. `reply` is
 * borrowed, and set if the status is 0. */
typedef int (*ApiStoreStep)(ApiCall *call, int status, const StoreReply *reply);

/* Sets what the i-th item of a fetch reads. It may be asked several times. */
typedef void (*ApiFetchRange)(ApiCall *call, size_t i, RegistryRange *range);
/* Stores the i-th result. Returns 0, or an error that ends the call. */
typedef int (*ApiFetchTake)(ApiCall *call, size_t i, const RegistryPage *page);

/* Many reads, of which a few are in flight at a time. */
typedef struct ApiFetch {
        size_t n_items;
        size_t next;      /* the first one not started yet */
        size_t n_pending; /* in flight */
        int status;       /* first failure */
        ApiFetchRange range;
        ApiFetchTake take;
        ApiStep then;
        ApiFetchSlot *slots; /* owned while it runs */
        ApiFetchSpan *span;  /* owned while it runs; NULL unless items are read as a range */
} ApiFetch;

/* A read of many records, page by page. */
typedef struct ApiScan {
        RegistryRange range; /* its `limit` is the size of one page */
        ApiScanTake take;
        ApiStep then;
        bool is_stopped; /* `take` may set it: no more records are wanted */
} ApiScan;

/* The stored update (such as an apply) on whose behalf a request is made; zeroed if there is none. */
typedef struct ApiOwner {
        uint32_t update; /* the update's number */
        uint64_t term;
        int64_t revision; /* of its record */
        const char *by;   /* owned: who began the update, if a leader took it over; or NULL */
        ApiStep then;
} ApiOwner;

/* What a client with a limited role may see; zeroed for all others. The lists are owned and sorted. */
typedef struct ApiScope {
        Role role;
        unsigned route_flags;
        bool may_exec;
        StrList sets;
        StrList units;     /* those of the sets; empty with ROUTE_NO_UNITS */
        StrList strangers; /* instances in other sets, whose templates may be in `units` */
        StrList machines;  /* with ROUTE_BY_MACHINES: those that are assigned one of the units */
        bool is_foreign;   /* the name of the call is a unit outside the sets */
        int64_t revision;  /* the lists have all changes up to this one */
        ApiStep then;
} ApiScope;

/* One request of a client. Embed it as the first member of the handler's own struct. */
struct ApiCall {
        Api *api;                  /* borrowed */
        const ApiHandler *handler; /* static */
        const char *name; /* the decoded last segment of the path, or NULL; freed with the call */
        HttpExchange *exchange; /* NULL once it was answered or the client has disconnected */
        uint16_t token_limit;   /* as it was when the call began */
        bool is_cancelled;
        char user[ACCESS_USER_BYTES];      /* the client's name; kept after it disconnects */
        char principal[ACCESS_USER_BYTES]; /* for whom the leader makes this request, or empty */
        char address[ADDRESS_BYTES];
        ApiChange change;
        LogSubject logged;  /* what to log, with `name`, after a write; no action = nothing */
        unsigned n_retries; /* attempts that have ended without success */
        int64_t revision;   /* with is_consistent: the revision of all reads; 0 until the first */
        RegistryRead read;
        ApiReadStep read_then;
        ApiRecordStep get_then;
        ApiScan scan;
        StrList machines; /* owned; see api_call_read_machines() */
        ApiFetch fetch;
        LevelCheck *level_check; /* owned, or NULL (level-check.c) */
        MembersCheck *members;   /* owned, or NULL (maintenance/members.h) */
        ApiOwner owner;
        ApiScope scope;
        RegistryWrite write;
        ApiWriteStep write_then;
        ApiStep save_then;
        int64_t written; /* revision of the last write's commit; 0 unless that succeeded */
        StoreRequest request;
        ApiStoreStep request_then;
        ListNode node;
};

/* Replies that need no call. Each consumes the exchange. `content_type` and `body` may be NULL. */
void api_reply_bytes(Api *api, HttpExchange *exchange, int status, const char *content_type,
                     const Buf *body);
void api_reply_error(Api *api, HttpExchange *exchange, int status, const char *format, ...)
        __attribute__((format(printf, 4, 5)));
/* Answer 503, as always while there is no store (section 4.1 of tests/compatibility.md). */
void api_reply_unavailable(Api *api, HttpExchange *exchange);
/* Answer a failure: a REGISTRY_E_* or a negative errno. */
void api_reply_failure(Api *api, HttpExchange *exchange, int status);

/* Make a call for the exchange, or answer it and return NULL. `name` is copied, and may be NULL. */
ApiCall *api_call_new(Api *api, HttpExchange *exchange, const ApiHandler *handler,
                      const char *name);

/* Checks of the request. Each returns true, or else answers, ends the call and returns false.
 *
 * Content-Type must be JSON (section 4.6 of tests/compatibility.md). */
bool api_call_check_type(ApiCall *call);
/* call->name must be a valid unit name, machine ID or set name, respectively. */
bool api_call_check_unit(ApiCall *call);
bool api_call_check_machine(ApiCall *call);
bool api_call_check_set(ApiCall *call);
/* The body must be a value of this schema. The body is freed in either case. */
bool api_call_decode(ApiCall *call, const Schema *schema, void *ret_value);
/* api_call_check_type(), then api_call_decode(). */
bool api_call_decode_json(ApiCall *call, const Schema *schema, void *ret_value);
/* Like the checks above: answers 503 if another call is asking all daemons for reports. Otherwise
 * reserves that right until this call ends. Quick doctor runs have a separate reservation. */
bool api_call_claim_doctor(ApiCall *call, bool is_quick);

/* The loop that a call runs on, and its wall clock. */
static inline Loop *api_call_loop(const ApiCall *call) {
        return registry_loop(call->api->registry);
}
static inline uint64_t api_call_wall_us(const ApiCall *call) {
        return env_wall_us(loop_env(api_call_loop(call)));
}
static inline uint64_t api_call_wall_s(const ApiCall *call) {
        return api_call_wall_us(call) / US_PER_S;
}

/* The size of the request's body. */
size_t api_call_body_bytes(const ApiCall *call);

/* End the call without answering. Frees it. */
void api_call_end(ApiCall *call);
/* Answer and end the call. `body` may be NULL. These cannot fail, and return 0. */
int api_call_reply(ApiCall *call, int status, const Buf *body);
int api_call_reply_as(ApiCall *call, int status, const char *content_type, const Buf *body);
int api_call_error(ApiCall *call, int status, const char *format, ...)
        __attribute__((format(printf, 3, 4)));
/* Answer 200 with this JSON, or with a value of this schema, and end the call. */
[[nodiscard]] int api_call_reply_json(ApiCall *call, const char *json, size_t n_bytes);
[[nodiscard]] int api_call_reply_value(ApiCall *call, const Schema *schema, const void *value);
/* Begin a 200 answer of JSON lines, to be sent with http_reply_piece(). The call stays open. */
void api_call_begin_lines(ApiCall *call);
/* Answer a failure, without asking ApiHandler.fail, and end the call. */
int api_call_give_up(ApiCall *call, int status);

/* For callbacks that run a step: pass its return value here. With 0 the call is not touched; a failure
 * goes to ApiHandler.fail, or is answered. */
void api_call_proceed(ApiCall *call, int status);

/* Steps. Read, then run `then`. A failure answers and ends the call. */
[[nodiscard]] int api_call_read(ApiCall *call, const RegistryRange *range, ApiReadStep then);
/* Like api_call_read(), for the one record with this key. */
[[nodiscard]] int api_call_get(ApiCall *call, RecordKey key, ApiRecordStep then);
/* Read all pages of a range, whose strings except `after` must outlive the scan, then run `then`. */
[[nodiscard]] int api_call_scan(ApiCall *call, ApiScan scan);
/* Read the IDs of all machines into call->machines, then run `then`. Once per call. */
[[nodiscard]] int api_call_read_machines(ApiCall *call, ApiStep then);
/* Read `n_items` items, then run `then`; at once if there are no items. */
[[nodiscard]] int api_call_fetch(ApiCall *call, size_t n_items, ApiFetchRange range,
                                 ApiFetchTake take, ApiStep then);
/* Commit call->write, then run `then`. Failures other than those of ApiWriteStep answer and end the
 * call. */
[[nodiscard]] int api_call_write(ApiCall *call, ApiWriteStep then);

/* A key in the form of tokens and RegistryRange.after: "UNIT", "MACHINE" or "MACHINE/UNIT". The caller
 * frees it; NULL = out of memory. */
char *api_key_text(const RecordKey *key);

/* The record that a read of one key has found, which may be damaged; or NULL. Borrowed. */
static inline const Record *api_page_record(const RegistryPage *page) {
        return page->n_records > 0 ? page->records : NULL;
}

/* Parse the unit file in the record that was read. `*file` stays as it is if the record is missing or
 * damaged, or is not a unit file. Returns 0 or -ENOMEM. */
[[nodiscard]] int api_page_parse(const RegistryPage *page, UnitFile **file);

/* The callback for call->request: runs call->request_then with any outcome. */
void api_call_on_request(StoreRequest *request, int status, const StoreReply *reply);

/* Changes by compare-and-swap. An attempt reads, decides, and writes on the condition that nothing it
 * has read has changed. After a conflict, or if the outcome of the write is unknown, the next attempt
 * starts by reading again, so it must cope with finding its own change.
 *
 * Run the first of up to API_ATTEMPTS_MAX attempts. */
[[nodiscard]] int api_call_attempt(ApiCall *call);
/* Begin call->write. It will commit only if the store is not closed, and the update in call->owner, if
 * any, is unchanged. Not a step. */
void api_call_begin_write(ApiCall *call);
/* Commit call->write, and run `then` if that succeeds; or retry. */
[[nodiscard]] int api_call_save(ApiCall *call, ApiStep then);
/* Commit call->write, unless it is empty, and answer 204; or retry. */
[[nodiscard]] int api_call_commit(ApiCall *call);
/* Run the next attempt. If none is left, answer `status` as the failure. */
[[nodiscard]] int api_call_retry(ApiCall *call, int status);
/* An ApiHandler.fail for attempts that make several reads at one revision: retries if that revision
 * was compacted in the meantime. */
[[nodiscard]] int api_call_retry_if_compacted(ApiCall *call, int status);

/* For code that issues reads: pins call->revision to the first page that a consistent call gets. */
void api_call_note_page(ApiCall *call, const RegistryPage *page);

/* An operation of a cancelled call has ended: end the call if no other is in flight. */
void api_call_ended_one(ApiCall *call);
/* The client has disconnected, or the API closes: cancel everything in flight, and end the call
 * once that has ended. */
void api_call_cancel(ApiCall *call);
void api_fetch_cancel(ApiFetch *fetch);

/* Is it application/json, ignoring case and parameters? */
bool api_type_is_json(const char *content_type);

/* Answer GET /metrics, which needs no call. */
void api_metrics(Api *api, HttpExchange *exchange);

/* gate.c: what the client may do, and the log of who did what */

/* The client's role. */
Role api_role(const Api *api, const HttpExchange *exchange);

/* How many of `n_max` slots are open to this client. The last few are reserved for clients without
 * TLS. */
unsigned api_share(const HttpExchange *exchange, unsigned n_max);

/* Answer 403, "<what> needs the role...", and log that. `unit` may be NULL, or an invalid name. */
void api_refuse(Api *api, HttpExchange *exchange, Role needed, const char *unit, const char *what);

/* Like api_refuse(), for a request that only root on the socket may make. */
void api_refuse_all_but_root(Api *api, HttpExchange *exchange, const char *what);

/* Log a refusal of the call, which still has its exchange. */
void api_call_log_refusal(ApiCall *call, const char *why);

/* Answer with this status and message, log that as a refusal, and end the call. */
[[nodiscard]] int api_call_refuse(ApiCall *call, int status, const char *why);

/* Is the client's name verified, so that records name it as their author? With access.conf or a
 * certificate it is. */
bool api_names_author(const Api *api, const HttpExchange *exchange);

/* If api_names_author(), replace the author that the client claims with its authenticated name. `*by`
 * is owned, or NULL. The call must still have its exchange. Returns 0 or -ENOMEM. */
[[nodiscard]] int api_call_name_author(const ApiCall *call, const char **by);

/* Write the request's author for the history: the client's name or, if that is not verified
 * (api_names_author()), the value of the header Fleet-Author. */
void api_call_author(const ApiCall *call, char ret_author[static ACCESS_USER_BYTES]);

/* Log what the call has written since the last audit. Ending a call does this too. */
void api_call_audit(ApiCall *call, bool is_made);

/* Set call->principal from the header Fleet-For, if the daemon's own user has sent it. */
void api_call_note_principal(ApiCall *call);

/* Log the subject's action on `object` (may be NULL) and on the subject's `units`. */
void api_call_log(const ApiCall *call, LogSubject subject, const char *object);

/* level-check.c: refuses a request that needs a higher feature level than some machines have */

/* Which machines must have the feature level. */
typedef enum LevelScope {
        LEVEL_OF_LEADER,
        LEVEL_OF_ALL,
} LevelScope;

/* What a request needs. */
typedef struct LevelNeed {
        Feature feature;
        LevelScope scope;
        const char *subject; /* prefix of the refusal, or NULL; must outlive the call */
} LevelNeed;

/* A step: run `then` if the machines have the level, at once for FEATURE_NONE. Otherwise answer 409
 * with the machines to upgrade, and end the call. Records that cannot be read do not count. */
[[nodiscard]] int api_call_require_level(ApiCall *call, LevelNeed need, ApiStep then);

/* units/updates.c: refuses requests from clients that no longer own their update */

/* A step, the first of an attempt: if the query names an update, and a term of ownership that has
 * ended, answer 410. Otherwise set call->owner, and run `then`. */
[[nodiscard]] int api_call_check_owner(ApiCall *call, ApiStep then);

/* state/local.c: what this machine knows of its units without the store */

/* Does the request have local=true? */
bool api_local_is_asked(const HttpExchange *exchange);

/* Set `ret_name` (borrowed) to the name in `names` of a unit that fleet has not loaded here, or to
 * NULL. Without `must_be_loaded`, units that are scheduled here count as loaded. Returns 0, or an error
 * for api_local_fail(). */
[[nodiscard]] int api_local_find_foreign(const Api *api, const StrList *names, bool must_be_loaded,
                                         const char **ret_name);

/* Answer an error from api_local_find_foreign(), and end the call. */
[[nodiscard]] int api_local_fail(ApiCall *call, int error);
