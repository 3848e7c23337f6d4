/* SPDX-License-Identifier: Apache-2.0 */

/* Creates the built-in store, opens its file, and reopens the file after a failure.
 *
 * While the file cannot be used, requests wait until their deadlines, watches are silent, and no lease
 * expires, since none could be renewed: each gets its full TTL once the file is back. Each cause of
 * trouble is reported once.
 *
 * The other parts: client.c (store.h), call.c (requests), batch.c (what is carried out in one turn),
 * watch.c; and, in a module, sqlite-*.c, the only files that know SQLite (sqlite-engine.h). */

#include "lib/builtin-store/builtin.h"
#include "lib/base/system/file.h"
#include "lib/store/space.h"

#include <assert.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/collections/foreach.h"
#include "lib/builtin-store/private.h"

enum { HISTORY_REVISIONS = 10000 };      /* default for the most revisions to keep */
constexpr uint64_t REOPEN_US = US_PER_S; /* between attempts to open the file */
/* Delay before a retry when another process holds a lock. */
constexpr uint64_t BUSY_US = 20 * US_PER_MS;

/* The SQLite module's engine, once loaded. The module is never unloaded. */
static const SqliteEngine *loaded_engine;

int builtin_load(const SqliteEngine **ret_engine, const char *module, Diag *diag) {
        const ModuleHead *head;
        int r = 0;

        if (!loaded_engine) {
                r = module_load(&head, module ? module : FLEET_SQLITE_MODULE, SQLITE_ENGINE_SYMBOL,
                                "the built-in store", diag);
                if (r == 0)
                        loaded_engine = container_of(head, SqliteEngine, head);
        }
        *ret_engine = loaded_engine;
        return r;
}

/* ---- the file's leases */

SqliteLease *builtin_lease_add(Builtin *builtin, int64_t id, int64_t ttl_s, uint64_t left_us) {
        _cleanup_(freep) SqliteLease *lease = calloc(1, sizeof(*lease));

        if (!lease)
                return NULL;
        lease->lease = (StoreLease){ .id = id, .ttl_s = ttl_s };
        if (left_us > store_lease_ttl_us(&lease->lease))
                left_us = store_lease_ttl_us(&lease->lease);
        return store_leases_add(&builtin->leases, &lease->lease, left_us) < 0 ? NULL : TAKE(lease);
}

void builtin_lease_free(Builtin *builtin, StoreLease *lease) {
        store_leases_remove(&builtin->leases, lease);
        free(container_of(lease, SqliteLease, lease));
}

static void sqlite_drop_leases(Builtin *builtin) {
        while (builtin->leases.n_leases > 0)
                builtin_lease_free(builtin, builtin->leases.all[builtin->leases.n_leases - 1]);
}

typedef struct LeaseReading {
        Builtin *builtin; /* borrowed */
        bool has_left;    /* the file has the remaining time of some lease */
} LeaseReading;

static int on_lease(const SqliteFileLease *found, void *userdata) {
        uint64_t left_us = found->left_us >= 0 ? (uint64_t)found->left_us : UINT64_MAX;
        LeaseReading *reading = userdata;

        reading->has_left |= found->left_us >= 0;
        return builtin_lease_add(reading->builtin, found->id, found->ttl_s, left_us) ? 0 : -ENOMEM;
}

/* Reads the file's identity, or sets a random one if the file is new. */
static int sqlite_identify(Builtin *builtin, Diag *diag) {
        int64_t drawn;

        do
                env_random_bytes(loop_env(builtin->loop), &drawn, sizeof(drawn));
        while (drawn == 0);
        return builtin->engine->identify(builtin->file, drawn, &builtin->identity, diag);
}

/* With `is_closing`, saves the remaining time of every lease in the file; otherwise clears it, which is
 * done after opening. So a file has remaining times only after a clean close. After a crash it is
 * unknown when a lease was last renewed, so each gets its full TTL. */
static int sqlite_keep_leases(Builtin *builtin, bool is_closing, Diag *diag) {
        uint64_t now_us = loop_now_us(builtin->loop);
        int r;

        if (builtin->leases.n_leases == 0)
                return 0;

        r = builtin->engine->begin(builtin->file, true, diag);
        for (size_t i = 0; r == 0 && i < builtin->leases.n_leases; i++) {
                const StoreLease *lease = builtin->leases.all[i];
                uint64_t left_us = lease->deadline_us > now_us ? lease->deadline_us - now_us : 0;

                r = builtin->engine->lease_keep(builtin->file, lease->id,
                                                is_closing ? (int64_t)left_us : -1, diag);
        }
        if (r == 0)
                r = builtin->engine->commit(builtin->file, diag);
        if (r < 0)
                builtin->engine->rollback(builtin->file);
        return r;
}

