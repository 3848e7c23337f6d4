/* SPDX-License-Identifier: Apache-2.0 */

/* Watchers: list at one revision in pages, then watch from the next revision.
 *
 *       restart --> LISTING ---- all parts, page by page ----> WATCHING <----------+
 *                    |   ^                                        |                |
 *                    v   | history checked                        v                |
 *                 LIST_PAUSED                               WATCH_PAUSED <--> RESUMING
 *
 * A page is read again if the store is unreachable. A compaction, a denied watch or the caller's
 * request is a restart, from any state.
 *
 * Without watches (registry_set_polling()), WATCHING ends after the polling interval, and everything
 * is listed again.
 *
 * Nothing is reported from a store whose history is not the one the registry knows (restore-detect.c).
 * While that is being checked, watchers wait before their next page, and their watches are off.
 *
 * Afterwards the watches resume where they were. But to serve a watch from an old revision, etcd
 * reads all changes of all keys since then, and writes nothing meanwhile. Thousands of such watches
 * stop it for minutes. So a watcher that is far behind lists its records again instead, if they are
 * few. For the same reason, registry_follow_refresh() leaves the watches on. What they report
 * during the list is dropped, and only a watch that has got ahead of the list is restarted.
 *
 * All reports come from the loop. A callback may stop and free its watcher: registry_follow_stop()
 * clears `*is_alive` to notify the code on the stack, and the pending read, which has its own memory,
 * drops its pointer to the watcher.
 */

#include "lib/registry/follow.h"

#include <assert.h>
#include <stdio.h>
#include <sys/param.h>

#include "lib/base/backoff.h"
#include "lib/base/collections/foreach.h"
#include "lib/registry/private.h"
#include "lib/store/load.h"

enum {
        FOLLOW_BEHIND_MAX = 1000, /* in revisions; further behind, listing again beats watching */
        /* For each page, etcd walks the index of all keys that follow. So after the first page, which
 * shows how large the records are, pages get about this size. */
        FOLLOW_PAGE_BYTES = 8 * 1024 * 1024,
};
constexpr uint64_t FOLLOW_HELD_UP_US = 10 * US_PER_S;
constexpr uint64_t FOLLOW_BACKOFF_MIN_US = 100 * US_PER_MS;
constexpr uint64_t FOLLOW_BACKOFF_MAX_US = 2 * US_PER_S;

/* One page being read. */
typedef struct FollowPage {
        StoreRequest request;
        RegistryFollow *follow; /* NULL once the watcher has dropped it */
        int64_t seen;           /* RestoreDetector.seen when the page was requested */
        uint64_t n_answers;     /* store_answers() when the page was requested */
} FollowPage;

static void follow_list_page(RegistryFollow *follow);

/* Returns how many of the watcher's parts the current list reads. */
static size_t follow_n_listed(const RegistryFollow *follow) {
        size_t n = follow->n_parts;

        while (follow->scope != FOLLOW_LISTS_ALL && follow->parts[n - 1].is_long)
                n--;
        return n;
}

/* Does the part's watch keep running while the other parts are listed? */
static bool follow_spares(const RegistryFollow *follow, const RegistryFollowPart *part) {
        return part->is_long && follow->scope == FOLLOW_LISTS_SHORT;
}

static bool follow_wants(RegistryFollow *follow, const StoreBytes *key) {
        char name[REGISTRY_KEY_MAX_BYTES];
        const char *slash;

        if (!follow->fns->wants || key->n_bytes >= sizeof(name))
                return true;
        memcpy(name, key->data, key->n_bytes);
        name[key->n_bytes] = '\0';
        slash = strrchr(name, '/');
        return !slash || follow->fns->wants(follow, slash + 1);
}

