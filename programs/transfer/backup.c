/* SPDX-License-Identifier: Apache-2.0 */

/* A backup: copy the folders, freeze the units, copy what has changed, thaw them. Then restic can take
 * its time with a copy that is as a power cut would have left the data.
 *
 * A file that has not changed costs the pause two stat(): one to find that out, and one to see that
 * nobody else has written meanwhile. rsync gets a list of the others. */

#include "lib/unit/data/backup.h"

#include <inttypes.h>
#include <unistd.h>

#include "lib/base/text.h"
#include "programs/transfer/repository/restic.h"
#include "programs/transfer/wire.h"

#define SNAPSHOT_DIRECTORY WORK_DIRECTORY "/snapshot"

/* How long to wait for the locks of others. */
enum {
        SNAPSHOT_WAIT_S = 6 * 3600, /* for a prune */
        UPKEEP_WAIT_S = 3600, /* for backups; those of all machines may begin at the same time */
        UPKEEP_WAIT_OF_PERSON_S = 5,
};

static int find_origin(const Job *job, Path *ret_origin, Diag *diag) {
        bool has_data = false;

        FOREACH_IN_ARRAY (const Place, place, job->places, job->n_places)
                has_data |= place->is_copied;
        *ret_origin = path_of("%08" PRIx32, origin_mark(job));
        return has_data ? 0
                        : diag_set(diag, -ENODATA, "%s has no data yet", job->record.parts[0].unit);
}

/* Frozen units must not wait for the store. */
static Run local_rsync(Job *job, uint64_t deadline_us) {
        Run run = { .deadline_us = deadline_us, .tick = places_check_space, .userdata = job };

        words_add(&run.words, "rsync", "--whole-file", wire_serve_locally(), NULL);
        return run;
}

/* After errors, the last pass must look at everything, since only it can tell whether they last. */
static int copy_early(Job *job, Place *place, Diag *diag) {
        _cleanup_(run_done) Run run = local_rsync(job, 0);
        const int r = place_rsync(place, place_remote(place).text, PASS_EARLY, &run, diag);

        if (r < 0 || run.status == RSYNC_PARTIAL || place->is_file)
                return r;
        return tree_scan_copy(place_copy(place).text, &place->first, diag);
}

static int copy_last(Job *job, const Place *place, uint64_t deadline_us, Diag *diag) {
        _cleanup_(run_done) Run run = local_rsync(job, deadline_us);
        const Path copy = place_copy(place);
        const int r = place->last.paths.n_items > 0
                              ? tree_invalidate_paths(copy.text, &place->last, diag)
                              : tree_invalidate(copy.text, &place->last.changed, diag);

        /* rsync 3.5.0 to 3.5.3 can miss the signal to end, and then sleeps for half of its timeout; by
         * default for a minute, which would be the unit's whole pause. */
        words_add(&run.words, "--timeout=20", NULL);
        return r ?: place_rsync(place, place_remote(place).text, PASS_LAST, &run, diag);
}

static int copy_frozen(Job *job, Diag *diag) {
        const uint64_t begin_us = env_system_us();
        uint64_t deadline_us = 0;
        int r = services_freeze(job, &deadline_us, diag);
        const pid_t guard = r == 0 ? services_thaw_at(job->id, deadline_us) : 0;

        r = r ?: places_scan_last(job, diag);
        FOREACH_IN_ARRAY (const Place, place, job->places, job->n_places)
                if (r == 0 && place->is_copied)
                        r = copy_last(job, place, deadline_us, diag);
        r = r ?: places_check_unchanged(job, diag);
        run_end_child(guard);
        services_thaw(job->id);

        if (deadline_us == 0)
                return r;
        if (env_system_us() >= deadline_us)
                return diag_set(diag, -ETIMEDOUT,
                                "a consistent copy needs a longer pause than %" PRIu64
                                " s; use BackupCommand=",
                                (deadline_us - begin_us) / US_PER_S);
        job_note(job, "%s was paused for %.1f s", job->record.parts[0].unit,
                 (double)(env_system_us() - begin_us) / US_PER_S);
        return r;
}

/* In the snapshot, each folder has its own name: /var/lib/db, or /volume:db. */
static int make_consistent_copy(Job *job, Diag *diag) {
        int r = places_scan_first(job, diag);

        FOREACH_IN_ARRAY (Place, place, job->places, job->n_places)
                if (r == 0 && place->is_copied)
                        r = place_stage(job, place, place->first.bytes, diag);
        FOREACH_IN_ARRAY (Place, place, job->places, job->n_places)
                if (r == 0 && place->is_copied)
                        r = copy_early(job, place, diag);
        r = r ?: copy_frozen(job, diag);
        FOREACH_IN_ARRAY (Place, place, job->places, job->n_places)
                if (r == 0 && place->last.paths.n_items > 0)
                        r = tree_trim(place_copy(place).text, &place->last, diag);
        FOREACH_IN_ARRAY (const Place, place, job->places, job->n_places)
                if (r == 0 && place->is_copied)
                        r = place_mount(place_copy(place).text,
                                        path_of(SNAPSHOT_DIRECTORY "/%s", place->item.name).text,
                                        diag);
        r = r ?: places_describe(job, SNAPSHOT_DIRECTORY "/" MANIFEST_NAME, diag);
        if (r == 0 && chdir(SNAPSHOT_DIRECTORY) < 0)
                return fail_errno(diag, "enter", SNAPSHOT_DIRECTORY);
        return r;
}