static int sqlite_read_leases(Builtin *builtin, Diag *diag) {
        LeaseReading reading = { .builtin = builtin };
        int r;

        /* Resume expiry before adding the leases, because resuming gives every lease its full TTL. */
        sqlite_drop_leases(builtin);
        store_leases_pause(&builtin->leases, false);
        r = builtin->engine->leases(builtin->file, on_lease, &reading, diag);
        if (r < 0)
                return r;

        /* Write only if there is something to clear: the store must open even on a full disk. */
        return reading.has_left ? sqlite_keep_leases(builtin, false, diag) : 0;
}

/* ---- trouble */

static void sqlite_report_connection(Builtin *builtin) {
        FOREACH_IN_LIST (BuiltinClient, client, &builtin->clients, node)
                loop_defer(builtin->loop, &client->connection);
}

void builtin_note_trouble(Builtin *builtin, const char *why) {
        bool is_new = why && !streq(builtin->trouble, why);

        (void)snprintf(builtin->trouble, sizeof(builtin->trouble), "%s", why ? why : "");
        if (!is_new)
                return;

        /* Skip clients that are about to be told of a lost connection: that includes the reason. */
        FOREACH_IN_LIST (BuiltinClient, client, &builtin->clients, node)
                if (builtin->file || !store_is_connected(&client->store))
                        store_report_trouble(&client->store, why);
}

void builtin_retry(Builtin *builtin) {
        timer_set_in(builtin->loop, &builtin->retry, builtin->file ? BUSY_US : REOPEN_US);
}

void builtin_lose(Builtin *builtin, int r, const Diag *diag) {
        if (builtin->file) {
                builtin_hold_watches(builtin);
                builtin->engine->close(builtin->file);
                builtin->file = NULL;
                store_leases_pause(&builtin->leases, true);
                sqlite_report_connection(builtin);
        }
        builtin_note_trouble(builtin,
                             diag->message[0] ? diag->message : store_outcome_to_string(r));
        builtin_retry(builtin);
}

/* ---- opening and closing */

BuiltinPosition builtin_position(const Builtin *builtin) {
        if (!builtin->file)
                return (BuiltinPosition){ 0 };
        return (BuiltinPosition){ builtin->identity, builtin->engine->revision(builtin->file) };
}

bool builtin_is_gone(const Builtin *builtin) {
        struct stat st;

        if (builtin->file && builtin->engine->is_moved(builtin->file))
                return true;
        return stat(builtin->path, &st) < 0 ? errno == ENOENT : st.st_size == 0;
}

static int builtin_check(const Builtin *builtin, Diag *diag) {
        return builtin->check ? builtin->check(builtin_position(builtin), builtin->userdata, diag)
                              : 0;
}

/* The log stays if the former process has crashed, or has closed the file on a full disk. */
static bool builtin_has_log(const Builtin *builtin) {
        char path[PATH_MAX];

        return path_format(path, "%s-wal", builtin->path) == 0 && access(path, F_OK) == 0;
}

static void builtin_open(Builtin *builtin) {
        const bool may_have_refused = *builtin->trouble || builtin_has_log(builtin);
        Diag diag = { 0 };
        int r;

        assert(!builtin->file);

        r = builtin_load(&builtin->engine, builtin->module, &diag);
        if (r == 0 && builtin_is_gone(builtin))
                r = builtin_check(builtin, &diag);
        if (r == 0)
                r = builtin->engine->open(&builtin->file, builtin->path, &diag);
        if (r == 0)
                r = sqlite_identify(builtin, &diag);
        if (r == 0)
                r = builtin_check(builtin, &diag);
        if (r == 0)
                r = sqlite_read_leases(builtin, &diag);
        if (r < 0) {
                builtin_lose(builtin, r, &diag);
                return;
        }

        /* The holders of the leases may have tried to write while the store was closed. */
        if (may_have_refused || builtin->leases.n_leases > 0)
                builtin->refused_us = loop_now_us(builtin->loop);
        builtin_note_trouble(builtin, NULL);
        sqlite_report_connection(builtin);
        builtin_resume_watches(builtin);
        builtin_wake(builtin);
}

/* ---- checking a file that no process uses */

