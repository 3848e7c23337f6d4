/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Watching records: list, then watch, and list again if the store has compacted the position. */

#include "lib/base/collections/strlist.h"
#include "lib/registry/write.h"
#include "lib/store/watch.h"

typedef struct RegistryFollow RegistryFollow;

/* A watcher's callbacks. */
typedef struct RegistryFollowFns {
        /* A list begins, the first or a later one. Records not reported before on_synced() no
         * longer exist. May be NULL. */
        void (*on_reset)(RegistryFollow *follow);
        /* Should this record be decoded and reported? `name` is the last part of its key, usually a
         * unit's name. If NULL, all records are. */
        bool (*wants)(RegistryFollow *follow, const char *name);
        /* A record exists, has changed or was deleted. */
        void (*on_record)(RegistryFollow *follow, const Record *record);
        /* The list is complete as of follow->revision. Later changes are reported in order. */
        void (*on_synced)(RegistryFollow *follow);
        /* The store, now at `revision`, no longer has what it reported to this registry at revision
         * `lost`: it was emptied, or restored to an earlier state. Nothing more is reported from
         * it, however far its revision advances. Watchers resume only when a later connection finds
         * the right store again. Called each time a list would begin. May be NULL. */
        void (*on_set_back)(RegistryFollow *follow, int64_t revision, int64_t lost);
        /* The commit `revision` changed records of an `is_noticed` key. The callback must not stop
         * the watcher. May be NULL if there is no such key. */
        void (*on_noticed)(RegistryFollow *follow, int64_t revision);
} RegistryFollowFns;

/* One of a watcher's keys; private to the registry. */
typedef struct RegistryFollowPart {
        RegistryFollow *follow; /* back pointer */
        Buf key;                /* encoded first key */
        Buf end;                /* encoded end, empty for a single key */
        const StrList *splits;  /* see RegistryFollowKey.splits */
        StoreWatch watch;
        bool is_list_only;
        bool is_noticed;
        bool is_long;
} RegistryFollowPart;

/* Which of the watcher's keys a list reads. */
typedef enum RegistryFollowScope : uint8_t {
        FOLLOW_LISTS_ALL,
        FOLLOW_LISTS_SHORT,           /* all but the `is_long` keys, whose watches keep running */
        FOLLOW_LISTS_SHORT_AFTER_GAP, /* the same, but those watches restart after the list */
} RegistryFollowScope;

/* How far a watcher is; follow.c has the drawing. */
typedef enum RegistryFollowState : uint8_t {
        FOLLOW_LISTING,
        FOLLOW_LIST_PAUSED,  /* the next page waits for the store's history to be checked */
        FOLLOW_WATCHING,     /* the list is complete, as in the states below */
        FOLLOW_WATCH_PAUSED, /* the watches are off until the store's history is checked */
        FOLLOW_RESUMING,     /* it is checked, and `retry` turns the watches on again */
} RegistryFollowState;

/* Who writes the `is_noticed` keys; see registry_follow_mirror(). */
typedef enum RegistryFollowWriter : uint8_t {
        FOLLOW_WRITER_SELF,
        FOLLOW_WRITER_OTHER,
        FOLLOW_WRITER_SUCCESSOR, /* this machine, after another one */
} RegistryFollowWriter;

/* A watcher. Embed it and zero it before the first use. Only the registry writes its members. */
struct RegistryFollow {
        Registry *registry;           /* borrowed; NULL while stopped */
        const RegistryFollowFns *fns; /* static */
        RegistryFollowPart *parts;    /* owned; one per key */
        size_t n_parts;
        size_t i_listing; /* index of the part being listed */
        int64_t revision; /* the list's revision; 0 until its first page arrives */
        Buf from;         /* first key of the next page; empty = the part's first key */
        int64_t n_keys;   /* key limit of the next page, if more than STORE_PAGE_KEYS */
        void *page;       /* the pending read; outlives the watcher if that stops */
        LoopTimer retry;
        unsigned n_failures; /* consecutive failures, for the back-off */
        uint64_t timeout_us; /* timeout of a page */
        uint64_t read_us;    /* loop_now_us() when the list's first page arrived */
        LoopDeferred restart;
        ListNode node;       /* in the registry's list */
        bool *is_alive;      /* points into the stack frame that is reporting a record;
                           registry_follow_stop() clears it */
        int64_t n_records;   /* number of records in all parts, counted from lists and events */
        uint32_t page_bytes; /* target size of each page after the first */
        RegistryFollowState state;
        RegistryFollowWriter writer;
        RegistryFollowScope scope; /* of the current or last list */