/* Reports a record. Returns false if the callback has stopped the watcher. */
static bool follow_report(RegistryFollow *follow, const StoreKv *kv, bool is_deleted) {
        bool is_alive = true;
        Record record;
        int r;

        if (!follow_wants(follow, &kv->key))
                return true;

        r = record_decode(follow->registry, kv, is_deleted, false, &record);
        /* When out of memory, list again so that the record is not missed. */
        if (r == -ENOMEM)
                registry_follow_restart(follow);
        if (r < 0)
                return true;

        follow->has_reported = true;
        follow->is_alive = &is_alive;
        follow->fns->on_record(follow, &record);
        record_done(&record);
        if (is_alive)
                follow->is_alive = NULL;
        return is_alive;
}

static void follow_retry_later(RegistryFollow *follow) {
        Loop *loop = follow->registry->loop;
        /* 0 in a small cluster, where a machine should recover quickly from a bad connection. */
        uint64_t spread_us = store_allowance_us(follow->registry->store) / 16;

        timer_set_in(loop, &follow->retry,
                     backoff_next_us(&follow->n_failures, loop_env(loop),
                                     FOLLOW_BACKOFF_MIN_US + spread_us,
                                     FOLLOW_BACKOFF_MAX_US + 4 * spread_us));
}

/* Returns the part's dummy key, such as "unit." for "unit/". It sorts just before the part's records,
 * where nobody else reads. See registry_follow_put_marks(). */
static StoreBytes part_mark(const RegistryFollowPart *part, char ret_key[REGISTRY_KEY_MAX_BYTES]) {
        memcpy(ret_key, part->key.data, part->key.n_bytes);
        ret_key[part->key.n_bytes - 1]--;
        return (StoreBytes){ ret_key, part->key.n_bytes };
}

static bool part_is_marked_by(const RegistryFollowPart *part, const StoreEvent *event) {
        return part->is_long && ((const char *)event->kv.key.data)[part->key.n_bytes - 1] != '/';
}

/* Calls on_noticed() once for each revision in the report, ignoring dummy keys (part_mark()). */
static void follow_notice(const RegistryFollowPart *part, const StoreWatchReport *report) {
        int64_t noticed = 0;

        FOREACH_IN_ARRAY (const StoreEvent, event, report->events, report->n_events)
                if (event->kv.mod_revision != noticed && !part_is_marked_by(part, event)) {
                        noticed = event->kv.mod_revision;
                        part->follow->fns->on_noticed(part->follow, noticed);
                }
}

/* Passes the report's last change to restore-detect.c, and updates `n_records`. */
static void follow_note_change(RegistryFollow *follow, const StoreWatchReport *report) {
        const StoreEvent *last = &report->events[report->n_events - 1];

        restore_detect_note_change(follow->registry, last->kv.key, report->revision,
                                   last->kind == STORE_EVENT_DELETE);
        for (const StoreEvent *event = report->events; event <= last; event++)
                follow->n_records += event->kind == STORE_EVENT_DELETE ? -1
                                                                       : event->kv.version == 1;
}

static void on_watch(StoreWatch *watch, const StoreWatchReport *report) {
        RegistryFollowPart *part = container_of(watch, RegistryFollowPart, watch);
        RegistryFollow *follow = part->follow;

        /* A store may allow the list but deny the watch every time. So a complete list must not
         * reset the back-off after a denial. */
        if (report->kind == STORE_WATCH_DENIED && registry_follow_is_synced(follow)) {
                follow->is_denied = true;
                follow_retry_later(follow);
                return;
        }
        if (report->kind != STORE_WATCH_EVENTS || !restore_detect_is_trusted(follow->registry)) {
                registry_follow_restart(follow);
                return;
        }
        if (!registry_follow_is_synced(follow) && !follow_spares(follow, part))
                return;
        if (follow->is_denied)
                follow->n_failures = 0;
        follow->is_denied = false;
        follow_note_change(follow, report);

        if (part->is_noticed && follow->writer != FOLLOW_WRITER_OTHER) {
                follow_notice(part, report);
                return;
        }
        FOREACH_IN_ARRAY (const StoreEvent, event, report->events, report->n_events)
                if (!part_is_marked_by(part, event) &&
                    !follow_report(follow, &event->kv, event->kind == STORE_EVENT_DELETE))
                        return;
}

