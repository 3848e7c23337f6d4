/* SPDX-License-Identifier: Apache-2.0 */

/*   STOPPED -> LOADING -> LISTING -> WATCHING <-> BEHIND
 *                 ^          |         |   ^
 *                 |          v         v   |
 *                 +------ WAITING     CHECKING
 *
 * LOADING reads the head, the indexes and the open batch. LISTING reads the machines as they were
 * at the head's revision, which is where the watch begins. After any error the recorder is WAITING,
 * and then starts again from what is stored.
 *
 * Entries that arrive faster than they can be written are queued as complete transactions, each
 * with its own head. If the queue gets too long, the watch is stopped until the queue is empty
 * (BEHIND). That is a last resort, because a watch from an earlier revision makes etcd read all
 * later revisions.
 *
 * etcd repeats that read for every 1,000 revisions that it reports, and writes nothing meanwhile.
 * In a large cluster such a watch may never catch up, and may stall the store until leases expire.
 * So the recorder gives up a watch that is slow and far behind, and marks a gap in the history.
 *
 * If the next revision is compacted, that need not be a gap: the revisions may have been those of
 * doctor runs, or of other users of etcd. CHECKING lists the records at the oldest revision that
 * remains, and marks a gap if one has changed since, or a machine is missing.
 *
 * A write compares the fence and the head. So it can be repeated until there is an answer, and only
 * one copy is carried out. The history's own records make no entries, and old batches are deleted
 * only along with new entries, so an idle cluster writes nothing. */

#include "engine/history/recorder.h"

#include <sys/param.h>

#include "engine/history/entries.h"
#include "lib/base/backoff.h"
#include "lib/base/collections/array.h"
#include "lib/base/log.h"
#include "lib/base/text.h"
#include "lib/registry/changes.h"
#include "lib/store/load.h"
#include "lib/store/space.h"

enum {
        HURRY_BYTES = 256 * 1024, /* with this much unwritten, write at once */
        FILL_BYTES = 768 * 1024,  /* with this much unwritten, queue a complete transaction */
        FILLED_MAX = 10,
        QUOTA_PERCENT = 80,
        PAGE_KEYS = 2000,
        FAR_BEHIND = 2000, /* in revisions; a slow watch further behind is given up */
};
constexpr uint64_t GATHER_US = 200 * US_PER_MS; /* from an event to its write */
constexpr uint64_t PACE_US = US_PER_S;          /* least time between two writes */
/* A change read later than this is not dated with the present time. */
constexpr uint64_t LATE_US = 2 * US_PER_S;
constexpr uint64_t SPACE_US = 5 * US_PER_S; /* longest time for which the store's size is cached */
constexpr uint64_t RETRY_MAX_US = 30 * US_PER_S;
constexpr uint64_t SLOW_REPORT_US = 3 * US_PER_S;

typedef enum RecorderState {
        RECORDER_STOPPED,
        RECORDER_WAITING,
        RECORDER_LOADING,
        RECORDER_LISTING,
        RECORDER_CHECKING,
        RECORDER_WATCHING,
        RECORDER_BEHIND,
} RecorderState;

struct Recorder {
        const Term *term; /* borrowed */
        Loop *loop;       /* borrowed */
        RecorderState state;
        Entries entries;
        HistoryHeadRecord head; /* as stored, or as in the last queued transaction */
        int64_t head_at;        /* its modification revision; 0 = there is none */
        int64_t revision;       /* the entries cover all changes up to this revision */
        RecordKind kind;        /* the kind of records being listed */
        int64_t read_at;        /* the revision at which they are listed */
        uint64_t n_machines;    /* CHECKING: the number of machines at `revision` */
        uint64_t prompt_us;     /* until this time, unread changes still count as recent */
        uint64_t reported_us;   /* when the watch began, or last reported */
        uint64_t written_us;    /* when the last write began */
        uint64_t due_us;        /* of `timer`, while it waits for more entries */
        uint64_t n_connections; /* the store's count when the watch began */
        unsigned n_failures;    /* in a row */
        bool is_writing;        /* `write` is in flight, or is to be sent again */
        bool has_missed;        /* CHECKING: a record has changed after `revision` */
        RegistryChanges changes;
        RegistryRead read;
        RegistryWrite write;
        RegistryWrite *filled; /* owned array: transactions queued behind `write`, in order */
        size_t n_filled;
        LoopTimer timer;
};

