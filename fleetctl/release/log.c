/* SPDX-License-Identifier: Apache-2.0 */

/* Each change reads the set's record of releases, edits it, and writes it unless somebody else has
 * written it meanwhile. If two commands run at once, the record's latest update belongs to the
 * later command. The earlier command still records the outcome of its own release. */

#include <inttypes.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/client/client.h"
#include "fleetctl/print/text.h"
#include "fleetctl/release/release.h"
#include "lib/base/collections/foreach.h"
#include "lib/model/entity/service.h"
#include "lib/unit/data/data.h"
#include "lib/unit/options/secret.h"

enum {
        ATTEMPTS_MAX = 8,
        EDIT_NEEDLESS = 1, /* result of an edit function: there is nothing to write */
};

/* One change of the record. */
typedef struct Edit {
        ReleaseLog *log;
        ReleasesRecord record;
        Folder contents; /* contents of the newest release, if they must be stored too */
        Diag diag;
        const void *argument;
} Edit;

static void edit_done(Edit *edit) {
        releases_record_done(&edit->record);
        folder_done(&edit->contents);
}

/* Groups adjacent units with the same content, such as the instances of a template. The result owns its
 * array and its lists of unit names, and borrows the rest. */
static ReleaseRecord group_contents(const Folder *contents) {
        ReleaseRecord record = { .contents = xcalloc(contents->n_units, sizeof(ReleaseContent)) };
        ReleaseContent *group = NULL;

        FOREACH_IN_ARRAY (const FolderUnit, unit, contents->units, contents->n_units) {
                const char *desired = unit->is_state_given ? job_state_to_string(unit->desired)
                                                           : NULL;

                if (!group || !streq_optional(group->desired, desired) ||
                    !unit_file_equals(group->options, unit->file))
                        group = &record.contents[record.n_contents++];
                group->options = unit->file;
                group->desired = desired;
                xstrlist_add(&group->units, unit->name);
        }
        return record;
}

static int put(Edit *edit) {
        ReleasesRecord sent = edit->record; /* borrows */
        int r;

        sent.serial++;
        sent.of_one = group_contents(&edit->contents);
        r = releases_put(edit->log->cli->client, edit->log->set, &sent, &edit->diag);
        edit->record.serial += r == 0;
        for (size_t i = 0; i < sent.of_one.n_contents; i++)
                strlist_done(&sent.of_one.contents[i].units);
        free(sent.of_one.contents);
        return r;
}

/* Reads the record, edits it with `apply` and writes it. Returns 0 if it was written. */
static int change(ReleaseLog *log, int (*apply)(Edit *edit), const void *argument, bool warns) {
        Diag diag = { 0 };
        int r = -ESTALE;

        for (size_t i = 0; r == -ESTALE && i < ATTEMPTS_MAX; i++) {
                _cleanup_(edit_done) Edit edit = { log, .argument = argument };

                r = releases_get(log->cli->client, log->set, 0, &edit.record, &edit.diag)
                            ?: apply(&edit) ?: put(&edit);
                diag = edit.diag;
        }
        if (r < 0 && r != -EPERM && warns)
                (void)cli_fail("Cannot record the release for 'fleetctl rollback --set=%s': %s",
                               log->set, diag_cause(&diag, r));
        return r;
}

/* --- the latest update --- */

static bool is_deployment(const ReleaseLog *log) {
        return log->update && log->update->kind == UPDATE_DEPLOY;
}

static void set_update(ReleasesRecord *record, const ReleasesRecord *update) {
        record->to = update->to;
        record->update = update->update;
        record->outcome = update->outcome;
        strlist_done(&record->services);
        free_text(TAKE(record->command));
        must(text_copy(update->command, &record->command));
        must(strlist_copy(&update->services, &record->services));
}

static int note(Edit *edit, ReleaseNews news) {
        int r;

        news.number = edit->log->number;
        news.is_rollback = !edit->log->command;
        r = releases_note(&edit->record, &news);
        check_oom(r);
        return r > 0 ? 0 : EDIT_NEEDLESS;
}

/* Does the API record the outcome? An older one drops the member `update`. */
static bool is_left_to_api(const Edit *edit) {
        return edit->log->update && edit->record.update > 0;
}

static int edit_end(Edit *edit) {
        return is_left_to_api(edit) ? EDIT_NEEDLESS
                                    : note(edit, *(const ReleaseNews *)edit->argument);
}

void release_log_interrupt(ReleaseLog *log) {
        if (log->number > 0)
                (void)change(log, edit_end, &(ReleaseNews){ .outcome = RELEASE_INTERRUPTED },
                             false);
}

