/* SPDX-License-Identifier: Apache-2.0 */

#include "engine/failure/takeover.h"

#include <stdio.h>

#include "lib/base/collections/foreach.h"
#include "lib/base/text.h"
#include "lib/unit/options/secret.h"

constexpr uint64_t RETRY_US = 2 * US_PER_S;

/* An update that has work. */
typedef struct Watched {
        ListNode node; /* Takeovers.updates */
        Takeovers *takeovers;
        UpdateRecord record;
        int64_t mod_revision;
        LoopTimer silence; /* fires when the update's owner is considered gone */
        bool is_listed;
} Watched;

static Watched *watched_find(const Takeovers *takeovers, uint64_t number) {
        FOREACH_IN_LIST (Watched, watched, &takeovers->updates, node)
                if (watched->record.number == number)
                        return watched;
        return NULL;
}

static void watched_free(Watched *watched) {
        list_remove(&watched->node);
        timer_clear(&watched->silence);
        update_record_done(&watched->record);
        free(watched);
}

static uint64_t wall_s(const Takeovers *takeovers) {
        return env_wall_us(loop_env(term_loop(takeovers->term))) / US_PER_S;
}

/* A failed write needs no handling: either the record changes, or the `silence` timer fires again. */
static void on_written(RegistryWrite *write, int status, int64_t) {
        Takeovers *takeovers = container_of(write, Takeovers, write);

        if (status == 0 && takeovers->number > 0)
                takeovers->on_takeover(takeovers->number, takeovers->next_term,
                                       takeovers->userdata);
}

/* Edits the record of an update whose owner is gone: pauses it after a restore, abandons it after too
 * many tries, or else makes the leader its owner. Returns 0 or -ENOMEM. */
static int decide(const Takeovers *takeovers, UpdateRecord *record) {
        char owner[sizeof("the leader ") + sizeof(MachineName)];

        if (record->at_s < takeovers->restored_s)
                return update_pause_restored(record);
        if (record->n_tries >= UPDATE_TRIES_MAX) {
                update_next(record, UPDATE_EVENT_ABANDON);
                return update_set_error(record, record->error ?: "fleetctl has not answered")
                               ?: update_set_owner(record, NULL);
        }
        (void)snprintf(owner, sizeof(owner), "the leader %s",
                       cluster_name_of(takeovers->cluster, takeovers->machine).text);
        record->n_tries++;
        return update_set_owner(record, owner);
}

static void on_silence(LoopTimer *timer) {
        Watched *watched = container_of(timer, Watched, silence);
        Takeovers *takeovers = watched->takeovers;
        _cleanup_(update_record_done) UpdateRecord next = { 0 };
        char room[SECRET_VERSION_BYTES];
        const RecordKey key = { RECORD_UPDATE,
                                .unit = secret_version_format(watched->record.number, room) };

        timer_set_in(term_loop(takeovers->term), timer, RETRY_US);
        if (!term_is_leading(takeovers->term) || registry_write_is_pending(&takeovers->write) ||
            update_record_copy(&watched->record, &next) < 0 || decide(takeovers, &next) < 0)
                return;

        next.at_s = wall_s(takeovers);
        takeovers->number = next.owner ? next.number : 0;
        takeovers->next_term = next.term;
        term_write_begin(takeovers->term, &takeovers->write);
        registry_write_if_open(&takeovers->write);
        registry_write_if_modified_at(&takeovers->write, key, watched->mod_revision);
        registry_write_put(&takeovers->write, &(Record){ key, .update = next });
        (void)registry_write_commit(&takeovers->write, on_written);
}

void takeovers_init(Takeovers *takeovers, const Term *term, const Cluster *cluster,
                    const char *machine, TakeoverHandler on_takeover, void *userdata) {
        *takeovers = (Takeovers){ term, cluster, machine, on_takeover, userdata };
        store_scope_bind(term->scope, &takeovers->write.request);
}

void takeovers_reset(Takeovers *takeovers) {
        FOREACH_IN_LIST (Watched, watched, &takeovers->updates, node)
                watched->is_listed = false;
}

int takeovers_apply(Takeovers *takeovers, const Record *record) {
        const uint64_t number = number_parse(record->key.unit);
        const UpdateRecord *update = &record->update;
        Watched *watched = watched_find(takeovers, number);

        /* Listing an unchanged record again must not restart its `silence` timer. */
        if (watched && watched->mod_revision == record->mod_revision) {
                watched->is_listed = true;
                return 0;
        }
        if (watched)
                watched_free(watched);
        if (record->is_deleted || record->is_bad || !takeovers->on_takeover ||
            !update_has_work(update) || update->number != number)
                return 0;

        watched = malloc(sizeof(*watched));
        if (!watched)
                return -ENOMEM;
        *watched = (Watched){ .takeovers = takeovers,
                              .mod_revision = record->mod_revision,
                              .silence.fn = on_silence,
                              .is_listed = true };
        list_append(&takeovers->updates, &watched->node);
        if (update_record_copy(update, &watched->record) < 0) {
                watched_free(watched);
                return -ENOMEM;
        }
        timer_set_in(term_loop(takeovers->term), &watched->silence,
                     (uint64_t)(update->owner ? UPDATE_SILENCE_S : update->retry_s) * US_PER_S);
        return 0;
}

void takeovers_synced(Takeovers *takeovers) {
        FOREACH_IN_LIST_SAFE (Watched, watched, &takeovers->updates, node)
                if (!watched->is_listed)
                        watched_free(watched);
}

bool takeovers_are_possible(const Takeovers *takeovers) {
        FOREACH_IN_LIST (Watched, watched, &takeovers->updates, node)
                if (update_is_active(&watched->record) || watched->record.owner)
                        return true;
        return false;
}

void takeovers_note_restore(Takeovers *takeovers) {
        takeovers->restored_s = takeovers->restored_s ?: wall_s(takeovers);
}

void takeovers_note_failure(Takeovers *takeovers, uint32_t number, uint64_t term, const char *why) {
        Watched *watched = watched_find(takeovers, number);

        if (!watched || watched->record.term != term)
                return;
        if (!watched->record.is_overruled)
                (void)update_set_error(&watched->record, why);
        timer_set_in(term_loop(takeovers->term), &watched->silence,
                     RETRY_US * watched->record.n_tries);
}

void takeovers_end(Takeovers *takeovers) {
        takeovers_reset(takeovers);
        takeovers_synced(takeovers);
        registry_write_cancel(&takeovers->write);
}

void takeovers_done(Takeovers *takeovers) {
        registry_write_clear(&takeovers->write);
}
