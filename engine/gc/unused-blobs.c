/* SPDX-License-Identifier: Apache-2.0 */

/* A scan takes three steps: list the contents under kept/ with their revisions, exclude those
 * that a record in release/, update/ or versions/ refers to, remove the rest.
 *
 * Whoever refers to a content writes it again in the same transaction. So a reference that appears
 * after its record was read changes the content's revision, which the removal compares. If a record
 * cannot be read, its references are unknown, and nothing is removed.
 *
 * A unit's attached files are written a moment before the unit, and so are the texts of a release. So
 * only what was there at the previous scan counts as unused.
 */

#include <assert.h>

#include "engine/gc/gc.h"
#include "engine/keyed.h"
#include "lib/base/log.h"

enum {
        BLOBS_SCAN_S = 3600,
        BLOBS_PAGE = 1000,       /* records read per request */
        BLOBS_REMOVALS_MAX = 64, /* contents that one transaction removes */
};

/* A content that may be unused. */
typedef struct Blob {
        HashNode node;
        int64_t mod_revision;
        char hash[];
} Blob;

/* Ends the scan, logging `why` if it has failed, and schedules the next one in an hour. */
static void scan_ended(UnusedBlobs *blobs, const char *why) {
        if (why)
                log_line(
                        LOG_INFO,
                        "Cannot remove unused former versions of unit files, trying again in an hour: %s",
                        why);
        (void)long_list_stop(blobs->list, blobs);
        hash_map_free_all(&blobs->unused);
        blobs->scanned_at = blobs->revision;
        if (term_is_leading(blobs->term))
                timer_set_in(term_loop(blobs->term), &blobs->timer,
                             BLOBS_SCAN_S * (uint64_t)US_PER_S);
}

/* The text to log for a failed request; NULL if unused_blobs_end() cancelled it. */
static const char *failure(int status) {
        return status == -ECANCELED ? NULL : registry_outcome_to_string(status);
}

static void remove_unused(UnusedBlobs *blobs);

static void on_removed(RegistryWrite *write, int status, int64_t) {
        UnusedBlobs *blobs = container_of(write, UnusedBlobs, write);

        /* A conflict means that a content is in use again. The next scan retries the others. */
        if (status == 0 || status == REGISTRY_E_CONFLICT)
                remove_unused(blobs);
        else
                scan_ended(blobs, failure(status));
}

static void remove_unused(UnusedBlobs *blobs) {
        size_t n = 0;
        int r;

        if (blobs->unused.n_nodes == 0 || !term_is_leading(blobs->term)) {
                scan_ended(blobs, NULL);
                return;
        }

        term_write_begin(blobs->term, &blobs->write);
        registry_write_if_open(&blobs->write);
        FOREACH_IN_MAP_SAFE (Blob, blob, &blobs->unused, node) {
                const RecordKey key = { .kind = RECORD_BLOB, .unit = blob->hash };

                registry_write_if_modified_at(&blobs->write, key, blob->mod_revision);
                registry_write_delete(&blobs->write, key);
                keyed_free(&blobs->unused, blob);
                if (++n == BLOBS_REMOVALS_MAX)
                        break;
        }
        r = registry_write_commit(&blobs->write, on_removed);
        if (r < 0)
                scan_ended(blobs, strerror(-r));
}

static void mark_content_used(UnusedBlobs *blobs, const char *file, const StrList *attached) {
        keyed_free(&blobs->unused, keyed_find(&blobs->unused, file));
        for (size_t i = 0; i < attached->n_items; i++)
                keyed_free(&blobs->unused, keyed_find(&blobs->unused, attached->items[i]));
}

static int add(UnusedBlobs *blobs, const Record *record) {
        Blob *blob;

        if (streq(record->key.unit, SECRET_NOTICE_HASH)) {
                blobs->has_secret_notice = true;
                return 0;
        }
        if (record->mod_revision > blobs->scanned_at)
                return 0;
        blob = KEYED_ADD(&blobs->unused, Blob, hash, record->key.unit);
        if (!blob)
                return -ENOMEM;
        blob->mod_revision = record->mod_revision;
        return 0;
}

