/* SPDX-License-Identifier: Apache-2.0 */

/*   DUE --write "building"--> WAITING --> LISTING --> REPAIRING --write "complete"--> SETTLED
 *    ^                           |           |            |
 *    +---------------------------+-----------+------------+--- a failure
 *
 * The list begins after "building" is written, so the API writes the entries of all later changes. An
 * entry too many is harmless. One is removed only if the API has not written it again since the list.
 */

#include "engine/set-index.h"

#include "engine/keyed.h"
#include "lib/base/log.h"
#include "lib/base/text.h"
#include "lib/registry/write.h"

enum {
        /* Delay the index, per unit in the cluster: a new leader has more urgent requests. */
        DELAY_US_PER_UNIT = 50,
        REPAIRS_MAX = 100, /* most entries written or removed in one transaction */
};
constexpr uint64_t RETRY_US = 30 * US_PER_S;

typedef enum IndexState {
        INDEX_STOPPED, /* not begun in this term */
        INDEX_DUE,
        INDEX_ANNOUNCING,
        INDEX_WAITING, /* another user of the shared LongList has to finish first */
        INDEX_LISTING,
        INDEX_REPAIRING,
        INDEX_SETTLED, /* marked complete, unless that write fails */
} IndexState;

/* An entry that only one of in-set/ and versions/ has. */
typedef struct Difference {
        HashNode node;
        int64_t mod_revision; /* of the in-set/ entry; 0 = that entry is missing */
        char key[];           /* "SET/UNIT" */
} Difference;

struct SetIndex {
        const Term *term; /* borrowed */
        LongList *list;   /* borrowed */
        IndexState state;
        int64_t announced; /* revision at which "building" was written */
        uint64_t delay_us;
        HashMap differences;
        LoopTimer timer;
        RegistryWrite write;
};

static const RecordKey index_key = { .kind = RECORD_SET_INDEX };

static void begin_again(SetIndex *index, uint64_t delay_us) {
        (void)long_list_stop(index->list, index);
        hash_map_free_all(&index->differences);
        index->state = INDEX_DUE;
        timer_set_in(term_loop(index->term), &index->timer, delay_us);
}

static void fail(SetIndex *index, int status) {
        log_line(LOG_INFO, "Cannot update the index of sets, trying again: %s",
                 registry_outcome_to_string(status));
        begin_again(index, RETRY_US + index->delay_us);
}

/* Writing */

static void on_written(RegistryWrite *write, int status, int64_t revision);

static void put_text(SetIndex *index, RecordKey key, const char *text) {
        registry_write_put(&index->write,
                           &(Record){ key, .text = text, .n_text_bytes = strlen(text) });
}

static void commit(SetIndex *index, IndexState state) {
        int r = registry_write_commit(&index->write, on_written);

        index->state = state;
        if (r < 0)
                fail(index, r);
}

static void write_difference(SetIndex *index, Difference *difference) {
        char *unit = difference->key;
        const char *set = strsep(&unit, "/");
        const RecordKey key = { RECORD_IN_SET, set, unit };

        if (difference->mod_revision == 0) {
                put_text(index, key, "");
                return;
        }
        registry_write_if_modified_at(&index->write, key, difference->mod_revision);
        registry_write_delete(&index->write, key);
}

static void repair(SetIndex *index) {
        const bool is_complete = index->differences.n_nodes == 0;
        size_t n = 0;

        term_write_begin(index->term, &index->write);
        registry_write_if_modified_at(&index->write, index_key, index->announced);
        FOREACH_IN_MAP_SAFE (Difference, difference, &index->differences, node) {
                if (n++ == REPAIRS_MAX)
                        break;
                write_difference(index, difference);
                keyed_free(&index->differences, difference);
        }
        if (is_complete)
                put_text(index, index_key, SET_INDEX_COMPLETE);
        commit(index, is_complete ? INDEX_SETTLED : INDEX_REPAIRING);
}

/* Listing */

