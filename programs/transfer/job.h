/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* One machine's share of one transfer (lib/model/record/data/transfer.h).
 *
 * Whatever would have to be undone is first written to a journal on the disk. A process that finds a
 * journal does not take the work up again. It only concludes it, in the same way as after an error:
 * it completes a transfer that the store has switched, and undoes any other (conclude.c). */

#include "lib/base/collections/foreach.h"
#include "lib/base/env.h"
#include "lib/base/system/file.h"
#include "lib/model/entity/entity.h"
#include "lib/model/record/data/transfer.h"
#include "machine/state/identity.h"
#include "programs/data/unit.h"
#include "programs/transfer/location.h"
#include "programs/transfer/run.h"
#include "programs/transfer/stall.h"
#include "programs/transfer/tree.h"

/* Each job has a tmpfs of its own here, in its mount namespace. The folders are mounted below it, so
 * that rsync and restic get paths which nobody can redirect. */
#define WORK_DIRECTORY RUNTIME_DIRECTORY "/transfer"

/* What rsync reads: each place by its number. During a move, the target can read it. */
#define SOURCE_DIRECTORY WORK_DIRECTORY "/source"

/* Where the target of a way back can write: folders/overwrite.c. Otherwise it does not exist. */
#define INBOX_DIRECTORY WORK_DIRECTORY "/inbox"

/* Describes the places, for the target of a move and in each snapshot: places_describe(). */
#define MANIFEST_NAME "fleet.json"

/* The words that leave out what is no part of the data. */
#define RSYNC_EXCLUDE_FLAGS "--exclude=/" TREE_OWN_PREFIX "*", "--exclude=/lost+found"

/* The words that make rsync's copy exact. */
#define RSYNC_EXACT_FLAGS                                                               \
        "--archive", "--hard-links", "--acls", "--xattrs", "--numeric-ids", "--delete", \
                "--modify-window=-1", RSYNC_EXCLUDE_FLAGS

/* rsync's exit statuses for files that it could not copy, or that have vanished while it ran. */
enum { RSYNC_PARTIAL = 23, RSYNC_VANISHED = 24 };

constexpr uint64_t API_RETRY_US = 15 * US_PER_S; /* how long a step waits for fleetd or the store */

/* A path, by value. */
typedef struct Path {
        char text[PATH_MAX];
} Path;

/* Format a path; one that is too long is empty. */
Path path_of(const char *format, ...) __attribute__((format(printf, 1, 2)));

/* What a move does with a stale copy on its target. */
typedef enum StaleUse {
        STALE_SET_ASIDE,
        STALE_REUSED,      /* it has the same contents, and becomes the data */
        STALE_LINKED,      /* the new copy shares its unchanged files */
        STALE_OVERWRITTEN, /* it is updated in place, and the disk's reserve may be used */
} StaleUse;

/* A folder or file that is copied. */
typedef struct Place {
        DataItem item;
        size_t number;  /* in Job.places */
        size_t i_part;  /* the first part that has it */
        bool is_copied; /* it exists at the source, and is in no other place */
        bool is_file;
        bool is_staged;
        StaleUse stale_use;    /* at the target */
        json_t *volumes;       /* at the source: from place_describe_volumes(); owned */
        dev_t device;          /* of its staging folder */
        uint64_t needed_bytes; /* there */
        Tree first, last;      /* at the source: before the first copy, and before the last */
        Path foreign_mount;    /* at the source: see mounts_check_source() */
        Mounter mounter;       /* by the notes of this machine, or else of the source */
        StrList volume_names;  /* podman's, of the volumes that it is, or is the Device= of */
} Place;

/* How far a job has got. */
typedef enum JobPhase {
        JOB_COPYING,   /* the transfer cannot have switched */
        JOB_IN_DOUBT,  /* only the store knows whether it has */
        JOB_INSTALLED, /* it has, and the new copy is in place */
        JOB_RELEASED,  /* the units may run on it; a hold on it is another job's from now on */
} JobPhase;

/* For arrival.c: the moves that follow when all attempts have failed. Zeroed is before the first. */
typedef struct MoveRetries {
        char id[TRANSFER_ID_BYTES]; /* of the last one */
        size_t n_left;              /* how many of the fallbacks this round has yet to try */
        uint64_t pause_us;          /* before this round */
        uint64_t due_us;
} MoveRetries;

