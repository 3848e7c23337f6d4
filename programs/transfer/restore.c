/* SPDX-License-Identifier: Apache-2.0 */

/* A restore fills staging folders while the units still run. It takes no lock in the repository, which
 * the lost machine may have left locked. So a prune may move what it is about to read. */

#include <unistd.h>

#include "lib/unit/data/data.h"
#include "programs/transfer/counterpart.h"
#include "programs/transfer/repository/restic.h"

enum { READ_ATTEMPTS = 5 };

typedef struct Restore {
        Job *job;
        Restic restic;
        StrList index;    /* the files of the repository's index, before the last attempt to read */
        bool keeps_holes; /* restic has --sparse, as from 0.15 on */
} Restore;

static void restore_done(Restore *restore) {
        restic_close(&restore->restic);
        strlist_done(&restore->index);
}

/* A prune replaces files of the index before it removes any data. */
static bool was_pruned(Restore *restore) {
        _cleanup_(strlist_done) StrList before = restore->index;

        restore->index = (StrList){ 0 };
        if (restic_list(&restore->restic, "index", &restore->index, &(Diag){ 0 }) < 0)
                return false;
        FOREACH_IN_ARRAY (char *, id, before.items, before.n_items)
                if (!strlist_has(&restore->index, *id))
                        return true;
        return false;
}

/* `target` is the folder that the run fills, or NULL. */
static int read_despite_prunes(Restore *restore, Run *run, const char *snapshot, const char *target,
                               Diag *diag) {
        for (unsigned n = 1;; n++) {
                int r = restic_explain(&restore->restic, run, run_program(run, diag), diag);

                if (r != -ECHILD || n == READ_ATTEMPTS)
                        return r;
                if (!was_pruned(restore)) {
                        /* A repository that has ceased to answer need not be damaged. */
                        if (restore->index.n_items > 0)
                                proof_fail(restore->job, snapshot, diag->message);
                        return r;
                }
                r = target ? run_words(NULL, diag, "rm", "-rf", "--", target, NULL) : 0;
                if (r < 0)
                        return r;
        }
}

static int read_manifest(Restore *restore, const char *snapshot, json_t **ret_manifest,
                         Diag *diag) {
        _cleanup_(run_done) Run run = restic_command(&restore->restic, "dump");
        int r;

        words_add(&run.words, "--no-lock", snapshot, "/" MANIFEST_NAME, NULL);
        r = read_despite_prunes(restore, &run, snapshot, NULL, diag);
        if (r < 0)
                return r;
        *ret_manifest = json_loads(run.output, 0, NULL);
        if (json_object_size(*ret_manifest) == 0)
                return diag_set(diag, -EBADMSG, "the snapshot %.8s names no folders", snapshot);
        return 0;
}

static Place *find_place(const Job *job, const char *name) {
        FOREACH_IN_ARRAY (Place, place, job->places, job->n_places)
                if (streq(place->item.name, name))
                        return place;
        return NULL;
}

static void add_include(StrList *words, const char *name) {
        _cleanup_(buf_done) Buf flag = buf_make(PATH_MAX);

        need(buf_append_string(&flag, *name == '/' ? "--include=" : "--include=/"));
        for (const char *c = name; *c; c++)
                need(buf_printf(&flag, "%s%c", strchr("\\[?*", *c) ? "\\" : "", *c));
        words_add(words, flag.data, NULL);
}

/* A service's links between the other unit's folders are to lead to the corresponding ones. */
static int adapt_links(const Job *job, const Place *place, json_t *manifest, Diag *diag) {
        const bool is_service = quadlet_kind(job->record.parts[place->i_part].unit) == QUADLET_NONE;
        const char *name;
        json_t *entry;
        int r = 0;

        json_object_foreach (manifest, name, entry) {
                const char *from = json_string_value(json_object_get(entry, "from"));

                if (r == 0 && is_service && from && *from == '/' && *name == '/')
                        r = links_redirect(place, from, name, diag);
        }
        return r ?: links_check_copy(job, place, diag);
}

static int fetch(Restore *restore, const char *snapshot, const Place *place, json_t *manifest,
                 Diag *diag) {
        const json_t *entry = json_object_get(manifest, place->item.name);
        _cleanup_(run_done) Run run = restic_command(&restore->restic, "restore");
        const Path target = path_of("%s/snapshot", place_stage_path(place).text),
                   copy = place_copy(place);
        const char *name = json_string_value(json_object_get(entry, "from")) ?: place->item.name;
        const bool has_holes = manifest_number(entry, "holeBytes") > 0;
        int r;

        words_add(&run.words, "--no-lock", "--target", target.text, snapshot, NULL);
        add_include(&run.words, name);
        if (has_holes && restore->keeps_holes)
                words_add(&run.words, "--sparse", NULL);
        r = read_despite_prunes(restore, &run, snapshot, target.text, diag);
        if (r == 0 && rename(path_of("%s/%s", target.text, name).text, copy.text) < 0)
                return fail_errno(diag, "restore", place->item.name);
        if (r == 0 && has_holes && !restore->keeps_holes)
                r = tree_dig_holes(copy.text, diag);
        if (r == 0 && json_object_get(entry, "from"))
                r = adapt_links(restore->job, place, manifest, diag);
        r = r ?: place_check_volumes(restore->job, place, entry, PASS_LAST, diag);
        return r ?: tree_map_owners(copy.text, json_object_get(entry, "owners"), diag);
}

