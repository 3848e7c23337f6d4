/* SPDX-License-Identifier: Apache-2.0 */

/* Keeps the table of roles and revoked keys (api/keys/table.h), on a machine that admits clients by
 * their certificates.
 *
 *   store --watch--> table --child--> the file "keys" in the state directory --next start--> table
 *     ^                |
 *     +-- revocations -+   that it lacks, after a restore
 *
 * Every request is checked against the table, so a change is in force at once. Connections to the API
 * are closed a moment later, so that an admin who revokes or demotes their own key gets the answer.
 *
 * On a machine that has joined by token, the record `cluster` is watched and saved in the same way
 * (store/backend.c).
 */

#include <unistd.h>

#include "fleetd/daemon-private.h"
#include "lib/base/revoked.h"
#include "lib/base/system/file.h"
#include "lib/registry/follow.h"
#include "lib/registry/write.h"

constexpr uint64_t EXPEL_US = 500 * US_PER_MS;
constexpr uint64_t RETRY_US = 5 * US_PER_S;

typedef enum ListState {
        LIST_RUNNING,
        LIST_COMPLETE,
        LIST_FAILED, /* a record found no room in the table */
} ListState;

struct KeyWatch {
        Daemon *daemon; /* borrowed */
        RegistryFollow follow;
        ListState list;
        LoopTimer expel;
        LoopTimer work; /* saves the table, repairs the store, or lists again */

        Child *saver;    /* owned; the child that saves the table, or NULL */
        int saver_error; /* the result that `saver` sends back */
        int save_error;  /* result of the last attempt to save */
        bool is_unsaved; /* the table has changed since the last saver began */

        RegistryRead read;
        RegistryWrite write;
        char repaired[FINGERPRINT_BYTES]; /* the key that `read` and `write` are restoring */
};

static void work_in(KeyWatch *watch, uint64_t delay_us) {
        if (!watch->daemon->is_closing && (delay_us == 0 || !timer_is_set(&watch->work)))
                timer_set_in(watch->daemon->loop, &watch->work, delay_us);
}

/* --- the copy on disk */

/* Writes the key table and the record `cluster` to the state directory. Blocks. */
static int save(const Daemon *daemon) {
        _cleanup_(buf_done) Buf keys = buf_make(KEY_TABLE_TEXT_MAX_BYTES),
                                cluster = buf_make(RECORD_MAX_BYTES);
        int r = key_table_format(&daemon->access.keys, &keys);

        r = r ?: state_write(STATE_KEY_TABLE, keys.data, NULL);
        if (r < 0 || !daemon->backend.is_cluster_current)
                return r;
        r = schema_append(&cluster_record_schema, &daemon->backend.cluster, &cluster);
        return r ?: state_write(STATE_CLUSTER, cluster.data, NULL);
}

static void saver_run(int fd, void *userdata) {
        const KeyWatch *watch = userdata;
        const int r = save(watch->daemon);

        if (write(fd, &r, sizeof(r)) < 0)
                _exit(1);
}

static void note_saved(KeyWatch *watch, int error) {
        if (error < 0 && error != watch->save_error)
                log_line(LOG_ERR,
                         "Cannot save the roles and revoked keys in the state directory: %s",
                         strerror(-error));
        watch->save_error = error;
        watch->is_unsaved |= error < 0;
        if (watch->is_unsaved)
                work_in(watch, error < 0 ? RETRY_US : 0);
}

static void saver_on_end(size_t n_bytes, void *userdata) {
        KeyWatch *watch = userdata;

        watch->saver = child_free(watch->saver);
        note_saved(watch, n_bytes == sizeof(int) ? watch->saver_error : -EIO);
}

static void saver_start(KeyWatch *watch) {
        const ChildWork work = { saver_run, saver_on_end, watch, &watch->saver_error, sizeof(int) };
        int r = child_new(&watch->saver, watch->daemon->loop, &work);

        watch->is_unsaved = false;
        if (r < 0)
                note_saved(watch, r);
}

static void load(KeyTable *table) {
        _cleanup_(freep) char *text = NULL;
        size_t n_bytes = 0;
        int r = file_read(state_path(STATE_KEY_TABLE).text, KEY_TABLE_TEXT_MAX_BYTES, &text,
                          &n_bytes);

        if (r == -ENOENT)
                return;
        key_table_parse(table, text ?: "", n_bytes);
        if (table->is_incomplete)
                log_line(
                        LOG_ERR,
                        "Cannot read the file keys in the state directory: %s; no certificate is admitted until the store has been read",
                        r < 0 ? strerror(-r) : "it is damaged");
}

/* --- restoring lost revocations, one at a time: the watch reports each write, which starts the next */

static void repair_on_written(RegistryWrite *write, int status, int64_t) {
        KeyWatch *watch = container_of(write, KeyWatch, write);

        if (status == 0)
                log_line(LOG_NOTICE, "The store had lost the revocation of the key %s: restored it",
                         watch->repaired);
        registry_write_clear(write);
        work_in(watch, status == 0 ? 0 : registry_retry_us(watch->daemon->registry, RETRY_US));
}

