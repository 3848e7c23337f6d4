/* SPDX-License-Identifier: Apache-2.0 */

/* The units that use the secret are put into a Folder, pinned to its new version, and rolled out as in
 * a rollback. Setting the same value makes no new version, so a repeated command, or the next owner of
 * the update, finds the units that still pin another version.
 *
 * After a failure, the secret's previous version becomes current again, and is the way back. */

#include <stdio.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/client/secrets.h"
#include "fleetctl/rollout/checks/newer.h"
#include "fleetctl/rollout/passed.h"
#include "fleetctl/update/goal.h"
#include "lib/base/collections/foreach.h"
#include "lib/model/entity/service.h"
#include "lib/unit/options/secret.h"
#include "lib/unit/options/wait-for.h"

/* The version of a secret that one rollout gives to its units. */
typedef struct Target {
        const char *name;
        uint64_t version;     /* to pin; 0 = none, which only a container can do without */
        uint64_t replaces;    /* the version that has failed, if this is a revert; else 0 */
        uint64_t skips;       /* for a revert: the version before that one, or 0 */
        const StrList *kept;  /* for a revert: the services that get `replaces` again; or NULL */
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
        if (target.kept && strlist_has(target.kept, service_name(unit->name).text))
                target = (Target){ target.name, target.replaces, .file = target.file };
        if (current)
                must(pins_set(current, file, NULL));
        else if (target.replaces == 0 || is_reverted(unit, &target))
                must(secret_pin(file, find_version, &target));
        if (secret_check_pinned(file, NULL) >= 0)
                folder_add(folder, unit->name, unit->name, file, unit_desired(unit));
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
        r = intent_find_changes(intent, (ChangesOptions){ .leaves_jobs = true }, diag);
        /* Only the secret changes, so a copy that runs has had its jobs. */
        FOREACH_IN_ARRAY (Change, change, intent->changes.items, intent->changes.n_items)
                change->is_proven = health_is_up(change->health) && wait_for_is_used(change->file);
        return r;
}

/* --- the whole update --- */

typedef struct SecretGoal {
        Goal goal;
        const char *name;
        CurrentRecord current; /* when this process began */
        StrList left;          /* as in Target */
        StrList kept;          /* likewise */
        StrList tried;         /* the services that have been in `kept` */
        bool is_reverted;      /* the former version is current again */
} SecretGoal;

static int find_goal(Goal *goal, Intent *ret_intent, Diag *diag) {
        SecretGoal *self = container_of(goal, SecretGoal, goal);

        return find_changes(goal->update->cli->client,
                            (Target){ self->name, self->current.version, .left = &self->left },
                            ret_intent, diag);
}

/* Leaves the units alone that have the pin already and are merely down, unless an interrupted command
 * has left them so. */
static int roll_out(Goal *goal, Intent *intent) {
        bool has_work = false;

        FOREACH_IN_ARRAY (Change, change, intent->changes.items, intent->changes.n_items)
                if (change->kind == CHANGE_CONTENT || change->kind == CHANGE_LATER ||
                    change->is_unconfirmed || change->differs)
                        has_work |= change->kind != CHANGE_NONE;
                else
                        change->kind = CHANGE_NONE;
        if (has_work)
                intent_print(goal->update->cli, intent);
        return goal_roll_out(goal, intent);
}

static int revert_secret(SecretGoal *self, Diag *diag) {
        Update *update = self->goal.update;
        UpdateProgress *progress = &update->record.progress;
        int r = 0;

        if (progress->secret_failed == 0) {
                progress->secret_failed = self->current.version;
                /* The version before this one may come from an update that has not passed either. */
                if (progress->secret_before == 0 ||
                    progress->secret_before == self->current.version)
                        progress->secret_before = self->current.former;
                r = update_save(update, diag);
        }
        if (r == 0 && progress->secret_before > 0 &&
            self->current.version != progress->secret_before)
                r = secrets_revert(
                        update->cli->client, self->name,
                        (CurrentRecord){ progress->secret_failed, progress->secret_before }, diag);
        self->is_reverted = r == 0;
        return r;
}

static int find_way_back(Goal *goal, Intent *ret_intent, Diag *diag) {
        SecretGoal *self = container_of(goal, SecretGoal, goal);
        const UpdateProgress *progress = &goal->update->record.progress;
        const int r = self->is_reverted ? 0 : revert_secret(self, diag);
        const Target target = { self->name, progress->secret_before, progress->secret_failed,
                                self->current.former, &self->kept };

        return r ?: find_changes(goal->update->cli->client, target, ret_intent, diag);
}