/* Schedules the next list. */
static void follow_poll(RegistryFollow *follow) {
        Registry *registry = follow->registry;
        uint64_t spread_us = env_random_below(loop_env(registry->loop), registry->poll_us / 4 + 1);

        timer_set_in(registry->loop, &follow->retry, registry->poll_us - spread_us);
}

/* Starts the watches: where they stopped if `resumes`, else after the list. Returns 0 or an error. */
static int follow_watch(RegistryFollow *follow, bool resumes) {
        FOREACH_IN_ARRAY (RegistryFollowPart, part, follow->parts, follow->n_parts) {
                char mark[REGISTRY_KEY_MAX_BYTES];
                int r;

                if (!resumes && !follow_spares(follow, part))
                        store_watch_skip(&part->watch, follow->revision + 1);
                if (part->is_list_only || part->watch.store)
                        continue;
                r = store_watch_start(
                        follow->registry->store, &part->watch,
                        part->is_long ? part_mark(part, mark) : store_bytes_of(&part->key),
                        store_bytes_of(&part->end),
                        resumes || follow_spares(follow, part) ? part->watch.next_revision
                                                               : follow->revision + 1,
                        on_watch);
                if (r < 0)
                        return r;
        }
        return 0;
}

static void follow_synced(RegistryFollow *follow) {
        if (follow->registry->poll_us > 0)
                follow_poll(follow);
        else if (follow_watch(follow, false) < 0) {
                follow_retry_later(follow);
                return;
        }

        follow->state = FOLLOW_WATCHING;
        follow->was_outdated = false;
        if (!follow->is_denied)
                follow->n_failures = 0;
        follow->timeout_us = STORE_CALL_TIMEOUT_US;
        follow->fns->on_synced(follow);
}

static int64_t count_fitting_keys(const RegistryFollow *follow, const StoreReply *reply) {
        uint64_t n_bytes = 1;

        FOREACH_IN_ARRAY (const StoreKv, kv, reply->kvs, reply->n_kvs)
                n_bytes += sizeof(StoreKv) + kv->key.n_bytes + kv->value.n_bytes;
        return (int64_t)((uint64_t)follow->page_bytes * reply->n_kvs / n_bytes);
}

/* Writes the first split key beyond the start of the next page. Returns its length, or 0 if none. */
static size_t follow_next_split(const RegistryFollow *follow,
                                char ret_key[REGISTRY_KEY_MAX_BYTES]) {
        const RegistryFollowPart *part = &follow->parts[follow->i_listing];
        const Buf *from = follow->from.n_bytes > 0 ? &follow->from : &part->key;

        for (size_t i = 0; part->splits && i < part->splits->n_items; i++) {
                const int n = snprintf(ret_key, REGISTRY_KEY_MAX_BYTES, "%.*s%s",
                                       (int)part->key.n_bytes, part->key.data,
                                       part->splits->items[i]);

                if (n < REGISTRY_KEY_MAX_BYTES && strcmp(ret_key, from->data) > 0)
                        return (size_t)n;
        }
        return 0;
}

static int follow_advance(RegistryFollow *follow, const StoreReply *reply) {
        char split[REGISTRY_KEY_MAX_BYTES];
        const size_t n_split = follow_next_split(follow, split);

        buf_clear(&follow->from);
        if (!reply->more || reply->n_kvs == 0) {
                if (n_split > 0)
                        return buf_append(&follow->from, split, n_split);
                follow->i_listing++;
                return 0;
        }

        follow->n_keys = count_fitting_keys(follow, reply);
        return record_key_append_next(&follow->from, reply->kvs[reply->n_kvs - 1].key);
}

/* Allows more time for the next page if the store has answered other requests meanwhile: then the
 * list is just long. If the store answers nothing at all, or was asked for a single record, the
 * request is lost, and a longer timeout would only delay the retry. */
