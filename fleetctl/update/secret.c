/* SPDX-License-Identifier: Apache-2.0 */

/* The units that use the secret are put into a Folder, pinned to its new version, and rolled out as in
 * a rollback. Setting the same value makes no new version, so a repeated command, or the next owner of
 * the update, finds the units that still pin another version.
 *
 * A rollout reverts only the service that has failed. A second rollout reverts the other services,
 * after the secret's previous version has become current again. */

#include <inttypes.h>
#include <stdio.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/client/secrets.h"
#include "fleetctl/rollout/checks/newer.h"
#include "fleetctl/rollout/passed.h"
#include "fleetctl/rollout/run.h"
#include "fleetctl/update/update.h"
#include "lib/base/collections/foreach.h"
#include "lib/model/entity/service.h"
#include "lib/unit/options/secret.h"
#include "lib/unit/options/wait-for.h"

/* Roll out repeatedly: someone may add an instance from a template that is not updated yet. */
enum { ROUNDS_MAX = 3 };

/* The version of a secret that one rollout gives to its units. */
typedef struct Target {
        const char *name;
        uint64_t version;     /* to pin; 0 = none, which only a container can do without */
        uint64_t replaces;    /* the version that has failed, if this is a revert; else 0 */
        uint64_t skips;       /* for a revert: the version before that one, or 0 */
        StrList *left;        /* collects units skipped as newer than a restored store; or NULL */
        const UnitFile *file; /* for find_version(): the unit's present content */
} Target;

static uint64_t find_version(const char *name, void *userdata) {
        const Target *target = userdata;

        return streq(name, target->name) ? target->version : secret_pinned(target->file, name);
}

static bool uses(const Unit *unit, const char *name) {
        _cleanup_(strlist_done) StrList names = { 0 };

        if (unit->options)
                must(secret_names(unit->options, &names));
        return strlist_has(&names, name);
}

/* --- before anything changes --- */

/* Refuses a global unit in mid-update. It can have only two contents, so a new pin would take the
 * canaries' content to all machines. */
static int check_global(Client *client, const Unit *unit, Diag *diag) {
        _cleanup_(unit_versions_done) UnitVersions versions = { 0 };
        int r = client_get_versions(client, unit->name, &versions, diag);

        for (size_t i = 0; r == 0 && i < versions.n_versions; i++)
                if (streq(versions.versions[i].hash, unit->former) && versions.versions[i].options)
                        r = !secret_equals_unpinned(versions.versions[i].options, unit->options);
        if (r <= 0)
                return r;
        return diag_set(
                diag, -EBUSY,
                "%s has new content on some machines only: finish that update with 'fleetctl apply', or take it back with 'fleetctl rollback'",
                unit->name);
}

/* If the unit has not passed with `*version` of the secret, sets the one with which it has. */
static int find_passed(Client *client, const Unit *unit, const char *name, uint64_t *version,
                       Diag *diag) {
        _cleanup_(unit_versions_done) UnitVersions versions = { 0 };
        const UnitVersion *passed;
        int r;

        if ((unit->healthy_ms == 0 && !unit->has_failed) ||
            secret_pinned(unit->options, name) != *version)
                return 0;
        r = client_get_versions(client, unit->name, &versions, diag);
        passed = passed_find(&versions, 0);
        if (passed && passed->options && secret_equals_unpinned(passed->options, unit->options))
                *version = secret_pinned(passed->options, name) ?: *version;
        return r;
}

/* Lists the units that may use the secret, and the services that do. */
static int read_users(Client *client, const char *name, Page *page, StrList *services, Diag *diag) {
        int r;

        page_done(page);
        strlist_done(services);
        r = client_list(client, LIST_UNITS_TO_CHANGE, (ListScope){ 0 }, page, diag);
        FOREACH_IN_ARRAY (const Unit, unit, page->units, page->n_units)
                if (uses(unit, name))
                        xstrlist_add_once(services, service_name(unit->name).text);
        return r;
}

/* Reads the secret's current version. `ret_current` is zeroed if the cluster has no such secret. */
static int read_current(Client *client, const char *name, CurrentRecord *ret_current, Diag *diag) {
        _cleanup_(secret_list_done) SecretList list = { 0 };
        const int r = secrets_list(client, &list, diag);
        const SecretEntry *entry = r == 0 ? secret_list_find(&list, name) : NULL;

        *ret_current = entry ? entry->current : (CurrentRecord){ 0 };
        return r;
}