static Store *store_of(const Recorder *recorder) {
        return registry_store(recorder->term->registry);
}

static uint64_t wall_ms(const Recorder *recorder) {
        return env_wall_us(loop_env(recorder->loop)) / US_PER_MS;
}

static void recorder_stop(Recorder *recorder) {
        recorder->state = RECORDER_STOPPED;
        recorder->is_writing = false;
        registry_changes_stop(&recorder->changes);
        registry_read_cancel(&recorder->read);
        registry_write_cancel(&recorder->write);
        while (recorder->n_filled > 0)
                registry_write_clear(&recorder->filled[--recorder->n_filled]);
        free(TAKE(recorder->filled));
        timer_clear(&recorder->timer);
        entries_done(&recorder->entries);
}

static void retry_later(Recorder *recorder) {
        recorder->due_us = 0;
        timer_set_in(recorder->loop, &recorder->timer,
                     backoff_next_us(&recorder->n_failures, loop_env(recorder->loop), GATHER_US,
                                     RETRY_MAX_US));
}

static void start_over(Recorder *recorder) {
        recorder->prompt_us = 0;
        recorder_stop(recorder);
        recorder->state = RECORDER_WAITING;
        retry_later(recorder);
}

/* Writing */

/* Sets the timer for the next write or, while recording is paused, to check the store's size again. */
static void schedule(Recorder *recorder) {
        const uint64_t delay_ms = recorder->n_filled > 0 ? 0 : entries_delay_ms(&recorder->entries);
        const uint64_t now_us = loop_now_us(recorder->loop);
        uint64_t due_us = now_us + SPACE_US;

        if (recorder->is_writing ||
            (delay_ms == UINT64_MAX && !entries_are_paused(&recorder->entries)))
                return;
        if (delay_ms != UINT64_MAX && !store_space(store_of(recorder)).is_full) {
                due_us = MAX(now_us + GATHER_US + delay_ms * US_PER_MS,
                             recorder->written_us + PACE_US);
                if (recorder->n_filled > 0 ||
                    recorder->entries.batches.n_unwritten_bytes >= HURRY_BYTES)
                        due_us = now_us;
        }
        if (timer_is_set(&recorder->timer) && recorder->due_us <= due_us)
                return;

        store_space_refresh(store_of(recorder), SPACE_US / 2);
        recorder->due_us = due_us;
        timer_set_in(recorder->loop, &recorder->timer, due_us - now_us);
}

static void watch(Recorder *recorder);

static void on_written(RegistryWrite *write, int status, int64_t revision) {
        Recorder *recorder = container_of(write, Recorder, write);

        if (!recorder->is_writing) {
                registry_write_clear(write);
        } else if (status == 0) {
                registry_write_clear(write);
                recorder->is_writing = false;
                recorder->n_failures = 0;
                recorder->head_at = revision;
                if (recorder->state == RECORDER_BEHIND && recorder->n_filled == 0) {
                        if (loop_now_us(recorder->loop) >= recorder->prompt_us)
                                recorder->entries.late_until = revision;
                        watch(recorder);
                } else if (recorder->state >= RECORDER_WATCHING) {
                        schedule(recorder);
                }
        } else if (status == REGISTRY_E_CONFLICT || status == -ECANCELED) {
                start_over(recorder);
        } else {
                log_line(LOG_DEBUG, "Cannot write the history: %s",
                         registry_outcome_to_string(status));
                retry_later(recorder);
        }
}