static void follow_grow_timeout(RegistryFollow *follow, const FollowPage *page) {
        bool is_range = follow->parts[follow->i_listing].end.n_bytes > 0;

        if (is_range && store_answers(follow->registry->store) != page->n_answers)
                follow->timeout_us = MIN(2 * follow->timeout_us, STORE_LIST_TIMEOUT_US);
}

/* Checks the store's history. Returns whether the page's records may be reported. */
static bool follow_may_report(RegistryFollow *follow, const FollowPage *page, int64_t revision) {
        Registry *registry = follow->registry;

        if (!restore_detect_is_trusted(registry)) {
                follow_list_page(follow);
                return false;
        }
        if (follow->revision > 0)
                return true;
        if (revision < page->seen) {
                restore_detect_found_low(registry, revision);
                return false;
        }

        registry_note_revision(registry, revision);
        follow->revision = revision;
        follow->read_us = loop_now_us(registry->loop);
        return true;
}

static void follow_continue(RegistryFollow *follow, const StoreReply *reply) {
        if (list_node_is_linked(&follow->restart.node))
                return;
        if (follow_advance(follow, reply) < 0)
                registry_follow_restart(follow);
        else
                follow_list_page(follow);
}

/* In a long list, the store reads the next page while this one is reported. */
static void follow_take_page(RegistryFollow *follow, const StoreReply *reply) {
        bool reads_ahead = reply->more ? reply->n_kvs > 0
                                       : reply->n_kvs > STORE_PAGE_KEYS &&
                                                 follow->i_listing + 1 < follow_n_listed(follow);

        if (follow->scope == FOLLOW_LISTS_ALL)
                follow->n_records += (int64_t)reply->n_kvs;
        if (reads_ahead) {
                follow_continue(follow, reply);
                store_push(follow->registry->store);
        }
        FOREACH_IN_ARRAY (const StoreKv, kv, reply->kvs, reply->n_kvs) {
                restore_detect_note_change(follow->registry, kv->key, kv->mod_revision, false);
                if (!follow_report(follow, kv, false))
                        return;
        }
        if (!reads_ahead)
                follow_continue(follow, reply);
}

/* A watcher that has mirrored the records of another machine is assumed to have many. */
static bool follow_is_long(const RegistryFollow *follow) {
        return follow->n_records > STORE_PAGE_KEYS || follow->writer != FOLLOW_WRITER_SELF;
}

/* Has a short list taken so long that its watches would begin far in the past? It is then repeated,
 * but only once, because the store may stay this slow. */
static bool follow_is_outdated(const RegistryFollow *follow, int64_t revision) {
        const uint64_t age_us = loop_now_us(follow->registry->loop) - follow->read_us;

        return follow->revision > 0 && revision - follow->revision > FOLLOW_BEHIND_MAX &&
               age_us > FOLLOW_HELD_UP_US && !follow->was_outdated && !follow_is_long(follow);
}

static void on_page(StoreRequest *request, int status, const StoreReply *reply) {
        _cleanup_(freep) FollowPage *page = container_of(request, FollowPage, request);
        RegistryFollow *follow = page->follow;

        if (!follow)
                return;

        follow->page = NULL;
        if (status == 0 && follow_is_outdated(follow, reply->revision)) {
                follow->was_outdated = true;
                registry_follow_refresh(follow);
                return;
        }
        if (status == 0) {
                if (follow_may_report(follow, page, reply->revision))
                        follow_take_page(follow, reply);
                return;
        }

        follow_grow_timeout(follow, page);
        follow->n_keys = 0;
        if (status == STORE_E_COMPACTED)
                registry_follow_restart(follow);
        else
                follow_retry_later(follow);
}

/* Waits until registry_resume_follows() or a restart. */
static void follow_wait(RegistryFollow *follow) {
        const RestoreDetector *history = &follow->registry->history;

        follow->state = registry_follow_is_synced(follow) ? FOLLOW_WATCH_PAUSED
                                                          : FOLLOW_LIST_PAUSED;
        if (history->state == HISTORY_DIVERGED && follow->fns->on_set_back)
                follow->fns->on_set_back(follow, history->now, history->lost);
}