int builtin_has_lasting(const BuiltinOptions *options, const char *ignored, bool *ret_has,
                        Diag *diag) {
        const StoreCommand all = { .kind = STORE_COMMAND_RANGE,
                                   .key = { .data = "", .n_bytes = 1 },
                                   .end = { .data = "", .n_bytes = 1 },
                                   .limit = STORE_PAGE_KEYS,
                                   .keys_only = true };
        const SqliteEngine *engine;
        StoreAnswer answer = { 0 };
        SqliteFile *file;
        bool has;
        int r;

        r = builtin_load(&engine, options->module, diag);
        if (r == 0)
                r = engine->open(&file, options->path, diag);
        if (r < 0)
                return r;

        r = engine->command(file, &all, &answer, diag);
        has = answer.more;
        for (size_t i = 0; r == 0 && !has && i < answer.rows.n_kvs; i++)
                has = answer.rows.kvs[i].lease == 0 &&
                      !memmem(answer.rows.kvs[i].key.data, answer.rows.kvs[i].key.n_bytes, ignored,
                              strlen(ignored));
        if (r == 0)
                *ret_has = has;
        store_answer_done(&answer);
        engine->close(file);
        return r;
}

/* ---- the store */

static void builtin_on_due(StoreLeases *leases) {
        Builtin *builtin = container_of(leases, Builtin, leases);

        builtin->has_due = true;
        builtin_wake(builtin);
}

static void builtin_on_retry(LoopTimer *timer) {
        Builtin *builtin = container_of(timer, Builtin, retry);

        if (!builtin->file) {
                builtin_open(builtin);
                return;
        }
        builtin_resume_watches(builtin);
        builtin_wake(builtin);
}

static void builtin_on_history(LoopTimer *timer) {
        Builtin *builtin = container_of(timer, Builtin, history);

        builtin_compact(builtin, builtin->mark);
}

int builtin_new(Builtin **ret_builtin, Loop *loop, const BuiltinOptions *options) {
        Builtin *builtin = calloc(1, sizeof(*builtin));

        if (!builtin)
                return -ENOMEM;

        builtin->loop = loop;
        builtin->check = options->check;
        builtin->committed = options->committed;
        builtin->userdata = options->userdata;
        builtin->batch.fn = builtin_on_batch;
        builtin->retry.fn = builtin_on_retry;
        builtin->history.fn = builtin_on_history;
        builtin->history_revisions = options->history_revisions ?: HISTORY_REVISIONS;
        store_leases_init(&builtin->leases, loop, builtin_on_due);
        store_leases_pause(&builtin->leases, true);
        builtin->path = strdup(options->path);
        if (!builtin->path || text_copy(options->module, &builtin->module) < 0) {
                (void)builtin_free(builtin);
                return -ENOMEM;
        }

        timer_set_in(loop, &builtin->retry, 0);
        *ret_builtin = builtin;
        return 0;
}

Builtin *builtin_free(Builtin *builtin) {
        if (!builtin)
                return NULL;

        assert(list_is_empty(&builtin->clients));
        if (builtin->file) {
                /* Unless they are saved, the leases get their full TTL at the next start. That start
                 * must clear what is saved, and could not open the file without space for it. */
                if (builtin->engine->has_room(builtin->file) &&
                    builtin->engine->verify(builtin->file, NULL) == 0)
                        (void)sqlite_keep_leases(builtin, true, NULL);
                builtin->engine->close(builtin->file);
        }
        sqlite_drop_leases(builtin);
        store_leases_done(&builtin->leases);
        loop_defer_cancel(&builtin->batch);
        timer_clear(&builtin->retry);
        timer_clear(&builtin->history);
        free(builtin->path);
        free_text(builtin->module);
        free(builtin);
        return NULL;
}

/* ---- state available without a request (serving.h) */

SqliteState builtin_state(Builtin *builtin) {
        SqliteState state = { .why = builtin->trouble, .identity = (uint64_t)builtin->identity };

        if (!builtin->file)
                return state;

        state.is_open = true;
        state.was_full = builtin->refused_us > 0 &&
                         loop_now_us(builtin->loop) - builtin->refused_us < STORE_CATCH_UP_US;
        /* In an idle cluster, no write would show that there is space again. */
        if (builtin->is_full && !state.was_full && builtin->engine->has_room(builtin->file)) {
                builtin->is_full = false;
                builtin_note_trouble(builtin, NULL);
        }
        state.revision = builtin->engine->revision(builtin->file);
        state.compacted = builtin->engine->compacted(builtin->file);
        return state;
}

void builtin_size(Builtin *builtin, int64_t *ret_bytes, int64_t *ret_used_bytes) {
        *ret_bytes = *ret_used_bytes = 0;
        if (builtin->file)
                builtin->engine->size(builtin->file, ret_bytes, ret_used_bytes);
}

int builtin_previous(Builtin *builtin, const StoreKv *kv, SqliteRows *rows) {
        return builtin->file ? builtin->engine->previous(builtin->file, kv, rows, NULL)
                             : STORE_E_UNREACHABLE;
}