/* The job. */
typedef struct Job {
        const char *id; /* borrowed */
        Identity identity;
        TransferRecord record; /* as it was read last */
        TransferRecord news;   /* keys, sizes, `why`, notes and snapshots, for the next report */
        DataList data;
        Unit units[TRANSFER_PARTS_MAX]; /* of the parts */
        Place *places;                  /* owned array */
        size_t n_places;
        uint64_t reported_us, report_pause_us;
        bool is_partial;  /* a snapshot lacks a place, so it does not count as the data's backup */
        bool has_stopped; /* services_stop() was called */
        bool holds_down;  /* and has returned, so the units are down */
        Stall stall;
        uint64_t told_us; /* when the target has last told the source of its progress */
        bool is_way_back; /* units that are down return to a stale copy, and were stopped first */
        MoveRetries retries;

        /* The journal has these, and `record`. */
        JobPhase phase;
        json_t *stages; /* [{"number", "path", "inside", "linked", "withdrawing"}] */
        json_t *holds;  /* the IDs of the data on which no unit may start */
        json_t *names;  /* {NAME: {"path", "mounter"}}: the places, and the folders in them */
        json_t *stale;  /* the IDs of the stale copies that the new one replaces */
} Job;

/* job.c: the record and the journal */

/* Free the members. */
void job_done(Job *job);

/* Is this machine the source of a move? */
bool job_is_source(const Job *job);

/* Read the record. Returns -ESTALE if it is gone, or -EAGAIN without an answer in `retry_us`. */
[[nodiscard]] int job_read(Job *job, uint64_t retry_us, Diag *diag);

/* Bring the record to this stage, with the news. Returns -ECANCELED if the transfer has failed, and
 * -EALREADY if it was to fail, but has switched. After -EAGAIN the write may still happen. */
[[nodiscard]] int job_report(Job *job, TransferStage stage, Diag *diag);

/* Wait until the other machine has reached this stage. Fails if it leaves the cluster, or if the store
 * does not answer for `patience_us`, or if the work hangs while the units are down. */
[[nodiscard]] int job_await(Job *job, TransferStage stage, uint64_t patience_us, Diag *diag);

/* Add a sentence for the user to the news. */
void job_note(Job *job, const char *format, ...) __attribute__((format(printf, 2, 3)));

/* A RunTick for a Job: places_check_space(), and now and then a report of the progress. Fails if the
 * work hangs while the units are down. */
[[nodiscard]] int job_tick(void *userdata, Diag *diag);

/* Like durable_write(), but it also works on a full disk. Sets a message. */
[[nodiscard]] int job_write(const char *path, const char *text, Diag *diag);

/* Write the journal; read it, which returns -ENOENT if there is none; remove it. */
[[nodiscard]] int job_save(const Job *job, Diag *diag);
[[nodiscard]] int job_load(Job *job, Diag *diag);
void job_forget(const Job *job);

/* Call this after any function of programs/admin/pki/local.h; it returns `result`. The decoders of
 * lib/model leave jansson with an arena, in which our own values would not last. */
[[nodiscard]] int after_decoding(int result);

/* local_get() and local_send(), with after_decoding(). */
[[nodiscard]] int daemon_get(const char *path, const Schema *schema, void *ret_value,
                             uint64_t retry_us, Diag *diag);
[[nodiscard]] int daemon_put(const char *path, const char *json, uint64_t retry_us, Diag *diag);

/* Read a unit from the cluster into a zeroed value, which the caller frees in any case. */
[[nodiscard]] int unit_fetch(const char *name, Unit *ret_unit, Diag *diag);

/* places.c */

/* Read the parts' units and the records of data, make the places, and set up WORK_DIRECTORY. */
[[nodiscard]] int places_list(Job *job, Diag *diag);

/* At the source: find the places, and mount them. Fails if data is missing or stale. */
[[nodiscard]] int places_expose(Job *job, Diag *diag);

/* Mount what is at the place at place_source(). */
[[nodiscard]] int place_expose(Place *place, Diag *diag);

/* The place that contains this one, or NULL. Borrowed. */
const Place *place_find_outer(const Job *job, const Place *place);

/* Fill in `first`; mount the places again, and fill in `last`; check that nothing has changed since. */
[[nodiscard]] int places_scan_first(Job *job, Diag *diag);
[[nodiscard]] int places_scan_last(Job *job, Diag *diag);
[[nodiscard]] int places_check_unchanged(const Job *job, Diag *diag);

/* Write the manifest: {NAME: {"number", "file", "bytes", "holeBytes", "changedHoles", "owners",
 * "mount", "mounter", "volumes", "parents", "wayBack"}}. Only a way back has the last, with
 * overwrite_inbox_bytes(). */
[[nodiscard]] int places_describe(const Job *job, const char *path, Diag *diag);

/* A number of a manifest's entry; 0 if it has none. */
uint64_t manifest_number(const json_t *entry, const char *key);

/* Make and mount the place's staging folder, if the disk has room for that many bytes. */
[[nodiscard]] int place_stage(Job *job, Place *place, uint64_t bytes, Diag *diag);

/* Like place_stage(), for a place that is to be replaced by this entry of a manifest. */
[[nodiscard]] int place_prepare(Job *job, Place *place, const json_t *entry, uint64_t bytes,
                                Diag *diag);