/* Returns the range of the next page to list. The range's end may point into `split`. */
static StoreRange follow_next_range(const RegistryFollow *follow,
                                    char split[REGISTRY_KEY_MAX_BYTES]) {
        const size_t n_split = follow_next_split(follow, split);
        const RegistryFollowPart *part = &follow->parts[follow->i_listing];
        const Buf *from = follow->from.n_bytes > 0 ? &follow->from : &part->key;

        return (StoreRange){
                .key = store_bytes_of(from),
                .end = n_split > 0 ? (StoreBytes){ split, n_split } : store_bytes_of(&part->end),
                .revision = follow->revision,
                .limit = MAX(follow->from.n_bytes > 0 ? follow->n_keys : 0, STORE_PAGE_KEYS)
        };
}

/* In a small cluster, a slow read of one record is probably lost, so its timeout ignores the load. */
static uint64_t follow_timeout_us(const RegistryFollow *follow, const StoreRange *range) {
        const Store *store = follow->registry->store;

        return range->end.n_bytes > 0 ? store_timeout_us(store, follow->timeout_us)
                                      : follow->timeout_us + store_allowance_us(store);
}

static void follow_list_page(RegistryFollow *follow) {
        char split[REGISTRY_KEY_MAX_BYTES];
        StoreRange range;
        FollowPage *page;

        if (!restore_detect_is_trusted(follow->registry)) {
                follow_wait(follow);
                return;
        }
        if (follow->i_listing == follow_n_listed(follow)) {
                follow_synced(follow);
                return;
        }

        range = follow_next_range(follow, split);
        page = calloc(1, sizeof(*page));
        if (page && store_range(follow->registry->store, &page->request, &range,
                                follow_timeout_us(follow, &range), on_page) == 0) {
                page->follow = follow;
                page->n_answers = store_answers(follow->registry->store);
                page->seen = follow->registry->history.seen;
                follow->page = page;
                return;
        }

        free(page);
        follow_retry_later(follow);
}

static bool follow_is_watching(const RegistryFollow *follow) {
        return follow->state == FOLLOW_WATCHING && !timer_is_set(&follow->retry);
}

static void follow_stop_watches(RegistryFollow *follow) {
        for (size_t i = 0; i < follow->n_parts; i++)
                store_watch_stop(&follow->parts[i].watch);
}

static void follow_stop_listed_watches(RegistryFollow *follow) {
        for (size_t i = 0; i < follow->n_parts; i++)
                if (!follow_spares(follow, &follow->parts[i]))
                        store_watch_stop(&follow->parts[i].watch);
}

/* Returns how many revisions the watch has missed. The result is negative if the watch is at a
 * revision that the store has lost. */
static int64_t part_count_behind(const RegistryFollowPart *part) {
        return part->is_list_only
                       ? 0
                       : part->follow->registry->history.now + 1 - part->watch.next_revision;
}

static void follow_resume(RegistryFollow *follow) {
        bool has_lost = false, is_short_behind = false;

        if (!restore_detect_is_trusted(follow->registry)) {
                follow_wait(follow);
                return;
        }

        follow->state = FOLLOW_WATCHING;
        FOREACH_IN_ARRAY (const RegistryFollowPart, part, follow->parts, follow->n_parts) {
                has_lost |= part_count_behind(part) < 0;
                is_short_behind |= !part->is_long && part_count_behind(part) > FOLLOW_BEHIND_MAX;
        }
        if (!has_lost && is_short_behind && follow->keeps && follow_is_long(follow)) {
                follow->is_inherited = false;
                registry_follow_refresh(follow);
        } else if (has_lost || (is_short_behind && !follow_is_long(follow)) ||
                   follow_watch(follow, true) < 0)
                registry_follow_restart(follow);
}