/* The source's folders must not be among those that are replaced. */
static int check_apart(const Job *job, const TransferPart *part, Diag *diag) {
        const DataRecord *source = data_list_find(&job->data, part->from);

        if (source && streq(source->machine, job->record.machine) &&
            unit_data_shares_files(&part->names, &source->names))
                return diag_set(
                        diag, -EEXIST,
                        "%s and %s have their data in the same place, so both would be restored; give %s folders and volumes of its own",
                        part->unit, part->from, part->unit);
        return 0;
}

/* Gives the entries of another unit's manifest the names of our places, and their own in "from". What
 * they say of mounts, parents and volumes does not apply here. */
static int adapt_manifest(Job *job, const TransferPart *part, json_t *manifest, Diag *diag) {
        static const char *const foreign[] = { "mount", "mounter", "parents", "volumes" };
        _cleanup_(strlist_done) StrList theirs = { 0 }, own = { 0 };
        json_auto_t *original = need_pointer(json_copy(manifest));
        const char *name;
        json_t *entry;

        json_object_foreach (original, name, entry)
                words_add(&theirs, name, NULL);
        FOREACH_IN_ARRAY (const Place, place, job->places, job->n_places)
                if (!place_find_outer(job, place))
                        words_add(&own, place->item.name, NULL);
        (void)json_object_clear(manifest);
        json_object_foreach (original, name, entry) {
                const char *counterpart = counterpart_find(name, &theirs, &own);

                if (!counterpart)
                        return diag_set(
                                diag, -EINVAL,
                                "cannot tell which folder or volume of %s is to get %s; give it one whose name ends with the same words",
                                part->unit, name);
                for (size_t i = 0; i < ELEMENTSOF(foreign); i++)
                        (void)json_object_del(entry, foreign[i]);
                need(json_object_set_new(entry, "from", json_string(name))
                             ?: json_object_set(manifest, counterpart, entry));
                job_note(job, "%s of %s goes to %s", name, part->from, counterpart);
        }
        return 0;
}

/* Removes from the manifest what an earlier part has brought. */
static int prepare(const Restore *restore, json_t *manifest, Diag *diag) {
        const char *name;
        json_t *entry;
        void *next;

        json_object_foreach_safe (manifest, next, name, entry) {
                const uint64_t filled_bytes = restore->keeps_holes
                                                      ? 0
                                                      : manifest_number(entry, "holeBytes");
                Place *place = find_place(restore->job, name);
                int r;

                if (!place)
                        return diag_set(
                                diag, -EINVAL,
                                "the snapshot has %s, which the unit no longer names; name it again, and apply that first",
                                name);
                if (place->is_staged) {
                        (void)json_object_del(manifest, name);
                        continue;
                }
                r = place_prepare(restore->job, place, entry,
                                  manifest_number(entry, "bytes") + filled_bytes, diag);
                if (r < 0)
                        return r;
        }
        return 0;
}

static int restore_part(Restore *restore, size_t i_part, Diag *diag) {
        Job *job = restore->job;
        const Path snapshot = path_of("%s", job->record.parts[i_part].snapshot);
        json_auto_t *manifest = NULL;
        int r = read_manifest(restore, snapshot.text, &manifest, diag);
        const TransferPart *part = &job->record.parts[i_part];

        if (r == 0 && part->from)
                r = check_apart(job, part, diag) ?: adapt_manifest(job, part, manifest, diag);
        r = r ?: prepare(restore, manifest, diag);
        FOREACH_IN_ARRAY (const Place, place, job->places, job->n_places) {
                const json_t *entry = json_object_get(manifest, place->item.name);

                if (r == 0 && entry)
                        r = fetch(restore, snapshot.text, place, manifest, diag);
                else if (r == 0 && place->i_part == i_part && !place_find_outer(job, place)) {
                        job->is_partial |= place->item.folder.content == FOLDER_FILLED;
                        job_note(job, "The snapshot does not have %s, which stays as it is",
                                 place->item.name);
                }
        }
        return r;
}

int restore_run(Job *job, Diag *diag) {
        _cleanup_(restore_done) Restore restore = { job };
        int r = places_check_vacant(job, diag) ?: restic_open(&restore.restic, job, false, diag);

        r = r ?: restic_list(&restore.restic, "index", &restore.index, diag);
        restore.keeps_holes = run_words(NULL, NULL, "restic", "restore", "--sparse", "--help",
                                        NULL) == 0;
        for (size_t i = 0; r == 0 && i < job->record.n_parts; i++)
                r = restore_part(&restore, i, diag);
        if (r == 0)
                origin_pass_on(job);
        r = r ?: places_sync(job, diag);
        r = r ?: places_check_vacant(job, diag);
        r = r ?: services_stop(job, diag);
        r = r ?: job_check_installable(job, diag);
        r = r ?: services_hold(job, diag);
        return r ?: job_report(job, TRANSFER_SWITCHED, diag);
}
