/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* What the files of lib/registry share; private to it. */

#include "lib/base/buf.h"
#include "lib/registry/registry.h"

enum {
        REGISTRY_PREFIX_MAX_BYTES = 256, /* longest key prefix */
        REGISTRY_KEY_MAX_BYTES =
                1024, /* longest key: prefix, two parts of up to 256 bytes, separators */
        REGISTRY_N_REPORTED = 128,             /* bad records remembered as reported */
        REGISTRY_REPORTED_US = 600 * US_PER_S, /* period that allows REGISTRY_N_REPORTED reports */
};

/* A bad record that was reported. */
typedef struct RegistryReported {
        uint64_t digest;
        uint64_t at_us;
} RegistryReported;

typedef struct RestoreCheck RestoreCheck;

/* State of the check that the store has not lost changes. The witness is the newest change that the
 * store has reported; see restore-detect.c. */
typedef struct RestoreDetector {
        enum {
                HISTORY_KNOWN,    /* the store continues the known history */
                HISTORY_UNCLEAR,  /* connection lost: the store has to be checked again */
                HISTORY_DIVERGED, /* the store has a different history */
        } state;
        bool is_deletion;      /* the witness is a deletion */
        bool is_recalled;      /* the witness is from an earlier run, perhaps of another store */
        int64_t recalled_base; /* the `origin` of the store in that earlier run */
        int64_t revision;      /* revision of the witness; 0 = there is no witness */
        Buf key;               /* key of the witness */
        int64_t seen;          /* newest revision reported by the store */
        int64_t low;  /* revision at which the store was found to be below `seen`; 0 = never */
        int64_t now;  /* revision of the store when its history was last checked */
        int64_t lost; /* if the history has diverged: a revision that the store lacks */
        enum {
                EPOCH_UNCHECKED, /* this registry does not check epochs */
                EPOCH_GIVEN,     /* no store has been accepted yet */
                EPOCH_ACCEPTED,
        } epoch_state;
        uint64_t epoch;       /* see registry_epoch() */
        uint64_t store_epoch; /* see registry_store_epoch() */
        RestoreCheck *check;  /* the pending check, or NULL */
        LoopTimer retry;      /* set after a failed check */
} RestoreDetector;

struct Registry {
        Store *store; /* borrowed */
        Loop *loop;   /* borrowed */
        char *prefix; /* owned, ends in a slash */
        void (*on_bad)(const char *key, const char *why, void *userdata); /* may be NULL */
        void *on_bad_userdata;
        RegistryReported *reported; /* owned ring of REGISTRY_N_REPORTED; NULL until needed */
        size_t n_reported;          /* number reported so far */
        List follows;               /* RegistryFollow.node: active watchers */
        StoreListener connection;   /* notified when the store connects or disconnects */
        LoopTimer refresh;          /* set for a while after the store has reconnected */
        bool was_connected;         /* has been connected at least once */
        uint64_t call_timeout_us;   /* timeout of ordinary reads and writes */
        uint64_t poll_us;           /* how often watchers list again; 0 = they watch */
        RestoreDetector history;    /* detects a store that has lost changes */
        int64_t base;               /* set by registry_set_base() */
};

/* follow.c */

/* Make every watcher of the registry list again. */
void registry_restart_follows(Registry *registry);

/* The connection is new or lost: stop the watches until registry_resume_follows(). */
void registry_pause_follows(Registry *registry);

/* Called some time after a reconnection: watchers with few records list again, the others restart their
 * watches. */
void registry_refresh_follows(Registry *registry);

/* Resume the watchers that were waiting for the store's history to be checked. */
void registry_resume_follows(Registry *registry);

/* restore-detect.c */

/* Initialise with no known change to check against, so the first store is trusted. */
void restore_detect_init(Registry *registry);

/* Free the detector's memory, and cancel its pending check. */
void restore_detect_done(Registry *registry);

/* The store has connected or disconnected. After it reconnects, its history is checked. Watchers
 * then resume, or start over and learn that the history is different. */
void restore_detect_on_connection(Registry *registry, bool is_connected);

/* May reports from the store be trusted? */
bool restore_detect_is_trusted(const Registry *registry);

/* The store has reported or confirmed that `key` was written or deleted at `revision`. Ignored
 * while the history is not known to be the same. */
void restore_detect_note_change(Registry *registry, StoreBytes key, int64_t revision,
                                bool is_deletion);

/* The store has answered with `revision`, although it had reported a newer one before the request. It
 * is then distrusted until, after a reconnection, it proves to have a known change newer than
 * `revision`. */
void restore_detect_found_low(Registry *registry, int64_t revision);

/* key.c and registry.c */

/* Hash a unit's name to its slot, the last part of the key removed/<slot>. Names can share a slot. */
void removed_slot(const char *unit, char ret_slot[REMOVED_SLOT_BYTES]);

/* Does the key name a single record? */
bool record_key_is_complete(const RecordKey *key);

/* Append the encoded key. An incomplete one ends in a slash. Returns errors as buf_append()
 * does. */
[[nodiscard]] int record_key_encode(const Registry *registry, const RecordKey *key, Buf *out);

/* Fill two empty buffers with the range of the records that `records` names; `end` stays empty for a
 * complete key. Returns errors as buf_append() does. */
[[nodiscard]] int record_key_range(const Registry *registry, const RecordKey *records, Buf *key,
                                   Buf *end);

/* Like record_key_range(), for all keys that begin with the registry's prefix and `word`. `word` ends
 * in a slash or is empty. */
[[nodiscard]] int record_word_range(const Registry *registry, const char *word, Buf *key, Buf *end);

/* Append the first key that sorts after `key`. Returns errors as buf_append() does. */
[[nodiscard]] int record_key_append_next(Buf *out, StoreBytes key);

/* After the registry's prefix, does `key` continue with this kind's word, such as "unit/"? */
bool record_key_has_word(const Registry *registry, StoreBytes key, RecordKind kind);

/* A key as printable text, safe for terminals. The caller frees it. NULL = out of memory. */
char *record_key_printable(const StoreBytes *key);

/* Decode a key and its value. The record borrows from `kv`. Returns 0, -ENOMEM, or -EBADMSG if
 * the key is not one of fleet's (already reported as bad). */
[[nodiscard]] int record_decode(Registry *registry, const StoreKv *kv, bool is_deleted,
                                bool keys_only, Record *ret_record);

/* Free what decoding allocated. */
void record_done(Record *record);

/* Map a STORE_E_* to a REGISTRY_E_*. 0 and negative errnos are returned unchanged. */
[[nodiscard]] int registry_outcome(int store_status);

/* What to append to a configured key prefix so that it ends in a slash: "/" or "". */
const char *prefix_missing_slash(const char *prefix);
