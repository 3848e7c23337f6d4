/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The harness of the store's contract tests. It provides a store of the tested backend for each
 * case, and functions that wait, so that a case reads like a script. Cases do not depend on the
 * backend; what only some backends can do has its own cases.
 *
 * Everything that a case creates lives until the case ends: keys, calls and recorders need not be
 * freed.
 */

#include <check.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/store/store.h"
#include "lib/store/watch.h"
#include "tests/contract/etcd-process.h"
#include "tests/fakes/store-memory.h"
#include "tests/sim/virtual-env.h"
#include "tests/unit/builtin/sqlite-file.h"

/* The backends. */
typedef enum HarnessBackend {
        HARNESS_MEMORY_VIRTUAL, /* memory, on a virtual clock */
        HARNESS_MEMORY_REAL,    /* memory, on the real clock */
        HARNESS_SQLITE,         /* the built-in store, on a virtual clock */
        HARNESS_ETCD,           /* an etcd started by the harness, like all that follow */
        HARNESS_SERVED,         /* the built-in store, served by a separate process */
        HARNESS_ETCD_TLS,       /* etcd with client certificates */
        HARNESS_ETCD_AUTH,      /* the same with users */
} HarnessBackend;

/* Start the run and what all its cases share. Returns 0, or -1 after printing a message. */
int harness_begin(HarnessBackend backend);

/* End what harness_begin() started. */
void harness_end(void);

/* Check's fixtures for a case: create a loop and a store, and clean up. */
void harness_set_up(void);
void harness_tear_down(void);

/* Check's fixture for a case that disturbs the store's server, and so gets its own etcd. */
void harness_set_up_private_etcd(void);

/* The case's loop and first client, and the server behind it; NULL if the backend has none. */
Loop *harness_loop(void);
Store *harness_store(void);
MemoryStore *harness_memory(void);
EtcdProcess *harness_etcd(void);

/* The file of the built-in store. harness_reopen() continues with it as after a restart of the
 * daemon: the stores are closed, and there is one new client. */
const SqliteTestFile *harness_sqlite_file(void);
void harness_reopen(void);

/* Close the stores. The file is not used again until harness_reopen(). */
void harness_close_file(void);

/* Can the store tell that a write was not made because it was never sent? */
bool harness_knows_its_queue(void);
/* How much too late something may happen: not at all on a virtual clock, but on the real one a busy
 * machine may keep the test or the store from running. */
uint64_t harness_delay_us(void);

/* Create another client of the same store. */
Store *harness_connect(void);

/* Restart the case with an empty store, a new clock and this seed. Only for memory on
 * a virtual clock. */
void harness_restart_with_seed(uint64_t seed);

/* Close a client and wait for that. It is freed at the end of the case. */
void harness_close(Store *store);

/* A key of this case: "<prefix of the case><name>". It lives until the case ends. */
StoreBytes key(const char *name);

/* The end of the range of all keys that begin with key(name). */
StoreBytes end_of(const char *name);

/* Run the loop until `is_done` returns true. The case fails after 30 s. */
void wait_until(bool (*is_done)(void *userdata), void *userdata);

/* Run the loop for this long on its clock. Use this to check that something does not happen; wait
 * for what must happen. */
void wait_for_us(uint64_t us);

/* Make the store stop answering, as if its server hung, and answer again. */
void silence(void);
void unsilence(void);

/* Compact the history below a revision. */
void compact(int64_t revision);

/* A key and its value as received; copies. */
typedef struct SeenKv {
        StoreBytes key;
        StoreBytes value;
        int64_t create_revision;
        int64_t mod_revision;
        int64_t version;
        int64_t lease;
        bool is_deletion; /* for an event */
        size_t report;    /* for an event: the number of its report */
} SeenKv;

/* A request and its result. */
typedef struct Call {
        StoreRequest request;
        unsigned n_done;  /* how often its callback ran */
        int status;       /* of the last time */
        StoreReply reply; /* valid if `status` is 0; without kvs */
        SeenKv *kvs;
        size_t n_kvs;
} Call;

/* Memory until the end of the case. */
void *allocate(size_t n_bytes);

/* Create a call for the functions that start requests, and the callback to pass to them. */
Call *call_new(void);
void call_done(StoreRequest *request, int status, const StoreReply *reply);

/* Wait for a call to end and return its status. The case fails if it ended more than once. */
int call_wait(Call *call);

/* Start a request, wait for it, and return its call. */
Call *range(StoreRange arguments);
Call *txn(const StoreCompare *compares, size_t n_compares, const StoreOp *ops, size_t n_ops);
Call *lease_grant(int64_t ttl_s);
Call *lease_grant_as(int64_t lease, int64_t ttl_s);
Call *lease_keep_alive(int64_t lease);
Call *lease_revoke(int64_t lease);
Call *lease_query(int64_t lease);
Call *status(void);

/* All keys of the case that begin with key(name). */
Call *list(const char *name);

/* Write or delete one key and return the revision. The case fails if the store does not do it. */
int64_t put(const char *name, const char *value);
int64_t put_with_lease(const char *name, const char *value, int64_t lease);
int64_t erase(const char *name);

/* Write `n_keys` keys "<name>0000"... with this value in one commit. Returns its revision. */
int64_t put_many(const char *name, size_t n_keys, const char *value);

/* Grant a lease and return its ID. */
int64_t granted_lease(int64_t ttl_s);

/* The store's current revision. */
int64_t current_revision(void);

/* A watch and everything it has reported. */
typedef struct Recorder {
        StoreWatch watch;
        SeenKv *events;
        size_t n_events;
        size_t n_reports; /* with events */
        size_t n_ends;    /* reports that ended it */
        int end_kind;     /* STORE_WATCH_*, of the last one */
        int64_t end_revision;
        void (*then)(struct Recorder *recorder); /* called after each report, or NULL */
        void *userdata;                          /* for `then` */
} Recorder;

/* Watch [key, end), recording. */
Recorder *recorder_new(StoreBytes start, StoreBytes end, int64_t start_revision);

/* Start a recorder again. */
void recorder_start(Recorder *recorder, StoreBytes start, StoreBytes end, int64_t start_revision);

/* The callback of a recorder's watch. */
void recorder_on_report(StoreWatch *watch, const StoreWatchReport *report);

/* Wait until it has this many events. The case fails if there are more. */
void recorder_wait(Recorder *recorder, size_t n_events);

/* Wait until a report has ended the watch. */
void recorder_wait_end(Recorder *recorder);

/* Are the bytes this string? */
bool bytes_are(StoreBytes bytes, const char *string);

/* The cases, by subject. */
TCase *range_cases(void);
TCase *txn_cases(void);
TCase *watch_cases(void);
TCase *watch_history_cases(void);
TCase *lease_cases(void);
TCase *request_cases(void);
TCase *fault_cases(void);  /* memory, virtual clock */
TCase *etcd_cases(void);   /* etcd */
TCase *sqlite_cases(void); /* the built-in store */

/* Are the bytes the case's key with this name? */
bool is_key(StoreBytes bytes, const char *name);
