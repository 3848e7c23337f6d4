/* SPDX-License-Identifier: Apache-2.0 */

/* Ends a job, from nothing but its journal and the store. Each step can be repeated.
 *
 *                     not switched                 switched
 *   source of a move  release the old copy         hold the old copy for good
 *   any other         remove the staging folders   install them, then release the new copy */

#include <inttypes.h>
#include <sys/mount.h>

#include "lib/base/system/state.h"
#include "lib/host/files/data.h"
#include "lib/model/machine-name.h"
#include "programs/transfer/job.h"

static MachineName own_name(const Job *job) {
        return machine_name(job->identity.machine, job->identity.hostname, false);
}

static void set_why(Job *job, const char *why) {
        free_text(TAKE(job->news.why));
        if (why)
                need(text_copy(path_of("on machine %s: %s", own_name(job).text, why).text,
                               &job->news.why));
}

static int open_stage(const json_t *stage, Location *ret_location, Diag *diag) {
        const int r = location_open(
                ret_location, json_string_value(json_object_get(stage, "path")) ?: "", false, diag);

        ret_location->is_mount_point = json_is_true(json_object_get(stage, "inside"));
        return r;
}

int job_check_installable(const Job *job, Diag *diag) {
        json_t *stage;
        size_t i;
        int r = 0;

        json_array_foreach (job->stages, i, stage) {
                _cleanup_(location_close) Location location = { 0 };
                const Path tag = place_tag(job, manifest_number(stage, "number"));

                r = r ?: open_stage(stage, &location, diag);
                r = r ?: location_check_installable(&location, tag.text, diag);
        }
        return r;
}

/* After a boot, a disk with a staging folder may be mounted late. The units could not start without it
 * anyway. */
static int check_stages_mounted(const Job *job, Diag *diag) {
        json_t *stage;
        size_t i;

        json_array_foreach (job->stages, i, stage) {
                _cleanup_(location_close) Location location = { 0 };
                const char *path = json_string_value(json_object_get(stage, "path")) ?: "";

                if (json_is_true(json_object_get(stage, "inside")) &&
                    (location_open(&location, path, false, diag) < 0 || !location.is_mount_point))
                        return diag_set(diag, -ENODEV, "the disk of %s is not mounted; mount it",
                                        path);
        }
        return 0;
}

/* A copy that is left over costs only space, so it does not hold up the end. Those inside mount
 * points must go before the units start; the others should not delay them. */
static void remove_stages(Job *job, bool are_inside) {
        json_t *stage;
        size_t i;

        if (job->n_places > 0)
                (void)umount2(WORK_DIRECTORY, MNT_DETACH);
        json_array_foreach (job->stages, i, stage) {
                _cleanup_(location_close) Location location = { 0 };
                const Path tag = place_tag(job, manifest_number(stage, "number"));
                Diag diag = { 0 };
                int r;

                if (are_inside && !json_is_true(json_object_get(stage, "inside")))
                        continue;
                r = open_stage(stage, &location, &diag);
                location.is_mount_point = are_inside;
                /* Half of a stale copy must not pass for a whole one. */
                if (r == 0 && are_inside && json_is_true(json_object_get(stage, "withdrawing")))
                        (void)location_withdraw(&location, tag.text, &diag);
                if (r < 0 || location_remove_stage(&location, tag.text, &diag) < 0)
                        job_note(job,
                                 "The folder " TREE_OWN_PREFIX "%s is left over on machine %s: %s",
                                 tag.text, own_name(job).text, diag.message);
        }
}

/* fleet-data is to know the new folders, also the empty ones, under each ID that has waited for
 * them. */
static int write_notes(const Job *job, uint32_t id, Diag *diag) {
        const Path path = path_of("%s/%" PRIu32, state_path(STATE_DATA).text, id);
        _cleanup_(freep) Notes *notes = need_pointer(calloc(1, sizeof(*notes)));
        const char *name;
        json_t *place;
        int r;

        (void)notes_read(path.text, notes);
        json_object_foreach (job->names, name, place) {
                const Folder folder = folder_examine(
                        json_string_value(json_object_get(place, "path")) ?: "");

                notes_remove(notes, name);
                notes_add(notes, name, &folder);
                if (notes_get(notes, name))
                        notes_get(notes, name)->mounter = (Mounter)manifest_number(place,
                                                                                   "mounter");
        }
        r = notes_write(path.text, notes);
        return r < 0 ? diag_set(diag, r, "cannot write %s: %s", path.text, strerror(-r)) : 0;
}