static int follow_space(Recorder *recorder) {
        const StoreSpace space = store_space(store_of(recorder));
        const bool is_short = space.quota_bytes > 0 &&
                              space.size_bytes >= space.quota_bytes / 100 * QUOTA_PERCENT;

        if (is_short == entries_are_paused(&recorder->entries))
                return 0;
        if (!is_short) {
                log_line(LOG_NOTICE, "The store has room again: events are recorded again");
                return entries_resume(&recorder->entries, recorder->revision, wall_ms(recorder));
        }
        log_line(
                LOG_WARNING,
                "The store has reached %d %% of its quota, so events are no longer recorded; see: fleetctl doctor",
                QUOTA_PERCENT);
        return entries_pause(&recorder->entries, recorder->revision,
                             "the store had reached 80 % of its quota", wall_ms(recorder));
}

static int fill(Recorder *recorder) {
        RegistryWrite *write = ARRAY_APPEND(recorder->filled, recorder->n_filled);
        Entries *entries = &recorder->entries;
        int r;

        if (!write)
                return -ENOMEM;
        term_write_begin(recorder->term, write);
        r = entries_fill(entries, write, wall_ms(recorder));
        if (entries->batches.n_unwritten_bytes == 0) {
                recorder->head = entries->head;
                recorder->head.revision = (uint64_t)(registry_base(recorder->term->registry) +
                                                     recorder->revision);
                recorder->head.epoch = registry_epoch(recorder->term->registry);
        }
        registry_write_put(write, &(Record){ { .kind = RECORD_HEAD }, .head = recorder->head });
        return r;
}

static void take_filled(Recorder *recorder) {
        registry_write_move(&recorder->write, recorder->filled);
        ARRAY_REMOVE(recorder->filled, recorder->n_filled, 0);
        if (recorder->n_filled == 0)
                free(TAKE(recorder->filled));
        registry_write_if_modified_at(&recorder->write, (RecordKey){ .kind = RECORD_HEAD },
                                      recorder->head_at);
        recorder->written_us = loop_now_us(recorder->loop);
        recorder->is_writing = true;
}

static void flush(Recorder *recorder) {
        int r = 0;

        if (store_space(store_of(recorder)).is_full) {
                store_space_refresh(store_of(recorder), SPACE_US / 2);
                recorder->due_us = 0;
                timer_set_in(recorder->loop, &recorder->timer, SPACE_US);
                return;
        }

        if (!recorder->is_writing) {
                r = follow_space(recorder);
                if (r == 0 && recorder->n_filled == 0) {
                        if (entries_delay_ms(&recorder->entries) == UINT64_MAX) {
                                schedule(recorder);
                                return;
                        }
                        r = fill(recorder);
                }
                if (r == 0)
                        take_filled(recorder);
        }
        if (r < 0 || registry_write_commit(&recorder->write, on_written) < 0)
                start_over(recorder);
}

/* Watching */

static void on_record(RegistryChanges *changes, const Record *record) {
        Recorder *recorder = container_of(changes, Recorder, changes);

        if (entries_add(&recorder->entries, record, wall_ms(recorder)) < 0)
                recorder->state = RECORDER_WAITING;
}

static void read_page(Recorder *recorder, RecordKind kind, const char *after);

static bool stalls_store(const Recorder *recorder) {
        return store_allowance_us(store_of(recorder)) > 0 &&
               registry_newest_revision(recorder->term->registry) - recorder->revision >
                       FAR_BEHIND &&
               loop_now_us(recorder->loop) - recorder->reported_us >= SLOW_REPORT_US;
}