/* Instead of place_prepare(): let what is at the place become the data, if it has the same contents as
 * `from`. `run` is as for place_rsync(). Sets STALE_REUSED if so. */
[[nodiscard]] int place_reuse(Job *job, Place *place, const json_t *entry, const char *from,
                              Run *run, Diag *diag);

/* Fail unless its disk has room for the `needed_bytes` of all places that are staged there. */
[[nodiscard]] int place_check_room(const Job *job, const Place *place, Diag *diag);

/* The sum of `needed_bytes` on this disk. */
uint64_t places_needed_bytes(const Job *job, dev_t device);

/* How much a copy may take of the disk that has this folder. */
uint64_t disk_spare_bytes(const char *folder);

/* The place at the source; the same through wire.h; its staging folder; the copy in that; the tag for
 * location.h. */
Path place_source(const Place *place);
Path place_remote(const Place *place);
Path place_stage_path(const Place *place);
Path place_copy(const Place *place);
Path place_tag(const Job *job, size_t number);

/* Mount a folder or file at `to`, which is created with its parents. */
[[nodiscard]] int place_mount(const char *from, const char *to, Diag *diag);

/* A RunTick for a Job: fails with -ENOSPC before the disk of a staging folder is full. */
[[nodiscard]] int places_check_space(void *userdata, Diag *diag);

/* Fail if the transfer would replace the data of another unit. Reads Job.data again. */
[[nodiscard]] int places_check_vacant(Job *job, Diag *diag);

/* Bring the staged copies onto the disk. */
[[nodiscard]] int places_sync(const Job *job, Diag *diag);

/* Which run of rsync. */
typedef enum Pass { PASS_EARLY, PASS_LAST } Pass;

/* Bring the place's copy up to date from `from`. `run` has the words "rsync" and any flags. If
 * `last` has paths, only these are copied, and nothing is deleted. */
[[nodiscard]] int place_rsync(const Place *place, const char *from, Pass pass, Run *run,
                              Diag *diag);

/* mounts.c */

/* Fail if the place is only the folder under a mount. If it is on a mount that the machine's own
 * configuration lacks, as that of a script, `foreign_mount` gets the mount point; else it is empty. */
[[nodiscard]] int mounts_check_source(const Job *job, Place *place, Diag *diag);

/* Fail if a mount could hide a new copy, or a part of it. `foreign_mount` is the source's, or NULL. */
[[nodiscard]] int mounts_check_target(const Job *job, Place *place, const char *foreign_mount,
                                      Diag *diag);

/* folders/former.c: what a mount point had before. No unit may run on it meanwhile. */

/* Do most of the work of former_take_out() ahead of the pause. */
void former_copy_early(const Location *location, const char *tag);

/* After location_install(): move its `aside` out of the mount point, and update that path. After an
 * error it is still inside, and belongs to the owner of the mount point. */
[[nodiscard]] int former_take_out(const Location *location, const char *tag,
                                  char aside[static PATH_MAX], Diag *diag);

/* folders/linked.c */

/* Right after place_prepare(): fill the copy with hard links to the files that are at the place. */
[[nodiscard]] int linked_begin(Job *job, const Place *place, Diag *diag);

/* Set `needed_bytes` to the most that the next pass takes. `run` is as for place_rsync(). */
[[nodiscard]] int linked_measure(Place *place, Pass pass, Run *run, Diag *diag);

/* Add the flags by which rsync does the work of tree_map_owners(). Otherwise the stale copy's files
 * would belong to the wrong users for a while. */
void linked_map_owners(StrList *words, const json_t *owners);

/* After location_install(): remove from its `aside` the files that are part of the data now. */
void linked_separate(const Location *location, const char *aside);

/* folders/links.c: symbolic links to folders with data that the job does not have */

/* After places_scan_first(): fail if a place has one. */
[[nodiscard]] int links_check_source(const Job *job, Diag *diag);

/* Let the links in the place's copy that lead into the folder `from` lead into `to` instead. */
[[nodiscard]] int links_redirect(const Place *place, const char *from, const char *to, Diag *diag);

/* Fail if the place would have one, once its complete copy is installed. */
[[nodiscard]] int links_check_copy(const Job *job, const Place *place, Diag *diag);

/* folders/overwrite.c */

/* At the source: let the target send files; after COPIED, end that and keep them durably. */
[[nodiscard]] int overwrite_open_inboxes(Job *job, Diag *diag);
[[nodiscard]] int overwrite_keep_inboxes(Job *job, Diag *diag);

/* How much the target may send for this place. */
uint64_t overwrite_inbox_bytes(const Job *job, const Place *place);

/* After place_prepare() has found no room: check that the entry's copy fits in place of the stale
 * one, and send the source the files that would be lost. */