static void keep_record(Edit *edit) {
        releases_record_done(&edit->log->before);
        must(releases_record_copy(&edit->record, &edit->log->before));
}

/* `rollback --exact` needs to know where the data of a unit was, even if that has no record. */
static void note_homes(const ReleaseLog *log, ReleasesRecord *record) {
        const Page *units = &log->intent->cluster.units;

        FOREACH_IN_ARRAY (const Unit, unit, units->units, units->n_units)
                if (unit->machine_id && unit->options && streq_optional(unit->set, log->set) &&
                    unit_data_is_local(unit->options))
                        must(releases_note_home(record, unit->name, unit->machine_id));
}

/* Records this update as the latest one, and saves the previous record in `log->before`. */
static void begin_update(Edit *edit, uint64_t number) {
        ReleaseLog *log = edit->log;
        const Changes *changes = &log->intent->changes;
        _cleanup_(strlist_done) StrList services = { 0 };

        log->number = number;
        FOREACH_IN_ARRAY (const Change, item, changes->items, changes->n_items)
                if (item->kind != CHANGE_NONE && item->kind != CHANGE_SET)
                        xstrlist_add_once(&services, service_name(item->name).text);
        note_homes(log, &edit->record);
        keep_record(edit);
        set_update(&edit->record,
                   &(ReleasesRecord){ .to = number,
                                      .outcome = RELEASE_IN_PROGRESS,
                                      .update = log->update ? log->update->number : 0,
                                      .command = log->command,
                                      .services = services });
}

char *release_log_advise(const ReleaseLog *log, const char *heading) {
        Buf text = xbuf_make();
        ReleasesRecord record = log->before; /* borrows */
        char *any = (char *)"";
        UpdateAdvice advice = { .how = "the same command finishes it" };
        _cleanup_(freep) char *exact = NULL;

        /* The record does not say whether a rollback is exact. */
        if (log->number > 0 && log->cli->options.exact)
                exact = xformat("fleetctl rollback --set=%s --release=%" PRIu64 " --exact",
                                log->set, log->number);
        record.to = log->number;
        record.outcome = RELEASE_INTERRUPTED;
        record.command = log->command ?: exact;
        record.services = (StrList){ &any, 1 };
        if (log->number > 0)
                (void)releases_advise(&record, log->set, &advice);
        else if (log->command)
                (void)snprintf(advice.how, sizeof(advice.how),
                               "to finish it: %.600s; to take it back: fleetctl rollback UNIT...",
                               advice_command(log->command));
        xbuf_printf(&text, "%s; ", heading);
        text_append_flat(&text, advice.how);
        return text.data;
}

void release_note_unfinished(const ReleasesRecord *record, const char *set) {
        UpdateAdvice advice;

        (void)fflush(stdout);
        if (releases_advise(record, set, &advice))
                text_print_line(stderr, "Note: %s; %s", advice.what, advice.how);
}

/* --- an apply begins --- */

bool release_is_needed(const Changes *changes) {
        FOREACH_IN_ARRAY (const Change, item, changes->items, changes->n_items)
                if (item->kind == CHANGE_CREATE || item->kind == CHANGE_PRUNE ||
                    item->changes_set ||
                    (item->kind == CHANGE_CONTENT &&
                     !(item->current->options &&
                       secret_equals_unpinned(item->current->options, item->file))))
                        return true;
        return false;
}

/* Returns 1 if the release has these contents; 0 if it has others, is NULL, or has lost its contents;
 * or a negative errno. */
static int has_contents(Edit *edit, const Release *release, const Folder *contents,
                        bool is_strict) {
        _cleanup_(folder_done) Folder stored = { 0 };
        const int r = release ? contents_read(edit->log->cli->client, edit->log->set,
                                              release->number, &stored, &edit->diag)
                              : -ENOENT;

        if (r == 0)
                return contents_match(&stored, contents, is_strict);
        return r == -ENOENT ? 0 : r;
}

/* Adds what was there before the set's releases began, so that a rollback can return to it. */
static int add_inherited(Edit *edit, const SetRecord *undone) {
        const ReleaseLog *log = edit->log;
        ReleasesRecord *record = &edit->record;
        int r = contents_before(log->cli->client, log->set, log->intent, undone, &edit->contents,
                                &edit->diag);

        if (r == -ENOENT || (r == 0 && edit->contents.n_units == 0))
                return EDIT_NEEDLESS;
        r = r ?: has_contents(edit, releases_complete(record, 0), &edit->contents, true);
        if (r != 0)
                return r < 0 ? r : EDIT_NEEDLESS;
        releases_trim(record, 0);
        must(releases_add(
                record,
                &(Release){ .at_s = undone->at_s, .by = undone->by, .outcome = RELEASE_COMPLETE }));
        return 0;
}