static void skip_to_present(Recorder *recorder) {
        const int64_t first = recorder->revision + 1;

        log_line(
                LOG_WARNING,
                "Reading the changes since revision %lld would stall the store: the history has a gap",
                (long long)first);
        registry_changes_stop(&recorder->changes);
        recorder->state = RECORDER_LISTING;
        recorder->read_at = recorder->revision = registry_newest_revision(recorder->term->registry);
        entries_forget_machines(&recorder->entries);
        if (entries_add_gap(&recorder->entries, first, recorder->revision,
                            "there were too many for the store to report", wall_ms(recorder)) < 0)
                start_over(recorder);
        else
                read_page(recorder, RECORD_MACHINE, NULL);
}

static void on_commit(RegistryChanges *changes, int64_t revision) {
        Recorder *recorder = container_of(changes, Recorder, changes);
        const Batches *batches = &recorder->entries.batches;
        /* on_record() sets RECORDER_WAITING if it could not add an entry. */
        int r = recorder->state == RECORDER_WAITING ? -ENOMEM : 0;

        recorder->revision = revision;
        if (batches->n_unwritten_bytes >= FILL_BYTES)
                while (r == 0 && batches->n_unwritten_bytes > 0)
                        r = fill(recorder);
        if (r < 0) {
                start_over(recorder);
                return;
        }
        if (stalls_store(recorder)) {
                skip_to_present(recorder);
                return;
        }
        recorder->reported_us = loop_now_us(recorder->loop);
        if (recorder->n_filled >= FILLED_MAX) {
                registry_changes_stop(changes);
                recorder->state = RECORDER_BEHIND;
                recorder->prompt_us = loop_now_us(recorder->loop) + LATE_US;
        }
        schedule(recorder);
}

static void on_end(RegistryChanges *changes) {
        Recorder *recorder = container_of(changes, Recorder, changes);

        if (changes->compacted <= recorder->revision || recorder->state != RECORDER_WATCHING) {
                start_over(recorder);
                return;
        }

        recorder->state = RECORDER_CHECKING;
        recorder->read_at = changes->compacted;
        recorder->has_missed = false;
        recorder->entries.late_until = MAX(recorder->entries.late_until, changes->compacted);
        recorder->n_machines = recorder->entries.head.n_machines;
        entries_forget_machines(&recorder->entries);
        read_page(recorder, RECORD_CLUSTER, NULL);
}

static void watch(Recorder *recorder) {
        static const RegistryChangesFns fns = { on_record, on_commit, on_end, ENTRIES_KINDS };

        recorder->state = RECORDER_WATCHING;
        recorder->reported_us = loop_now_us(recorder->loop);
        recorder->n_connections = store_stats(store_of(recorder)).n_connections;
        if (registry_changes_start(recorder->term->registry, &recorder->changes, recorder->revision,
                                   &fns) < 0)
                start_over(recorder);
        else
                schedule(recorder);
}

/* Reading */

/* Decides where to begin, once the stored history is loaded. */
static int find_start(Recorder *recorder) {
        const int64_t base = registry_base(recorder->term->registry);
        const bool is_prompt = loop_now_us(recorder->loop) < recorder->prompt_us;
        const HistoryHeadRecord *head = &recorder->head;
        Entries *entries = &recorder->entries;
        const char *why = NULL;

        entries->head = *head;
        entries->head.since_ms = head->since_ms ?: wall_ms(recorder);
        entries->fence = recorder->term->fence;
        entries->late_until = is_prompt ? recorder->term->fence - 1 : recorder->read_at;
        recorder->revision = (int64_t)head->revision - base;
        if (head->revision > 0 && (head->epoch != registry_epoch(recorder->term->registry) ||
                                   recorder->revision > recorder->read_at))
                why = "the store was restored from a backup";
        else if (head->revision > 0 && recorder->revision <= 0)
                why = "the records were copied from another store";
        if (why || head->revision == 0)
                recorder->revision = recorder->term->fence > 1 ? recorder->term->fence - 1 : 1;
        entries_forget_machines(entries);
        if (!why)
                return 0;
        return entries_add_gap(entries, recorder->revision, recorder->revision, why,
                               wall_ms(recorder));
}