static int install(Job *job, Diag *diag) {
        json_t *stage, *id;
        size_t i;
        int r = 0;

        json_array_foreach (job->stages, i, stage) {
                _cleanup_(location_close) Location location = { 0 };
                const Path tag = place_tag(job, manifest_number(stage, "number"));
                const bool is_linked = json_is_true(json_object_get(stage, "linked"));
                char aside[PATH_MAX];

                r = open_stage(stage, &location, diag)
                            ?: location_install(&location, tag.text, aside, diag);
                if (r != 0)
                        return r;
                if (*aside && is_linked)
                        linked_separate(&location, aside);
                if (*aside && location.is_mount_point &&
                    former_take_out(&location, tag.text, aside, diag) < 0)
                        job_note(job, "The folder above %s cannot take the former contents: %s",
                                 location.path, diag->message);
                if (*aside)
                        job_note(job, "What was there on machine %s is now in %s%s",
                                 own_name(job).text, aside,
                                 is_linked ? ", without the files that have not changed" : "");
        }
        json_array_foreach (job->holds, i, id)
                r = r ?: write_notes(job, (uint32_t)json_integer_value(id), diag);
        /* A store that is restored from a backup may give the unit one of these IDs again. */
        json_array_foreach (job->stale, i, id)
                (void)durable_remove(data_hold_path(state_path(STATE_DATA).text,
                                                    (uint32_t)json_integer_value(id),
                                                    (char[PATH_MAX]){ 0 }));
        if (r == 0)
                job->phase = JOB_INSTALLED;
        return r;
}

static int report_end(Job *job, TransferStage stage, Diag *diag) {
        const int r = job_report(job, stage, diag);

        return r == -ECANCELED || r == -ESTALE || r == -EALREADY ? 0 : r;
}

static int complete(Job *job, Diag *diag) {
        int r = check_stages_mounted(job, diag);

        if (r == 0 && job->phase != JOB_INSTALLED)
                r = install(job, diag);
        r = r ?: job_save(job, diag);
        if (r == 0)
                remove_stages(job, true);
        r = r ?: services_release(job, diag);
        set_why(job, r < 0 ? diag->message : NULL);
        if (r < 0) {
                if (!streq_optional(job->record.why, job->news.why))
                        (void)job_report(job, TRANSFER_SWITCHED, &(Diag){ 0 });
                return r;
        }
        if (job->record.verb == TRANSFER_RESTORE) {
                services_revive(job);
                if (services_await_start(job, diag) < 0)
                        set_why(job, diag->message);
        }
        remove_stages(job, false);
        if (job->record.verb != TRANSFER_MOVE || job->record.starts.n_items == 0)
                return report_end(job, TRANSFER_DONE, diag);
        job->phase = JOB_RELEASED;
        if (job->record.why)
                (void)job_report(job, TRANSFER_SWITCHED, &(Diag){ 0 });
        r = job_save(job, diag);
        if (r < 0)
                job->phase = JOB_INSTALLED;
        return r ?: arrival_conclude(job, diag);
}

/* The record is gone, as after a long absence or a restore of the store. This machine's copy is the
 * data if the cluster has its ID, under whatever name. Returns as decide(). */
static int decide_by_data(const Job *job, Diag *diag) {
        _cleanup_(data_list_done) DataList list = { 0 };
        const int r = daemon_get("data", &data_list_schema, &list, API_RETRY_US, diag);
        const bool is_source = job_is_source(job);

        if (r < 0)
                return r;
        FOREACH_IN_ARRAY (const DataRecord, data, list.items, list.n_items)
                FOREACH_IN_ARRAY (const TransferPart, part, job->record.parts, job->record.n_parts)
                        if (streq(data->machine, job->identity.machine) &&
                            data->id == (is_source ? part->id : part->new_id))
                                return !is_source;
        return is_source;
}

/* Returns 1 if the transfer has switched; 0 if it has not, and now never will; or a negative errno. */
static int decide(Job *job, Diag *diag) {
        int r;

        if (job->phase != JOB_IN_DOUBT)
                return job->phase == JOB_INSTALLED;
        if (job->record.stage == TRANSFER_SWITCHED || job->record.stage == TRANSFER_DONE)
                return 1;
        r = job_report(job, TRANSFER_FAILED, diag);
        if (r == -ESTALE)
                return decide_by_data(job, diag);
        if (r == -EALREADY)
                return 1;
        return r == -ECANCELED ? 0 : r;
}

int job_conclude(Job *job, const char *why, Diag *diag) {
        int r;

        if (job->phase == JOB_RELEASED)
                return arrival_conclude(job, diag);
        set_why(job, why);
        r = decide(job, diag);
        if (r < 0)
                return r;
        if (r > 0 && job_is_source(job)) {
                r = services_retire(job, diag);
                remove_stages(job, false);
                return r;
        }
        if (r > 0)
                return complete(job, diag);

        r = check_stages_mounted(job, diag);
        if (r < 0) {
                set_why(job,
                        path_of("%s; but first: %s", why ?: "it has failed", diag->message).text);
                if (!transfer_has_ended(&job->record))
                        (void)report_end(job, TRANSFER_FAILED, &(Diag){ 0 });
                return r;
        }
        remove_stages(job, true);
        r = services_release(job, diag);
        remove_stages(job, false);
        if (r == 0)
                r = report_end(job, why ? TRANSFER_FAILED : TRANSFER_DONE, diag);
        /* The target has lost its journal, as by a reinstallation. The way must be free for a
         * restore. */
        if (r == 0 && job->record.stage == TRANSFER_SWITCHED && !job_is_source(job))
                return report_end(job, TRANSFER_DONE, diag);
        return r;
}