static void repair_on_read(RegistryRead *read, int status, const RegistryPage *page) {
        KeyWatch *watch = container_of(read, KeyWatch, read);
        Daemon *daemon = watch->daemon;
        Record record = { { RECORD_KEY, .unit = watch->repaired } };
        const Record *stored = status == 0 && page->n_records > 0 ? page->records : NULL;

        if (stored)
                record.public_key = stored->public_key;
        if (status != 0 || daemon->is_closing || record.public_key.revoked_s > 0) {
                work_in(watch, registry_retry_us(daemon->registry, RETRY_US));
                return;
        }

        record.public_key.revoked_s = env_wall_us(loop_env(daemon->loop)) / US_PER_S ?: 1;
        record.public_key.by = NULL;
        registry_write_begin(&watch->write, daemon->registry);
        registry_write_if_open(&watch->write);
        registry_write_if_modified_at(&watch->write, record.key, stored ? stored->mod_revision : 0);
        registry_write_put(&watch->write, &record);
        if (registry_write_commit(&watch->write, repair_on_written) != 0)
                work_in(watch, RETRY_US);
}

static void repair(KeyWatch *watch) {
        const KnownKey *key = key_table_unstored(&watch->daemon->access.keys);
        const RegistryRange range = { .key = { RECORD_KEY, .unit = watch->repaired } };

        if (!key || registry_read_is_pending(&watch->read) ||
            registry_write_is_pending(&watch->write))
                return;
        memcpy(watch->repaired, key->fingerprint, sizeof(watch->repaired));
        if (registry_read(watch->daemon->registry, &watch->read, &range, repair_on_read) != 0)
                work_in(watch, RETRY_US);
}

static void on_work(LoopTimer *timer) {
        KeyWatch *watch = container_of(timer, KeyWatch, work);

        /* Never save an incomplete table: the next start would take it for complete. */
        if (watch->is_unsaved && !watch->saver && !watch->daemon->access.keys.is_incomplete)
                saver_start(watch);
        if (watch->list == LIST_COMPLETE)
                repair(watch);
        else if (watch->list == LIST_FAILED)
                registry_follow_restart(&watch->follow);
}

/* --- open connections */

static bool is_lowered(const HttpPeer *peer, void *userdata) {
        const KeyTable *table = userdata;
        const KnownKey *key = key_table_find(table, peer->fingerprint);

        return peer->kind == HTTP_PEER_CERT &&
               (table->is_incomplete || (key && peer->since_us <= key->lowered_us));
}

static void on_expel(LoopTimer *timer) {
        Daemon *daemon = container_of(timer, KeyWatch, expel)->daemon;

        if (daemon->https)
                http_server_expel(daemon->https, is_lowered, &daemon->access.keys);
        key_table_settle(&daemon->access.keys);
}

static void note_change(KeyWatch *watch) {
        Daemon *daemon = watch->daemon;

        watch->is_unsaved = true;
        daemon_note_backup_keys(daemon);
        if (daemon->serve)
                serve_check_clients(daemon->serve);
        if (!timer_is_set(&watch->expel))
                timer_set_in(daemon->loop, &watch->expel, EXPEL_US);
}

const char *daemon_key_refusal(const char *fingerprint, void *userdata) {
        const Daemon *daemon = userdata;
        const char *why = key_table_refusal(&daemon->access.keys, fingerprint);

        if (!why || daemon->access.keys.is_incomplete)
                return why;
        return REVOKED_MACHINE_WORDS
                "it was removed from the cluster, and can return with 'fleetd join' and a token";
}

/* --- the watch */

static void on_reset(RegistryFollow *follow) {
        KeyWatch *watch = container_of(follow, KeyWatch, follow);

        watch->list = LIST_RUNNING;
        key_table_begin_list(&watch->daemon->access.keys);
}

static void on_key(KeyWatch *watch, const Record *record) {
        Daemon *daemon = watch->daemon;
        int r = key_table_apply(&daemon->access.keys, record->key.unit,
                                record->is_deleted || record->is_bad ? NULL : &record->public_key,
                                loop_now_us(daemon->loop));

        if (r < 0 && !daemon->access.keys.is_incomplete)
                log_line(LOG_ERR,
                         "Cannot keep all roles and revoked keys: %s; no certificate is admitted",
                         r == -ENOBUFS ? "the store has too many" : strerror(-r));
        if (r < 0) {
                daemon->access.keys.is_incomplete = true;
                watch->list = LIST_FAILED;
                work_in(watch, RETRY_US);
        }
        if (r != 0)
                note_change(watch);
        if (watch->list == LIST_COMPLETE && (r > 0 || key_table_unstored(&daemon->access.keys)))
                work_in(watch, 0);
}