static int edit_inherited(Edit *edit) {
        return add_inherited(edit, edit->argument);
}

bool release_log_inherit(ReleaseLog *log, const SetRecord *undone) {
        return change(log, edit_inherited, undone, true) >= 0;
}

/* Before a set's first release, records the units that the cluster has already. */
static int begin_releases(Edit *edit) {
        /* The server fills in the release's time. -ESTALE makes change() read the record again. */
        const int r = add_inherited(edit, &(SetRecord){ 0 }) ?: put(edit) ?: -ESTALE;

        folder_done(&edit->contents);
        return r == EDIT_NEEDLESS ? 0 : r;
}

/* An apply that changes no content adds no release. But it has stopped the update in progress,
 * and leads back to the last complete release. */
static int edit_unchanged(Edit *edit) {
        const Release *complete = releases_complete(&edit->record, 0);

        keep_record(edit);
        if (edit->record.outcome != RELEASE_IN_PROGRESS)
                return EDIT_NEEDLESS;
        folder_done(&edit->contents);
        free_text(TAKE(edit->record.command));
        edit->record.to = complete ? complete->number : edit->record.to;
        edit->record.update = 0;
        edit->record.outcome = RELEASE_INTERRUPTED;
        return 0;
}

/* Which units are behind follows from their contents, so that alone needs no new release. */
static bool has_other_variables(const Release *release, Variables variables) {
        variables.behind = release->variables.behind;
        return !variables_equals(&variables, &release->variables);
}

static int edit_apply(Edit *edit) {
        ReleaseLog *log = edit->log;
        const Intent *intent = log->intent;
        ReleasesRecord *record = &edit->record;
        const bool is_open = record->n_releases > 0 &&
                             (release_is_unfinished(record->releases->outcome) ||
                              record->releases->number == log->continues);
        const Release *present = releases_present(record);
        const Variables *variables = &intent->folder.variables;
        const bool has_news = release_is_needed(&intent->changes) ||
                              (is_deployment(log) && release_is_unfinished(record->outcome)) ||
                              (present && variables->values.n_items > 0 &&
                               has_other_variables(present, *variables));
        int r = 0;

        log->number = 0;
        if (!is_open && !has_news)
                return edit_unchanged(edit);
        if (has_news && record->n_releases == 0)
                r = begin_releases(edit);
        if (r == 0)
                contents_after(intent, &edit->contents);
        if (r == 0 && is_open && record->releases->number == log->continues)
                r = 1;
        else if (r == 0 && is_open)
                r = has_contents(edit, record->releases, &edit->contents, true);
        log->is_new = r == 0;
        if (r < 0)
                return r;
        if (log->is_new && (!has_news || edit->contents.n_units == 0))
                return edit_unchanged(edit);

        if (log->is_new) {
                const char *by = log->cli->options.by ?: client_author(log->cli->client);

                if (is_open)
                        record->releases->outcome = RELEASE_INTERRUPTED;
                releases_trim(record, 0);
                must(releases_add(
                        record, &(Release){ .by = by,
                                            .commit = intent->commit,
                                            .is_rollback = log->update && log->update->is_rollback,
                                            .variables = *variables }));
        }
        begin_update(edit, record->releases->number);
        record->releases->outcome = RELEASE_IN_PROGRESS;
        return 0;
}

void release_log_apply(ReleaseLog *log) {
        if (log->command && log->set && *log->set && change(log, edit_apply, NULL, true) != 0)
                log->number = 0;
}

/* --- a rollback begins --- */

static int edit_rollback(Edit *edit) {
        begin_update(edit, *(const uint64_t *)edit->argument);
        return 0;
}

void release_log_rollback(ReleaseLog *log, uint64_t number) {
        if (change(log, edit_rollback, &number, true) != 0)
                log->number = 0;
}

/* --- the end --- */

static int edit_refused(Edit *edit) {
        const ReleaseLog *log = edit->log;
        const Release *before = releases_find(&log->before, log->number);
        Release *own = releases_find(&edit->record, log->number);

        if (!own || !releases_is_latest(&edit->record, log->number, !log->command))
                return note(edit, (ReleaseNews){ .outcome = RELEASE_INTERRUPTED });
        if (log->is_new)
                releases_remove(&edit->record, own);
        else if (before)
                own->outcome = before->outcome;
        set_update(&edit->record, &log->before);
        return 0;
}