/* --- one rollout --- */

/* In what way the running copies of a unit are newer than a store that was restored from a backup. */
typedef enum Newer {
        NEWER_IN_NOTHING,
        NEWER_IN_SECRETS, /* only in secrets, which have all been set again since */
        NEWER_IN_MORE,    /* a request would bring back something older, or stop the unit */
} Newer;

static Newer newer_of(const Snapshot *cluster, const Unit *unit, const StrList *outdated) {
        size_t n_states;
        const UnitState *states = states_of_unit(&cluster->states, unit->name, &n_states);
        Newer newer = NEWER_IN_NOTHING;

        FOREACH_IN_ARRAY (const UnitState, state, states, n_states) {
                if (!state->is_differing)
                        continue;
                if (unit_desired(unit) == JOB_STATE_INACTIVE ||
                    !newer_only_in_secrets(state, unit->options))
                        return NEWER_IN_MORE;
                newer = NEWER_IN_SECRETS;
        }
        for (size_t i = 0; newer == NEWER_IN_SECRETS && i < outdated->n_items; i++)
                if (uses(unit, outdated->items[i]))
                        return NEWER_IN_MORE;
        return newer;
}

/* A unit that `rollback --to` has given an older value keeps that. */
static bool is_reverted(const Unit *unit, const Target *target) {
        const uint64_t pinned = secret_pinned(unit->options, target->name);

        return pinned == target->replaces || (pinned > 0 && pinned == target->skips) ||
               unit->healthy_ms > 0 || unit->has_failed;
}

/* Adds the unit to the folder, pinned to the target's version. If `current` is not NULL, all of the
 * unit's secrets get their current versions instead. */
static void want(Folder *folder, const Unit *unit, Target target, Pins *current) {
        _cleanup_(unit_file_freep) UnitFile *file = NULL;

        must(unit_file_copy(unit->options, &file));
        target.file = unit->options;
        if (current)
                must(pins_set(current, file, NULL));
        else if (target.replaces == 0 || is_reverted(unit, &target))
                must(secret_pin(file, find_version, &target));
        if (secret_check_pinned(file, NULL) >= 0)
                folder_add(folder, unit->name, unit->name, file, unit_desired(unit));
}

/* Drops the changes of units that already have the pin and are merely down, unless an interrupted
 * command has left them so. Returns whether there is anything left for a rollout to do. */
static bool leave_settled(Changes *changes) {
        bool has_work = false;

        FOREACH_IN_ARRAY (Change, change, changes->items, changes->n_items)
                if (change->kind == CHANGE_CONTENT || change->kind == CHANGE_LATER ||
                    change->is_unconfirmed || change->differs)
                        has_work |= change->kind != CHANGE_NONE;
                else
                        change->kind = CHANGE_NONE;
        return has_work;
}

static int find_changes(Client *client, Target target, Intent *intent, Diag *diag) {
        _cleanup_(pins_done) Pins pins = { .client = client, .is_read = true };
        _cleanup_(strlist_done) StrList outdated = { 0 };
        const Snapshot *cluster = &intent->cluster;
        int r = snapshot_read(client, NULL, &intent->cluster, diag);

        r = r ?: secrets_list(client, &pins.list, diag);
        if (r < 0)
                return r;
        newer_list_secrets(cluster, &pins.list, &outdated);
        strlist_remove(&outdated, target.name);
        FOREACH_IN_ARRAY (const Unit, unit, cluster->units.units, cluster->units.n_units) {
                Newer newer;

                if (!uses(unit, target.name))
                        continue;
                newer = newer_of(cluster, unit, &outdated);
                if (newer == NEWER_IN_NOTHING)
                        want(&intent->folder, unit, target, NULL);
                else if (newer == NEWER_IN_SECRETS && target.left)
                        want(&intent->folder, unit, target, &pins);
                else if (target.left)
                        xstrlist_add_once(target.left, unit->name);
        }
        folder_sort(&intent->folder);
        return intent_find_changes(intent, (ChangesOptions){ .leaves_jobs = true }, diag);
}