        /* These are independent of each other, and of the state. */
        bool keeps;        /* set by registry_follow_keep() */
        bool has_gap;      /* changes may have been missed: the watches must not resume */
        bool has_reported; /* a record was reported since the current or last list began */
        bool is_inherited; /* the list began on an earlier connection */
        bool was_outdated; /* the list has begun again because it took too long */
        bool is_denied;    /* the last watch was denied */
};

/* A key to watch: all records whose keys begin with it. With `is_list_only`, they are listed at
 * the same revision as the others, but not watched. With `is_noticed`, they are listed, and later
 * changes are reported only by revision: this is for the records' only writer, to detect changes
 * by others (own-writes.h). Keys with `is_long` come last; see registry_follow_keep(). */
typedef struct RegistryFollowKey {
        RecordKey key;
        /* Sorted, and borrowed until the watcher stops; or NULL. Each text, appended to `key`, is a key
         * at which a page must end. This spares etcd the walk through all later keys. */
        const StrList *splits;
        bool is_list_only;
        bool is_noticed;
        bool is_long;
} RegistryFollowKey;

/* Watch one or more keys. All are listed at one revision, in pages and in the given
 * order, then watched from the next revision. If the store is unreachable, the watcher retries.
 * Returns 0, -ENOMEM, or -ENOBUFS if a key is too long to exist. */
[[nodiscard]] int registry_follow_start(Registry *registry, RegistryFollow *follow,
                                        const RegistryFollowKey *keys, size_t n_keys,
                                        const RegistryFollowFns *fns);

/* Drop the position and list again, from the next turn. A watcher with at most STORE_PAGE_KEYS records
 * also does this by itself after the store has reconnected (REGISTRY_REFRESH_US). */
void registry_follow_restart(RegistryFollow *follow);

/* List again like registry_follow_restart(), but keep the watches running. This is for a watcher that
 * has missed nothing, and spares the store new watches that begin at an old revision. */
void registry_follow_refresh(RegistryFollow *follow);

/* Say whether the caller keeps its own copy of the `is_long` keys' records. If so, later lists skip
 * them, unless the registry polls; after missed changes, the caller must read them by other means. */
void registry_follow_keep(RegistryFollow *follow, bool keeps);

/* Say whether another machine writes the `is_noticed` keys. If so, their records are reported in
 * full, like those of other keys. */
void registry_follow_mirror(RegistryFollow *follow, bool is_mirror);

/* A watch does not report its progress while nothing changes. So the first function adds to `write` a
 * dummy key (a mark) on this lease for each `is_long` key; only that key's watch sees it. The second
 * function returns whether all these watches have reached `revision`, the revision of that commit.
 * Changes that were missed while a watch was restarted are not taken into account. */
void registry_follow_put_marks(const RegistryFollow *follow, RegistryWrite *write, int64_t lease);
bool registry_follow_has_reached(const RegistryFollow *follow, int64_t revision);

/* Which keys the current or last list reads; valid from that list's on_reset() on. */
static inline RegistryFollowScope registry_follow_scope(const RegistryFollow *follow) {
        return follow->scope;
}

/* Is the list complete? */
static inline bool registry_follow_is_synced(const RegistryFollow *follow) {
        return follow->state != FOLLOW_LISTING && follow->state != FOLLOW_LIST_PAUSED;
}

/* Was the list empty? Ask in on_synced(), also after registry_follow_stop(). */
static inline bool registry_follow_is_empty(const RegistryFollow *follow) {
        return !follow->has_reported;
}

/* Aim for pages of about `n_bytes`, but of at least STORE_PAGE_KEYS keys. */
void registry_follow_limit_pages(RegistryFollow *follow, size_t n_bytes);

/* Stop the watcher. No callback runs afterwards, and `follow` may be freed at once. */
void registry_follow_stop(RegistryFollow *follow);