/* The revision to watch after: `read_at` - 1, unless a watch from there has just failed. */
static int64_t resume_after(const Recorder *recorder) {
        return recorder->read_at - (recorder->read_at > recorder->revision + 1);
}

static int end_check(Recorder *recorder) {
        const int64_t first = recorder->revision + 1, last = recorder->read_at;

        recorder->revision = resume_after(recorder);
        if (!recorder->has_missed && recorder->entries.head.n_machines == recorder->n_machines)
                return 0;
        return entries_add_gap(&recorder->entries, first, last,
                               "the store was compacted before a leader had recorded them",
                               wall_ms(recorder));
}

static int take(Recorder *recorder, const Record *record) {
        const bool is_ahead = record->mod_revision > recorder->revision;

        if (record->key.kind == RECORD_HEAD) {
                recorder->head = record->head;
                recorder->head_at = record->mod_revision;
                return 0;
        }
        if (recorder->state == RECORDER_LOADING)
                return entries_load(&recorder->entries, record);

        /* A crash loop is written late on purpose. That is no gap: its latest state has the count. */
        if (is_ahead && record->key.kind == RECORD_STATE &&
            repeats_have(&recorder->entries.repeats, record->key.machine, record->key.unit))
                return record->mod_revision <= resume_after(recorder)
                               ? entries_add(&recorder->entries, record, wall_ms(recorder))
                               : 0;

        recorder->has_missed |= is_ahead;
        if (record->key.kind != RECORD_MACHINE)
                return 0;
        return entries_list_machine(&recorder->entries, record, is_ahead);
}

/* Takes the next step after all records of a kind are read. Returns 0 or -ENOMEM. */
static int advance(Recorder *recorder) {
        RecordKind kind = recorder->kind;
        int r = 0;

        if (recorder->state == RECORDER_LOADING && kind != RECORD_BATCH) {
                read_page(recorder, kind == RECORD_HEAD ? RECORD_INDEX : RECORD_BATCH, NULL);
                return 0;
        }
        if (recorder->state == RECORDER_LOADING) {
                r = find_start(recorder);
                recorder->state = RECORDER_LISTING;
                recorder->read_at = recorder->revision;
                if (r == 0)
                        read_page(recorder, RECORD_MACHINE, NULL);
                return r;
        }

        if (recorder->state == RECORDER_CHECKING) {
                while (++kind < _RECORD_KIND_MAX)
                        if (ENTRIES_KINDS >> kind & 1 &&
                            (!recorder->has_missed || kind == RECORD_MACHINE)) {
                                read_page(recorder, kind, NULL);
                                return 0;
                        }
                r = end_check(recorder);
        }
        if (r == 0)
                watch(recorder);
        return r;
}

/* The list failed because its revision is compacted. The watch begins one revision later, which may
 * still exist, so list there. If that fails too, start the watch: its error says what remains. */
static void on_list_compacted(Recorder *recorder) {
        entries_forget_machines(&recorder->entries);
        if (recorder->read_at++ == recorder->revision) {
                read_page(recorder, RECORD_MACHINE, NULL);
                return;
        }
        recorder->entries.head.n_machines = recorder->head.n_machines;
        watch(recorder);
}

static void on_page(RegistryRead *read, int status, const RegistryPage *page) {
        Recorder *recorder = container_of(read, Recorder, read);

        if (recorder->state <= RECORDER_WAITING)
                return;
        if (status == REGISTRY_E_COMPACTED && recorder->state == RECORDER_LISTING) {
                on_list_compacted(recorder);
                return;
        }

        for (size_t i = 0; status == 0 && i < page->n_records; i++)
                status = take(recorder, &page->records[i]);
        if (status == 0 && recorder->read_at == 0)
                recorder->read_at = page->revision;
        if (status == 0 && page->more) {
                const RecordKey *last = &page->records[page->n_records - 1].key;
                _cleanup_(freep) char *after = text_format("%s%s%s", last->machine ?: "",
                                                           last->machine && last->unit ? "/" : "",
                                                           last->unit ?: "");

                if (after) {
                        read_page(recorder, recorder->kind, after);
                        return;
                }
                status = -ENOMEM;
        }
        if (status != 0 || advance(recorder) < 0)
                start_over(recorder);
}