/* Returns the exit code. `update->result` is zeroed if there was nothing to do. */
static int roll(Update *update, Target target) {
        const Cli *cli = update->cli;
        _cleanup_(intent_done) Intent intent = { 0 };
        RolloutPolicy policy = update_policy(update);
        Diag diag = { 0 };
        int r, code;

        update_beat_while_reading(update, true);
        r = find_changes(cli->client, target, &intent, &diag);
        update_beat_while_reading(update, false);
        rollout_result_done(&update->result);
        update->result = (RolloutResult){ .error = r, .why = diag };
        if (r < 0)
                return cli_fail_because("Error updating the units", r, &diag);
        update_adapt_changes(update, &intent.changes);
        if (leave_settled(&intent.changes))
                intent_print(cli, &intent);
        else if (!update_awaits_dependents(update))
                return EXIT_OK;

        /* Only the secret changes, so a copy that runs has had its jobs. */
        FOREACH_IN_ARRAY (Change, change, intent.changes.items, intent.changes.n_items)
                change->is_proven = health_is_up(change->health) && wait_for_is_used(change->file);
        policy.runs = RUNS_ARE_LEFT;
        /* If this revert fails, do not undo it: that would bring back the failed version. */
        if (target.replaces > 0)
                policy.on_failure = FAILURE_STOPS_SERVICE;
        code = rollout_run(cli, &intent.changes, &intent.cluster, &policy, &update->result);
        if (target.replaces > 0 && !update_is_handed_over(update))
                take_back_mark(update, &intent.changes);
        return code;
}

/* --- after the update that has taken its place --- */

/* Had `earlier` given a unit the secret's current version, and was it still waiting for the verdict? */
static bool was_trying(const UpdateRecord *earlier, const SecretEntry *secret,
                       const Changes *later) {
        const uint64_t before = earlier->progress.secret_before;

        if (earlier->kind != UPDATE_SECRET || before == 0 || before == secret->current.version)
                return false;
        FOREACH_IN_ARRAY (const Change, change, later->items, later->n_items)
                if (change->is_unconfirmed && change->current->update == earlier->number &&
                    change->current->options &&
                    secret_pinned(change->current->options, secret->name) ==
                            secret->current.version)
                        return true;
        return false;
}

static bool is_pinned(const Snapshot *cluster, const Target *target) {
        FOREACH_IN_ARRAY (const Unit, unit, cluster->units.units, cluster->units.n_units)
                if (unit->options && secret_pinned(unit->options, target->name) == target->version)
                        return true;
        return false;
}

/* If no unit is left with the former version, all have passed with the new one, and that stays. */
static int return_to(Update *update, const SecretEntry *secret, CurrentRecord untried, Diag *diag) {
        const Target target = { secret->name, .version = untried.former,
                                .replaces = untried.version };
        const bool is_back = secret->current.version == untried.former; /* by an earlier owner */
        _cleanup_(rollout_result_done) RolloutResult result = { 0 };
        _cleanup_(intent_done) Intent intent = { 0 };
        RolloutPolicy policy = update_policy(update);
        const Cli *cli = update->cli;
        int r;

        update_beat_while_reading(update, true);
        r = find_changes(cli->client, target, &intent, diag);
        update_beat_while_reading(update, false);
        if (r < 0 || (!is_back && !is_pinned(&intent.cluster, &target)))
                return r;
        r = is_back ? 0 : secrets_revert(cli->client, secret->name, untried, diag);
        if (r < 0)
                return r;
        (void)printf(
                "The secret %s has its former value again, since the new one had not passed yet.\n",
                secret->name);
        if (!leave_settled(&intent.changes))
                return 0;

        intent_print(cli, &intent);
        policy.is_take_back = true;
        policy.runs = RUNS_ARE_LEFT;
        policy.n_canaries = 0;
        policy.on_failure = FAILURE_STOPS_SERVICE;
        (void)rollout_run(cli, &intent.changes, &intent.cluster, &policy, &result);
        *diag = result.why;
        return result.error;
}

/* The secret's last entry in UpdateProgress.untried; zeroed if it has none. */
static CurrentRecord find_untried(const StrList *untried, const char *name) {
        CurrentRecord found = { 0 };

        for (size_t i = 0; i < untried->n_items; i++) {
                char *rest = untried->items[i];

                if (!begins_with(rest, name) || rest[strlen(name)] != ' ')
                        continue;
                found.version = strtoull(rest + strlen(name), &rest, 10);
                found.former = strtoull(rest, NULL, 10);
        }
        return found;
}