static void on_retry(LoopTimer *timer) {
        RegistryFollow *follow = container_of(timer, RegistryFollow, retry);

        if (store_postpone(follow->registry->store, timer))
                return;
        /* After a complete list, either the watches could not be started or were denied, so there is no
         * position to resume from; or the polling interval has passed. List again. */
        if (follow->state == FOLLOW_RESUMING)
                follow_resume(follow);
        else if (follow->i_listing == follow_n_listed(follow))
                registry_follow_restart(follow);
        else
                follow_list_page(follow);
}

/* Drops the pending read. */
static void follow_drop_page(RegistryFollow *follow) {
        FollowPage *page = TAKE(follow->page);

        timer_clear(&follow->retry);
        follow->state = registry_follow_is_synced(follow) ? FOLLOW_WATCHING : FOLLOW_LISTING;
        follow->is_inherited &= follow->scope == FOLLOW_LISTS_SHORT;
        if (page) {
                page->follow = NULL;
                store_cancel(&page->request);
        }
}

static RegistryFollowScope follow_next_scope(const RegistryFollow *follow) {
        if (!follow->keeps || follow->registry->poll_us > 0)
                return FOLLOW_LISTS_ALL;
        return follow->has_gap || (!registry_follow_is_synced(follow) &&
                                   follow->scope != FOLLOW_LISTS_SHORT)
                       ? FOLLOW_LISTS_SHORT_AFTER_GAP
                       : FOLLOW_LISTS_SHORT;
}

static void on_restart(LoopDeferred *deferred) {
        RegistryFollow *follow = container_of(deferred, RegistryFollow, restart);
        bool is_alive = true;

        follow->scope = follow_next_scope(follow);
        if (follow->has_gap)
                follow_stop_listed_watches(follow);
        follow_drop_page(follow);
        follow->state = FOLLOW_LISTING;
        follow->has_gap = follow->has_reported = false;
        follow->revision = 0;
        if (follow->scope == FOLLOW_LISTS_ALL)
                follow->n_records = 0;
        follow->i_listing = 0;
        buf_clear(&follow->from);
        if (follow->fns->on_reset) {
                follow->is_alive = &is_alive;
                follow->fns->on_reset(follow);
                if (!is_alive)
                        return;
                follow->is_alive = NULL;
        }
        follow_list_page(follow);
}

void registry_follow_refresh(RegistryFollow *follow) {
        assert(follow->registry);

        loop_defer(follow->registry->loop, &follow->restart);
}

void registry_follow_restart(RegistryFollow *follow) {
        follow->has_gap = true;
        registry_follow_refresh(follow);
}

void registry_follow_keep(RegistryFollow *follow, bool keeps) {
        follow->keeps = keeps;
}

void registry_follow_mirror(RegistryFollow *follow, bool is_mirror) {
        if (is_mirror)
                follow->writer = FOLLOW_WRITER_OTHER;
        else if (follow->writer == FOLLOW_WRITER_OTHER)
                follow->writer = FOLLOW_WRITER_SUCCESSOR;
}

void registry_follow_put_marks(const RegistryFollow *follow, RegistryWrite *write, int64_t lease) {
        char mark[REGISTRY_KEY_MAX_BYTES];

        FOREACH_IN_ARRAY (const RegistryFollowPart, part, follow->parts, follow->n_parts)
                if (part->is_long)
                        registry_write_put_mark(write, part_mark(part, mark), lease);
}

bool registry_follow_has_reached(const RegistryFollow *follow, int64_t revision) {
        FOREACH_IN_ARRAY (const RegistryFollowPart, part, follow->parts, follow->n_parts)
                if (part->is_long && part->watch.next_revision <= revision)
                        return false;
        return true;
}

void registry_follow_limit_pages(RegistryFollow *follow, size_t n_bytes) {
        follow->page_bytes = (uint32_t)MIN(n_bytes, FOLLOW_PAGE_BYTES);
}