void release_log_end(ReleaseLog *log, const RolloutResult *result, ReleaseOutcome outcome) {
        const bool is_refused = result->error == -EREMOTEIO && !result->has_asked &&
                                log->continues == 0;
        const ReleaseNews news = { .outcome = outcome, .unfinished = &result->unfinished };
        _cleanup_(freep) char *message = NULL;

        if (log->number > 0)
                (void)change(log, is_refused ? edit_refused : edit_end, &news, true);
        else if (outcome != RELEASE_INTERRUPTED && result->has_passed &&
                 log->before.n_releases > 0 && log->before.outcome != RELEASE_COMPLETE)
                release_log_review(log);

        if (is_refused)
                log->number = 0;
        if (outcome == RELEASE_CANARY)
                message = release_log_advise(log, "The canaries run");
        else if (outcome == RELEASE_INTERRUPTED && log->number > 0 && !is_deployment(log))
                message = release_log_advise(log, "The update is not finished");
        if (message)
                (void)fprintf(outcome == RELEASE_CANARY ? stdout : stderr, "%s\n", message);
}

void release_log_done(ReleaseLog *log) {
        releases_record_done(&log->before);
}

/* --- changes by other means --- */

/* Removes the services that are back at `release` from the record's list of unfinished services. */
static int drop_returned(Edit *edit, const Folder *release, const Folder *present) {
        const Changes *changes = &edit->log->intent->changes;
        StrList *services = &edit->record.services;
        _cleanup_(strlist_done) StrList elsewhere = { 0 };
        const size_t n_before = services->n_items;

        FOREACH_IN_ARRAY (FolderUnit, unit, present->units, present->n_units)
                if (!contents_match(release, &(Folder){ .units = unit, .n_units = 1 }, false))
                        xstrlist_add_once(&elsewhere, service_name(unit->name).text);
        FOREACH_IN_ARRAY (const Change, item, changes->items, changes->n_items)
                if (item->kind == CHANGE_CONTENT &&
                    !strlist_has(&elsewhere, service_name(item->name).text))
                        strlist_remove(services, service_name(item->name).text);
        return services->n_items < n_before ? 0 : EDIT_NEEDLESS;
}

/* Makes the newest release that the units match the current one, and returns 1; or 0 if none matches.
 * The release of an unfinished update is considered only when called from an apply, because only an
 * apply has seen all units pass. */
static int find_present(Edit *edit, const Folder *present) {
        ReleasesRecord *record = &edit->record;

        FOREACH_IN_ARRAY (const Release, release, record->releases, record->n_releases) {
                int r = 0;

                if (release->outcome == RELEASE_COMPLETE ||
                    release->outcome == RELEASE_ROLLED_BACK ||
                    (release->number == record->to && edit->log->intent->name))
                        r = has_contents(edit, release, present, false);
                if (r > 0)
                        releases_arrive(record, release->number);
                if (r != 0)
                        return r;
        }
        return 0;
}

/* Does a global unit of the set have two contents? If so, the set matches no release. */
static bool has_split_unit(const Snapshot *cluster, const char *set) {
        FOREACH_IN_ARRAY (const Unit, unit, cluster->units.units, cluster->units.n_units)
                if (unit->former && streq_optional(unit->set, set))
                        return true;
        return false;
}

static int edit_review(Edit *edit) {
        const ReleaseLog *log = edit->log;
        const Release *complete = releases_complete(&edit->record, 0);
        _cleanup_(folder_done) Folder present = { 0 }, release = { 0 };
        _cleanup_(snapshot_done) Snapshot cluster = { 0 };
        int r;

        if (edit->record.n_releases == 0 ||
            (edit->record.outcome == RELEASE_IN_PROGRESS && !log->is_alone))
                return EDIT_NEEDLESS;
        r = scope_read(log->cli->client, &release, &(StrList){ 0 }, log->set, &cluster,
                       &edit->diag);
        if (r == 0) {
                contents_of_cluster(&cluster, log->set, &present);
                r = has_split_unit(&cluster, log->set) ? 0 : find_present(edit, &present);
        }
        if (r < 0)
                return r;
        if (r > 0)
                return 0;
        if (!complete)
                return EDIT_NEEDLESS;
        return contents_read(log->cli->client, log->set, complete->number, &release, &edit->diag)
                       ?: drop_returned(edit, &release, &present);
}

void release_log_review(ReleaseLog *log) {
        (void)change(log, edit_review, NULL, true);
}

/* --- values that a failed deployment has left --- */

static int edit_kept(Edit *edit) {
        strlist_done(&edit->record.kept);
        must(strlist_copy(edit->argument, &edit->record.kept));
        return 0;
}

void release_log_set_kept(const Cli *cli, const char *set, const StrList *kept) {
        (void)change(&(ReleaseLog){ cli, set }, edit_kept, kept, true);
}
