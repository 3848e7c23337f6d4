/* SPDX-License-Identifier: Apache-2.0 */

/* The two sides of a move.
 *
 *   source                                  target
 *                            <- TAKEN       names its key
 *   listens                  OFFERED ->
 *                            <- COPIED      checks its space, copies
 *   stops the units          STOPPED ->
 *                            <- RECEIVED    copies the rest, holds the new copy
 *   holds the old copy       SWITCHED ->
 *                            <- DONE        installs the new copy, sees the units run
 *
 * On the way back after a failed start, the source stops the units before OFFERED. The target can then
 * compare the data with the copy that they have left there, and usually needs neither space nor the
 * time for a copy.
 *
 * Only the source switches. Until it tries to, it can therefore start the units again without asking
 * anybody, even if the store is down. */

#include <sys/param.h>
#include <unistd.h>

#include "programs/transfer/job.h"
#include "programs/transfer/wire.h"

constexpr uint64_t RUNNING_PATIENCE_US = 600 * US_PER_S; /* for the store, while the units run */
/* After such a pass, another one shortens the pause. */
constexpr uint64_t LONG_PASS_US = 10 * US_PER_S;

/* The source */

/* For each place, a file NUMBER.changed with Tree.changed. */
static int write_changes(const Job *job, Diag *diag) {
        FOREACH_IN_ARRAY (const Place, place, job->places, job->n_places) {
                const Numbers *changed = &place->last.changed;
                const int r = file_write(path_of("%s.changed", place_source(place).text).text,
                                         (const char *)changed->items ?: "",
                                         changed->n_items * sizeof(uint64_t), 0600);

                if (r < 0)
                        return diag_set(diag, r, "cannot list the changed files: %s", strerror(-r));
        }
        return places_describe(job, SOURCE_DIRECTORY "/" MANIFEST_NAME, diag);
}

static bool is_return(const Job *job, size_t i_part) {
        return transfer_is_return(&job->record,
                                  data_list_find(&job->data, job->record.parts[i_part].unit));
}

static int stop_units(Job *job, Diag *diag) {
        return places_check_vacant(job, diag) ?: services_stop(job, diag) ?: places_scan_last(job, diag);
}

int move_send(Job *job, Diag *diag) {
        pid_t server = 0;
        int r = places_expose(job, diag);

        if (r == 0)
                origin_drop_former(job);
        for (size_t i = 0; i < job->record.n_parts; i++)
                job->is_way_back |= job->record.is_down && is_return(job, i);
        r = r ?: places_scan_first(job, diag);
        r = r ?: links_check_source(job, diag);
        if (job->is_way_back)
                r = r ?: stop_units(job, diag) ?: overwrite_open_inboxes(job, diag);
        r = r ?: write_changes(job, diag);
        r = r ?: wire_serve(job->record.key, &server, diag);
        r = r ?: job_report(job, TRANSFER_OFFERED, diag);
        if (r == 0)
                r = job_await(job, TRANSFER_COPIED,
                              job->is_way_back ? API_RETRY_US : RUNNING_PATIENCE_US, diag);

        if (job->is_way_back)
                r = r ?: overwrite_keep_inboxes(job, diag);
        else
                r = r ?: stop_units(job, diag) ?: write_changes(job, diag);
        r = r ?: job_report(job, TRANSFER_STOPPED, diag);
        r = r ?: job_await(job, TRANSFER_RECEIVED, API_RETRY_US, diag);
        run_end_child(server);

        r = r ?: places_check_unchanged(job, diag);
        r = r ?: services_hold(job, diag);
        return r ?: job_report(job, TRANSFER_SWITCHED, diag);
}

/* The target */

Run move_rsync(Job *job) {
        Run run = { .tick = job_tick, .userdata = job };

        words_add(&run.words, "rsync", "--timeout=120",
                  path_of("--rsh=/proc/%d/exe connect %s %s", (int)getpid(),
                          job->record.address ?: "-", job->record.source_key ?: "-")
                          .text,
                  NULL);
        return run;
}