static Path tag_flag(const Job *job, const char *origin) {
        return path_of("--tag=fleet,unit=%s,data=%s", job->record.parts[0].unit, origin);
}

/* The last line of restic's output is its summary. */
static int take_summary(Job *job, char *output, const char *origin, Diag *diag) {
        json_auto_t *summary = json_loads(strrchr(text_trim(output), '\n') ?: output, 0, NULL);
        const DataSnapshot made = { json_string_value(json_object_get(summary, "snapshot_id")),
                                    job->record.parts[0].unit, origin,
                                    .at_s = env_system_wall_s() };

        if (!made.id)
                return diag_set(diag, -EBADMSG, "restic has not named its snapshot");
        need(transfer_add_snapshot(&job->news, &made));
        return 0;
}

static int make_snapshot(Job *job, const Restic *restic, const char *origin, Diag *diag) {
        _cleanup_(run_done) Run run = restic_command(restic, "backup");
        int r;

        words_add(&run.words, "--json", "--force", tag_flag(job, origin).text, NULL);
        if (origin_is_restored(job))
                words_add(&run.words, "--tag=restored", NULL);
        if (job->identity.hostname)
                words_add(&run.words, "--host", job->identity.hostname, NULL);
        if (backup_command(job->units[0].options)) {
                words_add(&run.words, "--tag=dump", "--stdin", "--stdin-filename=dump", NULL);
                r = locks_run(restic, &run, dump_run, SNAPSHOT_WAIT_S, diag);
        } else {
                words_add(&run.words, ".", NULL);
                r = make_consistent_copy(job, diag);
                if (r == 0 && links_check_source(job, &(Diag){ 0 }) < 0)
                        words_add(&run.words, "--tag=incomplete", NULL);
                r = r ?: locks_run(restic, &run, NULL, SNAPSHOT_WAIT_S, diag);
        }
        (void)!chdir("/");
        return r ?: take_summary(job, run.output, origin, diag);
}

static bool has_files(const Job *job) {
        FOREACH_IN_ARRAY (const Place, place, job->places, job->n_places)
                if (place->item.folder.content == FOLDER_FILLED)
                        return true;
        return false;
}

static uint64_t upkeep_wait_s(const Job *job) {
        return job->record.is_scheduled ? UPKEEP_WAIT_S : UPKEEP_WAIT_OF_PERSON_S;
}

static int thin_out(Job *job, const Restic *restic, const char *origin, Diag *diag) {
        _cleanup_(run_done) Run run = restic_command(restic, "forget");
        const size_t n_words = run.words.n_items;
        int r = backup_keep_flags(job->units[0].options, &run.words, diag);

        if (r < 0 || run.words.n_items == n_words)
                return r;
        if (!has_files(job) && !backup_command(job->units[0].options)) {
                job_note(job, "The folders of %s are empty, so all older snapshots are kept",
                         job->record.parts[0].unit);
                return 0;
        }
        words_add(&run.words, "--prune", "--group-by=tags", tag_flag(job, origin).text, NULL);
        r = locks_run(restic, &run, NULL, upkeep_wait_s(job), diag);
        if (r == -EBUSY)
                job_note(job, "The repository is in use, so a later backup removes old snapshots");
        if (r == 0 || r == -EBUSY)
                return 0;
        return diag_wrap(
                diag, r,
                "the snapshot was made, but old ones were not removed (an append-only repository needs BackupKeep=all)");
}

int backup_run(Job *job, Diag *diag) {
        const DataRecord *data = data_list_find(&job->data, job->record.parts[0].unit);
        /* Only a person may begin a second repository for data that has a backup. */
        const bool creates = !job->record.is_scheduled || !data || data->backup.made_s == 0;
        _cleanup_(restic_close) Restic restic = { 0 };
        Path origin;
        int r = places_expose(job, diag);

        r = r ?: find_origin(job, &origin, diag);
        r = r ?: restic_open(&restic, job, creates, diag);
        if (r < 0)
                return r;
        records_drop_foreign(&restic);
        r = make_snapshot(job, &restic, origin.text, diag);
        if (r < 0)
                return r;
        r = thin_out(job, &restic, origin.text, diag);
        proof_run(&restic, upkeep_wait_s(job));
        /* Only now, since a part of the data is better than no backup. */
        if (links_check_source(job, diag) < 0)
                return diag_wrap(diag, -EXDEV, "the snapshot was made, but is incomplete");
        return r;
}