static void on_record(RegistryFollow *follow, const Record *record) {
        KeyWatch *watch = container_of(follow, KeyWatch, follow);

        if (record->key.kind == RECORD_KEY) {
                on_key(watch, record);
        } else if (daemon_note_cluster(watch->daemon, record)) {
                daemon_check_backups(watch->daemon);
                watch->is_unsaved = true;
                if (watch->list == LIST_COMPLETE)
                        work_in(watch, 0);
        }
}

static void on_synced(RegistryFollow *follow) {
        KeyWatch *watch = container_of(follow, KeyWatch, follow);
        KeyTable *table = &watch->daemon->access.keys;

        if (key_table_end_list(table, loop_now_us(watch->daemon->loop)))
                note_change(watch);
        if (watch->list == LIST_FAILED)
                return;

        watch->list = LIST_COMPLETE;
        watch->is_unsaved |= table->is_incomplete;
        table->is_incomplete = false;
        work_in(watch, 0);
}

/* --- public functions */

int daemon_start_keys(Daemon *daemon) {
        static const RegistryFollowFns fns = { .on_reset = on_reset,
                                               .on_record = on_record,
                                               .on_synced = on_synced };
        const RegistryFollowKey keys[] = { { .key.kind = RECORD_KEY },
                                           { .key.kind = RECORD_CLUSTER } };
        const bool has_joined = daemon_has_joined(daemon->config);
        KeyWatch *watch;

        if (!has_joined && !*daemon->config->api_listen &&
            !(daemon->serve && *daemon->config->store_cafile))
                return 0;

        watch = daemon->access.key_watch = calloc(1, sizeof(*watch));
        if (!watch)
                return -ENOMEM;
        *watch = (KeyWatch){ .daemon = daemon, .expel.fn = on_expel, .work.fn = on_work };
        load(&daemon->access.keys);
        return registry_follow_start(daemon->registry, &watch->follow, keys, has_joined ? 2 : 1,
                                     &fns);
}

void daemon_stop_keys(Daemon *daemon) {
        KeyWatch *watch = daemon->access.key_watch;

        if (!watch)
                return;
        registry_follow_stop(&watch->follow);
        timer_clear(&watch->expel);
        timer_clear(&watch->work);
        registry_read_cancel(&watch->read);
        registry_write_cancel(&watch->write);
}

void daemon_save_keys(Daemon *daemon) {
        KeyWatch *watch = daemon->access.key_watch;

        if (!watch || (!watch->is_unsaved && !watch->saver) || daemon->access.keys.is_incomplete)
                return;
        watch->saver = child_free(watch->saver);
        watch->is_unsaved = false;
        note_saved(watch, save(daemon));
}

void daemon_free_keys(Daemon *daemon) {
        if (daemon->access.key_watch) {
                child_free(daemon->access.key_watch->saver);
                registry_write_clear(&daemon->access.key_watch->write);
        }
        free(TAKE(daemon->access.key_watch));
        key_table_done(&daemon->access.keys);
}

const char *daemon_keys_fault(const Daemon *daemon) {
        if (daemon->access.keys.is_incomplete)
                return "it does not know all revoked keys, so it admits no certificate; its log says why";
        if (daemon->access.key_watch && daemon->access.key_watch->save_error < 0)
                return "it cannot save the roles and revoked keys in its state directory; its log says why";
        return NULL;
}

bool daemon_has_authority(const Daemon *daemon) {
        return *daemon->config->api_listen && state_has(STATE_AUTHORITY);
}

/* Adds the authority on the store's member that we are connected to, since only that member is
 * known to be up. */
static int add_connected_member(const Daemon *daemon, const ClusterRecord *cluster,
                                StrList *addresses) {
        for (size_t i = 0; daemon && i < cluster->n_members; i++)
                if (streq(cluster->members[i].url, daemon->connection.endpoint))
                        return cluster_record_authorities(
                                &(ClusterRecord){ .members = &cluster->members[i], .n_members = 1 },
                                addresses);
        return 0;
}

int daemon_read_authority(char ret_pin[static FINGERPRINT_BYTES], StrList *addresses,
                          void *userdata) {
        _cleanup_(cluster_record_done) ClusterRecord cluster = { 0 };
        _cleanup_(freep) char *pin = NULL;
        int r = state_read(STATE_PIN, &pin, NULL);

        if (r == 0 && fingerprint_is_valid(text_trim(pin)))
                memcpy(ret_pin, text_trim(pin), FINGERPRINT_BYTES);
        r = r ?: state_read_lines(STATE_AUTHORITIES, addresses, NULL);
        if (r < 0 || cluster_record_load(&cluster, NULL) < 0 || cluster.n_members == 0)
                return r == -ENOMEM ? r : 0;

        /* The file begins with the authority that signed last, but that machine may have been
         * removed since. So a machine that is no authority itself uses only the members. */
        if (!state_has(STATE_AUTHORITY)) {
                strlist_done(addresses);
                r = add_connected_member(userdata, &cluster, addresses);
        }
        return r ?: cluster_record_authorities(&cluster, addresses);
}