/* Copies the manifest and the lists of changes into our own SOURCE_DIRECTORY. */
static int fetch_manifest(Job *job, json_t **ret_manifest, Diag *diag) {
        _cleanup_(run_done) Run run = move_rsync(job);
        size_t n_known = 0;
        int r;

        words_add(&run.words, "--dirs", "--ignore-times", "--include=*.*", "--exclude=*",
                  "source::" WIRE_MODULE "/", SOURCE_DIRECTORY "/", NULL);
        r = run_program(&run, diag);
        if (r < 0)
                return r;
        *ret_manifest = json_load_file(SOURCE_DIRECTORY "/" MANIFEST_NAME, 0, NULL);
        FOREACH_IN_ARRAY (const Place, place, job->places, job->n_places) {
                const json_t *entry = json_object_get(*ret_manifest, place->item.name);

                n_known += entry && manifest_number(entry, "number") == place->number;
                job->is_way_back |= json_object_get(entry, "wayBack") != NULL;
        }
        if (!*ret_manifest || n_known != json_object_size(*ret_manifest))
                return diag_set(diag, -EBADMSG,
                                "the units' folders have changed meanwhile; try again");
        return 0;
}

static int invalidate(const Place *place, Diag *diag) {
        _cleanup_(freep) char *bytes = NULL;
        size_t n_bytes;
        const int r = file_read(path_of("%s.changed", place_source(place).text).text, SIZE_MAX / 4,
                                &bytes, &n_bytes);

        if (r < 0)
                return diag_set(diag, r, "cannot read the list of changed files: %s", strerror(-r));
        return tree_invalidate(place_copy(place).text,
                               &(Numbers){ (void *)bytes, n_bytes / sizeof(uint64_t) }, diag);
}

static const json_t *owners_of(const json_t *manifest, const Place *place) {
        return json_object_get(json_object_get(manifest, place->item.name), "owners");
}

/* A linked copy is made because room is short, and one changed byte costs it a whole file. */
static int measure_linked(Job *job, Place *place, const json_t *entry, Pass pass, Diag *diag) {
        _cleanup_(run_done) Run run = move_rsync(job);
        const uint64_t whole = manifest_number(entry, "bytes");
        const int r = linked_measure(place, pass, &run, diag);

        /* rsync counts the holes, too. */
        place->needed_bytes = MIN(place->needed_bytes, whole);
        return r ?: place_check_room(job, place, diag);
}

static int fetch_places(Job *job, const json_t *manifest, Pass pass, Diag *diag) {
        int r = 0;

        FOREACH_IN_ARRAY (Place, place, job->places, job->n_places)
                if (r == 0 && place->stale_use == STALE_LINKED && !job->is_way_back)
                        r = measure_linked(job, place, json_object_get(manifest, place->item.name),
                                           pass, diag);
        FOREACH_IN_ARRAY (Place, place, job->places, job->n_places) {
                _cleanup_(run_done) Run run = move_rsync(job);

                if (r < 0 || !place->is_staged)
                        continue;
                /* Each pass reads all of a stale copy, which only pays while the units run. */
                if (pass == PASS_EARLY && job->is_way_back && place->stale_use != STALE_SET_ASIDE)
                        continue;
                place->needed_bytes = 0;
                if (place->stale_use == STALE_LINKED)
                        linked_map_owners(&run.words, owners_of(manifest, place));
                else if (pass == PASS_LAST && !job->is_way_back)
                        r = invalidate(place, diag);
                r = r ?: place_rsync(place, place_remote(place).text, pass, &run, diag);
        }
        return r;
}