static void on_versions(RegistryFollow *follow, const Record *record) {
        UnusedBlobs *blobs = long_list_owner(follow);
        const VersionsRecord *versions = &record->versions;
        const ReleaseRecord *release = &record->release;

        if (record->is_bad)
                scan_ended(blobs, "a record of versions, a release or an update is damaged");
        else if (record->key.kind == RECORD_UPDATE)
                mark_content_used(blobs, record->update.description, &record->update.files);
        else if (record->key.kind == RECORD_RELEASE)
                FOREACH_IN_ARRAY (const ReleaseContent, content, release->contents,
                                  release->n_contents)
                        mark_content_used(blobs, content->file, &content->files);
        else
                FOREACH_IN_ARRAY (const Version, version, versions->versions, versions->n_versions)
                        mark_content_used(blobs, version->file, &version->files);
}

static void on_versions_listed(RegistryFollow *follow) {
        UnusedBlobs *blobs = long_list_owner(follow);

        (void)long_list_stop(blobs->list, blobs);
        remove_unused(blobs);
}

static void list_versions(UnusedBlobs *blobs) {
        static const RegistryFollowFns fns = { .on_record = on_versions,
                                               .on_synced = on_versions_listed };
        static const RecordKind kinds[] = { RECORD_RELEASE, RECORD_UPDATE, RECORD_VERSIONS };
        const int r = long_list_start(blobs->list, kinds, ELEMENTSOF(kinds), &fns, blobs);

        if (r == -EBUSY)
                timer_set_in(term_loop(blobs->term), &blobs->resume, US_PER_S);
        else if (r < 0)
                scan_ended(blobs, strerror(-r));
}

static void read_page(UnusedBlobs *blobs, const char *after);

static void on_page(RegistryRead *read, int status, const RegistryPage *page) {
        UnusedBlobs *blobs = container_of(read, UnusedBlobs, read);

        if (status == 0)
                blobs->revision = page->revision;
        for (size_t i = 0; status == 0 && i < page->n_records; i++)
                status = add(blobs, &page->records[i]);

        if (status != 0)
                scan_ended(blobs, failure(status));
        else if (page->more)
                read_page(blobs, page->records[page->n_records - 1].key.unit);
        else if (blobs->unused.n_nodes > 0 && term_is_leading(blobs->term))
                list_versions(blobs);
        else
                scan_ended(blobs, NULL);
}

static void read_page(UnusedBlobs *blobs, const char *after) {
        const RegistryRange range = { .key = { .kind = RECORD_BLOB },
                                      .after = after,
                                      .limit = BLOBS_PAGE,
                                      .keys_only = true };
        const int r = registry_read(blobs->term->registry, &blobs->read, &range, on_page);

        if (r < 0)
                scan_ended(blobs, strerror(-r));
}

static void on_timer(LoopTimer *timer) {
        read_page(container_of(timer, UnusedBlobs, timer), NULL);
}

static void on_resume(LoopTimer *timer) {
        list_versions(container_of(timer, UnusedBlobs, resume));
}

void unused_blobs_init(UnusedBlobs *blobs, const Term *term, LongList *list) {
        *blobs = (UnusedBlobs){
                .term = term, .list = list, .timer.fn = on_timer, .resume.fn = on_resume
        };
        store_scope_bind(term->scope, &blobs->read.request);
        store_scope_bind(term->scope, &blobs->write.request);
}

void unused_blobs_begin(UnusedBlobs *blobs) {
        assert(term_is_leading(blobs->term));

        /* A request of an earlier term's scan may still be pending; its callback sets the timer. */
        if (!registry_read_is_pending(&blobs->read) && !registry_write_is_pending(&blobs->write))
                timer_set_in(term_loop(blobs->term), &blobs->timer,
                             BLOBS_SCAN_S * (uint64_t)US_PER_S);
}

void unused_blobs_end(UnusedBlobs *blobs) {
        assert(!term_is_leading(blobs->term));

        timer_clear(&blobs->timer);
        if (timer_is_set(&blobs->resume) || long_list_stop(blobs->list, blobs)) {
                timer_clear(&blobs->resume);
                scan_ended(blobs, NULL);
        }
        registry_read_cancel(&blobs->read);
        registry_write_cancel(&blobs->write);
}

void unused_blobs_done(UnusedBlobs *blobs) {
        hash_map_free_all(&blobs->unused);
        registry_write_clear(&blobs->write);
}