int secret_note_inherited(Update *update, const Changes *changes) {
        _cleanup_(update_list_done) UpdateList updates = { 0 };
        _cleanup_(secret_list_done) SecretList secrets = { 0 };
        StrList *untried = &update->record.progress.untried;
        Client *client = update->cli->client;
        bool has_secrets = false;
        Diag diag = { 0 };
        int r;

        FOREACH_IN_ARRAY (const Change, change, changes->items, changes->n_items)
                has_secrets |= change->is_unconfirmed && change->kind != CHANGE_LATER &&
                               change->current->options && secret_is_used(change->current->options);
        if (!has_secrets || untried->n_items > 0)
                return EXIT_OK;
        r = updates_list(client, &updates, &diag) ?: secrets_list(client, &secrets, &diag);
        FOREACH_IN_ARRAY (const SecretEntry, secret, secrets.items, secrets.n_items)
                FOREACH_IN_ARRAY (const UpdateRecord, earlier, updates.items, updates.n_items)
                        if (earlier->number < update->record.number &&
                            was_trying(earlier, secret, changes))
                                xstrlist_addf(untried, "%s %" PRIu64 " %" PRIu64, secret->name,
                                              secret->current.version,
                                              earlier->progress.secret_before);
        if (r == 0 && untried->n_items > 0)
                r = update_save(update, &diag);
        if (r == 0)
                return EXIT_OK;
        update->result.has_passed = false;
        return update_fail(update, "Stopped", r, &diag);
}

int secret_take_back(Update *update, Diag *diag) {
        _cleanup_(secret_list_done) SecretList secrets = { 0 };
        const StrList *noted = &update->record.progress.untried;
        int r = noted->n_items > 0 ? secrets_list(update->cli->client, &secrets, diag) : 0;

        FOREACH_IN_ARRAY (const SecretEntry, secret, secrets.items, secrets.n_items) {
                const CurrentRecord untried = find_untried(noted, secret->name);

                /* A value that somebody has set since then stays. */
                if (r == 0 && untried.former > 0 &&
                    (secret->current.version == untried.version ||
                     secret->current.version == untried.former))
                        r = return_to(update, secret, untried, diag);
        }
        return r;
}

/* --- the whole update --- */

static void forget_failures(UpdateProgress *progress) {
        strlist_done(&progress->failed);
        strlist_done(&progress->blameless);
}

/* Returns the units to the secret's previous version. A new secret has none, and is removed again: its
 * only users are containers that used podman's secret before. `present` is the secret's record. */
static int revert(Update *update, const char *name, CurrentRecord failed, CurrentRecord present) {
        const Cli *cli = update->cli;
        Diag diag = { 0 };
        int r = 0, code;

        if (failed.former > 0 && present.version != failed.former)
                r = secrets_revert(cli->client, name, failed, &diag);
        if (r < 0)
                return update_fail(update, "The secret was not reverted", r, &diag);
        code = roll(update, (Target){ name, .version = failed.former, .replaces = failed.version,
                                      .skips = present.former });
        if (update_is_handed_over(update))
                return code;
        update->result.has_failed = true;
        if (failed.former == 0 && (r = secrets_remove(cli->client, name, &diag)) < 0)
                return update_fail(update, "The secret was not removed again", r, &diag);

        (void)fflush(stdout);
        return cli_fail("A unit has failed with the new value, so the secret %s %s.%s", name,
                        failed.former > 0 ? "has its former value again" : "was removed again",
                        code == EXIT_OK ? "" : " Not all units run as they did before.");
}

/* All units return to the former value, even if the update was pausing. */
static int begin_revert(Update *update, const char *name, CurrentRecord current) {
        UpdateProgress *progress = &update->record.progress;
        Diag diag = { 0 };

        forget_failures(progress);
        progress->secret_failed = current.version;
        /* The version before this one may come from an update that has not passed either. */
        if (progress->secret_before == 0 || progress->secret_before == current.version)
                progress->secret_before = current.former;
        if (update_tell(update, UPDATE_EVENT_REVERT, &diag) == -ECANCELED)
                return cli_fail_because("Stopped", -ECANCELED, &diag);
        return revert(update, name, (CurrentRecord){ current.version, progress->secret_before },
                      current);
}

