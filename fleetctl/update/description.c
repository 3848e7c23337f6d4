/* SPDX-License-Identifier: Apache-2.0 */

/* The description lists every unit of the intent, even unchanged ones, because those affect the order
 * of the changes and count as replicas. It is stored like an attached file. */

#include <inttypes.h>
#include <sys/stat.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/client/deadline.h"
#include "fleetctl/rollout/data.h"
#include "fleetctl/ssh/argv.h"
#include "fleetctl/update/update.h"
#include "lib/base/collections/foreach.h"
#include "lib/base/env.h"
#include "lib/unit/options/attached.h"

/* --- the command --- */

static void append_word(Buf *out, const char *prefix, const char *word) {
        static const char plain[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"
                                    "-_./@+=:,";

        if (!word)
                return;
        xbuf_append_string(out, prefix);
        must(word[strspn(word, plain)] ? shell_quote(out, word) : buf_append_string(out, word));
}

/* Moves `command` into the record, and stores a hash of `request`, by which a repeated command is
 * recognised. Flags that only set the pace, such as --parallel, are not part of it. */
static void name(Update *update, const char *set, Buf *command, Buf *request) {
        UpdateRecord *record = &update->record;

        xbuf_printf(request, "%d %s %d\n", record->kind, set ?: "", update->cli->options.no_revert);
        unit_text_hash(request->data, request->n_bytes, record->request);
        free_text(record->command);
        record->command = xbuf_take_string(command);
        free_text(record->set);
        record->set = set && *set ? xstrdup(set) : NULL;
}

static bool can_be_read_again(const char *path) {
        struct stat status;

        return !begins_with(path, "/dev/") && stat(path, &status) == 0 && S_ISREG(status.st_mode);
}

/* If values have come through a pipe, all are spelled out. */
static void append_variables(Buf *out, const Options *options, const Folder *folder) {
        const StrList *files = &options->var_files, *values = &options->vars;

        FOREACH_IN_ARRAY (char *, path, files->items, files->n_items)
                if (!can_be_read_again(*path))
                        values = &folder->given;
        for (size_t i = 0; values == &options->vars && i < files->n_items; i++)
                append_word(out, " --var-file=", files->items[i]);
        FOREACH_IN_ARRAY (char *, value, values->items, values->n_items)
                append_word(out, " --var ", *value);
        for (size_t i = 0; i < options->reset_vars.n_items; i++)
                append_word(out, " --reset-var=", options->reset_vars.items[i]);
}

void update_name_apply(Update *update, const Intent *intent) {
        _cleanup_(buf_done) Buf command = xbuf_make(), request = xbuf_make();
        const Options *options = &update->cli->options;
        const Folder *folder = &intent->folder;

        xbuf_append_string(&command, "fleetctl");
        append_word(&command, " --cluster=", options->cluster);
        xbuf_append_string(&command, options->no_revert ? " apply --no-revert" : " apply");
        append_word(&command, options->prune && *options->prune ? " --prune=" : " --prune",
                    options->prune);
        append_word(&command, " --set=", options->set);
        append_word(&command, " --take-from=", options->take_from);
        for (size_t i = 0; i < options->leave_data.n_items; i++)
                append_word(&command, " --leave-data=", options->leave_data.items[i]);
        append_variables(&command, options, folder);
        append_word(&command, " ", intent->name);

        FOREACH_IN_ARRAY (const FolderUnit, unit, folder->units, folder->n_units)
                if (!unit->keeps_set)
                        xbuf_printf(&request, "%s %s %d\n", unit->name,
                                    changes_get(&intent->changes, unit->name)->becomes,
                                    unit->desired);
        xbuf_printf(&request, "%d %" PRIu64 "\n", options->prune != NULL, options->canary.value);
        name(update, intent->set, &command, &request);
}

void update_name_rollback(Update *update, uint64_t release, const Found *found) {
        _cleanup_(buf_done) Buf command = xbuf_make(), request = xbuf_make();
        const Options *options = &update->cli->options;
        const StrList *args = &update->cli->args;

        xbuf_append_string(&command, "fleetctl rollback");
        append_word(&command, " --set=", options->set);
        if (release > 0)
                xbuf_printf(&command, " --release=%" PRIu64, release);
        if (options->exact)
                xbuf_append_string(&command, " --exact");
        for (size_t i = 0; i < options->leave_data.n_items; i++)
                append_word(&command, " --leave-data=", options->leave_data.items[i]);
        if (options->to.is_given)
                xbuf_printf(&command, " --to=%" PRIu64, options->to.value);
        xbuf_printf(&request, "%s\n", command.data);
        for (size_t i = 0; i < args->n_items; i++)
                append_word(&command, " ", args->items[i]);
        for (size_t i = 0; found && i < found->n_units; i++)
                xbuf_printf(&request, "%s\n", found->units[i].name);
        name(update, options->set, &command, &request);
}

void update_name_removal(Update *update, const char *set) {
        _cleanup_(buf_done) Buf command = xbuf_make(), request = xbuf_make();

        append_word(&command, "fleetctl destroy --set=", set);
        xbuf_printf(&request, "%s\n", command.data);
        name(update, set, &command, &request);
}

void update_name_secret(Update *update, const char *secret) {
        _cleanup_(buf_done) Buf command = xbuf_make(), request = xbuf_make();

        append_word(&command, "fleetctl secret set ", secret);
        xbuf_printf(&request, "%s\n", secret);
        name(update, NULL, &command, &request);
}

/* --- flags --- */

/* The flags that the rollout depends on. They are stored for the next owner of the update. */
static const Flag stored_flags[] = {
        UPDATE_FLAGS,
        { .name = "canary", .metavar = "N", FLAG_SETS(canary) },
        { .name = "to", .metavar = "N", FLAG_SETS(to) },
};

static void add_count(StrList *flags, const char *flag, Count count) {
        if (count.is_given)
                xstrlist_addf(flags, "--%s=%" PRIu64, flag, count.value);
}

static void write_flags(const Options *options, StrList *ret_flags) {
        add_count(ret_flags, "parallel", options->parallel);
        add_count(ret_flags, "healthy-for", options->healthy_for);
        add_count(ret_flags, "block-attempts", options->block_attempts);
        add_count(ret_flags, "canary", options->canary);
        add_count(ret_flags, "to", options->to);
        if (options->no_revert)
                xstrlist_add(ret_flags, "--no-revert");
}

static int read_flags(const StrList *flags, Options *options, Diag *diag) {
        const FlagTable *table = FLAG_TABLE(stored_flags);
        _cleanup_(strlist_done) StrList words = { 0 };
        size_t n_taken;

        flags_set_defaults(table, options);
        return flags_parse(&(FlagParse){ &table, 1, flags->items, flags->n_items }, options, &words,
                           &n_taken, diag);
}

/* --- writing --- */

static void list_attached(const UnitFile *file, StrList *hashes) {
        AttachedFile attached;

        FOREACH_IN_ARRAY (const UnitOption, option, file->options, file->n_options)
                if (attached_read(option, &attached, NULL) == 0)
                        xstrlist_add_once(hashes, attached.hash);
}

/* `before` is the change of the previous unit in the description, or NULL. The result borrows. */
static Unit describe_unit(const Intent *intent, const Change *change, const Change *before) {
        const FolderUnit *wanted = folder_find(&intent->folder, change->name);
        Unit unit = { .name = change->name,
                      .replaces = change->replaces,
                      .data_of = change->data_of,
                      .home = change->home,
                      .generation = change->current ? change->current->generation : 0 };

        if (!wanted)
                return unit;
        unit.desired_state = job_state_to_string(change->desired);
        unit.has_run = change_has_run(change);
        unit.set = wanted->keeps_set ? NULL : intent->set;
        if (!before || !streq(before->becomes, change->becomes))
                unit.options = change->file;
        return unit;
}

/* `description->units` must have room for all changes. Its entries borrow from the changes. */
static int describe_units(Update *update, const Intent *intent, UpdateDescription *description,
                          Diag *diag) {
        const Changes *changes = &intent->changes;
        _cleanup_(freep) Unit *changed = xcalloc(changes->n_items + 1, sizeof(Unit));
        const Change *before = NULL;
        size_t n_changed = 0;

        strlist_done(&update->record.files);
        FOREACH_IN_ARRAY (const Change, change, changes->items, changes->n_items) {
                /* A global unit has one change for each restarted copy. Describe the unit only once. */
                if (before && streq(before->name, change->name))
                        continue;
                description->units[description->n_units++] = describe_unit(intent, change, before);
                before = change;
                if (!change_brings_content(change))
                        continue;
                changed[n_changed++].options = change->file;
                list_attached(change->file, &update->record.files);
        }
        description->source = intent->name;
        description->commit = intent->commit;
        description->variables = intent->folder.variables;
        return attached_send_all(update->cli->client, changed, n_changed, diag);
}

int update_describe(Update *update, const Intent *intent, const char *secret, Diag *diag) {
        _cleanup_(freep)
                Unit *units = xcalloc(intent ? intent->changes.n_items + 1 : 1, sizeof(Unit));
        _cleanup_(buf_done) Buf json = buf_make(ATTACHED_MAX_BYTES);
        _cleanup_(strlist_done) StrList flags = { 0 };
        UpdateDescription description = { .units = units, .secret = secret }; /* borrows */
        int r = intent ? describe_units(update, intent, &description, diag) : 0;

        *update->record.description = 0;
        write_flags(&update->cli->options, &flags);
        description.flags = flags;
        r = r ?: update_description_encode(&description, &json);
        if (r == -ENOBUFS)
                return diag_set(diag, -E2BIG, "its unit files are larger than %d bytes in all",
                                ATTACHED_MAX_BYTES);
        update_description_done(&update->description);
        r = r ?: update_description_decode(json.data, json.n_bytes, &update->description, diag);
        return r ?: client_put_file(update->cli->client, &json, update->record.description, diag);
}

/* --- reading --- */

static int fetch(Client *client, const UpdateRecord *record, UpdateDescription *ret_description,
                 Diag *diag) {
        _cleanup_(buf_done) Buf json = { 0 };

        return attached_fetch(client, record->description, &json, diag)
                       ?: update_description_decode(json.data, json.n_bytes, ret_description, diag);
}

/* Fills in the folder and the units to destroy. */
static int read_folder(const UpdateDescription *description, Intent *intent, Diag *diag) {
        const UnitFile *file = NULL;

        FOREACH_IN_ARRAY (const Unit, unit, description->units, description->n_units) {
                const JobState desired = job_state_from_string(unit->desired_state ?: "inactive");

                file = unit->options ?: file;
                if (!unit->name || !unit->replaces || desired < 0 || (unit->desired_state && !file))
                        return diag_set(diag, -EBADMSG, "the description of the update is damaged");
                if (!unit->desired_state) {
                        xstrlist_add(&intent->gone, unit->name);
                        continue;
                }
                folder_add(&intent->folder, unit->name, unit->name, file, desired);
                intent->folder.units[intent->folder.n_units - 1].keeps_set = !unit->set;
        }
        folder_sort(&intent->folder);
        return 0;
}

/* Also fills in the cluster. */
static int read_intent(Client *client, const UpdateRecord *record,
                       const UpdateDescription *description, Intent *intent, Diag *diag) {
        const int r = read_folder(description, intent, diag);

        if (r < 0)
                return r;
        return scope_read(client, &intent->folder, &intent->gone, record->set, &intent->cluster,
                          diag);
}

/* The API refuses to change a unit that somebody has changed since the update began, but cannot check
 * units that are missing or are being pruned. Returns "changed" or "destroyed" for those, or NULL. */
static const char *find_later_request(const UpdateProgress *progress, const Change *change,
                                      const Unit *before) {
        if (change->kind == CHANGE_PRUNE)
                return streq(change->replaces, before->replaces) ? NULL : "changed";
        if (change->kind != CHANGE_CREATE)
                return NULL;
        if (before->generation > 0 || (progress->has_created && change->predecessors.n_items == 0))
                return "destroyed";
        return NULL;
}

static void check_later_requests(Update *update, Changes *changes) {
        const UpdateDescription *description = &update->description;
        UpdateRecord *record = &update->record;

        FOREACH_IN_ARRAY (Change, change, changes->items, changes->n_items) {
                const Unit *before = bsearch(&(Unit){ .name = change->name }, description->units,
                                             description->n_units, sizeof(Unit), sort_units);
                const char *what = before ? find_later_request(&record->progress, change, before)
                                          : NULL;
                Diag why;

                if (before) {
                        change->seen_generation = before->generation ?: 1;
                        change_set_has_run(change, before->has_run);
                }
                if (!what || record->state != UPDATE_RUNNING)
                        continue;
                diag_set(&why, 0, "somebody has %s %s meanwhile", what, change->name);
                must(update_set_error(record, why.message));
                (void)update_tell(update, UPDATE_EVENT_OVERRULE, &why);
        }
}

/* Only the first plan had the whole folder, which shows what is a rename. */
static void restore_renames(const UpdateDescription *description, Changes *changes) {
        FOREACH_IN_ARRAY (const Unit, unit, description->units, description->n_units) {
                Change *change = changes_get(changes, unit->name);

                if (!change)
                        continue;
                must(strlist_copy(&unit->data_of, &change->data_of));
                change->home = unit->home;
        }
}

static int compare(Update *update, Intent *intent, Diag *diag) {
        const UpdateDescription *description = &update->description;
        const bool is_apply = update->record.kind == UPDATE_APPLY;
        const Options *options = &update->cli->options;
        int r;

        for (size_t i = 0; !intent->set && i < description->n_units; i++)
                intent->set = description->units[i].set;
        if (!intent->set && is_apply)
                intent->set = update->record.set;
        intent->name = description->source;
        intent->commit = xstrdup_optional(description->commit);
        must(variables_copy(&description->variables, &intent->folder.variables));
        strlist_sort(&intent->folder.variables.uses);
        intent->release = is_apply ? 0 : update->record.progress.release;
        r = intent_find_changes(intent,
                                (ChangesOptions){ .set = intent->set,
                                                  .takes_all = true,
                                                  .gone = &intent->gone,
                                                  .has_gates = is_apply,
                                                  .leaves_jobs = !is_apply },
                                diag);
        if (r < 0)
                return r;

        restore_renames(description, &intent->changes);
        resume_restore_swaps(&update->record.progress, &intent->changes);
        if (options->canary.is_given)
                intent_choose_canaries(update->cli, intent);
        update_adapt_changes(update, &intent->changes);
        check_later_requests(update, &intent->changes);
        /* Adapt again: check_later_requests() may have made the update pause. */
        update_adapt_changes(update, &intent->changes);
        return 0;
}

int update_adopt_description(Update *update, Intent *intent) {
        const Snapshot cluster = intent->cluster;
        Diag diag = { 0 };
        int r;

        /* A command that joins an update has planned again, and may bring back what was destroyed. */
        if (!update_is_described(&update->record) || update->was_joined)
                return EXIT_OK;
        intent->cluster = (Snapshot){ 0 };
        intent_done(intent);
        intent->cluster = cluster;
        r = read_folder(&update->description, intent, &diag) ?: compare(update, intent, &diag);
        return r < 0 ? update_fail(update, "Nothing was changed", r, &diag) : EXIT_OK;
}

int update_load(Update *update, uint32_t number, uint64_t term, Intent *ret_intent, Diag *diag) {
        _cleanup_(update_list_done) UpdateList list = { 0 };
        Cli *cli = update->cli;
        int r = updates_list(cli->client, &list, diag);

        FOREACH_IN_ARRAY (const UpdateRecord, record, list.items, list.n_items)
                if (record->number == number && record->term == term && record->n_tries > 0 &&
                    record->owner)
                        must(update_record_copy(record, &update->record));
        if (r == 0 && update->record.number == 0)
                return diag_set(diag, -ECANCELED, "the leader has not taken it over for this term");

        cli->client->owner = (ClientOwner){ number, term };
        update->was_joined = update->has_stopped_other = true;
        update->written_us = env_system_us();
        if (r == 0 && !update_is_described(&update->record))
                return diag_set(diag, -E2BIG,
                                "it was too large to be stored; the same command finishes it");
        update_beat_while_reading(update, true);
        if (update->record.kind != UPDATE_DEPLOY)
                r = r ?: fetch(cli->client, &update->record, &update->description, diag);
        r = r ?: read_flags(&update->description.flags, &cli->options, diag);
        if (update->record.kind == UPDATE_DEPLOY && update->record.by)
                client_act_for(cli->client, update->record.by);
        if (update->record.n_parallel > 0)
                cli->options.parallel = (Count){ .value = update->record.n_parallel,
                                                 .is_given = true };
        cli->options.by = update->record.by;
        cli->options.set = update->record.set;
        if (r == 0 &&
            (update->record.kind == UPDATE_APPLY || update->record.kind == UPDATE_ROLLBACK))
                r = read_intent(cli->client, &update->record, &update->description, ret_intent,
                                diag)
                            ?: compare(update, ret_intent, diag);
        update_beat_while_reading(update, false);
        return r;
}

/* --- a repeated rollback --- */

/* Does each unit have either its content from before the rollback, or the rollback's content? */
static bool is_untouched(const UpdateDescription *description, const Intent *intent) {
        FOREACH_IN_ARRAY (const Unit, before, description->units, description->n_units) {
                const FolderUnit *wanted = folder_find(&intent->folder, before->name);
                const Unit *unit = snapshot_unit(&intent->cluster, before->name);
                char hash[UNIT_HASH_BYTES];

                if (!wanted || !unit || !unit->options || unit_desired(unit) != wanted->desired)
                        return false;
                must(unit_file_hash(unit->options, hash));
                if (!streq(hash, before->replaces) &&
                    !unit_file_equals(unit->options, wanted->file))
                        return false;
        }
        return true;
}

static bool is_repeated(const UpdateRecord *record, const UpdateRecord *own) {
        if (!streq(record->request, own->request) || record->is_outdated || record->is_overruled ||
            !update_is_described(record))
                return false;
        return record->state == UPDATE_COMPLETE ? record->n_tries > 0
                                                : record->state != UPDATE_FAILED;
}

int update_find_earlier(const Update *update, Intent *intent, Diag *diag) {
        _cleanup_(update_description_done) UpdateDescription description = { 0 };
        Client *client = update->cli->client;
        const UpdateRecord *earlier = NULL;
        int r;

        FOREACH_IN_ARRAY (const UpdateRecord, record, intent->updates.items,
                          intent->updates.n_items)
                if (is_repeated(record, &update->record))
                        earlier = record;
        /* Ignore this command's own first plan: it is outdated once another update was stopped. */
        if (!earlier || (earlier->number == update->record.number && !update->was_joined))
                return -ENOENT;
        r = fetch(client, earlier, &description, diag)
                    ?: read_intent(client, earlier, &description, intent, diag);
        if (r == 0 && is_untouched(&description, intent))
                return 0;
        intent_done(intent);
        intent_read_updates(client, intent);
        return is_transient(r) ? r : -ENOENT;
}