/* Reads a page of records of this kind, after the key `after`, or from the start if that is NULL. */
static void read_page(Recorder *recorder, RecordKind kind, const char *after) {
        const bool needs_values = kind == RECORD_MACHINE ||
                                  (kind == RECORD_STATE &&
                                   recorder->entries.repeats.all.n_nodes > 0);
        char open[HISTORY_NUMBER_BYTES];
        const RegistryRange range = {
                .key = { .kind = kind, .unit = kind == RECORD_BATCH ? open : NULL },
                .after = after,
                .revision = recorder->read_at,
                .limit = PAGE_KEYS,
                .keys_only = recorder->state == RECORDER_CHECKING && !needs_values,
        };

        recorder->kind = kind;
        history_number_print(HISTORY_OPEN_BATCH, open);
        if (registry_read(recorder->term->registry, &recorder->read, &range, on_page) < 0)
                start_over(recorder);
}

static void load(Recorder *recorder) {
        if (registry_polling_us(recorder->term->registry) > 0)
                return;
        if (registry_read_is_pending(&recorder->read) ||
            registry_write_is_pending(&recorder->write)) {
                retry_later(recorder);
                return;
        }

        registry_write_clear(&recorder->write);
        recorder->state = RECORDER_LOADING;
        recorder->head = (HistoryHeadRecord){ 0 };
        recorder->head_at = recorder->read_at = 0;
        read_page(recorder, RECORD_HEAD, NULL);
}

static void on_timer(LoopTimer *timer) {
        Recorder *recorder = container_of(timer, Recorder, timer);

        if (recorder->state == RECORDER_WAITING)
                load(recorder);
        else if (recorder->state >= RECORDER_WATCHING || recorder->is_writing)
                flush(recorder);
}

void recorder_set_running(Recorder **io_recorder, const Term *term, bool runs,
                          bool is_elected_now) {
        Recorder *recorder = *io_recorder;

        if (runs && !recorder) {
                recorder = *io_recorder = malloc(sizeof(*recorder));
                if (!recorder)
                        return;
                *recorder =
                        (Recorder){ .term = term, .loop = term_loop(term), .timer.fn = on_timer };
                store_scope_bind(term->scope, &recorder->read.request);
                store_scope_bind(term->scope, &recorder->write.request);
        }
        if (!runs && recorder)
                recorder_stop(recorder);
        if (!runs || recorder->state != RECORDER_STOPPED)
                return;

        recorder->state = RECORDER_WAITING;
        recorder->n_failures = 0;
        recorder->prompt_us = is_elected_now ? loop_now_us(recorder->loop) + LATE_US : 0;
        timer_set_in(recorder->loop, &recorder->timer, 0);
}

void recorder_free(Recorder *recorder) {
        if (!recorder)
                return;
        recorder_stop(recorder);
        registry_write_clear(&recorder->write);
        free(recorder);
}

void recorder_on_synced(Recorder *recorder) {
        const bool polls = registry_polling_us(recorder->term->registry) > 0;

        if (recorder->state > RECORDER_WAITING && polls) {
                start_over(recorder);
        } else if (recorder->state == RECORDER_WAITING && !polls) {
                timer_set_in(recorder->loop, &recorder->timer, 0);
        } else if (recorder->state == RECORDER_WATCHING &&
                   recorder->n_connections != store_stats(store_of(recorder)).n_connections) {
                /* Restart the watch: one resumed after a reconnection may never report anything. */
                registry_changes_stop(&recorder->changes);
                watch(recorder);
        }
}