static int roll_all(Update *update, const char *name, CurrentRecord current, bool is_new) {
        _cleanup_(strlist_done) StrList left = { 0 };
        RolloutResult *result = &update->result;
        int code = EXIT_OK;

        update_watch(update,
                     "Not all units have the new value yet. The same command again continues.");
        result->has_asked = true;
        for (size_t i = 0; code == EXIT_OK && result->has_asked && i < ROUNDS_MAX; i++)
                code = roll(update, (Target){ name, .version = current.version, .left = &left });
        if (code == EXIT_OK && left.n_items > 0)
                return cli_fail(
                        "The secret %s has the new value. %s%s left alone, being newer than the restored store: set the other secrets that 'fleetctl doctor' names, and then apply the folder.",
                        name, left.items[0], left.n_items > 1 ? " and others were" : " was");
        if (code == EXIT_OK || update_is_handed_over(update))
                return code;
        /* Reverting a secret without a previous version removes it. Do that only if this update has
         * created it; otherwise it may have been in use for a long time. */
        if (result->has_failed && !update->cli->options.no_revert && (current.former > 0 || is_new))
                return begin_revert(update, name, current);
        if (result->error == 0 && result->unfinished.n_items == 0)
                return cli_fail(
                        "The secret %s has the new value, but a unit that requires its users is down.",
                        name);
        return cli_fail(
                "The secret %s has the new value, but not all units run with it. The same command again continues.",
                name);
}

int carry_out_secret(Update *update, const char *name) {
        const UpdateProgress *progress = &update->record.progress;
        CurrentRecord current;
        Diag diag = { 0 };
        const int r = read_current(update->cli->client, name, &current, &diag);

        if (r < 0)
                return update_fail(update, "Error reading the secret", r, &diag);
        if (progress->secret_failed == 0)
                return roll_all(update, name, current, current.version != progress->secret_before);
        update_watch(update, "Not all units have the former value yet.");
        return revert(update, name,
                      (CurrentRecord){ progress->secret_failed, progress->secret_before }, current);
}

/* The update is stored before the value, so that no value is left without a rollout. */
static int begin(Update *update, const char *name, Diag *diag) {
        _cleanup_(page_done) Page page = { 0 };
        UpdateRecord *record = &update->record;
        Client *client = update->cli->client;
        CurrentRecord current = { 0 };
        int r;

        do {
                r = read_users(client, name, &page, &record->services, diag);
                if (r < 0 || record->services.n_items == 0)
                        return r;
                r = update_await_deployments(client, &record->services, diag);
        } while (r > 0);
        r = r ?: read_current(client, name, &current, diag);
        record->progress.secret_before = current.version;
        FOREACH_IN_ARRAY (const Unit, unit, page.units, page.n_units) {
                if (r < 0 || !uses(unit, name))
                        continue;
                if (unit->former)
                        r = check_global(client, unit, diag);
                r = r ?: find_passed(client, unit, name, &record->progress.secret_before, diag);
        }
        return r ?: update_begin_secret(update, name, diag);
}

int secret_update(Cli *cli, const char *name, const Buf *value) {
        _cleanup_(secret_entry_done) SecretEntry entry = { 0 };
        Update update = { cli, .record.kind = UPDATE_SECRET };
        UpdateProgress *progress = &update.record.progress;
        Diag diag = { 0 };
        int r = begin(&update, name, &diag);

        if (r == 0)
                r = secrets_set(cli->client, name, value, cli->options.by, &entry, &diag);
        if (r < 0)
                return update_end(&update,
                                  update_fail(&update, "Error setting the secret", r, &diag));
        if (entry.is_unchanged)
                (void)printf("Secret %s has this value already\n", name);
        else
                (void)printf("Secret %s %s\n", name, entry.current.former ? "updated" : "created");
        (void)fflush(stdout);

        /* This command has joined an update for another value, so forget that value's failures. */
        if ((!entry.is_unchanged && progress->failed.n_items > 0) || progress->secret_failed > 0) {
                forget_failures(progress);
                progress->secret_failed = 0;
                progress->is_reverting = false;
                (void)update_save(&update, &diag);
        }
        return update_end(&update, roll_all(&update, name, entry.current, !entry.is_unchanged));
}