[[nodiscard]] int overwrite_prepare(Job *job, Place *place, const json_t *entry, Diag *diag);

/* After STOPPED: turn these stale copies into the staged ones. */
[[nodiscard]] int overwrite_begin(Job *job, Diag *diag);

/* folders/volume.c */

/* The volumes at the place or inside it, as a new reference: {NAME: {"labels", "filled", "owned",
 * "uid", "gid", "empty", "options"}}. */
json_t *place_describe_volumes(const Job *job, const Place *place);

/* Create those of this manifest's entry that the machine lacks. */
[[nodiscard]] int place_create_volumes(const Job *job, const Place *place, const json_t *entry,
                                       Diag *diag);

/* Fail if podman would change the copy at the first use of one of them. That depends on whether it is
 * empty, which PASS_EARLY takes from the entry, and PASS_LAST from the complete copy. */
[[nodiscard]] int place_check_volumes(const Job *job, const Place *place, const json_t *entry,
                                      Pass pass, Diag *diag);

/* folders/parents.c */

/* The folders above the place, as {PATH: {"mode", "user", "group", "acl"}}. A new reference. */
json_t *parents_describe(const Place *place);

/* Create those of them that are missing. `parents` may be NULL. */
[[nodiscard]] int parents_create(const Place *place, const json_t *parents, Diag *diag);

/* arrival.c: in JOB_RELEASED, see that the record's `starts` run, here or on another machine, and
 * report DONE. After an error, call it again. */
[[nodiscard]] int arrival_conclude(Job *job, Diag *diag);

/* startable.c: pull the images of the record's `starts`, and fail if one could not start here. */
[[nodiscard]] int startable_check(Job *job, Diag *diag);

/* folders/origin.c: tells the snapshots of different data apart */

/* After places_expose(): mark the folders, and return their origin; or only replace the marks that are
 * from before a `data forget`. */
uint32_t origin_mark(const Job *job);
void origin_drop_former(const Job *job);

/* After origin_mark(): has the origin of all folders begun with a restore? */
bool origin_is_restored(const Job *job);

/* Let the complete copies keep their marks under the parts' new IDs. Those of another unit's or
 * another cluster's data get new ones. */
void origin_pass_on(const Job *job);

/* services.c: the units of this machine that use the parts' data, and their commands */

/* Freeze those that run, and get the time by which they must be thawed. Thaw them also after an error.
 * services_thaw() works in any process, and does nothing unless some are frozen. */
[[nodiscard]] int services_freeze(const Job *job, uint64_t *ret_deadline_us, Diag *diag);
void services_thaw(const char *id);

/* Have a child thaw them at this time, even if this process hangs. End it with run_end_child(). */
pid_t services_thaw_at(const char *id, uint64_t deadline_us);

/* Stop them, and keep them from starting until services_release() or a reboot. */
[[nodiscard]] int services_stop(Job *job, Diag *diag);

/* Likewise, but a reboot does not end it. */
[[nodiscard]] int services_stop_durably(Job *job, Diag *diag);

/* Enter JOB_IN_DOUBT. From now on, no unit starts on either copy, not even after a reboot. */
[[nodiscard]] int services_hold(Job *job, Diag *diag);

/* Let them start again; or never again, since this copy is stale. */
[[nodiscard]] int services_release(const Job *job, Diag *diag);
[[nodiscard]] int services_retire(const Job *job, Diag *diag);

/* After a restore in place: start the parts' launched units that had failed. */
void services_revive(const Job *job);

/* Then wait a while for their starts, since the store may still have their states from before. */
[[nodiscard]] int services_await_start(const Job *job, Diag *diag);

/* The work of each verb, up to DONE or SWITCHED, after places_list(). */
[[nodiscard]] int backup_run(Job *job, Diag *diag);
[[nodiscard]] int snapshots_run(Job *job, Diag *diag);
[[nodiscard]] int inspect_run(const Job *job, Diag *diag);
[[nodiscard]] int restore_run(Job *job, Diag *diag);
[[nodiscard]] int move_send(Job *job, Diag *diag);
[[nodiscard]] int move_receive(Job *job, Diag *diag);

/* The first words of an rsync that reaches the source of a move. Free it with run_done(). */
Run move_rsync(Job *job);

/* conclude.c: complete or undo the job, and report that. `why` is NULL if its work has succeeded. After
 * an error, call it again. */
[[nodiscard]] int job_conclude(Job *job, const char *why, Diag *diag);

/* Just before the switch, after which there is no way back: fail if a copy could not be installed. */
[[nodiscard]] int job_check_installable(const Job *job, Diag *diag);

/* plan.c: start the jobs that this machine owes, and set the timer for its next backup. */
[[nodiscard]] int plan_run(Diag *diag);