static int follow_add_part(RegistryFollow *follow, const RegistryFollowKey *key) {
        RegistryFollowPart *part = &follow->parts[follow->n_parts++];

        *part = (RegistryFollowPart){
                .follow = follow,
                .key = buf_make(REGISTRY_KEY_MAX_BYTES),
                .end = buf_make(REGISTRY_KEY_MAX_BYTES),
                .splits = key->splits,
                .is_list_only = key->is_list_only,
                .is_noticed = key->is_noticed,
                .is_long = key->is_long,
        };
        return record_key_range(follow->registry, &key->key, &part->key, &part->end);
}

int registry_follow_start(Registry *registry, RegistryFollow *follow, const RegistryFollowKey *keys,
                          size_t n_keys, const RegistryFollowFns *fns) {
        RegistryFollowPart *parts;

        assert(!follow->registry);
        assert(n_keys > 0 && !keys[0].is_long);
        assert(fns->on_record && fns->on_synced);

        parts = calloc(n_keys, sizeof(*parts));
        if (!parts)
                return -ENOMEM;

        *follow = (RegistryFollow){
                .parts = parts,
                .registry = registry,
                .fns = fns,
                .from = buf_make(REGISTRY_KEY_MAX_BYTES),
                .retry.fn = on_retry,
                .restart.fn = on_restart,
                .timeout_us = STORE_CALL_TIMEOUT_US,
                .page_bytes = FOLLOW_PAGE_BYTES,
        };

        for (size_t i = 0; i < n_keys; i++) {
                int r = follow_add_part(follow, &keys[i]);

                if (r < 0) {
                        registry_follow_stop(follow);
                        return r;
                }
        }

        list_append(&registry->follows, &follow->node);
        loop_defer(registry->loop, &follow->restart);
        return 0;
}

void registry_restart_follows(Registry *registry) {
        FOREACH_IN_LIST (RegistryFollow, follow, &registry->follows, node)
                registry_follow_restart(follow);
}

void registry_pause_follows(Registry *registry) {
        FOREACH_IN_LIST (RegistryFollow, follow, &registry->follows, node) {
                follow->is_inherited = follow->revision > 0;
                if (!follow_is_watching(follow)) {
                        follow_stop_listed_watches(follow);
                        continue;
                }
                follow_stop_watches(follow);
                follow->state = FOLLOW_WATCH_PAUSED;
        }
}

void registry_refresh_follows(Registry *registry) {
        /* In a large cluster, list only once per connection, to spare the store. */
        bool is_large = store_allowance_us(registry->store) > 0;

        FOREACH_IN_LIST (RegistryFollow, follow, &registry->follows, node) {
                if (!follow_is_long(follow)) {
                        if (follow->is_inherited || !is_large)
                                registry_follow_restart(follow);
                } else if (follow->is_inherited && follow_is_watching(follow)) {
                        follow_stop_watches(follow);
                        if (follow_watch(follow, true) < 0)
                                registry_follow_restart(follow);
                }
        }
}

void registry_resume_follows(Registry *registry) {
        FOREACH_IN_LIST (RegistryFollow, follow, &registry->follows, node) {
                if (follow->state == FOLLOW_LIST_PAUSED)
                        follow->state = FOLLOW_LISTING;
                else if (follow->state == FOLLOW_WATCH_PAUSED)
                        follow->state = FOLLOW_RESUMING;
                else
                        continue;
                timer_set_in(registry->loop, &follow->retry, 0);
        }
}

void registry_follow_stop(RegistryFollow *follow) {
        if (!follow->registry)
                return;

        if (follow->is_alive)
                *follow->is_alive = false;
        follow_stop_watches(follow);
        follow_drop_page(follow);
        list_remove(&follow->node);
        loop_defer_cancel(&follow->restart);
        for (size_t i = 0; i < follow->n_parts; i++) {
                buf_done(&follow->parts[i].key);
                buf_done(&follow->parts[i].end);
        }
        free(TAKE(follow->parts));
        follow->n_parts = 0;
        buf_done(&follow->from);
        follow->registry = NULL;
}
