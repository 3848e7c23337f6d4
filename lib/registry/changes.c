/* SPDX-License-Identifier: Apache-2.0 */

/* One watch on the whole prefix: separate watches would not keep the order among kinds of records. */

#include "lib/registry/changes.h"

#include <assert.h>

#include "lib/registry/private.h"

static_assert(_RECORD_KIND_MAX <= 64, "RegistryChangesFns.kinds has a bit for each");

static bool changes_wants(const RegistryChanges *changes, StoreBytes key) {
        for (uint64_t kinds = changes->fns->kinds ?: UINT64_MAX >> (64 - _RECORD_KIND_MAX);
             kinds != 0; kinds &= kinds - 1)
                if (record_key_has_word(changes->registry, key, (RecordKind)__builtin_ctzll(kinds)))
                        return true;
        return false;
}

static int changes_report(RegistryChanges *changes, const StoreEvent *event) {
        Record record;
        int r;

        if (!changes_wants(changes, event->kv.key))
                return 0;
        r = record_decode(changes->registry, &event->kv, event->kind == STORE_EVENT_DELETE, false,
                          &record);
        if (r < 0)
                return r == -EBADMSG ? 0 : r;
        changes->fns->on_record(changes, &record);
        record_done(&record);
        return 0;
}

static void changes_end(RegistryChanges *changes) {
        registry_changes_stop(changes);
        changes->fns->on_end(changes);
}

static void on_watch(StoreWatch *watch, const StoreWatchReport *report) {
        RegistryChanges *changes = container_of(watch, RegistryChanges, watch);

        changes->compacted = report->kind == STORE_WATCH_COMPACTED ? report->revision : 0;
        if (report->kind != STORE_WATCH_EVENTS)
                changes_end(changes);

        for (size_t i = 0; changes->registry && i < report->n_events; i++) {
                int64_t revision = report->events[i].kv.mod_revision;

                if (changes_report(changes, &report->events[i]) < 0)
                        changes_end(changes);
                else if (i + 1 == report->n_events ||
                         report->events[i + 1].kv.mod_revision != revision)
                        changes->fns->on_commit(changes, revision);
        }
}

int registry_changes_start(Registry *registry, RegistryChanges *changes, int64_t revision,
                           const RegistryChangesFns *fns) {
        _cleanup_(buf_done) Buf key = buf_make(REGISTRY_KEY_MAX_BYTES);
        _cleanup_(buf_done) Buf end = buf_make(REGISTRY_KEY_MAX_BYTES);
        int r;

        assert(!changes->registry);

        changes->watch.is_background = true;
        r = record_word_range(registry, "", &key, &end);
        if (r == 0)
                r = store_watch_start(registry->store, &changes->watch, store_bytes(key.data),
                                      store_bytes(end.data), revision + 1, on_watch);
        if (r < 0)
                return r;

        changes->registry = registry;
        changes->fns = fns;
        return 0;
}

void registry_changes_stop(RegistryChanges *changes) {
        store_watch_stop(&changes->watch);
        changes->registry = NULL;
}