/* Notes an entry of in-set/ or versions/. An entry noted twice is in both, and so is dropped. */
static int note(SetIndex *index, const char *set, const char *unit, int64_t mod_revision) {
        _cleanup_(freep) char *key = text_format("%s/%s", set, unit);
        Difference *difference;

        if (!key)
                return -ENOMEM;
        difference = keyed_find(&index->differences, key);
        if (difference) {
                keyed_free(&index->differences, difference);
                return 0;
        }
        difference = KEYED_ADD(&index->differences, Difference, key, key);
        if (!difference)
                return -ENOMEM;
        difference->mod_revision = mod_revision;
        return 0;
}

static void on_reset(RegistryFollow *follow) {
        SetIndex *index = long_list_owner(follow);

        hash_map_free_all(&index->differences);
}

static void on_record(RegistryFollow *follow, const Record *record) {
        SetIndex *index = long_list_owner(follow);
        int r = 0;

        if (record->key.kind == RECORD_IN_SET)
                r = note(index, record->key.machine, record->key.unit, record->mod_revision);
        else if (record->versions.set && unit_set_is_valid(record->versions.set))
                r = note(index, record->versions.set, record->key.unit, 0);
        if (r < 0)
                fail(index, r);
}

static void on_synced(RegistryFollow *follow) {
        SetIndex *index = long_list_owner(follow);

        (void)long_list_stop(index->list, index);
        repair(index);
}

static void begin_list(SetIndex *index) {
        static const RegistryFollowFns fns = { .on_reset = on_reset,
                                               .on_record = on_record,
                                               .on_synced = on_synced };
        static const RecordKind kinds[] = { RECORD_IN_SET, RECORD_VERSIONS };
        const int r = long_list_start(index->list, kinds, ELEMENTSOF(kinds), &fns, index);

        if (r == 0)
                index->state = INDEX_LISTING;
        else if (r != -EBUSY)
                fail(index, r);
}

/* Steps */

static void on_written(RegistryWrite *write, int status, int64_t revision) {
        SetIndex *index = container_of(write, SetIndex, write);

        registry_write_clear(write);
        if (index->state == INDEX_STOPPED || index->state == INDEX_DUE)
                return;
        if (status != 0)
                fail(index, status);
        else if (index->state == INDEX_ANNOUNCING) {
                index->announced = revision;
                index->state = INDEX_WAITING;
        } else if (index->state == INDEX_REPAIRING)
                repair(index);
}

static void on_timer(LoopTimer *timer) {
        SetIndex *index = container_of(timer, SetIndex, timer);

        if (registry_write_is_pending(&index->write)) {
                timer_set_in(term_loop(index->term), timer, 10 * US_PER_MS);
                return;
        }
        term_write_begin(index->term, &index->write);
        put_text(index, index_key, "building");
        commit(index, INDEX_ANNOUNCING);
}

void set_index_turn(SetIndex **io_index, const Term *term, LongList *list) {
        const Cluster *cluster = list->cluster;
        SetIndex *index = *io_index;

        if (index && index->state != INDEX_STOPPED) {
                if (index->state == INDEX_WAITING)
                        begin_list(index);
                return;
        }
        if (cluster->units.n_nodes <= SET_INDEX_UNITS)
                return;
        if (!index) {
                index = *io_index = calloc(1, sizeof(*index));
                if (!index)
                        return;
                index->term = term;
                index->list = list;
                index->timer.fn = on_timer;
                store_scope_bind(term->scope, &index->write.request);
        }
        index->delay_us = cluster->units.n_nodes * DELAY_US_PER_UNIT;
        begin_again(index, index->delay_us);
}

void set_index_end(SetIndex *index) {
        if (!index)
                return;
        begin_again(index, 0);
        timer_clear(&index->timer);
        registry_write_cancel(&index->write);
        index->state = INDEX_STOPPED;
}

void set_index_free(SetIndex *index) {
        if (!index)
                return;
        registry_write_clear(&index->write);
        free(index);
}