/* The former value may have been revoked. So a service that fails with it gets the new one again,
 * unless it has failed with that by itself; and the former one if that fails, too. */
static bool redirect(Goal *goal) {
        SecretGoal *self = container_of(goal, SecretGoal, goal);
        const UpdateRecord *record = &goal->update->record;
        const StrList *down = &goal->update->result.down;
        bool has_changed = false;

        FOREACH_IN_ARRAY (char *, service, down->items, down->n_items) {
                if (strlist_has(&self->kept, *service))
                        strlist_remove(&self->kept, *service);
                else if (record->progress.secret_before == 0 || record->number == 0 ||
                         update_blames(record, *service) || strlist_has(&self->tried, *service))
                        continue;
                else {
                        xstrlist_add(&self->kept, *service);
                        xstrlist_add(&self->tried, *service);
                        (void)printf(
                                "%s fails with the former value, so it gets the new one again.\n",
                                *service);
                }
                has_changed = true;
        }
        return has_changed;
}

/* A new secret is removed again: its only users are containers that used podman's secret before. */
static int report_revert(const SecretGoal *self) {
        Update *update = self->goal.update;
        const bool is_new = update->record.progress.secret_before == 0;
        const bool all_run = self->goal.stage == GOAL_TAKEN_BACK &&
                             update->result.down.n_items == 0;
        Diag diag = { 0 };
        const int r = is_new ? secrets_remove(update->cli->client, self->name, &diag) : 0;

        if (r < 0)
                return update_fail(update, "The secret was not removed again", r, &diag);
        (void)fflush(stdout);
        FOREACH_IN_ARRAY (char *, service, self->kept.items, self->kept.n_items)
                cli_warn("%s keeps the new value. Set that again once the failure is repaired",
                         *service);
        return cli_fail("A unit has failed with the new value, so the secret %s %s.%s", self->name,
                        is_new ? "was removed again" : "has its former value again",
                        all_run ? "" : " Not all units run as they did before.");
}

static int report(const SecretGoal *self, int code) {
        const RolloutResult *result = &self->goal.update->result;
        const StrList *left = &self->left;

        if (code == EXIT_OK && left->n_items > 0)
                return cli_fail(
                        "The secret %s has the new value. %s%s left alone, being newer than the restored store: set the other secrets that 'fleetctl doctor' names, and then apply the folder.",
                        self->name, left->items[0],
                        left->n_items > 1 ? " and others were" : " was");
        if (code == EXIT_OK || update_is_handed_over(self->goal.update))
                return code;
        if (self->is_reverted)
                return report_revert(self);
        if (result->error == 0 && result->unfinished.n_items == 0)
                return cli_fail(
                        "The secret %s has the new value, but a unit that requires its users is down.",
                        self->name);
        return cli_fail(
                "The secret %s has the new value, but not all units run with it. The same command again continues.",
                self->name);
}

static int pursue(Update *update, const char *name, CurrentRecord current, bool is_new) {
        SecretGoal self = { { update, update_policy(update), .find = find_goal,
                              .roll_out = roll_out },
                            name,
                            current };
        int code;

        self.goal.policy.runs = RUNS_ARE_LEFT;
        /* The revert of a secret without a previous version removes it. Do that only if this update
         * has created it; otherwise it may have been in use for a long time. */
        if (update->record.progress.is_reverting ||
            (policy_reverts(&self.goal.policy) && (current.former > 0 || is_new))) {
                self.goal.policy.on_failure = FAILURE_REVERTS_ALL;
                self.goal.find_way_back = find_way_back;
                self.goal.redirect = redirect;
        }
        update_watch(update,
                     "Not all units have the new value yet. The same command again continues.");
        code = report(&self, goal_pursue(&self.goal));
        strlist_done(&self.left);
        strlist_done(&self.kept);
        strlist_done(&self.tried);
        return code;
}

int carry_out_secret(Update *update, const char *name) {
        CurrentRecord current;
        Diag diag = { 0 };
        const int r = read_current(update->cli->client, name, &current, &diag);

        if (r < 0)
                return update_fail(update, "Error reading the secret", r, &diag);
        return pursue(update, name, current,
                      current.version != update->record.progress.secret_before);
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
        if ((!entry.is_unchanged && progress->failed.n_items > 0) || progress->is_reverting) {
                strlist_done(&progress->failed);
                strlist_done(&progress->blameless);
                strlist_done(&progress->pending);
                progress->secret_failed = 0;
                progress->is_reverting = false;
                (void)update_save(&update, &diag);
        }
        return update_end(&update, pursue(&update, name, entry.current, !entry.is_unchanged));
}