static int prepare(Job *job, Place *place, const json_t *entry, Diag *diag) {
        const uint64_t bytes = manifest_number(entry, "bytes");
        const uint64_t spare = disk_spare_bytes(place->item.path);

        if (!is_return(job, place->i_part) || place->item.folder.content != FOLDER_FILLED ||
            json_is_true(json_object_get(entry, "file")) || spare == 0 ||
            job->news.total_bytes + bytes < spare)
                return place_prepare(job, place, entry, bytes, diag);
        place->stale_use = STALE_LINKED;
        return place_prepare(job, place, entry, 0, diag) ?: linked_begin(job, place, diag);
}

static int prepare_way_back(Job *job, Place *place, const json_t *entry, Diag *diag) {
        _cleanup_(run_done) Run run = move_rsync(job);
        int r = place_reuse(job, place, entry, place_remote(place).text, &run, diag);

        if (r < 0 || place->stale_use == STALE_REUSED)
                return r;
        r = prepare(job, place, entry, diag);
        if (r == 0 && place->stale_use == STALE_LINKED)
                r = measure_linked(job, place, entry, PASS_LAST, diag);
        return r == -ENOSPC ? overwrite_prepare(job, place, entry, diag) : r;
}

static int copy_most(Job *job, Diag *diag) {
        const uint64_t begin_us = env_system_us();
        json_auto_t *manifest = NULL;
        int r = fetch_manifest(job, &manifest, diag);

        FOREACH_IN_ARRAY (Place, place, job->places, job->n_places) {
                const json_t *entry = json_object_get(manifest, place->item.name);

                if (r < 0 || !entry)
                        continue;
                if (job->is_way_back && is_return(job, place->i_part))
                        r = prepare_way_back(job, place, entry, diag);
                else
                        r = prepare(job, place, entry, diag);
        }
        r = r ?: fetch_places(job, manifest, PASS_EARLY, diag);
        if (job->is_way_back)
                return r;
        r = r ?: places_sync(job, diag);
        if (r < 0 || env_system_us() - begin_us < LONG_PASS_US)
                return r;
        /* It needs room for a second copy of a file. The last pass does not. */
        r = fetch_places(job, manifest, PASS_EARLY, diag);
        return r == 0 || r == -ENOSPC ? places_sync(job, diag) : r;
}

static int copy_stopped(Job *job, Diag *diag) {
        json_auto_t *manifest = NULL;
        int r = fetch_manifest(job, &manifest, diag);

        FOREACH_IN_ARRAY (Place, place, job->places, job->n_places) {
                const json_t *entry = json_object_get(manifest, place->item.name);

                place->last.has_changed_holes = json_is_true(
                        json_object_get(entry, "changedHoles"));
        }
        r = r ?: fetch_places(job, manifest, PASS_LAST, diag);
        FOREACH_IN_ARRAY (const Place, place, job->places, job->n_places) {
                const json_t *entry = json_object_get(manifest, place->item.name);

                if (!place->is_staged)
                        continue;
                r = r ?: place_check_volumes(job, place, entry, PASS_LAST, diag);
                if (r == 0)
                        r = tree_map_owners(
                                place->stale_use == STALE_LINKED ? NULL : place_copy(place).text,
                                owners_of(manifest, place), diag);
        }
        if (r == 0)
                origin_pass_on(job);
        return r ?: places_sync(job, diag);
}

int move_receive(Job *job, Diag *diag) {
        int r = places_check_vacant(job, diag);

        r = r ?: job_await(job, TRANSFER_OFFERED, RUNNING_PATIENCE_US, diag);
        r = r ?: startable_check(job, diag);
        r = r ?: copy_most(job, diag);
        r = r ?: job_report(job, TRANSFER_COPIED, diag);
        r = r ?: job_await(job, TRANSFER_STOPPED, API_RETRY_US, diag);
        r = r ?: overwrite_begin(job, diag);
        r = r ?: copy_stopped(job, diag);
        r = r ?: job_check_installable(job, diag);
        r = r ?: places_check_vacant(job, diag);
        r = r ?: services_hold(job, diag);
        r = r ?: job_report(job, TRANSFER_RECEIVED, diag);
        return r ?: job_await(job, TRANSFER_SWITCHED, API_RETRY_US, diag);
}
